import { BoundedMap } from '#shared/base/bounded-map.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { LimitStore, StoreDecision, StoreCharge } from '#gateway/callers/limits/limit-store.ts'
import { SPLIT, type RedisLink } from './redis-link.ts'
import { DECIDE, RENEW } from './scripts.ts'

/** How long Redis counts a request as in flight unless its gateway renews the lease. Gateways renew three times per lease. */
const LEASE_MS = 15_000
const RENEWALS_AT_ONCE_MAX = 100
/** After a failover, released leases are removed again from this many recently used counters. In others, they expire. */
const RELEASED_KEYS_MAX = 2_000

type RedisLimitsDependencies = {
  readonly link: RedisLink
  /** Unique prefix of this worker's leases. */
  readonly owner: string
  /** Milliseconds since 1970. Null: use the Redis clock. */
  readonly epochMs: (() => number) | null
  readonly leaseMs?: number
}

/** A charge with its position in the request. `lease` is a lease id, 'spent', 'reserved' or ''. */
type Item = { readonly charge: StoreCharge; readonly at: number; readonly lease: string }

/** The charges that one script has counted. `atMs` is the time by the Redis clock. */
type Counted = { readonly group: readonly Item[]; readonly atMs: number }

/** The result of one script. `atMs` is the time by the Redis clock. */
type Outcome = Omit<StoreDecision, 'release'> & { readonly atMs: number }

/**
 * Limits that Redis counts for all its gateways. A request in flight holds a lease in Redis, which is renewed until the request ends.
 * The leases of a dead gateway therefore expire automatically.
 */
export class RedisLimits implements LimitStore {
  readonly name = 'Redis'
  readonly #parts: RedisLimitsDependencies
  readonly #leaseMs: number
  /** Leases by the key of their counter. A lease is `asked` until Redis has granted it. */
  readonly #leases = new Map<string, Map<string, 'asked' | 'held'>>()
  /** Keys of counters in which a lease has ended. */
  readonly #released = new BoundedMap<string, true>(RELEASED_KEYS_MAX)
  readonly #renewing: NodeJS.Timeout
  #nextLease = 0

  constructor(parts: RedisLimitsDependencies) {
    this.#parts = parts
    this.#leaseMs = parts.leaseMs ?? LEASE_MS
    // `#renew` never rejects.
    this.#renewing = setInterval(() => void this.#renew([]), this.#leaseMs / 3)
    this.#renewing.unref()
    parts.link.onResume = () => void this.#renew(this.#released.keys())
  }

