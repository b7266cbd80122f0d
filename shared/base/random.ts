/**
 * A seeded random generator (mulberry32). The same seed gives the same sequence on every machine, which keeps pure code
 * reproducible. Not for secrets.
 */
export class Random {
  #state: number

  constructor(seed: number) {
    this.#state = seed >>> 0
  }

  /** Returns an unsigned 32-bit integer. */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0
    let mixed = this.#state
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return (mixed ^ (mixed >>> 14)) >>> 0
  }

  /** Returns a number in 0 ≤ x < 1. */
  fraction(): number {
    return this.next() / 0x1_0000_0000
  }

  /** Returns an integer in 0 ≤ x < `bound`. `bound` must be 1 to 2^32. */
  below(bound: number): number {
    return Math.floor(this.fraction() * bound)
  }
}
