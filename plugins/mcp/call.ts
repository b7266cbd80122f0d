import { sameJson } from 'raftway/content'
import {
  encodeHeaderValue,
  RequestState,
  type Exchange,
  type PluginServices,
  type Reply,
  type RequestContext,
  type StreamedBody,
  type WholeBody,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import { FollowUps, readTag, TAG_MARK } from './follow-ups.ts'
import { eventFilter, jsonFilter } from './message-filters.ts'
import {
  encodeName,
  isRepeatableMethod,
  operationOfHeaders,
  type McpOperation,
} from './operation.ts'
import { isEncoded, MCP_MESSAGE_BYTES_MAX, readOperations, readStrictly } from './messages.ts'
import type { McpSession, McpSessions } from './sessions.ts'

/** Longest `server/discover` message that is exempt from limits and quotas. */
export const MCP_FREE_BYTES_MAX = 16 * 1_024
/** Longest method or name from an MCP message in an access record. Longer ones are truncated. */
export const MCP_NAME_CHARS_MAX = 256

/** MCP clients open one stream for notifications, and never open a second one. It may be silent for days. */
const EVENTS_IDLE_MS = 2 ** 31 - 1

/** Methods whose response may have a `requestState` or a task id. */
const CONTINUED = /^(?:tools\/call|prompts\/get|resources\/read|subscriptions\/listen|tasks\/.+)$/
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
  /** The tagged task id in `Mcp-Name`. */
  readonly task: ReturnType<typeof readTag>
  /** Limits do not count it: a client that is rejected while it connects falls back to an old version permanently. */
  readonly isFree: boolean
  method: string | null
  name: string | null
  readonly #exchange: Exchange
  readonly #sessions: McpSessions
  readonly #services: PluginServices
  readonly #isForeign: boolean
  #followUps: FollowUps | null = null
  /** The operation of a message that may be free, as the client sent it. */
  #received: readonly McpOperation[] = []
  /** `method` and `name` come from the body. */
  #isRead = false
  /** The body is buffered, so that `prepare` can read it. */
  #isBuffered = false

  constructor(exchange: Exchange, sessions: McpSessions, services: PluginServices) {
    const given = exchange.header(SESSION)
    this.session = given === undefined ? null : sessions.read(given)
    this.#isForeign = given !== undefined && this.session === null
    this.#exchange = exchange
    this.#sessions = sessions
    this.#services = services
    const { method, name } = operationOfHeaders(exchange)
    this.method = method
    this.name = name
    this.task = method?.startsWith('tasks/') ? readTag(name, sessions) : null
    // `reader` checks that the body matches.
    this.isFree = method === 'server/discover' && this.#hasBodyUpTo(MCP_FREE_BYTES_MAX)
  }

  /** Restores the target's own session id or task id. Returns a reply if no target has the session. */
  enter({ outgoing, request }: RequestContext): Reply | undefined {
    if (this.#isForeign) return LOST_SESSION
    if (this.task !== null) request.headers.set('Mcp-Name', encodeName(this.task.value))
    if (this.session === null) return undefined
    request.headers.set('Mcp-Session-Id', encodeHeaderValue(this.session.id))
    outgoing.pinned = { token: this.session.token, lost: LOST_SESSION }
    return undefined
  }

  /** Buffers the body, to read its method and its tags, and to send it again. Null: it is too large, or not a message. */
  reader(context: RequestContext): WholeBody | null {
    const { bodyLength, method } = this.#exchange
    if (method !== 'POST' || (bodyLength ?? 0) > MCP_MESSAGE_BYTES_MAX) return null
    this.#isBuffered = true
    return { bytesMax: MCP_MESSAGE_BYTES_MAX, whole: (body) => this.#receive(body, context) }
  }

  /** Lets limits count a free message that other plugins have turned into another one. */
  recheck({ access, outgoing: { body } }: RequestContext): undefined {
    access.isUncounted &&= body !== null && sameJson(readOperations(body), this.#received)
  }

  /** Returns the filter that tags a response. Null: it needs no tags, or cannot be read. */
  tagger({
    attempt: { token },
    response: { receivedHeaders },
  }: RequestContext): StreamedBody | null {
    const followUps = this.#followUps
    if (followUps === null || token === null || !this.#mayContinue) return null
    if (isEncoded(receivedHeaders.get('content-encoding') ?? undefined)) return null
    const edit = (text: string): string | null => followUps.tag(text, token)
    if (/^text\/event-stream\b/i.test(receivedHeaders.get('content-type') ?? ''))
      return eventFilter(edit, MCP_MESSAGE_BYTES_MAX)
    // The JSON response to `subscriptions/listen` may never end.
    return this.method === 'subscriptions/listen' ? null : jsonFilter(edit, MCP_MESSAGE_BYTES_MAX)
  }

  /** Reads the body as other plugins have left it, and decides on retries and timeouts. */
  prepare({ outgoing, request }: RequestContext): Reply | undefined {
    if (this.#isBuffered && outgoing.body !== null) {
      const body = this.#read(outgoing.body)
      if (!Buffer.isBuffer(body)) return body
      outgoing.body = body
      outgoing.bodyLength = body.length
    }
    if (this.#mayContinue) request.headers.set('Accept-Encoding', 'identity')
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

  get #mayContinue(): boolean {
    return this.session === null && CONTINUED.test(this.method ?? '')
  }

  /** Restores the target's own values in the client's message, and decides whether limits count it. */
  async #receive(body: Buffer, context: RequestContext): Promise<Buffer> {
    const followUps = new FollowUps(body, context, this.#sessions, this.#services)
    this.#followUps = followUps
    const mayBeFree =
      body.includes(TAG_MARK) ||
      (body.length <= MCP_FREE_BYTES_MAX && /list"|"tasks/.test(body.toString()))
    const read = mayBeFree ? readStrictly(body, (name) => this.#exchange.header(name)) : null
    if (!read?.message) return body
    const restored = Buffer.from(JSON.stringify(followUps.untag(read.message)))
    // Servers that share their state can take over from one that is gone.
    if (followUps.target !== null)
      context.outgoing.pinned ??= { token: followUps.target, lost: null }
    this.#received = read.operations
    context.access.isUncounted = await followUps.claim(read.message)
    return restored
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
