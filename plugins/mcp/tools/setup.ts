import { rateLimit } from 'raftway/counters'
import { headerReader } from 'raftway/http'
import {
  errorReply,
  RequestState,
  withReason,
  type BodyFilter,
  type Check,
  type PluginHost,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { allowedUpgrade } from 'raftway/routing'
import type { ErrorCode } from 'raftway/util'
import { ownError } from '../error-messages.ts'
import {
  asResponseTo,
  asToolResult,
  isEncoded,
  isObject,
  isPlainJson,
  MCP_MESSAGE_BYTES_MAX,
  parseExactly,
  readStrictly,
  type Header,
} from '../messages.ts'
import { eventFilter } from '../message-filters.ts'
import { toolMatcher } from '../operation.ts'
import { CALLS } from '../call.ts'
import { compileAccess } from './access.ts'
import type { McpToolsOptions } from './options.ts'
import type plugin from './plugin.ts'

/** The last body of a request that passed. `tools` are those that limits have counted for it. */
type AllowedBody = {
  readonly body: Buffer
  readonly id: unknown
  readonly isListening: boolean
  /** The response cannot contain a list of tools. */
  readonly isListless: boolean
  readonly tools: readonly string[]
}

const UNREADABLE = ownError('BAD_REQUEST.mcp-message')
const NOT_THIS_TOOL = ownError('ACCESS_DENIED.tool')
/** Refusals that the model can act on. Others are for the client, which logs in again after 401. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set(['ACCESS_DENIED', 'OVER_RATE_LIMIT', 'OVER_QUOTA'])
const BAD_RESPONSE = withReason(
  errorReply('UPSTREAM_BAD_RESPONSE'),
  'the MCP server compressed its response, so mcp-tools cannot filter it',
)
/** For a response that is compressed, although the gateway has asked for none. It may hold a list of tools. */
const REFUSE: BodyFilter = { bytesMax: 0, tooLarge: BAD_RESPONSE, whole: () => BAD_RESPONSE }

/** The id of a request that is one call of a tool. */
const CALL_IDS = new RequestState<unknown>()

/** Refuses calls of tools that a caller may not call, and removes them from lists. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const { bucket } = host

  const mayCall = compileAccess(options)
  const limits = compileLimits(options, host, bucket)
  const filters = new RequestState<BodyFilter>()
  const allowed = new RequestState<AllowedBody>()

  async function check(
    context: RequestContext,
    body: Buffer,
    header: Header,
  ): Promise<Buffer | Reply> {
    const { exchange } = context
    const read = readStrictly(body, header)
    if (read === null) return UNREADABLE
    const counted = allowed.get(context)?.tools
    const mismatch =
      counted === undefined ? CALLS.get(context)?.acceptOperations(read.operations) : undefined
    if (mismatch !== undefined) return mismatch
    const calls = read.operations.filter(({ method }) => method === 'tools/call')
    const tools = calls.map(({ name }) => name ?? '')
    const uncounted = tools.filter((tool, at) => counted?.[at] !== tool)
    const isAllowed = tools.every((tool) => mayCall(tool, context))
    const refusal = isAllowed ? await limited(uncounted, context, limits) : NOT_THIS_TOOL
    const isCall = read.id !== undefined && calls.length === 1
    if (isCall) CALL_IDS.set(context, read.id)
    if (refusal !== undefined) return isCall ? refusal : asResponseTo(read.id, refusal)
    // In a session, a server may send the response to one request on the stream of another.
    const isAlone = exchange.method === 'POST' && exchange.header('mcp-session-id') === undefined
    const isListless = isAlone && calls.length === read.operations.length
    const isListening =
      isAlone && read.operations.every(({ method }) => method === 'subscriptions/listen')
    allowed.set(context, { body: read.body, id: read.id, isListening, isListless, tools })
    return read.body
  }

  return {
    requestHead({ exchange, request }) {
      // Messages in a tunnel, such as a WebSocket, would pass unseen.
      if (exchange.wantsUpgrade && allowedUpgrade(exchange.header('upgrade') ?? '') !== null)
        return UNREADABLE
      // Tool lists in the response must be readable.
      request.headers.set('Accept-Encoding', 'identity')
      return undefined
    },
    requestBody(context) {
      if (isRestCall(context)) return null
      return {
        bytesMax: MCP_MESSAGE_BYTES_MAX,
        whole: (body) => check(context, body, (name) => context.exchange.header(name)),
      }
    },
    // The route's limits and quotas wait for the body, because their refusal needs its id.
    beforeLimits: () => undefined,
    // Later plugins may have changed the body or its type.
    async respond(context) {
      const { body: gathered } = context.outgoing
      if (gathered === null || isRestCall(context)) return undefined
      const header = headerReader(context.request.headers)
      if (isPlainJson(header) && allowed.get(context)?.body.equals(gathered) === true)
        return undefined
      const checked = await check(context, gathered, header)
      if (!Buffer.isBuffer(checked)) return checked
      context.outgoing.body = checked
      context.outgoing.bodyLength = checked.length
      return undefined
    },
    response(context) {
      const { receivedHeaders: headers, status } = context.response
      if (status !== 200 || allowed.get(context)?.isListless === true || isRestCall(context)) return
      const filter = listFilter(headers, allowed.get(context), (tool) => mayCall(tool, context))
      if (filter !== null) filters.set(context, filter)
    },
    responseBody: (context) => filters.get(context) ?? null,
    ownError: forModel,
  }
}

/** Turns the refusal of a tool call into its result. */
function forModel(context: RequestContext, reply: Reply): Reply {
  const id = CALL_IDS.get(context)
  const isRefusal = reply.code !== null && REFUSALS.has(reply.code)
  return id === undefined || !isRefusal ? reply : asToolResult(id, reply, context.exchange)
}

/** A request that a tool of `mcp-from-openapi` makes is not an MCP message, unless it goes to an MCP server. */
function isRestCall(context: RequestContext): boolean {
  return context.access.sentBy !== null && CALLS.get(context) === undefined
}

function compileLimits({ limits = [] }: McpToolsOptions, services: PluginHost, bucket: string) {
  return limits.map(({ tools, limits: own }) => ({
    isMeant: toolMatcher(tools),
    check: rateLimit(
      { limits: own, headers: 'none', bucket: `${bucket} tools`, isAlone: true },
      services,
    ),
  }))
}

async function limited(
  tools: readonly string[],
  context: RequestContext,
  limits: readonly { readonly isMeant: (tool: string) => boolean; readonly check: Check }[],
): Promise<Reply | undefined> {
  for (const tool of tools) {
    for (const { isMeant, check } of limits) {
      const refusal = isMeant(tool) ? await check(context) : undefined
      if (refusal !== undefined) return refusal
    }
  }
  return undefined
}

/** Returns the filter that removes tools from the lists in a response. Null: it has none. */
function listFilter(
  headers: ReadonlyHeaders,
  request: AllowedBody | undefined,
  mayCall: (tool: string) => boolean,
): BodyFilter | null {
  if (isEncoded(headers.get('content-encoding') ?? undefined)) return REFUSE
  const edit = (text: string): string | null => withoutTools(text, mayCall)
  const type = headers.get('content-type') ?? ''
  if (/^text\/event-stream\b/i.test(type)) {
    return eventFilter(edit, MCP_MESSAGE_BYTES_MAX, (start, end) =>
      errorEventFor(start, end, request?.id),
    )
  }
  // The JSON response to `subscriptions/listen` may never end.
  if (!/^application\/json\b/i.test(type) || request?.isListening === true) return null
  return {
    bytesMax: MCP_MESSAGE_BYTES_MAX,
    tooLarge: tooLargeFor(request?.id),
    whole(body) {
      const edited = edit(body.toString('utf8'))
      return edited === null ? body : Buffer.from(edited)
    },
  }
}

/** Removes tools that a caller may not call, in a JSON-RPC response or a batch of them. Null: the text stays as it is. */
function withoutTools(text: string, mayCall: (name: string) => boolean): string | null {
  // Most messages are results of tools, which need not be parsed.
  if (!text.includes('"tools"')) return null
  const value = parseExactly(text)
  let isChanged = false
  const kept = (message: unknown): unknown => {
    const result = isObject(message) ? message['result'] : undefined
    const tools = isObject(result) ? result['tools'] : undefined
    if (!isObject(message) || !isObject(result) || !Array.isArray(tools)) return message
    const visible = tools.filter(
      (tool: unknown) =>
        isObject(tool) && typeof tool['name'] === 'string' && mayCall(tool['name']),
    )
    // The list now depends on the caller, so no cache may give it to another one.
    const isShared = result['cacheScope'] === 'public'
    if (visible.length === tools.length && !isShared) return message
    isChanged = true
    const scope = isShared ? { cacheScope: 'private' } : {}
    return { ...message, result: { ...result, tools: visible, ...scope } }
  }
  const left = Array.isArray(value) ? value.map(kept) : kept(value)
  return isChanged ? JSON.stringify(left) : null
}

const TOO_LARGE = errorReply('RESPONSE_TOO_LARGE', { bytesMax: MCP_MESSAGE_BYTES_MAX })

const ID = String.raw`"id":\s*(-?\d+|"(?:[^"\\]|\\.)*")`
const VERSION = String.raw`"jsonrpc":\s*"2\.0"`
const OPENING = String.raw`^data: ?\{\s*(?:${VERSION},\s*)?`
const FIRST_ID = new RegExp(OPENING + ID, 'm')
const LAST_ID = new RegExp(String.raw`${ID}(?:,\s*${VERSION})?\s*\}\s*$`)
const METHOD = new RegExp(String.raw`${OPENING}(?:${ID},\s*)?"method"`, 'm')

/** The JSON-RPC error for a result that is too large to check. Its status is 200, because clients read only such a body. */
function tooLargeFor(id: unknown): Reply {
  return id === undefined ? TOO_LARGE : { ...asResponseTo(id, TOO_LARGE), status: 200 }
}

/**
 * The data that replaces an event that is too large. Servers write the id before or after the result. Otherwise the event counts as
 * the response to `requestId`. Null: it is not a response, so no client waits for it.
 */
function errorEventFor(start: string, end: string, requestId: unknown): string | null {
  if (METHOD.test(start)) return null
  const written = (FIRST_ID.exec(start) ?? LAST_ID.exec(end))?.[1]
  const id = written === undefined ? requestId : parseExactly(written)
  return id === undefined ? null : tooLargeFor(id).body.toString()
}
