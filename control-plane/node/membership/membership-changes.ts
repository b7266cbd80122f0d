import { levelOfFailure, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../../base/clock.ts'
import type { NodeAddress, NodeId } from '../../ports.ts'
import type { ConfChange, MemberChange, Outcome, RawNode } from '../../raft/raw-node.ts'
import type { Applier } from '../applier.ts'
import { encodeMemberContext, isSameAddress } from './member-change.ts'
import { changeIssue } from '../quorum-check.ts'
import { MEMBERS_MAX } from '../../base/peer-bounds.ts'

/** A learner that lacks at most this many committed entries counts as caught up. */
const CAUGHT_UP_ENTRIES = 64
/** A learner is promoted after this many consecutive checks. */
const CAUGHT_UP_CHECKS = 5

type PendingChange = { readonly resolve: () => void; readonly reject: (error: Error) => void }

export type MembershipOptions = {
  readonly raw: RawNode
  readonly applier: Applier
  readonly clock: Clock
  readonly logger: Logger
  readonly timeoutMs: number
  /** Whether a node was heard from recently. Always true for this node. */
  readonly isHeard: (id: NodeId) => boolean
  readonly makeId: () => string
  proposeMember(address: NodeAddress): Outcome
  readonly wake: () => void
}

/**
 * Changes the membership, one change at a time, on the leader. A change is a log entry, and its caller gets the result
 * when it is applied. Source: Raft thesis 4.
 */
export class MembershipChanges {
  readonly #options: MembershipOptions
  readonly #pending = new Map<string, PendingChange>()
  /** Number of consecutive checks in which a learner was caught up. */
  readonly #steady = new Map<NodeId, number>()
  #isBusy = false
  /**
   * The node being added, until the change is applied or this node no longer leads. The core accepts one change at a
   * time.
   */
  #newcomer: { readonly request: string; readonly address: NodeAddress } | null = null

  constructor(options: MembershipOptions) {
    this.#options = options
  }

  /** Nodes that may become members through a pending change, even if its caller has stopped waiting. */
  get newcomers(): readonly NodeAddress[] {
    return this.#newcomer === null ? [] : [this.#newcomer.address]
  }

  /**
   * Adds a node as a learner. If it is already a member, updates its address instead. Throws MEMBER_EXISTS,
   * MEMBERSHIP_REFUSED, MEMBERSHIP_CHANGE_PENDING or TIMEOUT.
   */
  async admit(address: NodeAddress): Promise<readonly NodeAddress[]> {
    const { applier } = this.#options
    if (applier.state.members.has(address.id)) {
      this.move(address, { isPeerProven: false })
      return [...applier.state.members.values()]
    }
    this.assertHasPlace(address)
    await this.#change([{ type: 'add-learner', id: address.id }], address)
    return [...applier.state.members.values()]
  }

  /** Throws MEMBER_EXISTS or MEMBERSHIP_REFUSED if the node cannot become a member with this name and address. */
  assertHasPlace(address: NodeAddress): void {
    const { applier } = this.#options
    if (applier.state.members.has(address.id)) return
    this.#assertNameIsFree(address)
    const rival = this.#conflictAt(address)
    if (rival !== null) {
      throw new RaftwayError(
        'MEMBER_EXISTS',
        `the peer address ${address.peer} belongs to member ${rival.name}. ${conflictHint(rival)}`,
      )
    }
    if (applier.state.members.size >= MEMBERS_MAX) {
      throw new RaftwayError(
        'MEMBERSHIP_REFUSED',
        `a cluster has at most ${MEMBERS_MAX} members (MEMBERS_MAX)`,
      )
    }
  }

  /**
   * Replaces a member that lost its data: removes the old id and adds the new one as a learner, in one change. Throws
   * MEMBERSHIP_REFUSED if the old id does not have this name, or is the only voter. Throws PEER_UNREACHABLE if no
   * majority of the other voters responds.
   */
  async replace(id: NodeId, address: NodeAddress): Promise<void> {
    const { applier, raw } = this.#options
    const { voters } = applier.confState
    if (applier.state.members.get(id)?.name !== address.name || id === raw.status().id) {
      const detail = `${address.name} is not a member under its old id ${id}: it was removed or replaced`
      throw new RaftwayError('MEMBERSHIP_REFUSED', detail)
    }
    const others = voters.filter((voter) => voter !== id)
    const { id: self, progress } = raw.status()
    const heard = others.filter((one) => one === self || progress?.get(one)?.recentActive === true)
    if (heard.length * 2 <= others.length) {
      const detail = `only ${heard.length} of the ${others.length} other voters are reachable: ${address.name} is replaced when a majority of them is available`
      throw new RaftwayError('PEER_UNREACHABLE', detail)
    }
    await this.#change(
      [
        { type: 'remove', id },
        { type: 'add-learner', id: address.id },
      ],
      address,
    )
  }

  /**
   * Records a member's current name and addresses if they have changed. `isPeerProven`: the member answered at the peer
   * address, so another member recorded there must have moved. Throws MEMBER_NOT_FOUND, MEMBER_EXISTS or NOT_LEADER.
   * Does not wait: the change is visible once it is applied.
   */
  move(address: NodeAddress, { isPeerProven }: { readonly isPeerProven: boolean }): void {
    const known = this.#options.applier.state.members.get(address.id)
    if (known === undefined) {
      throw new RaftwayError('MEMBER_NOT_FOUND', `${address.name} is not a member of this cluster`)
    }
    if (isSameAddress(known, address)) return
    this.#assertNameIsFree(address)
    const rival = this.#conflictAt(address)
    if (rival !== null && !isPeerProven) {
      throw new RaftwayError(
        'MEMBER_EXISTS',
        `the peer address ${address.peer} belongs to member ${rival.name}`,
      )
    }
    if (this.#options.proposeMember(address) === 'dropped') {
      throw new RaftwayError(
        'NOT_LEADER',
        'this node is not the leader, or is transferring leadership',
      )
    }
    this.#options.logger.info({ was: known, now: address }, 'a member has another name or address')
    this.#options.wake()
  }

  /**
   * Removes a member. Throws MEMBER_NOT_FOUND, and the errors of `admit`. Throws MEMBERSHIP_REFUSED for the last voter,
   * and if too few voters respond.
   */
  async remove(name: string): Promise<void> {
    const { id } = this.#member(name)
    const issue = this.removalIssue(name)
    if (issue !== null) throw new RaftwayError('MEMBERSHIP_REFUSED', issue)
    await this.#change([{ type: 'remove', id }], null)
  }

  /** Why a member cannot be removed now; null if it can. Throws MEMBER_NOT_FOUND. */
  removalIssue(name: string): string | null {
    const { id } = this.#member(name)
    const { voters } = this.#options.applier.confState
    if (voters.length === 1 && voters[0] === id) {
      return `${name} is the only voter: a cluster needs at least one`
    }
    return this.#changeIssue(voters.filter((voter) => voter !== id))
  }

  /**
   * Makes a learner a voter. Throws MEMBER_NOT_FOUND, MEMBERSHIP_REFUSED if it is already a voter, and the errors of
   * `admit`.
   */
  async promote(name: string): Promise<void> {
    const { id } = this.#member(name)
    if (this.#options.applier.confState.voters.includes(id)) {
      throw new RaftwayError('MEMBERSHIP_REFUSED', `${name} is already a voter`)
    }
    const issue = this.#changeIssue([...this.#options.applier.confState.voters, id])
    if (issue !== null) throw new RaftwayError('MEMBERSHIP_REFUSED', issue)
    await this.#change([{ type: 'add-voter', id }], null)
  }

  /** A membership change was applied on this node. `request` identifies its caller. */
  onApplied(request: string | null): void {
    if (request === this.#newcomer?.request) this.#newcomer = null
    const pending = request === null ? undefined : this.#pending.get(request)
    pending?.resolve()
  }

  /** Leadership was lost, so pending changes may or may not happen. */
  abandon(error: Error): void {
    this.#newcomer = null
    this.#steady.clear()
    for (const { reject } of this.#pending.values()) reject(error)
  }

  /** Promotes a learner that has stayed caught up, and wants to vote. Called regularly on the leader. */
  checkLearners(wantsToVote: (id: NodeId) => boolean): void {
    const { raw, applier, logger } = this.#options
    const { learners } = applier.confState
    if (learners.length === 0 || this.#isBusy) return
    const { progress, commit } = raw.status()
    for (const id of learners) {
      const learner = progress?.get(id)
      const isCaughtUp =
        learner !== undefined &&
        learner.state === 'replicate' &&
        learner.recentActive &&
        learner.match + CAUGHT_UP_ENTRIES >= commit
      const checks = isCaughtUp ? (this.#steady.get(id) ?? 0) + 1 : 0
      this.#steady.set(id, checks)
      if (checks < CAUGHT_UP_CHECKS || !wantsToVote(id)) continue
      this.#steady.delete(id)
      const name = applier.state.members.get(id)?.name ?? String(id)
      logger.info({ member: name }, 'learner has caught up: promoting it to voter')
      this.#change([{ type: 'add-voter', id }], null).catch((error: unknown) => {
        logger[levelOfFailure(error)](
          { member: name, err: error },
          'promotion failed; it will be retried',
        )
      })
      return
    }
  }

  async #change(changes: readonly MemberChange[], address: NodeAddress | null): Promise<void> {
    const { raw, clock, timeoutMs, makeId } = this.#options
    if (this.#isBusy) {
      throw new RaftwayError(
        'MEMBERSHIP_CHANGE_PENDING',
        'another membership change is in progress: try again',
      )
    }
    const request = makeId()
    const change: ConfChange = {
      transition: 'auto',
      changes,
      context: encodeMemberContext({ request, address }),
    }
    const issue = raw.confChangeIssue(change)
    if (issue !== null) throw new RaftwayError('MEMBERSHIP_REFUSED', issue)
    if (raw.proposeConfChange(change) === 'dropped') {
      throw new RaftwayError(
        'NOT_LEADER',
        'this node is not the leader, or is transferring leadership',
      )
    }
    if (address !== null) this.#newcomer = { request, address }
    this.#isBusy = true
    this.#options.wake()
    try {
      await new Promise<void>((resolve, reject) => {
        const cancel = clock.after(timeoutMs, () =>
          reject(
            new RaftwayError(
              'TIMEOUT',
              `the membership change was not applied within ${timeoutMs} ms`,
            ),
          ),
        )
        this.#pending.set(request, {
          resolve: () => {
            cancel()
            resolve()
          },
          reject: (error) => {
            cancel()
            reject(error)
          },
        })
      })
    } finally {
      this.#pending.delete(request)
      this.#isBusy = false
    }
  }

  #changeIssue(next: readonly NodeId[]): string | null {
    const { applier, isHeard } = this.#options
    const nameOf = (id: NodeId) => applier.state.members.get(id)?.name ?? String(id)
    return changeIssue({ voters: applier.confState.voters, isHeard, nameOf }, next)
  }

  #assertNameIsFree({ id, name }: NodeAddress): void {
    const rival = [...this.#options.applier.state.members.values()].find(
      (member) => member.id !== id && member.name === name,
    )
    if (rival === undefined) return
    throw new RaftwayError(
      'MEMBER_EXISTS',
      `the name ${name} belongs to the member at ${rival.peer}. ${conflictHint(rival)}`,
    )
  }

  #conflictAt({ id, peer }: NodeAddress): NodeAddress | null {
    const members = [...this.#options.applier.state.members.values()]
    return members.find((member) => member.id !== id && member.peer === peer) ?? null
  }

  #member(name: string): NodeAddress {
    const member = [...this.#options.applier.state.members.values()].find(
      (one) => one.name === name,
    )
    if (member === undefined)
      throw new RaftwayError('MEMBER_NOT_FOUND', `there is no member named ${name}`)
    return member
  }
}

/** How to resolve a conflict between a new node and an existing member. */
function conflictHint({ name }: NodeAddress): string {
  return (
    `If that member's disk is lost, remove it with "raftway cluster remove ${name}": this node then joins ` +
    'automatically. If it is still running, give this node another --name and peer address'
  )
}
