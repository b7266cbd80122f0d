import type { Fields } from '../../http/http1/fields.ts'
import {
  FilterChain,
  isStreamed,
  type BodyFilter,
  type StreamedBody,
} from '../phases/body-filter.ts'
import type { CutOff, LineWriter } from '../../http/exchange.ts'
import { errorReply, replyLines, type Reply, type ResponseHandler } from '../../http/reply.ts'
import { rpcReply } from '../../http/rpc-clients.ts'
import { recordError, type RequestContext } from '../context.ts'
import { keepLength, responseFilters } from '../phases/body-filters.ts'
import { GatheredBody } from '../phases/gathered-body.ts'
import { isSkippedStep } from '../scheduling/scheduler.ts'
import { fromLines, NO_HEADERS, toLines } from '../../http/headers.ts'
import { withResponseEdits } from '../plugin-response.ts'
import {
  WriterForGateway,
  WriterForPlugins,
  type ResponseWriter,
} from '../phases/response-writer.ts'

const FAILED = errorReply('INTERNAL')

/** `out`: where the filtered response goes. */
type Dependencies = {
  readonly context: RequestContext
  readonly out: LineWriter
  readonly owner: ResponseHandler
}

/** The first writer of each chain refers to the last. A WeakMap would keep every request alive until the next full garbage collection. */
const LAST = Symbol('last writer')
type FirstWriter = LineWriter & { [LAST]?: LastWriter }

/**
 * Runs `record` when the outcome for the client is certain. That is immediately, unless plugins are still processing the response and
 * may refuse or abort it. Call it before `end`.
 */
export function whenDecided(response: FirstWriter | null, record: () => void): void {
  const last = response?.[LAST]
  if (last === undefined) record()
  else last.beforeEnd(record)
}

/** Starts a response with the exchange, or with the result of `responseWriter`. Either way, the client gets the cookies of its session. */
export function startResponse(
  { internal }: RequestContext,
  writer: LineWriter,
  {
    status,
    lines,
    length,
  }: { readonly status: number; readonly lines: string; readonly length: number | null },
): void {
  writer.start(status, writer === internal.exchange ? lines + internal.cookieLines : lines, length)
}

/** Returns the exchange, or what plugins put in front of it: body filters after `first`, followed by a writer. */
export function responseWriter(
  context: RequestContext,
  owner: ResponseHandler,
  first: BodyFilter | null = null,
): LineWriter {
  const last = new LastWriter(context, owner)
  let out: FirstWriter = withPluginWriters(context, last)
  const filters = [...(first === null ? [] : [first]), ...(responseFilters(context) ?? [])]
  if (filters.length > 0) {
    const dependencies = { context, out, owner: last }
    const streamed = filters.filter(isStreamed)
    out =
      streamed.length === filters.length
        ? new StreamedResponse(streamed, dependencies)
        : new WholeResponse(filters, dependencies)
  }
  if (out === last) return context.internal.exchange
  out[LAST] = last
  context.internal.filteredResponse = last
  return out
}

/** The writer of the last plugin is next to the client. */
function withPluginWriters(context: RequestContext, last: LastWriter): LineWriter {
  const phase = context.internal.plugins?.responseWriter ?? null
  if (phase === null) return last
  const end: ResponseWriter = new WriterForPlugins(last)
  const first = phase.reduceRight((out, writerOf) => writerOf(context, last, out), end)
  return first === end ? last : new WriterForGateway(first)
}

/**
 * Passes the output of plugins to the client, and their events to the owner of the response. Whichever plugin aborts or refuses the
 * response, and however late, the client's response ends and the record gets a code.
 */
class LastWriter implements LineWriter, ResponseHandler {
  readonly #context: RequestContext
  readonly #owner: ResponseHandler
  /** Set when the owner has passed on the whole response, and handles no more refusals. */
  #record: (() => void) | null = null
  #isStarted = false
  #isOver = false

  constructor(context: RequestContext, owner: ResponseHandler) {
    this.#context = context
    this.#owner = owner
  }

