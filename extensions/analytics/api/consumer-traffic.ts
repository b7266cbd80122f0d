import { localCaller } from '#control-plane/access/caller.ts'
import type { ApiContext, ConsumerTraffic } from '#control-plane/api/context.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { mergeRecords } from '../store/merge-records.ts'
import { mergeTotals } from '../store/merge-totals.ts'
import type { Filter, PartialTotals, ShownRecord } from '../store/traffic-query.ts'
import { withoutRepeats } from './selection.ts'
import { trafficOf } from './traffic.ts'

const DAY_MS = 86_400_000
const ERRORS_MAX = 20

/** Reads the traffic of one Consumer from all nodes. Rejects with ANALYTICS_OFF, or if no node responds. */
export async function consumerTraffic(
  api: ApiContext,
  consumer: string,
  fromMs: number,
): Promise<ConsumerTraffic> {
  const traffic = trafficOf(api)
  const toMs = Math.max(api.clock.now(), fromMs) + 1
  const own: Filter = { field: 'consumer', isNot: false, type: 'equals', value: consumer }
  const failed: Filter = { field: 'outcome', isNot: true, type: 'equals', value: 'ok' }
  const select = (...filters: Filter[]) => withoutRepeats({ fromMs, toMs, apis: null, filters })
  const totals = { ...select(own), by: [], everyMs: DAY_MS, groupsMax: 1 }
  const records = { ...select(own, failed), limit: ERRORS_MAX, before: null }
  const [from, to] = [fromMs, toMs].map((ms) => new Date(ms).toISOString())
  const query = `from=${from}&to=${to}&filter=consumer:${consumer}`
  const caller = localCaller('')
  const [days, errors] = await Promise.all([
    traffic.gather<PartialTotals>(() => traffic.store.call('totals', totals), {
      target: `/v1/analytics/partial?${query}&every=${DAY_MS / 1_000}`,
      caller,
    }),
    traffic.gather<{ readonly items: readonly ShownRecord[] }>(
      async () => ({ items: await traffic.store.call('records', records) }),
      {
        target: `/v1/analytics/requests?${query}&filter=!outcome:ok&limit=${ERRORS_MAX}`,
        caller,
      },
    ),
  ])
  const { rows } = await runInSlices(mergeTotals(days.parts, totals))
  const text = (value: unknown): string | null => (typeof value === 'string' ? value : null)
  return {
    isPartial: days.missing.length + errors.missing.length > 0,
    days: rows
      .map((row) => ({ day: String(row['time']).slice(0, 10), requests: Number(row['requests']) }))
      .filter(({ requests }) => requests > 0),
    errors: mergeRecords(
      errors.parts.map(({ items }) => items),
      ERRORS_MAX,
    ).map((record) => ({
      time: new Date(Number(record.time)).toISOString(),
      method: text(record['method']) ?? '',
      path: text(record['path']) ?? '',
      status: Number(record['status']),
      code: text(record['code']),
      requestId: text(record.requestId),
    })),
  }
}
