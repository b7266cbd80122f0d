import { definitionKey } from '#shared/definitions/changes.ts'
import { type Definition, type DefinitionInput, type Kind } from '#shared/definitions/kinds.ts'
import { extractAudienceKey } from '#shared/routing/groups/audience.ts'
import { sizeChange, type StoredDefinition } from '../base/stored-definition.ts'
import type { StoredChange } from '../ports.ts'
import type { ReplicatedState } from '../state-machine/state.ts'
import { diffCredentials } from '../state-machine/credentials.ts'
import { byKindAndName } from '../state-machine/snapshot-view.ts'

type Layer = {
  readonly kind: Kind
  readonly name: string
  /** Null: the definition will be deleted. */
  readonly definition: StoredDefinition | null
  /** The write that made the change. The latest one wins. */
  readonly owner: object
}

/**
 * The definitions after all pending writes, as layers over the applied state. Adding and removing a write costs
 * O(changes).
 */
export class Overlay {
  readonly #state: ReplicatedState
  readonly #layers = new Map<string, Layer>()
  /** The Consumer that will have a credential, by its digest. Null: the credential will be released. */
  readonly #credentials = new Map<
    string,
    { readonly name: string | null; readonly owner: object }
  >()
  /** Pending changes of StagedChanges. */
  #stagedLayers = 0
  /** What the pending writes add to `size`. */
  #growth = { consumers: 0, others: 0 }

  constructor(state: ReplicatedState) {
    this.#state = state
  }

  find(kind: Kind, name: string): StoredDefinition | undefined {
    const layer = this.#layers.get(definitionKey(kind, name))
    return layer === undefined ? this.#state.find(kind, name) : (layer.definition ?? undefined)
  }

  get(kind: Kind, name: string): Definition | undefined {
    return this.find(kind, name)?.value
  }

  /** The definitions at this moment, in the order of `kindNames`, then by name. They are read on demand. */
  view(): Iterable<Definition> {
    const applied = this.#state.view()
    return this.#layers.size === 0 ? applied : merged(applied, new Map(this.#layers))
  }

  /** The definitions of one kind, in unspecified order. */
  listOf(kind: Kind): readonly Definition[] {
    const applied = this.#state.list(kind)
    const untouched = applied.filter(({ name }) => !this.#layers.has(definitionKey(kind, name)))
    const layers = [...this.#layers.values()].filter((layer) => layer.kind === kind)
    return [...untouched, ...layers.flatMap(({ definition }) => definition?.value ?? [])]
  }

  /** The number of Consumers with each key of `extractAudienceKey`. Has only keys that some Consumer has. */
  audiences(): ReadonlyMap<string, number> {
    const counts = new Map(
      Array.from(this.#state.consumers.audiences, ([key, { count }]) => [key, count]),
    )
    const count = (consumer: StoredDefinition | null | undefined, step: number): void => {
      if (!consumer) return
      const key = extractAudienceKey(consumer.text)
      counts.set(key, (counts.get(key) ?? 0) + step)
      if (counts.get(key) === 0) counts.delete(key)
    }
    for (const { kind, name, definition } of this.#layers.values()) {
      if (kind !== 'Consumer') continue
      count(this.#state.find(kind, name), -1)
      count(definition, 1)
    }
    return counts
  }

  /** The Consumers with a key of `extractAudienceKey`, each read on demand. */
  *consumersIn(audience: string): Generator<Definition> {
    const applied = this.#state.consumers.viewOf([audience])
    const pending = new Set(this.#layers.keys())
    for (const { text, value } of this.#pendingConsumers())
      if (extractAudienceKey(text) === audience) yield value
    for (let at = 0; at < applied.count; at++)
      if (!pending.has(definitionKey('Consumer', applied.nameAt(at)))) yield applied.at(at)
  }

  #pendingConsumers(): readonly StoredDefinition[] {
    return [...this.#layers.values()].flatMap(
      ({ kind, definition }) => (kind === 'Consumer' && definition) || [],
    )
  }

  /** The name of the Consumer that has the credential with this digest, or null. */
  ownerOf(digest: string): string | null {
    const pending = this.#credentials.get(digest)
    return pending === undefined ? this.#state.ownerOf(digest) : pending.name
  }

  /** The definitions that rollouts will put. */
  listStaged(): readonly DefinitionInput[] {
    return this.listOf('StagedChange').flatMap(stagedDefinition)
  }

  /** False if no rollout is running or about to start. Cheap enough for every write. */
  get mayHaveRollouts(): boolean {
    return this.#stagedLayers > 0 || this.#state.view('StagedChange').count > 0
  }

  /** The bytes that count against the size limits. */
  get size(): ReplicatedState['size'] {
    const { consumers, others } = this.#state.size
    return { consumers: consumers + this.#growth.consumers, others: others + this.#growth.others }
  }

  #count(changes: readonly StoredChange[], sign: 1 | -1): void {
    for (const change of changes)
      this.#growth[change.kind === 'Consumer' ? 'consumers' : 'others'] += sign * sizeChange(change)
  }

  /** Adds the changes of `owner`. */
  put(changes: readonly StoredChange[], owner: object): void {
    this.#count(changes, 1)
    for (const { kind, name, after } of changes) {
      this.#layers.set(definitionKey(kind, name), { kind, name, definition: after, owner })
      if (kind === 'StagedChange') this.#stagedLayers++
    }
    for (const { digest, to } of diffCredentials(changes))
      this.#credentials.set(digest, { name: to, owner })
  }

  /** Removes the changes of `owner`, unless a later write replaced them. The applied state contains them now. */
  settle(changes: readonly StoredChange[], owner: object): void {
    this.#count(changes, -1)
    for (const { kind, name } of changes) {
      const key = definitionKey(kind, name)
      if (this.#layers.get(key)?.owner === owner) this.#layers.delete(key)
      if (kind === 'StagedChange') this.#stagedLayers--
    }
    for (const { digest } of diffCredentials(changes))
      if (this.#credentials.get(digest)?.owner === owner) this.#credentials.delete(digest)
  }

  clear(): void {
    this.#layers.clear()
    this.#credentials.clear()
    this.#stagedLayers = 0
    this.#growth = { consumers: 0, others: 0 }
  }
}

/** The definition that a StagedChange puts, if it is one. */
export function stagedDefinition({ kind, spec }: Definition): readonly DefinitionInput[] {
  // It was validated when its rollout started.
  return kind === 'StagedChange' && spec.op === 'put' ? [spec.definition as DefinitionInput] : []
}

/** Merges sorted definitions with the layers over them. */
function* merged(
  applied: Iterable<Definition>,
  layers: ReadonlyMap<string, Layer>,
): Generator<Definition> {
  const changed = [...layers.values()].flatMap(({ definition }) => definition?.value ?? [])
  const rest = changed.sort(byKindAndName).values()
  let next = rest.next().value
  for (const definition of applied) {
    for (; next !== undefined && byKindAndName(next, definition) <= 0; next = rest.next().value)
      yield next
    if (!layers.has(definitionKey(definition.kind, definition.name))) yield definition
  }
  if (next !== undefined) yield next
  yield* rest
}
