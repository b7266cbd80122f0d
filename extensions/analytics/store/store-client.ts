import { fork, type ChildProcess } from 'node:child_process'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Alarms } from '#shared/base/alarms.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { entryFile, withModules } from '#shared/registry/entry-file.ts'
import type { FromStore, StoreCall, StoreCalls, StoreOptions, StoreReport } from './protocol.ts'

/** Heap of the process. DuckDB has its own memory. */
const HEAP_MIB = 64
/** Size of the young generation, enough for the objects of one batch. */
const YOUNG_MIB = 8
/** Batches that may wait for the store. Gateways keep what is refused. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024
/** Queries that may wait for the store. */
const QUERIES_WAITING_MAX = 64
/** After a crash, the process restarts after this pause. After a failed start, the pause is longer. */
const REST_MS = 1_000
const FAILURE_REST_MS = 10_000
/** How long the process may take to close its files. */
const CLOSE_MS_MAX = 5_000
/**
 * The process sends a message every second. After this many seconds without one, its calls fail. That is less than the
 * 10 s that other nodes and gateways wait for this node.
 */
const SILENT_SECONDS_MAX = 8
/** After this many, it is killed and restarted. */
const SILENT_SECONDS_KILL = 30
const ALARM = 'analytics'
const DAMAGE_ALARM = 'analytics-files'

type StoreObservers = { readonly logger: Logger; readonly alarms: Alarms }

/** Returns null, and raises an alarm, if the package of the store is not installed: it is optional. */
export function openStoreClient(
  options: StoreOptions,
  observers: StoreObservers,
): StoreClient | null {
  const [library, name] =
    options.clickhouse === null
      ? ['DuckDB', '@duckdb/node-api']
      : ['The ClickHouse client', '@clickhouse/client']
  try {
    createRequire(import.meta.url).resolve(name)
    return new StoreClient(options, observers)
  } catch {
    observers.alarms.raise(
      ALARM,
      `${library} is missing, so this node stores no access records. ` +
        `Install the package ${name}, or start the node with --analytics off.`,
    )
    return null
  }
}

type PendingCall = {
  readonly bytes: number
  readonly resolve: (result: unknown) => void
  readonly reject: (reason: unknown) => void
}

/**
 * The store of access records, in its own process. So neither its memory, nor its CPU time, nor a crash of the native library can hold
 * up consensus. The process starts with the first call, and is restarted if it crashes or freezes.
 */
export class StoreClient {
  readonly #options: StoreOptions
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #pending = new Map<number, PendingCall>()
  #process: ChildProcess | null = null
  #lastId = 0
  #waitingBytes = 0
  /** Why calls are refused at the moment. */
  #refusal: string | null = null
  /** Counted by a timer, so that a pause of the node itself does not count. */
  #silentSeconds = 0
  /** Loading DuckDB blocks the process, for seconds on a busy machine. So only SILENT_SECONDS_KILL applies meanwhile. */
  #isOpening = false
  /** Watches the process while it runs, and restarts it otherwise. */
  #timer: NodeJS.Timeout | undefined
  #hasFailed = false
  #isClosed = false
  #isUp = true
  #report: StoreReport | null = null

  constructor(options: StoreOptions, { logger, alarms }: StoreObservers) {
    this.#alarms = alarms
    this.#options = options
    this.#logger = logger
  }

  /** Id of the process; null while it does not run. */
  get pid(): number | null {
    return this.#process?.pid ?? null
  }

  /** Whether the process is running. Calls that can wait should not start it. */
  get isRunning(): boolean {
    return this.#process !== null
  }

  /** False from a crash, a freeze or a failed start until the store responds again. */
  get isUp(): boolean {
    return this.#isUp
  }

  /** Whether the alarm is raised. */
  get hasFault(): boolean {
    return !this.#isUp || (this.#report?.fault ?? null) !== null
  }

  /** The store's last report. Null: its process has not started yet. */
  get report(): StoreReport | null {
    return this.#report
  }

  /** Whether it has the records of all nodes that use it. Otherwise, it has those that this node received. */
  get isShared(): boolean {
    return this.#options.clickhouse !== null
  }

  /** The directory of its files. */
  get dir(): string {
    return this.#options.dir
  }

