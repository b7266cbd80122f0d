import type { Attempt, Batch, Batches, BatchSender } from '../delivery/batch.ts'
import { RecordsRefused, SentInPart, type SinkPlace, type SinkRecord } from './sink.ts'

/** How often records are sent of which the place refuses every record. It may be the place that is set up wrongly. */
const REFUSED_WHOLE_MAX = 5
/** Records that are refused one by one before the place counts as refusing everything. */
const REFUSED_FIRST_MAX = 20
/** Calls for the records of one attempt. Beyond them, a part that is refused is not searched for the records that are at fault. */
const CALLS_MAX = 500

type CarefulOptions = {
  readonly place: SinkPlace
  /** Returns the records of a batch that are sent. */
  readonly select: (batch: Batch) => Iterable<SinkRecord>
  /** The most that is sent at once. */
  readonly recordsMax: number
  /** Of JSON. A single record may be larger. */
  readonly charsMax: number
}

type Refusal = { readonly records: number; readonly reason: string }

type Part = readonly SinkRecord[]

/** What is left of the batches that were sent last. */
type Rest = {
  /** Ids of the batches. */
  readonly ids: string
  readonly chunks: Iterator<Part>
  /** What is sent now. Null: the next chunk. */
  chunk: Part | null
  /**
   * What is open of the chunk. A part stays until the place has dealt with it. So the next attempt repeats exactly the
   * open parts, and the place can recognize them.
   */
  parts: readonly Part[]
  /** Of the chunk. */
  refusals: Refusal[]
  /** Of the chunks before. */
  refused: Refusal | null
  isAnyTaken: boolean
  /** How often the place refused every record. */
  refusedWhole: number
}

/**
 * Sends batches so that no record can hold up the others. A part that the place refuses is halved until the records at
 * fault are found. They are counted and left out.
 */
export class CarefulSender implements BatchSender {
  readonly #options: CarefulOptions
  #rest: Rest | null = null

  constructor(options: CarefulOptions) {
    this.#options = options
  }

  async send(batches: Batches, { noteRefused, signal }: Attempt): Promise<void> {
    const ids = batches.map(({ id }) => id).join(' ')
    if (this.#rest?.ids !== ids) this.#rest = this.#begin(ids, batches)
    const rest = this.#rest
    while (isOpen(rest)) {
      await this.#sendParts(rest, signal)
      rest.refused = sumOf(rest.refused, refusedBy(rest))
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

  async #sendParts(rest: Rest, signal: AbortSignal): Promise<void> {
    for (let calls = 1; ; calls++) {
      const [part, ...others] = rest.parts
      const isRefusedWhole = !rest.isAnyTaken && rest.refusals.length >= REFUSED_FIRST_MAX
      if (part === undefined || isRefusedWhole) return
      signal.throwIfAborted()
      const reason = await this.#try(rest, part, signal)
      if (reason === null) {
        rest.parts = others
      } else if (part.length > 1 && calls < CALLS_MAX) {
        rest.parts = [...halvesOf(part), ...others]
      } else {
        rest.refusals.push({ records: part.length, reason })
        rest.parts = others
      }
    }
  }

  /** Returns why the place refused the part, or null if nothing of it is left. */
  async #try(rest: Rest, part: Part, signal: AbortSignal): Promise<string | null> {
    try {
      await this.#options.place.send(part, signal)
      rest.isAnyTaken = true
      return null
    } catch (error) {
      if (error instanceof RecordsRefused) return error.message
      if (!(error instanceof SentInPart)) throw error
      const { left, message, refused } = error
      if (refused > 0) rest.refusals.push({ records: refused, reason: message })
      if (left.length + refused < part.length) rest.isAnyTaken = true
      if (left.length === 0) return null
      rest.parts = [left, ...rest.parts.slice(1)]
      throw error
    }
  }

  #begin(ids: string, batches: Batches): Rest {
    const none = { chunk: null, parts: [], refusals: [], refused: null }
    return { ids, chunks: this.#chunksOf(batches), ...none, isAnyTaken: false, refusedWhole: 0 }
  }

  *#chunksOf(batches: Batches): Generator<Part> {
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

/** Turns to the next chunk if there is none. False: everything was sent. */
function isOpen(rest: Rest): boolean {
  if (rest.chunk !== null) return true
  const next = rest.chunks.next()
  if (next.done === true) return false
  rest.chunk = next.value
  rest.parts = [next.value]
  rest.refusals = []
  return true
}

function sumOf(before: Refusal | null, more: Refusal | null): Refusal | null {
  if (before === null || more === null) return before ?? more
  return { records: before.records + more.records, reason: before.reason }
}

/** Returns how many records were refused. Throws if that was everything: perhaps somebody mends the place. */
function refusedBy(rest: Rest): Refusal | null {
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

function halvesOf(part: Part): readonly Part[] {
  const middle = Math.ceil(part.length / 2)
  return [part.slice(0, middle), part.slice(middle)]
}
