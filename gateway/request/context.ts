import type { ErrorCode } from '../../shared/errors.ts'
import type { McpOperation } from '../../shared/routing/mcp.ts'
import type { CompiledRoute, CompiledTarget, CompiledUpstream } from '../../shared/routing/types.ts'
import type { Entitlements } from '../callers/consumers/grants.ts'
import type { RequestSecrets } from '../callers/secrets/request-secrets.ts'
import type { FieldValue, FieldValues } from '../../shared/records/access-record.ts'
import type { WorkerMetrics } from '../base/metrics/worker-metrics.ts'
import type { Identity } from '../callers/consumers/identity.ts'
import type { Fields } from '../../shared/http1/fields.ts'
import type { CutOff, Exchange, ExchangeHandler, ResponseWriter } from '../http/exchange.ts'
import type { FetchTaker } from './fetch-taker.ts'
import type { BodyFilter, WholeBody } from './phases/body-filter.ts'
import { PLUGIN_SCOPE, type PluginScope } from './phases/plugin-scope.ts'
import { isGrpc } from '../http/grpc.ts'
import type { Reply, ResponseHandler, StageResult } from '../http/reply.ts'
import { setPluginFields } from './records/plugin-fields.ts'
import type { Trace } from './tracing/trace-parent.ts'

/** The path and the query that a plugin has chosen for the target, encoded. Null: it has left that part alone. */
export type ChosenAddress = { readonly path: string | null; readonly query: string | null }

/** Is notified when a request has ended. */
type RequestWatcher = { requestOver(): void }

const NO_FIELDS: readonly string[] = []
const NO_IDENTITIES: readonly Identity[] = []

/** Takes what the target or the gateway says to a request that no client has sent: see `Fetch`. */
type ResponseOwner = {
  /** The fields are reused afterwards. `stickyLine` tells one client which target it may come back to. */
  takeHead(fields: Fields, stickyLine: string): void
  /** There is no response of a target. */
  takeReply(reply: Reply): void
}

/** What the gateway knows of a request to an MCP server. */
export type McpRequest = McpOperation & {
  /** The target's own id, and the token of that target. Null: the request belongs to no session. */
  readonly session: { readonly id: string; readonly token: string } | null
  /** Whether limits leave it out: a client that is refused while it connects falls back to an old version for good. */
  readonly isFree: boolean
  /** Whether it may be sent again, although it is a POST. */
  readonly isRepeatable: boolean
  /** Whether the client waits for notifications. Its stream may be silent for days. */
  readonly isListening: boolean
  /** Gives the target its own session id. A reply if no target knows the session. */
  enter(context: RequestContext): Reply | undefined
  /** Gathers the body, to read its method, and to send it again. Null: it need not be gathered, or is too large. */
  reader(): WholeBody | null
  /** Takes the messages of the body from a plugin that has read it. A reply if the headers say something else. */
  learn(operations: readonly McpOperation[]): Reply | undefined
  /** The response headers for the client. Its session id names the target with this token. */
  responseLines(lines: string, fields: Fields, token: string): string
  /** Sets the record field and the metrics of a finished call. */
  ended(context: RequestContext, metrics: WorkerMetrics, durationMs: number): void
}

/** What the gateway knows of a call to a model. The plugin `model` provides it. */
export type ModelRequest = {
  /** The model that the client asked for. Null: the body is not read yet, or names none that is served. */
  readonly name: string | null
  /** The last provider's name of the model. Null: no provider was asked. */
  readonly providerModel: string | null
  /** A label of the caller's Consumer. */
  readonly team: string | null
  /** 0 until `settle`, like `outputTokens` and `cost`. */
  readonly inputTokens: number
  readonly outputTokens: number
  /** In the currency of the prices. */
  readonly cost: number
  /** From the start of the request to the first token of a stream. Null: there was none. */
  readonly firstTokenMs: number | null
  /** Whether the provider responds with an event stream. */
  readonly isStream: boolean
  /** Addresses the request to the next provider, and returns its upstream. Null: none is left. */
  next(): CompiledUpstream | null
  /** Looks at the head of a provider's response. Returns a reply if the client must not get the response. */
  accept(status: number, fields: Fields, now: () => number): Reply | null
  /** Counts the tokens, also of a call that broke off. Call it once, when the request has ended. */
  settle(): void
}

