import {
  BIGINT,
  DOUBLE,
  DuckDBDataChunk,
  INTEGER,
  VARCHAR,
  type DuckDBType,
  type DuckDBValue,
} from '@duckdb/node-api'
import { fieldsByName, type FieldType } from '#shared/records/access-record.ts'
import { durationToBucket } from './histogram.ts'
import { shortenedText, type StoredColumns } from './record-filter.ts'
import { STORED_FIELDS } from './traffic-query.ts'

/** Rows per data chunk, which is DuckDB's maximum. */
const CHUNK_ROWS = 2_048

const TYPES: Readonly<Record<FieldType, DuckDBType>> = {
  time: BIGINT,
  text: VARCHAR,
  count: BIGINT,
  amount: DOUBLE,
  millis: DOUBLE,
}

/** Whole numbers that fit 32 bits, which take less time than others. */
const SMALL = ['status', 'grpcStatus', 'attempts']

/** Columns of stored records, in order. `bucket` is that of `durationMs` in histograms. */
const COLUMNS: readonly (readonly [name: string, type: DuckDBType])[] = [
  ...STORED_FIELDS.map(
    ({ name, type }) => [name, SMALL.includes(name) ? INTEGER : TYPES[type]] as const,
  ),
  ['bucket', INTEGER],
]

/** The SQL types of the columns of records, by name. */
export const RECORD_COLUMNS: Readonly<Record<string, string>> = Object.fromEntries(
  COLUMNS.map(([name, type]) => [name, type.toString()]),
)

/** The SQL value of a column in rows that were stored before it existed. It matches records from an older gateway. */
export function sqlDefault(column: string): string {
  const unset = fieldsByName().get(column)?.unset ?? null
  if (unset === null) return 'NULL'
  return unset === '' ? "''" : '0'
}

/** Gives a source of records in SQL, which has the columns `found`, exactly the columns of this release. */
export function withAllColumns(source: string, found: readonly string[]): string {
  if (found.join() === Object.keys(RECORD_COLUMNS).join()) return source
  const values = Object.entries(RECORD_COLUMNS).map(([name, type]) =>
    found.includes(name) ? `"${name}"` : `${sqlDefault(name)}::${type} AS "${name}"`,
  )
  return `(SELECT ${values.join(', ')} FROM ${source})`
}

/** The fields of stored records as a list in SQL. */
export const FIELDS_SQL = STORED_FIELDS.map(({ name }) => `"${name}"`).join(', ')

/**
 * Converts records for DuckDB, column by column. This takes half as long as row by row. `batch` is one more column, if it is
 * not null.
 */
export function* toChunks(
  records: StoredColumns,
  batch: string | null,
): Generator<DuckDBDataChunk> {
  const types = [...COLUMNS.map(([, type]) => type), ...(batch === null ? [] : [VARCHAR])]
  // Reuse one chunk, because discarded ones would be freed only by the next garbage collection.
  const chunk = DuckDBDataChunk.create(types)
  for (let from = 0; from < records.count; from += CHUNK_ROWS) {
    const rows = Math.min(CHUNK_ROWS, records.count - from)
    chunk.reset()
    chunk.rowCount = rows
    for (const [at, [name, type]] of COLUMNS.entries())
      chunk.setColumnValues(at, toValues(records, { name, type, from, rows }))
    if (batch !== null)
      chunk.setColumnValues(
        COLUMNS.length,
        Array.from({ length: rows }, () => batch),
      )
    yield chunk
  }
}

type Slice = {
  readonly name: string
  readonly type: DuckDBType
  readonly from: number
  readonly rows: number
}

function toValues(records: StoredColumns, { name, type, from, rows }: Slice): DuckDBValue[] {
  const column = records.columns[name === 'bucket' ? 'durationMs' : name]
  if (column === null || column === undefined) return Array.from({ length: rows }, () => null)
  const values = column.slice(from, from + rows)
  if (name === 'bucket') return values.map((value) => durationToBucket(Number(value)))
  if (type === VARCHAR)
    return values.map((value) => (typeof value === 'string' ? shortenedText(value) : value))
  if (type !== BIGINT) return values
  return values.map((value) => (typeof value === 'number' ? BigInt(value) : null))
}
