import {
  countsAfterwards,
  countsCharges,
  formatAmount,
  fromParts,
} from '#shared/schemas/model-counts.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import type { PluginServices, PluginSite } from '../phases/plugin.ts'
import { KeyHash } from '../../callers/limits/key-hash.ts'
import { PAGE_FULL, type Charge, type Counters } from '../../callers/limits/counters.ts'
import type { SharedCounts } from '../../callers/limits/shared-counts.ts'
import { StoreKey } from '../../callers/limits/store-key.ts'
import {
  findCharged,
  findReserved,
  markLimited,
  type Check,
  type RequestContext,
} from '../context.ts'
import type { LimitStore, StoreCharge, StoreDecision } from '../../callers/limits/limit-store.ts'
import type { WorkerMetrics } from '../../base/metrics/worker-metrics.ts'
import { errorReply, withReason, type Reply } from '../../http/reply.ts'
import { unreachable } from '#shared/base/assert.ts'
import { limitNamespace } from './limit-namespace.ts'
import { countByGroups } from './client-groups.ts'
import { MergedLimits } from './merged-limits.ts'
import { toFieldNumber, type CompiledLimit } from './compiled-limit.ts'
import { fitsModel, fitsUnit } from './limit-scope.ts'
import { withRetryAfter } from './retry-after.ts'
import { isEnforced } from '#shared/registry/enforce.ts'

/** The state of one limit, as reported to a client. */
type LimitState = {
  readonly limit: CompiledLimit
  readonly charge: Readonly<Pick<Charge, 'remaining' | 'resetMs'>>
}

/** Returns the header lines that report the remaining limits to a client. `refusing` is the limit that refused the request, or null. */
type LimitFields = (states: readonly LimitState[], refusing: LimitState | null) => string

/** A request's limit that is counted in an external store. */
type StoredLimit = StoreCharge & { readonly limit: CompiledLimit }

type RateLimitOptions = {
  readonly limits?: readonly RateLimitSpec[] | undefined
  readonly headers?: Parameters<typeof limitFields>[0]
  /** The default for limits that specify none. */
  readonly bucket: string
  /** Limits of the caller's Consumer and Plans do not count here. */
  readonly isAlone?: true
  /** Limits that count requests do not apply here, because the calling API has counted them. */
  readonly countsOnlyCharges?: boolean
  readonly enforce?: boolean | undefined
}

/**
 * Returns a check that limits the rate of requests, with 429 OVER_RATE_LIMIT. The limits are those of the plugin `rate-limit`. With
 * `scope: 'cluster'`, all gateways count together.
 *
 * @example
 * const limits = [{ name: 'exports', limit: 10, window: '1m', scope: 'cluster' }] as const
 * const check = rateLimit({ limits, bucket: host.bucket, isAlone: true }, host)
 * return { request: (context) => (context.request.path === '/export' ? check(context) : undefined) }
 */
