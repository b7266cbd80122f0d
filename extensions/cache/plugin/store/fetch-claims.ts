import { KeyHash } from 'raftway/counters'
import type { CacheMemory } from './cache-memory.ts'

/** Words in which one key may be claimed. */
const WORDS_PER_KEY = 8

/** The low byte of a word contains the worker, from 1. The other bytes contain part of the key's hash. */
const WORKER_BITS = 8
const WORKER_MASK = 2 ** WORKER_BITS - 1

/**
 * Tracks which worker is fetching a response, so that the others wait for it instead of calling the target too. Uses shared words
 * without a lock.
 */
export class FetchClaims {
  readonly #words: Int32Array
  readonly #seed: readonly [number, number]
  readonly #worker: number
  readonly #hash = new KeyHash()

  constructor({ claims, seed }: CacheMemory, worker: number) {
    this.#words = new Int32Array(claims)
    this.#seed = seed
    this.#worker = worker
  }

  /** Claims a key, and returns its current owner, which may be another worker. -1: no word is free. */
  claim(key: string): number {
    const { from, tag } = this.#findSlot(key)
    const own = tag | (this.#worker + 1)
    for (let tries = 0; tries < WORDS_PER_KEY; tries++) {
      const other = this.#find(from, tag)
      if (other >= 0) return this.#workerAt(other)
      const free = this.#free(from)
      if (free < 0) return -1
      if (Atomics.compareExchange(this.#words, free, 0, own) !== 0) continue
      // Two workers may have claimed different words concurrently. The first word wins.
      const first = this.#find(from, tag)
      if (first === free) return this.#worker
      Atomics.store(this.#words, free, 0)
    }
    return -1
  }

  /** Releases a key that this worker has claimed. */
  release(key: string): void {
    const { from, tag } = this.#findSlot(key)
    for (let at = from; at < from + WORDS_PER_KEY; at++) {
      Atomics.compareExchange(this.#words, at, tag | (this.#worker + 1), 0)
    }
  }

  #findSlot(key: string): { readonly from: number; readonly tag: number } {
    this.#hash.start(...this.#seed)
    this.#hash.text(key)
    const groups = this.#words.length / WORDS_PER_KEY
    const from = ((this.#hash.a >>> 0) % groups) * WORDS_PER_KEY
    return { from, tag: this.#hash.b << WORKER_BITS }
  }

  #find(from: number, tag: number): number {
    for (let at = from; at < from + WORDS_PER_KEY; at++) {
      const word = Atomics.load(this.#words, at)
      if (word !== 0 && (word & ~WORKER_MASK) === tag) return at
    }
    return -1
  }

  #free(from: number): number {
    for (let at = from; at < from + WORDS_PER_KEY; at++) {
      if (Atomics.load(this.#words, at) === 0) return at
    }
    return -1
  }

  #workerAt(at: number): number {
    return (Atomics.load(this.#words, at) & WORKER_MASK) - 1
  }
}

/** Releases all claims of a dead worker. */
export function releaseClaims({ claims }: CacheMemory, worker: number): void {
  const words = new Int32Array(claims)
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? 0
    if ((word & WORKER_MASK) === worker + 1) Atomics.compareExchange(words, at, word, 0)
  }
}
