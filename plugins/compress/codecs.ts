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
import type { Coding } from './accept-encoding.ts'
import type { Packed } from './response-plan.ts'

/*
 * Levels that a proxy can afford. 15 KB of text take 0.2 ms of processor time with zstd, 0.26 ms with brotli and 0.32 ms with gzip, and shrink
 * to 42 %. Higher levels gain 2 % for twice the time. An open stream takes 210 KB of memory with zstd, 310 KB with brotli and 250 KB with
 * gzip. With the default tables of zstd it would take 710 KB.
 */
const GZIP: ZlibOptions = { level: 4 }
const BROTLI: BrotliOptions = {
  params: { [constants.BROTLI_PARAM_QUALITY]: 3, [constants.BROTLI_PARAM_LGWIN]: 18 },
}
const ZSTD: ZstdOptions = {
  params: {
    [constants.ZSTD_c_compressionLevel]: 3,
    [constants.ZSTD_c_windowLog]: 17,
    [constants.ZSTD_c_hashLog]: 14,
    [constants.ZSTD_c_chainLog]: 14,
  },
}

/** Compresses a small body synchronously, on this thread. */
export function compressWhole(coding: Coding, body: Buffer): Buffer {
  if (coding === 'gzip') return gzipSync(body, GZIP)
  return coding === 'br' ? brotliCompressSync(body, BROTLI) : zstdCompressSync(body, ZSTD)
}

/** A stream that compresses in the thread pool. The client can read each piece that was written: all are flushed. */
export function compressor(coding: Coding): Transform {
  if (coding === 'gzip') return createGzip({ ...GZIP, flush: constants.Z_SYNC_FLUSH })
  return coding === 'br'
    ? createBrotliCompress({ ...BROTLI, flush: constants.BROTLI_OPERATION_FLUSH })
    : createZstdCompress({ ...ZSTD, flush: constants.ZSTD_e_flush })
}

/** A stream that decompresses in the thread pool. */
export function decompressor(coding: Packed): Transform {
  if (coding === 'gzip') return createGunzip()
  if (coding === 'deflate') return createInflate()
  return coding === 'br' ? createBrotliDecompress() : createZstdDecompress()
}
