import type { Deadline } from '../../base/deadlines.ts'
import { NO_FIELDS, type Fields } from '../../http/http1/fields.ts'
import { ERROR, type RawFields } from '../../http/http2/frames.ts'
import type { CloseCause, Http2Stream, StreamHandler } from '../../http/http2/stream.ts'
import { contentLength } from '../../http/http2/content-length.ts'
import { addLines } from '../../http/http2/outgoing-fields.ts'
import { isRefused, readFields, readTrailers } from '../../http/http2/raw-fields.ts'
import { computeAccept, isWebSocket, removeKey } from '../../http/http2/websocket.ts'
import { toDuplex } from '../../http/http2/stream-duplex.ts'
import { parseStatus } from './http2-status.ts'
import { STALE_CLOSE_MS_MAX, type PoolSettings } from './pool-settings.ts'
import { KeptBody } from './kept-body.ts'
import { isIdempotent } from '../retry-policy.ts'
import type { TargetSession } from './target-session.ts'
import {
  INTERIM_RESPONSES_MAX,
  CONTINUE_MS,
  TIMED_OUT,
  type UpstreamCall,
  type UpstreamFailure,
  type UpstreamHandler,
  type UpstreamRequest,
} from './upstream-connection.ts'
import { markRelayed } from '../../http/relayed.ts'

/** The part of the pool that a call uses. */
type CallPool = {
  readonly settings: Pick<PoolSettings, 'target' | 'deadlines' | 'responses' | 'replaysStale'>
  readonly dispatch: (call: Http2Call) => void
  readonly replay: (call: Http2Call) => boolean
  readonly forget: (call: Http2Call) => void
}

/** If a call is cancelled after its connection was silent for this long, further calls get a new connection. */
const SILENCE_MS_MAX = 10_000

const EVICTED: UpstreamFailure = {
  code: 'UPSTREAM_BUSY',
  detail: 'too many bytes are waiting for slow clients',
}

/** One call to a target over HTTP/2, and its stream. */
export class Http2Call implements UpstreamCall, StreamHandler {
  readonly request: UpstreamRequest
  /** When the call began to wait for a connection, by the worker's clock. */
  waitingSince = 0
  /** How often the call was replayed because no target had processed it. */
  replays = 0
  readonly #pool: CallPool
  readonly #handler: UpstreamHandler
  readonly #deadline: Deadline
  #session: TargetSession | null = null
  #stream: Http2Stream | null = null
  /** `uploading`: the response is complete, and the rest of the request body is still being sent. */
  #phase: 'waiting' | 'ready' | 'started' | 'uploading' | 'over' = 'waiting'
  #interims = 0
  /** When the call was sent, and `messageFrames` of its connection at that time. */
  #takenAtMs = 0
  #framesAtStart = 0
  /** The response has no content, whatever the target sends. */
  #isEmpty = false
  /** Null without a body. */
  readonly #kept: KeptBody | null
  #isRequestWhole: boolean
  /** The client waits for `100 Continue` from the target, or from the gateway in its place. */
  #isContinueDue: boolean
  /** The Sec-WebSocket-Key of a WebSocket handshake. The gateway responds to it, because HTTP/2 has no such field. */
  #key: string | null = null
  #trailers: RawFields | null = null

  constructor(pool: CallPool, request: UpstreamRequest, handler: UpstreamHandler) {
    this.#pool = pool
    this.request = request
    this.#handler = handler
    this.#isRequestWhole = request.bodyLength === 0 && request.upgrade === null
    this.#kept = request.bodyLength === 0 ? null : new KeptBody()
    this.#isContinueDue = request.expectsContinue
    this.#deadline = pool.settings.deadlines.create(this)
  }

