import type { Consumer } from '#gateway/callers/consumers/consumer.ts'
import type { Entitlements } from '#gateway/callers/consumers/grants.ts'
import type { Identity } from '#gateway/callers/consumers/identity.ts'
import type { QuotaOwner } from '#gateway/callers/quotas/usage-book.ts'
import {
  findCharged,
  findReserved,
  markLimited,
  type RequestContext,
} from '#gateway/request/context.ts'
import { fitsModel, fitsUnit, isFor } from '#gateway/request/limits/limit-scope.ts'
import { countsAfterwards, countsCharges, isForModels } from '#shared/schemas/model-counts.ts'
import { sharedName } from '#shared/callers/quota-count.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'

/** A quota as it applies on a route. `host.usage` counts it. */
export class Quota {
  readonly spec: QuotaSpec
  /** It comes from the Consumer or its Plan, not from the route. */
  readonly isConsumers: boolean
  /** Its unit, such as tokens, is counted when the request has ended. */
  readonly countsAfterwards: boolean
  readonly #isForModels: boolean
  /** The name that its use is counted under. */
  readonly #name: string
  readonly #replacedBy: QuotaSpec | null

  /** `api` is null for a Consumer's quota. `replacedBy` replaces a route's quota for some requests only. */
  constructor(spec: QuotaSpec, api: string | null, replacedBy: QuotaSpec | null) {
    this.spec = spec
    this.isConsumers = api === null
    this.countsAfterwards = countsAfterwards(spec)
    this.#isForModels = isForModels(spec)
    // The cluster keeps one count, with one period, for each name. Another API may use the same name differently.
    this.#name = api === null ? spec.name : `${spec.name}@${api}`
    this.#replacedBy = replacedBy
  }

  /** Whether it is for the route and the method of a request. */
  selects(context: RequestContext): boolean {
    const replacedBy = this.#replacedBy
    return isFor(this.spec, context) && (replacedBy === null || !isFor(replacedBy, context))
  }

  /** Whether a request of this Consumer counts against it here. */
  counts(context: RequestContext, consumer: string): boolean {
    const { calledBy } = context
    const { spec } = this
    if (!fitsUnit(spec.count, context) || (this.#isForModels && !fitsModel(spec, context)))
      return false
    // An internal API continues a request that was already charged to the Consumer's quotas. Other units than requests are the
    // exceptions, because only some routes count them.
    const isCounted =
      calledBy?.identity?.consumer?.name === consumer &&
      fitsUnit(spec.count, calledBy) &&
      (!this.#isForModels || this.countsAfterwards || calledBy.access.model !== null)
    return !(isCounted && this.isConsumers) && this.selects(context)
  }

  /** Returns what plugins have charged so far, in parts of its unit (`toParts`), or `requestCost` if it counts requests. */
  cost(context: RequestContext, requestCost: number): number {
    const { spec } = this
    return countsCharges(spec) ? (findCharged(context, spec.count) ?? 0) : requestCost
  }

  /** Returns what plugins have reserved, in parts of its unit. */
  reserved(context: RequestContext): number {
    return findReserved(context, this.spec.count)
  }

  /** Notifies plugins that it will count the request when it ends: see `isLimitedBy`. */
  announce(context: RequestContext): void {
    markLimited(context, this.spec)
  }

  /** Returns the owner that it is charged to, given the credential. */
  owner(consumer: Consumer, { credential }: Identity): QuotaOwner {
    const { spec } = this
    // Key names are unique within a Consumer.
    const name =
      spec.by === 'key'
        ? `${this.#name}/${credential ?? ''}`
        : sharedName(this.#name, spec, consumer)
    return { consumer: consumer.name, name }
  }
}

/**
 * Returns a function that merges a caller's quotas with those of a route, and caches the result.
 *
 * @example
 * const findQuotas = compileQuotas(options.quotas, host.api)
 * // In a phase: findQuotas(entitlements).filter((quota) => quota.selects(context))
 */
export function compileQuotas(
  own: readonly QuotaSpec[],
  api: string,
): (entitlements: Entitlements) => readonly Quota[] {
  const merged = new WeakMap<Entitlements, readonly Quota[]>()
  return (entitlements) => {
    const known = merged.get(entitlements)
    if (known !== undefined) return known
    const given = new Map(entitlements.quotas.map((spec) => [spec.name, spec]))
    const all = entitlements.quotas.map((spec) => new Quota(spec, null, null))
    for (const spec of own) {
      const replacedBy = given.get(spec.name) ?? null
      if (replacedBy === null || replacedBy.only !== undefined)
        all.push(new Quota(spec, api, replacedBy))
    }
    merged.set(entitlements, all)
    return all
  }
}
