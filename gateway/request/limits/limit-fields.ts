import { unreachable } from '../../../shared/assert.ts'
import type { CompiledLimit } from './compiled-limit.ts'
import type { Charge } from '../../callers/limits/counters.ts'

/** The state of one limit, as reported to a client. */
export type LimitState = {
  readonly limit: CompiledLimit
  readonly charge: Readonly<Pick<Charge, 'remaining' | 'resetMs'>>
}

/** Returns the header lines that report the remaining limits to a client. `refusing` is the limit that refused the request, or null. */
export type LimitFields = (states: readonly LimitState[], refusing: LimitState | null) => string

/** Returns the function for a family of header fields. */
export function limitFields(
  headers: 'ratelimit' | 'x-ratelimit' | 'both' | 'none' = 'ratelimit',
): LimitFields {
  switch (headers) {
    case 'none':
      return () => ''
    case 'ratelimit':
      return rateLimitFields()
    case 'x-ratelimit':
      return xRateLimit
    case 'both': {
      const rateLimit = rateLimitFields()
      return (states, refusing) => rateLimit(states, refusing) + xRateLimit(states, refusing)
    }
    default:
      return unreachable(headers)
  }
}

/** draft-ietf-httpapi-ratelimit-headers-10: two structured lists with one item per limit. */
function rateLimitFields(): LimitFields {
  /** The limits of the last call. Most clients have the same ones, so their policies are built only once. */
  let limits: readonly CompiledLimit[] = []
  /** The text before the remaining count of each limit. */
  let begins: readonly string[] = []
  return (states) => {
    if (states.length === 0) return ''
    if (!areOf(states, limits)) {
      limits = states.map(({ limit }) => limit)
      const policies = limits.map(({ policy }) => policy).join(', ')
      const first = `RateLimit-Policy: ${policies}\r\nRateLimit: `
      // `join` returns a flat string, which V8 need not flatten for each response.
      begins = limits.map(({ name }, at) => [at === 0 ? first : ', ', '"', name, '";r='].join(''))
    }
    let lines = ''
    for (let at = 0; at < states.length; at++) {
      const { remaining, resetMs } = (states[at] as LimitState).charge // `at` is below the length.
      lines += begins[at] ?? ''
      lines += remaining
      if (resetMs > 0) lines += `;t=${seconds(resetMs)}`
    }
    return `${lines}\r\n`
  }
}

function areOf(states: readonly LimitState[], limits: readonly CompiledLimit[]): boolean {
  if (states.length !== limits.length) return false
  for (let at = 0; at < states.length; at++) if (states[at]?.limit !== limits[at]) return false
  return true
}

/** The fields that API Umbrella sends, and the seconds until the window ends. They describe one limit. */
function xRateLimit(states: readonly LimitState[], refusing: LimitState | null): string {
  const shown = states.find(({ limit }) => limit.isShown) ?? refusing ?? tightest(states)
  if (shown === undefined) return ''
  const { rule } = shown.limit
  const most = rule.algorithm === 'token-bucket' ? rule.burst : rule.limit
  const left = refusing === null ? shown.charge.remaining : 0
  const reset = seconds((refusing ?? shown).charge.resetMs)
  return `X-RateLimit-Limit: ${most}\r\nX-RateLimit-Remaining: ${left}\r\nX-RateLimit-Reset: ${reset}\r\n`
}

function tightest(states: readonly LimitState[]): LimitState | undefined {
  let least = states[0]
  for (const each of states) {
    if (least !== undefined && each.charge.remaining < least.charge.remaining) least = each
  }
  return least
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1_000)
}
