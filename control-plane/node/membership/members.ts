import type { RaftwayError } from '#shared/base/errors.ts'
import type { Auth, FleetCommand, FleetEventState, NodeAddress, NodeId } from '../../ports.ts'
import type { RawNode } from '../../raft/raw-node.ts'
import { encodeCommand } from '../../state-machine/command.ts'
import { listMembers, type Applier } from '../applier.ts'
import { ClusterView } from '../cluster-view.ts'
import { DeadMembers } from './dead-members.ts'
import { DiskGuard } from '../disk-guard.ts'
import { FeatureGate } from '../feature-gate.ts'
import { GatewayExchange } from '../gateway-exchange.ts'
import type { Leadership } from '../leadership.ts'
import { MemberService } from './member-service.ts'
import { MembershipChanges } from './membership-changes.ts'
import type { NodeOptions } from '../node-options.ts'
import { ConfigDigestGossip } from '../config-digest-gossip.ts'
import { PeerDiscovery } from './peer-discovery.ts'
import { MEMBER_CALL_MS_MAX } from '../../base/peer-bounds.ts'

const LEARNER_CHECK_MS = 100
const PROGRESS_NOTE_MS = 200

export type MembersOptions = NodeOptions & {
  readonly raw: RawNode
  readonly applier: Applier
  readonly leadership: Leadership
  readonly wake: () => void
  readonly readBarrier: (timeoutMs: number) => Promise<void>
  /** Fails all pending writes with this error. */
  readonly failWaiting: (error: RaftwayError) => void
  /** The cluster has removed this node. */
  readonly onRemoved: () => void
}

/** Everything in a node that concerns the other members: membership, addresses and health. */
export class Members {
  readonly changes: MembershipChanges
  readonly service: MemberService
  readonly gateways: GatewayExchange
  readonly view: ClusterView
  readonly digests: ConfigDigestGossip
  readonly guard: DiskGuard
  readonly gate: FeatureGate
  readonly dead: DeadMembers
  readonly #discovery: PeerDiscovery
  readonly #options: MembersOptions
  readonly #stops: (() => void)[]

  constructor(options: MembersOptions) {
    const { raw, applier, clock, leadership, electionMs } = options
    this.#options = options
    this.changes = new MembershipChanges({
      ...options,
      timeoutMs: 4 * electionMs + MEMBER_CALL_MS_MAX,
      // The longest election timeout.
      isHeard: (id) =>
        id === options.self.id || (options.transport.lastHeardMs(id) ?? Infinity) < 2 * electionMs,
      proposeMember: (address) => raw.propose([encodeCommand({ type: 'member', address })]),
    })
    options.store.keepLogFrom(() => neededFrom(raw))
    const shared = { ...options, state: () => applier.state, membership: this.changes }
    this.#discovery = new PeerDiscovery(shared)
    const known = () => this.#discovery.knownMembers()
    this.gate = new FeatureGate(options, applier, () => [...known(), ...this.changes.newcomers])
    this.gateways = options.gateways ?? new GatewayExchange()
    this.gateways.connect({
      ...options,
      members: () => applier.state.members,
      isHeard: (id) => this.isHeard(id),
    })
    this.service = new MemberService({
      ...shared,
      gate: this.gate,
      knownMembers: known,
      gateways: this.gateways,
    })
    this.digests = new ConfigDigestGossip({
      ...options,
      state: () => applier.state,
      onDifference: (id, revision) => this.#onDifference(id, revision),
      onAuth: (id, auth) => this.#onAuth(id, auth),
    })
    this.dead = new DeadMembers({ ...options, changes: this.changes })
    this.guard = new DiskGuard({
      ...options,
      withRoom: () => this.digests.withRoom(applier.confState.voters),
    })
    this.view = new ClusterView({ ...options, digests: this.digests, gate: this.gate })
    this.#stops = [
      clock.every(LEARNER_CHECK_MS, () => {
        if (leadership.isLeading) this.changes.checkLearners((id) => this.digests.wantsToVote(id))
      }),
      clock.every(PROGRESS_NOTE_MS, () => this.#notifyListeners()),
    ]
  }

