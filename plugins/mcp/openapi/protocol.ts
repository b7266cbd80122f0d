import { isObject, asObject, sizeOfJson, type JsonObject } from 'raftway/content'
import { reply, withHeaders, type Exchange, type Reply } from 'raftway/plugin'
import { isPlainJson, parseExactly } from '../messages.ts'
import { operationOfHeaders } from '../operation.ts'
import { JSON_DEPTH_MAX } from './bounds.ts'

/** A JSON-RPC request of an MCP client. */
export type Message = {
  /** As parsed, so that a long number keeps its digits. */
  readonly id: unknown
  readonly method: string
  readonly params: JsonObject
  /** The client uses a version without `initialize`. */
  readonly isModern: boolean
}

/** Values in a message to `mcp-from-openapi`. They determine how long it blocks a worker. @limit Other plugins */
const TOOL_CALL_VALUES_MAX = 20_000

/** The versions without `initialize`, and those with it. The newest comes first. */
export const MODERN = ['2026-07-28']
export const LEGACY = ['2025-11-25', '2025-06-18', '2025-03-26']

/** The error codes of JSON-RPC 2.0 and MCP. */
export const CODES = {
  parse: -32_700,
  request: -32_600,
  method: -32_601,
  params: -32_602,
  headers: -32_020,
  version: -32_022,
} as const

/** The prefix of the protocol's own members of `_meta`. */
export const META = 'io.modelcontextprotocol/'

/** The response to a notification. */
export const ACCEPTED = reply({ status: 202 })

/** Returns a JSON-RPC response. `member` is the JSON text of `"result": …` or `"error": …`. */
export function rpcReply(id: unknown, member: string, status = 200): Reply {
  const body = Buffer.from(`{"jsonrpc":"2.0","id":${JSON.stringify(id ?? null)},${member}}`)
  return reply({
    status,
    headers: { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' },
    body,
  })
}

/** Returns a JSON-RPC error. */
export function rpcError(
  id: unknown,
  status: number,
  error: { readonly code: number; readonly message: string; readonly data?: object },
): Reply {
  return { ...rpcReply(id, `"error":${JSON.stringify(error)}`, status), reason: error.message }
}

/** Reads a request of the transport Streamable HTTP. Returns the reply for anything that is not a valid JSON-RPC request. */
export function readMessage(exchange: Exchange, body: Buffer): Message | Reply {
  const refuse = (status: number, code: number, message: string): Reply =>
    rpcError(null, status, { code, message })
  if (exchange.method !== 'POST') {
    const reply = refuse(405, CODES.request, 'this MCP server has no sessions or streams: use POST')
    return withHeaders(reply, { Allow: 'POST' })
  }
  if (!isPlainJson((name) => exchange.header(name)))
    return refuse(415, CODES.request, 'the body must be uncompressed application/json in UTF-8')
  const { commas, levels, lists } = sizeOfJson(body)
  const isSmall = levels <= JSON_DEPTH_MAX && commas + lists < TOOL_CALL_VALUES_MAX
  const value = isSmall ? parseExactly(body.toString('utf8')) : undefined
  if (value === undefined) {
    const bounds = `${JSON_DEPTH_MAX} levels and ${TOOL_CALL_VALUES_MAX} values`
    return refuse(400, CODES.parse, `the body must be JSON with at most ${bounds}`)
  }
  const { jsonrpc, id, method, params = {} } = asObject(value)
  const isId = ['undefined', 'string', 'number'].includes(typeof id) || JSON.isRawJSON(id)
  if (jsonrpc !== '2.0' || typeof method !== 'string' || !isId || !isObject(params))
    return refuse(400, CODES.request, 'the body must be one JSON-RPC 2.0 request, not a batch')
  if (id === undefined) return ACCEPTED
  const version = exchange.header('mcp-protocol-version')
  const meta = asObject(params['_meta'])
  // `initialize` negotiates the version in its body.
  const isLegacy =
    version === undefined ||
    LEGACY.includes(version) ||
    (method === 'initialize' && !MODERN.includes(version))
  const isModern = !isLegacy || meta[`${META}protocolVersion`] !== undefined
  const message = { id, method, params, isModern }
  const error = (isModern ? versionError(version, meta) : null) ?? headerError(exchange, message)
  return error === null ? message : rpcError(id, 400, error)
}

type RpcError = Parameters<typeof rpcError>[2]

function versionError(version: string | undefined, meta: JsonObject): RpcError | null {
  const requested = meta[`${META}protocolVersion`]
  if (requested !== undefined && requested !== version)
    return { code: CODES.headers, message: 'MCP-Protocol-Version differs from the body' }
  if (!MODERN.includes(version ?? '')) {
    const data = { supported: MODERN, requested: version }
    return { code: CODES.version, message: 'the protocol version is not supported', data }
  }
  if (requested !== undefined && isObject(meta[`${META}clientCapabilities`])) return null
  const message = `params._meta must have ${META}protocolVersion and ${META}clientCapabilities`
  return { code: CODES.params, message }
}

/** Routes may match on these headers, so they must be true in every version. */
function headerError(exchange: Exchange, { isModern, method, params }: Message): RpcError | null {
  const reported = operationOfHeaders(exchange)
  const agrees = (header: string | null, value: unknown): boolean =>
    header === value || (header === null && !isModern)
  const isTrue =
    agrees(reported.method, method) &&
    (method !== 'tools/call' || agrees(reported.name, params['name']))
  const message = 'Mcp-Method or Mcp-Name is missing, or differs from the body'
  return isTrue ? null : { code: CODES.headers, message }
}
