import { promisify } from 'node:util'
import {
  brotliDecompress,
  brotliDecompressSync,
  constants,
  gunzip,
  gunzipSync,
  inflate,
  inflateSync,
  unzipSync,
  zstdDecompress,
  zstdDecompressSync,
  type BrotliOptions,
  type ZlibOptions,
  type ZstdOptions,
} from 'node:zlib'
import { getOwnMember } from '#shared/text/json.ts'

type Unpack = (bytes: Buffer, options: { readonly maxOutputLength: number }) => Promise<Buffer>

/** RFC 9659: at most 8 MB. Without the bound, each body could request 128 MB. */
const ZSTD_PARAMS = { [constants.ZSTD_d_windowLogMax]: 23 }
const unpackZstd = promisify<Buffer, ZstdOptions, Buffer>(zstdDecompress)

const UNPACK: Readonly<Record<string, Unpack>> = {
  gzip: promisify<Buffer, ZlibOptions, Buffer>(gunzip),
  'x-gzip': promisify<Buffer, ZlibOptions, Buffer>(gunzip),
  deflate: promisify<Buffer, ZlibOptions, Buffer>(inflate),
  br: promisify<Buffer, BrotliOptions, Buffer>(brotliDecompress),
  zstd: (bytes, options) => unpackZstd(bytes, { ...options, params: ZSTD_PARAMS }),
}

/** Bodies up to these sizes, packed and unpacked, take less time than a trip to the thread pool and back. */
const AT_ONCE_PACKED_BYTES_MAX = 16 * 1_024
const AT_ONCE_BYTES_MAX = 128 * 1_024

/** Whether `decompress` supports a content coding. Null: the body has none. */
export function isKnownCoding(coding: string | null): boolean {
  return coding === null || Object.hasOwn(UNPACK, coding)
}

/** Returns the coding of a body in lower case. Null: it has none. */
export function parseContentEncoding(contentEncoding: string | undefined): string | null {
  const coding = (contentEncoding ?? '').trim().toLowerCase()
  return coding === '' || coding === 'identity' ? null : coding
}

/**
 * Unpacks a body, in the thread pool unless it is small. Returns null if it is damaged or has more than `bytesMax` bytes, and if it has several
 * parts: some targets would read only the first.
 */
export async function decompress(
  bytes: Buffer,
  coding: string,
  bytesMax: number,
): Promise<Buffer | null> {
  const body = await decompressOrError(bytes, coding, bytesMax)
  return typeof body === 'string' ? null : body
}

/** Like `decompress`, but returns the reason of a failure. */
export async function decompressOrError(
  bytes: Buffer,
  coding: string,
  bytesMax: number,
): Promise<Buffer | 'damaged' | 'too large'> {
  if (coding === 'zstd' && lengthOfZstdFrame(bytes) !== bytes.length) return 'damaged'
  try {
    const body =
      decompressIfSmall(bytes, coding, bytesMax) ??
      (await UNPACK[coding]?.(bytes, { maxOutputLength: bytesMax }))
    if (body === undefined) return 'damaged'
    // The last 4 bytes of each gzip member contain its length (RFC 1952 2.3.1).
    const isGzip = coding.endsWith('gzip')
    return isGzip && bytes.readUInt32LE(bytes.length - 4) !== body.length ? 'damaged' : body
  } catch (error) {
    return getOwnMember(error, 'code') === 'ERR_BUFFER_TOO_LARGE' ? 'too large' : 'damaged'
  }
}

/** Unpacks a small, complete body on this thread. Null: it is large or damaged, or the coding is unknown. */
export function decompressIfSmall(
  bytes: Buffer,
  coding: string,
  bytesMax = Infinity,
): Buffer | null {
  if (bytes.length > AT_ONCE_PACKED_BYTES_MAX) return null
  const options = { maxOutputLength: Math.min(bytesMax, AT_ONCE_BYTES_MAX) }
  try {
    if (coding === 'gzip' || coding === 'x-gzip') return gunzipSync(bytes, options)
    if (coding === 'deflate') return inflateSync(bytes, options)
    // Brotli is missing: it may fill a window of 16 MiB before it returns the first byte.
    if (coding !== 'zstd' || lengthOfZstdFrame(bytes) !== bytes.length) return null
    return zstdDecompressSync(bytes, { ...options, params: ZSTD_PARAMS })
  } catch {
    return null
  }
}

/** Unpacks a body on this thread, even a truncated one. Null: it is damaged or has more than `maxOutputLength` bytes, or the coding is unknown. */
export function decompressSync(
  bytes: Buffer,
  coding: string,
  maxOutputLength: number,
): Buffer | null {
  try {
    if (coding === 'zstd')
      return zstdDecompressSync(bytes, { maxOutputLength, finishFlush: constants.ZSTD_e_flush })
    if (coding !== 'br')
      return unzipSync(bytes, { maxOutputLength, finishFlush: constants.Z_SYNC_FLUSH })
    const finishFlush = constants.BROTLI_OPERATION_FLUSH
    return brotliDecompressSync(bytes, { maxOutputLength, finishFlush })
  } catch {
    return null
  }
}

/** Returns the length of the first frame, according to its blocks (RFC 8878 3.1.1). Wrong for a damaged one. */
function lengthOfZstdFrame(bytes: Buffer): number {
  const flags = bytes[4] ?? 0
  const hasWindow = (flags & 0x20) === 0
  const contentSizeBytes = [hasWindow ? 0 : 1, 2, 4, 8][flags >> 6] ?? 0
  const dictionaryIdBytes = [0, 1, 2, 4][flags & 3] ?? 0
  let at = 5 + Number(hasWindow) + dictionaryIdBytes + contentSizeBytes
  for (let isLast = false; !isLast && at + 3 <= bytes.length;) {
    const block = bytes.readUIntLE(at, 3)
    isLast = (block & 1) === 1
    const isRepeated = ((block >> 1) & 3) === 1
    at += 3 + (isRepeated ? 1 : block >> 3)
  }
  return at + ((flags & 4) === 0 ? 0 : 4)
}
