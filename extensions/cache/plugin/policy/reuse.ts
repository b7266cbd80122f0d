import { hasClientDirective } from './directives.ts'
import { responseOwner } from './storage.ts'
import type { CacheRequest, PolicyOptions, Reuse, StoredRules } from './types.ts'
import { selectVariant } from './variant.ts'

/** Whether a request may be served from the cache at all. If not, it is forwarded, and its response is not stored. */
export function mayLookUp({ method, hasBody }: CacheRequest, { methods }: PolicyOptions): boolean {
  return !hasBody && methods.includes(method)
}

/** Decides how a stored response for the request's URL may be used now (RFC 9111 4). */
export function reuse(
  rules: StoredRules,
  request: CacheRequest,
  options: PolicyOptions,
  nowMs: number,
): Reuse {
  if (!isFor(rules, request, options)) return 'none'
  const ageMs = nowMs - rules.bornAtMs
  if (ageMs < rules.freshMs) return 'fresh'
  return ageMs < rules.freshMs + rules.staleWhileRevalidateMs ? 'stale' : 'validate'
}

/** Whether a stored response matches this request's caller and variant. Also decides which identical requests may share one response. */
export function isFor(
  { owner, vary, variant }: StoredRules,
  request: CacheRequest,
  options: PolicyOptions,
): boolean {
  if (owner !== null) {
    // The target's response may depend on any cookie.
    if (request.get('cookie') !== undefined || owner !== responseOwner(request, options))
      return false
  }
  return vary === '' || variant === selectVariant(vary, request)
}

/** Whether a stored response may be served because the target returned none, or 500, 502, 503 or 504 (RFC 5861 4). */
export function mayServeOnError(
  { bornAtMs, freshMs, staleIfErrorMs }: StoredRules,
  { defaultStaleMs }: PolicyOptions,
  nowMs: number,
): boolean {
  return nowMs - bornAtMs < freshMs + (staleIfErrorMs ?? defaultStaleMs)
}

/** Whether a status counts as a failure of the target, so that a stale response may be served instead (RFC 5861 4). */
export function isErrorStatus(status: number): boolean {
  return status === 500 || (status >= 502 && status <= 504)
}

/**
 * Whether a client sent `only-if-cached`, which returns 504 on a miss (RFC 9111 5.2.1.7). No other client directive affects the
 * lookup, because any client could then overload the target.
 */
export function wantsOnlyStored({ get }: CacheRequest): boolean {
  return hasClientDirective(get, 'only-if-cached')
}

/** The value of Age (RFC 9111 5.1). */
export function ageSeconds({ bornAtMs }: StoredRules, nowMs: number): number {
  return Math.max(0, Math.floor((nowMs - bornAtMs) / 1_000))
}
