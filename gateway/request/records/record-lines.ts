import { RECORD_TEXT_CHARS_MAX } from '#shared/base/bounds.ts'

/** Access records are sent in batches of this size, or after this time. */
export const RECORD_BATCH_BYTES = 256 * 1024
/** Maximum UTF-8 bytes per UTF-16 code unit. */
const BYTES_A_CHAR = 3
/** The longest integer, a dot and three digits. */
const NUMBER_BYTES = 24
const WORD = 4
const INT32_MAX = 0x7fff_ffff

const QUOTE = 34
const DOT = 46
const ZERO = 48
const BACKSLASH = 92

/** A text that many lines contain, encoded once. Stored in words of four bytes; the last one is padded. */
export type Part = { readonly words: Int32Array; readonly length: number }

/** Encodes a part in UTF-8. */
export function encodePart(text: string): Part {
  const bytes = Buffer.from(text)
  const words = new Int32Array(Math.ceil(bytes.length / WORD))
  const view = new DataView(words.buffer)
  for (const [at, byte] of bytes.entries()) view.setUint8(at, byte)
  return { words: words.map((_, at) => view.getInt32(at * WORD, true)), length: bytes.length }
}

const NULL = encodePart('null')
const encoder = new TextEncoder()

/**
 * Buffer for record lines. Writes bytes directly, not strings. A string per line would be joined from forty parts and
 * live until the batch is full, which costs garbage collection (test/bench/observe.ts).
 */
export class RecordLines {
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)
  #length = 0
  /** Returned memory for reuse. Never more than was in use at the same time. */
  readonly #spare: ArrayBuffer[] = []

  /** Bytes written since the last `flush`. */
  get length(): number {
    return this.#length
  }

  /**
   * Returns everything that was written, and starts with an empty buffer. The caller returns the memory with
   * `recycle`.
   */
  flush(): Uint8Array<ArrayBuffer> {
    const taken = this.#bytes.subarray(0, this.#length)
    this.#adopt(this.#spare.pop() ?? new ArrayBuffer(0))
    this.#length = 0
    return taken
  }

  /** Reuses memory from `flush`. */
  recycle({ buffer }: Uint8Array<ArrayBuffer>): void {
    this.#spare.push(buffer)
  }

  fixed({ words, length }: Part): void {
    const to = this.#room(length + WORD)
    const view = this.#view
    for (let at = 0; at < words.length; at++) view.setInt32(to + at * WORD, words[at] ?? 0, true)
    this.#length = to + length
  }

  /** Writes printable ASCII that needs no escape, such as names of definitions. */
  plain(text: string): void {
    const to = this.#room(text.length)
    const bytes = this.#bytes
    for (let at = 0; at < text.length; at++) bytes[to + at] = text.charCodeAt(at)
    this.#length = to + text.length
  }

  /** Writes any text in UTF-8. */
  text(text: string): void {
    const to = this.#room(text.length * BYTES_A_CHAR)
    this.#length = to + encoder.encodeInto(text, this.#bytes.subarray(to)).written
  }

  /** Writes a JSON string, truncated at its limit. Null becomes `null`. */
  quoted(text: string | null): void {
    if (text === null) {
      this.fixed(NULL)
      return
    }
    const length = Math.min(text.length, RECORD_TEXT_CHARS_MAX)
    const from = this.#room(length + 2)
    const bytes = this.#bytes
    const to = from + 1
    for (let at = 0; at < length; at++) {
      const code = text.charCodeAt(at)
      if (code < 32 || code > 126 || code === QUOTE || code === BACKSLASH) {
        this.text(JSON.stringify(text.slice(0, length)))
        return
      }
      bytes[to + at] = code
    }
    bytes[from] = QUOTE
    bytes[to + length] = QUOTE
    this.#length = to + length + 1
  }

  /** Writes an integer of at least 0. */
  integer(value: number): void {
    let count = 1
    for (let most = 10; value >= most; most *= 10) count += 1
    this.digits(value, count)
  }

  /** Writes milliseconds with three decimals. Negative values become 0. */
  millis(ms: number): void {
    const us = Math.max(0, Math.round(ms * 1_000))
    const rest = us % 1_000
    this.integer((us - rest) / 1_000)
    this.#bytes[this.#room(NUMBER_BYTES)] = DOT
    this.#length += 1
    this.digits(rest, 3)
  }

  /** Writes an integer with `count` digits, padded with zeros. */
  digits(value: number, count: number): void {
    const to = this.#room(NUMBER_BYTES)
    const bytes = this.#bytes
    let at = to + count - 1
    let rest = value
    for (; rest > INT32_MAX; at--) {
      const tens = Math.floor(rest / 10)
      bytes[at] = ZERO + rest - tens * 10
      rest = tens
    }
    // Nearly all values fit 32 bits, whose division is several times as fast.
    for (let small = rest | 0; at >= to; at--) {
      const tens = (small / 10) | 0
      bytes[at] = ZERO + small - tens * 10
      small = tens
    }
    this.#length = to + count
  }

  /** Makes room for `more` bytes. Returns where they begin. */
  #room(more: number): number {
    const length = this.#length
    if (length + more <= this.#bytes.length) return length
    const usual = RECORD_BATCH_BYTES + 4 * RECORD_TEXT_CHARS_MAX
    const old = this.#bytes
    this.#adopt(new ArrayBuffer(Math.max(usual, 2 * (length + more))))
    this.#bytes.set(old)
    return length
  }

  #adopt(memory: ArrayBuffer): void {
    this.#bytes = new Uint8Array(memory)
    this.#view = new DataView(memory)
  }
}
