import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type {
  AppliedBatch,
  AppliedChange,
  ClusterStatus,
  ClusterNode,
  FleetEventState,
  GatewayChannel,
  Identity,
  MembershipPort,
  NodeAddress,
  OutgoingBackup,
  PeerHandler,
  PeerIdentity,
  PeerNote,
  RestoredState,
  WriteRequest,
  WriteResponse,
} from '../ports.ts'
import type { Entry, Message, MessageOf, NodeId } from '../raft/messages.ts'
import { isLocalMessage, RawNode, type SoftState } from '../raft/raw-node.ts'
import { StateRepair } from './recovery/state-repair.ts'
import { lostEntries, noteLostEntries } from './recovery/lost-entries.ts'
import { Members } from './membership/members.ts'
import { noteRemoval } from './membership/removal.ts'
import { Snapshots } from './recovery/snapshots.ts'
import { Listeners } from '#shared/base/listeners.ts'
import type { Clock } from '../base/clock.ts'
import { runInSlices, yieldToEventLoop } from '#shared/process/slices.ts'
import { ROUTES_AT_ONCE } from '../state-machine/state.ts'
import { Applier, type ApplierHooks } from './applier.ts'
import { keepBootstrapped } from './bootstrap.ts'
import { ConsensusLoop, type LoopHooks } from './consensus-loop.ts'
import { coreOptions } from './core-options.ts'
import { Housekeeping } from './housekeeping.ts'
import { Leadership } from './leadership.ts'
import type { NodeOptions } from './node-options.ts'
import { NodeState } from './node-state.ts'
import { Proposals } from './proposals.ts'
import { Reads } from './reads.ts'
import { Ticker } from './ticker.ts'
import { UsageService } from './usage-service.ts'
import { Waiters } from './waiters.ts'

const SNAPSHOT_CHECK_MS = 100

/** A control-plane node. Combines consensus, state and storage, and implements the interface for the HTTP API. */
export class Node implements ClusterNode, PeerHandler {
  readonly identity: Identity
  readonly self: NodeAddress
  readonly state: NodeState
  readonly usage: UsageService
  readonly #options: NodeOptions
  readonly #raw: RawNode
  readonly #loop: ConsensusLoop
  readonly #applier: Applier
  readonly #proposals: Proposals
  readonly #reads: Reads
  readonly #snapshots: Snapshots
  readonly #leadership: Leadership
  readonly #members: Members
  readonly #housekeeping: Housekeeping
  readonly #healing: StateRepair
  readonly #compiler: TableCompiler
  readonly #ticker: Ticker
  readonly #applied: Waiters
  readonly #revisions: Waiters
  readonly #changes = new Listeners<[AppliedChange]>()
  readonly #resets = new Listeners()
  readonly onApplied = this.#changes.add
  readonly onReset = this.#resets.add
  readonly #stops: (() => void)[] = []
  #isStopping = false
  #stopped: Promise<void> | null = null
  #leadsSinceMs: number | null = null

