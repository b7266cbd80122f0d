import { compileRegex, quoteRegex } from 'raftway/content'
import {
  encodeHeaderValue,
  errorReply,
  HttpHeaders,
  NO_HEADERS,
  reply,
  withReason,
  type Exchange,
  type HeadersInput,
  type PluginRequest,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type Setup,
  toSeconds,
} from 'raftway/plugin'
import { getPluginEffects } from 'raftway/routing'
import { DecisionCache } from 'raftway/util'
import type { CorsOptions } from './options.ts'
import type plugin from './plugin.ts'

const DENIED = errorReply('ORIGIN_DENIED')

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'QUERY']

/** CORS headers of the target are removed: the gateway sets them. */
const FIELDS_OF_TARGETS = [
  'access-control-allow-origin',
  'access-control-allow-credentials',
  'access-control-allow-methods',
  'access-control-allow-headers',
  'access-control-allow-private-network',
  'access-control-expose-headers',
  'access-control-max-age',
]

/**
 * Adds CORS headers to every response, and answers preflight requests. The router has matched the route that the actual
 * request would take.
 */
export const setup: Setup<typeof plugin> = (options) => {
  const { permissionOf, vary } = compileOrigins(options)
  const preflight = compilePreflight(options, vary)
  const isStrict = options.others === 'deny'
  const { exposedOnly = false } = options
  const listed = options.exposed?.map(encodeHeaderValue) ?? []
  const permissionFor = ({ request }: RequestContext): ReadonlyHeaders | null => {
    const origin = request.receivedHeaders.get('origin')
    return origin === null ? null : permissionOf(origin)
  }
  return {
    allowsOrigin: (context) =>
      permissionFor(context) !== null && allowsAnnounced(options, context.request),
    request(context) {
      const { exchange, isPreflight, request } = context
      if (!isPreflight && !isStrict) return undefined
      const permission = permissionFor(context)
      const origin = request.receivedHeaders.get('origin')
      if (permission === null && isStrict && origin !== null && !isOwn(origin, exchange)) {
        return withReason(
          DENIED,
          `cors does not allow the origin ${URL.parse(origin)?.origin ?? 'null'}`,
        )
      }
      return isPreflight ? preflight(request, permission) : undefined
    },
    response(context) {
      // The response to a preflight is ours, and complete.
      if (context.isPreflight) return
      const { response } = context
      response.headers.deleteAll(FIELDS_OF_TARGETS)
      const permission = permissionFor(context)
      if (permission === null) return response.headers.appendAll(vary)
      const sticky = context.upstream?.sticky
      const names = [
        ...(response.receivedHeaders.get(EXPOSE)?.split(',') ?? []),
        ...listed,
        'X-Request-Id',
        ...getPluginEffects(context)
          .toReversed()
          .flatMap(({ responseHeaders = [] }) => responseHeaders),
        ...response.addedHeaders.rawNames(),
        ...(sticky?.type === 'header' ? [sticky.name] : []),
      ]
      response.headers.appendAll(permission.concat(exposing(exposedOnly ? listed : names), vary))
    },
    // Gateway errors have additional headers, such as Retry-After and WWW-Authenticate.
    ownError(_context, error) {
      const names = error.headers.get(EXPOSE)?.split(',')
      if (exposedOnly || names === undefined) return error
      const exposed = exposing([...names, ...error.headers.rawNames()])
      return { ...error, headers: error.headers.omit([EXPOSE]).concat(exposed) }
    },
  }
}

const EXPOSE = 'Access-Control-Expose-Headers'

/** Pages can always read these headers (Fetch, CORS-safelisted response-header name), can never read them, or have no use for them. */
const NOT_EXPOSED = /^(?:access-control-.*|cache-control|content-type|date|set-cookie|vary|via|)$/i

function exposing(names: readonly string[]): HeadersInput {
  const byKey = new Map(names.map((name) => [name.trim().toLowerCase(), name.trim()]))
  const listed = [...byKey.values()].filter((name) => !NOT_EXPOSED.test(name))
  return listed.length === 0 ? NO_HEADERS : [[EXPOSE, listed.join(', ')]]
}

