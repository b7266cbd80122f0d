import { readLines } from '../../http/http1/read-lines.ts'
import type { Fields } from '../../http/http1/fields.ts'
import { API_CALLS_MAX } from '#shared/base/bounds.ts'
import { internalHost } from '#shared/routing/match/hosts.ts'
import type {
  UpstreamCall,
  UpstreamConnection,
  UpstreamFailure,
  UpstreamHandler,
  UpstreamRequest,
} from '../../upstream/connections/upstream-connection.ts'
import { streamPair } from '../../upstream/connections/stream-pair.ts'
import { RequestContext } from '../context.ts'
import { HttpExchange, type ByteStream, type ExchangeHandler } from '../../http/exchange.ts'
import { VIA, without } from '../../http/hop-by-hop.ts'

/** Serves a request that one API sends to another. `caller` is the request that it continues. */
export type ServeCall = (exchange: CalledExchange, caller: RequestContext) => void

const NO_CALLER: UpstreamFailure = {
  code: 'UPSTREAM_PROTOCOL',
  detail: 'an internal API accepts only requests that come from clients',
}
const TOO_MANY: UpstreamFailure = {
  code: 'UPSTREAM_PROTOCOL',
  detail: `the request passed more than ${API_CALLS_MAX} APIs`,
}
const BROKEN_OFF: UpstreamFailure = {
  code: 'UPSTREAM_BAD_RESPONSE',
  detail: 'the internal API aborted the response',
}

/** An internal API in place of a target. Its requests stay in this worker. */
export function apiConnection(api: string, serve: ServeCall): UpstreamConnection {
  return {
    denied: null,
    call: (request, handler) => callApi(api, { request, handler }, serve),
    release: () => {},
  }
}

function callApi(
  api: string,
  { request, handler }: { readonly request: UpstreamRequest; readonly handler: UpstreamHandler },
  serve: ServeCall,
): UpstreamCall {
  const given = request.context instanceof RequestContext ? request.context : null
  const context = given?.internal.copyOf ?? given
  const exchange = context === null ? null : new CalledExchange(api, { request, context }, handler)
  return {
    start: () => {
      if (context === null || exchange === null) handler.onError(NO_CALLER)
      else if (exchange.depth > API_CALLS_MAX) handler.onError(TOO_MANY)
      else exchange.begin(() => serve(exchange, context))
    },
    write: (bytes, from, to) => exchange?.writeBody(bytes, from, to) ?? true,
    flush: () => exchange?.pauseBody(),
    end: (trailers) => exchange?.endBody(trailers),
    resume: () => exchange?.drain(),
    abort: () => exchange?.cancel(),
  }
}

/** Lower-case names of the fields that the gateway adds to each request. The called API adds them itself. */
const ADDED = [
  'x-real-ip',
  'x-forwarded-for',
  'x-forwarded-proto',
  'x-forwarded-host',
  'x-forwarded-port',
  'via',
]

/**
 * A request from one API to an internal one. For the calling API it is a target, and for the called one a client. Facts about the
 * connection are those of the real client.
 */
class CalledExchange extends HttpExchange {
  /** Name of the called API. */
  readonly api: string
  /** The number of nested API calls, including this one. */
  readonly depth: number
  readonly #client: HttpExchange
  /** Credentials that the calling API does not pass on. The called one may require them too. */
  readonly #credentials: ReadonlyMap<string, string>
  readonly #caller: UpstreamHandler
  #handler: ExchangeHandler | null = null
  #isBodyWhole: boolean
  /** The caller has received the whole response. */
  #hasResponded = false
  /** The called API gets no further event. */
  #isOver = false
  /** The caller gets no further event. */
  #isCancelled = false

  constructor(
    api: string,
    { request, context }: { readonly request: UpstreamRequest; readonly context: RequestContext },
    caller: UpstreamHandler,
  ) {
    const client = (request.context ?? context).internal.exchange
    const { method, path, bodyLength, expectsContinue, upgrade } = request
    const fields = readLines(buildHead(request, client))
    const question = path.indexOf('?')
    const target = {
      host: internalHost(api),
      authority: request.host,
      path: question < 0 ? path : path.slice(0, question),
      query: question < 0 ? '' : path.slice(question + 1),
      hasQuery: question >= 0,
    }
    const head = { method, fields, bodyLength, expectsContinue, wantsUpgrade: upgrade !== null }
    // A plugin may have translated the request to gRPC.
    super(head, target, client, request.needsHttp2 ? 'HTTP/2' : client.protocol)
    this.api = api
    this.depth = context.exchange instanceof CalledExchange ? context.exchange.depth + 1 : 1
    this.#client = client
    this.#credentials = collectCredentials(context.access.fields, client)
    this.#caller = caller
    this.#isBodyWhole = request.bodyLength === 0
  }

