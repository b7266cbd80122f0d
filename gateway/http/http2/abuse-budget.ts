/** How much useless work one HTTP/2 connection may cause in a burst, and then per second. See AbuseBudget. */
export const HTTP2_ABUSE_BUDGET_MAX = 1_000
export const HTTP2_ABUSE_BUDGET_PER_SECOND = 100

/** The kinds of abuse with which a peer can waste our time or memory (RFC 9113 10.5). */
export type Abuse =
  | 'resets'
  | 'pings'
  | 'settings'
  | 'empty-frames'
  | 'continuations'
  | 'tiny-windows'
  | 'large-heads'
  | 'unread-bytes'

/** Cost of a frame that requires no reply. Browsers send several PRIORITY frames for each request. */
export const SMALL_COST = 0.1

/**
 * Limits the useless work that one connection may cause, such as resets, pings and settings (RFC 9113 10.5). The
 * budget refills with time and with every response that the client reads to its end. So a busy client may cancel now
 * and then, and a client that does nothing else is soon cut off.
 */
export class AbuseBudget {
  /** At most HTTP2_ABUSE_BUDGET_MAX. Below 0 once it is used up. */
  #left = HTTP2_ABUSE_BUDGET_MAX
  #asOfMs: number

  constructor(nowMs: number) {
    this.#asOfMs = nowMs
  }

  /** Deducts `cost` from the budget. Returns false if it is used up: close the connection. */
  spend(cost: number, nowMs: number): boolean {
    this.#earn(((nowMs - this.#asOfMs) / 1_000) * HTTP2_ABUSE_BUDGET_PER_SECOND)
    this.#asOfMs = nowMs
    this.#left -= cost
    return this.#left >= 0
  }

  /** Refills the budget after useful work. */
  refill(cost: number): void {
    this.#earn(cost)
  }

  #earn(amount: number): void {
    this.#left = Math.min(HTTP2_ABUSE_BUDGET_MAX, this.#left + amount)
  }
}
