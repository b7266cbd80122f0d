import type {
  IncomingHttpHeaders,
  ServerHttp2Session,
  ServerHttp2Stream,
  ServerSessionOptions,
} from 'node:http2'
import {
  CLIENT_LINGER_MS,
  HTTP2_CONNECTION_MIB_MAX,
  HTTP2_CONNECTION_WINDOW_BYTES,
  HTTP2_HEAD_BYTES_MAX,
  HTTP2_SENT_HEAD_BYTES_MAX,
  HTTP2_HEAD_FIELDS_MAX,
  HTTP2_RESET_COST,
  HTTP2_STREAM_WINDOW_BYTES,
  HTTP2_STREAMS_MAX,
} from '../../shared/limits/limits.ts'
import type { Deadline, Deadlines } from '../process/deadlines.ts'
import type { ByteStream } from '../request/exchange.ts'
import type { HeadBounds, Refusal } from '../../shared/http1/head-bounds.ts'
import {
  NGHTTP2_ENHANCE_YOUR_CALM,
  NGHTTP2_FLAG_END_STREAM,
  NGHTTP2_NO_ERROR,
} from './http2/codes.ts'
import { addLines } from './http2/outgoing-fields.ts'
import { AbuseBudget } from '../../shared/http2/abuse-budget.ts'
import type { RawFields } from './http2/raw-fields.ts'
import { messageReply, refusedRequest, replyLines } from '../request/reply.ts'
import type { ConnectionFacts } from './client-facts.ts'
import type { ConnectionParts } from './connection-parts.ts'
import { Http2Exchange } from './http2-exchange.ts'
import { isRefusedRequest, readHttp2Request } from './http2-request.ts'

/** The largest stream id. In GOAWAY it means that all streams so far are still accepted (RFC 9113 6.8). */
const LAST_STREAM_ID = 2 ** 31 - 1

/** Twice the head limits. A head slightly over the limit still reaches our code, which can respond with an error. */
function sessionOptions({ headBytesMax, headFieldsMax }: HeadBounds): ServerSessionOptions {
  return {
    maxSessionMemory: HTTP2_CONNECTION_MIB_MAX,
    maxHeaderListPairs: Math.max(HTTP2_HEAD_FIELDS_MAX, 2 * headFieldsMax),
    maxSendHeaderBlockLength: HTTP2_SENT_HEAD_BYTES_MAX,
    strictSingleValueFields: false,
    // Our parser trims the same whitespace as in HTTP/1.1. Node would drop such fields silently.
    strictFieldWhitespaceValidation: false,
    settings: {
      enableConnectProtocol: true,
      maxConcurrentStreams: HTTP2_STREAMS_MAX,
      maxHeaderListSize: Math.max(HTTP2_HEAD_BYTES_MAX, 2 * headBytesMax),
      initialWindowSize: HTTP2_STREAM_WINDOW_BYTES,
    },
  }
}

/**
 * One HTTP/2 client connection. Node's session handles frames and HPACK. This class limits what a client may cost:
 * concurrent streams, useless streams, pings and settings, idle time, and total requests.
 */
export class Http2Connection {
  readonly client: ConnectionFacts
  readonly deadlines: Deadlines
  readonly idleMs: number
  readonly bodyBytesMin: number
  readonly #parts: ConnectionParts
  readonly #socket: ByteStream
  readonly #session: ServerHttp2Session
  readonly #deadline: Deadline
  readonly #abuseBudget: AbuseBudget
  /** Open streams, at most HTTP2_STREAMS_MAX. */
  #streams = 0
  readonly #exchanges = new Set<Http2Exchange>()
  #requests = 0
  /** Bytes received from the client at the last idle check. */
  #bytesRead = 0
  /** An idle check has sent a PING. */
  #isAsked = false
  /** The connection closes as soon as no stream is open. */
  #isEnding = false
  /** GOAWAY was sent. */
  #isTold = false
  /** No stream is open, and the session is closed. */
  #isEnded = false

