import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { describeError, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { decodeRecords } from '#shared/records/codec.ts'
import {
  CLOCK_SKEW_MS,
  type IncomingBatch,
  type SharedStoreClient,
  type Store,
  type StoreOptions,
  type StoreReport,
} from '../store/protocol.ts'
import { RecordFilter } from '../store/record-filter.ts'
import type { Scan } from '../store/scans.ts'
import type { ExportQuery, RecordsQuery, Selection, TotalsQuery } from '../store/traffic-query.ts'
import { Connection, extractErrorType, describeConnectionError } from './connection.ts'
import { Inserter, RESPONSE_MS_MAX } from './inserter.ts'
import { exportRecords, forgetConsumer, selectRecords } from './records.ts'
import { selectTotals } from './rollups.ts'
import { Scans } from './scans.ts'
import { prepareTables, readMarks, writeMarks, type Mark, type SchemaOptions } from './schema.ts'

/** How long a failed batch counts as a fault if no other one arrives. */
const BATCH_FAULT_MS = 60_000
/** Batches that other nodes have claimed, and that may still be in flight. */
const CLAIMED_MAX = 1_024

/** The access records of all nodes, in ClickHouse. While it is unavailable, calls reject with OVERLOADED and the reason. */
export class ClickhouseStore implements Store {
  readonly maintenanceMs = 2_000
  readonly #options: StoreOptions & SchemaOptions
  readonly #connection: Connection
  readonly #filter: RecordFilter
  readonly #scans: Scans
  readonly #claimed = new BoundedMap<string, true>(CLAIMED_MAX)
  readonly #inserter: Inserter
  readonly #faults = new Map<'server' | 'batch' | 'countries', string>()
  /** Rejects a query that waits for the server. */
  readonly #waiting = new Set<(error: RaftwayError) => void>()
  /** The first check. It never rejects. */
  #starting: Promise<void> = Promise.resolve()
  #isPrepared = false
  /** The nodes and the deleted APIs, as of the last check. */
  #marks: readonly Mark[] = []
  #batchFailedMs = 0
  #stored = 0

  private constructor(options: StoreOptions & SchemaOptions) {
    this.#options = options
    this.#connection = new Connection(options.clickhouse)
    this.#filter = new RecordFilter(options)
    this.#scans = new Scans(this.#connection, options.dir)
    this.#inserter = new Inserter({
      connection: this.#connection,
      decode: ({ bytes, gateway, scope }) =>
        this.#filter.apply(decodeRecords(bytes), gateway, scope),
      onStored: (records) => (this.#stored += records),
    })
  }

  /** Opens the store, even if ClickHouse is down: `maintain` then retries. `dir` is only for temporary files. */
  static async open(options: StoreOptions & SchemaOptions): Promise<ClickhouseStore> {
    const { dir } = options
    await mkdir(dir, { recursive: true, mode: 0o700 })
    for (const name of await readdir(dir)) await rm(join(dir, name), { recursive: true })
    const store = new ClickhouseStore(options)
    store.#starting = store.maintain()
    return store
  }

  get report(): StoreReport {
    const fault = this.#faults.get('server') ?? ([...this.#faults.values()].join(' ') || null)
    const nothing = { records: 0, bytes: 0, oldestMs: null, deletedEarly: 0, damagedFiles: 0 }
    return { ...nothing, stored: this.#stored, fault }
  }

  async maintain(): Promise<void> {
    await this.#starting
    if (performance.now() - this.#batchFailedMs > BATCH_FAULT_MS) this.#faults.delete('batch')
    await this.#filter.refresh().then(
      () => this.#faults.delete('countries'),
      (error: unknown) => {
        const fault = `The file of --analytics-countries cannot be read: ${describeError(error)}`
        this.#faults.set('countries', fault)
      },
    )
    try {
      if (!this.#isPrepared) await prepareTables(this.#connection, this.#options)
      this.#isPrepared = true
      const sending = { timeoutMs: RESPONSE_MS_MAX }
      this.#marks = await readMarks(this.#connection, ['node', 'deleted'], sending)
      if (this.#faults.delete('server')) this.#faults.delete('batch')
      // The next check tries again.
      await this.#inserter.repair().catch(() => {})
    } catch (error) {
      // The server may have come back without its data.
      if (/^UNKNOWN_(TABLE|DATABASE)$/.test(extractErrorType(error) ?? '')) this.#isPrepared = false
      this.#faults.set('server', this.#describe(error))
      for (const reject of this.#waiting)
        reject(new RaftwayError('OVERLOADED', this.#describe(error)))
    }
  }

  async add(batch: IncomingBatch): Promise<null> {
    await this.#checkServer()
    if (this.#claimed.get(batch.id) === true) return null
    try {
      await this.#inserter.add(batch)
      this.#faults.delete('batch')
      return null
    } catch (error) {
      if (isRaftwayError(error)) throw error
      this.#faults.set('batch', this.#describe(error))
      this.#batchFailedMs = performance.now()
      // With any other code, the gateway would assume that the batch was not stored.
      throw new RaftwayError('INTERNAL', this.#describe(error))
    }
  }

  async claim(id: string): Promise<boolean> {
    await this.#checkServer()
    this.#claimed.set(id, true)
    return this.#call(() => this.#inserter.has(id))
  }

  /** A batch is stored even if a node with a store of its own could not be asked for it. */
  doubts(): Promise<readonly []> {
    return Promise.resolve([])
  }

  settle(): Promise<null> {
    return Promise.resolve(null)
  }

  share({ node, deletions }: SharedStoreClient): Promise<readonly string[]> {
    return this.#call(async () => {
      const known = new Set(this.#marks.map((mark) => mark.join()))
      const ends = deletions.map(({ name, atMs }): Mark => ['deleted', name, atMs])
      // A time from a clock that was ahead would hide the records of the next API with this name.
      const isNew = (mark: Mark) => !known.has(mark.join()) && mark[2] < Date.now() + CLOCK_SKEW_MS
      const added = [['node', node, 0] as const, ...ends].filter(isNew)
      await writeMarks(this.#connection, added)
      this.#marks = [...this.#marks, ...added]
      return this.#marks.filter(([kind]) => kind === 'node').map(([, name]) => name)
    })
  }

  async forget({ consumer, untilMs }: { consumer: string; untilMs: number }): Promise<null> {
    // A time in the future would drop the new records of the consumer until then.
    const limitedMs = untilMs > Date.now() + CLOCK_SKEW_MS ? Date.now() : untilMs
    await this.#call(() => forgetConsumer(this.#connection, { consumer, untilMs: limitedMs }))
    return null
  }

  totals(query: TotalsQuery) {
    return this.#query(() => selectTotals(this.#connection, this.#narrowed(query)))
  }

  records(query: RecordsQuery) {
    return this.#query(() => selectRecords(this.#connection, this.#narrowed(query)))
  }

  async export(query: ExportQuery): Promise<null> {
    await this.#call(() => exportRecords(this.#connection, this.#narrowed(query), this.#options))
    return null
  }

  scan(scan: Scan) {
    return this.#call(() => this.#scans.create(this.#narrowed(scan)))
  }

  readScan(page: { readonly id: number; readonly from: number }): Promise<string> {
    return this.#scans.read(page)
  }

  async dropScan(id: number): Promise<null> {
    await this.#scans.drop(id)
    return null
  }

  async close(): Promise<void> {
    await this.#inserter.drained()
    await this.#connection.close()
  }

  /**
   * Leaves out expired records, which ClickHouse deletes later and table by table. Also applies the deletions of APIs that only other
   * nodes have seen.
   */
  #narrowed<S extends Selection>(selection: S): S {
    const fromMs = Math.max(selection.fromMs, Date.now() - this.#options.keepMs)
    const ends = new Map<string, number>()
    for (const [kind, name, timeMs] of selection.apis === null ? [] : this.#marks)
      if (kind === 'deleted') ends.set(name, Math.max(timeMs, ends.get(name) ?? 0))
    const apis = selection.apis?.map(({ name, sinceMs }) => ({
      name,
      sinceMs: Math.max(sinceMs, ends.get(name) ?? 0),
    }))
    return { ...selection, fromMs, apis: apis ?? null }
  }

  async #checkServer(): Promise<void> {
    await this.#starting
    const fault = this.#faults.get('server')
    if (fault !== undefined) throw new RaftwayError('OVERLOADED', fault)
  }

  async #call<T>(work: () => Promise<T>): Promise<T> {
    await this.#checkServer()
    return work().catch((error: unknown) => {
      throw isRaftwayError(error) ? error : new RaftwayError('OVERLOADED', this.#describe(error))
    })
  }

  /** Like `call`, but fails as soon as a check does. The console repeats its queries, and a browser has only six connections. */
  #query<T>(work: () => Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    this.#waiting.add(reject)
    this.#call(work).then(resolve, reject)
    return promise.finally(() => this.#waiting.delete(reject))
  }

  #describe(error: unknown): string {
    const { url } = this.#options.clickhouse
    return extractErrorType(error) === null
      ? `ClickHouse at ${url} is unavailable: ${describeConnectionError(error)}. Gateways keep their records on disk until it is back.`
      : `ClickHouse at ${url} reports an error: ${describeConnectionError(error)}.`
  }
}
