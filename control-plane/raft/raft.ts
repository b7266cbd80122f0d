import { assert } from '#shared/base/assert.ts'
import type { Random } from '#shared/base/random.ts'
import { Inflights } from './inflights.ts'
import type { NewMemberProgress } from './membership.ts'
import { NO_NODE, type HardState, type Message, type MessageOf, type NodeId } from './messages.ts'
import { resolveBound, type RaftLogger, type RaftOptions } from './options.ts'
import { Progress } from './progress.ts'
import { RaftLog } from './log/raft-log.ts'
import { ReadIndex, type PendingRead } from './read-index.ts'
import type { ReadState, Role } from './ready.ts'
import { Tracker } from './tracker.ts'

/**
 * The consensus state of one replica, shared by the files that implement the algorithm:
 *
 *   step.ts         term rules, then one file per role: step-leader, step-follower, step-candidate
 *   election.ts     role changes           replication.ts  appends, commit      proposal.ts  new entries
 *   reads.ts        ReadIndex              configure.ts    active membership    clock.ts     ticks
 *
 * Deterministic: no clock, no disk, no hidden randomness. The same calls produce the same messages.
 */
export class Raft {
  readonly id: NodeId
  readonly log: RaftLogger | null
  readonly options: RaftOptions
  readonly raftLog: RaftLog
  readonly tracker = new Tracker()
  readonly messageBytesMax: number
  readonly uncommittedBytesMax: number
  readonly #random: Random

  /** Latest term seen. Never decreases. Persisted before any message that depends on it. */
  term = 0
  /** The candidate this node voted for in `term`; at most one per term (Raft thesis 3.4). */
  vote: NodeId = NO_NODE
  role: Role = 'follower'
  /** The leader of `term`, if known. */
  leader: NodeId = NO_NODE
  /** The target of a leadership transfer. Proposals are refused until the transfer ends. */
  leadTransferee: NodeId = NO_NODE
  /** A new membership change may be proposed only after this index is applied: one change at a time. */
  pendingConfIndex = 0
  /** Payload bytes proposed in this term and not yet applied. May be too low, never too high. */
  uncommittedBytes = 0

  /** Ticks since the last message from a leader, or since a leader's last quorum check. */
  electionElapsed = 0
  heartbeatElapsed = 0
  /** Election timeout in ticks, drawn again on every role change. */
  electionTimeout = 0

  /** Messages that do not depend on this node's disk. Never addressed to this node itself. */
  messages: Message[] = []
  /** Votes and acknowledgements. They are sent after all unstable state is durable (Raft thesis 3.8). */
  messagesAfterPersist: Message[] = []
  readStates: ReadState[] = []
  /** Reads that arrived before this leader committed an entry of its term (Raft thesis 6.4). */
  postponedReads: PendingRead[] = []
  reads = new ReadIndex()

  constructor(options: RaftOptions) {
    this.id = options.id
    this.log = options.log
    this.options = options
    this.messageBytesMax = options.messageBytesMax
    this.uncommittedBytesMax = resolveBound(options.uncommittedBytesMax)
    this.#random = options.random
    const applyingBytesMax = resolveBound(options.committedBytesMax || options.messageBytesMax)
    this.raftLog = new RaftLog(options.storage, applyingBytesMax, options.log)
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.raftLog.committed }
  }

  /**
   * Restores the persisted state. The stored commit index may be below the first retained index: with asynchronous
   * writes, entries are applied before it is written.
   */
  loadHardState(state: HardState): void {
    assert(state.commit <= this.raftLog.lastIndex(), 'committed entries are never lost')
    this.raftLog.commitTo(state.commit)
    this.term = state.term
    this.vote = state.vote
  }

  send(message: Message): void {
    assert(message.to !== this.id, 'only votes and acknowledgements go to oneself')
    this.messages.push(message)
  }

  /**
   * Queues a vote or an acknowledgement until the state it depends on is durable. Rejections wait too: they may depend
   * on a vote or on entries that are not durable yet, and are too rare to optimise.
   */
  sendAfterPersist(message: MessageOf<'app-resp' | 'vote-resp' | 'pre-vote-resp'>): void {
    this.messagesAfterPersist.push(message)
  }

  /** Clears the state of the old role, and the vote if the term is new. */
  reset(term: number): void {
    if (this.term !== term) {
      assert(term > this.term, 'terms never fall')
      this.term = term
      this.vote = NO_NODE
    }
    this.leader = NO_NODE
    this.leadTransferee = NO_NODE
    this.electionElapsed = 0
    this.heartbeatElapsed = 0
    this.drawElectionTimeout()
    const lastIndex = this.raftLog.lastIndex()
    this.tracker.reset((id, isLearner) => {
      const match = id === this.id ? lastIndex : 0
      return new Progress({ match, next: lastIndex + 1, isLearner, inflights: this.#window() })
    })
    this.pendingConfIndex = 0
    this.uncommittedBytes = 0
    this.reads = new ReadIndex()
    this.postponedReads = []
  }

  /** Random in [n, 2n - 1] ticks, so that two nodes rarely campaign at the same time (Raft thesis 3.4). */
  drawElectionTimeout(): void {
    const { electionTicks } = this.options
    this.electionTimeout = electionTicks + this.#random.below(electionTicks)
  }

  /** Whether this node may become leader: it is a voter and is not installing a snapshot. */
  isPromotable(): boolean {
    const progress = this.tracker.get(this.id)
    return progress !== undefined && !progress.isLearner && this.raftLog.unstable.snapshot === null
  }

  newcomer(): NewMemberProgress {
    return {
      lastIndex: this.raftLog.lastIndex(),
      inflightMessagesMax: this.options.inflightMessagesMax,
      inflightBytesMax: this.options.inflightBytesMax,
    }
  }

  #window(): Inflights {
    return new Inflights(this.options.inflightMessagesMax, this.options.inflightBytesMax)
  }
}
