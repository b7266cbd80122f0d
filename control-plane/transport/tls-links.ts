import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect, createServer, type TLSSocket } from 'node:tls'
import {
  computeFingerprint,
  verifyCertificate,
  type CertificateIdentity,
} from '#shared/callers/certificate.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import { UnauthenticatedConnections } from '../base/unauthenticated-connections.ts'
import { runInTurn } from '#shared/process/slices.ts'
import {
  ignoreHere,
  listenOn,
  openSocket,
  formatRemote,
  type Link,
  type LinkListener,
  type LinkPort,
} from './links.ts'
import type { Lookup, NodeCredentials, Proof, Revocations } from '../ports.ts'
import {
  LINK_SWEEP_MS,
  PEER_CONNECTIONS_MAX,
  PEER_HELLO_MS_MAX,
  REFUSAL_LOG_MS,
} from '../base/peer-bounds.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** ALPN name of the peer protocol. It lets an API port refuse a connection that is meant for a peer port. */
const PROTOCOL_NAME = 'raftway-peer'
/** First byte of every TLS connection: a handshake record (RFC 8446 5.1). */
const HANDSHAKE_BYTE = 0x16

export type TlsLinkOptions = {
  readonly credentials: NodeCredentials
  readonly revocations: Revocations
  readonly clock: Clock
  readonly logger: Logger
  /** Resolves host names of peers. Default: the system's resolver. */
  readonly lookup?: Lookup
}

/**
 * Mutual TLS 1.3. Both sides need a valid certificate of the cluster authority that is not revoked. A client without a
 * certificate is accepted with the proof `no-certificate`, so that it can request one. A connection is closed when the
 * peer's certificate expires or is revoked.
 */
export function tlsLinks(options: TlsLinkOptions): LinkPort {
  const open = new OpenLinks(options)
  return {
    async connect(peer, signal) {
      const { authority, pair } = options.credentials
      const { lookup = null } = options
      const stream = await secure({ peer, signal, lookup }, { ...pair, ca: pem(authority) })
      const proof = readPeerProof(stream, options)
      if (proof.type === 'certificate' && proof.certificate.role === 'node') {
        open.add(stream, peer, proof.certificate)
        return { stream, remote: peer, proof }
      }
      // The peer must receive this node's certificate before the connection closes, so that it can log who connected.
      stream.destroySoon()
      const reason = proof.type === 'refused' ? proof.reason : 'it is not a node of this cluster'
      throw new RaftwayError('PEER_REFUSED', `${peer}: ${reason}`)
    },
    listen: (at, onLink) => listenSecurely(at, onLink, { options, open }),
  }
}

/**
 * Connections without a client certificate, to nodes whose authority has this fingerprint. Only a node of that cluster
 * can read what is sent. Throws PEER_REFUSED for any other node.
 */
export function pinnedLinks(fingerprint: string, clock: Clock): Pick<LinkPort, 'connect'> {
  return {
    async connect(peer, signal) {
      const stream = await secure({ peer, signal, lookup: null }, {})
      const certificate = stream.getPeerX509Certificate()
      const authority = readCertificate(
        stream.getPeerCertificate(true).issuerCertificate?.raw ?? '',
      )
      const reason = refusalReason({ certificate, authority, fingerprint, nowMs: clock.now() })
      if (reason === null) return { stream, remote: peer, proof: { type: 'plain' } }
      stream.destroy()
      throw new RaftwayError('PEER_REFUSED', `${peer}: ${reason}`)
    },
  }
}

function refusalReason(seen: {
  readonly certificate: X509Certificate | undefined
  readonly authority: X509Certificate | null
  readonly fingerprint: string
  readonly nowMs: number
}): string | null {
  const { certificate, authority, fingerprint, nowMs } = seen
  if (certificate === undefined || authority === null) return 'it presented no cluster authority'
  if (computeFingerprint(authority.raw) !== fingerprint) {
    return 'its cluster authority did not issue the token: it belongs to another cluster'
  }
  const verdict = verifyCertificate(certificate, authority, nowMs)
  if (!verdict.ok) return verdict.reason
  return verdict.identity.role === 'node' ? null : 'it is not a node'
}

