import { randomInt } from 'node:crypto'
import { assert } from '#shared/base/assert.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { isSameRelease } from '#shared/base/features.ts'
import { encodeFrame, FRAME_HEAD_BYTES, sealFrame } from '../base/framing.ts'
import type { Logger } from '#shared/base/logger.ts'
import { Random } from '#shared/base/random.ts'
import type {
  Membership,
  Message,
  NodeAddress,
  NodeId,
  OutgoingSnapshot,
  PeerHandler,
  PeerIdentity,
  PeerNote,
  Transport,
} from '../ports.ts'
import type { Clock } from '../base/clock.ts'
import type { MessageOf } from '../raft/messages.ts'
import { hostPortText } from '#shared/process/options.ts'
import { TCP_LINKS, type Link, type LinkListener, type LinkPort } from './links.ts'
import { CallClient, type CallResponse } from './call-client.ts'
import { CommitNotifier } from './commit-notifier.ts'
import { unreachable, type Connection, type ConnectionOwner } from './connection.ts'
import { dial, type Adopt } from './greeting.ts'
import { Inbound } from './inbound.ts'
import { encodeMessage } from './message-codec.ts'
import { PeerLink } from './peer-link.ts'
import {
  decodeError,
  encodeJson,
  FRAME,
  PROTOCOLS,
  toRaftwayError,
  type Protocols,
  type Purpose,
} from './wire.ts'
import { malformed } from './bytes.ts'

/** Attempts to reach a member at the address in the log, before its own announced address is tried. */
export const PEER_ATTEMPTS_BY_LOG = 4
/** Each side of a link sends data at least this often. A link that is silent for PEER_SILENT_MS_MAX is dead. */
export const PEER_PING_MS = 1_000

/** Connections always use the machine's clock. */
const MACHINE_TIME: Pick<Clock, 'monotonic' | 'after'> = {
  monotonic: () => performance.now(),
  after(ms, action) {
    const timer = setTimeout(action, ms)
    return () => clearTimeout(timer)
  },
}

export type TransportOptions = {
  readonly host: string
  /** 0 lets the system choose. */
  readonly port: number
  /** The current identity of this node, read for every handshake. No peer is accepted while its `api` is empty. */
  readonly self: () => PeerIdentity
  readonly handler: PeerHandler
  readonly logger: Logger
  /** Opens and accepts the byte streams. Default: plain TCP. */
  readonly links?: LinkPort
  /** Handles nodes without a certificate. Without it, they are refused. */
  readonly onEnrol?: (call: PeerNote) => Promise<unknown>
  /** The membership of a node. Default: every node counts as a member. */
  readonly membershipOf?: (id: NodeId) => Membership
  /** Protocol versions of this node. Default: those of this program. */
  readonly protocols?: Protocols
  /** Randomises reconnect delays. Default: seeded by the system. */
  readonly random?: Random
}

/**
 * The transport between nodes, over ordered byte streams. Each node opens its own connection to each member, so each
 * pair has two for messages. Calls and snapshots use further ones.
 *
 * Messages on a connection arrive in order and at most once. When it breaks, queued messages are dropped.
 *
 * This node connects only to members, but it accepts messages from any node of the cluster that was not removed. A node
 * that was down during a membership change must accept a leader that it does not know yet, or it could never learn of
 * the change. The sender gets responses while it is connected. A node without a cluster may only send calls.
 */
export class TcpTransport implements Transport {
  /** The actual `HOST:PORT` that it listens on. */
  readonly address: string
  readonly port: number
  readonly #options: TransportOptions
  readonly #links: LinkPort
  readonly #random: Random
  readonly #listener: LinkListener
  readonly #end = new AbortController()
  readonly #calls: CallClient
  readonly #inbound: Inbound
  readonly #peers = new Map<NodeId, PeerLink>()
  /** Member addresses according to the log. */
  #members: ReadonlyMap<NodeId, NodeAddress> = new Map()
  /** Newer addresses that members reported themselves. Keys are members. */
  readonly #learned = new Map<NodeId, NodeAddress>()
  /** Links to connected nodes that are not known as members. Used for responses until they disconnect. */
  readonly #guests = new Map<NodeId, PeerLink>()
  readonly #heardMs = new Map<NodeId, number>()
  readonly #connections = new Set<Connection>()
  readonly #news = new CommitNotifier(MACHINE_TIME, (message) => void this.#sendNow(message))
  readonly #beat: NodeJS.Timeout
  #beatMs = performance.now()

