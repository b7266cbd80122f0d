import type { Socket } from 'node:net'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { CompiledStream } from '#shared/routing/streams.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import type { Discovery } from '../../upstream/discovery/discovery.ts'
import type { Deadline, Deadlines } from '../../base/deadlines.ts'
import { leadsToLocalPort } from '../../base/local-ports.ts'
import type { CutOff } from '../../http/exchange.ts'
import type { StreamMetrics } from '../../base/metrics/stream-metrics.ts'
import type { ProxyEndpoints } from '../../http/proxy-protocol/proxy-header.ts'
import { writeProxyHeader } from '../../http/proxy-protocol/write-proxy-header.ts'
import type { ConnectionRecord } from '../../request/records/request-record.ts'
import { Splice, type SpliceOwner } from '../../request/splice.ts'
import { REFUSED } from '../../upstream/breaker.ts'
import { connectPlain, toFailure } from '../../upstream/connections/dial.ts'
import { TIMED_OUT, type UpstreamFailure } from '../../upstream/connections/upstream-connection.ts'
import { usualReason } from '#shared/base/traffic-messages.ts'
import {
  sameTargets,
  type LiveTarget,
  type LiveUpstream,
  type LiveUpstreams,
} from '../../upstream/live-upstreams.ts'
import { callBegan, callEnded } from '../../upstream/target-state.ts'
import type { OwnPort } from '#shared/addresses/denied-targets.ts'

const CONNECT_TIMEOUT: UpstreamFailure = {
  code: 'UPSTREAM_TIMEOUT',
  detail: TIMED_OUT.connect,
}

const LOCAL_PORT: UpstreamFailure = {
  code: 'UPSTREAM_DENIED',
  detail: 'the port belongs to another gateway, and is only for its application or its operators',
}

/** The dependencies that all stream connections of a worker share. */
export type StreamConnectionDependencies = {
  readonly deadlines: Deadlines
  readonly upstreams: LiveUpstreams
  readonly guard: TargetGuard
  /** Returns the gateway's ports with this number. A Stream must not reach them: its client would get the gateway's address. */
  readonly findOwnPorts: (port: number) => readonly OwnPort[]
  readonly metrics: StreamMetrics
  /** Writes the record of a finished connection. Null: no records. */
  readonly record: ((record: ConnectionRecord, durationMs: number) => void) | null
}

/** A connection that was accepted for a Stream. */
export type TakenConnection = {
  /** Paused. First returns the bytes that were peeked at. */
  readonly socket: Socket
  readonly stream: CompiledStream
  /** The revision of the config that accepted it. */
  readonly revision: number
  readonly upstream: CompiledUpstream
  readonly endpoints: ProxyEndpoints
  /** Null if the client sent no SNI, or if the port does not need it. */
  readonly serverName: string | null
}

/**
 * One TCP connection on its way through the gateway. Finds a target, then splices the two sockets. Keeps the Stream
 * that it started with, even if the definition changes.
 */
export class StreamConnection implements SpliceOwner {
  readonly #taken: TakenConnection
  readonly #dependencies: StreamConnectionDependencies
  readonly #onOver: (connection: StreamConnection) => void
  #live: LiveUpstream
  readonly #deadline: Deadline
  readonly #startedAtMs: number
  #tried: LiveTarget[] = []
  #target: LiveTarget | null = null
  #dialled: Socket | null = null
  #splice: Splice | null = null
  /** The breaker's permit. REFUSED when there is nothing to settle. */
  #permit = REFUSED
  #code: ErrorCode | null = null
  /** Why the last attempt failed. Null if `#code` says all that is known. */
  #reason: string | null = null
  #lastMovedMs: number
  #receivedBytes = 0
  #sentBytes = 0
  /** Stops waiting for the first discovery result. Null if not waiting. */
  #stopWaiting: (() => void) | null = null
  /** Why the connection is being drained. Null if it is not. */
  #ending: CutOff | null = null
  #isOver = false

  constructor(
    taken: TakenConnection,
    dependencies: StreamConnectionDependencies,
    onOver: (connection: StreamConnection) => void,
  ) {
    this.#taken = taken
    this.#dependencies = dependencies
    this.#onOver = onOver
    this.#live = dependencies.upstreams.acquire(taken.upstream)
    this.#deadline = dependencies.deadlines.create(this)
    this.#startedAtMs = dependencies.deadlines.now()
    this.#lastMovedMs = this.#startedAtMs
  }

