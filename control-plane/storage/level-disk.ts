import { Level } from 'level'
import { assert } from '#shared/base/assert.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { sliced } from '#shared/process/slices.ts'
import type { Disk, DiskSnapshot, WalkOptions, Write, WriteJob } from './disk.ts'
import type { KeyRange } from './keys.ts'
import { checkTables } from './table-check.ts'
import { syncIfThere, syncWriteAheadLogs, type SyncFile } from './log/wal-sync.ts'

/** Items per page, and the size at which a page ends earlier. */
const PAGE_ITEMS = 1_000
const PAGE_BYTES = 1024 * 1024
const WRITE_BUFFER_BYTES = 4 * 1024 * 1024
/**
 * LevelDB maps its tables into memory, and read pages count as memory of the node. This value allows 64 open tables,
 * the minimum.
 */
const OPEN_FILES_MAX = 74
const TABLE_BYTES = 1024 * 1024
/** The buffer is flushed only above this size, because each flush creates a table that must be merged later. */
const BUFFER_WORTH_BYTES = 1024 * 1024

/** Larger batches would block the event loop for more than 30 ms: each write takes 4 µs. */
const WRITES_AT_ONCE = 8_000
const BYTES_AT_ONCE = 8 * 1024 * 1024

type Database = Level<Buffer, Buffer>

/** Methods of LevelDB that the `level` type lacks, because browser databases do not have them. */
type Classic = {
  readonly approximateSize: (gte: Buffer, lt: Buffer, options: BufferKeys) => Promise<number>
  readonly compactRange: (gte: Buffer, lt: Buffer, options: BufferKeys) => Promise<void>
}

const BUFFER_KEYS = { keyEncoding: 'buffer' } as const
type BufferKeys = typeof BUFFER_KEYS

/** The LevelDB database of a node. */
export class LevelDisk implements Disk {
  readonly path: string
  readonly #db: Database
  readonly #syncFile: SyncFile
  #tail: Promise<void> = Promise.resolve()
  #failure: RaftwayError | null = null
  /** Bytes written since the last flush. An upper bound for the buffer, because LevelDB also flushes on its own. */
  #writtenBytes = 0
  readonly #failed = Promise.withResolvers<RaftwayError>()

  private constructor(db: Database, path: string, syncFile: SyncFile) {
    this.#db = db
    this.path = path
    this.#syncFile = syncFile
  }

  /**
   * Opens and locks the database, and creates it if necessary. Rejects with DATA_DIRECTORY_IN_USE if another process
   * uses it, and with STORAGE_CORRUPT if it is damaged. `syncFile` makes earlier writes durable before a synchronous
   * one.
   */
  static async open(path: string, syncFile: SyncFile = syncIfThere): Promise<LevelDisk> {
    await checkTables(path)
    const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
    const db = new Level<Buffer, Buffer>(path, {
      ...encodings,
      writeBufferSize: WRITE_BUFFER_BYTES,
      maxOpenFiles: OPEN_FILES_MAX,
      maxFileSize: TABLE_BYTES,
    })
    try {
      await db.open()
    } catch (error) {
      throw diskError(error, `the database in ${path} cannot be opened`)
    }
    return new LevelDisk(db, path, syncFile)
  }

  get failed(): Promise<RaftwayError> {
    return this.#failed.promise
  }

  write(job: WriteJob): Promise<void> {
    const written = this.#tail.then(() => this.#run(job))
    // The caller gets the error. Later writes find it in #failure.
    this.#tail = written.catch(() => {})
    return written
  }

  async #run(job: WriteJob): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    const batch = job.batch()
    try {
      if (job.sync) await syncWriteAheadLogs(this.path, this.#syncFile)
      const bytes = measureBatch(batch)
      this.#writtenBytes += bytes
      if (batch.length > WRITES_AT_ONCE || bytes > BYTES_AT_ONCE) await this.#writeLarge(batch, job)
      else if (batch.length > 0) await this.#db.batch([...batch], { sync: job.sync })
    } catch (error) {
      const detail = `the database in ${this.path} failed a write: ${describeError(error)}`
      this.#failure = new RaftwayError('STORAGE_FAILED', detail, { cause: error })
      this.#failed.resolve(this.#failure)
      throw this.#failure
    }
    job.done?.()
  }

