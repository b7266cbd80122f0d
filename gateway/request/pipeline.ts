import type { CutOff, HttpExchange, ExchangeHandler } from '../http/exchange.ts'
import {
  errorReply,
  MISDIRECTED,
  NOT_FOUND,
  withReason,
  type Reply,
  type StageResult,
} from '../http/reply.ts'
import { hasInternalApi } from '#shared/routing/table.ts'
import { QUARANTINED_API } from '../base/current-table.ts'
import { apiConnection, type ServeCall } from './forward/api-call.ts'
import { InnerPipeline } from './forward/envelope.ts'
import { Forwarding, maySwitchTo } from './forward/forward.ts'
import { createForwarder } from './forward/forwarder.ts'
import { gatherStage, BodyReader } from './phases/gather.ts'
import { upstreamErrorReply } from './forward/upstream-replies.ts'
import { listPrivateCookies, removePrivateCookies } from './private-cookies.ts'
import { removePrivateHeaders } from './private-headers.ts'
import { RequestContext, type Forwarder, type PortRules } from './context.ts'
import type { RequestServices } from './services.ts'
import { resolveRequestId } from './request-id.ts'
import { accessStage, respondStage } from './access.ts'
import { matchStage } from './match.ts'
import { record } from './record.ts'
import { rewriteStage } from './rewrite.ts'
import { checkPathStage } from './target-address.ts'
import { httpsRedirect } from './https-redirect.ts'

/** Returns a reply to end the request, `undefined` to continue, or something to wait for. */
type Stage = (context: RequestContext, services: RequestServices) => StageResult | BodyReader

/** The stages before forwarding, in order. */
const STAGES: readonly Stage[] = [
  // For every request:
  routeStage,
  secureStage,
  availableStage,
  accessStage,
  rewriteStage,
  // Only for a request with a body, or on a route with plugins:
  gatherStage,
  respondStage,
  checkPathStage,
]
/** The number of stages that every request passes. */
const PLAIN_STAGES = STAGES.indexOf(rewriteStage) + 1

const CHECK_FAILED = errorReply('INTERNAL.check')
const CLOSED = errorReply('ROUTE_CLOSED')
const QUARANTINED = errorReply('QUARANTINED')
const NO_SECRET = errorReply('SECRET_UNAVAILABLE')
const NO_UPSTREAM = errorReply('INTERNAL.no-upstream')

/**
 * Runs the stages of a request, then forwards it. Most requests reach the target without a wait. A stage that returns a
 * promise delays only its own request.
 */
export class Pipeline {
  readonly #services: RequestServices
  readonly #forwarder: Forwarder
  readonly #forEnvelopes: InnerPipeline

  /** Serves one exchange. `port` is for a port of an extension. Never throws: errors become responses. */
  readonly serve = (exchange: HttpExchange, port: PortRules | null = null): void => {
    const { metrics, now, hold } = this.#services
    metrics.requestBegan()
    const cookies = removePrivateCookies(exchange.fields)
    removePrivateHeaders(exchange.fields)
    const context = new RequestContext(exchange, now())
    context.internal.port = port
    context.internal.cookies = cookies
    context.internal.pipeline = this.#forEnvelopes
    const held = hold.ended
    if (held === null) this.#run(context, 0)
    else this.#wait(context, held, 0)
  }

