import { catalog } from '../../registry/catalog.ts'
import { hash } from 'node:crypto'
import { DEFAULTS_KEY, definitionKey, type DefinitionChange } from '../../definitions/changes.ts'
import { ConfigHash } from '../../definitions/config-hash.ts'
import {
  splitterOf,
  type Definition,
  type DefinitionInput,
  type Kind,
} from '../../definitions/kinds.ts'
import { ALL_GROUPS, commonGroups } from '../../base/groups.ts'
import {
  allowedGroups,
  defaultCredentialGroups,
  isCredential,
  type Audience,
  type FindDefinition,
} from './credential-groups.ts'
import {
  bucketKey,
  CONSUMERS,
  keysOfPlugins,
  kindKey,
  referencedKeys,
  apiSelector,
  selects,
  type ApiSelector,
  servingGroups,
} from './references.ts'

/** A definition with its canonical text, and the SHA-256 of that text as `ConfigHash` needs it. */
export type HashedDefinition = {
  readonly kind: Kind
  readonly name: string
  readonly text: string
  readonly digest: string
  readonly value: Definition
}

/** A definition, or null for a key without one, and the groups that receive it. `*` is never listed with other groups. */
export type Placement = {
  readonly definition: HashedDefinition | null
  readonly groups: readonly string[]
}

/** A key whose definition or groups have changed. */
export type MovedKey = {
  readonly key: string
  readonly before: Placement
  readonly after: Placement
}

type Entry = {
  readonly key: string
  definition: HashedDefinition | null
  /** The groups that the definition itself specifies. */
  roots: readonly string[]
  /** The keys that a group needs if it receives this one. */
  needs: readonly string[]
  /** By group: the number of roots and needs that lead here. */
  readonly counts: Map<string, number>
  /** The state after the last complete change. */
  placement: Placement
}

/** The definitions that are placed in one group, or in `*`. */
type Members = { readonly all: Set<HashedDefinition>; readonly sum: ConfigHash }

const NONE: readonly string[] = []
const EVERY_GROUP: readonly string[] = [ALL_GROUPS]
const NOWHERE: Placement = { definition: null, groups: NONE }

/**
 * Decides which gateway groups receive each definition: those that it specifies, and those of the definitions that need it. The
 * result depends only on the current definitions, so all nodes agree. References are counted, so the cost of a change does not
 * depend on the size of a group. Counting is exact because references never form a cycle.
 *
 * A Secret or a Plan, stable or staged, reaches only the groups that its owner allows, whoever needs it. There may be a million
 * Consumers, so the index does not store them: `groupsOfConsumer` applies the same rule.
 */
