import { DEFAULT_GROUP } from '#shared/base/groups.ts'

/** Returns the `groups` of a spec. A person would omit the field for the default group. */
export function groupsField(groups: readonly string[] = [DEFAULT_GROUP]): { groups?: string[] } {
  return groups.join() === DEFAULT_GROUP ? {} : { groups: [...groups] }
}
