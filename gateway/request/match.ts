import {
  isEvaded,
  isStricter,
  matchRoute,
  otherRoutes,
  type RoutingTable,
} from '#shared/routing/table.ts'
import { NO_IDENTITY_HEADERS } from '#shared/registry/identity-headers.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import {
  bodyTooLarge,
  DOT_SEGMENT,
  errorReply,
  NO_CONFIG,
  NO_TRACE,
  NOT_FOUND,
  OTHER_DESTINATION,
  SERVER_OPTIONS,
  type StageResult,
} from '../http/reply.ts'
import { branchKey } from './forward/choose-branch.ts'
import { KEEP_PATH } from '#shared/routing/compile/rewrite.ts'
import type { Exchange } from '../http/exchange.ts'
import { bareAuthority } from './forward/translate-addresses.ts'
import { markAsPersonal, upstreamFor, type RequestContext } from './context.ts'
import type { RequestServices } from './services.ts'
import { allowsDots, hasDotSegment } from './dot-segments.ts'
import { refuseAmbiguousPath, refuseMethodOverride } from './ambiguous-path.ts'

const OTHER_SERVER_NAME = errorReply('MISDIRECTED_REQUEST.server-name')

/** Finds the route and its upstream in the current table: 404 NOT_FOUND, 503 NO_CONFIG, 400 AMBIGUOUS_PATH, 413 BODY_TOO_LARGE. */
export function matchStage(context: RequestContext, services: RequestServices): StageResult {
  const { exchange } = context
  const { current, plugins, random } = services
  context.internal.revision = current.revision
  const { rollout } = current
  if (rollout !== null) Object.assign((context.internal.fields ??= {}), { rollout: rollout.id })
  // RFC 9110 9.3.7: `OPTIONS *` is about the server, not about a target.
  if (exchange.path === '*') return SERVER_OPTIONS
  // RFC 9110 9.3.8: the response would show header fields that the gateway added.
  if (exchange.method === 'TRACE') return NO_TRACE
  for (const reserved of services.reservedPaths) {
    const reply = reserved.findReply(exchange.path)
    if (reply !== undefined) return reply
  }
  if (exchange.tls !== null && context.calledBy === null && services.tls?.isMisdirected(exchange))
    return OTHER_SERVER_NAME
  const hasDots = hasDotSegment(exchange.path)
  if (!current.hasConfig || current.isExpired)
    return hasDots ? refuseDots(context, services) : NO_CONFIG
  const { table } = current
  // An inner request already has its route.
  const route =
    context.route ??
    (exchange.method === 'OPTIONS'
      ? routeOfOptions(context, services)
      : matchRoute(table, exchange))
  if (hasDots && (route === null || !allowsDots(route, exchange, table)))
    return refuseDots(context, services)
  if (route === null) {
    context.internal.plugins = table.defaults.plugins === null ? null : plugins.ofNoRoute()
    return NOT_FOUND
  }
  context.route = route
  context.internal.table ??= table
  if (context.calledBy !== null && isChosenByHeader(context, route, table)) markAsPersonal(context)
  const { ownPlugins, traits, upstreamKey } = route
  const { bodyBytesMax, mirrors, split, varyLine } = traits
  if (varyLine !== null) context.internal.responseLines = varyLine
  const hasPlugins =
    ownPlugins.merged !== null ||
    table.defaults.plugins !== null ||
    ownPlugins.identityHeaders !== NO_IDENTITY_HEADERS
  context.internal.plugins = hasPlugins ? plugins.of(route) : null
  if (current.hasGuards || route.predicateCount > 0) {
    const ambiguous =
      refuseAmbiguousPath(context, services, isEvaded) ?? refuseMethodOverride(context, services)
    if (ambiguous !== undefined) return ambiguous
  }
  const isMove = exchange.method === 'MOVE' || exchange.method === 'COPY'
  if (isMove && !allowsDestination(exchange, route, table)) return OTHER_DESTINATION
  if (bodyBytesMax !== null && (exchange.bodyLength ?? 0) > bodyBytesMax) {
    return bodyTooLarge(bodyBytesMax)
  }
  const key = split === null ? upstreamKey : branchKey(context, route, services)
  const upstream = upstreamFor(context, key)
  context.upstream = upstream
  context.internal.upstreamKey = key
  if (upstream !== null && upstream.plugin !== null) {
    context.internal.plugins = plugins.withUpstream(route, upstream.plugin)
    context.internal.upstreamPlugin = upstream.plugin
  }
  if (mirrors !== null) {
    context.internal.mirrors = mirrors
      .filter(({ share }) => random.next() < share * 0x1_0000_0000)
      .flatMap((mirror) => upstreamFor(context, mirror.upstreamKey) ?? [])
  }
  return undefined
}

