import { withReason, type Check, type Reply, type Setup } from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import type { RolesOptions } from './options.ts'
import { listRoleGroups } from './plugin.ts'
import type plugin from './plugin.ts'

const NOT_THE_ROLES = ownError('ACCESS_DENIED.roles')

const NO_ROLES: ReadonlySet<string> = new Set()

export const setup: Setup<typeof plugin> = (options) => ({
  request: roles(options),
})

/** Allows clients that have all required roles, and one of each group. */
function roles(options: RolesOptions): Check {
  const all = options.all ?? []
  const groups = listRoleGroups(options)
  return ({ access: { entitlements } }) => {
    const has = entitlements?.roles ?? NO_ROLES
    for (const role of all) if (!has.has(role)) return lacking([role])
    for (const group of groups) if (!hasAny(group, has)) return lacking(group)
    return undefined
  }
}

function lacking(roles: readonly string[]): Reply {
  return withReason(NOT_THE_ROLES, `the caller lacks the role ${roles.join(' or ')}`)
}

function hasAny(group: readonly string[], has: ReadonlySet<string>): boolean {
  for (const role of group) if (has.has(role)) return true
  return false
}
