import { UNUSABLE_SECRET, type CompiledValue } from 'raftway/content'
import {
  encodeHeaderValue,
  HttpHeaders,
  RequestState,
  type ReadonlyHeaders,
  type RequestContext,
} from 'raftway/plugin'
import type { Forwarder } from 'raftway/routing'
import { overridesKey, routeKey, upstreamKey } from '../key-parts.ts'
import type { CacheSettings } from '../settings.ts'
import type { CacheRequest } from '../policy/types.ts'
import type plugin from '../plugin.ts'

/** The plugin as compiled for a route. */
export type CacheRoute = {
  readonly api: string
  /** Returns the revision that created the API. */
  readonly createdRevision: () => number
  readonly options: CacheSettings
  /** The templates of the key. */
  readonly key: readonly CompiledValue[]
  /** The owner of responses to requests with no caller and no credentials. */
  readonly nobody: string
  /** Digest of the data that plugins send to the target. */
  readonly told: string
  /** Identifies the caller by all identity data that the target receives. Null: it receives none. */
  readonly callerOf: (context: RequestContext) => string | null
}

/** A cache request: one that may be served from a stored response. */
export type LookupRequest = {
  readonly context: RequestContext
  readonly forwarder: Forwarder
  readonly route: CacheRoute
  readonly request: CacheRequest
  /** It has no credentials, conditions or directives, so a fresh public response can be sent unchanged. */
  readonly isPlain: boolean
  readonly url: string
  /** The base key of all responses for the URL. */
  readonly key: string
  /** Number of repeated lookups after a response did not match this request. */
  tries: number
}

/** What the cache did with a request, for the access record and the metrics. */
export const RESULTS = new RequestState<{
  readonly cache: (typeof plugin.metrics.requests.labels.outcome)[number]
  readonly notStored: (typeof plugin.metrics.notStored.labels.reason)[number] | null
}>()

export function buildLookupRequest(
  route: CacheRoute,
  context: RequestContext,
  forwarder: Forwarder,
): LookupRequest {
  const url = requestedUrl(context)
  const isBare = !context.request.headers.hasAny(DECIDING_FIELDS)
  return {
    context,
    forwarder,
    route,
    request: toCacheRequest(route, context, isBare),
    isPlain: isBare,
    url,
    key: cacheKey(route, url, context),
    tries: 0,
  }
}

/** Whether the definition of the request's upstream lists the target with this origin, with a weight above 0. */
export function listsTarget({ context }: LookupRequest, origin: string): boolean {
  return (
    context.upstream?.targets.some((target) => target.origin === origin && target.weight > 0) ===
    true
  )
}

/** Fields that affect whether and how a stored response is used. Most requests for cached responses have none of them. */
const DECIDING_FIELDS = [
  'authorization',
  'cache-control',
  'cookie',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'range',
]

/** The request to the target, in the form that the policy uses. */
function toCacheRequest(route: CacheRoute, context: RequestContext, isBare: boolean): CacheRequest {
  const read = readerWithHashes(new HttpHeaders(context.request.headers), context)
  return {
    method: context.exchange.method,
    hasBody: context.exchange.bodyLength !== 0,
    caller: route.callerOf(context),
    isAuthorizedByGateway: !isBare && isOfGateway(read('authorization'), context),
    get: isBare ? (name) => (DECIDING_FIELDS.includes(name) ? undefined : read(name)) : read,
  }
}

/** Whether all credentials for the target were added by the gateway. */
function isOfGateway(credentials: string | undefined, context: RequestContext): boolean {
  const { addedHeaders, receivedHeaders } = context.request
  if (credentials === undefined || credentials === receivedHeaders.get('authorization'))
    return false
  return credentials === readerWithHashes(addedHeaders, context)('authorization')
}

/** The placeholder of a Secret differs between requests, but its hash does not. */
function readerWithHashes(
  headers: ReadonlyHeaders,
  { outgoing: { secrets } }: RequestContext,
): CacheRequest['get'] {
  return (name) => {
    const value = headers.get(name)
    return value === null ? undefined : (secrets?.hashed(value) ?? value)
  }
}

/** The URL that the client requested, without credentials in its query. */
function requestedUrl({ exchange, outgoing: { query } }: RequestContext): string {
  const { authority, hasQuery, isTls, path } = exchange
  const start = `${isTls ? 'https' : 'http'}://${authority.toLowerCase()}${path}`
  if (query !== null) return query === '' ? start : `${start}?${query}`
  return hasQuery ? `${start}?${exchange.query}` : start
}

/** How requests for one URL on one route can differ: by the method, the upstream, and the path that the target gets. */
function differences(
  api: string,
  url: string,
  { exchange, upstream, outgoing: { path: targetPath } }: RequestContext,
) {
  const { method } = exchange
  const ofMethod = method === 'GET' || method === 'HEAD' ? '' : `\n${method}`
  const ofUpstream = upstream === null ? '' : upstreamKey(upstream, api)
  const path = url.indexOf('/', 'https://'.length)
  const isSamePath = path + targetPath.length === url.length && url.endsWith(targetPath)
  return ofMethod + ofUpstream + (isSamePath ? '' : `\n${targetPath}`)
}

/** Keys have one character per byte. Names, URLs and values never contain a line break. */
function cacheKey(
  { api, createdRevision, key, told }: CacheRoute,
  url: string,
  context: RequestContext,
): string {
  let text = `${api} ${createdRevision()}
${url}${differences(api, url, context)}${routeKey(context)}${overridesKey(context)}`
  if (told !== '') text += `\n#${told}`
  for (const valueOf of key) {
    const value = valueOf(context)
    text += value === null || value === UNUSABLE_SECRET ? '\n' : `\n=${encodeHeaderValue(value)}`
  }
  return context.outgoing.secrets?.hashed(text) ?? text
}
