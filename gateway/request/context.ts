import { hasFractions, isPrepaid, toParts, UNITS, type Unit } from '#shared/schemas/model-counts.ts'
import type { CountedUnit } from '#shared/schemas/counted.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import { upstreamOf, type RoutingTable } from '#shared/routing/table.ts'
import type { CompiledRoute, CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import type { Entitlements } from '../callers/consumers/grants.ts'
import type { RequestSecrets } from '../callers/secrets/request-secrets.ts'
import type { FieldValue, FieldValues } from '#shared/records/access-record.ts'
import type { Identity } from '../callers/consumers/identity.ts'
import type { Fields } from '../http/http1/fields.ts'
import type { Exchange, ExchangeHandler, HttpExchange } from '../http/exchange.ts'
import type { BodyFilter } from './phases/body-filter.ts'
import type { TunnelFilter, TunnelWriter } from './phases/tunnel-filter.ts'
import { PLUGIN_SCOPE, type PluginScope } from './phases/plugin-scope.ts'
import { toGrpcError, isGrpc } from '../http/grpc.ts'
import { isRpc } from '../http/rpc-clients.ts'
import type { Reply, ResponseHandler, StageResult } from '../http/reply.ts'
import { setPluginFields } from './records/plugin-fields.ts'
import type { TraceParent } from './trace-parent.ts'
import type { FetchHandler } from './fetch-handler.ts'
import { toLines, type ReadonlyHeaders } from '../http/headers.ts'
import { PluginResponse, type ResponseHeaderState } from './plugin-response.ts'
import { PluginRequest, type RequestHeaderState } from './plugin-request.ts'
import type { ResponseWriter } from './phases/response-writer.ts'

/** Counters are integers of 32 bits. */
const CHARGE_MAX = 2 ** 31 - 1
const NO_FIELDS: readonly string[] = []
const NO_IDENTITIES: readonly Identity[] = []

/** One request, as the pipeline and plugins see it. Each stage sets members that later stages read. */
export class RequestContext {
  /** The request as the client sent it. */
  readonly exchange: Exchange
  /** On the clock `services.now`. */
  readonly startedAtMs: number
  /** The target gets a gRPC call. A plugin that translates another protocol to gRPC sets it in the phase `request`. */
  isGrpc: boolean
  /** A CORS preflight. Its route is that of the request that it announces. */
  isPreflight = false
  /** In an internal API, the request that it continues. Null: the request comes from a client. */
  calledBy: RequestContext | null = null
  /** Null if no route matches. A request keeps its route when the config changes. */
  route: CompiledRoute | null = null
  /** A plugin may choose another one before the request is forwarded. */
  upstream: CompiledUpstream | null = null
  /** Set before the phase `requestHead`. `assignRequestId` sets it earlier. */
  requestId: string | null = null
  /** The authenticated caller. Null: the route needs none, or the caller is unknown. */
  identity: Identity | null = null
  readonly access: Access = {
    entitlements: null,
    others: NO_IDENTITIES,
    presented: null,
    isGuessable: false,
    fields: NO_FIELDS,
    isExempt: false,
    isUncounted: false,
    isEnvelope: false,
    sentBy: null,
    model: null,
  }
  readonly outgoing: OutgoingRequest
  readonly attempt: Attempt = {
    target: null,
    token: null,
    count: 0,
    hasCredential: false,
    startedAtMs: 0,
    upstreamMs: null,
  }
  /** The response for the client. */
  readonly response: PluginResponse
  /** Why the gateway responded itself, or aborted a response. Null otherwise. */
  code: ErrorCode | null = null
  /** Not part of the plugin API. */
  readonly internal: Internal

  constructor(exchange: HttpExchange, startedAtMs: number) {
    this.exchange = exchange
    this.startedAtMs = startedAtMs
    this.isGrpc = exchange.protocol === 'HTTP/2' && isGrpc(exchange)
    this.internal = {
      exchange,
      port: null,
      isOver: false,
      wasSent: false,
      revision: 0,
      table: null,
      reason: null,
      codeStatus: 502,
      grpcStatus: null,
      responseError: null,
      forwarding: null,
      plugins: null,
      states: null,
      fields: null,
      charges: null,
      reserved: null,
      limited: null,
      watchers: null,
      upstreamKey: null,
      upstreamPlugin: null,
      failovers: 0,
      mirrors: null,
      discovered: null,
      bodyFilters: null,
      pendingChecks: null,
      filteredResponse: null,
      trace: null,
      fetch: null,
      copyOf: null,
      pipeline: null,
      cookies: undefined,
      request: null,
      requestLines: null,
      addedLines: '',
      requestDropped: null,
      isRequestFinal: false,
      received: null,
      responseLines: '',
      responseDropped: null,
      cookieLines: '',
      sentLines: null,
      trailersDropped: null,
    }
    this.response = new PluginResponse(this.internal)
    this.outgoing = {
      method: exchange.method,
      path: '',
      query: null,
      address: null,

      upgrade: null,
      body: null,
      bodyLength: exchange.bodyLength,
      bytes: 0,
      secrets: null,
      pinned: null,
      isRepeatable: false,
      idleMs: null,
    }
  }

  /** The request: what the client has asked for, and the headers for the target. */
  get request(): PluginRequest {
    return (this.internal.request ??= new PluginRequest(this))
  }

  /** Whether the request has ended. */
  get isOver(): boolean {
    return this.internal.isOver
  }

  /** Calls the watcher once, after the phase `done`. Calls it at once if the request has ended. */
  whenOver(watcher: RequestWatcher): void {
    if (this.internal.isOver) watcher.requestOver()
    else (this.internal.watchers ??= []).push({ watcher, scope: PLUGIN_SCOPE.getStore() })
  }

  /**
   * Charges the limits and quotas that have this unit in `count`. The plugin lists the unit in `definition.units`. Amounts add up.
   *
   * - `query-cost` is charged in advance: call it in `beforeLimits`, and the request passes only if the whole amount is left. In a
   *   tunnel, call it for each message, and await the refusal, if any, before the next one.
   * - Tokens and `cost` are counted after the phase `done`, even beyond the limit. Call `reserveCharge`, or charge 0, in `beforeLimits`, so that these limits apply.
   *
   * Amounts are rounded up, but `cost` to the nearest billionth. Throws for a negative amount, and for a charge in advance of a request that was already sent.
   */
  charge(unit: Unit, amount: number): StageResult {
    const { internal } = this
    if (!UNITS.includes(unit) || !(amount >= 0))
      throw new RangeError(`charge() needs one of ${UNITS.join(', ')}, and an amount of at least 0`)
    const charges = (internal.charges ??= {})
    if (isPrepaid(unit) && this.response.status === 101) {
      charges[unit] = Math.min(Math.ceil(amount), CHARGE_MAX)
      // The head has been sent, so the lines of limits would only pile up.
      internal.responseLines = ''
      return internal.plugins?.lateLimits?.(this)
    }
    if (isPrepaid(unit) && (this.attempt.count > 0 || this.response.status !== 0))
      throw new Error(`it is too late to charge ${unit}: the limits have been counted`)
    charges[unit] = addAmount(charges[unit], amount, unit)
    return undefined
  }

  /** Sets fields of the access record. Throws for a field that no manifest declares, and for a value of the wrong type. */
  record(values: FieldValues): void {
    setPluginFields((this.internal.fields ??= {}), values)
  }
}

/** The result of authentication, in addition to the identity. */
type Access = {
  /** Null without an identity. */
  entitlements: Entitlements | null
  /** The identities of further credentials, on a route that requires several. */
  others: readonly Identity[]
  /** The owner of the credentials, even if they were rejected. Null: unknown. */
  presented: Identity | null
  /** The credential is a password, or short enough to guess. */
  isGuessable: boolean
  /** Lower-case names of the headers that may contain credentials. */
  fields: readonly string[]
  /** The request counts against no limit or quota. */
  isExempt: boolean
  /** Like `isExempt`, but limits of concurrency apply. For a request that continues a call that was counted. */
  isUncounted: boolean
  /** The request only carries inner requests, so descriptions of the API do not apply to it. See `Envelope`. */
  isEnvelope: boolean
  /** For an inner request, the client's request that carries it. */
  sentBy: RequestContext | null
  /** Selects the limits and quotas for models. Null: the request does not call one. */
  model: CalledModel | null
}

/** The model that a request calls. */
export type CalledModel = {
  /** The model name that limits select with `models` and count by with `by: model`. Null: unknown, so these limits do not apply. */
  readonly name: string | null
  /** Other models that the call may use. Limits with `models` select it by these too. */
  readonly otherNames?: readonly string[]
  /** The provider chooses a model, so all limits with `models` select the call. */
  readonly mayUseAnyModel?: boolean
}

/** The path and the query that a plugin has chosen for the target, encoded. Null: that part is unchanged. */
export type ChosenAddress = { readonly path: string | null; readonly query: string | null }

/**
 * The request for the target, except its headers. Up to the phase `requestHead`, plugins change `query` and `address`. The gateway
 * then derives `path` from them, and later phases change that.
 */
type OutgoingRequest = {
  method: string
  /** Path and query. */
  path: string
  /** Replaces the client's query. Null: unchanged. */
  query: string | null
  /** Null: the route decides. */
  address: ChosenAddress | null

  /** The protocol in the Upgrade header. Null: none. */
  upgrade: string | null
  /** The whole body, if a filter needs it. Null: the body is streamed. */
  body: Buffer | null
  /** Null: unknown until the body ends. */
  bodyLength: number | null
  /** Body bytes received from the client. */
  bytes: number
  /** The Secrets whose placeholders plugins have inserted. Null: none. */
  secrets: RequestSecrets | null
  /** The target for the request, by `attempt.token`. If it is gone, `lost` is the reply, or with null another target takes over. */
  pinned: { readonly token: string; readonly lost: Reply | null } | null
  /** The request may be retried, although its method is not idempotent. */
  isRepeatable: boolean
  /** Replaces the upstream's idle timeout, unless the route sets one. */
  idleMs: number | null
}

/** The latest attempt to reach a target. */
type Attempt = {
  /** The origin of the target. Null: no attempt yet. */
  target: string | null
  /** Identifies the target that has responded, on every gateway. Set before the phase `response`. */
  token: string | null
  /** The phase `credential` has authenticated it. */
  hasCredential: boolean
  /** Attempts so far. */
  count: number
  /** On the clock `services.now`. */
  startedAtMs: number
  /** From the start of the attempt to the response head. Null: no response yet. */
  upstreamMs: number | null
}

/** An error that a target has reported in its own protocol, usually with HTTP status 200. */
export type ResponseError = {
  /** The HTTP status with the same meaning, 400 to 599. */
  readonly status: number
  /** For the access record. It must not contain a credential or a user's data. */
  readonly reason: string
  /** The client may have caused the failure, so it does not count against the target's health or the circuit breaker. */
  readonly mayBeClients?: boolean
}

/** Notified when a request has ended. */
type RequestWatcher = { requestOver(): void }

/** What an extension does with the requests on one of its ports, and with those that the gateway makes for them. */
export type PortRules = {
  /** Replaces `matchStage`, which it may call. It may also set `upstream` without a route. A promise delays the request. Calls to internal APIs skip it. */
  route(context: RequestContext): StageResult
  /**
   * The mesh port. Its clients are gateways, so retries are left to them. gRPC calls use HTTP/2, unless the upstream has a
   * `protocol`.
   */
  readonly isMesh?: true
  /** The request has ended with this effective status. */
  done?(context: RequestContext, status: number, durationMs: number): void
}

type HeaderState = RequestHeaderState & ResponseHeaderState

type Internal = HeaderState & {
  /** `context.exchange`, with its header lines and its response. */
  readonly exchange: HttpExchange
  /** For a request on a port of an extension. */
  port: PortRules | null
  isOver: boolean
  /** With a `port`: a target may have seen the request, or one that the gateway has made for it. */
  wasSent: boolean
  /** The revision of the config that serves the request. */
  revision: number
  /** The table with the request's versions of upstreams. Null before matching. A long request moves on, so that old tables are freed. */
  table: RoutingTable | null
  /** The cause of `code`. Null: the access record gets the usual message of the code. */
  reason: string | null
  /** The status of the reply that `code` is from. */
  codeStatus: number
  /** The status that a client of gRPC, gRPC-Web or Connect gets. Null: none. */
  grpcStatus: number | null
  responseError: ResponseError | null
  /** Passes on the response of a target. `onResponseError` returns whether it has sent the request to another upstream. */
  forwarding: { onResponseError(error: ResponseError): boolean } | null
  /** The phases of the route's plugins. Null: it has none. */
  plugins: RoutePhases | null
  states: Map<object, unknown> | null
  /** What plugins have charged, by unit. */
  charges: Partial<Record<Unit, number>> | null
  /** What plugins have reserved, by unit. */
  reserved: Partial<Record<Unit, number>> | null
  /** See `isLimitedBy`. */
  limited: CountedUnit['count'][] | null
  /** The record fields that plugins have set. */
  fields: (Record<string, FieldValue> & FieldValues) | null
  watchers: { readonly watcher: RequestWatcher; readonly scope: PluginScope | undefined }[] | null
  /** The upstream that the route has chosen, whichever one plugins choose later. */
  upstreamKey: string | null
  /** The plugin of that upstream. */
  upstreamPlugin: string | null
  failovers: number
  /** Each receives a copy of the request. */
  mirrors: readonly CompiledUpstream[] | null
  /** All targets of the upstream, if they were discovered. */
  discovered: readonly { readonly target: CompiledTarget }[] | null
  /** Filters for the streamed request body. */
  bodyFilters: readonly BodyFilter[] | null
  /** Checks with `enforce: false` that may outlast the request. Never rejects. */
  pendingChecks: Promise<unknown> | null
  /** The response while plugins work on it. */
  filteredResponse: {
    readonly isStarted: boolean
    refuse(reply: Reply): void
    discard(): void
  } | null
  /** The gateway's span. Null: there is no tracer, or it has not seen the request yet. */
  trace: TraceParent | null
  /** Set for a request that the gateway originates, which is not counted or recorded. */
  fetch: {
    /** The fields are reused afterwards. `stickyLine` starts a sticky session for one client. */
    receiveHead(fields: Fields, stickyLine: string): void
    /** No target has responded. */
    receiveReply(reply: Reply): void
  } | null
  /** The client's request that `fetch` is a copy of. Internal APIs see its caller. */
  copyOf: RequestContext | null
  /** An `InnerPipeline`. Null: the request does not come from a client, and must not send any. */
  pipeline: object | null
  /** The Cookie header as received, if private cookies were removed from it. */
  cookies: string | undefined
  /** Null until a plugin needs it. */
  request: PluginRequest | null
}

/**
 * Private data of a plugin for each request. Create it once, in the plugin's module or in `compile`.
 *
 * @example
 * const STARTED_MS = new RequestState<number>()
 * // In one phase: STARTED_MS.set(context, host.now())
 * // In a later one: STARTED_MS.get(context)
 */
export class RequestState<T> {
  /** Undefined until `set` is called for this request. */
  get({ internal }: RequestContext): T | undefined {
    return internal.states?.get(this) as T | undefined // Only `set` writes it.
  }

  /** Returns the value. */
  set({ internal }: RequestContext, value: T): T {
    ;(internal.states ??= new Map()).set(this, value)
    return value
  }
}

/** Notes the code and the reason of the reply that ends a request, or that aborts its response. */
export function recordError(context: RequestContext, reply: Reply): void {
  const { code, message, reason } = reply
  const { exchange, internal } = context
  context.code = code
  internal.codeStatus = reply.status
  internal.responseError = null
  internal.grpcStatus = code !== null && isRpc(exchange) ? toGrpcError(code, reply).status : null
  // After an exception in a plugin, the reason already identifies the plugin.
  internal.reason = reason ?? (code === 'INTERNAL' ? internal.reason : null) ?? message ?? null
}

/** Gives a request the code and the reason of a fetch that was made for it. */
export function copyError(context: RequestContext, from: RequestContext): void {
  context.code = from.code
  context.internal.codeStatus = from.internal.codeStatus
  context.internal.reason = from.internal.reason
}

/**
 * Adds Set-Cookie headers that renew a session. Every final response gets them, including 101. Header edits and scripts cannot remove
 * them. Call it before the response starts.
 */
export function addSessionCookies({ internal }: RequestContext, cookies: readonly string[]): void {
  internal.cookieLines += toLines(cookies.map((cookie) => ['Set-Cookie', cookie] as const))
}

/** Marks the response as private to this caller in all calling APIs. */
export function markAsPersonal({ calledBy }: RequestContext): void {
  for (let each = calledBy; each !== null; each = each.calledBy) each.response.isPersonal = true
}

/** Returns an upstream by its key, in the version that the request has matched. Null: it did not exist then. */
export function upstreamFor({ internal }: RequestContext, key: string): CompiledUpstream | null {
  return (internal.table && upstreamOf(internal.table, key)) ?? null
}

/** Returns the effects of the plugins on the request's route, in the order of the plugins. */
export function getPluginEffects({ internal }: RequestContext): readonly Effects[] {
  return internal.plugins?.effects ?? []
}

/** Whether a plugin of the request's route allows web pages of the request's Origin to call it. */
export function allowsOrigin(context: RequestContext): boolean {
  return context.internal.plugins?.allowsOrigin?.some((allows) => allows(context)) === true
}

/**
 * Whether an enforced limit or quota with this `count` will count a request when it ends. It is known from the phase `respond` on, where
 * a plugin can refuse a request that it cannot measure.
 */
export function isLimitedBy(
  { internal }: RequestContext,
  count: NonNullable<CountedUnit['count']>,
): boolean {
  return internal.limited?.includes(count) === true
}

/**
 * Reserves the likely amount of tokens or `cost`: call it in `beforeLimits`. Limits and quotas treat it as used until the request ends,
 * so that parallel requests cannot spend the same remainder. Then they count what was charged instead. Throws like `context.charge`.
 */
export function reserveCharge(
  context: RequestContext,
  unit: Exclude<Unit, 'query-cost'>,
  amount: number,
): void {
  if (!(amount >= 0)) throw new RangeError('reserveCharge() needs an amount of at least 0')
  void context.charge(unit, 0)
  const reserved = (context.internal.reserved ??= {})
  reserved[unit] = addAmount(reserved[unit], amount, unit)
}

/** Notes that an enforced limit or quota will count a request when it ends. */
export function markLimited({ internal }: RequestContext, { count }: CountedUnit): void {
  internal.limited ??= []
  internal.limited.push(count)
}

/** Returns what plugins have charged in the unit of a limit or quota, in its parts (`toParts`). Null: nothing, or it counts requests. */
export function findCharged(
  { internal }: RequestContext,
  count: CountedUnit['count'],
): number | null {
  return selectAmount(internal.charges, count)
}

/** Like `findCharged`, for what plugins have reserved. 0: nothing. */
export function findReserved({ internal }: RequestContext, count: CountedUnit['count']): number {
  return selectAmount(internal.reserved, count) ?? 0
}

function addAmount(parts: number | undefined, amount: number, unit: Unit): number {
  const sum = (parts ?? 0) + Math.ceil(toParts(amount, unit))
  return Math.min(sum, hasFractions(unit) ? Number.MAX_SAFE_INTEGER : CHARGE_MAX)
}

function selectAmount(charges: Internal['charges'], count: CountedUnit['count']): number | null {
  if (charges === null || count === undefined || count === 'requests') return null
  if (count !== 'tokens') return charges[count] ?? null
  const { 'input-tokens': input, 'output-tokens': output } = charges
  return (input ?? output) === undefined ? null : (input ?? 0) + (output ?? 0)
}

/** Ends a request and notifies its watchers. Call it once. */
export function endRequest({ internal }: RequestContext): void {
  const { watchers } = internal
  internal.isOver = true
  if (watchers === null) return
  internal.watchers = null
  for (const { watcher, scope } of watchers) {
    try {
      watcher.requestOver()
    } catch (error) {
      // The other watchers must still release what they hold.
      if (scope === undefined) throw error
      scope.report(error)
    }
  }
}

/** The head of a target's response, as received. */
export type ResponseHead = { readonly status: number; readonly headers: ReadonlyHeaders }

/** Checks a request. Returns a reply to end it, or `undefined` to continue. Returns a promise only if it must wait. */
export type Check = (context: RequestContext) => StageResult

/** A request that the gateway originates. */
export type PendingFetch = {
  readonly context: RequestContext
  /** Continues after `onData` returned false. */
  resume(): void
  /** Cancels the request. The handler gets no further event. */
  cancel(): void
}

/** The head of a response that a plugin serves. */
export type ServedHead = {
  readonly status: number
  readonly headers: ReadonlyHeaders
  /** Null: unknown until the body ends. */
  readonly length: number | null
  /** Whether the headers may contain addresses of the target. See `containsAddresses`. */
  readonly hasAddresses: boolean
  /** What other plugins see, such as the headers of the whole response for a 304. Default: `headers`. */
  readonly receivedHeaders?: ReadonlyHeaders
}

/** For a plugin that serves requests itself. Each request must end in one of `forward`, `reply` and `ended`. */
export type Forwarder = {
  /** Forwards the request as if the plugin did not exist. */
  forward(context: RequestContext): void
  /** Adds a `response` phase to this request, before those of all plugins. */
  addResponsePhase(context: RequestContext, edit: NonNullable<PluginPhases['response']>): void
  /** Sends a copy of this request that does not depend on the client. `headers` replace its own. */
  fetch(context: RequestContext, headers: ReadonlyHeaders, handler: FetchHandler): PendingFetch
  /** Sends an interim response (1xx), before `start`, if the client accepts it: see `earlyHints`. */
  inform(context: RequestContext, head: ResponseHead): void
  /** Sends the events of the exchange to the handler. Until `release`, it is cut off if its route or its credential is removed. */
  hold(context: RequestContext, handler: ExchangeHandler): void
  release(handler: ExchangeHandler): void
  /** Whether an earlier stage has waited and still gets the events of the exchange. `hold` replaces its handler. */
  hasHandler(context: RequestContext): boolean
  /** Starts the response, through the response phases of all plugins. Returns the writer for its body. */
  start(context: RequestContext, owner: ResponseHandler, head: ServedHead): ResponseWriter
  /** Ends a request with a reply of the gateway. */
  reply(context: RequestContext, reply: Reply): void
  /**
   * Counts and records a request. Call it before the response ends, because a client may then look at the metrics. With the writer
   * from `start`, it waits for plugins that still work on the response.
   */
  ended(context: RequestContext, writer?: ResponseWriter | null): void
}

/** The target of an attempt, as `hosts` of a Secret describe it. */
export type AttemptTarget = {
  readonly upstream: CompiledUpstream
  /** The origin that the gateway connects to, or `api:NAME` for an internal API. */
  readonly url: string
  /** The names that are sent in Host and SNI. Behind a shared address, they select the server. */
  readonly names: readonly string[]
}

/** A request as the target receives it, with the values of Secrets. */
export type FinalRequest = Pick<OutgoingRequest, 'method' | 'path' | 'bodyLength'> & {
  readonly headers: ReadonlyHeaders
  readonly host: string
  /** Null: there is none, or it is streamed. */
  readonly body: Buffer | null
}

/** Authenticates the gateway to the target of one attempt. */
export type TargetCredential = {
  /** Adds the credential to the request. Other plugins, mirrors and records never see the result. */
  readonly sign: (request: FinalRequest) => Pick<FinalRequest, 'path' | 'headers'>
  /**
   * Inspects the head of the response. True: the target has rejected the credential, and another one may succeed. The request is then
   * sent once more, unless its body was streamed.
   */
  readonly shouldReplay?: (response: ResponseHead) => boolean
}

/** The phases of a plugin after `request`, in the order in which they run. */
export type PluginPhases = {
  /** Edits the request headers for the target, after all plugins have admitted the request. A reply ends the request. */
  readonly requestHead?: (context: RequestContext) => Reply | undefined | void
  /** Returns a filter for the request body, or null. Not called without a body. */
  readonly requestBody?: (context: RequestContext) => BodyFilter | null
  /** Responds instead of the target, after all checks, including those of the body. Returns `undefined` to forward the request. */
  readonly respond?: Check
  /** Serves a request that has passed all checks, with a streamed response. Returns false to forward it. `context.upstream` may be null. */
  readonly serve?: (context: RequestContext, forwarder: Forwarder) => boolean
  /**
   * Returns the credential for an attempt, or null to leave it to the next plugin. A reply fails the attempt, without counting against
   * the target's health. With a credential, Host defaults to the target's name.
   */
  readonly credential?: (
    context: RequestContext,
    target: AttemptTarget,
  ) => TargetCredential | Reply | null | Promise<TargetCredential | Reply>
  /** Inspects the head of a target's response, after the upstream's retries. A reply replaces the response. */
  readonly upstreamHead?: (context: RequestContext, head: ResponseHead) => Reply | undefined
  /**
   * The upstream has failed, after its own retries: with 429 or 5xx or their equivalent in its protocol, with an `UPSTREAM_…` error, or
   * because a Secret may not go to its target. Returns another upstream to send the request to, or null. Not called once a
   * streamed body has been sent.
   */
  readonly attemptFailed?: (
    context: RequestContext,
    failure: { readonly status: number; readonly code: ErrorCode | null },
  ) => CompiledUpstream | null
  /** Edits the response headers for the client, including those of the gateway's own replies. */
  readonly response?: (context: RequestContext) => void
  /** Returns a filter for the body of a target's response, or null. Not called without a body. */
  readonly responseBody?: (context: RequestContext) => BodyFilter | null
  /**
   * Returns a writer that passes the response on to `out`, and may delay or change it. Body filters come before it. Also called for
   * responses without a body.
   */
  readonly responseWriter?: (
    context: RequestContext,
    owner: ResponseHandler,
    out: ResponseWriter,
  ) => ResponseWriter
  /** Returns a filter for the bytes of a WebSocket or another tunnel, once the target has accepted it. Null: they pass unchanged. */
  readonly tunnel?: (context: RequestContext, tunnel: TunnelWriter) => TunnelFilter | null
  /** Changes a reply of the gateway that is not an error. */
  readonly ownResponse?: (context: RequestContext, reply: Reply) => Reply
  /** Changes an error of the gateway. */
  readonly ownError?: (context: RequestContext, reply: Reply) => Reply
  /** The request has ended, successfully or not. Its access record is written afterwards. */
  readonly done?: (context: RequestContext) => void
  /** Whether web pages of the request's Origin may call this route. With this phase, preflights match the route that they announce. */
  readonly allowsOrigin?: (context: RequestContext) => boolean
}

/** What a plugin does to requests and responses, for plugins that must take it into account. */
export type Effects = {
  /** The names of the response headers that it adds. */
  readonly responseHeaders?: readonly string[]
  /** JSON that differs whenever it would send the target different data. Default for an operator's plugin: its options. */
  readonly requestEdits?: unknown
  /** What its credential tells the target about the caller of a request. Omitted: all callers share one credential. */
  readonly callerOf?: (context: RequestContext) => string
  /** Its edits may depend on anything in the request. Default for an operator's plugin: true. */
  readonly runsCode?: boolean
  /** Lower-case names of request headers to which it gives a new value each time, such as the request id. */
  readonly uniqueHeaders?: readonly string[]
  /** Text that differs between the callers that it has admitted without setting `context.identity`. */
  readonly credentialsOf?: (context: RequestContext) => string
  /** Its targets report errors with status 200, so a cache must not assume that a response is fresh. */
  readonly needsExplicitFreshness?: boolean
  /** Whether it compresses responses of this content type. */
  readonly compresses?: (contentType: string) => boolean
}

/** The work of a route's plugins that cannot wait, such as editing headers. New requests wait in its place. */
export type RouteLoad = {
  /** Since the last request was admitted. */
  recentMs: number
  /** The average for one request. */
  expectedMs: number
  /** Until then, on the clock `now`, new requests are refused, because responses that cannot be refused have waited too long. */
  overdueUntilMs: number
}

/** The functions of a route's plugins, by phase. Null: no plugin has the phase. */
export type RoutePhases = {
  readonly [Name in keyof PluginPhases]-?: readonly NonNullable<PluginPhases[Name]>[] | null
} & {
  readonly checks: readonly Check[]
  /** The check of limits and quotas, if it waits for the phase `beforeLimits`. */
  readonly lateLimits: Check | null
  /** There is a `responseBody` or a `responseWriter`. */
  readonly changesResponse: boolean
  readonly effects: readonly Effects[]
  readonly load: RouteLoad
}

/** Whether an inner request has the route of its envelope, which need not match its own path. */
export function hasBorrowedRoute({ access: { sentBy }, route }: RequestContext): boolean {
  return sentBy !== null && sentBy.route?.name === route?.name
}

/** Returns the request for which the gateway has made this one: as a copy, as an inner request, or as a call to an internal API. */
export function parentOf({ access, calledBy, internal }: RequestContext): RequestContext | null {
  return internal.copyOf ?? calledBy ?? access.sentBy
}
