import { isStreamType } from 'raftway/http'
import { CONSUMED, hasClientDirective, parseDirectives, type Directives } from './directives.ts'
import { bornAt, freshnessLifetimeMs } from './freshness.ts'
import type {
  CacheRequest,
  NotStored,
  PolicyOptions,
  StorageDecision,
  StoredRules,
  TargetResponse,
} from './types.ts'
import { digest, selectVariant, parseVary } from './variant.ts'

/** The final statuses that this cache understands (RFC 9110 15), for `must-understand`. */
const UNDERSTOOD: ReadonlySet<number> = new Set([
  200, 201, 202, 203, 204, 205, 300, 301, 302, 303, 307, 308, 400, 401, 402, 403, 404, 405, 406,
  407, 408, 409, 410, 411, 412, 413, 414, 415, 416, 417, 421, 422, 426, 500, 501, 502, 503, 504,
  505,
])

/** Fields that are specific to one response. A cookie is present only if the response excludes it from storage. */
const OF_ONE_RESPONSE = ['age', 'set-cookie', 'x-request-id']

/** Decides whether a shared cache may store a response (RFC 9111 3), and how it may be used then. */
export function mayStore(
  request: CacheRequest,
  response: TargetResponse,
  options: PolicyOptions,
): StorageDecision {
  const parsed = parseDirectives(response.get)
  const { directives } = parsed
  const reason = refusal(request, response, { directives, options })
  if (reason !== null) return { type: 'pass', reason }
  // One uncompressed copy serves all clients, because `compress` encodes it for each.
  const isPlain = response.get('content-encoding') === undefined
  const isForAllCodings = isPlain && options.isCompressedHere(response.get('content-type') ?? '')
  const vary = parseVary(response.get, isForAllCodings ? ['accept-encoding'] : [])
  if (vary === null) return { type: 'pass', reason: 'vary' }
  const lifetimeMs = freshnessLifetimeMs(response, parsed, options)
  if (lifetimeMs === null) return { type: 'pass', reason: 'no-freshness' }
  const rules = {
    bornAtMs: bornAt(response),
    freshMs: lifetimeMs,
    ...staleTimes(directives),
    owner: isForAll(directives) ? null : responseOwner(request, options),
    vary,
    variant: selectVariant(vary, request),
    withheld: directives.withheld.join(','),
  }
  if (!isUseful(rules, response, options)) return { type: 'pass', reason: 'no-freshness' }
  const dropped = [...OF_ONE_RESPONSE, ...CONSUMED, ...directives.privateFields]
  return { type: 'store', rules, dropped }
}

function refusal(
  request: CacheRequest,
  { status, get }: TargetResponse,
  { directives, options }: { readonly directives: Directives; readonly options: PolicyOptions },
): NotStored | null {
  const { method, hasBody } = request
  // A response to HEAD has no body that could serve a GET.
  if (method === 'HEAD' || !options.methods.includes(method)) return 'method'
  if (hasBody) return 'request-body'
  if (hasClientDirective(request.get, 'no-store')) return 'request-no-store'
  if (isStreamType(get('content-type'))) return 'event-stream'
  if (status === 206) return 'partial'
  if (status < 200 || status === 304 || options.statuses?.includes(status) === false)
    return 'status'
  if (!options.isStoredType(get('content-type') ?? '')) return 'type'
  const { isPrivate, mustUnderstand, noStore } = directives
  if (mustUnderstand && !UNDERSTOOD.has(status)) return 'not-understood'
  // RFC 9111 5.2.2.3: a cache that understands the status may ignore the accompanying no-store.
  if (noStore && !mustUnderstand) return 'no-store'
  if (isPrivate) return 'private'
  if (hasCookie(get, directives)) return 'set-cookie'
  if (isForAll(directives)) return null
  if (request.get('cookie') !== undefined) return 'cookie'
  // RFC 9111 3.5 concerns credentials that clients send. The gateway's credentials only distinguish owners.
  const isAuthorized =
    request.isAuthorizedByGateway !== true && request.get('authorization') !== undefined
  return isAuthorized && !directives.allowsAuthorization ? 'authorization' : null
}

/** Whether a response sets a cookie that would be stored with it. */
function hasCookie(get: TargetResponse['get'], { privateFields, withheld }: Directives): boolean {
  return get('set-cookie') !== undefined && ![...privateFields, ...withheld].includes('set-cookie')
}

/** Whether a response declares that it does not depend on the caller. */
function isForAll({ isPublic, sMaxage }: Directives): boolean {
  return isPublic || sMaxage !== null
}

/**
 * How long a response may be served after it becomes stale. `no-cache`, `must-revalidate` and `proxy-revalidate` always forbid it, and
 * `s-maxage` does unless the response itself allows it (RFC 9111 4.2.4, 5.2.2.10, RFC 5861).
 */
function staleTimes(
  directives: Directives,
): Pick<StoredRules, 'staleIfErrorMs' | 'staleWhileRevalidateMs'> {
  const { mustRevalidate, noCache, sMaxage, staleIfError, staleWhileRevalidate } = directives
  if (mustRevalidate || noCache) return { staleWhileRevalidateMs: 0, staleIfErrorMs: 0 }
  const unsaid = sMaxage === null ? null : 0
  return {
    staleWhileRevalidateMs: (staleWhileRevalidate ?? 0) * 1_000,
    staleIfErrorMs: staleIfError === null ? unsaid : staleIfError * 1_000,
  }
}

/** Whether a response could ever be served: it is fresh, can be validated, or may be served stale. */
function isUseful(
  { bornAtMs, freshMs, staleIfErrorMs, staleWhileRevalidateMs }: StoredRules,
  { get, respondedAtMs }: TargetResponse,
  { defaultStaleMs }: PolicyOptions,
): boolean {
  if (get('etag') !== undefined || get('last-modified') !== undefined) return true
  const staleMs = Math.max(staleWhileRevalidateMs, staleIfErrorMs ?? defaultStaleMs)
  return bornAtMs + freshMs + staleMs > respondedAtMs
}

/**
 * The owner of a response that is not declared public. Without `perCaller`, callers share it. Callers whose credentials the target
 * sees never do, although RFC 9111 3.5 would allow it with `must-revalidate`.
 */
export function responseOwner({ caller, get }: CacheRequest, { perCaller }: PolicyOptions): string {
  const owner = perCaller ? `caller ${caller ?? ''}` : 'all'
  const credential = get('authorization')
  return credential === undefined ? owner : `${owner}\n${digest(credential)}`
}
