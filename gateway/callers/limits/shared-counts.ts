import { type SharedCount, CountSum, SHARED_ALGORITHMS } from '#shared/protocols/count-sum.ts'
import type { CounterRule } from './rules.ts'

/** What a worker has counted for limits that all gateways share, until the next report. */
export class SharedCounts {
  readonly #sum = new CountSum()
  readonly #onDue: () => void
  /**
   * Hash prefix of the keys. A node sends one that is the same for all gateways. Before that, it is this gateway's own.
   */
  #seed: readonly [number, number]
  #isInUse = false

  /** `onDue` is called when `drain` has something to return. */
  constructor(seed: readonly [number, number], onDue = (): void => {}) {
    this.#onDue = onDue
    this.#seed = seed
  }

  get seed(): readonly [number, number] {
    return this.#seed
  }

  /** Sets the hash prefix. Returns whether it changed: all keys change with it. */
  setSeed([a, b]: readonly [number, number]): boolean {
    if (a === this.#seed[0] && b === this.#seed[1]) return false
    this.#seed = [a, b]
    return true
  }

  /** Adds a charge under a key. A cost of 0 only requests the counts of other gateways. */
  add(
    a: number,
    b: number,
    { rule, bucket }: { readonly rule: CounterRule; readonly bucket: string },
    cost: number,
  ): void {
    this.#isInUse = true
    this.#onDue()
    const algorithm = SHARED_ALGORITHMS.findIndex((each) => each === rule.algorithm)
    if (algorithm >= 0 && cost > 0) {
      this.#sum.add([a, b, algorithm, rule.limit, rule.windowMs, rule.burst, cost, bucket])
    }
  }

  /**
   * Returns the counts since the last call. Null before the first one. Empty: this worker only needs the counts of
   * others.
   */
  drain(): SharedCount[] | null {
    return this.#isInUse ? this.#sum.drain() : null
  }
}

/** Returns the rule of a count. */
export function decodeRule([, , algorithm, limit, windowMs, burst]: SharedCount): CounterRule {
  return { algorithm: SHARED_ALGORITHMS[algorithm] ?? 'fixed-window', limit, windowMs, burst }
}
