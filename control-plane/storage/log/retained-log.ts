import { crc32 } from 'node:zlib'
import { assert } from '#shared/base/assert.ts'
import { makeEntry, NO_CONF_STATE, ZERO_ID } from '../../raft/entry.ts'
import type { LogStorage } from '../../raft/log/log-storage.ts'
import type { ConfState, Entry, EntryId, HardState, SnapshotMeta } from '../../raft/messages.ts'
import { dataPlaces, type RecordLocation } from './log-record.ts'
import { detachBytes } from '#shared/base/detach.ts'

/** The options of a retained log. */
export type RetainedLogOptions = {
  /** Reads bytes of a segment synchronously. Throws if that fails. */
  readonly read: (place: RecordLocation, bytes: number) => Buffer
  /** Called when a durable entry cannot be read any more. */
  readonly onDamage: (detail: string) => void
  /** Number of latest entries in memory. */
  readonly recentMax: number
}

/** The metadata of an entry that is kept in memory. */
type KnownEntry = Pick<Entry, 'term' | 'type'> & {
  /** Location, size and checksum of its data. */
  readonly place: RecordLocation
  readonly bytes: number
  readonly checksum: number
}

/**
 * The retained log, as the core reads it synchronously. The latest entries are in memory. Older ones are read from
 * their segments, which are usually in the system's page cache. Unreadable entries count as compacted, so a follower
 * that needs them gets a snapshot.
 *
 *   … compacted | base | base+1 … in segments … | recent … last
 *                 term                            in memory as well
 */
export class RetainedLog implements LogStorage {
  readonly #options: RetainedLogOptions
  /** Positions of all entries after the base. */
  readonly #places: KnownEntry[] = []
  /** The latest entries. */
  #recent: Entry[] = []
  #hardState: HardState = { term: 0, vote: 0, commit: 0 }
  #confState: ConfState = NO_CONF_STATE
  /** The result of `snapshot()`; null until a snapshot was created or installed. */
  #snapshot: SnapshotMeta | null = null
  /** The last compacted entry. The log matching check still needs its term. */
  #base: EntryId = ZERO_ID

  constructor(options: RetainedLogOptions) {
    this.#options = options
  }

  /** Total size of the retained entries' data. */
  get bytes(): number {
    return this.#places.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#confState }
  }

  firstIndex(): number {
    return this.#base.index + 1
  }

  lastIndex(): number {
    return this.#base.index + this.#places.length
  }

  term(index: number): number | 'compacted' | 'unavailable' {
    if (index === this.#base.index) return this.#base.term
    if (index < this.#base.index) return 'compacted'
    return this.#places[index - this.#base.index - 1]?.term ?? 'unavailable'
  }

  entries(
    low: number,
    high: number,
    bytesMax: number,
  ): readonly Entry[] | 'compacted' | 'unavailable' {
    if (low <= this.#base.index) return 'compacted'
    if (high > this.lastIndex() + 1) return 'unavailable'
    const taken: Entry[] = []
    let bytes = 0
    for (let index = low; index < high; index++) {
      const entry = this.#recentAt(index) ?? this.#readAt(index)
      if (entry === null) return 'compacted'
      bytes += entry.size
      if (bytes > bytesMax && taken.length > 0) break
      taken.push(entry)
    }
    return taken
  }

  snapshot(): SnapshotMeta | null {
    return this.#snapshot
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState
  }

  /**
   * Adds the entries of the record at `place`. They replace the log from the first of them on. Skips compacted entries.
   * A gap violates an assertion.
   */
  append(entries: readonly Entry[], place: RecordLocation): void {
    const first = entries[0]
    if (first === undefined) return
    assert(first.index <= this.lastIndex() + 1, 'a log has no gaps')
    this.#cutFrom(Math.max(first.index, this.firstIndex()))
    const places = dataPlaces(entries, place)
    for (const [i, entry] of entries.entries()) {
      if (entry.index <= this.#base.index) continue
      const { term, type, data } = entry
      const known = { term, type, place: places[i] ?? place }
      this.#places.push({ ...known, bytes: data.length, checksum: crc32(data) })
      const isSlice = data.length < data.buffer.byteLength
      this.#recent.push(isSlice ? { ...entry, data: detachBytes(data) } : entry)
    }
    // Removing old entries costs O(rest), so many are removed at once.
    const { recentMax } = this.#options
    if (this.#recent.length > 2 * recentMax) this.#recent = this.#recent.slice(-recentMax)
  }

  /** Drops the entries in memory. They are read from their segments until there are new ones. */
  forgetRecent(): void {
    this.#recent = []
  }

  /** Drops entries up to and including `index`, which must be retained. Does nothing at or below the base. */
  compact(index: number): void {
    if (index <= this.#base.index) return
    const term = this.term(index)
    assert(typeof term === 'number', 'only held entries are compacted')
    this.#places.splice(0, index - this.#base.index)
    this.#base = { term, index }
    this.#recent = this.#recent.filter((entry) => entry.index > index)
  }

  /** Sets the snapshot for followers that are too far behind. Keeps the entries: `compact` drops them. */
  createSnapshot(snapshot: SnapshotMeta): void {
    this.#snapshot = snapshot
    this.#confState = snapshot.confState
  }

  /** Restarts the log at a snapshot from the leader. Drops all entries. */
  applySnapshot(snapshot: SnapshotMeta): void {
    this.createSnapshot(snapshot)
    this.#places.length = 0
    this.#recent = []
    this.#base = { term: snapshot.term, index: snapshot.index }
  }

  #recentAt(index: number): Entry | null {
    const first = this.#recent[0]
    return first === undefined ? null : (this.#recent[index - first.index] ?? null)
  }

  #readAt(index: number): Entry | null {
    const known = this.#places[index - this.#base.index - 1]
    assert(known !== undefined, 'what is retained has a place')
    const { term, type, place, bytes, checksum } = known
    try {
      const data = this.#options.read(place, bytes)
      if (crc32(data) === checksum) return makeEntry({ term, index }, type, data)
      this.#options.onDamage(
        `log entry ${index} in segment ${place.segment} is not what was written`,
      )
    } catch (error) {
      this.#options.onDamage(`log entry ${index} cannot be read: ${String(error)}`)
    }
    return null
  }

  #cutFrom(index: number): void {
    this.#places.splice(index - this.#base.index - 1)
    while ((this.#recent.at(-1)?.index ?? -1) >= index) this.#recent.pop()
  }
}
