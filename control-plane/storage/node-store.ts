import { assert } from '#shared/base/assert.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { RaftwayError } from '#shared/base/errors.ts'
import { OWN_RELEASE, type Release } from '#shared/base/features.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type {
  AppliedBatch,
  FreeSpace,
  Identity,
  IncomingSnapshot,
  NodeAddress,
  OutgoingBackup,
  OutgoingSnapshot,
  RestoredState,
} from '../ports.ts'
import type { ConfState, Entry, HardState, NodeId, SnapshotMeta } from '../raft/messages.ts'
import { asBackup, type BackupOrigin } from './backup/backup-out.ts'
import type { Disk, Write } from './disk.ts'
import { clearGeneration } from './log/generations.ts'
import { HistoryReader } from './history/history-reader.ts'
import { memberSuffix, SECTION, type Section } from './keys.ts'
import { LogStore } from './log/log-store.ts'
import { getMeta, Notes, putMeta } from './meta.ts'
import type { SegmentFiles } from './log/segment-files.ts'
import { refoundingWrites, type RefoundPlan } from './backup/refounding.ts'
import type { RetainedLog } from './log/retained-log.ts'
import { BACKUP_HISTORY_BYTES_MAX, type Retention } from './history/retention.ts'
import { StagedSnapshot } from './snapshots/snapshot-in.ts'
import { openSnapshot } from './snapshots/snapshot-out.ts'
import {
  definitionWrites,
  reachedBy,
  EMPTY_MARK,
  loadState,
  putMark,
  putState,
  recordWrites,
  type AppliedMark,
  type ChangedDefinitions,
} from './state-records.ts'
import { StateStore } from './state-store.ts'
import type { Pace } from './table-check.ts'
import { assertKnown, assertReadable, noteWriter, readWriter } from './log/written-by.ts'

const IDENTITY = 'identity'
const NODE_ID = 'node-id'
/** The log of every founder starts as if it was compacted up to this entry. */
const FOUNDING = { term: 1, index: 1 }

/** The dependencies of a store, other than its database. */
export type StoreOptions = {
  readonly logger: Logger
  readonly clock: Pick<Clock, 'defer' | 'after'>
  readonly retention: Retention
  /** The log files, which are outside the database. */
  readonly files: SegmentFiles
  /** Free space of the disk. Without it, space counts as unlimited. */
  readonly space?: Pick<FreeSpace, 'level'> | undefined
  /** Creates the id of a new node. Random, so that two nodes of a cluster never get the same one. */
  readonly makeNodeId: () => NodeId
  /** The running version. Tests may override it. */
  readonly release?: Release
}

/**
 * Everything that a node stores: its identity, log, replicated state and history. Consists of one database, which is
 * locked while open, and the log files.
 *
 * Reading damaged data fails with STORAGE_CORRUPT. A failed write fails with STORAGE_FAILED, and so does every later
 * write, because the content of the disk is unknown. The process must end then.
 */
export class NodeStore {
  /** The permanent id of this node, created at its first start. */
  readonly nodeId: NodeId
  readonly notes: Notes
  /** The history of revisions. */
  readonly past: HistoryReader
  /** Limits for the log and the history. */
  readonly retention: Retention
  readonly #disk: Disk
  readonly #log: LogStore
  readonly #state: StateStore
  readonly #logger: Logger
  #identity: Identity | null
  /** Null after the state has advanced. */
  #restored: RestoredState | null
  /** Returns the first log entry that a member still needs. */
  #neededFrom: () => number = () => Infinity
  #onSynced: ((ms: number) => void) | null = null
  /** Replaced states that are being deleted. */
  #removals: Promise<void> = Promise.resolve()

  private constructor(options: {
    readonly disk: Disk
    readonly log: LogStore
    readonly state: StateStore
    readonly clock: StoreOptions['clock']
    readonly logger: Logger
    readonly retention: Retention
    readonly nodeId: NodeId
    readonly identity: Identity | null
    readonly restored: RestoredState
  }) {
    this.#disk = options.disk
    this.#log = options.log
    this.#state = options.state
    this.#logger = options.logger
    this.retention = options.retention
    this.#identity = options.identity
    this.#restored = options.restored
    this.nodeId = options.nodeId
    this.notes = new Notes(options.disk)
    this.past = new HistoryReader(options.disk, options.state, options.clock)
  }

