import {
  grpcWebCallOf,
  type Check,
  type CompiledPlugin,
  type Exchange,
  type PluginSite,
  type Reply,
} from '../../gateway/plugin.ts'

/** The CORS behavior of one route. */
export type CrossOriginRules = {
  readonly phases: CompiledPlugin
  /** Answers a preflight on a route without `cors`. */
  readonly preflight: Check
  /** Returns the header lines of a response, with a line that lets the page read them, if its origin is allowed. */
  readonly expose: (lines: string) => string
}

/** The request headers of gRPC-Web clients. */
const ALLOWED = 'content-type, grpc-timeout, x-grpc-web, x-user-agent'
const ALLOW_LINE = /^Access-Control-Allow-Headers: [^\r]*/m
const PERMISSION = /^Access-Control-Allow-Origin:/im
/** The status of a call. Clients cannot work without it. */
const STATUS = /^grpc-[^:]*/gim
/** Every other header of a gRPC response is metadata for the client. */
const METADATA = /^(?!access-control-|(?:content-type|date|set-cookie|vary|via):)[^:\r\n]+/gim

/** Two hours, the longest time for which Chromium keeps the result of a preflight. */
const PREFLIGHT_AGE_SECONDS = 7_200
const VARY = 'Vary: Access-Control-Request-Method, Access-Control-Request-Headers\r\n'

/**
 * With `cors`, that plugin decides on origins and credentials, and these rules add the headers of the protocol. Without it, pages of
 * any origin may call. Browsers then send no cookies or client certificates, because the permission is `*`.
 */
export function crossOriginRules(cors: PluginSite['plugins']['cors']): CrossOriginRules {
  const expose = (lines: string): string => {
    const names = lines.match(cors?.exposedOnly === true ? STATUS : METADATA)
    if (names === null || !PERMISSION.test(lines)) return lines
    return `${lines}Access-Control-Expose-Headers: ${[...new Set(names)].join(', ')}\r\n`
  }
  return { phases: cors === undefined ? ANY_ORIGIN : WITH_CORS, preflight, expose }
}

const WITH_CORS: CompiledPlugin = {
  ownResponse: ({ isPreflight }, reply) =>
    isPreflight ? { ...reply, lines: reply.lines.replace(ALLOW_LINE, `$&, ${ALLOWED}`) } : reply,
}

const ANY_ORIGIN: CompiledPlugin = {
  // Only for preflights. Other plugins must not conclude that the operator trusts the origin.
  allowsOrigin: ({ exchange }) => exchange.method === 'OPTIONS' && announcesCall(exchange),
  responseHead(_status, head, { exchange }) {
    if (grpcWebCallOf(exchange) === null) return
    head.remove('Access-Control-Allow-Credentials')
    head.set('Access-Control-Allow-Origin', '*')
  },
  // An error has headers such as Retry-After.
  ownError: ({ exchange }, reply) =>
    grpcWebCallOf(exchange) === null
      ? reply
      : { ...reply, lines: `${reply.lines}Access-Control-Expose-Headers: *\r\n` },
}

const preflight: Check = ({ exchange, isPreflight }) => {
  if (!isPreflight) return undefined
  if (!announcesCall(exchange)) return noContent(VARY)
  return noContent(
    'Access-Control-Allow-Origin: *\r\nAccess-Control-Allow-Methods: POST\r\n' +
      `Access-Control-Allow-Headers: ${exchange.header('access-control-request-headers') ?? ALLOWED}\r\n` +
      `Access-Control-Max-Age: ${PREFLIGHT_AGE_SECONDS}\r\n${VARY}`,
  )
}

/** A preflight does not contain the content type, so any POST may be a call. */
function announcesCall(exchange: Exchange): boolean {
  return exchange.header('access-control-request-method') === 'POST'
}

function noContent(lines: string): Reply {
  return { status: 204, lines, body: Buffer.alloc(0), code: null }
}
