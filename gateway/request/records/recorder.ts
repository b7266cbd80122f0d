import type { Random } from '#shared/base/random.ts'
import { RecordWriter } from '#shared/records/record-writer.ts'
import type { CounterSink } from '../../base/metrics/counters.ts'
import type { RefusedRequest } from '../../http/exchange.ts'
import { LogFormat } from './log-format.ts'
import { RECORD_BATCH_BYTES, RecordLines } from './record-lines.ts'
import {
  connectionRecord,
  recordedRefusal,
  requestRecord,
  type ConnectionRecord,
  type NewRecord,
  type RecordedRequest,
} from './request-record.ts'
import type { BlockSettings, RecordSettings } from './settings.ts'

/** Unwritten access records of one worker. Further records are dropped and counted. @limit Access records and metrics */
export const RECORD_BYTES_WAITING_MAX = 1024 * 1024
/** The same for the records for delivery that the supervisor has not received. */
export const RECORD_BLOCK_BYTES_WAITING_MAX = 4 * 1024 * 1024
/** How long a partial batch waits for more records. */
const LOG_BATCH_MS = 100
const BLOCK_BATCH_MS = 1_000

/** A batch of encoded records. Its memory is transferred, and comes back with `release`. */
export type RecordBlock = {
  readonly bytes: Uint8Array<ArrayBuffer>
  readonly records: number
  /** Records that were dropped since the last batch, because too many bytes were pending. */
  readonly dropped: number
}

/** The dependencies of a Recorder. */
export type RecorderDependencies = BlockSettings & {
  /** Null: the gateway writes no access log. */
  readonly log: Pick<RecordSettings, 'format' | 'sample'> | null
  /** The initial value of `sendsBlocks`. */
  readonly isOn: boolean
  readonly metrics: CounterSink
  readonly random: Random
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
  /** Calls back once after `ms`. */
  readonly later: (ms: number, run: () => void) => void
  readonly sendLines: (batch: RecordBlock) => void
  readonly sendBlock: (batch: RecordBlock) => void
}

/**
 * Records the requests and connections of one worker: a sample as lines for the access log, and all of them as blocks for
 * delivery. Requests never wait for it.
 */
export class Recorder {
  /** Whether any destination needs the records. */
  sendsBlocks: boolean
  readonly lines: Batcher<RecordLines>
  readonly blocks: Batcher<RecordWriter>
  readonly #dependencies: RecorderDependencies
  readonly #log: { readonly format: LogFormat; readonly sample: number } | null

  constructor(dependencies: RecorderDependencies) {
    const { log, isOn, later, sendLines, sendBlock } = dependencies
    this.#dependencies = dependencies
    this.#log = log === null ? null : { format: new LogFormat(log.format), sample: log.sample }
    this.sendsBlocks = isOn
    this.lines = new Batcher(new RecordLines(), RECORD_BYTES_WAITING_MAX, sendLines, (run) =>
      later(LOG_BATCH_MS, run),
    )
    this.blocks = new Batcher(
      new RecordWriter(),
      RECORD_BLOCK_BYTES_WAITING_MAX,
      sendBlock,
      (run) => later(BLOCK_BATCH_MS, run),
    )
  }

  /** Records a finished request. */
  add(context: RecordedRequest, durationMs: number): void {
    const log = this.#log
    const isLogged = log !== null && this.#logs(context.route?.traits.recordSample ?? log.sample)
    const isSent = this.sendsBlocks && this.blocks.admit()
    if (!isLogged && !isSent) return
    const startedAtMs = this.#dependencies.epochMs() - durationMs
    const record = requestRecord(context, this.#dependencies, { startedAtMs, durationMs })
    const to = { format: isLogged ? log.format : null, isSent }
    const { internal, exchange } = context
    if (!internal.pendingChecks) return this.#write(record, exchange, to)
    // The connection reuses the headers for its next request.
    const headers = to.format?.copyHeaders(exchange) ?? exchange
    // Never rejects.
    void internal.pendingChecks.then(() =>
      this.#write(Object.assign(record, internal.fields), headers, to),
    )
  }

  #write(
    record: NewRecord,
    headers: Pick<RecordedRequest['exchange'], 'header'>,
    { format, isSent }: { readonly format: LogFormat | null; readonly isSent: boolean },
  ): void {
    if (format !== null) {
      format.writeRequest(this.lines.encoder, record, headers)
      this.lines.added()
    }
    if (isSent) {
      this.blocks.encoder.add(record)
      this.blocks.added()
    }
  }

