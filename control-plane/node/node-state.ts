import type { Ancestor } from '#shared/protocols/watch-format.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import {
  explainStream,
  type StreamExplanation,
  type StreamView,
} from '#shared/routing/match/explain-stream.ts'
import { explainInSteps, type RoutingTable } from '#shared/routing/table.ts'
import type { Explanation, ExplainedRequest } from '#shared/routing/types.ts'
import type {
  ClusterAccess,
  ConsumerAudiences,
  ClusterNode,
  FleetEventState,
  SnapshotView,
  HistoryRecord,
  Membership,
  NodeId,
  StateReader,
} from '../ports.ts'
import { ROUTES_AT_ONCE } from '../state-machine/state.ts'
import type { NodeStore } from '../storage/node-store.ts'
import type { Applier } from './applier.ts'
import { tableOfGroup } from '#shared/routing/groups/group-table.ts'

/** Read access to the applied state: current data from memory, history from disk. */
export class NodeState implements StateReader {
  readonly #applier: Applier
  readonly #store: NodeStore
  readonly #node: Pick<ClusterNode, 'whileBusy'>

  constructor(applier: Applier, store: NodeStore, node: Pick<ClusterNode, 'whileBusy'>) {
    this.#applier = applier
    this.#store = store
    this.#node = node
  }

  get revision(): number {
    return this.#applier.state.revision
  }

  get hash(): string {
    return this.#applier.state.hash
  }

  get compactedRevision(): number {
    return this.#applier.state.compactedRevision
  }

  get count(): number {
    return this.#applier.state.count
  }

  get access(): ClusterAccess | null {
    return this.#applier.state.access
  }

  get fleet(): FleetEventState | null {
    return this.#applier.state.fleet
  }

  get ancestors(): readonly Ancestor[] {
    return this.#applier.state.ancestors
  }

  get consumers(): ConsumerAudiences {
    return this.#applier.state.consumers
  }

  get members(): StateReader['members'] {
    return this.#applier.state.members
  }

  countOf(kind: Kind): number {
    return this.#applier.state.countOf(kind)
  }

  membershipOf(id: NodeId): Membership {
    return this.#applier.state.membershipOf(id)
  }

  get(kind: Kind, name: string): Definition | undefined {
    return this.#applier.state.get(kind, name)
  }

  find(kind: Kind, name: string): StoredDefinition | undefined {
    return this.#applier.state.find(kind, name)
  }

  view(kind?: Kind): SnapshotView {
    return this.#applier.state.view(kind)
  }

  async history(range: {
    readonly after: number
    readonly upTo: number
    readonly limit: number
  }): Promise<HistoryRecord[]> {
    await this.#store.written(this.#applier.state.revision)
    return this.#store.past.history(range)
  }

  async readHistory(filter: {
    readonly kind?: Kind
    readonly name?: string
    readonly before?: number
    readonly skipsSelfService?: boolean
    readonly markedSinceMs?: number
    readonly limit: number
  }): Promise<HistoryRecord[]> {
    // A caller whose write was applied must find it in the history.
    await this.#store.written(this.#applier.state.revision)
    return this.#store.past.readHistory(filter)
  }

  configAt(revision: number): Promise<Definition[]> {
    return this.#node.whileBusy(() => this.#store.past.configAt(revision, this.#applier.state))
  }

  *explain(request: ExplainedRequest, group: string): Generator<undefined, Explanation> {
    return yield* explainInSteps(yield* this.#table(group), request)
  }

  *explainStream(question: StreamView, group: string): Generator<undefined, StreamExplanation> {
    return explainStream(yield* this.#table(group), question)
  }

  /** A follower may have to compile thousands of definitions first. */
  *routingTable(): Generator<undefined, RoutingTable> {
    while (this.#applier.state.compileSome(ROUTES_AT_ONCE) > 0) yield
    return this.#applier.state.table
  }

  *#table(group: string): Generator<undefined, RoutingTable> {
    return yield* tableOfGroup(yield* this.routingTable(), group)
  }
}
