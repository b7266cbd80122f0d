import { addAbortListener } from 'node:events'
import { Agent, buildConnector } from 'undici'
import { verifyCertificate } from '#shared/callers/certificate.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { ResponseContent } from '../response.ts'
import type { Clock } from '../../base/clock.ts'
import { NOT_CONNECTED, type ForwardedRequest, type ForwardPort } from './forward.ts'
import type { StateReader } from '../../ports.ts'
import { NODE_SERVER_NAME, type ApiTls } from '../tls.ts'
import { FORWARD_MS_MAX } from '../bounds.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** Connections to the leader for forwarded calls. Further calls wait for a free one. */
export const FORWARD_CONNECTIONS_MAX = 256
const FORWARD_CONNECT_MS_MAX = 3_000
/** Response headers that are passed on to the client. */
const PASSED_HEADERS = ['etag', 'retry-after'] as const

export type LeaderClientOptions = {
  readonly tls: ApiTls | null
  readonly clock: Clock
  readonly plane: { readonly state: Pick<StateReader, 'membershipOf'> }
}

/** Sends forwarded calls over pooled connections. With `tls`, uses mutual TLS and accepts only nodes of this cluster. */
export class LeaderClient implements ForwardPort {
  readonly #agent: Agent

  constructor(options: LeaderClientOptions) {
    const connect = connectorToNodes(options)
    this.#agent = new Agent({
      connections: FORWARD_CONNECTIONS_MAX,
      connect: (to, callback) =>
        connect(to, (...outcome) => {
          const [cause] = outcome
          if (cause === null) return callback(...outcome)
          callback(
            Object.assign(new Error(cause.message, { cause }), { code: NOT_CONNECTED }),
            null,
          )
        }),
      headersTimeout: FORWARD_MS_MAX,
      bodyTimeout: FORWARD_MS_MAX,
    })
  }

  async send(request: ForwardedRequest): Promise<ResponseContent> {
    const { promise: aborted, reject } = Promise.withResolvers<never>()
    // undici rejects an aborted request only once it has a connection, which a leader that is cut off never accepts.
    using _ = addAbortListener(request.signal, () => reject(request.signal.reason))
    return await Promise.race([this.#request(request), aborted])
  }

  async #request(request: ForwardedRequest): Promise<ResponseContent> {
    const { origin, target, method, headers, body, signal } = request
    const reply = await this.#agent.request({
      origin,
      path: target,
      method,
      headers,
      body: body.length === 0 ? null : body,
      signal,
    })
    const bytes = Buffer.from(await reply.body.arrayBuffer())
    const passed: Record<string, string> = {}
    for (const name of PASSED_HEADERS) {
      const value = reply.headers[name]
      if (typeof value === 'string') passed[name] = value
    }
    const contentType = reply.headers['content-type']
    return {
      status: reply.statusCode,
      revision: Number(reply.headers['raftway-revision'] ?? 0),
      body: bytes,
      ...(typeof contentType === 'string' ? { contentType } : {}),
      headers: passed,
    }
  }

  async close(): Promise<void> {
    await this.#agent.destroy()
  }
}

/** Connects to the APIs of other nodes. With `tls`, uses mutual TLS and accepts only nodes of this cluster. */
export function connectorToNodes(options: LeaderClientOptions): buildConnector.connector {
  const { tls } = options
  return tls === null
    ? buildConnector({ timeout: FORWARD_CONNECT_MS_MAX })
    : nodeConnector(tls, options)
}

/**
 * Connects to the API of another node with this node's latest certificate. The other node presents its cluster
 * certificate for NODE_SERVER_NAME, even if clients get a different one. It must be a member; its host name does not
 * matter.
 */
function nodeConnector(
  tls: ApiTls,
  { clock, plane }: Omit<LeaderClientOptions, 'tls'>,
): buildConnector.connector {
  return (options, callback) => {
    const { credentials, revocations } = tls
    const connect = buildConnector({
      ...credentials.pair,
      ca: credentials.authority.toString(),
      timeout: FORWARD_CONNECT_MS_MAX,
      allowH2: false,
      checkServerIdentity: (_host, { raw }) => {
        const certificate = readCertificate(raw)
        if (certificate === null) return new Error('it presented no certificate')
        const verdict = verifyCertificate(certificate, credentials.authority, clock.now())
        if (!verdict.ok) return new Error(verdict.reason)
        const reason = revocations.reasonFor(verdict.identity)
        if (reason !== null) return new Error(`its certificate is revoked: ${reason}`)
        const { nodeId, name } = verdict.identity
        if (nodeId === null) return new Error('it is not a node')
        // A certificate does not prove membership: it is issued before a node joins.
        const isMember = plane.state.membershipOf(nodeId) === 'member'
        return isMember ? undefined : new Error(`${name} is not a member of this cluster`)
      },
    })
    // A node on loopback advertises http for its clients. Its port accepts TLS too.
    connect({ ...options, protocol: 'https:', servername: NODE_SERVER_NAME }, (...outcome) => {
      const [error] = outcome
      if (error === null) return callback(...outcome)
      const detail = `${options.hostname}: ${describeError(error)}`
      callback(new RaftwayError('PEER_UNREACHABLE', detail, { cause: error }), null)
    })
  }
}