  constructor(socket: ByteStream, client: ConnectionFacts, parts: ConnectionParts) {
    this.#parts = parts
    this.#socket = socket
    this.client = client
    this.deadlines = parts.deadlines
    this.idleMs = parts.bounds.idleMs
    this.bodyBytesMin = parts.bodyBytesMin
    this.#abuseBudget = new AbuseBudget(parts.deadlines.now())
    this.#deadline = parts.deadlines.create(this)
    this.#deadline.set(parts.bounds.headMs)
    // RFC 9113 5.4: there are no half-closed connections. A client that closed its side is gone, with all its streams.
    socket.allowHalfOpen = false
    // Loaded with the first HTTP/2 client, because the module costs 3 MB per worker.
    const { performServerHandshake } = process.getBuiltinModule('node:http2')
    const session = performServerHandshake(socket, sessionOptions(parts.headBounds))
    this.#session = session
    session.on('stream', (...told) => this.#onStream(...told))
    session.on('ping', () => this.#lose(1))
    session.on('remoteSettings', () => this.#lose(1))
    // `close` handles broken connections.
    session.on('error', () => {})
    session.on('close', () => this.#deadline.remove())
    session.setLocalWindowSize(HTTP2_CONNECTION_WINDOW_BYTES)
  }

  /** Whether no stream is open, so that the connection can close without loss. */
  get isIdle(): boolean {
    return this.#streams === 0
  }

  /**
   * Closes the connection as soon as it is idle. GOAWAY is not sent earlier: some clients abort their open requests on
   * it (httpx, Java's HttpClient, undici). A new connection stays open, because its first request may be on its way.
   */
  endSoon(): void {
    this.#isEnding = true
    if (this.isIdle && this.#requests > 0) this.#endIdle()
  }

  /** Sends GOAWAY, so that the client sends further requests elsewhere. Requests already sent are still served. */
  announceEnd(): void {
    if (this.#isTold || this.#session.destroyed) return
    this.#isTold = true
    this.#session.goaway(NGHTTP2_NO_ERROR, LAST_STREAM_ID)
  }

  #endIdle(): void {
    this.announceEnd()
    this.#deadline.set(CLIENT_LINGER_MS)
  }

  /** The drain time is over. Every request gets an error response or is reset. */
  cutOff(): void {
    for (const exchange of this.#exchanges) exchange.cutOff()
    this.close()
  }

  destroy(): void {
    this.#session.destroy()
    this.#socket.destroy()
  }

  /** Accepts no further streams, and closes after the last one. */
  close(): void {
    this.#session.close()
    if (this.#streams === 0) this.#deadline.set(CLIENT_LINGER_MS)
  }

  /** A stream closed. `isWhole`: its response was complete. */
  onStreamClosed(exchange: Http2Exchange | null, isWhole: boolean): void {
    this.#streams -= 1
    if (exchange !== null) this.#exchanges.delete(exchange)
    if (isWhole) this.#abuseBudget.refill(HTTP2_RESET_COST)
    else this.#lose(HTTP2_RESET_COST)
    if (this.#streams > 0 || this.#session.destroyed) return
    if (this.#session.closed) this.#deadline.set(CLIENT_LINGER_MS)
    else if (this.#isEnding) this.#endIdle()
    else this.#deadline.set(this.#parts.bounds.keepAliveMs)
  }

  /**
   * Sends a PING. After a response that ended before its request, curl 7.88 notices the end only when more data comes.
   * Until then it runs in a busy loop.
   */
  wake(): void {
    if (!this.#session.destroyed) this.#session.ping(() => {})
  }

  onDeadline(): void {
    if (this.#streams > 0) this.#look()
    else if (!this.#session.closed) this.close()
    else if (this.#isEnded) this.#socket.destroy()
    else this.#end()
  }

  /** Closes our side. Node would wait forever for the client to close its own. */
  #end(): void {
    this.#isEnded = true
    this.#session.destroy()
    this.#deadline.set(this.idleMs)
  }

  /**
   * Checks whether a silent client is still there. A client that waits for a response need not send anything, so it
   * gets a PING first (RFC 9113 6.7). Any received byte counts as a sign of life: on a slow line, earlier data comes
   * before the PING response.
   */
  #look(): void {
    const session = this.#session
    if (session.destroyed) return
    const bytesRead = session.socket?.bytesRead ?? 0
    if (bytesRead !== this.#bytesRead) {
      this.#bytesRead = bytesRead
      this.#isAsked = false
      this.#deadline.set(this.idleMs)
    } else if (this.#isAsked) {
      session.destroy()
    } else {
      this.#isAsked = true
      session.ping(() => {})
      this.#deadline.set(this.#parts.bounds.headMs)
    }
  }

  #onStream(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    flags: number,
    raw: RawFields,
  ): void {
    // Reset within the same read: the client does not wait for a response, so ignore the request.
    if (stream.closed || stream.destroyed) {
      stream.on('error', () => {})
      this.#lose(HTTP2_RESET_COST)
      return
    }
    this.#streams += 1
    this.#isAsked = false
    this.#deadline.set(this.idleMs)
    this.#requests += 1
    if (this.#requests >= this.#parts.bounds.requestsMax) this.#isEnding = true
    const isWhole = (flags & NGHTTP2_FLAG_END_STREAM) !== 0
    const request = readHttp2Request(raw, isWhole, this.#parts.headBounds, this.client.hostCache)
    if (isRefusedRequest(request)) {
      this.#refuse(stream, headers, request)
      return
    }
    const exchange = new Http2Exchange(this, stream, request)
    this.#exchanges.add(exchange)
    this.#parts.serve(exchange)
  }

  /** Responds to a malformed head with an error. The connection stays open, because streams are independent. */
  #refuse(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, refusal: Refusal): void {
    stream.on('error', () => {})
    stream.on('close', () => this.onStreamClosed(null, false))
    const reply = messageReply(refusal)
    const requestId = this.#parts.nextRequestId()
    const head = [':status', String(reply.status), 'content-length', String(reply.body.length)]
    addLines(head, replyLines(reply, requestId))
    const { ':method': method = '', ':path': target = '' } = headers
    const read = { protocol: 'HTTP/2', method, target } as const
    this.#parts.onRefused(refusedRequest(this.client, reply, { requestId, ...read }))
    stream.respond(head)
    stream.end(reply.body)
    stream.close(NGHTTP2_NO_ERROR)
  }

  #lose(cost: number): void {
    if (this.#session.destroyed || this.#abuseBudget.take(cost, this.deadlines.now())) return
    this.#session.destroy(new Error('too much useless work'), NGHTTP2_ENHANCE_YOUR_CALM)
  }
}
