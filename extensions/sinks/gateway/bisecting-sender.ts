import type { Attempt, Batch, Batches, BatchSender } from '#gateway/observe/delivery/batch.ts'
import { RecordsRefused, PartialFailure, type SinkDriver, type SinkRecord } from './sink.ts'

/** Attempts when the destination rejects every record. The destination itself may be misconfigured. */
const REFUSED_WHOLE_MAX = 5
/** Individual rejections after which the destination counts as rejecting everything. */
const REFUSED_FIRST_MAX = 20
/** Calls per attempt. Beyond this, a rejected part is no longer split to find the bad records. */
const CALLS_MAX = 500

type CarefulOptions = {
  readonly place: SinkDriver
  /** Returns the records of a batch to send. */
  readonly select: (batch: Batch) => Iterable<SinkRecord>
  /** Maximum per call. */
  readonly recordsMax: number
  /** Measured as JSON. A single record may exceed it. */
  readonly charsMax: number
}

type Refusal = { readonly records: number; readonly reason: string }

type Part = readonly SinkRecord[]

/** The unsent remainder of the most recent batches. */
type UnsentBatches = {
  /** Ids of the batches. */
  readonly ids: string
  readonly chunks: Iterator<Part>
  /** The chunk in flight. Null: start the next one. */
  chunk: Part | null
  /**
   * The unconfirmed parts of the chunk. A part stays until the destination has processed it, so a retry repeats exactly these parts
   * and the destination can deduplicate them.
   */
  parts: readonly Part[]
  /** Rejections in the current chunk. */
  refusals: Refusal[]
  /** Rejections in earlier chunks. */
  refused: Refusal | null
  isAnyTaken: boolean
  /** How many times the destination rejected every record. */
  refusedWhole: number
}

/**
 * Sends batches so that a bad record cannot block the others. A rejected part is bisected until the bad records are found. They are
 * counted and skipped.
 */
export class BisectingSender implements BatchSender {
  readonly #options: CarefulOptions
  #rest: UnsentBatches | null = null

  constructor(options: CarefulOptions) {
    this.#options = options
  }

  async send(batches: Batches, { noteRefused, signal }: Attempt): Promise<void> {
    const ids = batches.map(({ id }) => id).join(' ')
    if (this.#rest?.ids !== ids) this.#rest = this.#begin(ids, batches)
    const rest = this.#rest
    while (isOpen(rest)) {
      await this.#sendParts(rest, signal)
      rest.refused = mergeRefusals(rest.refused, refusedBy(rest))
      rest.chunk = null
    }
    this.#rest = null
    if (rest.refused !== null) noteRefused(rest.refused.records, rest.refused.reason)
  }

  get warning(): string | null {
    return this.#options.place.warning ?? null
  }

  close(): Promise<void> {
    return this.#options.place.close()
  }

  async #sendParts(rest: UnsentBatches, signal: AbortSignal): Promise<void> {
    for (let calls = 1; ; calls++) {
      const [part, ...others] = rest.parts
      const isRefusedWhole = !rest.isAnyTaken && rest.refusals.length >= REFUSED_FIRST_MAX
      if (part === undefined || isRefusedWhole) return
      signal.throwIfAborted()
      const reason = await this.#try(rest, part, signal)
      if (reason === null) {
        rest.parts = others
      } else if (part.length > 1 && calls < CALLS_MAX) {
        rest.parts = [...splitInHalves(part), ...others]
      } else {
        rest.refusals.push({ records: part.length, reason })
        rest.parts = others
      }
    }
  }

  /** Returns the reason if the destination rejected the part, or null if the part is finished. */
  async #try(rest: UnsentBatches, part: Part, signal: AbortSignal): Promise<string | null> {
    try {
      await this.#options.place.send(part, signal)
      rest.isAnyTaken = true
      return null
    } catch (error) {
      if (error instanceof RecordsRefused) return error.message
      if (!(error instanceof PartialFailure)) throw error
      const { left, message, refused } = error
      if (refused > 0) rest.refusals.push({ records: refused, reason: message })
      if (left.length + refused < part.length) rest.isAnyTaken = true
      if (left.length === 0) return null
      rest.parts = [left, ...rest.parts.slice(1)]
      throw error
    }
  }

  #begin(ids: string, batches: Batches): UnsentBatches {
    const none = { chunk: null, parts: [], refusals: [], refused: null }
    return {
      ids,
      chunks: this.#splitIntoChunks(batches),
      ...none,
      isAnyTaken: false,
      refusedWhole: 0,
    }
  }

  *#splitIntoChunks(batches: Batches): Generator<Part> {
    const { charsMax, recordsMax, select } = this.#options
    let chunk: SinkRecord[] = []
    let chars = 0
    for (const batch of batches) {
      for (const record of select(batch)) {
        const isFull = chunk.length >= recordsMax || chars + record.text.length > charsMax
        if (isFull && chunk.length > 0) {
          yield chunk
          chunk = []
          chars = 0
        }
        chunk.push(record)
        chars += record.text.length
      }
    }
    if (chunk.length > 0) yield chunk
  }
}

/** Advances to the next chunk if necessary. False: everything was sent. */
function isOpen(rest: UnsentBatches): boolean {
  if (rest.chunk !== null) return true
  const next = rest.chunks.next()
  if (next.done === true) return false
  rest.chunk = next.value
  rest.parts = [next.value]
  rest.refusals = []
  return true
}

function mergeRefusals(before: Refusal | null, more: Refusal | null): Refusal | null {
  if (before === null || more === null) return before ?? more
  return { records: before.records + more.records, reason: before.reason }
}

/** Returns how many records were rejected. Throws if all were, because an operator may still fix the destination. */
function refusedBy(rest: UnsentBatches): Refusal | null {
  const [first] = rest.refusals
  if (first === undefined) return null
  if (!rest.isAnyTaken) {
    rest.refusedWhole += 1
    if (rest.refusedWhole < REFUSED_WHOLE_MAX) {
      rest.parts = [rest.chunk ?? []]
      rest.refusals = []
      throw new Error(`every record is refused: ${first.reason}`)
    }
  }
  const open = rest.parts.reduce((sum, part) => sum + part.length, 0)
  const records = rest.refusals.reduce((sum, refusal) => sum + refusal.records, open)
  return { records, reason: first.reason }
}

function splitInHalves(part: Part): readonly Part[] {
  const middle = Math.ceil(part.length / 2)
  return [part.slice(0, middle), part.slice(middle)]
}
