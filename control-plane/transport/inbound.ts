import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { Frame } from '../base/framing.ts'
import type { Logger } from '#shared/base/logger.ts'
import type {
  Membership,
  Message,
  NodeId,
  PeerHandler,
  PeerIdentity,
  PeerNote,
  Proof,
} from '../ports.ts'
import { AssertionError } from '#shared/base/assert.ts'
import { malformed } from './bytes.ts'
import { unreachable, type Connection, type ConnectionOwner } from './connection.ts'
import { receive } from './greeting.ts'
import type { Link } from './links.ts'
import { decodeMessage } from './message-codec.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'
import {
  decodeCall,
  decodeNote,
  encodeError,
  encodeJson,
  FRAME,
  type Protocols,
  type Purpose,
} from './wire.ts'
import { PEER_CALLS_MAX, PEER_CONNECTIONS_MAX, REFUSAL_LOG_MS } from '../base/peer-bounds.ts'

/** Concurrent incoming snapshots. */
const PEER_SNAPSHOTS_MAX = 4

export type InboundOptions = {
  readonly self: () => PeerIdentity
  readonly protocols: Protocols
  readonly handler: PeerHandler
  readonly logger: Logger
  readonly onHeard: (id: NodeId) => void
  /** A node of this cluster has connected to send messages. */
  readonly onLink: (peer: PeerIdentity) => void
  /** That node has disconnected. */
  readonly onUnlink: (id: NodeId) => void
  readonly onEnrol?: (call: PeerNote) => Promise<unknown>
  /** The membership of a node. Default: every node counts as a member. */
  readonly membershipOf?: (id: NodeId) => Membership
}

/** Calls that a node without a cluster may send to a member. */
const OPEN_CALLS: readonly string[] = ['hello', 'join']

const LEADER_MESSAGES: readonly Message['type'][] = ['app', 'heartbeat', 'read-index-resp']

/** Incoming connections: decides which ones are accepted, and passes their frames on. */
export class Inbound {
  readonly #options: InboundOptions
  /** Connections for messages: the latest one per node. */
  readonly #links = new Map<
    NodeId,
    { readonly connection: Connection; readonly from: PeerIdentity }
  >()
  #size = 0
  /**
   * Connections of nodes that have not proved their membership, oldest first. The oldest is closed when there are too
   * many connections.
   */
  readonly #strangers = new Set<Connection>()
  #snapshots = 0
  /** When a refusal was last logged. */
  #refusedMs = -Infinity

  constructor(options: InboundOptions) {
    this.#options = options
  }

  hasLink(id: NodeId): boolean {
    return this.#links.has(id)
  }

  /** The identity that a connected node claims; null if it is not connected. */
  peerIdentityOf(id: NodeId): PeerIdentity | null {
    return this.#links.get(id)?.from ?? null
  }

  /** Accepts an incoming stream and starts the handshake. */
  accept(link: Link): Connection {
    const { self, protocols } = this.#options
    const connection = receive({
      link,
      self,
      protocols,
      decide: (from, purpose, taken) => this.#decide(from, purpose, taken, link.proof),
      onRefused: (error) => this.#onRefused(link.remote, error),
    })
    this.#size++
    this.#strangers.add(connection)
    link.stream.once('close', () => {
      this.#size--
      this.#strangers.delete(connection)
    })
    if (this.#size > PEER_CONNECTIONS_MAX) this.#endOldestStranger()
    return connection
  }

  #endOldestStranger(): void {
    const [oldest] = this.#strangers
    if (oldest === undefined) return
    this.#strangers.delete(oldest)
    oldest.close(unreachable(oldest.remote, 'it was closed to make room for other connections'))
  }

  #onRefused(remote: string, error: RaftwayError): void {
    // Normal while this node is still starting, so it is not logged.
    if (error.code === 'NOT_FORMED') return
    const nowMs = performance.now()
    if (nowMs - this.#refusedMs < REFUSAL_LOG_MS) return
    this.#refusedMs = nowMs
    this.#options.logger.warn({ remote, code: error.code }, `refused a peer: ${error.message}`)
  }

  /** Closes the connections of nodes that were removed from the cluster. */
  dropRemoved(): void {
    for (const { connection, from } of this.#links.values()) {
      const refusal = this.#refusalOfRemoved(from)
      if (refusal !== null) connection.close(refusal)
    }
  }

