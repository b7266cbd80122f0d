import { crc32 } from 'node:zlib'
import { makeEntry } from '../../raft/entry.ts'
import type { Entry, EntryType, HardState } from '../../raft/messages.ts'

// Format of one log batch in a segment: a head, a body, and zeros up to the next multiple of 16 bytes. So a head is always within one
// sector, which a disk writes completely or not at all. An invalid head therefore means damage. Numbers are big-endian.
//
//   head    mark: 4 | bytes of the body: 4 | checksum of the body: 4 | checksum of the head and its location: 4
//   body    term: 8 | vote: 8 | commit: 8 | index of the first entry: 8 | entries: 4 | entry … | END
//   entry   term: 8 | type: 1 | bytes of data: 4 | data

/** The content of one atomic log write. */
export type LogRecord = {
  /** The current hard state, even if it has not changed: the last record always contains it. */
  readonly hardState: HardState
  /** Consecutive entries. They replace the log from the first of them on. */
  readonly entries: readonly Entry[]
}

/** The position of a record. The head's checksum includes it, so a record at the wrong position is invalid. */
export type RecordLocation = { readonly segment: number; readonly at: number }

/** A decoded record, and the position after it. */
export type FoundRecord = { readonly record: LogRecord; readonly end: number }

const MARK = 0x7261_6674
export const RECORD_ALIGNMENT = 16
const HEAD_BYTES = 16
const BODY_HEAD_BYTES = 36
const ENTRY_HEAD_BYTES = 13
/** Not zero, so that the last sector of a record differs from an unwritten one. */
const END = 0xff
/** The unit that a disk writes completely or not at all. */
const SECTOR_BYTES = 512
/** The index is the stored number. Only append to this list. */
const ENTRY_TYPES: readonly EntryType[] = ['normal', 'conf-change', 'conf-change-v2']

/** Size of a record in its segment. */
export function recordBytes(entries: readonly Entry[]): number {
  let bytes = HEAD_BYTES + BODY_HEAD_BYTES + 1
  for (const { data } of entries) bytes += ENTRY_HEAD_BYTES + data.length
  return aligned(bytes)
}

export function encodeRecord({ hardState, entries }: LogRecord, place: RecordLocation): Buffer {
  const bytes = Buffer.alloc(recordBytes(entries))
  let at = HEAD_BYTES
  for (const value of [hardState.term, hardState.vote, hardState.commit, entries[0]?.index ?? 0]) {
    at = bytes.writeBigUInt64BE(BigInt(value), at)
  }
  at = bytes.writeUInt32BE(entries.length, at)
  for (const { term, type, data } of entries) {
    at = bytes.writeBigUInt64BE(BigInt(term), at)
    at = bytes.writeUInt8(ENTRY_TYPES.indexOf(type), at)
    at = bytes.writeUInt32BE(data.length, at)
    bytes.set(data, at)
    at += data.length
  }
  at = bytes.writeUInt8(END, at)
  bytes.writeUInt32BE(MARK, 0)
  bytes.writeUInt32BE(at - HEAD_BYTES, 4)
  bytes.writeUInt32BE(crc32(bytes.subarray(HEAD_BYTES, at)), 8)
  bytes.writeUInt32BE(headChecksum(bytes, 0, place), 12)
  return bytes
}

/** The position of each entry's data in a record. */
export function dataPlaces(
  entries: readonly Entry[],
  { segment, at }: RecordLocation,
): readonly RecordLocation[] {
  let end = at + HEAD_BYTES + BODY_HEAD_BYTES
  return entries.map(({ data }) => {
    const place = { segment, at: end + ENTRY_HEAD_BYTES }
    end = place.at + data.length
    return place
  })
}

