import type { Socket } from 'node:net'
import { assert } from '#shared/base/assert.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { EngineEvents, Http2Engine } from '../../http/http2/connection.ts'
import type { RawFields } from '../../http/http2/frames.ts'
import type { Http2Stream, StreamHandler } from '../../http/http2/stream.ts'
import { FrameSocket } from '../../http/http2/frame-socket.ts'
import { UNREAD } from '../../http/http2/unread.ts'
import type { Deadline } from '../../base/deadlines.ts'
import { toFailure, readyEvent } from './dial.ts'
import { outliveFailedWrites } from './failed-writes.ts'
import type { PoolSettings } from './pool-settings.ts'
import { READ_BUFFER } from './target-connection.ts'
import { TIMED_OUT, type UpstreamFailure, type UpstreamRequest } from './upstream-connection.ts'

/** Concurrent requests on one HTTP/2 connection to a target, if it allows as many. */
const HTTP2_TARGET_STREAMS_MAX = 256
/**
 * After this many resets within RESET_WINDOW_MS, a connection takes no further calls. Servers end a connection with too many, including
 * the streams of other clients.
 */
const RESETS_PER_WINDOW_MAX = 100
const RESET_WINDOW_MS = 30_000
/** A sidecar with open gRPC calls gets a PING after this much silence. @limit Service mesh */
const SIDECAR_PING_MS = 10_000
/** The same for an application. By default, gRPC servers allow one PING in five minutes (gRPC proposal A8). @limit Service mesh */
const APPLICATION_PING_MS = 360_000
/** If either stays silent for this long after the PING, its calls fail. @limit Service mesh */
const PING_TIMEOUT_MS = 15_000

/** `leaving`: accepts no further calls, and closes after the last one. `closing`: waits for the target to close too. */
type Step = 'connecting' | 'ready' | 'leaving' | 'closing' | 'gone'

/** The part of the pool that a connection uses. */
type SessionPool = {
  readonly settings: PoolSettings
  /** Called when the target chose HTTP/1.1 in the handshake. Null: HTTP/1.1 is not offered. */
  readonly onHttp1: (() => void) | null
  onConnected(session: TargetSession): void
  onConnectFailed(failure: UpstreamFailure): void
  onRoom(): void
  onLeaving(session: TargetSession): void
  onGone(session: TargetSession): void
}

/** One HTTP/2 connection to a target. Carries as many concurrent calls as the target allows. */
export class TargetSession implements EngineEvents {
  readonly #pool: SessionPool
  readonly #socket: Socket
  readonly #deadline: Deadline
  readonly #age: Deadline
  /** Set while calls rely on pings to detect a dead target. */
  readonly #silence: Deadline
  /** A PING was sent because of silence, and nothing has arrived since. */
  #isSuspect = false
  /** Null until the socket is open. */
  #link: FrameSocket | null = null
  #step: Step = 'connecting'
  #isUsed = false
  /** A PING is in flight. */
  #isRequested = false
  /** `messageFrames` when the last PING was acknowledged. */
  #framesAtPing = -1
  /** When it last became idle, and `messageFrames` at that time. */
  #idleSinceMs = 0
  #framesAtIdle = 0
  #resets = 0
  #resetsSinceMs = -Infinity
  /** The version of its client certificate. */
  readonly #tlsVersion: number
  #error: Error | null = null
  #violation: string | null = null

