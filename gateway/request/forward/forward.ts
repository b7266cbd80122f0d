import { assert } from '#shared/base/assert.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import type { ByteStream, CutOff, ExchangeHandler, LineWriter } from '../../http/exchange.ts'
import { grpcLines, grpcTimeoutMs, isPastDeadline } from '../../http/grpc.ts'
import type { RouteHolder } from '../route-drain.ts'
import type { Fields } from '../../http/http1/fields.ts'
import { finalReply } from '../final-reply.ts'
import { sendReply, type Reply } from '../../http/reply.ts'
import {
  parentOf,
  recordError,
  type RequestContext,
  type ResponseError,
  type TargetCredential,
} from '../context.ts'
import type { RequestServices } from '../services.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
} from '../../upstream/connections/upstream-connection.ts'
import {
  findRelayedFailure,
  noteSidecarError,
  takeSidecarError,
  type RelayedFailure,
} from '../mesh/hop-headers.ts'
import type { RpcEndReader } from '../../http/rpc-end.ts'
import { record } from '../record.ts'
import { httpDate } from '../../http/http-date.ts'
import { Attempts } from './attempts.ts'
import { redactSecrets } from './call-with-secrets.ts'
import {
  createEndReader,
  lacksGrpcType,
  notGrpcReply,
  readHeadStatus,
  readLastStatus,
} from './grpc-response.ts'
import { endpointFilter, isEventStream } from './endpoint-event.ts'
import { Mirror } from './mirror.ts'
import { responseTrailers } from './pass-trailers.ts'
import { RequestBody, type BodyOwner } from './request-body.ts'
import { RequestTimers, type TimerName } from './request-timers.ts'
import { inspectHead, passInterim, responseHead } from './response-head.ts'
import { openTunnel } from './tunnels.ts'
import { responseWriter, startResponse, whenDecided } from './filtered-response.ts'
import type { LiveTarget } from '../../upstream/live-upstreams.ts'
import { callTarget, credentialFor, isCredentialRejected } from './upstream-request.ts'
import { isTargetsFault, upstreamErrorReply } from './upstream-replies.ts'
import { rewriteResponse } from './rewrite-response.ts'
import { fromFields } from '../plugin-response.ts'
import { tagSessions } from '../mesh/replica-affinity.ts'

/** Upstreams that plugins may choose for one request after a failure. @limit Upstreams */
const FAILOVERS_MAX = 16
/** A response that streams for this long without an error counts as a success of its target. It may stream for hours. */
const STREAMING_MS = 1_000
const TRY_TIMEOUT: UpstreamFailure = {
  code: 'UPSTREAM_TIMEOUT',
  detail: 'the attempt took longer than retries.perTryTimeout',
}
const REQUEST_TIMEOUT: UpstreamFailure = {
  code: 'UPSTREAM_TIMEOUT',
  detail: 'the request took longer than timeouts.request',
}
const CALL_TIMEOUT: UpstreamFailure = {
  code: 'UPSTREAM_TIMEOUT',
  detail: "the client's grpc-timeout has passed",
}

/**
 * Forwards one request to a target and streams the response back, with backpressure both ways. Always ends in one call of
 * `record`. Creates timers only for options that need them.
 */
export class Forwarding implements ExchangeHandler, UpstreamHandler, BodyOwner, RouteHolder {
  readonly #context: RequestContext
  readonly #services: RequestServices
  readonly #compiled: CompiledUpstream
  readonly #attempts: Attempts
  #call: UpstreamCall | null = null
  /** The target may have seen the request of this attempt. */
  #isSent = false
  /** Null until the body starts to stream. After that, no retry is possible. */
  #body: RequestBody | null = null
  /** The exchange, or body filters in front of it. */
  #response: LineWriter
  /**
   * `waiting`: for the head of a response. `uploading`: the response is complete, and the target still reads the request
   * body.
   */
  #phase: 'waiting' | 'responding' | 'uploading' | 'tunnel' | 'over' = 'waiting'
  /** The credential of the latest attempt. */
  #credential: TargetCredential | null = null
  /** The request was sent again because a target rejected its credential. */
  #isReplayed = false
  #mirrors: readonly Mirror[] | null = null
  /** The request takes longer than one read, so `RouteDrain` watches it. */
  #isHeld = false
  #isEventStream = false
  #isClientGone = false
  /** Null: the body of the response contains no gRPC status. */
  #rpcEnd: RpcEndReader | null = null
  /** Null: no option needs a timer. */
  #timers: RequestTimers | null = null

