import { isExemptFromLimits, listQuotas, listRateLimits } from '#shared/callers/plugin-limits.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { optionsOf, listPluginRules } from '#shared/registry/sections.ts'
import { isAmong } from '#gateway/callers/consumers/grants.ts'
import {
  count,
  NUMBERS_PER_COUNTER,
  waitMs,
  type CounterRule,
} from '#gateway/callers/limits/rules.ts'
import { networkText } from '#gateway/request/limits/compiled-limit.ts'
import { mergeLimits } from '#shared/callers/merge-limits.ts'
import { countsCharges, isForModels } from '#shared/schemas/model-counts.ts'
import { countOwner, sharedName } from '#shared/callers/quota-count.ts'
import { calendarStart, periodEnd } from '#shared/callers/quota-period.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { isWithin, type Sender, type Visit } from './checks.ts'

/** Requests that are replayed between two pauses. */
const STEP_REQUESTS = 10_000

/** How a counter counts. */
export type CountingRule = { readonly cost: number } & (
  | { readonly rule: CounterRule }
  | { readonly quota: Pick<QuotaSpec, 'limit' | 'period' | 'utcOffsetMinutes' | 'every'> }
)

/** A counter that a sender's requests count in. */
export type Charge = {
  /** `limit "minute"`, `quota "monthly"`. */
  readonly title: string
  /** Whether it comes from a Consumer or a Plan. */
  readonly isGiven: boolean
  /** Null: it counts by something that the records do not have. */
  readonly key: string | null
  readonly isPerGateway: boolean
  readonly unit: string
  readonly counting: CountingRule
}

/** Requests in one counter and time slot. */
export type Burst = { requests: number; firstMs: number; lastMs: number }

/** Returns the limits and quotas that apply to a sender. */
export function listCharges(visit: Visit, sender: Sender): readonly Charge[] {
  if (isExemptFromLimits(visit.plugins)) return []
  return [...listLimitCharges(visit, sender), ...listQuotaCharges(visit, sender)]
}

/** Whether the current config has the same counter, and allows no more in it. */
export function isCovered(charge: Charge, current: readonly Charge[]): boolean {
  const parts = ({ title, key, isPerGateway, unit, counting }: Charge) => {
    const { limit, burst, ...rest } =
      'rule' in counting ? counting.rule : { ...counting.quota, burst: 0 }
    return { same: [title, key, isPerGateway, unit, counting.cost, rest], limit, burst }
  }
  const now = parts(charge)
  return current
    .map(parts)
    .some(
      ({ same, limit, burst }) =>
        sameJson(same, now.same) && limit <= now.limit && burst <= now.burst,
    )
}

function isFor({ only }: Pick<QuotaSpec, 'only'>, { route }: Visit, { method }: Sender): boolean {
  return only === undefined || isAmong(only, route, method)
}

function listLimitCharges(visit: Visit, sender: Sender): readonly Charge[] {
  const { route, plugins, entitled } = visit
  const own = listRateLimits(plugins)
  const limits = new Map(entitled.limits.map(({ limit }) => [limit.name, limit]))
  const isOfRoute = optionsOf(route.ownPlugins.route, catalog().limiter) !== undefined
  const given = { limits, replacesLimits: entitled.replacesLimits }
  return mergeLimits(own, given, isOfRoute ? route.name : route.api).flatMap((merged) => {
    const { limit: spec, bucket, takenBy } = merged
    const isTaken = takenBy !== null && isFor(takenBy, visit, sender)
    if (spec.unlimited || isTaken || !isFor(spec, visit, sender)) return []
    if (isExempt(spec, visit, sender)) return []
    const parts = [spec.by ?? 'consumer'].flat().map((part) => resolveKeyPart(part, visit, sender))
    if (spec.absent === 'skip' && parts.includes(null)) return []
    const address = sender.client === null ? undefined : networkText(sender.client)
    const values = parts.map((part) => (part === null ? address : part))
    const { algorithm = 'sliding-window', limit = 0, cost = 1 } = spec
    const windowMs = toMilliseconds(spec.window) ?? 1
    const isKnown =
      !values.includes(undefined) &&
      !isForModels(spec) &&
      !countsCharges(spec) &&
      algorithm !== 'concurrency' &&
      typeof cost === 'number'
    const rule = { algorithm, limit, windowMs, burst: limit === 0 ? 0 : (spec.burst ?? limit) }
    return {
      title: `limit "${spec.name}"`,
      isGiven: !own.includes(spec),
      key: isKnown ? JSON.stringify([spec.bucket ?? bucket, spec.by, values]) : null,
      isPerGateway: spec.scope !== 'cluster',
      unit: spec.count ?? 'requests',
      counting: { rule, cost: typeof cost === 'number' ? cost : cost.max },
    }
  })
}

