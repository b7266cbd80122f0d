import type { StoreCharge } from '#gateway/callers/limits/limit-store.ts'
import { PAGE_FULL } from '#gateway/callers/limits/counters.ts'
import { StoreKey } from '#gateway/callers/limits/store-key.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import { countByGroups } from '#gateway/request/limits/client-groups.ts'
import type { CompiledLimit } from '#gateway/request/limits/compiled-limit.ts'
import { limitNamespace } from '#gateway/request/limits/limit-namespace.ts'
import { MergedLimits } from '#gateway/request/limits/merged-limits.ts'
import type { PluginServices, PluginSite } from '#gateway/request/phases/plugin.ts'
import { KeyHash } from '#gateway/callers/limits/key-hash.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'

/** A rate limit, and what a caller has left of it. */
export type LimitUsage = {
  readonly limit: Pick<CompiledLimit, 'name' | 'rule' | 'count' | 'ofModels'>
  /** Null: unknown. */
  readonly state: { readonly remaining: number; readonly resetMs: number } | null
}

/** Returns a function that reads the limits that `rateLimit` with the same options applies to a request. It counts nothing. */
export function rateLimitReader(
  options: { readonly limits?: readonly RateLimitSpec[] | undefined; readonly bucket: string },
  host: PluginServices & Pick<PluginSite, 'team'>,
): (context: RequestContext) => Promise<readonly LimitUsage[]> {
  const { counters, steadyMs, limitStore: store } = host
  const limits = new MergedLimits(options.limits ?? [], limitNamespace(options.bucket, host))
  const hash = new KeyHash()
  const storeKey = new StoreKey()

  return async (context) => {
    const found: { readonly limit: CompiledLimit; state: LimitUsage['state'] }[] = []
    const here: typeof found = []
    const stored: typeof found = []
    const charges: StoreCharge[] = []
    counters.clear()
    for (const limit of limits.of(context.access.entitlements)) {
      const isStored = store !== null && limit.scope === 'cluster'
      if (!limit.concerns(context) || !limit.hashKey(context, isStored ? storeKey : hash)) continue
      const each = { limit, state: null }
      found.push(each)
      if (!isStored) {
        here.push(each)
        counters.charge(limit.rule, 1, hash, true)
      } else if (limit.rule.algorithm !== 'concurrency') {
        // A charge of 0 changes no counter. But a concurrency limit counts every request, whatever its cost.
        stored.push(each)
        charges.push({ key: storeKey.of(limit), rule: limit.rule, cost: 0 })
      }
    }
    if (here.length > 0 && counters.peek(steadyMs()) === PAGE_FULL) {
      const limitsHere = here.map(({ limit }) => limit)
      countByGroups(counters, limitsHere, context)
      counters.peek(steadyMs())
    }
    for (const [at, each] of here.entries()) {
      const { remaining, resetMs, place } = counters.at(at)
      if (place >= 0) each.state = { remaining, resetMs }
    }
    const decision = store === null || charges.length === 0 ? null : await store.decide(charges)
    for (const [at, each] of stored.entries()) each.state = decision?.states[at] ?? null
    return found
  }
}
