// A Plan and Defaults give their groups to credentials that specify none. Changing them moves credentials that the write does not list.
import type { Definition } from '../../shared/definitions/kinds.ts'
import { isInScope, type TokenScope } from '../../shared/definitions/token-scope.ts'
import { groupsOutside, groupsText } from '../../shared/groups.ts'
import {
  allowedGroups,
  credentialGroupsOf,
  parseAudience,
  type Audience,
  type FindDefinition,
} from '../../shared/routing/groups/credential-groups.ts'
import type { CompileIssue } from '../../shared/routing/types.ts'
import type { Overlay } from './overlay.ts'
import type { ProposedConfig } from './proposed-config.ts'

/** Which Consumers the author of a write may write. An omitted field sets no limit. */
export type ConsumerRights = {
  readonly mayWriteConsumers?: boolean | undefined
  readonly scope?: TokenScope | undefined
  readonly groups?: readonly string[] | undefined
}

type Consumers = Pick<Overlay, 'audiences' | 'consumersIn'>

/** Consumers that a written Plan would bring to further groups. `key` is that of `audienceKeyOf`. */
type Widening = {
  readonly key: string
  readonly plan: string
  readonly before: readonly string[]
  readonly gained: readonly string[]
  /** None of their Plans exists afterwards. */
  readonly isOrphaned: boolean
}

/** Whether a write changes `credentialGroups` of Defaults. */
export function changesCredentialGroups({ before, after }: ProposedConfig): boolean {
  const [old, now] = [before, after].map((find) => credentialGroupsOf(find('Defaults', 'default')))
  return old?.toSorted().join() !== now?.toSorted().join()
}

/** Issues of a write by a caller who is not an admin. */
export function credentialGroupsIssues(config: ProposedConfig): readonly CompileIssue[] {
  if (!changesCredentialGroups(config)) return []
  const current = JSON.stringify(credentialGroupsOf(config.before('Defaults', 'default')))
  const message = `would change \`credentialGroups\`, which only an admin may do: keep \`credentialGroups: ${current}\``
  return [{ kind: 'Defaults', name: 'default', path: 'spec.credentialGroups', message }]
}

/**
 * Issues of Plans that would bring Consumers to further groups. `forbidden`: the caller may not write one of these Consumers.
 * `invalid`: they would fall back to `credentialGroups`, which nobody has chosen for them. Yields after each Consumer that it reads.
 */
export function* widenedPlanIssues(
  config: ProposedConfig,
  consumers: Consumers,
  { mayWriteConsumers = true, scope, groups }: ConsumerRights,
): Generator<undefined, { forbidden: readonly CompileIssue[]; invalid: readonly CompileIssue[] }> {
  for (const { key, plan, before, gained, isOrphaned } of findWidenings(config, consumers)) {
    const isForeign =
      groups !== undefined && groupsOutside([...before, ...gained], groups).length > 0
    const mayWrite = (consumer: Definition): boolean =>
      mayWriteConsumers && !isForeign && (scope === undefined || isInScope(scope, consumer))
    if (!isOrphaned && mayWriteConsumers && !isForeign && scope === undefined) continue
    for (const consumer of consumers.consumersIn(key)) {
      yield
      if (config.isWritten(consumer) || (!isOrphaned && mayWrite(consumer))) continue
      const subject = { kind: 'Plan', name: plan } as const
      if (isOrphaned) {
        const message = `gives its groups to Consumers, which would move to ${groupsText(gained)} without it: delete them, or give them another Plan or \`groups\` of their own`
        return { forbidden: [], invalid: [{ ...subject, path: '', message }] }
      }
      const message = `would bring Consumers that this token may not write to ${groupsText(gained)}, because they inherit its groups: choose another name, or use a token that may write them`
      return { forbidden: [{ ...subject, path: 'spec.groups', message }], invalid: [] }
    }
  }
  return { forbidden: [], invalid: [] }
}

function findWidenings(config: ProposedConfig, consumers: Consumers): readonly Widening[] {
  // A change of Defaults is an admin's decision, so it counts as made already.
  const before: FindDefinition = (kind, name) =>
    kind === 'Defaults' ? config.after(kind, name) : config.before(kind, name)
  const stated = (plan: Definition | undefined) =>
    plan?.kind === 'Plan' && (plan.spec.groups?.join() ?? '')
  const plans = new Set(
    config.changes.flatMap(({ kind, name }) =>
      kind === 'Plan' && stated(config.before(kind, name)) !== stated(config.after(kind, name))
        ? name
        : [],
    ),
  )
  return (plans.size === 0 ? [] : [...consumers.audiences()]).flatMap((key) => {
    const audience: Audience = parseAudience(key)
    const plan = audience.plans?.find((each) => plans.has(each))
    if (plan === undefined) return []
    const had = allowedGroups(audience, before)
    const gained = groupsOutside(allowedGroups(audience, config.after), had)
    const isOrphaned = audience.plans?.every((each) => !config.after('Plan', each)) === true
    return gained.length === 0 ? [] : { key, plan, before: had, gained, isOrphaned }
  })
}
