import {
  compileQuotas,
  fromParts,
  ifEnforced,
  rateLimitReader,
  toParts,
  type LimitUsage,
  type Quota,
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
import type plugin from './plugin.ts'

/** How long a usage request waits for the cluster's counts. */
const TOTALS_WAIT_MS_MAX = 1_000

export const setup: Setup<typeof plugin> = (_options, host) => ({
  request: usage(host, host),
})

/**
 * Responds instead of the target: the client's limits and quotas on this route, and what is left of them. Counts
 * nothing.
 */
function usage(
  { api, team, bucket, plugins: set }: PluginSite,
  dependencies: PluginServices,
): Check {
  const readLimits = rateLimitReader(
    { limits: ifEnforced(set['rate-limit'])?.limits, bucket },
    { ...dependencies, team },
  )
  const quotasOf = compileQuotas(ifEnforced(set.quota)?.quotas ?? [], api)

  async function quotasLeft(context: RequestContext): Promise<readonly object[]> {
    const { identity } = context
    const { entitlements } = context.access
    const consumer = identity?.consumer ?? null
    if (identity === null || consumer === null || entitlements === null) return []
    const owned = quotasOf(entitlements)
      .filter((quota) => quota.selects(context))
      .map((quota) => ({ quota: quota.spec, owner: quota.owner(consumer, identity) }))
    if (owned.length > 0) await awaitTotals(owned, dependencies)
    return owned.map((each) => quotaItem(each, dependencies))
  }

  return async (context) => {
    const [limits, quotas] = await Promise.all([readLimits(context), quotasLeft(context)])
    const consumer = context.identity?.consumer?.name ?? null
    return documentReply({ consumer, limits: limits.map(limitItem), quotas })
  }
}

type OwnedQuota = { readonly quota: Quota['spec']; readonly owner: ReturnType<Quota['owner']> }

/** Waits a short time for current totals of the cluster, since other gateways may have used the quotas. */
async function awaitTotals(
  owned: readonly OwnedQuota[],
  { after, usage: book, epochMs }: PluginServices,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const forget = book.requestTotals(owned, epochMs(), resolve)
  const cancel = after(TOTALS_WAIT_MS_MAX, resolve)
  await promise
  cancel()
  forget()
}

function limitItem({ limit, state }: LimitUsage): object {
  const { algorithm, limit: most, windowMs, burst } = limit.rule
  return {
    name: limit.name,
    limit: fromParts(most, limit.count),
    ...extractUnit(limit.ofModels ?? { count: limit.count }),
    ...(algorithm === 'concurrency' ? { algorithm } : { windowMs }),
    ...(algorithm === 'token-bucket' ? { burst: fromParts(burst, limit.count) } : {}),
    left: state === null ? null : fromParts(state.remaining, limit.count),
    resetSeconds: state === null ? null : Math.ceil(state.resetMs / 1_000),
  }
}

function quotaItem({ owner, quota }: OwnedQuota, { usage: book, epochMs }: PluginServices): object {
  const entry = book.entry(owner, quota, epochMs())
  const left = book.left(entry, quota)
  const endMs = book.endMs(entry, quota)
  return {
    name: quota.name,
    limit: quota.limit,
    ...extractUnit(quota),
    used: fromParts(toParts(quota.limit, quota.count) - left, quota.count),
    left: fromParts(Math.max(0, left), quota.count),
    endsAt: endMs === Infinity ? null : new Date(endMs).toISOString(),
  }
}

/** JSON omits undefined members. */
function extractUnit({ count, models }: Pick<Quota['spec'], 'count' | 'models'>): object {
  return { count, models }
}

function documentReply(document: object): Reply {
  const body = Buffer.from(`${JSON.stringify(document)}\n`)
  return reply({
    headers: { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' },
    body,
  })
}
