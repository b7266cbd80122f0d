import type { Clock } from '../../base/clock.ts'
import { NO_NODE, type NodeId } from '../../raft/messages.ts'
import type { RawNode } from '../../raft/raw-node.ts'

/** Turns per election timeout. One turn is long enough for a request, a vote and a sync. */
const TURNS = 10

/** One candidate's turn: its number, the number of candidates, and the term and last index when the turns began. */
type Turn = {
  readonly turn: number
  readonly heirs: number
  readonly term: number
  readonly lastIndex: number
}

/**
 * Starts an election immediately if there is certainly no leader: its process has ended, which its connections show immediately, or
 * the cluster was just founded. The election timeout is only needed for leaders that fall silent.
 *
 * This is an optimisation, and safe. The node forgets its leader, so that it may vote, and campaigns with a pre-vote. A majority that
 * has also lost the leader must grant it: Raft thesis 4.2.3, 9.6. The voters take turns by ascending id, or each would vote for
 * itself. A voter whose log is behind only loses its turn.
 */
export class Succession {
  readonly #raw: RawNode
  readonly #clock: Clock
  readonly #turnMs: number
  readonly #wake: () => void

  constructor(options: {
    readonly raw: RawNode
    readonly clock: Clock
    readonly electionMs: number
    readonly wake: () => void
  }) {
    this.#raw = options.raw
    this.#clock = options.clock
    this.#turnMs = options.electionMs / TURNS
    this.#wake = options.wake
  }

  /** The process of a member has probably ended. */
  onGone(id: NodeId): void {
    const raw = this.#raw
    if (raw.role !== 'follower' || raw.leader !== id) return
    raw.forgetLeader()
    this.#wake()
    this.#campaignInTurn(id)
  }

  /** This node has just started. The founders of a cluster have no earlier leader to wait for. */
  onBegin(): void {
    if (this.#raw.status().vote === NO_NODE) this.#campaignInTurn(NO_NODE)
  }

  #campaignInTurn(gone: NodeId): void {
    const { id: own, term, lastIndex, confState } = this.#raw.status()
    const heirs = confState.voters.filter((voter) => voter !== gone).toSorted((a, b) => a - b)
    const place = heirs.indexOf(own)
    if (place !== -1)
      this.#await({ turn: place, ms: place * this.#turnMs, heirs: heirs.length, term, lastIndex })
  }

  #await(next: Turn & { readonly ms: number }): void {
    this.#clock.after(next.ms, () => this.#campaign(next))
  }

  #campaign({ turn, heirs, term, lastIndex }: Turn): void {
    const { role, leader, term: now } = this.#raw
    if (leader !== NO_NODE || role === 'leader') return
    // New entries show that a leader was elected meanwhile. Its loss starts new turns, and its transfer needs none.
    if (this.#raw.lastIndex !== lastIndex) return
    // In a new term, another election is running. A candidate that has not won by now has a split vote, and tries
    // again.
    if (now === term || role === 'candidate') {
      this.#raw.campaign()
      this.#wake()
    }
    // Other voters may not have noticed the loss, or not have started yet. So each voter gets several turns, until the
    // election timeout takes over.
    const after = turn + heirs
    if (after < TURNS)
      this.#await({ turn: after, ms: heirs * this.#turnMs, heirs, term, lastIndex })
  }
}
