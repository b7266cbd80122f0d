import type { ConsumerUsage } from '#shared/api/consumers.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { RateLimitSpec } from '#shared/definitions/consumers/rate-limit.ts'
import type { QuotaSpec } from '#shared/definitions/consumers/quota.ts'
import { fromParts, toParts } from '#shared/callers/model-counts.ts'
import { countOwner, readCounted, sharedName } from '#shared/callers/quota-count.ts'
import { calendarStart, isFuture, periodEnd } from '#shared/callers/quota-period.ts'
import type { ControlPlane, PeriodUsage, QuotaUsage } from '../ports.ts'
import { mergeEntitlements, type MergedEntitlements } from '#shared/callers/entitlements.ts'
import { HeldLimits, type HeldLimit } from './held-limits.ts'
import { COUNTERS_READ_MAX } from '#shared/limits.ts'
import { EVERYWHERE } from '#shared/callers/merge-limits.ts'
import type { GatewayReadings, GroupCounter } from '#shared/protocols/reading-protocol.ts'
import { sliced } from '#shared/process/slices.ts'
import type { GatewayRegistry } from './gateway-registry.ts'
import type { ReadingService } from './readings.ts'
import { definitionKey } from '#shared/changes.ts'
import { commonGroups, DEFAULT_GROUP, hasGroup } from '#shared/groups.ts'
import type { GroupIndex } from '#shared/routing/groups/group-index.ts'

type Consumer = Extract<Definition, { kind: 'Consumer' }>

type Limit = ConsumerUsage['limits'][number]
type UsageItem = NonNullable<Limit['usage']>[number]
type Dependencies = {
  readonly plane: ControlPlane
  readonly gateways: GatewayRegistry
  readonly readings: ReadingService
  readonly hub: {
    readonly groups: { readonly index: Pick<GroupIndex, 'groupsOf' | 'groupsOfConsumer'> }
  }
}

/** Returns the quotas and rate limits of a Consumer, and their usage. Omits APIs that the caller may not see. Rejects with OVERLOADED. */
export async function consumerUsage(
  api: Dependencies,
  consumer: Consumer,
  sees: (definition: Definition) => boolean,
): Promise<ConsumerUsage> {
  const limits = await limitUsage(
    api,
    consumer,
    resolveEntitlements(api.plane.state, consumer),
    sees,
  )
  const quotas = quotaUsage(api.plane, consumer)
  return { consumer: consumer.name, plans: consumer.spec.plans ?? [], quotas, ...limits }
}

/** Returns the quotas of a Consumer and its Plans, with their usage. */
export function quotaUsage(
  { state, node: { usage } }: ControlPlane,
  consumer: Consumer,
): ConsumerUsage['quotas'] {
  return resolveEntitlements(state, consumer).quotas.map(({ quota, from }) => {
    const counted = sharedName(quota.name, quota, consumer.labels)
    const used = usage.of(countOwner(consumer.name, counted))?.quotas ?? {}
    const names = Object.keys(used).filter((name) => readCounted(name).quota === quota.name)
    const shown = names.length > 0 || quota.by === 'key' ? names : [counted]
    return { ...quota, from, usage: shown.map((name) => usageItem(quota, name, used[name])) }
  })
}

/** Merges what a Consumer and its Plans allow. */
export function resolveEntitlements(
  state: Pick<ControlPlane['state'], 'get'>,
  { spec }: Consumer,
): MergedEntitlements {
  const plans = (spec.plans ?? []).flatMap((name) => {
    const plan = state.get('Plan', name)
    return plan?.kind === 'Plan' ? [[name, plan.spec] as const] : []
  })
  return mergeEntitlements(spec, new Map(plans))
}

/** The current usage of a quota, or of one key's part of it. Usage of other periods does not count. */
function usageItem(quota: QuotaSpec, name: string, current: QuotaUsage | undefined) {
  const nowMs = Date.now()
  const startMs = calendarStart(quota, nowMs)
  const periods = [current, current?.previous, ...(current?.others ?? [])].filter(
    (each): each is PeriodUsage =>
      each !== undefined && each !== null && !isFuture(each.startMs, nowMs),
  )
  const running = periods.find((each) =>
    startMs === null ? periodEnd(quota, each.startMs) > nowMs : each.startMs >= startMs,
  )
  const beganMs = running?.startMs ?? startMs
  const used = running?.used ?? 0
  const { limit, count } = quota
  const { key, group } = readCounted(name)
  const endMs = beganMs === null ? null : periodEnd(quota, beganMs)
  const before = periods.find((each) => each !== running)
  return {
    ...(key === null ? {} : { key }),
    ...(group === null ? {} : { group }),
    used: fromParts(used, count),
    left: fromParts(Math.max(0, toParts(limit, count) - used), count),
    startedAt: endMs === Infinity ? null : timeText(beganMs),
    endsAt: endMs === Infinity ? null : timeText(endMs),
    previous:
      before === undefined
        ? null
        : { startedAt: timeText(before.startMs), used: fromParts(before.used, count) },
  }
}

