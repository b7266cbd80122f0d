import {
  allowsOrigin,
  errorReply,
  grpcWebCallOf,
  withReason,
  type Check,
  type CompiledPlugin,
  type Exchange,
  type PluginSite,
  type Reply,
  type RequestContext,
} from '../../gateway/plugin.ts'

/** The CORS behavior of one route. */
export type CrossOriginRules = {
  readonly phases: CompiledPlugin
  /** Replaces the check of `cors` on a route without it. */
  readonly check: Check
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

const NOT_A_CALL = withReason(
  errorReply('ORIGIN_DENIED'),
  'without cors, grpc-web accepts only gRPC-Web calls from other origins',
)
const HAS_CERTIFICATE = withReason(
  errorReply('ORIGIN_DENIED'),
  'without cors, grpc-web accepts no client certificates from other origins',
)

/**
 * With `cors`, that plugin decides on origins and credentials, and these rules add the headers of the protocol. Without it, pages of
 * any origin may call. Browsers then send no cookies, because the permission is `*`.
 */
export function crossOriginRules({ cors, mtls }: PluginSite['plugins']): CrossOriginRules {
  const expose = (lines: string): string => {
    const names = lines.match(cors?.exposedOnly === true ? STATUS : METADATA)
    if (names === null || !PERMISSION.test(lines)) return lines
    return `${lines}Access-Control-Expose-Headers: ${[...new Set(names)].join(', ')}\r\n`
  }
  const check: Check = (context) => {
    const { exchange, isGrpc, isPreflight } = context
    if (isPreflight) return preflight(exchange)
    if (exchange.method !== 'POST' || !isFromOtherOrigin(context)) return undefined
    // The preflight has allowed any POST, with any headers.
    if (!isGrpc) return NOT_A_CALL
    // Chromium sends client certificates even in requests without credentials (crbug.com/40089326).
    const hasCertificate = mtls !== undefined || (exchange.tls?.client ?? null) !== null
    return hasCertificate ? HAS_CERTIFICATE : undefined
  }
  return { phases: cors === undefined ? ANY_ORIGIN : WITH_CORS, check, expose }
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

/** Whether a script sent the request from an origin that no `cors` of a calling API allows. */
function isFromOtherOrigin(context: RequestContext): boolean {
  const { calledBy, exchange } = context
  if (calledBy !== null) return !allowsOrigin(calledBy) && isFromOtherOrigin(calledBy)
  const origin = exchange.header('origin')
  // Browsers send Sec-Fetch headers only to secure origins.
  if (origin === undefined || exchange.header('sec-fetch-mode') === 'navigate') return false
  const site = exchange.header('sec-fetch-site')
  if (site !== undefined) return site !== 'same-origin'
  return origin !== `${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`
}

function preflight(exchange: Exchange): Reply {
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
