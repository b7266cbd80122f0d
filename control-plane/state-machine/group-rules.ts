import { definitionKey } from '../../shared/changes.ts'
import { owningApiOf, type Definition, type Kind } from '../../shared/definitions/kinds.ts'
import { secretUsesOf } from '../../shared/definitions/secrets/secret-uses.ts'
import { ALL_GROUPS, shareGroup, groupsText } from '../../shared/groups.ts'
import {
  CONSUMER_SECRETS,
  CONSUMERS,
  keysOfPlugins,
  kindKey,
  referencedKeys,
  selectorOf,
  selects,
  groupsOf,
} from '../../shared/routing/groups/references.ts'
import type { CompileIssue } from '../../shared/routing/types.ts'
import type { WriteGroups } from '../ports.ts'
import type { StoredChange } from '../ports/state.ts'
import type { Overlay } from './overlay.ts'
import { REQUEST_EVENTS } from '../../shared/events.ts'

type Rules = WriteGroups & {
  /** Returns a definition as it is after the write. */
  readonly find: (key: string) => Definition | undefined
  readonly written: ReadonlyMap<string, Definition | undefined>
  /** The Sinks and Webhooks before the write. */
  readonly selecting: readonly Definition[]
}

/**
 * Issues of a write by an editor who is limited to gateway groups. It must not change what another group receives, and must not
 * bring a definition of other groups to its own gateways. `config` has the definitions from before the changes. Yields after
 * each change.
 */
export function* groupRuleIssues(
  changes: readonly StoredChange[],
  groups: WriteGroups,
  config: Pick<Overlay, 'get' | 'listOf'>,
): Generator<undefined, readonly CompileIssue[]> {
  const written = new Map(
    changes.map(({ kind, name, after }) => [definitionKey(kind, name), after?.value]),
  )
  // No gateway receives the Secrets of a Certificate, but they belong to its groups.
  const owners = Map.groupBy(
    config
      .listOf('Certificate')
      .flatMap((each) => secretKeysOf(each).map((key) => ({ key, groups: groupsOf(each) ?? [] }))),
    ({ key }) => key,
  )
  const rules: Rules = {
    ...groups,
    receiving: (key) => [
      ...groups.receiving(key),
      ...(owners.get(key) ?? []).flatMap((each) => each.groups),
    ],
    written,
    selecting: [...config.listOf('Sink'), ...config.listOf('Webhook')],
    find(key) {
      const [kind, name = ''] = key.split('/')
      return written.has(key) ? written.get(key) : config.get(kind as Kind, name) // References contain valid kinds.
    },
  }
  const issues: CompileIssue[] = []
  for (const change of changes) {
    yield
    const { kind, name } = change
    // The call that purges checks the groups of its API.
    const issue = kind === 'Purge' ? null : issueOf(change, rules)
    if (issue === null) continue
    const message = `${issue.message}, but this token is limited to ${groupsText(groups.allowed)}`
    issues.push({ kind, name, path: issue.path, message })
  }
  return issues
}

function issueOf({ kind, name, before, after }: StoredChange, rules: Rules) {
  const othersOf = (groups: readonly string[]) =>
    groups.filter((group) => !rules.allowed.includes(group))
  const isForCallers = kind === 'Consumer' || kind === 'Plan'
  // What belongs to an API is written by that API's groups, whichever gateways receive it.
  const isOfApi = before !== null && owningApiOf(before.value) !== null
  const using = othersOf([
    ...(isOfApi ? [] : rules.receiving(isForCallers ? kindKey(kind) : definitionKey(kind, name))),
    ...(before === null ? [] : groupsAffectedBy(before.value, rules)),
  ])
  if (using.length > 0)
    return { path: '', message: `is used by ${groupsText([...new Set(using)])}` }
  if (after === null) return kind === 'Api' ? orphanIssueOf(name, rules) : null
  const wanted = othersOf(groupsAffectedBy(after.value, rules))
  if (wanted.length > 0) {
    const path = groupsOf(after.value) === null ? '' : 'spec.groups'
    return { path, message: `would apply to ${groupsText(wanted)}` }
  }
  const granted = new Set(before === null ? [] : neededKeys(before.value, rules))
  const added = neededKeys(after.value, rules).filter((key) => !granted.has(key))
  // Another group may create it later.
  const missing = added.find((key) => key.startsWith('Secret/') && rules.find(key) === undefined)
  if (missing !== undefined) return { path: '', message: `needs ${missing}, which does not exist` }
  const foreign = foreignKey(added, rules)
  if (foreign === null) return null
  const what = foreign === CONSUMER_SECRETS ? 'the secrets of all Consumers' : foreign
  return { path: '', message: `needs ${what}, which other groups use` }
}

