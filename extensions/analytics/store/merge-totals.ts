import { percentiles, readHistogram } from './histogram.ts'
import {
  percentileName,
  TOTAL_FIELDS,
  type GroupValue,
  type PartialRow,
  type PartialTotals,
  type TotalsQuery,
} from './traffic-query.ts'

/** One row of a response, with the values of `by` under their names. */
export type TotalsRow = Readonly<Record<string, GroupValue>>

type Sum = {
  readonly group: readonly GroupValue[]
  readonly timeMs: number | null
  requests: number
  errors: number
  requestBytes: number
  responseBytes: number
  /** One of each node. */
  readonly histograms: string[]
  readonly totals: PartialRow['totals'][]
}

type Group = { readonly key: string; requests: number; readonly slots: Map<number | null, Sum> }

/**
 * Merges the results of several nodes. Without time slots, the groups with the most requests come first. With time slots, the rows are
 * in order of time. Yields after each row: thousands take longer than an election.
 */
export function* mergeTotals(
  parts: readonly PartialTotals[],
  { by, groupsMax }: Pick<TotalsQuery, 'by' | 'groupsMax'>,
): Generator<
  undefined,
  { readonly rows: readonly TotalsRow[]; readonly hasMore: boolean },
  undefined
> {
  const groups = yield* grouped(parts)
  const largest = [...groups.values()].toSorted(
    (a, b) => b.requests - a.requests || (a.key < b.key ? -1 : 1),
  )
  const sums = largest.slice(0, groupsMax).flatMap(({ slots }) => [...slots.values()])
  const rows: TotalsRow[] = []
  for (const sum of sums.toSorted((a, b) => (a.timeMs ?? 0) - (b.timeMs ?? 0))) {
    yield
    rows.push(toRow(sum, by))
  }
  return { rows, hasMore: largest.length > groupsMax || parts.some(({ hasMore }) => hasMore) }
}

function* grouped(
  parts: readonly PartialTotals[],
): Generator<undefined, ReadonlyMap<string, Group>, undefined> {
  const groups = new Map<string, Group>()
  for (const { rows } of parts) {
    for (const { group, timeMs, histogram, totals, ...row } of rows) {
      yield
      const key = JSON.stringify(group)
      const found: Group = groups.get(key) ?? { key, requests: 0, slots: new Map() }
      groups.set(key, found)
      found.requests += row.requests
      const sum = found.slots.get(timeMs)
      if (sum === undefined) {
        found.slots.set(timeMs, {
          group,
          timeMs,
          ...row,
          histograms: [histogram],
          totals: [totals],
        })
        continue
      }
      sum.requests += row.requests
      sum.errors += row.errors
      sum.requestBytes += row.requestBytes
      sum.responseBytes += row.responseBytes
      sum.histograms.push(histogram)
      sum.totals.push(totals)
    }
  }
  return groups
}

function toRow(sum: Sum, by: TotalsQuery['by']): TotalsRow {
  const { timeMs, group, requests, errors, requestBytes, responseBytes, histograms } = sum
  const durations = percentiles(readHistogram(histograms), [0.5, 0.95, 0.99])
  const [p50Ms = 0, p95Ms = 0, p99Ms = 0] = durations
  return {
    ...(timeMs === null ? {} : { time: new Date(timeMs).toISOString() }),
    ...Object.fromEntries(by.map((field, at) => [field, group[at] ?? null])),
    requests,
    errors,
    requestBytes,
    responseBytes,
    p50Ms,
    p95Ms,
    p99Ms,
    ...pluginTotals(sum.totals),
  }
}

function pluginTotals(parts: Sum['totals']): TotalsRow {
  const row: Record<string, GroupValue> = {}
  for (const { name, type } of TOTAL_FIELDS) {
    const values = parts.flatMap((part) => part?.[name] ?? [])
    if (values.length === 0) continue
    if (type !== 'millis') {
      const sum = values.reduce<number>((all, value) => all + Number(value), 0)
      // Records have nine decimals. Further ones are rounding errors.
      row[name] = Number(sum.toFixed(9))
      continue
    }
    const histograms = values.map(String).filter((text) => text !== '')
    const [p50 = null, p95 = null] =
      histograms.length === 0 ? [] : percentiles(readHistogram(histograms), [0.5, 0.95])
    row[percentileName(name, 50)] = p50
    row[percentileName(name, 95)] = p95
  }
  return row
}
