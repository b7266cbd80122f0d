import { assert } from '#shared/base/assert.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Entry, EntryId, HardState, SnapshotMeta } from '../../raft/messages.ts'
import type { Disk, Write } from '../disk.ts'
import { LogSegments, type SegmentOptions } from './log-segments.ts'
import { getMeta, putMeta } from '../meta.ts'
import { RetainedLog } from './retained-log.ts'
import type { SegmentFiles } from './segment-files.ts'
import type { AppliedMark } from '../state-records.ts'
import type { Pace } from '../table-check.ts'

const START = 'log-start'
const FIRST_SEGMENT = 1

/**
 * The start of the log. It is stored in the database, so that log and state change together: installing a snapshot and
 * restarting the log is one batch.
 */
export type LogStart = {
  /** Earlier segments are obsolete. */
  readonly segment: number
  /** The state includes all entries up to and including this one. */
  readonly base: EntryId
  /** Valid until a record contains a newer one. */
  readonly hardState: HardState
}

/** The database and the files of a log. */
export type LogLocation = {
  readonly disk: Disk
  readonly files: SegmentFiles
  readonly options: SegmentOptions & { readonly recentMax: number }
  readonly logger: Logger
}

/** The steps of restarting the log. */
export type LogRestart = {
  /** Writes for the synchronous batch that changes the state. */
  readonly writes: readonly Write[]
  /** Updates the memory. Call it after that batch is durable, before the next one. */
  done(): void
}

/** The log on disk and in memory. `memory` contains only durable entries. */
export class LogStore {
  readonly memory: RetainedLog
  readonly #disk: Disk
  readonly #segments: LogSegments
  /** The running append or renewal; only one runs at a time. Never rejects. */
  #turn: Promise<void> | null = null

  private constructor(disk: Disk, segments: LogSegments, memory: RetainedLog) {
    this.memory = memory
    this.#disk = disk
    this.#segments = segments
  }

  /**
   * Loads the log of a node whose state is at `mark`. Rejects with STORAGE_CORRUPT if a part is damaged or missing, or if log and
   * state are inconsistent.
   */
  static async open(
    { disk, files, options, logger }: LogLocation,
    mark: AppliedMark,
  ): Promise<LogStore> {
    const put = (start: LogStart): Write => putMeta(START, start)
    const known = (await getMeta(disk, START)) as LogStart | null // The checksum proves that this program wrote it.
    const start = known ?? (await beginLog(files, options))
    // The last write of a killed process may not be durable, and segments are about to be deleted because of it.
    await disk.write({ sync: true, batch: () => [put(start)] })
    const memory = new RetainedLog({
      read: (at, bytes) => segments.readNow(at, bytes),
      onDamage: (detail) =>
        logger.error(
          { detail },
          'the log is DAMAGED: a follower that needs this entry gets a snapshot',
        ),
      recentMax: options.recentMax,
    })
    memory.setHardState(start.hardState)
    if (start.base.index > 0) memory.applySnapshot({ ...start.base, confState: mark.confState })
    const segments = await LogSegments.open(files, options, {
      first: start.segment,
      onRecord: ({ hardState, entries }, at) => {
        const next = memory.lastIndex() + 1
        if ((entries[0]?.index ?? 0) > next) throw corrupt(files, `entry ${next} is missing`)
        memory.append(entries, at)
        memory.setHardState(hardState)
      },
    })
    const store = new LogStore(disk, segments, memory)
    try {
      assertTogether(memory, mark, files)
    } catch (error) {
      await segments.close()
      throw error
    }
    // A change of only the commit index is not synced. But applied entries were committed.
    const { hardState } = memory.initialState()
    memory.setHardState({ ...hardState, commit: Math.max(hardState.commit, mark.appliedIndex) })
    store.follow(mark)
    return store
  }

