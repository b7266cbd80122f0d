import type { Server } from 'node:tls'
import { reply, type Reply } from '#gateway/http/reply.ts'
import type { WorkerHost } from '#gateway/process/extensions.ts'
import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { detachBytes } from '#shared/base/detach.ts'
import { describeError } from '#shared/base/errors.ts'
import type { ConfigChange } from '#shared/definitions/config-watch.ts'
import type { Challenge } from './challenge.ts'
import { TLS_HANDSHAKE_MS_MAX } from '#gateway/downstream/client-bounds.ts'

const PREFIX = '/.well-known/acme-challenge/'
const HEADERS = { 'Content-Type': 'application/octet-stream', 'Cache-Control': 'no-store' }
const PROTOCOL = 'acme-tls/1'

/** Answers the challenges of Certificates. Other tokens and names go to the routes and Streams, because a target may run its own client. */
export function start({ config, options, services, warn }: WorkerHost): void {
  const pending = new PendingChallenges(options.sealKeys)
  config.watch(['Certificate'], (change) => pending.adopt(change))
  services.provide('reservedPaths', pending)
  services.provide('tlsProtocol', {
    name: PROTOCOL,
    accept(socket, serverName) {
      const server = pending.findServer(serverName ?? '')
      void server
        ?.then((ready) => ready.emit('connection', socket))
        .catch((error: unknown) => {
          warn(
            { serverName, reason: describeError(error) },
            'cannot answer a TLS-ALPN-01 challenge',
          )
          socket.destroy()
        })
      return server !== undefined
    },
  })
}

type TlsChallenge = Extract<Challenge, { type: 'tls-alpn-01' }>

/** The pending challenges of types HTTP-01 (RFC 8555 8.3) and TLS-ALPN-01 (RFC 8737). */
class PendingChallenges {
  readonly #keys: SealKeys
  readonly #byCertificate = new Map<string, readonly Challenge[]>()
  /** By path. */
  readonly #replies = new Map<string, Reply>()
  /** By server name. Each creates its server on first use. */
  readonly #servers = new Map<string, () => Promise<Server>>()

  constructor(keys: SealKeys) {
    this.#keys = keys
  }

  adopt({ puts, deletes }: ConfigChange<'Certificate'>): void {
    for (const { name } of deletes) this.#byCertificate.delete(name)
    for (const { name, spec } of puts) {
      const challenges = spec.status?.challenges ?? []
      if (challenges.length === 0) this.#byCertificate.delete(name)
      else this.#byCertificate.set(name, challenges)
    }
    this.#replies.clear()
    this.#servers.clear()
    for (const [name, challenges] of this.#byCertificate)
      for (const [at, challenge] of challenges.entries()) this.#add(name, at, challenge)
  }

  findReply(path: string): Reply | undefined {
    return this.#replies.size === 0 ? undefined : this.#replies.get(path)
  }

  findServer(serverName: string): Promise<Server> | undefined {
    return this.#servers.get(serverName)?.()
  }

  #add(name: string, at: number, challenge: Challenge): void {
    if (challenge.type === 'http-01') {
      const body = detachBytes(challenge.response)
      this.#replies.set(PREFIX + challenge.token, reply({ headers: HEADERS, body }))
      return
    }
    let server: Promise<Server> | undefined
    this.#servers.set(
      challenge.serverName,
      () => (server ??= this.#createServer(name, at, challenge)),
    )
  }

  async #createServer(
    name: string,
    at: number,
    { certificate, key }: TlsChallenge,
  ): Promise<Server> {
    // A gateway without TLS never loads it.
    const { createServer } = await import('node:tls')
    const place = { kind: 'Certificate', name, path: `spec.status.challenges.${at}.key` }
    const options = {
      cert: certificate,
      key: decryptSecret(this.#keys, place, key),
      ALPNProtocols: [PROTOCOL],
      handshakeTimeout: TLS_HANDSHAKE_MS_MAX,
    }
    // The handshake is the whole proof. The connection carries no requests.
    const server = createServer(options, (socket) => socket.on('error', () => {}).destroySoon())
    return server.on('tlsClientError', (_error, socket) => socket.destroy())
  }
}
