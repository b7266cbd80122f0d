import type { Definition } from '#shared/definitions/kinds.ts'
import { DEFAULT_GROUP, unionOfGroups } from '#shared/base/groups.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import { findGroupsNeedingSecrets } from '#shared/routing/groups/withheld-secrets.ts'
import type { ImportedDefinition } from '../source.ts'

/** Returns the `groups` of a spec. A person would omit the field for the default group. */
export function groupsField(groups: readonly string[] = [DEFAULT_GROUP]): { groups?: string[] } {
  return groups.join() === DEFAULT_GROUP ? {} : { groups: [...groups] }
}

/**
 * Gives each Secret the groups that need it. Plans, and Consumers without one, get all groups of the import, because every old gateway
 * knew every key. `parsed` has the same definitions after validation.
 */
export function withCredentialGroups(
  definitions: readonly ImportedDefinition[],
  parsed: readonly Definition[],
): readonly ImportedDefinition[] {
  const all = unionOfGroups(parsed.flatMap((each) => servingGroups(each) ?? [])).toSorted()
  if (all.every((group) => group === DEFAULT_GROUP)) return definitions
  const needing = findGroupsNeedingSecrets(parsed)
  const plans = new Set(parsed.flatMap(({ kind, name }) => (kind === 'Plan' ? name : [])))
  return definitions.map((definition) => {
    const { kind, name, spec } = definition
    const { plans: own = [] } = spec as { readonly plans?: readonly string[] } // Only a Consumer has them.
    const isShared =
      kind === 'Plan' || (kind === 'Consumer' && !own.some((plan) => plans.has(plan)))
    const groups = kind === 'Secret' ? needing.get(name) : isShared ? all : undefined
    return groups === undefined
      ? definition
      : { ...definition, spec: { ...groupsField(groups), ...spec } }
  })
}
