import { closedOnError } from '#shared/net/closed-on-error.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import type { CounterSink } from '../../base/metrics/counters.ts'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { listPatterns } from '#shared/routing/streams.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import type { Exchange, TlsFacts } from '../../http/exchange.ts'
import { parseClientCertificate } from './authorities.ts'
import { Certificates, type ShownCertificate } from './certificates.ts'
import { readClientHello } from './client-hello.ts'
import { TicketKeys, type TicketMemory } from './ticket-keys.ts'
import { TLS_HANDSHAKE_MS_MAX } from '../client-bounds.ts'

/** Called when the TLS handshake of a connection is complete. */
type OnSecure = (socket: Socket, facts: TlsFacts) => void

/** The listener's part in a handshake. */
type Arrival = {
  /** The client's address, which a PROXY header may have reported. */
  readonly address: string
  readonly onSecure: OnSecure
  /** Called instead of `onSecure` if a Stream has taken the connection. */
  readonly onPassedThrough: () => void
}

type PendingHandshake = {
  readonly shown: ShownCertificate
  readonly serverName: string | null
  readonly onSecure: OnSecure
}

/** Any client can fail a handshake, so a worker logs each reason at most once in this time. */
const FAILURE_LOG_MS = 60_000
const REASONS_MAX = 100

/** An ALPN protocol that an extension serves on all TLS ports, for clients that offer no other. */
type TlsProtocol = {
  readonly name: string
  /** Offers a paused connection, whose ClientHello is unread. True: it owns the socket now. False: the usual handshake follows. */
  accept(socket: Socket, serverName: string | null): boolean
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers. */
    tlsProtocol: TlsProtocol
  }
}

type AcceptorHost = {
  readonly epochMs: () => number
  readonly warn: (fields: object, message: string) => void
  /** See `Certificates`. */
  readonly fallback?: string | null
  readonly protocols?: readonly TlsProtocol[]
}

/** The client of a failed handshake, as far as it is known. */
type Peer = { readonly client: string | undefined; readonly serverName?: string | null | undefined }

/** RFC 6066 3: the fatal alert for an unknown server name. */
const UNRECOGNIZED_NAME = Buffer.from([21, 3, 3, 0, 2, 2, 112])

/**
 * Turns plain connections into TLS connections. It peeks at the server name first, because each Certificate has its own
 * client certificate rules, versions and sessions.
 */
export class TlsAcceptor {
  readonly certificates: Certificates
  /** The port of `--https`. Null if there is none, or before it is open. */
  port: number | null = null
  /** The open ports of https Listeners, each with its `serverNames` in lower case. */
  listeners: ReadonlyMap<number, ReadonlySet<string>> = new Map()
  /** Offers a paused connection to the Streams of its port. True: one of them has taken it. */
  passThrough: (socket: Socket, serverName: string, address: string) => boolean = () => false
  readonly #protocols: readonly TlsProtocol[]
  readonly #counts: CounterSink
  readonly #epochMs: () => number
  readonly #warn: AcceptorHost['warn']
  readonly #loggedAtMs = new BoundedMap<string, number>(REASONS_MAX)
  readonly #waiting = new Map<string, PendingHandshake>()

  constructor(
    keys: SealKeys,
    ticketKeys: TicketMemory,
    counts: CounterSink,
    { epochMs, warn, fallback = null, protocols = [] }: AcceptorHost,
  ) {
    this.#protocols = protocols
    this.#warn = warn
    this.#epochMs = epochMs
    this.#counts = counts
    this.certificates = new Certificates({
      keys,
      epochMs,
      fallback,
      ticketKeys: new TicketKeys(ticketKeys),
      onSecure: (socket) => this.#onSecure(socket),
      onFailure: (socket, error) => this.#onFailure(socket, error),
    })
  }

  /**
   * The https port for redirects of a route: that of `--https`, else 443, else the lowest. Ports that serve the route come first.
   * Null: none is open.
   */
  redirectPort(route: CompiledRoute | null): number | null {
    const defined = [...this.listeners.keys()].sort(
      (a, b) => Number(b === 443) - Number(a === 443) || a - b,
    )
    const open = this.port === null ? defined : [this.port, ...defined]
    return open.find((port) => route?.traits.ports?.includes(port)) ?? open[0] ?? null
  }

  /** Whether the host of a request belongs to another of the Listener's `serverNames` than its connection (RFC 9110 15.5.20). */
  isMisdirected({ host, localPort, tls }: Exchange): boolean {
    if (tls === null || tls.serverName === host) return false
    const names = this.listeners.get(localPort)
    if (names === undefined || names.size === 0) return false
    const patternOf = (name: string | null) =>
      listPatterns(name?.replace(/\.$/, '') ?? null).find((pattern) => names.has(pattern))
    const wanted = patternOf(host)
    return wanted !== undefined && wanted !== patternOf(tls.serverName)
  }