  /** Stops the timers, and wakes everything that waits for disk space. Stop the writers first. */
  stop(): void {
    for (const stop of this.#stops) stop()
    this.#discovery.stop()
    this.guard.stop()
    this.dead.stop()
  }

  /** The latest known address of a member. */
  address(id: NodeId): NodeAddress | null {
    const { transport, applier, hints } = this.#options
    return (
      transport.reportedAddress(id) ??
      applier.state.members.get(id) ??
      hints.find((hint) => hint.id === id) ??
      null
    )
  }

  /** Whether a node was heard from within the shortest election timeout. */
  isHeard(id: NodeId): boolean {
    return (this.#options.transport.lastHeardMs(id) ?? Infinity) < this.#options.electionMs
  }

  /** Why this node does not follow the cluster; null if it does. */
  notReadyReason(): string | null {
    const { applier, leadership, raw, self, space } = this.#options
    if (leadership.leader() === null) return 'no leader is known'
    const isMember = listMembers(applier.confState).has(self.id)
    if (isMember && applier.isCaughtUp(raw.commit) && !this.digests.isLate) return null
    return space.level() === 'none'
      ? 'the disk is full, so the state cannot catch up with the leader'
      : 'the state is catching up with the leader'
  }

  /** Proposes the state of the delivery of fleet events. Returns false if this node may not have the latest `FleetEventState`. */
  rememberFleet(memory: FleetEventState | null): boolean {
    const { raw, applier, wake } = this.#options
    // Only after applying an entry of its own term does a leader know all earlier ones (Raft thesis 6.4).
    if (raw.role !== 'leader' || applier.term !== raw.term) return false
    const command: FleetCommand = { type: 'fleet', memory }
    if (raw.propose([encodeCommand(command)]) !== 'ok') return false
    this.gate.markProposed(command)
    wake()
    return true
  }

  /** Connects the transport to the current members. */
  setPeers(): void {
    const { applier, hints, transport, self } = this.#options
    const known = applier.state.members
    const members = known.size > 0 ? [...known.values()] : hints
    transport.setPeers(members.filter(({ id }) => id !== self.id))
  }

  /** A membership change was applied on this node. `request` identifies its caller. */
  onApplied(request: string | null): void {
    this.setPeers()
    this.changes.onApplied(request)
    this.endIfRemoved()
  }

  /** Leadership changed, so pending membership changes may or may not happen. */
  abandon(error: RaftwayError): void {
    this.changes.abandon(error)
    this.gate.forgetTaken()
  }

  /** Stops this node after a short delay if it is no longer a member. */
  endIfRemoved(): void {
    const { applier, self, clock, electionMs, onRemoved } = this.#options
    const members = listMembers(applier.confState)
    if (members.size === 0 || members.has(self.id)) return
    // The others must receive the commit of this node's removal before it stops.
    this.#stops.push(clock.after(2 * electionMs, onRemoved))
  }

  #notifyListeners(): void {
    const { transport, self } = this.#options
    this.digests.broadcast()
    const body = this.view.progressNote()
    for (const { id } of body?.members ?? []) {
      if (id !== self.id) transport.sendNote(id, { type: 'progress', body })
    }
  }

  /** --auth may be changed node by node. All members log each change. */
  #onAuth(id: NodeId, auth: Auth): void {
    const { logger, auth: own } = this.#options
    const member = this.address(id)?.name ?? String(id)
    const fields = { audit: true, action: 'auth-changed', member, auth }
    if (auth === own)
      return logger.info(fields, 'a member runs with the same --auth as this node again')
    const text =
      auth === 'off'
        ? 'a member runs with --auth off: anyone who can reach its API is an admin of the cluster. Start it with --auth on'
        : 'a member requires tokens (--auth on), but this node does not: anyone who can reach its API is an admin of the cluster'
    logger.warn(fields, text)
  }

  #onDifference(id: NodeId, revision: number): void {
    const member = this.address(id)?.name ?? String(id)
    this.#options.logger.error(
      { member, revision },
      'the config of a member differs from that of this node',
    )
  }
}

/**
 * The first log entry that a recently active member needs next; Infinity if this node is not the leader. A member that gets a snapshot
 * next needs the entries after it.
 */
function neededFrom(raw: Pick<RawNode, 'status' | 'firstIndex'>): number {
  const { id, progress } = raw.status()
  let needed = Infinity
  for (const [member, { match, pendingSnapshot, recentActive }] of progress ?? []) {
    const next = Math.max(match, pendingSnapshot) + 1
    // Entries that are already compacted cannot be kept.
    if (member !== id && recentActive && next >= raw.firstIndex) needed = Math.min(needed, next)
  }
  return needed
}
