import { assert } from '#shared/base/assert.ts'
import type { Entry, EntryId, SnapshotMeta } from '../messages.ts'
import type { RaftLogger } from '../options.ts'

/**
 * The tail of the log that is not durable yet, and a snapshot that is being written. It takes precedence over the
 * storage.
 *
 *   storage …      offset          offsetInProgress        last
 *   ───────────────┼───────────────┼───────────────────────┤
 *                  │ being written │ not yet handed out    │
 *
 * Source: etcd-io/raft log_unstable.go.
 */
export class UnstableLog {
  /** Index of the first entry held here. If it is not above the storage's last index, it replaces stored entries. */
  offset: number
  /** First index not yet handed out for writing. offset ≤ offsetInProgress. */
  offsetInProgress: number
  #entries: Entry[] = []
  #snapshot: SnapshotMeta | null = null
  #isSnapshotInProgress = false
  readonly #log: RaftLogger | null

  constructor(offset: number, log: RaftLogger | null) {
    this.offset = offset
    this.offsetInProgress = offset
    this.#log = log
  }

  get length(): number {
    return this.#entries.length
  }

  /** The snapshot that is not durable yet, whether or not it is being written. */
  get snapshot(): SnapshotMeta | null {
    return this.#snapshot
  }

  /** The last index, or null if only the storage knows it. */
  lastIndex(): number | null {
    if (this.#entries.length > 0) return this.offset + this.#entries.length - 1
    return this.#snapshot === null ? null : this.#snapshot.index
  }

  /** The term at `index`, or null if the entry is not held here. */
  term(index: number): number | null {
    if (index >= this.offset) return this.#entries[index - this.offset]?.term ?? null
    return this.#snapshot !== null && this.#snapshot.index === index ? this.#snapshot.term : null
  }

  hasNext(): boolean {
    return this.offset + this.#entries.length > this.offsetInProgress
  }

  /** Entries that still have to be written. The caller owns the array. */
  nextEntries(): readonly Entry[] {
    return this.#entries.slice(this.offsetInProgress - this.offset)
  }

  /** The snapshot to write, or null if it was already handed out. */
  nextSnapshot(): SnapshotMeta | null {
    return this.#isSnapshotInProgress ? null : this.#snapshot
  }

  /** Marks everything held as handed out for writing. */
  acceptInProgress(): void {
    this.offsetInProgress = this.offset + this.#entries.length
    this.#isSnapshotInProgress = this.#snapshot !== null
  }

  /**
   * Drops the entries up to `last`, which are durable now. Ignored if the entry at that index was replaced by a newer
   * leader in the meantime (see `storageAppendResponse`).
   */
  stableTo(last: EntryId): void {
    const term = this.term(last.index)
    if (term === null) {
      this.#log?.info(`entry at index ${last.index} missing from unstable log; ignoring`)
      return
    }
    if (last.index < this.offset) {
      this.#log?.info(`entry at index ${last.index} matched unstable snapshot; ignoring`)
      return
    }
    if (term !== last.term) {
      this.#log?.info(
        `entry at (index,term)=(${last.index},${last.term}) mismatched with ` +
          `entry at (${last.index},${term}) in unstable log; ignoring`,
      )
      return
    }
    const count = last.index + 1 - this.offset
    this.#entries = count === this.#entries.length ? [] : this.#entries.slice(count)
    this.offset = last.index + 1
    this.offsetInProgress = Math.max(this.offsetInProgress, this.offset)
  }

  stableSnapshotTo(index: number): void {
    if (this.#snapshot === null || this.#snapshot.index !== index) return
    this.#snapshot = null
    this.#isSnapshotInProgress = false
  }

  /** Replaces everything with a snapshot. */
  restore(snapshot: SnapshotMeta): void {
    this.offset = snapshot.index + 1
    this.offsetInProgress = this.offset
    this.#entries = []
    this.#snapshot = snapshot
    this.#isSnapshotInProgress = false
  }

  /** Appends `entries` from position `from` on. Drops everything held at or after the first of them. */
  truncateAndAppend(entries: readonly Entry[], from: number): void {
    const first = entries[from]
    if (first === undefined) return
    const next = this.offset + this.#entries.length
    assert(first.index <= next, 'the unstable log has no gaps')
    if (first.index <= this.offset && next !== first.index) {
      this.#log?.info(`replace the unstable entries from index ${first.index}`)
      this.#entries = []
      this.offset = first.index
      this.offsetInProgress = first.index
    } else if (first.index < next) {
      this.#log?.info(`truncate the unstable entries before index ${first.index}`)
      this.#entries.length = first.index - this.offset
      this.offsetInProgress = Math.min(this.offsetInProgress, first.index)
    }
    for (let i = from; i < entries.length; i++) {
      const entry = entries[i]
      if (entry !== undefined) this.#entries.push(entry)
    }
  }

  /** Entries low ≤ index < high. All must be held here. The caller owns the array. */
  slice(low: number, high: number): Entry[] {
    assert(low >= this.offset && low <= high, 'an unstable slice starts in the unstable log')
    assert(high <= this.offset + this.#entries.length, 'an unstable slice ends in the unstable log')
    return this.#entries.slice(low - this.offset, high - this.offset)
  }
}
