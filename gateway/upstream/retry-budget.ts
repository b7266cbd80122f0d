import type { RetryBudgetOptions } from '#shared/routing/types.ts'

/** Retries that an upstream's budget can save up. */
const RETRY_TOKENS_MAX = 100_000

/**
 * Limits the retries of an upstream to a share of its requests, plus some per second for quiet upstreams. Without this
 * limit, retries would multiply the load on an upstream that already fails. Source: Finagle's RetryBudget.
 */
export class RetryBudget {
  readonly #options: RetryBudgetOptions
  #tokens: number
  #filledAtMs: number

  constructor(options: RetryBudgetOptions, nowMs: number) {
    this.#options = options
    this.#tokens = options.perSecond
    this.#filledAtMs = nowMs
  }

  get options(): RetryBudgetOptions {
    return this.#options
  }

  /** Adds the share of one new request. */
  requestCame(): void {
    this.#tokens = Math.min(RETRY_TOKENS_MAX, this.#tokens + this.#options.percent / 100)
  }

  /** Takes one retry from the budget. Returns false if none is left. */
  spend(nowMs: number): boolean {
    const seconds = Math.max(0, nowMs - this.#filledAtMs) / 1_000
    // In quiet times the budget fills up to one second's worth, not more.
    const filled = Math.max(
      this.#tokens,
      Math.min(this.#options.perSecond, this.#tokens + seconds * this.#options.perSecond),
    )
    this.#filledAtMs = nowMs
    this.#tokens = filled
    if (filled < 1) return false
    this.#tokens = filled - 1
    return true
  }
}
