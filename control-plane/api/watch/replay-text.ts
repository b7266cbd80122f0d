import type { ApiBounds } from '../bounds.ts'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { StoredDefinition } from '../../base/stored-definition.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { HistoryChange, StateReader, StoredChange } from '../../ports.ts'
import { encodeChange, lineInView, type ConfigPoint } from './recent-changes.ts'
import type { WatchView } from './snapshot-text.ts'
import { detachBytes } from '#shared/base/detach.ts'

export type ReplayBounds = Pick<ApiBounds, 'replayRevisions' | 'replayTextBytesMax'>

/** Lines of consecutive revisions. `until` is the last one. */
export type ReplayLines = { readonly until: number; readonly text: Buffer }

/** The revisions after `after`, up to and including `until`. */
type RevisionRange = {
  readonly after: ConfigPoint
  readonly until: ConfigPoint
  /** End position of each revision's line. */
  readonly ends: readonly number[]
  /** Null if it was dropped to save memory. It is read again on demand. */
  text: Buffer | null
}

/** The data for a line. */
type StoredRecord = { readonly revision: number; readonly changes: readonly StoredChange[] }

/** Approximate size of the lines read from disk in one step. */
const STRETCH_BYTES = 128 * 1024

/**
 * The changes in the history as watch lines. Each one is read from disk and encoded once for all watchers that catch up
 * at about the same time.
 *
 * The history contains no hashes, but each line contains the hash after its change. So the text grows from a revision
 * with a known hash: to older ones by undoing changes, and to newer ones by applying them.
 */
export class ReplayText {
  readonly #state: StateReader
  readonly #view: WatchView
  readonly #bounds: ReplayBounds
  /** In ascending order without gaps. */
  readonly #ranges: RevisionRange[] = []
  /** Ranges whose text is cached, least recently used first. */
  readonly #kept = new Set<RevisionRange>()
  #keptBytes = 0
  /** Number of revisions for the next read. Small if revisions are large. */
  #revisions: number
  /** Settles when the next read may start. */
  #reading: Promise<void> | null = null

  constructor(state: StateReader, view: WatchView, bounds: ReplayBounds) {
    this.#state = state
    this.#view = view
    this.#bounds = bounds
    this.#revisions = bounds.replayRevisions
  }

  /**
   * The next lines after a revision older than `newest`. The lines may extend to `newest`. Returns null if the disk has not caught up
   * yet. Rejects with REVISION_COMPACTED.
   */
  async after(revision: number, newest: ConfigPoint): Promise<ReplayLines | null> {
    for (;;) {
      const stretch = this.#rangeAfter(revision)
      if (stretch !== undefined && stretch.text !== null) return this.#sliceLines(stretch, revision)
      if (!(await this.#inTurn(() => this.#read(revision, newest)))) return null
    }
  }

  #rangeAfter(revision: number): RevisionRange | undefined {
    return this.#ranges.find(
      ({ after, until }) => after.revision <= revision && revision < until.revision,
    )
  }