/** The data of one request. Each stage of the pipeline sets fields that later stages read. */
export class RequestContext {
  readonly exchange: Exchange
  readonly startedAtMs: number
  /** Whether this is a gRPC call. */
  readonly isGrpc: boolean
  /** The request that an Api continues in this internal one. Null: the request comes from a client. */
  calledBy: RequestContext | null = null
  /** An internal API that continues this request has made the response depend on a credential, a header or the client's address. */
  isCheckedInside = false
  /** Set by `matchStage`. A request keeps its route when the config changes. */
  route: CompiledRoute | null = null
  upstream: CompiledUpstream | null = null
  /** Set for targets that are MCP servers. */
  mcp: McpRequest | null = null
  /** Set on routes with the plugin `model`. */
  model: ModelRequest | null = null
  /** Receives a copy of this request. Null: no mirror. */
  mirrorUpstream: CompiledUpstream | null = null
  /** The Secrets whose placeholders plugins have put into the request. Null: none. */
  secrets: RequestSecrets | null = null
  /** The credential is a password, or short enough to guess. */
  isGuessable = false
  /** The authenticated caller. Null: the route needs none, or the caller is unknown. */
  identity: Identity | null = null
  /** Identities of further credentials, where a route needs several. */
  otherIdentities = NO_IDENTITIES
  /** The owner of the credentials, also if they were refused. Null: unknown. */
  shown: Identity | null = null
  /** Entitlements of the caller. Null without an identity. */
  entitlements: Entitlements | null = null
  /** Lower-case names of request headers that are not forwarded. Null: all are. */
  dropped: readonly string[] | null = null
  /** Lower-case names of headers that may contain credentials. */
  credentialFields = NO_FIELDS
  /** Header lines added to the forwarded request. */
  added = ''
  /** Replaces the client's query. Null: the query is unchanged. */
  query: string | null = null
  /** The plugins of the route. Null: none. */
  plugins: RoutePhases | null = null
  /** Filters for the streamed request body. Null: none. */
  bodyFilters: readonly BodyFilter[] | null = null
  /** The whole request body, if a plugin needs it. Null: the body is streamed. */
  gathered: Buffer | null = null
  /** Receives the body while it is buffered. */
  gathering: Pick<ExchangeHandler, 'onBodyData' | 'onBodyEnd'> | null = null
  /** Bytes of the forwarded body. Null: unknown until it ends. */
  bodyLength: number | null
  /** Header lines added to the response, also to one of the gateway itself. */
  responseLines = ''
  /** Lower-case names of response headers that the client does not get. Null: it gets all. */
  responseDropped: readonly string[] | null = null
  /** A CORS preflight, handled by the route's `cors` plugin. */
  isPreflight = false
  /** Null: path and query for the target follow from the request and its route. */
  chosenAddress: ChosenAddress | null = null
  /** The method for the target. */
  method: string
  /** Path and query for the target. Set by `rewriteStage`. */
  targetPath = ''
  lines = ''
  /** The protocol in the Upgrade header for the target. Null: none. */
  upgrade: string | null = null
  requestId: string | null = null
  /** Set by `rewriteStage` where spans are made. */
  trace: Trace | null = null
  /** The response while plugins work on it. Null: none do. */
  filteredResponse: { refuse(reply: Reply): void } | null = null
  /** Status sent to the client. 0: none yet. */
  status = 0
  /** Why the gateway responded itself, or cut a response off. Null otherwise. */
  code: ErrorCode | null = null
  /** All targets of the upstream, if they were discovered. Null: they are fixed. */
  discovered: readonly { readonly target: CompiledTarget }[] | null = null
  /** Origin of the last target. Null: no attempt yet. */
  target: string | null = null
  /** Attempts so far. */
  attempts = 0
  /** When the last attempt began, on the clock of `startedAtMs`. */
  attemptedAtMs = 0
  /** From there to the response head. Null: no response yet. */
  upstreamMs: number | null = null
  /** Called when the request ends. Null: none. */
  #waiting: { readonly watcher: RequestWatcher; readonly scope: PluginScope | undefined }[] | null =
    null
  #isOver = false
  requestBytes = 0
  responseBytes = 0
  /** The record fields that plugins have set with `record`. Null: none. */
  fields: (Record<string, FieldValue> & FieldValues) | null = null
  /** Set for requests of the gateway itself, which are not counted or recorded. Null: a client has sent the request. */
  fetch: ResponseOwner | null = null
  /** The client's request that `fetch` is a copy of. Its caller counts for internal Apis. */
  copyOf: RequestContext | null = null

  constructor(exchange: Exchange, startedAtMs: number) {
    this.exchange = exchange
    this.method = exchange.method
    this.bodyLength = exchange.bodyLength
    this.startedAtMs = startedAtMs
    this.isGrpc = exchange.protocol === 'HTTP/2' && isGrpc(exchange)
  }

  /** Whether the request has ended. */
  get isOver(): boolean {
    return this.#isOver
  }

  /** Tells the APIs that have called this one that the response may be for this caller only. */
  markAsPersonal(): void {
    for (let each = this.calledBy; each !== null; each = each.calledBy) each.isCheckedInside = true
  }

