import type { ErrorCode } from '#shared/base/errors.ts'
import type { Exchange } from './exchange.ts'
import { fromLines, type ReadonlyHeaders } from './headers.ts'

/** Longest gRPC timeout that a timer can hold. Longer ones are ignored. */
const GRPC_TIMEOUT_MS_MAX = 2 ** 31 - 1

const TYPE = 'application/grpc'
const PLUS = 43
const SEMICOLON = 59

/** Whether a request is a gRPC call. gRPC-Web is plain HTTP, so it does not count. */
export function isGrpc(exchange: Pick<Exchange, 'method' | 'protocol' | 'header'>): boolean {
  if (exchange.protocol !== 'HTTP/2' || exchange.method !== 'POST') return false
  return isGrpcType(exchange.header('content-type'))
}

/** Whether a Content-Type is that of gRPC messages. */
export function isGrpcType(type: string | undefined): boolean {
  if (type === undefined || !type.startsWith(TYPE)) return false
  const next = type.charCodeAt(TYPE.length)
  return type.length === TYPE.length || next === PLUS || next === SEMICOLON
}

const MS_OF_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

/** The deadline of a gRPC call, from its `grpc-timeout`. Null: none, malformed, or longer than GRPC_TIMEOUT_MS_MAX. */
export function grpcTimeoutMs(exchange: Exchange): number | null {
  const text = exchange.header('grpc-timeout')
  if (text === undefined || text.length < 2 || text.length > 9) return null
  const unit = MS_OF_UNIT[text.at(-1) ?? '']
  if (unit === undefined) return null
  let value = 0
  for (let i = 0; i < text.length - 1; i++) {
    const digit = text.charCodeAt(i) - 48
    if (digit < 0 || digit > 9) return null
    value = value * 10 + digit
  }
  const ms = Math.ceil(value * unit)
  return ms > GRPC_TIMEOUT_MS_MAX ? null : ms
}

/** Whether the deadline of a gRPC call has passed. The last percent counts too, because the clock of a target may run faster. */
export function isPastDeadline(exchange: Exchange, elapsedMs: number): boolean {
  return elapsedMs + 1 >= 0.99 * (grpcTimeoutMs(exchange) ?? Infinity)
}

/** gRPC status codes. */
const UNIMPLEMENTED = 12
const INTERNAL = 13
const UNAVAILABLE = 14

/** gRPC status by error code. It has priority over `BY_STATUS`. */
const BY_CODE: Readonly<Partial<Record<ErrorCode, number>>> = {
  UPSTREAM_BAD_RESPONSE: INTERNAL,
  UPSTREAM_PROTOCOL: UNIMPLEMENTED,
}

/** gRPC status by HTTP status. 4: DEADLINE_EXCEEDED, 7: PERMISSION_DENIED, 8: RESOURCE_EXHAUSTED, 16: UNAUTHENTICATED. */
const BY_STATUS: Readonly<Record<number, number>> = {
  401: 16,
  403: 7,
  404: UNIMPLEMENTED,
  408: 4,
  413: 8,
  414: 8,
  429: 8,
  431: 8,
  502: UNAVAILABLE,
  503: UNAVAILABLE,
  504: 4,
}

/** gRPC status for responses that are not gRPC, by HTTP status (gRPC, http-grpc-status-mapping). */
const OF_PLAIN_HTTP: Readonly<Record<number, number>> = {
  400: INTERNAL,
  401: 16,
  403: 7,
  404: UNIMPLEMENTED,
  429: UNAVAILABLE,
  502: UNAVAILABLE,
  503: UNAVAILABLE,
  504: UNAVAILABLE,
}
const UNKNOWN = 2

/** The gRPC status for a response that is not gRPC. */
export function toGrpcStatus(httpStatus: number): number {
  return OF_PLAIN_HTTP[httpStatus] ?? UNKNOWN
}

/** The members of a `Reply` that determine its gRPC status. */
export type ErrorFacts = {
  readonly status: number
  readonly message?: string
  readonly grpcStatus?: number
}

/** A gRPC status code with its text. */
export type GrpcError = { readonly status: number; readonly message: string }

/** An error of the gateway in the terms of gRPC. It may have the code of a plugin. */
export function toGrpcError(
  code: ErrorCode,
  { status, message = '', grpcStatus }: ErrorFacts,
): GrpcError {
  return {
    status: grpcStatus ?? BY_CODE[code] ?? BY_STATUS[status] ?? INTERNAL,
    message: `${code}: ${message}`,
  }
}

/** The header lines with a gRPC status. They end a response without a body, or appear in the trailers. */
export function statusLines({ status, message }: GrpcError): string {
  return `grpc-status: ${status}\r\ngrpc-message: ${percentEncoded(message)}\r\n`
}

/** The `statusLines` of an error of the gateway. */
export function grpcLines(code: ErrorCode, reply: ErrorFacts): string {
  return statusLines(toGrpcError(code, reply))
}

/** Returns the trailers that end a gRPC call with an error of the gateway. */
export function grpcStatusHeaders(code: ErrorCode, reply: ErrorFacts): ReadonlyHeaders {
  return fromLines(grpcLines(code, reply))
}

/** Encodes everything but visible ASCII and spaces, and `%` itself. */
function percentEncoded(text: string): string {
  return text.replaceAll(/[^ -$&-~]+/g, (part) => encodeURIComponent(part))
}
