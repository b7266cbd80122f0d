import { KeyHash } from 'raftway/counters'
import { PageLocks } from 'raftway/util'
import {
  BODY_BYTES,
  BUCKET_WORDS,
  ENTRIES,
  HASH_A,
  HASH_B,
  HEAD,
  HEAD_WORDS,
  IS_READ,
  KEY_BYTES,
  LAST_NUMBER,
  LOCK,
  NUMBER,
  PLACE_BYTES,
  PLACE_WORDS,
  READING,
  READING_WORDS,
  SIZE,
  TAIL,
  TEXT_BYTES,
  type CacheMemory,
} from './cache-memory.ts'

/** The value stored under a key: a text with one character per byte, and either a body in pieces or its file number. */
export type CacheEntry = {
  readonly text: string
  readonly body: readonly Buffer[] | number
}

/** A writer moves at most this much recently read data to the front of the ring. After that it evicts the oldest record regardless. */
const MOVED_PLACES_MAX = 262_144 / PLACE_BYTES

/** How many times a writer checks whether a reader has finished. */
const READER_TRIES_MAX = 10_000

/**
 * One worker's access to the shared cache. Keys have one character per byte.
 *
 * Readers take no lock. A reader first announces the place that it reads, and then checks that the index still points there. A writer
 * first removes a record from the index, and then checks for readers. So one of them always sees the other. A worker that dies during
 * a write leaves at most one unreferenced record.
 */
export class CacheStore {
  /** The bytes of all records. */
  readonly bytes: Buffer
  /** The index slot of the entry that `find` found, for `findAgain`. */
  slot = 0
  readonly #words: Int32Array
  readonly #index: Int32Array
  readonly #control: Int32Array
  readonly #locks: PageLocks
  readonly #hash = new KeyHash()
  readonly #seed: readonly [number, number]
  readonly #reading: number
  readonly #onFileDropped: (file: number) => void
  readonly #bucketMask: number
  /** Places in the ring. */
  readonly #places: number
  /** The record that `find` found. */
  #place = 0

  /** `onFileDropped` is called when no entry references a file any more. */
  constructor(
    memory: CacheMemory,
    worker: number,
    onFileDropped: (file: number) => void = () => {},
  ) {
    this.#onFileDropped = onFileDropped
    const { records, index, control, seed } = memory
    this.bytes = Buffer.from(records)
    this.#words = new Int32Array(records)
    this.#index = new Int32Array(index)
    this.#control = new Int32Array(control)
    this.#locks = new PageLocks(this.#control, worker + 1)
    this.#seed = seed
    this.#reading = READING + READING_WORDS * worker
    this.#bucketMask = this.#index.length / BUCKET_WORDS - 1
    this.#places = records.byteLength / PLACE_BYTES
  }

  get entries(): number {
    return this.#control[ENTRIES] ?? 0
  }

