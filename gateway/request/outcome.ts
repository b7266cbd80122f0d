// The one place that decides how a request went. An error that a protocol sends with status 200 is given the HTTP status with the same
// meaning. Records, metrics, rollouts, health checks, the circuit breaker and failover all use that status.
import { ERROR_CODES } from '#shared/base/errors.ts'
import { GRPC_STATUSES } from '#shared/records/grpc-status.ts'
import { CLIENT_GONE, classifyOutcome } from '#shared/records/outcome.ts'
import type { GrpcError } from '../http/grpc.ts'
import type { BreakerOutcome } from '../upstream/breaker.ts'
import type { RequestContext, ResponseError } from './context.ts'
import { PLUGIN_SCOPE } from './phases/plugin-scope.ts'

/** The parts of a request that decide its outcome. */
export type FinishedRequest = Pick<RequestContext, 'code'> & {
  readonly response: { readonly status: number }
  readonly internal: Pick<RequestContext['internal'], 'codeStatus' | 'responseError'>
}

const UNKNOWN = 2
const NO_GRPC_STATUS: ResponseError = {
  status: 502,
  reason: 'the target ended the call without a gRPC status',
}

/**
 * gRPC servers report a request that they cannot read as INTERNAL or UNKNOWN, like a fault of their own. Only the message differs.
 * Seen with grpc-go 1.64, grpc-js 1.14 and grpcio 1.86. The last three are from the source of grpc-java.
 */
const UNREADABLE_REQUEST = new RegExp(
  [
    '(unmarshall|deserializ)ing request|unmarshal the received message|cardinality violation|^(unexpected )?EOF$',
    'decompress|compress(ed flag|ion bit)|payload format|grpc-(timeout|encoding)|malformed binary metadata',
    'invalid protobuf|half-closed without a request|^too many requests$',
  ].join('|'),
  'i',
)
/** Handlers often pass on the expiry of a call's deadline as INTERNAL or UNKNOWN. */
const EXPIRED_DEADLINE = /deadline.exceeded|exceed context deadline|context canceled/i

/** Returns the HTTP status that describes how a request ended, whatever its client received. 499: the client disconnected first. */
export function effectiveStatus({ response: { status }, code, internal }: FinishedRequest): number {
  if (code === null) return internal.responseError?.status ?? (status || CLIENT_GONE)
  const usual = statusOfCode(code) ?? internal.codeStatus
  // The response may have begun before the error, and an API may give an error any status.
  return classifyOutcome(status) === classifyOutcome(usual) ? status || usual : usual
}

/** Returns the usual status of an error code. Undefined: a plugin has declared the code. */
export function statusOfCode(code: string): number | undefined {
  const known: Readonly<Record<string, { readonly status: number }>> = ERROR_CODES
  return known[code]?.status
}

/** What a response with this effective status says about its target. `none`: nothing, because the client may be the cause. */
export function targetVerdict(
  status: number,
  { exchange, internal }: RequestContext,
): BreakerOutcome {
  const outcome = classifyOutcome(status)
  if (outcome !== 'failed') return outcome === 'cancelled' ? 'none' : 'good'
  if (internal.responseError?.mayBeClients === true) return 'none'
  return status === 504 && hasDeadline(exchange) ? 'none' : 'bad'
}

function hasDeadline(exchange: RequestContext['exchange']): boolean {
  return (exchange.header('grpc-timeout') ?? exchange.header('connect-timeout-ms')) !== undefined
}

/**
 * Reports an error that the target has sent in the body of a successful response. Call it while the response passes, or in the phase
 * `done`. From status 500 on, it counts against the target's health, so whatever a client can cause at will must get a status below.
 *
 * If the client has not received the head yet, 429 and 5xx also run the phase `attemptFailed`. Returns true if the request has then
 * gone to another upstream. The rest of this response is dropped.
 */
export function reportResponseError(context: RequestContext, error: ResponseError): boolean {
  for (let each: RequestContext | null = context; each !== null; each = each.calledBy)
    each.internal.responseError = error
  const { forwarding } = context.internal
  // Connections to targets outlive the call, so they are opened outside the plugin's scope.
  return forwarding !== null && PLUGIN_SCOPE.exit(() => forwarding.onResponseError(error))
}

/** Notes the status with which a target has ended a gRPC call. Null: it has sent none. */
export function noteGrpcStatus(
  { exchange, internal }: RequestContext,
  given: GrpcError | null,
): void {
  if (given === null) {
    internal.responseError = NO_GRPC_STATUS
    return
  }
  // Clients read a number that they do not know as UNKNOWN.
  const number = given.status in GRPC_STATUSES ? given.status : UNKNOWN
  internal.grpcStatus = number
  if (number === 0) return
  const { name, http } = GRPC_STATUSES[number] ?? GRPC_STATUSES[UNKNOWN]
  const reason = `the target responded with the gRPC status ${name}`
  const message = http === 500 ? given.message.replaceAll('%20', ' ') : ''
  const mayBeClients = EXPIRED_DEADLINE.test(message) && hasDeadline(exchange)
  internal.responseError = UNREADABLE_REQUEST.test(message)
    ? { status: 400, reason: `${reason}: it cannot read the request` }
    : { status: http, reason, mayBeClients }
}
