import { createHash, X509Certificate } from 'node:crypto'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { hostsOfCertificate } from '../../../shared/definitions/certificate-hosts.ts'
import type { CertificateSpec } from '../../../shared/definitions/certificate.ts'
import type { SealKeys } from '../../../shared/definitions/secrets/seal.ts'
import { describeError } from '../../../shared/errors.ts'
import { TLS_HANDSHAKE_MS_MAX } from '../../../shared/limits/limits.ts'
import { pairFault } from '../../../shared/definitions/certificate-checks.ts'
import type { Quarantined } from '../../../shared/routing/types.ts'
import type { Exchange, TlsFacts } from '../../request/exchange.ts'
import { nameOfText, type DefinitionName } from '../../config/definition-text.ts'
import { openedText } from '../../../shared/definitions/secrets/opened-secret.ts'
import type { TicketKeys } from './ticket-keys.ts'

/** A Certificate in use. A change replaces it as a whole. Open connections keep the one they were given. */
export type ShownCertificate = {
  readonly name: string
  readonly mode: 'none' | 'ask' | 'require'
  /** CA certificates for client certificates, in PEM. Null if clients are not asked for one. */
  readonly authorities: string | null
  /**
   * Returns the TLS server for a connection. Each ticket key has its own server, created on first use. `ticket`: the
   * client's session ticket, which starts with the name of its key.
   */
  readonly serverFor: (ticket: Uint8Array | null) => Server
}

/** The parts of a request that decide whether its client certificate is valid. */
type CertifiedRequest = Pick<Exchange, 'host' | 'tls'>

type Entry = ShownCertificate & {
  readonly hosts: readonly string[]
  readonly isDefault: boolean
  readonly validToMs: number
}

/**
 * The Certificates of a worker, by host. A new one is used from the next handshake on. Sessions can be resumed across
 * renewals. They cannot be resumed with another Certificate, or after the rules for client certificates changed.
 */
export class Certificates {
  /** Whether handshakes offer HTTP/2. The listener sets it before the first one. */
  offersHttp2 = true
  readonly #keys: SealKeys
  readonly #ticketKeys: TicketKeys
  readonly #onSecure: (socket: TLSSocket) => void
  readonly #entries = new Map<string, Entry>()
  readonly #unusable = new Map<string, Quarantined>()
  #byHost = new Map<string, Entry>()
  #default: Entry | null = null
  /** Whether any host requires a client certificate. */
  #requiresAny = false

  constructor(parts: {
    readonly keys: SealKeys
    /** Shared by all workers, because a client may return to any of them. */
    readonly ticketKeys: TicketKeys
    /** Called after each handshake. */
    readonly onSecure: (socket: TLSSocket) => void
  }) {
    this.#keys = parts.keys
    this.#ticketKeys = parts.ticketKeys
    this.#onSecure = parts.onSecure
  }

  /** Takes the Certificates from changed definitions. Returns those that cannot be used. Never throws. */
  adopt(puts: readonly string[], deletes: readonly DefinitionName[]): readonly Quarantined[] {
    let isChanged = false
    for (const { kind, name } of deletes) {
      if (kind !== 'Certificate') continue
      this.#unusable.delete(name)
      isChanged = this.#entries.delete(name) || isChanged
    }
    for (const text of puts) {
      if (nameOfText(text)?.kind !== 'Certificate') continue
      this.#put(text)
      isChanged = true
    }
    if (isChanged) this.#index()
    return [...this.#unusable.values()]
  }

  /** Returns the certificate for a host, else the default one, else null. */
  find(serverName: string | null): Entry | null {
    return (serverName === null ? null : this.#of(serverName)) ?? this.#default
  }

  /** Whether this host requires a client certificate. */
  requiresClient(host: string): boolean {
    return this.#requiresAny && this.find(host)?.mode === 'require'
  }

  /**
   * Returns the client certificate of a request, if it is valid for the request's host. One connection may carry
   * requests for several hosts, and each Certificate has its own CAs.
   */
  clientOf({ host, tls }: CertifiedRequest): TlsFacts['client'] {
    if (tls === null || tls.client === null) return null
    const entry = this.find(host)
    return entry !== null && isFor(entry, host, tls) ? tls.client : null
  }

  /**
   * Whether the request needs a new connection for its host. True if the handshake was for another host and client
   * certificates matter: one was sent, or this host asks for one.
   */
  needsOwnHandshake({ host, tls }: CertifiedRequest): boolean {
    if (tls === null) return false
    const entry = this.find(host)
    if (entry !== null && isFor(entry, host, tls)) return false
    return tls.client !== null || (entry !== null && entry.mode !== 'none')
  }

  #of(named: string): Entry | null {
    const host = withoutDot(named)
    const exact = this.#byHost.get(host)
    if (exact !== undefined) return exact
    return this.#byHost.get(`*${host.slice(Math.max(0, host.indexOf('.')))}`) ?? null
  }

  #put(text: string): void {
    // The schemas have validated this text, here or in a node with the same schemas.
    const { name, spec } = JSON.parse(text) as { name: string; spec: CertificateSpec }
    try {
      this.#entries.set(name, this.#entryOf(name, spec))
      this.#unusable.delete(name)
    } catch (error) {
      // The previous version stays in use.
      const reason = describeError(error)
      this.#unusable.set(name, { kind: 'Certificate', name, reason })
    }
  }

