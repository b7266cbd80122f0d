import { assert } from '#shared/base/assert.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { RequestContext } from '../context.ts'
import { HttpExchange, type ByteStream, type ExchangeHandler } from '../../http/exchange.ts'
import type { FetchHandler } from '../fetch-handler.ts'
import type { Reply } from '../../http/reply.ts'
import type { RequestServices } from '../services.ts'
import { httpDate } from '../../http/http-date.ts'
import { Forwarding } from './forward.ts'
import { requiredUpgrade, rewriteResponse } from './rewrite-response.ts'
import { fromLines } from '../../http/headers.ts'
import { fromFields } from '../plugin-response.ts'

/**
 * A request that the gateway originates, copied from a client's request. It continues if the client disconnects. `Forwarding` treats
 * it like a client's exchange. The client's request must have no body.
 */
export class Fetch extends HttpExchange {
  readonly isBodyUncertain = false
  /** The request as it is forwarded. */
  readonly context: RequestContext
  readonly #receiver: FetchHandler
  readonly #clientProtocol: HttpExchange['protocol']
  #handler: ExchangeHandler | null = null
  #received: { readonly fields: Fields; readonly stickyLine: string } | null = null
  #isOver = false

  private constructor(exchange: HttpExchange, receiver: FetchHandler, nowMs: number) {
    const { method } = exchange
    const fields = exchange.fields.copy()
    const head = { method, fields, bodyLength: 0, expectsContinue: false, wantsUpgrade: false }
    // With HTTP/2, trailers and all interim responses are forwarded.
    super(head, exchange, exchange, 'HTTP/2')
    this.#receiver = receiver
    this.#clientProtocol = exchange.protocol
    this.context = new RequestContext(this, nowMs)
  }

  /** Copies a client's request, with other header lines. The receiver may be called before this returns. */
  static start(
    client: RequestContext,
    upstream: CompiledUpstream,
    { lines, receiver }: { readonly lines: string; readonly receiver: FetchHandler },
    services: RequestServices,
  ): Fetch {
    const fetch = new Fetch(client.internal.exchange, receiver, services.now())
    const { context } = fetch
    context.internal.fetch = fetch
    context.internal.copyOf = client
    context.internal.port = client.internal.port
    context.route = client.route
    context.internal.table = client.internal.table
    context.upstream = upstream
    context.internal.mirrors = client.internal.mirrors
    context.outgoing.method = client.outgoing.method
    context.outgoing.path = client.outgoing.path
    context.requestId = client.requestId
    context.outgoing.secrets = client.outgoing.secrets
    const { plugins } = client.internal
    if (plugins?.credential || plugins?.upstreamHead || plugins?.attemptFailed) {
      // These three phases run on the copy. The other response phases run for each client that gets the response.
      context.internal.plugins = { ...plugins, changesResponse: false }
      context.internal.states = client.internal.states ??= new Map()
      context.identity = client.identity
    }
    context.internal.requestLines = lines
    // No client gets the response headers of the copy.
    context.internal.sentLines = ''
    new Forwarding(context, upstream, services).start()
    return fetch
  }

  /** Continues after `onData` returned false. */
  resume(): void {
    if (!this.#isOver) this.#handler?.onDrain()
  }

  /** Cancels the request. The receiver gets no further event. */
  cancel(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#handler?.onAbort()
  }

  receiveHead(fields: Fields, stickyLine: string): void {
    this.#received = { fields, stickyLine }
  }

  receiveReply(reply: Reply): void {
    this.#isOver = true
    this.#receiver.onReply(reply)
  }

  get handler(): ExchangeHandler | null {
    return this.#isOver ? null : this.#handler
  }

  attach(handler: ExchangeHandler): void {
    this.#handler = handler
  }

  startBody(): void {
    // A fetch has no body.
  }

  resumeBody(): void {
    // A fetch has no body.
  }

  inform(status: number, lines: string): void {
    if (!this.#isOver) this.#receiver.onInterim({ status, headers: fromLines(lines) })
  }

  start(status: number, _lines: string, length: number | null): void {
    if (this.#isOver || this.#received === null) return
    const { fields, stickyLine } = this.#received
    const upgrade = status === 426 ? requiredUpgrade(fields, this.#clientProtocol) : ''
    const isHttp1 = fields.text.startsWith('HTTP/')
    const isFramed =
      length !== null || status === 204 || fields.get('transfer-encoding') !== undefined
    this.#receiver.onHead({
      status,
      length,
      receivedHeaders: fromFields(fields),
      headers: fromLines(rewriteResponse(fields, httpDate)),
      endsWithConnection: isHttp1 && !isFramed,
      clientHeaders: fromLines(stickyLine + upgrade),
    })
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#isOver || this.#receiver.onData(bytes, from, to)
  }

  flush(): void {
    if (!this.#isOver) this.#receiver.onPause()
  }

  endResponse(trailers: string): void {
    this.end(trailers)
  }

  end(trailers = ''): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#receiver.onEnd(fromLines(trailers))
  }

  switchProtocols(): ByteStream {
    assert(false, 'a fetch never requests an upgrade')
  }

  abort(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#receiver.onBreak()
  }
}
