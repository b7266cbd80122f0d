import { KEEP_PATH } from '../../shared/routing/compile/rewrite.ts'
import {
  isStricter,
  matchRoute,
  otherRoutes,
  type RoutingTable,
} from '../../shared/routing/table.ts'
import type { CompiledRoute } from '../../shared/routing/types.ts'
import { allowsDots, hasDotSegment } from './dot-segments.ts'
import type { Exchange } from '../http/exchange.ts'
import { bareAuthority } from './forward/translate-addresses.ts'

/** Scheme, host and path of an absolute URL or path, without whitespace, which would separate two of them. */
const DESTINATION = /^(?:(https?):\/\/([^\s/\\?#@]+))?(\/[^\s?#]*)(?:\?\S*)?$/i

/**
 * Whether a MOVE or COPY may write to its Destination (RFC 4918 10.3). The target acts on that path too, so it must have passed the
 * same checks as the path of the request.
 */
export function allowsDestination(
  exchange: Exchange,
  route: CompiledRoute,
  table: RoutingTable,
): boolean {
  const given = exchange.header('destination')
  if (given === undefined) return true
  const [, scheme = '', authority, path] = DESTINATION.exec(given) ?? []
  if (path === undefined) return false
  const { host, method } = exchange
  const request = { method, host, path, query: '', header: (name: string) => exchange.header(name) }
  const other = matchRoute(table, request)
  if (other === null || other.api !== route.api) return false
  if (hasDotSegment(path) && !allowsDots(other, request, table)) return false
  const readings = [other, ...otherRoutes(table, request, other)]
  if (readings.some((each) => isStricter(each, route, table.defaults))) return false
  const { rewritePath } = route.traits
  if (rewritePath === KEEP_PATH.rewritePath) return true
  // A URL of another host is not translated, so the target would mistake its path for one of its own.
  const isOwn =
    authority === undefined ||
    bareAuthority(authority, scheme.toLowerCase() === 'https') ===
      bareAuthority(exchange.authority, exchange.isTls)
  return isOwn && other.traits.rewritePath(path) === rewritePath(path)
}
