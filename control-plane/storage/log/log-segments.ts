import { assert } from '#shared/base/assert.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import {
  decodeRecord,
  encodeRecord,
  recordBytes,
  tailAt,
  type LogRecord,
  type RecordLocation,
} from './log-record.ts'
import type { SegmentFile, SegmentFiles } from './segment-files.ts'
import type { Pace } from '../table-check.ts'

/** Options for log segments. */
export type SegmentOptions = {
  /** A segment is full if the next record would exceed this size. */
  readonly segmentBytes: number
  /** Whether the disk has space for segments that are not needed yet. */
  readonly hasRoom: () => boolean
}

type OnRecord = (record: LogRecord, place: RecordLocation) => void

/** A segment with records. */
type StartedSegment = {
  readonly file: SegmentFile
  /** Position of the next record. */
  end: number
  /** Highest index of all its entries, including replaced ones. */
  lastIndex: number
}

/**
 * Stores the records of a log in files of about the same size. Each batch is one durable write at the end of the last
 * file. The next file is created while the last one fills.
 *
 *   first            …            last begun         next
 *   record record │ record record │ record zeros … │ zeros …
 *
 * Data that a killed process wrote without a sync can still be read, so opening syncs it first. After a failed write,
 * the content of the disk is unknown. So every later write fails with the same error, and the process must end.
 */
export class LogSegments {
  readonly #files: SegmentFiles
  readonly #options: SegmentOptions
  /** In ascending order without gaps. */
  #begun: StartedSegment[] = []
  /** The next segment, which may not be fully created yet. Null if it has to wait. Never rejects. */
  #next: Promise<SegmentFile | null> = Promise.resolve(null)
  #isNextRequested = false
  #removals: Promise<void> = Promise.resolve()
  #nextNumber: number
  #failure: RaftwayError | null = null

  private constructor(files: SegmentFiles, options: SegmentOptions, first: number) {
    this.#files = files
    this.#options = options
    this.#nextNumber = first
  }

  /** Creates an empty log, or uses an existing empty segment. */
  static async create(
    files: SegmentFiles,
    options: SegmentOptions,
    first: number,
  ): Promise<LogSegments> {
    const segments = new LogSegments(files, options, first)
    await segments.emptySegment()
    return segments
  }

  /**
   * Reads all records from segment `first` on, in order. Deletes earlier segments. Also removes a last record that a
   * crash left incomplete: it was never acknowledged. Rejects with STORAGE_CORRUPT if anything else is damaged or
   * missing.
   */
  static async open(
    files: SegmentFiles,
    options: SegmentOptions,
    { first, onRecord }: { readonly first: number; onRecord: OnRecord },
  ): Promise<LogSegments> {
    const segments = new LogSegments(files, options, first)
    const numbers = await files.numbers()
    for (const number of numbers) if (number < first) await files.remove(number)
    const kept = numbers.filter((number) => number >= first)
    const missing = Math.max(1, kept.length)
    for (let i = 0; i < missing; i++) {
      if (kept[i] !== first + i)
        throw corrupt(`segment ${first + i} of the log in ${files.path} is missing`)
    }
    try {
      await segments.#load(kept, onRecord)
      return segments
    } catch (error) {
      await segments.close()
      throw error
    }
  }

