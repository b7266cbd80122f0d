import type { Identity } from 'raftway/callers'
import {
  hashGroup,
  KeyHash,
  networkText,
  PAGE_FULL,
  type Counters,
  type Rule,
} from 'raftway/counters'

/** Valid credentials that a worker remembers, with their client address. */
const GOOD_CREDENTIALS_MAX = 10_000

/** How many failed attempts an address is allowed, and the time in which they refill. */
export type AttemptOptions = { readonly limit: number; readonly windowMs: number }

/**
 * Limits attempts to guess credentials. Each client address has a token bucket of failures, in counters that all
 * workers share. Without tokens, an address is refused even with a valid credential, so guessing reveals nothing.
 * Exception: a credential that was valid from this address before. So other users behind the same address are not
 * locked out.
 */
export class Attempts {
  readonly #rule: Rule
  readonly #counters: Counters
  readonly #onFull: () => void
  readonly #steadyMs: () => number
  readonly #hash = new KeyHash()
  /** Hash prefix for addresses, and for credentials that were valid from an address. */
  readonly #begin: readonly [number, number]
  /**
   * Cache of valid credentials with their address, as 64-bit hashes. The hash decides the slot, and a newer entry
   * replaces an older one. Strings in a map would be a large part of the cost of a one-time client.
   */
  readonly #good = new Int32Array(2 * GOOD_CREDENTIALS_MAX)

  constructor(
    { limit, windowMs }: AttemptOptions,
    parts: {
      /** Counters used only for attempts, so that rate limits cannot fill them. */
      readonly counters: Counters
      readonly steadyMs: () => number
      /** Called when an attempt was counted in a shared counter, because no individual counter was free. */
      readonly onFull: () => void
    },
  ) {
    this.#rule = { algorithm: 'token-bucket', limit, windowMs, burst: limit }
    this.#counters = parts.counters
    this.#onFull = parts.onFull
    this.#steadyMs = parts.steadyMs
    const hash = new KeyHash()
    hash.start(...parts.counters.seed)
    // The same counters for all routes: failures on one route count everywhere.
    hash.text('attempts')
    hash.number(limit)
    hash.number(windowMs)
    this.#begin = [hash.a, hash.b]
  }

  /** Returns how many milliseconds an address is blocked, whatever it sends. 0: not blocked. */
  lockoutMs(address: string): number {
    const counters = this.#counters
    const nowMs = this.#steadyMs()
    this.#charge(address)
    // Nearly all addresses have no failures.
    if (!counters.mayCount(0)) {
      if (!counters.wasFull(0, nowMs)) return 0
      this.#wantGroup(address)
    }
    return counters.peek(nowMs) >= 0 ? counters.waitMs : 0
  }

  /** Counts a failed attempt. Returns how many milliseconds the address is blocked, or 0. */
  failed(address: string): number {
    const counters = this.#counters
    const nowMs = this.#steadyMs()
    this.#charge(address)
    let refusing = counters.decide(nowMs)
    if (refusing === PAGE_FULL) {
      this.#onFull()
      this.#wantGroup(address)
      refusing = counters.decide(nowMs)
    }
    return refusing < 0 ? 0 : counters.waitMs
  }

  /** Records a valid credential. Returns how many milliseconds the address is blocked regardless, or 0. */
  succeeded(identity: Identity, address: string): number {
    const { key } = identity
    // Clients usually return from the same address.
    if (key === '' || (identity.goodFrom === address && identity.goodFor === this)) return 0
    const place = this.#placeOf(key, address)
    const { a, b } = this.#hash
    if (this.#good[place] !== a || this.#good[place + 1] !== b) {
      const waitMs = this.lockoutMs(address)
      if (waitMs > 0) return waitMs
      this.#good[place] = a
      this.#good[place + 1] = b
    }
    identity.goodFrom = address
    identity.goodFor = this
    return 0
  }

  #placeOf(key: string, address: string): number {
    this.#hash.start(this.#begin[0], this.#begin[1])
    this.#hash.text(key)
    this.#hash.text(address)
    return 2 * ((this.#hash.a >>> 0) % GOOD_CREDENTIALS_MAX)
  }

  #charge(address: string): void {
    this.#hash.start(this.#begin[0], this.#begin[1])
    this.#hash.text(networkText(address))
    this.#hash.clientChosen()
    this.#counters.clear()
    this.#counters.charge(this.#rule, 1, this.#hash, true)
  }

  #wantGroup(address: string): void {
    hashGroup(this.#hash, this.#begin, address)
    this.#counters.rename(0, this.#hash)
  }
}
