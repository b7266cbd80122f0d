import { randomBytes } from 'node:crypto'
import { createWriteStream, mkdirSync, unlink, type WriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { LAST_FILE, type CacheMemory, type FileStorage } from './cache-memory.ts'

/** Maximum number of files. */
const FILES_MAX = 65_536
/** In a full table, a new file replaces an old one after this many probes. */
const PLACES_TRIED = 64
/** The first scan of the table finds this many old files. If they do not free enough, a second scan sorts all files. */
const OLDEST_FOUND = 64
/** Files that a worker unlinks at the same time. Thousands would fill the thread pool, which also resolves names. */
const UNLINKS_MAX = 16
/** Space for a body of unknown length is reserved in steps of this size. */
const ROOM_BYTES = 1_048_576
/** Maximum bytes queued for the disk. */
const WAITING_BYTES_MAX = 1_048_576

/** The state of a table slot: free, a stored file, or (from 1) the worker that is writing the file. */
const FREE = 0
const STORED = -1

/** The folder in the data directory of a gateway. */
const FOLDER = 'cache'

/** Null: bodies are never stored in files. */
export function createFileStorage(dataDir: string, bytesMax: number): FileStorage | null {
  if (bytesMax === 0) return null
  const table = new SharedArrayBuffer(24 * FILES_MAX)
  return {
    directory: join(dataDir, FOLDER),
    prefix: `${randomBytes(6).toString('hex')}-`,
    bytesMax,
    table,
  }
}

/** Removes the files of a previous process. During a reload, that process may still be adding some. */
export async function clearFiles(dataDir: string): Promise<void> {
  await rm(join(dataDir, FOLDER), { recursive: true, force: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error
  })
}

/** The cache files, which all workers share. File numbers are never reused. If a file is missing, its response counts as not stored. */
export class CacheFiles {
  readonly #place: FileStorage
  readonly #worker: number
  readonly #nowMs: () => number
  readonly #bytes: Float64Array
  readonly #usedAtMs: Float64Array
  readonly #numbers: Int32Array
  readonly #states: Int32Array
  readonly #last: Int32Array
  /** Numbers of dropped files that are still on the disk. */
  readonly #dropped: number[] = []
  #unlinks = 0

  constructor(
    { control }: Pick<CacheMemory, 'control'>,
    files: FileStorage,
    { worker, nowMs }: { readonly worker: number; readonly nowMs: () => number },
  ) {
    this.#place = files
    this.#worker = worker
    this.#nowMs = nowMs
    this.#bytes = new Float64Array(files.table, 0, FILES_MAX)
    this.#usedAtMs = new Float64Array(files.table, 8 * FILES_MAX, FILES_MAX)
    this.#numbers = new Int32Array(files.table, 16 * FILES_MAX, FILES_MAX)
    this.#states = new Int32Array(files.table, 20 * FILES_MAX, FILES_MAX)
    this.#last = new Int32Array(control, 4 * LAST_FILE, 1)
  }

  /** Creates a file for a body, with its length if known. Null: there is no space, or no folder. */
  create(length: number | null): FileWriter | null {
    const bytes = length ?? ROOM_BYTES
    const { bytesMax, directory } = this.#place
    if (bytes > bytesMax) return null
    if (!hasFolder(directory)) return null
    for (let tries = 0; tries < FILES_MAX; tries++) {
      // Numbers begin at 1.
      const number = (Atomics.add(this.#last, 0, 1) & 0x3fff_ffff) + 1
      const at = number % FILES_MAX
      if (tries >= PLACES_TRIED && Atomics.load(this.#states, at) === STORED) {
        this.drop(this.#numbers[at] ?? 0)
      }
      if (Atomics.compareExchange(this.#states, at, FREE, this.#worker + 1) !== FREE) continue
      this.#numbers[at] = number
      this.#bytes[at] = 0
      this.#usedAtMs[at] = this.#nowMs()
      if (this.#makeRoom(at, bytes)) return new FileWriter(this, number, this.pathOf(number))
      this.drop(number)
      return null
    }
    return null
  }

  /** Reserves more space for a file that is being written. */
  grow(number: number, bytes: number): boolean {
    const at = number % FILES_MAX
    const room = this.#bytes[at] ?? 0
    return bytes <= room || this.#makeRoom(at, Math.max(bytes, room + ROOM_BYTES))
  }

  /** Marks the file as complete. */
  keep(number: number, bytes: number): void {
    const at = number % FILES_MAX
    this.#bytes[at] = bytes
    Atomics.store(this.#states, at, STORED)
  }

  pathOf(number: number): string {
    return join(this.#place.directory, `${this.#place.prefix}${number}`)
  }

  /** The length of a stored file that is about to be sent. Null: it was evicted. */
  use(number: number): number | null {
    const at = number % FILES_MAX
    if (this.#numbers[at] !== number || Atomics.load(this.#states, at) !== STORED) return null
    this.#usedAtMs[at] = this.#nowMs()
    return this.#bytes[at] ?? null
  }

  /** Removes a file. Transfers in progress still complete. */
  drop(number: number): void {
    const at = number % FILES_MAX
    if (this.#numbers[at] !== number) return
    this.#numbers[at] = 0
    this.#bytes[at] = 0
    Atomics.store(this.#states, at, FREE)
    this.#dropped.push(number)
    this.#unlinkNext()
  }

  /** Removes the unfinished files of a dead worker. */
  forgetWorker(worker: number): void {
    for (let at = 0; at < FILES_MAX; at++) {
      if (this.#states[at] === worker + 1) this.drop(this.#numbers[at] ?? 0)
    }
  }

  #unlinkNext(): void {
    const number = this.#unlinks < UNLINKS_MAX ? this.#dropped.pop() : undefined
    if (number === undefined) return
    this.#unlinks += 1
    // An error does not matter: the file may never have been written.
    unlink(this.pathOf(number), () => {
      this.#unlinks -= 1
      this.#unlinkNext()
    })
  }

  /** Reserves space for a file, evicting the least recently used files as needed. */
  #makeRoom(at: number, bytes: number): boolean {
    for (let wantsAll = false; ; wantsAll = true) {
      let sum = bytes
      const oldest: number[] = []
      for (let each = 0; each < FILES_MAX; each++) {
        const state = this.#states[each]
        if (each === at || state === FREE) continue
        sum += this.#bytes[each] ?? 0
        if (state !== STORED) continue
        if (wantsAll) oldest.push(each)
        else this.#addByAge(oldest, each)
      }
      if (wantsAll) oldest.sort((a, b) => (this.#usedAtMs[a] ?? 0) - (this.#usedAtMs[b] ?? 0))
      for (const each of oldest) {
        if (sum <= this.#place.bytesMax) break
        sum -= this.#bytes[each] ?? 0
        this.drop(this.#numbers[each] ?? 0)
      }
      if (sum <= this.#place.bytesMax) {
        this.#bytes[at] = bytes
        return true
      }
      if (oldest.length === 0) return false
    }
  }

  /** Collects the least recently used files, oldest first. */
  #addByAge(oldest: number[], added: number): void {
    const usedAtMs = this.#usedAtMs[added] ?? 0
    let at = oldest.length
    while (at > 0 && (this.#usedAtMs[oldest[at - 1] ?? 0] ?? 0) > usedAtMs) at--
    if (at === OLDEST_FOUND) return
    oldest.splice(at, 0, added)
    if (oldest.length > OLDEST_FOUND) oldest.pop()
  }
}

/** Creates the folder on demand: most gateways never need it, and it may have been deleted. */
function hasFolder(directory: string): boolean {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    return true
  } catch {
    return false
  }
}

/** A file that is being written. */
export class FileWriter {
  readonly number: number
  readonly path: string
  readonly #files: CacheFiles
  readonly #stream: WriteStream
  #bytes = 0
  #isGood = true
  #onDrain: () => void = () => {}

  constructor(files: CacheFiles, number: number, path: string) {
    this.number = number
    this.path = path
    this.#files = files
    this.#stream = createWriteStream(path, {
      flags: 'wx',
      mode: 0o600,
      highWaterMark: WAITING_BYTES_MAX,
    })
    this.#stream.on('drain', () => this.#onDrain())
    this.#stream.on('error', () => {
      this.#isGood = false
      // Otherwise a paused writer would wait forever.
      this.#onDrain()
    })
  }

  /** Whether all writes so far were accepted. False: the response cannot be stored. */
  get isGood(): boolean {
    return this.#isGood
  }

  /** Bytes that others can read. */
  get written(): number {
    return this.#stream.bytesWritten
  }

  /** Takes ownership of a piece. False: wait for `onDrain`, which may be called more than once. */
  write(piece: Buffer, onDrain: () => void): boolean {
    this.#bytes += piece.length
    if (this.#isGood && !this.#files.grow(this.number, this.#bytes)) this.#isGood = false
    this.#onDrain = onDrain
    return !this.#isGood || this.#stream.write(piece)
  }

  /** Calls back when the file is complete, or could not be written. */
  finish(done: (isStored: boolean) => void): void {
    let isDone = false
    const end = (): void => {
      if (isDone) return
      isDone = true
      // A failed stream calls back before it emits its error.
      this.#isGood &&= this.#stream.bytesWritten === this.#bytes
      if (this.#isGood) this.#files.keep(this.number, this.#bytes)
      else this.discard()
      done(this.#isGood)
    }
    if (this.#isGood) this.#stream.on('error', end).end(end)
    else end()
  }

  discard(): void {
    this.#isGood = false
    this.#stream.destroy()
    this.#files.drop(this.number)
  }
}