  /** Resolves when other nodes can connect. Rejects if the address is not available. */
  static async listen(options: TransportOptions): Promise<TcpTransport> {
    let transport: TcpTransport | null = null
    const listener = await (options.links ?? TCP_LINKS).listen(options, (link) => {
      // The connection arrived before the constructor finished. The peer will retry.
      if (transport === null) link.stream.destroy()
      else transport.#accept(link)
    })
    transport = new TcpTransport(options, listener)
    return transport
  }

  private constructor(options: TransportOptions, listener: LinkListener) {
    this.#options = options
    this.#links = options.links ?? TCP_LINKS
    this.#random = options.random ?? new Random(randomInt(2 ** 32))
    this.#listener = listener
    this.address = hostPortText(listener.at)
    this.port = listener.at.port
    this.#calls = new CallClient({
      self: options.self,
      dial: (peer, adopt, signal) => this.#dial({ peer, purpose: 'calls', adopt, signal }),
    })
    this.#inbound = new Inbound({
      ...options,
      protocols: options.protocols ?? PROTOCOLS,
      onHeard: (id) => this.#onHeard(id),
      onLink: (peer) => this.#onLink(peer),
      onUnlink: (id) => this.#onUnlink(id),
    })
    this.#beat = setInterval(() => this.#onBeat(), PEER_PING_MS)
  }

  send(message: Message): boolean {
    assert(message.type !== 'snap', 'a snapshot goes through sendSnapshot')
    return this.#news.holds(message) || this.#sendNow(message)
  }

  expediteCommits(): void {
    this.#news.expediteCommits()
  }

  #sendNow(message: Message): boolean {
    const link = this.#linkTo(message.to)
    if (link === undefined) return false
    if (message.type === 'app' && link.isRepeat(message)) return true
    const frame = encodeMessage(message, FRAME_HEAD_BYTES)
    sealFrame(FRAME.message, frame)
    return link.send(frame)
  }

  sendNote(to: NodeId, note: PeerNote): boolean {
    return (
      this.#linkTo(to)?.send(
        encodeJson(FRAME.note, { type: note.type, body: note.body ?? null }),
      ) ?? false
    )
  }

  call(peer: string, note: PeerNote, timeoutMs: number): Promise<CallResponse> {
    return this.#calls.call(peer, note, timeoutMs)
  }

  async sendSnapshot(message: MessageOf<'snap'>, snapshot: OutgoingSnapshot): Promise<void> {
    const address = this.#linkTo(message.to)?.address
    if (address === undefined) throw unreachable(String(message.to), 'its address is not known')
    const { peer, id: expected } = address
    const open = (adopt: Adopt) =>
      this.#dial({ peer, purpose: 'snapshot', expected, adopt, signal: this.#end.signal })
    await streamSnapshot({ message, snapshot, dial: open })
  }

  setPeers(peers: readonly NodeAddress[]): void {
    if (this.#end.signal.aborted) return
    const self = this.#options.self().id
    const wanted = new Map(peers.filter(({ id }) => id !== self).map((peer) => [peer.id, peer]))
    for (const [id, learned] of this.#learned) {
      const now = wanted.get(id)
      const before = this.#members.get(id)
      const isChanged = now === undefined || before === undefined || !isSameAddress(now, before)
      // While a member is connected, the address that it reports is newer than the log.
      const isStale = isChanged && !this.#inbound.hasLink(id)
      if (now === undefined || isSameAddress(now, learned) || isStale) this.#learned.delete(id)
    }
    this.#members = wanted
    this.#inbound.dropRemoved()
    for (const [id, link] of this.#peers) {
      if (wanted.has(id)) continue
      this.#peers.delete(id)
      // A node that is still connected needs responses: perhaps this node is the one that is behind.
      if (this.#inbound.hasLink(id)) this.#guests.set(id, link)
      else this.#forget(id, link)
    }
    // A connected node that becomes a member reported its own address, which may be newer than the log.
    for (const [id, { address }] of this.#guests)
      if (this.#inbound.hasLink(id)) this.updateAddress(address)
    for (const id of wanted.keys()) this.#updateLink(id)
  }

  updateAddress(address: NodeAddress): void {
    const { id, name, api, peer, release } = address
    const member = this.#members.get(id)
    if (this.#end.signal.aborted || member === undefined || peer === '') return
    if (isSameAddress(member, address)) this.#learned.delete(id)
    else this.#learned.set(id, { id, name, api, peer, ...(release && { release }) })
    this.#updateLink(id)
  }

  reportedAddress(id: NodeId): NodeAddress | null {
    return this.#learned.get(id) ?? null
  }

  lastHeardMs(id: NodeId): number | null {
    const heardMs = this.#heardMs.get(id)
    return heardMs === undefined ? null : Math.max(0, performance.now() - heardMs)
  }

  async close(): Promise<void> {
    if (this.#end.signal.aborted) return
    this.#end.abort()
    clearInterval(this.#beat)
    this.#news.close()
    const reason = new RaftwayError('STOPPING', 'this node is stopping')
    this.#calls.close(reason)
    for (const link of [...this.#peers.values(), ...this.#guests.values()]) link.close(reason)
    for (const connection of this.#connections) connection.close(reason)
    await this.#listener.close()
  }

  #linkTo(id: NodeId): PeerLink | undefined {
    return this.#peers.get(id) ?? this.#guests.get(id)
  }

  /** Ensures that exactly one link to the member exists, and that it uses the current address. */
  #updateLink(id: NodeId): void {
    const address = this.#learned.get(id) ?? this.#members.get(id)
    if (address === undefined) return
    const link = this.#peers.get(id) ?? this.#guests.get(id)
    this.#guests.delete(id)
    if (link?.address.peer === address.peer) {
      this.#peers.set(id, link)
      return
    }
    this.#peers.set(id, this.#openLink(address))
    if (link !== undefined) this.#close(link)
  }

  #openLink(address: NodeAddress): PeerLink {
    const { id, peer } = address
    return new PeerLink(address, {
      dial: (adopt, signal) =>
        this.#dial({ peer, purpose: 'messages', expected: id, adopt, signal }),
      onHeard: () => this.#onHeard(id),
      onUnreachable: () => {
        this.#options.handler.onUnreachable(id)
        this.#noteGone(id)
        this.#findAgain(id)
      },
      random: this.#random,
      logger: this.#options.logger,
    })
  }

  async #dial(options: {
    readonly peer: string
    readonly purpose: Purpose
    readonly expected?: NodeId
    readonly adopt: Adopt
    readonly signal: AbortSignal
  }): Promise<void> {
    const { adopt, expected = null } = options
    await dial({
      ...options,
      expected,
      links: this.#links,
      self: this.#options.self(),
      protocols: this.#options.protocols ?? PROTOCOLS,
      adopt: (connection, peer) => {
        this.#connections.add(connection)
        return adopt(connection, peer)
      },
    })
  }

  #accept(link: Link): void {
    // Peers keep the address from the handshake, and forward writes to it. They retry until it is complete.
    if (this.#end.signal.aborted || this.#options.self().api === '') {
      link.stream.destroy()
      return
    }
    this.#connections.add(this.#inbound.accept(link))
  }

  /** A node of this cluster has connected. It is reachable and needs responses. */
  #onLink(peer: PeerIdentity): void {
    if (this.#members.has(peer.id)) {
      this.updateAddress(peer)
      return this.#peers.get(peer.id)?.wake()
    }
    const guest = this.#guests.get(peer.id)
    if (guest?.address.peer === peer.peer) return guest.wake()
    if (guest !== undefined) this.#forget(peer.id, guest)
    this.#guests.set(peer.id, this.#openLink(peer))
  }

  #onUnlink(id: NodeId): void {
    const guest = this.#guests.get(id)
    this.#guests.delete(id)
    if (guest !== undefined) this.#forget(id, guest)
    this.#noteGone(id)
    // Reconnect now to find out whether the process has ended. The next regular attempt may be a while off.
    this.#peers.get(id)?.wake()
  }

  /** A process counts as gone only if both directions failed. */
  #noteGone(id: NodeId): void {
    if (this.#end.signal.aborted || this.#inbound.hasLink(id)) return
    if (this.#peers.get(id)?.isGone !== true) return
    this.#heardMs.delete(id)
    this.#options.handler.onGone(id)
  }

  /**
   * Connecting to the address from the log keeps failing, but the member is still connected to this node. So its own
   * address is newer. Without responses, a leader could never send the entry with the new address.
   */
  #findAgain(id: NodeId): void {
    const speaker = this.#inbound.peerIdentityOf(id)
    const failures = this.#peers.get(id)?.failures ?? 0
    if (speaker !== null && failures > PEER_ATTEMPTS_BY_LOG) this.updateAddress(speaker)
  }

  #onHeard(id: NodeId): void {
    // Unknown nodes that only send calls are not recorded: their number is unbounded.
    if (this.#linkTo(id) !== undefined) this.#heardMs.set(id, performance.now())
  }

  #forget(id: NodeId, link: PeerLink): void {
    this.#heardMs.delete(id)
    this.#close(link)
  }

  #close(link: PeerLink): void {
    link.close(unreachable(link.address.peer, 'no longer a member at this address'))
  }

  #onBeat(): void {
    const nowMs = performance.now()
    // If this process was blocked, timers fire before the sockets are read. The peers were not silent; this process was
    // not reading.
    const lateMs = nowMs - this.#beatMs - PEER_PING_MS
    this.#beatMs = nowMs
    for (const connection of this.#connections) {
      if (lateMs > PEER_PING_MS) connection.excludeStall(lateMs)
      if (connection.isOpen) connection.beat(nowMs)
      else this.#connections.delete(connection)
    }
    this.#calls.sweep(nowMs)
  }
}