  /** Records a request that was rejected before it became an exchange. */
  addRefused(refused: RefusedRequest, revision: number): void {
    this.add(recordedRefusal(refused, revision), 0)
  }

  /** Records a finished connection of a Stream. The access log contains connections only in the JSON format. */
  addConnection(connection: ConnectionRecord, durationMs: number): void {
    const { epochMs } = this.#dependencies
    const timing = { startedAtMs: epochMs() - durationMs, durationMs }
    if (this.#log?.format.isJson === true && this.#logs(this.#log.sample)) {
      this.#log.format.writeConnection(this.lines.encoder, connection, this.#dependencies, timing)
      this.lines.added()
    }
    if (this.sendsBlocks && this.blocks.admit()) {
      this.blocks.encoder.add(connectionRecord(connection, this.#dependencies, timing))
      this.blocks.added()
    }
  }

  /** Sends everything that was collected. */
  flush(): void {
    this.lines.flush()
    this.blocks.flush()
  }

  /** Decides whether the next record goes to the access log, and counts it. */
  #logs(sample: number): boolean {
    const { metrics, random } = this.#dependencies
    if (sample < 1 && random.next() >= sample * 2 ** 32) return false
    const isAdmitted = this.lines.admit()
    metrics.count(isAdmitted ? 'recorded' : 'recordsDropped')
    return isAdmitted
  }
}

/** Sends the output of an encoder in batches, and limits the bytes that are pending. */
class Batcher<Encoder extends RecordLines | RecordWriter> {
  readonly encoder: Encoder
  readonly #pendingBytesMax: number
  readonly #send: (batch: RecordBlock) => void
  readonly #later: (run: () => void) => void
  #records = 0
  #dropped = 0
  /** Sent, but not yet returned by `release`. */
  #pendingBytes = 0
  #isTimed = false

  constructor(
    encoder: Encoder,
    pendingBytesMax: number,
    send: (batch: RecordBlock) => void,
    later: (run: () => void) => void,
  ) {
    this.encoder = encoder
    this.#pendingBytesMax = pendingBytesMax
    this.#send = send
    this.#later = later
  }

  /** Whether another record fits. If not, it counts as dropped. */
  admit(): boolean {
    if (this.#pendingBytes + this.encoder.length < this.#pendingBytesMax) return true
    this.#dropped += 1
    return false
  }

  /** Call this after writing a record to the encoder. */
  added(): void {
    this.#records += 1
    if (this.encoder.length >= RECORD_BATCH_BYTES) this.flush()
    else if (!this.#isTimed) this.#flushLater()
  }

  /** Sends the collected records. */
  flush(): void {
    if (this.#records === 0) return
    const batch = { bytes: this.encoder.flush(), records: this.#records, dropped: this.#dropped }
    this.#records = 0
    this.#dropped = 0
    this.#pendingBytes += batch.bytes.length
    this.#send(batch)
  }

  /** The receiver has finished with a batch, and returns its memory. */
  release(bytes: Uint8Array<ArrayBuffer>): void {
    this.#pendingBytes -= bytes.length
    this.encoder.recycle(bytes)
  }

  /** A partial batch waits until the previous one is taken, so that a blocked output never holds many small batches. */
  #flushLater(): void {
    this.#isTimed = true
    this.#later(() => {
      this.#isTimed = false
      if (this.#pendingBytes > 0) this.#flushLater()
      else this.flush()
    })
  }
}
