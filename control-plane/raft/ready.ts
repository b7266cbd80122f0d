import type { ConfState, Entry, HardState, Message, NodeId, SnapshotMeta } from './messages.ts'
import type { ProgressState } from './progress.ts'

export type Role = 'follower' | 'candidate' | 'pre-candidate' | 'leader'

/** State that need not survive a restart. `leader` is `NO_NODE` while unknown. */
export type SoftState = { readonly leader: NodeId; readonly role: Role }

/** The read with this `context` is linearizable once `index` is applied on this node (Raft thesis 6.4). */
export type ReadState = { readonly index: number; readonly context: string }

/**
 * Work for the shell, to be done in this order. Null and empty fields need no work.
 *
 *   synchronous mode   write hardState, entries and snapshot (durably if `mustSync`); then send the messages;
 *                      apply the snapshot, then `committed`; then call `advance()`
 *   asynchronous mode  send the messages immediately. Those to `APPEND_THREAD` and `APPLY_THREAD` carry the other
 *                      fields and the responses to deliver when that work is done. Do not call `advance()`
 *
 * The caller owns the arrays. Their entries are shared and must not be modified.
 */
export type Ready = {
  readonly softState: SoftState | null
  readonly hardState: HardState | null
  readonly readStates: readonly ReadState[]
  readonly entries: readonly Entry[]
  readonly snapshot: SnapshotMeta | null
  readonly committed: readonly Entry[]
  readonly messages: readonly Message[]
  /** Whether the write must be durable before the messages are sent; false if only the commit index changed. */
  readonly mustSync: boolean
}

/**
 * `dropped`: there is no leader, leadership is being transferred, the uncommitted limit is reached, or the sender is
 * not a member. Nothing changed.
 */
export type Outcome = 'ok' | 'dropped'

/** Replication progress of one member, as the leader knows it. */
export type ProgressStatus = {
  readonly match: number
  readonly next: number
  readonly state: ProgressState
  readonly pendingSnapshot: number
  readonly isLearner: boolean
  readonly isPaused: boolean
  readonly recentActive: boolean
  readonly inflightMessages: number
  readonly isInflightFull: boolean
}

/** A copy of the core's state for status output and metrics. */
export type Status = {
  readonly id: NodeId
  readonly term: number
  readonly vote: NodeId
  readonly commit: number
  readonly applied: number
  readonly lastIndex: number
  readonly leader: NodeId
  readonly role: Role
  readonly leadTransferee: NodeId
  readonly confState: ConfState
  readonly hasJointMembership: boolean
  /** Progress of every member by ascending id; null unless this node is the leader. */
  readonly progress: ReadonlyMap<NodeId, ProgressStatus> | null
}