export class GroupIndex {
  /** The config hash of all definitions except Consumers, whether or not a group receives them. */
  readonly total = new ConfigHash()
  readonly #entries = new Map<string, Entry>()
  readonly #members = new Map<string, Members>()
  readonly #selectors = new Map<string, ApiSelector>()
  readonly #apis = new Set<Entry>()
  /** The keys of the kinds that a group may need as a whole. */
  readonly #keysByKind = new Map(
    [
      'Plan',
      ...catalog()
        .rules.values()
        .flatMap(({ kinds = [] }) => kinds),
    ].map((kind) => [kind, new Set<string>()]),
  )
  readonly #dirty = new Set<Entry>()
  /** The keys of the parts of divided definitions, by kind. */
  readonly #partKeys = new Map<Kind, readonly string[]>()

  constructor() {
    this.#setNeeds(this.#entry(CONSUMERS), [kindKey('Plan')])
  }

  /** The groups that receive a key. */
  groupsOf(key: string): readonly string[] {
    return this.#entries.get(key)?.placement.groups ?? NONE
  }

  /** The groups that receive a Consumer: those in which it is valid, if they authenticate clients. */
  groupsOfConsumer(consumer: Audience): readonly string[] {
    return commonGroups(this.groupsOf(CONSUMERS), allowedGroups(consumer, this.find))
  }

  /** Returns a definition as it is after the last complete change. */
  readonly find: FindDefinition = (kind, name) =>
    this.#entries.get(definitionKey(kind, name))?.placement.definition?.value

  /** The groups whose routes count in a bucket of rate limits: an API or a named bucket. May contain duplicates. */
  groupsOfBucket(bucket: string): readonly string[] {
    const api = this.groupsOf(definitionKey('Api', bucket))
    return [...api, ...this.groupsOf(bucketKey(bucket))]
  }

  /** The definitions of a group except Consumers, in no particular order. */
  definitionsOf(group: string): HashedDefinition[] {
    return [ALL_GROUPS, group].flatMap((each) => [...(this.#members.get(each)?.all ?? [])])
  }

  /** The config hash of `definitionsOf`. The caller owns it. */
  hashOf(group: string): ConfigHash {
    const sum = this.#members.get(ALL_GROUPS)?.sum.copy() ?? new ConfigHash()
    const own = this.#members.get(group)
    if (own !== undefined) sum.addDigest(own.sum.toDigest())
    return sum
  }

  /** Applies the changes of one revision, and yields in between. Queries return the old state until the last step. */
  *apply(changes: Iterable<DefinitionChange<HashedDefinition>>): Generator<undefined, MovedKey[]> {
    for (const change of changes) {
      const { kind, name } = change.op === 'put' ? change.definition : change
      if (kind === 'Consumer') continue
      const definition = change.op === 'put' ? change.definition : null
      const entry = this.#entry(definitionKey(kind, name))
      if (entry.definition !== null) this.total.removeDigest(entry.definition.digest)
      if (definition !== null) this.total.addDigest(definition.digest)
      yield* this.#put(entry, definition, definition && apiSelector(definition.value))
      if (splitterOf(kind) !== null) yield* this.#putParts(kind, definition?.value)
      const keys = this.#keysByKind.get(kind)
      keys?.[definition === null ? 'delete' : 'add'](entry.key)
      if (keys !== undefined) this.#setNeeds(this.#entry(kindKey(kind)), [...keys])
      yield
    }
    return this.#publish()
  }

  *#put(
    entry: Entry,
    definition: HashedDefinition | null,
    selector: ApiSelector | 'all' | null,
  ): Generator<undefined, void> {
    const { key, roots } = entry
    const value = definition?.value
    for (const [needed, group] of stagedNeeds(value)) this.#hold(needed, group)
    for (const [needed, group] of stagedNeeds(entry.definition?.value)) this.#release(needed, group)
    entry.definition = definition
    entry.roots = selector === 'all' ? EVERY_GROUP : ((value && servingGroups(value)) ?? NONE)
    this.#dirty.add(entry)
    this.#apis[value?.kind === 'Api' ? 'add' : 'delete'](entry)
    this.#setNeeds(entry, this.#listNeeds(value))
    for (const group of entry.roots) this.#hold(key, group)
    for (const group of roots) this.#release(key, group)

    const selectors = [this.#selectors.get(key)]
    if (selector === null || selector === 'all') this.#selectors.delete(key)
    else this.#selectors.set(key, selector)
    selectors.push(this.#selectors.get(key))
    for (const api of this.#apisAffected(key, selectors)) {
      this.#setNeeds(api, this.#listNeeds(api.definition?.value))
      yield
    }
  }

  /** The APIs whose needs may change with a definition, given its old and new selector. */
  #apisAffected(key: string, selectors: readonly (ApiSelector | undefined)[]): Iterable<Entry> {
    if (key === DEFAULTS_KEY) return this.#apis
    return selectors.flatMap((selector) => {
      if (selector === undefined) return []
      const named = selector.apis?.flatMap(
        (api) => this.#entries.get(definitionKey('Api', api)) ?? [],
      )
      return (named ?? [...this.#apis]).filter(
        ({ definition }) => definition !== null && selects(selector, definition.value),
      )
    })
  }

  /** Replaces the parts of the definition of a kind with `splitByApi`. */
  *#putParts(kind: Kind, whole: Definition | undefined): Generator<undefined, void> {
    const parts = new Map(whole === undefined ? [] : split(whole))
    for (const key of new Set([...(this.#partKeys.get(kind) ?? NONE), ...parts.keys()])) {
      const entry = this.#entry(key)
      const { definition = null, selector = null } = parts.get(key) ?? {}
      if (definition?.text !== entry.definition?.text) yield* this.#put(entry, definition, selector)
    }
    this.#partKeys.set(kind, [...parts.keys()])
  }

  #listNeeds(definition: Definition | undefined): readonly string[] {
    try {
      return definition === undefined ? NONE : this.#findNeeds(definition)
    } catch {
      // A plugin's manifest cannot read these options, which another version of it has accepted. Gateways quarantine the definition.
      return NONE
    }
  }

  #findNeeds(definition: Definition): readonly string[] {
    const needs = referencedKeys(definition)
    if (definition.kind === 'Api') {
      const defaults = this.#entries.get(DEFAULTS_KEY)?.definition?.value
      const inherited = defaults?.kind === 'Defaults' ? defaults.spec.plugins : undefined
      needs.push(...keysOfPlugins(definition.spec, inherited))
      for (const [key, selector] of this.#selectors)
        if (selects(selector, definition)) needs.push(key)
    }
    return needs.length === 0 ? NONE : [...new Set(needs)]
  }

  #setNeeds(entry: Entry, needs: readonly string[]): void {
    const before = entry.needs
    if (before.length === needs.length && before.every((key, at) => key === needs[at])) return
    const groups = [...entry.counts.keys()]
    entry.needs = needs
    for (const group of groups) for (const key of needs) this.#hold(key, group)
    for (const group of groups) for (const key of before) this.#release(key, group)
  }

  #hold(key: string, group: string): void {
    const entry = this.#entry(key)
    const count = entry.counts.get(group) ?? 0
    entry.counts.set(group, count + 1)
    if (count > 0) return
    this.#dirty.add(entry)
    for (const needed of entry.needs) this.#hold(needed, group)
  }

  #release(key: string, group: string): void {
    const entry = this.#entry(key)
    const count = entry.counts.get(group) ?? 0
    if (count > 1) return void entry.counts.set(group, count - 1)
    entry.counts.delete(group)
    this.#dirty.add(entry)
    for (const needed of entry.needs) this.#release(needed, group)
  }

  #entry(key: string): Entry {
    const known = this.#entries.get(key)
    if (known !== undefined) return known
    const counts = new Map<string, number>()
    const entry = { key, definition: null, roots: NONE, needs: NONE, counts, placement: NOWHERE }
    this.#entries.set(key, entry)
    return entry
  }

  #publish(): MovedKey[] {
    const defaults = this.#entries.get(DEFAULTS_KEY)?.definition?.value
    const fallback = defaultCredentialGroups(defaults)
    if (fallback.join() !== defaultCredentialGroups(this.find('Defaults', 'default')).join())
      for (const entry of this.#entries.values())
        if (credentialIn(entry.definition) !== null) this.#dirty.add(entry)
    const moved: MovedKey[] = []
    for (const entry of this.#dirty) {
      const { key, definition, counts, needs, placement: before } = entry
      const needing = counts.has(ALL_GROUPS) ? EVERY_GROUP : [...counts.keys()]
      const credential = credentialIn(definition)
      const groups = credential ? commonGroups(needing, credential.groups ?? fallback) : needing
      const after = { definition, groups }
      entry.placement = after
      if (definition === null && counts.size + needs.length === 0) this.#entries.delete(key)
      this.#remove(before)
      this.#add(after)
      moved.push({ key, before, after })
    }
    this.#dirty.clear()
    return moved
  }

  #add({ definition, groups }: Placement): void {
    if (definition === null) return
    for (const group of groups) {
      const members = this.#members.get(group) ?? { all: new Set(), sum: new ConfigHash() }
      this.#members.set(group, members)
      members.all.add(definition)
      members.sum.addDigest(definition.digest)
    }
  }

  #remove({ definition, groups }: Placement): void {
    if (definition === null) return
    for (const group of groups) {
      const members = this.#members.get(group)
      members?.all.delete(definition)
      members?.sum.removeDigest(definition.digest)
      if (members?.all.size === 0) this.#members.delete(group)
    }
  }
}

