import { mergeRecords } from '../store/merge-records.ts'
import { mergeTotals } from '../store/merge-totals.ts'
import {
  GROUP_FIELDS,
  percentileName,
  STORED_FIELDS,
  TOTAL_FIELDS,
  type PartialTotals,
  type RecordsQuery,
  type Selection,
  type ShownRecord,
  type TotalsQuery,
} from '../store/traffic-query.ts'
import { runInSlices } from '#shared/process/slices.ts'
import {
  type Call,
  type IncomingCall,
  sendLong,
  localCall,
  rawCall,
} from '#control-plane/api/calls.ts'
import type { Caller } from '#control-plane/access/caller.ts'
import { readCurrency } from '#control-plane/api/caller-info.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { isForwarded } from '#control-plane/api/cluster/forward.ts'
import { streamResponse } from '#control-plane/api/response.ts'
import { sameFor, visibleApis } from './scope.ts'
import { parseMoment, buildSelection, withoutRepeats } from './selection.ts'
import { trafficOf } from './traffic.ts'
import { ANALYTICS, ROWS_MAX, type RecordFields, type TotalsRow } from '../contracts.ts'
import { invalidParameter } from '#control-plane/api/input.ts'

/** Calls about the requests that gateways have served. */
export const ANALYTICS_CALLS: readonly Call[] = [
  rawCall(ANALYTICS.getAnalytics, showTotals),
  rawCall(ANALYTICS.getPartialAnalytics, async (call) => {
    trafficOf(call.api).checkRequest(call.request)
    await sendLong(
      call,
      'rows',
      await trafficOf(call.api).store.call('totals', readTotalsQuery(call)),
    )
  }),
  rawCall(ANALYTICS.listRequests, showRecords),
  localCall(ANALYTICS.listRecordFields, ({ api }) => describeFields(readCurrency(api.plane))),
  localCall(
    ANALYTICS.forgetConsumer,
    async ({ api, request, params: { name: consumer }, query }) => {
      const untilMs = parseMoment(query.until, api.clock.now()) ?? api.clock.now()
      const traffic = trafficOf(api)
      if (traffic.hasStore && !traffic.sharesWithSender(request))
        await traffic.store.call('forget', { consumer, untilMs })
      const later = isForwarded(request)
        ? []
        : await traffic.forgetting.notifyAll({ consumer, untilMs })
      return { consumer, until: new Date(untilMs).toISOString(), later }
    },
  ),
]

const SECOND_MS = 1_000

type TotalsCall = IncomingCall<typeof ANALYTICS.getAnalytics>
type RecordsCall = IncomingCall<typeof ANALYTICS.listRequests>

/** This node, and the caller for whom it queries the others. */
type QuerySource = { readonly api: ApiContext; readonly caller: Caller }

/** Adds up the records of all nodes. `parameters` is the same query as the text of a URL, for the other nodes. */
export async function gatherTotals(
  { api, caller }: QuerySource,
  query: TotalsQuery,
  parameters: string,
) {
  const { parts, missing } = await trafficOf(api).gather<PartialTotals>(
    () => trafficOf(api).store.call('totals', query),
    { target: `/v1/analytics/partial?${parameters}`, caller },
  )
  return { ...(await runInSlices(mergeTotals(parts, query))), missing }
}

/** Returns the latest records of all nodes. `parameters` is as in `gatherTotals`. */
export async function gatherRecords(
  { api, caller }: QuerySource,
  query: RecordsQuery,
  parameters: string,
) {
  const { parts, missing } = await trafficOf(api).gather<{
    readonly items: readonly ShownRecord[]
  }>(async () => ({ items: await trafficOf(api).store.call('records', query) }), {
    target: `/v1/analytics/requests?${parameters}`,
    caller,
  })
  const lists = parts.map(({ items }) => items)
  return { items: mergeRecords(lists, query.limit), missing }
}

