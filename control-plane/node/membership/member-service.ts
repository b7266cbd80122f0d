import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type {
  Identity,
  NodeAddress,
  NodeId,
  PeerIdentity,
  PeerNote,
  Transport,
} from '../../ports.ts'
import type { ReplicatedState } from '../../state-machine/state.ts'
import type { JoinGuard } from '../../cluster/join-guard.ts'
import type { FeatureGate } from '../feature-gate.ts'
import type { GatewayExchange } from '../gateway-exchange.ts'
import type { Leadership } from '../leadership.ts'
import { parseJoin, type Join } from './member-change.ts'
import type { MembershipChanges } from './membership-changes.ts'
import { MEMBER_CALL_MS_MAX, TRANSFER_MS_MAX } from '../../base/peer-bounds.ts'

export type MemberServiceOptions = {
  readonly identity: Identity
  readonly self: NodeAddress
  readonly transport: Transport
  readonly logger: Logger
  readonly electionMs: number
  readonly leadership: Leadership
  readonly membership: MembershipChanges
  readonly gate: FeatureGate
  /** Omitted if any node may join. */
  readonly joinGuard?: JoinGuard
  readonly state: () => ReplicatedState
  /** The members with their latest known addresses. */
  readonly knownMembers: () => readonly NodeAddress[]
  /** Responds to other members' requests about this node's gateways. */
  readonly gateways: Pick<GatewayExchange, 'onRequest' | 'onRelayed'>
  readonly readBarrier: (timeoutMs: number) => Promise<void>
  /** The cluster has removed this node. */
  readonly onRemoved: () => void
}

/** Handles requests to add, remove and promote members, from the API and from other nodes. */
export class MemberService {
  readonly #options: MemberServiceOptions

  constructor(options: MemberServiceOptions) {
    this.#options = options
  }

