import { crc32 } from 'node:zlib'
import { RECORDS_PER_BATCH_MAX } from '#shared/base/bounds.ts'
import type { Batch } from './batch.ts'

// A batch in a segment, little-endian:
//
//   0       4             8             12        16
//   ├───────┼─────────────┼─────────────┼─────────┼──────────────────┼──────┤
//   │ crc32 │ meta length │ body length │ records │ meta: id, …      │ body │
//   └───────┴─────────────┴─────────────┴─────────┴──────────────────┴──────┘
//           ╰── crc32 covers all of this ──────────────────────────────────╯

export const HEAD_BYTES = 16
/** An id, three numbers and a few names. */
const META_BYTES_MAX = 16 * 1_024
/** Twice the size of the largest batch (RECORDS_BODY_BYTES_MAX). */
const BODY_BYTES_MAX = 8 * 1_024 * 1_024

/** Prefix of every meta section. Used to find the next batch after a damaged one. */
const META_START = '{"id":"'

type Meta = Pick<Batch, 'id' | 'plainBytes' | 'atMs' | 'sentTo'>

/** Encodes a batch with its checksum. */
export function encodeEntry({ id, records, bytes, plainBytes, atMs, sentTo }: Batch): Buffer {
  const meta = Buffer.from(JSON.stringify({ id, plainBytes, atMs, sentTo } satisfies Meta))
  const entry = Buffer.allocUnsafe(HEAD_BYTES + meta.length + bytes.length)
  entry.writeUInt32LE(meta.length, 4)
  entry.writeUInt32LE(bytes.length, 8)
  entry.writeUInt32LE(records, 12)
  entry.set(meta, HEAD_BYTES)
  entry.set(bytes, HEAD_BYTES + meta.length)
  entry.writeUInt32LE(crc32(entry.subarray(4)), 0)
  return entry
}

/** Returns the size and record count of the batch with this head. Null if the head is damaged. */
export function readHead(
  head: Buffer,
): { readonly length: number; readonly records: number } | null {
  if (head.length < HEAD_BYTES) return null
  const [meta, body, records] = [head.readUInt32LE(4), head.readUInt32LE(8), head.readUInt32LE(12)]
  // After a power failure, the end of a file may be zeros.
  if (meta === 0 || meta > META_BYTES_MAX || body > BODY_BYTES_MAX) return null
  return { length: HEAD_BYTES + meta + body, records }
}

/** Returns the batch. Null if it is damaged. */
export function decodeEntry(entry: Buffer): Batch | null {
  if (entry.readUInt32LE(0) !== crc32(entry.subarray(4))) return null
  const end = HEAD_BYTES + entry.readUInt32LE(4)
  // The checksum proves that this is what we wrote.
  const meta = JSON.parse(entry.toString('utf8', HEAD_BYTES, end)) as Meta
  return { ...meta, records: entry.readUInt32LE(12), bytes: entry.subarray(end) }
}

/** Counts the records in the rest of a damaged segment, including the plausible numbers in damaged heads. */
export function countRecords(rest: Buffer): number {
  let records = 0
  for (let at = 0; at + HEAD_BYTES <= rest.length;) {
    const claimed = rest.readUInt32LE(at + 12)
    if (claimed <= RECORDS_PER_BATCH_MAX) records += claimed
    const length = intactLength(rest, at)
    at = length === null ? nextIntact(rest, at + 1) : at + length
  }
  return records
}

/** Returns where the next intact batch begins, at or after `from`. The length of `bytes` if there is none. */
export function nextIntact(bytes: Buffer, from: number): number {
  let meta = bytes.indexOf(META_START, from + HEAD_BYTES)
  while (meta !== -1 && intactLength(bytes, meta - HEAD_BYTES) === null)
    meta = bytes.indexOf(META_START, meta + 1)
  return meta === -1 ? bytes.length : meta - HEAD_BYTES
}

function intactLength(bytes: Buffer, at: number): number | null {
  const length = readHead(bytes.subarray(at))?.length
  return length === undefined || decodeEntry(bytes.subarray(at, at + length)) === null
    ? null
    : length
}
