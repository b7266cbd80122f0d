import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { Frame } from '../base/framing.ts'
import type { PeerIdentity, PeerNote, Transport } from '../ports.ts'
import { malformed } from './bytes.ts'
import type { Connection } from './connection.ts'
import { type Adopt, dial } from './greeting.ts'
import { decodeResponse, decodeError, encodeJson, FRAME, toRaftwayError } from './wire.ts'
import type { Clock } from '../base/clock.ts'
import { pinnedLinks } from './tls-links.ts'
import { PEER_CALLS_MAX } from '../base/peer-bounds.ts'

const PEER_CALL_IDLE_MS_MAX = 10_000

export type CallResponse = { readonly from: PeerIdentity; readonly body: unknown }

type PendingCall = {
  readonly resolve: (answer: CallResponse) => void
  readonly reject: (error: unknown) => void
}

export type CallClientOptions = {
  /** Opens a connection for calls to `HOST:PORT`; see `dial`. */
  readonly dial: (peer: string, adopt: Adopt, signal: AbortSignal) => Promise<void>
  readonly self: () => PeerIdentity
}

/** Sends calls to other nodes, members or not. Keeps one connection per address while it is used. */
export class CallClient {
  readonly #options: CallClientOptions
  readonly #links = new Map<string, CallLink>()
  #waiting = 0
  #closed: RaftwayError | null = null

  constructor(options: CallClientOptions) {
    this.#options = options
  }

