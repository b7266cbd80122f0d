import type { BreakerSpec, RetriesSpec } from '../../definitions/upstreams/retries.ts'
import type { BreakerOptions, CompiledRetry } from '../types.ts'
import { toMilliseconds } from '../../text/duration.ts'

const RETRIES_PER_SECOND_DEFAULT = 10
const BREAKER_FAILURE_PERCENT_DEFAULT = 50
const BREAKER_REQUESTS_DEFAULT = 20
const BREAKER_WINDOW_MS_DEFAULT = 10_000
const BREAKER_OPEN_MS_DEFAULT = 5_000
const BREAKER_LONGEST_OPEN_MS_DEFAULT = 60_000
const BREAKER_PROBES_DEFAULT = 1

/** Shared by all upstreams that set only the number of attempts. */
const PLAIN: CompiledRetry = {
  statuses: [],
  perTryMs: 0,
  backoffMs: 0,
  backoffMsMax: 0,
  budget: null,
}

/** Returns retry options with their defaults. */
export function compileRetry(retries: RetriesSpec | undefined): CompiledRetry {
  if (retries === undefined) return PLAIN
  const { budget, backoff } = retries ?? {}
  return {
    statuses: retries?.statuses ?? PLAIN.statuses,
    perTryMs: toMilliseconds(retries?.perTryTimeout) ?? 0,
    backoffMs: toMilliseconds(backoff?.base) ?? 0,
    backoffMsMax: toMilliseconds(backoff?.max) ?? 10 * (toMilliseconds(backoff?.base) ?? 0),
    budget:
      budget === undefined
        ? null
        : { percent: budget.percent, perSecond: budget.perSecond ?? RETRIES_PER_SECOND_DEFAULT },
  }
}

/** Returns the options of a circuit breaker with their defaults, or null for an upstream without one. */
export function compileBreaker(spec: BreakerSpec | undefined): BreakerOptions | null {
  if (spec === undefined) return null
  const openMs = toMilliseconds(spec.openTime) ?? BREAKER_OPEN_MS_DEFAULT
  return {
    failurePercent: spec.failurePercent ?? BREAKER_FAILURE_PERCENT_DEFAULT,
    requestsMin: spec.requestsMin ?? BREAKER_REQUESTS_DEFAULT,
    windowMs: toMilliseconds(spec.window) ?? BREAKER_WINDOW_MS_DEFAULT,
    openMs,
    openMsMax: Math.max(
      openMs,
      toMilliseconds(spec.openTimeMax) ?? BREAKER_LONGEST_OPEN_MS_DEFAULT,
    ),
    probes: spec.probes ?? BREAKER_PROBES_DEFAULT,
  }
}
