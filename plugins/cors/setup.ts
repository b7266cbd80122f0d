import type { CorsOptions } from './options.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import {
  effectsOf,
  errorReply,
  withReason,
  type Setup,
  type Exchange,
  type Reply,
  type RequestContext,
} from '#gateway/plugin.ts'
import { DecisionCache } from '#shared/decision-cache.ts'
import type plugin from './plugin.ts'

const DENIED = errorReply('ORIGIN_DENIED')

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE']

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
  const { exposed: listed = [], exposedOnly = false } = options
  const permissionFor = ({ exchange }: RequestContext): string => {
    const origin = exchange.header('origin')
    return origin === undefined ? '' : permissionOf(origin)
  }
  return {
    allowsOrigin: (context) =>
      permissionFor(context) !== '' && allowsAnnounced(options, context.exchange),
    request(context) {
      const { exchange, isPreflight } = context
      if (!isPreflight && !isStrict) return undefined
      const permission = permissionFor(context)
      const origin = exchange.header('origin')
      if (permission === '' && isStrict && origin !== undefined && !isOwn(origin, exchange)) {
        return withReason(
          DENIED,
          `cors does not allow the origin ${URL.parse(origin)?.origin ?? 'null'}`,
        )
      }
      return isPreflight ? preflight(context, permission) : undefined
    },
    responseHead(_status, head, context) {
      // The response to a preflight is ours, and complete.
      if (context.isPreflight) return
      head.remove(...FIELDS_OF_TARGETS)
      const permission = permissionFor(context)
      if (permission === '') {
        context.response.lines += vary
        return
      }
      const sticky = context.upstream?.sticky
      const names = [
        ...(head.get('access-control-expose-headers')?.split(',') ?? []),
        ...listed,
        'X-Request-Id',
        ...effectsOf(context)
          .toReversed()
          .flatMap(({ responseHeaders = [] }) => responseHeaders),
        ...namesIn(context.response.lines),
        ...(sticky?.type === 'header' ? [sticky.name] : []),
      ]
      context.response.lines += permission + exposeLine(exposedOnly ? listed : names) + vary
    },
    // Gateway errors have additional headers, such as Retry-After and WWW-Authenticate.
    ownError(_context, reply) {
      if (exposedOnly) return reply
      const lines = reply.lines.replace(EXPOSE_LINE, (_line, names: string) =>
        exposeLine([...names.split(','), ...namesIn(reply.lines)]),
      )
      return { ...reply, lines }
    },
  }
}

const EXPOSE_LINE = /^Access-Control-Expose-Headers: (.*)\r\n/m

/** Pages can always read these headers (Fetch, CORS-safelisted response-header name), can never read them, or have no use for them. */
const NOT_EXPOSED = /^(?:access-control-.*|cache-control|content-type|date|set-cookie|vary|via|)$/i

function exposeLine(names: readonly string[]): string {
  const byKey = new Map(names.map((name) => [name.trim().toLowerCase(), name.trim()]))
  const listed = [...byKey.values()].filter((name) => !NOT_EXPOSED.test(name))
  return listed.length === 0 ? '' : `Access-Control-Expose-Headers: ${listed.join(', ')}\r\n`
}

function namesIn(lines: string): readonly string[] {
  return lines.match(/^[^:\r\n]+/gm) ?? []
}

/** Whether the method and the headers that a preflight announces are allowed. True for other requests. */
function allowsAnnounced({ headers, methods = METHODS }: CorsOptions, exchange: Exchange): boolean {
  const method = exchange.header('access-control-request-method')
  if (exchange.method !== 'OPTIONS' || method === undefined) return true
  const announced =
    exchange
      .header('access-control-request-headers')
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
  /** Header lines that allow an origin. Empty if it is not allowed. */
  readonly permissionOf: (origin: string) => string
  /** For responses that depend on the origin. */
  readonly vary: string
}

function compileOrigins({ origins, credentials }: CorsOptions): Origins {
  if (origins.includes('*')) {
    return { permissionOf: () => 'Access-Control-Allow-Origin: *\r\n', vary: '' }
  }
  const more = credentials === true ? 'Access-Control-Allow-Credentials: true\r\n' : ''
  const exact = new Set<string>()
  const tests: ((origin: string) => boolean)[] = []
  for (const origin of origins) {
    if (typeof origin !== 'string') tests.push(testOf(`^(?:${origin.regex})$`))
    else if (origin.includes('*')) tests.push(testOf(wildcard(origin.toLowerCase())))
    else exact.add(origin.toLowerCase())
  }
  const decisions = new DecisionCache((origin) => {
    const lower = origin.toLowerCase()
    const isAllowed = exact.has(lower) || tests.some((test) => test(lower))
    return isAllowed ? `Access-Control-Allow-Origin: ${origin}\r\n${more}` : ''
  })
  return { permissionOf: (origin) => decisions.of(origin), vary: 'Vary: Origin\r\n' }
}

function wildcard(origin: string): string {
  return `^${origin.split('*').map(quoteRegex).join('[^/]*')}$`
}

function testOf(source: string): (origin: string) => boolean {
  const compiled = compileRegex(source)
  // The definition was validated. If this version still cannot compile the pattern, it allows no origin.
  return compiled.ok ? (origin) => compiled.regex.test(origin) : () => false
}

/** Answers preflight requests. An origin that is not allowed gets no CORS headers. */
function compilePreflight(
  options: CorsOptions,
  vary: string,
): (context: RequestContext, permission: string) => Reply {
  const listed =
    options.methods?.includes('*') === true ? null : (options.methods ?? METHODS).join(', ')
  // Browsers ignore it here, but the Gateway API requires it.
  const exposed = options.exposedOnly === true ? exposeLine(options.exposed ?? []) : ''
  const { maxAgeSeconds: seconds } = options
  const age = seconds === undefined ? '' : `Access-Control-Max-Age: ${seconds}\r\n`
  const headers = options.headers?.join(', ')
  const varied =
    (vary === '' ? 'Vary: ' : 'Vary: Origin, ') +
    'Access-Control-Request-Method, Access-Control-Request-Headers\r\n'
  return (context, permission) => {
    const { exchange } = context
    if (permission === '') return answer(varied)
    const methods = `Access-Control-Allow-Methods: ${listed ?? exchange.header('access-control-request-method')}\r\n`
    const asked = headers ?? exchange.header('access-control-request-headers') ?? ''
    const allowed = asked === '' ? '' : `Access-Control-Allow-Headers: ${asked}\r\n`
    const isPrivate =
      options.privateNetwork === true &&
      exchange.header('access-control-request-private-network') === 'true'
    const network = isPrivate ? 'Access-Control-Allow-Private-Network: true\r\n' : ''
    return answer(permission + methods + allowed + exposed + network + age + varied)
  }
}

const NOTHING = Buffer.alloc(0)

function answer(lines: string): Reply {
  return { status: 204, lines, body: NOTHING, code: null }
}
