import type { Identity } from 'raftway/plugin'
import { AddressThrottle, KeyHash, type Counters } from 'raftway/counters'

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
  readonly failures: AddressThrottle
  readonly #hash = new KeyHash()
  /** Hash prefix for credentials that were valid from an address. */
  readonly #begin: readonly [number, number]
  /**
   * Cache of valid credentials with their address, as 64-bit hashes. The hash decides the slot, and a newer entry
   * replaces an older one. Strings in a map would be a large part of the cost of a one-time client.
   */
  readonly #good = new Int32Array(2 * GOOD_CREDENTIALS_MAX)

  constructor(
    options: AttemptOptions,
    parts: {
      readonly counters: Counters
      readonly steadyMs: () => number
      readonly onFull: () => void
    },
  ) {
    // The same counters for all routes: failures on one route count everywhere.
    this.failures = new AddressThrottle({ ...options, name: 'attempts' }, parts)
    this.#begin = parts.counters.seed
  }

  /** Records a valid credential. Returns how many milliseconds the address is blocked regardless, or 0. */
  succeeded(identity: Identity, address: string): number {
    const { key } = identity
    // Clients usually return from the same address.
    if (key === '' || (identity.goodFrom === address && identity.goodFor === this)) return 0
    const place = this.#slotIndex(key, address)
    const { a, b } = this.#hash
    if (this.#good[place] !== a || this.#good[place + 1] !== b) {
      const waitMs = this.failures.waitMs(address)
      if (waitMs > 0) return waitMs
      this.#good[place] = a
      this.#good[place + 1] = b
    }
    identity.goodFrom = address
    identity.goodFor = this
    return 0
  }

  #slotIndex(key: string, address: string): number {
    this.#hash.start(this.#begin[0], this.#begin[1])
    this.#hash.text(key)
    this.#hash.text(address)
    return 2 * ((this.#hash.a >>> 0) % GOOD_CREDENTIALS_MAX)
  }
}