  get name(): string {
    return this.#taken.stream.name
  }

  start(): void {
    const { socket } = this.#taken
    this.#dependencies.metrics.began(this.name)
    // Detects a client that disconnects while the gateway connects to a target. A splice has its own listeners.
    socket.once('close', () => {
      if (this.#splice === null) this.#end()
    })
    const { breaker, budget } = this.#live
    if (breaker !== null) {
      this.#permit = breaker.admit(this.#startedAtMs)
      if (this.#permit === REFUSED) {
        this.#fail('UPSTREAM_OPEN')
        return
      }
    }
    budget?.requestCame()
    this.#attempt()
  }

  /** The Stream was deleted or the worker stops. The connection may continue for `withinMs`, then it is reset. */
  drain(withinMs: number, code: CutOff): void {
    if (this.#ending !== null) return
    this.#ending = code
    this.#deadline.set(withinMs)
  }

  /** Resets the connection if its target has become a port of this gateway. Another worker may have opened that port first. */
  checkTarget(): void {
    const reason = this.#dialled && this.#findDenial(this.#dialled)
    if (reason === null) return
    this.#reason = reason
    this.#code = 'UPSTREAM_DENIED'
    if (this.#splice === null) this.#close()
    else this.#splice.breakOff()
  }

  onDeadline(): void {
    if (this.#ending !== null) {
      this.#code = this.#ending
      if (this.#splice === null) this.#close()
      else this.#splice.breakOff()
    } else if (this.#stopWaiting !== null) {
      this.#fail('UPSTREAM_UNHEALTHY')
    } else if (this.#splice === null) {
      this.#attemptFailed(CONNECT_TIMEOUT)
    } else {
      const silentMs = this.#dependencies.deadlines.now() - this.#lastMovedMs
      const { idleMs } = this.#taken.stream
      if (silentMs >= idleMs) this.#close()
      else this.#deadline.set(idleMs - silentMs)
    }
  }

  onCarried(from: 'client' | 'target', size: number): void {
    this.#lastMovedMs = this.#dependencies.deadlines.now()
    if (from === 'client') this.#receivedBytes += size
    else this.#sentBytes += size
    this.#dependencies.metrics.carried(this.name, from, size)
  }

  onSpliceClosed(): void {
    this.#end()
  }

  #attempt(): void {
    const { endpoints, upstream } = this.#taken
    const nowMs = this.#dependencies.deadlines.now()
    const { upstreams } = this.#dependencies
    // A retry must not go to a target that was removed since the first attempt.
    if (upstreams.isRetargeted(this.#live)) this.#live = upstreams.renew(this.#live)
    const tried = sameTargets(this.#live, this.#tried)
    const target = this.#live.selector.choose(endpoints.source.address, tried, nowMs)
    if (target === null) {
      const { discovery } = this.#live
      if (discovery?.mayWait === true) this.#awaitTargets(discovery)
      else this.#fail('UPSTREAM_UNHEALTHY')
      return
    }
    callBegan(target.state)
    this.#target = target
    if (this.#ending === null) this.#deadline.set(upstream.connectMs)
    // Bytes are forwarded unchanged. The protocol is up to the client and the target.
    const socket = this.#dial(target.target)
    if (socket === null) return
    this.#dialled = socket
    socket.once('connect', () => {
      if (socket !== this.#dialled) return
      this.#live.selector.responded(target, 200, nowMs, this.#dependencies.deadlines.now())
      const detail = this.#findDenial(socket)
      if (detail !== null) return this.#attemptFailed({ code: 'UPSTREAM_DENIED', detail })
      const check = leadsToLocalPort(socket)
      if (check === null) return this.#connected(socket, target)
      // The check never rejects.
      void check.then((isDenied) => {
        if (socket !== this.#dialled) return undefined
        return isDenied ? this.#attemptFailed(LOCAL_PORT) : this.#connected(socket, target)
      })
    })
    socket.once('error', (error) => {
      if (socket === this.#dialled && this.#splice === null) {
        this.#attemptFailed(toFailure(error))
      }
    })
  }

  #findDenial(socket: Socket): string | null {
    const { guard, findOwnPorts } = this.#dependencies
    return guard.checkConnection(socket, findOwnPorts(socket.remotePort ?? 0))
  }

  /** Connects to a target. Returns null if that is not allowed; another attempt may already have started. */
  #dial(target: CompiledTarget): Socket | null {
    try {
      const options = { noDelay: true, keepAlive: true, allowHalfOpen: true }
      const { guard, findOwnPorts } = this.#dependencies
      return connectPlain(target, guard, options, findOwnPorts(target.port))
    } catch (error) {
      this.#attemptFailed(toFailure(error))
      return null
    }
  }

  #awaitTargets(discovery: Discovery): void {
    if (this.#ending === null) this.#deadline.set(this.#taken.upstream.connectMs)
    this.#stopWaiting = discovery.whenKnown(() => {
      this.#stopWaiting = null
      this.#live = this.#dependencies.upstreams.renew(this.#live)
      this.#attempt()
    })
  }

  #attemptFailed(failure: UpstreamFailure): void {
    const { code, detail } = failure
    const target = this.#target
    this.#dependencies.upstreams.noteFailure(this.#live, target, failure)
    this.#dependencies.metrics.failed(this.name, code)
    this.#dialled?.destroy()
    this.#dialled = null
    this.#target = null
    if (target !== null) {
      callEnded(target.state)
      this.#live.selector.failed(target, this.#dependencies.deadlines.now())
      this.#tried.push(target)
    }
    const { retries } = this.#taken.upstream
    const mayContinue = this.#tried.length <= retries && this.#ending === null
    if (mayContinue && (this.#live.budget?.spend(this.#dependencies.deadlines.now()) ?? true)) {
      this.#attempt()
    } else {
      this.#code = code
      this.#reason = detail
      this.#settle('bad')
      this.#close()
    }
  }

  #connected(socket: Socket, target: LiveTarget): void {
    const { stream, endpoints, socket: client } = this.#taken
    this.#live.selector.succeeded(target)
    this.#settle('good')
    if (stream.proxyProtocol !== 'none') {
      socket.write(writeProxyHeader(stream.proxyProtocol, endpoints))
    }
    this.#lastMovedMs = this.#dependencies.deadlines.now()
    if (this.#ending === null) this.#deadline.set(stream.idleMs)
    this.#splice = new Splice(client, socket, this)
    this.#splice.start()
  }

  /** Fails the connection without calling a target. */
  #fail(code: ErrorCode): void {
    this.#dependencies.metrics.failed(this.name, code)
    this.#code = code
    this.#settle('bad')
    this.#close()
  }

  #settle(outcome: 'good' | 'bad' | 'none'): void {
    if (this.#permit === REFUSED) return
    this.#live.breaker?.settle(this.#permit, outcome, this.#dependencies.deadlines.now())
    this.#permit = REFUSED
  }

  #close(): void {
    if (this.#splice !== null) {
      this.#splice.close()
      return
    }
    // The client may still be sending. A reset tells it that the data is lost.
    this.#taken.socket.resetAndDestroy()
    this.#end()
  }

  #end(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#deadline.remove()
    this.#stopWaiting?.()
    this.#settle('none')
    const target = this.#target
    if (this.#splice === null) this.#dialled?.destroy()
    this.#dialled = null
    if (target !== null) callEnded(target.state)
    this.#dependencies.upstreams.release(this.#live)
    this.#dependencies.metrics.ended(this.name)
    this.#record(target)
    this.#onOver(this)
  }

  #record(target: LiveTarget | null): void {
    const { stream, endpoints, revision, serverName, upstream } = this.#taken
    this.#dependencies.record?.(
      {
        client: endpoints.source.address,
        stream: stream.name,
        port: stream.port,
        serverName,
        upstream: upstream.key,
        target: (target ?? this.#tried.at(-1))?.target.origin ?? null,
        attempts: this.#tried.length + (target === null ? 0 : 1),
        code: this.#code,
        reason: this.#code === null ? null : (this.#reason ?? usualReason(this.#code)),
        revision,
        receivedBytes: this.#receivedBytes,
        sentBytes: this.#sentBytes,
      },
      this.#dependencies.deadlines.now() - this.#startedAtMs,
    )
  }
}
