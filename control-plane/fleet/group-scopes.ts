import { BoundedMap } from '#shared/base/bounded-map.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import {
  type Definition,
  type DefinitionInput,
  type Kind,
  kindNames,
} from '#shared/definitions/kinds.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { runInSlices } from '#shared/process/slices.ts'
import {
  GroupIndex,
  hashed,
  type MovedKey,
  type HashedDefinition,
} from '#shared/routing/groups/group-index.ts'
import { extractAudienceKey, parseAudience } from '#shared/routing/groups/audience.ts'
import { CONSUMERS, servingGroups, plansAssignedBy } from '#shared/routing/groups/references.ts'
import { quotasGivenBy } from '#shared/callers/quota-count.ts'
import type { Clock } from '../base/clock.ts'
import type { StateReader } from '../ports.ts'

/** How long a gateway may still report on a definition that its group has lost. @limit Cluster and admin API */
const LATE_REPORT_MS_MAX = 3_600_000
const FORMER_KEYS_MAX = 100_000
const FORMER_CHARS_MAX = 16 * 1024 * 1024
const VERSIONS_MAX = 16
/** Changes that a node reads from the history after a start. */
const RECALLED_CHANGES_MAX = 10_000

/** A definition that gateways of these groups may still serve. `text` is empty for a key that stands for several definitions. */
type Version = {
  readonly text: string
  readonly groups: readonly string[]
  readonly untilMs: number
  value?: FormerDefinition
}

/** A staged definition has no revisions. */
type FormerDefinition = DefinitionInput & { readonly createdRevision?: number }

type GroupScopesOptions = {
  readonly plane: { readonly state: StateReader }
  readonly clock: Pick<Clock, 'monotonic' | 'now'>
  readonly index: () => Pick<GroupIndex, 'groupsOf' | 'definitionsOf' | 'groupsOfConsumer'>
}

