import type { Random } from '#shared/base/random.ts'

const SECTOR_BYTES = 512

/** One file: its content in the page cache, and its content on disk. */
type File = { written: Buffer; durable: Buffer; isListed: boolean }

/**
 * The log files on the disk of a machine. A crash of the process loses no written data. A power failure may lose any
 * unsynced sectors and unsynced file names, and may restore recently deleted files.
 */
export class LogPlatter {
  #files = new Map<number, File>()
  /** Files that were deleted since the last sync of the directory. */
  #deleted = new Map<number, File>()

  get numbers(): readonly number[] {
    return [...this.#files.keys()].toSorted((a, b) => a - b)
  }

  /** The content that a process reads. Callers must not change it. */
  written(number: number): Buffer {
    return this.#file(number).written
  }

  /** Content that is certain to survive a power failure. More may survive. */
  durable(number: number): Buffer {
    return this.#file(number).durable
  }

  make(number: number, bytes: number): void {
    const zeros = Buffer.alloc(bytes)
    this.#files.set(number, { written: zeros, durable: zeros, isListed: false })
  }

  syncNames(): void {
    for (const file of this.#files.values()) file.isListed = true
    this.#deleted.clear()
  }

  remove(number: number): void {
    const file = this.#files.get(number)
    if (file?.isListed === true) this.#deleted.set(number, file)
    this.#files.delete(number)
  }

  write(number: number, bytes: Buffer, at: number): void {
    const file = this.#file(number)
    const written = Buffer.alloc(Math.max(file.written.length, at + bytes.length))
    file.written.copy(written)
    bytes.copy(written, at)
    file.written = written
  }

  sync(number: number): void {
    const file = this.#file(number)
    file.durable = file.written
  }

  /** Simulates a power failure. */
  lose(random: Random): void {
    for (const [number, file] of this.#deleted) {
      if (!this.#files.has(number) && random.below(2) === 0) this.#files.set(number, file)
    }
    this.#deleted.clear()
    for (const [number, file] of this.#files) {
      if (!file.isListed && random.below(2) === 0) this.#files.delete(number)
      else this.#tear(file, random)
    }
  }

  /** Flips one bit in written data that has a meaning. Returns the file and byte; null if there is none. */
  rot(random: Random): string | null {
    const numbers = this.numbers.filter((each) => contentBytes(this.written(each)) > 0)
    const number = numbers[random.below(Math.max(1, numbers.length))]
    if (number === undefined) return null
    const file = this.#file(number)
    const flipped = Buffer.from(file.written)
    const at = random.below(contentBytes(flipped))
    flipped[at] = (flipped[at] ?? 0) ^ (1 << random.below(8))
    file.written = flipped
    file.durable = flipped
    return `segment ${number} byte ${at}`
  }

  #tear(file: File, random: Random): void {
    const { written, durable } = file
    if (written === durable) return
    const left = Buffer.alloc(random.below(2) === 0 ? written.length : durable.length)
    durable.copy(left)
    for (let at = 0; at < left.length; at += SECTOR_BYTES) {
      if (random.below(2) === 0) written.copy(left, at, at, at + SECTOR_BYTES)
    }
    file.written = left
    file.durable = left
  }

  #file(number: number): File {
    const file = this.#files.get(number)
    if (file === undefined) throw new RangeError(`no segment ${number}`)
    return file
  }
}

function contentBytes(bytes: Buffer): number {
  return bytes.findLastIndex((byte) => byte !== 0) + 1
}
