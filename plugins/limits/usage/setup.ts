import type { Counted } from 'raftway/callers'
import {
  countByGroups,
  ifEnforced,
  KeyHash,
  MergedLimits,
  PAGE_FULL,
  placeOf,
  StoreKey,
  type CompiledLimit,
  type PluginSet,
  type QuotaOwner,
  type QuotaSpec,
  type StoreCharge,
} from 'raftway/counters'
import {
  reply,
  type Check,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { holds, mergedQuotas, ownerOf } from '../merged-quotas.ts'
import type plugin from './plugin.ts'

/** How long a usage request waits for the cluster's counts. */
const USAGE_TOLD_MS_MAX = 1_000

/** State of a limit. Null if it is unknown. */
type Standing = { readonly remaining: number; readonly resetMs: number } | null

export const setup: Setup<typeof plugin> = (_options, host) => ({
  request: usage(host, host),
})

/**
 * Responds instead of the target: the client's limits and quotas on this route, and what is left of them. Counts
 * nothing.
 */
function usage({ api, bucket, plugins: set }: PluginSite, dependencies: PluginServices): Check {
  const standings = limitStandings(set, bucket, dependencies)
  const quotasOf = mergedQuotas(ifEnforced(set.quota)?.quotas ?? [], api)

  async function quotasLeft(context: RequestContext): Promise<readonly object[]> {
    const { identity } = context
    const { entitlements } = context.access
    const consumer = identity?.consumer ?? null
    if (identity === null || consumer === null || entitlements === null) return []
    const owned = quotasOf(entitlements)
      .filter((merged) => holds(merged, context))
      .map((merged) => ({ quota: merged.spec, owner: ownerOf(merged, consumer, identity) }))
    if (owned.length > 0) await told(owned, dependencies)
    return owned.map((each) => quotaItem(each, dependencies))
  }

  return async (context) => {
    const [limits, quotas] = await Promise.all([standings(context), quotasLeft(context)])
    const consumer = context.identity?.consumer?.name ?? null
    return documentReply({ consumer, limits: limits.map(limitItem), quotas })
  }
}

type LimitStandings = (
  context: RequestContext,
) => Promise<readonly { readonly limit: CompiledLimit; readonly standing: Standing }[]>

/** Returns the state of all limits that apply to a request. */
function limitStandings(
  set: PluginSet,
  bucket: string,
  dependencies: PluginServices,
): LimitStandings {
  const { counters, steadyMs, limitStore: store } = dependencies
  const limits = new MergedLimits(
    ifEnforced(set['rate-limit'])?.limits ?? [],
    placeOf(bucket, dependencies),
  )
  const hash = new KeyHash()
  const storeKey = new StoreKey()

  return async (context) => {
    const found: { readonly limit: CompiledLimit; standing: Standing }[] = []
    const here: typeof found = []
    const stored: typeof found = []
    const charges: StoreCharge[] = []
    counters.clear()
    for (const limit of limits.of(context.access.entitlements)) {
      const isStored = store !== null && limit.scope === 'cluster'
      if (!limit.concerns(context) || !limit.hashKey(context, isStored ? storeKey : hash)) continue
      const each = { limit, standing: null }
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
      if (place >= 0) each.standing = { remaining, resetMs }
    }
    const decision = store === null || charges.length === 0 ? null : await store.decide(charges)
    for (const [at, each] of stored.entries()) each.standing = decision?.states[at] ?? null
    return found
  }
}

type Owned = { readonly quota: QuotaSpec; readonly owner: QuotaOwner }

/** Waits a short time for current totals of the cluster, since other gateways may have used the quotas. */
async function told(
  owned: readonly Owned[],
  { after, usage: book, epochMs }: PluginServices,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const forget = book.ask(owned, epochMs(), resolve)
  const cancel = after(USAGE_TOLD_MS_MAX, resolve)
  await promise
  cancel()
  forget()
}

function limitItem({ limit, standing }: Awaited<ReturnType<LimitStandings>>[number]): object {
  const { algorithm, limit: most, windowMs, burst } = limit.rule
  return {
    name: limit.name,
    limit: most,
    ...unitOf(limit.ofModels ?? { count: limit.count }),
    ...(algorithm === 'concurrency' ? { algorithm } : { windowMs }),
    ...(algorithm === 'token-bucket' ? { burst } : {}),
    left: standing?.remaining ?? null,
    resetSeconds: standing === null ? null : Math.ceil(standing.resetMs / 1_000),
  }
}

function quotaItem({ owner, quota }: Owned, { usage: book, epochMs }: PluginServices): object {
  const entry = book.entry(owner, quota, epochMs())
  const left = book.left(entry, quota)
  const endMs = book.endMs(entry, quota)
  return {
    name: quota.name,
    limit: quota.limit,
    ...unitOf(quota),
    used: quota.limit - left,
    left: Math.max(0, left),
    endsAt: endMs === Infinity ? null : new Date(endMs).toISOString(),
  }
}

/** JSON omits undefined members. */
function unitOf({ count, models }: Counted): Counted {
  return { count, models }
}

function documentReply(document: object): Reply {
  const body = Buffer.from(`${JSON.stringify(document)}\n`)
  return reply({
    headers: { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' },
    body,
  })
}
