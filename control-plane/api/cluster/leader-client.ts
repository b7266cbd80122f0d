import { Agent, buildConnector } from 'undici'
import { judgeCertificate, readCertificate } from '#shared/callers/certificate.ts'
import { describeError, RaftwayError } from '#shared/errors.ts'
import { FORWARD_MS_MAX } from '../../limits.ts'
import type { ResponseContent } from '../response.ts'
import type { Clock } from '../../clock.ts'
import type { ForwardedRequest, ForwardPort } from './forward.ts'
import type { StateReader } from '../../ports.ts'
import { NODE_SERVER_NAME, type ApiTls } from '../tls.ts'
import { LeaderPipeline, PASSED_HEADERS } from './leader-pipeline.ts'

export const API_FAST_BODY_BYTES_MAX = 64 * 1024
/** Connections to the leader for forwarded calls. */
export const FORWARD_CONNECTIONS_MAX = 256
const FORWARD_CONNECT_MS_MAX = 3_000
/** Connections to one leader that pipeline requests. */
const PIPELINES_MAX = 2

export type LeaderClientOptions = {
  readonly tls: ApiTls | null
  readonly clock: Clock
  readonly plane: { readonly state: Pick<StateReader, 'membershipOf'> }
}

/**
 * Sends forwarded calls over HTTP. With `tls`, uses mutual TLS and accepts only nodes of this cluster. Small repeatable
 * calls share a few connections.
 */
export class LeaderClient implements ForwardPort {
  readonly #connect: buildConnector.connector
  readonly #agent: Agent
  /** By the leader's address. */
  readonly #pipelines = new Map<string, Set<LeaderPipeline>>()

  constructor(options: LeaderClientOptions) {
    this.#connect = connectorToNodes(options)
    this.#agent = new Agent({
      connections: FORWARD_CONNECTIONS_MAX,
      connect: this.#connect,
      headersTimeout: FORWARD_MS_MAX,
      bodyTimeout: FORWARD_MS_MAX,
    })
  }

  send(request: ForwardedRequest): Promise<ResponseContent> {
    // A large request would delay those behind it.
    const isShared = request.isRepeatable && request.body.length <= API_FAST_BODY_BYTES_MAX
    return isShared ? this.#pipelineTo(request.origin).send(request) : this.#sendAlone(request)
  }

  /** Returns the pipeline with the fewest pending requests. Opens another one while all are busy. */
  #pipelineTo(origin: string): LeaderPipeline {
    const known = this.#pipelines.get(origin) ?? new Set()
    this.#pipelines.set(origin, known)
    const [least] = [...known].toSorted((a, b) => a.load - b.load)
    if (least !== undefined && (least.load === 0 || known.size >= PIPELINES_MAX)) return least
    const opened: LeaderPipeline = new LeaderPipeline(origin, this.#connect, () => {
      known.delete(opened)
      if (known.size === 0 && this.#pipelines.get(origin) === known) this.#pipelines.delete(origin)
    })
    known.add(opened)
    return opened
  }

  async #sendAlone(request: ForwardedRequest): Promise<ResponseContent> {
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
    for (const known of this.#pipelines.values()) for (const each of known) each.close()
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
        const judged = judgeCertificate(certificate, credentials.authority, clock.now())
        if (!judged.ok) return new Error(judged.reason)
        const reason = revocations.reasonFor(judged.identity)
        if (reason !== null) return new Error(`its certificate is revoked: ${reason}`)
        const { nodeId, name } = judged.identity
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
