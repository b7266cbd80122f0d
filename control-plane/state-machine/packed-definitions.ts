import { assert } from '#shared/base/assert.ts'
import {
  nameInPacked,
  packedBytesMax,
  packText,
  PLAIN,
  unpackText,
} from '#shared/callers/consumer-text.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { NameTable } from './name-table.ts'
import { TextStore, type TextView } from './text-store.ts'

/** Added or removed names before the order is rebuilt, which takes a few milliseconds for a million. */
const UNORDERED_MAX = 4_096

/**
 * Stores up to a million Consumers as packed text outside the JavaScript heap, and parses them on demand. A Consumer with one key
 * takes about 130 bytes. The cost of `get`, `put` and `delete` does not depend on their number.
 *
 *   name ─► id ─► packed text       An id belongs to a definition as long as it exists.
 *   order: ids by name              Added and removed ids are collected, and merged when the definitions are listed.
 */
export class PackedDefinitions {
  readonly #texts = new TextStore()
  readonly #names = new NameTable((id, name) => isNamed(this.#texts.get(id), name))
  #scratch = Buffer.allocUnsafeSlow(4 * 1024)
  /** The part below `#ordered` is never modified, because views read it. */
  #order = new Uint32Array(64)
  #ordered = 0
  /** The last name in `#order`. No stored name comes after it. */
  #lastName = ''
  /** Ids that are not yet in `#order`. */
  #unordered: number[] = []
  /** Ids of deleted definitions. They are not reused while `#order` may contain them. */
  #gone: number[] = []
  readonly #free: number[] = []
  #idsMade = 0

  get count(): number {
    return this.#names.count
  }

  /** The size of all packed texts. */
  get bytes(): number {
    return this.#texts.liveBytes
  }

  /** The id of a definition, above 0; 0 if there is none with this name. */
  idOf(name: string): number {
    return this.#names.find(name)
  }

  /** Name of an existing definition. */
  nameOf(id: number): string {
    return nameInPacked(this.#texts.get(id))
  }

  get(name: string): Definition | undefined {
    const id = this.#names.find(name)
    return id === 0 ? undefined : parse(this.#texts.get(id))
  }

  /** Stores a definition from its canonical text, replacing one with the same name. Returns its id. */
  put(name: string, text: Buffer): number {
    return this.putPacked(name, this.pack(text))
  }

  /** Packs a canonical text for `putPacked`. The result is valid until the next call. */
  pack(text: Buffer): Buffer {
    const bytesMax = packedBytesMax(text.length)
    if (this.#scratch.length < bytesMax) this.#scratch = Buffer.allocUnsafeSlow(2 * bytesMax)
    return this.#scratch.subarray(
      0,
      packText(text, { from: 0, to: text.length }, this.#scratch, []),
    )
  }

  /** Like `put`, for an already packed text. */
  putPacked(name: string, packed: Buffer): number {
    assert(isNamed(packed, name), 'a canonical text begins with kind and name')
    // No stored name comes after the last one, so restoring needs no search.
    const known = name > this.#lastName ? 0 : this.#names.find(name)
    const id = known === 0 ? (this.#free.pop() ?? ++this.#idsMade) : known
    this.#texts.set(id, packed)
    if (known === 0) this.#add(name, id)
    return id
  }

  /** Deletes a definition. Returns whether it existed. */
  delete(name: string): boolean {
    const id = this.#names.delete(name)
    if (id === 0) return false
    this.#texts.delete(id)
    this.#gone.push(id)
    if (this.#gone.length >= UNORDERED_MAX) this.#sort()
    return true
  }

  /** A view of the current definitions: all, or those whose ids are selected. Later changes do not affect it. */
  view(isSelected?: (id: number) => boolean): PackedView {
    if (this.#unordered.length > 0 || this.#gone.length > 0) this.#sort()
    const order = this.#order.subarray(0, this.#ordered)
    return new PackedView(isSelected ? order.filter(isSelected) : order, this.#texts.view())
  }

  /** The packed text of an id. */
  packedAt(id: number): Buffer {
    return this.#texts.get(id)
  }

  #add(name: string, id: number): void {
    this.#names.add(name, id)
    if (name <= this.#lastName) {
      this.#unordered.push(id)
      if (this.#unordered.length >= UNORDERED_MAX) this.#sort()
      return
    }
    // Restored names arrive in order, as do most imported ones.
    if (this.#ordered === this.#order.length) {
      const order = new Uint32Array(2 * this.#ordered)
      order.set(this.#order)
      this.#order = order
    }
    this.#order[this.#ordered++] = id
    this.#lastName = name
  }

  /** Rebuilds `#order` in a new array, because views use the old one. */
  #sort(): void {
    const kept = this.#order.subarray(0, this.#ordered)
    const old = this.#gone.length === 0 ? kept : kept.filter((id) => this.#texts.has(id))
    const added = this.#unordered
      .filter((id) => this.#texts.has(id))
      .map((id) => ({ id, name: this.nameOf(id) }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    const order = new Uint32Array(Math.max(64, old.length + added.length + UNORDERED_MAX))
    let from = 0
    let to = 0
    for (const { id, name } of added) {
      const end = firstAfter(old, name, (other) => this.nameOf(other))
      order.set(old.subarray(from, end), to)
      to += end - from
      from = end
      order[to++] = id
    }
    order.set(old.subarray(from), to)
    this.#order = order
    this.#ordered = old.length + added.length
    const last = order[this.#ordered - 1] ?? 0
    this.#lastName = last === 0 ? '' : this.nameOf(last)
    this.#unordered = []
    for (const id of this.#gone.splice(0)) this.#free.push(id)
  }
}

/** All Consumers at one moment, sorted by name and parsed on demand. */
export class PackedView {
  readonly #order: Uint32Array
  readonly #texts: TextView

  constructor(order: Uint32Array, texts: TextView) {
    this.#order = order
    this.#texts = texts
  }

  get count(): number {
    return this.#order.length
  }

  /** 0 ≤ place < count. */
  at(place: number): Definition {
    return parse(this.#texts.get(this.#order[place] ?? 0))
  }

  /** The canonical text of the definition at a position. */
  textAt(place: number): string {
    return decodeText(this.#texts.get(this.#order[place] ?? 0))
  }

  nameAt(place: number): string {
    return nameInPacked(this.#texts.get(this.#order[place] ?? 0))
  }

  /** Position of the first definition whose name comes after `name`. */
  firstAfter(name: string): number {
    return firstAfter(this.#order, name, (id) => nameInPacked(this.#texts.get(id)))
  }
}

function parse(packed: Buffer): Definition {
  return JSON.parse(decodeText(packed)) as Definition // Only definitions are packed.
}

function decodeText(packed: Buffer): string {
  return unpackText(packed, 0, packed.length)
}

function isNamed(packed: Buffer, name: string): boolean {
  for (let at = 0; at < name.length; at++) if (packed[at + 1] !== name.charCodeAt(at)) return false
  return PLAIN[packed[name.length + 1] ?? 0] === 0
}

/** Position of the first id whose name comes after `name`, by binary search. */
function firstAfter(ids: Uint32Array, name: string, nameOf: (id: number) => string): number {
  let low = 0
  let high = ids.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (nameOf(ids[middle] ?? 0) <= name) low = middle + 1
    else high = middle
  }
  return low
}
