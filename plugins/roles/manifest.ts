import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { RolesOptions } from './options.ts'

/** The definition rules of the plugin `roles`. */
export const manifest = {
  definition: {
    merge: mergeRoles,
  },
} as const satisfies PluginManifest

/** Returns groups of roles. A caller needs one role of each group. */
export function roleGroupsOf({ any }: RolesOptions): readonly (readonly string[])[] {
  if (any === undefined) return []
  const groups = any.filter((each) => typeof each !== 'string')
  return groups.length > 0 ? groups : [any.filter((each) => typeof each === 'string')]
}

/** Merges the role options of a route with those of its API. */
function mergeRoles(api: RolesOptions | undefined, route: RolesOptions): RolesOptions {
  if (api === undefined || route.mode === 'override') return route
  const all = [...new Set([...(api.all ?? []), ...(route.all ?? [])])]
  const any = [...roleGroupsOf(api), ...roleGroupsOf(route)].map((group) => [...group])
  return { ...(all.length > 0 && { all }), ...(any.length > 0 && { any }) }
}
