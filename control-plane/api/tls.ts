import { closedOnError } from '#shared/net/closed-on-error.ts'
import type { Peer } from './cluster/vouching.ts'
import type { Server, ServerOptions } from 'node:http'
import { createServer } from 'node:https'
import type { Socket } from 'node:net'
import { createSecureContext, type TLSSocket } from 'node:tls'
import { verifyCertificate } from '#shared/callers/certificate.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { NodeCredentials, PairSource, Proof, Revocations } from '../ports.ts'
import type { RequestHead } from './request-head.ts'
import { scheduleHandshakes } from './connections.ts'
import { API_HEADERS_MS_MAX } from './bounds.ts'
import { LINK_SWEEP_MS } from '../base/peer-bounds.ts'

/** Server name that nodes use to get each other's certificate of the cluster authority. */
export const NODE_SERVER_NAME = 'node.raftway.internal'

/** TLS dependencies of the API. */
export type ApiTls = {
  readonly credentials: NodeCredentials
  readonly revocations: Revocations
  /** Certificate for clients instead of the node's own; null for none. */
  readonly given: PairSource | null
  /** Certificate for clients that do not support Ed25519. Null with `given`. */
  readonly forBrowsers: PairSource['pair'] | null
  /** Whether the port also accepts plain HTTP. */
  readonly allowsPlainHttp: boolean
}

/** OpenSSL picks the certificate by the first of these that the client supports. Only browsers get the second. */
const SIGNATURES = 'ed25519:ecdsa_secp256r1_sha256:ecdsa_secp384r1_sha384:rsa_pss_rsae_sha256'

/**
 * Creates an HTTPS server. Client certificates are optional. The server's certificate can be replaced while it runs;
 * existing connections keep the old one.
 */
export function createTlsServer(options: ServerOptions, tls: ApiTls): Server {
  const { credentials, given, forBrowsers } = tls
  const ca = credentials.authority.toString()
  const context = () => {
    const { key, cert } = (given ?? credentials).pair
    if (forBrowsers === null) return { key, cert, ca }
    const pairs = { key: [forBrowsers.key, key], cert: [forBrowsers.cert, cert] }
    return { ...pairs, ca, sigalgs: SIGNATURES, honorCipherOrder: true }
  }
  const server = createServer({
    ...options,
    ...context(),
    requestCert: true,
    // The API refuses an invalid certificate itself, with a readable reason.
    rejectUnauthorized: false,
    minVersion: 'TLSv1.2',
    handshakeTimeout: API_HEADERS_MS_MAX,
    SNICallback: (name, choose) => {
      if (given === null || name !== NODE_SERVER_NAME) return choose(null)
      choose(null, createSecureContext({ ...credentials.pair, ca }))
    },
  })
  scheduleHandshakes(server, tls)
  // After a TLS error, no error response can reach the client.
  server.on('secureConnection', closedOnError)
  const stop = (given ?? credentials).onRenewal(() => server.setSecureContext(context()))
  server.once('close', stop)
  return server
}

/**
 * Identifies the peers of API connections by their certificates. A connection is closed when its certificate expires or
 * is revoked, even if calls are pending.
 */
export class ClientCertificates {
  readonly #tls: ApiTls
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #proofs = new WeakMap<RequestHead['socket'], Proof>()
  /** Connections with a valid client certificate. */
  readonly #sockets = new Set<Socket>()
  readonly #stops: (() => void)[]

  constructor(tls: ApiTls, services: { readonly clock: Clock; readonly logger: Logger }) {
    this.#tls = tls
    this.#clock = services.clock
    this.#logger = services.logger
    this.#stops = [
      tls.revocations.onChange(() => this.#sweep()),
      services.clock.every(LINK_SWEEP_MS, () => this.#sweep()),
    ]
  }

  /** Tracks the connections of a server until it closes. Must be called before other listeners are added. */
  follow(server: Server): void {
    server.prependListener('secureConnection', (socket: TLSSocket) => this.#onConnection(socket))
    server.once('close', () => {
      for (const stop of this.#stops) stop()
    })
  }

  /** The verified identity of a connection's peer. A certificate that has since been revoked is ignored. */
  readPeerProof(socket: RequestHead['socket']): Proof {
    const proof = this.#proofs.get(socket) ?? { type: 'no-certificate' }
    return proof.type === 'certificate' ? this.#recheck(proof) : proof
  }

  /** The peer for the authenticator. Throws UNAUTHENTICATED with the reason if its certificate is not valid. */
  resolvePeer({ socket }: RequestHead): Peer | null {
    const proof = this.readPeerProof(socket)
    if (proof.type === 'refused') {
      throw new RaftwayError('UNAUTHENTICATED', `The caller is refused: ${proof.reason}.`)
    }
    if (proof.type !== 'certificate') return null
    const { role, name, nodeId, token, validToMs } = proof.certificate
    const isRevoked = (): boolean => this.readPeerProof(socket).type === 'refused'
    return { role, name, nodeId, token, validToMs, isRevoked }
  }

  #onConnection(socket: TLSSocket): void {
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) return
    const { credentials } = this.#tls
    const verdict = verifyCertificate(certificate, credentials.authority, this.#clock.now())
    if (!verdict.ok) {
      this.#proofs.set(socket, { type: 'refused', reason: verdict.reason })
      return
    }
    const proof = this.#recheck({ type: 'certificate', certificate: verdict.identity })
    this.#proofs.set(socket, proof)
    // The peer gets a readable refusal, so the connection can stay open.
    if (proof.type === 'refused') return
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
  }

  #sweep(): void {
    for (const socket of this.#sockets) {
      const proof = this.#proofs.get(socket)
      if (proof?.type !== 'certificate') continue
      const current = this.#recheck(proof)
      if (current.type !== 'refused') continue
      const { role, name } = proof.certificate
      this.#logger.info({ role, name }, `closing a connection: ${current.reason}`)
      socket.destroy()
    }
  }

  #recheck(proof: Extract<Proof, { type: 'certificate' }>): Proof {
    const { certificate } = proof
    const revoked = this.#tls.revocations.reasonFor(certificate)
    if (revoked !== null)
      return { type: 'refused', reason: `its certificate is revoked: ${revoked}` }
    if (this.#clock.now() <= certificate.validToMs) return proof
    return { type: 'refused', reason: 'its certificate has expired' }
  }
}