  /** Waits for the ClientHello, then starts the handshake. Closes the connection if either fails. */
  accept(socket: Socket, { address, onSecure, onPassedThrough }: Arrival): void {
    let held: Buffer = Buffer.alloc(0)
    const timer = setTimeout(() => socket.destroy(), TLS_HANDSHAKE_MS_MAX)
    const id = connectionId(socket)
    socket.on('error', () => {})
    socket.once('close', () => {
      clearTimeout(timer)
      if (this.#waiting.delete(id) || held.length > 0) this.#counts.count('handshakesFailed')
    })
    let needed = 0
    const onData = (bytes: Buffer): void => {
      held = held.length === 0 ? bytes : Buffer.concat([held, bytes])
      if (held.length < needed) return
      const hello = readClientHello(held)
      if (hello.type === 'more') {
        needed = hello.needed
        return
      }
      clearTimeout(timer)
      socket.off('data', onData)
      const client = socket.remoteAddress
      if (hello.type !== 'hello') {
        this.#logFailure(
          { client },
          'the client does not speak TLS: it may use http:// for this port',
        )
        socket.destroy()
        return
      }
      socket.pause().unshift(held)
      held = Buffer.alloc(0)
      if (
        this.#protocols.some(
          (each) => each.name === hello.onlyProtocol && each.accept(socket, hello.serverName),
        )
      )
        return
      if (hello.serverName !== null && this.passThrough(socket, hello.serverName, address)) {
        onPassedThrough()
        return
      }
      const found =
        hello.serverName === null
          ? this.certificates.findByAddress(socket.localAddress ?? '', socket.localPort ?? 0)
          : this.certificates.find(hello.serverName, socket.localPort ?? 0)
      if (found === null) {
        this.#logFailure(
          { client, serverName: hello.serverName },
          'no Certificate serves this server name',
        )
        this.#counts.count('handshakesFailed')
        socket.end(UNRECOGNIZED_NAME, () => socket.destroy())
        return
      }
      this.#waiting.set(id, { shown: found, serverName: hello.serverName, onSecure })
      this.#handshake(socket, found, hello.ticket)
    }
    socket.on('data', onData).resume()
  }

  #handshake(socket: Socket, shown: ShownCertificate, ticket: Uint8Array | null): void {
    try {
      shown.serverFor(ticket).emit('connection', socket)
    } catch (error) {
      // OpenSSL rejected the certificate, for example because its key is too short.
      const reason = `the Certificate ${shown.name} is unusable: ${describeConnectionFailure(error)}`
      this.#logFailure({ client: socket.remoteAddress }, reason)
      socket.destroy()
    }
  }

  #onSecure(socket: TLSSocket): void {
    const id = connectionId(socket)
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    if (waiting === undefined) {
      socket.destroy()
      return
    }
    closedOnError(socket)
    this.#counts.count('handshakes')
    if (socket.isSessionReused()) this.#counts.count('handshakesResumed')
    const { shown, serverName } = waiting
    const given = socket.authorized ? socket.getPeerX509Certificate() : undefined
    const facts = given === undefined ? null : parseClientCertificate(given, shown.authorities)
    // OpenSSL does not verify the certificate of a resumed session again.
    const client = facts !== null && facts.validToMs >= this.#epochMs() ? facts : null
    if (client === null && shown.mode !== 'none') {
      const peer = { client: socket.remoteAddress, serverName }
      if (facts !== null) this.#logFailure(peer, refusedCertificate('CERT_HAS_EXPIRED'))
      else if (socket.getPeerX509Certificate() !== undefined)
        this.#logFailure(peer, refusedCertificate(socket.authorizationError))
    }
    if (client === null && shown.mode === 'require') socket.destroy()
    else waiting.onSecure(socket, { certificate: shown.name, serverName, client })
  }

  #onFailure(socket: TLSSocket, error: Error): void {
    const { authorizationError, remoteAddress: client, servername } = socket
    const peer = { client, serverName: servername || null }
    // Node closes the connection of an untrusted client itself, and then reports only that it was closed. The address is then lost.
    if (authorizationError) this.#logFailure(peer, refusedCertificate(authorizationError))
    // Health checks of load balancers, and browsers, often abandon a handshake.
    else if (!('code' in error && error.code === 'ECONNRESET'))
      this.#logFailure(peer, describeConnectionFailure(error))
  }

  #logFailure(peer: Peer, reason: string): void {
    const nowMs = this.#epochMs()
    if (Math.abs(nowMs - (this.#loggedAtMs.get(reason) ?? -Infinity)) < FAILURE_LOG_MS) return
    this.#loggedAtMs.set(reason, nowMs)
    this.#warn({ ...peer, reason }, 'a TLS handshake failed')
  }
}

/** `code` is that of OpenSSL. Despite its type, `authorizationError` is such a text. */
function refusedCertificate(code: Error | string): string {
  const cause =
    code === 'CERT_HAS_EXPIRED' ? 'has expired' : 'is not valid for `clients.authorities`'
  return `the client certificate ${cause} (${String(code)})`
}

/** Identifies a TCP connection of this process by its two ends. */
function connectionId({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`
}