  constructor(context: RequestContext, compiled: CompiledUpstream, services: RequestServices) {
    this.#context = context
    this.#services = services
    this.#compiled = compiled
    this.#response = context.internal.exchange
    this.#attempts = new Attempts(context, compiled, services)
  }

  start(): void {
    const { isGrpc, route } = this.#context
    const { exchange, mirrors } = this.#context.internal
    const { upgrade } = this.#context.outgoing
    exchange.attach(this)
    const { refusal } = this.#attempts
    if (refusal !== null) {
      this.#fail(refusal)
      return
    }
    if (mirrors !== null && upgrade === null) {
      this.#mirrors = mirrors.flatMap((to) => Mirror.start(this.#context, to, this.#services) ?? [])
    }
    const requestMs = route?.traits.timeouts?.requestMs ?? this.#compiled.requestMs
    if (requestMs > 0) this.#after('request', requestMs, () => this.#onRequestTimeout())
    const callMs = isGrpc ? grpcTimeoutMs(exchange) : null
    // A short client deadline is not a failure of the target.
    if (callMs !== null) this.#after('call', this.#remainingMs(callMs), () => this.#onDeadline())
    this.#attempt()
  }

  onReady(): void {
    this.#isSent = true
    if (this.#context.internal.port !== null && this.#compiled.spec.api === undefined)
      markAsSent(this.#context)
    const { exchange } = this.#context.internal
    const { bodyLength, body: gathered } = this.#context.outgoing
    const call = this.#call
    if (bodyLength === 0 || call === null) return
    if (this.#body !== null) {
      if (this.#body.isSuspended && this.#body.resume(call)) this.onWritable()
      return
    }
    const isKept = gathered === null && Boolean(this.#attempts.target?.transport)
    // Read the body only when a target is ready for it, so that a retry stays possible.
    this.#body = new RequestBody(this, this.#context, { call, mirrors: this.#mirrors, isKept })
    if (gathered === null) exchange.startBody()
    else this.#body.writeWhole(gathered)
  }

  onInterim(status: number, fields: Fields): void {
    passInterim(
      this.#context,
      status,
      rewriteResponse(redactSecrets(this.#context, fields), httpDate),
    )
  }

  /** The head of the response has arrived. It is read first, and then reaches the client unless one of the checks replaces it. */
  onStart(status: number, given: Fields, length: number | null): void {
    const context = this.#context
    const { target } = this.#attempts
    const relayed = findRelayedFailure(target, given)
    if (relayed !== null) return this.#onRelayedFailure(relayed)
    this.#body?.discardCopy()

    const sidecarError = takeSidecarError(context, this.#compiled, target, given)
    if (target?.transport) tagSessions(given, target, this.#compiled.sticky)
    const fields = redactSecrets(context, given)
    const effective = readHeadStatus(context, status, fields)
    this.#rpcEnd = createEndReader(context, status, fields)
    noteSidecarError(context, effective, sidecarError)
    this.#recordLatency(effective)

    if (this.#retryStatus(effective)) return
    if (isCredentialRejected(this.#credential, status, fields) && this.#replay()) return
    if (this.#isDeclined(status, effective, fields)) return
    if (lacksGrpcType(context, fields)) return this.#refuse(effective, notGrpcReply(status))

    this.#acceptHead(status, effective)
    this.#sendHead(status, fields, length)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    this.#context.response.bytes += to - from
    this.#rpcEnd?.read(bytes, from, to)
    return this.#response.write(bytes, from, to)
  }

  onPause(): void {
    this.#hold()
    this.#response.flush()
  }

  onEnd(trailers: Fields | null): void {
    readLastStatus(this.#context, this.#rpcEnd, trailers)
    const lines = trailers === null ? '' : responseTrailers(this.#context, trailers)
    if (this.#body?.mustContinue === true) {
      this.#phase = 'uploading'
      this.#response.endResponse(lines)
      return
    }
    if (this.#context.outgoing.bodyLength !== 0 && !this.#isBodyWhole) this.#call?.abort()
    this.#complete(lines)
  }

  onUpgrade(fields: Fields, stream: ByteStream): void {
    this.#timers?.stopWaiting()
    if (this.#isHeld) this.#release()
    this.#attempts.reportResult(true)
    this.#attempts.settle()
    this.#phase = 'tunnel'
    openTunnel(this.#context, this.#services.tunnels, { fields, target: stream }, () =>
      this.#finish(),
    )
  }

  onResponseError({ status }: ResponseError): boolean {
    return warrantsFailover(status) && this.#failOverHeld({ status, code: null })
  }

  /** Replaces a response that plugins still hold back with that of another upstream. False: that is not possible. */
  #failOverHeld(failure: Pick<Reply, 'status' | 'code'>): boolean {
    const { internal, response } = this.#context
    const held = internal.filteredResponse
    if (held?.isStarted !== false || internal.isOver || this.#isClientGone) return false
    const next = this.#nextUpstream(failure)
    if (next === null) return false
    held.discard()
    internal.filteredResponse = null
    internal.sentLines = null
    internal.received = null
    response.status = 0
    response.bytes = 0
    this.#call?.abort()
    this.#failOver(next)
    return true
  }

  closeIfEndless(): void {
    if (this.#isEndless) this.onCutOff('GATEWAY_STOPPING')
  }

  onCutOff(code: CutOff): void {
    if (this.#phase !== 'over') this.#abandon({ code, detail: '' })
  }

  onError(failure: UpstreamFailure): void {
    const { exchange, isGrpc, startedAtMs } = this.#context
    if (this.#phase === 'uploading') this.#endUpload()
    // grpc-go resets an expired call, which can arrive before our own timer fires.
    else if (isGrpc && isPastDeadline(exchange, this.#services.now() - startedAtMs))
      this.#onDeadline()
    else this.#attemptFailed(failure, false)
  }

  onBodyData(bytes: Buffer, from: number, to: number): boolean {
    return this.#body?.write(bytes, from, to) ?? true
  }

  onBodyPause(): void {
    this.#hold()
    if (this.#body?.isSuspended !== true) this.#call?.flush()
  }

  onBodyEnd(trailers: Fields | null): void {
    this.#body?.end(trailers)
    if (this.#phase === 'uploading') this.#endUpload()
  }

  onRefused(reply: Reply, isStarted = this.#phase !== 'waiting'): void {
    if (this.#phase === 'over') return
    this.#call?.abort()
    if (!isStarted) {
      this.#fail(reply)
      return
    }
    recordError(this.#context, reply)
    this.#finish()
    this.#response.abort()
  }

  /** The client can accept more of the response. */
  onDrain(): void {
    if (this.#phase !== 'over') this.#call?.resume()
  }

  /** The target can accept more of the request body. */
  onWritable(): void {
    if (this.#phase !== 'over') this.#context.internal.exchange.resumeBody()
  }

  onAbort(): void {
    this.#isClientGone = true
    const { internal } = this.#context
    // Plugins may still hold the complete response.
    if (!internal.isOver && internal.filteredResponse?.isStarted === false)
      this.#context.response.status = 0
    if (this.#phase === 'over') return
    this.#call?.abort()
    if (this.#phase !== 'uploading') this.#context.response.status = 0
    this.#attempts.cancel()
    this.#finish()
  }

  #recordLatency(status: number): void {
    const { metrics, now } = this.#services
    const firstByteMs = now() - this.#context.attempt.startedAtMs
    this.#context.attempt.upstreamMs = firstByteMs
    metrics.upstreamResponded(this.#compiled.key, status, firstByteMs)
    this.#attempts.recordLatency(status, firstByteMs)
  }

  /** Tries another target if the upstream retries this effective status. False: it does not. */
  #retryStatus(status: number): boolean {
    if (status < 400 || !this.#attempts.mayRetryStatus(status, this.#isBodyGone)) return false
    this.#dropResponse(status)
    this.#retry()
    return true
  }

  /** Replaces a response that has this effective status. */
  #refuse(status: number, reply: Reply): void {
    this.#dropResponse(status)
    this.#fail(reply)
  }

  #dropResponse(status: number): void {
    this.#call?.abort()
    this.#attempts.reportStatus(status)
  }

  /** This response is the one for the client. */
  #acceptHead(status: number, effective: number): void {
    this.#timers?.stopWaiting()
    this.#phase = 'responding'
    this.#context.response.status = status
    this.#context.internal.forwarding = this
    this.#reportHead(effective)
  }

  /** Edits the head, puts the body filters in front of the client, and starts the response. */
  #sendHead(status: number, fields: Fields, length: number | null): void {
    const context = this.#context
    const lines = responseHead(context, fields, this.#compiled.sticky, this.#attempts.target)
    this.#isEventStream = isEventStream(fields, length)
    const filter = this.#isEndless ? endpointFilter(context, fields) : null
    if (filter !== null || context.internal.plugins?.changesResponse)
      this.#response = responseWriter(context, this, filter)
    // Some clients mistake the length of a 304 for that of a body, and wait for it.
    startResponse(context, this.#response, {
      status,
      lines,
      length: status === 304 ? null : length,
    })
  }

  #reportHead(status: number): void {
    const attempts = this.#attempts
    if (status >= 400) {
      attempts.reportStatus(status)
      attempts.settle()
    } else if (attempts.deferVerdict()) {
      const { internal, isGrpc } = this.#context
      const mayHideError = isGrpc || this.#rpcEnd !== null || internal.plugins?.changesResponse
      if (!mayHideError && attempts.isProbe) attempts.presumeSuccess()
      else this.#after('attempt', STREAMING_MS, () => attempts.presumeSuccess())
    }
  }

  #hold(): void {
    if (this.#isHeld || this.#phase === 'over') return
    this.#isHeld = true
    this.#services.routeDrain.hold(this, this.#context)
  }

  #release(): void {
    this.#services.routeDrain.release(this)
    this.#isHeld = false
  }

  /** The target has the whole body, or accepts no more of it. */
  #endUpload(): void {
    this.#complete()
  }

  /** The target's response is complete. */
  #complete(trailers?: string): void {
    this.#close()
    if (this.#response === this.#context.internal.exchange) this.#recordComplete()
    else whenDecided(this.#response, () => this.#recordComplete())
    this.#response.end(trailers)
  }

  #recordComplete(): void {
    // Plugins may still report an error in their phase `done`.
    record(this.#context, this.#services)
    this.#attempts.conclude(this.#context.code === null)
  }

  #attempt(): void {
    const nowMs = this.#services.now()
    const target = this.#attempts.next(nowMs)
    if (target === null) {
      const stop = this.#attempts.awaitTargets(
        () => this.#attempt(),
        (reply) => this.#fail(reply),
      )
      this.#setTimer('attempt', stop)
      return
    }
    const credential = credentialFor(this.#context, this.#compiled, target)
    if (!(credential instanceof Promise)) {
      this.#send(target, credential, nowMs)
      return
    }
    // The wait counts neither as a call in flight nor towards `perTryTimeout`.
    this.#attempts.target = null
    // The promise never rejects.
    void credential.then((later) =>
      this.#phase === 'over' ? undefined : this.#send(target, later, this.#services.now()),
    )
  }

  #send(target: LiveTarget, credential: TargetCredential | Reply | null, nowMs: number): void {
    if (credential !== null && 'status' in credential) {
      this.#attempts.target = null
      this.#withhold(credential)
      return
    }
    const { retry } = this.#compiled
    this.#attempts.target = target
    this.#credential = credential
    this.#isSent = false
    this.#context.internal.grpcStatus = null
    this.#context.internal.responseError = null
    if (retry.perTryMs > 0) this.#after('attempt', retry.perTryMs, () => this.#onTryTimeout())
    this.#context.attempt.startedAtMs = nowMs
    const call = callTarget(this.#context, this.#compiled, { live: target, credential }, this)
    if ('reply' in call) {
      this.#withhold(call.reply)
      return
    }
    this.#call = call
    call.start()
  }

  /** The request lacks its credential, or has a Secret that the target may not get. That says nothing about the target's health. */
  #withhold(reply: Reply): void {
    this.#attempts.cancel()
    const next = this.#nextUpstream(reply)
    if (next === null) this.#fail(reply)
    else this.#failOver(next)
  }

  #onRelayedFailure(failure: RelayedFailure): void {
    this.#call?.abort()
    this.#isSent = failure.isSent
    this.#body?.suspend()
    this.#attemptFailed(failure, false)
  }

  #attemptFailed(failure: UpstreamFailure, isTryTimeout: boolean): void {
    this.#attempts.count(failure)
    const isResponding = this.#phase === 'responding'
    const isClients =
      failure.code === 'UPSTREAM_TIMEOUT' ? isResponding && this.#mayBeQuiet : this.#isSlowUpload
    if (isTargetsFault(failure) && !isClients) this.#attempts.reportResult(false)
    if (isResponding) {
      this.#breakOff(failure)
      return
    }
    const isBodyStarted = this.#isBodyGone && this.#body?.isSuspended !== true
    const attempt = { isSent: this.#isSent, isBodyStarted, isTryTimeout }
    if (this.#attempts.mayRetry(failure, attempt)) this.#retry()
    else this.#fail(this.#attempts.replyFor(failure, this.#isSent))
  }

  /** Tries another target, immediately or after a delay. */
  #retry(): void {
    this.#timers?.stopAttempt()
    this.#call = null
    if (this.#body?.isSuspended !== true) this.#body = null
    const delayMs = this.#attempts.leaveFailed()
    if (delayMs === 0) this.#attempt()
    else this.#after('attempt', delayMs, () => this.#attempt())
  }

  /** Sends the request once more, with a new credential. This is not a retry: the target is healthy. False: it cannot be sent again. */
  #replay(): boolean {
    const isForbidden = this.#compiled.spec.retries?.attempts === 0
    if (isForbidden || this.#isReplayed || this.#isBodyGone) return false
    this.#isReplayed = true
    this.#call?.abort()
    this.#timers?.stopAttempt()
    this.#call = null
    this.#body = null
    this.#attempts.leave()
    this.#attempt()
    return true
  }

  /** Whether a plugin withholds this response from the client. The request has then ended, or has gone to another upstream. */
  #isDeclined(status: number, effective: number, fields: Fields): boolean {
    const { plugins } = this.#context.internal
    if (plugins === null) return false
    const { attemptFailed, upstreamHead } = plugins
    if (upstreamHead === null && attemptFailed === null) return false
    const refusal =
      upstreamHead === null
        ? null
        : inspectHead(this.#context, upstreamHead, { status, headers: fromFields(fields) })
    const isFailure = refusal === null && warrantsFailover(effective)
    const next = isFailure ? this.#nextUpstream({ status: effective, code: null }) : null
    if (refusal === null && next === null) return false
    this.#dropResponse(effective)
    if (next !== null) this.#failOver(next)
    else if (refusal !== null) this.#fail(refusal)
    return true
  }

  /** Asks the plugins for another upstream. Null: there is none, or the request cannot be sent again. */
  #nextUpstream({ status, code }: Pick<Reply, 'status' | 'code'>): CompiledUpstream | null {
    const { internal } = this.#context
    if (this.#isBodyGone || internal.failovers >= FAILOVERS_MAX) return null
    internal.isRequestFinal = false
    for (const choose of internal.plugins?.attemptFailed ?? []) {
      const upstream = choose(this.#context, { status, code })
      if (upstream !== null && maySwitchTo(upstream, this.#context, this.#services)) return upstream
    }
    internal.isRequestFinal = true
    return null
  }

  #failOver(upstream: CompiledUpstream): void {
    const { internal } = this.#context
    if (this.#phase !== 'over') this.#close()
    this.#attempts.conclude(false)
    internal.forwarding = null
    this.#context.upstream = upstream
    this.#context.record({ upstream: upstream.key })
    internal.failovers += 1
    // A mirror gets one copy.
    internal.mirrors = null
    new Forwarding(this.#context, upstream, this.#services).start()
  }

  /** Part of the body was streamed to a target, so it cannot be sent again. */
  get #isBodyGone(): boolean {
    return this.#body !== null && this.#context.outgoing.body === null
  }

  /** The gateway has the whole request body. If not, a timeout may be the client's fault. */
  get #isBodyWhole(): boolean {
    return this.#body?.isWhole ?? this.#context.outgoing.bodyLength === 0
  }

  /** The response is an event stream that its client can open again. The response to a POST, such as a completion, is not. */
  get #isEndless(): boolean {
    return this.#isEventStream && this.#context.exchange.method === 'GET'
  }

  /** The client is still sending, or has opened a stream in which the target may have nothing to send. */
  get #mayBeQuiet(): boolean {
    return (
      !this.#isBodyWhole || this.#isEventStream || this.#context.isGrpc || this.#rpcEnd !== null
    )
  }

  /** Servers close the connection of a client that takes too long to send its body. */
  get #isSlowUpload(): boolean {
    if (this.#body === null || this.#isBodyWhole) return false
    return this.#services.now() - this.#context.attempt.startedAtMs > STREAMING_MS
  }

  #onTryTimeout(): void {
    // The body was sent, so we cannot retry. Only the request timeout applies.
    if (this.#isBodyGone) return
    this.#call?.abort()
    this.#attemptFailed(TRY_TIMEOUT, true)
  }

  #onRequestTimeout(): void {
    if (this.#isBodyWhole) this.#attempts.reportResult(false)
    this.#attempts.count(REQUEST_TIMEOUT)
    this.#abandon(REQUEST_TIMEOUT)
  }

  /** The client's deadline applies to all upstreams together. */
  #remainingMs(callMs: number): number {
    const { internal, startedAtMs } = this.#context
    return internal.failovers === 0
      ? callMs
      : Math.max(0, startedAtMs + callMs - this.#services.now())
  }

  #onDeadline(): void {
    // The client no longer waits, so no other upstream is tried.
    this.#context.internal.failovers = FAILOVERS_MAX
    this.#abandon(CALL_TIMEOUT)
  }

  #abandon(failure: UpstreamFailure): void {
    this.#call?.abort()
    if (this.#phase === 'waiting') this.#fail(upstreamErrorReply(failure))
    else this.#breakOff(failure)
  }

  /** Ends a response that has started. The client must not mistake it for a complete one. */
  #breakOff(failure: UpstreamFailure): void {
    const reply = upstreamErrorReply(failure)
    if (this.#response.withdraw?.() === true) {
      if (!failure.code.startsWith('UPSTREAM_') || !this.#failOverHeld(reply)) this.#fail(reply)
      return
    }
    recordError(this.#context, { ...reply, code: failure.code })
    if (this.#context.isGrpc) return this.#complete(grpcLines(failure.code, reply))
    this.#finish()
    this.#response.abort()
  }

  #after(which: TimerName, ms: number, run: () => void): void {
    this.#setTimer(which, this.#services.after(ms, run))
  }

  #setTimer(which: TimerName, stop: () => void): void {
    this.#timers ??= new RequestTimers()
    this.#timers.set(which, stop)
  }

  #fail(given: Reply): void {
    const { internal, requestId } = this.#context
    const isUpstreams = this.#phase === 'waiting' && given.code?.startsWith('UPSTREAM_') === true
    const next = isUpstreams ? this.#nextUpstream(given) : null
    if (next !== null) {
      this.#failOver(next)
      return
    }
    this.#attempts.noteError(given)
    const reply = finalReply(this.#context, given, this.#services)
    this.#finish()
    sendReply(internal.exchange, reply, requestId ?? '')
  }

  #finish(): void {
    this.#close()
    record(this.#context, this.#services)
    this.#attempts.conclude(false)
  }

  #close(): void {
    assert(this.#phase !== 'over', 'a request ends once')
    this.#phase = 'over'
    if (this.#isHeld) this.#release()
    this.#timers?.stopAll()
    if (this.#mirrors !== null) for (const mirror of this.#mirrors) mirror.onRequestOver()
    this.#call = null
    this.#attempts.end()
  }
}

function warrantsFailover(status: number): boolean {
  return status === 429 || status >= 500
}

/** Whether a plugin may send a request to this upstream. If the upstream has a plugin, the request must have passed it. */
export function maySwitchTo(
  upstream: CompiledUpstream,
  { internal }: RequestContext,
  { warn }: RequestServices,
): boolean {
  if (upstream.plugin === null || upstream.plugin === internal.upstreamPlugin) return true
  warn(
    { upstream: upstream.key, protocol: upstream.plugin },
    "a plugin chose an upstream whose protocol differs from that of the route's upstream",
  )
  return false
}

function markAsSent(context: RequestContext): void {
  for (let each: RequestContext | null = context; each !== null; each = parentOf(each))
    each.internal.wasSent = true
}
