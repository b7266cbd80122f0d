import type { Random } from '../../../shared/random.ts'
import type { RefusedRequest } from '../../http/exchange.ts'
import type { RequestContext } from '../context.ts'
import { jsonConnectionFormat, type ConnectionRecord } from './connection-record.ts'
import { recordFormat } from './request-record.ts'
import { recordedRefusal, type RecordFormat } from './record-format.ts'
import { RECORD_BATCH_BYTES, RecordLines } from './record-lines.ts'
import type { RecordSettings } from './settings.ts'

const RECORD_BATCH_MS = 100
/** Unwritten access records of one worker. Further records are dropped and counted. @limit Access records and metrics */
export const RECORD_BYTES_WAITING_MAX = 1024 * 1024

/** What a batch needs from its worker. */
export type RecordBatchParts = {
  readonly settings: RecordSettings
  readonly random: Random
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
  /** Sends lines to be written, and transfers their memory. They count as pending until `taken`. */
  readonly send: (lines: Uint8Array<ArrayBuffer>, records: number) => void
  /** Calls back once after `ms`. */
  readonly later: (ms: number, run: () => void) => void
  readonly onRecorded: () => void
  readonly onDropped: () => void
}

/**
 * Collects the access records of one worker and sends them in batches. Requests never wait for this. If too many lines
 * are pending, further records are dropped and counted.
 */
export class RecordBatch {
  readonly #parts: RecordBatchParts
  readonly #format: RecordFormat
  /** Null if the format does not support connections. */
  readonly #connectionFormat: ReturnType<typeof jsonConnectionFormat> | null
  readonly #lines = new RecordLines()
  #records = 0
  /** Pending bytes: sent, but not written yet. */
  #underWay = 0
  #isTimed = false

  constructor(parts: RecordBatchParts) {
    this.#parts = parts
    const { settings } = parts
    this.#format = recordFormat(settings)
    this.#connectionFormat = settings.format === 'json' ? jsonConnectionFormat(settings) : null
  }

  /** Records a finished request, if the sample rate of its route selects it. */
  add(context: RequestContext, durationMs: number): void {
    const { settings, epochMs } = this.#parts
    if (!this.#takes(context.route?.traits.recordSample ?? settings.sample)) return
    this.#format(this.#lines, context, { startedAtMs: epochMs() - durationMs, durationMs })
    this.#added()
  }

  /** Records a request that was refused before it became an exchange, if the sample rate selects it. */
  addRefused(refused: RefusedRequest): void {
    const { settings, epochMs } = this.#parts
    if (!this.#takes(settings.sample)) return
    this.#format(this.#lines, recordedRefusal(refused), { startedAtMs: epochMs(), durationMs: 0 })
    this.#added()
  }

  /** Records a finished Stream connection, if the sample rate selects it. */
  addConnection(record: ConnectionRecord, durationMs: number): void {
    const { settings, epochMs } = this.#parts
    const format = this.#connectionFormat
    if (format === null || !this.#takes(settings.sample)) return
    format(this.#lines, record, { startedAtMs: epochMs() - durationMs, durationMs })
    this.#added()
  }

  /** Whether the next record is selected and has room. */
  #takes(sample: number): boolean {
    const { random, onDropped } = this.#parts
    if (sample < 1 && random.next() >= sample * 2 ** 32) return false
    if (this.#underWay + this.#lines.length < RECORD_BYTES_WAITING_MAX) return true
    onDropped()
    return false
  }

  #added(): void {
    this.#records += 1
    this.#parts.onRecorded()
    if (this.#lines.length >= RECORD_BATCH_BYTES) {
      this.flush()
    } else if (!this.#isTimed) {
      this.#isTimed = true
      this.#flushLater()
    }
  }

  /** A partial batch waits until the previous one is written. So a blocked output never holds many small batches. */
  #flushLater(): void {
    this.#parts.later(RECORD_BATCH_MS, () => {
      if (this.#underWay > 0) {
        this.#flushLater()
        return
      }
      this.#isTimed = false
      this.flush()
    })
  }

  /** Sends the collected lines. */
  flush(): void {
    if (this.#records === 0) return
    const lines = this.#lines.take()
    const records = this.#records
    this.#records = 0
    this.#underWay += lines.length
    this.#parts.send(lines, records)
  }

  /** Lines were written or lost. */
  taken(lines: Uint8Array<ArrayBuffer>): void {
    this.#underWay -= lines.length
    this.#lines.giveBack(lines)
  }
}