export function rateLimit(
  options: RateLimitOptions,
  dependencies: PluginServices & Pick<PluginSite, 'team'>,
): Check {
  const { counters, steadyMs, sharedCounts } = dependencies
  const { limitStore: store, workerMetrics: metrics } = dependencies
  const isTrial = !isEnforced(options) && options.limits !== undefined
  const place = { ...limitNamespace(options.bucket, dependencies), isTrial }
  const limits = new MergedLimits(options.limits ?? [], place)
  const refuse: typeof overReply = (waitMs, limit) => {
    if (isEnforced(options)) metrics.count('overLimit')
    return overReply(waitMs, limit)
  }
  const fields = limitFields(options.headers)
  const isOldForm = options.headers === 'x-ratelimit' || options.headers === 'both'
  const hash = new KeyHash()
  /** Limits of the current request, in the order of their charges. Later items are left over from other requests. */
  const charged: CompiledLimit[] = []
  /** The last result for a list of limits that all applied. Most clients have the same list. */
  let usual: CachedStates = NONE

  function createStates(limits: readonly CompiledLimit[], count: number): readonly LimitState[] {
    if (limits === usual.limits && count === limits.length) return usual.states
    const states = charged
      .slice(0, count)
      .map((limit, at): LimitState => ({ limit, charge: counters.at(at) }))
    if (count === limits.length) usual = { limits, states }
    return states
  }

  return (context) => {
    if (context.access.isExempt) return undefined
    counters.clear()
    let stored: StoredLimit[] | null = null
    const all = limits.of(options.isAlone ? null : context.access.entitlements)
    for (const limit of all) {
      if (options.countsOnlyCharges === true && !countsCharges(limit)) continue
      if (context.access.isUncounted && limit.rule.algorithm !== 'concurrency') continue
      if (!limit.concerns(context) || !fitsCall(limit, context)) continue
      if (store !== null && limit.scope === 'cluster') {
        const one = storedLimit(context, limit)
        if (one !== null) (stored ??= []).push(one)
        continue
      }
      if (!limit.hashKey(context, hash)) continue
      charged[counters.charged] = limit
      addCharge(counters, limit, hash, context)
    }
    const states = createStates(all, counters.charged)
    if (states.length === 0 && stored === null) return undefined
    if (isOldForm) dropOldFields(context)
    const refusing = states.length === 0 ? -1 : decide(context, charged, dependencies)
    if (refusing < 0 && context.internal.charges !== null)
      countAfterwards(context, { here: states, stored, options }, dependencies)
    // If a local limit refuses, the store need not be asked.
    if (store !== null && stored !== null && refusing < 0) {
      const here = states.map(({ limit }) => limit)
      return checkStore(context, here, stored, {
        store,
        counters,
        metrics,
        fields,
        steadyMs,
        refuse,
      })
    }
    // V8 is slow when an array is read out of bounds.
    const exceeded = refusing < 0 ? null : (states[refusing] ?? null)
    context.internal.responseLines += fields(states, exceeded)
    if (refusing >= 0) return refuse(counters.waitMs, states[refusing]?.limit)
    for (let at = 0; at < states.length; at++) keepHold(context, counters, counters.at(at))
    shareCounts(states, counters, sharedCounts)
    return undefined
  }
}

function addCharge(
  counters: Counters,
  limit: CompiledLimit,
  key: KeyHash,
  context: RequestContext,
): void {
  counters.charge(limit.rule, limit.costOf(context), key, limit.isOpen)
  counters.at(counters.charged - 1).reserved = findReserved(context, limit.count)
}

type CachedStates = {
  readonly limits: readonly CompiledLimit[]
  readonly states: readonly LimitState[]
}

/** Returns the index of the limit that refuses the charges in the counters, or a negative number. */
function decide(
  context: RequestContext,
  charged: readonly CompiledLimit[],
  { counters, steadyMs, workerMetrics: metrics }: PluginServices,
): number {
  let refusing = counters.decide(steadyMs())
  if (refusing === PAGE_FULL) {
    metrics.noRoom('limits', countByGroups(counters, charged, context))
    refusing = counters.decide(steadyMs())
  }
  const { uncounted } = counters
  if (uncounted > 0) {
    metrics.count('limitsUncounted', uncounted)
    metrics.noRoom('limits', uncounted)
  }
  return refusing
}

function fitsCall({ count, ofModels }: CompiledLimit, context: RequestContext): boolean {
  return fitsUnit(count, context) && (ofModels === null || fitsModel(ofModels, context))
}

const NONE = { limits: [], states: [] }

/** The target's copies would make the gateway's unreadable. No earlier plugin drops response headers. */
const OLD_FIELDS = ['x-ratelimit-limit', 'x-ratelimit-remaining', 'x-ratelimit-reset']

function shareCounts(
  states: readonly LimitState[],
  counters: Counters,
  sharedCounts: SharedCounts,
): void {
  for (let at = 0; at < states.length; at++) {
    const limit = states[at]?.limit
    if (limit?.scope !== 'cluster') continue
    const { a, b, cost, place } = counters.at(at)
    if (place >= 0) sharedCounts.add(a, b, limit, cost)
  }
}

type AdmittingLimits = {
  readonly here: readonly { readonly limit: CompiledLimit }[]
  readonly stored: readonly StoredLimit[] | null
  readonly options: RateLimitOptions
}

/**
 * Counts units such as tokens when the request ends, even beyond the limits, in place of what was reserved. Call it right after the
 * decision: `here` has the limit of each charge in the counters.
 */
