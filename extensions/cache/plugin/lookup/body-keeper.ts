import type { CacheFiles, FileWriter } from '../store/cache-files.ts'
import { CACHED_IN_MEMORY_BYTES_MAX } from '../bounds.ts'

/** A stored body: in memory, or the number of its file. */
export type KeptBody = readonly Buffer[] | number

type KeeperOptions = {
  /** Null: there is no disk space for the cache. */
  readonly files: CacheFiles | null
  readonly bytesMax: number
  /** The length of the body, if it is known. */
  readonly length: number | null
  /** The disk has caught up. */
  readonly onDrain: () => void
}

/** Collects a response body as it arrives, to store it when it is complete: in memory, or in a file above a certain size. */
export class BodyKeeper {
  readonly #options: KeeperOptions
  #pieces: Buffer[] = []
  #bytes = 0
  #writer: FileWriter | null = null
  #state: 'memory' | 'file' | 'lost' = 'memory'
  #isFull = false

  constructor(options: KeeperOptions) {
    this.#options = options
  }

  /** `lost`: the body is too large, or cannot be written to disk. */
  get state(): 'memory' | 'file' | 'lost' {
    return this.#state
  }

  /** If false, a lost body could not be written to disk. */
  get isTooLarge(): boolean {
    return this.#bytes > this.#options.bytesMax
  }

  /** The file that receives the body, and how much of it is readable. Null: the body is in memory, or lost. */
  get file(): Pick<FileWriter, 'path' | 'written'> | null {
    return this.#state === 'file' ? this.#writer : null
  }

  /** The disk is slower than the target. */
  get isFull(): boolean {
    return this.#isFull
  }

  add(piece: Buffer): void {
    if (this.#state === 'lost') return
    this.#bytes += piece.length
    if (this.isTooLarge) {
      this.discard()
      return
    }
    if (this.#writer !== null) {
      this.#write(piece)
      return
    }
    this.#pieces.push(piece)
    if (this.#bytes > CACHED_IN_MEMORY_BYTES_MAX) this.#moveToFile()
  }

  /** Calls back with the whole body, or null if it cannot be stored. Synchronous if the body is in memory. */
  finish(done: (body: KeptBody | null) => void): void {
    const writer = this.#writer
    if (this.#state === 'lost') done(null)
    else if (writer === null) done(this.#pieces)
    else writer.finish((isStored) => done(isStored ? writer.number : null))
  }

  discard(): void {
    this.#state = 'lost'
    this.#pieces = []
    this.#writer?.discard()
    this.#release()
  }

  #moveToFile(): void {
    const { files, length } = this.#options
    const pieces = this.#pieces
    this.#pieces = []
    this.#writer = files?.create(length) ?? null
    this.#state = this.#writer === null ? 'lost' : 'file'
    for (const piece of pieces) this.#write(piece)
  }

  #write(piece: Buffer): void {
    const writer = this.#writer
    if (writer === null || this.#state === 'lost') return
    if (!writer.write(piece, () => this.#release())) this.#isFull = true
    if (!writer.isGood) this.discard()
  }

  #release(): void {
    if (!this.#isFull) return
    this.#isFull = false
    this.#options.onDrain()
  }
}
