import type { SinkSelection, SinkSpec } from '../spec.ts'
import {
  decodeRecords,
  encodeRecords,
  columnsToRecords,
  type RecordColumns,
} from '#shared/records/codec.ts'
import type { Batch } from '#gateway/observe/delivery/batch.ts'
import type { SinkRecord } from './sink.ts'

/** Returns the labels of an API, or undefined if it does not exist. */
export type LabelsOf = (api: string) => Readonly<Record<string, string>> | undefined

/**
 * Yields the records of a batch that a Sink selects, without the fields that it omits. A generator, because as text they may need a
 * hundred times the memory of the batch.
 */
export function* selectRecords(
  { bytes, id }: Pick<Batch, 'bytes' | 'id'>,
  { only, without = [] }: Pick<SinkSpec, 'only' | 'without'>,
  labelsOf: LabelsOf,
): Generator<SinkRecord> {
  const { columns, count } = decodeRecords(bytes)
  const fields = Object.entries(columns).filter(([name]) => !without.some((each) => each === name))
  for (let row = 0; row < count; row++) {
    if (only !== undefined && !isSelected(columns, row, only, labelsOf)) continue
    const record: Record<string, unknown> = {}
    for (const [name, values] of fields) record[name] = values[row]
    record['time'] = new Date(columns.time[row] ?? 0).toISOString()
    yield { id: `${id}.${row}`, text: JSON.stringify(record) }
  }
}

/**
 * Removes the records that a Sink does not select, or that its team may not get. This happens before they are stored: later, their API
 * may be gone, or belong to another team.
 */
export function narrowBatch(
  batch: Batch,
  only: SinkSelection,
  labelsOf: LabelsOf,
  isCovered: (api: string | null, atMs: number) => boolean,
): Batch | null {
  const decoded = decodeRecords(batch.bytes)
  const { columns } = decoded
  const rows = Array.from({ length: decoded.count }, (_, row) => row).filter(
    (row) =>
      isCovered(columns.api[row] ?? null, columns.time[row] ?? 0) &&
      isSelected(columns, row, only, labelsOf),
  )
  if (rows.length === 0) return null
  if (rows.length === decoded.count) return batch
  return { ...batch, records: rows.length, bytes: encodeRecords(columnsToRecords(decoded, rows)) }
}

function isSelected(
  columns: RecordColumns['columns'],
  row: number,
  { apis, labels, outcomes, statuses }: SinkSelection,
  labelsOf: LabelsOf,
): boolean {
  const api = columns.api[row] ?? null
  if (apis !== undefined && !apis.includes(api ?? '')) return false
  const status = columns.status[row] ?? 0
  const ofClass = `${Math.floor(status / 100)}xx`
  if (statuses?.some((each) => each === status || each === ofClass) === false) return false
  if (outcomes?.some((each) => each === columns.outcome[row]) === false) return false
  if (labels === undefined) return true
  const found = (api === null ? undefined : labelsOf(api)) ?? {}
  return Object.entries(labels).every(
    ([name, value]) => Object.hasOwn(found, name) && found[name] === value,
  )
}
