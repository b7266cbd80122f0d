import { constants, X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import {
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from 'node:tls'
import type { WorkerHost } from '#gateway/process/extensions.ts'
import type { MeshTransport } from '#gateway/upstream/connections/transport.ts'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import { closedOnError } from '#shared/net/closed-on-error.ts'
import {
  isRevoked,
  readMeshIdentity,
  toRevocationList,
  type MeshIdentity,
  type RevocationList,
} from '../identity.ts'
import type { Trust } from '../protocol.ts'
import type { Credential } from './messages.ts'
import { TLS_HANDSHAKE_MS_MAX } from '#gateway/downstream/client-bounds.ts'
import { MESH_SUFFIX } from '#shared/definitions/service-identity.ts'

type OnSecure = (socket: TLSSocket, peer: MeshIdentity) => void

/** The TLS connections of one worker to other gateways, in both directions. It closes those of a peer that is revoked. */
export class Peers {
  readonly #warn: WorkerHost['warn']
  readonly #open = new Map<TLSSocket, MeshIdentity>()
  /** Connections in the handshake, by their remote end. */
  readonly #accepted = new Map<string, OnSecure>()
  #credential: Credential | null = null
  #roots: readonly string[] = []
  #revocations: RevocationList | null = null
  #version = 0
  /** Both are created on first use after a change. */
  #context: SecureContext | null = null
  #server: Server | null = null

  constructor(warn: WorkerHost['warn']) {
    this.#warn = warn
  }

  /** Whether the gateway can prove its identity, and verify that of others. */
  get isReady(): boolean {
    return this.#credential !== null && this.#revocations !== null
  }

  /** New calls use new connections from now on. Open streams continue. */
  setCredential(credential: Credential): void {
    this.#credential = credential
    this.#version += 1
    this.#context = this.#server = null
  }

  setTrust(trust: Trust): void {
    const hasLostRoot = this.#roots.some((root) => !trust.roots.includes(root))
    if (this.#roots.join() !== trust.roots.join()) this.#context = this.#server = null
    this.#roots = trust.roots
    this.#revocations = toRevocationList(trust)
    const keys = hasLostRoot ? trust.roots.map((root) => new X509Certificate(root).publicKey) : null
    for (const [socket, peer] of this.#open) {
      // A stream may outlive its certificate, and then its root. Only a root that retires early ends it.
      const isOrphan =
        peer.validToMs > Date.now() && keys?.some((key) => peer.certificate.verify(key)) === false
      if (isOrphan || isRevoked(peer, this.#revocations)) socket.destroy()
    }
  }

  /** Runs the handshake of a connection to the mesh port. Closes it unless the client is a gateway of the mesh. */
  accept(socket: Socket, onSecure: OnSecure): void {
    socket.on('error', () => {})
    if (!this.isReady) return void socket.destroy()
    const id = identify(socket)
    this.#accepted.set(id, onSecure)
    socket.once('close', () => this.#accepted.get(id) === onSecure && this.#accepted.delete(id))
    ;(this.#server ??= this.#createServer()).emit('connection', socket)
  }

  /** Returns the transport for calls to a service. It accepts only sidecars of that service. */
  createTransport(service: string, affinity: MeshTransport['affinity']): MeshTransport {
    const version = (): number => this.#version
    return {
      service,
      affinity,
      get version() {
        return version()
      },
      tlsOptions: () => ({
        secureContext: (this.#context ??= createSecureContext(this.#buildOptions())),
        servername: service + MESH_SUFFIX,
        rejectUnauthorized: true,
        checkServerIdentity: (_host, { raw }) =>
          this.#checkReplica(new X509Certificate(raw), service),
      }),
      onSocket: (socket) => socket.once('secureConnect', () => this.#track(socket as TLSSocket)), // It uses TLS.
    }
  }

  #buildOptions(): SecureContextOptions {
    if (this.#credential === null) throw new Error('the gateway has no certificate for the mesh')
    const { chain: cert, key } = this.#credential
    // Without tickets no session is resumed, so every connection proves that its certificate is still valid.
    return {
      cert,
      key,
      ca: [...this.#roots],
      minVersion: 'TLSv1.3',
      secureOptions: constants.SSL_OP_NO_TICKET,
    }
  }

  #createServer(): Server {
    const options = {
      ...this.#buildOptions(),
      ALPNProtocols: ['h2', 'http/1.1'],
      allowHalfOpen: true,
      handshakeTimeout: TLS_HANDSHAKE_MS_MAX,
      requestCert: true,
      rejectUnauthorized: true,
    }
    return createServer(options, (socket) => {
      const id = identify(socket)
      const onSecure = this.#accepted.get(id)
      this.#accepted.delete(id)
      const peer = this.#track(closedOnError(socket))
      if (peer === null || onSecure === undefined) socket.destroy()
      else onSecure(socket, peer)
    }).on('tlsClientError', (error, socket) => {
      const { authorizationError } = socket
      socket.destroy()
      // Probes and port scanners close without a handshake.
      if (!authorizationError && 'code' in error && error.code === 'ECONNRESET') return
      const reason = authorizationError
        ? String(authorizationError)
        : describeConnectionFailure(error)
      this.#warn({ reason }, 'a handshake on the mesh port failed; only other gateways can call it')
    })
  }

  #checkReplica(certificate: X509Certificate, service: string): Error | undefined {
    const peer = readMeshIdentity(certificate)
    if (peer?.group !== service)
      return new Error(`the address belongs to ${peer?.group}, not to ${service}`)
    return this.#isRevoked(peer) ? new Error(`the sidecar ${peer.gateway} is revoked`) : undefined
  }

  /** Returns null for a peer that is revoked. */
  #track(socket: TLSSocket): MeshIdentity | null {
    const peer = readMeshIdentity(socket.getPeerX509Certificate())
    if (peer === null) return null
    if (this.#isRevoked(peer)) {
      this.#warn({ peer: peer.gateway, service: peer.group }, 'a revoked gateway has called')
      return null
    }
    this.#open.set(socket, peer)
    socket.once('close', () => this.#open.delete(socket))
    return peer
  }

  #isRevoked(peer: MeshIdentity): boolean {
    return this.#revocations === null || isRevoked(peer, this.#revocations)
  }
}

function identify({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`
}
