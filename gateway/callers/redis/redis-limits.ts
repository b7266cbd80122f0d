import type { LimitStore, StoreDecision, StoreCharge } from '../limits/limit-store.ts'
import { RedisLink, type LinkDependencies } from './redis-link.ts'
import type { RedisSettings } from './redis-settings.ts'
import { DECIDE, RENEW } from './scripts.ts'

/** How long a worker waits for its first Redis connection before it serves. */
const STORE_OPEN_MS_MAX = 1_000
/** How long Redis counts a request as in flight unless its gateway renews the lease. Gateways renew three times per lease. */
const LEASE_MS = 15_000
const LEASES_AT_ONCE_MAX = 1_000

type RedisLimitsDependencies = {
  readonly link: Pick<RedisLink, 'run' | 'remove' | 'close'>
  /** Unique prefix of this worker's leases. */
  readonly owner: string
  /** Milliseconds since 1970. Null: use the Redis clock. */
  readonly epochMs: (() => number) | null
  readonly leaseMs?: number
}

/** Opens limits that Redis counts by its own clock, over a separate connection. Waits briefly for the connection. */
export async function openRedisLimits(
  settings: RedisSettings,
  { owner, ...parts }: Pick<RedisLimitsDependencies, 'owner'> & LinkDependencies,
): Promise<RedisLimits> {
  const link = new RedisLink(settings, parts)
  await link.opened(STORE_OPEN_MS_MAX)
  return new RedisLimits({ link, owner, epochMs: null })
}

/**
 * Limits that Redis counts for all its gateways. A request in flight holds a lease in Redis, which is renewed until the request ends.
 * The leases of a dead gateway therefore expire automatically.
 */
export class RedisLimits implements LimitStore {
  readonly #parts: RedisLimitsDependencies
  readonly #leaseMs: number
  /** Lease ids and the keys of their counters. */
  readonly #leases = new Map<string, string>()
  readonly #renewing: NodeJS.Timeout
  #nextLease = 0

  constructor(parts: RedisLimitsDependencies) {
    this.#parts = parts
    this.#leaseMs = parts.leaseMs ?? LEASE_MS
    this.#renewing = setInterval(() => void this.#renew(), this.#leaseMs / 3)
    this.#renewing.unref()
  }

  async decide(charges: readonly StoreCharge[]): Promise<StoreDecision | null> {
    const keys: string[] = []
    const args = this.#beginning()
    const leases = new Map<string, string>()
    for (const { key, rule, cost, isSpent } of charges) {
      const { algorithm, limit, windowMs, burst } = rule
      let lease = isSpent ? 'spent' : ''
      if (algorithm === 'concurrency') {
        lease = `${this.#parts.owner}${this.#nextLease++}`
        leases.set(lease, key)
      }
      keys.push(key)
      args.push(algorithm, `${limit}`, `${windowMs}`, `${burst}`, `${cost}`, lease)
    }
    const decision = readDecision(await this.#parts.link.run(DECIDE, keys, args), charges.length)
    // If Redis counted but did not respond, the lease expires automatically.
    if (leases.size === 0 || decision === null || decision.refusing >= 0) return decision
    for (const [lease, key] of leases) this.#leases.set(lease, key)
    return { ...decision, release: () => this.#release(leases) }
  }

  close(): void {
    clearInterval(this.#renewing)
    this.#parts.link.close()
  }

  #beginning(): string[] {
    const { epochMs } = this.#parts
    return [epochMs === null ? '' : `${epochMs()}`, `${this.#leaseMs}`]
  }

  #release(leases: ReadonlyMap<string, string>): void {
    for (const [lease, key] of leases) {
      this.#leases.delete(lease)
      this.#parts.link.remove(key, lease)
    }
  }

  /** Renews the leases. This also restores them after Redis has lost its data. */
  async #renew(): Promise<void> {
    const all = [...this.#leases]
    for (let from = 0; from < all.length; from += LEASES_AT_ONCE_MAX) {
      // Skip leases that ended meanwhile.
      const some = all.slice(from, from + LEASES_AT_ONCE_MAX).filter(([id]) => this.#leases.has(id))
      const keys = some.map(([, key]) => key)
      const ids = some.map(([id]) => id)
      await this.#parts.link.run(RENEW, keys, [...this.#beginning(), ...ids])
    }
  }
}

/** Parses the response of the script. Null unless it is a decision about `limits` limits. */
function readDecision(answer: unknown, limits: number): StoreDecision | null {
  if (!Array.isArray(answer) || answer.length !== 2 + 2 * limits) return null
  const numbers = answer.map(Number)
  const [refusing = 0, waitMs = 0] = numbers
  return {
    refusing: refusing - 1,
    waitMs: waitMs < 0 ? Infinity : waitMs,
    states: Array.from({ length: limits }, (_, at) => ({
      remaining: numbers[2 * at + 2] ?? 0,
      resetMs: numbers[2 * at + 3] ?? 0,
    })),
    release: null,
  }
}