function countAfterwards(
  context: RequestContext,
  { here, stored, options }: AdmittingLimits,
  { counters, steadyMs, limitStore, workerMetrics: metrics, sharedCounts }: PluginServices,
): void {
  const later = [...here, ...(stored ?? [])].filter(({ limit }) => countsAfterwards(limit))
  if (later.length === 0) return
  if (isEnforced(options)) for (const { limit } of later) markLimited(context, limit)
  const spent = (limit: CompiledLimit): number =>
    countsAfterwards(limit) ? (findCharged(context, limit.count) ?? 0) : 0
  const keys = here.map(({ limit }, at) => ({ ...counters.at(at), limit }))
  const admittedAtMs = steadyMs()
  const store = async (charges: readonly StoreCharge[]): Promise<void> => {
    const decision = await limitStore?.decide(charges)
    if (decision !== undefined) countUndecided(decision, charges, metrics)
  }
  const requestOver = (): void => {
    for (const key of keys) {
      const { a, b, limit } = key
      const cost = spent(limit)
      // In this order, so that other workers never find the amount free.
      if (cost > 0) counters.countElsewhere(limit.rule, cost, key, steadyMs())
      counters.cancel(key, admittedAtMs, steadyMs())
      if (cost > 0 && limit.scope === 'cluster') sharedCounts.add(a, b, limit, cost)
    }
    const charges = (stored ?? [])
      .map(({ key, limit, rule }) => ({ key, rule, cost: spent(limit), isSpent: true }) as const)
      .filter(({ cost }) => cost > 0)
    // Never rejects, and the client does not wait for it.
    if (charges.length > 0) void store(charges)
  }
  context.whenOver({ requestOver })
}

type StoredDependencies = {
  readonly store: LimitStore
  readonly counters: Counters
  readonly metrics: WorkerMetrics
  readonly fields: LimitFields
  readonly steadyMs: () => number
  readonly refuse: typeof overReply
}

/**
 * Checks the limits that all gateways share in an external store. The gateway's own limits were checked and counted
 * before. If the store refuses the request, that is reverted. If the store does not respond, the first limit with
 * `onFailure: closed` refuses. The response headers omit limits without a decision.
 */
async function checkStore(
  context: RequestContext,
  limitsHere: readonly CompiledLimit[],
  stored: readonly StoredLimit[],
  { store, counters, metrics, fields, steadyMs, refuse }: StoredDependencies,
): Promise<Reply | undefined> {
  const here = limitsHere.length === 0 ? [] : counters.counted()
  const countedAtMs = steadyMs()
  const decision = await store.decide(stored)
  countUndecided(decision, stored, metrics)
  const refusing = decision?.refusing ?? stored.findIndex(({ limit }) => !limit.isOpen)
  if (refusing >= 0 && here.length > 0) counters.refund(here, countedAtMs, steadyMs())
  const states = decision?.states ?? []
  const all = [...limitsHere, ...stored.map(({ limit }) => limit)].flatMap(
    (limit, at): LimitState[] => {
      const charge = here[at] ?? states[at - here.length] ?? null
      return charge === null ? [] : [{ limit, charge }]
    },
  )
  const limit = refusing < 0 ? undefined : stored[refusing]?.limit
  const exceeded = all.find((state) => state.limit === limit) ?? null
  context.internal.responseLines += fields(all, exceeded)
  if (limit !== undefined) {
    const reply = refuse(decision?.waitMs ?? 1, limit)
    if (exceeded !== null) return reply
    return withReason(
      reply,
      `${store.name} did not respond, and the limit "${limit.name}" has onFailure: closed`,
    )
  }
  for (const charge of here) keepHold(context, counters, charge)
  const release = decision?.release ?? null
  if (release !== null) context.whenOver({ requestOver: release })
  return undefined
}

function countUndecided(
  decision: StoreDecision | null,
  charges: readonly StoreCharge[],
  metrics: WorkerMetrics,
): void {
  const count = decision?.states.filter((state) => state === null).length ?? charges.length
  if (count > 0) metrics.count('limitsUncounted', count)
}

const OVER = errorReply('OVER_RATE_LIMIT')

/** The response when a limit refuses a request. */
function overReply(waitMs: number, limit: CompiledLimit | undefined): Reply {
  // If a retry can never succeed, the client may try again after one window: the definition may have changed.
  const ms = waitMs === Infinity ? (limit?.rule.windowMs ?? 0) : waitMs
  const reply = withRetryAfter(OVER, ms)
  if (limit === undefined) return reply
  const { algorithm, limit: most, windowMs } = limit.rule
  const per = algorithm === 'concurrency' ? 'at once' : `per ${windowMs / 1_000} s`
  return withReason(
    reply,
    `the limit "${limit.name}" of ${formatParts(most, limit)} ${per} is exceeded`,
  )
}

