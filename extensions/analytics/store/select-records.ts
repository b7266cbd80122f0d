import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api'
import { conditionOf } from './conditions.ts'
import { mergeRecords } from './merge-records.ts'
import { FIELDS_SQL } from './record-table.ts'
import { filesOf, type Sources } from './sources.ts'
import { STORED_FIELDS, type RecordsQuery, type ShownRecord } from './traffic-query.ts'

/**
 * Returns single records, newest first. Reads the live table, then file after file, the newest first, until all others are
 * too old.
 */
export async function selectRecords(
  connection: DuckDBConnection,
  closed: Sources,
  query: RecordsQuery,
): Promise<readonly ShownRecord[]> {
  const { before, limit } = query
  const { time, rest, values } = conditionOf(query)
  const place =
    before === null
      ? ''
      : ` AND ("time", coalesce("requestId", '')) < ($timeMs::DOUBLE::BIGINT, $requestId::VARCHAR)`
  const read = async (source: string): Promise<readonly ShownRecord[]> => {
    const sql = `SELECT ${FIELDS_SQL} FROM ${source} WHERE ${time} AND ${rest}${place}
      ORDER BY "time" DESC, coalesce("requestId", '') DESC LIMIT ${limit}`
    return (await connection.runAndReadAll(sql, { ...values, ...before })).getRows().map(recordOf)
  }
  const files = await filesOf(connection, query)
  let found = await read('recent')
  for (const file of files) {
    const last = found[limit - 1]
    if (last !== undefined && Number(last.time) > file.toMs) break
    found = mergeRecords([found, await read(await closed.sql([file]))], limit)
  }
  return found
}

function recordOf(row: readonly DuckDBValue[]): ShownRecord {
  const values = STORED_FIELDS.map(({ name }, at) => [name, shown(row[at] ?? null)] as const)
  return Object.fromEntries(values) as ShownRecord // STORED_FIELDS has every field.
}

function shown(value: DuckDBValue): string | number | null {
  if (typeof value === 'bigint') return Number(value)
  return typeof value === 'string' || typeof value === 'number' ? value : null
}
