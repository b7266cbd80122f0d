import { nextTurn, type Clock } from '../base/clock.ts'
import type { NodeStore } from '../storage/node-store.ts'
import type { AppliedBatch, Transport } from '../ports.ts'
import type { RawNode, ReadState, Ready, SoftState } from '../raft/raw-node.ts'
import {
  APPEND_THREAD,
  APPLY_THREAD,
  type Entry,
  type HardState,
  type Message,
  type MessageOf,
  type NodeId,
  type SnapshotMeta,
} from '../raft/messages.ts'

/** Callbacks of the consensus loop. They are never called while the core is running. */
export type LoopHooks = {
  /** Called just before the core's work is taken: the moment to propose collected writes. */
  onGather(): void
  onSoftState(softState: SoftState): void
  onReadState(readState: ReadState): void
  /**
   * Applies committed entries, in order and exactly once. One call runs at a time. Resolves with the data for the disk
   * once the entries are applied in memory.
   */
  onCommitted(entries: readonly Entry[]): Promise<AppliedBatch>
  onSnapshotNeeded(message: MessageOf<'snap'>): void
  /** Installs the staged snapshot, in one synchronous batch with the hard state. */
  onSnapshotAccepted(snapshot: SnapshotMeta, hardState: HardState): Promise<void>
  /** Null while the disk has space. Otherwise a promise that resolves when it has space again. */
  untilRoom(): Promise<void> | null
  /** The disk failed, or an invariant was violated. The process must end, and the loop does nothing more. */
  onFatal(error: unknown): void
}

/**
 * Drives the consensus core: passes events in, and executes the resulting work in this order:
 *
 *   event ──► core ──► messages that need no disk ──► transport
 *                 ├──► storage-append ──► one synchronous batch ──► its responses (votes, acknowledgements)
 *                 └──► storage-apply ───► state ──────────────────► its responses
 *                                           └──► disk, later: the log already holds the entries
 *
 * Entries that arrive during a sync share the next one (group commit). A failed sync is never retried. Source: Raft thesis 3.8,
 * 10.2.1; etcd-io/raft doc.go, "asynchronous storage writes".
 */
export class ConsensusLoop {
  readonly #raw: RawNode
  readonly #id: NodeId
  readonly #store: NodeStore
  readonly #transport: Transport
  readonly #clock: Clock
  readonly #hooks: LoopHooks
  #isScheduled = false
  #isStopped = false
  #appends: MessageOf<'storage-append'>[] = []
  #applies: MessageOf<'storage-apply'>[] = []
  #appending: Promise<void> | null = null
  #applying: Promise<void> | null = null
  /** Batches applied in memory but not yet passed to the store. */
  #applied: AppliedBatch[] = []
  #writing: Promise<void> | null = null
  /** The hard state on disk. A change of only the commit index waits for the next batch that is synced anyway. */
  #durable: HardState
  #newest: HardState