/** Another group could reuse the name of a deleted API, and the editor's Sink or Webhook would then receive its requests. */
function orphanIssueOf(api: string, rules: Rules) {
  const orphan = rules.selecting.find((each) => {
    const key = definitionKey(each.kind, each.name)
    const selector = selectorOf(each)
    if (rules.written.has(key) || selector === 'all' || !selector?.apis?.includes(api)) return false
    return rules.receiving(key).every((group) => rules.allowed.includes(group))
  })
  if (orphan === undefined) return null
  const message = `is still listed in ${orphan.kind} "${orphan.name}", which would then apply to any API of that name`
  return { path: '', message }
}

/** The keys that a definition brings to its gateways. Any group may authenticate Consumers by their hashes. */
function neededKeys(definition: Definition, { selecting }: Rules): readonly string[] {
  if (definition.kind === 'Certificate') return secretKeysOf(definition)
  if (definition.kind !== 'Api') return referencedKeys(definition)
  const selected = selecting.filter((each) => {
    const selector = selectorOf(each)
    return selector !== null && selector !== 'all' && selects(selector, definition)
  })
  return [
    ...referencedKeys(definition),
    ...keysOfPlugins(definition.spec, {}).filter((key) => key !== CONSUMERS),
    ...selected.map(({ kind, name }) => definitionKey(kind, name)),
  ]
}

function secretKeysOf(definition: Definition): readonly string[] {
  return secretUsesOf(definition).map(({ secret }) => definitionKey('Secret', secret))
}

/** The groups that a definition applies to, regardless of references to it. */
function groupsAffectedBy(definition: Definition, rules: Rules): readonly string[] {
  const owner = owningApiOf(definition)
  const selector = owner === null ? selectorOf(definition) : { apis: [owner] }
  // Events of the cluster concern everyone.
  if (selector === null)
    return definition.kind === 'Webhook' ? [ALL_GROUPS] : (groupsOf(definition) ?? [])
  // Labels and unused names may select APIs that other groups get later.
  if (selector === 'all' || selector.apis === undefined) return [ALL_GROUPS]
  if (
    definition.kind === 'Webhook' &&
    definition.spec.events.some((event) => !(event in REQUEST_EVENTS))
  )
    return [ALL_GROUPS]
  return selector.apis.flatMap((name) => {
    const key = definitionKey('Api', name)
    const api = rules.find(key)
    if (api === undefined) return rules.written.has(key) ? [] : [ALL_GROUPS]
    return [...(groupsOf(api) ?? []), ...rules.receiving(key)]
  })
}

/**
 * Follows references, and returns the first key that only other groups receive. A Secret must not be shared with another group at
 * all, unless it has `usableBy`: the gateways of the editor's groups may have it only for the Sink of an administrator.
 */
function foreignKey(keys: readonly string[], rules: Rules): string | null {
  const reached = new Set(keys)
  for (const key of reached) {
    const found = rules.find(key)
    const groups = rules.receiving(key)
    if (found?.kind === 'Secret' && found.spec.usableBy !== undefined) continue
    if (found?.kind === 'Secret' && !groups.every((group) => rules.allowed.includes(group)))
      return key
    if (groups.length > 0 && !shareGroup(groups, rules.allowed)) return key
    if (found !== undefined && groups.length === 0)
      for (const next of referencedKeys(found)) reached.add(next)
  }
  return null
}
