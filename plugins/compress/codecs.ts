import type { Transform } from 'node:stream'
import {
  brotliCompressSync,
  constants,
  createBrotliCompress,
  createBrotliDecompress,
  createGunzip,
  createGzip,
  createInflate,
  createZstdCompress,
  createZstdDecompress,
  gzipSync,
  zstdCompressSync,
  type BrotliOptions,
  type ZlibOptions,
  type ZstdOptions,
} from 'node:zlib'
import type { Coding } from 'raftway/http'
import type { CompressedFormat } from './response-plan.ts'
import { reusedGzip } from './reused-gzip.ts'

/** Complete bodies up to this size are compressed synchronously. Larger ones are streamed through the thread pool. */
export const COMPRESSED_AT_ONCE_BYTES_MAX = 32 * 1_024

/*
 * Levels that a proxy can afford. 15 KB of text take 0.2 ms of processor time with zstd, 0.26 ms with brotli and 0.32 ms with gzip, and shrink
 * to 42 %. Higher levels gain 2 % for twice the time. An open stream takes 210 KB of memory with zstd, 310 KB with brotli and 250 KB with
 * gzip. With the default tables of zstd it would take 710 KB.
 */
const GZIP: ZlibOptions = { level: 4 }
const BROTLI_WINDOW_BITS = 18
const ZSTD_WINDOW_BITS = 17
/** Output buffers of this size come from the pool of Node. */
const SMALL_CHUNK = { chunkSize: 4_000 }

const gzipSmall = reusedGzip(GZIP, COMPRESSED_AT_ONCE_BYTES_MAX)

/** Compresses a body synchronously, with tables that are no larger than it needs. */
export function compressWhole(coding: Coding, body: Buffer): Buffer {
  if (coding === 'gzip') return gzipSmall(body) ?? gzipSync(body, GZIP)
  // The window of brotli is 16 bytes short of a power of two.
  const bits = Math.max(10, Math.ceil(Math.log2(body.length + 16)))
  return coding === 'br'
    ? brotliCompressSync(body, { ...brotliOptions(bits), ...SMALL_CHUNK })
    : zstdCompressSync(body, { ...zstdOptions(bits), ...SMALL_CHUNK })
}

/** A stream that compresses in the thread pool. The client can read each piece that was written: all are flushed. */
export function compressor(coding: Coding): Transform {
  if (coding === 'gzip') return createGzip({ ...GZIP, flush: constants.Z_SYNC_FLUSH })
  return coding === 'br'
    ? createBrotliCompress({ ...brotliOptions(), flush: constants.BROTLI_OPERATION_FLUSH })
    : createZstdCompress({ ...zstdOptions(), flush: constants.ZSTD_e_flush })
}

/** A stream that decompresses in the thread pool. */
export function decompressor(coding: CompressedFormat): Transform {
  if (coding === 'gzip') return createGunzip()
  if (coding === 'deflate') return createInflate()
  return coding === 'br' ? createBrotliDecompress() : createZstdDecompress()
}

function brotliOptions(bodyBits = Infinity): BrotliOptions {
  const windowBits = Math.min(bodyBits, BROTLI_WINDOW_BITS)
  return {
    params: { [constants.BROTLI_PARAM_QUALITY]: 3, [constants.BROTLI_PARAM_LGWIN]: windowBits },
  }
}

function zstdOptions(bodyBits = Infinity): ZstdOptions {
  const tableBits = Math.min(bodyBits - 2, 14)
  return {
    params: {
      [constants.ZSTD_c_compressionLevel]: 3,
      [constants.ZSTD_c_windowLog]: ZSTD_WINDOW_BITS,
      [constants.ZSTD_c_hashLog]: tableBits,
      [constants.ZSTD_c_chainLog]: tableBits,
    },
  }
}
