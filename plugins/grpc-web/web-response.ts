import {
  encodeEnvelope,
  ENVELOPE_HEAD_BYTES,
  grpcStatusHeaders,
  isGrpcType,
  type GrpcWebCall,
} from 'raftway/http'
import {
  HttpHeaders,
  NO_HEADERS,
  recordError,
  type ReadonlyHeaders,
  type RequestContext,
} from 'raftway/plugin'
import type { ResponseWriter } from 'raftway/routing'
import { ownError } from './error-messages.ts'

type Dependencies = {
  readonly context: RequestContext
  readonly call: GrpcWebCall
  readonly out: ResponseWriter
  /** Adds CORS headers to the head. */
  readonly expose: (headers: ReadonlyHeaders) => ReadonlyHeaders
}

/** The flag of the last envelope, which contains the trailers. */
const TRAILERS = 0x80

const NO_STATUS = ownError('UPSTREAM_BAD_RESPONSE.no-grpc-status')
const PARTIAL_MESSAGE = ownError('UPSTREAM_BAD_RESPONSE.partial-message')

/** Streams a gRPC response as gRPC-Web, whose trailers are part of the body. Holds nothing back. Other responses pass unchanged. */
export class WebResponse implements ResponseWriter {
  readonly #dependencies: Dependencies
  /** `messages`: trailers are due. `head-only`: the head has ended the call. `unchanged`: not gRPC, or the trailers were sent. */
  #phase: 'messages' | 'head-only' | 'unchanged' = 'unchanged'
  /** Bytes of the current envelope's head that have passed. */
  #headBytes = 0
  /** Bytes of the current message that are still to come. Incomplete while its head is. */
  #missingBytes = 0

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies
  }

  start(status: number, headers: ReadonlyHeaders, length: number | null): void {
    const { call, expose, out } = this.#dependencies
    if (!isGrpcType(headers.get('content-type') ?? undefined))
      return out.start(status, headers, length)
    this.#phase = status !== 200 || headers.has('grpc-status') ? 'head-only' : 'messages'
    const typed = new HttpHeaders({ 'Content-Type': call.responseType }).concat(
      headers.omit(['content-type']),
    )
    out.start(status, expose(typed), null)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#phase === 'unchanged') return this.#dependencies.out.write(bytes, from, to)
    this.#follow(bytes, from, to)
    return this.#send(bytes, from, to)
  }

  flush(): void {
    this.#dependencies.out.flush()
  }

  endResponse(trailers: ReadonlyHeaders): void {
    if (this.#finish(trailers)) this.#dependencies.out.endResponse(NO_HEADERS)
  }

  end(trailers = NO_HEADERS): void {
    if (this.#finish(trailers)) this.#dependencies.out.end()
  }

  abort(): void {
    this.#dependencies.out.abort()
  }

  withdraw(): boolean {
    return this.#dependencies.out.withdraw?.() === true
  }

  /** Sends the trailers. False: the response was aborted instead. */
  #finish(trailers: ReadonlyHeaders): boolean {
    const { context, out } = this.#dependencies
    const phase = this.#phase
    this.#phase = 'unchanged'
    if (phase === 'unchanged' || (phase === 'head-only' && trailers.isEmpty)) return true
    if (this.#headBytes > 0 || this.#missingBytes > 0) {
      // The client would read the trailers as the rest of the message.
      if (context.code === null) recordError(context, PARTIAL_MESSAGE)
      out.abort()
      return false
    }
    const all = new HttpHeaders(trailers)
    if (!all.has('grpc-status')) {
      // Google's client would report success.
      recordError(context, NO_STATUS)
      all.appendAll(grpcStatusHeaders('UPSTREAM_BAD_RESPONSE', NO_STATUS))
    }
    // The protocol writes trailers into the body in the syntax of HTTP/1.
    const block = all.rawEntries().map(([name, value]) => `${name}: ${value}\r\n`)
    const last = encodeEnvelope(TRAILERS, Buffer.from(block.join(''), 'latin1'))
    this.#send(last, 0, last.length)
    return true
  }

  /** Each piece of text has its own padding, so that the client can decode it at once. */
  #send(bytes: Buffer, from: number, to: number): boolean {
    const { call, out } = this.#dependencies
    if (!call.acceptsText) return out.write(bytes, from, to)
    const text = Buffer.from(bytes.toString('base64', from, to), 'latin1')
    return out.write(text, 0, text.length)
  }

  /** Tracks where messages end. */
  #follow(bytes: Buffer, from: number, to: number): void {
    for (let at = from; at < to;) {
      if (this.#headBytes === 0 && this.#missingBytes > 0) {
        const skipped = Math.min(this.#missingBytes, to - at)
        this.#missingBytes -= skipped
        at += skipped
        continue
      }
      // The first byte has the flags, and the others the length.
      if (this.#headBytes > 0) this.#missingBytes = this.#missingBytes * 256 + (bytes[at] ?? 0)
      this.#headBytes = (this.#headBytes + 1) % ENVELOPE_HEAD_BYTES
      at += 1
    }
  }
}
