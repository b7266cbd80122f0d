// Turns field blocks into field lists. RFC 7541 3, 5 and 6.
import { readHuffman } from './huffman.ts'
import { fieldBytes, FieldTable, TABLE_BYTES_DEFAULT } from './table.ts'

/**
 * Why a block could not be decoded.
 * - `too-large`: the list exceeds its bound. The table is still in sync, so only the stream fails.
 * - `broken`: the table is lost. The connection must end with COMPRESSION_ERROR (RFC 9113 4.3).
 */
export type HpackError =
  | { readonly type: 'too-large' }
  | { readonly type: 'broken'; readonly reason: string }

const TOO_LARGE: HpackError = { type: 'too-large' }

/** An integer has at most four bytes after its prefix. That allows 256 MiB. RFC 7541 5.1 asks for such a limit. */
const INTEGER_SHIFT_MAX = 21

/** Decodes the field blocks that one connection receives, in their order. Time and memory are linear in a block's size. */
export class HpackDecoder {
  /** The names that the last block marked as never indexed, or `null`. RFC 7541 7.1.3. */
  neverIndexed: string[] | null = null

  readonly #table: FieldTable
  readonly #listBytesMax: number
  #tableBytesMax: number
  /** The next block must shrink the table to this size or less. */
  #shrinkTo = Infinity
  #at = 0
  #end = 0
  #fault: string | null = null

  /** `listBytesMax` bounds a decoded list: names and values, plus 32 bytes for each field. */
  constructor(listBytesMax: number, tableBytesMax = TABLE_BYTES_DEFAULT) {
    this.#listBytesMax = listBytesMax
    this.#tableBytesMax = tableBytesMax
    this.#table = new FieldTable(tableBytesMax)
  }

  /** Applies our SETTINGS_HEADER_TABLE_SIZE. Call it when the peer has acknowledged the setting. RFC 7541 4.2. */
  limitTable(bytes: number): void {
    this.#tableBytesMax = bytes
    if (bytes < this.#table.bytesMax) this.#shrinkTo = Math.min(this.#shrinkTo, bytes)
  }

  /**
   * Decodes one whole block to `[name, value, name, value, …]` in latin1. The caller owns the list, and must
   * validate names and values. After a `broken` block, every further block is `broken` too.
   */
  decode(bytes: Buffer, start: number, end: number): string[] | HpackError {
    this.#at = start
    this.#end = end
    this.neverIndexed = null
    this.#readSizeUpdates(bytes)
    const fields: string[] = []
    let room = this.#listBytesMax
    while (this.#at < end && this.#fault === null) {
      const first = bytes[this.#at] ?? 0
      if ((first & 0xe0) === 0x20) this.#fail('a table size update follows a field')
      // 6.1: indexed. 6.2.1: literal that enters the table. 6.2.2 and 6.2.3: literals that do not.
      const isIndexed = first >= 0x80
      const index = this.#readInteger(bytes, isIndexed ? 0x7f : first >= 0x40 ? 0x3f : 0x0f)
      const name = index === 0 && !isIndexed ? this.#readString(bytes) : this.#nameAt(index)
      const value = isIndexed ? (this.#table.value(index) ?? '') : this.#readString(bytes)
      if ((first & 0xc0) === 0x40) this.#table.add(name, value)
      room -= fieldBytes(name, value)
      // Beyond the bound, only the table is kept up to date. RFC 9113 10.5.1.
      if (room < 0) continue
      fields.push(name, value)
      if ((first & 0xf0) === 0x10) (this.neverIndexed ??= []).push(name)
    }
    if (this.#fault !== null) return { type: 'broken', reason: this.#fault }
    return room < 0 ? TOO_LARGE : fields
  }

  /** RFC 7541 6.3. */
  #readSizeUpdates(bytes: Buffer): void {
    while (this.#at < this.#end && ((bytes[this.#at] ?? 0) & 0xe0) === 0x20) {
      const size = this.#readInteger(bytes, 0x1f)
      if (size > this.#tableBytesMax) return this.#fail('a table size update exceeds the setting')
      if (size <= this.#shrinkTo) this.#shrinkTo = Infinity
      this.#table.resize(size)
    }
    if (this.#shrinkTo !== Infinity) this.#fail('a table size update is missing')
  }

  #nameAt(index: number): string {
    const name = this.#table.name(index)
    if (name === undefined) this.#fail(`index ${index} is not in the table`)
    return name ?? ''
  }

  /** RFC 7541 5.1. `mask` selects the prefix. */
  #readInteger(bytes: Buffer, mask: number): number {
    let value = (bytes[this.#at++] ?? 0) & mask
    if (value < mask) return value
    for (let shift = 0; shift <= INTEGER_SHIFT_MAX && this.#at < this.#end; shift += 7) {
      const byte = bytes[this.#at++] ?? 0
      value += (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
    this.#fail('an integer is truncated or too long')
    return 0
  }

  /** RFC 7541 5.2. */
  #readString(bytes: Buffer): string {
    const isHuffman = (bytes[this.#at] ?? 0) >= 0x80
    const length = this.#readInteger(bytes, 0x7f)
    const start = this.#at
    this.#at += length
    if (this.#at > this.#end) {
      this.#fail('a string is truncated')
      return ''
    }
    if (!isHuffman) return bytes.toString('latin1', start, this.#at)
    const text = readHuffman(bytes, start, this.#at)
    if (text === null) this.#fail('a Huffman string has wrong padding or contains EOS')
    return text ?? ''
  }

  #fail(reason: string): void {
    this.#fault ??= reason
  }
}
