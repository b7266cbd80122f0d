import { assert } from '#shared/base/assert.ts'
import { kindNames, type Definition, type Kind } from '#shared/definitions/kinds.ts'
import { sizeOf, StoredDefinition } from '../base/stored-definition.ts'
import type { StoredChange, RestoredConsumers } from '../ports.ts'
import { Consumers, type PreparedConsumer } from './consumers.ts'
import { viewOfList, KindsView, type KindView } from './snapshot-view.ts'

/** The definitions of a state by kind and name. Consumers are packed, because there may be a million. */
export class DefinitionMap {
  readonly #consumers: Consumers
  readonly #byKind = new Map<Kind, Map<string, StoredDefinition>>(
    kindNames().map((kind) => [kind, new Map()]),
  )
  /** Sorted names. Created on demand, and dropped when a name is added or removed. */
  readonly #sorted = new Map<Kind, readonly string[]>()
  /** Created on demand, and dropped at the next change. */
  readonly #views = new Map<Kind, KindView>()
  /** Number of definitions, without Consumers. */
  #count = 0
  /** Their `sizeOf`. */
  #bytes = 0

  /** Takes over the restored Consumers and modifies them. */
  constructor(consumers: RestoredConsumers = new Consumers()) {
    assert(consumers instanceof Consumers, 'Consumers are restored as they are packed')
    this.#consumers = consumers
  }

  get count(): number {
    return this.#count + this.#consumers.count
  }

  /** The bytes that count against the size limits. Consumers count as they are packed. */
  get size(): { readonly consumers: number; readonly others: number } {
    return { consumers: this.#consumers.definitions.bytes, others: this.#bytes }
  }

  countOf(kind: Kind): number {
    return kind === 'Consumer' ? this.#consumers.count : (this.#byKind.get(kind)?.size ?? 0)
  }

  /** Returns a new object on each call for Consumers. */
  find(kind: Kind, name: string): StoredDefinition | undefined {
    if (kind !== 'Consumer') return this.#byKind.get(kind)?.get(name)
    const consumer = this.#consumers.definitions.get(name)
    return consumer && StoredDefinition.of(consumer)
  }

  /** The packed Consumers, for writing them to disk. */
  get consumers(): Consumers {
    return this.#consumers
  }

  /** Name of the Consumer with this credential digest (see `credentialsOf`), or null. */
  ownerOf(digest: string): string | null {
    return this.#consumers.ownerOf(digest)
  }

  /** Prepares a change for `apply`, because a write may change thousands of Consumers. */
  prepare(change: StoredChange): PreparedConsumer | null {
    return change.kind === 'Consumer' ? this.#consumers.prepare(change) : null
  }

  /** Applies a change. */
  apply({ kind, name, after }: StoredChange, prepared: PreparedConsumer | null): void {
    if (prepared !== null) this.#consumers.apply(prepared)
    else if (after === null) this.#delete(kind, name)
    else this.#set(after)
  }

  /** Adds a definition from a store or a snapshot. */
  restore(definition: Definition): void {
    if (definition.kind !== 'Consumer') this.#set(StoredDefinition.of(definition))
    else this.#consumers.restore(definition.name, Buffer.from(JSON.stringify(definition)))
  }

  /** All definitions of a kind except Consumer, in any order. */
  ofKind(kind: Kind): Iterable<StoredDefinition> {
    return this.#byKind.get(kind)?.values() ?? []
  }

  /** The definitions of a kind, or of all kinds in the order of `kindNames`. Sorted by name in code units. */
  view(kind?: Kind): KindsView {
    return new KindsView(
      (kind === undefined ? kindNames() : [kind]).map((each) => this.#buildView(each)),
    )
  }

  #buildView(kind: Kind): KindView {
    if (kind === 'Consumer') return this.#consumers.definitions.view()
    const known = this.#views.get(kind)
    if (known !== undefined) return known
    const byName = this.#byKind.get(kind)
    const view = viewOfList(this.#names(kind).flatMap((name) => byName?.get(name) ?? []))
    this.#views.set(kind, view)
    return view
  }

  #set(definition: StoredDefinition): void {
    const { kind, name } = definition
    const byName = this.#byKind.get(kind) ?? new Map<string, StoredDefinition>()
    this.#byKind.set(kind, byName)
    if (!byName.has(name)) {
      this.#count++
      this.#sorted.delete(kind)
    }
    this.#bytes += sizeOf(definition) - sizeOf(byName.get(name) ?? null)
    byName.set(name, definition)
    this.#views.delete(kind)
  }

  #delete(kind: Kind, name: string): void {
    this.#bytes -= sizeOf(this.find(kind, name) ?? null)
    if (this.#byKind.get(kind)?.delete(name) !== true) return
    this.#count--
    this.#sorted.delete(kind)
    this.#views.delete(kind)
  }

  /** Restored names are already sorted and new ones come last, so sorting is fast. */
  #names(kind: Kind): readonly string[] {
    const known = this.#sorted.get(kind)
    if (known !== undefined) return known
    const names = [...(this.#byKind.get(kind)?.keys() ?? [])].sort()
    this.#sorted.set(kind, names)
    return names
  }
}