/** Releases the hold of a concurrency limit when the request ends. */
function keepHold(context: RequestContext, counters: Counters, { hold }: Charge): void {
  if (hold >= 0) context.whenOver({ requestOver: () => counters.release(hold) })
}

/** Returns the function for a family of header fields. */
function limitFields(
  headers: 'ratelimit' | 'x-ratelimit' | 'both' | 'none' = 'ratelimit',
): LimitFields {
  switch (headers) {
    case 'none':
      return () => ''
    case 'ratelimit':
      return rateLimitFields()
    case 'x-ratelimit':
      return xRateLimit
    case 'both': {
      const rateLimit = rateLimitFields()
      return (states, refusing) => rateLimit(states, refusing) + xRateLimit(states, refusing)
    }
    default:
      return unreachable(headers)
  }
}

/** draft-ietf-httpapi-ratelimit-headers-10: two structured lists with one item per limit. */
function rateLimitFields(): LimitFields {
  /** The limits of the last call. Most clients have the same ones, so their policies are built only once. */
  let limits: readonly CompiledLimit[] = []
  /** The text before the remaining count of each limit. */
  let begins: readonly string[] = []
  return (states) => {
    if (states.length === 0) return ''
    if (!belongTo(states, limits)) {
      limits = states.map(({ limit }) => limit)
      const policies = limits.map(({ policy }) => policy).join(', ')
      const first = `RateLimit-Policy: ${policies}\r\nRateLimit: `
      // `join` returns a flat string, which V8 need not flatten for each response.
      begins = limits.map(({ name }, at) => [at === 0 ? first : ', ', '"', name, '";r='].join(''))
    }
    let lines = ''
    for (let at = 0; at < states.length; at++) {
      const { charge, limit } = states[at] as LimitState // `at` is below the length.
      const { remaining, resetMs } = charge
      lines += begins[at] ?? ''
      lines += toFieldNumber(remaining, limit.count)
      if (resetMs > 0) lines += `;t=${seconds(resetMs)}`
    }
    return `${lines}\r\n`
  }
}

function belongTo(states: readonly LimitState[], limits: readonly CompiledLimit[]): boolean {
  if (states.length !== limits.length) return false
  for (let at = 0; at < states.length; at++) if (states[at]?.limit !== limits[at]) return false
  return true
}

/** The fields that API Umbrella sends, and the seconds until the window ends. They describe one limit. */
function xRateLimit(states: readonly LimitState[], refusing: LimitState | null): string {
  const shown = states.find(({ limit }) => limit.isShown) ?? refusing ?? tightest(states)
  if (shown === undefined) return ''
  const { rule } = shown.limit
  const most = formatParts(rule.algorithm === 'token-bucket' ? rule.burst : rule.limit, shown.limit)
  const left = refusing === null ? formatParts(shown.charge.remaining, shown.limit) : 0
  const reset = seconds((refusing ?? shown).charge.resetMs)
  return `X-RateLimit-Limit: ${most}\r\nX-RateLimit-Remaining: ${left}\r\nX-RateLimit-Reset: ${reset}\r\n`
}

function tightest(states: readonly LimitState[]): LimitState | undefined {
  let least = states[0]
  for (const each of states) {
    if (least !== undefined && amountLeft(each) < amountLeft(least)) least = each
  }
  return least
}

function amountLeft({ charge, limit }: LimitState): number {
  return fromParts(charge.remaining, limit.count)
}

function formatParts(parts: number, { count }: CompiledLimit): string {
  return formatAmount(fromParts(parts, count))
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1_000)
}

const storeKey = new StoreKey()

function storedLimit(context: RequestContext, limit: CompiledLimit): StoredLimit | null {
  if (!limit.hashKey(context, storeKey)) return null
  const { rule, isOpen } = limit
  const reserved = findReserved(context, limit.count)
  const cost = reserved || limit.costOf(context)
  return { limit, rule, cost, isReserved: reserved > 0, key: storeKey.of(limit), isClosed: !isOpen }
}

/** Keeps the names that plugins have removed before. */
function dropOldFields({ internal }: RequestContext): void {
  internal.responseDropped = internal.responseDropped?.concat(OLD_FIELDS) ?? OLD_FIELDS
}
