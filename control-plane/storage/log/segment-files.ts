import { constants, readSync, write } from 'node:fs'
import { mkdir, open, readdir, rm, type FileHandle } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ifExists, syncDirectory } from '#shared/process/files.ts'

/** An open file of the log. */
export type SegmentFile = {
  readonly number: number
  /** Reads the whole file. */
  read(): Promise<Buffer>
  /** Reads bytes synchronously. Throws if they do not exist. */
  readNow(at: number, bytes: number): Buffer
  /** Writes at a position, and extends the file if necessary. Resolves when the data is durable. */
  write(bytes: Buffer, at: number): Promise<void>
  /** Makes data durable that an earlier process wrote without a sync. */
  sync(): Promise<void>
  close(): Promise<void>
}

/** The log files of a node by number, as an interface that the simulation can replace. */
export type SegmentFiles = {
  /** Their location, for messages. */
  readonly path: string
  /** Numbers of the existing files, ascending. */
  numbers(): Promise<readonly number[]>
  open(number: number): Promise<SegmentFile>
  /**
   * Creates a durable file of zeros. Syncing a file that does not grow changes no metadata, which saves a second write
   * elsewhere on the disk.
   */
  make(number: number, bytes: number): Promise<SegmentFile>
  remove(number: number): Promise<void>
}

const NAME = /^(\d{10})\.segment$/
const PIECE_BYTES = 1024 * 1024

/**
 * With this flag, a write is durable when it returns. That takes one call in another thread, where a separate sync would be a second
 * one. On systems other than Linux, the flag guarantees less than a sync.
 */
const DURABLE = process.platform === 'linux' ? constants.O_DSYNC : 0

/** The log files in a directory of their own. */
export class SegmentDirectory implements SegmentFiles {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  async numbers(): Promise<readonly number[]> {
    const names = (await ifExists(readdir(this.path))) ?? []
    const numbers = names.flatMap((name) => {
      const digits = NAME.exec(name)?.[1]
      return digits === undefined ? [] : [Number(digits)]
    })
    return numbers.toSorted((a, b) => a - b)
  }

  open(number: number): Promise<SegmentFile> {
    return this.#open(number)
  }

  async make(number: number, bytes: number): Promise<SegmentFile> {
    if ((await mkdir(this.path, { recursive: true })) !== undefined)
      await syncDirectory(dirname(this.path))
    const handle = await open(this.#pathOf(number), 'w')
    try {
      const zeros = Buffer.alloc(Math.min(bytes, PIECE_BYTES))
      for (let at = 0; at < bytes; at += zeros.length) {
        await handle.write(zeros, 0, Math.min(zeros.length, bytes - at), at)
      }
      await handle.sync()
      await syncDirectory(this.path)
    } finally {
      await handle.close()
    }
    return this.#open(number)
  }

  remove(number: number): Promise<void> {
    return rm(this.#pathOf(number), { force: true })
  }

  async #open(number: number): Promise<SegmentFile> {
    return new OpenSegment(number, await open(this.#pathOf(number), constants.O_RDWR | DURABLE))
  }

  #pathOf(number: number): string {
    return join(this.path, `${String(number).padStart(10, '0')}.segment`)
  }
}

class OpenSegment implements SegmentFile {
  readonly number: number
  readonly #handle: FileHandle

  constructor(number: number, handle: FileHandle) {
    this.number = number
    this.#handle = handle
  }

  async read(): Promise<Buffer> {
    const { size } = await this.#handle.stat()
    const bytes = Buffer.alloc(size)
    let at = 0
    while (at < size) {
      const { bytesRead } = await this.#handle.read(bytes, at, size - at, at)
      if (bytesRead === 0) break
      at += bytesRead
    }
    return bytes.subarray(0, at)
  }

  readNow(at: number, bytes: number): Buffer {
    const read = Buffer.allocUnsafeSlow(bytes)
    if (readSync(this.#handle.fd, read, 0, bytes, at) === bytes) return read
    throw new RangeError(`segment ${this.number} ends before byte ${at + bytes}`)
  }

  async write(bytes: Buffer, at: number): Promise<void> {
    let written = 0
    while (written < bytes.length) written += await this.#writeSome(bytes, written, at + written)
    if (DURABLE === 0) await this.sync()
  }

  /** Uses a callback, because `fs.promises` costs several times as much on the event loop. */
  #writeSome(bytes: Buffer, from: number, at: number): Promise<number> {
    return new Promise((resolve, reject) => {
      write(this.#handle.fd, bytes, from, bytes.length - from, at, (error, count) =>
        error === null ? resolve(count) : reject(error),
      )
    })
  }

  sync(): Promise<void> {
    return this.#handle.datasync()
  }

  close(): Promise<void> {
    return this.#handle.close()
  }
}
