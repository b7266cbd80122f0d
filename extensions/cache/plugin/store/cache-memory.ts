import { WORKERS_MAX } from 'raftway/util'

/** The location of bodies that are too large for memory. */
export type FileStorage = {
  readonly directory: string
  /** Starts the name of each file. During a reload, two processes use the directory and the same numbers. */
  readonly prefix: string
  /** Maximum total size of all files. */
  readonly bytesMax: number
  /** The file table that all workers share. */
  readonly table: SharedArrayBuffer
}

/** The memory of the HTTP cache, shared by all workers of a gateway. The system allocates pages only when they are written. */
export type CacheMemory = {
  /**
   * A ring buffer of records. A record has HEAD_WORDS words, then its key, its text and its body. New records are written at HEAD, and
   * the oldest is evicted at TAIL.
   */
  readonly records: SharedArrayBuffer
  /** Buckets of SLOTS_PER_BUCKET slots. A slot has a hash, and the place of its record. Place 0: the slot is free. */
  readonly index: SharedArrayBuffer
  /** The writers' lock, the state of the ring, and the place that each worker is reading. */
  readonly control: SharedArrayBuffer
  /** See `FetchClaims`. */
  readonly claims: SharedArrayBuffer
  /** See `OutdatedUrls`. */
  readonly outdated: SharedArrayBuffer
  /** Null: large bodies are not stored. */
  readonly files: FileStorage | null
  /** Secret hash seed, so that clients cannot choose URLs that collide. */
  readonly seed: readonly [number, number]
}

/** Records begin at multiples of this many bytes. The multiple is their place. Place 0 is never used. */
export const PLACE_BYTES = 16
export const PLACE_WORDS = PLACE_BYTES / 4

/** The words of a record: its size in places, its number, its hash, whether it was read, and the bytes of its three parts. */
export const HEAD_WORDS = 8
export const SIZE = 0
export const NUMBER = 1
export const HASH_A = 2
export const HASH_B = 3
export const IS_READ = 4
export const KEY_BYTES = 5
export const TEXT_BYTES = 6
/** Negative: the body is in the file with this number. */
export const BODY_BYTES = 7

/** One CPU cache line. */
const SLOTS_PER_BUCKET = 8
export const BUCKET_WORDS = 2 * SLOTS_PER_BUCKET

/** Writers need one lock: that of page 0, which is word 0 of `control`. */
export const LOCK = 0

/** Other words of `control`. */
export const HEAD = 1
export const TAIL = 2
export const LAST_NUMBER = 3
export const ENTRIES = 4
/** Number of the last file. */
export const LAST_FILE = 5
/** Each worker has its own CPU cache line for the place that it is reading. */
export const READING = 16
export const READING_WORDS = 16

/** Workers rarely fetch more responses at a time. */
const CLAIM_WORDS = 65_536
const OUTDATED_URLS = 65_536

/** Records are at least four times this size, so a bucket is rarely full. */
const BYTES_PER_SLOT = 256

/** `bytes` is a multiple of 65,536. */
export function makeCacheMemory(
  bytes: number,
  seed: readonly [number, number],
  files: FileStorage | null = null,
): CacheMemory {
  const buckets = 2 ** Math.ceil(Math.log2(bytes / (BYTES_PER_SLOT * SLOTS_PER_BUCKET)))
  const memory = {
    records: new SharedArrayBuffer(bytes),
    index: new SharedArrayBuffer(4 * BUCKET_WORDS * buckets),
    control: new SharedArrayBuffer(4 * (READING + READING_WORDS * WORKERS_MAX)),
    claims: new SharedArrayBuffer(4 * CLAIM_WORDS),
    outdated: new SharedArrayBuffer(8 * OUTDATED_URLS),
    files,
    seed,
  }
  new Int32Array(memory.control).fill(1, HEAD, TAIL + 1)
  return memory
}
