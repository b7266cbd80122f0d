import type { Agent } from 'node:http'
import type { Socket } from 'node:net'
import { encodeRecords } from '#shared/records/codec.ts'
import type { ControlAccess } from '../../control/control-access.ts'
import { controlRequest } from '../../control/control-request.ts'
import { refusalText } from '../../control/node-responses.ts'
import {
  BatchRefused,
  mergeBatches,
  type Attempt,
  type Batch,
  type Batches,
  type BatchSender,
} from './batch.ts'

/** How long a node may take to store a batch. */
const DELIVERY_RESPONSE_MS_MAX = 10_000

type NodeResponse = { readonly status: number; readonly text: string }

const REFUSAL_CHARS_MAX = 4_096

type NodeSenderDependencies = {
  /** Name of the gateway. */
  readonly name: string
  /** The nodes, in this gateway's order. */
  readonly urls: readonly string[]
  readonly access: ControlAccess
  /** Called when no node stores analytics, and when the nodes begin to prefer direct writes. */
  readonly onChange: () => void
}

/**
 * Sends batches, merged into one, to the watched node, or to another one if it does not accept them. Each batch lists the nodes that may already have
 * it, so that the cluster counts its records once.
 */
export class NodeSender implements BatchSender {
  /** False while the nodes want to store the records themselves, even if the gateway can write to their store. */
  prefersDirect = true
  readonly #path: string
  readonly #dependencies: NodeSenderDependencies
  readonly #agents = new Map<string, Agent>()
  /** Names of nodes, by origin. */
  readonly #names = new Map<string, string>()
  #watched: string | null = null
  /** Number of failed attempts. It selects the next node. */
  #failures = 0

  constructor(dependencies: NodeSenderDependencies) {
    this.#dependencies = dependencies
    this.#path = `/v1/gateways/${encodeURIComponent(dependencies.name)}/records${dependencies.access.query}`
  }

  /** Sets the node to try first. */
  follow(origin: string | null): void {
    this.#watched = origin
    this.#forgetAgents()
    this.#failures = 0
  }

  /** Whether any node stores analytics. Null if unknown, because a node did not respond. */
  async probe(signal: AbortSignal): Promise<boolean | null> {
    const nothing = { id: 'ask', bytes: encodeRecords([]), sentTo: [] }
    let isKnown = true
    for (const origin of this.#origins()) {
      const response = await this.#post(origin, nothing, { signal, onSent: () => {} }).catch(
        () => null,
      )
      if (response !== null && isTaken(response)) return true
      if (response === null || !isOff(response)) isKnown = false
    }
    return isKnown ? false : null
  }

  async send(batches: Batches, attempt: Attempt): Promise<void> {
    const origins = this.#origins()
    if (origins.length === 0) throw new Error('no node is known yet')
    const batch = await mergeBatches(batches)
    for (let at = 0; at < origins.length; at++) {
      const origin = origins[(this.#failures + at) % origins.length] ?? ''
      const preferredDirect = this.prefersDirect
      const response = await this.#sendTo(origin, batch, attempt)
      if (this.prefersDirect && !preferredDirect) this.#dependencies.onChange()
      if (isTaken(response)) return
      const refusal = refusalText(response.status, response.text)
      if (response.status === 400 || response.status === 413) throw new BatchRefused(refusal)
      if (!isOff(response)) {
        this.#failures += 1
        throw new Error(refusal)
      }
    }
    this.#dependencies.onChange()
    throw new Error('no node keeps analytics')
  }

  close(): Promise<void> {
    for (const agent of this.#agents.values()) agent.destroy()
    this.#agents.clear()
    return Promise.resolve()
  }

  /** New connections present the current certificate. */
  #forgetAgents(): void {
    for (const agent of this.#agents.values())
      if (Object.keys(agent.sockets).length === 0) agent.destroy()
    this.#agents.clear()
  }

  /** Nodes for which this gateway has credentials. */
  #origins(): readonly string[] {
    const { urls, access } = this.#dependencies
    const all = this.#watched === null ? urls : [...new Set([this.#watched, ...urls])]
    return all.filter((origin) => !access.needsPreparing(origin))
  }

  /** Rejects if the outcome is unknown, or if the node cannot be reached. */
  async #sendTo(origin: string, batch: Batch, attempt: Attempt): Promise<NodeResponse> {
    const { signal, noteSentTo } = attempt
    const place = this.#names.get(origin) ?? origin
    const before = batch.sentTo
    if (!before.includes(place)) await noteSentTo([...before, place])
    let isSent = false
    try {
      const response = await this.#post(origin, batch, { signal, onSent: () => (isSent = true) })
      // The node reports that it has not stored the batch.
      if (!isTaken(response) && response.status < 500) isSent = false
      if (response.status === 501 || response.status === 503) isSent = false
      return response
    } catch (error) {
      this.#failures += 1
      this.#agents.delete(origin)
      throw error
    } finally {
      if (!isSent && !before.includes(place)) await noteSentTo(before)
    }
  }

  #post(
    origin: string,
    { id, bytes, sentTo }: Pick<Batch, 'id' | 'bytes' | 'sentTo'>,
    { signal, onSent }: { readonly signal: AbortSignal; readonly onSent: () => void },
  ): Promise<NodeResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<NodeResponse>()
    const request = controlRequest({
      origin,
      path: this.#path,
      method: 'POST',
      headers: {
        'Content-Type': 'application/octet-stream',
        'Content-Length': bytes.length,
        'Raftway-Batch': id,
        ...(sentTo.length === 0 ? {} : { 'Raftway-Batch-Sent-To': sentTo.join(',') }),
      },
      token: this.#dependencies.access.token,
      agent: this.#agentOf(origin),
      silenceMs: DELIVERY_RESPONSE_MS_MAX,
    })
    const stop = (): void => void request.destroy(new Error('the gateway is stopping'))
    signal.addEventListener('abort', stop)
    request.on('socket', (socket: Socket) => {
      if (socket.connecting) socket.once('connect', onSent)
      else onSent()
    })
    request.on('error', reject)
    request.on('close', () => signal.removeEventListener('abort', stop))
    request.on('response', (response) => {
      let text = ''
      response.on('data', (piece: Buffer) => {
        if (text.length < REFUSAL_CHARS_MAX) text += piece.toString('utf8')
      })
      response.on('error', reject)
      response.on('end', () => {
        const node = String(response.headers['raftway-node'] ?? '')
        if (node !== '') this.#names.set(origin, node)
        if (response.statusCode === 204)
          this.prefersDirect = response.headers['raftway-writers'] === 'gateways'
        resolve({ status: response.statusCode ?? 0, text })
      })
    })
    request.end(bytes)
    return promise
  }

  #agentOf(origin: string): Agent {
    const known = this.#agents.get(origin)
    if (known !== undefined) return known
    const agent = this.#dependencies.access.agent(origin, { keepAlive: true, maxSockets: 1 })
    this.#agents.set(origin, agent)
    return agent
  }
}

function isTaken({ status }: NodeResponse): boolean {
  return status >= 200 && status < 300
}

/** Whether the node stores no records: they are disabled, or it has no extension that accepts them. */
function isOff({ status, text }: NodeResponse): boolean {
  return status === 501 || (status === 404 && text.includes('"UNKNOWN_CALL"'))
}
