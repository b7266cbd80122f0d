import { LIMIT_WINDOW_MS_MAX, NAME_CHARS_MAX } from '../base/bounds.ts'
import { isClientChosen } from '../callers/client-chosen-keys.ts'

/** Keys in one exchange of shared counts. */
export const COUNTS_MAX = 10_000

// No schemas here, so that gateways can load this file.

/** Algorithms that gateways can share. The index is the number on the wire. */
export const SHARED_ALGORITHMS = ['sliding-window', 'fixed-window', 'token-bucket'] as const

/** One count of a shared limit, as gateways and nodes exchange it. */
export type SharedCount = [
  a: number,
  b: number,
  algorithm: number,
  limit: number,
  windowMs: number,
  burst: number,
  count: number,
  /** Only on the way to nodes: the API or the named bucket that it counts in, or `*`. Omitted: only the sender's group gets it. */
  bucket?: string,
]

/** Whether a value is a count, as `countsReportSchema` defines it. */
export function isCounted(value: unknown): value is SharedCount {
  if (!Array.isArray(value) || value.length > 8) return false
  if (value.length === 8 && (typeof value[7] !== 'string' || value[7].length > NAME_CHARS_MAX))
    return false
  return (
    isWithin(value[0], -(2 ** 31), 2 ** 31 - 1) &&
    isWithin(value[1], -(2 ** 31), 2 ** 31 - 1) &&
    isWithin(value[2], 0, SHARED_ALGORITHMS.length - 1) &&
    isWithin(value[3], 0, Number.MAX_SAFE_INTEGER) &&
    isWithin(value[4], 1, LIMIT_WINDOW_MS_MAX) &&
    isWithin(value[5], 0, Number.MAX_SAFE_INTEGER) &&
    isWithin(value[6], 1, Number.MAX_SAFE_INTEGER)
  )
}

/** Counts of many reports, each key once. */
export class CountSum {
  readonly #counts = new Map<number, SharedCount>()
  /** How many of the keys come from text that clients choose: at most half of COUNTS_MAX. */
  #clientChosen = 0

  get size(): number {
    return this.#counts.size
  }

  /** Returns false if there is no capacity for a new key. */
  add(counted: SharedCount): boolean {
    const key = countKey(counted)
    const known = this.#counts.get(key)
    if (known === undefined) {
      const isOne = isClientChosen(counted[0], counted[1])
      if (this.#counts.size >= COUNTS_MAX || (isOne && this.#clientChosen >= COUNTS_MAX / 2))
        return false
      if (isOne) this.#clientChosen += 1
      this.#counts.set(key, [...counted])
    } else known[COUNT_AT] = Math.min(known[COUNT_AT] + counted[COUNT_AT], Number.MAX_SAFE_INTEGER)
    return true
  }

  /** Subtracts a count. A key that reaches zero is dropped. */
  subtract(counted: SharedCount): void {
    const key = countKey(counted)
    const known = this.#counts.get(key)
    if (known === undefined) return
    known[COUNT_AT] -= counted[COUNT_AT]
    if (known[COUNT_AT] > 0) return
    this.#counts.delete(key)
    if (isClientChosen(counted[0], counted[1])) this.#clientChosen -= 1
  }

  /** Returns all counts as they are now. */
  copy(): SharedCount[] {
    return Array.from(this.#counts.values(), (counted) => [...counted])
  }

  /** Returns all counts and starts over. */
  drain(): SharedCount[] {
    const counts = [...this.#counts.values()]
    this.#counts.clear()
    this.#clientChosen = 0
    return counts
  }
}

const COUNT_AT = 6

/** 53 of the 64 bits of a key. A number is faster to look up than a string, and the keys are hashes with a secret seed. */
function countKey(counted: SharedCount): number {
  return counted[0] * 2 ** 21 + (counted[1] & (2 ** 21 - 1))
}

function isWithin(value: unknown, min: number, max: number): boolean {
  return Number.isInteger(value) && Number(value) >= min && Number(value) <= max
}

/** Sends entries of its own with the counts that gateways exchange. */
export type CountSource = {
  /** Adds the entries after `position` to the sum, and returns the new position. A new node starts at 0. */
  exportCounts(position: number, sum: CountSum): number
  /** Removes this source's entries from a node's message, and returns the others. */
  importCounts(counts: readonly SharedCount[]): readonly SharedCount[]
}
