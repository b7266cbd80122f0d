import type { Agent, ClientRequest, IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { describeError } from '#shared/base/errors.ts'
import { tlsMismatch } from '#shared/net/tls-mismatch.ts'
import { explainWrongPort } from '#shared/protocols/wrong-port.ts'
import { WATCH_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
import { AFFINITY_KEY_HEADER } from '#shared/protocols/affinity-key.ts'
import { LineSplitter } from '#shared/protocols/line-splitter.ts'
import { LINK_PROTOCOL } from '#shared/protocols/link-protocol.ts'
import {
  ANCESTORS_HEADER,
  CLUSTER_ID_HEADER,
  FLEET_SIZE_HEADER,
  WATCH_FORMAT_HEADER,
  watchFormatIssue,
  SECRETS_KEY_HEADER,
  parseAncestors,
  type Ancestor,
} from '#shared/protocols/watch-format.ts'
import { controlRequest } from '../../control/control-request.ts'
import { NodeLink } from '../../control/node-link.ts'
import { isRefusedFor, refusalText } from '../../control/node-responses.ts'

/** How long a gateway waits for a first response to its upgrade. Then it asks for a plain watch. */
const LINK_UPGRADE_MS_MAX = 5_000
/** How long a node may send nothing before the gateway disconnects. Nodes send a bookmark every BOOKMARK_MS. */
export const WATCH_SILENCE_MS_MAX = 25_000

/** Events of a stream: `onOpen`, then lines, then `onEnd` once. Or only `onEnd`. Nothing follows `close`. */
export type WatchStreamHandler = {
  onOpen(node: WatchedNode): void
  /** The bytes are only valid during the call. Return false to end the stream. */
  onLine(line: Buffer): boolean
  onEnd(end: WatchEnd): void
}

/** Node metadata from the response headers. Null: not reported. */
export type WatchedNode = {
  readonly clusterId: string | null
  readonly ancestors: readonly Ancestor[]
  readonly version: string | null
  /** Its newest revision. */
  readonly revision: number | null
  /** See AFFINITY_KEY_HEADER. */
  readonly affinityKey: string | null
  /** See SECRETS_KEY_HEADER. */
  readonly secretsKey: string | null
  /** See FLEET_SIZE_HEADER. Not validated. */
  readonly fleetSize: unknown
  /** The return channel to the node, if it has upgraded the connection. */
  readonly link: NodeLink | null
}

/** Why a watch ended. `isRefused`: the node rejects this gateway's credentials. */
export type WatchEnd = { readonly reason: string; readonly isRefused: boolean }

/** The node to watch, with credentials. `path` is `/v1/watch` with its query. */
export type WatchTarget = {
  readonly origin: string
  readonly path: string
  readonly token: string | null
  readonly agent: Agent
  /** Whether an earlier watch of this address had a link. Then no proxy on the way swallows upgrades. */
  readonly hadLink: boolean
}

/** Bytes of an error response to keep for the log. */
const REFUSAL_BYTES_MAX = 4_096

/**
 * One `GET /v1/watch`, from connection to end. Also ends if the node falls silent. It offers to upgrade the connection
 * to a link. If a proxy refuses or swallows that, it asks again for a plain watch.
 */
export class WatchStream {
  readonly #target: WatchTarget
  readonly #handler: WatchStreamHandler
  readonly #lines = new LineSplitter(WATCH_LINE_BYTES_MAX)
  #request: ClientRequest | null = null
  /** The connection after an upgrade. */
  #socket: Socket | null = null
  #isOver = false

  constructor(target: WatchTarget, handler: WatchStreamHandler) {
    this.#target = target
    this.#handler = handler
  }

  /** Connects. Call it once. */
  open(): void {
    const request = this.#sendRequest({ Connection: 'Upgrade', Upgrade: LINK_PROTOCOL })
    let isSent = false
    let timer: NodeJS.Timeout | undefined
    const requestWithoutLink = (): void => {
      if (this.#isOver || this.#request !== request) return
      const plain = this.#sendRequest({})
      request.destroy()
      plain.on('response', (response) => this.#handleResponse(response))
      plain.on('error', (error) => this.#failed(error))
    }
    request.once('finish', () => {
      isSent = true
      if (!this.#target.hadLink) timer = setTimeout(requestWithoutLink, LINK_UPGRADE_MS_MAX)
    })
    for (const event of ['response', 'close']) request.once(event, () => clearTimeout(timer))
    request.on('upgrade', (response, socket, first) => this.#upgraded(response, socket, first))
    request.on('response', (response) => {
      isSent = false
      const isOfProxy = response.statusCode !== 200 && !('raftway-revision' in response.headers)
      if (isOfProxy) requestWithoutLink()
      else this.#handleResponse(response)
    })
    request.on('error', (error) => {
      if (isSent && !this.#target.hadLink) requestWithoutLink()
      else if (this.#request === request) this.#failed(error)
    })
  }

  /** Closes the stream. Its handler gets no further events. */
  close(): void {
    this.#isOver = true
    this.#request?.destroy()
    this.#socket?.destroy()
  }

  #sendRequest(more: Readonly<Record<string, string>>): ClientRequest {
    this.#request = controlRequest({
      ...this.#target,
      method: 'GET',
      headers: { Accept: 'application/x-ndjson', ...more },
      silenceMs: WATCH_SILENCE_MS_MAX,
    })
    return this.#request.end()
  }

  #failed(error: Error): void {
    const hint = tlsMismatch(error, this.#target.origin)
    this.#end(hint === null ? describeError(error) : `${describeError(error)}: ${hint}`)
  }

  #upgraded(response: IncomingMessage, socket: Socket, first: Buffer): void {
    this.#socket = socket
    socket.on('error', (error) => this.#end(describeError(error)))
    if (this.#isOver) return this.close()
    // The timeout of a socket would start again with each report that this gateway writes.
    socket.setTimeout(0).setNoDelay(true)
    const silent = (): void => this.#end(`no data for ${WATCH_SILENCE_MS_MAX} ms`)
    const timer = setTimeout(silent, WATCH_SILENCE_MS_MAX)
    socket.once('close', () => clearTimeout(timer))
    socket.unshift(first)
    socket.on('data', () => timer.refresh())
    this.#follow(response, socket, new NodeLink(socket))
  }

  #handleResponse(response: IncomingMessage): void {
    if (this.#isOver) return
    response.on('error', (error) => this.#end(describeError(error)))
    const wrongPort = explainWrongPort(response, '')
    if (wrongPort !== null) this.#end(wrongPort)
    else if (response.statusCode === 200) this.#follow(response, response, null)
    else this.#refused(response)
  }

  #follow({ headers }: IncomingMessage, lines: Readable, link: NodeLink | null): void {
    const issue = watchFormatIssue(headers[WATCH_FORMAT_HEADER])
    if (issue !== null) return this.#end(issue)
    const { 'raftway-version': version, 'raftway-revision': revision } = headers
    const affinityKey = headers[AFFINITY_KEY_HEADER]
    const secretsKey = headers[SECRETS_KEY_HEADER]
    const clusterId = headers[CLUSTER_ID_HEADER]
    this.#handler.onOpen({
      clusterId: typeof clusterId === 'string' && clusterId.length <= 64 ? clusterId : null,
      ancestors: parseAncestors(headers[ANCESTORS_HEADER]),
      version: typeof version === 'string' ? version : null,
      secretsKey: typeof secretsKey === 'string' ? secretsKey : null,
      affinityKey: typeof affinityKey === 'string' ? affinityKey : null,
      revision:
        typeof revision === 'string' && /^\d{1,15}$/.test(revision) ? Number(revision) : null,
      fleetSize: headers[FLEET_SIZE_HEADER],
      link,
    })
    const onWatchLine = (line: Buffer): boolean => !this.#isOver && this.#handler.onLine(line)
    const onLine = link === null ? onWatchLine : (line: Buffer) => link.read(line, onWatchLine)
    lines.on('data', (piece: Buffer) => {
      if (this.#isOver) return
      // The handler may have closed the stream itself, and logged why.
      if (!this.#lines.push(piece, onLine))
        this.#end('a line of the watch is too long, or could not be followed')
    })
    lines.on('end', () => this.#end('the node ended the watch'))
    lines.on('close', () => this.#end('the connection was interrupted'))
  }

  #refused(response: IncomingMessage): void {
    let text = ''
    response.on('data', (piece: Buffer) => {
      if (text.length < REFUSAL_BYTES_MAX) text += piece.toString('utf8')
    })
    response.on('close', () => {
      const { statusCode: status = 0 } = response
      const wrongPort = explainWrongPort(response, text)
      if (wrongPort !== null) this.#end(wrongPort)
      else this.#end(refusalText(status, text), isRefusedFor(status))
    })
  }

  #end(reason: string, isRefused = false): void {
    if (this.#isOver) return
    this.close()
    this.#handler.onEnd({ reason, isRefused })
  }
}
