import { HttpHeaders, type Exchange, type Reply } from 'raftway/plugin'
import type { McpOperation } from './operation.ts'

/** Returns a header by its lower-case name. */
export type Header = (name: string) => string | undefined

type Message = Readonly<Record<string, unknown>>

/** A request body that all servers interpret the same way. */
type StrictBody = {
  /** One for each message. A batch has several. */
  readonly operations: readonly McpOperation[]
  /** The same messages without duplicate members, which a server could resolve differently than we did. */
  readonly body: Buffer
  /** The id of the request, as parsed. Undefined for a batch or a notification. */
  readonly id: unknown
  /** Null for a batch. */
  readonly message: Message | null
}

/** Size of an MCP message that the gateway reads, and the most that `mcp-tools` accepts. @limit Other plugins */
export const MCP_MESSAGE_BYTES_MAX = 4 * 1_024 * 1_024

/** Since this version, results have `resultType`, and servers compare `Mcp-Method` and `Mcp-Name` with the body. */
const STATELESS_SINCE = '2026-07-28'

/** Members that decide what a server does. Some servers match them case-insensitively. */
const DECIDING = new Set(['method', 'params', 'name'])
/** Lenient servers also parse forms and other character sets, and would find another method in the same bytes. */
const JSON_TYPE = /^application\/json\s*(?:;\s*charset\s*=\s*"?utf-8"?\s*)?$/i

/** Reads a JSON-RPC body whose content determines access. Null: it is not JSON-RPC, or a server could interpret it differently. */
export function readStrictly(body: Buffer, header: Header): StrictBody | null {
  if (!isPlainJson(header)) return null
  const value = parseExactly(body.toString('utf8'))
  const messages: readonly unknown[] = Array.isArray(value) ? value : [value]
  if (!messages.every(isUnambiguous)) return null
  const message = isObject(value) ? value : null
  return {
    operations: messages.map(toOperation),
    body: Buffer.from(JSON.stringify(value)),
    id: message?.['id'],
    message,
  }
}

/**
 * Returns a gateway error as the JSON-RPC response to the request with this id. After a 403 with any other body, the Go client ends
 * its session, and the Python client hides the reason.
 */
export function asResponseTo(id: unknown, reply: Reply): Reply {
  if (id === undefined) return reply
  const { code, message = '', status } = reply
  const error = { code: status, message: `${code}: ${message}`, data: { code } }
  const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id, error }))
  return { ...reply, body, isFormatted: true }
}

/**
 * Returns a refusal as the result of the tool call with this id. Agent frameworks hide a JSON-RPC error from the model, or tell it to
 * try again. They pass on a result with `isError`.
 */
export function asToolResult(id: unknown, reply: Reply, exchange: Exchange): Reply {
  const { code, headers, message = '' } = reply
  const wait = headers.get('retry-after')
  const advice =
    code === 'ACCESS_DENIED'
      ? 'Do not call this tool again.'
      : `A limit is exceeded. Wait before the next call.${wait === null ? '' : `\nRetry-After: ${wait}`}`
  const content = [{ type: 'text', text: `${code}: ${message}\n${advice}` }]
  const isModern = (exchange.header('mcp-protocol-version') ?? '') >= STATELESS_SINCE
  const result = { content, isError: true, ...(isModern && { resultType: 'complete' }) }
  const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id, result }))
  const typed = new HttpHeaders({ 'Content-Type': 'application/json' }).concat(
    headers.omit(['content-type']),
  )
  return { ...reply, status: 200, headers: typed, body }
}

/** Reads the operations in a body, for logging and retries. Empty: it is not JSON. */
export function readOperations(body: Buffer): readonly McpOperation[] {
  try {
    const value: unknown = JSON.parse(body.toString('utf8'))
    return Array.isArray(value) ? value.map(toOperation) : [toOperation(value)]
  } catch {
    return []
  }
}

/** Whether the headers describe uncompressed JSON in UTF-8, the only format of MCP. */
export function isPlainJson(header: Header): boolean {
  return !isEncoded(header('content-encoding')) && JSON_TYPE.test(header('content-type') ?? '')
}

/** Whether a Content-Encoding changes the body. */
export function isEncoded(contentEncoding: string | undefined): boolean {
  return contentEncoding !== undefined && contentEncoding.toLowerCase() !== 'identity'
}

/** Parses JSON, preserving the text of numbers that JavaScript cannot represent. Undefined: it is not JSON. */
export function parseExactly(text: string): unknown {
  try {
    return JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) => {
      const source = context?.source
      const isRounded =
        typeof value === 'number' && source !== undefined && String(value) !== source
      return isRounded ? JSON.rawJSON(source) : value
    })
  } catch {
    return undefined
  }
}

/** Whether a parsed value is a JSON object. */
export function isObject(value: unknown): value is Message {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function toOperation(message: unknown): McpOperation {
  const { method, params } = isObject(message) ? message : {}
  if (typeof method !== 'string') return { method: null, name: null }
  const member = method.startsWith('resources/') ? 'uri' : 'name'
  const name = isObject(params) ? params[member] : undefined
  return { method, name: typeof name === 'string' ? name : null }
}

function isUnambiguous(message: unknown): boolean {
  if (!isObject(message) || !hasPlainMembers(message)) return false
  const { method, params } = message
  if (method !== 'tools/call') return method === undefined || typeof method === 'string'
  return isObject(params) && hasPlainMembers(params) && typeof params['name'] === 'string'
}

function hasPlainMembers(message: Message): boolean {
  // Upper case first: Unicode has letters beyond ASCII whose upper case is in ASCII.
  return Object.keys(message).every(
    (name) => DECIDING.has(name) || !DECIDING.has(name.toUpperCase().toLowerCase()),
  )
}
