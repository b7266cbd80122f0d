import { lazy } from '../base/lazy.ts'
import { RECORD_TEXT_CHARS_MAX } from '../base/bounds.ts'
import { recordFields, type FieldType, type FieldValues } from './access-record.ts'

// A block of records. Numbers are varints: seven bits per byte, the lowest first.
//
//   0      4       8
//   ├──────┼───────┼──────────────────────┼──────────────────────────────┤
//   │ rows │ bytes │ fields: kind, name   │ rows: one value per field    │
//   └──────┴───────┴──────────────────────┴──────────────────────────────┘
//                  ╰── bytes ────────────────────────────────────────────╯
//
// A block lists its fields, so a node can read the blocks of newer gateways: it skips the fields that it does not know. A text that
// repeats is stored once per block.

export const BLOCK_HEAD_BYTES = 8

/** First byte of a field in the head of a block. */
export const WIRE_KINDS: Readonly<Record<FieldType, number>> = {
  time: 0,
  text: 1,
  count: 2,
  amount: 2,
  millis: 3,
}

/** An `amount` is sent as a whole number of these parts, so its maximum is about nine million. */
export const AMOUNT_PARTS = 1e9

/** The first number of an encoded string. Larger numbers are an index into the block's known strings, plus FIRST_KNOWN. */
export const TEXT_NULL = 0
const TEXT_ONCE = 1
export const TEXT_NEW = 2
export const FIRST_KNOWN = 3

/** Strings per field that a block deduplicates. More would keep the strings of many requests in memory. */
export const TEXTS_KNOWN_MAX = 1_000

const BYTES_A_CHAR = 3
const FIRST_BYTES = 64 * 1_024
const SMALL_MAX = 0x7fff_ffff

const encoder = new TextEncoder()

/** The texts of one field in the current block. */
class KnownTexts {
  readonly indexes = new Map<string, number>()
  /** Most requests repeat the previous request's string. */
  last: string | null = null
  lastIndex = 0
}

