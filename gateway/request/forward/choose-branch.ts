import { extractRequestKey } from '#shared/routing/match/request-key.ts'
import { branchByCondition, branchByWeight } from '#shared/routing/split.ts'
import type { Branch, CompiledRoute } from '#shared/routing/types.ts'
import { hashText } from '../../upstream/balance.ts'
import type { RequestServices } from '../services.ts'
import { stickyToken } from './sticky.ts'
import { upstreamFor, type RequestContext } from '../context.ts'

/** Returns the key of the upstream for a split route: by the session of the upstream's plugin, then by condition, then by sticky session, then by weight. */
export function branchKey(
  context: RequestContext,
  route: CompiledRoute,
  services: RequestServices,
): string {
  const { split } = route.traits
  if (split === null) return route.upstreamKey
  const { branches } = split
  const { exchange } = context
  const hasSessions = branches.some(({ upstreamKey }) => upstreamFor(context, upstreamKey)?.plugin)
  const given =
    (hasSessions ? branchOfSession(context, branches, services) : undefined) ??
    branchByCondition(split, exchange) ??
    branches.find((branch) => branch.weight > 0 && isStuckTo(context, branch, services))
  if (given !== undefined) return given.upstreamKey
  let drawn = services.random.next()
  // Even without a session, such a client keeps the protocol version of its first request, so it must stay on one branch.
  if (split.isKeyed || hasSessions) {
    const key = split.on === null ? undefined : extractRequestKey(split.on, exchange)
    // Without the API and the path, the same clients would get every canary. Other edits of the route move nobody.
    drawn = hashText(`${route.api} ${route.path} ${key ?? exchange.clientAddress}`)
  }
  return branchByWeight(split, drawn / 0x1_0000_0000)?.upstreamKey ?? route.upstreamKey
}

/** The branch whose target has the client's session. A branch without weight and conditions is switched off. */
function branchOfSession(
  context: RequestContext,
  branches: readonly Branch[],
  { plugins, upstreams }: RequestServices,
): Branch | undefined {
  return branches.find(({ cookies, headers, upstreamKey, weight }) => {
    const compiled = upstreamFor(context, upstreamKey)
    const isOn = weight > 0 || headers.length + cookies.length > 0
    if (!isOn || compiled === null || compiled.plugin === null) return false
    const token = plugins.ofUpstream(compiled.plugin).sessionTarget?.(context) ?? null
    return token !== null && upstreams.hasStickyTarget(compiled, token)
  })
}

/** Whether the client's sticky session references a target of this branch. */
function isStuckTo(
  context: RequestContext,
  { upstreamKey }: Branch,
  { upstreams }: RequestServices,
): boolean {
  const compiled = upstreamFor(context, upstreamKey)
  if (compiled === null || compiled.sticky === null) return false
  const token = stickyToken(compiled.sticky, context.exchange)
  return token !== undefined && upstreams.hasStickyTarget(compiled, token)
}
