import { PAGE_FULL, type Counters } from '#gateway/callers/limits/counters.ts'
import type { CounterRule } from '#gateway/callers/limits/rules.ts'
import { hashGroup } from '#gateway/request/limits/client-groups.ts'
import { networkText } from '#gateway/request/limits/compiled-limit.ts'
import { KeyHash } from '#gateway/callers/limits/key-hash.ts'

/**
 * Limits events of your choice, such as failed logins, with a token bucket for each client address. All workers share the buckets, and
 * the addresses of an IPv6 network count as one. If the counters are full, addresses are counted in groups.
 *
 * @example
 * const misses = new AddressThrottle({ name: 'misses', limit: 20, windowMs: 60_000 }, host)
 * // In the phase `request`: refuse if misses.waitMs(context.exchange.clientAddress) > 0
 * // In the phase `done`, after a 404: misses.count(context.exchange.clientAddress)
 */
export class AddressThrottle {
  readonly #rule: CounterRule
  readonly #counters: Counters
  readonly #onFull: (() => void) | undefined
  readonly #steadyMs: () => number
  readonly #hash = new KeyHash()
  /** Hash prefix for addresses. */
  readonly #begin: readonly [number, number]

  /** Throttles with the same name, limit and window share their buckets. */
  constructor(
    {
      name,
      limit,
      windowMs,
    }: { readonly name: string; readonly limit: number; readonly windowMs: number },
    parts: {
      readonly counters: Counters
      readonly steadyMs: () => number
      /** Called when an event was counted in a shared counter, because no individual counter was free. */
      readonly onFull?: () => void
    },
  ) {
    this.#rule = { algorithm: 'token-bucket', limit, windowMs, burst: limit }
    this.#counters = parts.counters
    this.#onFull = parts.onFull
    this.#steadyMs = parts.steadyMs
    const hash = new KeyHash()
    hash.start(...parts.counters.seed)
    hash.text(name)
    hash.number(limit)
    hash.number(windowMs)
    this.#begin = [hash.a, hash.b]
  }

  /** Returns how many milliseconds an address is blocked. 0: not blocked. */
  waitMs(address: string): number {
    const counters = this.#counters
    const nowMs = this.#steadyMs()
    this.#charge(address)
    // Nearly all addresses have no events.
    if (!counters.mayCount(0)) {
      if (!counters.wasFull(0, nowMs)) return 0
      this.#useGroup(address)
    }
    return counters.peek(nowMs) >= 0 ? counters.waitMs : 0
  }

  /** Counts an event. Returns how many milliseconds the address is blocked, or 0. */
  count(address: string): number {
    const counters = this.#counters
    const nowMs = this.#steadyMs()
    this.#charge(address)
    let refusing = counters.decide(nowMs)
    if (refusing === PAGE_FULL) {
      this.#onFull?.()
      this.#useGroup(address)
      refusing = counters.decide(nowMs)
    }
    return refusing < 0 ? 0 : counters.waitMs
  }

  #charge(address: string): void {
    this.#hash.start(this.#begin[0], this.#begin[1])
    this.#hash.text(networkText(address))
    this.#hash.clientChosen()
    this.#counters.clear()
    this.#counters.charge(this.#rule, 1, this.#hash, true)
  }

  #useGroup(address: string): void {
    hashGroup(this.#hash, this.#begin, address)
    this.#counters.rename(0, this.#hash)
  }
}
