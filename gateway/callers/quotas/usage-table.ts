import type { KeyHash } from '../limits/key-hash.ts'

/** Quotas that a worker tracks, at 80 bytes each. The least recently used ones are evicted. @limit Consumers and rate limits */
export const QUOTA_ENTRIES_MAX = 262_144
/**
 * The numbers of one entry: 64 bytes, one cache line of the processor. The first two numbers hold four integers.
 *
 *     key a, key b │ next with the same head, index among the watched │ used at │ start │ every │ known │ pending │
 *     handed
 */
const WIDTH = 8
const KEY_A = 0
const KEY_B = 1
const NEXT = 2
/** For the usage book. 0 means none. */
const WATCHED = 3
/** When the entry was last looked up. */
export const USED_AT = 2
/** Start of its period. -1 while that is unknown. */
export const START = 3
/** Length of its period. Negative for calendar periods. */
export const EVERY = 4
/** The last total of the cluster. */
export const KNOWN = 5
/** Used here, not reported yet. */
export const PENDING = 6
/** Reported but not in the total yet, plus what is reserved. */
export const HANDED = 7

const ENTRIES_MIN = 1_024
/**
 * Enough heads that most lookups of unknown keys end at an empty one. With very many clients, entries are in no cache.
 */
const HEADS_PER_ENTRY = 4
/** Entries to consider when one must be replaced. */
const EVICTION_CANDIDATES = 8

/**
 * Numbers by a 64-bit key, outside the JavaScript heap. As objects, the entries of one-time clients would live just
 * long enough to cost the garbage collector most. Beyond QUOTA_ENTRIES_MAX, entries that were not used recently are
 * replaced. An entry with use that the cluster has not confirmed always stays.
 */
export class UsageTable {
  #numbers = new Float64Array(ENTRIES_MIN * WIDTH)
  #words = new Int32Array(this.#numbers.buffer)
  /** Last bits of a key → index of the first entry + 1. */
  #heads = new Int32Array(HEADS_PER_ENTRY * ENTRIES_MIN)
  #count = 0
  #hand = 0

  get(at: number, number: number): number {
    return this.#numbers[at * WIDTH + number] ?? 0
  }

  set(at: number, number: number, value: number): void {
    this.#numbers[at * WIDTH + number] = value
  }

  add(at: number, number: number, value: number): void {
    this.#numbers[at * WIDTH + number] = this.get(at, number) + value
  }

  keyOf(at: number): Pick<KeyHash, 'a' | 'b'> {
    return { a: this.#word(at, KEY_A), b: this.#word(at, KEY_B) }
  }

  watchedAt(at: number): number {
    return this.#word(at, WATCHED)
  }

  setWatchedAt(at: number, place: number): void {
    this.#words[at * 2 * WIDTH + WATCHED] = place
  }

  /** Returns the index of an entry, or -1. */
  find({ a, b }: Pick<KeyHash, 'a' | 'b'>): number {
    let at = (this.#heads[b & (this.#heads.length - 1)] ?? 0) - 1
    while (at >= 0 && (this.#word(at, KEY_A) !== a || this.#word(at, KEY_B) !== b)) {
      at = this.#word(at, NEXT) - 1
    }
    return at
  }

  /** Creates an entry for a key that has none. All its numbers are 0. */
  make({ a, b }: Pick<KeyHash, 'a' | 'b'>, nowMs: number): number {
    const at = this.#room(nowMs)
    // A loop is faster than `fill` for so few numbers.
    for (let i = 0; i < WIDTH; i++) this.#numbers[at * WIDTH + i] = 0
    const word = at * 2 * WIDTH
    this.#words[word + KEY_A] = a
    this.#words[word + KEY_B] = b
    this.#numbers[at * WIDTH + USED_AT] = nowMs
    this.#link(at)
    return at
  }

  /**
   * Detaches an entry from its key, so that the key can get a new one. The old entry stays until the cluster has
   * confirmed its use.
   */
  leave(at: number): void {
    this.#unlink(at)
    const word = at * 2 * WIDTH
    this.#words[word + KEY_A] = 0
    this.#words[word + KEY_B] = 0
    this.#link(at)
  }

  #word(at: number, word: number): number {
    return this.#words[at * 2 * WIDTH + word] ?? 0
  }

  #room(nowMs: number): number {
    const old = this.#count < QUOTA_ENTRIES_MAX ? -1 : this.#dispensable(nowMs)
    if (old >= 0) {
      this.#unlink(old)
      return old
    }
    if (this.#count * WIDTH === this.#numbers.length) this.#grow()
    this.#count += 1
    return this.#count - 1
  }

  /** Of the next few entries, returns the one unused for longest. -1: all are needed. */
  #dispensable(nowMs: number): number {
    let found = -1
    let foundMs = 0
    for (let probes = 0; probes < EVICTION_CANDIDATES; probes++) {
      this.#hand = this.#hand + 1 < this.#count ? this.#hand + 1 : 0
      // The time is in the future if the clock was set back.
      const unusedMs = Math.abs(nowMs - this.get(this.#hand, USED_AT))
      if (unusedMs <= foundMs) continue
      if (this.get(this.#hand, PENDING) + this.get(this.#hand, HANDED) > 0) continue
      found = this.#hand
      foundMs = unusedMs
    }
    return found
  }

  #grow(): void {
    const numbers = new Float64Array(2 * this.#numbers.length)
    numbers.set(this.#numbers)
    this.#numbers = numbers
    this.#words = new Int32Array(numbers.buffer)
    this.#heads = new Int32Array(2 * this.#heads.length)
    for (let at = 0; at < this.#count; at++) this.#link(at)
  }

  #link(at: number): void {
    const head = this.#word(at, KEY_B) & (this.#heads.length - 1)
    this.#words[at * 2 * WIDTH + NEXT] = this.#heads[head] ?? 0
    this.#heads[head] = at + 1
  }

  #unlink(at: number): void {
    const head = this.#word(at, KEY_B) & (this.#heads.length - 1)
    const next = this.#word(at, NEXT)
    let before = (this.#heads[head] ?? 0) - 1
    if (before === at) {
      this.#heads[head] = next
      return
    }
    while (this.#word(before, NEXT) - 1 !== at) before = this.#word(before, NEXT) - 1
    this.#words[before * 2 * WIDTH + NEXT] = next
  }
}