/** Adds the text and the digest to a canonical definition. */
export function hashed(value: Definition): HashedDefinition {
  const text = JSON.stringify(value)
  return { kind: value.kind, name: value.name, text, digest: hash('sha256', text, 'latin1'), value }
}

/** The spec of a Secret or a Plan, stable or staged. Null for anything else. */
function credentialIn(definition: HashedDefinition | null): Audience | null {
  const value = definition?.value
  const isStaged = value?.kind === 'StagedChange' && value.spec.op === 'put'
  // A staged definition was validated when its rollout started.
  const subject = isStaged ? (value.spec.definition as DefinitionInput) : value
  return isCredential(subject) ? subject.spec : null
}

/** The definitions that canaries need besides the staged ones, each with a group. */
function stagedNeeds(definition: Definition | undefined): readonly (readonly [string, string])[] {
  if (definition?.kind !== 'Rollout') return []
  const needs = Object.entries(definition.spec.needs)
  return needs.flatMap(([key, groups]) => groups.map((group) => [key, group] as const))
}

/** Returns the parts of a definition by key. A part has no revision, so that its text changes only with its own contents. */
function split({ kind, spec: whole }: Definition) {
  const parts = splitterOf(kind)?.(whole as never) ?? [] // The function of a kind accepts its spec.
  return parts.map(({ api, spec }) => {
    const name = api === undefined ? 'all' : `api-${hash('sha256', api).slice(0, 32)}`
    // Each part is a valid spec of the kind.
    const definition = hashed({ kind, name, spec, revision: 1, createdRevision: 1 } as Definition)
    const selector: ApiSelector | 'all' = api === undefined ? 'all' : { apis: [api] }
    return [definitionKey(kind, name), { definition, selector }] as const
  })
}