  /**
   * Adds the new node at a peer address. Throws NOT_LEADER, PEER_UNREACHABLE, MEMBER_EXISTS, JOIN_REFUSED, and the
   * errors of `admit`.
   */
  async add(peer: string): Promise<NodeAddress> {
    const { identity, leadership, membership, transport } = this.#options
    leadership.assertLeading()
    const hello = { type: 'hello', body: null }
    const { from, body } = await transport.call(peer, hello, MEMBER_CALL_MS_MAX)
    // On a connection from before it joined, a member still appears to have no cluster. Only members list members.
    const hasJoined = this.#options.state().members.has(from.id) && 'members' in Object(body)
    if (from.clusterId !== null || hasJoined) {
      const isOurs = hasJoined || from.clusterId === identity.clusterId
      const which = isOurs ? 'this cluster already' : 'another cluster'
      throw new RaftwayError(
        'MEMBER_EXISTS',
        `the node at ${peer} (${from.name}) belongs to ${which}`,
      )
    }
    const address = toAddress(from)
    this.#checkAdmission(from, { address, replaces: null })
    const members = await membership.admit(address)
    const invite = { type: 'invite', body: this.#invitation(address, members) }
    await transport.call(peer, invite, MEMBER_CALL_MS_MAX)
    return address
  }

  /**
   * Removes a member. Throws NOT_LEADER, MEMBER_NOT_FOUND, and the errors of `MembershipChanges.remove`. A leader that should remove
   * itself first transfers leadership. Then it throws NOT_LEADER, so that the caller retries on the new leader.
   */
  async remove(name: string): Promise<void> {
    const { identity, self, leadership, membership, transport, logger } = this.#options
    leadership.assertLeading()
    const member = [...this.#options.state().members.values()].find((one) => one.name === name)
    if (member?.id === self.id && membership.removalIssue(name) === null) {
      // The next leader performs the removal. A leader that removes itself would leave the cluster without a leader for
      // a while.
      const next = await leadership.transfer(null, TRANSFER_MS_MAX)
      throw new RaftwayError('NOT_LEADER', `${next.name} is now the leader, and can remove ${name}`)
    }
    await membership.remove(name)
    if (member === undefined || member.id === self.id) return
    // The removed member gets no more commits, not even its own removal. It is therefore notified directly, if it is up.
    transport
      .call(member.peer, { type: 'removed', body: identity.clusterId }, MEMBER_CALL_MS_MAX)
      .catch((error: unknown) =>
        logger.info({ member: name, err: error }, 'a removed member could not be notified'),
      )
  }

  /** Throws NOT_LEADER, MEMBER_NOT_FOUND, and the errors of `MembershipChanges.promote`. */
  async promote(name: string): Promise<void> {
    this.#options.leadership.assertLeading()
    await this.#options.membership.promote(name)
  }

  /**
   * Transfers leadership to the named voter, or to the one with the longest log. Throws NOT_LEADER, MEMBER_NOT_FOUND,
   * and the errors of `transfer`.
   */
  async transferLeadership(name: string | null): Promise<string> {
    const { leadership, state } = this.#options
    leadership.assertLeading()
    const wanted = [...state().members.values()].find((one) => one.name === name)
    if (name !== null && wanted === undefined) {
      throw new RaftwayError('MEMBER_NOT_FOUND', `there is no member named ${name}`)
    }
    return (await leadership.transfer(wanted?.id ?? null, TRANSFER_MS_MAX)).name
  }

  /** Responds to another node. Throws MEMBERSHIP_REFUSED for calls that only nodes without a cluster handle. */
  async onCall(from: PeerIdentity, call: PeerNote): Promise<unknown> {
    const { identity, self } = this.#options
    switch (call.type) {
      case 'hello':
        return this.#onHello(from)
      case 'join':
        return this.#onJoin(from, call)
      case 'moved':
        return this.#onMoved(from)
      case 'am-i-member':
        return this.#isMember(from)
      case 'gateways':
        await this.#assertMember(from)
        return this.#options.gateways.onRequest()
      case 'gateway-line':
        await this.#assertMember(from)
        return this.#options.gateways.onRelayed(call.body)
      case 'removed':
        return this.#onRemoved(from, call.body)
      default:
        throw new RaftwayError(
          'MEMBERSHIP_REFUSED',
          `${self.name} belongs to cluster ${identity.clusterId}`,
        )
    }
  }

  #onHello(from: PeerIdentity): unknown {
    if (from.clusterId !== this.#options.identity.clusterId) return { members: [] }
    // A member that sends `hello` may have a new address.
    this.#options.transport.updateAddress(toAddress(from))
    return { members: this.#options.knownMembers() }
  }

  /** Records a member's new address, after checking that the member answers there. */
  async #onMoved(from: PeerIdentity): Promise<null> {
    const { identity, leadership, membership, transport } = this.#options
    leadership.assertLeading()
    if (from.clusterId !== identity.clusterId || !this.#options.state().members.has(from.id)) {
      throw new RaftwayError('MEMBER_NOT_FOUND', `${from.name} is not a member of this cluster`)
    }
    const response = await transport.call(
      from.peer,
      { type: 'hello', body: null },
      MEMBER_CALL_MS_MAX,
    )
    if (response.from.id !== from.id) {
      throw new RaftwayError(
        'MEMBERSHIP_REFUSED',
        `the node at ${from.peer} is ${response.from.name}, not ${from.name}: check --advertise-peer`,
      )
    }
    leadership.assertLeading()
    membership.move(toAddress(from), { isPeerProven: true })
    return null
  }

  /**
   * Whether the caller is currently a member. Uses a linearizable read, so `false` is final. Throws NO_LEADER or
   * TIMEOUT.
   */
  async #isMember(from: PeerIdentity): Promise<boolean> {
    await this.#options.readBarrier(MEMBER_CALL_MS_MAX / 2)
    return this.#options.state().members.has(from.id)
  }

  /**
   * A node certificate does not prove membership: it is issued before the node joins, and stays valid after a removal.
   * Throws PEER_REFUSED.
   */
  async #assertMember(from: PeerIdentity): Promise<void> {
    // This node may not have applied the caller's admission yet.
    if (this.#options.state().members.has(from.id) || (await this.#isMember(from))) return
    throw new RaftwayError('PEER_REFUSED', `${from.name} is not a member of this cluster`)
  }

  async #onJoin(from: PeerIdentity, call: PeerNote): Promise<unknown> {
    const { leadership, membership, electionMs } = this.#options
    const join = parseJoin(call.body)
    if (join === null)
      throw new RaftwayError('INVALID_REQUEST', 'a join must carry id, name, api and peer')
    const { address, replaces } = join
    this.#assertMayRequest(from, address)
    if (!leadership.isLeading) {
      const leader = leadership.leader()
      // The joining node contacts the leader directly.
      if (leader !== null) return { leader: leader.peer }
      if (!this.#options.state().members.has(address.id))
        throw new RaftwayError('NO_LEADER', 'no leader is known: try again')
      // The node was admitted before, but the response was lost. The cluster may need its vote to elect a leader.
      this.#checkAdmission(from, join)
      return this.#invitation(address, this.#options.knownMembers())
    }
    await leadership.untilWritable(4 * electionMs)
    this.#checkAdmission(from, join)
    if (replaces !== null) await this.#replace(replaces, address)
    return this.#invitation(address, await membership.admit(address))
  }

  /**
   * Checks that a node makes the request on its own behalf. Removed members may not rejoin with their old data. Throws PEER_REFUSED or
   * MEMBER_REMOVED.
   */
  #assertMayRequest(from: PeerIdentity, { id, name }: NodeAddress): void {
    if (from.id !== id || from.name !== name) {
      throw new RaftwayError('PEER_REFUSED', `${from.name} cannot request the admission of ${name}`)
    }
    if (this.#options.state().membershipOf(id) !== 'removed') return
    const detail = `${name} was removed from this cluster: to rejoin, start it with an empty data directory`
    throw new RaftwayError('MEMBER_REMOVED', detail)
  }

  /** Throws unless the node may become a member. */
  #checkAdmission(from: PeerIdentity, { address, replaces }: Join): void {
    this.#options.gate.assertMayJoin(address)
    if (replaces === null) this.#options.membership.assertHasPlace(address)
    this.#options.joinGuard?.admit({ name: address.name, from, isReturning: replaces !== null })
  }

