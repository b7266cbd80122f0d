import { PRIVATE_HEADERS } from '../private-headers.ts'
import type { Fields } from '../../http/http1/fields.ts'
import { FIELD } from '../../http/http1/field-names.ts'
import { METHOD_OVERRIDES } from '../../http/http1/method-overrides.ts'
import { readLines } from '../../http/http1/read-lines.ts'
import { parameterName, queryValues } from '#shared/routing/match/query-parameters.ts'
import { KEEP_PATH } from '#shared/routing/compile/rewrite.ts'
import { matchRoute } from '#shared/routing/table.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import { cookieValue } from '#shared/text/cookies.ts'
import { assert } from '#shared/base/assert.ts'
import { RequestContext } from '../context.ts'
import { dropCookies, dropParameter } from '../phases/header-edits.ts'
import { dropFields } from '../plugin-request.ts'
import { traceParentText } from '../trace-parent.ts'
import { InnerExchange } from './inner-exchange.ts'
import { failedResponse, type InnerMessage, type InnerResponse } from './inner-message.ts'
import { SEND_INSIDE, type ChooseRoute } from './inner-request.ts'
import type { RequestServices } from '../services.ts'
import { fromLines } from '../../http/headers.ts'

const NO_ROUTE = failedResponse('no-route', 'the API has no route for the request')

/** Where the authentication plugins of a route look for credentials. Header names are in lower case. */
type CredentialNames = {
  readonly headers: readonly string[]
  readonly parameters: readonly string[]
}

/** Headers that describe one message, and not its sender. */
const OF_MESSAGE =
  /^(?:accept(?:-.*)?|content-.*|if-.*|mcp-.*|range|(?:repr-)?digest|idempotency-key|last-event-id)$/
/** Headers about the sender that the gateway rewrites. */
const OF_SENDER: ReadonlySet<number> = new Set([FIELD.VIA, FIELD.X_FORWARDED_FOR, FIELD.OF_PROXIES])

/** What envelopes need from the pipeline of a worker. `run` starts the stages for a request. */
export class InnerPipeline {
  readonly services: RequestServices
  readonly run: (inner: RequestContext) => void

  constructor(services: RequestServices, run: InnerPipeline['run']) {
    this.services = services
    this.run = run
  }
}

/**
 * A client's request that only carries other requests, such as an MCP tool call. Each inner request passes the whole pipeline of the
 * same API as if the client had sent it: with the client's address, certificate, credentials and other headers. Pass it
 * to `send` as `envelope`, in the phase `respond`.
 */
export class Envelope {
  readonly #context: RequestContext
  readonly #services: RequestServices
  readonly #run: (context: RequestContext) => void
  /** The client's headers, before authentication has changed them. */
  readonly #fields: Fields

  /** Call it in the phase `request`. Throws for an inner request and in an internal API, so envelopes cannot be nested. */
  constructor(context: RequestContext) {
    const { pipeline } = context.internal
    assert(pipeline instanceof InnerPipeline, 'only the request of a client can be an envelope')
    context.access.isEnvelope = true
    this.#context = context
    this.#services = pipeline.services
    this.#run = pipeline.run
    this.#fields = context.internal.exchange.fields.copy()
  }

