import { SMALL_COST, type Abuse } from './abuse-budget.ts'
import { ByteQueue } from './byte-queue.ts'
import type { Frame } from './frame-reader.ts'
import { OUTPUT_BYTES_FULL, type FrameWriter } from './frame-writer.ts'
import { ERROR, FLAG, WINDOW_BYTES_MAX, type RawFields, type Role } from './frames.ts'
import { NO_PRIORITY, type Priority } from './priority.ts'
import { StreamWindow, type ConnectionWindow } from './receive-windows.ts'
import type { SendScheduler } from './send-scheduler.ts'

/**
 * Why a stream closed.
 * - `complete`: both sides ended it.
 * - `reset`: we reset it, because the owner asked or the peer broke a rule.
 * - `peer`: the peer reset it, or said in GOAWAY that it did not process it (REFUSED_STREAM).
 * - `lost`: the connection ended.
 */
export type CloseCause = 'complete' | 'reset' | 'peer' | 'lost'

/** Events of a stream. They may fire during any call into the connection, including `end` and `reset`. */
export type StreamHandler = {
  /** Clients only: an interim or final response head, not validated. After `isEnd`, no `onEnd` follows. */
  onHeaders?(fields: RawFields, isEnd: boolean): void
  /** A piece of the body. Return false to pause until `resume`. The bytes are reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean
  /** No more body data is available for now. */
  onPause(): void
  /**
   * The body is complete. Follows its last piece even if that paused the stream. The trailers have no pseudo-field, but
   * are not validated otherwise.
   */
  onEnd(trailers: RawFields | null): void
  /** `write` may be called again after it returned false. */
  onDrain(): void
  /** The last event. If no end was reported before it, the peer's message is incomplete. */
  onClose(code: number, cause: CloseCause): void
}

/** The part of the connection that a stream uses. */
export type StreamLink = {
  readonly role: Role
  readonly writer: FrameWriter
  readonly scheduler: SendScheduler
  readonly window: ConnectionWindow
  now(): number
  charge(abuse: Abuse, cost: number): void
  /** Sends WINDOW_UPDATE for the connection if that is due. */
  refill(): void
  /** Calls `onReadEnd` of the stream after the current read, or immediately if no read is in progress. */
  afterRead(stream: Http2Stream): void
  sendReset(streamId: number, code: number): void
  onEvicted(): void
  /** No further frame belongs to the stream. `isUseful`: our message was complete, and was not a refusal. */
  onStreamClosed(stream: Http2Stream, isUseful: boolean): void
}

/** With less window than this, a frame has more header than payload. */
const TINY_BYTES = 16

/**
 * One stream (RFC 9113 5.1) and the order of its frames (8.1). It is open until one side has sent END_STREAM, and
 * then half-closed. It is closed when both have, or after RST_STREAM.
 *
 * The body is paused until the first `resume`. All calls on a closed stream are ignored. Methods named `on…` are for
 * the connection.
 */
export class Http2Stream {
  readonly id: number
  /** Set it before the connection reads further. */
  handler: StreamHandler | null = null
  priority: Priority = NO_PRIORITY
  /** The names that the peer's last head marked as never indexed (RFC 7541 7.1.3). */
  secrets: RawFields | null = null
  /** Servers only: when the head of the request was read. */
  openedAtMs = 0
  readonly #link: StreamLink
  #isClosed = false
  /** The arguments of `onClose`, once the stream is closed. */
  #code: number = ERROR.NO_ERROR
  #cause: CloseCause = 'complete'

  #sendWindow: number
  #unsent: ByteQueue | null = null
  #isScheduled = false
  #needsDrain = false
  /** `ending`: END_STREAM is queued after unsent data. `ended`: half-closed (local). */
  #sending: 'open' | 'ending' | 'ended' = 'open'
  #trailersToSend: RawFields | null = null
  /** The code of the RST_STREAM that follows our END_STREAM. */
  #refusal: number | null = null

