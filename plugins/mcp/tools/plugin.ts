import {
  allowedUpgrade,
  errorReply,
  rateLimit,
  RequestState,
  type BodyFilter,
  type Check,
  type CompilePlugin,
  type HeadEdits,
  type PluginServices,
  type Reply,
  type RequestContext,
} from '../../../gateway/plugin.ts'
import { asResponseTo, isEncoded, isPlainJson, readStrictly, type Header } from '../messages.ts'
import { readLines } from '../../../shared/http1/read-lines.ts'
import { toolMatcher } from '../operation.ts'
import { eventFilter } from './event-filter.ts'
import { MCP_MESSAGE_BYTES_MAX, errorEventFor, tooLargeFor } from './large-results.ts'
import type { declaration, McpToolsOptions } from './options.ts'
import { withoutTools } from './tool-lists.ts'
import { CALLS } from '../call.ts'

/** The last body of a request that passed. `tools` are those that limits have counted for it. */
type Allowed = {
  readonly body: Buffer
  readonly id: unknown
  readonly isListening: boolean
  /** The response cannot contain a list of tools. */
  readonly isListless: boolean
  readonly tools: readonly string[]
}

const UNREADABLE = errorReply('BAD_REQUEST.mcp-message')
const NOT_THIS_TOOL = errorReply('ACCESS_DENIED.tool')
const BAD_RESPONSE = errorReply('UPSTREAM_BAD_RESPONSE')
/** For a response that is compressed, although the gateway has asked for none. It may hold a list of tools. */
const REFUSE: BodyFilter = { bytesMax: 0, tooLarge: BAD_RESPONSE, whole: () => BAD_RESPONSE }

/** Refuses calls of tools that a caller may not call, and removes them from lists. */
export const compile: CompilePlugin<typeof declaration> = (options, services, { bucket }) => {
  const mayCall = accessOf(options)
  const limits = limitsOf(options, services, bucket)
  const filters = new RequestState<BodyFilter>()
  const allowed = new RequestState<Allowed>()

  async function check(
    context: RequestContext,
    body: Buffer,
    header: Header,
  ): Promise<Buffer | Reply> {
    const { exchange } = context
    const read = readStrictly(body, header)
    if (read === null) return UNREADABLE
    const counted = allowed.get(context)?.tools
    const mismatch = counted === undefined ? CALLS.get(context)?.learn(read.operations) : undefined
    if (mismatch !== undefined) return mismatch
    const calls = read.operations.filter(({ method }) => method === 'tools/call')
    const tools = calls.map(({ name }) => name ?? '')
    const uncounted = tools.filter((tool, at) => counted?.[at] !== tool)
    const isAllowed = tools.every((tool) => mayCall(tool, context))
    const refusal = isAllowed ? await limited(uncounted, context, limits) : NOT_THIS_TOOL
    if (refusal !== undefined) return asResponseTo(read.id, refusal)
    // In a session, a server may send the response to one request on the stream of another.
    const isAlone = exchange.method === 'POST' && exchange.header('mcp-session-id') === undefined
    const isListless = isAlone && calls.length === read.operations.length
    const isListening =
      isAlone && read.operations.every(({ method }) => method === 'subscriptions/listen')
    allowed.set(context, { body: read.body, id: read.id, isListening, isListless, tools })
    return read.body
  }

  return {
    requestHead(head, { exchange }) {
      // Messages in a tunnel, such as a WebSocket, would pass unseen.
      if (exchange.wantsUpgrade && allowedUpgrade(exchange.header('upgrade') ?? '') !== null)
        return UNREADABLE
      // Tool lists in the response must be readable.
      head.set('Accept-Encoding', 'identity')
      return undefined
    },
    requestBody: (context) => ({
      bytesMax: MCP_MESSAGE_BYTES_MAX,
      whole: (body) => check(context, body, (name) => context.exchange.header(name)),
    }),
    // Later plugins may have changed the body or its type.
    async respond(context) {
      const { body: gathered, lines } = context.outgoing
      if (gathered === null) return undefined
      const fields = readLines(lines)
      const header: Header = (name) => fields.get(name)
      if (isPlainJson(header) && allowed.get(context)?.body.equals(gathered) === true)
        return undefined
      const checked = await check(context, gathered, header)
      if (!Buffer.isBuffer(checked)) return checked
      context.outgoing.body = checked
      context.outgoing.bodyLength = checked.length
      return undefined
    },
    responseHead(status, head, context) {
      if (status !== 200 || allowed.get(context)?.isListless === true) return
      const filter = listFilter(head, allowed.get(context), (tool) => mayCall(tool, context))
      if (filter !== null) filters.set(context, filter)
    },
    responseBody: (context) => filters.get(context) ?? null,
  }
}

function limitsOf({ limits = [] }: McpToolsOptions, services: PluginServices, bucket: string) {
  return limits.map(({ tools, limits: own }) => ({
    isMeant: toolMatcher(tools),
    check: rateLimit(
      { limits: own, headers: 'none', bucket: `${bucket} tools`, isAlone: true },
      services,
    ),
  }))
}

type MayCall = (tool: string, context: RequestContext) => boolean

function accessOf({ allow }: McpToolsOptions): MayCall {
  const rules = allow.map(({ tools, consumers, roles, plans }) => ({
    isMeant: toolMatcher(tools),
    isForAll: consumers === undefined && roles === undefined && plans === undefined,
    consumers: new Set(consumers),
    roles: new Set(roles),
    plans: new Set(plans),
  }))
  return (tool, { access: { entitlements }, identity }) =>
    rules.some(({ isMeant, isForAll, consumers, roles, plans }) => {
      if (!isMeant(tool)) return false
      const name = identity?.consumer?.name
      return (
        isForAll ||
        (name !== undefined && consumers.has(name)) ||
        (entitlements !== null &&
          (!roles.isDisjointFrom(entitlements.roles) || !plans.isDisjointFrom(entitlements.plans)))
      )
    })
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
  head: HeadEdits,
  request: Allowed | undefined,
  mayCall: (tool: string) => boolean,
): BodyFilter | null {
  if (isEncoded(head.get('content-encoding'))) return REFUSE
  const edit = (text: string): string | null => withoutTools(text, mayCall)
  const type = head.get('content-type') ?? ''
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
