import { closedOnError } from '../../../shared/net/closed-on-error.ts'
import type { CounterSink } from '../../base/metrics/counters.ts'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { SealKeys } from '../../../shared/definitions/secrets/seal.ts'
import type { TlsFacts } from '../../http/exchange.ts'
import { clientFactsOf } from './authorities.ts'
import { TLS_HANDSHAKE_MS_MAX, Certificates, type ShownCertificate } from './certificates.ts'
import { readClientHello } from './client-hello.ts'
import { TicketKeys, type TicketMemory } from './ticket-keys.ts'

/** Called when the TLS handshake of a connection is complete. */
type OnSecure = (socket: TLSSocket, facts: TlsFacts) => void

type Waiting = {
  readonly shown: ShownCertificate
  readonly serverName: string | null
  readonly onSecure: OnSecure
}

/** RFC 6066 3: the fatal alert for an unknown server name. */
const UNRECOGNIZED_NAME = Buffer.from([21, 3, 3, 0, 2, 2, 112])

/**
 * Turns plain connections into TLS connections. It peeks at the server name first, because each Certificate has its own
 * client certificate rules, versions and sessions.
 */
export class TlsAcceptor {
  readonly certificates: Certificates
  /** The port of the listener, 0 before it listens. */
  port = 0
  readonly #counts: CounterSink
  readonly #epochMs: () => number
  readonly #waiting = new Map<string, Waiting>()

  constructor(
    keys: SealKeys,
    ticketKeys: TicketMemory,
    counts: CounterSink,
    epochMs: () => number,
  ) {
    this.#epochMs = epochMs
    this.#counts = counts
    this.certificates = new Certificates({
      keys,
      epochMs,
      ticketKeys: new TicketKeys(ticketKeys),
      onSecure: (socket) => this.#onSecure(socket),
    })
  }

  /** Waits for the ClientHello, then starts the handshake. Closes the connection if either fails. */
  accept(socket: Socket, onSecure: OnSecure): void {
    let held: Buffer = Buffer.alloc(0)
    const timer = setTimeout(() => socket.destroy(), TLS_HANDSHAKE_MS_MAX)
    const id = idOf(socket)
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
      if (hello.type !== 'hello') {
        socket.destroy()
        return
      }
      const found =
        hello.serverName === null
          ? this.certificates.findByAddress(socket.localAddress ?? '')
          : this.certificates.find(hello.serverName)
      if (found === null) {
        socket.end(UNRECOGNIZED_NAME, () => socket.destroy())
        return
      }
      socket.pause()
      socket.unshift(held)
      held = Buffer.alloc(0)
      this.#waiting.set(id, { shown: found, serverName: hello.serverName, onSecure })
      this.#handshake(socket, found, hello.ticket)
    }
    socket.on('data', onData).resume()
  }

  #handshake(socket: Socket, shown: ShownCertificate, ticket: Uint8Array | null): void {
    try {
      shown.serverFor(ticket).emit('connection', socket)
    } catch {
      // OpenSSL rejected the certificate, for example because its key is too short.
      socket.destroy()
    }
  }

  #onSecure(socket: TLSSocket): void {
    const id = idOf(socket)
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
    const facts = given === undefined ? null : clientFactsOf(given, shown.authorities)
    // OpenSSL does not verify the certificate of a resumed session again.
    const client = facts !== null && facts.validToMs >= this.#epochMs() ? facts : null
    if (client === null && shown.mode === 'require') socket.destroy()
    else waiting.onSecure(socket, { certificate: shown.name, serverName, client })
  }
}

/** Identifies a TCP connection of this process by its two ends. */
function idOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`
}
