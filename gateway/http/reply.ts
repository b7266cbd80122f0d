import { ERROR_CODES, type ErrorCode, type Issue } from '../../shared/errors.ts'
import {
  errorMessage,
  type ErrorMessage,
  type MessageName,
  type MessageValues,
} from '../../shared/traffic-messages.ts'
import type { Exchange, ExchangeHandler, RefusedRequest } from './exchange.ts'
import { grpcLines, isGrpc } from './grpc.ts'
import { httpDate } from './http-date.ts'

/** A response of the gateway itself. */
export type Reply = {
  readonly status: number
  /** Header lines, each with its CRLF. Without Content-Length. */
  readonly lines: string
  readonly body: Buffer
  /** Null: the reply is not an error. */
  readonly code: ErrorCode | null
  /** The message of an error. */
  readonly message?: string
  /** What is wrong with the request, each with its place. */
  readonly issues?: readonly Issue[]
  /** The body is an error in the client's own protocol. Formats and templates of errors do not change it. */
  readonly isFormatted?: true
  /** The status for a gRPC client. Omitted: it follows from the code. */
  readonly grpcStatus?: number
}

/** Handles the exchange of a response that plugins may change, hold back or refuse. */
export type ResponseHandler = ExchangeHandler & {
  /** A plugin refuses the response. Send the reply, or cut the connection if the response has started. */
  onRefused(reply: Reply, isStarted: boolean): void
}

/** The result of a stage: a reply ends the request, `undefined` continues. A promise only if the stage must wait. */
export type StageResult = Reply | undefined | Promise<Reply | undefined>

/** The Content-Type of errors. `finalReply` replaces it if the client wants another format. */
export const JSON_LINE = 'Content-Type: application/json\r\n'

/** The reply for a message of TRAFFIC_MESSAGES. Without values, create it once and reuse it. */
export function errorReply<Name extends MessageName>(
  name: Name,
  ...values: MessageValues<Name>
): Reply {
  return messageReply(errorMessage(name, ...values))
}

/** The reply for an error message, in the format that clients rely on: `{"error":{"code","message"}}`. */
export function messageReply({ code, message }: ErrorMessage): Reply {
  const body = Buffer.from(`${JSON.stringify({ error: { code, message } })}\n`)
  const { status } = ERROR_CODES[code]
  const retryAfter = status === 503 ? 'Retry-After: 1\r\n' : ''
  return { status, lines: JSON_LINE + retryAfter, body, code, message }
}

/** Adds issues to an error. The usual JSON body lists them. */
export function withIssues(reply: Reply, issues: readonly Issue[]): Reply {
  const { code, message } = reply
  const body = Buffer.from(`${JSON.stringify({ error: { code, message, issues } })}\n`)
  return { ...reply, issues, body }
}

/** Sends a reply, with `requestId` in a header, so that clients can report it. */
export function sendReply(exchange: Exchange, reply: Reply, requestId: string): void {
  const { status, body, code } = reply
  if (code !== null && isGrpc(exchange)) {
    // A gRPC error without a message is a single head (gRPC over HTTP/2, Trailers-Only).
    const lines = `Content-Type: application/grpc\r\n${grpcLines(code, reply.message ?? '', reply.grpcStatus)}`
    exchange.start(200, replyLines({ ...reply, lines }, requestId), null)
    exchange.end()
    return
  }
  exchange.start(status, replyLines(reply, requestId), status === 204 ? null : body.length)
  if (body.length > 0 && exchange.method !== 'HEAD') exchange.write(body, 0, body.length)
  exchange.end()
}

/** Describes a request that a listener refused, for metrics and access records. */
export function refusedRequest(
  peer: Pick<Exchange, 'clientAddress' | 'tls'>,
  { code, status, body }: Reply,
  read: Pick<RefusedRequest, 'requestId' | 'protocol' | 'method' | 'target'>,
): RefusedRequest {
  const { clientAddress, tls } = peer
  return { ...read, code, status, clientAddress, isTls: tls !== null, responseBytes: body.length }
}

/** The header lines of a reply that is sent now. */
export function replyLines(reply: Reply, requestId: string): string {
  return `${reply.lines}X-Request-Id: ${requestId}\r\nDate: ${httpDate()}\r\n`
}

export const NO_CONFIG = errorReply('NO_CONFIG')
/** Without Retry-After: the target may have handled the request, and with it some clients would repeat even a POST. */
export const GATEWAY_STOPPING: Reply = { ...errorReply('GATEWAY_STOPPING'), lines: JSON_LINE }
export const NOT_FOUND = errorReply('NOT_FOUND')
const NO_TRACE_LINES = 'Allow: GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS\r\n'
const TRACE = errorReply('METHOD_NOT_ALLOWED')
export const NO_TRACE: Reply = { ...TRACE, lines: TRACE.lines + NO_TRACE_LINES }
export const OTHER_DESTINATION = errorReply('ACCESS_DENIED.destination')
export const DOT_SEGMENT = errorReply('BAD_REQUEST.dot-segment')
export const BODY_TOO_LARGE = errorReply('BODY_TOO_LARGE')
/** The client may retry over a new connection for this host. */
export const MISDIRECTED = errorReply('MISDIRECTED_REQUEST.certificate')
export const SERVER_OPTIONS: Reply = {
  status: 204,
  lines: '',
  body: Buffer.alloc(0),
  code: null,
}