  /** Passes the writes to LevelDB in slices. They still take effect together. */
  async #writeLarge(batch: readonly Write[], { sync }: WriteJob): Promise<void> {
    const chained = this.#db.batch()
    for await (const write of sliced(batch)) {
      if (write.type === 'put') chained.put(write.key, write.value)
      else chained.del(write.key)
    }
    await chained.write({ sync })
  }

  settled(): Promise<void> {
    return this.#tail
  }

  async get(key: Buffer, snapshot?: DiskSnapshot): Promise<Buffer | null> {
    const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
    const options =
      snapshot === undefined ? encodings : { ...encodings, snapshot: createView(snapshot) }
    const found = await this.#read(() => this.#db.get<Buffer, Buffer>(key, options))
    return found ?? null
  }

  snapshot(): DiskSnapshot {
    return new LevelSnapshot(this.#db.snapshot())
  }

  async *pages(
    range: KeyRange,
    { snapshot, reverse = false }: WalkOptions = {},
  ): AsyncGenerator<[Buffer, Buffer][]> {
    const iterator = this.#db.iterator<Buffer, Buffer>({
      ...range,
      ...(snapshot === undefined ? {} : { snapshot: createView(snapshot) }),
      reverse,
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
      highWaterMarkBytes: PAGE_BYTES,
    })
    try {
      for (;;) {
        const page = await this.#read(() => iterator.nextv(PAGE_ITEMS))
        if (page.length === 0) return
        yield page
      }
    } finally {
      await iterator.close()
    }
  }

  async firstKey(range: KeyRange): Promise<Buffer | null> {
    const keys = this.#db.keys<Buffer>({ ...range, limit: 1, keyEncoding: 'buffer' })
    return (await this.#read(() => keys.all()))[0] ?? null
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read()
    } catch (error) {
      throw diskError(error, `the database in ${this.path} cannot be read`)
    }
  }

  clear(range: KeyRange): Promise<void> {
    return this.#db.clear({ ...range, keyEncoding: 'buffer' })
  }

  approximateBytes({ gte, lt }: KeyRange): Promise<number> {
    const db = this.#db
    assert(isClassic(db), 'the database is LevelDB itself')
    return this.#read(() => db.approximateSize(gte, lt, BUFFER_KEYS))
  }

  async emptyBuffer(): Promise<void> {
    if (this.#writtenBytes < BUFFER_WORTH_BYTES) return
    this.#writtenBytes = 0
    // An empty range compacts nothing, but flushes the buffer first.
    await this.compact({ gte: Buffer.of(0), lt: Buffer.of(0) })
  }

  async compact({ gte, lt }: KeyRange): Promise<void> {
    const db = this.#db
    assert(isClassic(db), 'the database is LevelDB itself')
    await this.#read(() => db.compactRange(gte, lt, BUFFER_KEYS))
  }

  async close(): Promise<void> {
    await this.#tail
    await this.#db.close()
  }
}

class LevelSnapshot implements DiskSnapshot {
  readonly view: ReturnType<Database['snapshot']>

  constructor(view: ReturnType<Database['snapshot']>) {
    this.view = view
  }

  close(): Promise<void> {
    return this.view.close()
  }
}

function isClassic(db: Database): db is Database & Classic {
  return 'approximateSize' in db && 'compactRange' in db
}

function createView(snapshot: DiskSnapshot): LevelSnapshot['view'] {
  assert(snapshot instanceof LevelSnapshot, 'a snapshot is read from the disk that it was taken of')
  return snapshot.view
}

/** Converts an error of LevelDB. `what` describes the failed action. */
function diskError(error: unknown, what: string): RaftwayError {
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error
  const code = cause instanceof Error && 'code' in cause ? cause.code : null
  const text = cause instanceof Error ? cause.message : String(cause)
  const detail = `${what}: ${text}`
  if (code === 'LEVEL_LOCKED') {
    return new RaftwayError('DATA_DIRECTORY_IN_USE', `${what}: another process uses it`, { cause })
  }
  if (/no space left/i.test(text)) return new RaftwayError('STORAGE_FULL', detail, { cause })
  // Missing permissions or resources are not damage. A missing file or an unreadable sector is.
  const isRefused = /permission denied|too many open files|read-only file system/i.test(text)
  const isDamage = code === 'LEVEL_CORRUPTION' || (code === 'LEVEL_IO_ERROR' && !isRefused)
  return new RaftwayError(isDamage ? 'STORAGE_CORRUPT' : 'STORAGE_FAILED', detail, { cause })
}

/** Total size of the keys and values in a batch. */
function measureBatch(batch: readonly Write[]): number {
  let bytes = 0
  for (const write of batch) {
    bytes += write.key.length + (write.type === 'put' ? write.value.length : 0)
  }
  return bytes
}