/**
 * Resolves after the TLS handshake. Rejects with PEER_REFUSED if the other side does not speak TLS, or is not a peer
 * port.
 */
async function secure(
  to: { readonly peer: string; readonly signal: AbortSignal; readonly lookup: Lookup | null },
  shown: { readonly key?: string; readonly cert?: string; readonly ca?: string },
): Promise<TLSSocket> {
  const { peer, signal } = to
  const socket = await openSocket(peer, signal, to.lookup)
  return new Promise((resolve, reject) => {
    const stream = connect({
      ...shown,
      socket,
      // `readPeerProof` or `refusalReason` verifies the peer instead: the node id in the certificate is more precise than a host
      // name.
      rejectUnauthorized: false,
      ALPNProtocols: [PROTOCOL_NAME],
      minVersion: 'TLSv1.3',
    })
    const onAbort = () => stream.destroy(new Error('gave up connecting'))
    signal.addEventListener('abort', onAbort, { once: true })
    stream.on('error', (error) => reject(toRefusal(peer, error)))
    stream.once('close', () => {
      signal.removeEventListener('abort', onAbort)
      reject(new Error('the connection closed before it was secure'))
    })
    stream.once('secureConnect', () => {
      signal.removeEventListener('abort', onAbort)
      resolve(stream)
    })
    if (signal.aborted) onAbort()
  })
}

/** Handshake errors carry OpenSSL codes. A few of them show what the other side is. */
function toRefusal(peer: string, error: unknown): unknown {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' || code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG') {
    const detail = `${peer}: it does not use TLS on this port, but this node does: start both with --tls on, or neither`
    return new RaftwayError('PEER_REFUSED', detail, { cause: error })
  }
  if (code.endsWith('NO_APPLICATION_PROTOCOL')) {
    return new RaftwayError('PEER_REFUSED', `${peer}: it is not a peer port`, { cause: error })
  }
  if (!code.startsWith('ERR_SSL_')) return error
  return new RaftwayError('PEER_REFUSED', `${peer}: ${describeError(error)}`, { cause: error })
}

function readPeerProof(
  stream: TLSSocket,
  { credentials, revocations, clock }: TlsLinkOptions,
): Proof {
  const certificate = stream.getPeerX509Certificate()
  if (certificate === undefined) return { type: 'no-certificate' }
  const verdict = verifyCertificate(certificate, credentials.authority, clock.now())
  if (!verdict.ok) return { type: 'refused', reason: verdict.reason }
  const reason = revocations.reasonFor(verdict.identity)
  if (reason === null) return { type: 'certificate', certificate: verdict.identity }
  return { type: 'refused', reason: `its certificate is revoked: ${reason}` }
}

/** Open connections with the certificates of their peers. */
class OpenLinks {
  readonly #options: TlsLinkOptions
  readonly #links = new Map<Socket, { readonly remote: string; readonly of: CertificateIdentity }>()

  constructor(options: TlsLinkOptions) {
    this.#options = options
  }

