import { allowsOrigin, parseGrpcWebCall } from 'raftway/http'
import {
  errorReply,
  withReason,
  type Check,
  type CompiledPlugin,
  type PluginSite,
  type ReadonlyHeaders,
  type RequestContext,
} from 'raftway/plugin'

/** The CORS behavior of one route. */
export type CrossOriginRules = {
  readonly phases: CompiledPlugin
  /** Replaces the check of `cors` on a route without it. */
  readonly check: Check
  /** Returns the headers of a response, with one more that lets the page read them, if its origin is allowed. */
  readonly expose: (headers: ReadonlyHeaders) => ReadonlyHeaders
}

/** The request headers of gRPC-Web clients. */
const ALLOWED = 'content-type, grpc-timeout, x-grpc-web, x-user-agent'
const ALLOW = 'Access-Control-Allow-Headers'
/** The status of a call. Clients cannot work without it. */
const STATUS = /^grpc-/i
/** Every other header of a gRPC response is metadata for the client. */
const METADATA = /^(?!access-control-|(?:content-type|date|set-cookie|vary|via)$)/i

const FOREIGN = withReason(
  errorReply('ORIGIN_DENIED'),
  'grpc-web accepts calls from other origins only if the route has cors',
)

/**
 * With `cors`, that plugin decides on origins and credentials, and these rules add the headers of the protocol. Without it, only
 * pages of the same origin may call.
 */
export function crossOriginRules({ cors }: PluginSite['plugins']): CrossOriginRules {
  const exposed = cors?.exposedOnly === true ? STATUS : METADATA
  const expose = (headers: ReadonlyHeaders): ReadonlyHeaders => {
    const names = new Set(headers.rawNames().filter((name) => exposed.test(name)))
    if (names.size === 0 || !headers.has('access-control-allow-origin')) return headers
    return headers.concat({ 'Access-Control-Expose-Headers': [...names].join(', ') })
  }
  return { phases: cors === undefined ? {} : WITH_CORS, check, expose }
}

const WITH_CORS: CompiledPlugin = {
  ownResponse({ isPreflight }, reply) {
    const allowed = isPreflight ? reply.headers.get(ALLOW) : null
    if (allowed === null) return reply
    return {
      ...reply,
      headers: reply.headers.omit([ALLOW]).concat({ [ALLOW]: `${allowed}, ${ALLOWED}` }),
    }
  },
}

/** A target's own CORS headers may have allowed the preflight. */
const check: Check = (context) =>
  parseGrpcWebCall(context.exchange) !== null && isFromOtherOrigin(context) ? FOREIGN : undefined

/** Whether a script sent the request from an origin that no `cors` of a calling API allows. */
function isFromOtherOrigin(context: RequestContext): boolean {
  const { calledBy, exchange } = context
  if (calledBy !== null) return !allowsOrigin(calledBy) && isFromOtherOrigin(calledBy)
  const origin = exchange.header('origin')
  if (origin === undefined) return false
  // Browsers send Sec-Fetch headers only to secure origins.
  const site = exchange.header('sec-fetch-site')
  if (site !== undefined) return site !== 'same-origin'
  return origin !== `${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`
}
