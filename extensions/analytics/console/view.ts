import { parseFilters } from './link.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { ANALYTICS, RecordFields, Totals, TotalsRow } from '../contracts.ts'

/** A page of access records. */
export type RecordPage = ResponseOf<typeof ANALYTICS.listRequests>
/** An access record, as the API returns it. */
export type ListedRecord = RecordPage['items'][number]

/** The view in the URL: the time range, the filters, and what the charts and the table group by. */
export type View = {
  /** In the format of the API: an ISO time, or `-1h`. */
  readonly from: string
  /** Empty: until now. */
  readonly to: string
  readonly everySeconds: number
  /** In the format of the API: `api:petstore`. */
  readonly filters: readonly string[]
  readonly by: string
  /** Empty until they are loaded. */
  readonly fields: RecordFields
}

/** Times to choose from. */
export const RANGES = [
  { id: '15m', title: '15 minutes', seconds: 900 },
  { id: '1h', title: 'hour', seconds: 3_600 },
  { id: '24h', title: '24 hours', seconds: 86_400 },
  { id: '7d', title: '7 days', seconds: 604_800 },
  { id: '30d', title: '30 days', seconds: 2_592_000 },
] as const

/** Lengths of a point in the charts, in seconds. */
const STEPS = [1, 5, 10, 15, 30, 60, 300, 900, 1_800, 3_600, 7_200, 14_400, 28_800, 86_400]
const POINTS_MAX = 120
/** Gateways send their records once per second. */
const ARRIVAL_MS = 2_000

/** Parses the URL. Missing or invalid parameters get their defaults. */
export function parseView(
  query: Readonly<Record<string, string>>,
  fields: RecordFields | null,
): View {
  const { from = '', to = '', range = '', by = '' } = query
  const span = { from: Date.parse(from), to: to === '' ? Date.now() : Date.parse(to) }
  const isFixed = span.from < span.to
  const chosen = RANGES.find(({ id }) => id === range) ?? RANGES[1]
  const seconds = isFixed ? (span.to - span.from) / 1_000 : chosen.seconds
  return {
    from: isFixed ? from : `-${chosen.id}`,
    to: isFixed ? to : '',
    everySeconds: STEPS.find((step) => seconds / step <= POINTS_MAX) ?? 86_400,
    filters: parseFilters(query),
    by: (fields?.groups.some(({ name }) => name === by) ?? by !== '') ? by : 'api',
    fields: fields ?? { groups: [], totals: [] },
  }
}

/** The parameters of a call for the view: time and filters. */
export function callQuery({ from, to, filters }: View): string {
  const parameters = new URLSearchParams({ from })
  if (to !== '') parameters.set('to', to)
  for (const filter of filters) parameters.append('filter', filter)
  return parameters.toString()
}

/** A step that is still running is drawn once it has this many seconds. Before that, its rate would be noise. */
const RUNNING_SECONDS_MIN = 60

/** A step of a chart. `time` is its start in seconds since 1970, and `seconds` the part of it that the rows cover. */
export type Step = {
  readonly time: number
  readonly seconds: number
  readonly rows: readonly TotalsRow[]
}

/** Returns every step, including those without requests. Omits the first and the last if too little of them is covered. */
export function listSteps(
  { from, to, rows }: Totals,
  everySeconds: number,
  nowMs: number,
): readonly Step[] {
  const found = Map.groupBy(rows, ({ time = '' }) => Date.parse(time) / 1_000)
  const [start, end] = [
    Date.parse(from) / 1_000,
    Math.min(Date.parse(to), nowMs - ARRIVAL_MS) / 1_000,
  ]
  const first = Math.floor(start / everySeconds) * everySeconds
  return Array.from({ length: Math.max(0, Math.ceil((end - first) / everySeconds)) }, (_, at) => {
    const time = first + at * everySeconds
    const seconds = Math.min(end, time + everySeconds) - Math.max(start, time)
    return { time, seconds, rows: found.get(time) ?? [] }
  }).filter(({ seconds }) => seconds >= Math.min(everySeconds, RUNNING_SECONDS_MIN))
}

/** `status is 5xx`, `client is not 10.0.0.1` */
export function filterText(filter: string, view: View): string {
  const isNot = filter.startsWith('!')
  const [name = '', value = ''] = filter.slice(isNot ? 1 : 0).split(/:(.*)/s)
  const title = fieldLabel(name, view)
  return `${title} ${isNot ? 'is not' : 'is'} ${value === '' ? 'empty' : value}`
}

/** The label of a field. */
export function fieldLabel(field: string, { fields }: View): string {
  return fields.groups.find(({ name }) => name === field)?.title ?? field
}
