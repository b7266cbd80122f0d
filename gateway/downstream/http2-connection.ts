import type { Socket } from 'node:net'
import type { Abuse } from '../http/http2/abuse-budget.ts'
import type { EngineEvents, Http2Engine } from '../http/http2/connection.ts'
import { ERROR, type RawFields } from '../http/http2/frames.ts'
import type { Http2Stream } from '../http/http2/stream.ts'
import { FrameSocket } from '../http/http2/frame-socket.ts'
import { UNREAD } from '../http/http2/unread.ts'
import type { Deadline, Deadlines } from '../base/deadlines.ts'
import { isGrpc } from '../http/grpc.ts'
import { messageReply, refusedRequest, replyLines } from '../http/reply.ts'
import { rpcReply } from '../http/rpc-clients.ts'
import type { ConnectionFacts } from './client-facts.ts'
import type { ConnectionDependencies } from './connection-dependencies.ts'
import type { SocketInput } from './direct-reads.ts'
import { Http2Exchange } from './http2-exchange.ts'
import type { Http2Dependencies } from './http2-dependencies.ts'
import {
  readHttp2Request,
  extractRequestLine,
  readRpcRequest,
  type Http2Refusal,
} from './http2-request.ts'
import { addLines } from '../http/http2/outgoing-fields.ts'
import { free, FREED_BYTES_MIN } from './read-memory.ts'
import { CLIENT_LINGER_MS } from './lingering-close.ts'
import { HTTP2_HEAD_BYTES_MAX } from '../http/http2/settings.ts'

/** Response bytes that wait for one HTTP/2 client. Beyond this, its new streams are refused, and it may retry them. */
export const HTTP2_UNSENT_BYTES_MAX = 32 * 1024 * 1024

/**
 * - `ending`: the connection closes as soon as no stream is open.
 * - `closing`: the final GOAWAY was sent.
 * - `ended`: our side of the socket is closed, or will be after the output.
 */
type Step = 'open' | 'ending' | 'closing' | 'ended'

/**
 * One HTTP/2 client connection. The engine (`gateway/http/http2/`) speaks the protocol. This class turns streams into
 * exchanges, and decides how long the connection lives.
 */
export class Http2Connection implements EngineEvents {
  readonly client: ConnectionFacts
  readonly deadlines: Deadlines
  readonly idleMs: number
  readonly bodyBytesMin: number
  readonly allowsQuietCalls: boolean
  readonly #dependencies: ConnectionDependencies
  readonly #http2: Http2Dependencies
  readonly #socket: Socket
  readonly #frames: FrameSocket
  readonly #engine: Http2Engine
  readonly #deadline: Deadline
  /** Requests of the current read that were not served yet. */
  readonly #arrived: Http2Exchange[] = []
  #step: Step = 'open'
  #requests = 0
  #carriesGrpc = false
  /** The client has sent something since the last idle check. */
  #isHeard = false
  /** An idle check has sent a PING. */
  #isRequested = false

