import { keyOf } from '../../../shared/routing/match/request-key.ts'
import { branchByCondition, branchByWeight } from '../../../shared/routing/split.ts'
import { upstreamOf } from '../../../shared/routing/table.ts'
import type { Branch, CompiledRoute } from '../../../shared/routing/types.ts'
import { hashText } from '../../upstream/balance.ts'
import type { Exchange } from '../../http/exchange.ts'
import type { RequestServices } from '../services.ts'
import { stickyToken } from './sticky.ts'

/** Returns the key of the upstream for a split route: by MCP session, then by condition, then by sticky session, then by weight. */
export function branchKey(
  exchange: Exchange,
  route: CompiledRoute,
  services: RequestServices,
): string {
  const { split } = route.traits
  if (split === null) return route.upstreamKey
  const { branches } = split
  const { table } = services.current
  const isMcp = branches.some(({ upstreamKey }) => upstreamOf(table, upstreamKey)?.isMcp === true)
  const given =
    (isMcp ? branchOfSession(exchange, branches, services) : undefined) ??
    branchByCondition(split, exchange) ??
    branches.find((branch) => branch.weight > 0 && isStuckTo(exchange, branch, services))
  if (given !== undefined) return given.upstreamKey
  let drawn = services.random.next()
  // An MCP client goes on with the version that its first request found, also without a session. So it must stay on one side.
  if (split.isKeyed || isMcp) {
    const key = split.on === null ? undefined : keyOf(split.on, exchange)
    // The route's name is part of the hash. Otherwise the same clients would get every canary.
    drawn = hashText(`${route.id} ${key ?? exchange.clientAddress}`)
  }
  return branchByWeight(split, drawn / 0x1_0000_0000)?.upstreamKey ?? route.upstreamKey
}

/** The branch whose target has the client's MCP session. A branch without weight and conditions is switched off. */
function branchOfSession(
  exchange: Exchange,
  branches: readonly Branch[],
  { current, mcpSessions, upstreams }: RequestServices,
): Branch | undefined {
  const session = mcpSessions.read(exchange.header('mcp-session-id') ?? '')
  if (session === null) return undefined
  return branches.find(({ cookies, headers, upstreamKey, weight }) => {
    const compiled = upstreamOf(current.table, upstreamKey)
    const isOn = weight > 0 || headers.length + cookies.length > 0
    return isOn && compiled?.isMcp === true && upstreams.knows(compiled, session.token)
  })
}

/** Whether the client's sticky session names a target of this branch. */
function isStuckTo(
  exchange: Exchange,
  { upstreamKey }: Branch,
  { current, upstreams }: RequestServices,
): boolean {
  const compiled = upstreamOf(current.table, upstreamKey)
  if (compiled === undefined || compiled.sticky === null) return false
  const token = stickyToken(compiled.sticky, exchange)
  return token !== undefined && upstreams.knows(compiled, token)
}
