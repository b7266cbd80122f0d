import {
  encodeHeaderValue,
  RequestState,
  type Exchange,
  type Reply,
  type RequestContext,
  type WholeBody,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import { isRepeatableMethod, operationOfHeaders, type McpOperation } from './operation.ts'
import { readOperations, readStrictly, STATELESS_SINCE } from './messages.ts'
import type { McpSession, McpSessions } from './sessions.ts'

/** Size of an MCP message that the gateway reads to decide whether it can be retried. @limit Other plugins */
const MCP_READ_BYTES_MAX = 1024 * 1024
/** Longest `server/discover` message that is exempt from limits and quotas. */
export const MCP_FREE_BYTES_MAX = 16 * 1_024
/** Longest method or name from an MCP message in an access record. Longer ones are truncated. */
export const MCP_NAME_CHARS_MAX = 256

/** MCP clients open one stream for notifications, and never open a second one. It may be silent for days. */
const EVENTS_IDLE_MS = 2 ** 31 - 1

const SESSION = 'mcp-session-id'
const UNKNOWN: McpOperation = { method: null, name: null }

/** No target has the session, or the one that had it was removed. MCP clients start a new one after a 404. */
const LOST_SESSION = ownError('NOT_FOUND.mcp-session')
const UNREADABLE = ownError('BAD_REQUEST.mcp-message')
const OTHER_OPERATION = ownError('BAD_REQUEST.mcp-method')

/** Set for requests to an upstream with `mcp: true`. */
export const CALLS = new RequestState<McpCall>()

/** The state of a request to an MCP server (Model Context Protocol, versions 2025-03-26 to 2026-07-28). */
export class McpCall {
  readonly session: McpSession | null
  /** Limits do not count it: a client that is rejected while it connects falls back to an old version permanently. */
  readonly isFree: boolean
  method: string | null
  name: string | null
  readonly #exchange: Exchange
  readonly #isForeign: boolean
  /** `method` and `name` come from the body. */
  #isRead = false
  /** The body is buffered, so that `prepare` can read it. */
  #isBuffered = false

  constructor(exchange: Exchange, sessions: McpSessions) {
    const given = exchange.header(SESSION)
    this.session = given === undefined ? null : sessions.read(given)
    this.#isForeign = given !== undefined && this.session === null
    this.#exchange = exchange
    const { method, name } = operationOfHeaders(exchange)
    this.method = method
    this.name = name
    // `reader` checks that the body matches.
    this.isFree = method === 'server/discover' && this.#hasBodyUpTo(MCP_FREE_BYTES_MAX)
  }

  /** Restores the target's own session id. Returns a reply if no target has the session. */
  enter({ outgoing, request }: RequestContext): Reply | undefined {
    if (this.#isForeign) return LOST_SESSION
    if (this.session === null) return undefined
    request.headers.set('Mcp-Session-Id', encodeHeaderValue(this.session.id))
    outgoing.pinned = { token: this.session.token, lost: LOST_SESSION }
    return undefined
  }

  /** Buffers the body, to read its method and to send it again. Null: that is not needed, or the body is too large. */
  reader(): WholeBody | null {
    if (!this.#hasBodyUpTo(MCP_READ_BYTES_MAX)) return null
    const isNew = (this.#exchange.header('mcp-protocol-version') ?? '') >= STATELESS_SINCE
    const isKnown = isNew && this.session === null && this.method !== null
    if (isKnown && !isRepeatableMethod(this.method)) return null
    this.#isBuffered = true
    return { bytesMax: MCP_READ_BYTES_MAX, whole: (body) => body }
  }

  /** Reads the body as other plugins have left it, and decides on retries and timeouts. */
  prepare({ outgoing }: RequestContext): Reply | undefined {
    if (this.#isBuffered && outgoing.body !== null) {
      const body = this.#read(outgoing.body)
      if (!Buffer.isBuffer(body)) return body
      outgoing.body = body
      outgoing.bodyLength = body.length
    }
    outgoing.isRepeatable = this.#isRead && isRepeatableMethod(this.method)
    if (this.#exchange.method === 'GET' || this.method === 'subscriptions/listen')
      outgoing.idleMs = EVENTS_IDLE_MS
    return undefined
  }

  /** Accepts the messages from a plugin that has read the body. Returns a reply if the headers contradict them. */
  acceptOperations(operations: readonly McpOperation[]): Reply | undefined {
    const { method, name } = operations.length === 1 ? (operations[0] ?? UNKNOWN) : UNKNOWN
    // Routes may match on these headers, and servers of older versions do not compare them.
    const isOther =
      (this.method !== null && this.method !== method) ||
      (this.name !== null && name !== null && this.name !== name)
    this.method = method?.slice(0, MCP_NAME_CHARS_MAX) ?? null
    this.name = name?.slice(0, MCP_NAME_CHARS_MAX) ?? null
    this.#isRead = true
    return isOther ? OTHER_OPERATION : undefined
  }

  #hasBodyUpTo(bytesMax: number): boolean {
    const { bodyLength, method } = this.#exchange
    return method === 'POST' && bodyLength !== null && bodyLength > 0 && bodyLength <= bytesMax
  }

  #read(body: Buffer): Buffer | Reply {
    if (this.#isRead) return body
    if (!this.isFree) return this.acceptOperations(readOperations(body)) ?? body
    const read = readStrictly(body, (name) => this.#exchange.header(name))
    return read === null ? UNREADABLE : (this.acceptOperations(read.operations) ?? read.body)
  }
}
