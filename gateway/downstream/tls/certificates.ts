import { createHash, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import {
  byPort,
  clientRulesText,
  DEFAULT_HOST,
  differingClients,
  OTHER_PORTS,
  servedHosts,
  coveringWildcard,
} from '#shared/routing/client-rules.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { describeError } from '#shared/base/errors.ts'
import { coversHost, hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { hasIssuer, issuerSecrets } from '#shared/definitions/certificate-issuers.ts'
import { mapSecrets } from '#shared/definitions/secrets/secret-values.ts'
import { pairFault } from '#shared/definitions/certificate-checks.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { Exchange, TlsFacts } from '../../http/exchange.ts'
import type { ParsedChange } from '../../base/definition-text.ts'
import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'
import { Authorities } from './authorities.ts'
import type { TicketKeys } from './ticket-keys.ts'
import { detachBytes } from '#shared/base/detach.ts'
import { TLS_HANDSHAKE_MS_MAX } from '../client-bounds.ts'

/** The certificates for a handshake: up to one per key type. Open connections keep theirs. */
export type ShownCertificate = {
  /** The name of the first Certificate. */
  readonly name: string
  readonly mode: Mode
  /** CA certificates for client certificates, in PEM. Null if clients are not asked for one. */
  readonly authorities: string | null
  /**
   * Returns the TLS server for a connection. Each ticket key has its own server, created on first use. `ticket`: the
   * client's session ticket, which starts with the name of its key.
   */
  readonly serverFor: (ticket: Uint8Array | null) => Server
}

/** The parts of a request that decide whether its client certificate is valid. */
type CertifiedRequest = Pick<Exchange, 'host' | 'localPort' | 'tls'>

/** From the most lenient to the strictest. */
const MODES = ['none', 'ask', 'require'] as const

type Mode = (typeof MODES)[number]

type Entry = {
  readonly name: string
  readonly spec: CertificateSpec
  /** The chain and the decrypted private key. Both are empty until a managed Certificate has them. */
  readonly cert: string
  readonly key: string
  /** Serves the hosts that the latest certificate lacks. */
  readonly previous?: Entry
  readonly keyType: string | undefined
  readonly hosts: readonly string[]
  readonly validFromMs: number
  readonly validToMs: number
  readonly mode: Mode
  readonly authorities: Authorities | null
  /** See `clientRulesText`. */
  readonly rules: string
  /** What handshakes use when this Certificate comes first, and with which others. */
  shown: (ShownCertificate & { readonly entries: readonly Entry[] })[]
}

/** The Certificates of one host, which have the same `clients`. Those with `ports` come first, then the one that is valid longest. */
type Group = [Entry, ...Entry[]]

/** The Certificates of one port, by host. */
type Hosts = ReadonlyMap<string, Group>

const NO_HOSTS: Hosts = new Map()

/** Hosts that share a Certificate may pair it with different ones. */
const COMBINATIONS_MAX = 16

/**
 * The Certificates of a worker, by port and host. A new one is used from the next handshake on. Sessions can be resumed across
 * renewals. They cannot be resumed with another Certificate, or after the rules for client certificates changed.
 */
export class Certificates {
  /** Whether handshakes offer HTTP/2. The listener sets it before the first one. */
  offersHttp2 = true
  readonly #keys: SealKeys
  readonly #ticketKeys: TicketKeys
  readonly #onSecure: (socket: TLSSocket) => void
  readonly #onFailure: (socket: TLSSocket, error: Error) => void
  readonly #entries = new Map<string, Entry>()
  readonly #unusable = new Map<string, QuarantinedDefinition>()
  readonly #epochMs: () => number
  readonly #fallback: Entry | null
  #byPort: ReadonlyMap<number, Hosts> = new Map()
  /** Certificates that are ignored for a host, because their `clients` differ from another one's. */
  #conflicts: readonly QuarantinedDefinition[] = []
  /** Whether any host requires a client certificate. */
  #requiresAny = false
  /** An IP address that has a Certificate, for the ports that have one. */
  readonly #someAddress = new WeakMap<Hosts, string>()

  constructor(parts: {
    readonly keys: SealKeys
    readonly epochMs: () => number
    /** A certificate with its key as PEM, for hosts that no Certificate serves. Null: their handshakes fail. */
    readonly fallback?: string | null
    /** Shared by all workers, because a client may return to any of them. */
    readonly ticketKeys: TicketKeys
    /** Called after each handshake. */
    readonly onSecure: (socket: TLSSocket) => void
    /** Called when a handshake fails. The socket is closed afterwards. */
    readonly onFailure: (socket: TLSSocket, error: Error) => void
  }) {
    this.#onFailure = parts.onFailure
    this.#keys = parts.keys
    this.#epochMs = parts.epochMs
    this.#ticketKeys = parts.ticketKeys
    this.#onSecure = parts.onSecure
    const pem = parts.fallback ?? null
    this.#fallback = pem === null ? null : this.#buildEntry('', { certificate: pem, key: pem })
  }

  /** Extracts the Certificates from changed definitions. Returns those that cannot be used. Never throws. */
  adopt({ puts, deletes }: ParsedChange): readonly QuarantinedDefinition[] {
    let isChanged = false
    for (const { kind, name } of deletes) {
      if (kind !== 'Certificate') continue
      this.#unusable.delete(name)
      isChanged = this.#entries.delete(name) || isChanged
    }
    for (const { kind, name, spec } of puts) {
      if (kind !== 'Certificate') continue
      this.#put(name, spec)
      isChanged = true
    }
    if (isChanged) this.#index()
    return [...this.#unusable.values(), ...this.#conflicts]
  }

  /**
   * Returns the certificates for a handshake: those of the host, else the default ones, else null. Of each key type, it selects the
   * one that is valid now and expires last.
   */
  find(serverName: string | null, port: number): ShownCertificate | null {
    const group = this.#findGroup(serverName ?? DEFAULT_HOST, port)
    if (group === undefined) return this.#fallback && this.#shown([this.#fallback])
    const nowMs = this.#epochMs()
    const isValid = (entry: Entry): boolean =>
      entry.validFromMs <= nowMs && nowMs <= entry.validToMs
    const valid = group.some(isValid)
      ? group.filter(isValid)
      : this.#findWildcards(serverName ?? '', port).filter(
          (entry) => isValid(entry) && entry.rules === group[0].rules,
        )
    const [first = group[0], ...others] = valid.filter(
      (entry, at) => valid.findIndex(({ keyType }) => keyType === entry.keyType) === at,
    )
    return first.cert === '' ? null : this.#shown([first, ...others])
  }

  /**
   * Like `find`, for a client that calls an IP address and therefore sends no server name (RFC 6066 3). Behind NAT, the address
   * of the listener is not the one that it called. So without a default, any Certificate for an address is better than none.
   */
  findByAddress(localAddress: string, port: number): ShownCertificate | null {
    const address = localAddress.replace(/^::ffff:/, '')
    const hosts = this.#hostsOn(port)
    if (hosts.has(address)) return this.find(address, port)
    return this.find(hosts.has(DEFAULT_HOST) ? null : (this.#someAddress.get(hosts) ?? null), port)
  }

  /** Whether the host of a request requires a client certificate on its port. */
  requiresClient({ host, localPort }: CertifiedRequest): boolean {
    return this.#requiresAny && this.#findGroup(host, localPort)?.[0].mode === 'require'
  }

  /**
   * Returns the client certificate of a request, if it is valid now for the request's host. One connection may carry requests
   * for several hosts, and may outlive the certificate or the trust in its authority.
   */
  clientOf({ host, localPort, tls }: CertifiedRequest): TlsFacts['client'] {
    if (tls === null || tls.client === null || tls.client.validToMs < this.#epochMs()) return null
    const group = this.#findGroup(host, localPort)
    if (group === undefined || !isFor(group, host, tls)) return null
    return group[0].authorities?.trust(tls.client) === true ? tls.client : null
  }

  /**
   * Whether the request needs a new connection for its host. True if the client certificate is not valid here, or if the handshake was
   * for another host and this host asks for a certificate.
   */
  needsOwnHandshake(request: CertifiedRequest): boolean {
    const { host, localPort, tls } = request
    if (tls === null) return false
    if (tls.client !== null) return this.clientOf(request) === null
    const group = this.#findGroup(host, localPort)
    return group !== undefined && group[0].mode !== 'none' && !isFor(group, host, tls)
  }

  #hostsOn(port: number): Hosts {
    return this.#byPort.get(port) ?? this.#byPort.get(OTHER_PORTS) ?? NO_HOSTS
  }

  #findGroup(named: string, port: number): Group | undefined {
    const host = withoutDot(named)
    const hosts = this.#hostsOn(port)
    return hosts.get(host) ?? hosts.get(coveringWildcard(host)) ?? hosts.get(DEFAULT_HOST)
  }

  #findWildcards(host: string, port: number): readonly Entry[] {
    return this.#hostsOn(port).get(coveringWildcard(withoutDot(host))) ?? []
  }

  #put(name: string, spec: CertificateSpec): void {
    try {
      this.#entries.set(name, this.#entryWithPrevious(name, spec))
      this.#unusable.delete(name)
    } catch (error) {
      // The previous version stays in use.
      const reason = describeError(error)
      this.#unusable.set(name, { kind: 'Certificate', name, reason })
      if (spec.clients !== undefined) this.#closeHosts(name, spec)
    }
  }

  /**
   * Applies `clients` of an unusable Certificate, unless its previous version already does. Its hosts then have no handshakes.
   * Otherwise a missing seal key would open them to clients without a certificate.
   */
  #closeHosts(name: string, spec: CertificateSpec): void {
    const scopeOf = (entry?: Entry): string =>
      JSON.stringify([entry?.rules, entry?.hosts, entry?.spec.ports])
    try {
      const { status: _status, ...rest } = spec
      const hosts = [...hostsOfCertificate(spec)]
      const closed = this.#buildEntry(name, { ...rest, hosts, certificate: '' })
      if (scopeOf(closed) !== scopeOf(this.#entries.get(name))) this.#entries.set(name, closed)
    } catch {
      // Its hosts or authorities cannot be read, which validation rules out.
    }
  }

  #entryWithPrevious(name: string, spec: CertificateSpec): Entry {
    const { status, ...rest } = spec
    // Throws for a secret that the issuer cannot open here, so that operators see the reason.
    mapSecrets(spec, issuerSecrets(), (value, path) =>
      decryptSecret(this.#keys, { kind: 'Certificate', name, path }, value),
    )
    if (status?.previous === undefined) return this.#buildEntry(name, spec)
    const { hosts: left, certificate, key } = status.previous
    const { own = [], hosts = [] } = Object.groupBy(hostsOfCertificate(spec), (host) =>
      left.includes(host) ? 'hosts' : 'own',
    )
    const previous = { ...rest, default: false, hosts, certificate, key }
    return {
      ...this.#buildEntry(name, { ...spec, hosts: own }),
      previous: this.#buildEntry(name, previous, 'spec.status.previous.key'),
    }
  }

  #buildEntry(name: string, spec: CertificateSpec, keyPath = 'spec.key'): Entry {
    const place = { kind: 'Certificate', name, path: keyPath }
    const { certificate: cert = '', clients } = spec
    const key = cert === '' ? '' : decryptSecret(this.#keys, place, spec.key)
    // Servers are created at the first handshake, which is too late to keep the previous version.
    const fault = cert === '' ? null : pairFault(cert, key)
    if (fault !== null) throw new Error(`spec.${fault.path}: ${fault.message}`)
    const leaf = cert === '' ? null : new X509Certificate(cert)
    // A host that is still being ordered stays with its wildcard or the default, unless that would bypass `clients`.
    const isReady = (host: string): boolean =>
      leaf !== null && (!hasIssuer(spec) || host === DEFAULT_HOST || coversHost(leaf, host))
    return {
      name,
      spec,
      cert,
      key,
      keyType: leaf?.publicKey.asymmetricKeyType,
      hosts: servedHosts(spec).filter((host) => clients !== undefined || isReady(host)),
      validFromMs: leaf?.validFromDate.getTime() ?? 0,
      validToMs: leaf?.validToDate.getTime() ?? 0,
      mode: clients?.mode ?? 'none',
      authorities: clients === undefined ? null : new Authorities(clients.authorities),
      rules: clientRulesText(clients),
      shown: [],
    }
  }

  #shown(entries: Group): ShownCertificate {
    const [first] = entries
    const known = first.shown.find(
      (each) =>
        each.entries.length === entries.length &&
        each.entries.every((entry, at) => entry === entries[at]),
    )
    if (known !== undefined) return known
    const servers = new Map<Buffer, Server>()
    const serverFor = (ticket: Uint8Array | null): Server => {
      const ticketKey = this.#ticketKeys.keyFor(ticket)
      const made = servers.get(ticketKey)
      if (made !== undefined) return made
      for (const old of servers.keys()) if (!this.#ticketKeys.isKnown(old)) servers.delete(old)
      const server = this.#makeServer(entries, ticketKey)
      servers.set(ticketKey, server)
      return server
    }
    const { name, mode, authorities } = first
    const shown = { name, mode, authorities: authorities?.pem ?? null, serverFor, entries }
    first.shown = [shown, ...first.shown].slice(0, COMBINATIONS_MAX)
    return shown
  }

  #makeServer(entries: Group, ticketKey: Buffer): Server {
    const [{ name, spec }] = entries
    const { clients, ocsp } = spec
    const server = createServer(
      {
        cert: entries.map((entry) => entry.cert),
        key: entries.map((entry) => entry.key),
        minVersion: entries.some((entry) => entry.spec.minVersion === '1.3')
          ? 'TLSv1.3'
          : 'TLSv1.2',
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
    server.on('tlsClientError', (error, socket) => {
      this.#onFailure(socket, error)
      socket.destroy()
    })
    // Node does not report which of several certificates a handshake uses.
    if (ocsp !== undefined && entries.length === 1) {
      const response = detachBytes(Buffer.from(ocsp, 'base64'))
      server.on('OCSPRequest', (_certificate, _issuer, answer) => answer(null, response))
    }
    return server
  }

  /** Nodes refuse Certificates with different `clients` for one host. If some arrive anyway, the strictest one counts. */
  #index(): void {
    const all = [...this.#entries.values()].flatMap((each) =>
      each.previous ? [each, each.previous] : each,
    )
    const entries = all.toSorted(
      (a, b) =>
        MODES.indexOf(b.mode) - MODES.indexOf(a.mode) ||
        Number(a.spec.ports === undefined) - Number(b.spec.ports === undefined) ||
        b.validToMs - a.validToMs ||
        (a.name < b.name ? -1 : 1),
    )
    const conflicts = new Map<string, QuarantinedDefinition>()
    this.#byPort = new Map(
      byPort(entries)
        .entries()
        .map(([port, here]) => [port, this.#indexPort(here, conflicts)]),
    )
    this.#conflicts = [...conflicts.values()]
    this.#requiresAny = entries.some(({ mode }) => mode === 'require')
  }

  #indexPort(entries: readonly Entry[], conflicts: Map<string, QuarantinedDefinition>): Hosts {
    const byHost = new Map<string, Group>()
    for (const entry of entries) {
      for (const host of entry.hosts) {
        // Many certificates list an address incidentally. Only an explicit `hosts` entry may override a default that requires client
        // certificates.
        const isIncidental =
          isIP(host) !== 0 && entry.spec.hosts === undefined && entry.mode !== 'require'
        if (isIncidental && byHost.get(DEFAULT_HOST)?.[0].mode === 'require') continue
        const group = byHost.get(host)
        if (group === undefined) byHost.set(host, [entry])
        else if (group[0].rules === entry.rules) group.push(entry)
        else {
          const reason = `spec.clients: ${differingClients(group[0].name, host)}`
          conflicts.set(entry.name, { kind: 'Certificate', name: entry.name, reason })
        }
      }
    }
    const address = byHost.keys().find((host) => isIP(host) !== 0)
    if (address !== undefined) this.#someAddress.set(byHost, address)
    return byHost
  }
}

/**
 * Whether the handshake was for this host, or used a Certificate that serves it. The Certificate may have been replaced by one
 * with another name since, and many clients keep connections for days.
 */
function isFor(group: Group, host: string, tls: TlsFacts): boolean {
  return tls.serverName === withoutDot(host) || group.some(({ name }) => name === tls.certificate)
}

/** Removes a final dot: `a.test.` is the host `a.test`. */
function withoutDot(host: string): string {
  return host.endsWith('.') ? host.slice(0, -1) : host
}
