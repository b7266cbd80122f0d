// No schemas here, so that gateways can load this file.

/** The group of gateways and definitions that do not specify one. */
export const DEFAULT_GROUP = 'default'

/** In a list of groups: every group, including future ones. */
export const ALL_GROUPS = '*'

/** A valid group name. It has the same form as the name of a definition. */
export const GROUP_NAME = /^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/

const DEFAULT_GROUPS: readonly string[] = [DEFAULT_GROUP]

/** Whether a list of groups contains this one, by name or as `*`. Omitted: only `default`. */
export function hasGroup(groups: readonly string[] | undefined, group: string): boolean {
  const all = groups ?? DEFAULT_GROUPS
  return all.includes(group) || all.includes(ALL_GROUPS)
}

/** Whether two lists have a group in common. An omitted list contains only `default`. */
export function shareGroup(
  a: readonly string[] | undefined,
  b: readonly string[] | undefined,
): boolean {
  return commonGroups(a ?? DEFAULT_GROUPS, b ?? DEFAULT_GROUPS).length > 0
}

/** Removes duplicates, and everything beside `*`. */
export function unionOfGroups(groups: readonly string[]): readonly string[] {
  return groups.includes(ALL_GROUPS) ? [ALL_GROUPS] : [...new Set(groups)]
}

/** The groups that both lists contain. */
export function commonGroups(a: readonly string[], b: readonly string[]): readonly string[] {
  return a.includes(ALL_GROUPS) ? b : a.filter((group) => hasGroup(b, group))
}

/** The groups that `allowed` does not contain. Only `*` contains `*`. */
export function groupsOutside(groups: readonly string[], allowed: readonly string[]): string[] {
  return groups.filter((group) => !hasGroup(allowed, group))
}

/** Formats groups for a message: `the group shop`, `all groups`. */
export function groupsText(groups: readonly string[]): string {
  if (groups.length === 0) return 'no group'
  if (groups.includes(ALL_GROUPS)) return 'all groups'
  return `the ${groups.length === 1 ? 'group' : 'groups'} ${groups.slice(0, 5).join(', ')}${groups.length > 5 ? ' …' : ''}`
}
