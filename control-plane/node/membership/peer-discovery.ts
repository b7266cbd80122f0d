import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../../base/clock.ts'
import type { Identity, NodeAddress, NodeId, Transport } from '../../ports.ts'
import type { ReplicatedState } from '../../state-machine/state.ts'
import type { Leadership } from '../leadership.ts'
import { isSameAddress, parseMembers } from './member-change.ts'
import type { MembershipChanges } from './membership-changes.ts'
import {
  FORM_CALL_MS_MAX,
  FORM_CONTACTS_MAX,
  FORM_LOG_MS,
  MEMBER_CALL_MS_MAX,
} from '../../base/peer-bounds.ts'

/** How often a node checks that the cluster knows its addresses, and that it knows the cluster's. */
const PEER_DISCOVERY_MS = 500

/** A member that answered, and the members that it knows. */
type Contact = { readonly from: NodeAddress; readonly members: readonly NodeAddress[] }

export type PeerDiscoveryOptions = {
  readonly identity: Identity
  readonly self: NodeAddress
  readonly transport: Transport
  readonly clock: Clock
  readonly logger: Logger
  readonly electionMs: number
  readonly leadership: Leadership
  readonly membership: MembershipChanges
  /** Peer addresses to try if no member responds at its last address. Resolved on each call. */
  readonly seeds: () => Promise<readonly string[]>
  readonly state: () => ReplicatedState
  /** A member confirmed, by a linearizable read, that this node was removed. */
  readonly onRemoved: () => void
}

/**
 * Keeps member addresses current:
 *
 * - If this node's name or address differs from the membership, it informs the leader until they match.
 * - If it has not heard from a leader for two election timeouts, it contacts all known and seed addresses. It asks each node
 *   for its identity, for the members that it knows, and whether this node is still a member.
 *
 * It makes no decisions itself. Addresses are only hints: each connection verifies the peer's id. Membership changes go through the
 * log. The node considers itself removed only after a member's linearizable read.
 */
export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions
  readonly #stop: () => void
  #isBusy = false
  #isStopped = false
  #loggedMs = -Infinity
  /** When contact with the leader was lost; null while there is a leader. */
  #leaderlessMs: number | null = null

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options
    this.#stop = options.clock.every(PEER_DISCOVERY_MS, () => this.#onTime())
  }

  stop(): void {
    this.#isStopped = true
    this.#stop()
  }

  /** The members with their latest known addresses. An address that a member reported itself takes precedence over the log. */
  knownMembers(): readonly NodeAddress[] {
    const { state, transport, self } = this.#options
    return [...state().members.values()].map((member) =>
      member.id === self.id ? self : (transport.reportedAddress(member.id) ?? member),
    )
  }

  #onTime(): void {
    if (this.#isBusy || this.#isStopped) return
    const { clock, electionMs, leadership, logger } = this.#options
    const nowMs = clock.monotonic()
    if (leadership.hasActiveLeader) this.#leaderlessMs = null
    else this.#leaderlessMs ??= nowMs
    const isLost = this.#leaderlessMs !== null && nowMs - this.#leaderlessMs >= 2 * electionMs
    const own = this.#options.state().members.get(this.#options.self.id)
    const isMoved = own !== undefined && !isSameAddress(own, this.#options.self)
    if (!isLost && !isMoved) return
    this.#isBusy = true
    const work = isLost ? this.#contactMembers() : this.#announceAddress()
    work
      .catch((error: unknown) => logger.warn({ err: error }, 'cluster discovery failed'))
      .finally(() => {
        this.#isBusy = false
      })
  }

  /** Asks the leader to record this node's current address. */
  async #announceAddress(): Promise<void> {
    const { self, leadership, membership, transport, logger } = this.#options
    const leader = leadership.leader()
    if (leader === null) return
    try {
      if (leader.id === self.id) membership.move(self, { isPeerProven: false })
      else await transport.call(leader.peer, { type: 'moved', body: null }, MEMBER_CALL_MS_MAX)
      logger.info(
        { name: self.name, api: self.api, peer: self.peer },
        'announced its address to the cluster',
      )
    } catch (error) {
      this.#log(
        { name: self.name, api: self.api, peer: self.peer, leader: leader.name, err: error },
        `the cluster does not accept this node's new name or address: ${describeError(error)}`,
      )
    }
  }

  /** Contacts all possible members. Discovers their addresses, and whether this node is still a member. */
  async #contactMembers(): Promise<void> {
    const { self } = this.#options
    const seeds = await this.#options.seeds()
    const addresses = new Set([...this.knownMembers().map(({ peer }) => peer), ...seeds])
    addresses.delete(self.peer)
    const requested = [...addresses].slice(0, FORM_CONTACTS_MAX)
    const responses = await Promise.all(requested.map((peer) => this.#hello(peer)))
    const met = responses.filter((answer) => answer !== null)
    if (this.#isStopped) return
    for (const { from } of met) this.#options.transport.updateAddress(from)
    // A reported address is used only if the member itself did not respond.
    const speaking = new Set(met.map(({ from }) => from.id))
    for (const { members } of met) {
      for (const member of members) {
        if (!speaking.has(member.id) && this.#isSilent(member.id)) {
          this.#options.transport.updateAddress(member)
        }
      }
    }
    if (met.length > 0) await this.#verifyMembership(met.map(({ from }) => from))
    else
      this.#log(
        { asked: requested },
        'no member responds at its last known address or in the join list',
      )
  }

  async #hello(peer: string): Promise<Contact | null> {
    const { identity, self, transport } = this.#options
    try {
      const { from, body } = await transport.call(
        peer,
        { type: 'hello', body: null },
        FORM_CALL_MS_MAX,
      )
      if (from.clusterId !== identity.clusterId || from.id === self.id) return null
      const { clusterId: _same, ...address } = from
      return { from: address, members: parseMembers(body) }
    } catch {
      // The node is down or belongs to another cluster. The next round tries again.
      return null
    }
  }

  async #verifyMembership(members: readonly NodeAddress[]): Promise<void> {
    const { transport, onRemoved } = this.#options
    const note = { type: 'am-i-member', body: null }
    const responses = await Promise.all(
      members.map(({ peer }) =>
        transport.call(peer, note, MEMBER_CALL_MS_MAX).then(
          ({ body }) => body,
          // Without a leader, the member cannot answer this.
          () => null,
        ),
      ),
    )
    if (!this.#isStopped && responses.includes(false)) onRemoved()
  }

  #isSilent(id: NodeId): boolean {
    const heardMs = this.#options.transport.lastHeardMs(id)
    return heardMs === null || heardMs > this.#options.electionMs
  }

  /** Logs at most once per FORM_LOG_MS, not in every round. */
  #log(fields: object, text: string): void {
    const nowMs = this.#options.clock.monotonic()
    if (nowMs - this.#loggedMs < FORM_LOG_MS) return
    this.#loggedMs = nowMs
    this.#options.logger.warn(fields, text)
  }
}
