// Turns field lists into field blocks. RFC 7541 5 and 6.
import { huffmanLength, writeHuffman } from './huffman.ts'
import { fieldBytes, FieldTable, STATIC_NAMES, TABLE_BYTES_DEFAULT } from './table.ts'
import { detachText } from '#shared/base/detach.ts'

// The first bits of each representation. RFC 7541 6.
const INDEXED = 0x80
const WITH_INDEXING = 0x40
const SIZE_UPDATE = 0x20
const NEVER_INDEXED = 0x10
const WITHOUT_INDEXING = 0x00

/** Clients share connections to targets. One could guess another's secret from the size of blocks. RFC 7541 7.1. */
const CREDENTIALS = [
  'authorization',
  'proxy-authorization',
  'cookie',
  'set-cookie',
  'x-api-key',
  'apikey',
]

/** These values seldom repeat. In the table they would only evict values that do. */
const VOLATILE = [
  ':path',
  'age',
  'content-length',
  'content-range',
  'etag',
  'grpc-timeout',
  'if-modified-since',
  'if-none-match',
  'location',
  'traceparent',
  'x-request-id',
]

interface KnownName {
  /** The first index of the name in the static table, or 0. */
  readonly index: number
  readonly literal: number
}

const UNKNOWN: KnownName = { index: 0, literal: WITH_INDEXING }
const KNOWN = new Map(
  [...STATIC_NAMES, ...CREDENTIALS, ...VOLATILE].map((name): [string, KnownName] => {
    const ordinary = VOLATILE.includes(name) ? WITHOUT_INDEXING : WITH_INDEXING
    const literal = CREDENTIALS.includes(name) ? NEVER_INDEXED : ordinary
    return [name, { index: STATIC_NAMES.indexOf(name) + 1, literal }]
  }),
)

/** Returns the space that `HpackEncoder.encode` needs for a list, in bytes. */
export function encodedBytesMax(fields: readonly string[]): number {
  // Two size updates, and for each string its length and half of a field's first byte.
  let bytes = 6
  for (const text of fields) bytes += text.length + 6
  return bytes
}

/** Encodes the field blocks that one connection sends. Every block must be sent, in the order of encoding. */
export class HpackEncoder {
  readonly #table = new FieldTable(TABLE_BYTES_DEFAULT)
  /** The smallest table size since the last block. `Infinity` if the size has not changed. */
  #smallestBytes = Infinity

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. The table never grows beyond 4 KiB. RFC 7541 4.2 and 7.3. */
  limitTable(bytes: number): void {
    const size = Math.min(bytes, TABLE_BYTES_DEFAULT)
    if (size === this.#table.bytesMax) return
    this.#smallestBytes = Math.min(this.#smallestBytes, size)
    this.#table.resize(size)
  }

  /**
   * Writes `[name, value, …]` as one block at `start`, and returns its end. Names are in lower case, and all strings are latin1. `out`
   * needs `encodedBytesMax(fields)` bytes of space. `neverIndexed` lists secrets in addition to the usual ones.
   */
  encode(
    fields: readonly string[],
    out: Buffer,
    start: number,
    neverIndexed: readonly string[] | null = null,
  ): number {
    let at = this.#smallestBytes === Infinity ? start : this.#writeSizeUpdates(out, start)
    for (let position = 0; position < fields.length; position += 2) {
      const name = fields[position] ?? ''
      const value = fields[position + 1] ?? ''
      let known = KNOWN.get(name) ?? UNKNOWN
      if (neverIndexed?.includes(name)) known = { index: known.index, literal: NEVER_INDEXED }
      at = this.#writeField(name, value, known, out, at)
    }
    return at
  }

  #writeSizeUpdates(out: Buffer, start: number): number {
    const size = this.#table.bytesMax
    const smallest = this.#smallestBytes
    this.#smallestBytes = Infinity
    const at = smallest < size ? writeInteger(smallest, SIZE_UPDATE, 0x1f, out, start) : start
    return writeInteger(size, SIZE_UPDATE, 0x1f, out, at)
  }

  #writeField(name: string, value: string, known: KnownName, out: Buffer, start: number): number {
    const table = this.#table
    const found = this.#find(name, value, known)
    if (found > 0) return writeInteger(found, INDEXED, 0x7f, out, start)
    const nameIndex = known.index || -found
    const enters = known.literal === WITH_INDEXING && fieldBytes(name, value) <= table.bytesMax / 2
    let at = enters
      ? writeInteger(nameIndex, WITH_INDEXING, 0x3f, out, start)
      : writeInteger(nameIndex, known.literal & NEVER_INDEXED, 0x0f, out, start)
    if (nameIndex === 0) at = writeString(name, out, at)
    if (enters) table.add(detachText(name), detachText(value))
    return writeString(value, out, at)
  }

  /** Returns the index that may represent the field, else the negated dynamic index of its name, else 0. */
  #find(name: string, value: string, known: KnownName): number {
    if (known.literal === NEVER_INDEXED) return 0
    for (let index = known.index; index > 0 && STATIC_NAMES[index - 1] === name; index++) {
      if (this.#table.value(index) === value) return index
    }
    return known.literal === WITH_INDEXING ? this.#table.find(name, value) : 0
  }
}

/** RFC 7541 5.1. `mask` selects the prefix, and `pattern` has the bits before it. */
function writeInteger(
  value: number,
  pattern: number,
  mask: number,
  out: Buffer,
  start: number,
): number {
  let at = start
  out[at++] = pattern | Math.min(value, mask)
  if (value < mask) return at
  let rest = value - mask
  for (; rest >= 0x80; rest >>>= 7) out[at++] = rest | 0x80
  out[at++] = rest
  return at
}

/** RFC 7541 5.2. Uses the Huffman code if that is shorter. */
function writeString(text: string, out: Buffer, start: number): number {
  const length = huffmanLength(text)
  if (length < text.length)
    return writeHuffman(text, out, writeInteger(length, 0x80, 0x7f, out, start))
  let at = writeInteger(text.length, 0, 0x7f, out, start)
  for (let index = 0; index < text.length; index++) out[at++] = text.charCodeAt(index)
  return at
}
