import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import { toFailure } from './dial.ts'
import { PoolSettings, type PoolDependencies } from './pool-settings.ts'
import { Http1Call } from './http1-call.ts'
import { TargetConnection } from './target-connection.ts'
import {
  REPLAYS_MAX,
  type UpstreamCall,
  type UpstreamFailure,
  type UpstreamHandler,
  type UpstreamRequest,
} from './upstream-connection.ts'
import { CALLS_WAITING_PER_TARGET_MAX, WaitQueue } from './wait-queue.ts'

/**
 * This thread's HTTP/1.1 connections to one target, as many as the upstream allows. The most recently used connection
 * is taken first, so surplus ones reach their idle timeout. Calls without a free connection wait in order, in a bounded
 * queue and for a bounded time.
 */
export class TargetPool {
  readonly settings: PoolSettings
  /** Whether the last response was HTTP/1.0. Such a target does not support `100 Continue`. */
  isHttp10 = false
  /** Whether the target has ever responded. */
  hasResponded = false
  readonly #connectionsMax: number
  /** With the PROXY protocol, each connection belongs to one client, so it serves one call. */
  readonly #isForOne: boolean
  readonly #onEmpty: () => void
  readonly #onUnreachable: () => void
  /** Idle connections, the most recently used last. */
  readonly #idle: TargetConnection[] = []
  /** All connections except those for Upgrade requests, which are never shared. */
  readonly #open = new Set<TargetConnection>()
  /** How many connections in `#open` are still connecting. */
  #connecting = 0
  readonly #apart = new Set<TargetConnection>()
  readonly #waiting: WaitQueue<Http1Call>
  #isClosing = false

  constructor(
    target: CompiledTarget,
    upstream: CompiledUpstream,
    parts: PoolDependencies & {
      readonly onEmpty: () => void
      /** A connection attempt failed. */
      readonly onUnreachable: () => void
    },
  ) {
    this.settings = new PoolSettings(target, upstream, parts)
    this.#connectionsMax = upstream.connectionsMax
    this.#isForOne = upstream.proxyProtocol !== 'none'
    this.#onEmpty = parts.onEmpty
    this.#waiting = new WaitQueue({
      deadlines: parts.deadlines,
      connectMs: upstream.connectMs,
      onLate: () => this.#checkEmpty(),
    })
    this.#onUnreachable = parts.onUnreachable
  }

  call(request: UpstreamRequest, handler: UpstreamHandler): UpstreamCall {
    return new Http1Call(this, request, handler)
  }

  /** Sends a call on a free connection, or queues it. */
  dispatch(call: Http1Call): void {
    if (call.request.needsHttp2) {
      call.onError({
        code: 'UPSTREAM_PROTOCOL',
        detail: 'gRPC needs HTTP/2: set `protocol: http2` in the upstream',
      })
      return
    }
    if (call.request.upgrade !== null) {
      const apart = this.#dial(call)
      if (apart !== null) this.#apart.add(apart)
      return
    }
    const free = this.#acquireIdle()
    if (free !== null) {
      free.startCall(call)
      return
    }
    // Calls whose connection is being opened do not count.
    if (this.#waiting.length - this.#connecting >= CALLS_WAITING_PER_TARGET_MAX) {
      call.onError({ code: 'UPSTREAM_BUSY', detail: 'too many calls are waiting for the target' })
      return
    }
    this.#waiting.add(call)
    this.#connect()
  }

  /**
   * Replays a call after its connection was found closed, before all other calls. Returns false after REPLAYS_MAX
   * replays.
   */
  replay(call: Http1Call): boolean {
    if (call.replays >= REPLAYS_MAX) return false
    call.onLost()
    this.#waiting.addFirst(call)
    this.#connect()
    return true
  }

  /** Removes a waiting call that was cancelled. */
  forget(call: Http1Call): void {
    this.#waiting.forget(call)
  }

  onConnected(connection: TargetConnection, alone: Http1Call | null): void {
    if (alone === null) {
      this.#connecting -= 1
      this.onIdle(connection)
    } else if (alone.isOver) {
      connection.close()
    } else {
      connection.startCall(alone)
    }
  }

  /** A connection attempt failed. One waiting call fails with it; the others try again. */
  onConnectFailed(failure: UpstreamFailure, alone: Http1Call | null): void {
    this.#onUnreachable()
    if (alone !== null) {
      if (!alone.isOver) alone.onError(failure)
      return
    }
    this.#connecting -= 1
    const call = this.#waiting.dequeue()
    call?.onError(failure)
    this.#connect()
    this.#checkEmpty()
  }

  /** A connection became idle. */
  onIdle(connection: TargetConnection): void {
    const call = this.#waiting.dequeue()
    if (call !== undefined) connection.startCall(call)
    else if (this.#isClosing) connection.close()
    else this.#idle.push(connection)
  }

  /** A connection closed, or was handed over after an Upgrade. */
  onGone(connection: TargetConnection): void {
    this.#apart.delete(connection)
    this.#open.delete(connection)
    const at = this.#idle.lastIndexOf(connection)
    if (at !== -1) this.#idle.splice(at, 1)
    // A waiting call may use the free slot.
    this.#connect()
    this.#checkEmpty()
  }

  /** Accepts no further calls. Calls in flight may finish. */
  close(): void {
    this.#isClosing = true
    for (const connection of this.#idle.splice(0)) connection.close()
    this.#checkEmpty()
  }

  /** Returns the most recently used connection that is safe to use. Those near the target's idle timeout stay in the list. */
  #acquireIdle(): TargetConnection | null {
    const { idleTimeout, tls } = this.settings
    tls.refresh()
    const oldest = this.#idle[0]
    if (oldest !== undefined) idleTimeout.noteOpen(oldest.idleSinceMs)
    for (let free = this.#idle.pop(); free !== undefined; free = this.#idle.pop()) {
      if (idleTimeout.isNear(free.idleSinceMs)) {
        this.#idle.push(free)
        return null
      }
      if (free.isUsable) return free
      free.close()
    }
    return null
  }

  #connect(): void {
    if (this.#isForOne) {
      this.#connectEach()
      return
    }
    while (this.#connecting < this.#waiting.length && this.#open.size < this.#connectionsMax) {
      const connection = this.#dial(null)
      if (connection === null) continue
      this.#connecting += 1
      this.#open.add(connection)
    }
    // The limit is reached. An idle connection that was skipped makes room, and its end leads back here.
    if (this.#connecting < this.#waiting.length) this.#idle.shift()?.close()
  }

  #connectEach(): void {
    while (this.#open.size < this.#connectionsMax) {
      const call = this.#waiting.dequeue()
      if (call === undefined) return
      const connection = this.#dial(call)
      if (connection !== null) this.#open.add(connection)
    }
  }

  /** Starts a connection. If that is impossible, fails one call with the reason and returns null. */
  #dial(alone: Http1Call | null): TargetConnection | null {
    try {
      return new TargetConnection(this, alone)
    } catch (error) {
      // The target is denied, or the gateway cannot read its client certificate.
      const call = alone ?? this.#waiting.dequeue()
      call?.onError(toFailure(error))
      return null
    }
  }

  #checkEmpty(): void {
    if (!this.#isClosing || this.#open.size > 0 || this.#apart.size > 0) return
    if (this.#waiting.length > 0) return
    this.#waiting.close()
    this.#onEmpty()
  }
}
