import { NO_NODE } from './messages.ts'
import type { Raft } from './raft.ts'
import { step } from './step.ts'

/**
 * Advances the clock by one tick. A leader sends heartbeats and checks its quorum; other roles count towards an
 * election.
 */
export function tick(raft: Raft): void {
  if (raft.role === 'leader') tickLeader(raft)
  else tickElection(raft)
}

function tickElection(raft: Raft): void {
  raft.electionElapsed++
  if (raft.electionElapsed < raft.electionTimeout) return
  // A voter forgets a silent leader when it campaigns. A learner would believe forever that it is up to date.
  if (raft.tracker.get(raft.id)?.isLearner === true) raft.leader = NO_NODE
  if (!raft.isPromotable()) return
  raft.electionElapsed = 0
  step(raft, { type: 'hup', from: raft.id, to: raft.id, term: 0 })
}

function tickLeader(raft: Raft): void {
  const { checkQuorum, electionTicks, heartbeatTicks } = raft.options
  const local = { from: raft.id, to: raft.id, term: 0 }
  raft.heartbeatElapsed++
  raft.electionElapsed++
  if (raft.electionElapsed >= electionTicks) {
    raft.electionElapsed = 0
    if (checkQuorum) step(raft, { type: 'check-quorum', ...local })
    // The transfer did not finish within an election timeout, so the leader accepts proposals again. Raft thesis 3.10.
    if (raft.role === 'leader') raft.leadTransferee = NO_NODE
  }
  if (raft.role !== 'leader' || raft.heartbeatElapsed < heartbeatTicks) return
  raft.heartbeatElapsed = 0
  step(raft, { type: 'beat', ...local })
}