  get isBodyUncertain(): boolean {
    return this.#client.isBodyUncertain
  }

  override header(name: string): string | undefined {
    return this.fields.get(name) ?? this.#credentials.get(name)
  }

  /** Sends the request. Without a body, the caller has nothing to wait for. */
  begin(serve: () => void): void {
    if (this.#isBodyWhole) this.#caller.onReady()
    if (!this.#isCancelled) serve()
  }

  get handler(): ExchangeHandler | null {
    return this.#isOver ? null : this.#handler
  }

  attach(handler: ExchangeHandler): void {
    this.#handler = handler
  }

  startBody(): void {
    if (!this.#isBodyWhole) this.#caller.onReady()
  }

  resumeBody(): void {
    if (!this.#isCancelled) this.#caller.onWritable()
  }

  inform(status: number, lines: string): void {
    if (!this.#isCancelled) this.#caller.onInterim(status, readLines(withoutVia(lines)))
  }

  start(status: number, lines: string, length: number | null): void {
    if (!this.#isCancelled) this.#caller.onStart(status, readLines(withoutVia(lines)), length)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#isCancelled || this.#caller.onData(bytes, from, to)
  }

  flush(): void {
    if (!this.#isCancelled) this.#caller.onPause()
  }

  endResponse(trailers: string): void {
    this.#hasResponded = true
    if (!this.#isCancelled) this.#caller.onEnd(parseTrailers(trailers))
  }

  end(trailers = ''): void {
    this.#isOver = true
    if (!this.#hasResponded) this.endResponse(trailers)
    // Nothing will consume the rest of the request body.
    if (!this.#isBodyWhole) this.#fail()
  }

  abort(): void {
    this.#isOver = true
    this.#fail()
  }

  switchProtocols(lines: string): ByteStream {
    this.#isOver = true
    const [called, caller] = streamPair()
    if (this.#isCancelled) called.destroy()
    else this.#caller.onUpgrade(readLines(withoutVia(lines)), caller)
    return called
  }

  /** Accepts a piece of the request body from the caller. */
  writeBody(bytes: Buffer, from: number, to: number): boolean {
    return this.#isOver || (this.#handler?.onBodyData(bytes, from, to) ?? true)
  }

  pauseBody(): void {
    if (!this.#isOver) this.#handler?.onBodyPause()
  }

  endBody(trailers: string): void {
    this.#isBodyWhole = true
    if (!this.#isOver) this.#handler?.onBodyEnd(parseTrailers(trailers))
  }

  /** The caller can accept more of the response. */
  drain(): void {
    if (!this.#isOver) this.#handler?.onDrain()
  }

  /** The caller no longer needs the response. */
  cancel(): void {
    this.#isCancelled = true
    if (this.#isOver) return
    this.#isOver = true
    this.#handler?.onAbort()
  }

  #fail(): void {
    if (this.#isCancelled) return
    this.#isCancelled = true
    this.#caller.onError(BROKEN_OFF)
  }
}

/** The head for the called API: as a target would receive it, but with the client's own headers about earlier proxies. */
function buildHead(
  { bodyLength, host, lines, upgrade }: UpstreamRequest,
  client: HttpExchange,
): string {
  const earlier = ['X-Forwarded-For', 'Via'].map((name) => {
    const value = client.header(name.toLowerCase())
    return value === undefined ? '' : `${name}: ${value}\r\n`
  })
  const length = bodyLength === null || bodyLength === 0 ? '' : `Content-Length: ${bodyLength}\r\n`
  const protocol = upgrade === null ? '' : `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`
  // The calling API passes trailers on only to clients that want them.
  return `Host: ${host}\r\nTE: trailers\r\n${without(lines, ADDED)}${earlier.join('')}${length}${protocol}`
}

function collectCredentials(names: readonly string[], client: HttpExchange): Map<string, string> {
  const credentials = new Map<string, string>()
  for (const name of names) {
    const value = client.header(name)
    if (value !== undefined) credentials.set(name, value)
  }
  return credentials
}

/** The calling API adds the gateway to Via, and each gateway is listed only once. */
function withoutVia(lines: string): string {
  return lines.replace(OWN_VIA, (_all, before: string | undefined) =>
    before === undefined ? '' : `Via: ${before}\r\n`,
  )
}

const OWN_VIA = new RegExp(`^Via: (?:(.*), )?${RegExp.escape(VIA)}\r\n`, 'm')

function parseTrailers(lines: string): Fields | null {
  return lines === '' ? null : readLines(lines)
}
