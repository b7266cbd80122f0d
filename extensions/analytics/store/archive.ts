import { open, readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises'
import { HAS_TOTALS_SQL } from './conditions.ts'
import { join } from 'node:path'
import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api'
import { describeError } from '#shared/base/errors.ts'
import { replaceFile, syncDirectory } from '#shared/process/files.ts'
import { CLOCK_SKEW_MS, type StoreOptions, type StoreReport } from './protocol.ts'
import { withAllColumns } from './record-table.ts'
import { Retention, sumField, type Instant } from './retention.ts'
import { rollUp, ROLLUP_TABLES } from './rollup.ts'
import {
  computeChecksum,
  findFiles,
  archiveName,
  parquetSql,
  quoted,
  Sources,
  type ClosedFile,
} from './sources.ts'
import { readColumns, createTable, createTables } from './tables.ts'

const HOUR_MS = 3_600_000
/** Maximum number of records in the live table. Beyond that, it is closed before its hour ends. */
const LIVE_RECORDS_MAX = 100_000
/**
 * How files of records are written. With the default of 122,880 rows, dictionaries outgrow the caches of the processor, and
 * a record takes four times as long. Without the limit in bytes, a group of long texts outgrows DuckDB's memory.
 */
export const PARQUET_SQL =
  "FORMAT parquet, COMPRESSION zstd, ROW_GROUP_SIZE 20480, ROW_GROUP_SIZE_BYTES '8MB'"
/** Only DuckDB reads closed files. With version 2 of the format, reading strings takes three quarters of the time. */
export const CLOSED_FILE_SQL = `${PARQUET_SQL}, PARQUET_VERSION V2`
/** How long batch ids are remembered. Gateways retry a batch within minutes. */
const BATCH_IDS_MS = 7 * 24 * HOUR_MS
/** Contains the time that retention trusted last, to the hour. */
const CLOCK_FILE = 'retention-clock'
const MIB = 1_048_576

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
 * Closes the live table into Parquet files, once an hour, and deletes old files. The table `files` lists the valid files. It changes
 * in the same transaction as the live table. So after a crash, each record is either in the table or in a file that counts.
 */
export class Archive {
  readonly sources: Sources
  readonly #connection: DuckDBConnection
  readonly #options: StoreOptions
  readonly #warn: (message: string) => void
  #retention: Retention
  #savedClockMs = 0
  #hasForgotten = false
  #live: { count: number; hour: number } = { count: 0, hour: 0 }
  /** The files as of the last check, oldest first. */
  #closed: readonly ClosedFile[] = []
  #scrubbed = 0
  #stored = 0
  #deletedEarly = 0
  #damagedFiles = 0
  #diskFault: string | null = null

  constructor(
    connection: DuckDBConnection,
    options: StoreOptions,
    warn: (message: string) => void,
  ) {
    this.sources = new Sources(options.dir)
    this.#connection = connection
    this.#options = options
    this.#warn = warn
    this.#retention = this.#retentionFrom(null)
  }

  /** Creates the tables, and deletes files that a crash has left behind. */
  async open(): Promise<void> {
    const names = await readdir(this.#options.dir)
    const known = await this.#rows("SELECT 1 FROM duckdb_tables() WHERE table_name = 'files'")
    // An operator may have moved a damaged `live.duckdb` away. The closed files next to it are then registered again.
    const found = known.length === 0 ? await this.#readable(names) : []
    await inTransaction(this.#connection, async () => {
      await createTables(this.#connection)
      const first = Math.max(0, ...found) + 1
      await this.#connection.run(`CREATE SEQUENCE IF NOT EXISTS file_ids START ${first}`)
      for (const id of found) await this.#count(id)
    })
    await this.#deleteStrays()
    for (const name of names) if (name.startsWith('export-')) await rm(this.#path(name))
    this.#hasForgotten = (await this.#rows('SELECT 1 FROM forgotten LIMIT 1')).length > 0
    const [[count, latest] = []] = await this.#rows('SELECT count(*), max("time") FROM live')
    this.#live = { count: Number(count), hour: floorToHour(Number(latest ?? 0)) }
    const saved = Number(await readFile(this.#path(CLOCK_FILE), 'utf8').catch(() => ''))
    // A store that ran for a few seconds only has not saved its time.
    const [[firstBatch] = []] = await this.#rows('SELECT min("time") FROM batches')
    const lastRunMs = saved || Number(firstBatch) || this.#closed.at(-1)?.expiresFromMs
    this.#retention = this.#retentionFrom(lastRunMs ?? null)
    await this.#expireDamaged()
  }

  #retentionFrom(lastRunMs: number | null): Retention {
    const start = { wallMs: Date.now(), monotonicMs: performance.now(), lastRunMs }
    return new Retention(this.#options, start, this.#warn)
  }

  /** Returns the ids of the files that DuckDB can read, and sets the others aside. */
  async #readable(names: readonly string[]): Promise<readonly number[]> {
    const ids: number[] = []
    for (const id of names.flatMap((name) => FILE_NAME.exec(name)?.[1] ?? []).map(Number)) {
      const reason = await this.#findDecodingError(id).catch(describeError)
      if (reason === null) ids.push(id)
      else await this.#setAside(id, `its records are lost: ${reason}`)
    }
    return ids
  }

  /** Reads a whole file. Returns why DuckDB cannot decode it, or null. Throws other errors, such as too little memory. */
  async #findDecodingError(id: number): Promise<string | null> {
    try {
      await this.#rows(
        `SELECT bit_xor(hash(r)) FROM ${parquetSql([this.sources.archivePath(id)])} r`,
      )
      return null
    } catch (error) {
      const reason = describeError(error)
      if (/Cannot open file|Out of Memory/.test(reason)) throw error
      return reason
    }
  }

  /** Deletes the Parquet files that are not in `files`. */
  async #deleteStrays(): Promise<void> {
    const kept = new Set((await this.#files()).map(({ id }) => archiveName(id)))
    for (const name of await readdir(this.#options.dir)) {
      const isStray = /^records-\d+\.parquet(\.part)?$/.test(name) && !kept.has(name)
      if (isStray) await rm(this.#path(name), { force: true, recursive: true })
    }
  }

  /** See `StoreReport`. `fault` is about the disk only. */
  get report(): StoreReport {
    const { count, hour } = this.#live
    const liveMs = count === 0 ? null : hour * HOUR_MS
    return {
      records: sumField(this.#closed, 'records') + count,
      bytes: sumField(this.#closed, 'bytes'),
      oldestMs: this.#closed[0]?.fromMs ?? liveMs,
      stored: this.#stored,
      deletedEarly: this.#deletedEarly,
      fault: this.#diskFault,
      damagedFiles: this.#damagedFiles,
    }
  }

  /** Counts new records of the live table. Call it after their transaction. */
  added(count: number, nowMs: number): void {
    if (this.#live.count === 0) this.#live.hour = floorToHour(nowMs)
    this.#live.count += count
    this.#stored += count
  }

  /** Closes the live table if its hour is over or if it is full. Call it when no other write runs. */
  async closeIfDue(nowMs: number): Promise<void> {
    const { count, hour } = this.#live
    if (count === 0 || (hour === floorToHour(nowMs) && count < LIVE_RECORDS_MAX)) return
    await this.#close(nowMs)
  }

  /** Deletes records that are too old or exceed the size limit. Call it when no other write runs. */
  async deleteOld(now: Instant): Promise<void> {
    const { free } = await this.checkDisk()
    const { expired, overSize, diskFull } = this.#retention.plan(await this.#files(), now, free)
    await this.#delete(expired)
    await this.#deleteEarly(overSize, 'the store has reached --analytics-size')
    await this.#deleteEarly(diskFull, 'the disk has been full for minutes')
    await this.checkDisk()
    await this.#expireDamaged()
    await this.#correctForgotten(now.wallMs)
    const { trustedMs } = this.#retention
    if (Math.abs(trustedMs - this.#savedClockMs) < HOUR_MS || this.#diskFault !== null) return
    await replaceFile(this.#path(CLOCK_FILE), String(trustedMs))
    this.#savedClockMs = trustedMs
  }

  async #deleteEarly(files: readonly ClosedFile[], cause: string): Promise<void> {
    if (files.length === 0) return
    await this.#delete(files)
    const records = sumField(files, 'records')
    this.#deletedEarly += records
    this.#warn(`The oldest ${records} records were deleted before they expired, because ${cause}.`)
  }

  async #delete(files: readonly ClosedFile[]): Promise<void> {
    for (const { id } of files) {
      // Delete the file first: on a full disk, the transaction needs its space.
      await rm(this.sources.archivePath(id), { force: true })
      await inTransaction(this.#connection, () => this.#remove(id))
      this.#closed = this.#closed.filter((file) => file.id !== id)
    }
  }

  /** Counts the files that were set aside, and deletes them when their records would have expired. */
  async #expireDamaged(): Promise<void> {
    const { dir, keepMs } = this.#options
    let count = 0
    for (const name of (await readdir(dir)).filter((each) => each.endsWith('.damaged'))) {
      // An operator may have deleted it just now.
      const { mtimeMs } = await stat(this.#path(name)).catch(() => ({ mtimeMs: -Infinity }))
      if (mtimeMs < this.#retention.trustedMs - keepMs) await rm(this.#path(name), { force: true })
      else count++
    }
    this.#damagedFiles = count
  }

  /** Returns the free bytes of the disk and, if they are too few to accept records, a description. */
  async checkDisk(): Promise<{ readonly free: number; readonly fault: string | null }> {
    const { dir, freeBytesMin } = this.#options
    const { bavail, bsize } = await statfs(dir)
    const free = bavail * bsize
    this.#diskFault =
      free >= freeBytesMin
        ? null
        : `The disk is full: ${Math.floor(free / MIB)} MiB are free, and access records require ` +
          `${Math.ceil(freeBytesMin / MIB)} MiB. Free some space, or lower --analytics-size.`
    return { free, fault: this.#diskFault }
  }

  /** Verifies the next file, so that damage is also found in files that no query reads. Call it when no other write runs. */
  async scrub(): Promise<void> {
    const file = this.#closed[this.#scrubbed++ % this.#closed.length]
    if (file !== undefined && (await this.sources.findDamage(file)) !== null)
      await this.isGone(file.id)
  }

  /**
   * Deletes the records of a consumer until a time, everywhere. Those that arrive later are removed by `dropForgotten`. Call it when
   * no other write runs.
   */
  async forget(consumer: string, untilMs: number): Promise<void> {
    const values = [consumer, untilMs]
    const isOwn = `consumer = $1 AND "time" < $2::DOUBLE::BIGINT`
    await inTransaction(this.#connection, async () => {
      const sql = 'INSERT INTO forgotten (consumer, until_ms) VALUES ($1, $2::DOUBLE::BIGINT)'
      await this.#connection.run(sql, values)
      for (const table of ['live', 'doubtful'])
        await this.#connection.run(`DELETE FROM ${table} WHERE ${isOwn}`, values)
    })
    this.#hasForgotten = true
    for (const file of await this.#files()) {
      const records = await this.sources.sql([file])
      const found = await this.#rows(`SELECT 1 FROM ${records} WHERE ${isOwn} LIMIT 1`, values)
      if (found.length === 0) continue
      await this.#changeFiles(async () => {
        await this.#write(
          `SELECT * FROM ${records} WHERE (${inline(isOwn, consumer, untilMs)}) IS NOT TRUE`,
        )
        await this.#remove(file.id)
      })
    }
  }

  /** Deletes new records of consumers that were forgotten. Call it in the transaction that adds records. */
  async dropForgotten(nowMs: number): Promise<void> {
    if (!this.#hasForgotten) return
    await this.#correctForgotten(nowMs)
    for (const table of ['live', 'doubtful'])
      await this.#connection.run(`DELETE FROM ${table} USING forgotten
        WHERE ${table}.consumer = forgotten.consumer AND ${table}."time" < forgotten.until_ms`)
  }

  /** A time from a clock that was ahead would drop the new records of a consumer until then. */
  async #correctForgotten(nowMs: number): Promise<void> {
    if (!this.#hasForgotten) return
    const sql = `UPDATE forgotten SET until_ms = ${nowMs} WHERE until_ms > ${nowMs + CLOCK_SKEW_MS}`
    await this.#connection.run(sql)
  }

  async #close(nowMs: number): Promise<void> {
    await this.#changeFiles(async () => {
      await this.#write('SELECT * FROM live')
      await this.#connection.run('DROP TABLE live')
      await createTable(this.#connection, 'live')
      for (const table of ['batches', 'absent'])
        await this.#connection.run(`DELETE FROM ${table} WHERE "time" < $1::DOUBLE::BIGINT`, [
          this.#retention.trustedMs - BATCH_IDS_MS,
        ])
    })
    this.#live = { count: 0, hour: floorToHour(nowMs) }
    // Frees the space of the closed table. DuckDB refuses while a query runs, and the next attempt then does it.
    await this.#connection.run('CHECKPOINT').catch(() => {})
  }

  /** Runs a transaction that writes or replaces files. Whether it commits or not, only registered files remain. */
  async #changeFiles(work: () => Promise<void>): Promise<void> {
    try {
      await inTransaction(this.#connection, work)
    } finally {
      // If the database has failed, the next start deletes them.
      await this.#deleteStrays().catch(() => {})
    }
  }

  /** Writes records to a new file, which is registered when the transaction commits. */
  async #write(select: string): Promise<void> {
    const [[next] = []] = await this.#rows("SELECT nextval('file_ids')")
    const id = Number(next)
    const path = this.sources.archivePath(id)
    const part = `${path}.part`
    await this.#connection.run(`COPY (${select}) TO ${quoted(part)} (${CLOSED_FILE_SQL})`)
    const file = await open(part, 'r+')
    try {
      await file.sync()
    } finally {
      await file.close()
    }
    await rename(part, path)
    await syncDirectory(this.#options.dir)
    await this.#count(id)
  }

  /** Registers a file's records as of the end of the transaction. */
  async #count(file: number): Promise<void> {
    const path = this.sources.archivePath(file)
    const checksum = await computeChecksum(this.sources.archivePath(file))
    const columns = await readColumns(
      this.#connection,
      parquetSql([this.sources.archivePath(file)]),
    )
    const source = withAllColumns(parquetSql([path]), columns)
    const [[count] = []] = await this.#rows(`SELECT count(*) FROM ${source}`)
    const records = Number(count)
    if (records === 0) return
    const { size, mtimeMs } = await stat(path)
    const bytes = size + (await rollUp(this.#connection, { file, records, source }))
    // A record from the future must not keep its file forever. The median guards against a clock that is behind here.
    const expiresFrom = `least(max("time"), greatest(approx_quantile("time", 0.5), ${Math.ceil(mtimeMs)}))`
    await this.#connection.run(
      `INSERT INTO files (id, from_ms, to_ms, expires_from_ms, records, bytes, has_totals, checksum, columns)
        SELECT ${file}, min("time"), max("time"), ${expiresFrom}, ${records}, ${bytes}, bool_or(${HAS_TOTALS_SQL}),
          ${checksum}, ${quoted(columns.join())} FROM ${source}`,
    )
  }

  /**
   * Checks a file that a query could not read. Returns false if it is intact. A damaged file is unregistered, and renamed to `.damaged`.
   */
  async isGone(id: number): Promise<boolean> {
    const file = (await this.#files()).find((each) => each.id === id)
    // It was replaced or deleted after the query had begun.
    if (file === undefined) return true
    const reason = (await this.sources.findDamage(file)) ?? (await this.#findDecodingError(id))
    if (reason === null) return false
    await inTransaction(this.#connection, () => this.#remove(id))
    this.#deletedEarly += file.records
    const [from, to] = [file.fromMs, file.toMs].map((ms) => new Date(ms).toJSON())
    await this.#setAside(id, `${file.records} records from ${from} to ${to} are lost: ${reason}`)
    await this.#files()
    return true
  }

  async #setAside(id: number, loss: string): Promise<void> {
    const path = this.sources.archivePath(id)
    this.#warn(`${path} is damaged, and ${loss}`)
    // If the file is missing, an empty one keeps the alarm raised.
    await rename(path, `${path}.damaged`).catch(() => writeFile(`${path}.damaged`, ''))
    this.#damagedFiles++
  }

  /** Checks files as `isGone` does, until it finds a damaged one. For errors that do not name a file. */
  async isAnyGone(): Promise<boolean> {
    for (const { id } of await this.#files()) if (await this.isGone(id)) return true
    return false
  }

  /** Unregisters a file. */
  async #remove(id: number): Promise<void> {
    await this.#connection.run(`DELETE FROM files WHERE id = ${id}`)
    for (const { name } of ROLLUP_TABLES)
      await this.#connection.run(`DELETE FROM ${name} WHERE file = ${id}`)
  }

  /** Oldest first. */
  async #files(): Promise<readonly ClosedFile[]> {
    const files = await findFiles(this.#connection)
    this.#closed = files.toSorted((a, b) => a.expiresFromMs - b.expiresFromMs || a.id - b.id)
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

/** The condition with its values in place, because COPY takes no parameters. */
function inline(condition: string, consumer: string, untilMs: number): string {
  return condition.replace(/\$[12]/g, (place) =>
    place === '$1' ? quoted(consumer) : String(untilMs),
  )
}

function floorToHour(ms: number): number {
  return Math.floor(ms / HOUR_MS)
}
