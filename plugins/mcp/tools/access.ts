import type { RequestContext } from 'raftway/plugin'
import { toolMatcher } from '../operation.ts'
import type { McpToolsOptions } from './options.ts'

type MayCall = (tool: string, context: RequestContext) => boolean

/** Returns whether the caller of a request may see and call a tool. */
export function compileAccess({ allow }: McpToolsOptions): MayCall {
  const rules = allow.map(({ tools, consumers, roles, plans }) => ({
    isMeant: toolMatcher(tools),
    isForAll: consumers === undefined && roles === undefined && plans === undefined,
    consumers: new Set(consumers),
    roles: new Set(roles),
    plans: new Set(plans),
  }))
  return (tool, { access: { entitlements }, identity }) =>
    rules.some(({ isMeant, isForAll, consumers, roles, plans }) => {
      if (!isMeant(tool)) return false
      const name = identity?.consumer?.name
      return (
        isForAll ||
        (name !== undefined && consumers.has(name)) ||
        (entitlements !== null &&
          (!roles.isDisjointFrom(entitlements.roles) || !plans.isDisjointFrom(entitlements.plans)))
      )
    })
}
