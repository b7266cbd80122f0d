import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import type { ByteStream } from '../../http/exchange.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { Deadlines } from '../../base/deadlines.ts'
import { Http2Pool } from './http2-pool.ts'
import { TargetPool } from './target-pool.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
  UpstreamRequest,
} from './upstream-connection.ts'
import type { PoolDependencies } from './pool-settings.ts'

/** How long to remember that a target chose HTTP/1.1 in the TLS handshake. */
const PROTOCOL_LEARNT_MS = 600_000

/**
 * This thread's connections to one target that may speak HTTP/1.1 and HTTP/2. With `protocol: auto` the TLS handshake
 * decides. If the target chose HTTP/1.1, that is remembered for PROTOCOL_LEARNT_MS, or until the target cannot be
 * reached. With `protocol: http2` only an Upgrade that the target does not support on HTTP/2 (RFC 8441 3) uses
 * HTTP/1.1.
 */
export class EitherPool {
  readonly http1: TargetPool
  readonly http2: Http2Pool
  readonly #isAuto: boolean
  readonly #deadlines: Deadlines
  /** Until this time of the worker's clock, use only HTTP/1.1. */
  #http1UntilMs = Number.NEGATIVE_INFINITY

  constructor(
    target: CompiledTarget,
    upstream: CompiledUpstream,
    parts: PoolDependencies & {
      readonly onEmpty: () => void
    },
  ) {
    this.#isAuto = upstream.protocol === 'auto'
    this.#deadlines = parts.deadlines
    this.http1 = new TargetPool(target, upstream, {
      ...parts,
      onUnreachable: () => this.#forget(),
    })
    this.http2 = new Http2Pool(target, upstream, {
      ...parts,
      // Calls that HTTP/2 could not carry are in the HTTP/1.1 pool by now.
      onEmpty: () => this.http1.close(),
      onHttp1: this.#isAuto ? () => this.#fallBackToHttp1() : null,
    })
  }

  call(request: UpstreamRequest, handler: UpstreamHandler): UpstreamCall {
    if (!this.#isAuto && request.upgrade === null) return this.http2.call(request, handler)
    if (this.#deadlines.now() < this.#http1UntilMs) return this.http1.call(request, handler)
    return new EitherCall(this, request, handler)
  }

  /** Accepts no further calls. Calls in flight may finish. */
  close(): void {
    this.http2.close()
  }

  #fallBackToHttp1(): void {
    this.#http1UntilMs = this.#deadlines.now() + PROTOCOL_LEARNT_MS
  }

  /** The address may belong to another program next time. */
  #forget(): void {
    this.#http1UntilMs = Number.NEGATIVE_INFINITY
  }
}

/**
 * A call over HTTP/2 that falls back to HTTP/1.1. A target that refuses HTTP/2 has not processed the request (RFC 9113
 * 7). So a request without a body can fall back even after its head was sent.
 */
class EitherCall implements UpstreamCall, UpstreamHandler {
  readonly #pool: EitherPool
  readonly #request: UpstreamRequest
  readonly #handler: UpstreamHandler
  #call: UpstreamCall
  #isReady = false
  #isStarted = false
  /** The call has fallen back to HTTP/1.1. */
  #isSecond = false

  constructor(pool: EitherPool, request: UpstreamRequest, handler: UpstreamHandler) {
    this.#pool = pool
    this.#request = request
    this.#handler = handler
    this.#call = pool.http2.call(request, this)
  }

  start(): void {
    this.#call.start()
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#call.write(bytes, from, to)
  }

  flush(): void {
    this.#call.flush()
  }

  end(trailers: string): void {
    this.#call.end(trailers)
  }

  resume(): void {
    this.#call.resume()
  }

  abort(): void {
    this.#call.abort()
  }

  onReady(): void {
    if (this.#isReady) return
    this.#isReady = true
    this.#handler.onReady()
  }

  onInterim(status: number, fields: Fields): void {
    this.#handler.onInterim(status, fields)
  }

  onStart(status: number, fields: Fields, length: number | null): void {
    this.#isStarted = true
    this.#handler.onStart(status, fields, length)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    return this.#handler.onData(bytes, from, to)
  }

  onPause(): void {
    this.#handler.onPause()
  }

  onWritable(): void {
    this.#handler.onWritable()
  }

  onEnd(trailers: Fields | null): void {
    this.#handler.onEnd(trailers)
  }

  onUpgrade(fields: Fields, stream: ByteStream): void {
    this.#handler.onUpgrade(fields, stream)
  }

  onError(failure: UpstreamFailure): void {
    const isUnseen = failure.code === 'UPSTREAM_PROTOCOL' && !this.#isStarted
    const mayFollow = isUnseen && (!this.#isReady || this.#request.bodyLength === 0)
    if (this.#isSecond || !mayFollow) {
      this.#handler.onError(failure)
      return
    }
    this.#isSecond = true
    this.#call = this.#pool.http1.call(this.#request, this)
    this.#call.start()
  }
}
