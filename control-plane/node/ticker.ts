import type { Clock } from '../base/clock.ts'
import type { NodeId, Transport } from '../ports.ts'
import { NO_NODE } from '../raft/messages.ts'
import type { RawNode } from '../raft/raw-node.ts'
import { listMembers, type Applier } from './applier.ts'
import type { ConsensusLoop } from './consensus-loop.ts'

/** While a member is busy, election timeouts are this many times as long. */
const BUSY_FACTOR = 5
/** Each failed election doubles the election timeout, up to this factor. */
const BACKOFF_FACTOR_MAX = 16

type TickerOptions = {
  readonly raw: Pick<RawNode, 'tick' | 'heartbeat' | 'role' | 'leader' | 'term'>
  readonly clock: Pick<Clock, 'monotonic'>
  readonly transport: Pick<Transport, 'sendNote'>
  readonly self: { readonly id: NodeId }
  readonly applier: Pick<Applier, 'confState'>
  readonly loop: Pick<ConsensusLoop, 'flush'>
  readonly tickMs: number
  readonly heartbeatMs: number
  readonly electionMs: number
}

/**
 * Drives the timers of the core, and keeps a busy leader from being replaced.
 *
 * - A late timer counts as one tick, and sockets are read between two ticks. So a busy node does not blame its peers.
 * - A leader sends heartbeats by the clock. Otherwise three slow turns of 100 ms would start an election.
 * - A node announces work that may pause it: a garbage collection after a large write takes 150 ms and more. The members
 *   then wait longer for each other, until BUSY_FACTOR election timeouts after the last announcement.
 * - Failed elections lengthen the timeout. An election needs two syncs, the candidate's and the voter's. On disks that need
 *   longer for them than the timeout, every election would otherwise be cut short by the next.
 *
 * This changes only when elections start. Raft is safe at any speed of its clocks, and reads use no leases (Raft thesis 3.9, 6.4). An
 * ended process is still replaced immediately: see `Succession`.
 */
export class Ticker {
  readonly #options: TickerOptions
  #tickedMs = Infinity
  #heartbeatMs = -Infinity
  #ticks = 0
  /** Number of running `during` calls, and when the next announcement for them is due. */
  #works = 0
  #announceMs = 0
  /** Timeouts are longer until this time, as long as this node has this leader. */
  #busy = { untilMs: -Infinity, leader: 0 }
  /** The latest election since the node lost its leader, and the factor for its timeout. */
  #election: { readonly term: number; readonly atMs: number; readonly factor: number } | null = null

  constructor(options: TickerOptions) {
    this.#options = options
  }

  /** Call it every `tickMs`. */
  tick(): void {
    const { raw, clock, tickMs, heartbeatMs } = this.#options
    const nowMs = clock.monotonic()
    const isLate = nowMs - this.#tickedMs >= 2 * tickMs
    this.#tickedMs = nowMs
    if (this.#works > 0 && nowMs >= this.#announceMs) this.announce()
    const isSlowed = nowMs < this.#busy.untilMs && raw.leader === this.#busy.leader
    const factor = Math.max(isSlowed ? BUSY_FACTOR : 1, this.#backoffFactor(nowMs))
    if (factor === 1 || ++this.#ticks % factor === 0) raw.tick()
    // The core counts ticks, so its own heartbeats are too rare now.
    const isDue = (isLate || isSlowed) && nowMs - this.#heartbeatMs >= heartbeatMs
    if (!isDue || raw.role !== 'leader') return
    this.#heartbeatMs = nowMs
    raw.heartbeat()
    // The next turn of the loop would come only after all waiting input.
    this.#options.loop.flush()
  }

  /** Runs `work`. If it lasts longer than a heartbeat, announces it until it ends. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const { clock, heartbeatMs } = this.#options
    if (this.#works++ === 0) this.#announceMs = clock.monotonic() + heartbeatMs
    try {
      return await work()
    } finally {
      this.#works--
    }
  }

  /** Notifies the members that this node may pause. */
  announce(): void {
    const { raw, clock, transport, self, applier, heartbeatMs } = this.#options
    this.#announceMs = clock.monotonic() + heartbeatMs
    for (const id of listMembers(applier.confState)) {
      if (id !== self.id) transport.sendNote(id, { type: 'busy', body: null })
    }
    if (raw.role === 'leader') this.#slowDown()
  }

  /** A member has announced a pause. A leader depends on its followers, and a follower only on its leader. */
  onBusy(from: NodeId): void {
    const { raw } = this.#options
    if (raw.role === 'leader' || raw.leader === from) this.#slowDown()
  }

  /** Pre-votes do not change the term, so a node without a quorum does not back off, and recovers as fast as before. */
  #backoffFactor(nowMs: number): number {
    const { raw, electionMs } = this.#options
    if (raw.leader !== NO_NODE) {
      this.#election = null
      return 1
    }
    this.#election ??= { term: raw.term, atMs: nowMs, factor: 1 }
    const { term, atMs, factor } = this.#election
    if (raw.term === term) return factor
    // The quick turns of `Succession` are not timeouts.
    const hasTimedOut = nowMs - atMs >= electionMs
    this.#election = hasTimedOut
      ? { term: raw.term, atMs: nowMs, factor: Math.min(2 * factor, BACKOFF_FACTOR_MAX) }
      : { term: raw.term, atMs, factor }
    return this.#election.factor
  }

  #slowDown(): void {
    const { raw, clock, electionMs } = this.#options
    this.#busy = { untilMs: clock.monotonic() + BUSY_FACTOR * electionMs, leader: raw.leader }
  }
}
