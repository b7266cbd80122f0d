import { REFUSED, type Breaker, type BreakerOutcome } from './breaker.ts'

/** One request that the breaker admitted. Reports the request's outcome to the breaker exactly once. */
export class BreakerPass {
  readonly #breaker: Breaker
  readonly #permit: number
  #outcome: BreakerOutcome = 'none'
  #isSettled = false

  private constructor(breaker: Breaker, permit: number) {
    this.#breaker = breaker
    this.#permit = permit
  }

  /** Returns null if the breaker refuses the request. */
  static of(breaker: Breaker, nowMs: number): BreakerPass | null {
    const permit = breaker.admit(nowMs)
    return permit === REFUSED ? null : new BreakerPass(breaker, permit)
  }

  /** Sets the outcome. A later call replaces it, until `settle`. */
  setOutcome(outcome: BreakerOutcome): void {
    this.#outcome = outcome
  }

  /** Reports the outcome. Call this as soon as it is known: a response may stream for hours. */
  settle(nowMs: number): void {
    if (this.#isSettled) return
    this.#isSettled = true
    this.#breaker.settle(this.#permit, this.#outcome, nowMs)
  }
}