function isSameAddress(a: NodeAddress, b: NodeAddress): boolean {
  return (
    a.name === b.name && a.api === b.api && a.peer === b.peer && isSameRelease(a.release, b.release)
  )
}

const NOTHING = new Uint8Array(0)

/**
 * Sends a snapshot over its own connection. Resolves when the peer has received and staged all of it. Reads the
 * snapshot only as fast as the network sends. Rejects if the connection breaks, the peer refuses, or reading the
 * snapshot fails. The caller closes the snapshot.
 */
async function streamSnapshot(options: {
  readonly message: MessageOf<'snap'>
  readonly snapshot: OutgoingSnapshot
  /** Opens a connection for a snapshot; see `dial`. */
  readonly dial: (adopt: Adopt) => Promise<void>
}): Promise<void> {
  const { message, snapshot, dial } = options
  const opened = Promise.withResolvers<Connection>()
  const outcome = Promise.withResolvers<void>()
  // The outcome may reject while chunks are still being written. Those writes then fail for the same reason.
  outcome.promise.catch(() => {})
  await dial((connection) => {
    opened.resolve(connection)
    return awaitOutcome(connection, outcome)
  })
  const connection = await opened.promise
  try {
    await writeSnapshot(connection, message, snapshot)
    await outcome.promise
  } finally {
    connection.close(unreachable(connection.remote, 'the snapshot transfer has ended'))
  }
}

async function writeSnapshot(
  connection: Connection,
  message: MessageOf<'snap'>,
  snapshot: OutgoingSnapshot,
): Promise<void> {
  const first = encodeMessage(message, FRAME_HEAD_BYTES)
  sealFrame(FRAME.message, first)
  await connection.sendAndDrain(first)
  for await (const chunk of snapshot.chunks()) {
    await connection.sendAndDrain(encodeFrame(FRAME.chunk, chunk))
  }
  await connection.sendAndDrain(encodeFrame(FRAME.end, NOTHING))
}

function awaitOutcome(
  connection: Connection,
  outcome: PromiseWithResolvers<void>,
): ConnectionOwner {
  return {
    onFrame({ type, payload }) {
      if (type === FRAME.done) return outcome.resolve()
      if (type !== FRAME.error) throw malformed(`frame ${type} in response to a snapshot`)
      connection.close(toRaftwayError(decodeError(payload)))
    },
    onClose: (reason) => outcome.reject(reason),
  }
}