  /** Calls the watcher once, when the request ends. Calls it at once if the request has ended. */
  whenOver(watcher: RequestWatcher): void {
    if (this.#isOver) watcher.requestOver()
    else (this.#waiting ??= []).push({ watcher, scope: PLUGIN_SCOPE.getStore() })
  }

  /** Sets fields of the access record. Throws for a field that no manifest declares, and for a value of the wrong type. */
  record(values: FieldValues): void {
    setPluginFields((this.fields ??= {}), values)
  }

  /** Runs the `done` phase. Called once, before the record is written. */
  runDone(phase: NonNullable<RoutePhases['done']>): void {
    this.#isOver = true
    for (const done of phase) done(this)
  }

  /** Ends the request. Called once. */
  over(): void {
    this.#isOver = true
    const waiting = this.#waiting
    if (waiting === null) return
    this.#waiting = null
    for (const { watcher, scope } of waiting) {
      try {
        watcher.requestOver()
      } catch (error) {
        // The other watchers must still release what they hold.
        if (scope === undefined) throw error
        scope.report(error)
      }
    }
  }
}

/** Edits the headers of a request or response. Names may have any case. Values may be any text, and are sent as UTF-8. */
export type HeadEdits = {
  /** The header as received. Repeated headers are joined by `, `. */
  readonly get: (name: string) => string | undefined
  /** Replaces all headers of this name. Throws for a header that only the gateway may set, such as Host. */
  readonly set: (name: string, value: string) => void
  /** Adds a header. Throws like `set`. */
  readonly add: (name: string, value: string) => void
  readonly remove: (...names: readonly string[]) => void
}

/** Checks a request. Returns a reply to end it, or `undefined` to continue. Returns a promise only if it must wait. */
export type Check = (context: RequestContext) => StageResult

/** A request of the gateway itself. */
export type Fetching = {
  readonly context: RequestContext
  /** Continues after `onData` returned false. */
  resume(): void
  /** Cancels the request. The taker gets no further event. */
  cancel(): void
}

/** For a plugin that serves requests itself. Each request must end in one of `forward`, `reply` and `ended`. */
export type Forwarder = {
  /** Forwards the request as if the plugin did not exist. */
  forward(context: RequestContext): void
  /** Sends a copy of this request that does not depend on the client. `lines` replace its header lines. */
  fetch(context: RequestContext, lines: string, taker: FetchTaker): Fetching
  /** Ends a request with a reply of the gateway. */
  reply(context: RequestContext, reply: Reply): void
  /** Counts and records a request. Call it before the last byte is sent: a client may look at the metrics then. */
  ended(context: RequestContext): void
  /** Ends a long request when its route or its credential is gone. */
  readonly routeDrain: {
    hold(holder: { onCutOff(code: CutOff): void }, context: RequestContext): void
    release(holder: { onCutOff(code: CutOff): void }): void
  }
}

/** The phases of a plugin after its check. */
export type PluginPhases = {
  /** Serves a request that has passed all checks. Returns false to forward it to the target. */
  readonly serve?: (context: RequestContext, forwarder: Forwarder) => boolean
  /** Edits the request headers for the target. A reply ends the request. */
  readonly requestHead?: (head: HeadEdits, context: RequestContext) => Reply | undefined | void
  /** Returns a filter for the request body. Null: not for this request. Not called without a body. */
  readonly requestBody?: (context: RequestContext) => BodyFilter | null
  /** Responds instead of the target, after all checks, also of the body. Returns `undefined` to forward the request. */
  readonly respond?: Check
  /** Edits the response headers for the client, also of the gateway's own replies. */
  readonly responseHead?: (status: number, head: HeadEdits, context: RequestContext) => void
  /** Returns a filter for the body of a target's response. Null: not for this response. Not called without a body. */
  readonly responseBody?: (context: RequestContext) => BodyFilter | null
  /**
   * Returns a writer for the response, which sends it on to `out` in its own way and time. Body filters come before it. Also called for
   * responses without a body. Not for operators' own plugins.
   */
  readonly responseWriter?: (
    context: RequestContext,
    owner: ResponseHandler,
    out: ResponseWriter,
  ) => ResponseWriter
  /** Changes a complete response of the gateway itself that is no error. Not for operators' own plugins, as `responseWriter`. */
  readonly ownResponse?: (context: RequestContext, reply: Reply) => Reply
  /** Changes an error of the gateway. Not for operators' own plugins. */
  readonly ownError?: (context: RequestContext, reply: Reply) => Reply
  /** The request has ended, successfully or not. */
  readonly done?: (context: RequestContext) => void
  /** Whether web pages of the request's Origin may call this route. */
  readonly allowsOrigin?: (context: RequestContext) => boolean
}

/** The functions of a route's plugins for one phase. Null: no plugin has the phase. */
export type Phase<Name extends keyof PluginPhases> =
  | readonly NonNullable<PluginPhases[Name]>[]
  | null

/** The functions of a route's plugins, by phase. */
export type RoutePhases = {
  readonly checks: readonly Check[]
  readonly serve: Phase<'serve'>
  readonly requestHead: Phase<'requestHead'>
  readonly requestBody: Phase<'requestBody'>
  readonly respond: Phase<'respond'>
  readonly responseHead: Phase<'responseHead'>
  readonly responseBody: Phase<'responseBody'>
  readonly responseWriter: Phase<'responseWriter'>
  /** There is a `responseBody` or `responseWriter`. */
  readonly changesResponse: boolean
  readonly ownResponse: Phase<'ownResponse'>
  readonly ownError: Phase<'ownError'>
  readonly done: Phase<'done'>
  readonly allowsOrigin: Phase<'allowsOrigin'>
}
