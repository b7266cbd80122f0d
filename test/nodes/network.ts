import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { connect, createServer, type TLSSocket } from 'node:tls'
import type { Message } from '#control-plane/ports.ts'
import { decodeMessage } from '#control-plane/transport/message-codec.ts'
import { FRAME } from '#control-plane/transport/wire.ts'
import { encodeFrame, FrameDecoder } from '#control-plane/base/framing.ts'
import { until } from '../kit/until.ts'
import { Cluster, type FounderOptions } from './cluster.ts'
import type { NodeLocation, NodeOptions } from './node.ts'
import { Relay } from './relay.ts'

/** A cluster whose nodes reach each other only through the relays of `network`. */
export type RelayedCluster = Cluster & { readonly network: Network }

/** Like `startCluster`, for tests that cause faults between the nodes. */
export async function startRelayed(
  count: number,
  options: FounderOptions = {},
): Promise<RelayedCluster> {
  const network = new Network()
  await network.cluster.found(count, options)
  network.mayCampaign = (from) => from === 0
  // Until a follower's first acknowledgement arrives, the leader only probes it. A test must not drop that one.
  const { plane, store } = network.cluster.node(0).server
  await until('all acknowledgements', () =>
    plane.status().members.every(({ matchIndex }) => matchIndex === store.log.lastIndex()),
  )
  return Object.assign(network.cluster, { network })
}

/** Relays in front of both ports of each node. They read Raft messages, and drop those that a test chooses. */
export class Network {
  readonly cluster = new Cluster((location) => this.#attach(location))
  /** Pre-votes of other nodes are lost, so a test decides who wins an election. Transfers need no pre-vote. */
  mayCampaign: (from: number) => boolean = () => true
  /** More messages that are lost. Nodes are numbered as in `Cluster.node`. */
  drops: (message: Message, to: number) => boolean = () => false
  readonly #relays: { readonly api: Relay; readonly peer: Relay }[] = []
  /** The node that opened each connection to a peer port. */
  readonly #diallers = new Map<Socket, number>()
  readonly #held = new Set<number>()
  readonly #isolated = new Set<number>()

  /** The relay through which other nodes call the API of a node. Tests reach the API directly. */
  api(at: number): Relay {
    return this.#relaysOf(at).api
  }

  /** Makes a follower lag: it receives heartbeats, but no entries. It first applies all earlier writes. */
  async hold(at: number): Promise<void> {
    if (!this.#held.has(at)) await this.cluster.node(at).plane.node.readBarrier(20_000)
    this.#held.add(at)
  }

  release(at: number): void {
    this.#held.delete(at)
  }

  /** Compacts the log of n1, which must lead, and releases a follower that lags. Resolves when it has the snapshot. */
  async releaseWithSnapshot(at: number): Promise<void> {
    const { plane, store } = this.cluster.node(0).server
    // Only entries that have reached the database are compacted.
    await store.written(plane.state.revision)
    await store.compactLog(plane.status().appliedIndex)
    const installed = Promise.withResolvers<void>()
    const stop = this.cluster.node(at).plane.onReset(installed.resolve)
    this.release(at)
    await installed.promise
    stop()
  }

  /** Cuts a node off from the other peer ports. Resolves when no other node follows it. */
  async isolate(at: number): Promise<void> {
    this.#isolated.add(at)
    this.#relaysOf(at).peer.close()
    for (const [socket, from] of this.#diallers) if (from === at) socket.destroy()
    const { name } = this.cluster.node(at)
    const others = this.cluster.nodes.filter((node) => node.name !== name)
    await until(`the loss of ${name}`, () =>
      others.every(({ plane }) => plane.leader()?.name !== name),
    )
  }

  async reconnect(at: number): Promise<void> {
    this.#isolated.delete(at)
    await this.#relaysOf(at).peer.open()
  }

  #relaysOf(at: number): { readonly api: Relay; readonly peer: Relay } {
    const relays = this.#relays[at]
    if (relays === undefined) throw new RangeError(`there is no node ${at}`)
    return relays
  }

  async #attach({ apiPort, peerPort }: NodeLocation): Promise<NodeOptions> {
    const [api, peer] = await Promise.all([Relay.to(apiPort), Relay.to(peerPort)])
    const to = this.#relays.push({ api, peer }) - 1
    peer.onConnection = (near) => void this.#accept(near, peer, to).catch(() => near.destroy())
    this.cluster.onClose(() => {
      api.close()
      peer.close()
    })
    return { advertiseApi: `http://127.0.0.1:${api.port}`, advertisePeer: `127.0.0.1:${peer.port}` }
  }

  /** Between nodes with TLS, the relay reads the messages with the keys from their disks. */
  async #accept(near: Socket, relay: Relay, to: number): Promise<void> {
    const pem = ({ dataDir }: NodeLocation, name = 'node.pem') =>
      readFileSync(join(dataDir, 'tls', name))
    const listener = this.cluster.node(to)
    const hasTls = this.cluster.nodes.some(({ dataDir }) => existsSync(join(dataDir, 'tls')))
    if (!hasTls) return this.#carry(near, relay.dial(near), to)
    const optionsOf = (node: NodeLocation) => ({
      key: pem(node),
      cert: pem(node),
      ca: pem(node, 'authority.crt'),
      rejectUnauthorized: false,
    })
    const server = createServer({
      ...optionsOf(listener),
      requestCert: true,
      ALPNCallback: ({ protocols }) => protocols[0],
    })
    const secured = once(server, 'secureConnection')
    server.emit('connection', near)
    const [inner] = (await secured) as [TLSSocket]
    const dialler = this.cluster.nodes.find(
      ({ name }) => name === inner.getPeerCertificate().subject.CN,
    )
    const ALPNProtocols = inner.alpnProtocol ? [inner.alpnProtocol] : []
    const far = connect({ ...optionsOf(dialler!), ALPNProtocols, socket: relay.dial(near) })
    for (const socket of [inner, far]) socket.on('error', () => near.destroy())
    this.#carry(inner, far, to)
  }

  /** Raft messages flow only from the dialler: see `control-plane/transport/wire.ts`. */
  #carry(near: Socket, far: Socket, to: number): void {
    const decoder = new FrameDecoder()
    let from = -1
    far.pipe(near)
    near.once('close', () => this.#diallers.delete(near))
    near.on('data', (bytes: Buffer) => {
      for (const { type, payload } of decoder.push(bytes)) {
        if (type === FRAME.hello) {
          const { name } = JSON.parse(Buffer.from(payload).toString()) as { readonly name: string }
          from = this.cluster.nodes.findIndex((node) => node.name === name)
          this.#diallers.set(near, from)
        }
        if (this.#isolated.has(from)) {
          near.destroy()
          return
        }
        if (type === FRAME.message && this.#isLost(decodeMessage(payload), from, to)) continue
        far.write(encodeFrame(type, payload))
      }
    })
  }

  #isLost(message: Message, from: number, to: number): boolean {
    if (message.type === 'pre-vote' && !this.mayCampaign(from)) return true
    return (message.type === 'app' && this.#held.has(to)) || this.drops(message, to)
  }
}
