import type { X509Certificate } from 'node:crypto'
import type { Duplex } from 'node:stream'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { Fields } from './http1/fields.ts'

/** A bidirectional byte stream, for a protocol other than HTTP. */
export type ByteStream = Duplex

/** Results of a TLS handshake. */
export type TlsFacts = {
  /** Name of the Certificate that the gateway sent. */
  readonly certificate: string
  /** Server name in the handshake (SNI). Null: none. */
  readonly serverName: string | null
  /** The client's certificate, if the handshake has verified it. */
  readonly client: ClientCertificateFacts | null
  /** The peer has authenticated as a gateway, so it may report that its own client did not use TLS. */
  readonly isFromGateway?: true
}

/** A certificate that a client has presented. */
export type ClientCertificateFacts = {
  readonly certificate: X509Certificate
  /** The authorities that the handshake trusted, as PEM. Null: the handshake was with a proxy. */
  readonly verifiedBy: string | null
  /** One line per attribute. May be empty. */
  readonly subject: string
  readonly fingerprint: string
  /** In OpenSSL's format: `DNS:a.example, URI:spiffe://b/c`. Empty: none. */
  readonly alternativeNames: string
  /** Milliseconds since 1970. */
  readonly validToMs: number
}

/** A request as the client sent it, independent of the protocol. The listener has checked the head. Routes are matched with it. */
export type Exchange = {
  readonly method: string
  /** Lower case, without a port. Empty: the client sent none. */
  readonly host: string
  /** The host as received, with its port. */
  readonly authority: string
  /** As received, without `?` and the query. Begins with `/`. */
  readonly path: string
  /** As received, after the `?`. Empty: none. */
  readonly query: string
  /** There is a `?`. The query may still be empty. */
  readonly hasQuery: boolean
  /** IP address of the client, as trusted proxies report it, else of the peer. IPv4 has its own form, not `::ffff:`. */
  readonly clientAddress: string
  /** IP address of the other end of the connection: the client, or the last proxy. */
  readonly peerAddress: string
  /** Address and port on which the gateway accepted the connection. */
  readonly localAddress: string
  readonly localPort: number
  /** The client uses TLS, with the gateway or with a trusted proxy. */
  readonly isTls: boolean
  /** The connection comes from a trusted proxy. */
  readonly isFromProxy: boolean
  /** A gateway has sent the request, and `clientAddress` is not known to be that of its client. */
  readonly hasBorrowedAddress: boolean
  /** The handshake with the gateway. Null: none. */
  readonly tls: TlsFacts | null
  readonly protocol: 'HTTP/1.0' | 'HTTP/1.1' | 'HTTP/2'
  /** Bytes of the request body. 0: no body. Null: unknown until its end. */
  readonly bodyLength: number | null
  /** The client requests another protocol in its Upgrade field. */
  readonly wantsUpgrade: boolean
  /** Returns a header by its lower-case name. Repeated headers are joined by `, `. Do not call it after the request has ended. */
  header(name: string): string | undefined
  /** Breaks off the response, so that the client cannot mistake a partial one for a complete one. */
  abort(): void
}

/** The parts of an exchange that its request target determines. */
export type RequestTarget = Pick<Exchange, 'host' | 'authority' | 'path' | 'query' | 'hasQuery'>

/** The parts of an exchange that its head determines. */
type ExchangeHead = Pick<
  HttpExchange,
  'method' | 'fields' | 'bodyLength' | 'expectsContinue' | 'wantsUpgrade'
>

/** The parts of an exchange that describe its client. An inner request copies them from the request that caused it. */
export type ExchangeClient = Pick<
  HttpExchange,
  | 'clientAddress'
  | 'peerAddress'
  | 'localAddress'
  | 'localPort'
  | 'isTls'
  | 'isFromProxy'
  | 'hasBorrowedAddress'
  | 'usesProxy'
  | 'forwardedLines'
  | 'tls'
>

/**
 * One request and its response, as the pipeline uses it. Listeners and inner requests extend it. Plugins see only `Exchange`.
 *
 * This is the one base class of the gateway. Composition would cost every request another object, and every read another step.
 */
export abstract class HttpExchange implements Exchange {
  readonly method: string
  readonly host: string
  readonly authority: string
  readonly path: string
  readonly query: string
  readonly hasQuery: boolean
  readonly clientAddress: string
  readonly peerAddress: string
  readonly localAddress: string
  readonly localPort: number
  readonly isTls: boolean
  readonly isFromProxy: boolean
  readonly hasBorrowedAddress: boolean
  /** The client addresses the gateway as its forward proxy, with an absolute target or with CONNECT. Gateways never do. */
  readonly usesProxy: boolean
  readonly tls: TlsFacts | null
  readonly protocol: Exchange['protocol']
  readonly bodyLength: number | null
  readonly wantsUpgrade: boolean
  /** `peerAddress` as the last value of X-Forwarded-For, then X-Real-IP, X-Forwarded-Proto, -Host and -Port, each with its CRLF. */
  readonly forwardedLines: string
  /** The header fields, as received and in order. The connection reuses them: do not read them after `end` or `abort`. */
  readonly fields: Fields
  /** The client waits for `100 Continue` before it sends its body. */
  readonly expectsContinue: boolean
  /** HTTP/2: the fields that the client marked as never indexed. A proxy must keep the mark (RFC 7541 7.1.3). */
  declare readonly secretNames?: readonly string[] | null
  /** No `100 Continue` was sent yet. After a final response, the client may or may not send its body (RFC 9110 10.1.1). */
  abstract readonly isBodyUncertain: boolean
  /** The attached handler. Null: there is none, or the exchange has ended. */
  abstract readonly handler: ExchangeHandler | null

