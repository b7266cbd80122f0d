import { definitionKey } from '#shared/definitions/changes.ts'
import {
  owningApiOf,
  splitterOf,
  subscriberKinds,
  subscriptionOf,
  type Definition,
  type Kind,
} from '#shared/definitions/kinds.ts'
import { findSecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { ALL_GROUPS, shareGroup, groupsOutside, groupsText } from '#shared/base/groups.ts'
import {
  allowedGroups,
  groupsLine,
  isCredential,
  type FindDefinition,
} from '#shared/routing/groups/credential-groups.ts'
import {
  CONSUMER_SECRETS,
  CONSUMERS,
  keysOfPlugins,
  kindKey,
  referencedKeys,
  apiSelector,
  selects,
  servingGroups,
} from '#shared/routing/groups/references.ts'
import type { Issue } from '#shared/base/errors.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { WriteGroups } from '../../ports.ts'
import type { StoredChange } from '../../ports/state.ts'
import type { Overlay } from '../overlay.ts'
import type { ProposedConfig } from '../proposed-config.ts'
import { REQUEST_EVENTS } from '#shared/definitions/events.ts'

type Rules = WriteGroups & {
  readonly config: ProposedConfig
  /** Returns a definition as it is after the write. */
  readonly find: (key: string) => Definition | undefined
  /** The subscribers to records and events before the write. */
  readonly selecting: readonly Definition[]
}

/**
 * Issues of a write by an editor who is limited to gateway groups. It must not change what another group receives, and must not
 * bring a definition of other groups to its own gateways. `stored` has the definitions from before the changes. Yields after
 * each change.
 */
export function* groupRuleIssues(
  config: ProposedConfig,
  groups: WriteGroups,
  stored: Pick<Overlay, 'listOf'>,
): Generator<undefined, readonly CompileIssue[]> {
  const rules: Rules = {
    ...groups,
    config,
    selecting: subscriberKinds().flatMap((kind) => stored.listOf(kind)),
    find(key) {
      const [kind, name = ''] = key.split('/')
      return config.after(kind as Kind, name) // References contain valid kinds.
    },
  }
  const issues: CompileIssue[] = []
  for (const change of config.changes) {
    yield
    const { kind, name, before, after } = change
    // The call that writes it checks the groups of the API.
    if (splitterOf(kind) !== null) continue
    const check = isCredential((after ?? before)?.value) ? findCredentialIssue : findIssue
    const issue = check(change, rules)
    if (issue === null) continue
    const remedy = issue.remedy === undefined ? '' : `: ${issue.remedy}`
    const message = `${issue.message}, but this token is limited to ${groupsText(groups.allowed)}${remedy}`
    issues.push({ kind, name, path: issue.path, message })
  }
  return issues
}

type Fault = Issue & { readonly remedy?: string }

/** A Secret, a Consumer or a Plan belongs to the groups that may receive it, whether or not they use it. */
function findCredentialIssue(
  { before, after }: StoredChange,
  { allowed, config }: Rules,
): Fault | null {
  const othersOf = (definition: Definition | undefined, find: FindDefinition) =>
    isCredential(definition) ? groupsOutside(allowedGroups(definition.spec, find), allowed) : []
  const owners = othersOf(before?.value, config.before)
  const isOfNobody = (definition: Definition | undefined, find: FindDefinition) =>
    isCredential(definition) && allowedGroups(definition.spec, find).length === 0
  if (owners.length > 0 || isOfNobody(before?.value, config.before))
    return { path: '', message: `belongs to ${groupsText(owners)}` }
  const wanted = othersOf(after?.value, config.after)
  if (wanted.length > 0 || (before === null && isOfNobody(after?.value, config.after))) {
    const remedy = `set ${groupsLine([], allowed)} in its spec`
    return { path: 'spec.groups', message: `would belong to ${groupsText(wanted)}`, remedy }
  }
  // The Consumer would inherit the groups of whoever creates that Plan.
  const plan = inheritedPlans(after?.value).find(
    (name) =>
      config.after('Plan', name) === undefined && !inheritedPlans(before?.value).includes(name),
  )
  if (plan !== undefined)
    return {
      path: 'spec.plans',
      message: `has the Plan "${plan}", which does not exist`,
      remedy: 'create it first',
    }
  const kept = listSharedQuotas(before?.value)
  const added = listSharedQuotas(after?.value).find((name) => !kept.includes(name))
  if (added === undefined) return null
  const message = `counts the quota "${added}" by a label, together with the Consumers of all groups`
  return { path: 'spec.quotas', message, remedy: 'have an admin add that quota once' }
}

function inheritedPlans(definition: Definition | undefined): readonly string[] {
  const inherits = definition?.kind === 'Consumer' && definition.spec.groups === undefined
  return (inherits && definition.spec.plans) || []
}

function listSharedQuotas(definition: Definition | undefined): readonly string[] {
  if (definition?.kind !== 'Consumer' && definition?.kind !== 'Plan') return []
  return (definition.spec.quotas ?? []).flatMap(({ name, by }) =>
    typeof by === 'object' ? name : [],
  )
}

function findIssue({ kind, name, before, after }: StoredChange, rules: Rules): Fault | null {
  const othersOf = (groups: readonly string[]) =>
    groups.filter((group) => !rules.allowed.includes(group))
  // What belongs to an API is written by that API's groups, whichever gateways receive it.
  const isOfApi = before !== null && owningApiOf(before.value) !== null
  const using = othersOf([
    ...(isOfApi ? [] : rules.receiving(definitionKey(kind, name))),
    ...(before === null ? [] : groupsAffectedBy(before.value, rules)),
  ])
  if (using.length > 0)
    return { path: '', message: `is used by ${groupsText([...new Set(using)])}` }
  if (after === null) return kind === 'Api' ? findOrphanIssue(name, rules) : null
  const wanted = othersOf(groupsAffectedBy(after.value, rules))
  if (wanted.length > 0) {
    const path = servingGroups(after.value) === null ? '' : 'spec.groups'
    return { path, message: `would apply to ${groupsText(wanted)}` }
  }
  const granted = new Set(before === null ? [] : neededKeys(before.value, rules))
  const added = neededKeys(after.value, rules).filter((key) => !granted.has(key))
  // Another group may create it later.
  const missing = added.find((key) => key.startsWith('Secret/') && rules.find(key) === undefined)
  if (missing !== undefined) return { path: '', message: `needs ${missing}, which does not exist` }
  const foreign = foreignKey(added, rules)
  return foreign === null ? null : { path: '', message: `needs ${foreign}, which other groups use` }
}

/** Another group could reuse the name of a deleted API, and the editor's subscriber would then receive its requests. */
function findOrphanIssue(api: string, rules: Rules) {
  const orphan = rules.selecting.find((each) => {
    const key = definitionKey(each.kind, each.name)
    const selector = apiSelector(each)
    if (rules.config.isWritten(each) || selector === 'all' || !selector?.apis?.includes(api))
      return false
    return rules.receiving(key).every((group) => rules.allowed.includes(group))
  })
  if (orphan === undefined) return null
  const message = `is still listed in ${orphan.kind} "${orphan.name}", which would then apply to any API of that name`
  return { path: '', message }
}

/** The keys that a definition brings to its gateways. Any group may ask for Consumers, because it gets only its own. */
function neededKeys(definition: Definition, { selecting }: Rules): readonly string[] {
  if (definition.kind === 'Certificate') return listSecretKeys(definition)
  if (definition.kind !== 'Api') return referencedKeys(definition)
  const selected = selecting.filter((each) => {
    const selector = apiSelector(each)
    return selector !== null && selector !== 'all' && selects(selector, definition)
  })
  return [
    ...referencedKeys(definition),
    ...keysOfPlugins(definition.spec, {}).filter(
      (key) => key !== CONSUMERS && key !== CONSUMER_SECRETS,
    ),
    ...selected.map(({ kind, name }) => definitionKey(kind, name)),
  ]
}

function listSecretKeys(definition: Definition): readonly string[] {
  return findSecretUses(definition).map(({ secret }) => definitionKey('Secret', secret))
}

/** The groups that a definition applies to, regardless of references to it. */
function groupsAffectedBy(definition: Definition, rules: Rules): readonly string[] {
  const owner = owningApiOf(definition)
  const selector = owner === null ? apiSelector(definition) : { apis: [owner] }
  const subscription = subscriptionOf(definition)
  const events = subscription?.type === 'events' ? subscription.events : []
  // Events of the cluster concern everyone.
  if (events.some((event) => !(event in REQUEST_EVENTS))) return [ALL_GROUPS]
  // A plugin may need all definitions of a kind, including new ones.
  if (selector === null)
    return [...(servingGroups(definition) ?? []), ...rules.receiving(kindKey(definition.kind))]
  // Labels and unused names may select APIs that other groups get later.
  if (selector === 'all' || selector.apis === undefined) return [ALL_GROUPS]
  return selector.apis.flatMap((name) => {
    const key = definitionKey('Api', name)
    const api = rules.find(key)
    if (api === undefined) return rules.config.isWritten({ kind: 'Api', name }) ? [] : [ALL_GROUPS]
    return [...(servingGroups(api) ?? []), ...rules.receiving(key)]
  })
}

/** Follows references, and returns the first key that only other groups receive. Secrets specify their own groups. */
function foreignKey(keys: readonly string[], rules: Rules): string | null {
  const reached = new Set(keys)
  for (const key of reached) {
    const found = rules.find(key)
    const groups = rules.receiving(key)
    if (found?.kind === 'Secret') continue
    if (groups.length > 0 && !shareGroup(groups, rules.allowed)) return key
    if (found !== undefined && groups.length === 0)
      for (const next of referencedKeys(found)) reached.add(next)
  }
  return null
}