  constructor(services: RequestServices) {
    // An invalid name must stop the start, and not fail a request.
    listPrivateCookies()
    this.#services = services
    this.#forwarder = createForwarder(services)
    this.#forEnvelopes = new InnerPipeline(services, (inner) => this.#run(inner, 0))
    services.upstreams.serveApis((api) => apiConnection(api, this.#serveCall))
  }

  /** Serves a request that another API has sent to an internal one. */
  readonly #serveCall: ServeCall = (exchange, caller) => {
    const { current, metrics, now } = this.#services
    metrics.requestBegan()
    const context = new RequestContext(exchange, now())
    context.calledBy = caller
    context.internal.port = caller.internal.port
    context.outgoing.secrets = caller.outgoing.secrets
    context.identity = caller.identity
    context.access.others = caller.access.others
    context.access.presented = caller.access.presented
    context.access.entitlements = caller.access.entitlements
    // The table may be newer than the one that led here.
    if (hasInternalApi(current.table, exchange.api)) this.#run(context, 0)
    else this.#reply(context, NOT_FOUND)
  }

  #run(context: RequestContext, from: number): void {
    for (let at = from; at < STAGES.length; at++) {
      if (
        at === PLAIN_STAGES &&
        context.internal.plugins === null &&
        context.outgoing.bodyLength === 0
      )
        break
      const result = STAGES[at]?.(context, this.#services)
      if (result === undefined) continue
      if (result instanceof BodyReader) this.#gather(context, result, at + 1)
      else this.#handleResult(context, result, at + 1)
      return
    }
    const { upstream } = context
    if (
      upstream !== null &&
      upstream.plugin !== null &&
      !maySwitchTo(upstream, context, this.#services)
    ) {
      this.#reply(context, NO_UPSTREAM)
      return
    }
    const { plugins } = context.internal
    const serve = plugins === null ? null : plugins.serve
    if (serve !== null && serve.some((each) => each(context, this.#forwarder))) return
    if (upstream === null) this.#reply(context, NO_UPSTREAM)
    else new Forwarding(context, upstream, this.#services).start()
  }

  /** Acts on the result of the stage before `next`. */
  #handleResult(context: RequestContext, result: StageResult, next: number): void {
    if (result === undefined) this.#run(context, next)
    else if (result instanceof Promise) this.#wait(context, result, next)
    else this.#reply(context, result)
  }

  /** Continues at stage `next` when the body has arrived. */
  #gather(context: RequestContext, gathering: BodyReader, next: number): void {
    const waiting = this.#attachPending(context, gathering)
    gathering.start((result) => {
      if (!waiting.isOver) this.#handleResult(context, result, next)
    })
  }

  /** Continues at stage `next` when the promise resolves, unless the client has disconnected. */
  #wait(context: RequestContext, result: Promise<Reply | undefined>, next: number): void {
    void this.#resumeAfter(context, result, { waiting: this.#attachPending(context, null), next })
  }

  #attachPending(context: RequestContext, gathering: BodyReader | null): PendingExchange {
    const waiting = new PendingExchange(gathering, {
      onAbort: () => record(context, this.#services),
      onCutOff: (code) => this.#reply(context, upstreamErrorReply({ code })),
    })
    context.internal.exchange.attach(waiting)
    return waiting
  }

  /** Never rejects. */
  async #resumeAfter(
    context: RequestContext,
    result: Promise<Reply | undefined>,
    { waiting, next }: { readonly waiting: PendingExchange; readonly next: number },
  ): Promise<void> {
    let reply: Reply | undefined
    try {
      reply = await result
    } catch {
      reply = CHECK_FAILED
    }
    if (!waiting.isOver) this.#handleResult(context, reply, next)
  }

  #reply(context: RequestContext, given: Reply): void {
    context.requestId = this.#requestIdOf(context)
    this.#forwarder.reply(context, given)
  }

  #requestIdOf(context: RequestContext): string {
    if (context.requestId !== null) return context.requestId
    return resolveRequestId(context.exchange, this.#services.requestIds)
  }
}

function routeStage(context: RequestContext, services: RequestServices): StageResult {
  const { port } = context.internal
  return port === null || context.calledBy !== null
    ? matchStage(context, services)
    : port.route(context)
}

/**
 * Redirects plain HTTP to https where the route needs TLS. Refuses requests to a host with client certificates if the TLS
 * handshake did not ask for one: 421 MISDIRECTED_REQUEST (RFC 9110 15.5.20).
 */
function secureStage(context: RequestContext, { tls }: RequestServices): StageResult {
  const { calledBy, exchange, route } = context
  if (!exchange.isTls && route?.traits.isHttpsOnly === true && exchange.host !== '') {
    return httpsRedirect(exchange, tls?.redirectPort(route) ?? null)
  }
  if (tls === null || calledBy !== null || context.internal.port !== null) return undefined
  if (!tls.certificates.requiresClient(exchange)) return undefined
  return tls.certificates.clientOf(exchange) === null ? MISDIRECTED : undefined
}

/** Refuses closed routes, and those that need a Secret which this gateway lacks. A cached token or an open connection must not outlive its withdrawal. */
function availableStage(
  { route }: RequestContext,
  { current, secrets }: RequestServices,
): StageResult {
  if (route === null) return undefined
  const { closedBecause } = route.traits
  if (closedBecause !== null)
    return closedBecause === QUARANTINED_API ? QUARANTINED : withReason(CLOSED, closedBecause)
  const missing = secrets.findMissing(current.table, route)
  if (missing === null) return undefined
  return withReason(NO_SECRET, `the Secret "${missing}" does not exist`)
}

/** Notified when the client has disconnected, or when the request must end now. */
type PendingExchangeOwner = Pick<ExchangeHandler, 'onAbort' | 'onCutOff'>

/** Handles an exchange while a stage waits. Reads the body only if a plugin needs it whole. */
class PendingExchange implements ExchangeHandler {
  readonly #gathering: BodyReader | null
  readonly #owner: PendingExchangeOwner
  #isOver = false

  constructor(gathering: BodyReader | null, owner: PendingExchangeOwner) {
    this.#gathering = gathering
    this.#owner = owner
  }

  /** The request has ended, so the stage's result is not needed. */
  get isOver(): boolean {
    return this.#isOver
  }

  /** The body flows only while it is buffered. */
  onBodyData(bytes: Buffer, from: number, to: number): boolean {
    return this.#gathering?.onBodyData(bytes, from, to) ?? false
  }

  onBodyEnd(): void {
    this.#gathering?.onBodyEnd()
  }

  onBodyPause(): void {}

  onDrain(): void {}

  onAbort(): void {
    this.#isOver = true
    this.#owner.onAbort()
  }

  onCutOff(code: CutOff): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#owner.onCutOff(code)
  }
}
