import { randomBytes } from 'node:crypto'
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { createInterface } from 'node:readline'
import type { DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { until } from '../kit/until.ts'
import { startCluster, type Cluster } from './cluster.ts'
import { ready, type NodeOptions, type TestNode } from './node.ts'
import { Relay } from './relay.ts'

/** The keys of every watched node. */
export const SEAL_KEYS = [deriveSealKey(randomBytes(32))]

/** A request of a gateway other than its watch, and the node's response. */
export type Exchange = {
  readonly request: IncomingMessage
  readonly body: Buffer
  readonly response: IncomingMessage
}

type LinkLine = { readonly link: string; readonly body: GatewayReport }

/**
 * A real node behind a proxy, for tests of gateways. The proxy records what gateways send, and can hold, cut or alter
 * the traffic. Writes of the test go to the node directly, so they also succeed while gateways cannot reach it.
 */
export class WatchedNode {
  /** Queries of the watches that reached the proxy, in order. */
  readonly watches: URLSearchParams[] = []
  /** Reports of gateways, in order. A short `applied` line counts as the whole report that it stands for. */
  readonly reports: GatewayReport[] = []
  /** Number of requests for /readyz. */
  readinessChecks = 0
  /** The proxy responds with these statuses itself, by the last segment of the path. */
  readonly refusals = new Map<string, number>()
  /** Replaces headers of the node's responses. Null removes one. */
  readonly headers = new Map<string, string | null>()
  /** Alters each line that the node sends on a watch. */
  alterLine = (line: string): string => line
  /** Alters each line that a gateway sends on its watch. */
  alterGatewayLine = (line: string): string => line
  /** Sees each response of the node. Returns false to close the connection instead of passing it on. */
  onResponse: (exchange: Exchange) => boolean = () => true
  readonly #cluster: Cluster
  readonly #relay: Relay
  readonly #watchers = new Set<Duplex>()
  #held: (() => void)[] | null = null

  private constructor(cluster: Cluster, relay: Relay) {
    this.#cluster = cluster
    this.#relay = relay
    const proxy = createServer((incoming, response) => {
      this.#forward(incoming, response).catch(() => response.destroy())
    })
    proxy.on('upgrade', (incoming, near) => this.#forwardWatch(incoming, near))
    relay.onConnection = (socket) => void proxy.emit('connection', socket)
  }

  static async start(options: NodeOptions = {}): Promise<WatchedNode> {
    const cluster = await startCluster(1, { sealKeys: SEAL_KEYS, ...options })
    return new WatchedNode(cluster, await Relay.to(cluster.node(0).apiPort))
  }

  /** The URL for gateways. */
  get url(): string {
    return `http://127.0.0.1:${this.#relay.port}`
  }

  get real(): TestNode {
    return this.#cluster.node(0)
  }

  get revision(): number {
    return this.real.state.revision
  }

  get hash(): string {
    return this.real.state.hash
  }

  /** Number of open watches. */
  get watchers(): number {
    return this.#watchers.size
  }

  /** Writes definitions in one transaction. Returns its revision. */
  put(...definitions: readonly DefinitionInput[]): Promise<number> {
    return this.#transact(definitions.map((definition) => ({ op: 'put', ...definition })))
  }

  delete(kind: Kind, name: string): Promise<number> {
    return this.#transact([{ op: 'delete', kind, name }])
  }

  /** Like `put`, but waits until a gateway has applied the revision. Returns its report. */
  async apply(...definitions: readonly DefinitionInput[]): Promise<GatewayReport> {
    return this.reported(await this.put(...definitions))
  }

  /** Like `put`, but bypasses the API's checks: for fields of a newer version, and kinds that only nodes write. */
  async putUnchecked(...definitions: readonly object[]): Promise<number> {
    const operations = definitions.map(
      (definition) =>
        ({ op: 'put', definition: definition as DefinitionInput, ifRevision: null }) as const,
    )
    const action = { type: 'operations', operations } as const
    const write = {
      key: null,
      author: 'test',
      message: null,
      ifConfigRevision: null,
      dryRun: false,
    }
    return (await this.real.plane.node.write({ ...write, action })).revision
  }

  /** Makes gateways that connect from now on check all definitions themselves. */
  claimNewerVersion(): void {
    this.headers.set('raftway-version', '99.0.0')
  }

  /** Replaces the config hash in the next change that the node sends. */
  spoilNextHash(): void {
    this.alterLine = (line) => {
      if (!line.startsWith('{"type":"change"')) return line
      this.alterLine = (next) => next
      return JSON.stringify({ ...JSON.parse(line), hash: 'f'.repeat(64) })
    }
  }

  /** Waits until a gateway has reported a revision. */
  reported(revision: number): Promise<GatewayReport> {
    return until(`a report of revision ${revision}`, () => {
      const last = this.reports.at(-1)
      return last !== undefined && last.revision >= revision ? last : null
    })
  }

  /** Closes the connections of gateways. */
  cut(): void {
    this.#relay.cut()
  }

  /** Closes the connections of gateways, and refuses new ones until `reconnect`. */
  disconnect(): void {
    this.#relay.close()
  }

  reconnect(): Promise<void> {
    return this.#relay.open()
  }

  /** Holds back the lines of watches, but not their response heads, as a buffering proxy does. */
  hold(): void {
    this.#held ??= []
  }

  release(): void {
    const held = this.#held ?? []
    this.#held = null
    for (const send of held) send()
  }

  /** Inserts a line into every open watch. */
  inject(line: object): void {
    for (const near of this.#watchers) near.write(`${JSON.stringify(line)}\n`)
  }

  /** Restarts the node with other options. */
  async restart(options: NodeOptions): Promise<void> {
    await this.real.stop()
    await ready(await this.real.start({ sealKeys: SEAL_KEYS, ...options }))
  }

  async close(): Promise<void> {
    this.#relay.close()
    await this.#cluster.close()
  }

  async #transact(operations: readonly object[]): Promise<number> {
    const response = await fetch(`${this.real.url}/v1/transactions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ operations }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`the node rejected a write: ${text}`)
    return (JSON.parse(text) as { readonly revision: number }).revision
  }

  #requestFor({ method, url: path, headers }: IncomingMessage) {
    const port = this.real.apiPort
    return request({ host: '127.0.0.1', port, method, path, headers, agent: false })
  }

  #headersOf({ headers }: IncomingMessage): (readonly [string, string])[] {
    const replaced = [...this.headers].map(([name, value]) => [name.toLowerCase(), value] as const)
    const all = new Map([...Object.entries(headers), ...replaced])
    return [...all].flatMap(([name, value]) =>
      value === null ? [] : [[name, String(value)] as const],
    )
  }

  async #forward(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const call = incoming.url?.split('/').at(-1) ?? ''
    if (call === 'readyz') this.readinessChecks++
    const refusal = this.refusals.get(call)
    const body = await buffer(incoming)
    if (refusal !== undefined) return void outgoing.writeHead(refusal).end()
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      this.#requestFor(incoming).on('response', resolve).on('error', reject).end(body)
    })
    const content = await buffer(response)
    if (!this.onResponse({ request: incoming, body, response })) return void outgoing.destroy()
    outgoing.writeHead(response.statusCode ?? 0, this.#headersOf(response).flat()).end(content)
  }

  /** Gateways upgrade their watches to links: see `shared/protocols/link-protocol.ts`. */
  #forwardWatch(incoming: IncomingMessage, near: Duplex): void {
    this.watches.push(new URL(incoming.url ?? '', this.url).searchParams)
    const writeHead = (response: IncomingMessage): void => {
      const lines = this.#headersOf(response).map(([name, value]) => `${name}: ${value}\r\n`)
      near.write(
        `HTTP/1.1 ${response.statusCode} ${response.statusMessage}\r\n${lines.join('')}\r\n`,
      )
    }
    const onward = this.#requestFor(incoming).on('error', () => near.destroy())
    onward.on('response', (refusal) => {
      writeHead(refusal)
      refusal.pipe(near)
    })
    onward.on('upgrade', (response, far, first) => {
      far.on('error', () => near.destroy())
      if (near.destroyed) {
        far.destroy()
        return
      }
      writeHead(response)
      far.unshift(first)
      this.#carryLines(near, far)
    })
    onward.end()
  }

  #carryLines(near: Duplex, far: Duplex): void {
    this.#watchers.add(near)
    near.once('close', () => {
      this.#watchers.delete(near)
      far.destroy()
    })
    far.once('close', () => near.end())
    onLines(far, (line) => {
      // A gateway that knew the node's own address would go around the proxy.
      if (line.startsWith('{"type":"members"')) return
      const send = (): void => void near.write(`${this.alterLine(line)}\n`)
      if (this.#held === null) send()
      else this.#held.push(send)
    })
    onLines(near, (line) => {
      const { link, body } = JSON.parse(line) as LinkLine
      if (link === 'report') this.reports.push(body)
      if (link === 'applied') this.reports.push({ ...this.reports.at(-1), ...body })
      far.write(`${this.alterGatewayLine(line)}\n`)
    })
  }
}

function onLines(input: Duplex, onLine: (line: string) => void): void {
  createInterface({ input })
    .on('line', onLine)
    .on('error', () => input.destroy())
}
