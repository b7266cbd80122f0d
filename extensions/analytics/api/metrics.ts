import { Counter, Gauge, type Registry } from 'prom-client'
import type { StoreReport } from '../store/protocol.ts'

/** The store of access records. `report` is null until it has responded. */
export type AnalyticsSource = { readonly isUp: boolean; readonly report: StoreReport | null }

const GAUGES: Readonly<Record<string, readonly [string, (source: AnalyticsSource) => number]>> = {
  store_up: [
    '0 while the store of access records cannot be opened, has crashed or does not respond.',
    ({ isUp }) => Number(isUp),
  ],
  records: ['Access records that this node keeps.', ({ report }) => report?.records ?? 0],
  bytes: ['Size of the files with access records.', ({ report }) => report?.bytes ?? 0],
  oldest_record_timestamp_seconds: [
    'Unix time of the oldest access record; 0 if there is none.',
    ({ report }) => (report?.oldestMs ?? 0) / 1_000,
  ],
}

const COUNTERS: typeof GAUGES = {
  stored_records_total: [
    'Access records that this node has stored.',
    ({ report }) => report?.stored ?? 0,
  ],
  deleted_early_records_total: [
    'Access records deleted before the end of --analytics-keep, for lack of space or because a file was damaged.',
    ({ report }) => report?.deletedEarly ?? 0,
  ],
}

/** Absent on a node that keeps no access records. */
export function addAnalyticsMetrics(
  registers: Registry[],
  read: () => AnalyticsSource | null,
): void {
  for (const [name, [help, value]] of Object.entries(GAUGES)) {
    const gauge = new Gauge({
      name: `raftway_analytics_${name}`,
      help,
      registers,
      collect() {
        const analytics = read()
        if (analytics === null) gauge.remove()
        else gauge.set(value(analytics))
      },
    })
  }
  for (const [name, [help, value]] of Object.entries(COUNTERS)) {
    const counter = new Counter({
      name: `raftway_analytics_${name}`,
      help,
      registers,
      collect() {
        counter.reset()
        const analytics = read()
        if (analytics === null) counter.remove()
        else counter.inc(value(analytics))
      },
    })
  }
}
