import { allowsOrigin, type RequestContext } from '#gateway/plugin.ts'
import { type RoutingTable, apiOf } from '#shared/routing/compile/draft.ts'
import { parseHost } from '#shared/routing/match/hosts.ts'

/**
 * Whether a request to an MCP server comes from no web page, or from one that `hosts` or `cors` allows (MCP, Transports,
 * "Security Warning"). The request's own Host proves nothing: with DNS rebinding, it is the attacker's name too.
 */
export function hasAllowedOrigin(context: RequestContext, table: RoutingTable): boolean {
  const origin = context.exchange.header('origin')
  if (origin === undefined) return true
  const name = URL.parse(origin)?.hostname ?? ''
  // An internal API has no hosts, so those of the calling APIs count too.
  for (let each: RequestContext | null = context; each !== null; each = each.calledBy) {
    const hosts = apiOf(table, each.route?.api ?? '')?.definition.spec.hosts ?? []
    if (hosts.some((host) => matches(host, name))) return true
    if (allowsOrigin(each)) return true
  }
  return false
}

function matches(host: string, name: string): boolean {
  const pattern = parseHost(host)
  if (name === pattern.name) return pattern.type !== 'below'
  return pattern.type !== 'exact' && name.endsWith(`.${pattern.name}`)
}
