import type { Agent, IncomingHttpHeaders } from 'node:http'
import {
  ANCESTORS_HEADER,
  CLUSTER_ID_HEADER,
  GATEWAY_ROOM_HEADER,
  parseAncestors,
  reconnectSpreadMs,
  type Ancestor,
} from '#shared/protocols/watch-format.ts'
import { controlRequest } from './control-request.ts'

/** The cluster of a node, its newest revision, and the clusters from which it was restored. */
export type NodeCluster = {
  readonly clusterId: string
  readonly revision: number
  readonly ancestors: readonly Ancestor[]
}

/**
 * Shortest interval between requests. The first one comes after a random part of it, so that not all gateways switch at
 * once.
 */
const QUERY_MS = 500
/** Without a leader, all gateways poll, each time on new connections. A large fleet must not prevent an election. */
const SPREADS_BETWEEN_PROBES = 4
/** How often a gateway that watches a remote node asks whether a local one is ready. */
const PROBE_LOCAL_MS = 3_000
const RESPONSE_MS_MAX = 1_000

/** The nodes to ask. `onFound` gets the index of the first ready one in `urls`. */
export type ReadyNodeSearchDependencies = {
  urls(): readonly string[]
  /** The first this many of `urls` are in the gateway's region. */
  readonly localCount: number
  agent(origin: string): Agent
  /** Number of gateways in the cluster. */
  fleetSize(): number
  mayFollow(url: string, node: ReadyNode): boolean
  onFound(at: number): void
}

type ReadyNode = {
  readonly headers: IncomingHttpHeaders
  readonly hasRoom: boolean
  readonly cluster: NodeCluster | null
}

/** One search. Responses after its end are ignored. */
type Search = { readonly goal: 'ready' | 'room' | 'local'; timer: NodeJS.Timeout }

/** Looks for another node that follows the cluster, by `GET /readyz`. */
export class ReadyNodeSearch {
  readonly #dependencies: ReadyNodeSearchDependencies
  #search: Search | null = null

  constructor(dependencies: ReadyNodeSearchDependencies) {
    this.#dependencies = dependencies
  }

  /** Polls the other nodes repeatedly, because the watched node no longer follows the cluster. `watched` is its index. */
  begin(watched: number): void {
    if (this.#search?.goal === 'ready') return
    this.end()
    const spreadMs = reconnectSpreadMs(this.#dependencies.fleetSize())
    const ask = (): void => {
      search.timer = setTimeout(
        ask,
        Math.max(QUERY_MS, SPREADS_BETWEEN_PROBES * spreadMs * Math.random()),
      )
      this.#probeOthers(watched, search)
    }
    const firstMs = Math.max(QUERY_MS, spreadMs) * Math.random()
    const search: Search = { goal: 'ready', timer: setTimeout(ask, firstMs) }
    this.#search = search
  }

  /** Queries the other nodes once, because the watched node has too many gateways. Accepts only a node with spare capacity. */
  searchForCapacity(watched: number): void {
    if (this.#search !== null) return
    const search: Search = { goal: 'room', timer: setTimeout(() => this.end(), RESPONSE_MS_MAX) }
    this.#search = search
    this.#probeOthers(watched, search)
  }

  /** Ends any other search. If the watched node is in another region, polls the local nodes until one is ready. */
  searchForLocal(watched: number): void {
    this.end()
    const { localCount } = this.#dependencies
    if (localCount === 0 || watched < localCount) return
    const ask = (): void => {
      search.timer = setTimeout(ask, PROBE_LOCAL_MS)
      this.#probeOthers(watched, search)
    }
    const search: Search = {
      goal: 'local',
      timer: setTimeout(ask, PROBE_LOCAL_MS * (1 + Math.random())),
    }
    this.#search = search
  }

  end(): void {
    if (this.#search !== null) clearTimeout(this.#search.timer)
    this.#search = null
  }

  /** Queries one node, which needs no credentials. Resolves with null unless it is ready. */
  probe(origin: string): Promise<ReadyNode | null> {
    const { promise, resolve } = Promise.withResolvers<ReadyNode | null>()
    const agent = this.#dependencies.agent(origin)
    const request = controlRequest({
      origin,
      path: '/readyz',
      method: 'GET',
      headers: {},
      token: null,
      agent,
      silenceMs: RESPONSE_MS_MAX,
    })
    request.on('response', (response) => {
      response.resume()
      const { statusCode, headers } = response
      if (statusCode !== 200) return
      const clusterId = headers[CLUSTER_ID_HEADER]
      const revision = Number(headers['raftway-revision'])
      const ancestors = parseAncestors(headers[ANCESTORS_HEADER])
      resolve({
        headers,
        hasRoom: headers[GATEWAY_ROOM_HEADER] !== undefined,
        cluster: typeof clusterId === 'string' ? { clusterId, revision, ancestors } : null,
      })
    })
    // A node that cannot be reached is not ready.
    request.on('error', () => {})
    request.on('close', () => {
      agent.destroy()
      resolve(null)
    })
    request.end()
    return promise
  }

  #probeOthers(watched: number, search: Search): void {
    const [urls, { localCount }] = [this.#dependencies.urls(), this.#dependencies]
    // Only a node that is out of sync is a reason to leave the region.
    const candidates = localCount > 0 && search.goal !== 'ready' ? urls.slice(0, localCount) : urls
    const others = candidates.map((_, at) => at).filter((at) => at !== watched)
    // One address may lead to several nodes, behind a load balancer.
    for (const at of others.length === 0 ? [watched] : others) void this.#probeNode(at, search)
  }

  /** Never rejects. */
  async #probeNode(at: number, search: Search): Promise<void> {
    const url = this.#dependencies.urls()[at] ?? ''
    const node = await this.probe(url)
    if (node === null || this.#search !== search || (search.goal === 'room' && !node.hasRoom))
      return
    if (!this.#dependencies.mayFollow(url, node)) return
    this.end()
    this.#dependencies.onFound(at)
  }
}
