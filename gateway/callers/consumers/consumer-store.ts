import { randomInt } from 'node:crypto'
import { assert } from '#shared/base/assert.ts'
import { DEFINITIONS_MAX } from '#shared/base/bounds.ts'
import { packedBytesMax, packText, unpackBytes } from '#shared/callers/consumer-text.ts'
import { hashesIn, hashOfShown, nameIn } from './consumer-hash.ts'
import {
  BYTES,
  FROM,
  growTo,
  HEAD_BYTES,
  ID,
  makeConsumerMemory,
  NEVER,
  PLACE_BYTES,
  PLACE_WORDS,
  viewRecords,
  UNTIL,
  type ConsumerMemory,
} from './consumer-memory.ts'
import { ConsumerIndex, ConsumerSearch, type ConsumerSlots } from './consumer-index.ts'

/** Records of Consumers: current ones, and replaced ones that a worker may still read. */
const CONSUMER_RECORDS_MAX = 4_194_304

/** Ids of the records that were added and removed. */
export type ConsumerDelta = {
  readonly added: readonly number[]
  readonly removed: readonly number[]
}

/**
 * Flags of a record, used only by the writer. STANDING: it is in the config. INCOMING: it was offered for the next
 * config.
 */
const STANDING = 1
const INCOMING = 2

/**
 * The store of all Consumers of a gateway: one record each, in memory that all threads share. The supervisor writes it
 * for its workers.
 *
 *     offered ──► in the config    ──► published: workers see it from a step on
 *                 no longer in it  ──► retired: workers stop seeing it at a step ──► released: no worker can see it
 *
 * A record that workers can see is never changed or moved, so they need no lock.
 */
export class ConsumerStore {
  readonly memory: ConsumerMemory = makeConsumerMemory(randomInt(2 ** 31))
  readonly #table = new ConsumerIndex()
  readonly #search = new ConsumerSearch()
  readonly #places = new BlockAllocator(this.memory.records.maxByteLength)
  #records = viewRecords(this.memory)
  /** Id → place of the record. */
  #placeOf = new Uint32Array(64)
  #marks = new Uint8Array(64)
  /** The highest id so far. */
  #last = 0
  readonly #freeIds: number[] = []
  /** Retired records that are not free yet, in the order of their steps. */
  readonly #retired: { readonly id: number; readonly step: number }[] = []
  #expected = 0
  #holders = 0
  #size = 0
  #packed: Uint8Array = new Uint8Array(4_096)
  /** Whether the text that was packed last may contain secrets. */
  #hasSecrets = false
  /** Ids of all records that may contain secrets. */
  readonly #withSecrets = new Set<number>()
  /** For the text that was packed last: the start of each string value, and its search hashes. */
  readonly #values: number[] = []
  readonly #hashes: number[] = []

  /** Number of Consumers in the config. */
  get size(): number {
    return this.#size
  }

  /** The index for workers. It is sent to them with each step that changes a Consumer. */
  get slots(): ConsumerSlots {
    return this.#table.slots
  }

  /** Announces how many definitions will follow. Any of them may be a Consumer. */
  expect(count: number): void {
    this.#expected = Math.min(count, DEFINITIONS_MAX)
  }

  /**
   * Adds a Consumer of a complete new config, until `settle` or `abandon`. Its text is `bytes[from, to)`. Returns false if the store
   * is full.
   */
  offer(bytes: Uint8Array, from: number, to: number): boolean {
    const length = this.#pack(bytes, from, to)
    const standing = this.#size === 0 ? 0 : this.standing(nameIn(bytes, from))
    const id = standing !== 0 && this.#isPacked(standing, length) ? standing : this.#add(length)
    if (id === 0) return false
    this.#marks[id] = (this.#marks[id] ?? 0) | INCOMING
    return true
  }

  /** The offered Consumers become the config, and replace all others. Returns the changes. */
  settle(): ConsumerDelta {
    const added: number[] = []
    const removed: number[] = []
    for (let id = 1; id <= this.#last; id++) {
      const mark = this.#marks[id] ?? 0
      if (mark === INCOMING) added.push(id)
      else if (mark === STANDING) removed.push(id)
      this.#marks[id] = (mark & INCOMING) === 0 ? 0 : STANDING
    }
    this.#size += added.length - removed.length
    return { added, removed }
  }

