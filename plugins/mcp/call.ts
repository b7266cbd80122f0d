import type { Fields } from '../../shared/http1/fields.ts'
import {
  isRepeatableMethod,
  operationOfHeaders,
  type McpOperation,
} from '../../shared/routing/mcp.ts'
import type { McpRequest, RequestContext } from '../../gateway/request/context.ts'
import type { Exchange } from '../../gateway/http/exchange.ts'
import type { WholeBody } from '../../gateway/request/phases/body-filter.ts'
import { errorReply, type Reply } from '../../gateway/http/reply.ts'
import { without } from '../../gateway/http/hop-by-hop.ts'
import type { WorkerMetrics } from '../../gateway/base/metrics/worker-metrics.ts'
import { manifest } from './manifest.ts'
import { readOperations, readStrictly } from './messages.ts'
import type { McpSession, McpSessions } from './sessions.ts'

/** Size of an MCP message that the gateway reads to decide whether it can be retried. @limit Other plugins */
const MCP_READ_BYTES_MAX = 1024 * 1024
/** Longest `server/discover` message that counts for no limit and no quota. */
const MCP_FREE_BYTES_MAX = 16 * 1_024
/** Longest method or name from an MCP message in an access record. The rest is cut off. */
const MCP_NAME_CHARS_MAX = 256

const SESSION = 'mcp-session-id'
const SESSION_FIELD = [SESSION]
/** Since this version, servers refuse a message whose `Mcp-Method` or `Mcp-Name` differs from its body. */
const HEADERS_SINCE = '2026-07-28'
const UNKNOWN: McpOperation = { method: null, name: null }

/** No target has the session, or the one that had it is gone. MCP clients begin a new one after a 404. */
export const LOST_SESSION = errorReply('NOT_FOUND.mcp-session')
const UNREADABLE = errorReply('BAD_REQUEST.mcp-message')
const OTHER_OPERATION = errorReply('BAD_REQUEST.mcp-method')

/** What the gateway knows of a request to an MCP server (Model Context Protocol, versions 2025-03-26 to 2026-07-28). */
export class McpCall implements McpRequest {
  readonly session: McpSession | null
  readonly isFree: boolean
  method: string | null
  name: string | null
  readonly #exchange: Exchange
  readonly #sessions: McpSessions
  readonly #isForeign: boolean
  /** `method` and `name` come from the body. */
  #isRead = false

  constructor(exchange: Exchange, sessions: McpSessions) {
    const given = exchange.header(SESSION)
    this.session = given === undefined ? null : sessions.read(given)
    this.#isForeign = given !== undefined && this.session === null
    this.#exchange = exchange
    this.#sessions = sessions
    const { method, name } = operationOfHeaders(exchange)
    this.method = method
    this.name = name
    // `reader` checks that the body says the same.
    this.isFree = method === 'server/discover' && this.#hasBodyUpTo(MCP_FREE_BYTES_MAX)
  }

  get isRepeatable(): boolean {
    return this.#isRead && isRepeatableMethod(this.method)
  }

  get isListening(): boolean {
    return this.#exchange.method === 'GET' || this.method === 'subscriptions/listen'
  }

  enter(context: RequestContext): Reply | undefined {
    if (this.#isForeign) return LOST_SESSION
    if (this.session === null) return undefined
    context.dropped = [...(context.dropped ?? []), SESSION]
    context.added += `Mcp-Session-Id: ${this.session.id}\r\n`
    return undefined
  }

  reader(): WholeBody | null {
    if (!this.#hasBodyUpTo(MCP_READ_BYTES_MAX)) return null
    const isNew = (this.#exchange.header('mcp-protocol-version') ?? '') >= HEADERS_SINCE
    const isKnown = isNew && this.session === null && this.method !== null
    if (isKnown && !isRepeatableMethod(this.method)) return null
    return { bytesMax: MCP_READ_BYTES_MAX, whole: (body) => this.#read(body) }
  }

  learn(operations: readonly McpOperation[]): Reply | undefined {
    const { method, name } = operations.length === 1 ? (operations[0] ?? UNKNOWN) : UNKNOWN
    // Routes may go by these headers, and servers of older versions do not compare them.
    const isOther =
      (this.method !== null && this.method !== method) ||
      (this.name !== null && name !== null && this.name !== name)
    this.method = method?.slice(0, MCP_NAME_CHARS_MAX) ?? null
    this.name = name?.slice(0, MCP_NAME_CHARS_MAX) ?? null
    this.#isRead = true
    return isOther ? OTHER_OPERATION : undefined
  }

  responseLines(lines: string, fields: Fields, token: string): string {
    const id = fields.get(SESSION)
    if (id === undefined) return lines
    const tagged = this.#sessions.tagged({ id, token })
    return `${without(lines, SESSION_FIELD)}Mcp-Session-Id: ${tagged}\r\n`
  }

  ended(context: RequestContext, metrics: WorkerMetrics, durationMs: number): void {
    const { method, name } = this
    const { attempts, identity, route, status } = context
    if (method === null) return
    context.record({ operation: name === null ? method : `${method} ${name}` })
    // Rejected strangers get no series: they could fill the table with names of their choice.
    if (route === null || (identity === null && attempts === 0)) return
    const tool = method === 'tools/call' ? name || 'other' : ''
    const labels = { route: route.id, method: method || 'other', tool }
    const classes = manifest.metrics.calls.labels.class
    const ofStatus = classes[Math.min(5, Math.trunc(status / 100)) - 1] ?? 'aborted'
    const { calls, duration } = metrics.of(manifest)
    calls.add(1, { ...labels, class: ofStatus })
    duration.observe(durationMs, labels)
  }

  #hasBodyUpTo(bytesMax: number): boolean {
    const { bodyLength, method } = this.#exchange
    return method === 'POST' && bodyLength !== null && bodyLength > 0 && bodyLength <= bytesMax
  }

  #read(body: Buffer): Buffer | Reply {
    if (this.#isRead) return body
    if (!this.isFree) return this.learn(readOperations(body)) ?? body
    const read = readStrictly(body, (name) => this.#exchange.header(name))
    return read === null ? UNREADABLE : (this.learn(read.operations) ?? read.body)
  }
}
