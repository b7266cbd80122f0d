import { createWriteStream } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { FieldValue, RecordField } from '#shared/records/access-record.ts'
import { FORMULA_PATTERN } from '../store/conditions.ts'
import type { StoreOptions } from '../store/protocol.ts'
import {
  STORED_FIELDS,
  type ExportQuery,
  type RecordsQuery,
  type ShownRecord,
} from '../store/traffic-query.ts'
import { Conditions, TIME_MS_SQL } from './conditions.ts'
import { LONG_MS_MAX, type Connection } from './connection.ts'
import { ROLLUPS, rollUpSql } from './rollups.ts'
import { readMarks, writeMarks } from './schema.ts'

const ISO_TIME_SQL = `concat(replaceOne(toString("time"), ' ', 'T'), 'Z')`
const FORMATS: Readonly<Record<ExportQuery['format'], { name: string; time: string }>> = {
  csv: { name: 'CSVWithNames', time: ISO_TIME_SQL },
  jsonl: { name: 'JSONEachRow', time: ISO_TIME_SQL },
  parquet: { name: 'Parquet', time: '"time"' },
  partial: { name: 'Parquet', time: TIME_MS_SQL },
}

/** Returns single records, newest first. */
export async function selectRecords(
  connection: Connection,
  query: RecordsQuery,
): Promise<readonly ShownRecord[]> {
  const { before, limit } = query
  const conditions = new Conditions()
  const toMs = Math.min(query.toMs, (before?.timeMs ?? Infinity) + 1)
  const id = `ifNull("requestId", '')`
  const place =
    before === null
      ? 'true'
      : `(${TIME_MS_SQL}, ${id}) < (${conditions.bind(before.timeMs, 'Int64')}, ${conditions.bind(before.requestId)})`
  const columns = STORED_FIELDS.map(({ name }) => (name === 'time' ? TIME_MS_SQL : `"${name}"`))
  const rows = await connection.rows<readonly FieldValue[]>(
    `SELECT ${columns.join()} FROM ${connection.table('records')}
      WHERE ${conditions.of({ ...query, toMs })} AND ${place} ORDER BY "time" DESC, ${id} DESC LIMIT ${limit}`,
    conditions,
  )
  // STORED_FIELDS has every field.
  return rows.map(
    (row) =>
      Object.fromEntries(STORED_FIELDS.map(({ name }, at) => [name, row[at]])) as ShownRecord,
  )
}

/** Writes all records of a selection into a file, the oldest first. If other nodes have sent parts, DuckDB merges them. */
export async function exportRecords(
  connection: Connection,
  query: ExportQuery,
  options: StoreOptions,
): Promise<void> {
  const { path, parts } = query
  if (parts.length === 0) return writeRecords(connection, query)
  const { RecordStore } = await import('../store/record-store.ts')
  await using stack = new AsyncDisposableStack()
  // A store can only use the files in its own directory.
  const dir = stack.adopt(`${path}-merge`, (each) => rm(each, { recursive: true, force: true }))
  const empty = stack.adopt(await RecordStore.open({ ...options, dir }), (each) => each.close())
  const [own, merged] = [join(dir, 'own'), join(dir, 'merged')]
  const others = parts.map((_, at) => join(dir, `part-${at}`))
  for (const [at, part] of parts.entries()) await rename(part, others[at] ?? '')
  await writeRecords(connection, { ...query, format: 'partial', path: own })
  await empty.export({ ...query, path: merged, parts: [own, ...others] })
  await rename(merged, path)
}

async function writeRecords(connection: Connection, query: ExportQuery): Promise<void> {
  const { format, path } = query
  const conditions = new Conditions()
  const cell = ({ name, type }: RecordField): string => {
    if (name === 'time') return FORMATS[format].time
    if (format !== 'csv' || type !== 'text') return `"${name}"`
    return String.raw`replaceRegexpAll("${name}", '${FORMULA_PATTERN}', '\\1\'\\2')`
  }
  // In the same query, the conditions would see the aliases instead of the columns.
  const sql = `SELECT ${STORED_FIELDS.map((field) => `${cell(field)} AS "${field.name}"`).join()}
    FROM (SELECT * FROM ${connection.table('records')} WHERE ${conditions.of(query)}) AS records
    ORDER BY records."time" FORMAT ${FORMATS[format].name}`
  const response = await connection.stream(sql, conditions.values)
  await pipeline(response, createWriteStream(path, { mode: 0o600 }))
}

/**
 * Deletes the records of a consumer until a time, including those that arrive later. Most rollups do not know consumers, so the records
 * are subtracted there first. That must happen once: each mark has its own range and token, and a call completes those that failed.
 */
export async function forgetConsumer(
  connection: Connection,
  { consumer, untilMs }: { readonly consumer: string; readonly untilMs: number },
): Promise<void> {
  const read = () => readMarks(connection, ['forgotten', 'subtracted'], { name: consumer })
  if ((await read()).every(([, , timeMs]) => timeMs < untilMs))
    await writeMarks(connection, [['forgotten', consumer, untilMs]])
  const marks = await read()
  const records = connection.table('records')
  const conditions = new Conditions()
  const sending = { values: conditions.values, timeoutMs: LONG_MS_MAX }
  const isOwn = `consumer = ${conditions.bind(consumer)}`
  let doneMs = 0
  for (const [timeMs, same] of Map.groupBy(marks, (mark) => mark[2])) {
    const fromMs = doneMs
    doneMs = timeMs
    if (same.some(([kind]) => kind === 'subtracted')) continue
    const own = `(SELECT * FROM ${records} WHERE ${isOwn} AND ${conditions.during([[fromMs, timeMs]])})`
    for (const rollup of ROLLUPS) {
      const sql = `INSERT INTO ${connection.table(rollup.name)} ${rollUpSql(rollup, own, -1)} ORDER BY ALL`
      await connection.run(sql, { ...sending, token: `forget/${consumer}/${timeMs}` })
    }
    await writeMarks(connection, [['subtracted', consumer, timeMs]])
  }
  const tables = [
    { name: 'records', slotMs: 1 },
    ...ROLLUPS.filter(({ keys }) => keys.includes('consumer')),
  ]
  for (const { name, slotMs } of tables) {
    const before = conditions.during([[0, doneMs - (doneMs % slotMs)]])
    await connection.run(
      `DELETE FROM ${connection.table(name)} WHERE ${isOwn} AND ${before}`,
      sending,
    )
    // DELETE only hides the rows. This rewrites their files in the background.
    await connection.run(`ALTER TABLE ${connection.table(name)} APPLY DELETED MASK`, sending)
  }
}
