import type {
  Message,
  NodeAddress,
  NodeId,
  OutgoingSnapshot,
  PeerHandler,
  PeerIdentity,
  PeerNote,
  Transport,
} from '#control-plane/ports.ts'
import type { MessageOf } from '#control-plane/raft/messages.ts'
import { CommitNotifier } from '#control-plane/transport/commit-notifier.ts'
import { decodeMessage, encodeMessage } from '#control-plane/transport/message-codec.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { PEER_ATTEMPTS_BY_LOG } from '#control-plane/transport/tcp-transport.ts'
import type { Life } from './life.ts'
import type { Network } from './network.ts'
import { carrySnapshot } from './snapshot-way.ts'

/** A process that listens at a peer address. */
export type Listener = {
  readonly machine: string
  readonly life: Life
  readonly handler: PeerHandler
  readonly transport: VirtualTransport
  self(): PeerIdentity
}

export type TransportParts = {
  readonly machine: string
  readonly life: Life
  readonly network: Network
  readonly handler: PeerHandler
  readonly self: () => PeerIdentity
  /** The process that currently listens at an address. */
  readonly listenerAt: (peer: string) => Listener | null
  /** Name of the machine that an address belongs to, whether a process listens there or not. */
  readonly machineAt: (peer: string) => string
  /** Observes every sent message. */
  readonly onSend: (message: Message) => void
}

/** The sender, and which of its processes. */
export type Sender = PeerIdentity & { readonly life: string }

/** A connection that was silent for longer may be dead. */
const HEARD_MS = 1_000

/** The links of one process, with the behaviour of `TcpTransport`: links to members, and to nodes that contact it. */
export class VirtualTransport implements Transport {
  readonly #options: TransportParts
  #members = new Map<NodeId, NodeAddress>()
  /** Addresses that members announced and the log does not have yet. */
  readonly #learned = new Map<NodeId, NodeAddress>()
  /** The newest process of each known node. Messages of older processes arrive late. */
  readonly #lives = new Map<NodeId, string>()
  /** Nodes that contact this one and, as far as it knows, are not members. */
  readonly #guests = new Map<NodeId, NodeAddress>()
  readonly #heardMs = new Map<NodeId, number>()
  /** The announced identity of each node, and the number of failed attempts in a row at its address. */
  readonly #speakers = new Map<NodeId, NodeAddress>()
  readonly #failures = new Map<NodeId, number>()

  readonly #news: CommitNotifier

  constructor(options: TransportParts) {
    this.#options = options
    this.#news = new CommitNotifier(options.life, (message) => void this.#sendNow(message))
  }

  send(message: Message): boolean {
    return this.#news.holds(message) || this.#sendNow(message)
  }

  expediteCommits(): void {
    this.#news.expediteCommits()
  }

