import { KeyHash } from '../../../shared/callers/key-hash.ts'
import type { CacheMemory } from './cache-memory.ts'

/**
 * When something behind a URL was last changed through the gateway (RFC 9111 4.4). Stored responses that were asked for before do
 * not answer any more, in all their variants. URLs share moments, so that a response may count as outdated too early.
 */
export class OutdatedUrls {
  readonly #moments: Float64Array
  readonly #seed: readonly [number, number]
  readonly #hash = new KeyHash()

  constructor({ outdated, seed }: CacheMemory) {
    this.#moments = new Float64Array(outdated)
    this.#seed = seed
  }

  /** Where the moment of a URL stands, for `sinceMs`. */
  placeOf(url: string): number {
    this.#hash.start(...this.#seed)
    this.#hash.text(url)
    return (this.#hash.a >>> 0) % this.#moments.length
  }

  /** On the clock of the cache. 0: never. */
  sinceMs(place: number): number {
    return this.#moments[place] ?? 0
  }

  mark(url: string, nowMs: number): void {
    this.#moments[this.placeOf(url)] = nowMs
  }
}