  get bytesUsed(): number {
    const used = this.#at(HEAD) - this.#at(TAIL)
    return PLACE_BYTES * (used < 0 ? used + this.#places - 1 : used)
  }

  /**
   * Finds the entry of a key, and returns its number, or 0 if there is none. Until `release`, which must follow in the same turn of
   * the event loop, the entry does not change.
   */
  find(key: string): number {
    const { a, b } = this.#computeHash(key)
    const from = this.#bucket(a)
    for (let at = from; at < from + BUCKET_WORDS; at += 2) {
      if (this.#index[at] !== a) continue
      const place = Atomics.load(this.#index, at + 1)
      if (place === 0) continue
      Atomics.store(this.#control, this.#reading, place)
      if (Atomics.load(this.#index, at + 1) === place && this.#hasKey(place, b, key)) {
        this.slot = at
        return this.#found(place)
      }
    }
    this.release()
    return 0
  }

  /** Like `find`, for an entry previously found in this slot. Skips the key comparison. False: the entry was evicted. */
  findAgain(slot: number, number: number): boolean {
    const place = Atomics.load(this.#index, slot + 1)
    if (place === 0) return false
    Atomics.store(this.#control, this.#reading, place)
    const isThere = Atomics.load(this.#index, slot + 1) === place
    if (isThere && this.#words[place * PLACE_WORDS + NUMBER] === number) {
      this.#found(place)
      return true
    }
    this.release()
    return false
  }

  #found(place: number): number {
    this.#place = place
    const words = place * PLACE_WORDS
    // Other workers read the same cache line, so write it only once.
    if (this.#words[words + IS_READ] === 0) this.#words[words + IS_READ] = 1
    return this.#words[words + NUMBER] ?? 0
  }

  /** The text of the entry that was found. */
  get text(): string {
    const from = this.#partsFrom + this.#word(KEY_BYTES)
    return this.bytes.toString('latin1', from, from + this.#word(TEXT_BYTES))
  }

  /** Where the body of the entry that was found begins in `bytes`. */
  get bodyFrom(): number {
    return this.#partsFrom + this.#word(KEY_BYTES) + this.#word(TEXT_BYTES)
  }

  get bodyBytes(): number {
    return Math.max(0, this.#word(BODY_BYTES))
  }

  /** The number of the body's file. 0: the body is in memory. */
  get file(): number {
    return Math.max(0, -this.#word(BODY_BYTES))
  }

  /** Allows the entry that was found to change again. */
  release(): void {
    Atomics.store(this.#control, this.#reading, 0)
  }

  /** Stores an entry, replacing any previous one for the key. False: there is currently no space. */
  put(key: string, { text, body }: CacheEntry): boolean {
    const { a, b } = this.#computeHash(key)
    const pieces = typeof body === 'number' ? [] : body
    const bodyBytes = pieces.reduce((sum, piece) => sum + piece.length, 0)
    const bytes = 4 * HEAD_WORDS + key.length + text.length + bodyBytes
    const size = Math.ceil(bytes / PLACE_BYTES)
    // One record must not evict most of the others.
    if (size > this.#places / 8 || !this.#locks.acquire(LOCK)) return false
    const place = this.#makeRoom(size)
    if (place !== 0) {
      const words = place * PLACE_WORDS
      this.#words[words + SIZE] = size
      this.#words[words + NUMBER] = this.#nextNumber()
      this.#words[words + HASH_A] = a
      this.#words[words + HASH_B] = b
      this.#words[words + IS_READ] = 0
      this.#words[words + KEY_BYTES] = key.length
      this.#words[words + TEXT_BYTES] = text.length
      this.#words[words + BODY_BYTES] = typeof body === 'number' ? -body : bodyBytes
      let at = place * PLACE_BYTES + 4 * HEAD_WORDS
      at += this.bytes.write(key, at, 'latin1')
      at += this.bytes.write(text, at, 'latin1')
      for (const piece of pieces) at += piece.copy(this.bytes, at)
      this.#set(HEAD, place + size)
      this.#show(place, key, a)
    }
    this.#locks.release(LOCK)
    return place !== 0
  }

  /** Removes the entry of a key. */
  remove(key: string): void {
    if (!this.#locks.acquire(LOCK)) return
    const at = this.#slotOfKey(key)
    if (at >= 0) this.#clear(at)
    this.#locks.release(LOCK)
  }

  #computeHash(key: string): { readonly a: number; readonly b: number } {
    const [a, b] = this.#seed
    this.#hash.start(a, b)
    this.#hash.text(key)
    return this.#hash
  }

  #bucket(hash: number): number {
    return (hash & this.#bucketMask) * BUCKET_WORDS
  }

  #hasKey(place: number, hash: number, key: string): boolean {
    const words = place * PLACE_WORDS
    if (this.#words[words + HASH_B] !== hash) return false
    if (this.#words[words + KEY_BYTES] !== key.length) return false
    const from = place * PLACE_BYTES + 4 * HEAD_WORDS
    return this.bytes.toString('latin1', from, from + key.length) === key
  }

  get #partsFrom(): number {
    return this.#place * PLACE_BYTES + 4 * HEAD_WORDS
  }

  #word(word: number): number {
    return this.#words[this.#place * PLACE_WORDS + word] ?? 0
  }

  #at(word: number): number {
    return Atomics.load(this.#control, word)
  }

  #set(word: number, value: number): void {
    Atomics.store(this.#control, word, value)
  }

  /** Never 0. Repeats only after four billion entries. */
  #nextNumber(): number {
    const next = (this.#at(LAST_NUMBER) + 1) | 0 || 1
    this.#set(LAST_NUMBER, next)
    return next
  }

  /** Returns a place with space for a record, or 0 if a reader blocks it. */
  #makeRoom(size: number): number {
    let moved = 0
    for (;;) {
      const head = this.#at(HEAD)
      const tail = this.#at(TAIL)
      // HEAD never catches up with TAIL: when they are equal, the ring is empty.
      if (tail > head ? tail - head > size : head + size <= this.#places) {
        return this.#isRead(head, head + size) ? 0 : head
      }
      if (tail <= head && tail > 1) {
        this.#wrap(head, tail)
        continue
      }
      const oldest = this.#size(tail)
      const slot = this.#slotOfPlace(tail)
      const isMoved = slot >= 0 && tail > head && moved < MOVED_PLACES_MAX && this.#wasRead(tail)
      if (isMoved) {
        moved += oldest
        if (!this.#move(slot, tail, head)) return 0
      } else {
        if (slot >= 0) this.#clear(slot)
        this.#set(TAIL, this.#after(tail))
      }
    }
  }

  /** Wraps to the start of the ring. The remainder at the end stays empty. */
  #wrap(head: number, tail: number): void {
    if (head < this.#places) {
      const words = head * PLACE_WORDS
      this.#words[words + SIZE] = this.#places - head
      this.#words[words + HASH_A] = 0
    }
    // An empty ring restarts at the beginning.
    if (tail === this.#places) this.#set(TAIL, 1)
    this.#set(HEAD, 1)
  }

  /** Moves the oldest record to the front of the ring, because it was read. False: it is being read. */
  #move(slot: number, tail: number, head: number): boolean {
    const size = this.#size(tail)
    Atomics.store(this.#index, slot + 1, 0)
    if (this.#isRead(head, tail + 1)) {
      Atomics.store(this.#index, slot + 1, tail)
      return false
    }
    const from = tail * PLACE_BYTES
    const next = this.#after(tail)
    this.bytes.copyWithin(head * PLACE_BYTES, from, from + size * PLACE_BYTES)
    this.#words[head * PLACE_WORDS + IS_READ] = 0
    this.#set(TAIL, next)
    this.#set(HEAD, head + size)
    Atomics.store(this.#index, slot + 1, head)
    return true
  }

  #size(place: number): number {
    return this.#words[place * PLACE_WORDS + SIZE] ?? 0
  }

  #fileAt(place: number): number {
    return -(this.#words[place * PLACE_WORDS + BODY_BYTES] ?? 0)
  }

  #wasRead(place: number): boolean {
    return this.#words[place * PLACE_WORDS + IS_READ] === 1
  }

  /** The place after a record. */
  #after(place: number): number {
    const next = place + this.#size(place)
    return next === this.#places ? 1 : next
  }

  /** Whether a worker is reading a record that begins in this range. A read takes microseconds, unless its thread is descheduled. */
  #isRead(from: number, to: number): boolean {
    for (let at = READING; at < this.#control.length; at += READING_WORDS) {
      for (let tries = 0; ; tries++) {
        const place = Atomics.load(this.#control, at)
        if (place < from || place >= to) break
        if (tries === READER_TRIES_MAX) return true
      }
    }
    return false
  }

  /** Points the index to a new record. */
  #show(place: number, key: string, hash: number): void {
    const from = this.#bucket(hash)
    let slot = this.#slotOfKey(key)
    for (let at = from; slot < 0 && at < from + BUCKET_WORDS; at += 2) {
      if (this.#index[at + 1] === 0) slot = at
    }
    if (slot < 0) slot = this.#findOldest(from)
    if (this.#index[slot + 1] !== 0) this.#clear(slot, this.#fileAt(place))
    this.#index[slot] = hash
    this.#set(ENTRIES, this.entries + 1)
    Atomics.store(this.#index, slot + 1, place)
  }

  /** The slot to evict from a full bucket: the oldest unread record, or else the oldest record. */
  #findOldest(bucket: number): number {
    const tail = this.#at(TAIL)
    let oldest = bucket
    let leastAge = Infinity
    for (let at = bucket; at < bucket + BUCKET_WORDS; at += 2) {
      const place = this.#index[at + 1] ?? 0
      const behind = place < tail ? place + this.#places - tail : place - tail
      const distance = this.#wasRead(place) ? behind + this.#places : behind
      if (distance < leastAge) [oldest, leastAge] = [at, distance]
    }
    return oldest
  }

  /** `kept`: this file has a new entry. */
  #clear(slot: number, kept = 0): void {
    const file = this.#fileAt(this.#index[slot + 1] ?? 0)
    Atomics.store(this.#index, slot + 1, 0)
    if (file > 0 && file !== kept) this.#onFileDropped(file)
    this.#set(ENTRIES, this.entries - 1)
  }

  /** The slot of a key, or -1. */
  #slotOfKey(key: string): number {
    const { a, b } = this.#computeHash(key)
    const from = this.#bucket(a)
    for (let at = from; at < from + BUCKET_WORDS; at += 2) {
      const place = this.#index[at + 1] ?? 0
      if (place !== 0 && this.#index[at] === a && this.#hasKey(place, b, key)) return at
    }
    return -1
  }

  /** The slot that points to a place, or -1. */
  #slotOfPlace(place: number): number {
    const from = this.#bucket(this.#words[place * PLACE_WORDS + HASH_A] ?? 0)
    for (let at = from; at < from + BUCKET_WORDS; at += 2) {
      if (this.#index[at + 1] === place) return at
    }
    return -1
  }
}