function refuseDots({ internal }: RequestContext, { metrics }: RequestServices): StageResult {
  metrics.count('refused')
  internal.exchange.closeAfterResponse?.()
  return DOT_SEGMENT
}

/**
 * The route of an OPTIONS request. A CORS preflight (Fetch, CORS-preflight) uses the route of the request that it announces, if a
 * plugin of that route has `allowsOrigin`. Where a header of that request would choose the route, such as a version, the preflight
 * uses the first one that allows the request.
 */
function routeOfOptions(
  context: RequestContext,
  { current: { table }, plugins }: RequestServices,
): CompiledRoute | null {
  const { exchange } = context
  const method = exchange.header('access-control-request-method')
  if (method === undefined || exchange.header('origin') === undefined) {
    return matchRoute(table, exchange)
  }
  const { host, localPort, path, query } = exchange
  const header = (name: string): string | undefined => exchange.header(name)
  const announced = (header('access-control-request-headers') ?? '').toLowerCase().split(/\s*,\s*/)
  const mayMeet = (name: string, candidate: CompiledRoute): boolean =>
    announced.includes(name) &&
    (plugins.of(candidate)?.allowsOrigin ?? []).some((allows) => allows(context))
  const route = matchRoute(table, { method, host, localPort, path, query, header, mayMeet })
  if (route === null || !plugins.of(route)?.allowsOrigin) return matchRoute(table, exchange)
  context.isPreflight = true
  return route
}

/** Whether another value of a header could have led to another route or branch. */
function isChosenByHeader(
  { exchange }: RequestContext,
  route: CompiledRoute,
  table: RoutingTable,
): boolean {
  let isRead = false
  const header = (name: string): string | undefined => {
    isRead = true
    return exchange.header(name)
  }
  const { method, host, localPort, path, query } = exchange
  matchRoute(table, { method, host, localPort, path, query, header })
  const branches = route.traits.split?.branches ?? []
  return isRead || branches.some(({ cookies, headers }) => cookies.length + headers.length > 0)
}

/** Scheme, host and path of an absolute URL or path, without whitespace, which would separate two of them. */
const DESTINATION = /^(?:(https?):\/\/([^\s/\\?#@]+))?(\/[^\s?#]*)(?:\?\S*)?$/i

/**
 * Whether a MOVE or COPY may write to its Destination (RFC 4918 10.3). The target acts on that path too, so it must have passed the
 * same checks as the path of the request.
 */
function allowsDestination(exchange: Exchange, route: CompiledRoute, table: RoutingTable): boolean {
  const given = exchange.header('destination')
  if (given === undefined) return true
  const [, scheme = '', authority, path] = DESTINATION.exec(given) ?? []
  if (path === undefined) return false
  const { host, localPort, method } = exchange
  const request = {
    method,
    host,
    localPort,
    path,
    query: '',
    header: (name: string) => exchange.header(name),
  }
  const other = matchRoute(table, request)
  if (other === null || other.api !== route.api) return false
  if (hasDotSegment(path) && !allowsDots(other, request, table)) return false
  const readings = [other, ...otherRoutes(table, request, other)]
  if (readings.some((each) => isStricter(each, route, table))) return false
  const { rewritePath } = route.traits
  if (rewritePath === KEEP_PATH.rewritePath) return true
  // A URL of another host is not translated, so the target would mistake its path for one of its own.
  const isOwn =
    authority === undefined ||
    bareAuthority(authority, scheme.toLowerCase() === 'https') ===
      bareAuthority(exchange.authority, exchange.isTls)
  return isOwn && other.traits.rewritePath(path) === rewritePath(path)
}
