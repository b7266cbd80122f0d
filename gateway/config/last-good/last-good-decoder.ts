import { createHash } from 'node:crypto'
import { isConsumerText } from '../../callers/consumers/consumer-hash.ts'
import type { ConsumerStore } from '../../callers/consumers/consumer-store.ts'
import { blankHeader, readHeader, type LastGoodHeader } from './last-good-format.ts'

const NEWLINE = 10

/** The parts of a last-good file, one text per line. Its Consumers are in the consumer store. */
export type LastGoodContent = {
  readonly header: LastGoodHeader
  /** Without Consumers. */
  readonly definitions: Buffer
  readonly inForce: Buffer
}

type Decoded =
  | { readonly ok: true; readonly content: LastGoodContent }
  | { readonly ok: false; readonly reason: string }

/** Decodes a last-good file piece by piece. The result is only valid if `finish` says so. */
export class LastGoodDecoder {
  readonly #store: ConsumerStore
  readonly #sum = createHash('sha256')
  #header: LastGoodHeader | null = null
  #isDamaged = false
  #hasRoom = true
  #lines = 0
  readonly #definitions: Buffer[] = []
  readonly #inForce: Buffer[] = []

  constructor(consumerStore: ConsumerStore) {
    this.#store = consumerStore
  }

  /** Consumes the complete lines in `bytes`, and copies what it keeps. Returns their total length. */
  take(bytes: Buffer): number {
    let from = 0
    if (this.#header === null) {
      const end = bytes.indexOf(NEWLINE)
      if (end === -1 || this.#isDamaged) return this.#isDamaged ? bytes.length : 0
      this.#begin(bytes.toString('utf8', 0, end))
      from = end + 1
    }
    const end = this.#takeLines(bytes, from)
    this.#sum.update(bytes.subarray(from, end))
    return end
  }

  /** Ends the file. `rest`: how many bytes were never consumed. */
  finish(rest: number): Decoded {
    const header = this.#header
    if (this.#isDamaged) return refused('its header is damaged')
    if (header === null) return refused('it has no header line: truncated')
    if (rest > 0 || this.#sum.digest('hex') !== header.sha256) {
      return refused('its checksum does not match: truncated or damaged')
    }
    if (this.#lines !== header.count + header.inForce) {
      return refused('its lines do not match its header')
    }
    if (!this.#hasRoom) return refused('it has more Consumers than the limit allows')
    const definitions = Buffer.concat(this.#definitions)
    return { ok: true, content: { header, definitions, inForce: Buffer.concat(this.#inForce) } }
  }

  #begin(line: string): void {
    this.#header = readHeader(line)
    if (this.#header === null) {
      this.#isDamaged = true
      return
    }
    this.#store.expect(this.#header.count)
    this.#sum.update(blankHeader(line, this.#header.sha256))
  }

  /** Returns the end of the last complete line. */
  #takeLines(bytes: Buffer, begin: number): number {
    const count = this.#header?.count ?? 0
    let from = begin
    /** Start of the lines that are kept unchanged. */
    let kept = begin
    for (;;) {
      const end = bytes.indexOf(NEWLINE, from) + 1
      if (end === 0) break
      if (this.#lines === count) {
        keep(this.#definitions, bytes, kept, from)
        kept = from
      }
      this.#lines += 1
      if (this.#lines <= count && isConsumerText(bytes, from)) {
        keep(this.#definitions, bytes, kept, from)
        kept = end
        this.#hasRoom = this.#store.offer(bytes, from, end - 1) && this.#hasRoom
      }
      from = end
    }
    keep(this.#lines <= count ? this.#definitions : this.#inForce, bytes, kept, from)
    return from
  }
}

function refused(reason: string): Decoded {
  return { ok: false, reason }
}

function keep(parts: Buffer[], bytes: Buffer, from: number, to: number): void {
  if (from < to) parts.push(Buffer.from(bytes.subarray(from, to)))
}
