import type { Socket } from 'node:net'
import { carriedBy } from '../http/break-off.ts'
import type { ClientBounds } from './client-bounds.ts'
import type { Deadlines } from '../base/deadlines.ts'
import type { ServeExchange } from '../http/exchange.ts'
import { headBounds } from '../http/http1/head-bounds.ts'
import { keepAliveLines } from '../http/http1/serialise.ts'
import type { ClientCount } from '../base/metrics/client-count.ts'
import { consumeProxyHeader } from './proxy-intake.ts'
import type { ProxyProtocol, TrustedProxies } from './trusted-proxies.ts'
import type { TlsAcceptor } from './tls/tls-acceptor.ts'
import { ClientConnection } from './client-connection.ts'
import type { ClientFacts } from './client-facts.ts'
import { DirectReads, type SocketInput } from './direct-reads.ts'
import type { ConnectionDependencies, KeepAlive } from './connection-dependencies.ts'
import { Http2Connection } from './http2-connection.ts'
import type { Http2Dependencies } from './http2-dependencies.ts'
import { ListeningPort, type ListenAddress } from './listening-port.ts'

/** Clients are notified that their connections will close after 1/DRAIN_NOTICE_SHARE of that time. */
const DRAIN_NOTICE_SHARE = 10
/** How long a client has to receive its last response after the drain time. */
const DRAIN_LAST_REPLY_MS = 1_000
/** How much longer a connection stays open than the client was told. */
const KEEP_ALIVE_MARGIN_MS = 1_000
/** Listening sockets per worker, and so the number of connections that it accepts per event loop turn. */
const SOCKETS_A_PORT = 16

/** Turns the connections of a listener into TLS connections. */
export type Handshaker = Pick<TlsAcceptor, 'accept'>

/** The dependencies of a listener. */
export type ListenerDependencies = Pick<ConnectionDependencies, 'fixedHost' | 'onConnect'> & {
  readonly serve: ServeExchange
  /** Returns an id for a request that never reached the pipeline. */
  readonly nextRequestId: () => string
  /** See ConnectionParts. */
  readonly onRefused: ConnectionDependencies['onRefused']
  readonly deadlines: Deadlines
  /** For TLS. Null or missing: plain. */
  readonly tls?: Handshaker | null
  /** Limits for each client. */
  readonly bounds: ClientBounds
  /** Counts the connections of all listeners. */
  readonly clients: ClientCount
  /** Called when a connection was closed immediately because there were too many. */
  readonly onTooMany: () => void
  /** Null: the listener speaks only HTTP/1.1. */
  readonly http2: Http2Dependencies | null
  /** Peers that may report a client's address. Default: none. */
  readonly trusted?: TrustedProxies | null
  /** Default `off`. */
  readonly proxyProtocol?: ProxyProtocol
}

/** Times of a drain: `drainMs` for requests in progress, and `idleMs` for idle connections, by default `quietMs`. */
export type DrainTimes = {
  readonly quietMs: number
  readonly drainMs: number
  readonly idleMs?: number
}

/**
 * Accepts HTTP/1.1 and HTTP/2 connections, plain or TLS, and turns requests into exchanges. Malformed heads get an
 * error response and never become exchanges.
 */
export class Http1Listener {
  readonly #port = new ListeningPort(SOCKETS_A_PORT, (socket) => this.accept(socket))
  readonly #dependencies: ConstructorParameters<typeof ClientConnection>[2]
  readonly #clients: ClientCount
  readonly #onTooMany: () => void
  readonly #tls: Handshaker | null
  readonly #connections = new Set<ClientConnection>()
  /** Connections in the TLS handshake. */
  readonly #handshakes = new Set<Socket>()
  /** The connections that speak HTTP/2. */
  readonly #http2 = new Map<ClientConnection, Http2Connection>()
  readonly #perAddress = new Map<string, number>()
  readonly #proxyProtocol: ProxyProtocol
  /** Connections that have not sent their PROXY header yet. */
  readonly #beginning = new Set<Socket>()
  readonly #keepAlive: KeepAlive

