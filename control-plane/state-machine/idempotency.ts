import type { AppliedRecord, IdempotencyRecord, WriteRequest, WriteResult } from '../ports.ts'
import type { Refusal } from './transaction.ts'

/** Idempotency keys whose results are kept. The oldest are evicted first. @limit Cluster and admin API */
const IDEMPOTENCY_KEYS_MAX = 10_000
/** Operations in all of these results together, so that large transactions do not fill the memory. */
const IDEMPOTENCY_RESULTS_MAX = 200_000

/** Limits of the window. They must be the same on all nodes of a cluster. */
export type WindowBounds = { readonly keysMax: number; readonly resultsMax: number }

type IndexedRecord = IdempotencyRecord & { readonly index: number }

/** The limits of all released versions. */
export const DEFAULT_BOUNDS: WindowBounds = {
  keysMax: IDEMPOTENCY_KEYS_MAX,
  resultsMax: IDEMPOTENCY_RESULTS_MAX,
}

/**
 * The results of the latest successful writes by idempotency key. The oldest are dropped first. Part of the replicated
 * state: if nodes had different keys, a repeated write would be applied on some and ignored on others.
 */
export class IdempotencyWindow {
  readonly #bounds: WindowBounds
  /** Oldest first, with the log index of each write. */
  readonly #byKey = new Map<string, IndexedRecord>()
  /** Total number of operation results in the window. */
  #resultsCount = 0

  constructor(remembered: readonly IndexedRecord[] = [], bounds = DEFAULT_BOUNDS) {
    this.#bounds = bounds
    for (const record of remembered.toSorted((a, b) => a.index - b.index)) this.#add(record)
  }

  get size(): number {
    return this.#byKey.size
  }

  /**
   * Returns the first result of this key, or null for a new key. Returns IDEMPOTENCY_KEY_REUSED if the key belongs to a
   * different write.
   */
  find(
    { key, fingerprint }: { readonly key: string; readonly fingerprint: string },
    revision: number,
  ): WriteResult | null {
    const first = this.#byKey.get(key)
    if (first === undefined) return null
    if (first.fingerprint !== fingerprint) return keyReused(key, revision)
    return { ...first.result, isRepeat: true }
  }

  /** Adds a result with a new key. Returns the records for the disk, in order. */
  remember(record: IdempotencyRecord, index: number): AppliedRecord[] {
    this.#add({ ...record, index })
    const records: AppliedRecord[] = [{ type: 'idempotency', index, result: record }]
    for (const oldest of this.#byKey.values()) {
      if (!this.#isOverfull()) break
      this.#byKey.delete(oldest.key)
      this.#resultsCount -= oldest.result.results.length
      records.push({ type: 'idempotency-forgotten', index: oldest.index })
    }
    return records
  }

  #add(record: IndexedRecord): void {
    this.#byKey.set(record.key, record)
    this.#resultsCount += record.result.results.length
  }

  /** The latest result always stays, whatever its size. */
  #isOverfull(): boolean {
    const { keysMax, resultsMax } = this.#bounds
    return this.size > keysMax || (this.#resultsCount > resultsMax && this.size > 1)
  }
}

/**
 * The key under which a write is stored. Each caller has a separate namespace, so keys of two callers never collide,
 * and none can read another's results. `key`: the client's choice.
 */
export function storageKey(key: string, { origin }: Pick<WriteRequest, 'origin'>): string {
  // A header cannot contain a line break, so a client cannot imitate another caller's key.
  return origin === undefined ? key : `${origin.caller}${BEFORE_KEY}${key}`
}

const BEFORE_KEY = '\n'

/** The refusal for a key that was used for a different write. */
export function keyReused(key: string, revision: number): Refusal {
  const chosen = key.slice(key.indexOf(BEFORE_KEY) + 1)
  const detail = `idempotency key "${chosen}" was used for another write`
  return { ok: false, code: 'IDEMPOTENCY_KEY_REUSED', detail, at: null, currentRevision: revision }
}
