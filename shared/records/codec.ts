import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { RaftwayError } from '../base/errors.ts'
import { RECORDS_PER_BATCH_MAX } from '../base/bounds.ts'
import { recordFields, type AccessRecord, type FieldValues } from './access-record.ts'
import { readBlock } from './block-reader.ts'
import { RecordWriter } from './record-writer.ts'

/** Limits for a batch of access records for a node or another destination: compressed size, uncompressed size, and number of records. */
export const RECORDS_BODY_BYTES_MAX = 4 * 1024 * 1024
const RECORDS_PLAIN_BYTES_MAX = 8 * 1024 * 1024

/** Access records as one array per field. All have `count` values. */
export type RecordColumns = {
  readonly count: number
  readonly columns: { readonly [F in keyof AccessRecord]: readonly AccessRecord[F][] }
}

/** Higher levels are too slow for a gateway. Records compress well anyway. */
const COMPRESSION = { params: { [constants.ZSTD_c_compressionLevel]: 1 } } as const

/** Encodes records as one batch. */
export function encodeRecords(records: readonly FieldValues[]): Uint8Array {
  const writer = new RecordWriter()
  for (const record of records) writer.add(record)
  return zstdCompressSync(records.length === 0 ? new Uint8Array(0) : writer.flush(), COMPRESSION)
}

/**
 * Decodes a batch, which may contain the blocks of several workers. Throws INVALID_REQUEST if it is damaged or exceeds a
 * limit.
 */
export function decodeRecords(batch: Uint8Array): RecordColumns {
  return decodeBlocks(decompressed(batch))
}

/** The same for blocks that are not compressed. */
export function decodeBlocks(bytes: Uint8Array): RecordColumns {
  const columns = Object.fromEntries(
    recordFields().map(({ name }) => [name, []]),
  ) as unknown as Columns
  let count = 0
  for (let at = 0; at < bytes.length;) {
    const block = readBlock(bytes, at, { columns, rowsMax: RECORDS_PER_BATCH_MAX - count })
    count += block.rows
    at = block.end
  }
  return { count, columns }
}

type Columns = { readonly [F in keyof AccessRecord]: AccessRecord[F][] }

function decompressed(batch: Uint8Array): Uint8Array {
  if (batch.length > RECORDS_BODY_BYTES_MAX) {
    const detail = `a batch of access records must not exceed ${RECORDS_BODY_BYTES_MAX} bytes (RECORDS_BODY_BYTES_MAX)`
    throw new RaftwayError('INVALID_REQUEST', detail)
  }
  try {
    return zstdDecompressSync(batch, { maxOutputLength: RECORDS_PLAIN_BYTES_MAX })
  } catch (cause) {
    const detail = `the access records are not zstd data, or are larger than ${RECORDS_PLAIN_BYTES_MAX} bytes (RECORDS_PLAIN_BYTES_MAX)`
    throw new RaftwayError('INVALID_REQUEST', detail, { cause })
  }
}

/** Returns single records, in the order of the columns: all, or those of `rows`. */
export function columnsToRecords(
  { count, columns }: RecordColumns,
  rows: readonly number[] = Array.from({ length: count }, (_, row) => row),
): AccessRecord[] {
  return rows.map((row) => {
    const values = Object.entries(columns).map(([name, column]) => [name, column[row]])
    return Object.fromEntries(values) as AccessRecord // Each field has a column.
  })
}
