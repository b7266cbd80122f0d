import type { SharedCount } from '#shared/protocols/count-sum.ts'
import { z } from 'zod'
import { GATEWAYS_MAX } from '#shared/base/bounds.ts'
import type {
  GatewayChannel,
  GatewayDelta,
  GatewayStatus,
  NodeAddress,
  NodeId,
  PeerNote,
  RelayedLine,
  Transport,
  ConnectedGateways,
} from '../ports.ts'
import { Listeners, type Attempt } from '#shared/base/listeners.ts'

const namesSchema = z.array(z.tuple([z.string(), z.string()])).max(GATEWAYS_MAX)

export type GatewayExchangeOptions = {
  readonly self: NodeAddress
  readonly transport: Pick<Transport, 'sendNote' | 'call' | 'reportedAddress'>
  readonly members: () => ReadonlyMap<NodeId, NodeAddress>
  readonly isHeard: (id: NodeId) => boolean
}

/** Exchanges data about connected gateways between nodes. The data is not replicated through the log. */
export class GatewayExchange {
  readonly #lists: Listeners<[node: string, gateways: readonly GatewayStatus[]]>
  readonly #news: Listeners<[node: string, news: GatewayDelta]>
  readonly #counts: Listeners<[readonly SharedCount[]]>
  readonly onGateways: GatewayChannel['onGateways'] = (listener) => this.#lists.add(listener)
  readonly onDelta: GatewayChannel['onDelta'] = (listener) => this.#news.add(listener)
  readonly onCounts: GatewayChannel['onCounts'] = (listener) => this.#counts.add(listener)
  /** Null until the node belongs to a cluster. */
  #options: GatewayExchangeOptions | null = null
  #read: () => ConnectedGateways = () => []
  #relay: (relayed: RelayedLine) => void = () => {}

  /** `attempt` runs each listener. */
  constructor(attempt: Attempt | null = null) {
    this.#lists = new Listeners(attempt)
    this.#news = new Listeners(attempt)
    this.#counts = new Listeners(attempt)
  }

  /** Starts the exchange with the other members. Before that, nothing is sent. */
  connect(options: GatewayExchangeOptions): void {
    this.#options = options
  }

  publish(gateways: readonly GatewayStatus[]): void {
    this.#broadcast({ type: 'gateways', body: gateways })
  }

  publishDelta(news: GatewayDelta): void {
    this.#broadcast({ type: 'gateway-news', body: news })
  }

  /** Notes from cluster members are trusted to contain what `publishDelta` sent. */
  onDeltaNote(from: NodeId, body: unknown): void {
    const name = this.#options?.members().get(from)?.name
    if (name === undefined) return
    this.#news.emit(name, body as GatewayDelta)
  }

  publishCounts(counts: readonly SharedCount[]): void {
    this.#broadcast({ type: 'counts', body: counts })
  }

  /** Notes from cluster members are trusted to contain what `publishCounts` sent. */
  onCountsNote(body: unknown): void {
    this.#counts.emit(body as readonly SharedCount[])
  }

  onNote(from: NodeId, body: unknown): void {
    const name = this.#options?.members().get(from)?.name
    if (name === undefined) return
    // Notes from cluster members are trusted to contain what `publish` sent.
    this.#lists.emit(name, body as readonly GatewayStatus[])
  }

  /** Sets the function that lists the gateways of this node. */
  respondWith(read: () => ConnectedGateways): void {
    this.#read = read
  }

  /** The gateways that are connected to this node. */
  onRequest(): ConnectedGateways {
    return this.#read()
  }

  /**
   * Queries the other nodes for their connected gateways. Returns them by node, without nodes that do not respond in time. Never rejects.
   */
  async query(timeoutMs: number): Promise<ReadonlyMap<string, ConnectedGateways>> {
    const connected = new Map<string, ConnectedGateways>()
    for (const [node, body] of await this.#queryOthers(
      { type: 'gateways', body: null },
      timeoutMs,
    )) {
      const names = namesSchema.safeParse(body)
      if (names.success) connected.set(node, names.data)
    }
    return connected
  }

  /** Sets the function that passes a line from another node on to a gateway of this node. */
  relayWith(send: (relayed: RelayedLine) => void): void {
    this.#relay = send
  }

  /** Responds to another node. Calls from members are trusted to contain what `relay` sent. */
  onRelayed(body: unknown): null {
    this.#relay(body as RelayedLine)
    return null
  }

  /** Asks the other nodes to pass a line on to a gateway. Never rejects. */
  async relay(relayed: RelayedLine, timeoutMs: number): Promise<void> {
    await this.#queryOthers({ type: 'gateway-line', body: relayed }, timeoutMs)
  }

  /** Calls all reachable nodes and returns their responses by name. Omits those whose call fails. */
  async #queryOthers(note: PeerNote, timeoutMs: number): Promise<ReadonlyMap<string, unknown>> {
    const responses = new Map<string, unknown>()
    if (this.#options === null) return responses
    const { transport, isHeard } = this.#options
    await Promise.all(
      this.#others()
        .filter(({ id }) => isHeard(id))
        .map(async ({ id, name, peer }) => {
          const at = transport.reportedAddress(id)?.peer ?? peer
          const response = await transport.call(at, note, timeoutMs).catch(() => null)
          if (response !== null) responses.set(name, response.body)
        }),
    )
    return responses
  }

  #broadcast(note: PeerNote): void {
    for (const { id } of this.#others()) this.#options?.transport.sendNote(id, note)
  }

  #others(): readonly NodeAddress[] {
    const members = [...(this.#options?.members().values() ?? [])]
    return members.filter(({ id }) => id !== this.#options?.self.id)
  }
}
