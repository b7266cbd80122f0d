import { NUMBERS_PER_COUNTER } from './rules.ts'

/** Counts of one worker that are released when their request ends. */
export const HOLDS_PER_WORKER_MAX = 32_768

/** The counters that all workers of a gateway share. The supervisor creates them and passes them to every worker. */
export type CounterMemory = {
  readonly buffer: SharedArrayBuffer
  readonly pages: number
  /** Counters that each worker must release, such as those of concurrency limits. Stored as place + 1; 0 means none. */
  readonly holds: SharedArrayBuffer
  /** Hash prefix of all keys, the same in all workers. */
  readonly seed: readonly [number, number]
}

/**
 * Layout of a page. First a lock and the times until which the page is full (for client-chosen keys, and for others). Then the two
 * halves of the counter keys, then the numbers of the counters.
 *
 *     lock, 64 bit … │ 64 × 32 bit │ 64 × 32 bit │ 64 × 4 × 64 bit
 */
export const COUNTERS_PER_PAGE = 64
const LOCK_WORDS = 16
const PAGE_BYTES = 4 * LOCK_WORDS + 8 * COUNTERS_PER_PAGE * (1 + NUMBERS_PER_COUNTER)

export const WORDS_PER_PAGE = PAGE_BYTES / 4
/** Milliseconds since 1970. Until then no counter of the page expires. An index into numbers, like NUMBERS_AT. */
export const FULL_AT = 1
export const FULL_FOR_CLIENT_CHOSEN_AT = 2
/** Client-chosen keys may only use the first half of each page. They can never fill the other half. */
export const CLIENT_CHOSEN_PER_PAGE = COUNTERS_PER_PAGE / 2
export const KEY_A_AT = LOCK_WORDS
export const KEY_B_AT = KEY_A_AT + COUNTERS_PER_PAGE
export const NUMBERS_PER_PAGE = PAGE_BYTES / 8
export const NUMBERS_AT = (4 * LOCK_WORDS + 8 * COUNTERS_PER_PAGE) / 8

/** Creates memory for at least `counters` counters, and for the holds of each worker. */
export function makeCounterMemory(
  counters: number,
  workers: number,
  seed: readonly [number, number],
): CounterMemory {
  const pages = 2 ** Math.max(0, Math.ceil(Math.log2(counters / COUNTERS_PER_PAGE)))
  return {
    buffer: new SharedArrayBuffer(pages * PAGE_BYTES),
    pages,
    holds: new SharedArrayBuffer(workers * HOLDS_PER_WORKER_MAX * 4),
    seed,
  }
}

/** The holds of one worker. */
export function holdsOf({ holds }: CounterMemory, worker: number): Int32Array {
  return new Int32Array(holds, worker * HOLDS_PER_WORKER_MAX * 4, HOLDS_PER_WORKER_MAX)
}
