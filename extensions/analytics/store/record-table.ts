import {
  BIGINT,
  DOUBLE,
  DuckDBDataChunk,
  INTEGER,
  VARCHAR,
  type DuckDBType,
  type DuckDBValue,
} from '@duckdb/node-api'
import { RECORD_FIELDS, type FieldKind } from '../../../shared/records/access-record.ts'
import { bucketOf } from './histogram.ts'
import type { StoredField } from './traffic-query.ts'

/** Rows of a data chunk. DuckDB takes no more. */
const CHUNK_ROWS = 2_048

/**
 * Longer texts are cut off. Clients choose paths and headers, and thousands of long ones would outgrow DuckDB's memory in
 * every query.
 */
const TEXT_CHARS_MAX = 512

const TYPES: Readonly<Record<FieldKind, DuckDBType>> = {
  time: BIGINT,
  text: VARCHAR,
  'text?': VARCHAR,
  'id?': VARCHAR,
  whole: BIGINT,
  amount: DOUBLE,
  millis: DOUBLE,
  'millis?': DOUBLE,
}

/** Whole numbers that fit 32 bits, which take less time than others. */
const SMALL = ['status', 'attempts']

/** Columns of stored records, in order. `bucket` is that of `durationMs` in histograms. */
const COLUMNS: readonly (readonly [name: StoredField | 'bucket', type: DuckDBType])[] = [
  ...Object.entries(RECORD_FIELDS).map(
    ([name, kind]) => [name as StoredField, SMALL.includes(name) ? INTEGER : TYPES[kind]] as const, // Object.entries forgets the names.
  ),
  ['country', VARCHAR],
  ['bucket', INTEGER],
]

/** The SQL types of the columns of records, by name. */
export const RECORD_COLUMNS: Readonly<Record<string, string>> = Object.fromEntries(
  COLUMNS.map(([name, type]) => [name, type.toString()]),
)

/** The SQL value of a column in rows that were stored before it existed. It matches records from an older gateway. */
export function defaultOf(column: string): string {
  const kinds: Readonly<Record<string, FieldKind>> = RECORD_FIELDS
  const kind = kinds[column]
  if (kind === undefined || kind.endsWith('?')) return 'NULL'
  return kind === 'text' ? "''" : '0'
}

/** Gives a source of records in SQL, which has the columns `found`, exactly the columns of this release. */
export function withAllColumns(source: string, found: readonly string[]): string {
  if (found.join() === Object.keys(RECORD_COLUMNS).join()) return source
  const values = Object.entries(RECORD_COLUMNS).map(([name, type]) =>
    found.includes(name) ? `"${name}"` : `${defaultOf(name)}::${type} AS "${name}"`,
  )
  return `(SELECT ${values.join(', ')} FROM ${source})`
}

/** Fields of stored records, in the order in which they are shown. */
export const STORED_FIELDS: readonly StoredField[] = COLUMNS.flatMap(([name]) =>
  name === 'bucket' ? [] : [name],
)

/** Records with the values that are stored. Null stands for fields that are left out. */
export type StoredColumns = Readonly<
  Record<StoredField, readonly (string | number | null)[] | null>
> & { readonly count: number }

/**
 * Converts records for DuckDB, column by column. This takes half as long as row by row. `batch` is one more column, if it is
 * not null.
 */
export function* chunksOf(
  records: StoredColumns,
  batch: string | null,
): Generator<DuckDBDataChunk> {
  const types = [...COLUMNS.map(([, type]) => type), ...(batch === null ? [] : [VARCHAR])]
  // One for all: the memory of others would be free only after the next garbage collection.
  const chunk = DuckDBDataChunk.create(types)
  for (let from = 0; from < records.count; from += CHUNK_ROWS) {
    const rows = Math.min(CHUNK_ROWS, records.count - from)
    chunk.reset()
    chunk.rowCount = rows
    for (const [at, [name, type]] of COLUMNS.entries())
      chunk.setColumnValues(at, valuesOf(records, { name, type, from, rows }))
    if (batch !== null)
      chunk.setColumnValues(
        COLUMNS.length,
        Array.from({ length: rows }, () => batch),
      )
    yield chunk
  }
}

type Slice = {
  readonly name: StoredField | 'bucket'
  readonly type: DuckDBType
  readonly from: number
  readonly rows: number
}

function valuesOf(records: StoredColumns, { name, type, from, rows }: Slice): DuckDBValue[] {
  const column = records[name === 'bucket' ? 'durationMs' : name]
  if (column === null) return Array.from({ length: rows }, () => null)
  const values = column.slice(from, from + rows)
  if (name === 'bucket') return values.map((value) => bucketOf(Number(value)))
  if (type === VARCHAR) return values.map(shortened)
  if (type !== BIGINT) return values
  return values.map((value) => (typeof value === 'number' ? BigInt(value) : null))
}

function shortened(value: string | number | null): string | number | null {
  return typeof value === 'string' && value.length > TEXT_CHARS_MAX
    ? value.slice(0, TEXT_CHARS_MAX)
    : value
}
