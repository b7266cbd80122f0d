import { assert } from '#shared/base/assert.ts'

/** Size of all records together. This reserves only address space; memory is used as Consumers arrive. */
const CONSUMER_STORE_BYTES_MAX = 4 * 1_024 ** 3

/**
 * The shared memory that holds all Consumers of a gateway, once for all threads. The supervisor writes, workers read.
 */
export type ConsumerMemory = {
  /**
   * Records: HEAD_WORDS words, followed by the packed text, so that a worker reads both from one place. The full size
   * is reserved, and the buffer grows in place. Unused parts take no memory.
   */
  readonly records: SharedArrayBuffer
  /** Secret start of all hashes, so that nobody can choose names that collide. */
  readonly seed: number
}

/** Views of the current memory, as words and as bytes. */
export type ConsumerRecords = { readonly words: Int32Array; readonly bytes: Buffer }

/** Records begin at multiples of this many bytes; the multiple is their place. Place 0 is never used. */
export const PLACE_BYTES = 8
export const PLACE_WORDS = 2

/**
 * The words of a record. Workers at a step see it if FROM ≤ step < UNTIL. ID is for the supervisor. BYTES is the length
 * of the text.
 */
const HEAD_WORDS = 4
export const HEAD_BYTES = 4 * HEAD_WORDS
export const FROM = 0
export const UNTIL = 1
export const ID = 2
export const BYTES = 3
/** A step that is never reached. */
export const NEVER = 0x7fff_ffff

const GROWTH_BYTES_MIN = 65_536

export function makeConsumerMemory(seed: number): ConsumerMemory {
  assert(CONSUMER_STORE_BYTES_MAX % GROWTH_BYTES_MIN === 0, 'it grows by whole pages')
  return {
    records: new SharedArrayBuffer(GROWTH_BYTES_MIN, { maxByteLength: CONSUMER_STORE_BYTES_MAX }),
    seed,
  }
}

/** Returns views of the current size. V8 is slow with views that grow with their buffer, so call this again after growth. */
export function viewRecords({ records }: ConsumerMemory): ConsumerRecords {
  const { byteLength } = records
  return {
    words: new Int32Array(records, 0, byteLength / 4),
    bytes: Buffer.from(records, 0, byteLength),
  }
}

/** Grows the memory to at least `bytes`, up to its maximum. */
export function growTo({ records }: ConsumerMemory, bytes: number): void {
  if (bytes <= records.byteLength) return
  const wanted = Math.max(bytes, records.byteLength * 1.25 + GROWTH_BYTES_MIN)
  const pages = Math.ceil(wanted / GROWTH_BYTES_MIN)
  records.grow(Math.min(records.maxByteLength, pages * GROWTH_BYTES_MIN))
}
