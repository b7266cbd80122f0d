import { localCaller } from '#control-plane/access/caller.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { gatherRecords, gatherTotals } from '#extensions/analytics/api/calls.ts'
import { filterSchema, withoutRepeats } from '#extensions/analytics/api/selection.ts'
import type { Usage } from '../contracts.ts'

const DAY_MS = 86_400_000
const ERRORS_MAX = 20

/** Reads what a developer may know about their own requests. Rejects with ANALYTICS_OFF, or if no node responds. */
export async function readTraffic(
  api: ApiContext,
  consumer: string,
  fromMs: number,
): Promise<Usage['traffic']> {
  const source = { api, caller: localCaller('') }
  const range = { fromMs, toMs: Math.max(api.clock.now(), fromMs) + 1 }
  const own = select(range, [`consumer:${consumer}`])
  const failed = select(range, [`consumer:${consumer}`, '!outcome:ok'])
  const [days, errors] = await Promise.all([
    gatherTotals(
      source,
      { ...own.query, by: [], everyMs: DAY_MS, groupsMax: 1 },
      `${own.parameters}&every=${DAY_MS / 1_000}`,
    ),
    gatherRecords(
      source,
      { ...failed.query, limit: ERRORS_MAX, before: null },
      `${failed.parameters}&limit=${ERRORS_MAX}`,
    ),
  ])
  const text = (value: unknown): string | null => (typeof value === 'string' ? value : null)
  return {
    isPartial: days.missing.length + errors.missing.length > 0,
    days: days.rows
      .map((row) => ({ day: String(row['time']).slice(0, 10), requests: Number(row['requests']) }))
      .filter(({ requests }) => requests > 0),
    errors: errors.items.map((record) => ({
      time: new Date(Number(record['time'])).toISOString(),
      method: text(record['method']) ?? '',
      path: text(record['path']) ?? '',
      status: Number(record['status']),
      code: text(record['code']),
      requestId: text(record['requestId']),
    })),
  }
}

/** Returns the query for this node, and the same as parameters for the others. */
function select(
  range: { readonly fromMs: number; readonly toMs: number },
  texts: readonly string[],
) {
  const filters = texts.map((text) => filterSchema.parse(text))
  const [from, to] = [range.fromMs, range.toMs].map((ms) => new Date(ms).toISOString())
  const conditions = texts.map((text) => `&filter=${encodeURIComponent(text)}`)
  return {
    query: withoutRepeats({ ...range, apis: null, filters }),
    parameters: `from=${from}&to=${to}${conditions.join('')}`,
  }
}
