import { assert } from '#shared/base/assert.ts'
import { payloadBytes, ZERO_ID } from './entry.ts'
import { describeProgress, hex } from './log/log-text.ts'
import type { Entry, NodeId } from './messages.ts'
import type { Progress } from './progress.ts'
import type { Raft } from './raft.ts'

const NOTHING: readonly Entry[] = []

/** Sends `to` the next entries and the commit index, even if there are no new entries. */
export function sendAppend(raft: Raft, to: NodeId): void {
  const progress = raft.tracker.must(to)
  if (!progress.isPaused) appendOrSnapshot(raft, to, { progress, skipIfEmpty: false })
}

/** Sends `to` all pending entries that fit in its window. Sends no empty messages. */
export function sendPendingAppends(raft: Raft, to: NodeId): void {
  const progress = raft.tracker.must(to)
  // Terminates: a probe pauses after one message, and a full window pauses the flow.
  while (!progress.isPaused && appendOrSnapshot(raft, to, { progress, skipIfEmpty: true }));
}

/** Sends each other member at most one append message. Sends no empty messages. */
export function probeAll(raft: Raft): void {
  for (const id of raft.tracker.ids) {
    const progress = raft.tracker.must(id)
    if (id === raft.id || progress.isPaused) continue
    appendOrSnapshot(raft, id, { progress, skipIfEmpty: true })
  }
}

/** Sends every other member its missing entries and the commit index. */
export function broadcastAppend(raft: Raft): void {
  for (const id of raft.tracker.ids) if (id !== raft.id) sendAppend(raft, id)
}

/** Sends every other member a heartbeat. It also carries the newest read that waits for a quorum. */
export function broadcastHeartbeat(raft: Raft): void {
  const context = raft.reads.heartbeatContext()
  for (const id of raft.tracker.ids) {
    if (id === raft.id) continue
    const progress = raft.tracker.must(id)
    // A follower must not commit entries beyond its matching index: they may still be replaced.
    const commit = Math.min(progress.match, raft.raftLog.committed)
    raft.send({ type: 'heartbeat', from: raft.id, to: id, term: raft.term, commit, context })
    progress.sentCommit = commit
  }
}

/**
 * Commits what a quorum holds, if the entry is of the current term. Returns whether the commit index moved. Raft thesis
 * 3.6.2.
 */
export function maybeCommit(raft: Raft): boolean {
  return raft.raftLog.maybeCommit({ term: raft.term, index: raft.tracker.committed() })
}

/**
 * Whether this leader has committed an entry of its term. Only then does it know the latest commit index (Raft thesis
 * 6.4).
 */
export function hasCommittedInTerm(raft: Raft): boolean {
  return raft.raftLog.termOrZero(raft.raftLog.committed) === raft.term
}

/**
 * Appends the leader's own entries, and acknowledges them to itself once they are durable. Only then does the leader
 * count towards the quorum (Raft thesis 10.2.1).
 */
export function appendOwn(raft: Raft, entries: readonly Entry[]): void {
  raft.raftLog.append(entries)
  raft.sendAfterPersist({
    type: 'app-resp',
    from: raft.id,
    to: raft.id,
    term: raft.term,
    index: raft.raftLog.lastIndex(),
    reject: false,
    hint: ZERO_ID,
  })
}

/** Tells the follower to start an election immediately. */
export function sendTimeoutNow(raft: Raft, to: NodeId): void {
  raft.send({ type: 'timeout-now', from: raft.id, to, term: raft.term })
}

/** Sends one append or snapshot. Returns whether a message was sent. The follower must not be paused. */
function appendOrSnapshot(
  raft: Raft,
  to: NodeId,
  options: { readonly progress: Progress; readonly skipIfEmpty: boolean },
): boolean {
  const { progress, skipIfEmpty } = options
  const { raftLog } = raft
  const prevIndex = progress.next - 1
  const prevTerm = raftLog.term(prevIndex)
  // The entry before `next` was compacted.
  if (prevTerm === null) return sendSnapshot(raft, to, progress)

  // With a full window, only empty messages are sent. If the whole window was lost, the response to one of them
  // restarts the flow.
  const isThrottled = progress.state === 'replicate' && progress.inflights.full
  const entries = isThrottled ? NOTHING : raftLog.entries(progress.next, raft.messageBytesMax)
  if (skipIfEmpty && (entries === null || entries.length === 0)) return false
  if (entries === null) return sendSnapshot(raft, to, progress)

  const commit = raftLog.committed
  raft.send({
    type: 'app',
    from: raft.id,
    to,
    term: raft.term,
    prev: { term: prevTerm, index: prevIndex },
    entries,
    commit,
  })
  progress.sentEntries(entries.length, payloadBytes(entries))
  progress.sentCommit = commit
  return true
}

function sendSnapshot(raft: Raft, to: NodeId, progress: Progress): boolean {
  const { log, raftLog } = raft
  if (!progress.recentActive) {
    log?.debug(`ignore sending snapshot to ${hex(to)} since it is not recently active`)
    return false
  }
  const snapshot = raftLog.snapshot()
  if (snapshot === null) {
    log?.debug(
      `${hex(raft.id)} failed to send snapshot to ${hex(to)} because snapshot is temporarily unavailable`,
    )
    return false
  }
  assert(snapshot.index > 0, 'a snapshot stands for at least one entry')
  log?.debug(
    `${hex(raft.id)} [firstindex: ${raftLog.firstIndex()}, commit: ${raftLog.committed}] ` +
      `sent snapshot[index: ${snapshot.index}, term: ${snapshot.term}] ` +
      `to ${hex(to)} [${describeProgress(progress)}]`,
  )
  progress.becomeSnapshot(snapshot.index)
  log?.debug(
    `${hex(raft.id)} paused sending replication messages to ${hex(to)} [${describeProgress(progress)}]`,
  )
  raft.send({ type: 'snap', from: raft.id, to, term: raft.term, snapshot })
  return true
}
