import { hash } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { IncomingBatch } from '../store/protocol.ts'
import { shortenedText, type StoredColumns } from '../store/record-filter.ts'
import { Conditions, TIME_MS_MAX } from './conditions.ts'
import { extractErrorType, type Connection } from './connection.ts'

/** Less than the 10 s that a gateway waits for its node. */
export const RESPONSE_MS_MAX = 8_000
/** After a small insert, the next one waits this many times as long as it took, but delays no batch by more than PAUSE_MS_MAX. */
const PAUSE_FACTOR = 4
const PAUSE_MS_MAX = 1_500
/** An insert with this many records is worth its cost, so no pause follows. */
const LARGE_RECORDS = 2_000
/** An insert accepts no further batch once it has this many bytes. */
const INSERT_BYTES = 32 * 1_024 * 1_024
/** An insert ends this long after its oldest batch arrived, at the latest. */
const DEADLINE_MS = 12_000
/** A batch that has waited this long is refused, because too little time is left for its insert. */
const QUEUED_MS_MAX = 8_000
/** A repeat waits this long for the first attempt to end. Together with the 10 s that a gateway waits, that exceeds DEADLINE_MS. */
const WAIT_MS = 4_000
const FAILED_INSERTS_MAX = 4
const ISOLATED_MAX = 10_000
const LINES_PER_WRITE = 256

type InserterDependencies = {
  readonly connection: Connection
  /** Returns what is stored of a batch. Throws a RaftwayError if it is invalid. */
  readonly decode: (batch: IncomingBatch) => StoredColumns
  readonly onStored: (records: number) => void
}

type QueuedBatch = PromiseWithResolvers<void> & {
  readonly batch: IncomingBatch
  readonly sinceMs: number
}

/** The times of the oldest and the newest record. */
type Span = { readonly fromMs: number; readonly toMs: number }
/** JSON lines, outside the small heap of this process. */
type Rows = Span & {
  readonly id: string
  readonly count: number
  readonly lines: readonly Buffer[]
}
type FailedInsert = { readonly group: readonly Rows[]; readonly atMs: number }

const ALL_TIME: Span = { fromMs: 0, toMs: TIME_MS_MAX }

/**
 * Inserts the batches of all gateways together. ClickHouse plans every view for every insert, which costs the same for one row as for
 * a thousand (`npm run bench -- clickhouse`). Its deduplication tokens cover only whole inserts, so a batch that is sent again is
 * recognized by its id in the table instead.
 */
export class Inserter {
  readonly #dependencies: InserterDependencies
  readonly #queue: QueuedBatch[] = []
  /** Inserts that may have reached only some tables, by their tokens. */
  readonly #failed = new BoundedMap<string, FailedInsert>(FAILED_INSERTS_MAX)
  /** Batches of an insert that the server rejected. Each is retried alone, so that one of them cannot block the others. */
  readonly #isolated = new BoundedMap<string, true>(ISOLATED_MAX)
  /** The calls of `add` in progress, by the id of the batch. */
  readonly #adding = new Map<string, Promise<void>>()
  #isRunning = false
  #pausedUntilMs = 0

  constructor(dependencies: InserterDependencies) {
    this.#dependencies = dependencies
  }

  /** Resolves when ClickHouse has the batch. Rejects with a RaftwayError if it was not inserted, or with the connection's error. */
  add(batch: IncomingBatch): Promise<void> {
    const { id } = batch
    const adding = this.#adding.get(id) ?? this.#add(batch).finally(() => this.#adding.delete(id))
    this.#adding.set(id, adding)
    return adding
  }

  /** Whether ClickHouse has a batch, once this node has finished its own attempt. */
  async has(id: string): Promise<boolean> {
    await this.#adding.get(id)?.catch(() => {})
    return this.#isStored(id)
  }

