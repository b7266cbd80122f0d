import { assert } from '#shared/base/assert.ts'
import {
  HttpExchange,
  type ByteStream,
  type ExchangeHandler,
  type RequestTarget,
} from '../http/exchange.ts'
import { CHUNKED_LINE, lastChunk, lengthLine, statusLine } from '../http/http1/serialise.ts'
import { OPTION } from '../http/http1/connection-options.ts'
import { removeNamedByConnection } from '../http/hop-by-hop.ts'
import { describeClient, type ConnectionFacts } from './client-facts.ts'
import type { RequestHead } from '../http/http1/request-head.ts'
import type { WriteBatcher } from '../http/write-batcher.ts'

/** The parts of a connection that an exchange uses. */
type ExchangeConnection = ConnectionFacts & {
  readonly head: RequestHead
  readonly output: WriteBatcher
  readonly owesMuch: boolean
  startBody(): void
  resumeBody(): void
  persistenceLines(mustClose: boolean): string
  noteRoom(hasRoom: boolean): boolean
  flush(): void
  onReplyEnd(): void
  handOver(head: string): ByteStream
  reset(): void
  destroy(): void
}

/** One HTTP/1 request and its response. */
export class Http1Exchange extends HttpExchange {
  isBodyUncertain: boolean
  readonly #connection: ExchangeConnection
  #handler: ExchangeHandler | null = null
  /** The exchange has ended: no further events, and all calls are ignored. */
  #isOver = false
  #isStarted = false
  #isReplied = false
  #isBodyless = false
  #isChunked = false
  #endsWithConnection = false
  #isLast = false

  constructor(connection: ExchangeConnection, target: RequestTarget) {
    const { head } = connection
    super(
      head,
      target,
      describeClient(connection, head.fields),
      head.minor === 0 ? 'HTTP/1.0' : 'HTTP/1.1',
    )
    this.#connection = connection
    if ((head.options & OPTION.OTHER) !== 0) removeNamedByConnection(head.fields)
    this.isBodyUncertain = this.expectsContinue
  }

  /** Null once the exchange has ended. */
  get handler(): ExchangeHandler | null {
    return this.#isOver ? null : this.#handler
  }

  /** Whether some of the response may have been sent. */
  get isStarted(): boolean {
    return this.#isStarted
  }

  /** Whether the response is complete. */
  get hasResponded(): boolean {
    return this.#isOver || this.#isReplied
  }

  /** Whether only the end of the connection marks the end of the response. */
  get endsWithConnection(): boolean {
    return this.#endsWithConnection
  }

  attach(handler: ExchangeHandler): void {
    this.#handler = handler
  }

  override closeAfterResponse(): void {
    this.#isLast = true
  }

  startBody(): void {
    if (!this.#isOver) this.#connection.startBody()
  }

  resumeBody(): void {
    if (!this.#isOver) this.#connection.resumeBody()
  }

  inform(status: number, lines: string): void {
    if (this.#isOver || this.#isStarted || this.protocol === 'HTTP/1.0') return
    if (status === 100) {
      if (!this.isBodyUncertain) return
      this.isBodyUncertain = false
    }
    this.#connection.output.add(`${statusLine(status)}${lines}\r\n`)
    this.#connection.output.flush()
  }

  start(status: number, lines: string, length: number | null): void {
    if (this.#isOver) return
    assert(!this.#isStarted, 'a reply is started once')
    this.#isStarted = true
    const isOld = this.protocol === 'HTTP/1.0'
    const hasNoBody = status === 204 || status === 304
    this.#isBodyless = hasNoBody || this.method === 'HEAD'
    this.#isChunked = !this.#isBodyless && length === null && !isOld
    let framing = ''
    if (this.#isChunked) framing = CHUNKED_LINE
    else if (length !== null && status !== 204) framing = lengthLine(length)
    this.#endsWithConnection = isOld && !this.#isBodyless && length === null
    const isLast = this.#isLast || this.isBodyUncertain || this.#endsWithConnection
    const isRefused = status >= 300 && this.#connection.owesMuch
    const persistence = this.#connection.persistenceLines(isLast || isRefused)
    this.#connection.output.add(`${statusLine(status)}${framing}${lines}${persistence}\r\n`)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#isOver || this.#isBodyless || from === to) return true
    const { output } = this.#connection
    return this.#connection.noteRoom(output.piece(bytes, from, to, this.#isChunked))
  }

  flush(): void {
    if (!this.#isOver) this.#connection.flush()
  }

  /** If only the end of the connection marks the end of the response, it closes after the request body. */
  endResponse(trailers: string): void {
    if (this.hasResponded) return
    this.#isReplied = true
    if (this.#isChunked) this.#connection.output.add(lastChunk(trailers))
    this.#connection.flush()
  }

  end(trailers = ''): void {
    if (this.#isOver) return
    this.#isOver = true
    if (this.#isChunked && !this.#isReplied) this.#connection.output.add(lastChunk(trailers))
    this.#connection.onReplyEnd()
  }

  switchProtocols(lines: string): ByteStream {
    this.#isOver = true
    return this.#connection.handOver(`${statusLine(101)}${lines}\r\n`)
  }

  abort(): void {
    if (this.#isReplied) this.end()
    if (this.#isOver) return
    this.#isOver = true
    if (this.#endsWithConnection) this.#connection.reset()
    else this.#connection.destroy()
  }

  /** The client disconnected or sent a malformed message. */
  onGone(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#handler?.onAbort()
  }
}
