import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api'
import {
  buildCondition,
  coveredSql,
  HAS_TOTALS_SQL,
  IS_ERROR_SQL,
  type SqlValues,
} from './conditions.ts'
import { bucketSql } from './histogram.ts'
import { cubeFor, rollupName } from './rollup.ts'
import { findFiles, type ClosedFile, type Sources } from './sources.ts'
import {
  TOTAL_FIELDS,
  type GroupValue,
  type PartialRow,
  type PartialTotals,
  type TotalsQuery,
} from './traffic-query.ts'

/** Records, or counts of records, and the condition for them. */
type Source = { readonly from: string; readonly where: string; readonly isRolledUp: boolean }

/**
 * Counts records by group and time slot. Finds the largest groups first, and reads the durations of these only: a field may have a
 * million values. Files that are within the range are counted by their rollups, if these have the fields.
 */
export async function selectTotals(
  connection: DuckDBConnection,
  closed: Sources,
  query: TotalsQuery,
): Promise<PartialTotals> {
  const { by, groupsMax } = query
  const { sources, covered, values } = await selectSources(connection, closed, query)
  const groups = by.map((field) => `"${field}"`)
  const totals = groups.length === 0 ? totalSql(sources, query) : groupsSql(sources, groups, query)
  const sql = withPluginTotalsSql(totals, covered, groups, query)
  const rows = (await connection.runAndReadAll(sql, values)).getRows()
  return {
    rows: rows.map((row) => toRow(row, by.length)),
    hasMore: Number(rows[0]?.[by.length + GROUP_COUNT_AT] ?? 0) > groupsMax,
  }
}

/** Returns the tables and files that have the records of a query, or their counts. */
export async function selectSources(
  connection: DuckDBConnection,
  closed: Sources,
  query: TotalsQuery,
): Promise<{
  readonly sources: readonly Source[]
  /** The records that the totals of plugins' fields cover, as SQL. */
  readonly covered: string
  readonly values: SqlValues
}> {
  const { fromMs, toMs } = query
  const cube = cubeFor(query)
  const files = await findFiles(connection, query)
  const isWhole = (file: ClosedFile): boolean => file.fromMs >= fromMs && file.toMs < toMs
  const rolledUp = cube === null ? new Set() : await rolledUpFiles(connection, cube)
  const inRollup = files.filter((file) => isWhole(file) && rolledUp.has(file.id))
  const whole = files.filter((file) => isWhole(file) && !rolledUp.has(file.id))
  const partly = files.filter((file) => !isWhole(file))
  const { time, rest, values } = buildCondition(query)
  const where = `${time} AND ${rest}`
  const sources: Source[] = [{ from: 'recent', where, isRolledUp: false }]
  if (partly.length > 0) sources.push({ from: await closed.sql(partly), where, isRolledUp: false })
  if (whole.length > 0) {
    // A condition for the time would make this five times as slow, although all records meet it.
    sources.push({ from: await closed.sql(whole), where: rest, isRolledUp: false })
  }
  if (inRollup.length > 0 && cube !== null) {
    const isIn = `file IN (${inRollup.map(({ id }) => id).join(', ')})`
    sources.push({ from: rollupName(cube), where: `${isIn} AND ${rest}`, isRolledUp: true })
  }
  const withTotals = files.filter(({ hasTotals }) => hasTotals)
  const covered = ['recent', ...(withTotals.length === 0 ? [] : [await closed.sql(withTotals)])]
    .map((from) => `SELECT * FROM ${from} AS records WHERE ${HAS_TOTALS_SQL} AND ${where}`)
    .join(' UNION ALL BY NAME ')
  return { sources, covered, values }
}

async function rolledUpFiles(
  connection: DuckDBConnection,
  cube: number,
): Promise<ReadonlySet<number>> {
  const found = await connection.runAndReadAll(`SELECT DISTINCT file FROM ${rollupName(cube)}`)
  return new Set(found.getRows().map(([file]) => Number(file)))
}

/** One row for each bucket of a rollup's row. The first one has the bytes of all. */
const UNNEST_SQL = `unnest(buckets) AS bucket, coalesce(unnest(counts), 1) AS count,
  unnest(["requestBytes"]) AS sent, unnest(["responseBytes"]) AS received`

/** Counts by group, slot and bucket of durations. `join` selects some of the records. */
function cellsSql(
  sources: readonly Source[],
  groups: readonly string[],
  { everyMs, join }: Pick<TotalsQuery, 'everyMs'> & { readonly join: string },
): string {
  const head = [...groups, slotSql(everyMs), 'bucket'].join(', ')
  const parts = sources.map(({ from, where, isRolledUp }) => {
    const records = `${from} AS records ${join} WHERE ${where}`
    return isRolledUp
      ? `SELECT ${head}, sum(count) AS requests, sum(count) FILTER (${IS_ERROR_SQL}) AS errors,
          sum(sent) AS sent, sum(received) AS received
        FROM (SELECT *, ${UNNEST_SQL} FROM ${records}) AS records GROUP BY ALL`
      : `SELECT ${head}, count(*) AS requests, count(*) FILTER (${IS_ERROR_SQL}) AS errors,
          sum("requestBytes") AS sent, sum("responseBytes") AS received
        FROM ${records} GROUP BY ALL`
  })
  return parts.join(' UNION ALL ')
}

