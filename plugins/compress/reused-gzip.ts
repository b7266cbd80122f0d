// Compresses with one zlib context. `gzipSync` creates one for each body, which doubles the cost of 10 KB (test/bench/work.ts).
// Node has no documented way to reuse one synchronously.
import { constants, createGzip, type Gzip, type ZlibOptions } from 'node:zlib'

type Internals = {
  /** Documented, but missing from the types. */
  readonly reset?: () => void
  readonly _handle?: { readonly writeSync?: (...parts: readonly (number | Buffer)[]) => void }
  /** The bytes that are left: of the output, and of the input. */
  readonly _writeState?: Uint32Array
}

/** Gzip adds far less than this to a body that it cannot compress. */
const SPARE_BYTES = 1_024

/** Returns a function that compresses a body of up to `bytesMax`. That returns null for larger ones, or if Node has changed. */
export function reusedGzip(
  options: ZlibOptions,
  bytesMax: number,
): (body: Buffer) => Buffer | null {
  let gzip: (Gzip & Internals) | null = null
  let output: Buffer | null = null
  return (body) => {
    gzip ??= createGzip(options).on('error', () => {})
    output ??= Buffer.alloc(bytesMax + SPARE_BYTES)
    const { _handle: handle, _writeState: left } = gzip
    if (body.length > bytesMax || !handle?.writeSync || !gzip.reset || left === undefined)
      return null
    gzip.reset()
    handle.writeSync(constants.Z_FINISH, body, 0, body.length, output, 0, output.length)
    const [outputLeft = 0, inputLeft] = left
    if (gzip.destroyed || outputLeft === 0 || inputLeft !== 0) return null
    return Buffer.from(output.subarray(0, output.length - outputLeft))
  }
}
