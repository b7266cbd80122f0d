import type { ErrorCode } from '#shared/base/errors.ts'
import { encodeEnvelope } from './grpc-envelope.ts'
import { CONNECT_CODES } from '#shared/records/grpc-status.ts'
import type { Exchange } from './exchange.ts'
import {
  toGrpcError,
  toGrpcStatus,
  isGrpc,
  statusLines,
  type ErrorFacts,
  type GrpcError,
} from './grpc.ts'
import { without } from './hop-by-hop.ts'
import { fromLines, type ReadonlyHeaders } from './headers.ts'

/** The parts of a request that identify its RPC protocol. */
export type RpcRequest = Pick<Exchange, 'method' | 'protocol' | 'query' | 'header'>

/** The members of a `Reply` that depend on the client's protocol. */
type FormattedError = ErrorFacts & {
  readonly code: ErrorCode | null
  readonly headers: ReadonlyHeaders
  readonly body: Buffer
}

/** The encodings of a gRPC-Web call. */
export type GrpcWebCall = {
  /** The codec, such as `+proto` or `+json`. Empty: the default, Protocol Buffers. */
  readonly subtype: string
  /** The request body is base64. */
  readonly sendsText: boolean
  /** The response body must be base64. */
  readonly acceptsText: boolean
  /** The Content-Type of the response. */
  readonly responseType: string
}

const GRPC_WEB_TYPE = /^application\/grpc-web(-text)?(\+[\w.-]+)?\s*(?:;|$)/i
const CONNECT_STREAM_TYPE = /^application\/connect\+[\w.-]+/i
const CONNECT_QUERY = /(?:^|&)connect=v1(?:&|$)/

/** The flag of the last envelope of a Connect stream. */
const END_OF_STREAM = 2

const ABOUT_BODY = ['content-type', 'content-encoding']
const EXPOSE_LINE = 'Access-Control-Expose-Headers: grpc-status, grpc-message\r\n'
const NOTHING = Buffer.alloc(0)

/** Describes a gRPC-Web call (gRPC, PROTOCOL-WEB.md). Null: the request is not one. */
export function parseGrpcWebCall(request: RpcRequest): GrpcWebCall | null {
  if (request.method !== 'POST') return null
  const match = GRPC_WEB_TYPE.exec(request.header('content-type') ?? '')
  if (match === null) return null
  const [, text, subtype = ''] = match
  const sendsText = text !== undefined
  const acceptsText =
    sendsText || /application\/grpc-web-text/i.test(request.header('accept') ?? '')
  const responseType = `application/grpc-web${acceptsText ? '-text' : ''}${subtype}`
  return { subtype, sendsText, acceptsText, responseType }
}

/** Whether a request is a call of gRPC, gRPC-Web or Connect. Such a client can use neither an error page nor a login page. */
export function isRpc(request: RpcRequest): boolean {
  return (
    isGrpc(request) ||
    parseGrpcWebCall(request) !== null ||
    detectConnectStreamType(request) !== undefined ||
    isConnectUnary(request)
  )
}

/**
 * Returns an error in the form that the client's RPC library reads, with the message `CODE: text`. Except for unary calls of Connect,
 * the HTTP status becomes 200. Other replies, and those for other clients, are returned as they are.
 *
 * Only a POST may get that 200. Caches would store it for a GET. Authorization checks are GETs with the client's headers, and would
 * read it as a permission.
 */
export function rpcReply(request: RpcRequest, reply: FormattedError): FormattedError {
  const { code, status } = reply
  if ((code === null && status < 400) || !isRpc(request)) return reply
  const error = code === null ? null : toGrpcError(code, reply)
  const web = parseGrpcWebCall(request)
  if (web !== null) {
    // Other libraries derive a status from a plain HTTP error. Google's reports "unknown".
    const lines = statusLines(error ?? { status: toGrpcStatus(status), message: `HTTP ${status}` })
    // A calling API or a proxy may still allow the origin.
    const typed = retyped(reply, web.responseType) + lines + EXPOSE_LINE
    return { ...reply, status: 200, headers: fromLines(typed), body: NOTHING }
  }
  if (error === null) return reply
  if (!isGrpc(request)) return connectReply(request, reply, error)
  // A gRPC error without a message is a single head (gRPC over HTTP/2, Trailers-Only).
  const kept =
    reply.headers
      .serialize()
      .match(/^(?:Proxy-Status|Set-Cookie): [^\r]*\r\n/gm)
      ?.join('') ?? ''
  const lines = `Content-Type: application/grpc\r\n${kept}${statusLines(error)}`
  return { ...reply, status: 200, headers: fromLines(lines), body: NOTHING }
}

/** Connect protocol, "Error and EndStreamResponse". */
function connectReply(
  request: RpcRequest,
  reply: FormattedError,
  { status, message }: GrpcError,
): FormattedError {
  const error = { code: CONNECT_CODES[status], message }
  const streamType = detectConnectStreamType(request)
  if (streamType !== undefined) {
    const body = encodeEnvelope(END_OF_STREAM, Buffer.from(JSON.stringify({ error })))
    return { ...reply, status: 200, headers: fromLines(retyped(reply, streamType)), body }
  }
  const body = Buffer.from(JSON.stringify(error))
  return { ...reply, headers: fromLines(retyped(reply, 'application/json')), body }
}

function detectConnectStreamType(request: RpcRequest): string | undefined {
  if (request.method !== 'POST') return undefined
  return CONNECT_STREAM_TYPE.exec(request.header('content-type') ?? '')?.[0]
}

/** The content type may be plain JSON, so only the version identifies the protocol. */
function isConnectUnary(request: RpcRequest): boolean {
  if (request.method === 'POST') return request.header('connect-protocol-version') !== undefined
  return request.method === 'GET' && CONNECT_QUERY.test(request.query)
}

function retyped({ headers }: FormattedError, type: string): string {
  return `Content-Type: ${type}\r\n${without(headers.serialize(), ABOUT_BODY)}`
}
