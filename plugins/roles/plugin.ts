import { definePlugin } from 'raftway/define'
import type { RolesOptions } from './options.ts'

export default definePlugin({
  name: 'roles',
  group: 'Access control',
  summary: 'Allows clients with certain roles.',
  codes: ['ACCESS_DENIED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: ({ any = [] }) => [
      'all',
      'all.*',
      'any',
      ...(Array.isArray(any[0]) ? ['any.*'] : []),
    ],
    impact: {
      admitsRoles: (options, hasRole) =>
        (options.all ?? []).every(hasRole) &&
        listRoleGroups(options).every((any) => any.some(hasRole)),
    },
    merge: mergeRoles,
  },
})

/** Returns groups of roles. A caller needs one role of each group. */
export function listRoleGroups({ any }: RolesOptions): readonly (readonly string[])[] {
  if (any === undefined) return []
  const groups = any.filter((each) => typeof each !== 'string')
  return groups.length > 0 ? groups : [any.filter((each) => typeof each === 'string')]
}

/** Merges the role options of a route with those of its API. */
function mergeRoles(api: RolesOptions | undefined, route: RolesOptions): RolesOptions {
  if (api === undefined || route.mode === 'override') return route
  const all = [...new Set([...(api.all ?? []), ...(route.all ?? [])])]
  const any = [...listRoleGroups(api), ...listRoleGroups(route)].map((group) => [...group])
  return { ...(all.length > 0 && { all }), ...(any.length > 0 && { any }) }
}