  /**
   * Writes entries and hard state durably as one record. The entries replace the log from the first of them on. If
   * nothing else is running, the write starts before this returns. After STORAGE_FAILED, the process must end.
   */
  persist(batch: {
    readonly entries: readonly Entry[]
    readonly hardState: HardState | null
  }): Promise<void> {
    return this.#inTurn(async () => {
      const { entries } = batch
      const { memory } = this
      assert((entries[0]?.index ?? 0) <= memory.lastIndex() + 1, 'a log has no gaps')
      const hardState = batch.hardState ?? memory.initialState().hardState
      const place = await this.#segments.append({ hardState, entries })
      memory.append(entries, place)
      memory.setHardState(hardState)
    })
  }

  /** Drops entries up to `upTo`, but only those that are applied on disk, up to `appliedMax`. */
  compact(upTo: number, appliedMax: () => number): Promise<void> {
    const { memory } = this
    return this.#beginAfter(() => {
      const index = Math.min(upTo, appliedMax(), memory.lastIndex())
      return index < memory.firstIndex() ? null : [index, this.#segments.neededAfter(index)]
    })
  }

  /**
   * Writes all entries that are not in the state yet to a new segment, and drops the earlier segments. This replaces a
   * damaged segment.
   */
  renew(appliedMax: () => number): Promise<void> {
    return this.#inTurn(async () => {
      const { memory } = this
      const applied = Math.min(appliedMax(), memory.lastIndex())
      const entries = memory.entries(applied + 1, memory.lastIndex() + 1, Infinity)
      if (typeof entries === 'string')
        throw corrupt(this.#disk, `the entries after ${applied} are ${entries}`)
      const { hardState } = memory.initialState()
      const place = await this.#segments.appendToNewSegment({ hardState, entries })
      memory.append(entries, place)
      await this.#beginAfter(() => [applied, place.segment])
    })
  }

  /** Restarts the log at a snapshot, in the same batch that installs the snapshot. `write` writes that batch. */
  startOver(
    meta: SnapshotMeta,
    hardState: HardState,
    write: (restart: LogRestart) => Promise<void>,
  ): Promise<void> {
    return this.#inTurn(async () => {
      const { term, index } = meta
      const segment = await this.#segments.emptySegment()
      const start: LogStart = { segment, base: { term, index }, hardState }
      await write({
        writes: [putMeta(START, start)],
        done: () => {
          this.memory.applySnapshot(meta)
          this.memory.setHardState(hardState)
          this.#segments.forgetBefore(segment)
        },
      })
    })
  }

  /** The state on disk has advanced. Snapshots for followers now start at this index or later. */
  follow({ appliedIndex, appliedTerm, confState }: AppliedMark): void {
    if (appliedIndex > 0)
      this.memory.createSnapshot({ index: appliedIndex, term: appliedTerm, confState })
  }

  /** Reads all segments, slowed down by `pace`. Describes the first damaged one, or returns null. */
  findDamage(pace: Pace): Promise<string | null> {
    return this.#segments.findDamage(pace)
  }

  async close(): Promise<void> {
    while (this.#turn !== null) await this.#turn
    await this.#segments.close()
  }

  /**
   * Moves the start of the log after an applied index. `choose` returns that index and the new first segment, or null
   * to do nothing.
   */
  async #beginAfter(choose: () => readonly [index: number, segment: number] | null): Promise<void> {
    const { memory } = this
    let start: LogStart | null = null
    await this.#disk.write({
      // This also makes everything applied up to that index durable, so the deleted segments are not needed.
      sync: true,
      batch: () => {
        const [index = 0, segment = 0] = choose() ?? []
        const term = memory.term(index)
        if (segment === 0 || typeof term === 'string') return []
        start = { segment, base: { term, index }, hardState: memory.initialState().hardState }
        return [putMeta(START, start)]
      },
      done: () => {
        if (start === null) return
        memory.compact(start.base.index)
        this.#segments.forgetBefore(start.segment)
      },
    })
  }

  /** Starts immediately if nothing is running. After a failed write, every later one fails too. */
  async #inTurn(work: () => Promise<void>): Promise<void> {
    while (this.#turn !== null) await this.#turn
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#turn = promise
    try {
      await work()
    } finally {
      this.#turn = null
      resolve()
    }
  }
}

/** Creates the first segment of a new node. Deletes the remains of an interrupted attempt. */
async function beginLog(files: SegmentFiles, options: SegmentOptions): Promise<LogStart> {
  for (const number of await files.numbers()) await files.remove(number)
  await (await LogSegments.create(files, options, FIRST_SEGMENT)).close()
  const hardState: HardState = { term: 0, vote: 0, commit: 0 }
  return { segment: FIRST_SEGMENT, base: { term: 0, index: 0 }, hardState }
}

/** Log and state must overlap: together they must contain all applied and all committed entries. */
function assertTogether(
  log: RetainedLog,
  { appliedIndex }: AppliedMark,
  files: SegmentFiles,
): void {
  const [first, last] = [log.firstIndex(), log.lastIndex()]
  const { commit } = log.initialState().hardState
  if (appliedIndex >= first - 1 && Math.max(appliedIndex, commit) <= last) return
  const held = `it holds entries ${first} to ${last}`
  throw corrupt(files, `${held}, but ${appliedIndex} is applied and ${commit} committed`)
}

function corrupt({ path }: { readonly path: string }, how: string): RaftwayError {
  return new RaftwayError('STORAGE_CORRUPT', `the log in ${path} is incomplete: ${how}`)
}
