import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { sleep, type Clock } from '../base/clock.ts'
import type { NodeAddress, Transport } from '../ports.ts'
import { NO_NODE, type NodeId } from '../raft/messages.ts'
import type { RawNode, SoftState } from '../raft/raw-node.ts'
import { Succession } from './membership/succession.ts'
import { Waiters } from './waiters.ts'

/** A successor that lacks at most this many entries gets them in one message. */
const CLOSE_ENTRIES = 64
const CLOSE_CHECK_MS = 5

type LeaderWaiter = (leader: NodeAddress | null) => void

/** Tracks the current leader and transfers leadership. */
export class Leadership {
  readonly succession: Succession
  readonly #raw: RawNode
  readonly #clock: Clock
  readonly #wake: () => void
  readonly #address: (id: NodeId) => NodeAddress | null
  readonly #isHeard: (id: NodeId) => boolean
  readonly #transport: Pick<Transport, 'lastHeardMs'>
  readonly #flush: () => void
  readonly #electionMs: number
  readonly #waiting = new Set<{
    /** The expected leader; null for any. */
    readonly heir: NodeId | null
    readonly onLeader: LeaderWaiter
    readonly reject: (error: Error) => void
  }>()
  readonly #appliedTerms: Waiters
  #leader: NodeId = NO_NODE
  #appliedTerm = 0
  #isLeading = false
  #transfer: Promise<NodeAddress> | null = null

  /**
   * `isHeard` returns whether a node was heard from recently. `flush` proposes collected writes, so that none remain when the log
   * closes for a transfer.
   */
  constructor(options: {
    readonly raw: RawNode
    readonly clock: Clock
    readonly electionMs: number
    readonly wake: () => void
    readonly address: (id: NodeId) => NodeAddress | null
    readonly isHeard: (id: NodeId) => boolean
    readonly transport: Pick<Transport, 'lastHeardMs'>
    readonly flush: () => void
  }) {
    this.#raw = options.raw
    this.#clock = options.clock
    this.#wake = options.wake
    this.#address = options.address
    this.#isHeard = options.isHeard
    this.#transport = options.transport
    this.#flush = options.flush
    this.#electionMs = options.electionMs
    this.#appliedTerms = new Waiters(options.clock, 0)
    this.succession = new Succession(options)
  }

  /** Whether this node was the leader in the last turn of the consensus loop. */
  get isLeading(): boolean {
    return this.#isLeading
  }

  /** Whether this node is transferring leadership. The core may continue after the caller has stopped waiting. */
  get isHandingOver(): boolean {
    return this.#transfer !== null || this.#raw.isHandingOver
  }

  /**
   * Whether leader messages still arrive from the known leader. A learner never campaigns, so it never forgets its leader. A former
   * leader may still send messages, but only as a follower.
   */
  get hasActiveLeader(): boolean {
    return this.#raw.hasActiveLeader
  }

  leader(): NodeAddress | null {
    return this.#raw.leader === NO_NODE ? null : this.#address(this.#raw.leader)
  }

  /** Throws NOT_LEADER, or NO_LEADER if no leader is known. */
  assertLeading(): void {
    if (this.#raw.role === 'leader') return
    const leader = this.leader()
    if (leader === null) throw new RaftwayError('NO_LEADER', 'no leader is known')
    throw new RaftwayError('NOT_LEADER', `${leader.name} leads`)
  }

  /** Like `assertLeading`, but also throws NO_LEADER while `untilWritable` would wait. */
  assertWritable(): void {
    this.assertLeading()
    const { term } = this.#raw
    if (this.#appliedTerm >= term) return
    throw new RaftwayError('NO_LEADER', `the leader of term ${term} cannot accept writes yet`)
  }

  /**
   * Resolves when this node is the leader and has applied an entry of its own term. Only then does its state hold all acknowledged
   * writes (Raft thesis 6.4, 8). Rejects with NOT_LEADER, or with NO_LEADER (including on timeout). Nothing was proposed then, so the
   * caller may retry, here or elsewhere.
   */
  async untilWritable(timeoutMs: number): Promise<void> {
    // During a transfer the log accepts nothing. Afterwards another node usually leads.
    if (this.#transfer !== null) await this.#transfer.catch(() => null)
    this.assertLeading()
    const term = this.#raw.term
    if (this.#appliedTerm >= term) return
    try {
      await this.#appliedTerms.wait(term, timeoutMs, `an applied entry of term ${term}`)
    } catch (error) {
      if (!isRaftwayError(error, 'TIMEOUT')) throw error
      throw new RaftwayError('NO_LEADER', `the leader of term ${term} cannot accept writes yet`, {
        cause: error,
      })
    }
    this.assertLeading()
  }

  waitForLeader(timeoutMs: number): Promise<NodeAddress> {
    const leader = this.leader()
    if (leader !== null) return Promise.resolve(leader)
    return this.#until(null, timeoutMs, 'no leader was elected')
  }

  /**
   * Transfers leadership to the given voter, or to the one with the longest log (from `among`, if given). Resolves when that voter is
   * the leader. If a voter does not take over within an election timeout, the next one is tried. A named voter is asked again. Rejects
   * with MEMBERSHIP_REFUSED if there is no candidate, and with TIMEOUT if no transfer succeeded.
   */
  async transfer(
    to: NodeId | null,
    timeoutMs: number,
    among?: ReadonlySet<NodeId>,
  ): Promise<NodeAddress> {
    this.assertLeading()
    const { id, confState } = this.#raw.status()
    const own = this.#address(id)
    if (to === id && own !== null) return own
    if (to !== null && !confState.voters.includes(to)) throw noSuccessorError()
    const deadlineMs = this.#clock.monotonic() + timeoutMs
    if (to === null) await this.#waitForSuccessor(timeoutMs / 2, among)
    const handed =
      to === null ? this.#transferToAny(deadlineMs, among) : this.#transferTo(to, deadlineMs)
    this.#transfer = handed
    try {
      return await handed
    } finally {
      this.#transfer = null
      // Proposes the writes that were collected in the meantime, if this node still leads.
      this.#wake()
    }
  }

  /** Tries the successors in turn until one takes over or the deadline passes. */
  async #transferToAny(deadlineMs: number, among?: ReadonlySet<NodeId>): Promise<NodeAddress> {
    const tried = new Set<NodeId>()
    for (;;) {
      const leftMs = Math.max(1, deadlineMs - this.#clock.monotonic())
      // A successor is taking over later than expected. It will be known soon.
      if (this.#raw.role !== 'leader') return this.waitForLeader(leftMs)
      const successors = this.#successors(among)
      if (successors.every((id) => tried.has(id))) tried.clear()
      const target = successors.find((id) => !tried.has(id))
      if (target === undefined) throw noSuccessorError()
      tried.add(target)
      try {
        return await this.#attempt(target, Math.min(leftMs, this.#electionMs))
      } catch (error) {
        if (!isRaftwayError(error, 'TIMEOUT') || this.#clock.monotonic() >= deadlineMs) throw error
      }
    }
  }

  /** Repeats the request: a voter refuses at first if it has not applied its own promotion yet. */
  async #transferTo(target: NodeId, deadlineMs: number): Promise<NodeAddress> {
    for (;;) {
      const leftMs = Math.max(1, deadlineMs - this.#clock.monotonic())
      if (this.#raw.role !== 'leader') return this.#awaitTransfer(target, leftMs)
      try {
        return await this.#attempt(target, Math.min(leftMs, this.#electionMs))
      } catch (error) {
        if (!isRaftwayError(error, 'TIMEOUT') || this.#clock.monotonic() >= deadlineMs) throw error
      }
    }
  }

  #attempt(target: NodeId, timeoutMs: number): Promise<NodeAddress> {
    this.#flush()
    this.#raw.transferLeader(target)
    this.#wake()
    return this.#awaitTransfer(target, timeoutMs)
  }

  #awaitTransfer(target: NodeId, timeoutMs: number): Promise<NodeAddress> {
    return this.#until(target, timeoutMs, 'leadership was not transferred')
  }

  /**
   * Waits until a successor has most of the log, because the log accepts nothing during the transfer. After the
   * timeout, the transfer starts anyway.
   */
  async #waitForSuccessor(timeoutMs: number, among?: ReadonlySet<NodeId>): Promise<void> {
    const deadlineMs = this.#clock.monotonic() + timeoutMs
    const isClose = () => {
      const { progress, lastIndex } = this.#raw.status()
      const [best] = this.#successors(among)
      if (best === undefined) return true
      return (progress?.get(best)?.match ?? 0) + CLOSE_ENTRIES >= lastIndex
    }
    while (!isClose() && this.#clock.monotonic() < deadlineMs && this.#raw.role === 'leader') {
      await sleep(this.#clock, CLOSE_CHECK_MS)
    }
    this.assertLeading()
  }

  /** The other reachable voters. Active ones come first, then those with more of the log. */
  #successors(among: ReadonlySet<NodeId> | undefined): readonly NodeId[] {
    const { id, confState, progress } = this.#raw.status()
    // The core resets this information once per election timeout, so recent traffic counts as well.
    const isAlive = (member: NodeId) =>
      progress?.get(member)?.recentActive === true || this.#isHeard(member)
    return [...(progress ?? [])]
      .filter(([member]) => member !== id && confState.voters.includes(member))
      .filter(([member]) => among?.has(member) ?? true)
      .filter(([member]) => this.#transport.lastHeardMs(member) !== null)
      .toSorted(([a, { match: ofA }], [b, { match: ofB }]) =>
        isAlive(a) === isAlive(b) ? ofB - ofA : Number(isAlive(b)) - Number(isAlive(a)),
      )
      .map(([member]) => member)
  }

  onSoftState(softState: SoftState): void {
    this.#isLeading = softState.role === 'leader'
    // Callers that wait for this node to accept writes must retry on another node.
    if (!this.#isLeading)
      this.#appliedTerms.rejectAll(
        new RaftwayError('NO_LEADER', 'this node is no longer the leader'),
      )
    if (softState.leader === this.#leader) return
    this.#leader = softState.leader
    const leader = this.leader()
    for (const { onLeader } of this.#waiting) onLeader(leader)
  }

  /**
   * A member's process has ended. If it was the leader, a successor is elected immediately. If it was the transfer target, the
   * transfer fails.
   */
  onGone(id: NodeId): void {
    this.succession.onGone(id)
    for (const { heir, reject } of this.#waiting) {
      if (heir === id) reject(new RaftwayError('TIMEOUT', 'the chosen successor has stopped'))
    }
  }

  onApplied(term: number): void {
    this.#appliedTerm = term
    this.#appliedTerms.reach(term)
  }

  rejectAll(error: Error): void {
    this.#appliedTerms.rejectAll(error)
    for (const { reject } of this.#waiting) reject(error)
  }

  /** Resolves when `heir` leads, or any node if it is null. */
  #until(heir: NodeId | null, timeoutMs: number, otherwise: string): Promise<NodeAddress> {
    return new Promise((resolve, reject) => {
      const waiter = {
        heir,
        onLeader: (leader: NodeAddress | null) => {
          if (leader === null || (heir !== null && leader.id !== heir)) return
          finish()
          resolve(leader)
        },
        reject: (error: Error) => {
          finish()
          reject(error)
        },
      }
      const cancel = this.#clock.after(timeoutMs, () => {
        const code = heir === null ? 'NO_LEADER' : 'TIMEOUT'
        waiter.reject(new RaftwayError(code, `${otherwise} within ${timeoutMs} ms`))
      })
      const finish = () => {
        cancel()
        this.#waiting.delete(waiter)
      }
      this.#waiting.add(waiter)
    })
  }
}

function noSuccessorError(): RaftwayError {
  return new RaftwayError('MEMBERSHIP_REFUSED', 'there is no other voter that could lead now')
}
