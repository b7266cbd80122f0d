import { parseDate } from 'raftway/http'
import { SECONDS_MAX, type Directives } from './directives.ts'
import type { PolicyOptions, TargetResponse } from './types.ts'

/** The freshness lifetime of a response, in milliseconds. Null: neither the response nor the options specify one. */
export function freshnessLifetimeMs(
  { status, get, epochMs }: TargetResponse,
  { directives, isTargeted }: { readonly directives: Directives; readonly isTargeted: boolean },
  { defaultTtlMs, statuses }: PolicyOptions,
): number | null {
  const { maxAge, noCache, sMaxage } = directives
  if (noCache) return 0
  const seconds = sMaxage ?? maxAge
  if (seconds !== null) return seconds * 1_000
  const expires = isTargeted ? undefined : get('expires')
  if (expires !== undefined) {
    const until = parseDate(expires)
    // RFC 9111 5.3: an invalid date, such as 0, is in the past.
    if (until === null) return 0
    return Math.max(0, until - (parseDate(get('date') ?? '') ?? epochMs))
  }
  return (statuses ?? SUCCESSFUL).includes(status) && defaultTtlMs > 0 ? defaultTtlMs : null
}

/** The successful statuses that a cache may store without explicit freshness (RFC 9110 15.1). */
const SUCCESSFUL: readonly number[] = [200, 203, 204]

/**
 * When the response's age was 0, on the store's clock. Includes the time in upstream caches and the request's duration, but ignores
 * the target's clock (RFC 9111 4.2.3). Only the first member of Age counts, and an invalid one is ignored (5.1).
 */
export function bornAt({ get, requestedAtMs }: TargetResponse): number {
  const seconds = /^(\d+)\s*(?:,|$)/.exec(get('age') ?? '')?.[1] ?? 0
  return requestedAtMs - Math.min(Number(seconds), SECONDS_MAX) * 1_000
}