  /** Throws PEER_UNREACHABLE, PEER_REFUSED, TIMEOUT, OVERLOADED, STOPPING, BODY_TOO_LARGE, or the peer's own error. */
  async call(peer: string, note: PeerNote, timeoutMs: number): Promise<CallResponse> {
    if (this.#closed !== null) throw this.#closed
    if (this.#waiting >= PEER_CALLS_MAX) {
      throw new RaftwayError(
        'OVERLOADED',
        `${PEER_CALLS_MAX} requests are already waiting for responses`,
      )
    }
    this.#waiting++
    try {
      return await this.#sendCall(peer, note, timeoutMs)
    } finally {
      this.#waiting--
    }
  }

  /** Closes idle connections. */
  sweep(nowMs: number): void {
    for (const link of this.#links.values()) link.closeIfIdle(nowMs)
  }

  close(reason: RaftwayError): void {
    this.#closed = reason
    for (const link of this.#links.values()) link.close(reason)
  }

  /**
   * The peer knows this node's identity as it was when connecting. If this node has joined or founded a cluster since, the peer may
   * refuse it. Then a new connection presents the new identity.
   */
  async #sendCall(peer: string, note: PeerNote, timeoutMs: number): Promise<CallResponse> {
    const link = this.#link(peer)
    const { isOpen } = link
    try {
      return await link.call(note, timeoutMs)
    } catch (error) {
      if (!isOpen || !isRaftwayError(error, 'PEER_REFUSED')) throw error
      return this.#link(peer).call(note, timeoutMs)
    }
  }

  #link(peer: string): CallLink {
    const { clusterId } = this.#options.self()
    const open = this.#links.get(peer)
    // The peer relies on the identity that this node sent when it connected.
    if (open !== undefined && open.clusterId === clusterId && !open.isEnding) return open
    const link: CallLink = new CallLink({
      peer,
      clusterId,
      dial: this.#options.dial,
      onClose: () => {
        if (this.#links.get(peer) === link) this.#links.delete(peer)
      },
    })
    this.#links.set(peer, link)
    open?.closeWhenDone()
    return link
  }
}

/** One connection for calls. Never reopened. */
class CallLink {
  readonly clusterId: string | null
  readonly #peer: string
  readonly #onClose: () => void
  readonly #end = new AbortController()
  readonly #waiting = new Map<number, PendingCall>()
  /** Frames of calls made while connecting. */
  #queue: Uint8Array[] = []
  #connection: Connection | null = null
  #from: PeerIdentity | null = null
  #lastId = 0
  #usedMs = performance.now()
  #isLastCall = false

  constructor(options: {
    readonly peer: string
    readonly clusterId: string | null
    readonly dial: CallClientOptions['dial']
    readonly onClose: () => void
  }) {
    this.#peer = options.peer
    this.clusterId = options.clusterId
    this.#onClose = options.onClose
    const adopt: Adopt = (connection, peer) => this.#open(connection, peer)
    // All waiting calls get the error, so the promise needs no other handler.
    void options
      .dial(options.peer, adopt, this.#end.signal)
      .catch((error: unknown) => this.#fail(error))
  }

  /** Whether the peer has accepted the connection and knows this node's identity. */
  get isOpen(): boolean {
    return this.#connection !== null
  }

  /** Whether the connection accepts no new calls and closes after the pending ones. */
  get isEnding(): boolean {
    return this.#isLastCall
  }

  call(note: PeerNote, timeoutMs: number): Promise<CallResponse> {
    const id = ++this.#lastId
    const frame = encodeJson(FRAME.call, { id, type: note.type, body: note.body ?? null })
    this.#usedMs = performance.now()
    if (this.#connection === null) this.#queue.push(frame)
    else this.#connection.send(frame)
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(id)
        reject(
          new RaftwayError(
            'TIMEOUT',
            `${this.#peer} did not respond to ${note.type} in ${timeoutMs} ms`,
          ),
        )
        this.#maybeClose()
      }, timeoutMs)
      this.#waiting.set(id, {
        resolve: (answer) => {
          clearTimeout(timer)
          resolve(answer)
        },
        reject: (error) => {
          clearTimeout(timer)
          reject(error)
        },
      })
    })
  }

  closeIfIdle(nowMs: number): void {
    if (this.#waiting.size > 0 || nowMs - this.#usedMs < PEER_CALL_IDLE_MS_MAX) return
    this.close(new RaftwayError('PEER_UNREACHABLE', `${this.#peer}: the connection was idle`))
  }

  /** Accepts no new calls, and closes after the pending ones. */
  closeWhenDone(): void {
    this.#isLastCall = true
    this.#maybeClose()
  }

  close(reason: RaftwayError): void {
    this.#fail(reason)
    this.#end.abort()
    this.#connection?.close(reason)
  }

  #open(connection: Connection, peer: PeerIdentity): ReturnType<Adopt> {
    this.#connection = connection
    this.#from = peer
    for (const frame of this.#queue) connection.send(frame)
    this.#queue = []
    return {
      onFrame: (frame) => this.#onFrame(frame, peer),
      onClose: (reason) => this.#fail(reason),
    }
  }

  #onFrame({ type, payload }: Frame, peer: PeerIdentity): void {
    this.#usedMs = performance.now()
    if (type === FRAME.answer) {
      const { id, clusterId, body } = decodeResponse(payload)
      this.#removePending(id)?.resolve({ from: this.#speaker(peer, clusterId), body })
    } else if (type === FRAME.error) {
      const error = decodeError(payload)
      // The peer learns only in a handshake that this node has become a member.
      if (error.code === 'PEER_REFUSED') this.#isLastCall = true
      this.#removePending(error.id ?? -1)?.reject(toRaftwayError(error))
    } else {
      throw malformed(`frame ${type} among answers`)
    }
    this.#maybeClose()
  }

  /** A peer may join a cluster while the connection is open. Each response carries its current cluster. */
  #speaker(peer: PeerIdentity, clusterId: string | null): PeerIdentity {
    const from = this.#from ?? peer
    if (from.clusterId === clusterId) return from
    if (this.clusterId !== null && peer.isVerified !== true) {
      // Without a certificate, only the handshake of the next connection checks the peer's new cluster.
      this.#isLastCall = true
      return from
    }
    this.#from = { ...peer, clusterId }
    return this.#from
  }

  /** Returns undefined if the call has already timed out. */
  #removePending(id: number): PendingCall | undefined {
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    return waiting
  }

  #maybeClose(): void {
    if (!this.#isLastCall || this.#waiting.size > 0) return
    this.close(new RaftwayError('PEER_UNREACHABLE', `${this.#peer}: no longer used`))
  }

  #fail(error: unknown): void {
    this.#onClose()
    const waiting = [...this.#waiting.values()]
    this.#waiting.clear()
    this.#queue = []
    for (const { reject } of waiting) reject(error)
  }
}

/**
 * Calls of a node without a certificate, to nodes whose authority has this fingerprint. They can only request a
 * certificate.
 */
export function openPinnedCalls(options: {
  readonly fingerprint: string
  readonly self: () => PeerIdentity
  readonly clock: Clock
}): { readonly call: Transport['call']; close(): void } {
  const { fingerprint, self, clock } = options
  const links = pinnedLinks(fingerprint, clock)
  const calls = new CallClient({
    self,
    dial: (peer, adopt, signal) =>
      dial({ links, peer, purpose: 'enrol', self: self(), expected: null, adopt, signal }),
  })
  return {
    call: (peer, note, timeoutMs) => calls.call(peer, note, timeoutMs),
    close: () => calls.close(new RaftwayError('STOPPING', 'the node has its certificate')),
  }
}