  /**
   * Calls the store. Rejects with its error, or with OVERLOADED if too much is queued or the process is down, in which case the call
   * may be retried. If the process exits or freezes while it has a batch, rejects with INTERNAL: the batch may have been stored.
   */
  async call<C extends StoreCall>(
    call: C,
    ...[ask]: Parameters<StoreCalls[C]>
  ): Promise<Awaited<ReturnType<StoreCalls[C]>>> {
    const bytes = measureCall(ask)
    this.#checkRoom(bytes)
    const running = (this.#process ??= this.#start())
    const id = ++this.#lastId
    const { promise, resolve, reject } = Promise.withResolvers<unknown>()
    this.#pending.set(id, { bytes, resolve, reject })
    this.#waitingBytes += bytes
    running.send({ id, call, ask }, () => {})
    return (await promise) as Awaited<ReturnType<StoreCalls[C]>>
  }

  /** Finishes pending work, and stops the process. */
  async close(): Promise<void> {
    const running = this.#process
    this.#isClosed = true
    clearTimeout(this.#timer)
    if (running === null) return
    const ended = new Promise<void>((resolve) => running.once('exit', () => resolve()))
    const timer = setTimeout(() => running.kill('SIGKILL'), CLOSE_MS_MAX)
    if (running.connected) running.disconnect()
    await ended
    clearTimeout(timer)
  }

  #checkRoom(bytes: number): void {
    if (this.#isClosed) throw new RaftwayError('STOPPING', 'This node is stopping.')
    if (this.#refusal !== null) throw new RaftwayError('OVERLOADED', this.#refusal)
    const isFull =
      bytes > 0
        ? this.#waitingBytes + bytes > WAITING_BYTES_MAX
        : this.#pending.size >= QUERIES_WAITING_MAX
    if (isFull)
      throw new RaftwayError('OVERLOADED', 'Too much work is queued for the analytics store.')
  }

  #start(): ChildProcess {
    const { main, argv } = withModules(entryFile('./store-process.ts', import.meta.url))
    const started = fork(main, argv, {
      serialization: 'advanced',
      // Otherwise, each thread of the C library keeps memory of its own.
      env: { ...process.env, MALLOC_ARENA_MAX: '2', STORE_OPTIONS: JSON.stringify(this.#options) },
      execArgv: [`--max-old-space-size=${HEAP_MIB}`, `--max-semi-space-size=${YOUNG_MIB}`],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    started.on('message', (message: FromStore) => this.#handleMessage(message))
    started.on('error', () => {}) // Either the process is about to exit, or a message was not sent because it has.
    // A process that could not be spawned emits no `exit`.
    started.once(
      started.pid === undefined ? 'close' : 'exit',
      (code: number | null, signal: string | null) => this.#ended(signal ?? `exit code ${code}`),
    )
    this.#refusal = null
    this.#silentSeconds = 0
    this.#isOpening = true
    this.#timer = setInterval(() => this.#watch(), 1_000).unref()
    return started
  }

  #watch(): void {
    this.#silentSeconds++
    if (this.#silentSeconds === SILENT_SECONDS_KILL) this.#process?.kill('SIGKILL')
    if (this.#silentSeconds !== SILENT_SECONDS_MAX || this.#isOpening) return
    this.#down(
      `The analytics process (pid ${this.pid}) is not responding. It is restarted after ${SILENT_SECONDS_KILL} s.`,
    )
  }

  #handleMessage(message: FromStore): void {
    // Messages may still arrive after the process has ended.
    if (this.#process !== null && !this.#hasFailed) {
      this.#silentSeconds = 0
      this.#refusal = null
      if (message.type === 'report') this.#adopt(message.report)
    }
    if (message.type === 'opening' || message.type === 'report') return
    if (message.type === 'warning') {
      this.#logger.warn({ reason: message.reason }, 'access records are lost or at risk')
      return
    }
    if (message.type === 'failed') {
      this.#down(`The analytics store in ${this.#options.dir} cannot be opened: ${message.reason}`)
      this.#hasFailed = true
      this.#process?.kill('SIGKILL')
      return
    }
    const pending = this.#pending.get(message.id)
    if (pending === undefined) return
    this.#pending.delete(message.id)
    this.#waitingBytes -= pending.bytes
    if (message.type === 'result') pending.resolve(message.result)
    else pending.reject(new RaftwayError(message.code, message.detail))
  }

  #adopt(report: StoreReport): void {
    const { fault, damagedFiles } = report
    this.#isUp = true
    this.#isOpening = false
    this.#report = report
    if (fault === null) this.#alarms.clear(ALARM)
    else this.#alarms.raise(ALARM, fault)
    if (damagedFiles === 0) return this.#alarms.clear(DAMAGE_ALARM)
    this.#alarms.raise(
      DAMAGE_ALARM,
      `Queries lack the records of damaged Parquet files (${damagedFiles}), which were set aside. ` +
        `Check the disk, then delete ${join(this.#options.dir, '*.damaged')}.`,
    )
  }

  #ended(cause: string): void {
    this.#process = null
    clearTimeout(this.#timer)
    if (this.#isClosed)
      return this.#rejectAll(new RaftwayError('STOPPING', 'This node is stopping.'))
    if (!this.#hasFailed)
      this.#down(`The analytics process has exited (${cause}), and is being restarted.`)
    const restMs = this.#hasFailed ? FAILURE_REST_MS : REST_MS
    this.#timer = setTimeout(() => (this.#process = this.#start()), restMs).unref()
    this.#hasFailed = false
  }

  #down(reason: string): void {
    this.#isUp = false
    this.#refusal = 'The analytics store of this node is down. `raftway cluster status` shows why.'
    this.#alarms.raise(ALARM, reason)
    this.#rejectAll(new RaftwayError('OVERLOADED', this.#refusal))
  }

  #rejectAll(error: RaftwayError): void {
    // The batch may be on disk. With any other code, its gateway would assume that it was not stored, and it would count twice.
    const uncertain = new RaftwayError('INTERNAL', 'The analytics store did not confirm the batch.')
    for (const { bytes, reject } of this.#pending.values()) reject(bytes > 0 ? uncertain : error)
    this.#pending.clear()
    this.#waitingBytes = 0
  }
}

function measureCall(ask: unknown): number {
  const isBatch = ask !== null && typeof ask === 'object' && 'bytes' in ask
  return isBatch && ask.bytes instanceof Uint8Array ? ask.bytes.length : 0
}
