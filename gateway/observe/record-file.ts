import { open, rename, type FileHandle } from 'node:fs/promises'
import { write as writeFd } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Alarms } from '#shared/base/alarms.ts'
import { ifExists, hasCode } from '#shared/process/files.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { RecordDestination } from '../request/records/settings.ts'

/** How long a stopping gateway waits for a blocked access log. */
const RECORD_CLOSE_MS_MAX = 2_000
/** Delay before writing again to an output that is not ready. */
const RECORD_RETRY_MS = 50

type Batch = { readonly lines: Uint8Array; readonly records: number; readonly onTaken: () => void }

const ALARM = 'access-log'
/** A write that takes longer raises the alarm. */
const BLOCKED_MS = 10_000
const BLOCKED =
  'The access log is blocked, so records are lost. Check its disk, or the program that reads it.'
const STDOUT = 1
const NEWLINE = 10
const LINE_END = Uint8Array.of(NEWLINE)
/** An empty batch, for a reopen without new lines. */
const NO_BATCH: Batch = { lines: new Uint8Array(0), records: 0, onTaken: () => {} }

const write = promisify(writeFd)

/**
 * Writes the access records of all workers. A single writer keeps lines whole, even on a pipe. With one write at a
 * time, a blocked output occupies only one thread of the pool. The workers limit how many batches wait here. A batch
 * that cannot be written is dropped and counted.
 */
export class RecordFile {
  readonly #destination: RecordDestination
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #waiting: Batch[] = []
  #file: FileHandle | null = null
  #bytes = 0
  #dropped = 0
  /** Null as soon as nothing waits, so that the next batch starts a new run. */
  #running: Promise<void> | null = null
  #mustReopen = false
  /** The last write ended within a line. */
  #isTorn = false
  #isClosing = false

  constructor(destination: RecordDestination, logger: Logger, alarms: Alarms) {
    this.#alarms = alarms
    this.#destination = destination
    this.#logger = logger
  }

  /** Number of records that could not be written. */
  get dropped(): number {
    return this.#dropped
  }

  /** Throws the system's error if the file cannot be opened. */
  async open(): Promise<void> {
    const { path } = this.#destination
    if (path !== null) await this.#openFile(path)
  }

  /** Writes complete lines. Then calls `onTaken`, even if they were lost; the caller may then reuse the memory. */
  write(lines: Uint8Array, records: number, onTaken: () => void): void {
    this.#waiting.push({ lines, records, onTaken })
    this.#run()
  }

  /** Reopens the file after the current write. Used after another program has renamed it. */
  reopen(): void {
    if (this.#destination.path === null || this.#isClosing) return
    this.#mustReopen = true
    this.#run()
  }

  /** Writes pending batches for a limited time, and closes the file. */
  async close(): Promise<void> {
    const { promise: late, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, RECORD_CLOSE_MS_MAX)
    const running = this.#running
    await Promise.race([running, late])
    clearTimeout(timer)
    this.#isClosing = true
    const lost = this.#waiting.splice(0)
    for (const { records } of lost) this.#dropped += records
    if (this.#dropped > 0) this.#logger.warn({ dropped: this.#dropped }, 'access records were lost')
    // A write that hangs keeps its file open. Do not wait for it.
    if (this.#running === null) await this.#file?.close()
    else void running?.then(() => this.#file?.close())
  }

  #run(): void {
    this.#running ??= this.#drain()
  }

  /** Never rejects. Failures are counted, and raise the alarm. */
  async #drain(): Promise<void> {
    while (!this.#isClosing && (this.#mustReopen || this.#waiting.length > 0)) {
      const batch = this.#waiting.shift() ?? NO_BATCH
      const timer = setTimeout(() => this.#alarms.raise(ALARM, BLOCKED), BLOCKED_MS).unref()
      try {
        await this.#makeReady(batch.lines.length)
        await this.#writeAll(batch.lines)
        if (batch !== NO_BATCH) this.#alarms.clear(ALARM)
      } catch (error) {
        this.#dropped += batch.records
        const place = this.#destination.path ?? 'standard output'
        const reason = `The access log (${place}) cannot be written, so records are lost: ${describeError(error)}`
        this.#alarms.raise(ALARM, reason)
      }
      clearTimeout(timer)
      batch.onTaken()
    }
    this.#running = null
  }

  async #makeReady(bytes: number): Promise<void> {
    const { path, bytesMax } = this.#destination
    if (path === null) return
    if (this.#mustReopen) {
      this.#mustReopen = false
      await this.#openFile(path)
    }
    if (bytesMax === null || this.#bytes === 0 || this.#bytes + bytes <= bytesMax) return
    await this.#rotate(path)
  }

  async #rotate(path: string): Promise<void> {
    for (let at = this.#destination.kept; at >= 1; at--) {
      const from = at === 1 ? path : `${path}.${at - 1}`
      await ifExists(rename(from, `${path}.${at}`))
    }
    await this.#openFile(path)
  }

  /** If the new file cannot be opened, the old one stays in use. */
  async #openFile(path: string): Promise<void> {
    const file = await openLog(path)
    const { size } = await file.stat()
    const old = this.#file
    this.#file = file
    this.#bytes = size
    this.#isTorn = false
    await old?.close()
  }

  async #writeAll(lines: Uint8Array): Promise<void> {
    for (const part of this.#isTorn ? [LINE_END, lines] : [lines]) {
      for (let at = 0; at < part.length;) {
        at += await this.#writePart(part.subarray(at))
        if (at < part.length && this.#isClosing) throw new Error('the gateway is stopping')
      }
    }
  }

  /** Writes as much as the output accepts now. Returns the number of bytes. */
  async #writePart(bytes: Uint8Array): Promise<number> {
    const written = await this.#writeSome(bytes)
    this.#bytes += written
    if (written === 0) await pause(RECORD_RETRY_MS)
    else this.#isTorn = bytes[written - 1] !== NEWLINE
    return written
  }

  /** Returns the number of accepted bytes. 0 if the output is blocked. */
  async #writeSome(bytes: Uint8Array): Promise<number> {
    try {
      const { bytesWritten } = await (this.#file?.write(bytes) ?? write(STDOUT, bytes))
      return bytesWritten
    } catch (error) {
      if (hasCode(error, 'EAGAIN')) return 0
      throw error
    }
  }
}

/** New files are group-readable, for log shippers. An existing file keeps its mode. */
async function openLog(path: string): Promise<FileHandle> {
  try {
    const file = await open(path, 'ax')
    await file.chmod(0o640)
    return file
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error
    return open(path, 'a')
  }
}