  /** Restores the node from disk and starts it. The transport must already deliver to this node. */
  constructor(options: NodeOptions) {
    const { store, clock, transport, self } = options
    this.#options = options
    this.identity = options.identity
    this.self = self
    this.#applier = new Applier(store.restored, this.#applierHooks(), options)
    this.state = new NodeState(this.#applier, store, this)
    this.#raw = new RawNode(coreOptions(options, this.#applier))
    const wake = () => this.#loop.wake()
    this.#loop = new ConsensusLoop({
      raw: this.#raw,
      id: self.id,
      store,
      transport,
      clock,
      hooks: this.#hooks(),
    })
    this.#applied = new Waiters(clock, this.#applier.index)
    this.#revisions = new Waiters(clock, this.#applier.state.revision)
    this.#proposals = new Proposals({
      clock,
      whileBusy: (work) => this.whileBusy(work),
      gate: () => this.#members.gate,
      makeId: options.makeId,
      state: this.#applier.state,
      extensionRules: options.extensionRules,
      propose: (payloads) => this.#raw.propose(payloads) === 'ok',
      isClosed: () => this.#leadership.isHandingOver,
      assertWritable: () => this.#leadership.assertWritable(),
      wake,
      confirm: (revision) => this.#confirm(revision),
    })
    this.#reads = new Reads(clock, `${self.id}-${options.seed}`, (context) => {
      this.#raw.readIndex(context)
      wake()
    })
    const onFatal = (error: unknown) => this.#fail(error)
    const shared = { ...options, raw: this.#raw, applier: this.#applier, wake }
    this.#ticker = new Ticker({ ...shared, loop: this.#loop })
    this.#snapshots = new Snapshots({ ...shared, onFatal })
    this.#leadership = new Leadership({
      ...shared,
      address: (id) => this.#members.address(id),
      isHeard: (id) => this.#members.isHeard(id),
      flush: () => this.#proposals.flush(),
    })
    this.usage = new UsageService({ ...shared, gate: () => this.#members.gate })
    this.#members = new Members({
      ...shared,
      leadership: this.#leadership,
      readBarrier: (timeoutMs) => this.readBarrier(timeoutMs),
      failWaiting: (error) => this.#proposals.failWaiting(error),
      onRemoved: () => this.#endAsRemoved(),
    })
    this.#healing = new StateRepair({
      ...shared,
      loop: this.#loop,
      leadership: this.#leadership,
      digests: this.#members.digests,
      snapshots: this.#snapshots,
      adopt: (restored) => this.#adopt(restored),
    })
    this.#housekeeping = new Housekeeping({ ...shared, usage: this.usage })
    this.#compiler = new TableCompiler(shared, onFatal)
    this.#begin()
  }

  get isLeader(): boolean {
    return this.#raw.role === 'leader'
  }

  get ledForMs(): number {
    const since = this.#leadsSinceMs
    return this.isLeader && since !== null ? this.#options.clock.monotonic() - since : 0
  }

  leader(): NodeAddress | null {
    return this.#leadership.leader()
  }

  waitForLeader(timeoutMs: number): Promise<NodeAddress> {
    return this.#leadership.waitForLeader(timeoutMs)
  }

  /** See `ClusterNode.write`. */
  async write(request: WriteRequest): Promise<WriteResponse> {
    this.#assertRunning()
    await this.#leadership.untilWritable(4 * this.#options.electionMs)
    await this.#members.guard.admitWrite()
    const { action } = request
    if (request.isForwarded === true) this.#options.transport.expediteCommits?.()
    if (action.type !== 'rollback') return this.#proposals.submit(request, null)
    const config = await this.state.configAt(action.revision)
    this.#leadership.assertLeading()
    return this.#proposals.submit(request, config)
  }

  async readBarrier(timeoutMs: number): Promise<void> {
    this.#assertRunning()
    const index = await this.#reads.point(timeoutMs)
    await this.#applied.wait(index, timeoutMs, `log index ${index}`)
  }

  waitForRevision(revision: number, timeoutMs: number): Promise<void> {
    return this.#revisions.wait(revision, timeoutMs, `revision ${revision}`)
  }

  status(): ClusterStatus {
    return this.#members.view.status()
  }

  get deadMembersRemoved(): number {
    return this.#members.dead.removed
  }

  notReadyReason(): string | null {
    return this.#isStopping ? 'the node is stopping' : this.#members.notReadyReason()
  }

  get membership(): MembershipPort {
    return this.#members.service
  }

  openBackup(): Promise<OutgoingBackup> {
    const { store, clock } = this.#options
    const { clusterId } = this.identity
    return store.openBackup({ clusterId, node: this.self.name, nowMs: clock.now() })
  }

  rememberFleet(memory: FleetEventState | null): boolean {
    return this.#members.rememberFleet(memory)
  }

  get gateways(): GatewayChannel {
    return this.#members.gateways
  }

  whileBusy<T>(work: () => Promise<T>): Promise<T> {
    return this.#ticker.during(work)
  }

  /** Notifies the members that this process is about to pause, so that they do not start an election. */
  announcePause(): void {
    this.#ticker.announce()
  }

  onMessage(message: Message): void {
    // The API forwards writes to the leader, which runs the rules on them. So no node of this version sends proposals through Raft.
    if (isLocalMessage(message.type) || message.type === 'prop' || message.to !== this.self.id)
      return
    const lost = lostEntries(message, this.#raw)
    if (lost !== null) return this.#endAfter(() => noteLostEntries(this.#options.store.notes, lost))
    this.#raw.step(message)
    this.#loop.wakeIfReady()
  }

  /**
   * Heartbeats wait behind a large entry: 16 MiB take 1.3 s at 100 Mbit/s. So its bytes count as a heartbeat that commits
   * nothing and confirms no read. The leader could have sent it at the start of its term, and Raft tolerates late messages.
   */
  onSlowFrame(from: NodeId, term: number): void {
    this.onMessage({ type: 'heartbeat', from, to: this.self.id, term, commit: 0, context: '' })
  }

  onNote(from: NodeId, note: PeerNote): void {
    if (note.type === 'busy') this.#ticker.onBusy(from)
    if (note.type === 'progress') this.#members.view.onProgressNote(note.body)
    if (note.type === 'standing') this.#members.digests.onNote(from, note.body)
    if (note.type === 'gateways') this.#members.gateways.onNote(from, note.body)
    if (note.type === 'gateway-news') this.#members.gateways.onDeltaNote(from, note.body)
    if (note.type === 'counts') this.#members.gateways.onCountsNote(note.body)
  }

  onCall(from: PeerIdentity, call: PeerNote): Promise<unknown> {
    if (call.type === 'heal') return this.#healing.onCall(from.id, call.body)
    return this.#members.service.onCall(from, call)
  }

  onSnapshot(message: MessageOf<'snap'>, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#snapshots.receive(message, chunks)
  }

  onUnreachable(id: NodeId): void {
    this.#raw.reportUnreachable(id)
    this.#loop.wake()
  }

  onGone(id: NodeId): void {
    this.#leadership.onGone(id)
  }

  /**
   * Transfers leadership within `transferMs` if possible. Does nothing on a follower. New writes wait for the transfer,
   * and the node continues as a follower. Never rejects.
   */
  async handOver(transferMs: number): Promise<void> {
    if (this.#isStopping || !this.isLeader || this.#applier.confState.voters.length === 1) return
    const { logger } = this.#options
    try {
      const { name } = await this.#leadership.transfer(null, transferMs)
      logger.info({ leader: name }, 'handed leadership over')
    } catch (error) {
      if (this.isLeader) {
        logger.warn({ reason: describeError(error) }, 'stopping without transferring leadership')
      }
    }
  }

  /** Transfers leadership like `handOver`, then stops. Resolves when everything is on disk. */
  stop(transferMs: number): Promise<void> {
    return (this.#stopped ??= this.#stop(transferMs))
  }

  async #stop(transferMs: number): Promise<void> {
    await this.handOver(transferMs)
    if (this.#isStopping) return
    this.#isStopping = true
    this.#rejectAll(new RaftwayError('STOPPING', 'this node is stopping'))
    for (const stop of this.#stops) stop()
    await this.#housekeeping.stop()
    const stopped = this.#loop.stop()
    // Cancels the waits for disk space. The loop must know first that it is stopped.
    this.#members.stop()
    this.#healing.stop()
    await stopped
  }

  async #confirm(revision: number): Promise<void> {
    const timeoutMs = 2 * this.#options.electionMs
    await this.readBarrier(timeoutMs)
    await this.waitForRevision(revision, timeoutMs)
  }

  #endAsRemoved(): void {
    const { self, identity } = this
    const { store, clock } = this.#options
    const node = { name: self.name, identity, atMs: clock.now() }
    this.#endAfter(() => noteRemoval(store.notes, node))
  }

  /** Stores the reason with `note`, then stops the node with its error. `note` must not reject. */
  #endAfter(note: () => Promise<RaftwayError>): void {
    if (this.#isStopping) return
    this.#isStopping = true
    void note().then((error) => this.#fail(error))
  }

  #applierHooks(): ApplierHooks {
    return {
      applyConfChange: (change) => this.#raw.applyConfChange(change),
      consumeProposed: (data) => this.#proposals.consumeProposed(data),
      onWrite: (command, result) => this.#proposals.onApplied(command, result),
      onChange: (change) => this.#onChange(change),
      onMembership: (request) => this.#members.onApplied(request),
      onUsage: (id, applied) => this.usage.onApplied(id, applied),
    }
  }

  /** A revision was applied, on the leader or on a follower. */
  #onChange(change: AppliedChange): void {
    this.#members.digests.applied(change)
    this.#options.files?.update(change)
    this.#changes.emit(change)
  }

  #hooks(): LoopHooks {
    return {
      onGather: () => this.#proposals.flush(),
      onSoftState: (softState) => this.#onSoftState(softState),
      onReadState: (readState) => this.#reads.onReadState(readState),
      onCommitted: (entries) => this.#onCommitted(entries),
      // Never rejects: the core gets the result through reportSnapshot.
      onSnapshotNeeded: (message) => void this.#snapshots.send(message),
      onSnapshotAccepted: async (snapshot, hardState) =>
        this.#adopt(await this.#snapshots.install(snapshot, hardState)),
      untilRoom: () => this.#members.guard.untilRoom(),
      onFatal: (error) => this.#fail(error),
    }
  }

  #onSoftState(softState: SoftState): void {
    this.#leadsSinceMs = this.isLeader ? this.#options.clock.monotonic() : null
    const wasLeading = this.#leadership.isLeading
    this.#leadership.onSoftState(softState)
    if (wasLeading !== this.#leadership.isLeading) {
      const error = new RaftwayError('WRITE_UNCERTAIN', 'leadership changed during the write')
      if (wasLeading && this.#leadership.isHandingOver) {
        this.#proposals.handOff(error, 4 * this.#options.electionMs)
      } else {
        this.#proposals.abandon(error)
      }
      this.#members.abandon(error)
      this.usage.abandon(error)
    }
    const leader = this.#members.address(softState.leader)?.name ?? null
    this.#options.logger.info(
      { audit: true, role: softState.role, leader, term: this.#raw.term },
      'role or leader changed',
    )
  }

  async #onCommitted(entries: readonly Entry[]): Promise<AppliedBatch> {
    const batch = await this.#applier.apply(entries)
    this.#leadership.onApplied(batch.appliedTerm)
    this.#revisions.reach(this.#applier.state.revision)
    this.#applied.reach(batch.appliedIndex)
    this.#compiler.wake()
    return batch
  }

  #adopt(restored: RestoredState): void {
    this.#applier.reset(restored)
    this.#proposals.abandon(
      new RaftwayError('NOT_LEADER', 'this node is a follower'),
      this.#applier.state,
    )
    this.#members.setPeers()
    this.#leadership.onApplied(restored.appliedTerm)
    this.#revisions.reach(restored.revision)
    this.#applied.reach(restored.appliedIndex)
    this.#members.digests.reset()
    this.#options.files?.reset(this.state)
    this.#resets.emit()
    this.#compiler.wake()
  }

  #startTimers(): void {
    const { clock, tickMs } = this.#options
    this.#stops.push(
      clock.every(tickMs, () => {
        this.#ticker.tick()
        this.#reads.onTick()
        this.#loop.wake()
      }),
      keepBootstrapped(this.#options, {
        raw: this.#raw,
        applier: this.#applier,
        gate: this.#members.gate,
      }),
      clock.every(SNAPSHOT_CHECK_MS, () => void this.#snapshots.dropUnused(this.#applier.index)),
    )
  }

  #begin(): void {
    this.#options.files?.reset(this.state)
    this.#compiler.wake()
    this.#members.setPeers()
    this.#startTimers()
    // The node may have crashed after applying its own removal.
    this.#members.endIfRemoved()
    this.#leadership.succession.onBegin()
    // A single voter needs no election timeout.
    const { voters, votersOutgoing } = this.#applier.confState
    if (voters.length !== 1 || voters[0] !== this.self.id || votersOutgoing.length > 0) return
    this.#raw.campaign()
    this.#loop.wake()
  }

  #rejectAll(error: RaftwayError): void {
    // Other members may still commit entries from the log of a stopping node.
    const uncertain = new RaftwayError('WRITE_UNCERTAIN', 'the node stopped during the write')
    this.#proposals.abandon(uncertain)
    this.#members.abandon(uncertain)
    this.usage.abandon(uncertain)
    this.#reads.rejectAll(error)
    this.#applied.rejectAll(error)
    this.#revisions.rejectAll(error)
    this.#leadership.rejectAll(error)
  }

  #fail(error: unknown): void {
    this.#isStopping = true
    this.#rejectAll(new RaftwayError('STOPPING', 'this node is stopping', { cause: error }))
    for (const stop of this.#stops) stop()
    // The loop writes nothing more, so there is no need to wait for it.
    void this.#loop.stop()
    this.#members.stop()
    this.#healing.stop()
    this.#options.onFatal(error)
  }

  #assertRunning(): void {
    if (this.#isStopping) throw new RaftwayError('STOPPING', 'this node is stopping')
  }
}