  /** Drops the offered Consumers. */
  abandon(): void {
    for (let id = 1; id <= this.#last; id++) {
      const mark = this.#marks[id] ?? 0
      if ((mark & INCOMING) === 0) continue
      this.#marks[id] = mark & STANDING
      if (mark === INCOMING) this.#free(id)
    }
  }

  /** Adds a version of a Consumer to the config. Returns its id, or 0 if the store is full. */
  put(text: string): number {
    const bytes = Buffer.from(text)
    const id = this.#add(this.#pack(bytes, 0, bytes.length))
    if (id === 0) return 0
    this.#marks[id] = STANDING
    this.#size += 1
    return id
  }

  /** Replaces a Consumer that was never published, or removes it if `text` is null. Returns false if the store is full. */
  amend(name: string, text: string | null): boolean {
    const standing = this.standing(name)
    const id = text === null ? 0 : this.put(text)
    if (text !== null && id === 0) return false
    if (standing !== 0) {
      this.dismiss(standing)
      this.#free(standing)
    }
    return true
  }

  /** Removes a record from the config. Workers may still see it. */
  dismiss(id: number): void {
    assert(this.#marks[id] === STANDING, 'it stands')
    this.#marks[id] = 0
    this.#size -= 1
  }

  /** Returns the id of the Consumer with this name in the config, or 0. */
  standing(name: string): number {
    this.#search.start(this.#table.slots, hashOfShown('name', name, this.memory.seed))
    for (let place = this.#search.next(); place !== 0; place = this.#search.next()) {
      const id = this.#records.words[place * PLACE_WORDS + ID] ?? 0
      if (((this.#marks[id] ?? 0) & STANDING) !== 0 && this.nameOf(id) === name) return id
    }
    return 0
  }

  /** Ids of all Consumers in the config. */
  allStanding(): Uint32Array {
    const ids = new Uint32Array(this.#size)
    let count = 0
    for (let id = 1; id <= this.#last; id++) {
      if (((this.#marks[id] ?? 0) & STANDING) !== 0) ids[count++] = id
    }
    return ids
  }

  text(id: number): string {
    return this.#bytes(id).toString('utf8')
  }

  nameOf(id: number): string {
    return nameIn(this.#bytes(id), 0)
  }

  /** Whether the text of a record may contain secrets. */
  mayHoldSecrets(id: number): boolean {
    return this.#withSecrets.has(id)
  }

  /** Makes a record visible to workers, starting at a step. */
  publish(id: number, step: number): void {
    assert(this.#head(id, FROM) === NEVER, 'it was not seen before')
    this.#set(id, FROM, step)
  }

  /** Hides a record from workers starting at a step. Its memory is freed when all workers have reached that step. */
  retire(id: number, step: number): void {
    const wasSeen = this.#head(id, FROM) !== NEVER
    if (wasSeen) this.#set(id, UNTIL, step)
    this.#retired.push({ id, step: wasSeen ? step : 0 })
  }

  /** Frees retired records. All workers have reached this step. */
  release(step: number): void {
    if (this.#holders > 0 || this.#retired.length === 0) return
    const waiting = this.#retired.findIndex((retired) => retired.step > step)
    const free = this.#retired.splice(0, waiting < 0 ? this.#retired.length : waiting)
    for (const { id } of free) this.#free(id)
  }

  /** Keeps all records unchanged, even retired ones, until the returned function is called. */
  hold(): () => void {
    this.#holders += 1
    return () => {
      this.#holders -= 1
    }
  }

  /** Packs a text into `#packed` and returns its length. */
  #pack(bytes: Uint8Array, from: number, to: number): number {
    const max = packedBytesMax(to - from)
    if (max > this.#packed.length) this.#packed = new Uint8Array(2 * max)
    const values = this.#values
    const length = packText(bytes, { from, to }, this.#packed, values)
    this.#hasSecrets = hashesIn(bytes, { from, values }, this.memory.seed, this.#hashes)
    return length
  }

  #isPacked(id: number, length: number): boolean {
    if (this.#head(id, BYTES) !== length) return false
    const { bytes } = this.#records
    const from = this.#textFrom(id)
    for (let i = 0; i < length; i++) if (bytes[from + i] !== this.#packed[i]) return false
    return true
  }

  /** Creates a record from the text that was packed last. Workers do not see it yet. Returns 0 if the store is full. */
  #add(length: number): number {
    if (this.#expected > 0) {
      // Two hashes per Consumer (name and key), and a quarter more, so that the first changes do not fill the table.
      this.#table.reserve(2.5 * this.#expected)
      this.#expected = 0
    }
    const id = this.#freeIds.pop() ?? this.#last + 1
    const place = id < CONSUMER_RECORDS_MAX ? this.#places.allocate(HEAD_BYTES + length) : -1
    if (place < 0) {
      if (id <= this.#last) this.#freeIds.push(id)
      return 0
    }
    this.#last = Math.max(this.#last, id)
    this.#grow(id, place * PLACE_BYTES + HEAD_BYTES + length)
    this.#placeOf[id] = place
    this.#records.bytes.set(this.#packed.subarray(0, length), this.#textFrom(id))
    // A worker may still hold this offset for the previous record. It reads UNTIL first, so it cannot mistake the new record for the
    // old one.
    this.#set(id, FROM, NEVER)
    this.#set(id, UNTIL, NEVER)
    this.#set(id, ID, id)
    this.#set(id, BYTES, length)
    for (const hash of this.#hashes) this.#table.insert(hash, place)
    if (this.#hasSecrets) this.#withSecrets.add(id)
    return id
  }

  #grow(id: number, end: number): void {
    growTo(this.memory, end)
    const { byteLength } = this.memory.records
    if (this.#records.bytes.length !== byteLength) this.#records = viewRecords(this.memory)
    if (id < this.#marks.length) return
    const marks = new Uint8Array(2 * id)
    marks.set(this.#marks)
    this.#marks = marks
    const placeOf = new Uint32Array(2 * id)
    placeOf.set(this.#placeOf)
    this.#placeOf = placeOf
  }

  /** Returns the text of a record. Valid until the next call. */
  #bytes(id: number): Buffer {
    const from = this.#textFrom(id)
    return unpackBytes(this.#records.bytes, from, from + this.#head(id, BYTES))
  }

  #free(id: number): void {
    const bytes = this.#bytes(id)
    this.#pack(bytes, 0, bytes.length)
    const place = this.#placeOf[id] ?? 0
    for (const hash of this.#hashes) this.#table.remove(hash, place)
    this.#places.free(place, HEAD_BYTES + this.#head(id, BYTES))
    this.#freeIds.push(id)
    this.#withSecrets.delete(id)
  }

  #head(id: number, word: number): number {
    return this.#records.words[(this.#placeOf[id] ?? 0) * PLACE_WORDS + word] ?? 0
  }

  #set(id: number, word: number, value: number): void {
    Atomics.store(this.#records.words, (this.#placeOf[id] ?? 0) * PLACE_WORDS + word, value)
  }

  #textFrom(id: number): number {
    return (this.#placeOf[id] ?? 0) * PLACE_BYTES + HEAD_BYTES
  }
}

/**
 * Up to this size each number of units has its own free list. Larger sizes are rounded up to an eighth of a power of
 * two.
 */
const EXACT_UNITS_MAX = 64

/** Allocates places in the shared memory, in units of PLACE_BYTES. A freed place is reused for the same size. */
class BlockAllocator {
  readonly #free = new Map<number, number[]>()
  readonly #unitsMax: number
  /** Place 0 is never used. */
  #end = 1

  constructor(bytesMax: number) {
    this.#unitsMax = Math.floor(bytesMax / PLACE_BYTES)
  }

  /** Returns a place for this many bytes, or -1 if there is none left. */
  allocate(bytes: number): number {
    const units = bytesToUnits(bytes)
    const known = this.#free.get(units)?.pop()
    if (known !== undefined) return known
    if (this.#end + units > this.#unitsMax) return -1
    const place = this.#end
    this.#end += units
    return place
  }

  /** Frees a place that `allocate` returned for this many bytes. */
  free(place: number, bytes: number): void {
    const units = bytesToUnits(bytes)
    const known = this.#free.get(units)
    if (known === undefined) this.#free.set(units, [place])
    else known.push(place)
  }
}

function bytesToUnits(bytes: number): number {
  const units = Math.ceil(bytes / PLACE_BYTES)
  if (units <= EXACT_UNITS_MAX) return units
  const eighth = 2 ** (Math.floor(Math.log2(units)) - 3)
  return Math.ceil(units / eighth) * eighth
}