  async decide(charges: readonly StoreCharge[]): Promise<StoreDecision | null> {
    const items = charges.map((charge, at) => ({ charge, at, lease: this.#leaseFor(charge) }))
    const decision = await this.#decideBySlot(items)
    const held: Item[] = []
    for (const item of items) {
      if (item.charge.rule.algorithm !== 'concurrency') continue
      if (decision.refusing < 0 && decision.states[item.at] !== null) {
        this.#leases.get(item.charge.key)?.set(item.lease, 'held')
        held.push(item)
      } else this.#forget(item)
    }
    if (decision.states.every((state) => state === null)) return null
    if (held.length === 0) return decision
    const release = (): void => {
      this.#release(held)
      decision.release?.()
    }
    return { ...decision, release }
  }

  close(): void {
    clearInterval(this.#renewing)
    this.#parts.link.close()
  }

  /**
   * Runs one script for each slot, one after the other. After a refusal, later slots are only checked, and earlier ones are reverted.
   * The smallest limit goes first, so that a caller who exceeds their own limit does not use up a shared one, even briefly.
   */
  async #decideBySlot(items: readonly Item[]): Promise<StoreDecision> {
    const { link } = this.#parts
    const deadline = link.deadline()
    const sorted = items.toSorted((a, b) => a.charge.rule.limit - b.charge.rule.limit)
    const groups = [...Map.groupBy(sorted, ({ charge }) => link.slotOf(charge.key)).values()]
    const states: StoreDecision['states'][number][] = items.map(() => null)
    const counted: Counted[] = []
    /** The first limit that is exceeded, and the first that fails closed. */
    let [exceeded, closed, waitMs] = [Infinity, Infinity, 0]
    const run = async (group: Item[], action: string): Promise<Outcome | null | typeof SPLIT> => {
      const response = await Promise.race([this.#run(group, action), deadline.late])
      const outcome = response === SPLIT ? SPLIT : readOutcome(response, group.length)
      if (outcome !== null && outcome !== SPLIT)
        group.forEach(({ at }, index) => (states[at] = outcome.states[index] ?? null))
      return outcome
    }
    for (let group = groups.shift(); group !== undefined; group = groups.shift()) {
      group.sort((a, b) => a.at - b.at)
      const action = Math.min(exceeded, closed) === Infinity ? 'count' : 'check'
      const outcome = deadline.isLate ? null : await run(group, action)
      if (outcome === SPLIT && group.length > 1) groups.unshift(...group.map((item) => [item]))
      else if (outcome === null || outcome === SPLIT)
        closed = Math.min(closed, group.find(({ charge }) => charge.isClosed)?.at ?? Infinity)
      else if (outcome.refusing >= 0) {
        exceeded = Math.min(exceeded, group[outcome.refusing]?.at ?? 0)
        waitMs = Math.max(waitMs, outcome.waitMs)
      } else if (action === 'count') counted.push({ group, atMs: outcome.atMs })
    }
    const refusing = exceeded === Infinity ? closed : exceeded
    if (refusing === Infinity)
      return { refusing: -1, waitMs, states, release: this.#canceller(counted) }
    // One key at a time, which also works while a slot is migrating.
    await Promise.all(
      counted.flatMap(({ group, atMs }) => group.map((item) => run([item], `${atMs}`))),
    )
    return { refusing, waitMs: Math.max(1, waitMs), states, release: null }
  }

  /** Returns a function that reverts the reservations among the charges. Null if there are none. */
  #canceller(counted: readonly Counted[]): (() => void) | null {
    const reserved = counted.flatMap(({ group, atMs }) =>
      group.flatMap((item) => (item.lease === 'reserved' ? { item, atMs } : [])),
    )
    if (reserved.length === 0) return null
    // `#run` never rejects.
    return () => reserved.forEach(({ item, atMs }) => void this.#run([item], `${atMs}`))
  }

  #run(items: readonly Item[], action: string): Promise<unknown> {
    const args = [...this.#beginning(), action]
    for (const { charge, lease } of items) {
      const { algorithm, limit, windowMs, burst } = charge.rule
      args.push(algorithm, `${limit}`, `${windowMs}`, `${burst}`, `${charge.cost}`, lease)
    }
    return this.#parts.link.run(
      DECIDE,
      items.map(({ charge }) => charge.key),
      args,
    )
  }

  #beginning(): string[] {
    const { epochMs } = this.#parts
    return [epochMs === null ? '' : `${epochMs()}`, `${this.#leaseMs}`]
  }

  #leaseFor({ key, rule, isSpent, isReserved }: StoreCharge): string {
    if (isReserved === true) return 'reserved'
    if (rule.algorithm !== 'concurrency') return isSpent ? 'spent' : ''
    const lease = `${this.#parts.owner}${this.#nextLease++}`
    getOrCreate(this.#leases, key, () => new Map()).set(lease, 'asked')
    return lease
  }

  #release(items: readonly Item[]): void {
    for (const item of items) {
      this.#forget(item)
      this.#parts.link.remove(item.charge.key, item.lease)
    }
  }

  #forget({ charge: { key }, lease }: Item): void {
    const leases = this.#leases.get(key)
    leases?.delete(lease)
    if (leases?.size === 0) this.#leases.delete(key)
    this.#released.set(key, true)
  }

  /** Renews the leases, and corrects `more` counters too. This also restores leases after Redis has lost its data. */
  async #renew(more: Iterable<string>): Promise<void> {
    const { link, owner } = this.#parts
    const keys = [...new Set([...this.#leases.keys(), ...more])]
    for (let from = 0; from < keys.length; from += RENEWALS_AT_ONCE_MAX) {
      const calls = keys.slice(from, from + RENEWALS_AT_ONCE_MAX).map((key) => {
        const leases = [...(this.#leases.get(key) ?? [])].flat()
        return link.run(
          RENEW,
          [key],
          [...this.#beginning(), owner, `${this.#nextLease}`, ...leases],
        )
      })
      await Promise.all(calls)
    }
  }
}

/** Parses the response of the script. Null unless it is a decision about `limits` limits. */
function readOutcome(response: unknown, limits: number): Outcome | null {
  if (!Array.isArray(response) || response.length !== 3 + 2 * limits) return null
  const numbers = response.map(Number)
  const [refusing = 0, waitMs = 0, atMs = 0] = numbers
  return {
    refusing: refusing - 1,
    waitMs: waitMs < 0 ? Infinity : waitMs,
    atMs,
    states: Array.from({ length: limits }, (_, at) => ({
      remaining: numbers[2 * at + 3] ?? 0,
      resetMs: numbers[2 * at + 4] ?? 0,
    })),
  }
}