function timeText(ms: number | null): string | null {
  // Unlike `toISOString`, this returns null for a time that no date can represent.
  return ms === null ? null : new Date(ms).toJSON()
}

async function limitUsage(
  api: Dependencies,
  consumer: Consumer,
  entitled: MergedEntitlements,
  sees: (definition: Definition) => boolean,
): Promise<Pick<ConsumerUsage, 'limits' | 'silent'>> {
  const holding = new HeldLimits(consumer, entitled)
  const found = api.plane.state.get('Defaults', 'default')
  const defaults = found?.kind === 'Defaults' ? (found.spec.plugins ?? null) : null
  for await (const definition of sliced(api.plane.state.view('Api'))) {
    if (definition.kind === 'Api' && sees(definition))
      holding.addApi(definition.name, definition.spec, defaults)
  }
  const held = holding.all()
  const { index } = api.hub.groups
  const valid = index.groupsOfConsumer(consumer.spec)
  const counters = held
    .flatMap(({ limit, bucket, counters: own, api: name }) => {
      const groups =
        name === undefined ? valid : commonGroups(valid, index.groupsOf(definitionKey('Api', name)))
      return (own ?? []).map(({ key }) => ({ limit: toCountedLimit(limit), bucket, key, groups }))
    })
    .slice(0, COUNTERS_READ_MAX)
  const responses = counters.length === 0 ? [] : await api.readings.read(counters)
  const sorted = responses.toSorted((a, b) => (a.gateway < b.gateway ? -1 : 1))
  let at = 0
  const limits = held.map((each) => {
    const from = at
    at += each.counters?.length ?? 0
    return limitItem(each, at > COUNTERS_READ_MAX ? null : computeUsage(each, from, sorted))
  })
  return {
    limits,
    silent: counters.length === 0 ? [] : findSilentGateways(api, counters, responses),
  }
}

/** The gateways need only these members. The others may be long. */
function toCountedLimit({
  name,
  limit,
  count,
  window,
  algorithm,
  burst,
  by,
  scope,
}: RateLimitSpec) {
  return { name, limit, count, window, algorithm, burst, by, scope }
}

/** Null if the usage cannot be determined. `first`: index of the limit's first counter in the request. */
function computeUsage(
  { limit, counters }: HeldLimit,
  first: number,
  responses: readonly GatewayReadings[],
): readonly UsageItem[] | null {
  if (counters === null) return null
  const { limit: rate = 0, burst = rate, algorithm, scope, count } = limit
  const most = rate === 0 ? 0 : toParts(burst, count)
  return counters.flatMap(({ credential }, at) => {
    const items = responses.flatMap(({ gateway, readings }) =>
      (readings[first + at] ?? []).map(({ left, resetMs }, worker): UsageItem => ({
        ...(credential === null ? {} : { key: credential }),
        gateway,
        ...(scope === 'worker' ? { worker } : {}),
        used: fromParts(Math.max(0, most - left), count),
        left: fromParts(left, count),
        resetSeconds: Math.min(Math.ceil(resetMs / 1_000), Number.MAX_SAFE_INTEGER),
      })),
    )
    return scope === 'cluster' && algorithm !== 'concurrency' ? selectNewest(items) : items
  })
}

/** Every gateway has the total count. The highest one is the most complete. */
function selectNewest(items: readonly UsageItem[]): readonly UsageItem[] {
  const [most] = items.toSorted((a, b) => b.used - a.used)
  if (most === undefined) return []
  const { gateway: _, ...item } = most
  return [item]
}

function limitItem(
  { limit, from, bucket, api }: HeldLimit,
  usage: readonly UsageItem[] | null,
): Limit {
  // Does not reveal which other Consumers are exempt from the limit.
  const { exempt: _, bucket: __, ...told } = limit
  return { ...told, ...(bucket === EVERYWHERE ? {} : { bucket }), ...(api && { api }), from, usage }
}

/** Known gateways that may have one of the counters, and did not respond. */
function findSilentGateways(
  { gateways }: Dependencies,
  counters: readonly GroupCounter[],
  responses: readonly GatewayReadings[],
) {
  const answered = Map.groupBy(responses, ({ gateway }) => gateway)
  // Each response stands for one of the gateways with its name, connected ones first.
  return gateways
    .list()
    .toSorted((a, b) => Number(b.status.connected) - Number(a.status.connected))
    .filter(({ status }) => answered.get(status.name)?.pop() === undefined)
    .filter(({ status }) =>
      counters.some(({ groups }) => hasGroup(groups, status.group ?? DEFAULT_GROUP)),
    )
    .map(({ status: { name, node, connected, report } }) => ({
      gateway: name,
      node,
      connected,
      version: report?.version ?? null,
    }))
}