async function showTotals(call: TotalsCall): Promise<void> {
  const { api, request } = call
  const query = readTotalsQuery(call)
  const { caller } = api.authenticator.admitted(request)
  const { rows, hasMore, missing } = await gatherTotals(
    { api, caller },
    query,
    sameFor(request, query),
  )
  await sendLong(call, 'rows', {
    ...shownRange(api, query),
    missing,
    more: hasMore || undefined,
    // `mergeTotals` builds rows by the names of fields.
    rows: rows as readonly TotalsRow[],
  })
}

async function showRecords(call: RecordsCall): Promise<void> {
  const { api, request, response } = call
  const query = readRecordsQuery(call)
  const { caller } = api.authenticator.admitted(request)
  const { revision } = api.plane.state
  if (isForwarded(request)) {
    trafficOf(api).checkRequest(request)
    const items = await trafficOf(api).store.call('records', query)
    await streamResponse(response, { revision, head: {}, member: 'items', items })
    return
  }
  const { items, missing } = await gatherRecords({ api, caller }, query, sameFor(request, query))
  const last = items.length === query.limit ? items.at(-1) : undefined
  const cursor = last === undefined ? null : `${last.time}~${last.requestId ?? ''}`
  const shown = items.map((record) => ({
    ...record,
    time: new Date(Number(record.time)).toISOString(),
  }))
  await sendLong(call, 'items', { ...shownRange(api, query), cursor, missing, items: shown })
}

/** Of the gateway's own fields, only those with a title are offered. A duration's total is its median. */
function describeFields(currency: string): RecordFields {
  const groups = STORED_FIELDS.filter(
    ({ name, title, plugin }) => GROUP_FIELDS.includes(name) && (title ?? plugin) !== null,
  )
  return {
    groups: groups
      .map(({ name, title = name }) => ({ name, title }))
      .toSorted((a, b) => a.title.localeCompare(b.title, 'en')),
    totals: TOTAL_FIELDS.map(({ name, title = name, type, isMoney }) =>
      type === 'count' || type === 'amount'
        ? { name, title, type, ...(isMoney === true && { currency }) }
        : { name: percentileName(name, 50), title, type: 'millis' },
    ),
  }
}

function shownRange(api: ApiContext, { fromMs, toMs }: Selection) {
  const untilMs = trafficOf(api).sampleUntilMs ?? 0
  return {
    from: new Date(fromMs).toISOString(),
    to: new Date(toMs).toISOString(),
    ...(fromMs < untilMs && { sampleUntil: new Date(untilMs).toISOString() }),
  }
}

function readTotalsQuery({ api, request, query }: Omit<TotalsCall, 'contract'>): TotalsQuery {
  const selection = buildSelection(query, api.clock.now())
  const { by = [], every } = query
  const everyMs = every === undefined ? null : every * SECOND_MS
  const spanMs = Math.max(0, selection.toMs - selection.fromMs)
  const slots = everyMs === null ? 1 : Math.ceil(spanMs / everyMs) + 1
  if (slots > ROWS_MAX)
    throw invalidParameter(
      'every',
      `would produce ${slots} rows, but the limit is ${ROWS_MAX}: choose longer steps`,
    )
  const groups = Math.max(1, Math.floor(ROWS_MAX / slots))
  const limit = query.limit ?? groups
  const apis = visibleApis(api, request)
  return {
    ...withoutRepeats({ ...selection, apis }, by),
    by,
    everyMs,
    groupsMax: Math.min(limit, groups),
  }
}

function readRecordsQuery({ api, request, query }: RecordsCall): RecordsQuery {
  const selection = buildSelection(query, api.clock.now())
  const [, time, requestId = ''] = /^(\d+)~(.*)$/s.exec(query.cursor ?? '') ?? []
  const before = time === undefined ? null : { timeMs: Number(time), requestId }
  const apis = visibleApis(api, request)
  return { ...withoutRepeats({ ...selection, apis }), limit: query.limit, before }
}
