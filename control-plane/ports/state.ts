import type { Ancestor } from '#shared/protocols/watch-format.ts'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import type { StreamExplanation, StreamView } from '#shared/routing/match/explain-stream.ts'
import type { Explanation, ExplainedRequest } from '#shared/routing/types.ts'
import type { RoutingTable } from '#shared/routing/table.ts'
import type { NodeId } from '../raft/messages.ts'
import type { ClusterAccess, Origin } from './commands.ts'
import type { FleetEventState } from './fleet.ts'
import type { Membership, NodeAddress } from './members.ts'

/** One revision in the history. */
export type HistoryRecord<D = Definition> = {
  readonly revision: number
  readonly atMs: number
  readonly author: string
  /** Absent if the write had no caller. */
  readonly origin?: Origin
  readonly message: string | null
  /** See `WriteCommand.mark`. */
  readonly mark?: 'undo' | 'confirmed'
  readonly changes: readonly HistoryChange<D>[]
}

/** `before` is the definition that was replaced or deleted; null if there was none. */
export type HistoryChange<D = Definition> = {
  readonly op: 'put' | 'delete'
  readonly kind: Kind
  readonly name: string
  readonly after: D | null
  readonly before: D | null
}

/** A change in the form in which it is applied. */
export type StoredChange = HistoryChange<StoredDefinition>

/** One applied revision. Reported in order, and exactly once while the process runs. */
export type AppliedChange = {
  readonly revision: number
  /** Config hash after the change. */
  readonly hash: string
  readonly changes: readonly DefinitionChange<StoredDefinition>[]
  /** The definitions that it has replaced or deleted. */
  readonly replaced: readonly StoredDefinition[]
  /** Its record in the history, if that has a `mark`. */
  readonly marked?: HistoryRecord<StoredDefinition>
  readonly atMs: number
}

/**
 * The definitions at one moment, ordered by kind and name. Later writes do not affect it. Each definition is read on
 * demand, so there may be a million. Positions start at 0.
 */
export type SnapshotView = Iterable<Definition> & {
  readonly count: number
  at(place: number): Definition
  nameAt(place: number): string
  /** The JSON text of the definition at a position, as `JSON.stringify` would return it. */
  textAt(place: number): string
  /** The definitions of each kind whose names come after `name`. */
  after(name: string): Iterable<Definition>
}

/** The applied state of this node. Its methods never wait for other nodes. */
export type StateReader = {
  readonly revision: number
  readonly hash: string
  /** History up to and including this revision is incomplete. `readHistory` and `configAt` may still find revisions of operators there. */
  readonly compactedRevision: number
  readonly count: number
  /** Null until a leader has created it. */
  readonly access: ClusterAccess | null
  /** The state of the delivery of fleet events; null if nothing subscribes to them. */
  readonly fleet: FleetEventState | null
  /** The clusters from which this one was restored or recovered, the latest last. */
  readonly ancestors: readonly Ancestor[]
  /** The voters and learners, with their addresses. */
  readonly members: ReadonlyMap<NodeId, NodeAddress>
  /** The membership of any node, including this one. */
  membershipOf(id: NodeId): Membership
  get(kind: Kind, name: string): Definition | undefined
  /** Like `get`, with the definition's text. */
  find(kind: Kind, name: string): StoredDefinition | undefined
  /** All definitions of a kind, or of all kinds, at this moment. */
  view(kind?: Kind): SnapshotView
  /** The number of definitions of a kind. Unlike a view, it costs nothing. */
  countOf(kind: Kind): number
  /** The Consumers by the fields that decide their groups. */
  readonly consumers: ConsumerAudiences
  /** Revisions after < revision ≤ upTo in ascending order, read from disk. Rejects with REVISION_COMPACTED. */
  history(range: {
    readonly after: number
    readonly upTo: number
    readonly limit: number
  }): Promise<HistoryRecord[]>
  /** Revisions, newest first. With `kind` and `name`, only those of one definition. */
  readHistory(filter: {
    readonly kind?: Kind
    readonly name?: string
    readonly before?: number
    readonly skipsSelfService?: boolean
    /** Only revisions with a `mark`, back to this time in milliseconds since 1970. */
    readonly markedSinceMs?: number
    readonly limit: number
  }): Promise<HistoryRecord[]>
  /** All definitions at a revision. Rejects with REVISION_COMPACTED or REVISION_NOT_FOUND. */
  configAt(revision: number): Promise<Definition[]>
  /** Returns the routing table of all groups. Yields while it is compiled. */
  routingTable(): Generator<undefined, RoutingTable>
  /** Both run in steps, so that other work can run in between. */
  explain(request: ExplainedRequest, group: string): Generator<undefined, Explanation>
  explainStream(question: StreamView, group: string): Generator<undefined, StreamExplanation>
}

/** Consumers by their key of `extractAudienceKey`. */
export type ConsumerAudiences = {
  /** Has only the keys of existing Consumers. */
  readonly audiences: ReadonlyMap<string, { readonly count: number }>
  /** The Consumers with one of these keys at this moment, sorted by name. */
  viewOf(audiences: readonly string[]): Pick<SnapshotView, 'count' | 'at' | 'textAt'>
}