  /** Returns the names of the credentials on a route. Default: the route of the envelope. */
  credentialNames(route = this.#context.route): CredentialNames {
    const all = (route && this.#services.plugins.of(route)?.authenticators) ?? []
    return {
      headers: all.flatMap(({ fields }) => fields),
      parameters: all.flatMap(({ parameter }) => parameter ?? []),
    }
  }

  /**
   * Sends a request. It is cancelled when the envelope ends. Its headers and query cannot replace a header
   * of the client, or add a credential: those are omitted.  Never rejects.
   */
  async [SEND_INSIDE](given: InnerMessage, choose: ChooseRoute): Promise<InnerResponse> {
    const request = { ...given, headers: given.headers.omit(PRIVATE_HEADERS) }
    const outer = this.#context
    const { current, metrics, now, after } = this.#services
    const { host, localPort } = outer.exchange
    const ofClient = this.#clientLines()
    const own = (route: CompiledRoute | null) => (route?.api === outer.route?.api ? route : null)
    const match = (message: InnerMessage): CompiledRoute | null => {
      const fields = readLines(message.headers.serialize())
      const header = (name: string): string | undefined => fields.get(name)
      return own(matchRoute(current.table, { ...message, host, localPort, header }))
    }
    const matched = match(this.#withCredentials(request, outer.route, ofClient))
    const route = own(choose(matched))
    if (route === null || outer.isOver) return NO_ROUTE
    const message = this.#withCredentials(request, route, ofClient)
    // A header or parameter that is omitted as a credential of the route must not have selected that route.
    if (match(message) !== matched) return NO_ROUTE
    const exchange = new InnerExchange(outer.internal.exchange, message, after)
    const inner = new RequestContext(exchange, now())
    inner.access.sentBy = outer
    inner.internal.port = outer.internal.port
    inner.route = route === matched ? route : withoutRewrites(route)
    if (route !== matched) inner.internal.table = outer.internal.table
    inner.internal.cookies = outer.internal.cookies
    this.#hideCredentials(inner)
    outer.whenOver({ requestOver: () => exchange.cancel() })
    metrics.requestBegan()
    this.#run(inner)
    const response = await exchange.response
    outer.internal.cookieLines ||= inner.internal.cookieLines
    return response
  }

  /** The header lines that an inner request inherits. It shares the request id, and its span is a child of the envelope's. */
  #clientLines(): string {
    const { exchange, internal, requestId } = this.#context
    const { trace } = internal
    const fields = this.#fields
    const replaced = [...METHOD_OVERRIDES, ...(trace === null ? [] : ['traceparent'])]
    let lines = `Host: ${exchange.authority}\r\n`
    for (let at = 0; at < fields.count; at++) {
      const id = fields.idAt(at)
      const name = fields.nameAt(at)
      const isOther = OF_MESSAGE.test(name.toLowerCase()) || fields.isNamed(at, replaced)
      if ((id === FIELD.OTHER && !isOther) || OF_SENDER.has(id))
        lines += `${name}: ${fields.valueAt(at)}\r\n`
    }
    if (trace !== null) lines += `traceparent: ${traceParentText(trace)}\r\n`
    return requestId === null ? lines : `${lines}X-Request-Id: ${requestId}\r\n`
  }

  #withCredentials(
    request: InnerMessage,
    route: CompiledRoute | null,
    ofClient: string,
  ): InnerMessage {
    const [outer, inner] = [this.credentialNames(), this.credentialNames(route)]
    const taken = ofClient.toLowerCase().match(/^[^:\n]+/gm) ?? []
    const headers = [...outer.headers, ...inner.headers, ...taken].map((name) =>
      name.replaceAll('_', '-'),
    )
    const given = readLines(request.headers.serialize())
    given.keep((at) => !given.isNamed(at, headers))
    const parameters = [...outer.parameters, ...inner.parameters]
    const query = [
      ...request.query.split('&').filter((pair) => !parameters.includes(parameterName(pair))),
      ...this.#context.exchange.query
        .split('&')
        .filter((pair) => inner.parameters.includes(parameterName(pair))),
    ]
    const length = request.body.length === 0 ? '' : `Content-Length: ${request.body.length}\r\n`
    return {
      ...request,
      headers: fromLines(ofClient + given.lines(0, given.count) + length),
      query: query.filter((pair) => pair !== '').join('&'),
    }
  }

  /** What the envelope's route hides from targets stays hidden, even on a route that does not know it as a credential. */
  #hideCredentials(inner: RequestContext): void {
    const { access, internal, outgoing } = this.#context
    const isHidden = (name: string): boolean => internal.requestDropped?.includes(name) === true
    if (isHidden('cookie')) {
      const kept = readLines(internal.requestLines ?? '').get('cookie')
      dropCookies(inner, (name) => cookieValue(kept, name) === undefined)
    }
    for (const name of this.credentialNames().parameters) {
      if (outgoing.query !== null && queryValues(outgoing.query, name).length === 0)
        dropParameter(inner, name)
    }
    dropFields(inner, access.fields.filter(isHidden))
  }
}

/** The rewrites of a route apply only to its own paths. */
function withoutRewrites(route: CompiledRoute): CompiledRoute {
  const traits = { ...route.traits, ...KEEP_PATH, rewrite: null }
  // A copy would lose the getters of the route, such as its name.
  return new Proxy(route, {
    get: (own, name): unknown => (name === 'traits' ? traits : Reflect.get(own, name)),
  })
}