/**
 * How long changes are collected. Several changes of one definition are then compiled once. Compiling after half a
 * second took an eighth of a follower's time per write.
 */
const GATHER_MS = 5_000
/** Compile earlier if this many definitions wait. The first write of a new leader waits for them, about 40 ms. */
const GATHERED_MAX = 4_096

/**
 * Updates the routing table of a node that does not lead. Runs in the background, so that a large transaction
 * does not block the node. Readers of the table always get a complete one.
 */
class TableCompiler {
  readonly #clock: Clock
  readonly #applier: Applier
  readonly #onError: (error: unknown) => void
  #isRunning = false
  /** Cancels the wait for more changes; null if nothing waits. */
  #cancel: (() => void) | null = null

  constructor(
    { clock, applier }: { readonly clock: Clock; readonly applier: Applier },
    onError: (error: unknown) => void,
  ) {
    this.#clock = clock
    this.#applier = applier
    this.#onError = onError
  }

  /** Call it when there may be changes to compile. */
  wake(): void {
    if (this.#isRunning) return
    this.#cancel ??= this.#clock.after(GATHER_MS, () => this.#run())
    if (this.#applier.state.uncompiledCount >= GATHERED_MAX) this.#run()
  }

  #run(): void {
    this.#cancel?.()
    this.#cancel = null
    this.#isRunning = true
    // The turn that applied a large write has already run long enough.
    yieldToEventLoop(this.#clock)
      .then(() => runInSlices(this.#compile(), this.#clock))
      .catch(this.#onError)
      .finally(() => {
        this.#isRunning = false
      })
  }

  *#compile(): Generator<undefined, void> {
    while (this.#applier.state.compileSome(ROUTES_AT_ONCE) > 0) yield
  }
}