  /** Calls `record` once, before the response ends or is aborted. */
  beforeEnd(record: () => void): void {
    if (this.#isOver) record()
    else this.#record = record
  }

  /** The client has the head. */
  get isStarted(): boolean {
    return this.#isStarted
  }

  /** Drops all further output, and records nothing. The request continues with another response. */
  discard(): void {
    this.#isOver = true
    this.#record = null
  }

  /** Sends the reply instead of the response, or aborts the response if the client has its head. */
  refuse(reply: Reply): void {
    this.onRefused(reply, this.#isStarted)
  }

  start(status: number, lines: string, length: number | null): void {
    this.#isStarted = true
    const { internal } = this.#context
    // Added last, because a plugin may have replaced the whole response.
    if (!this.#isOver) internal.exchange.start(status, lines + internal.cookieLines, length)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#isOver || this.#context.internal.exchange.write(bytes, from, to)
  }

  flush(): void {
    if (!this.#isOver) this.#context.internal.exchange.flush()
  }

  endResponse(trailers: string): void {
    if (!this.#isOver) this.#context.internal.exchange.endResponse(trailers)
  }

  end(trailers?: string): void {
    if (this.#finish()) this.#context.internal.exchange.end(trailers)
  }

  abort(): void {
    // Status 0 means that the client has disconnected.
    if (!this.#isOver && this.#context.response.status !== 0)
      this.#context.code ??= 'UPSTREAM_BAD_RESPONSE'
    if (this.#finish()) this.#context.internal.exchange.abort()
  }

  onRefused(reply: Reply, isStarted: boolean): void {
    if (this.#record === null) return this.#owner.onRefused(reply, isStarted)
    if (this.#isOver) return
    recordError(this.#context, reply)
    if (isStarted) return this.abort()
    const { status, headers, body } = recordRefusal(this.#context, reply)
    this.start(status, headers.serialize(), body.length)
    this.write(body, 0, body.length)
    this.end()
  }

  onBodyData(bytes: Buffer, from: number, to: number): boolean {
    return this.#owner.onBodyData(bytes, from, to)
  }

  onBodyEnd(trailers: Fields | null): void {
    this.#owner.onBodyEnd(trailers)
  }

  onBodyPause(): void {
    this.#owner.onBodyPause()
  }

  onDrain(): void {
    this.#owner.onDrain()
  }

  onAbort(): void {
    this.#owner.onAbort()
  }

  onCutOff(code: CutOff): void {
    this.#owner.onCutOff(code)
  }

  /** False if the response had already ended. */
  #finish(): boolean {
    if (this.#isOver) return false
    this.#isOver = true
    this.#record?.()
    return true
  }
}

class StreamedResponse implements LineWriter {
  readonly #dependencies: Dependencies
  readonly #chain: FilterChain
  readonly #keepsLength: boolean
  /** The filters have seen the end of the body. */
  #isEnded = false

  constructor(filters: readonly StreamedBody[], dependencies: Dependencies) {
    this.#dependencies = dependencies
    this.#keepsLength = keepLength(filters)
    this.#chain = new FilterChain(filters, (...piece) => dependencies.out.write(...piece))
  }

  start(status: number, lines: string, length: number | null): void {
    this.#dependencies.out.start(status, lines, this.#keepsLength ? length : null)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    const mayContinue = this.#chain.write(bytes, from, to)
    if (this.#chain.refusal !== null) this.#dependencies.owner.onRefused(this.#chain.refusal, true)
    return mayContinue
  }

  flush(): void {
    this.#dependencies.out.flush()
  }

  endResponse(trailers: string): void {
    this.#isEnded = true
    if (this.#chain.end()) this.#dependencies.out.endResponse(trailers)
    else this.abort()
  }

  end(trailers?: string): void {
    if (this.#isEnded || this.#chain.end()) this.#dependencies.out.end(trailers)
    else this.abort()
  }

  abort(): void {
    const { context } = this.#dependencies
    const { refusal } = this.#chain
    if (context.code === null && refusal !== null) recordError(context, refusal)
    this.#dependencies.out.abort()
  }

  withdraw(): boolean {
    return this.#dependencies.out.withdraw?.() === true
  }
}

/** Gathers the body, and sends the response when it is complete. */
class WholeResponse implements LineWriter {
  readonly #dependencies: Dependencies
  readonly #body: GatheredBody
  #head = { status: 0, headers: NO_HEADERS }
  /** Null until the body is complete. */
  #sending: Promise<void> | null = null
  /** The client may still send the request body. */
  #isUploading = false

  constructor(filters: readonly BodyFilter[], dependencies: Dependencies) {
    this.#dependencies = dependencies
    this.#body = new GatheredBody(filters)
  }

  start(status: number, lines: string): void {
    this.#head = { status, headers: fromLines(lines) }
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#body.add(bytes, from, to)) return true
    const { bytesMax, tooLarge } = this.#body.strictest
    this.#dependencies.owner.onRefused(
      tooLarge ?? errorReply('RESPONSE_TOO_LARGE', { bytesMax }),
      false,
    )
    return true
  }

  flush(): void {
    // Everything is sent at the end.
  }

  endResponse(trailers: string): void {
    this.#isUploading = true
    // Never rejects: a filter that fails becomes a 500 response.
    this.#sending = this.#send(trailers)
  }

  end(trailers = ''): void {
    this.#isUploading = false
    if (this.#sending === null) this.#sending = this.#send(trailers)
    else void this.#sending.then(() => this.#dependencies.out.end())
  }

  abort(): void {
    this.#dependencies.out.abort()
  }

  withdraw(): boolean {
    return this.#sending === null
  }

  async #send(trailers: string): Promise<void> {
    const { context, out } = this.#dependencies
    const body = await Promise.try(() => this.#body.filtered()).catch(() => FAILED)
    // The client has left, and the filters have not run.
    if (context.response.status === 0 && !Buffer.isBuffer(body) && isSkippedStep(body))
      return out.abort()
    const sent = Buffer.isBuffer(body) ? { ...this.#head, body } : recordRefusal(context, body)
    out.start(sent.status, sent.headers.serialize(), sent.body.length)
    if (sent.body.length > 0) out.write(sent.body, 0, sent.body.length)
    // The target's trailers would override the grpc-status of an error.
    const kept = Buffer.isBuffer(body) ? trailers : ''
    if (this.#isUploading) out.endResponse(kept)
    else out.end(kept)
  }
}

/** Records the reply that the client receives instead of the response, and returns it as it must be written. */
export function recordRefusal(
  context: RequestContext,
  reply: Reply,
): Pick<Reply, 'status' | 'headers' | 'body'> {
  const headers = fromLines(withResponseEdits(context.internal, toLines(reply.headers)))
  const sent = rpcReply(context.exchange, { ...reply, headers })
  const { body, status } = sent
  context.response.status = reply.status
  recordError(context, reply)
  context.response.bytes = body.length
  return { status, headers: fromLines(replyLines(sent, context.requestId ?? '')), body }
}
