import { Counters, KeyHash, type CounterMemory } from 'raftway/counters'

/**
 * Nonces of signatures that are still valid, so that none is used twice at any worker of the gateway. Each one is a
 * counter in shared memory: a bucket of one token that refills when the signature expires.
 */
export class Nonces {
  readonly #memory: CounterMemory
  readonly #worker: number
  readonly #hash = new KeyHash()
  /** Null until the first nonce, because most gateways never see one. */
  #counters: Counters | null = null

  constructor(memory: CounterMemory, worker: number) {
    this.#memory = memory
    this.#worker = worker
  }

  /** Marks the nonce of a key as used for `forMs`. Returns `used` if it already was, and `full` if the table is full. */
  consume(
    keyId: string,
    nonce: string,
    { forMs, nowMs }: { readonly forMs: number; readonly nowMs: number },
  ): 'taken' | 'used' | 'full' {
    this.#counters ??= new Counters(this.#memory, this.#worker)
    const counters = this.#counters
    this.#hash.start(...counters.seed)
    this.#hash.text(keyId)
    this.#hash.text(nonce)
    counters.clear()
    const once = { algorithm: 'token-bucket', limit: 1, windowMs: forMs, burst: 1 } as const
    counters.charge(once, 1, this.#hash, false)
    if (counters.decide(nowMs) === -1) return 'taken'
    return counters.uncounted > 0 ? 'full' : 'used'
  }
}
