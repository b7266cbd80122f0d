import type { DuckDBConnection } from '@duckdb/node-api'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { decodeRecords } from '#shared/records/codec.ts'
import { inTransaction, type Archive } from './archive.ts'
import type { IncomingBatch, StoreOptions } from './protocol.ts'
import { RecordFilter, type StoredColumns } from './record-filter.ts'
import { toChunks } from './record-table.ts'

type PendingBatch = {
  readonly batch: IncomingBatch
  readonly resolve: (result: null) => void
  readonly reject: (reason: unknown) => void
}

/** Maximum number of batches per transaction. Each transaction syncs once. */
const BATCHES_AT_ONCE_MAX = 64
/** Number of recent batch ids kept to detect duplicates without a query. */
const RECENT_MAX = 1_024

/**
 * Writes batches to the live table. Those that arrive while others are written share the next transaction. The ids of the batches are
 * written with their records, so a repeated batch counts once, even after a crash.
 */
export class BatchWriter {
  readonly #connection: DuckDBConnection
  readonly #archive: Archive
  readonly #filter: RecordFilter
  #waiting: PendingBatch[] = []
  /** Ids of the latest batches, the oldest first. */
  readonly #recent = new BoundedMap<string, true>(RECENT_MAX)

  constructor(connection: DuckDBConnection, archive: Archive, options: StoreOptions) {
    this.#connection = connection
    this.#archive = archive
    this.#filter = new RecordFilter(options)
  }

  /** Reloads the country database if it has changed. */
  refresh(): Promise<void> {
    return this.#filter.refresh()
  }

  /** Resolves when `writeAll` has stored the batch. */
  add(batch: IncomingBatch): Promise<null> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ batch, resolve, reject })
    })
  }

  /** Writes everything that waits. Never rejects: each batch gets its own error. Call it when no other write runs. */
  async writeAll(nowMs: number): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#storeAll(this.#waiting.splice(0, BATCHES_AT_ONCE_MAX), nowMs)
    }
  }

  /** If the store rejects a group, one batch may be the cause, so each is then stored separately. */
  async #storeAll(batches: readonly PendingBatch[], nowMs: number): Promise<void> {
    try {
      await this.#store(batches, nowMs)
      for (const { resolve } of batches) resolve(null)
    } catch (error) {
      if (batches.length === 1 || isRaftwayError(error)) {
        for (const { reject } of batches) reject(error)
        return
      }
      for (const each of batches) await this.#storeAll([each], nowMs)
    }
  }

  async #store(batches: readonly PendingBatch[], nowMs: number): Promise<void> {
    const { fault } = await this.#archive.checkDisk()
    if (fault !== null) throw new RaftwayError('OVERLOADED', fault)
    const stored = new Set<string>()
    let count = 0
    await inTransaction(this.#connection, async () => {
      for (const { batch, reject } of batches) {
        if (stored.has(batch.id) || (await this.#isKnown(batch))) continue
        // One at a time: decoded records take fifty times as much memory.
        const records = this.#decode(batch, reject)
        if (records === null) continue
        stored.add(batch.id)
        count += records.count
        await this.#append(records, batch)
      }
      const ids = JSON.stringify([...stored])
      const sql =
        'INSERT INTO batches (id, "time") SELECT unnest($1::JSON::VARCHAR[]), $2::DOUBLE::BIGINT'
      if (stored.size > 0) await this.#connection.run(sql, [ids, nowMs])
      await this.#archive.dropForgotten(nowMs)
    })
    this.#archive.added(count, nowMs)
    for (const id of stored) this.#recent.set(id, true)
  }

  /** Rejects a damaged batch, and returns null. The others are stored. */
  #decode(
    { bytes, gateway, scope }: IncomingBatch,
    reject: PendingBatch['reject'],
  ): StoredColumns | null {
    try {
      return this.#filter.apply(decodeRecords(bytes), gateway, scope)
    } catch (error) {
      reject(error)
      return null
    }
  }

  /** See `RecordStore.claim`. Call it when no other write runs. */
  async claim(id: string, nowMs: number): Promise<boolean> {
    if (await this.#isKnown({ id, isRepeat: true })) return !(await this.#isIn('absent', id))
    await inTransaction(this.#connection, async () => {
      const sql = 'INSERT INTO batches (id, "time") VALUES ($1, $2::DOUBLE::BIGINT)'
      await this.#connection.run(sql, [id, nowMs])
      await this.noteAbsent(id, nowMs)
    })
    // The batch may still be in flight.
    this.#recent.set(id, true)
    return false
  }

  /** From now on, this node always reports that it does not have the batch. */
  async noteAbsent(id: string, nowMs: number): Promise<void> {
    const sql = 'INSERT INTO absent (id, "time") VALUES ($1, $2::DOUBLE::BIGINT)'
    await this.#connection.run(sql, [id, nowMs])
  }

  async #isKnown({ id, isRepeat }: Pick<IncomingBatch, 'id' | 'isRepeat'>): Promise<boolean> {
    const isRecent = this.#recent.get(id) === true
    if (isRecent || !isRepeat) return isRecent
    return this.#isIn('batches', id)
  }

  async #isIn(table: 'batches' | 'absent', id: string): Promise<boolean> {
    const sql = `SELECT 1 FROM ${table} WHERE id = $1 LIMIT 1`
    return (await this.#connection.runAndReadAll(sql, [id])).currentRowCount > 0
  }

  async #append(records: StoredColumns, { id, doubt }: IncomingBatch): Promise<void> {
    if (records.count === 0) return
    const values = [id, doubt?.gateway ?? '', JSON.stringify(doubt?.nodes ?? [])]
    const sql = 'INSERT INTO doubts (id, gateway, nodes) VALUES ($1, $2, $3)'
    if (doubt !== null) await this.#connection.run(sql, values)
    const appender = await this.#connection.createAppender(doubt === null ? 'live' : 'doubtful')
    try {
      for (const chunk of toChunks(records, doubt === null ? null : id)) {
        appender.appendDataChunk(chunk)
        // Otherwise it keeps everything in memory until the end, and texts may be long.
        appender.flushSync()
      }
    } finally {
      appender.closeSync()
    }
  }
}
