import { KeyHash } from '../../../shared/callers/key-hash.ts'
import type { CacheMemory } from './cache-memory.ts'

/**
 * When each URL was last modified through the gateway (RFC 9111 4.4). Responses requested before then are invalid, in all variants.
 * URLs share timestamps, so a response may be invalidated too early.
 */
export class OutdatedUrls {
  readonly #moments: Float64Array
  readonly #seed: readonly [number, number]
  readonly #hash = new KeyHash()

  constructor({ outdated, seed }: CacheMemory) {
    this.#moments = new Float64Array(outdated)
    this.#seed = seed
  }

  /** The index of a URL's timestamp, for `sinceMs`. */
  placeOf(url: string): number {
    this.#hash.start(...this.#seed)
    this.#hash.text(url)
    return (this.#hash.a >>> 0) % this.#moments.length
  }

  /** On the cache's clock. 0: never. */
  sinceMs(place: number): number {
    return this.#moments[place] ?? 0
  }

  mark(url: string, nowMs: number): void {
    this.#moments[this.placeOf(url)] = nowMs
  }
}