function slotSql(everyMs: number | null): string {
  return `${everyMs === null ? 'NULL::BIGINT' : `"time" // ${everyMs} * ${everyMs}`} AS slot`
}

/**
 * Adds a column for each of TOTAL_FIELDS to the rows of `totals`. It is null if the total covers no record of the row. The values
 * come from the records, not from rollups, so a store without such records pays almost nothing for them.
 */
function withPluginTotalsSql(
  totals: string,
  covered: string,
  groups: readonly string[],
  { everyMs }: TotalsQuery,
): string {
  if (TOTAL_FIELDS.length === 0) return totals
  const keys = [...groups, 'slot']
  const isSame = keys.map((key) => `totals.${key} IS NOT DISTINCT FROM sums.${key}`)
  const cells = TOTAL_FIELDS.map((field, at) =>
    field.type === 'millis'
      ? `${bucketSql(`"${field.name}"`)} AS bucket_${at}, sum(1) FILTER (${coveredSql(field)}) AS cell_${at}`
      : `sum("${field.name}") FILTER (${coveredSql(field)}) AS cell_${at}`,
  )
  const sums = TOTAL_FIELDS.map(({ type }, at) =>
    type === 'millis'
      ? `CASE WHEN sum(cell_${at}) > 0 THEN coalesce(string_agg(bucket_${at} || ':' || cell_${at}, ','), '') END AS sum_${at}`
      : `sum(cell_${at})::DOUBLE AS sum_${at}`,
  )
  const columns = TOTAL_FIELDS.map((_, at) => `sum_${at}`)
  return `SELECT totals.*, ${columns.join(', ')} FROM (${totals}) AS totals LEFT JOIN (
      SELECT ${[...keys, ...sums].join(', ')}
      FROM (SELECT ${[...groups, slotSql(everyMs), ...cells].join(', ')} FROM (${covered}) GROUP BY ALL)
      GROUP BY ALL
    ) AS sums ON ${isSame.join(' AND ')}`
}

/** Turns buckets into histograms. */
function slotsSql(keys: string): string {
  return `buckets AS (
      SELECT ${keys}, bucket, sum(requests) AS requests, sum(errors) AS errors,
        sum(sent) AS sent, sum(received) AS received
      FROM cells GROUP BY ${keys}, bucket
    )
    SELECT ${keys}, sum(requests)::DOUBLE, coalesce(sum(errors), 0)::DOUBLE, sum(sent)::DOUBLE,
      sum(received)::DOUBLE, string_agg(concat(bucket, ':', requests), ',')`
}

function totalSql(sources: readonly Source[], { everyMs }: TotalsQuery): string {
  return `WITH cells AS (${cellsSql(sources, [], { everyMs, join: '' })}), ${slotsSql('slot')}, 1
    FROM buckets GROUP BY slot`
}

function groupsSql(
  sources: readonly Source[],
  groups: readonly string[],
  { everyMs, groupsMax }: TotalsQuery,
): string {
  const keys = groups.join(', ')
  const counts = sources.map(
    ({
      from,
      where,
      isRolledUp,
    }) => `SELECT ${keys}, ${isRolledUp ? 'sum(requests)' : 'count(*)'} AS requests
      FROM ${from} AS records WHERE ${where} GROUP BY ALL`,
  )
  const isSame = groups.map((group) => `largest.${group} IS NOT DISTINCT FROM records.${group}`)
  // EXISTS would copy all records first.
  const join = `SEMI JOIN largest ON ${isSame.join(' AND ')}`
  return `WITH largest AS MATERIALIZED (
      SELECT ${keys}, sum(requests) AS total FROM (${counts.join(' UNION ALL ')}) AS counts
      GROUP BY ${keys} ORDER BY total DESC, ${keys} LIMIT ${groupsMax + 1}
    ), cells AS (${cellsSql(
      sources,
      groups.map((group) => `records.${group}`),
      { everyMs, join },
    )}), ${slotsSql(`${keys}, slot`)}, (SELECT count(*) FROM largest)
    FROM buckets GROUP BY ${keys}, slot`
}

/** Where a row has the number of groups, after the values of its group. The totals of plugins' fields follow. */
const GROUP_COUNT_AT = 6

function toRow(row: readonly DuckDBValue[], groups: number): PartialRow {
  const [timeMs, requests, errors, sent, received, histogram] = row.slice(groups)
  const totals = TOTAL_FIELDS.flatMap(({ name }, at) => {
    const total = groupValue(row[groups + GROUP_COUNT_AT + 1 + at] ?? null)
    return total === null ? [] : [[name, total] as const]
  })
  return {
    group: row.slice(0, groups).map(groupValue),
    timeMs: timeMs === null ? null : Number(timeMs),
    requests: Number(requests),
    errors: Number(errors),
    requestBytes: Number(sent),
    responseBytes: Number(received),
    histogram: String(histogram),
    ...(totals.length > 0 && { totals: Object.fromEntries(totals) }),
  }
}

function groupValue(value: DuckDBValue): GroupValue {
  if (typeof value === 'bigint') return Number(value)
  return typeof value === 'string' || typeof value === 'number' ? value : null
}