  /** Resolves when the current calls of `add` have ended. */
  async drained(): Promise<void> {
    await Promise.allSettled(this.#adding.values())
  }

  /** Repeats the failed inserts that have reached the records, so that the rollups get them too. Rejects with the connection's error. */
  async repair(): Promise<void> {
    for (const token of Array.from(this.#failed.keys())) {
      const failed = this.#failed.get(token)
      if (failed === undefined || performance.now() - failed.atMs < WAIT_MS) continue
      const stored = await this.#findStored('insert_token', [token], failed.group)
      if (stored.size > 0) await this.#send(token, failed.group, RESPONSE_MS_MAX)
      this.#failed.delete(token)
    }
  }

  async #add(batch: IncomingBatch): Promise<void> {
    if (batch.isRepeat) {
      if (await this.#isStored(batch.id)) return
      // The first attempt may still be running, even if its node has crashed.
      await delay(WAIT_MS)
    }
    const queued = { ...Promise.withResolvers<void>(), batch, sinceMs: performance.now() }
    this.#queue.push(queued)
    // Never rejects.
    if (!this.#isRunning) void this.#run()
    await queued.promise
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    for (let [oldest] = this.#queue; oldest !== undefined; [oldest] = this.#queue) {
      const dueMs = Math.min(this.#pausedUntilMs, oldest.sinceMs + PAUSE_MS_MAX)
      await delay(Math.max(0, dueMs - performance.now()))
      const group = this.#dequeueGroup()
      try {
        const [first = oldest] = group.keys()
        await this.#insert([...group.values()], first.sinceMs + DEADLINE_MS)
        for (const { resolve } of group.keys()) resolve()
      } catch (error) {
        for (const { reject } of group.keys()) reject(error)
      }
    }
    this.#isRunning = false
  }

  /** Removes the batches of the next insert from the queue, and rejects those that are invalid or overdue. */
  #dequeueGroup(): ReadonlyMap<QueuedBatch, Rows> {
    const group = new Map<QueuedBatch, Rows>()
    let bytes = 0
    for (
      let [next] = this.#queue;
      next !== undefined && bytes < INSERT_BYTES;
      [next] = this.#queue
    ) {
      const isAlone = this.#isolated.get(next.batch.id) === true
      if (isAlone && group.size > 0) break
      this.#queue.shift()
      try {
        if (performance.now() - next.sinceMs > QUEUED_MS_MAX) throw tooSlow()
        const rows = encodeRows(this.#dependencies.decode(next.batch), next.batch.id)
        group.set(next, rows)
        bytes += rows.lines.reduce((sum, { length }) => sum + length, 0)
      } catch (error) {
        next.reject(error)
      }
      if (isAlone) break
    }
    return group
  }

  async #insert(all: readonly Rows[], endMs: number): Promise<void> {
    const startMs = performance.now()
    const filled = all.filter(({ count }) => count > 0)
    if (filled.length === 0) return
    const stored = await this.#findStored(
      'batch',
      filled.map(({ id }) => id),
      filled,
    )
    const group = filled.filter(({ id }) => !stored.has(id))
    if (group.length === 0) return
    const token = hash('sha256', group.map(({ id }) => id).join(), 'base64url')
    const leftMs = Math.floor(endMs - performance.now())
    if (leftMs <= 0) throw tooSlow()
    await this.#send(token, group, leftMs).catch((error: unknown) => {
      this.#failed.set(token, { group, atMs: performance.now() })
      if (/PARSE|INCORRECT|OUT_OF|VIOLATED|TOO_LARGE/.test(extractErrorType(error) ?? ''))
        for (const { id } of group) this.#isolated.set(id, true)
      throw error
    })
    const records = group.reduce((sum, { count }) => sum + count, 0)
    this.#dependencies.onStored(records)
    const pauseMs = PAUSE_FACTOR * (performance.now() - startMs)
    if (records < LARGE_RECORDS) this.#pausedUntilMs = performance.now() + pauseMs
  }

  #send(token: string, group: readonly Rows[], timeoutMs: number): Promise<void> {
    const head = `{"insert_token":"${token}",`
    const lines = group.flatMap((rows) => rows.lines)
    const pieces = lines.values().map((piece) => piece.toString().replaceAll(/(?<=^|\n)\{/g, head))
    return this.#dependencies.connection.insert('incoming', pieces, { token, timeoutMs })
  }

  async #isStored(id: string): Promise<boolean> {
    return (await this.#findStored('batch', [id], [ALL_TIME])).size > 0
  }

  /** Returns those of the values that records have in a column. The spans let ClickHouse skip most of the table. */
  async #findStored(
    column: 'batch' | 'insert_token',
    wanted: readonly string[],
    spans: readonly Span[],
  ): Promise<ReadonlySet<string>> {
    const { connection } = this.#dependencies
    const conditions = new Conditions()
    const [from, to] = [
      Math.min(...spans.map(({ fromMs }) => fromMs)),
      Math.max(...spans.map(({ toMs }) => toMs)),
    ].map((ms) => `fromUnixTimestamp64Milli(${conditions.bind(ms, 'Int64')}, 'UTC')`)
    const sql = `SELECT DISTINCT ${column} FROM ${connection.table('records')}
      WHERE "time" BETWEEN ${from} AND ${to} AND ${column} IN ${conditions.list(wanted)}`
    const sending = { values: conditions.values, timeoutMs: RESPONSE_MS_MAX }
    return new Set((await connection.rows<[string]>(sql, sending)).flat())
  }
}

function tooSlow(): RaftwayError {
  return new RaftwayError('OVERLOADED', 'ClickHouse inserts records too slowly. Check its load.')
}

/** One value that ClickHouse cannot parse would fail the insert: half of a surrogate pair, or a year with five digits. */
function encodeRows({ count, columns }: StoredColumns, id: string): Rows {
  const given = Object.entries(columns)
  const lines: Buffer[] = []
  let [text, fromMs, toMs] = ['', Infinity, -Infinity]
  for (let row = 0; row < count; row++) {
    const record: Record<string, unknown> = { batch: id }
    for (const [name, values] of given) {
      const value = values?.[row] ?? null
      if (value === null) continue
      record[name] = typeof value === 'string' ? shortenedText(value).toWellFormed() : value
    }
    const time = new Date(Math.min(Number(record['time']), TIME_MS_MAX))
    fromMs = Math.min(fromMs, time.getTime())
    toMs = Math.max(toMs, time.getTime())
    record['time'] = time.toISOString()
    text += `${JSON.stringify(record)}\n`
    if ((row + 1) % LINES_PER_WRITE !== 0 && row + 1 < count) continue
    lines.push(Buffer.from(text))
    text = ''
  }
  return { id, count, lines, fromMs, toMs }
}