  #invitation({ id }: NodeAddress, members: readonly NodeAddress[]): unknown {
    return { identity: { clusterId: this.#options.identity.clusterId, nodeId: id }, members }
  }

  /**
   * Readmits a member that lost its data, as a learner with a new id. It must not vote or acknowledge under the old id, because it has
   * forgotten its promises. The same change removes the old id.
   */
  async #replace(id: NodeId, address: NodeAddress): Promise<void> {
    const { membership, transport, electionMs, logger } = this.#options
    if (this.#options.state().members.has(address.id)) return
    const heardMs = transport.lastHeardMs(id)
    if (heardMs !== null && heardMs < 2 * electionMs) {
      const detail = `member ${address.name} was last seen ${Math.round(heardMs)} ms ago: checking again whether it is gone`
      throw new RaftwayError('MEMBERSHIP_CHANGE_PENDING', detail)
    }
    await membership.replace(id, address)
    logger.warn({ member: address.name, nodeId: address.id, replaced: id }, 'replaced a member')
  }

  #onRemoved(from: PeerIdentity, clusterId: unknown): null {
    const isMember = this.#options.state().members.has(from.id)
    if (isMember && clusterId === this.#options.identity.clusterId) this.#options.onRemoved()
    return null
  }
}

function toAddress({ id, name, api, peer, release }: PeerIdentity): NodeAddress {
  return { id, name, api, peer, ...(release && { release }) }
}
