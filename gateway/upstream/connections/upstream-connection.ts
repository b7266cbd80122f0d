import type { ByteStream, Exchange, HttpExchange } from '../../http/exchange.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import type { Fields } from '../../http/http1/fields.ts'

/** How long we wait for a target's `100 Continue` before we send one to the client ourselves. */
export const CONTINUE_MS = 100
/** Interim responses (1xx) that a target may send before the final one. @limit Upstreams */
export const INTERIM_RESPONSES_MAX = 32
/** How often a request is sent again because the reused connection was already closed. */
export const REPLAYS_MAX = 2

/** One request for a target. */
export type UpstreamRequest = {
  readonly method: string
  /** Path and query. Begins with `/`. */
  readonly path: string
  /** The Host field for the target. */
  readonly host: string
  /**
   * End-to-end header fields as text, each line with its CRLF, one character per byte. Without Host and the fields that
   * frame the body.
   */
  readonly lines: string
  /** For a sidecar, these replace every `X-Consumer-*` in `lines`. Omitted: it gets none. */
  readonly consumerLines?: string
  /** Bytes of the body. 0: no body. Null: unknown until its end. */
  readonly bodyLength: number | null
  /** Send `Expect: 100-continue` and wait before sending the body. */
  readonly expectsContinue: boolean
  /** The protocol for the Upgrade field. Null: no upgrade. */
  readonly upgrade: string | null
  /** HTTP/1.1 cannot carry this request: a gRPC response ends in trailers that must not be lost. */
  readonly needsHttp2: boolean
  /** PROXY protocol header, sent before TLS, on a connection for this request alone. Null: none. */
  readonly proxyHeader: Uint8Array | null
  /** Timeout from the request to the head of the response. It pauses while the gateway waits for the client's body. */
  readonly firstByteMs: number
  /** Timeout between two pieces of a body: of the response, or of a request that continues after the response. */
  readonly idleMs: number
  /** The client's request that is forwarded. Null: there is none. */
  readonly context: {
    readonly exchange: Exchange
    readonly internal: {
      readonly exchange: HttpExchange
      readonly port?: { readonly isMesh?: true } | null
    }
  } | null
}

/** Why a call failed. */
export type UpstreamFailure = {
  readonly code: ErrorCode
  /** For logs and access records, never for clients. */
  readonly detail: string
}

/** The `detail` of each timeout, with the option that sets it. */
export const TIMED_OUT = {
  connect: 'the connection was not established within timeouts.connect',
  head: 'the target sent no response within timeouts.firstByte',
  body: 'the body stalled for longer than timeouts.idle',
}

/**
 * Events of a call, in this order: `onReady`, `onStart`, `onData`, then exactly one of `onEnd`, `onUpgrade` or `onError`. `onError`
 * may come at any time. Nothing follows it, and nothing follows `abort`.
 *
 * A response may be complete before its request. The target may keep reading, so the call still accepts the body after `onEnd`. It
 * then finishes with `end`, `abort`, or `onError` if the target accepts no more.
 */
export type UpstreamHandler = {
  /** The connection is open and the head was written. From here on the target may have seen the request. */
  onReady(): void
  /** An interim response, 100 or 102 to 199. Any number of them may precede `onStart`. */
  onInterim(status: number, fields: Fields): void
  /**
   * The head of the response, as received. Read `fields` before returning: they are reused. `length` is the
   * Content-Length, or null without one.
   */
  onStart(status: number, fields: Fields, length: number | null): void
  /**
   * A piece of the response body. Return false if the client is slower than the target: the call pauses until `resume`.
   * The connection reuses `bytes` after the handler returns.
   */
  onData(bytes: Buffer, from: number, to: number): boolean
  /** No more data for now. Flush what was received. */
  onPause(): void
  /** The request body may continue after `write` returned false. */
  onWritable(): void
  /** The response is complete. `trailers` is null if there are none. */
  onEnd(trailers: Fields | null): void
  /** The target switched protocols (101). The handler owns the stream from here on. */
  onUpgrade(fields: Fields, stream: ByteStream): void
  onError(failure: UpstreamFailure): void
}

/** One call in flight. */
export type UpstreamCall = {
  /** Sends the request. Call it once. The handler may be called before this returns. */
  start(): void
  /**
   * Writes a piece of the request body, after `onReady`. If it returns false, wait for `onWritable`. The bytes are
   * copied or sent before it returns.
   */
  write(bytes: Buffer, from: number, to: number): boolean
  /** Sends what was written. Call it when no more of the body is available for now. */
  flush(): void
  /** Ends the request body. `trailers` has the format of the request's `lines`, or is empty. */
  end(trailers: string): void
  /** Continues after `onData` returned false. */
  resume(): void
  /** Cancels the call. Its handler gets no further event. */
  abort(): void
}

/** The connections of one upstream to one target, kept alive between calls. */
export type UpstreamConnection = {
  /** Why the target may not be called, as of the last attempt. Null if it may. */
  readonly denied: string | null
  call(request: UpstreamRequest, handler: UpstreamHandler): UpstreamCall
  /** No further calls will come. Calls in flight may finish, then the connections close. */
  release(): void
}

/** Opens connections to targets. Upstreams with the same address and settings share them. */
export type UpstreamConnections = {
  open(target: CompiledTarget, upstream: CompiledUpstream): UpstreamConnection
  /** Closes everything. Resolves when no call is in flight. */
  close(): Promise<void>
}
