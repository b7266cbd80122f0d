import type { Socket } from 'node:net'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { Deadline } from '../../base/deadlines.ts'
import { BODY, BodyReader } from '../../http/body-reader.ts'
import { NO_FIELDS } from '../../http/http1/fields.ts'
import { HeadReader, MORE, REFUSED } from '../../http/http1/head-reader.ts'
import { ResponseHead, type ResponseFault } from '../../http/response-head.ts'
import { toFailure, readyEvent } from './dial.ts'
import { STALE_CLOSE_MS_MAX, type PoolSettings } from './pool-settings.ts'
import type { Http1Call } from './http1-call.ts'
import { isIdempotent } from '../retry-policy.ts'
import { RequestWriter } from './request-writer.ts'
import {
  INTERIM_RESPONSES_MAX,
  CONTINUE_MS,
  TIMED_OUT,
  type UpstreamFailure,
} from './upstream-connection.ts'

/** Size of one read from a target. A response that needs a second read waits for a turn of the event loop. */
const TARGET_READ_BYTES = 128 * 1024

/**
 * One read buffer for all connections of the thread. Each read is processed before the next one, and kept parts are
 * copied. A buffer for each connection would cost 128 KiB of memory. A new buffer for each read would cost most of the
 * time of a small response.
 */
export const READ_BUFFER = Buffer.allocUnsafeSlow(TARGET_READ_BYTES)

/** `sending`: the response is complete, and the rest of the request is still being sent. */
type Step = 'connecting' | 'idle' | 'head' | 'body' | 'sending' | 'gone'

const TIMEOUTS: Readonly<Partial<Record<Step, string>>> = {
  connecting: TIMED_OUT.connect,
  head: TIMED_OUT.head,
}
const TLS_HINT = '; if this port expects TLS, use an https:// URL'
/** The first byte of a TLS alert (RFC 8446 5.1). */
const TLS_ALERT = 21

/** The part of the pool that a connection uses. */
type ConnectionPool = {
  readonly settings: PoolSettings
  /** Whether the last response was HTTP/1.0. */
  isHttp10: boolean
  /** Whether the target has ever responded. */
  hasResponded: boolean
  replay(call: Http1Call): boolean
  onConnected(connection: TargetConnection, alone: Http1Call | null): void
  onConnectFailed(failure: UpstreamFailure, alone: Http1Call | null): void
  onIdle(connection: TargetConnection): void
  onGone(connection: TargetConnection): void
}

/** One HTTP/1.1 connection to a target. Carries one call at a time. */
export class TargetConnection {
  /** When it last became idle, by the worker's clock. */
  idleSinceMs = 0
  readonly #pool: ConnectionPool
  readonly #socket: Socket
  readonly #request: RequestWriter
  readonly #deadline: Deadline
  readonly #age: Deadline
  /** The version of its client certificate. */
  readonly #tlsVersion: number
  /** When the current call was sent. */
  #takenAtMs = 0
  /** Past its maximum age: accepts no further calls. */
  #isOld = false
  readonly #head: ResponseHead
  readonly #reader: HeadReader<ResponseFault>
  readonly #body = new BodyReader()
  /**
   * The only call of this connection, or null. It may switch protocols: the socket is then handed over, never reused.
   */
  readonly #alone: Http1Call | null
  #step: Step = 'connecting'
  #call: Http1Call | null = null
  /**
   * History before the current call: just opened, idle but never used, or used before. Unless `new`, the target may
   * have closed the connection.
   */
  #past: 'new' | 'unused' | 'used' = 'new'
  #interims = 0
  /** Some of the response was read. */
  #hasResponse = false
  /** The client waits for `100 Continue` from the target, or from the gateway in its place. */
  #isContinueDue = false
  #isPaused = false
  #error: Error | null = null