  #entryOf(name: string, spec: CertificateSpec): Entry {
    const place = { kind: 'Certificate', name, path: 'spec.key' }
    const key = openedText(this.#keys, place, spec.key)
    // Servers are created at the first handshake, which is too late to keep the previous version.
    const fault = pairFault(spec.certificate, key)
    if (fault !== null) throw new Error(`spec.${fault.path}: ${fault.message}`)
    const leaf = new X509Certificate(spec.certificate)
    const servers = new Map<Buffer, Server>()
    const serverFor = (ticket: Uint8Array | null): Server => {
      const ticketKey = this.#ticketKeys.keyFor(ticket)
      const made = servers.get(ticketKey)
      if (made !== undefined) return made
      for (const old of servers.keys()) if (!this.#ticketKeys.isKnown(old)) servers.delete(old)
      const server = this.#makeServer(name, spec, { key, ticketKey })
      servers.set(ticketKey, server)
      return server
    }
    return {
      name,
      hosts: hostsOfCertificate(spec),
      isDefault: spec.default ?? false,
      validToMs: leaf.validToDate.getTime(),
      mode: spec.clients?.mode ?? 'none',
      authorities: spec.clients?.authorities ?? null,
      serverFor,
    }
  }

  #makeServer(
    name: string,
    spec: CertificateSpec,
    { key, ticketKey }: { readonly key: string; readonly ticketKey: Buffer },
  ): Server {
    const { clients, ocsp } = spec
    const server = createServer(
      {
        cert: spec.certificate,
        key,
        minVersion: spec.minVersion === '1.3' ? 'TLSv1.3' : 'TLSv1.2',
        ALPNProtocols: this.offersHttp2 ? ['h2', 'http/1.1'] : ['http/1.1'],
        // A client may close its side and still wait for its response.
        allowHalfOpen: true,
        handshakeTimeout: TLS_HANDSHAKE_MS_MAX,
        ticketKeys: ticketKey,
        // A session is only valid for the client certificate rules that it was created under.
        sessionIdContext: createHash('sha256')
          .update(`${name}\0${clients?.mode ?? ''}\0${clients?.authorities ?? ''}`)
          .digest('hex')
          .slice(0, 32),
        requestCert: clients !== undefined,
        rejectUnauthorized: clients?.mode === 'require',
        ...(clients === undefined ? {} : { ca: clients.authorities }),
      },
      this.#onSecure,
    )
    server.on('tlsClientError', (_error, socket) => socket.destroy())
    if (ocsp !== undefined) {
      const response = Buffer.from(ocsp, 'base64')
      server.on('OCSPRequest', (_certificate, _issuer, answer) => answer(null, response))
    }
    return server
  }

  /** If several Certificates cover a host, the one that is valid longest wins. */
  #index(): void {
    const entries = Array.from(this.#entries.values()).toSorted(
      (a, b) => a.validToMs - b.validToMs || (a.name < b.name ? 1 : -1),
    )
    this.#byHost = new Map(entries.flatMap((entry) => entry.hosts.map((host) => [host, entry])))
    this.#default = entries.findLast(({ isDefault }) => isDefault) ?? null
    this.#requiresAny = entries.some(({ mode }) => mode === 'require')
  }
}

/**
 * Whether the handshake used the Certificate that serves this host. A handshake for the same host with the same CAs
 * counts too. The Certificate may have been replaced by one with another name since, and many clients keep connections
 * for days.
 */
function isFor(entry: Entry, host: string, tls: TlsFacts): boolean {
  if (tls.certificate === entry.name) return true
  return tls.serverName === withoutDot(host) && tls.authorities === entry.authorities
}

/** Removes a final dot: `a.test.` is the host `a.test`. */
function withoutDot(host: string): string {
  return host.endsWith('.') ? host.slice(0, -1) : host
}