  start(): void {
    const { upgrade } = this.request
    if (upgrade === null || isWebSocket(upgrade)) this.#pool.dispatch(this)
    else this.onError({ code: 'UPSTREAM_PROTOCOL', detail: 'HTTP/2 has no Upgrade' })
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    const stream = this.#stream
    if (this.#phase === 'over') return true
    if (stream === null) {
      this.#kept?.hold(Buffer.from(bytes.subarray(from, to)))
      return false
    }
    this.#isContinueDue = false
    // While the body moves, the target need not respond, nor continue its response.
    if (this.#phase === 'ready') this.#deadline.set(this.request.firstByteMs)
    else if (this.#phase === 'uploading' || !stream.isPaused)
      this.#deadline.set(this.request.idleMs)
    if (this.#kept?.isComplete === true) this.#kept.add(Buffer.from(bytes.subarray(from, to)))
    return stream.write(bytes, from, to)
  }

  /** Every piece was already written. While we wait for more of the client's body, the target's timeout pauses. */
  flush(): void {
    const isClientsTurn = this.#phase === 'ready' || this.#phase === 'uploading'
    if (!isClientsTurn || this.#isRequestWhole) return
    // A client that waits for `100 Continue` waits for the target.
    if (!this.#isContinueDue && this.#stream?.needsDrain === false) this.#deadline.clear()
  }

  end(trailers: string): void {
    if (this.#phase === 'over' || this.#isRequestWhole) return
    this.#isRequestWhole = true
    // gRPC requests have no trailers.
    if (trailers !== '' && this.request.bodyLength === null && !this.request.needsHttp2) {
      const list: string[] = []
      addLines(list, trailers)
      if (list.length > 0) this.#trailers = list
    }
    const isTurn = this.#phase === 'ready' && (this.#isContinueDue || !this.#deadline.isSet)
    this.#isContinueDue = false
    if (isTurn && this.#stream !== null) this.#deadline.set(this.request.firstByteMs)
    if (this.#phase === 'uploading') this.#complete()
    this.#stream?.end(this.#trailers)
  }

  resume(): void {
    if (this.#phase !== 'started' || this.#stream === null) return
    this.#deadline.set(this.request.idleMs)
    this.#stream.resume()
  }

  abort(): void {
    if (this.#phase === 'over') return
    // If all calls end by their deadline, nothing else would notice a dead connection.
    const isSilent = this.#session?.messageFrames === this.#framesAtStart
    if (isSilent && this.#waitedMs > SILENCE_MS_MAX) this.#session?.release()
    this.#stop()
    if (this.#stream === null) this.#pool.forget(this)
    else this.#cancel()
  }

  /** A connection takes the call. This happens again for a replay, unnoticed by the handler. */
  onTaken(session: TargetSession): void {
    const { upgrade, firstByteMs } = this.request
    if (upgrade !== null && !session.acceptsWebSocket) {
      this.onError({
        code: 'UPSTREAM_PROTOCOL',
        detail: 'the target does not support extended CONNECT',
      })
      return
    }
    const stream = session.openStream(this, this.#head(), this.request)
    this.#session = session
    this.#stream = stream
    this.#deadline.set(this.#isContinueDue ? CONTINUE_MS : firstByteMs)
    this.#takenAtMs = this.#deadline.setAtMs
    this.#framesAtStart = session.messageFrames
    if (this.#phase === 'waiting') {
      this.#phase = 'ready'
      this.#handler.onReady()
      return
    }
    for (const piece of this.#kept?.pieces ?? []) stream.write(piece, 0, piece.length)
    if (this.#isRequestWhole) stream.end(this.#trailers)
    else if (!stream.needsDrain) this.onDrain()
  }

  onError(failure: UpstreamFailure): void {
    if (this.#phase === 'over') return
    this.#stop()
    this.#cancel()
    this.#handler.onError(failure)
  }

  onDeadline(): void {
    if (this.#phase === 'ready' && this.#isContinueDue) {
      this.#sendContinue()
      return
    }
    this.#session?.ping()
    const detail = this.#phase === 'started' ? TIMED_OUT.body : TIMED_OUT.head
    if (this.#phase === 'over') this.#cancel()
    else this.onError({ code: 'UPSTREAM_TIMEOUT', detail })
  }

  onHeaders(raw: RawFields, isEnd: boolean): void {
    const status = parseStatus(raw)
    const fields = readFields(raw, this.#pool.settings.responses.bounds)
    if (status === null) this.#refuse('the response has no valid :status')
    else if (isRefused(fields)) this.#refuse(fields.message)
    else if (status < 200) this.#onInterim(status, fields)
    else if (this.request.upgrade !== null && status < 300) this.#upgrade(raw)
    else this.#onResponse(status, fields, isEnd)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    if (this.#isEmpty) return this.#dropData()
    const isFlowing = this.#handler.onData(bytes, from, to)
    if (this.#phase !== 'started') return true
    // While we wait for the client, its connection has its own timeout.
    if (isFlowing) this.#deadline.set(this.request.idleMs)
    else this.#deadline.clear()
    return isFlowing
  }

  onPause(): void {
    if (this.#phase === 'started') this.#handler.onPause()
  }

  onEnd(raw: RawFields | null): void {
    if (this.#phase !== 'started') return
    const trailers = raw === null ? null : readTrailers(raw)
    if (trailers !== null && isRefused(trailers)) {
      this.#refuse(trailers.message)
      return
    }
    if (this.request.upgrade !== null) {
      // The response to a refused upgrade ends the call.
      this.abort()
    } else if (this.#isRequestWhole) {
      this.#complete()
    } else {
      this.#phase = 'uploading'
      if (this.#stream?.needsDrain === true) this.#deadline.set(this.request.idleMs)
      else this.#deadline.clear()
    }
    this.#handler.onEnd(trailers)
  }

  onDrain(): void {
    if (this.#phase === 'over' || this.#isRequestWhole) return
    this.#handler.onWritable()
    this.flush()
  }

  onClose(code: number, cause: CloseCause): void {
    this.#stream = null
    this.#deadline.remove()
    if (this.#phase === 'over') return
    // RFC 9113 8.7: the target has not processed the stream.
    const isUnseen = cause === 'peer' && code === ERROR.REFUSED_STREAM
    // RFC 9110 9.2.2: like an idle HTTP/1.1 connection that the target closed.
    const isStale =
      cause === 'lost' &&
      this.#pool.settings.replaysStale &&
      this.#waitedMs <= STALE_CLOSE_MS_MAX &&
      this.#session?.isUsed === true &&
      this.request.upgrade === null &&
      isIdempotent(this.request.method)
    const isKept = this.#kept?.isComplete !== false
    const mayReplay = this.#phase === 'ready' && isKept && (isUnseen || isStale)
    if (mayReplay && this.#pool.replay(this)) return
    // A client that reads nothing must not count against the health of the target.
    const isEvicted =
      this.#phase === 'started' && cause === 'reset' && code === ERROR.ENHANCE_YOUR_CALM
    const violation = this.#session?.violation ?? null
    if (violation !== null) this.#refuse(violation)
    else this.onError(isEvicted ? EVICTED : failureOfClose(code, cause))
  }

  get #waitedMs(): number {
    return this.#pool.settings.deadlines.now() - this.#takenAtMs
  }

  /** Deno 2.9 and granian 2.8 send a body after HEAD. It may be endless, so the response ends here. */
  #dropData(): true {
    this.onEnd(null)
    if (this.#stream?.isSent === true) this.#cancel()
    return true
  }

  /** RFC 9110 10.1.1: a proxy may send `100 Continue` itself. */
  #sendContinue(): void {
    this.#isContinueDue = false
    this.#deadline.set(this.request.firstByteMs)
    this.#handler.onInterim(100, NO_FIELDS)
    this.flush()
  }

  #head(): string[] {
    const { method, path, host, bodyLength, expectsContinue, upgrade } = this.request
    const lines = markRelayed(this.request.lines, this.request.context)
    const scheme = this.#pool.settings.target.isTls ? 'https' : 'http'
    const place = [':scheme', scheme, ':authority', host, ':path', path]
    if (upgrade !== null) {
      const head = [':method', 'CONNECT', ':protocol', 'websocket', ...place]
      addLines(head, lines)
      this.#key = removeKey(head)
      return head
    }
    const head = [':method', method, ...place]
    addLines(head, lines)
    if (bodyLength !== null && bodyLength > 0) head.push('content-length', String(bodyLength))
    if (expectsContinue) head.push('expect', '100-continue')
    // The gateway forwards trailers whatever the client says. gRPC servers require this field.
    head.push('te', 'trailers')
    return head
  }

  #onInterim(status: number, fields: Fields): void {
    this.#interims += 1
    if (status === 100) this.#isContinueDue = false
    if (this.#interims > INTERIM_RESPONSES_MAX) {
      this.#refuse('there are too many interim responses')
      return
    }
    this.#handler.onInterim(status, fields)
    this.flush()
  }

  #onResponse(status: number, fields: Fields, isEnd: boolean): void {
    const length = contentLength(fields)
    // RFC 9113 8.1.1: these responses have no content, whatever length they state.
    const isEmpty = status === 204 || status === 304 || this.request.method === 'HEAD'
    const expected = isEmpty ? 0 : length
    if (length === null || (isEnd && (expected ?? 0) > 0)) {
      this.#refuse('Content-Length does not match the length of the body')
      return
    }
    this.#isEmpty = isEmpty
    if (!isEmpty) this.#stream?.expectLength(length ?? Infinity)
    this.#phase = 'started'
    this.#kept?.drop()
    this.#deadline.set(this.request.idleMs)
    // The client gets trailers only after a body without Content-Length.
    const hasTrailers = !isEnd && (this.request.needsHttp2 || fields.get('trailer') !== undefined)
    this.#handler.onStart(status, fields, hasTrailers ? null : (length ?? null))
    // If the response has no body, the client's response ends with its head too.
    if (isEnd) this.onEnd(null)
    else this.#stream?.resume()
  }

  /** RFC 8441 5: a 2xx corresponds to the 101 of HTTP/1.1. The gateway adds Sec-WebSocket-Accept, since the target never got the key. */
  #upgrade(raw: RawFields): void {
    const list = raw.filter((_, i) => raw[i - (i % 2)] !== 'sec-websocket-accept')
    if (this.#key !== null) list.push('sec-websocket-accept', computeAccept(this.#key))
    const fields = readFields(list, this.#pool.settings.responses.bounds)
    if (isRefused(fields)) {
      this.#refuse(fields.message)
      return
    }
    this.#stop()
    if (this.#stream !== null) this.#handler.onUpgrade(fields, toDuplex(this.#stream))
  }

  #refuse(detail: string): void {
    this.onError({ code: 'UPSTREAM_BAD_RESPONSE', detail })
  }

  /** Both messages are complete. The rest of the request may still wait for the target's window, but not forever. */
  #complete(): void {
    this.#stop()
    if (this.#stream?.isSent === false) this.#deadline.set(this.request.idleMs)
  }

  /** The handler gets no further event from the stream. */
  #stop(): void {
    this.#phase = 'over'
    this.#kept?.drop()
    this.#deadline.remove()
  }

  /** After CANCEL, a target on node:http2 sees a normal end of the request. So an incomplete request gets another code. */
  #cancel(): void {
    if (this.#stream?.isClosed === false) this.#session?.noteReset()
    this.#stream?.reset(this.#stream.isSent ? ERROR.CANCEL : ERROR.INTERNAL_ERROR)
  }
}

function failureOfClose(code: number, cause: CloseCause): UpstreamFailure {
  if (cause === 'lost') return { code: 'UPSTREAM_UNREACHABLE', detail: 'the connection closed' }
  if (cause === 'reset') {
    return { code: 'UPSTREAM_BAD_RESPONSE', detail: `the gateway reset the stream with ${code}` }
  }
  const detail = `the stream was closed with ${code}`
  if (code === ERROR.HTTP_1_1_REQUIRED) return { code: 'UPSTREAM_PROTOCOL', detail }
  const isRefusal = code === ERROR.REFUSED_STREAM || code === ERROR.NO_ERROR
  return { code: isRefusal ? 'UPSTREAM_UNREACHABLE' : 'UPSTREAM_BAD_RESPONSE', detail }
}
