import { chmod } from 'node:fs/promises'
import type { DuckDBConnection } from '@duckdb/node-api'
import type { RecordField } from '../../../shared/records/access-record.ts'
import { PARQUET_SQL } from './archive.ts'
import { conditionOf, type SqlValues } from './conditions.ts'
import { STORED_FIELDS, type ExportQuery } from './traffic-query.ts'
import { FIELDS_SQL, withAllColumns } from './record-table.ts'
import { filesOf, parquetSql, quoted, type Sources } from './sources.ts'
import { columnsOf } from './tables.ts'

const FORMATS: Readonly<Record<ExportQuery['format'], string>> = {
  csv: 'FORMAT csv, HEADER true',
  jsonl: 'FORMAT json',
  parquet: PARQUET_SQL,
  // For another node, which merges it.
  partial: PARQUET_SQL,
}

/** Times as in access records. In Parquet, they have a type of their own. */
const TIMES: Readonly<Record<ExportQuery['format'], string>> = {
  csv: `strftime(make_timestamp("time" * 1000), '%Y-%m-%dT%H:%M:%S.%gZ')`,
  jsonl: `strftime(make_timestamp("time" * 1000), '%Y-%m-%dT%H:%M:%S.%gZ')`,
  parquet: 'make_timestamp("time" * 1000)',
  partial: '"time"',
}

/**
 * Writes all records of a selection into a file, the oldest first. Adds those of `parts`, which other nodes have written
 * for the same selection.
 */
export async function exportRecords(
  connection: DuckDBConnection,
  closed: Sources,
  query: ExportQuery,
): Promise<void> {
  const { format, path, parts } = query
  const { time, rest, values } = conditionOf(query)
  const files = await filesOf(connection, query)
  const sources = ['recent']
  for (const file of files) sources.push(await closed.sql([file]))
  const own = sources.map(
    (source) => `SELECT ${FIELDS_SQL} FROM ${source} WHERE ${time} AND ${rest}`,
  )
  const others: string[] = []
  for (const part of parts.map((each) => parquetSql([each]))) {
    // During an upgrade, the other node may have other columns.
    others.push(
      `SELECT ${FIELDS_SQL} FROM ${withAllColumns(part, await columnsOf(connection, part))}`,
    )
  }
  const shown = STORED_FIELDS.map((field) => `${cellSql(field, format)} AS "${field.name}"`)
  const select = inlined(
    `SELECT ${shown.join(', ')} FROM (${[...own, ...others].join(' UNION ALL ')}) AS records
      ORDER BY records."time"`,
    values,
  )
  await connection.run(`COPY (${select}) TO ${quoted(path)} (${FORMATS[format]})`)
  await chmod(path, 0o600)
}

/** Clients choose paths and headers. In CSV, a `'` keeps spreadsheets from running such a text as a formula. */
function cellSql({ name: field, type }: RecordField, format: ExportQuery['format']): string {
  if (field === 'time') return TIMES[format]
  if (format !== 'csv' || type !== 'text') return `"${field}"`
  // Where the list separator is `;` or a tab, a cell also begins after these.
  return String.raw`regexp_replace("${field}", '(^|[;\t\r\n])([ "]*[=+@-])', '\1''\2', 'g')`
}

/** COPY accepts no parameters, so their values are inlined. */
function inlined(sql: string, values: SqlValues): string {
  return sql.replace(/\$(v\d+)\b/g, (_found, name: string) => {
    const value = values[name] ?? ''
    return typeof value === 'number' ? String(value) : quoted(value)
  })
}