  /** `ending`: half-closed (remote), but the handler has not received the end. `ended`: it has. */
  #receiving: 'head' | 'body' | 'ending' | 'ended' = 'head'
  #window: StreamWindow | null = null
  #unread: ByteQueue | null = null
  #trailers: RawFields | null = null
  /** Bytes still expected according to Content-Length. */
  #expected = Infinity
  #isPaused = true
  #wasResumed = false
  #isDelivering = false
  #isPauseDue = false

  constructor(link: StreamLink, id: number, sendWindow: number) {
    this.#link = link
    this.id = id
    this.#sendWindow = sendWindow
  }

  /** Whether no further frame is sent or received. Unread data may still follow. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  get isWritable(): boolean {
    return this.#sending === 'open' && !this.#isClosed
  }

  /** Whether our END_STREAM is in the output. */
  get isSent(): boolean {
    return this.#sending === 'ended'
  }

  /** Whether nothing is left to read: the handler has received the end, or the stream was reset. */
  get isRead(): boolean {
    return this.#receiving === 'ended'
  }

  /** Body bytes that can still reach the handler without a new WINDOW_UPDATE. */
  get grantedBytes(): number {
    return (this.#window?.open ?? 0) + (this.#unread?.size ?? 0)
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  get needsDrain(): boolean {
    return this.#needsDrain
  }

  /** Whether data waits only for the connection, and not for the stream's own window. */
  get waitsForTurn(): boolean {
    return this.#isScheduled
  }

  /** Sends a head, before any data. Names must be in lower case. `secrets` lists the fields that must never be indexed. */
  sendHeaders(fields: RawFields, isEnd: boolean, secrets: RawFields | null = null): void {
    if (!this.isWritable) return
    this.#link.writer.headers(this.id, isEnd ? FLAG.END_STREAM : 0, fields, secrets)
    if (isEnd) this.#onSent()
  }

  /** Sends a copy of `bytes[from, to)`. False: wait for `onDrain`. */
  write(bytes: Buffer, from: number, to: number): boolean {
    if (!this.isWritable) return true
    let at = from
    while (at < to && this.#unsent === null && this.#link.scheduler.isFree) {
      const size = this.#sendFrame(bytes, at, to)
      if (size === 0) break
      at += size
    }
    if (at === to || this.#isClosed) return !this.#needsDrain
    this.#unsent ??= new ByteQueue()
    this.#unsent.push(bytes, at, to)
    this.#link.scheduler.unsentBytes += to - at
    this.#schedule()
    this.#needsDrain ||= this.#unsent.size >= OUTPUT_BYTES_FULL
    return !this.#needsDrain
  }

  /** Ends our message after the queued data. If anything was queued, `onDrain` fires once all of it is sent. */
  end(trailers: RawFields | null = null): void {
    if (!this.isWritable) return
    this.#sending = 'ending'
    this.#trailersToSend = trailers
    if (this.#unsent === null) this.#sendEnd()
  }

  /** Marks our response as a refusal. RST_STREAM with `code` follows its end (RFC 9113 8.1 and 8.1.1). Call it before `end`. */
  refuse(code: number): void {
    this.#refusal = code
  }

  /** Closes the stream with RST_STREAM (RFC 9113 6.4). Drops all queued data in both directions. */
  reset(code: number): void {
    if (!this.#isClosed) this.#link.sendReset(this.id, code)
    this.#abandon(code, 'reset')
  }

  /** Treats any other body length as a stream error (RFC 9113 8.1.1). Call it when the head arrives. */
  expectLength(bytes: number): void {
    this.#expected = bytes
  }

  /** Starts or continues the body. */
  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#wasResumed = true
    if (!this.#isDelivering) this.#deliver()
  }

  /** The head of a request has opened the stream. */
  onRequest(isEnd: boolean): void {
    this.#receiving = isEnd ? 'ended' : 'body'
  }

  /** A subsequent field block: interim responses, one final response, then trailers (RFC 9113 8.1). */
  onHeaders(fields: RawFields, isEnd: boolean): void {
    if (this.#receiving === 'head') return this.#onResponse(fields, isEnd)
    if (this.#receiving !== 'body') return this.reset(ERROR.STREAM_CLOSED)
    const hasPseudoField = fields.some((text, i) => i % 2 === 0 && text.startsWith(':'))
    if (!isEnd || hasPseudoField || this.#isShort) return this.reset(ERROR.PROTOCOL_ERROR)
    this.#trailers = fields
    this.#onPeerEnd()
  }

  /** DATA, RFC 9113 6.1. */
  onData({ bytes, from, to, length, flags }: Frame): void {
    if (this.#receiving === 'head') return this.reset(ERROR.PROTOCOL_ERROR)
    if (this.#receiving !== 'body') return this.reset(ERROR.STREAM_CLOSED)
    const isEnd = (flags & FLAG.END_STREAM) !== 0
    const window = (this.#window ??= new StreamWindow(this.#link.window))
    window.open -= length
    if (window.open < 0) return this.reset(ERROR.FLOW_CONTROL_ERROR)
    this.#expected -= to - from
    if (this.#expected < 0 || (isEnd && this.#isShort)) return this.reset(ERROR.PROTOCOL_ERROR)
    const isHeld = this.#isPaused && from < to
    if (isHeld) this.#hold(bytes, from, to)
    else if (from < to) this.#pass(bytes, from, to)
    if (this.#isClosed) return
    if (isEnd) return this.#onPeerEnd()
    // Padding counts as read immediately.
    this.#noteRead(isHeld ? length - (to - from) : length)
    if (!isHeld) this.#pauseSoon()
  }

  /** Changes the send window (RFC 9113 6.9.1 and 6.9.2). It may become negative. False: it is too large. */
  onWindow(change: number): boolean {
    this.#sendWindow += change
    this.#schedule()
    return this.#sendWindow <= WINDOW_BYTES_MAX
  }

  /** The peer or the connection ends the stream. A client keeps a response that is complete (RFC 9113 8.1). */
  onAborted(code: number, cause: CloseCause): void {
    const isKept = this.#link.role === 'client' && this.#receiving === 'ending'
    if (isKept) this.#close(code, cause)
    else this.#abandon(code, cause)
  }

  onReadEnd(): void {
    this.#isPauseDue = false
    if (this.#receiving !== 'ended') this.handler?.onPause()
  }

  /** See UnreadBytes. */
  evict(): void {
    this.#link.onEvicted()
    this.reset(ERROR.ENHANCE_YOUR_CALM)
  }

  /** See SendScheduler. */
  sendNext(): void {
    const unsent = this.#unsent
    if (unsent === null) return
    const size = this.#sendFrame(unsent.first, unsent.from, unsent.to)
    if (this.#isClosed) return
    unsent.drop(size)
    this.#link.scheduler.unsentBytes -= size
    if (unsent.size === 0) this.#unsent = null
    this.#schedule()
    const isEnding = this.#sending === 'ending'
    if (isEnding && unsent.size === 0) this.#sendEnd()
    const isDrained = isEnding ? unsent.size === 0 : unsent.size <= OUTPUT_BYTES_FULL / 2
    if (!isDrained || !(this.#needsDrain || isEnding)) return
    this.#needsDrain = false
    this.handler?.onDrain()
  }

  /** Sends as much as one frame and both windows allow (RFC 9113 6.9.1). Returns that size. */
  #sendFrame(bytes: Buffer, from: number, to: number): number {
    const { scheduler, writer } = this.#link
    const size = Math.min(to - from, this.#sendWindow, scheduler.room)
    if (size <= 0 || this.#isClosed) return 0
    this.#sendWindow -= size
    scheduler.window -= size
    scheduler.sentBytes += size
    writer.data(this.id, bytes, from, from + size)
    if (size < TINY_BYTES && size < to - from) this.#link.charge('tiny-windows', SMALL_COST)
    return size
  }

  #schedule(): void {
    const isReady = this.#unsent !== null && this.#sendWindow > 0
    if (isReady === this.#isScheduled) return
    this.#isScheduled = isReady
    if (isReady) this.#link.scheduler.add(this)
    else this.#link.scheduler.remove(this)
  }

  #sendEnd(): void {
    const { writer } = this.#link
    if (this.#trailersToSend === null) writer.endStream(this.id)
    else writer.headers(this.id, FLAG.END_STREAM, this.#trailersToSend, null)
    this.#onSent()
  }

  #onSent(): void {
    this.#sending = 'ended'
    const isPeerDone = this.#receiving === 'ending' || this.#receiving === 'ended'
    const refusal = this.#refusal
    if (refusal !== null && (refusal !== ERROR.NO_ERROR || !isPeerDone)) this.reset(refusal)
    else if (isPeerDone) this.#close(ERROR.NO_ERROR, 'complete')
  }

  #onResponse(fields: RawFields, isEnd: boolean): void {
    const isInterim = fields[0] === ':status' && fields[1]?.startsWith('1') === true
    if (isInterim && isEnd) return this.reset(ERROR.PROTOCOL_ERROR)
    if (!isInterim) this.#receiving = isEnd ? 'ended' : 'body'
    this.handler?.onHeaders?.(fields, isEnd)
    if (isEnd && this.#sending === 'ended') this.#close(ERROR.NO_ERROR, 'complete')
  }

  get #isShort(): boolean {
    return this.#expected > 0 && this.#expected !== Infinity
  }

  #onPeerEnd(): void {
    this.#receiving = 'ending'
    if (this.#wasResumed && this.#unread === null) this.#deliver()
    if (this.#sending === 'ended') this.#close(ERROR.NO_ERROR, 'complete')
  }

  #hold(bytes: Buffer, from: number, to: number): void {
    const { window } = this.#link
    this.#unread ??= new ByteQueue()
    this.#unread.push(bytes, from, to)
    window.unread += to - from
    window.shared.hold(this, to - from)
  }

  #release(size: number, left: number): void {
    const { window } = this.#link
    window.unread -= size
    window.shared.release(this, size, left)
    if (left === 0) this.#unread = null
  }

  #pass(bytes: Buffer, from: number, to: number): void {
    this.#isDelivering = true
    if (this.handler?.onData(bytes, from, to) === false) this.#isPaused = true
    this.#isDelivering = false
  }

  /** Delivers the buffered data, and then the end. */
  #deliver(): void {
    while (this.#unread !== null && !this.#isPaused) {
      const unread = this.#unread
      const { first, from, to } = unread
      unread.drop(to - from)
      this.#release(to - from, unread.size)
      this.#pass(first, from, to)
      this.#noteRead(to - from)
      this.#link.refill()
    }
    if (this.#receiving !== 'ending' || this.#unread !== null) return this.#pauseSoon()
    this.#receiving = 'ended'
    this.handler?.onEnd(this.#trailers)
    this.#finish()
  }

  #pauseSoon(): void {
    if (this.#isPauseDue) return
    this.#isPauseDue = true
    this.#link.afterRead(this)
  }

  #noteRead(size: number): void {
    const window = this.#window
    if (this.#receiving !== 'body' || this.#isClosed) return
    if (window?.noteRead(size, this.#link.now()) !== true) return
    const increment = window.refill(this.#unread?.size ?? 0, this.#expected)
    if (increment > 0) this.#link.writer.windowUpdate(this.id, increment)
  }

  #close(code: number, cause: CloseCause): void {
    if (!this.#isClosed) {
      this.#isClosed = true
      this.#code = code
      this.#cause = cause
      this.#link.scheduler.unsentBytes -= this.#unsent?.size ?? 0
      this.#unsent = null
      this.#schedule()
      this.#link.onStreamClosed(this, this.#sending === 'ended' && this.#refusal === null)
    }
    this.#finish()
  }

  /** Closes the stream, and drops what the handler has not read. */
  #abandon(code: number, cause: CloseCause): void {
    if (this.#unread !== null) {
      this.#release(this.#unread.size, 0)
      this.#link.refill()
    }
    this.#receiving = 'ended'
    this.#code = code
    this.#cause = cause
    this.#close(code, cause)
  }

  /** Sends the last event, once the stream is closed and read. */
  #finish(): void {
    if (!this.#isClosed || this.#receiving !== 'ended') return
    this.#window?.close()
    const { handler } = this
    this.handler = null
    handler?.onClose(this.#code, this.#cause)
  }
}