/** Whether the method and the headers that a preflight announces are allowed. True for other requests. */
function allowsAnnounced(
  { headers, methods = METHODS }: CorsOptions,
  request: PluginRequest,
): boolean {
  const method = request.receivedHeaders.get('access-control-request-method')
  if (request.method !== 'OPTIONS' || method === null) return true
  const announced =
    request.receivedHeaders
      .get('access-control-request-headers')
      ?.toLowerCase()
      .match(/[^\s,]+/g) ?? []
  const allowed = headers?.map((name) => name.toLowerCase())
  // Browsers always allow the safelisted methods.
  const hasMethod = ['GET', 'HEAD', 'POST', ...methods].some(
    (each) => each === method || each === '*',
  )
  return hasMethod && announced.every((name) => allowed?.includes(name) ?? true)
}

/** A page of the same origin may send Origin too. */
function isOwn(origin: string, { isTls, authority }: Exchange): boolean {
  return origin === `${isTls ? 'https' : 'http'}://${authority}`
}

type Origins = {
  /** The headers that allow an origin. Null if it is not allowed. */
  readonly permissionOf: (origin: string) => ReadonlyHeaders | null
  /** For responses that depend on the origin. */
  readonly vary: ReadonlyHeaders
}

function compileOrigins({ origins, credentials }: CorsOptions): Origins {
  if (origins.includes('*')) {
    const forAll = new HttpHeaders({ 'Access-Control-Allow-Origin': '*' })
    return { permissionOf: () => forAll, vary: NO_HEADERS }
  }
  const more = { 'Access-Control-Allow-Credentials': credentials === true ? 'true' : null }
  const exact = new Set<string>()
  const tests: ((origin: string) => boolean)[] = []
  for (const origin of origins) {
    if (typeof origin !== 'string') tests.push(compileMatcher(`^(?:${origin.regex})$`))
    else if (origin.includes('*')) tests.push(compileMatcher(wildcard(origin.toLowerCase())))
    else exact.add(origin.toLowerCase())
  }
  const decisions = new DecisionCache((origin) => {
    const lower = origin.toLowerCase()
    const isAllowed = exact.has(lower) || tests.some((test) => test(lower))
    return isAllowed ? new HttpHeaders({ 'Access-Control-Allow-Origin': origin, ...more }) : null
  })
  return {
    permissionOf: (origin) => decisions.of(origin),
    vary: new HttpHeaders({ Vary: 'Origin' }),
  }
}

function wildcard(origin: string): string {
  return `^${origin.split('*').map(quoteRegex).join('[^/]*')}$`
}

function compileMatcher(source: string): (origin: string) => boolean {
  const compiled = compileRegex(source)
  // The definition was validated. If this version still cannot compile the pattern, it allows no origin.
  return compiled.ok ? (origin) => compiled.regex.test(origin) : () => false
}

/** Answers preflight requests. An origin that is not allowed gets no CORS headers. */
function compilePreflight(
  options: CorsOptions,
  vary: ReadonlyHeaders,
): (request: PluginRequest, permission: ReadonlyHeaders | null) => Reply {
  const { methods = METHODS, maxAge } = options
  const allowedMethods = methods.includes('*') ? null : encodeHeaderValue(methods.join(', '))
  const allowedHeaders = options.headers?.map(encodeHeaderValue).join(', ')
  // Browsers ignore it here, but the Gateway API requires it.
  const exposed = exposing(
    options.exposedOnly === true ? (options.exposed?.map(encodeHeaderValue) ?? []) : [],
  )
  const varied = {
    Vary: `${vary.isEmpty ? '' : 'Origin, '}Access-Control-Request-Method, Access-Control-Request-Headers`,
  }
  return ({ receivedHeaders: received }, permission) => {
    if (permission === null) return reply({ status: 204, headers: varied })
    const isPrivate =
      options.privateNetwork === true &&
      received.get('access-control-request-private-network') === 'true'
    const allowed = {
      'Access-Control-Allow-Methods':
        allowedMethods ?? received.get('access-control-request-method'),
      'Access-Control-Allow-Headers':
        (allowedHeaders ?? received.get('access-control-request-headers')) || null,
    }
    const more = {
      'Access-Control-Allow-Private-Network': isPrivate ? 'true' : null,
      'Access-Control-Max-Age': toSeconds(maxAge)?.toString(),
    }
    return reply({ status: 204, headers: permission.concat(allowed, exposed, more, varied) })
  }
}
