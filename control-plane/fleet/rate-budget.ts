import { BoundedMap } from '#shared/base/bounded-map.ts'

/** A budget that is unused may be spent this far ahead. */
const BURST_MS = 4_000
const ACCOUNTS_MAX = 100_000

/** The gateway that has sent a message. `token` is the name of its token, and null if the API is open. */
export type Sender = {
  readonly name: string
  readonly group: string
  readonly token: string | null
}

/** What a gateway, and all gateways of a token together, may spend per second. */
export type Rates = { readonly gateway: number; readonly token: number }

/** A token bucket for each gateway and each token. A message may overdraw it, so that none is too large to pass. Times are monotonic. */
export class RateBudget {
  readonly #rates: Rates
  /** When each account has paid for all that it has spent. */
  readonly #paidAtMs = new BoundedMap<string, number>(ACCOUNTS_MAX)

  constructor(rates: Rates) {
    this.#rates = rates
  }

  /** Milliseconds until the sender may spend again, or 0. */
  waitMs({ name, token }: Sender, nowMs: number): number {
    const paidAtMs = Math.max(
      this.#paidAtMs.get(`gateway ${name}`) ?? 0,
      this.#paidAtMs.get(`token ${token}`) ?? 0,
    )
    return Math.max(0, paidAtMs - nowMs - BURST_MS)
  }

  spend({ name, token }: Sender, amount: number, nowMs: number): void {
    this.#charge(`gateway ${name}`, amount / this.#rates.gateway, nowMs)
    if (token !== null) this.#charge(`token ${token}`, amount / this.#rates.token, nowMs)
  }

  #charge(account: string, seconds: number, nowMs: number): void {
    const paidAtMs = Math.max(this.#paidAtMs.get(account) ?? 0, nowMs)
    this.#paidAtMs.set(account, paidAtMs + 1_000 * seconds)
  }
}
