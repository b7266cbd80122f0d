import { coveredSql, IS_ERROR_SQL } from '../store/conditions.ts'
import { bucketSql } from '../store/histogram.ts'
import {
  RESULT_FIELDS,
  TOTAL_FIELDS,
  type GroupValue,
  type PartialRow,
  type PartialTotals,
  type TotalsQuery,
} from '../store/traffic-query.ts'
import { Conditions, TIME_MS_SQL, type Range } from './conditions.ts'
import type { Connection } from './connection.ts'

/** A table with counts of records by some fields, in time slots of one length. */
export type Rollup = {
  readonly name: string
  readonly slotMs: number
  /** The columns that identify a row, in the order in which rows are sorted. */
  readonly keys: readonly string[]
}

const BY_API = ['time', 'api', ...RESULT_FIELDS, 'reason']
const APIS_BY_HOUR = { name: 'apis_1h', slotMs: 3_600_000, keys: BY_API }

/**
 * A query uses the first family that has all of its fields, and within it the longest slots that fit. Consumers and targets multiply
 * the rows, so they have their own rollups with long slots. The charts of the overview have steps of ten seconds.
 */
const FAMILIES: readonly (readonly Rollup[])[] = [
  [APIS_BY_HOUR, { name: 'statuses_10s', slotMs: 10_000, keys: ['time', ...RESULT_FIELDS] }],
  [
    APIS_BY_HOUR,
    { name: 'apis_1m', slotMs: 60_000, keys: BY_API },
    { name: 'apis_10s', slotMs: 10_000, keys: BY_API },
  ],
  [
    {
      name: 'consumers_15m',
      slotMs: 900_000,
      keys: ['consumer', 'time', 'credential', 'api', ...RESULT_FIELDS],
    },
  ],
  [
    {
      name: 'routes_15m',
      slotMs: 900_000,
      keys: ['time', 'api', 'route', 'method', 'upstream', 'target', ...RESULT_FIELDS],
    },
  ],
]

/** All rollups. A release that changes the keys of one must give it a new name, and fill it. */
export const ROLLUPS = [...new Set(FAMILIES.flat())]

/**
 * The columns of a rollup besides its keys. SummingMergeTree adds up the numbers, and merges a Nested column by its first member if its
 * name ends with `Map`. `pluginsMap` has the entries `#FIELD` (records that the total covers), `FIELD` (their sum) and `FIELD:BUCKET`.
 */
export const COUNT_COLUMNS_SQL = `requests Int64, errors Int64, sent Int64, received Int64,
  durationsMap Nested(bucket Int32, requests Int64), pluginsMap Nested(name String, amount Float64)`

const histogramSql = (column: string, condition: string): string =>
  `sumMapIf([assumeNotNull(${bucketSql(column)})], [toInt64(1)], ${condition})`

const PLUGIN_ENTRIES = TOTAL_FIELDS.map((field) => {
  const { name, type } = field
  const [column, covered] = [`"${name}"`, coveredSql(field)]
  const histogram = histogramSql(column, `${covered} AND ${column} IS NOT NULL`)
  const [names, amounts] =
    type === 'millis'
      ? [`arrayMap(each -> concat('${name}:', each), ${histogram}.1)`, `${histogram}.2`]
      : [`['${name}']`, `[sumIf(${column}, ${covered})]`]
  return {
    names: [`['#${name}']`, names],
    amounts: [`[countIf(${covered})]`, amounts].map((each) => `CAST(${each}, 'Array(Float64)')`),
  }
})

/** Aggregates records into the values of COUNT_COLUMNS_SQL. */
const COUNTS_SQL = `toInt64(count()) AS requests, toInt64(countIf(${IS_ERROR_SQL})) AS errors,
  sum("requestBytes") AS sent, sum("responseBytes") AS received,
  ${histogramSql('"durationMs"', 'true')}.1 AS buckets, ${histogramSql('"durationMs"', 'true')}.2 AS counts,
  arrayConcat(${['emptyArrayString()', ...PLUGIN_ENTRIES.flatMap(({ names }) => names)].join()}) AS plugin_names,
  arrayConcat(${['emptyArrayFloat64()', ...PLUGIN_ENTRIES.flatMap(({ amounts }) => amounts)].join()}) AS plugin_amounts`

/** ClickHouse's own functions for time slots begin anew at midnight. */
function slotSql(slotMs: number | null): string {
  return `${slotMs === null ? 'toInt64(0)' : `intDiv(${TIME_MS_SQL}, ${slotMs}) * ${slotMs}`} AS slot`
}

/** The rows that some records add to a rollup, as SQL. With the sign -1, the rows cancel those records. */
export function rollUpSql({ slotMs, keys }: Rollup, records: string, sign: 1 | -1): string {
  const fields = keys.filter((key) => key !== 'time').map((key) => `"${key}"`)
  const shown = keys.map((key) =>
    key === 'time' ? `fromUnixTimestamp64Milli(slot, 'UTC') AS "time"` : `"${key}"`,
  )
  const sums = ['requests', 'errors', 'sent', 'received'].map((n) => `${sign} * cells.${n} AS ${n}`)
  return `SELECT ${[...shown, ...sums].join()},
      buckets AS "durationsMap.bucket", arrayMap(each -> ${sign} * each, counts) AS "durationsMap.requests",
      arrayFilter((name, amount) -> amount != 0, plugin_names, plugin_amounts) AS "pluginsMap.name",
      arrayMap(each -> ${sign} * each, arrayFilter(each -> each != 0, plugin_amounts)) AS "pluginsMap.amount"
    FROM (SELECT ${slotSql(slotMs)}, ${fields.join()}, ${COUNTS_SQL} FROM ${records}
      GROUP BY slot, ${fields.join()}) AS cells`
}