  #sliceLines(stretch: RevisionRange, revision: number): ReplayLines {
    const { until, text } = stretch
    this.#keep(stretch)
    const lines = (text ?? Buffer.alloc(0)).subarray(findLineStart(stretch, revision))
    return { until: until.revision, text: lines }
  }

  /**
   * One caller reads while the others wait and then check again, because most need the same data. Returns false if
   * there was nothing to read yet.
   */
  async #inTurn(read: () => Promise<boolean>): Promise<boolean> {
    if (this.#reading !== null) {
      await this.#reading
      return true
    }
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#reading = promise
    try {
      return await read()
    } finally {
      this.#reading = null
      resolve()
    }
  }

  /** Reads a range that extends the text towards a revision, or one whose text was dropped. Reads nothing older than requested. */
  async #read(revision: number, newest: ConfigPoint): Promise<boolean> {
    const { compactedRevision } = this.#state
    if (revision < compactedRevision) {
      const detail = `history up to revision ${compactedRevision} is no longer kept`
      throw new RaftwayError('REVISION_COMPACTED', detail, { extra: { compactedRevision } })
    }
    while (this.#ranges[0]?.text === null && this.#ranges[0].until.revision <= compactedRevision) {
      this.#ranges.shift()
    }
    const dropped = this.#rangeAfter(revision)
    if (dropped !== undefined) return this.#readAgain(dropped, revision)
    const first = this.#ranges[0]?.after ?? newest
    const last = this.#ranges.at(-1)?.until ?? newest
    if (revision >= first.revision) return this.#readNewer(last, newest)
    const stretch = await this.#readBack(
      Math.max(first.revision - this.#revisions, revision),
      first,
    )
    if (stretch === null) return false
    this.#ranges.unshift(stretch)
    return true
  }

  /** Reads only the part after the revision, because earlier history may be compacted by now. */
  async #readAgain(dropped: RevisionRange, revision: number): Promise<boolean> {
    const { after, until, ends } = dropped
    const stretch = await this.#readBack(revision, until)
    if (stretch === null) return false
    const before = {
      after,
      until: stretch.after,
      ends: ends.slice(0, revision - after.revision),
      text: null,
    }
    const parts = revision === after.revision ? [stretch] : [before, stretch]
    this.#ranges.splice(this.#ranges.indexOf(dropped), 1, ...parts)
    return true
  }

  /**
   * Reads the revisions after `low`, starting from the hash at their end. Returns null if the disk has not caught up
   * yet.
   */
  async #readBack(low: number, until: ConfigPoint): Promise<RevisionRange | null> {
    const records = await this.#history(low, until.revision)
    if (records.at(-1)?.revision !== until.revision) return null
    const sum = ConfigHash.fromHex(until.hash)
    for (const { changes } of records) {
      for (const { before, after } of changes) {
        if (after !== null) sum.removeDigest(after.digest)
        if (before !== null) sum.addDigest(before.digest)
      }
    }
    return this.#encode(records, { revision: low, hash: sum.toHex() })
  }

  async #readNewer(after: ConfigPoint, newest: ConfigPoint): Promise<boolean> {
    const high = Math.min(after.revision + this.#revisions, newest.revision)
    const records = await this.#history(after.revision, high)
    if (records.length === 0) return false
    this.#ranges.push(this.#encode(records, after))
    return true
  }

  async #history(after: number, upTo: number): Promise<StoredRecord[]> {
    const records = await this.#state.history({ after, upTo, limit: upTo - after })
    return records.map(({ revision, changes }) => ({ revision, changes: changes.map(asStored) }))
  }

  #encode(records: readonly StoredRecord[], after: ConfigPoint): RevisionRange {
    const sum = ConfigHash.fromHex(after.hash)
    const lines: Buffer[] = []
    const ends: number[] = []
    let until = after
    let length = 0
    for (const { revision, changes } of records) {
      for (const change of changes) {
        if (change.before !== null) sum.removeDigest(change.before.digest)
        if (change.after !== null) sum.addDigest(change.after.digest)
      }
      until = { revision, hash: sum.toHex() }
      const change = encodeChange({ ...until, changes: changes.map(asWatched) })
      const line = lineInView(change, this.#view, this.#state)
      lines.push(line)
      length += line.length
      ends.push(length)
    }
    const fitting = Math.floor((STRETCH_BYTES * records.length) / Math.max(length, 1))
    this.#revisions = Math.min(Math.max(fitting, 1), this.#bounds.replayRevisions)
    const stretch = { after, until, ends, text: detachBytes(Buffer.concat(lines, length)) }
    this.#keep(stretch)
    return stretch
  }

  /** Caches the text of a range, and evicts the least recently used ones. */
  #keep(stretch: RevisionRange): void {
    if (!this.#kept.delete(stretch)) this.#keptBytes += measureBytes(stretch)
    this.#kept.add(stretch)
    for (const oldest of this.#kept) {
      if (this.#keptBytes <= this.#bounds.replayTextBytesMax || oldest === stretch) return
      this.#kept.delete(oldest)
      this.#keptBytes -= measureBytes(oldest)
      oldest.text = null
    }
  }
}

function measureBytes({ ends }: RevisionRange): number {
  return ends.at(-1) ?? 0
}

/** Start position of the line after a revision. */
function findLineStart({ after, ends }: RevisionRange, revision: number): number {
  return ends[revision - after.revision - 1] ?? 0
}

/** Adds text and digest, each computed once. */
function asStored({ before, after, ...change }: HistoryChange): StoredChange {
  return {
    ...change,
    before: before && StoredDefinition.of(before),
    after: after && StoredDefinition.of(after),
  }
}

function asWatched({ kind, name, after }: StoredChange): DefinitionChange<StoredDefinition> {
  return after === null ? { op: 'delete', kind, name } : { op: 'put', definition: after }
}
