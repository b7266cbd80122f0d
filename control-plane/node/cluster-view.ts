import { z } from 'zod'
import type { Clock } from '../base/clock.ts'
import type {
  ClusterStatus,
  Identity,
  MemberStatus,
  NodeAddress,
  NodeId,
  Transport,
} from '../ports.ts'
import type { RawNode, Status } from '../raft/raw-node.ts'
import { knownFeatureLevel } from '#shared/base/features.ts'
import type { Applier } from './applier.ts'
import type { ConfigDigestGossip } from './config-digest-gossip.ts'
import type { FeatureGate } from './feature-gate.ts'

const progressNoteSchema = z.object({
  term: z.int(),
  members: z.array(z.object({ id: z.int(), match: z.int(), healthy: z.boolean() })),
})

/** The replication progress of all members, as the leader sends it. With it, any node can show the whole cluster. */
export type ProgressNote = z.infer<typeof progressNoteSchema>

export type ClusterViewOptions = {
  readonly identity: Identity
  readonly self: NodeAddress
  readonly raw: RawNode
  readonly applier: Applier
  readonly gate: FeatureGate
  readonly transport: Transport
  readonly clock: Clock
  readonly electionMs: number
  readonly digests: ConfigDigestGossip
}

/** The cluster status as this node sees it: its own data and the leader's latest progress note. */
export class ClusterView {
  readonly #options: ClusterViewOptions
  #reported: { readonly note: ProgressNote; readonly atMs: number } | null = null

  constructor(options: ClusterViewOptions) {
    this.#options = options
  }

  /** The progress note to send; null if this node does not lead. */
  progressNote(): ProgressNote | null {
    const status = this.#options.raw.status()
    if (status.progress === null) return null
    const members = [...status.progress].map(([id, { match }]) => ({
      id,
      match,
      healthy: this.#isHeard(id),
    }))
    return { term: status.term, members }
  }

  /** Stores the leader's progress note. Ignores invalid notes and notes from other terms. */
  onProgressNote(body: unknown): void {
    const note = progressNoteSchema.safeParse(body)
    if (!note.success || note.data.term !== this.#options.raw.term) return
    this.#reported = { note: note.data, atMs: this.#options.clock.monotonic() }
  }

  status(): ClusterStatus {
    const { raw, applier, identity, self } = this.#options
    const status = raw.status()
    const members = [...applier.state.members.values()]
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .map((member) => this.#member(member, status))
    return {
      clusterId: identity.clusterId,
      node: self.name,
      leader: applier.state.members.get(status.leader)?.name ?? null,
      term: status.term,
      commitIndex: status.commit,
      appliedIndex: applier.index,
      revision: applier.state.revision,
      hash: applier.state.hash,
      featureLevel: this.#options.gate.level,
      members,
    }
  }

  #member(member: NodeAddress, status: Status): MemberStatus {
    const { release } = this.#options.gate.members.find(({ id }) => id === member.id) ?? member
    const isSelf = member.id === this.#options.self.id
    const { confState } = this.#options.applier
    const reported = this.#reportedProgress(member.id)
    const own = isSelf ? status.lastIndex : undefined
    return {
      id: member.id,
      name: member.name,
      role: confState.voters.includes(member.id) ? 'voter' : 'learner',
      state: memberState(member.id, isSelf, status),
      api: member.api,
      peer: member.peer,
      matchIndex: status.progress?.get(member.id)?.match ?? own ?? reported?.match ?? 0,
      healthy:
        isSelf ||
        (status.progress === null
          ? (reported?.healthy ?? this.#isHeard(member.id))
          : this.#isHeard(member.id)),
      lastHeardMs: isSelf ? null : this.#options.transport.lastHeardMs(member.id),
      auth: this.#options.digests.authOf(member.id),
      disk: this.#options.digests.freeSpaceOf(member.id),
      sameConfig: this.#options.digests.isSame(member.id),
      backup: this.#options.digests.backupOf(member.id),
      alarms: this.#options.digests.alarmsOf(member.id),
      version: release?.version ?? null,
      featureLevel: knownFeatureLevel({ release }),
      ...(release?.plugins && { plugins: release.plugins }),
    }
  }

  #reportedProgress(id: NodeId): ProgressNote['members'][number] | undefined {
    const reported = this.#reported
    const isFresh =
      reported !== null &&
      this.#options.clock.monotonic() - reported.atMs < 4 * this.#options.electionMs
    return isFresh ? reported.note.members.find((member) => member.id === id) : undefined
  }

  /** Whether a message from the node arrived within the longest election timeout, as Raft would judge it. */
  #isHeard(id: NodeId): boolean {
    if (id === this.#options.self.id) return true
    const heardMs = this.#options.transport.lastHeardMs(id)
    return heardMs !== null && heardMs < 2 * this.#options.electionMs
  }
}

function memberState(id: NodeId, isSelf: boolean, status: Status): MemberStatus['state'] {
  if (id === status.leader) return 'leader'
  const isCandidate = isSelf && (status.role === 'candidate' || status.role === 'pre-candidate')
  return isCandidate ? 'candidate' : 'follower'
}
