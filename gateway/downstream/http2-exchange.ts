import { assert } from '#shared/base/assert.ts'
import { ERROR, PAYLOAD_BYTES_MAX, type RawFields } from '../http/http2/frames.ts'
import type { CloseCause, Http2Stream, StreamHandler } from '../http/http2/stream.ts'
import { toDuplex } from '../http/http2/stream-duplex.ts'
import type { Deadline, Deadlines } from '../base/deadlines.ts'
import { HttpExchange, type ByteStream, type ExchangeHandler } from '../http/exchange.ts'
import { isGrpc } from '../http/grpc.ts'
import { describeClient, type ConnectionFacts } from './client-facts.ts'
import { refusalOfFields, type Http2Refusal, type Http2Request } from './http2-request.ts'
import { addLines } from '../http/http2/outgoing-fields.ts'
import { isRefused, readTrailers } from '../http/http2/raw-fields.ts'
import { CLIENT_DROPPED_BYTES_MAX } from './client-bounds.ts'
import { CLIENT_LINGER_MS } from './lingering-close.ts'

/** The field of a 101 response that has no meaning on HTTP/2 (RFC 8441 5). */
const NO_ACCEPT = 'sec-websocket-accept'

/** The part of the connection that an exchange uses. */
type StreamConnection = {
  readonly client: ConnectionFacts
  readonly deadlines: Deadlines
  readonly bodyBytesMin: number
  readonly idleMs: number
  readonly allowsQuietCalls: boolean
  readonly sentBytes: number
  wake(): void
  refuse(stream: Http2Stream, refusal: Http2Refusal, head: null): void
}

/** One request of an HTTP/2 connection, and its stream. */
export class Http2Exchange extends HttpExchange implements StreamHandler {
  override readonly secretNames: readonly string[] | null
  readonly #connection: StreamConnection
  readonly #stream: Http2Stream
  #handler: ExchangeHandler | null = null
  #isOver = false
  #isStarted = false
  #hasResponded = false
  #hasLength = false
  #hasSentContinue = false
  /** The response head, held back until the first data or the end. */
  #head: string[] | null = null
  #isBodyWhole: boolean
  /** Set when the body is read. */
  #isGrpc = false
  /** Body bytes that the client must send before its idle timeout is reset. */
  #owed = 0
  /** How many bytes of the request body may still be dropped after the response. */
  #droppable = CLIENT_DROPPED_BYTES_MAX
  /** Created only if the exchange has to wait for its client. Most never do. */
  #deadline: Deadline | null = null
  /** `sentBytes` of the connection when the deadline was set. */
  #sentBytes = 0