  #decide(
    from: PeerIdentity,
    purpose: Purpose,
    connection: Connection,
    proof: Proof,
  ): ConnectionOwner | RaftwayError {
    const { self, handler, logger } = this.#options
    if (from.isVerified === true) this.#strangers.delete(connection)
    const onHeard = () => this.#options.onHeard(from.id)
    if (purpose === 'calls') {
      const onCall: PeerHandler['onCall'] = (caller, call) => {
        const refusal = this.#refusalOfCall(caller, call)
        return refusal === null ? handler.onCall(caller, call) : Promise.reject(refusal)
      }
      return serveCalls({ connection, from, self, onCall, logger, onHeard })
    }
    if (purpose === 'enrol') {
      const { onEnrol } = this.#options
      if (onEnrol === undefined)
        return new RaftwayError('PEER_REFUSED', 'this node does not accept enrolments')
      const onCall: PeerHandler['onCall'] = (_from, call) => onEnrol(call)
      return serveCalls({ connection, from, self, onCall, logger, onHeard: () => {} })
    }
    const refusal =
      this.#refusal(from) ?? this.#refusalOfRemoved(from) ?? this.#refusalOfNewcomer(from, proof)
    if (refusal !== null) return refusal
    if (purpose === 'messages') return this.#receiveMessages(from, connection)
    if (this.#snapshots >= PEER_SNAPSHOTS_MAX) {
      return new RaftwayError(
        'OVERLOADED',
        `${PEER_SNAPSHOTS_MAX} snapshots are already being received`,
      )
    }
    this.#snapshots++
    const onEnd = () => {
      this.#snapshots--
    }
    return new SnapshotReceiver({ connection, from, handler, logger, onHeard, onEnd })
  }

  /** Why the caller may not make this call. This node may have joined a cluster since the connection was opened. */
  #refusalOfCall(from: PeerIdentity, { type }: PeerNote): RaftwayError | null {
    const { clusterId, name } = this.#options.self()
    if (clusterId === null || from.clusterId === clusterId) return null
    if (OPEN_CALLS.includes(type)) return null
    const detail = `${from.name} is not a member of the cluster of ${name}: it may only request to join`
    return new RaftwayError('PEER_REFUSED', detail)
  }

  /** Why a node may only send calls, but no messages or snapshots. */
  #refusal(from: PeerIdentity): RaftwayError | null {
    const self = this.#options.self()
    if (self.clusterId === null) {
      return new RaftwayError('NOT_FORMED', `${self.name} has not joined a cluster yet`)
    }
    if (from.clusterId === null) {
      return new RaftwayError('PEER_REFUSED', `${from.name} has not joined a cluster yet`)
    }
    if (from.id === self.id) {
      return new RaftwayError('PEER_REFUSED', `${from.name} has the id of ${self.name}`)
    }
    return null
  }

  #refusalOfRemoved(from: PeerIdentity): RaftwayError | null {
    if (this.#options.membershipOf?.(from.id) !== 'removed') return null
    return new RaftwayError('PEER_REFUSED', `${from.name} was removed from this cluster`)
  }

  /**
   * Refuses nodes that have enrolled but not joined yet: their certificate contains no cluster id. An unknown node whose certificate
   * contains the cluster id is accepted. It may have joined while this node was down.
   */
  #refusalOfNewcomer(from: PeerIdentity, proof: Proof): RaftwayError | null {
    if (proof.type !== 'certificate' || proof.certificate.clusterId !== null) return null
    if (this.#options.membershipOf?.(from.id) !== 'stranger') return null
    return new RaftwayError('PEER_REFUSED', `${from.name} has not joined this cluster yet`)
  }

  #receiveMessages(from: PeerIdentity, connection: Connection): ConnectionOwner {
    const old = this.#links.get(from.id)
    this.#links.set(from.id, { connection, from })
    // Messages left in the old connection must not arrive after those of the new one.
    old?.connection.close(unreachable(connection.remote, 'the peer opened a new connection'))
    this.#options.onLink(from)
    const { handler, self } = this.#options
    /** The term of the peer's latest message, if only a leader sends such messages. */
    let leadsTerm: number | null = null
    return {
      onHeard: () => this.#options.onHeard(from.id),
      onFrame: (frame) => {
        if (frame.type === FRAME.note) return handler.onNote(from.id, decodeNote(frame.payload))
        const message = readMessage(frame)
        // The message was meant for the previous node at this address.
        if (message.to !== self().id) return
        leadsTerm = LEADER_MESSAGES.includes(message.type) ? message.term : null
        handler.onMessage(message)
      },
      onSlowFrame() {
        if (leadsTerm !== null) handler.onSlowFrame(from.id, leadsTerm)
      },
      onClose: (reason) => {
        if (this.#links.get(from.id)?.connection !== connection) return
        this.#links.delete(from.id)
        this.#options.onUnlink(from.id)
        this.#options.logger.debug(
          { id: from.id, name: from.name, err: reason },
          'a peer closed its connection',
        )
      },
    }
  }
}

/** Decodes a frame of a connection for messages. Throws FRAME_CORRUPT. */
function readMessage({ type, payload }: Frame): Message {
  if (type !== FRAME.message) throw malformed(`frame ${type} among messages`)
  const message = decodeMessage(payload)
  if (message.type === 'snap') throw malformed('unexpected snapshot among messages')
  return message
}

/** Handles a connection over which `from` sends calls. Calls run in parallel and are answered in any order. */
function serveCalls(options: {
  readonly connection: Connection
  readonly from: PeerIdentity
  readonly self: () => PeerIdentity
  readonly onCall: PeerHandler['onCall']
  readonly onHeard: () => void
  readonly logger: Logger
}): ConnectionOwner {
  const { connection, onHeard } = options
  let running = 0
  return {
    onHeard,
    onFrame(frame) {
      if (frame.type !== FRAME.call) throw malformed(`frame ${frame.type} among calls`)
      const call = decodeCall(frame.payload)
      if (running >= PEER_CALLS_MAX) {
        const error = new RaftwayError('OVERLOADED', 'too many requests are waiting for responses')
        return connection.send(encodeError(FRAME.error, call.id, error))
      }
      running++
      // Rejects only on a violated invariant, which ends the process.
      void respond(options, call).finally(() => {
        running--
      })
    },
    onClose() {},
  }
}

async function respond(
  { connection, from, self, onCall, logger }: Parameters<typeof serveCalls>[0],
  call: ReturnType<typeof decodeCall>,
): Promise<void> {
  try {
    const body = await onCall(from, { type: call.type, body: call.body })
    const { clusterId } = self()
    connection.send(encodeJson(FRAME.answer, { id: call.id, clusterId, body: body ?? null }))
  } catch (error) {
    if (error instanceof AssertionError) throw error
    if (!isRaftwayError(error)) {
      logger.error({ err: error, from: from.name, call: call.type }, 'a call from a peer failed')
    }
    connection.send(encodeError(FRAME.error, call.id, error))
  }
}
