import { allowsOrigin } from 'raftway/http'
import type { RequestContext } from 'raftway/plugin'
import { parseHost, type CurrentTable } from 'raftway/routing'

/**
 * Whether a request to an MCP server comes from no web page, or from one that `hosts` or `cors` allows (MCP, Transports,
 * "Security Warning"). The request's own Host proves nothing: with DNS rebinding, it is the attacker's name too.
 */
export function hasAllowedOrigin(context: RequestContext, current: CurrentTable): boolean {
  const origin = context.exchange.header('origin')
  if (origin === undefined) return true
  const name = URL.parse(origin)?.hostname ?? ''
  // An internal API has no hosts, so those of the calling APIs count too.
  for (let each: RequestContext | null = context; each !== null; each = each.calledBy) {
    const hosts = current.apiOf(each.route?.api ?? '')?.hosts ?? []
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