/** What the gateways of each group may report on: the definitions that the group has, stable or staged, or recently had. */
export class GroupScopes {
  readonly #options: GroupScopesOptions
  /** By the key of the definition that a rollout would write. */
  readonly #staged = new Map<string, Version>()
  /** Newest first. */
  readonly #former = new BoundedMap<string, readonly Version[]>(FORMER_KEYS_MAX, {
    sizeMax: FORMER_CHARS_MAX,
    sizeOf: (versions) => versions.reduce((chars, { text }) => chars + text.length, 0),
  })
  readonly #assignablePlans = new Map<string, ReadonlySet<string>>()
  #recalled: Promise<void> | null = null

  constructor(options: GroupScopesOptions) {
    this.#options = options
  }

  /** Whether a definition is within the scope of a group. */
  includes(group: string, kind: Kind, name: string): boolean {
    if (kind !== 'Consumer') return this.#includesKey(group, definitionKey(kind, name))
    return this.listVersions(group, kind, name).next().done !== true
  }

  /** The versions of a definition that the gateways of a group may serve. The stable one comes first. */
  *listVersions(group: string, kind: Kind, name: string): Generator<DefinitionInput> {
    const key = definitionKey(kind, name)
    if (kind === 'Consumer' && !this.#includesKey(group, CONSUMERS)) return
    const stable = this.#options.plane.state.get(kind, name)
    if (stable !== undefined && this.#receives(group, stable)) yield stable
    // A new Consumer may have the name of one that this group had.
    for (const version of this.#otherVersions(group, key).map(read))
      if (stable?.kind !== 'Consumer' || version.createdRevision === stable.createdRevision)
        yield version
  }

  /** A Consumer also counts if the group has recently lost it through a change of its Plans or of APIs. */
  #receives(group: string, definition: Definition): boolean {
    const index = this.#options.index()
    const { kind, name } = definition
    if (kind !== 'Consumer') return hasGroup(index.groupsOf(definitionKey(kind, name)), group)
    if (hasGroup(index.groupsOfConsumer(definition), group)) return true
    return (
      this.#retained(group, audienceKey(extractAudienceKey(JSON.stringify(definition)))).length > 0
    )
  }

  /** The Plans that plugins in a group add to those of a Consumer, such as by the scopes of a token. */
  assignablePlans(group: string): ReadonlySet<string> {
    const known = this.#assignablePlans.get(group)
    if (known !== undefined) return known
    const stable = this.#options.index().definitionsOf(group)
    const others = [...this.#staged.keys(), ...this.#former.keys()]
      .filter((key) => /^(Api|Defaults)\//.test(key))
      .flatMap((key) => this.#otherVersions(group, key))
    const definitions = [...stable.map(({ value }) => value), ...others.map(read)]
    const plans = new Set(definitions.flatMap(plansAssignedBy))
    this.#assignablePlans.set(group, plans)
    return plans
  }

  /** Records the effects of a revision. `consumers`: those that it has replaced or deleted. `regrouped`: the audiences that it has moved. */
  record(
    moved: readonly MovedKey[],
    consumers: readonly (Pick<Version, 'text' | 'groups'> & { readonly name: string })[] = [],
    regrouped: readonly { readonly key: string; readonly before: readonly string[] }[] = [],
  ): void {
    if (moved.length > 0) this.#assignablePlans.clear()
    for (const { name, text, groups } of consumers)
      this.#retain(definitionKey('Consumer', name), { text, groups })
    for (const { key, before } of regrouped)
      this.#retain(audienceKey(key), { text: '', groups: before })
    for (const { key, before, after } of moved) {
      const [old, now] = [before.definition, after.definition]
      if (old?.kind === 'StagedChange' || now?.kind === 'StagedChange')
        this.#restage(old?.value, now?.value)
      const isLost = before.groups.some((group) => !hasGroup(after.groups, group))
      const isReplaced = old !== null && old !== now && (now === null || affectsUsage(old.value))
      if (before.groups.length > 0 && (isLost || isReplaced))
        this.#retain(key, { text: old?.text ?? '', groups: before.groups })
    }
  }

  /** Starts over after the state was replaced. `moved` places all definitions. */
  reset(moved: readonly MovedKey[]): void {
    this.#staged.clear()
    this.#recalled = null
    this.record(moved)
  }

  /** Adds the recent changes that this process has not applied itself, from the history. Rejects like `StateReader.readHistory`. */
  recall(): Promise<void> {
    return (this.#recalled ??= this.#readHistory().catch((error: unknown) => {
      this.#recalled = null
      throw error
    }))
  }

  async #readHistory(): Promise<void> {
    const { plane, clock, index } = this.#options
    const replaced: { readonly definition: Definition; readonly ageMs: number }[] = []
    // One revision at a time, because each may be large.
    for (let before = plane.state.revision + 1, left = RECALLED_CHANGES_MAX; left > 0;) {
      const [record] = await plane.state.readHistory({ before, limit: 1 })
      const ageMs = Math.max(0, clock.now() - (record?.atMs ?? 0))
      if (record === undefined || ageMs > LATE_REPORT_MS_MAX) break
      for (const { before: definition } of record.changes)
        if (definition !== null) replaced.push({ definition, ageMs })
      before = record.revision
      left -= 1 + record.changes.length
    }
    // Placing the oldest replaced versions in an index of their own shows which groups referred to what.
    const earlier = new GroupIndex()
    const versions = replaced.flatMap(({ definition }) =>
      definition.kind === 'Consumer' ? [] : hashed(definition),
    )
    const current = (versions.length === 0 ? [] : kindNames()).flatMap((kind) =>
      kind === 'Consumer'
        ? []
        : [...plane.state.view(kind)].flatMap(({ name }) => plane.state.find(kind, name) ?? []),
    )
    const put = (definition: HashedDefinition) => ({ op: 'put', definition }) as const
    await runInSlices(earlier.apply(current.map(put)))
    for (const { key, after } of await runInSlices(earlier.apply(versions.map(put))))
      if (after.groups.length > 0) this.#retain(key, { text: '', groups: after.groups })
    for (const key of plane.state.consumers.audiences.keys()) {
      const groups = earlier.groupsOfConsumer(parseAudience(key))
      if (groups.length > 0) this.#retain(audienceKey(key), { text: '', groups })
    }
    for (const { definition, ageMs } of replaced.toReversed()) {
      const key = definitionKey(definition.kind, definition.name)
      const referring = [...index().groupsOf(key), ...earlier.groupsOf(key)]
      const groups =
        definition.kind === 'Consumer'
          ? [index(), earlier].flatMap((each) => each.groupsOfConsumer(definition))
          : (servingGroups(definition) ?? referring)
      this.#retain(key, { text: JSON.stringify(definition), groups }, ageMs)
      const staged = stagedIn(definition)
      if (staged !== null) this.#retain(staged.key, staged.version, ageMs)
    }
    this.#assignablePlans.clear()
  }

  #restage(old: Definition | undefined, now: Definition | undefined): void {
    const [before, after] = [stagedIn(old), stagedIn(now)]
    if (before !== null) {
      this.#staged.delete(before.key)
      this.#retain(before.key, before.version)
    }
    if (after !== null) this.#staged.set(after.key, { ...after.version, untilMs: Infinity })
  }

  #retain(key: string, version: Pick<Version, 'text' | 'groups'>, ageMs = 0): void {
    const nowMs = this.#options.clock.monotonic()
    const kept = (this.#former.get(key) ?? []).filter(({ untilMs }) => untilMs > nowMs)
    const untilMs = nowMs + LATE_REPORT_MS_MAX - ageMs
    this.#former.set(key, [{ ...version, untilMs }, ...kept].slice(0, VERSIONS_MAX))
  }

  #includesKey(group: string, key: string): boolean {
    if (hasGroup(this.#options.index().groupsOf(key), group)) return true
    return this.#retained(group, key).length > 0
  }

  #otherVersions(group: string, key: string): Version[] {
    return this.#retained(group, key).filter(({ text }) => text !== '')
  }

  #retained(group: string, key: string): Version[] {
    const nowMs = this.#options.clock.monotonic()
    return [this.#staged.get(key) ?? [], this.#former.get(key) ?? []]
      .flat()
      .filter(({ groups, untilMs }) => untilMs > nowMs && hasGroup(groups, group))
  }
}

/** The definition that a StagedChange would write. Null for anything else. */
function stagedIn(change: Definition | undefined) {
  if (change?.kind !== 'StagedChange' || change.spec.op !== 'put') return null
  const { definition, groups } = change.spec
  const version = { text: JSON.stringify(definition), groups }
  return { key: definitionKey(definition.kind, definition.name), version }
}

function read(version: Version): FormerDefinition {
  // The leader has validated it.
  return (version.value ??= JSON.parse(version.text) as FormerDefinition)
}

/** Whether a late usage report may depend on this version of a definition. */
function affectsUsage(definition: Definition): boolean {
  return quotasGivenBy(definition).length + plansAssignedBy(definition).length > 0
}

/** The key that stands for the Consumers with a key of `extractAudienceKey`. */
function audienceKey(key: string): string {
  return definitionKey('audience', key)
}
