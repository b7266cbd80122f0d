import { assert } from '#shared/base/assert.ts'
import type { Inflights } from './inflights.ts'

/**
 * How the leader replicates to one follower:
 *
 *   probe      one message per interval, until the follower reports where its log matches
 *   replicate  optimistic: `next` advances when entries are sent, the inflight window bounds them
 *   snapshot   nothing is sent until the snapshot is reported or acknowledged
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot'

/**
 * What a leader knows about one member, itself included. Only valid on the leader. Source: Raft thesis 3.5 (nextIndex,
 * matchIndex); etcd-io/raft tracker/progress.go.
 */
export class Progress {
  /** Highest index known to match. 0 ≤ match < next. Never decreases within a term. */
  match: number
  /** Next index to send. Entries between match and next are in flight. In snapshot state: pendingSnapshot + 1. */
  next: number
  /** Highest commit index sent that the follower has probably received. */
  sentCommit = 0
  state: ProgressState = 'probe'
  /** Index of the snapshot that was sent; 0 outside the snapshot state. */
  pendingSnapshot = 0
  /** Whether the follower responded since the last quorum check. Always true for the leader itself. */
  recentActive = false
  /** A probe is in flight, or the window is full. Send nothing until the next append or heartbeat response. */
  isFlowPaused = false
  isLearner: boolean
  readonly inflights: Inflights

  constructor(init: {
    readonly match: number
    readonly next: number
    readonly isLearner: boolean
    readonly inflights: Inflights
  }) {
    this.match = init.match
    this.next = init.next
    this.isLearner = init.isLearner
    this.inflights = init.inflights
  }

  /** A copy that shares the inflight window. Membership changes modify only `isLearner`. */
  clone(): Progress {
    const copy = new Progress(this)
    copy.sentCommit = this.sentCommit
    copy.state = this.state
    copy.pendingSnapshot = this.pendingSnapshot
    copy.recentActive = this.recentActive
    copy.isFlowPaused = this.isFlowPaused
    return copy
  }

  get isPaused(): boolean {
    return this.state === 'snapshot' || this.isFlowPaused
  }

  /** Restarts probing after `match`, or after the snapshot if it was delivered. */
  becomeProbe(): void {
    const after = this.state === 'snapshot' ? this.pendingSnapshot : 0
    this.#enter('probe')
    this.next = Math.max(this.match, after) + 1
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
  }

  becomeReplicate(): void {
    this.#enter('replicate')
    this.next = this.match + 1
  }

  becomeSnapshot(index: number): void {
    this.#enter('snapshot')
    this.pendingSnapshot = index
    this.next = index + 1
    this.sentCommit = index
  }

  /** Records an append of `count` entries starting at `next`. A probe may repeat them, so its `next` does not move. */
  sentEntries(count: number, bytes: number): void {
    assert(this.state !== 'snapshot', 'nothing is appended while a snapshot is under way')
    if (this.state === 'probe') {
      if (count > 0) this.isFlowPaused = true
      return
    }
    if (count > 0) {
      this.next += count
      this.inflights.add(this.next - 1, bytes)
    }
    // A full window pauses the flow until a response arrives.
    this.isFlowPaused = this.inflights.full
  }

  /** Whether sending `commit` now could advance the follower's commit index. */
  canBumpCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1
  }

  /** Records an acknowledgement of `index`. Returns false if it is stale. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false
    this.match = index
    this.next = Math.max(this.next, index + 1)
    this.isFlowPaused = false
    return true
  }

  /** Records a rejection of the append after `rejected`. Returns false if it is stale. Raft thesis 3.5. */
  maybeDecrease(rejected: number, matchHint: number): boolean {
    if (this.state === 'replicate') {
      // Messages may be reordered: an index that already matched cannot be rejected any more.
      if (rejected <= this.match) return false
      this.next = this.match + 1
      this.sentCommit = Math.min(this.sentCommit, this.next - 1)
      return true
    }
    // Only one probe is in flight, so a response to any other message is stale.
    if (this.next - 1 !== rejected) return false
    this.next = Math.max(Math.min(rejected, matchHint + 1), this.match + 1)
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
    this.isFlowPaused = false
    return true
  }

  #enter(state: ProgressState): void {
    this.isFlowPaused = false
    this.pendingSnapshot = 0
    this.state = state
    this.inflights.reset()
  }
}
