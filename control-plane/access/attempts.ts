/** Burst size of failed logins per client address, and the sustained rate per second. */
export const ATTEMPTS_BURST = 20
const ATTEMPTS_PER_SECOND = 1
/** Client addresses whose failed logins are tracked. The least recently active one is evicted first. */
const ATTEMPT_ADDRESSES_MAX = 10_000

export type AttemptBounds = {
  readonly burst: number
  readonly perSecond: number
  readonly addressesMax: number
}

const DEFAULT_BOUNDS: AttemptBounds = {
  burst: ATTEMPTS_BURST,
  perSecond: ATTEMPTS_PER_SECOND,
  addressesMax: ATTEMPT_ADDRESSES_MAX,
}

/**
 * Counts failed attempts per client address with a token bucket each, in bounded memory. A valid token always passes,
 * so nobody is locked out by failures of others at the same address. Tokens have 256 bits: the limit bounds work and
 * log noise, not the chance to guess one.
 */
export class Attempts {
  readonly #addressesMax: number
  readonly #intervalMs: number
  readonly #burstMs: number
  /** When each address's bucket is full again. Ordered by most recent failure, oldest first. */
  readonly #paidAtMs = new Map<string, number>()

  constructor({ burst, perSecond, addressesMax }: AttemptBounds = DEFAULT_BOUNDS) {
    this.#addressesMax = addressesMax
    this.#intervalMs = Math.ceil(1_000 / perSecond)
    this.#burstMs = burst * this.#intervalMs
  }

  get size(): number {
    return this.#paidAtMs.size
  }

  /** Milliseconds until this address may fail again; 0 if it may now. */
  waitMs(address: string, nowMs: number): number {
    const paidAtMs = this.#paidAtMs.get(address) ?? nowMs
    return Math.max(0, Math.ceil(paidAtMs + this.#intervalMs - nowMs - this.#burstMs))
  }

  /** Records a failed attempt. `nowMs` comes from a monotonic clock. */
  fail(address: string, nowMs: number): void {
    const paidAtMs = Math.max(this.#paidAtMs.get(address) ?? 0, nowMs) + this.#intervalMs
    this.#paidAtMs.delete(address)
    // An attempt that is rejected while the address is throttled does not extend the wait.
    this.#paidAtMs.set(address, Math.min(paidAtMs, nowMs + this.#burstMs))
    if (this.#paidAtMs.size <= this.#addressesMax) return
    const [quietest] = this.#paidAtMs.keys()
    if (quietest !== undefined) this.#paidAtMs.delete(quietest)
  }
}
