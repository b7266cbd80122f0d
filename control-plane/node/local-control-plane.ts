import { EMPTY_TABLE } from '#shared/routing/table.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { knownFeatureLevel } from '#shared/base/features.ts'
import type {
  AppliedChange,
  ClusterStatus,
  ControlPlane,
  Identity,
  NodeAddress,
  StateReader,
  UsageStep,
} from '../ports.ts'
import { KindsView } from '../state-machine/snapshot-view.ts'
import type { Node } from './node.ts'
import { Listeners, type Attempt } from '#shared/base/listeners.ts'
import { GatewayExchange } from './gateway-exchange.ts'

const NO_DEFINITIONS = new KindsView([])

/** The state of a node without a cluster: empty, at revision 0. */
const NOTHING: StateReader = {
  revision: 0,
  hash: new ConfigHash().toHex(),
  compactedRevision: 0,
  count: 0,
  members: new Map(),
  countOf: () => 0,
  access: null,
  fleet: null,
  ancestors: [],
  consumers: { audiences: new Map(), viewOf: () => NO_DEFINITIONS },
  membershipOf: () => 'stranger',
  get: () => undefined,
  find: () => undefined,
  view: () => NO_DEFINITIONS,
  history: () => Promise.resolve([]),
  readHistory: () => Promise.resolve([]),
  configAt: () => Promise.resolve([]),
  *routingTable() {
    yield
    return EMPTY_TABLE
  },
  *explain() {
    yield
    return { matched: null, candidates: [] }
  },
  *explainStream() {
    yield
    return { matched: null, candidates: [] }
  },
}

/** What this process knows about its cluster. The API and extensions use it from the start, while the node still looks for the cluster. */
export class LocalControlPlane implements ControlPlane {
  readonly #self: () => NodeAddress
  readonly #changes: Listeners<[AppliedChange]>
  readonly #resets: Listeners
  readonly #grown: Listeners<[readonly UsageStep[]]>
  readonly onApplied: ControlPlane['onApplied'] = (listener) => this.#changes.add(listener)
  readonly onReset: ControlPlane['onReset'] = (listener) => this.#resets.add(listener)
  readonly onUsageGrown: ControlPlane['onUsageGrown'] = (listener) => this.#grown.add(listener)
  #node: Node | null = null

  /** Pass it to the node, which connects it to the other members. */
  readonly gateways: GatewayExchange

  /** `attempt` runs each listener, so that its exceptions do not reach consensus. */
  constructor(self: () => NodeAddress, attempt: Attempt | null = null) {
    this.#self = self
    this.#changes = new Listeners(attempt)
    this.#resets = new Listeners(attempt)
    this.#grown = new Listeners(attempt)
    this.gateways = new GatewayExchange(attempt)
  }

  /** The node belongs to a cluster now. Called once. */
  attach(node: Node): void {
    this.#node = node
    node.onApplied((change) => {
      // A listener that has missed a change must read the whole state again.
      if (!this.#changes.emit(change)) this.#resets.emit()
    })
    node.onReset(() => this.#resets.emit())
    node.usage.onGrown((steps) => this.#grown.emit(steps))
    // Listeners have only seen the empty state, so they must read the restored one.
    this.#resets.emit()
  }

  get node(): Node {
    if (this.#node !== null) return this.#node
    throw new RaftwayError('NOT_FORMED', `${this.self.name} is still looking for its cluster`)
  }

  get identity(): Identity | null {
    return this.#node?.identity ?? null
  }

  get self(): NodeAddress {
    return this.#self()
  }

  get state(): StateReader {
    return this.#node?.state ?? NOTHING
  }

  get isLeader(): boolean {
    return this.#node?.isLeader ?? false
  }

  leader(): NodeAddress | null {
    return this.#node?.leader() ?? null
  }

  status(): ClusterStatus {
    if (this.#node !== null) return this.#node.status()
    const { revision, hash } = NOTHING
    const nowhere = { leader: null, term: 0, commitIndex: 0, appliedIndex: 0 }
    const level = { featureLevel: knownFeatureLevel(this.self) }
    return {
      clusterId: '',
      node: this.self.name,
      ...nowhere,
      revision,
      hash,
      ...level,
      members: [],
    }
  }

  notReadyReason(): string | null {
    return this.#node === null
      ? 'the node has not joined a cluster yet'
      : this.#node.notReadyReason()
  }
}
