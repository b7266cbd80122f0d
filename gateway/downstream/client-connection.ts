import type { Socket } from 'node:net'
import { errorMessage } from '#shared/base/traffic-messages.ts'
import { breakOff } from '../http/break-off.ts'
import type { Deadline } from '../base/deadlines.ts'
import type { ByteStream, TlsFacts } from '../http/exchange.ts'
import { BODY, BodyReader } from '../http/body-reader.ts'
import { HeadReader, MORE, REFUSED } from '../http/http1/head-reader.ts'
import { HEAD_TIMEOUT, type Refusal } from '../http/http1/head-bounds.ts'
import { RequestHead } from '../http/http1/request-head.ts'
import { CLOSE_LINE, lengthLine, statusLine } from '../http/http1/serialise.ts'
import { writeAtEndOfTurn, WriteBatcher } from '../http/write-batcher.ts'
import { messageReply, refusedRequest, replyLines } from '../http/reply.ts'
import { rpcReply, type RpcRequest } from '../http/rpc-clients.ts'
import { PREFACE } from '../http/http2/frames.ts'
import type { ClientFacts } from './client-facts.ts'
import type { ConnectHandler, ConnectionDependencies } from './connection-dependencies.ts'
import type { DirectReads, ReadHandler, SocketInput } from './direct-reads.ts'
import { withLastBytes } from './last-bytes.ts'
import { CLIENT_LINGER_MS_MAX, LingeringClose } from './lingering-close.ts'
import { Http1Exchange } from './http1-exchange.ts'
import { HostCache } from './host-cache.ts'
import { free, FREED_BYTES_MIN } from './read-memory.ts'
import { readTargetFor, type Scheme } from './request-target.ts'
import type { TrustedProxies } from './trusted-proxies.ts'
import { CLIENT_DROPPED_BYTES_MAX } from './client-bounds.ts'

/** How long a client may wait after closing its sending side. We cannot distinguish it from a disconnected client. */
const CLIENT_HALF_CLOSED_MS = 3_000

/** `serving`: a request is in progress. `gone`: the socket is closed or was handed over. */
type Step = 'head' | 'serving' | 'gone'

/** The listener that owns a connection. */
type ConnectionOwner = {
  readonly onClosed: (connection: ClientConnection) => void
  /** The client speaks HTTP/2. Hands over the socket. Null: the listener does not offer HTTP/2. */
  readonly speakHttp2: ((input: SocketInput, connection: ClientConnection) => ReadHandler) | null
}

const UNCLEAR = errorMessage('BAD_REQUEST')

/**
 * One client connection, plain or TLS. Serves requests sequentially. Pipelined requests wait: at most one read of them here, the rest
 * in the client's send buffer.
 */
export class ClientConnection {
  readonly head: RequestHead
  readonly output: WriteBatcher
  readonly clientAddress: string
  readonly isAddressReported: boolean
  readonly localAddress: string
  readonly localPort: number
  readonly tls: TlsFacts | null
  hostCache: HostCache
  usesProxy = false
  readonly #dependencies: ConnectionDependencies & ConnectionOwner
  /** Null: the peer is not trusted to report client addresses. */
  readonly trusted: TrustedProxies | null
  /** The scheme that an absolute request target may have. */
  readonly #scheme: Scheme
  readonly #socket: Socket
  /** Null: the socket emits `data` events. */
  readonly #reads: DirectReads | null
  readonly #reader: HeadReader
  readonly #body = new BodyReader()
  readonly #deadline: Deadline
  #step: Step = 'head'
  #exchange: Http1Exchange | null = null
  #requests = 0
  /** Buffered bytes that wait for the current request to end, for a body consumer, or for the client to read its responses. */
  #held: Buffer | null = null
  #isConsuming = false
  /** Until the first bytes are complete, the client may still turn out to speak HTTP/2. */
  #isFirst = true
  /** The client has sent CONNECT, and now sends its requests through that tunnel. */
  #isTunnel = false
  #isBodyWanted = false
  #isBodyPaused = false
  /** Body bytes that the client must send before its idle timeout is reset. */
  #owed = 0
  /** The response contained `Connection: close`. */
  #closes = false
  #isHalfClosed = false
  #isStalled = false