  constructor(pool: ConnectionPool, alone: Http1Call | null) {
    this.#pool = pool
    this.#alone = alone
    this.#head = new ResponseHead(pool.settings.responses)
    this.#reader = new HeadReader<ResponseFault>(this.#head)
    const onread =
      alone === null
        ? { buffer: READ_BUFFER, callback: (size: number) => this.#onBytes(READ_BUFFER, size) }
        : null
    const socket = pool.settings.dial({
      onread,
      protocols: ['http/1.1'],
      proxyHeader: alone?.request.proxyHeader ?? null,
    })
    this.#socket = socket
    this.#tlsVersion = pool.settings.tls.version
    this.#request = new RequestWriter(socket)
    this.#deadline = pool.settings.deadlines.create(this)
    this.#deadline.set(pool.settings.connectMs)
    this.#age = pool.settings.deadlines.create({ onDeadline: () => this.#onOld() })
    socket.once(readyEvent(pool.settings.target), () => this.#onConnected())
    socket.on('drain', () => {
      this.#call?.onWritable()
      this.#awaitClient()
    })
    socket.on('error', (error) => {
      this.#error ??= error
    })
    socket.on('end', () => this.#onEnd())
    socket.on('close', () => this.#onClose())
    if (alone !== null) socket.on('data', this.#onData)
  }

  /** Whether it is idle and can carry a call. */
  get isUsable(): boolean {
    return this.#step === 'idle' && this.#error === null && !this.#isOutdated
  }

  get #isOutdated(): boolean {
    return this.#isOld || this.#tlsVersion !== this.#pool.settings.tls.version
  }

  /** Sends a call's request. */
  startCall(call: Http1Call): void {
    const { request } = call
    this.#call = call
    this.#step = 'head'
    this.#hasResponse = false
    this.#interims = 0
    call.connection = this
    this.#isContinueDue = request.expectsContinue
    const mustQuery = request.expectsContinue && !this.#pool.isHttp10
    this.#request.begin(request, mustQuery)
    if (this.#past !== 'new' && !this.#request.isWhole) this.#keepBody(call)
    this.#deadline.set(mustQuery ? CONTINUE_MS : request.firstByteMs)
    this.#takenAtMs = this.#deadline.setAtMs
    call.onReady()
    if (this.#isContinueDue && !mustQuery) this.#sendContinue()
  }

  /** RFC 9110 10.1.1: a proxy may send `100 Continue` itself. */
  #sendContinue(): void {
    const call = this.#call
    if (call === null) return
    this.#isContinueDue = false
    this.#deadline.set(call.request.firstByteMs)
    call.onInterim(100, NO_FIELDS)
    this.#awaitClient()
  }

  /** Keeps the body for a replay, if the request may be repeated. */
  #keepBody(call: Http1Call): void {
    if (this.#past === 'unused' || isIdempotent(call.request.method)) call.keepBody()
  }

  writeBody(bytes: Buffer, from: number, to: number): boolean {
    if (this.#call === null) return true
    const { firstByteMs, idleMs } = this.#call.request
    this.#isContinueDue = false
    // While the body moves, the target need not respond, nor continue its response.
    if (!this.#isPaused) this.#deadline.set(this.#step === 'head' ? firstByteMs : idleMs)
    return this.#request.write(bytes, from, to)
  }

  endBody(trailers: string): void {
    if (this.#request.isWhole || this.#call === null) return
    this.#request.end(trailers)
    if (this.#step === 'sending') {
      this.#closeBehind(this.#call.request.idleMs)
      return
    }
    this.#request.flush()
    const isTurn = this.#step === 'head' && (this.#isContinueDue || !this.#deadline.isSet)
    this.#isContinueDue = false
    if (isTurn) this.#deadline.set(this.#call.request.firstByteMs)
  }

  flush(): void {
    this.#request.flush()
    this.#awaitClient()
  }

  /** Pauses the target's timeout while we wait for more of the client's body, and the target has consumed everything so far. */
  #awaitClient(): void {
    const isClientsTurn = this.#step === 'head' || this.#step === 'sending'
    if (!isClientsTurn || this.#request.isWhole || this.#socket.writableNeedDrain) return
    // A client that waits for `100 Continue` waits for the target.
    if (!this.#isContinueDue) this.#deadline.clear()
  }

  resume(): void {
    if (!this.#isPaused || this.#call === null) return
    this.#isPaused = false
    this.#deadline.set(this.#call.request.idleMs)
    this.#socket.resume()
  }

  /** The call was cancelled. Closes the connection, because the rest of the response belongs to no call. */
  abandon(): void {
    this.#call = null
    this.close()
  }

  close(): void {
    if (this.#step === 'gone') return
    this.#step = 'gone'
    this.#deadline.remove()
    this.#age.remove()
    this.#socket.destroy()
    this.#pool.onGone(this)
  }

  onDeadline(): void {
    if (this.#step === 'idle') this.close()
    else if (this.#step === 'head' && this.#isContinueDue) this.#sendContinue()
    else this.#fail('UPSTREAM_TIMEOUT', TIMEOUTS[this.#step] ?? TIMED_OUT.body)
  }

  #onOld(): void {
    this.#isOld = true
    if (this.#step === 'idle') this.close()
  }

  #onConnected(): void {
    if (this.#step !== 'connecting') return
    this.#step = 'idle'
    this.#deadline.set(this.#pool.settings.keepAliveMs)
    this.idleSinceMs = this.#deadline.setAtMs
    this.#age.set(this.#pool.settings.nextAgeMs())
    this.#pool.onConnected(this, this.#alone)
    if (this.#call === null) this.#past = 'unused'
  }

  /** Handles bytes from a socket that emits `data` events. */
  readonly #onData = (bytes: Buffer): void => {
    // After an Upgrade the socket belongs to the handler.
    if (!this.#onBytes(bytes, bytes.length) && this.#step !== 'gone') this.#socket.pause()
  }

  /** Handles received bytes. Returns false to stop reading until `resume`. */
  #onBytes(bytes: Buffer, end: number): boolean {
    const call = this.#call
    if (this.#step === 'sending') {
      this.#fail('UPSTREAM_BAD_RESPONSE', 'unexpected data after the response')
      return false
    }
    if (call === null) {
      // Unsolicited bytes, such as a 408. Close, or they would be read as the next response.
      this.#noteIdleClose()
      this.close()
      return false
    }
    this.#hasResponse = true
    let at = 0
    if (this.#step === 'head') {
      at = this.#readHeads(call, bytes, end)
      if (at === MORE) return true
      if (at === REFUSED) return false
    }
    return this.#readBody(call, bytes, at, end)
  }

  /**
   * Reads interim heads and the final head. Returns the start of the body, MORE, or REFUSED if the connection is gone.
   */
  #readHeads(call: Http1Call, bytes: Buffer, end: number): number {
    for (let at = 0; at < end;) {
      const next = this.#reader.read(bytes, at, end)
      if (next === MORE) return MORE
      if (next === REFUSED) {
        const reason = this.#head.refusal?.message ?? 'the head is malformed'
        const line = this.#reader.refusedLine(bytes, end)
        const hint = bytes[0] === TLS_ALERT ? TLS_HINT : ''
        this.#fail('UPSTREAM_BAD_RESPONSE', `${reason}: ${line}${hint}`)
        return REFUSED
      }
      at = next
      if (this.#head.status >= 200) {
        // RFC 9110 15.5.9: the target timed out waiting for a first request, and has not seen this one. So any method
        // may be replayed.
        const isTooLate = this.#head.status === 408 && !this.#head.isPersistent
        if (isTooLate && this.#past === 'unused' && call.isRepeatable && this.#pool.replay(call)) {
          this.#call = null
          this.close()
          return REFUSED
        }
        this.#begin(call)
        return this.#call === call ? at : REFUSED
      }
      if (!this.#interim(call, bytes, at, end)) return REFUSED
    }
    return MORE
  }

  #begin(call: Http1Call): void {
    const head = this.#head
    const bodyEnd = head.bodyEnd(call.request.method)
    if (bodyEnd === 'chunks') this.#body.beginChunks()
    else if (bodyEnd === 'close') this.#body.beginClose()
    else this.#body.beginLength(bodyEnd === 'length' ? (head.framing.contentLength ?? 0) : 0)
    this.#step = 'body'
    this.#pool.isHttp10 = head.minor === 0
    this.#pool.hasResponded = true
    call.onStart(head.status, head.fields, head.framing.contentLength)
  }

  /** Handles an interim response, RFC 9110 15.2. Returns false if the connection was closed or handed over. */
  #interim(call: Http1Call, bytes: Buffer, at: number, end: number): boolean {
    const { status, fields } = this.#head
    this.#interims += 1
    if (this.#interims > INTERIM_RESPONSES_MAX) {
      this.#fail('UPSTREAM_BAD_RESPONSE', 'there are too many interim responses')
      return false
    }
    if (status === 101) {
      this.#upgrade(call, bytes.subarray(at, end))
      return false
    }
    if (status === 100) this.#isContinueDue = false
    call.onInterim(status, fields)
    if (this.#call !== call) return false
    this.#awaitClient()
    this.#reader.reset()
    return true
  }

  #upgrade(call: Http1Call, rest: Buffer): void {
    if (this.#alone !== call || call.request.upgrade === null || !this.#request.isWhole) {
      this.#fail('UPSTREAM_BAD_RESPONSE', 'the target switched protocols without being asked to')
      return
    }
    const socket = this.#socket
    this.#step = 'gone'
    this.#call = null
    this.#deadline.remove()
    this.#age.remove()
    this.#pool.onGone(this)
    socket.removeAllListeners('data')
    socket.removeAllListeners('drain')
    socket.pause()
    if (rest.length > 0) socket.unshift(rest)
    call.onUpgrade(this.#head.fields, socket)
  }

  #readBody(call: Http1Call, bytes: Buffer, from: number, end: number): boolean {
    const body = this.#body
    let isFlowing = true
    for (let at = from; ; at = body.at) {
      const event = body.next(bytes, at, end)
      if (event === BODY.PIECE) {
        if (!call.onData(bytes, body.start, body.end)) isFlowing = false
        if (this.#call !== call) return false
      } else if (event === BODY.END) {
        return this.#finish(call, body.at < end)
      } else if (event === BODY.REFUSED) {
        this.#fail('UPSTREAM_BAD_RESPONSE', body.refusal?.message ?? 'the body is malformed')
        return false
      } else {
        break
      }
    }
    call.onPause()
    if (this.#call !== call) return false
    if (isFlowing) this.#deadline.set(call.request.idleMs)
    // From here on we wait for the client. Its connection has its own timeout.
    else this.#deadline.clear()
    this.#isPaused = !isFlowing
    return isFlowing
  }

  /** The response is complete. Returns false if the connection closed. */
  #finish(call: Http1Call, hasSurplus: boolean): boolean {
    const { trailers } = this.#body
    const head = this.#head
    if (!this.#request.isWhole) return this.#finishEarly(call, hasSurplus)
    const mayStay =
      isReusableAfter(head, call.request.method) &&
      !this.#request.hasFailed &&
      !this.#isOutdated &&
      !hasSurplus &&
      this.#alone === null &&
      !this.#body.endsWithConnection
    this.#call = null
    const { keepAliveSeconds } = head
    const givenMs =
      keepAliveSeconds === null ? this.#pool.settings.keepAliveMs : this.#idleMs(keepAliveSeconds)
    const idleMs = mayStay ? givenMs : 0
    if (idleMs === 0) {
      call.onEnd(trailers)
      this.close()
      return false
    }
    this.#past = 'used'
    this.#step = 'idle'
    this.#reader.reset()
    this.#deadline.set(idleMs)
    this.idleSinceMs = this.#deadline.setAtMs
    // Release the connection before `onEnd`: the handler may start a call that uses it.
    this.#pool.onIdle(this)
    call.onEnd(trailers)
    return true
  }

  /** The response is complete before the request. Returns false if the target closed the connection. */
  #finishEarly(call: Http1Call, hasSurplus: boolean): boolean {
    this.#step = 'sending'
    this.#deadline.clear()
    call.onEarlyEnd(this.#body.trailers)
    if (this.#call !== call) return false
    if (!hasSurplus && !this.#body.endsWithConnection) return true
    this.#fail('UPSTREAM_UNREACHABLE', 'the target closed the connection')
    return false
  }

  /**
   * Sends the rest of a request whose response is complete, then closes. The target may be slow to read the rest, so no other call
   * should wait for it.
   */
  #closeBehind(idleMs: number): void {
    this.#call = null
    this.#deadline.set(idleMs)
    this.#request.close()
  }

  /** How long to keep the connection idle: the upstream's setting, but less than the target's Keep-Alive timeout. */
  #idleMs(seconds: number): number {
    return Math.min(
      this.#pool.settings.keepAliveMs,
      Math.max(seconds * 1_000 - 1_000, seconds * 500),
    )
  }

  #onEnd(): void {
    const call = this.#call
    if (call !== null && this.#endsResponse(!this.#request.hasFailed)) {
      this.#finish(call, false)
      return
    }
    this.#fail('UPSTREAM_UNREACHABLE', 'the target closed the connection')
  }

  /** The target has ended the connection. That shows its idle timeout if it has not responded since the connection was idle. */
  #noteIdleClose(): void {
    const wasIdle = this.#step === 'head' && this.#past !== 'new' && !this.#hasResponse
    if (wasIdle || this.#step === 'idle')
      this.#pool.settings.idleTimeout.noteClosed(this.idleSinceMs)
  }

  /**
   * Whether the end of the connection ends the response (RFC 9112 6.3). After a reset the response may be truncated,
   * and must not look complete. Exception: an error status sent before the end of an upload. Such responses are short
   * and usually end in a reset.
   */
  #endsResponse(isInOrder: boolean): boolean {
    if (this.#step !== 'body' || !this.#body.endsWithConnection) return false
    const isEarly = !this.#request.isWhole || this.#request.hasFailed
    return isInOrder || (isEarly && this.#head.status >= 300)
  }

  #onClose(): void {
    if (this.#step === 'gone') return
    const call = this.#call
    if (call !== null && this.#endsResponse(false)) {
      this.#finish(call, false)
      return
    }
    const { code, detail } = toFailure(this.#error ?? new Error('the connection closed'))
    this.#fail(code, detail)
  }

  #fail(code: ErrorCode, detail: string): void {
    const call = this.#call
    const step = this.#step
    if (code === 'UPSTREAM_UNREACHABLE') this.#noteIdleClose()
    this.#call = null
    this.close()
    if (step === 'connecting') this.#pool.onConnectFailed({ code, detail }, this.#alone)
    else if (call === null) return
    else if (code === 'UPSTREAM_UNREACHABLE' && !this.#hasResponse) this.#onUnanswered(call, detail)
    else call.onError({ code, detail })
  }

  /** The connection ended before the first byte of the response. */
  #onUnanswered(call: Http1Call, cause: string): void {
    const { deadlines, replaysStale, target } = this.#pool.settings
    const waitedMs = deadlines.now() - this.#takenAtMs
    let detail = cause
    if (waitedMs > STALE_CLOSE_MS_MAX) {
      detail += ` ${Math.round(waitedMs / 1_000)} s after the request, without a response`
    } else if (this.#past !== 'new') {
      // RFC 9110 9.2.2, RFC 9112 9.3.1: the target closed an idle connection, and has probably not seen the request.
      const mayReplay = replaysStale && call.isRepeatable && isIdempotent(call.request.method)
      if (mayReplay && this.#pool.replay(call)) return
    } else if (!target.isTls && !this.#pool.hasResponded && target.socketPath === undefined) {
      // Most TLS servers just close a connection that begins with plain HTTP.
      detail += ` before any response${TLS_HINT}`
    }
    call.onError({ code: 'UPSTREAM_UNREACHABLE', detail })
  }
}

/**
 * Whether a connection can carry another call after this response. uvicorn 0.58 closes unannounced after a 500. daphne 4.2 and
 * waitress 3.0 send a streamed body even after HEAD, which would be read as the next response.
 */
function isReusableAfter({ framing, isPersistent, status }: ResponseHead, method: string): boolean {
  return isPersistent && status !== 500 && !(framing.isChunked && method === 'HEAD')
}