  /** Takes over the socket. Pass the bytes that were already read to `onBytes`. */
  constructor(
    { socket, reads }: SocketInput,
    client: ConnectionFacts,
    dependencies: ConnectionDependencies,
    http2: Http2Dependencies,
  ) {
    this.#dependencies = dependencies
    this.#http2 = http2
    this.#socket = socket
    this.client = client
    this.deadlines = dependencies.deadlines
    this.idleMs = dependencies.bounds.idleMs
    this.bodyBytesMin = dependencies.bodyBytesMin
    this.allowsQuietCalls = http2.allowsQuietCalls === true
    this.#deadline = dependencies.deadlines.create(this)
    this.#deadline.set(dependencies.bounds.headMs)
    // Twice the limit, so that a head slightly over it still gets a 431.
    const headBytesMax = Math.max(HTTP2_HEAD_BYTES_MAX, 2 * dependencies.headBounds.headBytesMax)
    const { now } = dependencies.deadlines
    const { streamsMax } = dependencies.bounds
    const options = { role: 'server', headBytesMax, streamsMax, unread: UNREAD, now } as const
    this.#frames = new FrameSocket(socket, options, this)
    this.#engine = this.#frames.engine
    if (reads === null) socket.on('data', (bytes: Buffer) => this.#onData(bytes))
    else reads.taker = this
    // HTTP/2 has no half-closed connections. A client that closed its side is gone, with all its streams.
    socket.on('end', () => this.destroy())
    socket.on('close', () => this.destroy())
  }

  /** Whether no stream is open, so that the connection can close without loss. */
  get isIdle(): boolean {
    return this.#engine.streamCount === 0
  }

  /** Bytes of response bodies so far. */
  get sentBytes(): number {
    return this.#engine.scheduler.sentBytes
  }

  /** Handles received bytes. Parts that are kept are copied. */
  onBytes(bytes: Buffer, size: number): void {
    this.#isHeard = true
    this.#frames.onBytes(bytes, size)
    this.#serveArrived()
  }

  /**
   * Closes the connection as soon as it is idle. GOAWAY is not sent earlier: some clients abort their open requests on it (httpx,
   * Java's HttpClient, undici). gRPC clients get it at once: they finish their calls, and their connections may never be idle. A new
   * connection stays open, because its first request may be in flight.
   */
  endSoon(): void {
    if (this.#step !== 'open') return
    this.#step = 'ending'
    if (this.isIdle && this.#requests > 0) this.#rest()
    else if (this.#carriesGrpc) this.announceEnd()
  }

  /** Sends GOAWAY, so that the client sends further requests elsewhere. Requests already sent are still served. */
  announceEnd(): void {
    this.#engine.announceEnd()
  }

  /** The drain time has elapsed. Every request gets an error response or is reset. */
  cutOff(): void {
    for (const { handler } of this.#engine.streams()) {
      if (handler instanceof Http2Exchange) handler.cutOff()
    }
    this.close()
  }

  /** Accepts no further streams, and closes after the last one. */
  close(): void {
    if (this.#step === 'closing' || this.#step === 'ended') return
    this.#step = 'closing'
    this.#engine.close()
    if (this.isIdle) this.#rest()
  }

  destroy(): void {
    this.#step = 'ended'
    this.#deadline.remove()
    this.#frames.flush()
    this.#engine.destroy()
    this.#socket.destroy()
  }

  /**
   * Sends a PING. After a response that ended before its request, curl 7.88 notices the end only when more data comes.
   * Until then it runs in a busy loop.
   */
  wake(): void {
    this.#engine.ping()
  }

  /**
   * Responds with an error on one stream. The connection stays open, because streams are independent. `head` is null if
   * an exchange reports the request.
   */
  refuse(
    stream: Http2Stream,
    { refusal, isMalformed }: Http2Refusal,
    head: RawFields | null,
  ): void {
    const reply = messageReply(refusal)
    const requestId = this.#dependencies.nextRequestId()
    const line = head === null ? null : extractRequestLine(head)
    this.#dependencies.onRefused(line && refusedRequest(this.client, reply, { requestId, ...line }))
    const sent = head === null ? reply : rpcReply(readRpcRequest(head), reply)
    const fields = [':status', String(sent.status), 'content-length', String(sent.body.length)]
    addLines(fields, replyLines(sent, requestId))
    // RFC 9113 8.1.1: a malformed request is a stream error, and a response may come first.
    stream.refuse(isMalformed ? ERROR.PROTOCOL_ERROR : ERROR.NO_ERROR)
    stream.sendHeaders(fields, line?.method === 'HEAD' || sent.body.length === 0)
    stream.write(sent.body, 0, sent.body.length)
    stream.end()
    // The client gives us no window. Without an exchange, no deadline would free the stream.
    if (!stream.isClosed && !stream.waitsForTurn) stream.reset(ERROR.PROTOCOL_ERROR)
  }

  onRequest(stream: Http2Stream, head: RawFields, isEnd: boolean): void {
    this.#isRequested = false
    this.#deadline.set(this.idleMs)
    this.#requests += 1
    if (this.#requests >= this.#dependencies.bounds.requestsMax) this.endSoon()
    const request = readHttp2Request(
      head,
      isEnd,
      this.#dependencies.headBounds,
      this.client.hostCache,
    )
    if ('refusal' in request) return this.refuse(stream, request, head)
    const exchange = new Http2Exchange(this, stream, request)
    if (!this.#carriesGrpc && isGrpc(exchange)) this.#onGrpc()
    this.#arrived.push(exchange)
    // A body may follow in this read. It is passed on without a copy if its request is served first.
    if (!isEnd) this.#serveArrived()
  }

  onStreamClosed(): void {
    if (this.isIdle) this.#rest()
  }

  onGoAway(): void {
    this.close()
  }

  onClosing(): void {
    this.close()
  }

  onAbuse(abuse: Abuse): void {
    this.#http2.onAbuse(abuse)
  }

  onError(): void {
    this.#end(CLIENT_LINGER_MS)
  }

  onDeadline(): void {
    if (this.#step === 'ended') this.destroy()
    else if (this.isIdle) this.close()
    else this.#checkLiveness()
  }

  #onGrpc(): void {
    this.#carriesGrpc = true
    // grpc-js aborts its open calls on any other code.
    this.#engine.closingCode = ERROR.NO_ERROR
    if (this.#step === 'ending') this.announceEnd()
  }

  #onData(bytes: Buffer): void {
    this.onBytes(bytes, bytes.length)
    if (bytes.length >= FREED_BYTES_MIN) free(bytes)
  }

  /** A request that was reset within the same read is not served: its client does not wait for it. */
  #serveArrived(): void {
    for (const exchange of this.#arrived) {
      if (this.#engine.scheduler.unsentBytes > HTTP2_UNSENT_BYTES_MAX) exchange.decline()
      if (!exchange.isOver) this.#dependencies.serve(exchange)
    }
    this.#arrived.length = 0
  }

  /** No stream is open. */
  #rest(): void {
    if (this.#step === 'open') this.#deadline.set(this.#dependencies.bounds.keepAliveMs)
    else if (this.#step === 'closing') this.#end(this.idleMs)
    else if (this.#step === 'ending') {
      this.announceEnd()
      this.#deadline.set(CLIENT_LINGER_MS)
    }
  }

  /** Closes our side, and waits for the client to close its own. A reset could destroy what it has not read yet. */
  #end(waitMs: number): void {
    this.#step = 'ended'
    this.#frames.end()
    this.#deadline.set(waitMs)
  }

  /**
   * Checks whether a silent client is still connected. A client that waits for a response need not send anything, so it gets a PING
   * first (RFC 9113 6.7). Any received byte counts as a sign of life: on a slow line, earlier data comes before the PING response.
   */
  #checkLiveness(): void {
    if (this.#isHeard) {
      this.#isHeard = false
      this.#isRequested = false
      this.#deadline.set(this.idleMs)
    } else if (this.#isRequested) {
      this.destroy()
    } else {
      this.#isRequested = true
      this.#engine.ping()
      this.#deadline.set(this.#dependencies.bounds.headMs)
    }
  }
}