  /** `socket` must be unread, or be that of `reads`. */
  constructor(
    socket: Socket,
    client: ClientFacts,
    dependencies: ConnectionDependencies & ConnectionOwner,
    reads: DirectReads | null,
  ) {
    this.#socket = socket
    this.#dependencies = dependencies
    this.clientAddress = client.address
    this.trusted =
      dependencies.trusted?.networks.hasText(client.address) === true ? dependencies.trusted : null
    this.isAddressReported = client.isProxied || this.trusted !== null
    this.localAddress = socket.localAddress ?? ''
    this.localPort = socket.localPort ?? 0
    this.tls = client.tls
    this.hostCache = new HostCache(client.address, dependencies.fixedHost)
    if (this.trusted !== null) this.#scheme = 'any'
    else this.#scheme = client.tls === null ? 'http' : 'https'
    this.head = new RequestHead(dependencies.headBounds)
    this.#reader = new HeadReader(this.head)
    this.output = new WriteBatcher(socket, () => this.noteRoom(false))
    this.#deadline = dependencies.deadlines.create(this)
    this.#deadline.set(dependencies.bounds.headMs)
    this.#reads = reads
    if (reads === null) socket.on('data', (bytes: Buffer) => this.#onData(bytes))
    else reads.taker = this
    socket.on('drain', () => this.#onDrain())
    socket.on('end', () => this.#onEnd())
    // `close` handles broken connections. Without this listener, an error would end the process.
    socket.on('error', () => {})
    socket.on('close', () => this.#onClose())
  }

  /** Whether no request is in progress, so that the connection can close without loss. */
  get isIdle(): boolean {
    return this.#step === 'head' && !this.#reader.isPartial && !this.#isWriting
  }

  /** Whether some output is still in this process. */
  get #isWriting(): boolean {
    return this.output.isPending || this.#socket.writableLength > 0
  }

  /**
   * Decides whether the connection closes after this response, and returns the matching header lines. Call it before the response head
   * is sent.
   */
  persistenceLines(mustClose: boolean): string {
    this.#closes =
      mustClose ||
      (this.#isHalfClosed && this.#isAllTaken) ||
      !this.head.isPersistent ||
      this.#requests >= this.#dependencies.bounds.requestsMax ||
      this.#dependencies.keepAlive.isDraining
    return this.#closes ? CLOSE_LINE : this.#dependencies.keepAlive.lines
  }

  /** Whether so much of a refused body remains that reconnecting is cheaper for the client. */
  get owesMuch(): boolean {
    return (this.#body.bytesLeft ?? 0) > CLIENT_DROPPED_BYTES_MAX
  }

  /** Whether all received bytes were consumed. */
  get #isAllTaken(): boolean {
    return this.#held === null && !this.#isConsuming
  }

  startBody(): void {
    this.#isBodyWanted = true
    this.#awaitBody()
    if (!this.#isConsuming) this.#resumeReading()
  }

  resumeBody(): void {
    if (!this.#isBodyPaused) return
    this.#isBodyPaused = false
    this.#awaitBody()
    if (!this.#isConsuming) this.#resumeReading()
  }

  flush(): void {
    if (this.output.isPending) this.noteRoom(this.output.flush())
  }

  /**
   * The response is complete. Reads and drops the rest of the request body, for a bounded time. The client was not told
   * that the connection closes, and would lose its next request.
   */
  onReplyEnd(): void {
    this.output.finish()
    if (this.#step !== 'serving') return
    if (this.#body.isDone) {
      this.#complete()
      return
    }
    if (this.#closes) {
      this.#linger()
      return
    }
    this.#isBodyWanted = true
    this.#isBodyPaused = false
    this.#deadline.set(Math.min(this.#dependencies.bounds.idleMs, CLIENT_LINGER_MS_MAX))
    if (!this.#isConsuming) this.#resumeReading()
  }

  /** Writes the head of the response, then hands the socket over. */
  handOver(head: string): ByteStream {
    const socket = this.#socket
    this.output.add(head)
    const held = this.#held
    this.#leave()
    this.#stopListening()
    socket.pause()
    if (held === null) return socket
    // Bytes cannot be pushed back into a socket after it has ended.
    if (socket.readableEnded) return withLastBytes(socket, held)
    socket.unshift(held)
    return socket
  }

  /** Closes the connection with a reset, so that the client cannot mistake a partial response for a complete one. */
  reset(): void {
    this.#leave()
    breakOff(this.#socket)
  }

  /** The drain time has elapsed. Aborts the request in progress. If the response is complete, the client may still read it. */
  cutOff(): void {
    const handler = this.#exchange?.handler ?? null
    if (handler !== null) handler.onCutOff('GATEWAY_STOPPING')
    else if (this.#step === 'head' && !this.#isWriting) this.destroy()
  }

  /** Closes the connection immediately. */
  destroy(): void {
    this.#leave()
    this.#socket.destroy()
  }

  onDeadline(): void {
    if (this.#step === 'head' && this.#reader.isPartial) {
      this.#refuse(HEAD_TIMEOUT)
      return
    }
    // No further request came, but the client may still read its last response or send a body that we drop.
    const exchange = this.#exchange
    const hasResponded = exchange?.hasResponded === true
    if (hasResponded || (this.#step === 'head' && this.#isWriting)) this.#linger()
    else if (exchange?.endsWithConnection === true) this.reset()
    else this.destroy()
    exchange?.onGone()
  }

  #onData(bytes: Buffer): void {
    this.onBytes(bytes, bytes.length)
    if (this.#step !== 'gone' && bytes.length >= FREED_BYTES_MIN) free(bytes)
  }

  /** Handles received bytes. Parts that are kept are copied. */
  onBytes(bytes: Buffer, end: number): void {
    const held = this.#held
    this.#held = null
    const all = held === null ? bytes : Buffer.concat([held, bytes.subarray(0, end)])
    const allEnd = held === null ? end : all.length
    if (!this.#isFirst || this.#isHttp1(all, allEnd)) this.#consume(all, allEnd)
  }

  /** Checks the first bytes for the HTTP/2 preface. False: they were kept or handed over. */
  #isHttp1(bytes: Buffer, end: number): boolean {
    const { speakHttp2 } = this.#dependencies
    const socket = this.#socket
    // RFC 9113 3.2: once TLS has negotiated HTTP/2, a wrong preface is an HTTP/2 error.
    const isAgreed = 'alpnProtocol' in socket && socket.alpnProtocol === 'h2'
    const preface = isAgreed ? 'whole' : prefaceIn(bytes, end)
    this.#isFirst = preface === 'part' && speakHttp2 !== null
    if (preface === 'none' || speakHttp2 === null) return true
    if (preface === 'part') this.#held = Buffer.from(bytes.subarray(0, end))
    else {
      this.#leave()
      this.#stopListening()
      speakHttp2({ socket, reads: this.#reads }, this).onBytes(bytes, end)
    }
    return false
  }

  /** Continues with the held bytes, then with new ones. */
  #resumeReading(): void {
    const held = this.#held
    this.#held = null
    if (held !== null) this.#consume(held, held.length)
    else if (this.#isBodyWanted) this.#exchange?.handler?.onBodyPause()
    if (this.#held === null && this.#step !== 'gone' && this.#socket.isPaused()) {
      this.#socket.resume()
    }
  }

  #consume(bytes: Buffer, end: number): void {
    let at = 0
    this.#isConsuming = true
    while (at < end) {
      const next =
        this.#step === 'head' ? this.#readHead(bytes, at, end) : this.#readBody(bytes, at, end)
      if (next === MORE) break
      at = next
    }
    this.#isConsuming = false
    if (this.#step !== 'head' && this.#step !== 'serving') return
    if (at < end) {
      this.#held = Buffer.from(bytes.subarray(at, end))
      this.#socket.pause()
    }
    if (this.#isBodyWanted) this.#exchange?.handler?.onBodyPause()
    if (this.#isHalfClosed && this.#held === null) this.#onInputEnd()
  }

  /** Returns where to continue, or MORE if the rest must wait. */
  #readHead(bytes: Buffer, at: number, end: number): number {
    // No further responses for a client that does not read the ones it has.
    if (this.#socket.writableNeedDrain) return MORE
    const wasPartial = this.#reader.isPartial
    const next = this.#reader.read(bytes, at, end)
    if (next === MORE) {
      if (!wasPartial) this.#deadline.set(this.#dependencies.bounds.headMs)
      return end
    }
    if (next === REFUSED) {
      const header = (name: string) => this.#reader.refusedHeader(name, bytes, end)
      this.#refuse(this.head.refusal ?? UNCLEAR, header)
      return end
    }
    const { onConnect } = this.#dependencies
    if (onConnect !== undefined && !this.#isTunnel) {
      this.usesProxy = !this.head.target.startsWith('/')
      if (this.head.method === 'CONNECT') {
        this.#connect(onConnect, Buffer.from(bytes.subarray(next, end)))
        return end
      }
    }
    const target = readTargetFor(this.head.method, this.head, this.#scheme, this.hostCache)
    if ('code' in target) {
      this.#refuse(target, (name) => this.head.fields.get(name))
      return end
    }
    this.#requests += 1
    this.#step = 'serving'
    this.#isBodyWanted = false
    this.#isBodyPaused = false
    this.#isStalled = false
    this.#closes = false
    const { bodyLength } = this.head
    if (bodyLength === null) this.#body.beginChunks()
    else this.#body.beginLength(bodyLength)
    this.#deadline.clear()
    const exchange = new Http1Exchange(this, target)
    this.#exchange = exchange
    this.#dependencies.serve(exchange)
    return next
  }

  /** `early`: what the client has sent into the tunnel without waiting for the response. */
  #connect(onConnect: ConnectHandler, early: Buffer): void {
    const host = onConnect(this.head.target, () => {
      this.#held = early.length === 0 ? null : early
      return this.handOver('')
    })
    if (host === null) return
    this.#isTunnel = true
    this.#isFirst = true
    this.hostCache = new HostCache(this.clientAddress, host)
    this.#reader.reset()
    this.#deadline.set(this.#dependencies.keepAlive.ms)
    this.output.add(`${statusLine(200)}\r\n`)
    this.output.write()
    if (early.length > 0)
      queueMicrotask(() => this.#step === 'head' && this.onBytes(early, early.length))
  }

  /** Starts the idle timeout for the client's body. */
  #awaitBody(): void {
    this.#owed = this.#dependencies.bodyBytesMin
    this.#deadline.set(this.#dependencies.bounds.idleMs)
  }

  #readBody(bytes: Buffer, from: number, end: number): number {
    const body = this.#body
    if (this.#step !== 'serving' || body.isDone || !this.#isBodyWanted || this.#isBodyPaused) {
      return MORE
    }
    const exchange = this.#exchange
    const event = body.next(bytes, from, end)
    if (event === BODY.REFUSED) {
      this.#refuseBody(body.refusal ?? UNCLEAR)
      return end
    }
    if (event === BODY.PIECE) this.#handleBodyChunk(exchange, bytes)
    // Report the end in the same turn as the last byte, whatever follows it.
    if (body.isDone && this.#step === 'serving') this.#handleBodyEnd(exchange)
    return body.at
  }

  #handleBodyChunk(exchange: Http1Exchange | null, bytes: Buffer): void {
    const { start, end } = this.#body
    const handler = exchange?.handler ?? null
    if (handler === null) return
    this.#owed -= end - start
    if (this.#owed <= 0) this.#awaitBody()
    if (!handler.onBodyData(bytes, start, end) && exchange?.handler === handler) {
      this.#isBodyPaused = true
      this.#deadline.clear()
    }
  }

  #handleBodyEnd(exchange: Http1Exchange | null): void {
    const handler = exchange?.handler ?? null
    this.#isBodyWanted = false
    if (handler === null) {
      this.#complete()
      return
    }
    this.#deadline.clear()
    if (this.#isStalled) this.#deadline.set(this.#dependencies.bounds.idleMs)
    handler.onBodyEnd(this.#body.trailers)
  }

  /** The request and its response are complete. */
  #complete(): void {
    this.#exchange = null
    // TLS must still send its closing alert.
    if (!this.head.isPersistent && this.tls === null && this.#isAllTaken) {
      writeAtEndOfTurn({ onDue: () => this.#closeOnRequest() })
      return
    }
    if (this.#closes || (this.#isHalfClosed && this.#isAllTaken)) {
      this.#linger()
      return
    }
    this.#step = 'head'
    this.#reader.reset()
    this.#deadline.set(this.#dependencies.keepAlive.ms)
    if (!this.#isConsuming && (this.#held !== null || this.#socket.isPaused()))
      this.#resumeReading()
  }

  /**
   * The client asked to close, and sent nothing after its request, so closing causes no reset (RFC 9112 9.6). If the system
   * has taken the whole response, there is nothing to wait for. That saves a fifth of such a request (test/bench/sidecar.ts).
   */
  #closeOnRequest(): void {
    if (this.#step === 'gone') return
    this.output.write()
    if (this.#isWriting || !this.#isAllTaken) this.#linger()
    else this.destroy()
  }

  /** Everything was sent. Starts a lingering close; `#onClose` runs at its end. */
  #linger(): void {
    if (this.#step === 'gone') return
    this.#leave()
    this.#stopListening()
    new LingeringClose(this.#socket, this.#dependencies).begin(this.#isHalfClosed)
  }

  /** Responds to malformed input with an error, and closes: the bytes after it cannot be trusted. */
  #refuse(refusal: Refusal, header: RpcRequest['header'] = () => undefined): void {
    const reply = messageReply(refusal)
    const requestId = this.#dependencies.nextRequestId()
    const { method, target } = this.head
    const read = { protocol: 'HTTP/1.1', method, target } as const
    // If only the body is malformed, the exchange reports the request.
    const isNew = this.#step === 'head'
    this.#dependencies.onRefused(isNew ? refusedRequest(this, reply, { requestId, ...read }) : null)
    const sent = rpcReply({ ...read, query: '', header }, reply)
    const lines = lengthLine(sent.body.length) + replyLines(sent, requestId)
    this.output.add(`${statusLine(sent.status)}${lines}${CLOSE_LINE}\r\n`)
    this.output.piece(sent.body, 0, sent.body.length, false)
    this.#linger()
  }

  /** The body is malformed. Aborts the request, and responds with an error if no response has started. */
  #refuseBody(refusal: Refusal): void {
    const exchange = this.#exchange
    this.#exchange = null
    if (exchange?.hasResponded === true) this.#linger()
    else if (exchange?.isStarted === false) this.#refuse(refusal, (name) => exchange.header(name))
    else this.reset()
    exchange?.onGone()
  }

  /** Records whether the client has consumed the output. Returns `isFree`: false means wait for a drain. */
  noteRoom(isFree: boolean): boolean {
    if (!isFree && !this.#isStalled) {
      this.#isStalled = true
      this.#deadline.set(this.#dependencies.bounds.idleMs)
    } else if (isFree && this.#isHalfClosed) {
      // While a response is being sent, writing detects a disconnected client.
      this.#deadline.set(CLIENT_HALF_CLOSED_MS)
    }
    return isFree
  }

  #onDrain(): void {
    if (this.#isStalled) {
      this.#isStalled = false
      if (this.#isHalfClosed) this.#deadline.set(CLIENT_HALF_CLOSED_MS)
      else if (this.#step === 'head') this.#deadline.set(this.#dependencies.keepAlive.ms)
      else if (!this.#isBodyWanted || this.#isBodyPaused) this.#deadline.clear()
    }
    if (this.#step === 'head') this.#resumeReading()
    else this.#exchange?.handler?.onDrain()
  }

  /** The client closed its side. Held bytes were sent before that. */
  #onEnd(): void {
    this.#isHalfClosed = true
    if (this.#held === null || this.#isFirst) this.#onInputEnd()
  }

  /** Every byte of the client was processed, and no more will come. */
  #onInputEnd(): void {
    const exchange = this.#exchange
    if (this.#step === 'serving' && this.#body.isDone && exchange !== null) {
      // The client may be waiting for its response, or may have disconnected. The two are indistinguishable.
      this.#deadline.set(CLIENT_HALF_CLOSED_MS)
      return
    }
    const hasResponded = this.#step === 'head' || exchange?.hasResponded === true
    if (hasResponded && this.#isWriting) this.#linger()
    else this.destroy()
    exchange?.onGone()
  }

  #onClose(): void {
    const exchange = this.#exchange
    this.#leave()
    this.#dependencies.onClosed(this)
    exchange?.onGone()
  }

  /** Removes our listeners: the socket has a new owner. */
  #stopListening(): void {
    if (this.#reads !== null) this.#reads.taker = null
    this.#socket.removeAllListeners('data')
    this.#socket.removeAllListeners('drain')
    this.#socket.removeAllListeners('end')
  }

  #leave(): void {
    // Send what was already written, however the connection ends.
    if (!this.#socket.destroyed) this.output.write()
    this.#step = 'gone'
    this.#exchange = null
    this.#held = null
    this.#deadline.remove()
  }
}

/** Whether the first `end` bytes of a connection are the HTTP/2 preface. `part`: too few bytes to tell. */
function prefaceIn(bytes: Buffer, end: number): 'none' | 'part' | 'whole' {
  const length = Math.min(end, PREFACE.length)
  if (PREFACE.compare(bytes, 0, length, 0, length) !== 0) return 'none'
  return length === PREFACE.length ? 'whole' : 'part'
}