  constructor(connection: StreamConnection, stream: Http2Stream, request: Http2Request) {
    super(request, request.target, describeClient(connection.client, request.fields), 'HTTP/2')
    this.#connection = connection
    this.#stream = stream
    this.secretNames = stream.secrets
    this.#isBodyWhole = request.bodyLength === 0 && !request.wantsUpgrade
    stream.handler = this
    if (stream.isRead || request.wantsUpgrade) return
    if (request.bodyLength !== null) stream.expectLength(request.bodyLength)
    // Content-Length is 0, and only the end of the stream is still to come.
    if (this.#isBodyWhole) stream.resume()
  }

  /** No further events come, and all calls are ignored. */
  get isOver(): boolean {
    return this.#isOver
  }

  get isBodyUncertain(): boolean {
    return this.expectsContinue && !this.#hasSentContinue
  }

  override header(name: string): string | undefined {
    if (this.wantsUpgrade && name === 'upgrade') return 'websocket'
    if (name === 'host') return this.authority
    return this.fields.get(name)
  }

  get handler(): ExchangeHandler | null {
    return this.#isOver ? null : this.#handler
  }

  attach(handler: ExchangeHandler): void {
    this.#handler = handler
  }

  startBody(): void {
    if (this.#isOver || this.#isBodyWhole) return
    this.#isGrpc = isGrpc(this)
    this.#stream.resume()
  }

  resumeBody(): void {
    if (this.#isOver || !this.#stream.isPaused) return
    this.#owed = 0
    this.#stream.resume()
  }

  inform(status: number, lines: string): void {
    if (this.#isOver || this.#isStarted) return
    if (status === 100) {
      if (!this.isBodyUncertain) return
      this.#hasSentContinue = true
    }
    this.#stream.sendHeaders(buildHead(status, lines), false)
  }

  start(status: number, lines: string, length: number | null): void {
    if (this.#isOver) return
    assert(!this.#isStarted, 'a reply is started once')
    this.#isStarted = true
    this.#hasLength = length !== null
    // nghttp2 refuses a status above 599. Clients must treat such a status as a 5xx (RFC 9110 15).
    this.#head = buildHead(status > 599 ? 500 : status, lines)
    if (length !== null && status !== 204) this.#head.push('content-length', String(length))
    if (this.#isGrpc) this.#deadline?.clear()
    const hasNoBody = status === 204 || status === 205 || status === 304 || this.method === 'HEAD'
    if (hasNoBody) this.#sendHead(true)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#isOver || from === to) return true
    this.#sendHead(false)
    const isFree = this.#stream.write(bytes, from, to)
    if (!isFree) this.#setDeadline(this.#connection.idleMs)
    return isFree
  }

  flush(): void {
    if (!this.#isOver) this.#sendHead(false)
  }

  endResponse(trailers: string): void {
    if (!this.#isOver) this.#endStream(trailers)
  }

  end(trailers = ''): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#endStream(trailers)
    const stream = this.#stream
    if (!stream.isClosed)
      this.#setDeadline(stream.isSent ? CLIENT_LINGER_MS : this.#connection.idleMs)
    if (stream.isRead) return
    // The client may fill its window before it sees the response. curl 7.88 drops a response that comes with a reset.
    this.#droppable += stream.grantedBytes
    stream.resume()
  }

  switchProtocols(lines: string): ByteStream {
    this.#isOver = true
    this.#deadline?.remove()
    const head = buildHead(200, lines)
    const at = head.indexOf(NO_ACCEPT)
    if (at !== -1) head.splice(at, 2)
    this.#stream.sendHeaders(head, false)
    return toDuplex(this.#stream)
  }

  abort(): void {
    if (this.#hasResponded || this.#stream.isSent) this.end()
    if (this.#isOver) return
    this.#isOver = true
    this.#stream.reset(ERROR.INTERNAL_ERROR)
  }

  /** Tells the client that the request was not processed (RFC 9113 8.7). Call it instead of serving the exchange. */
  decline(): void {
    this.#stream.reset(ERROR.REFUSED_STREAM)
  }

  /** The drain time has elapsed. */
  cutOff(): void {
    if (!this.#isOver) this.#handler?.onCutOff('GATEWAY_STOPPING')
  }

  onDeadline(): void {
    const stream = this.#stream
    // The client reads, but more urgent streams go first.
    const isReading = this.#connection.sentBytes - this.#sentBytes >= PAYLOAD_BYTES_MAX
    if (stream.waitsForTurn && isReading) this.#setDeadline(this.#connection.idleMs)
    // After a complete response, only tell the client to stop sending (RFC 9113 8.1).
    else stream.reset(this.#isOver && stream.isSent ? ERROR.NO_ERROR : ERROR.INTERNAL_ERROR)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    if (this.#isOver) {
      this.#droppable -= to - from
      if (this.#droppable < 0 && this.#stream.isSent) this.#stream.reset(ERROR.NO_ERROR)
      return this.#droppable >= 0
    }
    this.#owed -= to - from
    const isFlowing = this.#handler?.onBodyData(bytes, from, to) !== false || this.#isOver
    if (!isFlowing && !this.#stream.needsDrain) this.#deadline?.clear()
    return isFlowing
  }

  onPause(): void {
    if (this.#isOver || this.#isBodyWhole) return
    if (this.#owed <= 0 && !this.#stream.isPaused) this.#awaitBody()
    this.#handler?.onBodyPause()
  }

  onEnd(raw: RawFields | null): void {
    if (this.#stream.isSent) this.#connection.wake()
    if (this.#isOver || this.#isBodyWhole) return
    this.#isBodyWhole = true
    if (!this.#stream.needsDrain) this.#deadline?.clear()
    const trailers = raw === null ? null : readTrailers(raw)
    if (trailers === null || !isRefused(trailers)) return this.#handler?.onBodyEnd(trailers)
    this.#isOver = true
    if (this.#isStarted) this.#stream.reset(ERROR.PROTOCOL_ERROR)
    else this.#connection.refuse(this.#stream, refusalOfFields(trailers), null)
    this.#handler?.onAbort()
  }

  onDrain(): void {
    if (this.#isOver) return this.#setDeadline(CLIENT_LINGER_MS)
    if (this.#isBodyWhole || this.#stream.isPaused) this.#deadline?.clear()
    else this.#awaitBody()
    if (!this.#hasResponded) this.#handler?.onDrain()
  }

  onClose(_code: number, cause: CloseCause): void {
    this.#deadline?.remove()
    // Both messages are complete. The handler ends the exchange itself.
    if (this.#isOver || cause === 'complete') return
    this.#isOver = true
    this.#handler?.onAbort()
  }

  #sendHead(isEnd: boolean): void {
    const head = this.#head
    this.#head = null
    if (head !== null) this.#stream.sendHeaders(head, isEnd)
  }

  #endStream(trailers: string): void {
    this.#hasResponded = true
    // As over HTTP/1.1, no trailers follow a body with a length. Clients may stop reading at its last byte.
    if (this.#hasLength && this.#head === null) return this.#stream.end()
    // Without trailers the head itself ends the stream. gRPC clients recognise errors by that.
    this.#sendHead(trailers === '')
    if (trailers === '') return this.#stream.end()
    const fields: string[] = []
    addLines(fields, trailers)
    this.#stream.end(fields.length === 0 ? null : fields)
  }

  /** Starts the idle timeout for the client's body. */
  #awaitBody(): void {
    // gRPC messages may come at any rate. A client that only receives may be silent for as long as the call lasts.
    this.#owed = this.#isGrpc ? 1 : this.#connection.bodyBytesMin
    const mayBeQuiet = this.#isGrpc && (this.#isStarted || this.#connection.allowsQuietCalls)
    if (!mayBeQuiet) this.#setDeadline(this.#connection.idleMs)
    else if (!this.#stream.needsDrain) this.#deadline?.clear()
  }

  #setDeadline(ms: number): void {
    this.#sentBytes = this.#connection.sentBytes
    this.#deadline ??= this.#connection.deadlines.create(this)
    this.#deadline.set(ms)
  }
}

function buildHead(status: number, lines: string): string[] {
  const head = [':status', String(status)]
  addLines(head, lines)
  return head
}