  /**
   * Opens a store. Takes ownership of the disk: closes it together with the store, and if opening fails. Rejects with
   * STORAGE_CORRUPT and the position of the damage: damaged data is never skipped silently. Rejects with
   * VERSION_TOO_OLD, without any change, if this version cannot read the data.
   */
  static async open(disk: Disk, options: StoreOptions): Promise<NodeStore> {
    const { logger, clock, retention, files, space } = options
    const { makeNodeId, release = OWN_RELEASE } = options
    const hasRoom = (): boolean => space === undefined || space.level() === 'plenty'
    const { logSegmentBytes: segmentBytes, logEntriesInMemory: recentMax } = retention
    const logOptions = { segmentBytes, recentMax, hasRoom }
    let log: LogStore | null = null
    try {
      await assertReadable(disk, release)
      const state = await StateStore.open(disk, clock, space)
      assertKnown(state.mark, `the data stored in ${disk.path}`, await readWriter(disk), release)
      log = await LogStore.open({ disk, files, options: logOptions, logger }, state.mark)
      const identity = (await getMeta(disk, IDENTITY)) as Identity | null
      const restored = await loadState(disk, state.generation)
      await noteWriter(disk, release)
      return new NodeStore({
        disk,
        log,
        state,
        clock,
        logger,
        retention,
        identity,
        restored,
        nodeId: await ensureNodeId(disk, makeNodeId),
      })
    } catch (error) {
      await log?.close()
      await disk.close()
      throw error
    }
  }

  /** Resolves with the error after any write of the database has failed. The process must end then. */
  get failed(): Promise<RaftwayError> {
    return this.#disk.failed
  }

  /** The retained log for the core. Contains exactly the durable entries. */
  get log(): RetainedLog {
    return this.#log.memory
  }

  /** Null until the node has formed or joined a cluster. */
  get identity(): Identity | null {
    return this.#identity
  }