  /**
   * Writes one record durably, and returns its position. Only one call may run at a time. After STORAGE_FAILED, the
   * process must end.
   */
  append(record: LogRecord): Promise<RecordLocation> {
    const last = this.#begun.at(-1)
    const end = (last?.end ?? 0) + recordBytes(record.entries)
    if (last === undefined || end > this.#options.segmentBytes)
      return this.appendToNewSegment(record)
    return this.#write(record, last)
  }

  /** Like `append`, at the start of a new segment. */
  async appendToNewSegment(record: LogRecord): Promise<RecordLocation> {
    const begun = { file: await this.#orFail(() => this.#openNext()), end: 0, lastIndex: 0 }
    const place = await this.#write(record, begun)
    // Must come after the write: earlier segments may be deleted once this one contains the hard state.
    this.#begun.push(begun)
    return place
  }

  /** Reads bytes synchronously. Throws if they cannot be read. */
  readNow({ segment, at }: RecordLocation, bytes: number): Buffer {
    const begun = this.#begun.find(({ file }) => file.number === segment)
    assert(begun !== undefined, 'what is retained lies in a segment that counts')
    return begun.file.readNow(at, bytes)
  }

  /** The first segment that contains entries after `index`, or the last one, which contains the hard state. */
  neededAfter(index: number): number {
    const needed = this.#begun.find(({ lastIndex }) => lastIndex > index) ?? this.#begun.at(-1)
    assert(needed !== undefined, 'a log that can be compacted has records')
    return needed.file.number
  }

  /** Returns the number of a durable segment without records, where the log can restart. */
  async emptySegment(): Promise<number> {
    const file = await this.#orFail(() => this.#openNext())
    this.#offer(file)
    return file.number
  }

  /** Drops the segments before `number`, and deletes them in the background. */
  forgetBefore(number: number): void {
    const gone = this.#begun.filter(({ file }) => file.number < number)
    this.#begun = this.#begun.filter(({ file }) => file.number >= number)
    // If deleting fails, the next start deletes them.
    this.#removals = this.#removals.then(() => this.#remove(gone)).catch(() => {})
  }

  /** Reads all records from disk again. Describes the first damaged segment, or returns null. */
  async findDamage(pace: Pace): Promise<string | null> {
    for (const { file, end } of this.#begun) {
      const segment = await this.#readAgain(file)
      if (segment === null) continue
      let at = 0
      while (at < end) {
        const found = decodeRecord(segment, { segment: file.number, at })
        if (found === null) return damagedAt(this.#files, file.number, at)
        at = found.end
      }
      await pace(segment.length)
    }
    return null
  }

  /** Closes the log. Later writes fail. */
  async close(): Promise<void> {
    this.#failure ??= new RaftwayError('STORAGE_FAILED', `the log in ${this.#files.path} is closed`)
    await this.#removals
    const next = await this.#next
    this.#next = Promise.resolve(null)
    for (const { file } of this.#begun.splice(0)) await file.close()
    await next?.close()
  }

  async #write(record: LogRecord, to: StartedSegment): Promise<RecordLocation> {
    const { file, end } = to
    const place = { segment: file.number, at: end }
    const bytes = encodeRecord(record, place)
    await this.#orFail(() => file.write(bytes, end))
    to.end += bytes.length
    to.lastIndex = Math.max(to.lastIndex, record.entries.at(-1)?.index ?? 0)
    if (to.end > this.#options.segmentBytes / 2) this.#makeNext()
    return place
  }

  async #orFail<T>(work: () => Promise<T>): Promise<T> {
    if (this.#failure !== null) throw this.#failure
    try {
      return await work()
    } catch (error) {
      const detail = `the log in ${this.#files.path} failed a write: ${describeError(error)}`
      this.#failure = new RaftwayError('STORAGE_FAILED', detail, { cause: error })
      throw this.#failure
    }
  }

  /** Returns null if the segment was dropped in the meantime. */
  async #readAgain(file: SegmentFile): Promise<Buffer | null> {
    try {
      return await file.read()
    } catch (error) {
      if (!this.#begun.some((begun) => begun.file === file)) return null
      throw error
    }
  }

  async #load(numbers: readonly number[], onRecord: OnRecord): Promise<void> {
    /** After the last record there may only be empty segments. */
    let isOver = false
    let torn: { readonly file: SegmentFile; readonly at: number; readonly bytes: number } | null =
      null
    for (const number of numbers) {
      const file = await this.#files.open(number)
      const begun: StartedSegment = { file, end: 0, lastIndex: 0 }
      this.#begun.push(begun)
      const segment = await file.read().catch((error: unknown) => {
        const detail = `segment ${number} of the log in ${this.#files.path} cannot be read`
        throw corrupt(`${detail}: ${describeError(error)}`)
      })
      for (;;) {
        const found = decodeRecord(segment, { segment: number, at: begun.end })
        if (found === null) break
        if (isOver) throw corrupt(damagedAt(this.#files, number - 1, 0))
        onRecord(found.record, { segment: number, at: begun.end })
        begun.end = found.end
        begun.lastIndex = Math.max(begun.lastIndex, found.record.entries.at(-1)?.index ?? 0)
      }
      const tail = tailAt(segment, { segment: number, at: begun.end })
      if (tail === 'damaged' || (tail === 'torn' && isOver))
        throw corrupt(damagedAt(this.#files, number, begun.end))
      if (tail === 'torn') torn = { file, at: begun.end, bytes: segment.length - begun.end }
      isOver ||= tail === 'torn' || begun.end === 0
    }
    if (torn !== null) await torn.file.write(Buffer.alloc(torn.bytes), torn.at)
    await this.#settle()
  }

  /** Makes everything that was read durable, and keeps the segments with records. */
  async #settle(): Promise<void> {
    const last = this.#begun.findLast(({ end }) => end > 0) ?? this.#begun[0]
    assert(last !== undefined, 'a log has a segment')
    await last.file.sync()
    const empty = this.#begun.filter(({ file }) => file.number > last.file.number)
    this.#begun = this.#begun.filter(({ end }) => end > 0)
    // These segments may not be durable, so they are created again.
    await this.#remove(empty)
    if (this.#begun.length > 0) this.#nextNumber = last.file.number + 1
    else this.#offer(last.file)
  }

  async #remove(segments: readonly StartedSegment[]): Promise<void> {
    for (const { file } of segments) {
      await file.close()
      await this.#files.remove(file.number)
    }
  }

  /** Uses this file for the next record. */
  #offer(file: SegmentFile): void {
    this.#next = Promise.resolve(file)
    this.#isNextRequested = true
    this.#nextNumber = file.number
  }

  #makeNext(): void {
    if (this.#isNextRequested || !this.#options.hasRoom()) return
    this.#isNextRequested = true
    // The next append that needs the segment tries again and gets the error.
    this.#next = this.#files
      .make(this.#nextNumber, this.#options.segmentBytes)
      .catch((): null => null)
  }

  async #openNext(): Promise<SegmentFile> {
    const made = await this.#next
    const bytes = this.#options.hasRoom() ? this.#options.segmentBytes : 0
    const file = made ?? (await this.#files.make(this.#nextNumber, bytes))
    this.#next = Promise.resolve(null)
    this.#isNextRequested = false
    this.#nextNumber = file.number + 1
    return file
  }
}

function damagedAt({ path }: SegmentFiles, segment: number, at: number): string {
  return `segment ${segment} of the log in ${path} is damaged at byte ${at}: the unreadable part may contain acknowledged entries`
}

function corrupt(detail: string): RaftwayError {
  return new RaftwayError('STORAGE_CORRUPT', detail)
}
