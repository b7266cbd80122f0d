import type { ByteStream } from '../../http/exchange.ts'
import { assert } from '#shared/base/assert.ts'
import { isVisible } from '../../http/http1/bytes.ts'
import type { Fields } from '../../http/http1/fields.ts'
import { KeptBody } from './kept-body.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
  UpstreamRequest,
} from './upstream-connection.ts'

/** The part of the pool that a call uses. */
type CallPool = {
  dispatch(call: Http1Call): void
  forget(call: Http1Call): void
}

/** The part of the connection that a call uses. */
type CallConnection = {
  writeBody(bytes: Buffer, from: number, to: number): boolean
  endBody(trailers: string): void
  flush(): void
  resume(): void
  abandon(): void
}

/**
 * One HTTP/1.1 call on its way through a pool and a connection. Asserts the order of handler events. A connection that
 * broke this order would stop the process instead of corrupting a response.
 */
export class Http1Call implements UpstreamCall {
  readonly request: UpstreamRequest
  /** When the call began to wait for a connection, by the worker's clock. */
  waitingSince = 0
  /** How often the call was replayed because the target had closed its connection. */
  replays = 0
  /** Set by the connection that takes the call. Another one takes it for a replay, unnoticed by the handler. */
  connection: CallConnection | null = null
  readonly #pool: CallPool
  readonly #handler: UpstreamHandler
  /** Null if there is no body or no replay is possible. */
  #kept: KeptBody | null = null
  /** Trailer lines, set when the request body is complete. */
  #trailers: string | null = null
  /** `uploading`: the response is complete, and the rest of the request body is still being sent. */
  #phase: 'new' | 'waiting' | 'ready' | 'started' | 'uploading' | 'over' = 'new'

  constructor(pool: CallPool, request: UpstreamRequest, handler: UpstreamHandler) {
    this.#pool = pool
    this.request = request
    this.#handler = handler
  }

  start(): void {
    assert(this.#phase === 'new', 'a call is started once')
    this.#phase = 'waiting'
    // Target names also come from DNS servers and service registries, so they may contain anything.
    if (!isVisible(this.request.host)) {
      this.onError({ code: 'BAD_REQUEST', detail: 'the host cannot be serialised' })
      return
    }
    this.#pool.dispatch(this)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#kept !== null) {
      const piece = Buffer.from(bytes.subarray(from, to))
      // The call is waiting for another connection.
      if (this.connection === null) {
        this.#kept.hold(piece)
        return false
      }
      this.#kept.add(piece)
    }
    return this.connection?.writeBody(bytes, from, to) ?? true
  }

  flush(): void {
    this.connection?.flush()
  }

  end(trailers: string): void {
    this.#trailers = trailers
    this.connection?.endBody(trailers)
    if (this.#phase !== 'uploading') return
    this.#phase = 'over'
    this.connection = null
  }

  resume(): void {
    this.connection?.resume()
  }

  abort(): void {
    if (this.#phase === 'over') return
    this.#phase = 'over'
    const connection = this.connection
    this.connection = null
    if (connection === null) this.#pool.forget(this)
    else connection.abandon()
  }

  get isOver(): boolean {
    return this.#phase === 'over'
  }

  /** Whether the call can be replayed from the start. */
  get isRepeatable(): boolean {
    return this.request.bodyLength === 0 || this.#kept?.isComplete === true
  }

  /** Keeps a copy of the body from now on: the target may have closed the connection. */
  keepBody(): void {
    this.#kept ??= new KeptBody()
  }

  /** The target had closed the connection. The call waits for another one. */
  onLost(): void {
    this.connection = null
    this.replays += 1
  }

  onReady(): void {
    if (this.#phase === 'ready') {
      this.#sendAgain()
      return
    }
    assert(this.#phase === 'waiting', 'onReady comes first')
    this.#phase = 'ready'
    this.#handler.onReady()
  }

  #sendAgain(): void {
    if (this.request.bodyLength === 0) return
    const connection = this.connection
    for (const piece of this.#kept?.pieces ?? []) connection?.writeBody(piece, 0, piece.length)
    if (this.#trailers !== null) {
      connection?.endBody(this.#trailers)
      return
    }
    connection?.flush()
    this.#handler.onWritable()
  }

  onInterim(status: number, fields: Fields): void {
    assert(this.#phase === 'ready', 'interim responses come before the response')
    this.#handler.onInterim(status, fields)
  }

  onStart(status: number, fields: Fields, length: number | null): void {
    assert(this.#phase === 'ready', 'onStart comes once, after onReady')
    this.#phase = 'started'
    this.#kept = null
    this.#handler.onStart(status, fields, length)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    assert(this.#phase === 'started', 'onData comes after onStart and before the end')
    return this.#handler.onData(bytes, from, to)
  }

  onPause(): void {
    if (this.#phase === 'started') this.#handler.onPause()
  }

  onWritable(): void {
    if (this.#phase !== 'over') this.#handler.onWritable()
  }

  onEnd(trailers: Fields | null): void {
    assert(this.#phase === 'started', 'onEnd comes once, after onStart')
    this.#phase = 'over'
    this.connection = null
    this.#handler.onEnd(trailers)
  }

  /** The response is complete before the request. */
  onEarlyEnd(trailers: Fields | null): void {
    assert(this.#phase === 'started', 'onEarlyEnd comes once, after onStart')
    this.#phase = 'uploading'
    this.#handler.onEnd(trailers)
  }

  onUpgrade(fields: Fields, stream: ByteStream): void {
    assert(this.#phase === 'ready', 'onUpgrade comes once, in place of a response')
    this.#phase = 'over'
    this.connection = null
    this.#handler.onUpgrade(fields, stream)
  }

  onError(failure: UpstreamFailure): void {
    assert(this.#phase !== 'over', 'onError comes once, and never after the end')
    this.#phase = 'over'
    this.connection = null
    this.#handler.onError(failure)
  }
}
