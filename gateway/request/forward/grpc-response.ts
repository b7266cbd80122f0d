// gRPC, gRPC-Web and Connect send the status of a call in the head, in the trailers, or at the end of the body.
import type { Fields } from '../../http/http1/fields.ts'
import { isGrpcType, toGrpcStatus, type GrpcError } from '../../http/grpc.ts'
import { errorReply, type Reply } from '../../http/reply.ts'
import { RpcEndReader } from '../../http/rpc-end.ts'
import type { RequestContext } from '../context.ts'
import { noteGrpcStatus } from '../outcome.ts'

/** Notes the gRPC status in the head of a response, if there is one. Returns the effective status, as far as the head shows it. */
export function readHeadStatus(context: RequestContext, status: number, fields: Fields): number {
  if (context.outgoing.method !== 'POST') return status
  const type = fields.get('content-type') ?? ''
  const given = type.startsWith('application/grpc') ? readGrpcStatus(fields) : null
  if (given === null) return status
  noteGrpcStatus(context, given)
  return context.internal.responseError?.status ?? status
}

/** Returns a reader for a body that ends with the status, or null. Call it after `readHeadStatus`. */
export function createEndReader(
  { internal, outgoing }: RequestContext,
  status: number,
  fields: Fields,
): RpcEndReader | null {
  const mayFollow = outgoing.method === 'POST' && status === 200 && internal.grpcStatus === null
  return mayFollow ? RpcEndReader.for(fields.get('content-type') ?? '') : null
}

/** Notes the status with which a complete response has ended. Does nothing for other protocols. */
export function readLastStatus(
  context: RequestContext,
  reader: RpcEndReader | null,
  trailers: Fields | null,
): void {
  const { internal, isGrpc, response } = context
  if (!isGrpc && reader === null) return
  const given = reader?.status ?? readGrpcStatus(trailers)
  const isMissing = isGrpc && response.status === 200 && internal.grpcStatus === null
  if (given !== null || isMissing) noteGrpcStatus(context, given)
}

/** Whether the target of a gRPC call has responded with something else. */
export function lacksGrpcType({ isGrpc }: RequestContext, fields: Fields): boolean {
  return isGrpc && !isGrpcType(fields.get('content-type'))
}

/** The reply to a gRPC call whose target sent something else, such as a web page. */
export function notGrpcReply(status: number): Reply {
  const reply = errorReply('UPSTREAM_BAD_RESPONSE.no-grpc', { status })
  return { ...reply, grpcStatus: toGrpcStatus(status) }
}

/** Reads the status of a gRPC call from the head or the trailers of its response. Null: they contain none. */
function readGrpcStatus(fields: Fields | null): GrpcError | null {
  const status = fields?.get('grpc-status')
  if (status === undefined) return null
  return { status: Number(status || NaN), message: fields?.get('grpc-message') ?? '' }
}