  /**
   * The state after opening, bootstrapping or installing a snapshot. Read it before the first `apply`, which drops it.
   */
  get restored(): RestoredState {
    assert(this.#restored !== null, 'the restored state is read before anything is applied')
    return this.#restored
  }

  /** Resolves when the identity is durable. Can be called only once. */
  async saveIdentity(identity: Identity): Promise<void> {
    assert(this.#identity === null, 'a node belongs to one cluster, for good')
    await this.#disk.write({ sync: true, batch: () => [putMeta(IDENTITY, identity)] })
    this.#identity = identity
  }

  /**
   * Makes this node a founder. Stores identity and members, and starts the log with a snapshot at index 1 of term 1, so
   * that all founders are identical. Atomic and durable.
   */
  async bootstrap(founding: {
    readonly identity: Identity
    readonly confState: ConfState
    readonly members: readonly NodeAddress[]
  }): Promise<void> {
    const { identity, confState, members } = founding
    assert(
      this.#identity === null && this.#state.mark.appliedIndex === 0,
      'only a fresh node founds a cluster',
    )
    const meta: SnapshotMeta = { ...FOUNDING, confState }
    const hardState: HardState = { term: FOUNDING.term, vote: 0, commit: FOUNDING.index }
    const { generation } = this.#state
    const mark: AppliedMark = {
      ...EMPTY_MARK,
      appliedIndex: FOUNDING.index,
      appliedTerm: FOUNDING.term,
      confState,
    }
    await this.#log.startOver(meta, hardState, (log) =>
      this.#disk.write({
        sync: true,
        batch: () => [
          putMeta(IDENTITY, identity),
          putMark(generation, mark),
          ...members.map((member) => putState(generation, memberSuffix(member.id), member)),
          ...log.writes,
        ],
        done: () => {
          log.done()
          this.#state.marked(mark)
        },
      }),
    )
    this.#identity = identity
    this.#restored = { ...mark, members, access: null, idempotency: [], definitions: [] }
  }

  /**
   * Writes entries and hard state durably, in one write to the log. The entries replace the log from the first of them
   * on. `log` contains them when this resolves. Only one call may run at a time.
   */
  persist(batch: {
    readonly entries: readonly Entry[]
    readonly hardState: HardState | null
  }): Promise<void> {
    const persisted = this.#log.persist(batch)
    const notify = this.#onSynced
    if (notify === null) return persisted
    const beganMs = performance.now()
    return persisted.then(() => notify(performance.now() - beganMs))
  }

  /** Calls `listener` with the time that each write to the log took until it was durable. */
  onSynced(listener: (ms: number) => void): void {
    this.#onSynced = listener
  }

  /** Writes an applied batch together with its index. Batches are written in order. */
  apply(batch: AppliedBatch): Promise<void> {
    this.#restored = null
    return this.#state.apply(batch, (mark) => this.#log.follow(mark))
  }

  /** The first log entry that a member still needs from this node; Infinity if none. */
  get neededFrom(): number {
    return this.#neededFrom()
  }

  /** Registers a function that returns the first log entry a member still needs. */
  keepLogFrom(neededFrom: () => number): void {
    this.#neededFrom = neededFrom
  }

  /** Drops log entries up to `upTo`, but only those that are applied on disk. */
  compactLog(upTo: number): Promise<void> {
    return this.#log.compact(upTo, () => this.#state.mark.appliedIndex)
  }

  /** Deletes history up to and including revision `upTo`, but keeps the revisions of operators after `forgetUpTo`. */
  compactHistory(upTo: number, forgetUpTo = upTo): Promise<void> {
    return this.#state.compactHistory(upTo, forgetUpTo)
  }

  /** Resolves when the disk has reached an applied revision, or when the store is closed. */
  written(revision: number): Promise<void> {
    return this.#state.written(revision)
  }

  /** Opens a snapshot of the currently applied state. The caller must close it. */
  async openSnapshot(): Promise<OutgoingSnapshot> {
    await this.#settled()
    return openSnapshot(this.#disk, this.#state.generation, this.retention)
  }

  /** Opens a backup of the currently applied state. `about` describes its origin. The caller must close it. */
  async openBackup(about: BackupOrigin): Promise<OutgoingBackup> {
    await this.#settled()
    const { generation } = this.#state
    const snapshot = openSnapshot(this.#disk, generation, this.retention, BACKUP_HISTORY_BYTES_MAX)
    return asBackup(await snapshot, about)
  }

  /** Starts to stage a snapshot next to the current state. End it with `installSnapshot` or `discard`. */
  receiveSnapshot(meta: SnapshotMeta): Promise<IncomingSnapshot> {
    return Promise.resolve(this.#stage(meta, []))
  }

  /**
   * Like `receiveSnapshot`, for the state of a new cluster, which has no history. End it with `foundFrom` or `discard`.
   */
  receiveState(meta: SnapshotMeta): Promise<IncomingSnapshot> {
    return Promise.resolve(this.#stage(meta, [SECTION.history]))
  }

  /**
   * Installs a finished snapshot as the state, and restarts the log there, in one synchronous batch with the hard
   * state. Deletes the previous state in the background.
   */
  async installSnapshot(incoming: IncomingSnapshot, hardState: HardState): Promise<RestoredState> {
    assert(incoming instanceof StagedSnapshot, 'a snapshot is installed where it was staged')
    const restored = incoming.releaseRestored()
    const { meta, generation } = incoming
    // Earlier applied batches belong to the previous state.
    await this.#settled()
    const replaced = this.#state.generation
    assert(meta.index > this.#state.mark.appliedIndex, 'a snapshot never takes the state back')
    await this.#log.startOver(meta, hardState, (log) =>
      this.#disk.write({
        sync: true,
        batch: () => [...this.#state.switchWrites(generation), ...log.writes],
        done: () => {
          this.#state.switch(generation, restored)
          log.done()
        },
      }),
    )
    this.#restored = restored
    this.#remove(replaced)
    return restored
  }

  /**
   * Turns a received state into the start of a new cluster, in one synchronous batch.
   * Close the store afterwards: its identity has changed.
   */
  async foundFrom(incoming: IncomingSnapshot, refounding: RefoundPlan): Promise<readonly string[]> {
    assert(incoming instanceof StagedSnapshot, 'a snapshot is installed where it was staged')
    const restored = incoming.releaseRestored()
    const { appliedIndex, appliedTerm, confState, revision, hash } = restored
    const { compactedRevision, featureLevel } = restored
    const reached = { appliedIndex, appliedTerm, confState, revision, hash }
    const { generation } = incoming
    const base = {
      generation,
      mark: { ...reached, compactedRevision, featureLevel },
      members: restored.members.map(({ id }) => id),
      removed: restored.removed ?? [],
      ancestors: restored.ancestors ?? [],
      definitions: restored.definitions,
    }
    return this.#refound(base, refounding, () => this.#state.switchWrites(generation))
  }

  /**
   * Turns this node's own state, with `batch` applied, into the start of a new cluster, in one synchronous batch. Close
   * the store afterwards: its identity has changed. `definitions` are those after the batch. Like `foundFrom`, it returns the ids of
   * the rollouts that it has aborted.
   */
  async refound(
    batch: AppliedBatch,
    definitions: readonly Definition[],
    refounding: RefoundPlan,
  ): Promise<readonly string[]> {
    const { generation } = this.#state
    const changed: ChangedDefinitions = new Map()
    const records = batch.records.flatMap((record) => [
      ...recordWrites(generation, record, changed),
    ])
    records.push(...definitionWrites(generation, changed))
    const joined = batch.records.flatMap((record) =>
      record.type === 'member' ? [record.address.id] : [],
    )
    const members = new Set([...this.restored.members.map(({ id }) => id), ...joined])
    const mark = { ...this.#state.mark, ...reachedBy(batch) }
    const { removed = [], ancestors = [] } = this.restored
    const base = { generation, mark, members, removed, ancestors, definitions }
    return this.#refound(base, refounding, () => records)
  }

  async #refound(
    base: Parameters<typeof refoundingWrites>[0],
    refounding: RefoundPlan,
    first: () => readonly Write[],
  ): Promise<readonly string[]> {
    const { mark, writes, aborted } = refoundingWrites(base, refounding)
    const { appliedIndex: index, appliedTerm, confState } = mark
    const { term } = this.log.initialState().hardState
    const hardState: HardState = { term: Math.max(term, appliedTerm), vote: 0, commit: index }
    await this.#log.startOver({ index, term: appliedTerm, confState }, hardState, (log) =>
      this.#disk.write({
        sync: true,
        batch: () => [
          ...first(),
          ...writes,
          ...log.writes,
          putMeta(IDENTITY, refounding.identity),
          putMeta(NODE_ID, refounding.identity.nodeId),
        ],
        done: () => log.done(),
      }),
    )
    return aborted
  }

  #stage(meta: SnapshotMeta, skipped: readonly Section[]): StagedSnapshot {
    const generation = this.#state.allocateGeneration()
    return new StagedSnapshot({ disk: this.#disk, meta, generation, skipped })
  }

  /**
   * Installs a finished snapshot as the state, and keeps the log, which must contain the same entries. Nothing may be
   * applied in the meantime. Deletes the previous state in the background.
   */
  async replaceState(incoming: IncomingSnapshot): Promise<RestoredState> {
    assert(incoming instanceof StagedSnapshot, 'a snapshot is installed where it was staged')
    const restored = incoming.releaseRestored()
    const { meta, generation } = incoming
    await this.#settled()
    const replaced = this.#state.generation
    assert(
      meta.index >= this.#state.mark.appliedIndex && meta.index <= this.log.lastIndex(),
      'a copy of the state is not older than the state, and not newer than the log',
    )
    await this.#disk.write({
      sync: true,
      batch: () => this.#state.switchWrites(generation),
      done: () => {
        this.#state.switch(generation, restored)
        this.#log.follow(this.#state.mark)
      },
    })
    this.#restored = restored
    this.#remove(replaced)
    return restored
  }

  /** Frees memory that can be read from disk again. For idle nodes. */
  async rest(): Promise<void> {
    this.#log.memory.forgetRecent()
    await this.#disk.emptyBuffer?.()
  }

  /** Reads all log files, slowed down by `pace`. Describes the first damaged one, or returns null. */
  damagedSegment(pace: Pace): Promise<string | null> {
    return this.#log.findDamage(pace)
  }

  /** Restarts the log in a new file, after the entries that the state contains. */
  async renewLog(): Promise<void> {
    await this.#settled()
    await this.#log.renew(() => this.#state.mark.appliedIndex)
  }

  /** Waits for all writes, then unlocks the directory. */
  async close(): Promise<void> {
    await this.#removals
    await this.#state.close()
    await this.#log.close()
    await this.#disk.close()
  }

  /** Resolves when all earlier writes are done or have failed. */
  async #settled(): Promise<void> {
    await this.#state.settled()
    await this.#disk.settled()
  }

  #remove(generation: number): void {
    this.#removals = this.#removals
      .then(() => clearGeneration(this.#disk, generation))
      .catch((error: unknown) => {
        this.#logger.warn(
          { err: error },
          'a replaced state could not be deleted; the next start tries again',
        )
      })
  }
}

/** Permanent. A node that lost its disk gets a new id. */
async function ensureNodeId(disk: Disk, makeNodeId: () => NodeId): Promise<NodeId> {
  const known = await getMeta(disk, NODE_ID)
  if (typeof known === 'number') return known
  const nodeId = makeNodeId()
  await disk.write({ sync: true, batch: () => [putMeta(NODE_ID, nodeId)] })
  return nodeId
}
