import type { Request, Response } from 'express'
import { mergeRecords } from '../store/merge-records.ts'
import { mergeTotals } from '../store/merge-totals.ts'
import type {
  PartialTotals,
  RecordPlace,
  RecordsQuery,
  Selection,
  ShownRecord,
  TotalsQuery,
} from '../store/traffic-query.ts'
import { runInSlices } from '../../../shared/process/slices.ts'
import { Query } from '../../../control-plane/api/bodies/query.ts'
import type { Call } from '../../../control-plane/api/calls.ts'
import { isForwarded } from '../../../control-plane/api/cluster/forward.ts'
import type { ApiContext } from '../../../control-plane/api/context.ts'
import { streamResponse } from '../../../control-plane/api/response.ts'
import { sameFor, visibleApis } from './scope.ts'
import { readGroups, readSelection, SELECTION_PARAMETERS } from './selection.ts'
import { trafficOf } from './traffic.ts'

const OBSERVE = { right: 'observe' } as const

/** Calls about the requests that gateways have served. */
export const ANALYTICS_CALLS: readonly Call[] = [
  { path: '/v1/analytics', methods: { get: { need: OBSERVE, handle: showTotals } } },
  { path: '/v1/analytics/partial', methods: { get: { need: OBSERVE, handle: showPartial } } },
  { path: '/v1/analytics/requests', methods: { get: { need: OBSERVE, handle: showRecords } } },
]

/** Rows of a response, before histograms become percentiles. More would hold up the event loop. */
const ROWS_MAX = 5_000
const RECORDS_DEFAULT = 100
const RECORDS_MAX = 1_000
const SECOND_MS = 1_000

async function showTotals(api: ApiContext, request: Request, response: Response): Promise<void> {
  const query = readTotalsQuery(api, request)
  const { caller } = api.authenticator.admitted(request)
  const { parts, missing } = await trafficOf(api).gather<PartialTotals>(
    () => trafficOf(api).store.ask('totals', query),
    { target: `/v1/analytics/partial?${sameFor(request, query)}`, caller },
  )
  const { rows, hasMore } = await runInSlices(mergeTotals(parts, query))
  const more = hasMore ? { more: true } : {}
  const head = { ...shownRange(query), missing, ...more }
  const { revision } = api.plane.state
  await streamResponse(response, { revision, head, member: 'rows', items: rows })
}

async function showPartial(api: ApiContext, request: Request, response: Response): Promise<void> {
  const { rows, hasMore } = await trafficOf(api).store.ask('totals', readTotalsQuery(api, request))
  const { revision } = api.plane.state
  await streamResponse(response, { revision, head: { hasMore }, member: 'rows', items: rows })
}

async function showRecords(api: ApiContext, request: Request, response: Response): Promise<void> {
  const query = readRecordsQuery(api, request)
  const { caller } = api.authenticator.admitted(request)
  const here = async (): Promise<{ readonly items: readonly ShownRecord[] }> => ({
    items: await trafficOf(api).store.ask('records', query),
  })
  const { revision } = api.plane.state
  if (isForwarded(request)) {
    const { items } = await here()
    await streamResponse(response, { revision, head: {}, member: 'items', items })
    return
  }
  const target = `/v1/analytics/requests?${sameFor(request, query)}`
  const { parts, missing } = await trafficOf(api).gather(here, { target, caller })
  const lists = parts.map(({ items }) => items)
  const items = mergeRecords(lists, query.limit)
  const last = items.length === query.limit ? items.at(-1) : undefined
  const cursor = last === undefined ? null : `${last.time}~${last.requestId ?? ''}`
  const head = { ...shownRange(query), cursor, missing }
  const shown = items.map(shownRecord)
  await streamResponse(response, { revision, head, member: 'items', items: shown })
}

function shownRecord(record: ShownRecord): object {
  return { ...record, time: new Date(Number(record.time)).toISOString() }
}

function shownRange({ fromMs, toMs }: Selection): { readonly from: string; readonly to: string } {
  return { from: new Date(fromMs).toISOString(), to: new Date(toMs).toISOString() }
}

function readTotalsQuery(api: ApiContext, request: Request): TotalsQuery {
  const query = new Query(request.url, [...SELECTION_PARAMETERS, 'every', 'by', 'limit'])
  const selection = readSelection(query, api.clock.now())
  const by = readGroups(query)
  const every = query.integer('every', { min: 1, max: 366 * 24 * 3_600 })
  const everyMs = every === undefined ? null : every * SECOND_MS
  const spanMs = Math.max(0, selection.toMs - selection.fromMs)
  const slots = everyMs === null ? 1 : Math.ceil(spanMs / everyMs) + 1
  if (slots > ROWS_MAX)
    query.issue('every', `makes ${slots} rows, and there may be ${ROWS_MAX}: choose longer steps`)
  const groups = Math.max(1, Math.floor(ROWS_MAX / slots))
  const limit = query.integer('limit', { min: 1, max: ROWS_MAX }) ?? groups
  query.finish()
  const apis = visibleApis(api, request)
  return { ...selection, apis, by, everyMs, groupsMax: Math.min(limit, groups) }
}

function readRecordsQuery(api: ApiContext, request: Request): RecordsQuery {
  const query = new Query(request.url, [...SELECTION_PARAMETERS, 'limit', 'cursor'])
  const selection = readSelection(query, api.clock.now())
  const limit = query.integer('limit', { min: 1, max: RECORDS_MAX }) ?? RECORDS_DEFAULT
  const before = readPlace(query)
  query.finish()
  return { ...selection, apis: visibleApis(api, request), limit, before }
}

function readPlace(query: Query): RecordPlace | null {
  const text = query.text('cursor')
  if (text === undefined) return null
  const [, time = '', requestId = ''] = /^(\d{1,15})~(.*)$/s.exec(text) ?? []
  if (time === '') query.issue('cursor', 'must come from an earlier response')
  return { timeMs: Number(time), requestId }
}
