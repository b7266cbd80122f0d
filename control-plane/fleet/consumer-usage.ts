import type { ConsumerUsage } from '#shared/api/consumers.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { fromParts, toParts } from '#shared/schemas/model-counts.ts'
import { countOwner, readCounted, sharedName } from '#shared/callers/quota-count.ts'
import { calendarStart, isFuture, periodEnd } from '#shared/callers/quota-period.ts'
import type { ControlPlane, PeriodUsage, QuotaUsage } from '../ports.ts'
import {
  mergeEntitlements,
  type MergedEntitlements,
  toOwnedPlan,
} from '#shared/callers/entitlements.ts'
import { HeldLimits, type HeldLimit } from './held-limits.ts'
import { EVERYWHERE } from '#shared/callers/merge-limits.ts'
import { sliced } from '#shared/process/slices.ts'

type Consumer = Extract<Definition, { kind: 'Consumer' }>

/** Returns the rate limits of a Consumer, and its quotas with their usage. Omits APIs that the caller may not see. */
export async function consumerUsage(
  plane: ControlPlane,
  consumer: Consumer,
  sees: (definition: Definition) => boolean,
): Promise<ConsumerUsage> {
  const limits = await listLimits(plane.state, consumer, sees)
  const quotas = quotaUsage(plane, consumer)
  return { consumer: consumer.name, plans: consumer.spec.plans ?? [], quotas, limits }
}

/** Returns the quotas of a Consumer and its Plans, with their usage. */
export function quotaUsage(
  { state, node: { usage } }: ControlPlane,
  consumer: Consumer,
): ConsumerUsage['quotas'] {
  return resolveEntitlements(state, consumer).quotas.map(({ quota, from }) => {
    const counted = sharedName(quota.name, quota, consumer)
    const used = usage.of(countOwner(consumer.name, counted))?.quotas ?? {}
    const names = Object.keys(used).filter((name) => readCounted(name).quota === quota.name)
    const shown = names.length > 0 || quota.by === 'key' ? names : [counted]
    return { ...quota, from, usage: shown.map((name) => usageItem(quota, name, used[name])) }
  })
}

/** Merges what a Consumer and its Plans allow. */
export function resolveEntitlements(
  state: Pick<ControlPlane['state'], 'get'>,
  { team, spec }: Consumer,
): MergedEntitlements {
  const plans = (spec.plans ?? []).flatMap((name) => {
    const plan = state.get('Plan', name)
    return plan?.kind === 'Plan' ? [[name, toOwnedPlan(plan)] as const] : []
  })
  return mergeEntitlements({ ...spec, team }, new Map(plans))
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

async function listLimits(
  state: ControlPlane['state'],
  consumer: Consumer,
  sees: (definition: Definition) => boolean,
): Promise<ConsumerUsage['limits']> {
  const held = new HeldLimits(consumer, resolveEntitlements(state, consumer))
  const found = state.get('Defaults', 'default')
  const defaults = found?.kind === 'Defaults' ? (found.spec.plugins ?? null) : null
  for await (const definition of sliced(state.view('Api'))) {
    if (definition.kind === 'Api' && sees(definition))
      held.addApi(definition.name, definition.spec, defaults)
  }
  return held.all().map(limitItem)
}

function limitItem({ limit, from, bucket, api }: HeldLimit): ConsumerUsage['limits'][number] {
  // Does not reveal which other Consumers are exempt from the limit.
  const { exempt: _, bucket: __, ...told } = limit
  return { ...told, ...(bucket === EVERYWHERE ? {} : { bucket }), ...(api && { api }), from }
}
