import { filtersOf } from './link.ts'
import type { RecordFields, Totals, TotalsRow } from '../contracts.ts'

/** The view in the URL: the time range, the filters, and what the table groups by. */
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
  { id: '1h', title: '1 hour', seconds: 3_600 },
  { id: '24h', title: '24 hours', seconds: 86_400 },
  { id: '7d', title: '7 days', seconds: 604_800 },
  { id: '30d', title: '30 days', seconds: 2_592_000 },
] as const

/** Lengths of a point in the charts, in seconds. */
const STEPS = [1, 5, 10, 15, 30, 60, 300, 900, 1_800, 3_600, 7_200, 14_400, 28_800, 86_400]
const POINTS_MAX = 120

/** Parses the URL. Missing or invalid parameters get their defaults. */
export function viewOf(query: Readonly<Record<string, string>>, fields: RecordFields | null): View {
  const { from = '', to = '', range = '', by = '' } = query
  const span = { from: Date.parse(from), to: to === '' ? Date.now() : Date.parse(to) }
  const isFixed = span.from < span.to
  const chosen = RANGES.find(({ id }) => id === range) ?? RANGES[1]
  const seconds = isFixed ? (span.to - span.from) / 1_000 : chosen.seconds
  return {
    from: isFixed ? from : `-${chosen.id}`,
    to: isFixed ? to : '',
    everySeconds: STEPS.find((step) => seconds / step <= POINTS_MAX) ?? 86_400,
    filters: filtersOf(query),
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

/** The rows with gaps filled: nodes leave out times without requests. Times are seconds since 1970. */
export function pointsOf(
  { from, to, rows }: Totals,
  everySeconds: number,
): { readonly times: readonly number[]; readonly rows: readonly (TotalsRow | null)[] } {
  const found = new Map(rows.map((row) => [Date.parse(row.time ?? '') / 1_000, row]))
  const first = Math.floor(Date.parse(from) / 1_000 / everySeconds) * everySeconds
  const count = Math.ceil((Date.parse(to) / 1_000 - first) / everySeconds)
  const times = Array.from({ length: Math.max(1, count) }, (_, at) => first + at * everySeconds)
  return { times, rows: times.map((time) => found.get(time) ?? null) }
}

/** `status is 5xx`, `client is not 10.0.0.1` */
export function filterText(filter: string, view: View): string {
  const isNot = filter.startsWith('!')
  const [name = '', value = ''] = filter.slice(isNot ? 1 : 0).split(/:(.*)/s)
  const title = titleOf(name, view)
  return `${title} ${isNot ? 'is not' : 'is'} ${value === '' ? 'unknown' : value}`
}

/** The label of a field. */
export function titleOf(field: string, { fields }: View): string {
  return fields.groups.find(({ name }) => name === field)?.title ?? field
}
