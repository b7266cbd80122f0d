// LevelDB's MANIFEST file: a log of changes to the set of tables. LevelDB verifies its checksums when it opens the
// database. Source: leveldb/doc/impl.md, doc/log_format.md, db/version_edit.cc.
//
//   block of 32768 bytes:  piece piece … zeros (fewer than a header)
//   piece of a record:     checksum: 4 | length: 2 LE | type: 1 | data

const BLOCK_BYTES = 32_768
const HEADER_BYTES = 7
const PIECE = { full: 1, first: 2, last: 4 } as const

const TAG = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLogNumber: 9,
} as const

/** The numbers of all current tables. Null if a record is invalid. Ignores a last record that a crash cut short. */
export function liveTables(manifest: Buffer): ReadonlySet<number> | null {
  const live = new Set<number>()
  for (const record of encodeRecords(manifest)) if (!applyEdit(record, live)) return null
  return live
}

function encodeRecords(log: Buffer): readonly Buffer[] {
  const records: Buffer[] = []
  let pieces: Buffer[] = []
  let at = 0
  while (at + HEADER_BYTES <= log.length) {
    const blockEnd = at - (at % BLOCK_BYTES) + BLOCK_BYTES
    const type = log[at + 6] ?? 0
    const end = at + HEADER_BYTES + log.readUInt16LE(at + 4)
    if (end > log.length) break
    if (blockEnd - at < HEADER_BYTES || type === 0) {
      at = blockEnd
      continue
    }
    if (type === PIECE.full || type === PIECE.first) pieces = []
    pieces.push(log.subarray(at + HEADER_BYTES, end))
    if (type === PIECE.full || type === PIECE.last) records.push(Buffer.concat(pieces))
    at = end
  }
  return records
}

function applyEdit(record: Buffer, live: Set<number>): boolean {
  const reader = new EditReader(record)
  while (reader.isOpen) {
    switch (reader.number()) {
      case TAG.comparator:
        reader.text()
        break
      case TAG.logNumber:
      case TAG.nextFile:
      case TAG.lastSequence:
      case TAG.previousLogNumber:
        reader.number()
        break
      case TAG.compactPointer:
        reader.number()
        reader.text()
        break
      case TAG.deletedFile:
        reader.number()
        live.delete(reader.number())
        break
      case TAG.newFile: {
        reader.number()
        live.add(reader.number())
        reader.number()
        reader.text()
        reader.text()
        break
      }
      default:
        return false
    }
  }
  return !reader.isBroken
}

class EditReader {
  readonly #bytes: Buffer
  #at = 0
  isBroken = false

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get isOpen(): boolean {
    return !this.isBroken && this.#at < this.#bytes.length
  }

  number(): number {
    const read = readVarint(this.#bytes, this.#at)
    if (read === null) this.isBroken = true
    else this.#at = read.end
    return read?.value ?? 0
  }

  /** Skips a text. */
  text(): void {
    const bytes = this.number()
    this.#at += bytes
    if (this.#at > this.#bytes.length) this.isBroken = true
  }
}

/** Reads a base-128 number, low groups first. Returns its value and end, or null if it is incomplete. */
export function readVarint(
  bytes: Buffer,
  start: number,
): { readonly value: number; readonly end: number } | null {
  let value = 0
  for (let i = 0; i < 8 && start + i < bytes.length; i++) {
    const byte = bytes[start + i] ?? 0
    value += (byte & 0x7f) * 2 ** (7 * i)
    if (byte < 0x80) return { value, end: start + i + 1 }
  }
  return null
}
