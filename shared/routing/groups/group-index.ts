import { hash } from 'node:crypto'
import { ALL_GROUPS, commonGroups, DEFAULT_GROUP, unionOfGroups } from '../../base/groups.ts'
import { DEFAULTS_KEY, definitionKey, type DefinitionChange } from '../../definitions/changes.ts'
import { ConfigHash } from '../../definitions/config-hash.ts'
import {
  SHARED_KINDS,
  splitterOf,
  writerOf,
  type Definition,
  type DefinitionInput,
  type Kind,
} from '../../definitions/kinds.ts'
import { DEFAULT_TEAM, hasSameOwnership, isUsableBy, teamOf } from '../../definitions/ownership.ts'
import { catalog } from '../../registry/catalog.ts'
import { issuerKeyOf } from '../teams/issuers.ts'
import { toServedVersion } from '../teams/served-version.ts'
import { Teams } from '../teams/teams.ts'
import { listReferences, type TeamConfig } from '../teams/violations.ts'
import type { Audience } from './audience.ts'
import {
  apiSelector,
  bucketKey,
  consumerKeys,
  isolateRoute,
  keysOfPlugins,
  kindKey,
  referencedKeys,
  selects,
  servingGroups,
  type ApiSelector,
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
  /** As it was written. */
  stored: HashedDefinition | null
  /** As gateways get it: see `toServedVersion`. */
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
 * A reference counts only if the rules for teams allow it. There may be a million Consumers, so the index does not store them: see
 * `groupsOfConsumer`.
 */
export class GroupIndex {
  /** The config hash of all definitions except Consumers, whether or not a group receives them. */
  readonly total = new ConfigHash()
  readonly #entries = new Map<string, Entry>()
  readonly #members = new Map<string, Members>()
  readonly #selectors = new Map<string, ApiSelector>()
  readonly #apis = new Set<Entry>()
  /** The definitions of the kinds that a group may need as a whole, and the teams for which one has. */
  readonly #wholeKinds = new Map(
    [
      'Plan',
      ...catalog()
        .rules.values()
        .flatMap(({ kinds = [] }) => kinds),
    ].map((kind) => [
      kind,
      { entries: new Set<Entry>(), teams: new Set<string>(), isStale: false },
    ]),
  )
  readonly #dirty = new Set<Entry>()
  /** The keys of the parts of divided definitions, by kind. */
  readonly #partKeys = new Map<Kind, readonly string[]>()
  readonly #teams = new Map<string, DefinitionInput>()
  /** The APIs that are issuers, by `issuerKeyOf`. */
  readonly #issuers = new Map<string, Entry>()
  /** The Plans that running rollouts would write, by the name of their StagedChange. */
  readonly #stagedPlans = new Map<string, DefinitionInput>()
  /** The number of definitions with a `team`. Without any, no rule for teams can be broken. */
  #ownedCount = 0
  /** Includes the changes that are being applied. */
  #config: TeamConfig = {
    teams: new Teams([]),
    find: (kind, name) => this.#entries.get(definitionKey(kind, name))?.stored?.value,
    findIssuer: (key) => this.#issuers.get(key)?.stored?.value,
  }

  /** The groups that receive a key. */
  groupsOf(key: string): readonly string[] {
    return this.placementOf(key).groups
  }

  /** The groups that receive a Consumer: those with an API that it may call, as far as its own `groups` allow. */
  groupsOfConsumer(consumer: Audience): readonly string[] {
    const team = teamOf(consumer)
    const { groups: own, plans = [] } = consumer.spec
    const versions = [
      ...plans.flatMap((name) => this.find('Plan', name) ?? []),
      ...this.#stagedPlans.values(),
    ]
    const access = versions.flatMap((plan) =>
      plan.kind === 'Plan' && plans.includes(plan.name) && isUsableBy(plan, team)
        ? [plan.spec.access]
        : [],
    )
    const mayCallAll = plans.length === 0 || access.includes(undefined)
    const groups = (own === undefined ? (['all'] as const) : (['all', 'named'] as const)).flatMap(
      (which) => {
        const { all, any, of } = consumerKeys(team, which)
        if (mayCallAll) return this.groupsOf(all)
        const keys = [any, ...access.flatMap((rules = []) => rules.map(({ api }) => of(api)))]
        // Without teams and groups, a key that may call nothing is still known, and gets 403.
        const usual =
          team === DEFAULT_TEAM ? commonGroups(this.groupsOf(all), [DEFAULT_GROUP]) : NONE
        return [...usual, ...keys.flatMap((key) => this.groupsOf(key))]
      },
    )
    return commonGroups(unionOfGroups(groups.toSorted()), own ?? EVERY_GROUP)
  }

  /** Returns a definition as gateways get it after the last complete change. */
  find(kind: Kind, name: string): Definition | undefined {
    return this.placementOf(definitionKey(kind, name)).definition?.value
  }

  /** The definition with a key as gateways get it, and their groups. */
  placementOf(key: string): Placement {
    return this.#entries.get(key)?.placement ?? NOWHERE
  }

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
    const written = new Set<Entry>()
    /** The keys of the definitions that other teams may use now than before. */
    const reowned = new Set<string>()
    const hadOwners = this.#ownedCount > 0
    for (const change of changes) {
      const { kind, name } = change.op === 'put' ? change.definition : change
      if (kind === 'Consumer') continue
      const entry = this.#entry(definitionKey(kind, name))
      const [old, now] = [entry.stored, change.op === 'put' ? change.definition : null]
      this.#store(entry, { kind, name }, now)
      written.add(entry)
      if (SHARED_KINDS.includes(kind) && !(old && now && hasSameOwnership(old.value, now.value)))
        reowned.add(entry.key)
      if (kind === 'Api') for (const key of this.#storeIssuer(entry, old)) reowned.add(key)
      if (splitterOf(kind) !== null) yield* this.#putParts(kind, now?.value)
      yield
    }
    if (!hadOwners && this.#ownedCount === 0) reowned.clear()
    yield* this.#placeAffected(written, reowned)
    this.#updateWholeKinds()
    return this.#publish()
  }

  #store(
    entry: Entry,
    { kind, name }: Pick<Definition, 'kind' | 'name'>,
    now: HashedDefinition | null,
  ): void {
    const { stored: old } = entry
    entry.stored = now
    if (old !== null) this.total.removeDigest(old.digest)
    if (now !== null) this.total.addDigest(now.digest)
    this.#ownedCount +=
      Number(now?.value.team !== undefined) - Number(old?.value.team !== undefined)
    this.#wholeKinds.get(kind)?.entries[now === null ? 'delete' : 'add'](entry)
    if (kind !== 'Team' && kind !== 'StagedChange') return
    const [known, value] =
      kind === 'Team' ? [this.#teams, now?.value] : [this.#stagedPlans, stagedPlan(now)]
    if (value === undefined) known.delete(name)
    else known.set(name, value)
  }

  /** Returns the keys of the issuers that an API was or is. Another API may have taken over the old one in the same revision. */
  #storeIssuer(entry: Entry, old: HashedDefinition | null): readonly string[] {
    const [before, after] = [issuerKeyOf(old?.value), issuerKeyOf(entry.stored?.value)]
    if (before !== undefined && this.#issuers.get(before) === entry) this.#issuers.delete(before)
    if (after !== undefined) this.#issuers.set(after, entry)
    return [before ?? [], after ?? []].flat()
  }

  /** Places the written definitions, and those whose violations or needs may have changed with them. */
  *#placeAffected(written: ReadonlySet<Entry>, reowned: Set<string>): Generator<undefined, void> {
    const changesTeams = written.values().some(({ key }) => key.startsWith('Team/'))
    if (changesTeams) this.#config = { ...this.#config, teams: new Teams(this.#teams.values()) }
    const isAffected = (entry: Entry | undefined): boolean =>
      entry !== undefined &&
      (written.has(entry) ||
        (entry.stored !== null && (changesTeams || refersTo(entry.stored, reowned))))
    const listAffected = (): Entry[] =>
      Array.from(
        changesTeams || reowned.size > 0 ? this.#entries.values().filter(isAffected) : written,
      )
    // What refers to an Upstream shares its violations.
    for (const entry of listAffected().filter(isUpstream)) {
      const wasWithheld = isWithheld(entry)
      yield* this.#place(entry)
      if (this.#ownedCount > 0 && wasWithheld !== isWithheld(entry)) reowned.add(entry.key)
    }
    const heirs = isAffected(this.#entries.get(DEFAULTS_KEY)) ? this.#apis : []
    for (const entry of new Set([...listAffected(), ...heirs]))
      if (!isUpstream(entry)) yield* this.#place(entry)
  }

  *#place(entry: Entry): Generator<undefined, void> {
    const served = entry.stored && this.#serve(entry.stored)
    const definition = served?.text === entry.definition?.text ? entry.definition : served
    const whole = this.#wholeKinds.get(entry.key.slice(0, entry.key.indexOf('/')))
    if (whole !== undefined) whole.isStale = true
    yield* this.#put(entry, definition, definition && apiSelector(definition.value))
    yield
  }

  #serve(stored: HashedDefinition): HashedDefinition | null {
    if (this.#ownedCount === 0) return stored
    try {
      const value = toServedVersion(stored.value, this.#config)
      return value === stored.value ? stored : value && hashed(value)
    } catch {
      // See `#listNeeds`.
      return stored
    }
  }

  /** The default team gets all definitions of a kind, except for Plans. So does everyone if nodes write the kind. */
  #updateWholeKinds(): void {
    for (const [kind, whole] of this.#wholeKinds) {
      for (const team of whole.isStale ? whole.teams : NONE) {
        const getsAll =
          kind !== 'Plan' && (team === DEFAULT_TEAM || writerOf(kind as Kind) !== null)
        const usable = [...whole.entries].filter(
          ({ definition }) =>
            definition !== null && (getsAll || isUsableBy(definition.value, team)),
        )
        this.#setNeeds(
          this.#entry(kindKey(kind, team)),
          usable.map(({ key }) => key),
        )
      }
      whole.isStale = false
    }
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
    for (const api of this.#apisAffected(selectors)) {
      this.#setNeeds(api, this.#listNeeds(api.definition?.value))
      yield
    }
  }

  /** The APIs whose needs may change with a definition, given its old and new selector. */
  #apisAffected(selectors: readonly (ApiSelector | undefined)[]): Iterable<Entry> {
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

  /** All groups get Defaults, but what these refer to goes only with the APIs that inherit it. */
  #findNeeds(definition: Definition): readonly string[] {
    if (definition.kind === 'Defaults') return NONE
    if (definition.kind !== 'Api') return unique(referencedKeys(definition))
    const { closed, spec } = definition
    const routes = closed ? spec.routes.filter((_, at) => !closed.routes.includes(at)) : spec.routes
    if (routes.length === 0) return NONE
    const defaults = this.#config.find('Defaults', 'default')
    const inherits = defaults !== undefined && listReferences(defaults).length > 0
    // One route for each set of plugins shows what the API inherits.
    const samples = inherits ? new Map(routes.map((each) => [each.plugins, each])).values() : []
    const isolated = [...(closed ? routes : samples)].map((each) =>
      isolateRoute(definition, each, defaults),
    )
    const needs = [
      ...[...(closed ? [] : [definition]), ...isolated].flatMap(referencedKeys),
      ...keysOfPlugins(
        { ...definition, spec: { ...spec, routes } },
        defaults?.kind === 'Defaults' ? defaults.spec.plugins : undefined,
        this.#config.teams.acceptedBy(teamOf(definition)),
      ),
    ]
    for (const [key, selector] of this.#selectors)
      if (selects(selector, definition)) needs.push(key)
    return unique(needs)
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
    const [kind = '', team] = key.split('/*/')
    const whole = team === undefined ? undefined : this.#wholeKinds.get(kind)
    if (team !== undefined && whole?.teams.has(team) === false) {
      whole.teams.add(team)
      whole.isStale = true
    }
    const counts = new Map<string, number>()
    const entry = {
      key,
      stored: null,
      definition: null,
      roots: NONE,
      needs: NONE,
      counts,
      placement: NOWHERE,
    }
    this.#entries.set(key, entry)
    return entry
  }

  #publish(): MovedKey[] {
    const moved: MovedKey[] = []
    for (const entry of this.#dirty) {
      const { key, definition, counts, needs, placement: before } = entry
      const groups = counts.has(ALL_GROUPS) ? EVERY_GROUP : [...counts.keys()]
      const after = { definition, groups }
      entry.placement = after
      if ((entry.stored ?? definition) === null && counts.size + needs.length === 0)
        this.#entries.delete(key)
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

function unique(keys: readonly string[]): readonly string[] {
  return keys.length === 0 ? NONE : [...new Set(keys)]
}

function isUpstream({ key }: Entry): boolean {
  return key.startsWith('Upstream/')
}

function isWithheld({ definition }: Entry): boolean {
  return definition === null
}

function refersTo({ value }: HashedDefinition, keys: ReadonlySet<string>): boolean {
  try {
    return keys.size > 0 && listReferences(value).some(({ key }) => keys.has(key))
  } catch {
    // See `#listNeeds`.
    return false
  }
}

function stagedPlan(change: HashedDefinition | null): DefinitionInput | undefined {
  const value = change?.value
  if (value?.kind !== 'StagedChange' || value.spec.op !== 'put') return undefined
  // It was validated when its rollout started.
  return value.spec.definition.kind === 'Plan'
    ? (value.spec.definition as DefinitionInput)
    : undefined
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