function isExempt({ authenticated, exempt }: RateLimitSpec, visit: Visit, sender: Sender): boolean {
  const { consumer, entitled, isIdentified, service } = visit
  if (authenticated === 'skip' && (isIdentified || service !== null)) return true
  const { consumers = [], networks, roles = [], labels = {} } = exempt ?? {}
  return (
    (networks !== undefined && sender.client !== null && isWithin(networks, sender.client)) ||
    entitled.roles.some(({ role }) => roles.includes(role)) ||
    (consumer !== undefined && consumers.includes(consumer.name)) ||
    Object.entries(labels).some(([key, value]) => consumer?.labels?.[key] === value)
  )
}

/** Returns one part of a limit's key. Null: the request has none. Undefined: the records do not tell. */
function resolveKeyPart(
  part: Exclude<NonNullable<RateLimitSpec['by']>, readonly unknown[]>,
  { route, consumer, isIdentified, service }: Visit,
  { credential, client }: Sender,
): string | null | undefined {
  if (service !== null && (part === 'consumer' || part === 'key')) return `service:${service}`
  if (part === 'consumer') return isIdentified ? consumer?.name : null
  if (part === 'key') return isIdentified ? consumer && `${consumer.name}/${credential}` : null
  if (part === 'ip') return client === null ? undefined : networkText(client)
  if (part === 'api') return route.api
  if (part === 'route') return `${route.api} ${route.path} ${route.conditions}`
  if (typeof part === 'object' && 'label' in part) return consumer?.labels?.[part.label] ?? null
  return undefined
}

function listQuotaCharges(visit: Visit, sender: Sender): readonly Charge[] {
  const { route, plugins, consumer, entitled } = visit
  const quotas = listQuotas(plugins)
  const [cost = 1] = listPluginRules(plugins).flatMap(
    ({ rules, options }) => rules.limits?.(options).requestCost ?? [],
  )
  if (consumer === undefined || cost === 0) return []
  const given = entitled.quotas.map(({ quota }) => quota).filter((q) => isFor(q, visit, sender))
  const own = quotas.filter(({ name }) => !given.some((each) => each.name === name))
  return [...given, ...own].flatMap((spec) => {
    if (spec.onExceeded === 'count') return []
    const { name, limit, period, utcOffsetMinutes, every } = spec
    const isGiven = given.includes(spec)
    const base = isGiven ? name : `${name}@${route.api}`
    const counted =
      spec.by === 'key' ? `${base}/${sender.credential}` : sharedName(base, spec, consumer)
    return {
      title: `quota "${name}"`,
      isGiven,
      key:
        isForModels(spec) || countsCharges(spec)
          ? null
          : `${countOwner(consumer.name, counted)} ${counted}`,
      isPerGateway: false,
      unit: spec.count ?? 'requests',
      counting: { quota: { limit, period, utcOffsetMinutes, every }, cost },
    }
  })
}

/**
 * Counts requests as a gateway would, each burst spread evenly from its first to its last request. `occasions`: windows or periods in
 * which requests are refused.
 */
export function* replay(
  counting: CountingRule,
  bursts: readonly Burst[],
): Generator<undefined, { readonly refused: number; readonly occasions: number }> {
  const refusingWindow = 'rule' in counting ? limiter(counting) : meter(counting)
  let [refused, occasions, lastWindow] = [0, 0, -1]
  for (const { requests, firstMs, lastMs } of bursts) {
    for (let at = 0; at < requests; at++) {
      if (at % STEP_REQUESTS === 0) yield
      const window = refusingWindow(firstMs + ((lastMs - firstMs) * at) / Math.max(1, requests - 1))
      if (window === null) continue
      refused++
      if (window !== lastWindow) occasions++
      lastWindow = window
    }
  }
  return { refused, occasions }
}

/** Counts one request. Returns the window that refuses it, or null. */
type Counter = (atMs: number) => number | null

function limiter(charge: Extract<CountingRule, { rule: CounterRule }>): Counter {
  const counter = new Float64Array(NUMBERS_PER_COUNTER)
  return (atMs) => {
    if (waitMs(charge, counter, 0, atMs) > 0) return Math.floor(atMs / charge.rule.windowMs)
    count(charge, counter, 0)
    return null
  }
}

function meter({ quota, cost }: Exclude<CountingRule, { rule: CounterRule }>): Counter {
  let [endMs, used] = [0, 0]
  return (atMs) => {
    if (atMs >= endMs) [endMs, used] = [periodEnd(quota, calendarStart(quota, atMs) ?? atMs), 0]
    if (used + cost > quota.limit) return endMs
    used += cost
    return null
  }
}
