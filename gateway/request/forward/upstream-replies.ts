import { errorReply, GATEWAY_STOPPING, withReason, type Reply } from '../../http/reply.ts'
import type { LiveUpstream } from '../../upstream/live-upstreams.ts'
import type { UpstreamFailure } from '../../upstream/connections/upstream-connection.ts'

/** The reply when no target has responded. */
const REPLIES: Readonly<Partial<Record<UpstreamFailure['code'], Reply>>> = {
  UPSTREAM_UNREACHABLE: errorReply('UPSTREAM_UNREACHABLE'),
  UPSTREAM_DENIED: errorReply('UPSTREAM_DENIED'),
  UPSTREAM_TIMEOUT: errorReply('UPSTREAM_TIMEOUT'),
  UPSTREAM_BAD_RESPONSE: errorReply('UPSTREAM_BAD_RESPONSE'),
  UPSTREAM_PROTOCOL: errorReply('UPSTREAM_PROTOCOL'),
  UPSTREAM_BUSY: errorReply('UPSTREAM_BUSY'),
  ROUTE_REMOVED: errorReply('ROUTE_REMOVED'),
  GATEWAY_STOPPING,
  ACCESS_REVOKED: errorReply('ACCESS_REVOKED'),
  INTERNAL: errorReply('INTERNAL.plugin'),
  BAD_REQUEST: errorReply('BAD_REQUEST.unsendable'),
}
const INTERNAL = errorReply('INTERNAL')
const OPEN = withReason(
  errorReply('UPSTREAM_OPEN'),
  'the circuit breaker of the upstream is open: too many requests failed',
)

const NO_TARGET = withReason(
  errorReply('UPSTREAM_UNREACHABLE.no-target'),
  'every target has weight 0',
)
const UNHEALTHY = errorReply('UPSTREAM_UNHEALTHY')

/** The reply when the last attempt failed. */
export function upstreamErrorReply({
  code,
  detail = '',
}: Pick<UpstreamFailure, 'code'> & Partial<UpstreamFailure>): Reply {
  const reply = REPLIES[code] ?? INTERNAL
  return detail === '' ? reply : withReason(reply, detail)
}

/** The reply when no target is available: all have weight 0, or none is healthy. */
export function noTargetReply({
  discovery,
  targets,
}: Pick<LiveUpstream, 'discovery' | 'targets'>): Reply {
  if (targets.length === 0) {
    const failure = discovery?.standing.failure ?? null
    return withReason(
      discovery?.refusal ?? UNHEALTHY,
      `discovery has found no target${failure === null ? '' : `: ${failure}`}`,
    )
  }
  const first = targets.find(({ fullWeight }) => fullWeight > 0)
  if (first === undefined) return NO_TARGET
  const failure = first.state.lastFailure?.reason ?? 'it is down'
  return withReason(UNHEALTHY, `no target is healthy; ${first.target.origin}: ${failure}`)
}

/** The reply while the circuit breaker is open. Retry-After specifies when it admits requests again. */
export function openReply(retryAfterMs: number): Reply {
  const seconds = Math.ceil(retryAfterMs / 1_000)
  return {
    ...OPEN,
    headers: OPEN.headers.omit(['retry-after']).concat({ 'Retry-After': String(seconds) }),
  }
}

/** Whether a failure counts against the target's health. A full queue or a request that cannot be sent does not. */
export function isTargetsFault({ code }: UpstreamFailure): boolean {
  return code !== 'UPSTREAM_BUSY' && code !== 'BAD_REQUEST' && code !== 'UPSTREAM_PROTOCOL'
}
