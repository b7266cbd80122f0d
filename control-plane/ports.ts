import type { Alarm } from '#shared/base/alarms.ts'
import type { SharedCount } from '#shared/protocols/count-sum.ts'
import type { Definition, DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import type { ManagedFields } from '#shared/definitions/managed.ts'
import type { Progress } from '#shared/protocols/link-protocol.ts'
import type { GatewayReport, WatchLine } from '#shared/protocols/watch-protocol.ts'
import type { RequestedOperation, OperationResult, Origin } from './ports/commands.ts'
import type { BackupReport, OutgoingBackup, SpaceLevel } from './ports/disk.ts'
import type { FleetEventState } from './ports/fleet.ts'
import type { Identity, NodeAddress } from './ports/members.ts'
import type { Auth } from './ports/peers.ts'
import type { AppliedChange, StateReader } from './ports/state.ts'
import type { UsagePort, UsageStep } from './ports/usage.ts'
import type { NodeId } from './raft/messages.ts'
import type { RolloutOptions, RolloutSpec } from '#shared/definitions/rollout.ts'

// Types that several folders share. This file defines the interface between a node and its HTTP API, and re-exports the other types
// from `ports/`, which has one file per topic.
export type * from './ports/certificates.ts'
export type * from './ports/commands.ts'
export type * from './ports/disk.ts'
export type * from './ports/fleet.ts'
export type * from './ports/members.ts'
export type * from './ports/peers.ts'
export type * from './ports/state.ts'
export type * from './ports/usage.ts'
export type { ConfState, Entry, HardState, Message, NodeId, SnapshotMeta } from './raft/messages.ts'

/** The definitions that the token of a team may write. `kinds` null allows all kinds. */
type WriteScope = { readonly team: string; readonly kinds: readonly string[] | null }

export type WriteRequest = {
  /** The client's Idempotency-Key. Null: the node creates one. */
  readonly key: string | null
  readonly author: string
  readonly origin?: Origin
  readonly message: string | null
  readonly action:
    | {
        readonly type: 'operations'
        readonly operations: readonly RequestedOperation[]
        /** Creates no revision if all definitions stay as they are. Unlike with `ifChanged`, all guards and rules are checked first. */
        readonly skipsUnchanged?: true
        /** Identifies repeats, for operations that were derived from the current state. It must not contain secrets. */
        readonly asked?: string
        /** The operations undo earlier revisions. */
        readonly isRevert?: true
      }
    /**
     * Replaces the whole config, or the part in scope. Deletes definitions that are not listed, and leaves equal ones
     * unchanged.
     */
    | { readonly type: 'replace'; readonly definitions: readonly DefinitionInput[] }
    /**
     * Changes one definition, based on its state when the write is admitted. `change` is a pure function and may run more than once, or
     * throw a RaftwayError. `asked` identifies repeats. It is included in a digest, so it must not contain secrets.
     */
    | {
        readonly type: 'edit'
        readonly kind: Kind
        readonly name: string
        readonly asked: Readonly<Record<string, unknown>>
        readonly change: (current: Definition | undefined) => DefinitionInput
      }
    /**
     * Restores the config of a revision. `access`: also restores credentials and tokens. Without it, a key that was
     * revoked since stays revoked. `kept`: the keys of definitions that stay as they are.
     */
    | {
        readonly type: 'rollback'
        readonly revision: number
        readonly access?: true
        readonly kept?: readonly string[]
      }
    /** Ends a running rollout. Promoting it writes its staged changes. */
    | {
        readonly type: 'end-rollout'
        readonly id: string
        readonly state: Exclude<RolloutSpec['state'], 'running'>
        readonly reason: string
      }
  /**
   * New contents of managed definitions in the action, by `definitionKey`. The others keep the stored contents. It is not part of the
   * fingerprint, because a store may have changed when a request is repeated.
   */
  readonly managed?: ReadonlyMap<string, ManagedFields> | undefined
  /** Starts a rollout of the action's changes. The leader sets it, with `requiredIn`, if the rollout rule stages the write. */
  readonly rollout?: (RolloutOptions & Pick<RolloutSpec, 'requiredIn'>) | undefined
  /**
   * What the rollout rule does to the write. `rule`: it may stage it. `urgent`: it does not, and conflicting rollouts halt. Omitted:
   * nothing, as for the writes of a node.
   */
  readonly pace?: 'rule' | 'urgent' | undefined
  /** For a rollout that the rule starts. */
  readonly expect?: RolloutOptions['expect'] | undefined
  /** Omitted: the caller may write the definitions of all teams. */
  readonly scope?: WriteScope | undefined
  /** The team of the caller's token, also for a call that needs no `scope`, such as a purge. */
  readonly team?: string | undefined
  readonly ifConfigRevision: number | null
  /** Validates the write and returns its result, without changing anything. */
  readonly dryRun: boolean
  /** The digest of the changes whose risks the client accepts. */
  readonly confirm?: string | undefined
  /** The client waits at another node until that node has applied the write too. */
  readonly isForwarded?: boolean
}

/**
 * The issue paths of INVALID_DEFINITION start at the action: `operations.0.spec.routes.0.path`, `definitions.3.spec…`.
 */
export type WriteResponse = {
  readonly revision: number
  readonly results: readonly OperationResult[]
  /** The write changed nothing and created no revision. */
  readonly unchanged: boolean
  /** What will not work as its author probably expects, each with a remedy. A repeated write has none. */
  readonly warnings?: readonly string[]
}

export type MemberStatus = {
  readonly id: NodeId
  readonly name: string
  readonly role: 'voter' | 'learner'
  readonly state: 'leader' | 'follower' | 'candidate' | 'unknown'
  readonly api: string
  readonly peer: string
  readonly matchIndex: number
  readonly healthy: boolean
  /** Milliseconds since this node last heard from the member; null for itself, and if it never did. */
  readonly lastHeardMs: number | null
  /** Whether its API requires tokens; null if unknown. */
  readonly auth: Auth | null
  /** Its free space, as it last reported; null if there is no recent report. */
  readonly disk: SpaceLevel | null
  /** Whether its config equals this node's at the same revision; null if unknown. */
  readonly sameConfig: boolean | null
  /** Its automatic backups; null if it has none. */
  readonly backup: BackupReport | null
  readonly alarms: readonly Alarm[]
  /** The version that it runs; null if unknown. */
  readonly version: string | null
  /** Its feature level: see `shared/base/features.ts`. */
  readonly featureLevel: number
  /** Its custom plugins. Omitted: none. */
  readonly plugins?: readonly string[]
}

export type ClusterStatus = {
  readonly clusterId: string
  readonly node: string
  readonly leader: string | null
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly revision: number
  readonly hash: string
  /** The feature level that every member supports. */
  readonly featureLevel: number
  readonly members: readonly MemberStatus[]
}

/** The status of one gateway, as the whole cluster knows it. */
export type GatewayStatus = {
  readonly name: string
  /** Tells gateways with one name apart: see `gateway/control/installation.ts`. */
  readonly installation?: string | undefined
  /** Name of the node that it watches. */
  readonly node: string
  /** Name of its token; null if it needed none. Omitted until its node has sent its status. */
  readonly token?: string | null
  /** Its gateway group. Omitted: `default`. */
  readonly group?: string
  readonly connected: boolean
  /** Why it no longer serves requests: it reported its stop, or an operator removed it. Omitted while it may serve. */
  readonly gone?: 'stopped' | 'forgotten'
  readonly lastReportMs: number
  readonly report: GatewayReport | null
}

/** The `gatewayId` and group of each gateway that is connected to a node. */
export type ConnectedGateways = readonly (readonly [id: string, group: string])[]

/** The changes to a node's list of gateways since its last delta. */
export type GatewayDelta = {
  /** Numbers the deltas of one process, starting at 1. A gap indicates lost deltas. */
  readonly sequence: number
  /** The sender has missed a delta, and requests the full lists of all nodes. */
  readonly wantsLists: boolean
  readonly changed: readonly GatewayStatus[]
  /** Connected gateways whose new report differs from the last one only in its progress, by `gatewayId`. */
  readonly progressed: readonly { readonly progress: Progress; readonly names: readonly string[] }[]
}

/** A watch line for one gateway, which may watch any node. */
export type RelayedLine = { readonly gateway: string; readonly line: WatchLine }

/** Exchanges data about connected gateways between nodes. */
export type GatewayChannel = {
  /** Sends the shared limit counts of this node's gateways to the other nodes. The data is never written to the log. */
  publishCounts(counts: readonly SharedCount[]): void
  /** Called with the counts that another node published. */
  onCounts(listener: (counts: readonly SharedCount[]) => void): () => void
  /** Sends the status of this node's gateways to the other nodes. The data is never written to the log. */
  publish(gateways: readonly GatewayStatus[]): void
  /** Sends changes of that list to the other nodes. */
  publishDelta(news: GatewayDelta): void
  /** Called with the changes that another node published. */
  onDelta(listener: (node: string, news: GatewayDelta) => void): () => void
  /** Sets the function that lists the gateways of this node for other nodes. */
  respondWith(read: () => ConnectedGateways): void
  /** Queries the other nodes for their connected gateways. Returns them by node, without nodes that do not respond. Never rejects. */
  query(timeoutMs: number): Promise<ReadonlyMap<string, ConnectedGateways>>
  /** Sets the function that passes a line from another node on to a gateway of this node. */
  relayWith(send: (relayed: RelayedLine) => void): void
  /** Asks the other nodes to pass a line on to a gateway. Never rejects. */
  relay(relayed: RelayedLine, timeoutMs: number): Promise<void>
  /** Called with the gateways that another node published. */
  onGateways(listener: (node: string, gateways: readonly GatewayStatus[]) => void): () => void
}

/** Membership changes, on the leader only (others reject with NOT_LEADER). They resolve when the change is applied. */
export type MembershipPort = {
  add(peer: string): Promise<NodeAddress>
  remove(name: string): Promise<void>
  promote(name: string): Promise<void>
  /** Transfers leadership to the named voter, or to the most up-to-date one. Resolves with the new leader's name. */
  transferLeadership(name: string | null): Promise<string>
}

/** The cluster as the admin API and extensions see it. It exists from the start of the process. */
export type ControlPlane = {
  /** Null until the node has formed or joined a cluster. */
  readonly identity: Identity | null
  /** Everything that needs a cluster. Throws NOT_FORMED while `identity` is null. */
  readonly node: ClusterNode
  readonly self: NodeAddress
  /** Empty until the node belongs to a cluster. */
  readonly state: StateReader
  readonly gateways: GatewayChannel
  readonly isLeader: boolean
  /** Null while no leader is known. */
  leader(): NodeAddress | null
  status(): ClusterStatus
  /** A human-readable reason why this node is not following the cluster. Null if it knows a leader and its state is up to date. */
  notReadyReason(): string | null
  /** Called synchronously for every applied revision, in order. Returns a function that unregisters it. */
  onApplied(listener: (change: AppliedChange) => void): () => void
  /** Called when a snapshot replaced the state. The changes in between are never reported. */
  onReset(listener: () => void): () => void
  /** Called on the leader for every total of a quota that grew. */
  onUsageGrown(listener: (steps: readonly UsageStep[]) => void): () => void
}

/** What a node can do once it is a member of a cluster. All errors are RaftwayErrors. */
export type ClusterNode = {
  /**
   * Runs the admission rules on a write, and proposes it. This node must be the leader. Resolves when the write is committed and applied on
   * this node. Rejects with NOT_LEADER, NO_LEADER, FORBIDDEN, INVALID_DEFINITION, REVISION_CONFLICT, OVERLOADED, or WRITE_UNCERTAIN if
   * leadership was lost in the meantime.
   */
  write(request: WriteRequest): Promise<WriteResponse>
  /** Linearizable read: resolves when this node's state is at least as new as the call. Rejects with NO_LEADER or TIMEOUT. */
  readBarrier(timeoutMs: number): Promise<void>
  /** Resolves when this node has applied `revision`. Rejects with TIMEOUT. */
  waitForRevision(revision: number, timeoutMs: number): Promise<void>
  /** Waits up to `timeoutMs` for a leader. Rejects with NO_LEADER. */
  waitForLeader(timeoutMs: number): Promise<NodeAddress>
  readonly usage: UsagePort
  readonly membership: MembershipPort
  /** Milliseconds since this node became the leader. 0 if it is not the leader. */
  readonly ledForMs: number
  /** Number of silent members that this node has removed automatically since it started. */
  readonly deadMembersRemoved: number
  /** Opens a backup of the currently applied state. The caller must close it. */
  openBackup(): Promise<OutgoingBackup>
  /**
   * Proposes the replicated state for fleet events. Returns false if this node cannot be sure that it is the leader. The proposal may
   * still be lost if leadership changes: `state.fleet` contains what was committed.
   */
  rememberFleet(memory: FleetEventState | null): boolean
  /** Runs work that fills the heap. While it runs, a pause of this node does not trigger an election. */
  whileBusy<T>(work: () => Promise<T>): Promise<T>
}
