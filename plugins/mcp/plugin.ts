import { CALLS, McpCall } from './call.ts'
import {
  allowsOrigin,
  errorReply,
  type CompiledPlugin,
  type PluginServices,
  type RequestContext,
} from '../../gateway/plugin.ts'
import { McpSessions } from './sessions.ts'
import { type RoutingTable, apiOf } from '../../shared/routing/compile/draft.ts'
import { parseHost } from '../../shared/routing/match/hosts.ts'

const ORIGIN_DENIED = errorReply('ORIGIN_DENIED')

/** Keeps sessions with their target, retries calls that change nothing, and rejects requests from other origins. */
export function compile(_options: unknown, services: PluginServices): CompiledPlugin {
  const sessions = new McpSessions(services.affinityKey)
  const callOf = (context: RequestContext): McpCall =>
    CALLS.get(context) ?? CALLS.set(context, new McpCall(context.exchange, sessions))
  return {
    effects: { responseHeaders: ['Mcp-Session-Id'] },
    sessionTarget: (context) => callOf(context).session?.token ?? null,
    request(context) {
      context.access.isExempt = callOf(context).isFree
      context.response.isLive = true
      return hasAllowedOrigin(context, services.current.table) ? undefined : ORIGIN_DENIED
    },
    requestHead: (head, context) => callOf(context).enter(head, context),
    requestBody: (context) => callOf(context).reader(),
    respond: (context) => callOf(context).prepare(context),
    responseHead(_status, head, { attempt: { token } }) {
      const id = head.get('mcp-session-id')
      if (id !== undefined && token !== null)
        head.set('Mcp-Session-Id', sessions.tagged({ id, token }))
    },
    done: (context) => callOf(context).ended(context, services),
  }
}

/**
 * Whether a request to an MCP server comes from no web page, or from one that `hosts` or `cors` allows (MCP, Transports,
 * "Security Warning"). The request's own Host proves nothing: with DNS rebinding, it is the attacker's name too.
 */
function hasAllowedOrigin(context: RequestContext, table: RoutingTable): boolean {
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