  constructor(dependencies: ListenerDependencies) {
    this.#clients = dependencies.clients
    this.#onTooMany = dependencies.onTooMany
    const { http2 } = dependencies
    const { idleMs, bodyRateMin, keepAliveMs } = dependencies.bounds
    // Clients start to count when the response arrives. So the gateway waits a little longer than it promised.
    const ms = keepAliveMs < 1_000 ? keepAliveMs : keepAliveMs + KEEP_ALIVE_MARGIN_MS
    this.#keepAlive = { isDraining: false, ms, lines: keepAliveLines(keepAliveMs) }
    this.#dependencies = {
      serve: dependencies.serve,
      nextRequestId: dependencies.nextRequestId,
      onRefused: dependencies.onRefused,
      deadlines: dependencies.deadlines,
      bounds: dependencies.bounds,
      headBounds: headBounds(dependencies.bounds),
      bodyBytesMin: Math.max(1, Math.floor((bodyRateMin * idleMs) / 1_000)),
      trusted: dependencies.trusted ?? null,
      keepAlive: this.#keepAlive,
      fixedHost: dependencies.fixedHost,
      onConnect: dependencies.onConnect,
      onClosed: (connection) => this.#onClosed(connection),
      speakHttp2: http2 && ((input, connection) => this.#speakHttp2(input, connection, http2)),
    }
    this.#proxyProtocol = dependencies.proxyProtocol ?? 'off'
    this.#tls = dependencies.tls ?? null
  }

  /** Resolves with the port once the server accepts connections. */
  listen(address: ListenAddress): Promise<number> {
    return this.#port.open(address)
  }

