import { compileQuotas, formatAmount, fromParts, isEnforced, type Quota } from 'raftway/counters'
import { retryAfterHeaders } from 'raftway/http'
import {
  errorReply,
  withHeaders,
  withReason,
  type Check,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import type { QuotaOptions } from './options.ts'
import type plugin from './plugin.ts'

const OVER_QUOTA = errorReply('OVER_QUOTA')

export const setup: Setup<typeof plugin> = (options, host) => {
  const { api } = host
  return {
    around: { plugin: 'rate-limit', check: (limits) => quotaCheck(options, { api, limits }, host) },
  }
}

/**
 * Checks a request against all quotas of its Consumer, with the rate limits (`limits`) in between. If any of them
 * refuses, none counts. This is the last check, because refused requests must not use quota. Clients without a Consumer
 * have no quotas.
 */
function quotaCheck(
  options: QuotaOptions,
  { api, limits }: { readonly api: string; readonly limits: Check | null },
  services: PluginServices,
): Check {
  const { usage, epochMs } = services
  const { cost: requestCost = 1, headers = true } = options
  const quotasOf = countedQuotas(options, api)
  /** The quotas of the last checked request: the first `count` items. Later items are left over from other requests. */
  const checked: QuotaState[] = []
  let count = 0
  let nowMs = 0

  function checkQuotas(context: RequestContext): Reply | undefined {
    const { identity } = context
    const { entitlements } = context.access
    count = 0
    if (identity === null || identity.consumer === null || entitlements === null) return undefined
    const quotas = quotasOf(entitlements)
    if (quotas.length === 0) return undefined
    nowMs = epochMs()
    for (const merged of quotas) {
      const { spec, countsAfterwards } = merged
      if (!merged.counts(context, identity.consumer.name)) continue
      const cost = countsAfterwards ? 0 : merged.cost(context, requestCost)
      const needed = countsAfterwards ? 1 : cost
      const owner = merged.owner(identity.consumer, identity)
      const entry = usage.entry(owner, spec, nowMs)
      const left = countsAfterwards ? usage.leftOnGateway(entry, spec) : usage.left(entry, spec)
      // A free request passes, even if the gateways together have exceeded the limit.
      if (spec.onExceeded !== 'count' && left < needed && needed > 0) {
        usage.watch(entry, owner)
        return refusal(context, headers ? left : null, buildInfo(usage, entry, spec, nowMs))
      }
      const state = { quota: merged, owner, entry, left, cost, isUsed: false }
      if (countsAfterwards && !reserveUntilOver(context, state, services)) {
        usage.watch(entry, owner)
        return reservedRefusal(spec)
      }
      checked[count++] = state
    }
    return undefined
  }

  function use(context: RequestContext, checked: readonly QuotaState[], count: number): void {
    let tightest: QuotaState | null = null
    for (let at = 0; at < count; at++) {
      const one = checked[at] as QuotaState // `at` is within bounds.
      usage.use(one.entry, one.cost, one.owner)
      one.isUsed = true
      if (one.quota.countsAfterwards && isEnforced(options)) one.quota.announce(context)
      if (tightest === null || amountLeft(one) < amountLeft(tightest)) tightest = one
    }
    if (headers && tightest !== null) {
      const { cost, entry, left } = tightest
      addHeaders(context, left - cost, buildInfo(usage, entry, tightest.quota.spec, nowMs))
    }
  }

  return (context) => {
    if (context.access.isExempt) return undefined
    if (context.access.isUncounted) return limits?.(context)
    const refused = checkQuotas(context)
    if (refused !== undefined) return refused
    const limited = limits?.(context)
    if (limited instanceof Promise) {
      const own = checked.slice(0, count)
      // If the client disconnected while waiting, nothing is used.
      return awaitLimits(limited, own, usage, () => context.isOver || use(context, own, own.length))
    }
    if (limited === undefined) use(context, checked, count)
    return limited
  }
}

/** Waits for the rate limits in Redis. Meanwhile other requests are checked, so this one's share is reserved. */
async function awaitLimits(
  limited: Promise<Reply | undefined>,
  checked: readonly QuotaState[],
  usage: PluginServices['usage'],
  onPassed: () => unknown,
): Promise<Reply | undefined> {
  for (const { cost, entry } of checked) usage.reserve(entry, cost)
  const reply = await limited
  for (const { cost, entry } of checked) usage.reserve(entry, -cost)
  if (reply === undefined) onPassed()
  return reply
}

/** A trial of the route's quotas omits those of Consumers and Plans, which are enforced and counted separately. */
function countedQuotas(options: QuotaOptions, api: string): ReturnType<typeof compileQuotas> {
  const all = compileQuotas(options.quotas ?? [], api)
  if (isEnforced(options) || options.quotas === undefined) return all
  return (entitlements) => all(entitlements).filter(({ isConsumers }) => !isConsumers)
}

/**
 * Reserves the likely amount of a unit such as tokens. The real one counts in the period in which the request ends, even beyond the
 * quota. Returns false if other requests have reserved all that is left.
 */
function reserveUntilOver(
  context: RequestContext,
  state: QuotaState,
  { epochMs, usage }: PluginServices,
): boolean {
  const { entry, left, owner, quota } = state
  const available = quota.spec.onExceeded === 'count' ? Infinity : left
  const cancel = usage.reserveOnGateway(entry, quota.reserved(context), available)
  if (cancel === null) return false
  context.whenOver({
    requestOver() {
      if (state.isUsed)
        usage.settle(usage.entry(owner, quota.spec, epochMs()), quota.cost(context, 0), owner)
      cancel()
    },
  })
  return true
}

/** The requests in progress may use less than they have reserved, so a retry can succeed soon. */
function reservedRefusal({ name }: Quota['spec']): Reply {
  const reason = `the rest of the quota "${name}" is reserved for requests in progress`
  return withHeaders(withReason(OVER_QUOTA, reason), retryAfterHeaders(1))
}

type QuotaState = {
  readonly quota: Quota
  readonly owner: ReturnType<Quota['owner']>
  readonly entry: number
  readonly left: number
  /** The amount charged immediately. */
  readonly cost: number
  /** No other quota or limit has refused the request. */
  isUsed: boolean
}

function amountLeft({ left, quota }: QuotaState): number {
  return fromParts(left, quota.spec.count)
}

/** Values for the quota headers. Times in milliseconds since 1970. `endMs` is Infinity while unknown. */
type QuotaInfo = { readonly spec: Quota['spec']; readonly endMs: number; readonly nowMs: number }

function buildInfo(
  usage: PluginServices['usage'],
  entry: number,
  spec: Quota['spec'],
  nowMs: number,
): QuotaInfo {
  return { spec, endMs: usage.endMs(entry, spec), nowMs }
}

/** `left` is null if the headers are switched off. */
function refusal(context: RequestContext, left: number | null, info: QuotaInfo): Reply {
  if (left !== null) addHeaders(context, left, info)
  const { name, limit } = info.spec
  const reply = withReason(OVER_QUOTA, `the quota "${name}" of ${formatAmount(limit)} is exhausted`)
  if (info.endMs === Infinity) return reply
  return withHeaders(reply, retryAfterHeaders(secondsTo(info)))
}

function addHeaders({ response }: RequestContext, left: number, info: QuotaInfo): void {
  // A query in a tunnel is charged after the head was sent.
  if (response.status !== 0) return
  const { headers } = response
  headers.append('X-Quota-Limit', formatAmount(info.spec.limit))
  headers.append('X-Quota-Remaining', formatAmount(fromParts(Math.max(0, left), info.spec.count)))
  if (info.endMs !== Infinity) headers.append('X-Quota-Reset', String(secondsTo(info)))
}

function secondsTo({ endMs, nowMs }: QuotaInfo): number {
  return Math.max(1, Math.ceil((endMs - nowMs) / 1_000))
}
