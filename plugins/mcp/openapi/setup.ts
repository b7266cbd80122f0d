import { isObject } from 'raftway/content'
import { ifEnforced, rateLimit } from 'raftway/counters'
import {
  Envelope,
  errorReply,
  reportResponseError,
  RequestState,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
  type Setup,
  toMilliseconds,
} from 'raftway/plugin'
import { getOrCreate, Preparation, VERSION, whenReady } from 'raftway/util'
import { MCP_FREE_BYTES_MAX, MCP_NAME_CHARS_MAX } from '../call.ts'
import type { McpOperation } from '../operation.ts'
import { spendAllowance } from '../follow-ups.ts'
import { hasAllowedOrigin } from '../origin.ts'
import { recordCall } from '../record.ts'
import { compileAccess } from '../tools/access.ts'
import { hasOnlyTools } from './plugin.ts'
import { textIn } from './operations.ts'
import type { McpFromOpenapiOptions } from './options.ts'
import {
  ACCEPTED,
  CODES,
  LEGACY,
  META,
  MODERN,
  readMessage,
  rpcError,
  rpcReply,
  type Message,
} from './protocol.ts'
import { buildRequest, type ToolRequest } from './request.ts'
import { toToolResult, toolError, type ToolResult } from './result.ts'
import { readTools, type Catalog, type CatalogResult } from './tools.ts'
import type plugin from './plugin.ts'

/** Size of a message to `mcp-from-openapi`. @limit Other plugins */
const TOOL_CALL_BYTES_MAX = 1_024 * 1_024
/** About 25,000 tokens. */
const RESPONSE_BYTES_DEFAULT = 100_000
/** Shorter than the 60 s after which clients give up, so that the model learns the cause. */
const TIMEOUT_MS_DEFAULT = 50_000

/** A client that a limit refuses while it connects falls back to an old version permanently. */
const HANDSHAKE = ['server/discover', 'initialize', 'ping']
const ORIGIN_DENIED = errorReply('ORIGIN_DENIED')

/** Routes share the options of their API. By the names of their credentials. */
const CATALOGS = new WeakMap<McpFromOpenapiOptions, Map<string, Preparation<CatalogResult>>>()

/** One request of an MCP client. */
type Call = {
  readonly envelope: Envelope
  /** As the client sent it, and as `mcp-tools` has checked it. */
  body: Buffer
  operation: McpOperation
  /** Creates the response, once all checks have passed. Null: the message was not read. */
  respond: (() => Reply | Promise<Reply>) | null
}

/** Serves MCP without sessions. Each tool call becomes an inner request to the same API. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const calls = new RequestState<Call>()
  let server: Preparation<Server> | null = null
  async function prepare(envelope: Envelope): Promise<Server> {
    const credentials = envelope.credentialNames()
    const read = await getOrCreate(
      getOrCreate(CATALOGS, options, () => new Map<string, Preparation<CatalogResult>>()),
      JSON.stringify(credentials),
      () => new Preparation(() => readTools(options, credentials)),
    ).run()
    // Nodes have checked it, but a node of another version may accept more.
    if (!read.ok) throw new Error(`the OpenAPI document ${read.issues[0]?.message}`)
    return new Server(read, { options, services: host, site: host })
  }
  return {
    request(context) {
      // In an API that has only tools, their requests pass this route too.
      if (context.access.sentBy !== null) return undefined
      if (!hasAllowedOrigin(context, host.current)) return ORIGIN_DENIED
      const envelope = new Envelope(context)
      const operation = { method: null, name: null }
      calls.set(context, { envelope, body: ACCEPTED.body, operation, respond: null })
      // The inner request takes the slot of `concurrency-limit`. With both, calls would wait for each other.
      context.access.isExempt = true
      return undefined
    },
    requestBody(context) {
      const call = calls.get(context)
      if (call === undefined) return null
      // The limits of `mcp-tools` come next. `read` decides about the others.
      context.access.isExempt = false
      return { bytesMax: TOOL_CALL_BYTES_MAX, whole: (body) => (call.body = body) }
    },
    beforeLimits(context) {
      const call = calls.get(context)
      if (call === undefined) return undefined
      server ??= new Preparation(() => prepare(call.envelope))
      return whenReady(server, context, (ready) => void (call.respond = ready.read(call, context)))
    },
    respond: (context) => calls.get(context)?.respond?.(),
    done(context) {
      const operation = calls.get(context)?.operation
      if (operation !== undefined)
        recordCall(context, operation, context.response.status === 200, host)
    },
  }
}

/** Returns a JSON-RPC error, and records it as the client's fault, although its status may be 200. */
function refused(context: RequestContext, reply: Reply, status: number): Reply {
  reportResponseError(context, { status, reason: reply.reason ?? '' })
  return reply
}

type ServerDependencies = {
  readonly options: McpFromOpenapiOptions
  readonly services: PluginServices
  readonly site: PluginSite
}

/** The methods of the server. */
class Server {
  readonly #catalog: Catalog
  readonly #dependencies: ServerDependencies
  readonly #mayCall: ReturnType<typeof compileAccess>
  /** The rate limits that the MCP route has for itself. Inner requests on other routes do not count there. */
  readonly #ownLimits: ReturnType<typeof rateLimit> | null