  /** Throws like `dial`. */
  constructor(pool: SessionPool) {
    this.#pool = pool
    const protocols = pool.onHttp1 === null ? (['h2'] as const) : (['h2', 'http/1.1'] as const)
    const socket = pool.settings.dial({
      onread: { buffer: READ_BUFFER, callback: (size) => this.#onBytes(size) },
      protocols,
      proxyHeader: null,
    })
    this.#deadline = pool.settings.deadlines.create(this)
    this.#deadline.set(pool.settings.connectMs)
    this.#age = pool.settings.deadlines.create({ onDeadline: () => this.release() })
    this.#silence = pool.settings.deadlines.create({ onDeadline: () => this.#onSilence() })
    this.#socket = socket
    this.#tlsVersion = pool.settings.tls.version
    socket.once(readyEvent(pool.settings.target), () => this.#onConnected())
    socket.on('error', (error) => {
      this.#error ??= error
    })
    // RFC 9113 has no half-closed connections.
    socket.on('end', () => this.#onClosed())
    socket.on('close', () => this.#onClosed())
  }

  /** Whether it can carry another call. */
  get hasRoom(): boolean {
    if (this.#step !== 'ready') return false
    const { streamCount, peer } = this.#engine
    return streamCount < Math.min(peer.streamsMax, HTTP2_TARGET_STREAMS_MAX) && !this.isExpiring
  }

  /** Whether it is idle, and the target may be about to close it. */
  get isExpiring(): boolean {
    const { idleTimeout } = this.#pool.settings
    if (this.#engine.streamCount > 0) return false
    idleTimeout.noteOpen(this.#idleSinceMs)
    return idleTimeout.isNear(this.#idleSinceMs)
  }

  /** Whether its client certificate has been replaced. */
  get isOutdated(): boolean {
    return this.#tlsVersion !== this.#pool.settings.tls.version
  }

  /** HEADERS and DATA frames that the target has sent. */
  get messageFrames(): number {
    return this.#engine.messageFrames
  }

  /** Whether the target accepts WebSocket on a stream (RFC 8441 3). */
  get acceptsWebSocket(): boolean {
    return this.#engine.peer.takesConnectProtocol
  }

  /** Whether it has finished at least one call. */
  get isUsed(): boolean {
    return this.#isUsed
  }

  /** The rule of HTTP/2 that the target broke, if that ended the connection. */
  get violation(): string | null {
    return this.#violation
  }

  /** Opens the stream of a call and sends its head. Needs `hasRoom`. The call owns the stream from here on. */
  openStream(
    handler: StreamHandler,
    head: RawFields,
    { bodyLength, upgrade, context, firstByteMs, idleMs }: UpstreamRequest,
  ): Http2Stream {
    const engine = this.#engine
    const stream = engine.openStream(handler)
    stream.sendHeaders(
      head,
      bodyLength === 0 && upgrade === null,
      context?.internal.exchange.secretNames,
    )
    if (!this.#isRequested) this.#deadline.clear()
    const needsPings = this.#isSidecar || firstByteMs === Infinity || idleMs === Infinity
    if (needsPings && !this.#silence.isSet) this.#awaitSilence()
    // RFC 9113 5.1.1: the stream ids are used up.
    if (!engine.mayOpen) this.release()
    return stream
  }

  /**
   * Sends a PING after a response timed out. If the target is dead, further calls must not wait for this connection.
   * gRPC servers end a connection that pings repeatedly while they send nothing (gRPC proposal A8). So in place of a second PING,
   * further calls get a new connection.
   */
  ping(): void {
    if (this.#isRequested || !this.#isOpen) return
    if (this.messageFrames === this.#framesAtPing) return this.release()
    this.#isRequested = true
    this.#deadline.set(this.#pool.settings.connectMs)
    this.#engine.ping()
  }

  /** A call is about to reset its stream. */
  noteReset(): void {
    const nowMs = this.#pool.settings.deadlines.now()
    if (nowMs - this.#resetsSinceMs > RESET_WINDOW_MS) {
      this.#resetsSinceMs = nowMs
      this.#resets = 0
    }
    this.#resets += 1
    if (this.#resets >= RESETS_PER_WINDOW_MAX) this.release()
  }

  /** Accepts no further calls. Calls in flight may finish. */
  release(): void {
    if (this.#step === 'connecting') this.#destroy('given up')
    if (this.#step !== 'ready') return
    this.#step = 'leaving'
    this.#pool.onLeaving(this)
    this.#rest()
  }

  onDeadline(): void {
    if (this.#step === 'connecting') this.#fail('UPSTREAM_TIMEOUT', TIMED_OUT.connect)
    else if (this.#isRequested || this.#step === 'closing')
      this.#destroy('the target is not responding')
    else this.release()
  }

  /** The SETTINGS frame comes first. A target that sends none does not speak HTTP/2, and has not seen a request. */
  onSettings(): void {
    if (this.#step === 'connecting') {
      this.#step = 'ready'
      this.#age.set(this.#pool.settings.nextAgeMs())
      this.#rest()
      this.#pool.onConnected(this)
    } else if (this.hasRoom) {
      this.#pool.onRoom()
    }
  }

  onPingAck(): void {
    this.#framesAtPing = this.messageFrames
    this.#isRequested = false
    this.#rest()
  }

  onGoAway(): void {
    this.release()
  }

  onStreamClosed(): void {
    if (!this.#isOpen) return
    this.#isUsed = true
    this.#rest()
    if (this.hasRoom) this.#pool.onRoom()
  }

  onError(_code: number, reason: string): void {
    this.#link?.flush()
    this.#violation = `the target does not speak valid HTTP/2: ${reason}`
    this.#destroy(this.#violation)
  }

  get #engine(): Http2Engine {
    assert(this.#link !== null, 'the socket is open')
    return this.#link.engine
  }

  get #isOpen(): boolean {
    return this.#step === 'ready' || this.#step === 'leaving'
  }

  #onConnected(): void {
    const socket = this.#socket
    if (this.#step !== 'connecting') return
    const { target, responses, deadlines } = this.#pool.settings
    if (target.isTls && 'alpnProtocol' in socket && socket.alpnProtocol !== 'h2') {
      this.#pool.onHttp1?.()
      this.#fail('UPSTREAM_PROTOCOL', 'the target did not negotiate HTTP/2')
      return
    }
    // Twice the limits. A head slightly over them still reaches the call, which can report the problem.
    const { headBytesMax, headFieldsMax } = responses.bounds
    const listBytesMax = 2 * (headBytesMax + 32 * headFieldsMax)
    const options = { headBytesMax: listBytesMax, unread: UNREAD, now: deadlines.now }
    outliveFailedWrites(socket, () => this.release())
    this.#link = new FrameSocket(socket, { role: 'client', ...options }, this)
  }

  get #isSidecar(): boolean {
    return this.#pool.settings.target.transport !== undefined
  }

  #awaitSilence(): void {
    this.#isSuspect = false
    this.#silence.set(this.#isSidecar ? SIDECAR_PING_MS : APPLICATION_PING_MS)
  }

  #onSilence(): void {
    if (this.#isSuspect) return this.#destroy('the target is not responding')
    if (this.#engine.streamCount === 0) return
    this.#isSuspect = true
    this.#silence.set(PING_TIMEOUT_MS)
    this.#engine.ping()
  }

  #onBytes(size: number): boolean {
    if (this.#silence.isSet) this.#awaitSilence()
    this.#link?.onBytes(READ_BUFFER, size)
    return true
  }

  /** Without a call in flight, sets the idle timeout, or closes a connection that is leaving. */
  #rest(): void {
    if (!this.#isOpen) return
    const isIdle = this.#engine.streamCount === 0
    if (isIdle && this.#step === 'leaving') return this.#close()
    if (isIdle) {
      this.#idleSinceMs = this.#pool.settings.deadlines.now()
      this.#framesAtIdle = this.messageFrames
    }
    if (this.#isRequested) return
    if (isIdle) this.#deadline.set(this.#pool.settings.keepAliveMs)
    else this.#deadline.clear()
  }

  #onClosed(): void {
    if (this.#step === 'ready' && this.messageFrames === this.#framesAtIdle)
      this.#pool.settings.idleTimeout.noteClosed(this.#idleSinceMs)
    this.#destroy('the connection closed')
  }

  #close(): void {
    this.#step = 'closing'
    this.#deadline.set(this.#pool.settings.connectMs)
    this.#engine.close()
    this.#link?.end()
  }

  /** Ends a connection that never became ready. */
  #fail(code: ErrorCode, detail: string): void {
    this.#stop()
    this.#pool.onConnectFailed({ code, detail })
  }

  #destroy(reason: string): void {
    if (this.#step === 'gone') return
    if (this.#step === 'connecting') {
      const { code, detail } = toFailure(this.#error ?? new Error(reason))
      this.#fail(code, detail)
      return
    }
    // Calls replay first, so that a closing pool does not consider itself empty.
    this.#stop()
    this.#pool.onGone(this)
  }

  #stop(): void {
    this.#step = 'gone'
    this.#deadline.remove()
    this.#age.remove()
    this.#silence.remove()
    this.#socket.destroy()
    this.#link?.engine.destroy()
  }
}