  /** Copies the members of its arguments, which the caller may then reuse. */
  constructor(
    head: ExchangeHead,
    target: RequestTarget,
    client: ExchangeClient,
    protocol: Exchange['protocol'],
  ) {
    this.method = head.method
    this.host = target.host
    this.authority = target.authority
    this.path = target.path
    this.query = target.query
    this.hasQuery = target.hasQuery
    this.clientAddress = client.clientAddress
    this.peerAddress = client.peerAddress
    this.localAddress = client.localAddress
    this.localPort = client.localPort
    this.isTls = client.isTls
    this.isFromProxy = client.isFromProxy
    this.hasBorrowedAddress = client.hasBorrowedAddress
    this.usesProxy = client.usesProxy
    this.tls = client.tls
    this.protocol = protocol
    this.bodyLength = head.bodyLength
    this.wantsUpgrade = head.wantsUpgrade
    this.forwardedLines = client.forwardedLines
    this.fields = head.fields
    this.expectsContinue = head.expectsContinue && head.bodyLength !== 0
  }

  header(name: string): string | undefined {
    return this.fields.get(name)
  }

  /**
   * Sets the handler of events. Call it in the tick in which the listener emits the exchange. Another handler may replace it
   * until `startBody`.
   */
  abstract attach(handler: ExchangeHandler): void
  /** HTTP/1: makes the response the last one on its connection, as for any malformed request. Call it before `start`. */
  closeAfterResponse?(): void
  /** Starts to send the request body to the handler. Call it at most once. */
  abstract startBody(): void
  /** Continues the request body after `onBodyData` returned false. */
  abstract resumeBody(): void
  /** Sends an interim response (1xx), unless the client uses HTTP/1.0. `lines` as for `start`. Call it before `start`. */
  abstract inform(status: number, lines: string): void
  /**
   * Starts the response. `lines` are header lines, each with its CRLF, one character per byte, without hop-by-hop fields and
   * Content-Length. `length` is that of the body; for HEAD and 304, of the body that is omitted. Null: unknown until its end. The head
   * may be buffered until `flush` or `end`. Call it once.
   */
  abstract start(status: number, lines: string, length: number | null): void
  /** Sends a piece of the response body. If it returns false, wait for `onDrain`. The caller may reuse the bytes afterwards. */
  abstract write(bytes: Buffer, from: number, to: number): boolean
  /** Sends everything that was buffered. */
  abstract flush(): void
  /** Ends the response like `end`, but the handler still gets the rest of the request body. Call `end` or `abort` after it. */
  abstract endResponse(trailers: string): void
  /** Ends the response. `trailers` have the format of `lines`. Drops the rest of the request body. */
  abstract end(trailers?: string): void
  /**
   * Sends 101 with these header lines, or its equivalent in HTTP/2. Returns the stream for the new protocol. It begins with the
   * bytes that the client sent after its head. Ends the exchange.
   */
  abstract switchProtocols(lines: string): ByteStream
  /** Closes the connection, so that the client cannot mistake a partial response for a complete one. After `endResponse`, like `end`. */
  abstract abort(): void
}

/** Receives a response with header lines: the exchange, or a filter in front of it. */
export type LineWriter = Pick<
  HttpExchange,
  'start' | 'write' | 'flush' | 'endResponse' | 'end' | 'abort'
> & {
  /** Drops a response whose body a plugin is still buffering, so that a reply can replace it. Returns false if there is none. */
  withdraw?(): boolean
}

/** Why the gateway ends a request in flight. */
export type CutOff = 'ROUTE_REMOVED' | 'GATEWAY_STOPPING' | 'ACCESS_REVOKED' | 'INTERNAL'

/** Events of an exchange. None follows `end` or `abort`. */
export type ExchangeHandler = {
  /** A piece of the request body. Return false to pause until `resumeBody`. The listener reuses the bytes afterwards. */
  onBodyData(bytes: Buffer, from: number, to: number): boolean
  /** The request body is complete. `trailers` is null if there are none. */
  onBodyEnd(trailers: Fields | null): void
  /** No more request body is available for now. Flush what was received. */
  onBodyPause(): void
  /** The response may continue after `write` returned false. */
  onDrain(): void
  /** The client disconnected before the response or the request body was complete. The last event. */
  onAbort(): void
  /** End the exchange now, with an error, or by `abort` if the response has started. */
  onCutOff(code: CutOff): void
}

/** A request that a listener refused, with the parts that it could parse. */
export type RefusedRequest = {
  readonly requestId: string
  readonly code: ErrorCode | null
  readonly reason: string | null
  readonly status: number
  readonly clientAddress: string
  readonly isTls: boolean
  readonly protocol: 'HTTP/1.1' | 'HTTP/2'
  /** Empty if it was not parsed, like `target`. */
  readonly method: string
  /** Path and query, as received. */
  readonly target: string
  readonly responseBytes: number
}

/** Serves an exchange. Listeners call it for each request that they accept. */
export type ServeExchange = (exchange: HttpExchange) => void