  constructor(catalog: Catalog, dependencies: ServerDependencies) {
    const { api, bucket, plugins, team } = dependencies.site
    const rules = plugins['mcp-tools']
    const limits = bucket === api ? undefined : ifEnforced(plugins['rate-limit'])
    this.#catalog = catalog
    this.#dependencies = dependencies
    this.#mayCall = rules === undefined ? () => true : compileAccess(rules)
    this.#ownLimits = limits
      ? rateLimit({ ...limits, bucket, isAlone: true }, { ...dependencies.services, team })
      : null
  }

  /** Reads a message, and decides whether limits count it. They count a tool call once: its inner request, if it has one. */
  read(call: Call, context: RequestContext): NonNullable<Call['respond']> {
    const message = readMessage(context.exchange, call.body)
    // Clients also try a GET while they connect.
    const isFree =
      'status' in message
        ? message === ACCEPTED || context.exchange.method === 'GET'
        : HANDSHAKE.includes(message.method)
    context.access.isExempt = isFree && call.body.length <= MCP_FREE_BYTES_MAX
    if ('status' in message) return () => message
    const { id, method, params } = message
    const name = textIn(params, 'name')
    const tool = method === 'tools/call' ? this.#catalog.tools.get(name) : undefined
    call.operation = { method: method.slice(0, MCP_NAME_CHARS_MAX), name: tool ? name : null }
    context.access.isUncounted =
      method === 'tools/list' && spendAllowance('lists', context, this.#dependencies.services)
    if (method !== 'tools/call') return () => this.#describe(message, context)
    const given = params['arguments'] ?? {}
    if (tool === undefined || !isObject(given) || !this.#mayCall(name, context)) {
      const text = tool ? 'arguments must be an object' : 'there is no such tool: see tools/list'
      return () => refused(context, rpcError(id, 200, { code: CODES.params, message: text }), 400)
    }
    const request = buildRequest(tool, given, this.#catalog)
    if (typeof request === 'string') return () => this.#reply(message, toolError(request))
    context.access.isExempt = true
    return async () => this.#reply(message, await this.#send(request, call.envelope, context))
  }

  #describe(message: Message, context: RequestContext): Reply {
    const { id, isModern, method, params } = message
    const { instructions } = this.#dependencies.options
    const about = { capabilities: { tools: {} }, instructions }
    const uncached = isModern ? { ttlMs: 0, cacheScope: 'private' } : {}
    if (method === 'tools/list') {
      // One page: most clients do not follow `nextCursor`.
      const visible = [...this.#catalog.tools].filter(([name]) => this.#mayCall(name, context))
      return this.#reply(
        message,
        uncached,
        `"tools":[${visible.map(([, { json }]) => json).join()}]`,
      )
    }
    if (isModern && method === 'server/discover')
      return this.#reply(message, { supportedVersions: MODERN, ...about, ...uncached })
    if (!isModern && method === 'ping') return this.#reply(message, {})
    if (!isModern && method === 'initialize') {
      const protocolVersion = LEGACY.find((each) => each === params['protocolVersion']) ?? LEGACY[0]
      return this.#reply(message, { protocolVersion, serverInfo: this.#info(), ...about })
    }
    const error = {
      code: CODES.method,
      message: 'the method is not supported: this server has only tools',
    }
    return refused(context, rpcError(id, isModern ? 404 : 200, error), 404)
  }

  #info(): object {
    const title = textIn(this.#catalog.root['info'], 'title') || undefined
    return { name: this.#dependencies.site.api, title, version: VERSION }
  }

  /** `more` is the JSON text of further members. */
  #reply({ id, isModern }: Message, result: object, more = ''): Reply {
    const modern = { resultType: 'complete', _meta: { [`${META}serverInfo`]: this.#info() } }
    const members = JSON.stringify({ ...result, ...(isModern && modern) }).slice(1, -1)
    return rpcReply(id, `"result":{${[more, members].filter(Boolean).join()}}`)
  }

  async #send(
    request: ToolRequest,
    envelope: Envelope,
    context: RequestContext,
  ): Promise<ToolResult> {
    const { options, services, site } = this.#dependencies
    const { responseBytesMax = RESPONSE_BYTES_DEFAULT } = options
    const timeoutMs = toMilliseconds(options.timeout) ?? TIMEOUT_MS_DEFAULT
    const { current } = services
    const spec = current.apiOf(site.api)
    const isAlone = spec !== undefined && hasOnlyTools(spec)
    context.access.isExempt = false
    const refusal = isAlone ? undefined : await this.#ownLimits?.(context)
    const response = refusal
      ? { ...refusal, failure: null }
      : await services.send({
          ...request,
          envelope,
          path: request.query === '' ? request.path : `${request.path}?${request.query}`,
          responseBytesMax,
          timeoutMs,
          route(matched) {
            if (isAlone) return matched ?? context.route
            // An MCP route may lack checks that the routes of operations have.
            return matched && current.pluginsOf(matched)?.['mcp-from-openapi'] ? null : matched
          },
        })
    if (response.failure?.type !== 'no-route') return toToolResult(response, responseBytesMax)
    const cure = 'a route for the operation in this API, or `basePath` of mcp-from-openapi'
    if (!context.isOver)
      services.warn({ api: site.api, cure }, 'the request of an MCP tool has no route')
    return toolError(
      `The API has no route for ${request.method} ${request.path}. Its operator must add one.`,
    )
  }
}
