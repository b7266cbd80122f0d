import type { Request, Response } from 'express'
import type { Definition } from '../../../shared/definitions/kinds.ts'
import type { QuotaSpec } from '../../../shared/definitions/consumers/quota.ts'
import { entitledOf } from '../../../shared/callers/entitlements.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { LIMIT_MAX } from '../../../shared/limits.ts'
import { holderOf, readCounted, sharedName } from '../../../shared/callers/quota-count.ts'
import { calendarStart, isFuture, periodEnd } from '../../../shared/callers/quota-period.ts'
import { usageReportSchema } from '../../../shared/protocols/usage-protocol.ts'
import type { PeriodUsage, QuotaUsage } from '../../ports.ts'
import { sendResponse } from '../response.ts'
import { limitUsage } from './limit-usage.ts'
import { pathName, type Call, type FastCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Envelope } from '../definitions/envelope.ts'
import type { ApiRequest, ApiResponse } from '../exchange.ts'
import { parseReport, readReport, reporting } from './gateway-report.ts'
import { countBatch, USAGE_BATCH_PATH, usageBatchSchema } from './usage-relay.ts'
import { Query } from '../bodies/query.ts'
import { findShown, seenBy } from '../definitions/shown.ts'
import { runOnLeader } from '../definitions/writes.ts'

const WRITE = { right: 'write', kind: 'Consumer' } as const
const READ = { right: 'read', kind: 'Consumer' } as const

/** Calls that report the use of quotas: of one gateway, and of a node for many gateways. */
export const USAGE_REPORT_CALLS: readonly FastCall[] = [
  { path: '/v1/gateways/{name}/usage', methods: { post: { need: reporting, handle: takeUsage } } },
  { path: USAGE_BATCH_PATH, methods: { post: { need: { right: 'relay' }, handle: takeBatch } } },
]

/** Calls with which people read and change the quota usage of Consumers. */
export const USAGE_CALLS: readonly Call[] = [
  { path: '/v1/consumers/{name}/usage', methods: { get: { need: READ, handle: showUsage } } },
  {
    path: '/v1/consumers/{name}/quotas/{quota}/reset',
    methods: { post: { need: WRITE, handle: reset } },
  },
  {
    path: '/v1/consumers/{name}/quotas/{quota}/top-up',
    methods: { post: { need: WRITE, handle: topUp } },
  },
]

async function takeUsage(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const { report } = await readReport(api, request, usageReportSchema)
  sendResponse(response, await api.usage.count(report))
}

async function takeBatch(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  new Query(request.url, []).finish()
  const count = (body: unknown) =>
    countBatch(api.plane, parseReport(usageBatchSchema, body).reports)
  sendResponse(response, await runOnLeader(api, request, count))
}

async function showUsage(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  const { state, usage } = api.plane
  const consumer = findShown(api, request, { kind: 'Consumer', name: pathName(request) })
  const plans = new Map(
    (consumer.spec.plans ?? []).flatMap((plan) => planSpec(state.get('Plan', plan))),
  )
  const entitled = entitledOf(consumer.spec, plans)
  const limits = await limitUsage(api, { consumer, entitled, sees: seenBy(api, request) })
  const quotas = entitled.quotas.map(({ quota, from }) => {
    const counted = sharedName(quota.name, quota, consumer.labels)
    const used = usage.of(holderOf(consumer.name, counted))?.quotas ?? {}
    const names = Object.keys(used).filter((name) => readCounted(name).quota === quota.name)
    const shown = names.length > 0 || quota.by === 'key' ? names : [counted]
    return {
      ...quota,
      from,
      usage: shown.map((name) => usageItem(quota, name, used[name])),
    }
  })
  const body = { consumer: consumer.name, plans: consumer.spec.plans ?? [], quotas, ...limits }
  sendResponse(response, { status: 200, revision: state.revision, body })
}

export function planSpec(definition: Definition | undefined) {
  return definition?.kind === 'Plan' ? [[definition.name, definition.spec] as const] : []
}

/** The current usage of a quota, or of one key's part of it. Usage of other periods does not count. */
function usageItem(quota: QuotaSpec, name: string, current: QuotaUsage | undefined): object {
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
  const { key, group } = readCounted(name)
  const endMs = beganMs === null ? null : periodEnd(quota, beganMs)
  const before = periods.find((each) => each !== running)
  return {
    ...(key === null ? {} : { key }),
    ...(group === null ? {} : { group }),
    used,
    left: Math.max(0, quota.limit - used),
    startedAt: endMs === Infinity ? null : timeText(beganMs),
    endsAt: endMs === Infinity ? null : timeText(endMs),
    previous:
      before === undefined ? null : { startedAt: timeText(before.startMs), used: before.used },
  }
}

function timeText(ms: number | null): string | null {
  return ms === null ? null : new Date(ms).toISOString()
}

async function reset(api: ApiContext, request: Request, response: Response): Promise<void> {
  await adjust(api, { request, response }, (body) => {
    new Envelope(body, []).finish('INVALID_REQUEST')
    return null
  })
}

async function topUp(api: ApiContext, request: Request, response: Response): Promise<void> {
  await adjust(api, { request, response }, (body) => {
    const envelope = new Envelope(body, ['amount'])
    const amount = envelope.requiredInteger('amount', { min: 1, max: LIMIT_MAX })
    envelope.finish('INVALID_REQUEST')
    return amount
  })
}

async function adjust(
  api: ApiContext,
  { request, response }: { readonly request: Request; readonly response: Response },
  amountOf: (body: unknown) => number | null,
): Promise<void> {
  new Query(request.url, []).finish()
  const { quota } = request.params
  const consumer = pathName(request)
  const answer = await runOnLeader(api, request, async (body) => {
    const amount = amountOf(body)
    findShown(api, request, { kind: 'Consumer', name: consumer })
    const { totals } = await api.plane.usage.adjust({ consumer, quota: String(quota), amount })
    const [total] = totals
    if (total === undefined) {
      const detail = `${consumer} has no usage of a quota ${String(quota)} yet.`
      throw new RaftwayError('DEFINITION_NOT_FOUND', detail)
    }
    const { used, startMs } = total
    // The period of a quota that never renews starts in 1970.
    const startedAt = startMs === 0 ? null : timeText(startMs)
    return {
      status: 200,
      revision: api.plane.state.revision,
      body: { consumer, quota, used, startedAt },
    }
  })
  sendResponse(response, answer)
}