/** A table, and the ranges of a query that it answers. */
type Source = { readonly table: string; readonly ranges: readonly Range[] }

/** Divides the range of a query among rollups. The last source is `records`, for the ends that fill no slot. */
export function selectSources(query: Omit<TotalsQuery, 'groupsMax'>): readonly Source[] {
  const { by, everyMs, filters, apis, fromMs, toMs } = query
  const needed = [...by, ...filters.map(({ field }) => field), ...(apis === null ? [] : ['api'])]
  const family = FAMILIES.find((all) =>
    all.every(({ keys }) => needed.every((field) => keys.includes(field))),
  )
  // Records of a former API of the same name can only be told apart by their exact times.
  const exactUntilMs = (apis ?? []).reduce((ms, { sinceMs }) => Math.max(ms, sinceMs), fromMs)
  const sources: Source[] = []
  let rest: readonly Range[] = [[fromMs, toMs]]
  for (const { name, slotMs } of family ?? []) {
    if ((everyMs ?? 0) % slotMs !== 0) continue
    const ranges: Range[] = []
    rest = rest.flatMap(([startMs, endMs]): Range[] => {
      const firstMs = Math.ceil(Math.max(startMs, exactUntilMs) / slotMs) * slotMs
      const lastMs = Math.floor(endMs / slotMs) * slotMs
      if (firstMs >= lastMs) return [[startMs, endMs]]
      ranges.push([firstMs, lastMs])
      return [
        [startMs, firstMs],
        [lastMs, endMs],
      ]
    })
    if (ranges.length > 0) sources.push({ table: name, ranges })
  }
  return [...sources, { table: 'records', ranges: rest.filter(([from, to]) => from < to) }]
}

type Slot = readonly [
  timeMs: number,
  requests: number,
  errors: number,
  requestBytes: number,
  responseBytes: number,
  histogram: string,
  plugins: readonly [names: readonly string[], amounts: readonly number[]],
]

/** Counts records by group and time slot. Returns one group more than `groupsMax`, if there is one. */
export async function selectTotals(
  connection: Connection,
  query: TotalsQuery,
): Promise<PartialTotals> {
  const { by, everyMs, groupsMax } = query
  const conditions = new Conditions()
  const matching = conditions.matching(query)
  const groups = by.map((field) => `"${field}"`)
  const keys = [...groups, 'slot'].join()
  const cells = selectSources(query).map(({ table, ranges }) => {
    const head = `SELECT ${[...groups, slotSql(everyMs)].join()}`
    const from = `FROM ${connection.table(table)} WHERE ${conditions.during(ranges)} AND ${matching}`
    if (table === 'records') return `${head}, ${COUNTS_SQL} ${from} GROUP BY ${keys}`
    return `${head}, requests, errors, sent, received, durationsMap.bucket AS buckets, durationsMap.requests AS counts,
      pluginsMap.name AS plugin_names, pluginsMap.amount AS plugin_amounts ${from}`
  })
  // The rows of a forgotten consumer add up to zero.
  const slots = `SELECT ${keys}, sum(requests) AS total, sumMap(buckets, counts) AS all_durations,
      (slot, total, sum(errors), sum(sent), sum(received),
        arrayStringConcat(arrayMap((at, n) -> concat(at, ':', n), all_durations.1, all_durations.2), ','),
        sumMap(plugin_names, plugin_amounts)) AS all_counts
    FROM (${cells.join(' UNION ALL ')}) GROUP BY ${keys} HAVING total > 0`
  const largest = `GROUP BY ${groups.join()} ORDER BY sum(total) DESC, ${groups.join()} LIMIT ${groupsMax + 1}`
  const found = await connection.rows<readonly [readonly Slot[], ...GroupValue[]]>(
    `SELECT ${['groupArray(all_counts)', ...groups].join()} FROM (${slots}) ${by.length === 0 ? '' : largest}`,
    conditions,
  )
  return {
    rows: found.flatMap(([all, ...group]) => all.map((slot) => toRow(group, slot, query))),
    hasMore: found.length > groupsMax,
  }
}

function toRow(group: readonly GroupValue[], slot: Slot, { everyMs }: TotalsQuery): PartialRow {
  const [timeMs, requests, errors, requestBytes, responseBytes, histogram, [names, amounts]] = slot
  const entries = new Map(names.map((name, at) => [name, amounts[at] ?? 0]))
  const covered = TOTAL_FIELDS.filter(({ name }) => (entries.get(`#${name}`) ?? 0) > 0)
  const totals = covered.map(({ name, type }) => {
    if (type !== 'millis') return [name, entries.get(name) ?? 0] as const
    const buckets = names.filter((key) => key.startsWith(`${name}:`))
    return [name, buckets.map((key) => `${key.split(':')[1]}:${entries.get(key)}`).join()] as const
  })
  return {
    group,
    timeMs: everyMs === null ? null : timeMs,
    requests,
    errors,
    requestBytes,
    responseBytes,
    histogram,
    ...(totals.length > 0 && { totals: Object.fromEntries(totals) }),
  }
}
