import { open, readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api'
import { describeError } from '../../shared/errors.ts'
import { syncDirectory } from '../../shared/process/files.ts'
import type { StoreOptions, StoreReport } from './protocol.ts'
import { RECORD_COLUMNS_SQL } from './record-table.ts'
import { rollUp, ROLLUP_TABLES } from './rollup.ts'

const HOUR_MS = 3_600_000
/** Records in the live table. With more, it is closed before its hour is over. */
const LIVE_RECORDS_MAX = 100_000
/**
 * How files of records are written. With the default of 122,880 rows, dictionaries outgrow the caches of the processor, and
 * a record takes four times as long. Without the limit in bytes, a group of long texts outgrows DuckDB's memory.
 */
export const PARQUET_SQL =
  "FORMAT parquet, COMPRESSION zstd, ROW_GROUP_SIZE 20480, ROW_GROUP_SIZE_BYTES '8MB'"
/** Closed files are for DuckDB alone. With the second version of the format, texts take three quarters of the time to read. */
export const CLOSED_FILE_SQL = `${PARQUET_SQL}, PARQUET_VERSION V2`
/** How long the ids of batches are known. Gateways repeat a batch within minutes. */
const BATCH_IDS_MS = 7 * 24 * HOUR_MS

/** A file of records that no longer change. */
type RecordFile = {
  readonly id: number
  readonly records: number
  readonly bytes: number
  readonly fromMs: number
  readonly toMs: number
}

/** Runs statements in one transaction. */
export async function inTransaction<T>(
  connection: DuckDBConnection,
  work: () => Promise<T>,
): Promise<T> {
  await connection.run('BEGIN')
  try {
    const result = await work()
    await connection.run('COMMIT')
    return result
  } catch (error) {
    // If the transaction has ended already, there is nothing to roll back.
    await connection.run('ROLLBACK').catch(() => {})
    throw error
  }
}

/**
 * Closes the live table into Parquet files, once an hour, and deletes old files. The table `files` says which files count.
 * It changes in the same transaction as the live table. So after a crash, each record is either in the table or in a file
 * that counts.
 */
export class Archive {
  readonly #connection: DuckDBConnection
  readonly #options: StoreOptions
  readonly #onTrouble: (reason: string) => void
  #hasForgotten = false
  #live: { count: number; hour: number } = { count: 0, hour: 0 }
  /** The files when they were last looked at, the oldest first. */
  #closed: readonly RecordFile[] = []
  #stored = 0
  #deletedEarly = 0

  constructor(
    connection: DuckDBConnection,
    options: StoreOptions,
    onTrouble: (reason: string) => void,
  ) {
    this.#connection = connection
    this.#options = options
    this.#onTrouble = onTrouble
  }

  /** Creates the tables, and deletes files that a crash has left behind. */
  async open(): Promise<void> {
    const names = await readdir(this.#options.dir)
    const known = await this.#rows("SELECT 1 FROM duckdb_tables() WHERE table_name = 'files'")
    // Somebody may have moved a damaged `live.duckdb` away. Then the closed files beside it count again.
    const found = known.length === 0 ? await this.#readable(names) : []
    await inTransaction(this.#connection, async () => {
      await this.#createTables(Math.max(0, ...found) + 1)
      for (const id of found) await this.#count(id)
    })
    this.#hasForgotten = (await this.#rows('SELECT 1 FROM forgotten LIMIT 1')).length > 0
    const kept = new Set((await this.#files()).map(({ id }) => nameOf(id)))
    for (const name of names) {
      const isLeft = /^export-|\.parquet(\.part)?$/.test(name) && !kept.has(name)
      if (isLeft) await rm(this.#path(name))
    }
    const [[count, latest] = []] = await this.#rows('SELECT count(*), max("time") FROM live')
    this.#live = { count: Number(count), hour: hourOf(Number(latest ?? 0)) }
    await this.#files()
  }

  /** Returns the ids of the files that DuckDB can read. */
  async #readable(names: readonly string[]): Promise<readonly number[]> {
    const ids: number[] = []
    for (const id of names.flatMap((name) => FILE_NAME.exec(name)?.[1] ?? []).map(Number)) {
      if ((await this.#faultOf(id)) === null) ids.push(id)
    }
    return ids
  }

  /** Reads a whole file. Returns why that fails, or null. */
  #faultOf(id: number): Promise<string | null> {
    const records = `read_parquet(${quoted(this.#path(nameOf(id)))})`
    return this.#rows(`SELECT bit_xor(hash(r)) FROM ${records} r`).then(() => null, describeError)
  }

  async #createTables(firstFile: number): Promise<void> {
    await this.#connection.run(`CREATE TABLE IF NOT EXISTS live (${RECORD_COLUMNS_SQL})`)
    // `absent` has the batches of `batches` whose records are not here: another node has them.
    for (const table of ['batches', 'absent'])
      await this.#connection.run(`CREATE TABLE IF NOT EXISTS ${table} (id VARCHAR, "time" BIGINT)`)
    await this.#connection.run(
      'CREATE TABLE IF NOT EXISTS files (id INTEGER, from_ms BIGINT, to_ms BIGINT, records INTEGER, bytes BIGINT, has_models BOOLEAN)',
    )
    await this.#connection.run(
      `CREATE TABLE IF NOT EXISTS doubtful (${RECORD_COLUMNS_SQL}, batch VARCHAR)`,
    )
    await this.#connection.run(
      'CREATE TABLE IF NOT EXISTS doubts (id VARCHAR, gateway VARCHAR, nodes VARCHAR)',
    )
    await this.#connection.run(`CREATE OR REPLACE VIEW recent AS
      SELECT * FROM live UNION ALL SELECT * EXCLUDE (batch) FROM doubtful`)
    await this.#connection.run(`CREATE SEQUENCE IF NOT EXISTS file_ids START ${firstFile}`)
    await this.#connection.run(
      'CREATE TABLE IF NOT EXISTS forgotten (consumer VARCHAR, until_ms BIGINT)',
    )
    for (const { createSql } of ROLLUP_TABLES) await this.#connection.run(createSql)
  }

  /** See `StoreReport`. */
  get report(): StoreReport {
    const { count, hour } = this.#live
    const liveMs = count === 0 ? null : hour * HOUR_MS
    return {
      records: this.#closed.reduce((sum, { records }) => sum + records, count),
      bytes: this.#closed.reduce((sum, { bytes }) => sum + bytes, 0),
      oldestMs: this.#closed[0]?.fromMs ?? liveMs,
      stored: this.#stored,
      deletedEarly: this.#deletedEarly,
    }
  }

  /** Counts new records of the live table. Call it after their transaction. */
  added(count: number, nowMs: number): void {
    if (this.#live.count === 0) this.#live.hour = hourOf(nowMs)
    this.#live.count += count
    this.#stored += count
  }

  /** Closes the live table if its hour is over or if it is full. Call it when no other write runs. */
  async closeIfDue(nowMs: number): Promise<void> {
    const { count, hour } = this.#live
    if (count === 0 || (hour === hourOf(nowMs) && count < LIVE_RECORDS_MAX)) return
    await this.#close(nowMs)
  }

  /** Deletes what is too old, or more than there is room for. Call it when no other write runs. */
  async deleteOld(nowMs: number): Promise<void> {
    const { keepMs, bytesMax, freeBytesMin } = this.#options
    let free = await this.freeBytes()
    const files = await this.#files()
    let bytes = files.reduce((sum, file) => sum + file.bytes, 0)
    for (const file of files) {
      const isOld = file.toMs < nowMs - keepMs
      if (!isOld && bytes <= bytesMax && free >= freeBytesMin) return
      bytes -= file.bytes
      free += file.bytes
      await inTransaction(this.#connection, () => this.#remove(file.id))
      this.#closed = this.#closed.filter(({ id }) => id !== file.id)
      if (!isOld) this.#deletedEarly += file.records
      await rm(this.#path(nameOf(file.id)), { force: true })
    }
  }

  /** Free space of the disk. */
  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#options.dir)
    return bavail * bsize
  }

  /**
   * Deletes the records of a consumer until a time, everywhere. Those that arrive later go by `dropForgotten`. Call it when
   * no other write runs.
   */
  async forget(consumer: string, untilMs: number): Promise<void> {
    const values = [consumer, untilMs]
    const isOwn = `consumer = $1 AND "time" < $2::DOUBLE::BIGINT`
    await inTransaction(this.#connection, async () => {
      await this.#connection.run('INSERT INTO forgotten VALUES ($1, $2::DOUBLE::BIGINT)', values)
      for (const table of ['live', 'doubtful'])
        await this.#connection.run(`DELETE FROM ${table} WHERE ${isOwn}`, values)
    })
    this.#hasForgotten = true
    for (const { id } of await this.#files()) {
      const records = `read_parquet(${quoted(this.#path(nameOf(id)))})`
      const found = await this.#rows(`SELECT 1 FROM ${records} WHERE ${isOwn} LIMIT 1`, values)
      if (found.length === 0) continue
      await inTransaction(this.#connection, async () => {
        await this.#write(
          `SELECT * FROM ${records} WHERE (${inline(isOwn, consumer, untilMs)}) IS NOT TRUE`,
        )
        await this.#remove(id)
      })
      await rm(this.#path(nameOf(id)), { force: true })
    }
  }

  /** Deletes new records of consumers that were forgotten. Call it in the transaction that adds records. */
  async dropForgotten(): Promise<void> {
    if (!this.#hasForgotten) return
    for (const table of ['live', 'doubtful'])
      await this.#connection.run(`DELETE FROM ${table} USING forgotten
        WHERE ${table}.consumer = forgotten.consumer AND ${table}."time" < forgotten.until_ms`)
  }

  async #close(nowMs: number): Promise<void> {
    await inTransaction(this.#connection, async () => {
      await this.#write('SELECT * FROM live')
      await this.#connection.run('DROP TABLE live')
      await this.#connection.run(`CREATE TABLE live (${RECORD_COLUMNS_SQL})`)
      for (const table of ['batches', 'absent'])
        await this.#connection.run(`DELETE FROM ${table} WHERE "time" < $1::DOUBLE::BIGINT`, [
          nowMs - BATCH_IDS_MS,
        ])
    })
    this.#live = { count: 0, hour: hourOf(nowMs) }
    // Frees the room of the closed table. While a query runs, DuckDB refuses: the next one does it.
    await this.#connection.run('CHECKPOINT').catch(() => {})
    await this.#files()
  }

  /** Writes records to a new file, which counts from the end of the transaction on. */
  async #write(select: string): Promise<void> {
    const [[next] = []] = await this.#rows("SELECT nextval('file_ids')")
    const id = Number(next)
    const path = this.#path(nameOf(id))
    const part = `${path}.part`
    await this.#connection.run(`COPY (${select}) TO ${quoted(part)} (${CLOSED_FILE_SQL})`)
    const file = await open(part, 'r+')
    await file.sync()
    await file.close()
    await rename(part, path)
    await syncDirectory(this.#options.dir)
    await this.#count(id)
  }

  /** From the end of the transaction on, the records of a file count. */
  async #count(file: number): Promise<void> {
    const path = this.#path(nameOf(file))
    const source = `read_parquet(${quoted(path)})`
    const [[hasModels, ...found] = []] = await this.#rows(
      `SELECT count(model) > 0, min("time"), max("time"), count(*) FROM ${source}`,
    )
    const records = Number(found[2])
    if (records === 0) return
    const { size } = await stat(path)
    const bytes = size + (await rollUp(this.#connection, { file, records, source }))
    await this.#connection.run(
      `INSERT INTO files VALUES (${[file, ...found, bytes, hasModels].map(String).join(', ')})`,
    )
  }

  /**
   * Looks at a file that a query could not read. Returns false if it is sound. A damaged one no longer counts, and stays
   * beside the others as `.damaged`.
   */
  async isGone(id: number): Promise<boolean> {
    const file = (await this.#files()).find((each) => each.id === id)
    // It was replaced or deleted after the query had begun.
    if (file === undefined) return true
    const reason = (await this.#faultOf(id)) ?? ''
    // Other errors, such as too little memory, do not name the file.
    if (!reason.includes(nameOf(id)) && !isDamage(reason)) return false
    await inTransaction(this.#connection, () => this.#remove(id))
    const path = this.#path(nameOf(id))
    await rename(path, `${path}.damaged`).catch(() => {}) // It may be missing.
    this.#deletedEarly += file.records
    this.#onTrouble(`${file.records} records are lost, because a file is damaged: ${reason}`)
    await this.#files()
    return true
  }

  /** Looks at the files until one is damaged, as `isGone` does. For an error that names no file. */
  async isAnyGone(): Promise<boolean> {
    for (const { id } of await this.#files()) if (await this.isGone(id)) return true
    return false
  }

  /** A file no longer counts. */
  async #remove(id: number): Promise<void> {
    await this.#connection.run(`DELETE FROM files WHERE id = ${id}`)
    for (const { name } of ROLLUP_TABLES)
      await this.#connection.run(`DELETE FROM ${name} WHERE file = ${id}`)
  }

  /** Oldest first. */
  async #files(): Promise<readonly RecordFile[]> {
    const sql = 'SELECT id, records, bytes, from_ms, to_ms FROM files ORDER BY to_ms, id'
    this.#closed = (await this.#rows(sql)).map(([id, records, bytes, fromMs, toMs]) => ({
      id: Number(id),
      records: Number(records),
      bytes: Number(bytes),
      fromMs: Number(fromMs),
      toMs: Number(toMs),
    }))
    return this.#closed
  }

  async #rows(sql: string, values: DuckDBValue[] = []): Promise<readonly DuckDBValue[][]> {
    return (await this.#connection.runAndReadAll(sql, values)).getRows()
  }

  #path(name: string): string {
    return join(this.#options.dir, name)
  }
}

const FILE_NAME = /records-(\d+)\.parquet$/

/** Whether an error comes from DuckDB's decoder of Parquet. It does not always name the file. */
export function isDamage(reason: string): boolean {
  return reason.includes('Invalid Error:')
}

/** The name of a file in the directory of the store. */
export function nameOf(id: number): string {
  return `records-${id}.parquet`
}

/** The condition with its values in place, because COPY takes no parameters. */
function inline(condition: string, consumer: string, untilMs: number): string {
  return condition.replace(/\$[12]/g, (place) =>
    place === '$1' ? quoted(consumer) : String(untilMs),
  )
}

/** A text as an SQL literal, where DuckDB takes no parameters. A statement would end at a zero character. */
export function quoted(text: string): string {
  const pieces = text.split('\0').map((piece) => `'${piece.replaceAll("'", "''")}'`)
  return pieces.length === 1 ? pieces.join('') : `(${pieces.join(' || chr(0) || ')})`
}

function hourOf(ms: number): number {
  return Math.floor(ms / HOUR_MS)
}
