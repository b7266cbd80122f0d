import { RaftwayError } from '../base/errors.ts'
import { RECORD_TEXT_CHARS_MAX } from '../base/bounds.ts'
import { fieldsByName, type FieldValue } from './access-record.ts'
import {
  AMOUNT_PARTS,
  BLOCK_HEAD_BYTES,
  FIRST_KNOWN,
  TEXT_NEW,
  TEXT_NULL,
  TEXTS_KNOWN_MAX,
  WIRE_KINDS,
} from './record-writer.ts'

/** A character takes up to three bytes. */
const TEXT_BYTES_MAX = 3 * RECORD_TEXT_CHARS_MAX

/** More fields than any release sends. */
const FIELDS_MAX = 256

type Column = FieldValue[]

/** Reads one field of the next row. */
type FieldReader = {
  readonly column: Column | null
  readonly read: (bytes: ByteReader) => FieldValue
}

/**
 * Reads the block that begins at `from`, and adds its rows to the columns. Skips fields without a column. Fills columns
 * without a field. Throws INVALID_REQUEST if the block is damaged.
 */
export function readBlock(
  bytes: Uint8Array,
  from: number,
  into: { readonly columns: Readonly<Record<string, Column>>; readonly rowsMax: number },
): { readonly rows: number; readonly end: number } {
  if (from + BLOCK_HEAD_BYTES > bytes.length) throw damaged('a block has no head')
  const head = new DataView(bytes.buffer, bytes.byteOffset + from, BLOCK_HEAD_BYTES)
  const rows = head.getUint32(0, true)
  const end = from + BLOCK_HEAD_BYTES + head.getUint32(4, true)
  if (end > bytes.length) throw damaged('a block is truncated')
  if (rows === 0) throw damaged('a block has no records')
  if (rows > into.rowsMax) throw damaged('there are more records than RECORDS_PER_BATCH_MAX')
  const reader = new ByteReader(bytes, from + BLOCK_HEAD_BYTES, end)
  const missing = new Map(Object.entries(into.columns))
  const fields = readFields(reader, missing)
  // Each value takes at least one byte, so a small block cannot claim many rows.
  if (rows * fields.length > end - reader.at)
    throw damaged('a block has fewer records than it declares')
  for (let row = 0; row < rows; row++) {
    for (const { column, read } of fields) {
      const value = read(reader)
      column?.push(value)
    }
  }
  if (reader.at !== end) throw damaged('a block has more bytes than records')
  for (const [name, column] of missing) {
    const unset = fieldsByName().get(name)?.unset ?? null
    for (let row = 0; row < rows; row++) column.push(unset)
  }
  return { rows, end }
}

/** Removes the columns that it finds from `missing`. */
function readFields(reader: ByteReader, missing: Map<string, Column>): readonly FieldReader[] {
  const count = reader.whole()
  if (count === 0 || count > FIELDS_MAX) throw damaged(`a block has ${count} fields`)
  const fields: FieldReader[] = []
  for (let at = 0; at < count; at++) {
    const wireKind = reader.whole()
    const name = reader.text(reader.whole())
    const field = fieldsByName().get(name)
    const isKnown = field !== undefined && WIRE_KINDS[field.type] === wireKind
    // The gateway may run another version of a plugin. Its other fields are still useful.
    if (!isKnown && field?.plugin === null) throw damaged(`the field ${name} has another type`)
    const column = isKnown ? (missing.get(name) ?? null) : null
    if (isKnown) missing.delete(name)
    const isAmount = isKnown && field.type === 'amount'
    fields.push({
      column,
      read: isAmount ? readAmount : createReader(wireKind, field?.unset ?? null),
    })
  }
  return fields
}

function readAmount(bytes: ByteReader): number {
  return bytes.whole() / AMOUNT_PARTS
}

function createReader(wireKind: number, unset: FieldValue): FieldReader['read'] {
  switch (wireKind) {
    case WIRE_KINDS.time: {
      let last = 0
      return (bytes) => {
        const step = bytes.whole()
        last += step % 2 === 0 ? step / 2 : -(step + 1) / 2
        return last
      }
    }
    case WIRE_KINDS.text:
      return textReader(unset)
    case WIRE_KINDS.count:
      return (bytes) => {
        const count = bytes.whole()
        if (unset !== null) return count
        return count === 0 ? null : count - 1
      }
    case WIRE_KINDS.millis:
      return (bytes) => {
        const micros = bytes.whole()
        return micros === 0 ? unset : (micros - 1) / 1_000
      }
    default:
      throw damaged('a field has an unknown type')
  }
}

function textReader(unset: FieldValue): FieldReader['read'] {
  const known: string[] = []
  return (bytes) => {
    const mark = bytes.whole()
    if (mark === TEXT_NULL) return unset
    if (mark >= FIRST_KNOWN) {
      const text = known[mark - FIRST_KNOWN]
      if (text === undefined) throw damaged('a text refers to one that does not exist')
      return text
    }
    const length = bytes.whole()
    // Many records may refer to one text, and each stores a copy.
    if (length > TEXT_BYTES_MAX) throw damaged('a text is longer than RECORD_TEXT_CHARS_MAX')
    const text = bytes.text(length)
    if (mark === TEXT_NEW && known.length < TEXTS_KNOWN_MAX) known.push(text)
    return text
  }
}

class ByteReader {
  readonly #bytes: Buffer
  readonly #end: number
  at: number

  constructor(bytes: Uint8Array, from: number, end: number) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    this.at = from
    this.#end = end
  }

  whole(): number {
    let value = 0
    for (let factor = 1; this.at < this.#end; factor *= 128) {
      const byte = this.#bytes[this.at] ?? 0
      this.at += 1
      value += (byte & 127) * factor
      if (value > Number.MAX_SAFE_INTEGER) break
      if (byte < 128) return value
    }
    throw damaged('a number is truncated or too large')
  }

  text(length: number): string {
    const to = this.at + length
    if (to > this.#end) throw damaged('a text is truncated')
    const text = this.#bytes.toString('utf8', this.at, to)
    this.at = to
    return text
  }
}

function damaged(what: string): RaftwayError {
  return new RaftwayError('INVALID_REQUEST', `the access records are damaged: ${what}`)
}