  constructor(options: {
    readonly raw: RawNode
    readonly id: NodeId
    readonly store: NodeStore
    readonly transport: Transport
    readonly clock: Clock
    readonly hooks: LoopHooks
  }) {
    this.#raw = options.raw
    this.#id = options.id
    this.#store = options.store
    this.#transport = options.transport
    this.#clock = options.clock
    this.#hooks = options.hooks
    this.#durable = options.store.log.initialState().hardState
    this.#newest = this.#durable
    // Incoming snapshots and compaction also write to the store. The log has its own files and would not notice if
    // those writes fail.
    void options.store.failed.then((error) => this.#fail(error))
  }

  /** Schedules the next turn. Call it after every event for the core. */
  wake(): void {
    if (this.#isScheduled || this.#isStopped) return
    this.#isScheduled = true
    this.#clock.defer(() => this.#drain())
  }

  /** Like `wake`, but only if the core has work. Many events produce none, such as the second of two acknowledgements. */
  wakeIfReady(): void {
    if (!this.#isStopped && this.#raw.hasReady()) this.wake()
  }

  /** Runs a turn now. Never call it from a hook. */
  flush(): void {
    this.#drain()
  }

  /** Stops the loop. Resolves when running writes are on disk. Nothing is sent or applied afterwards. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#appending
    await this.#settled()
  }

  /** Runs `work` while no entries are applied. Entries that commit in the meantime wait. */
  async whileNothingIsApplied(work: () => Promise<void>): Promise<void> {
    await this.#settled()
    const done = work()
    this.#applying = this.#applyAfter(done)
    await done
  }

  /** Resolves when no entry is being applied and the store has all applied batches. */
  async #settled(): Promise<void> {
    for (;;) {
      const busy = this.#applying ?? this.#writing
      if (busy === null) return
      await busy
    }
  }

  async #applyAfter(work: Promise<void>): Promise<void> {
    // The caller of `whileNothingIsApplied` gets the error.
    await work.catch(() => {})
    this.#applying = null
    if (this.#applies.length > 0 && !this.#isStopped) this.#applying = this.#applyAll()
  }

  #drain(): void {
    this.#isScheduled = false
    if (this.#isStopped) return
    try {
      this.#hooks.onGather()
      while (this.#raw.hasReady()) this.#carryOut(this.#raw.ready())
    } catch (error) {
      this.#fail(error)
    }
  }

  #carryOut(ready: Ready): void {
    if (ready.softState !== null) this.#hooks.onSoftState(ready.softState)
    for (const message of ready.messages) this.#route(message)
    for (const readState of ready.readStates) this.#hooks.onReadState(readState)
    // A failure in either loop ends the process through onFatal, so these promises never reject. With work to do, a
    // loop awaits at least once. So it ends only after its promise was stored here.
    if (this.#appends.length > 0) this.#appending ??= this.#appendAll()
    if (this.#applies.length > 0) this.#applying ??= this.#applyAll()
  }

  #route(message: Message): void {
    if (message.to === APPEND_THREAD) {
      if (message.type === 'storage-append') this.#appends.push(message)
    } else if (message.to === APPLY_THREAD) {
      if (message.type === 'storage-apply') this.#applies.push(message)
    } else if (message.to === this.#id) {
      this.#raw.step(message)
    } else if (message.type === 'snap') {
      this.#hooks.onSnapshotNeeded(message)
    } else if (!this.#transport.send(message)) {
      this.#raw.reportUnreachable(message.to)
    }
  }

  async #appendAll(): Promise<void> {
    try {
      while (this.#appends.length > 0 && !this.#isStopped) {
        // Waits for disk space. Entries that are not written are not acknowledged.
        const room = this.#hooks.untilRoom()
        if (room !== null) await room
        if (!this.#isStopped) await this.#appendNext()
      }
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#appending = null
    }
  }

  async #appendNext(): Promise<void> {
    const first = this.#appends[0]
    if (first?.snapshot) {
      this.#appends.shift()
      await this.#appendSnapshot(first.snapshot, first)
      this.#deliver(first.responses)
      return
    }
    const batch = this.#dequeueAppends()
    const entries = mergeEntries(batch)
    for (const message of batch) if (message.hardState !== null) this.#newest = message.hardState
    const mustSync =
      entries.length > 0 ||
      this.#newest.term !== this.#durable.term ||
      this.#newest.vote !== this.#durable.vote
    if (mustSync) {
      const hardState = this.#newest === this.#durable ? null : this.#newest
      await this.#store.persist({ entries, hardState })
      if (hardState !== null) this.#durable = hardState
    }
    for (const message of batch) this.#deliver(message.responses)
  }

  /** Restarts the log at the snapshot, then writes the entries that arrived in the same turn. */
  async #appendSnapshot(
    snapshot: SnapshotMeta,
    { entries, hardState }: MessageOf<'storage-append'>,
  ): Promise<void> {
    if (hardState !== null) this.#newest = hardState
    const newest = this.#newest
    // Entries before the snapshot must not be applied after it.
    await this.#settled()
    // After a crash in between, the log lacks the entries. So the commit index must not include them.
    const commit = Math.min(newest.commit, snapshot.index)
    await this.#hooks.onSnapshotAccepted(snapshot, { ...newest, commit })
    if (entries.length > 0) await this.#store.persist({ entries, hardState: newest })
    this.#durable = newest
  }

  /** Takes all appends up to the next snapshot. A snapshot is written alone. */
  #dequeueAppends(): readonly MessageOf<'storage-append'>[] {
    const at = this.#appends.findIndex((message) => message.snapshot !== null)
    return at === -1 ? this.#appends.splice(0) : this.#appends.splice(0, at)
  }

  /**
   * Applies all committed entries in memory, even without disk space. The log already holds them, so callers get their
   * results.
   */
  async #applyAll(): Promise<void> {
    try {
      // New entries go to the disk and to other members first, which then work in parallel.
      await Promise.resolve()
      while (this.#applies.length > 0 && !this.#isStopped) {
        for (const message of this.#applies.splice(0)) {
          const batch = await this.#hooks.onCommitted(message.entries)
          this.#applied.push(batch)
          // Acknowledge as soon as memory is updated: a membership change in the core must not wait for the disk.
          this.#deliver(message.responses)
        }
        this.#writing ??= this.#writeApplied()
      }
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#applying = null
    }
  }

  /** Passes applied batches to the store when there is space. Never rejects: a failure stops the loop. */
  async #writeApplied(): Promise<void> {
    try {
      // Encoding takes longer than answering the waiting callers. So they are answered first, and the next write can
      // arrive.
      await nextTurn(this.#clock)
      while (this.#applied.length > 0) {
        const room = this.#hooks.untilRoom()
        if (room !== null) await room
        // `stop` waits for applied batches, but not for a full disk: the log holds the entries.
        if (room !== null && this.#isStopped) break
        for (const batch of this.#applied.splice(0)) {
          this.#store.apply(batch).catch((error: unknown) => this.#fail(error))
        }
      }
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#writing = null
    }
  }

  #deliver(responses: readonly Message[]): void {
    if (this.#isStopped) return
    for (const response of responses) this.#route(response)
    this.wakeIfReady()
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#hooks.onFatal(error)
  }
}

/** Merges the entries of several appends. A later append replaces the entries that it overlaps. */
function mergeEntries(batch: readonly MessageOf<'storage-append'>[]): readonly Entry[] {
  if (batch.length === 1) return batch[0]?.entries ?? []
  const merged: Entry[] = []
  for (const { entries } of batch) {
    const first = entries[0]
    if (first === undefined) continue
    while ((merged.at(-1)?.index ?? -1) >= first.index) merged.pop()
    for (const entry of entries) merged.push(entry)
  }
  return merged
}
