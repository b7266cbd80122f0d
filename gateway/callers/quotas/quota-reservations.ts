import type { Counters } from '../limits/counters.ts'
import { KeyHash } from '../limits/key-hash.ts'
import type { CounterRule } from '../limits/rules.ts'

/** The reservations of a worker that has crashed end after one to two of these windows. */
const WINDOW_MS = 3_600_000
/** How long the workers remember what one of them has used. By then, the cluster's total normally includes it. */
const USED_KEPT_MS = 10_000

type Key = Pick<KeyHash, 'a' | 'b'>

/**
 * What the workers of a gateway share about quotas that count a request when it ends: the amount that requests in progress have reserved,
 * and the highest total that a worker knows. Without that total, a finished request would count nowhere until the next report.
 * Amounts are in parts of the unit. All methods replace the charges in the counters.
 */
export class QuotaReservations {
  readonly #counters: Counters
  readonly #steadyMs: () => number
  readonly #hash = new KeyHash()

  constructor(counters: Counters, steadyMs: () => number) {
    this.#counters = counters
    this.#steadyMs = steadyMs
  }

  /** Reserves an amount, unless other requests have reserved all that is `left`. Returns a function that cancels it, or null. */
  reserve(key: Key, amount: number, left: number): (() => void) | null {
    const counters = this.#counters
    const rule: CounterRule = {
      algorithm: 'sliding-window',
      limit: left,
      windowMs: WINDOW_MS,
      burst: 0,
    }
    const nowMs = this.#steadyMs()
    counters.clear()
    counters.charge(rule, 0, key, true)
    counters.at(0).reserved = amount
    if (counters.decide(nowMs) >= 0) return null
    const counted = { ...counters.at(0) }
    return () => counters.cancel(counted, nowMs, this.#steadyMs())
  }

  /** Replaces the shared total of a quota, and returns the result. */
  updateTotal({ a, b }: Key, change: (total: number) => number): number {
    this.#hash.start(a, b)
    this.#hash.text('total')
    return this.#counters.update(this.#hash, change, {
      nowMs: this.#steadyMs(),
      keptMs: USED_KEPT_MS,
    })
  }
}