  add(stream: Socket, remote: string, of: CertificateIdentity): void {
    this.#links.set(stream, { remote, of })
    stream.once('close', () => this.#links.delete(stream))
  }

  /** Closes connections whose certificate has expired or was revoked. */
  sweep(): void {
    const { revocations, clock, logger } = this.#options
    for (const [stream, { remote, of }] of this.#links) {
      const revoked = revocations.reasonFor(of)
      if (revoked === null && clock.now() <= of.validToMs) continue
      const reason = revoked === null ? 'has expired' : `is revoked: ${revoked}`
      const level = revoked === null ? 'info' : 'warn'
      logger[level](
        { remote, name: of.name },
        `closing a link: the certificate of ${of.name} ${reason}`,
      )
      stream.destroy(new RaftwayError('PEER_REFUSED', `the certificate of ${of.name} ${reason}`))
    }
  }
}

async function listenSecurely(
  at: Parameters<LinkPort['listen']>[0],
  onLink: (link: Link) => void,
  { options, open }: { readonly options: TlsLinkOptions; readonly open: OpenLinks },
): Promise<LinkListener> {
  const { credentials, revocations, logger } = options
  const context = () => ({ ...credentials.pair, ca: pem(credentials.authority) })
  // This server never listens itself. It gets each socket after its first byte was checked.
  const server = createServer({
    ...context(),
    requestCert: true,
    // The refusal is sent in a frame with its reason, which a TLS alert could not carry.
    rejectUnauthorized: false,
    ALPNProtocols: [PROTOCOL_NAME],
    minVersion: 'TLSv1.3',
    handshakeTimeout: PEER_HELLO_MS_MAX,
  })
  const arriving = new UnauthenticatedConnections(PEER_CONNECTIONS_MAX)
  const refused = refusalLogger(logger)
  server.on('secureConnection', (stream: TLSSocket) => {
    stream.on('error', ignoreHere)
    arriving.markAuthenticated(stream)
    const remote = formatRemote(stream)
    const proof = readPeerProof(stream, options)
    if (proof.type === 'certificate') open.add(stream, remote, proof.certificate)
    // Logged here as well as in the response to hello. The peer may refuse this node too, and disconnect without a
    // hello.
    if (proof.type === 'refused') refused(remote, proof.reason)
    onLink({ stream, remote, proof })
  })
  server.on('tlsClientError', (error, stream) => {
    logger.debug({ err: error, remote: formatRemote(stream) }, 'a TLS handshake failed')
  })
  const listener = await listenOn(at, (socket) => {
    arriving.add(socket)
    const timer = setTimeout(() => socket.destroy(), PEER_HELLO_MS_MAX)
    socket.once('close', () => clearTimeout(timer))
    onFirstByte(socket, (byte) => {
      clearTimeout(timer)
      if (byte === HANDSHAKE_BYTE) {
        // Hundreds of handshakes may start concurrently, and each takes half a millisecond.
        runInTurn(() => void (socket.destroyed || server.emit('connection', socket)))
        return
      }
      arriving.markAuthenticated(socket)
      onLink({ stream: socket, remote: formatRemote(socket), proof: SPEAKS_PLAIN })
    })
  })
  const stops = [
    credentials.onRenewal(() => server.setSecureContext(context())),
    revocations.onChange(() => open.sweep()),
  ]
  const sweeps = setInterval(() => open.sweep(), LINK_SWEEP_MS)
  return {
    at: listener.at,
    async close() {
      for (const stop of stops) stop()
      clearInterval(sweeps)
      arriving.close()
      await listener.close()
    },
  }
}

/** Logs refusals at a limited rate. */
function refusalLogger(logger: Logger): (remote: string, reason: string) => void {
  let reportedMs = -Infinity
  return (remote, reason) => {
    if (performance.now() - reportedMs < REFUSAL_LOG_MS) return
    reportedMs = performance.now()
    logger.warn({ remote }, `rejecting a TLS connection: ${reason}`)
  }
}

const SPEAKS_PLAIN: Proof = {
  type: 'refused',
  reason: 'this node uses TLS on its peer port: start the other one with --tls on',
}

/** Reads the first byte of a connection without consuming it. */
function onFirstByte(socket: Socket, inspect: (byte: number) => void): void {
  socket.once('readable', () => {
    const chunk = socket.read() as Buffer | null
    if (chunk === null) {
      // The peer closed the connection without sending anything.
      socket.destroy()
      return
    }
    socket.unshift(chunk)
    inspect(chunk[0] ?? 0)
  })
}

function pem(certificate: X509Certificate): string {
  return certificate.toString()
}
