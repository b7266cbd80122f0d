import { encodeEnvelope } from '../../http/grpc-envelope.ts'
import { probeHttp2 } from './http2-probe.ts'
import { connect, type CheckRequest } from './probe-session.ts'

const PATH = '/grpc.health.v1.Health/Check'
/** `HealthCheckResponse.ServingStatus`. */
const STATUSES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'] as const

/**
 * Checks a target by the gRPC health checking protocol over HTTP/2. Returns null if the service is SERVING, or else the
 * reason.
 */
export async function probeGrpc(checked: CheckRequest): Promise<string | null> {
  const response = await probeHttp2(checked, connect(checked, ['h2']), {
    method: 'POST',
    path: PATH,
    fields: ['content-type', 'application/grpc', 'te', 'trailers'],
    body: encodeCheckRequest(checked.check.service),
  })
  if (typeof response === 'string') return response
  const { status, fields, body } = response
  if (status !== 200) return `status ${status}`
  // A response without a message carries its trailers in the head.
  const grpcStatus = fields.findLast((_, i) => i % 2 === 1 && fields[i - 1] === 'grpc-status')
  return grpcStatus === '0' ? decodeCheckResponse(body) : `grpc-status ${grpcStatus ?? 'missing'}`
}

/** Encodes `HealthCheckRequest { string service = 1 }` as a gRPC frame: no compression, length, message. */
export function encodeCheckRequest(service: string): Buffer {
  const text = Buffer.from(service)
  const field = text.length === 0 ? [] : [0x0a, ...varint(text.length)]
  return encodeEnvelope(0, Buffer.concat([Buffer.from(field), text]))
}

function varint(value: number): number[] {
  const bytes: number[] = []
  let left = value
  while (left > 0x7f) {
    bytes.push((left & 0x7f) | 0x80)
    left >>>= 7
  }
  bytes.push(left)
  return bytes
}

/** Decodes `HealthCheckResponse { ServingStatus status = 1 }` from one frame. */
export function decodeCheckResponse(frame: Uint8Array): string | null {
  const length = frame.length < 5 ? -1 : Buffer.from(frame).readUInt32BE(1)
  if (frame[0] !== 0 || length !== frame.length - 5) return 'malformed response'
  // Field 1, varint. An empty message means status 0. The protocol has no values above 127.
  const status = length === 0 ? 0 : frame[5] === 0x08 ? (frame[6] ?? 0) : -1
  if (status === 1) return null
  return STATUSES[status] ?? 'malformed response'
}