  /**
   * Stops accepting, and resolves when every connection is closed. Responses start to include `Connection: close` shortly after the
   * port closes. Clients reconnect immediately, and by then the other workers have closed the port too. Idle connections whose client
   * was not told stay open for `idleMs`: a request may already be in flight. `onPortClosed` is called when the port is free.
   */
  async drain(times: DrainTimes, onPortClosed?: () => void): Promise<void> {
    const { quietMs, drainMs, idleMs = quietMs } = times
    // The header keeps its longer time. With `timeout=1`, undici reconnects immediately, while the port is closing.
    this.#keepAlive.ms = Math.min(this.#keepAlive.ms, idleMs)
    const timers = [
      setTimeout(() => this.#announceEnd(), quietMs / DRAIN_NOTICE_SHARE),
      // Processes requests that have already arrived in this turn.
      setTimeout(() => setImmediate(() => this.#closeIdle()), idleMs),
      setTimeout(() => this.#lastCall(), drainMs - quietMs),
      setTimeout(() => this.#cutOff(), drainMs),
      setTimeout(() => this.#closeAll(), drainMs + DRAIN_LAST_REPLY_MS),
    ]
    await this.#port.drainBacklog(quietMs / DRAIN_NOTICE_SHARE / 2)
    const closed = this.#port.close()
    onPortClosed?.()
    await closed
    for (const timer of timers) clearTimeout(timer)
  }

  #announceEnd(): void {
    this.#keepAlive.isDraining = true
    for (const connection of this.#http2.values()) connection.endSoon()
  }

  #closeIdle(): void {
    for (const connection of this.#connections) if (connection.isIdle) connection.destroy()
    for (const socket of this.#beginning) socket.destroy()
    for (const socket of this.#handshakes) socket.destroy()
    for (const connection of this.#http2.values()) if (connection.isIdle) connection.close()
  }

  /** Notifies busy HTTP/2 clients now. They still have a moment to send their next requests elsewhere. */
  #lastCall(): void {
    for (const connection of this.#http2.values()) connection.announceEnd()
  }

  #cutOff(): void {
    for (const connection of this.#connections) connection.cutOff()
    for (const connection of this.#http2.values()) connection.cutOff()
  }

  /** A client that has not read its whole response by now gets a reset, so that the partial response does not look complete. */
  #closeAll(): void {
    for (const connection of this.#http2.values()) connection.destroy()
    for (const connection of this.#connections) connection.reset()
  }

  /** Every connection starts as HTTP/1.1, plain or TLS, and counts once. HTTP/2 connections are handed over here. */
  #speakHttp2(
    input: SocketInput,
    client: ClientConnection,
    http2: Http2Dependencies,
  ): Http2Connection {
    const connection = new Http2Connection(input, client, this.#dependencies, http2)
    this.#http2.set(client, connection)
    if (this.#keepAlive.isDraining) connection.endSoon()
    return connection
  }

  /** Serves a paused connection, as if it had arrived on the port. */
  accept(socket: Socket): void {
    if (this.#clients.inAll >= this.#dependencies.bounds.connectionsMax) {
      this.#turnAway(socket)
      return
    }
    this.#clients.opened()
    socket.once('close', this.#onSocketClosed)
    const address = remoteAddress(socket)
    if (this.#proxyProtocol === 'off') this.#begin(socket, address)
    else if (this.#dependencies.trusted?.networks.hasText(address) === true)
      this.#read(socket, address)
    else if (this.#proxyProtocol === 'accept') this.#begin(socket, address)
    else this.#refuse(socket)
  }

  /** Reads the PROXY header at the start of a trusted proxy's connection. */
  #read(socket: Socket, address: string): void {
    this.#beginning.add(socket)
    socket.on('error', () => {})
    consumeProxyHeader(socket, {
      deadlines: this.#dependencies.deadlines,
      isOptional: this.#proxyProtocol === 'accept',
      onTaken: (endpoints) => {
        this.#beginning.delete(socket)
        this.#begin(socket, endpoints?.source.address ?? address)
      },
      onRefused: () => this.#refuse(socket),
    })
  }

  /** Closes without a response: writing one would use the resources that the limit protects. */
  #turnAway(socket: Socket): void {
    this.#onTooMany()
    socket.destroy()
  }

  readonly #onSocketClosed = (): void => this.#clients.closed()

  /** Closes without a response: the peer is a proxy, which would not forward it. */
  #refuse(socket: Socket): void {
    this.#beginning.delete(socket)
    this.#dependencies.onRefused(null)
    socket.destroy()
  }

  #begin(socket: Socket, address: string): void {
    const ofAddress = this.#perAddress.get(address) ?? 0
    if (ofAddress >= this.#dependencies.bounds.connectionsPerAddressMax) {
      this.#turnAway(socket)
      return
    }
    this.#perAddress.set(address, ofAddress + 1)
    const client = { address, isProxied: address !== remoteAddress(socket), tls: null }
    if (this.#tls === null) this.#serve(socket, client)
    else this.#handshake(this.#tls, socket, client)
  }

  #handshake(acceptor: Handshaker, socket: Socket, client: ClientFacts): void {
    this.#handshakes.add(socket)
    socket.once('close', () => {
      if (this.#handshakes.delete(socket)) this.#leave(client.address)
    })
    acceptor.accept(socket, {
      address: client.address,
      onSecure: (secure, tls) => {
        carriedBy(secure, socket)
        this.#handshakes.delete(socket)
        this.#serve(secure, { ...client, tls })
      },
      // It still counts for its address, but its Stream decides when it ends.
      onPassedThrough: () => {
        this.#handshakes.delete(socket)
        socket.once('close', () => this.#leave(client.address))
      },
    })
  }

  #serve(socket: Socket, client: ClientFacts): void {
    const reads = DirectReads.of(socket)
    this.#connections.add(new ClientConnection(socket, client, this.#dependencies, reads))
    socket.resume()
  }

  #onClosed(connection: ClientConnection): void {
    this.#connections.delete(connection)
    this.#http2.delete(connection)
    this.#leave(connection.clientAddress)
  }

  #leave(address: string): void {
    const left = (this.#perAddress.get(address) ?? 1) - 1
    if (left === 0) this.#perAddress.delete(address)
    else this.#perAddress.set(address, left)
  }
}

/** Returns the remote address. IPv4 addresses are not mapped to IPv6. */
function remoteAddress(socket: Socket): string {
  const address = socket.remoteAddress ?? ''
  return address.startsWith('::ffff:') ? address.slice(7) : address
}