  #sendNow(message: Message): boolean {
    const address = this.#addressOf(message.to)
    if (address === undefined || this.#options.life.isOver) return false
    this.#options.onSend(message)
    const bytes = encodeMessage(message)
    this.#post(address, `${message.type} ${message.term}`, (target, from) =>
      target.transport.receive(from, () => target.handler.onMessage(decodeMessage(bytes))),
    )
    return true
  }

  sendNote(to: NodeId, note: PeerNote): boolean {
    const address = this.#addressOf(to)
    if (address === undefined || this.#options.life.isOver) return false
    const text = JSON.stringify({ type: note.type, body: note.body ?? null })
    this.#post(address, `note ${note.type}`, (target, from) =>
      target.transport.receive(from, () =>
        target.handler.onNote(from.id, JSON.parse(text) as PeerNote),
      ),
    )
    return true
  }

  call(
    peer: string,
    note: PeerNote,
    timeoutMs: number,
  ): Promise<{ readonly from: PeerIdentity; readonly body: unknown }> {
    const { life, network, machine, machineAt, listenerAt, self } = this.#options
    const text = JSON.stringify({ type: note.type, body: note.body ?? null })
    const from = self()
    const to = machineAt(peer)
    return new Promise((resolve, reject) => {
      const cancel = life.after(timeoutMs, () =>
        reject(new RaftwayError('TIMEOUT', `${peer} did not answer ${note.type}`)),
      )
      const back = (label: string, settle: () => void) =>
        network.send({
          from: to,
          to: machine,
          label: `${to}>${machine} ${label}`,
          arrive: () =>
            life.enter(() => {
              cancel()
              settle()
            }),
        })
      const broken = () =>
        back('reset', () => reject(new RaftwayError('PEER_UNREACHABLE', `${peer} is gone`)))
      network.send({
        from: machine,
        to,
        label: `${machine}>${to} call ${note.type}`,
        arrive: () => {
          const target = listenerAt(peer)
          if (target === null || network.breaks()) return broken()
          const stop = target.life.onEnd(broken)
          const onResponse = (body: unknown): void => {
            stop()
            const answer = JSON.stringify(body ?? null)
            const answers = target.self()
            back('answer', () => resolve({ from: answers, body: JSON.parse(answer) as unknown }))
          }
          const onError = (error: unknown): void => {
            stop()
            back('error', () => reject(copyOf(error)))
          }
          target.life.enter(() => {
            const call = JSON.parse(text) as PeerNote
            target.handler.onCall(from, call).then(onResponse, onError)
          })
        },
      })
    })
  }

  async sendSnapshot(message: MessageOf<'snap'>, snapshot: OutgoingSnapshot): Promise<void> {
    const address = this.#addressOf(message.to)
    if (address === undefined)
      throw new RaftwayError('PEER_UNREACHABLE', `no address of ${message.to} is known`)
    this.#options.onSend(message)
    await carrySnapshot({ ...this.#options, to: address, message, snapshot })
  }

  setPeers(peers: readonly NodeAddress[]): void {
    const self = this.#options.self().id
    const wanted = new Map(peers.filter(({ id }) => id !== self).map((peer) => [peer.id, peer]))
    for (const [id, learned] of this.#learned) {
      const now = wanted.get(id)
      const before = this.#members.get(id)
      const isChanged = now === undefined || before === undefined || !isSame(now, before)
      const isStale = isChanged && !this.#isHeard(id)
      if (now === undefined || isSame(now, learned) || isStale) this.#learned.delete(id)
    }
    // Nodes that still contact this one get responses, because this node may be the one that is behind.
    for (const [id, peer] of this.#members)
      if (!wanted.has(id) && this.#isHeard(id)) this.#guests.set(id, peer)
    const guests = [...this.#guests.values()].filter(({ id }) => wanted.has(id))
    this.#members = wanted
    for (const guest of guests) {
      this.#guests.delete(guest.id)
      if (this.#isHeard(guest.id)) this.updateAddress(guest)
    }
  }

  updateAddress(address: NodeAddress): void {
    const { id, name, api, peer } = address
    const member = this.#members.get(id)
    if (member === undefined || peer === '') return
    if (isSame(member, address)) this.#learned.delete(id)
    else this.#learned.set(id, { id, name, api, peer })
  }

  reportedAddress(id: NodeId): NodeAddress | null {
    return this.#learned.get(id) ?? null
  }

  lastHeardMs(id: NodeId): number | null {
    const heardMs = this.#heardMs.get(id)
    return heardMs === undefined ? null : Math.max(0, this.#options.life.monotonic() - heardMs)
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  /** A message of another node arrives. Only nodes of the same cluster may send. */
  receive(from: Sender, deliver: () => void): void {
    const { life, self } = this.#options
    life.enter(() => {
      const own = self()
      if (own.clusterId === null || from.clusterId !== own.clusterId) return
      this.#heardMs.set(from.id, life.monotonic())
      this.#speakers.set(from.id, from)
      const isNew = this.#lives.get(from.id) !== from.life
      this.#lives.set(from.id, from.life)
      if (isNew) this.#awaitEnd(from)
      if (!this.#members.has(from.id)) this.#guests.set(from.id, from)
      else if (isNew) this.updateAddress(from)
      deliver()
    })
  }

  /** The connections of a process end with it. Its peers check whether a new process listens in its place. */
  #awaitEnd({ id, peer, life: name }: Sender): void {
    const { life, machine, network, handler, listenerAt } = this.#options
    const sender = listenerAt(peer)
    if (sender?.life.name !== name) return
    const stop = sender.life.onEnd(() =>
      network.send({
        from: sender.machine,
        to: machine,
        label: `${sender.machine}>${machine} end`,
        arrive: () => {
          if (listenerAt(peer) !== null) return
          life.enter(() => {
            this.#heardMs.delete(id)
            handler.onGone(id)
          })
        },
      }),
    )
    life.onEnd(stop)
  }

  /** Like `TcpTransport`: uses the announced address if no node responds at the address in the log. */
  #findAgain(id: NodeId): void {
    const failures = (this.#failures.get(id) ?? 0) + 1
    this.#failures.set(id, failures)
    const speaker = this.#speakers.get(id)
    if (speaker !== undefined && failures > PEER_ATTEMPTS_BY_LOG && this.#isHeard(id))
      this.updateAddress(speaker)
  }

  #addressOf(id: NodeId): NodeAddress | undefined {
    return this.#learned.get(id) ?? this.#members.get(id) ?? this.#guests.get(id)
  }

  #isHeard(id: NodeId): boolean {
    return (this.lastHeardMs(id) ?? Infinity) < HEARD_MS
  }

  #post(
    address: NodeAddress,
    label: string,
    deliver: (target: Listener, from: Sender) => void,
  ): void {
    const { machine, network, listenerAt, machineAt, self, life, handler } = this.#options
    const from = { ...self(), life: life.name }
    const to = machineAt(address.peer)
    network.post({
      from: machine,
      to,
      label: `${machine}>${to} ${label}`,
      arrive: () => {
        const target = listenerAt(address.peer)
        if (target !== null && target.self().id === address.id) {
          this.#failures.delete(address.id)
          return deliver(target, from)
        }
        // No process or another node listens there, so the link is refused.
        life.in(network.delayMs(), '', () => {
          handler.onUnreachable(address.id)
          this.#findAgain(address.id)
        })
      },
    })
  }
}

/** An error as it is sent over the network. */
function copyOf(error: unknown): Error {
  if (isRaftwayError(error))
    return new RaftwayError(error.code, error.message, { extra: error.extra })
  return new RaftwayError('INTERNAL', error instanceof Error ? error.message : String(error))
}

function isSame(a: NodeAddress, b: NodeAddress): boolean {
  return a.name === b.name && a.api === b.api && a.peer === b.peer
}
