// A Plan and Defaults give their groups to credentials that specify none. Changing them moves credentials that the write does not list.
import type { Definition } from '#shared/definitions/kinds.ts'
import { isInScope, type TokenScope } from '#shared/definitions/token-scope.ts'
import { groupsOutside, groupsText, shareGroup } from '#shared/base/groups.ts'
import {
  allowedGroups,
  extractAudienceKey,
  defaultCredentialGroups,
  parseAudience,
  type Audience,
  type FindDefinition,
} from '#shared/routing/groups/credential-groups.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredDefinition } from '../../base/stored-definition.ts'
import type { Overlay } from '../overlay.ts'
import type { ProposedConfig } from '../proposed-config.ts'

/** Which Consumers the author of a write may write. An omitted field sets no limit. */
export type ConsumerRights = {
  readonly mayWriteConsumers?: boolean | undefined
  readonly scope?: TokenScope | undefined
  readonly groups?: readonly string[] | undefined
}

type Consumers = Pick<Overlay, 'audiences' | 'consumersIn'>

/** Consumers that a written Plan would bring to further groups. `key` is that of `extractAudienceKey`. */
type PlanWidening = {
  readonly key: string
  readonly plan: string
  readonly before: readonly string[]
  readonly gained: readonly string[]
}

/** Whether a write changes `credentialGroups` of Defaults. */
export function changesCredentialGroups({ before, after }: ProposedConfig): boolean {
  const [old, now] = [before, after].map((find) =>
    defaultCredentialGroups(find('Defaults', 'default')),
  )
  return old?.toSorted().join() !== now?.toSorted().join()
}

/** Issues of a write by a caller who is not an admin. */
export function credentialGroupsIssues(config: ProposedConfig): readonly CompileIssue[] {
  if (!changesCredentialGroups(config)) return []
  const current = JSON.stringify(defaultCredentialGroups(config.before('Defaults', 'default')))
  const message = `would change \`credentialGroups\`, which only an admin may do: keep \`credentialGroups: ${current}\``
  return [{ kind: 'Defaults', name: 'default', path: 'spec.credentialGroups', message }]
}

/** Issues of Plans that would bring Consumers whom the caller may not write to further groups. Yields after each Consumer that it reads. */
export function* widenedPlanIssues(
  config: ProposedConfig,
  consumers: Consumers,
  { mayWriteConsumers = true, scope, groups }: ConsumerRights,
): Generator<undefined, readonly CompileIssue[]> {
  if (mayWriteConsumers && scope === undefined && groups === undefined) return []
  for (const { key, plan, before, gained } of findWidenings(config, consumers)) {
    const isOwn =
      groups === undefined ||
      (before.length > 0 && groupsOutside([...before, ...gained], groups).length === 0)
    const mayWriteSome = mayWriteConsumers && isOwn
    if (mayWriteSome && scope === undefined) continue
    for (const consumer of consumers.consumersIn(key)) {
      yield
      if (config.isWritten(consumer) || (mayWriteSome && scope && isInScope(scope, consumer)))
        continue
      const message = `would bring Consumers that this token may not write to ${groupsText(gained)}, because they inherit its groups: choose another name, or ask an admin`
      return [{ kind: 'Plan', name: plan, path: 'spec.groups', message }]
    }
  }
  return []
}

/**
 * Issues of deleted Plans that Consumers still have. They would lose their access, or fall back to other groups. A Consumer that is valid
 * in none of the Plan's groups does not count, so that another group cannot prevent a deletion.
 */
export function usedPlanIssues(
  config: ProposedConfig,
  consumers: Consumers,
): readonly CompileIssue[] {
  const deleted = config.changes.flatMap(({ before, after }) =>
    after === null && before?.value.kind === 'Plan' ? before.value : [],
  )
  if (deleted.length === 0) return []
  const counts = new Map(consumers.audiences())
  const count = (consumer: StoredDefinition | null, step: number): void => {
    const key = consumer?.kind === 'Consumer' ? extractAudienceKey(consumer.text) : null
    if (key !== null) counts.set(key, (counts.get(key) ?? 0) + step)
  }
  for (const { before, after } of config.changes) {
    count(before, -1)
    count(after, 1)
  }
  const users = new Map(deleted.map(({ name }) => [name, 0]))
  for (const [key, members] of counts) {
    const { groups, plans = [] } = parseAudience(key)
    for (const name of plans.filter((each) => users.has(each))) {
      const allowed = allowedGroups({ plans: [name] }, config.before)
      if (groups === undefined || shareGroup(groups, allowed))
        users.set(name, (users.get(name) ?? 0) + members)
    }
  }
  return [...users].flatMap(([name, members]) => {
    const message = `is still used by ${members} ${members === 1 ? 'Consumer' : 'Consumers'}: give them another Plan, or delete them, first or in the same request. See \`raftway consumer list --plan ${name}\``
    return members === 0 ? [] : ({ kind: 'Plan', name, path: '', message } as const)
  })
}

function findWidenings(config: ProposedConfig, consumers: Consumers): readonly PlanWidening[] {
  // A change of Defaults is an admin's decision, so it counts as made already.
  const before: FindDefinition = (kind, name) =>
    kind === 'Defaults' ? config.after(kind, name) : config.before(kind, name)
  const stated = (plan: Definition | undefined) =>
    plan?.kind === 'Plan' && (plan.spec.groups?.join() ?? null)
  const plans = new Set(
    config.changes.flatMap(({ kind, name }) =>
      kind === 'Plan' && stated(config.before(kind, name)) !== stated(config.after(kind, name))
        ? name
        : [],
    ),
  )
  return (plans.size === 0 ? [] : [...consumers.audiences().keys()]).flatMap((key) => {
    const audience: Audience = parseAudience(key)
    const plan = audience.plans?.find((each) => plans.has(each))
    if (plan === undefined || audience.groups !== undefined) return []
    const had = allowedGroups(audience, before)
    const gained = groupsOutside(allowedGroups(audience, config.after), had)
    return gained.length === 0 ? [] : { key, plan, before: had, gained }
  })
}
