import { assert } from '#shared/base/assert.ts'
import { entersJoint, leavesJoint, type ConfChange } from './conf-change.ts'
import { becomeFollower } from './election.ts'
import { describeMembership, hex } from './log/log-text.ts'
import {
  changeSimply,
  toConfState,
  enterJoint,
  leaveJoint,
  NO_MEMBERS,
  restoreMembers,
  type ChangeResult,
  type Members,
} from './membership.ts'
import { NO_NODE, type ConfState, type NodeId } from './messages.ts'
import type { Raft } from './raft.ts'
import { completeConfirmedReads } from './reads.ts'
import { broadcastAppend, maybeCommit, probeAll } from './replication.ts'

/** Returns the members after `change`, or why the change is not allowed. Does not modify anything. */
export function changeMembers(raft: Raft, change: ConfChange): ChangeResult {
  const members = raft.tracker.members()
  const newcomer = raft.newcomer()
  if (leavesJoint(change)) return leaveJoint(members, newcomer)
  if (!entersJoint(change)) return changeSimply(members, change.changes, newcomer)
  const autoLeave = change.transition !== 'joint-explicit'
  return enterJoint(members, change.changes, { autoLeave, newcomer })
}

/** Applies a committed membership change. The change was checked when it was proposed, so a refusal here is a bug. */
export function applyConfChange(raft: Raft, change: ConfChange): ConfState {
  const changed = changeMembers(raft, change)
  assert(
    changed.ok,
    `a committed membership change can be applied: ${changed.ok ? '' : changed.reason}`,
  )
  return switchTo(raft, changed.members)
}

/** Restores the membership of a snapshot, or of the storage after a restart. */
export function restoreConfState(raft: Raft, confState: ConfState): void {
  raft.tracker.adopt(NO_MEMBERS)
  const restored = restoreMembers(confState, raft.newcomer())
  assert(restored.ok, `a stored membership can be restored: ${restored.ok ? '' : restored.reason}`)
  const reached = switchTo(raft, restored.members)
  assert(isSameConfState(confState, reached), 'a restored membership is the one that was stored')
}

/** Activates `members`, and commits or replicates accordingly if this node is the leader. */
function switchTo(raft: Raft, members: Members): ConfState {
  const { tracker } = raft
  tracker.adopt(members)
  raft.log?.info(
    `${hex(raft.id)} switched to configuration ${describeMembership(tracker.membership)}`,
  )
  const confState = toConfState(tracker.membership)
  if (raft.role !== 'leader') return confState

  const own = tracker.get(raft.id)
  if (own === undefined || own.isLearner) {
    // A removed leader keeps replicating without counting itself, until it steps down. Raft thesis 4.2.2.
    if (raft.options.stepDownOnRemoval) becomeFollower(raft, raft.term, NO_NODE)
    return confState
  }
  // A smaller quorum may have committed more entries. If not, probe new members now instead of at the next heartbeat.
  if (maybeCommit(raft)) broadcastAppend(raft)
  else probeAll(raft)
  completeConfirmedReads(raft)
  if (raft.leadTransferee !== NO_NODE && !tracker.isVoter(raft.leadTransferee)) {
    raft.leadTransferee = NO_NODE
  }
  return confState
}

function isSameConfState(a: ConfState, b: ConfState): boolean {
  return (
    a.autoLeave === b.autoLeave &&
    isSameSet(a.voters, b.voters) &&
    isSameSet(a.learners, b.learners) &&
    isSameSet(a.votersOutgoing, b.votersOutgoing) &&
    isSameSet(a.learnersNext, b.learnersNext)
  )
}

function isSameSet(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && new Set([...a, ...b]).size === a.length
}