/** Decodes the record at a position of its segment. Returns null if there is none, or if it is incomplete. */
export function decodeRecord(segment: Buffer, place: RecordLocation): FoundRecord | null {
  const end = bodyEnd(segment, place)
  if (end === null || !isBodyWhole(segment, place.at, end)) return null
  let at = place.at + HEAD_BYTES
  const number = (): number => {
    at += 8
    return Number(segment.readBigUInt64BE(at - 8))
  }
  const hardState = { term: number(), vote: number(), commit: number() }
  const first = number()
  const count = segment.readUInt32BE(at)
  at += 4
  const entries: Entry[] = []
  for (let i = 0; i < count; i++) {
    const term = number()
    const type = ENTRY_TYPES[segment.readUInt8(at)]
    const dataEnd = at + 5 + segment.readUInt32BE(at + 1)
    // The checksum was valid, so a later version wrote this entry type.
    if (type === undefined) return null
    // Copies the data, so that an entry does not keep the whole segment in memory.
    const data = Uint8Array.prototype.slice.call(segment, at + 5, dataEnd)
    entries.push(makeEntry({ term, index: first + i }, type, data))
    at = dataEnd
  }
  return { record: { hardState, entries }, end: aligned(end) }
}

/** The state of a segment after its last complete record. */
export type Tail = 'empty' | 'torn' | 'damaged'

/**
 * Classifies the data after the last complete record, from `place` on. A crash during a write leaves unwritten sectors
 * and no complete record after them. Such a record was never acknowledged. Everything else is damage.
 */
export function tailAt(segment: Buffer, place: RecordLocation): Tail {
  const { at } = place
  if (isEmpty(segment, at, segment.length)) return 'empty'
  const end = bodyEnd(segment, place)
  const isBegun = !isEmpty(segment, at, at + HEAD_BYTES)
  if (isBegun && (end === null || !hasUnwrittenSector(segment, at, end))) return 'damaged'
  return hasRecordBehind(segment, place) ? 'damaged' : 'torn'
}

/** End of the record's body, or null if there is no valid head at this position. */
function bodyEnd(segment: Buffer, place: RecordLocation): number | null {
  const { at } = place
  if (at + HEAD_BYTES > segment.length || segment.readUInt32BE(at) !== MARK) return null
  if (segment.readUInt32BE(at + 12) !== headChecksum(segment, at, place)) return null
  return at + HEAD_BYTES + segment.readUInt32BE(at + 4)
}

function headChecksum(bytes: Buffer, at: number, place: RecordLocation): number {
  return crc32(bytes.subarray(at, at + 12), crc32(`${place.segment}/${place.at}`))
}

function isBodyWhole(segment: Buffer, at: number, end: number): boolean {
  if (end > segment.length) return false
  return crc32(segment.subarray(at + HEAD_BYTES, end)) === segment.readUInt32BE(at + 8)
}

/** Skips the first sector of the record: the head proves that it was written. */
function hasUnwrittenSector(segment: Buffer, at: number, end: number): boolean {
  if (end > segment.length) return true
  let sector = at - (at % SECTOR_BYTES) + SECTOR_BYTES
  for (; sector < end; sector += SECTOR_BYTES) {
    if (isEmpty(segment, sector, Math.min(sector + SECTOR_BYTES, end))) return true
  }
  return false
}

function hasRecordBehind(segment: Buffer, place: RecordLocation): boolean {
  for (let at = place.at + RECORD_ALIGNMENT; at < segment.length; at += RECORD_ALIGNMENT) {
    const end = bodyEnd(segment, { ...place, at })
    if (end !== null && isBodyWhole(segment, at, end)) return true
  }
  return false
}

const ZEROS = Buffer.alloc(64 * 1024)

function isEmpty(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to; at += ZEROS.length) {
    const piece = bytes.subarray(at, Math.min(at + ZEROS.length, to))
    if (!piece.equals(ZEROS.subarray(0, piece.length))) return false
  }
  return true
}

function aligned(bytes: number): number {
  return Math.ceil(bytes / RECORD_ALIGNMENT) * RECORD_ALIGNMENT
}
