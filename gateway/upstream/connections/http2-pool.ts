import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import { toFailure } from './dial.ts'
import { PoolSettings, type PoolDependencies } from './pool-settings.ts'
import { Http2Call } from './http2-call.ts'
import { TargetSession } from './target-session.ts'
import {
  REPLAYS_MAX,
  type UpstreamCall,
  type UpstreamFailure,
  type UpstreamHandler,
  type UpstreamRequest,
} from './upstream-connection.ts'
import { CALLS_WAITING_PER_TARGET_MAX, WaitQueue } from './wait-queue.ts'

/**
 * This thread's HTTP/2 connections to one target. Another connection opens only when all open ones carry as many calls
 * as the target allows. Calls without a free stream wait in order, in a bounded queue and for a bounded time.
 */
export class Http2Pool {
  readonly settings: PoolSettings
  /** Called when the target chose HTTP/1.1 in the handshake. Null: HTTP/1.1 is not offered. */
  readonly onHttp1: (() => void) | null
  readonly #connectionsMax: number
  readonly #onEmpty: () => void
  /** Connections that accept calls, oldest first. */
  readonly #ready: TargetSession[] = []
  /** Connections that only finish their calls in flight. */
  readonly #leaving = new Set<TargetSession>()
  #connecting: TargetSession | null = null
  readonly #waiting: WaitQueue<Http2Call>
  #isClosing = false
  #isServing = false

  constructor(
    target: CompiledTarget,
    upstream: CompiledUpstream,
    parts: PoolDependencies & {
      readonly onEmpty: () => void
      readonly onHttp1: (() => void) | null
    },
  ) {
    this.settings = new PoolSettings(target, upstream, parts)
    this.#connectionsMax = upstream.connectionsMax
    this.#onEmpty = parts.onEmpty
    this.#waiting = new WaitQueue({
      deadlines: parts.deadlines,
      connectMs: upstream.connectMs,
      onLate: () => this.#checkEmpty(),
    })
    this.onHttp1 = parts.onHttp1
  }

  call(request: UpstreamRequest, handler: UpstreamHandler): UpstreamCall {
    return new Http2Call(this, request, handler)
  }

  /** Sends a call on a connection with a free stream, or queues it. */
  dispatch(call: Http2Call): void {
    this.settings.tls.refresh()
    // Older connections come first, so they have the older certificates.
    while (this.#ready[0]?.isOutdated === true) this.#ready[0].release()
    const free = this.#ready.find((session) => session.hasRoom)
    if (free !== undefined) {
      call.onTaken(free)
      return
    }
    if (this.#waiting.length >= CALLS_WAITING_PER_TARGET_MAX) {
      call.onError({ code: 'UPSTREAM_BUSY', detail: 'too many calls are waiting for the target' })
      return
    }
    this.#waiting.add(call)
    this.#connect()
  }

  /** Replays a call that no target has processed. Returns false after REPLAYS_MAX replays. */
  replay(call: Http2Call): boolean {
    if (call.replays >= REPLAYS_MAX) return false
    call.replays += 1
    this.dispatch(call)
    return true
  }

  /** Removes a waiting call that was cancelled. */
  forget(call: Http2Call): void {
    this.#waiting.forget(call)
  }

  onConnected(session: TargetSession): void {
    this.#connecting = null
    this.#ready.push(session)
    this.onRoom()
    if (this.#isClosing) session.release()
  }

  /** A connection attempt failed. If no other connection is usable, all waiting calls fail. */
  onConnectFailed(failure: UpstreamFailure): void {
    this.#connecting = null
    if (this.#ready.every((session) => session.isExpiring)) {
      for (const call of this.#waiting.dequeueAll()) call.onError(failure)
    }
    this.#checkEmpty()
  }

  /** A connection has a free stream. */
  onRoom(): void {
    // A call that ends while it starts frees its stream immediately. The loop below takes care of that, without recursion.
    if (this.#isServing) return
    this.#isServing = true
    while (this.#waiting.length > 0) {
      const free = this.#ready.find((session) => session.hasRoom)
      if (free === undefined) break
      this.#waiting.dequeue()?.onTaken(free)
    }
    this.#isServing = false
    this.#connect()
  }

  onLeaving(session: TargetSession): void {
    const at = this.#ready.indexOf(session)
    if (at !== -1) this.#ready.splice(at, 1)
    this.#leaving.add(session)
    this.#connect()
  }

  onGone(session: TargetSession): void {
    const at = this.#ready.indexOf(session)
    if (at !== -1) this.#ready.splice(at, 1)
    this.#leaving.delete(session)
    this.#connect()
    this.#checkEmpty()
  }

  /** Accepts no further calls. Calls in flight may finish. */
  close(): void {
    this.#isClosing = true
    // `release` removes the connection from the list.
    for (const session of this.#ready.slice()) session.release()
    this.#checkEmpty()
  }

  #connect(): void {
    const isWanted = this.#waiting.length > 0 && this.#connecting === null
    if (!isWanted) return
    // An idle connection that was skipped makes room, and its end leads back here.
    if (this.#ready.length >= this.#connectionsMax)
      return this.#ready.find((session) => session.isExpiring)?.release()
    try {
      this.#connecting = new TargetSession(this)
    } catch (error) {
      // The target is denied, or the gateway cannot read its client certificate.
      this.onConnectFailed(toFailure(error))
    }
  }

  #checkEmpty(): void {
    if (!this.#isClosing || this.#waiting.length > 0) return
    if (this.#ready.length > 0 || this.#leaving.size > 0 || this.#connecting !== null) return
    this.#waiting.close()
    this.#onEmpty()
  }
}
