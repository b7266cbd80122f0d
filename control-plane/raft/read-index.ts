import type { NodeId } from './messages.ts'
import { committedIndex, type AckedIndexer, type Voters } from './quorum.ts'

/** A read that waits for confirmation of leadership. */
export type PendingRead = {
  /** The requesting node; `NO_NODE` or the leader's own id for a local read. */
  readonly from: NodeId
  readonly context: string
  /** The commit index when the read arrived. The response must reflect at least this index. */
  readonly index: number
}

/**
 * Reads that wait for a heartbeat quorum, in order of arrival (Raft thesis 6.4). Every heartbeat carries the number of
 * the newest read, so one round trip confirms all reads up to it. A node that acknowledges number n still followed this
 * leader after read n arrived. Numbers are unique within a term; each term starts with a new object.
 */
export class ReadIndex implements AckedIndexer {
  #waiting: PendingRead[] = []
  /** Number of confirmed reads. Read `#confirmed + 1` is the first that waits. */
  #confirmed = 0
  readonly #acknowledged = new Map<NodeId, number>()

  add(read: PendingRead): void {
    this.#waiting.push(read)
  }

  /** The context for heartbeats; empty if no read waits. */
  heartbeatContext(): string {
    return this.#waiting.length === 0 ? '' : String(this.#confirmed + this.#waiting.length)
  }

  /** Records that `from` acknowledged a heartbeat with `context`. Late responses have no effect. */
  acknowledge(from: NodeId, context: string): void {
    const number = Number(context)
    if (context === '' || !Number.isSafeInteger(number)) return
    const issued = this.#confirmed + this.#waiting.length
    const before = this.#acknowledged.get(from) ?? 0
    this.#acknowledged.set(from, Math.max(before, Math.min(number, issued)))
  }

  acknowledged(voter: NodeId): number | null {
    return this.#acknowledged.get(voter) ?? null
  }

  /** Removes and returns the reads that a quorum of `voters` has confirmed, oldest first. */
  dequeueConfirmed(voters: Voters): readonly PendingRead[] {
    if (this.#waiting.length === 0) return []
    const confirmed = Math.min(committedIndex(voters, this), this.#confirmed + this.#waiting.length)
    if (confirmed <= this.#confirmed) return []
    const taken = this.#waiting.splice(0, confirmed - this.#confirmed)
    this.#confirmed = confirmed
    return taken
  }
}
