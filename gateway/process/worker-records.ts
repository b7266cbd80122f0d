import type { Random } from '../../shared/random.ts'
import type { WorkerMetrics } from '../base/metrics/worker-metrics.ts'
import { RecordBatch } from '../request/records/record-batch.ts'
import { RecordBlocks } from '../request/records/record-blocks.ts'
import type { FromWorker, WorkerStart } from './worker-protocol.ts'

type RecordsParts = {
  readonly metrics: WorkerMetrics
  readonly random: Random
  readonly tell: (message: FromWorker) => void
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
}

/** Creates what records the requests of a worker: for the access log, and for analytics and Sinks. */
export function workerRecords(
  start: Pick<WorkerStart, 'records' | 'blocks'>,
  { metrics, random, tell, epochMs }: RecordsParts,
): { readonly records: RecordBatch | null; readonly blocks: RecordBlocks } {
  const { records: settings } = start
  const { isOn, ...blockSettings } = start.blocks
  const later = (ms: number, run: () => void): void => void setTimeout(run, ms)
  const blocks = new RecordBlocks(
    { ...blockSettings, epochMs, later, send: (block) => tell({ type: 'block', block }) },
    isOn,
  )
  if (settings === null) return { records: null, blocks }
  const records = new RecordBatch({
    settings,
    random,
    epochMs,
    later,
    send: (lines, count) => tell({ type: 'records', lines, records: count }),
    onRecorded: () => metrics.count('recorded'),
    onDropped: () => metrics.count('recordsDropped'),
  })
  return { records, blocks }
}