/** Writes records into one block. `npm run bench -- analytics` measures it. */
export class RecordWriter {
  #bytes = new Uint8Array(0)
  #at = 0
  #rows = 0
  #lastTime = 0
  readonly #fieldTable = fieldTable()
  /** Maximum size of all numbers in a row. */
  readonly #rowNumbersBytes = 10 * recordFields().length
  readonly #columns = recordFields().map(({ name, type, cardinality, unset }) => ({
    name,
    type,
    /** Added to a count, so that 0 is free for null. */
    offset: unset === null ? 1 : 0,
    known: type === 'text' && cardinality !== 'unique' ? new KnownTexts() : null,
  }))
  /** Returned memory for reuse. */
  readonly #spare: ArrayBuffer[] = []

  /** Bytes written since the last `flush`. */
  get length(): number {
    return this.#at
  }

  /** Returns the block, and starts a new one. `recycle` returns the memory. */
  flush(): Uint8Array<ArrayBuffer> {
    const block = this.#bytes.subarray(0, this.#at)
    const head = new DataView(block.buffer)
    head.setUint32(0, this.#rows, true)
    head.setUint32(4, this.#at - BLOCK_HEAD_BYTES, true)
    this.#bytes = new Uint8Array(this.#spare.pop() ?? new ArrayBuffer(0))
    this.#at = 0
    this.#rows = 0
    this.#lastTime = 0
    for (const { known } of this.#columns) {
      if (known === null) continue
      known.indexes.clear()
      known.last = null
    }
    return block
  }

  /** Reuses memory from `flush`. */
  recycle({ buffer }: Uint8Array<ArrayBuffer>): void {
    this.#spare.push(buffer)
  }

  /** Appends a record. */
  add(record: FieldValues): void {
    this.#makeRoom(this.#fieldTable.length + BLOCK_HEAD_BYTES + this.#rowNumbersBytes)
    if (this.#at === 0) {
      this.#bytes.set(this.#fieldTable, BLOCK_HEAD_BYTES)
      this.#at = BLOCK_HEAD_BYTES + this.#fieldTable.length
    }
    for (const { name, type, offset, known } of this.#columns) {
      const value = record[name] ?? null
      // In every type, 0 encodes the value of an unset field.
      if (value === null) this.#whole(0)
      else if (typeof value === 'string') this.#text(known, value)
      else if (type === 'count') this.#whole(value + offset)
      else if (type === 'millis') this.#whole(1 + Math.max(0, Math.round(value * 1_000)))
      else if (type === 'time') this.#time(value)
      else this.#whole(Math.min(Math.round(value * AMOUNT_PARTS), Number.MAX_SAFE_INTEGER))
    }
    this.#rows += 1
  }

  /** Writes the difference from the time of the previous record. */
  #time(ms: number): void {
    const whole = Math.trunc(ms)
    const step = whole - this.#lastTime
    this.#lastTime = whole
    this.#whole(step < 0 ? -2 * step - 1 : 2 * step)
  }

  /** A non-negative integer. */
  #whole(value: number): void {
    let rest = value
    for (; rest > SMALL_MAX; rest = Math.floor(rest / 128)) {
      this.#bytes[this.#at] = (rest % 128) | 128
      this.#at += 1
    }
    for (; rest > 127; rest >>>= 7) {
      this.#bytes[this.#at] = (rest & 127) | 128
      this.#at += 1
    }
    this.#bytes[this.#at] = rest
    this.#at += 1
  }

  /** `known` is null for texts that differ in each record. */
  #text(known: KnownTexts | null, text: string): void {
    if (known === null) {
      this.#literal(TEXT_ONCE, text)
      return
    }
    if (text === known.last) {
      this.#whole(known.lastIndex)
      return
    }
    const index = known.indexes.get(text)
    if (index !== undefined) {
      known.last = text
      known.lastIndex = index
      this.#whole(index)
      return
    }
    const { size } = known.indexes
    if (size < TEXTS_KNOWN_MAX) known.indexes.set(text, size + FIRST_KNOWN)
    this.#literal(size < TEXTS_KNOWN_MAX ? TEXT_NEW : TEXT_ONCE, text)
  }

  /** The mark, the number of bytes, and the text in UTF-8, truncated at its limit. */
  #literal(mark: number, whole: string): void {
    const text =
      whole.length > RECORD_TEXT_CHARS_MAX ? whole.slice(0, RECORD_TEXT_CHARS_MAX) : whole
    const { length } = text
    this.#makeRoom(BYTES_A_CHAR * length + this.#rowNumbersBytes)
    const from = this.#at
    this.#whole(mark)
    this.#whole(length)
    const bytes = this.#bytes
    const to = this.#at
    for (let at = 0; at < length; at++) {
      const code = text.charCodeAt(at)
      if (code > 127) {
        this.#at = from
        this.#encoded(mark, text)
        return
      }
      bytes[to + at] = code
    }
    this.#at = to + length
  }

  #encoded(mark: number, text: string): void {
    const bytes = encoder.encode(text)
    this.#whole(mark)
    this.#whole(bytes.length)
    this.#bytes.set(bytes, this.#at)
    this.#at += bytes.length
  }

  #makeRoom(more: number): void {
    if (this.#at + more <= this.#bytes.length) return
    const old = this.#bytes
    this.#bytes = new Uint8Array(Math.max(FIRST_BYTES, 2 * old.length, 2 * (this.#at + more)))
    this.#bytes.set(old)
  }
}

const fieldTable = lazy((): Uint8Array => {
  const named = recordFields().map(({ name, type }) =>
    Buffer.from([WIRE_KINDS[type], name.length, ...Buffer.from(name)]),
  )
  return Buffer.concat([Buffer.from([named.length]), ...named])
})
