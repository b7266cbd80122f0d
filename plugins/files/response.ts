import {
  headerReader,
  httpDate,
  meetsPreconditions,
  parseDate,
  evaluateConditions,
} from 'raftway/http'
import {
  pluginErrorReply,
  recordError,
  withReason,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import {
  upstreamErrorReply,
  type CutOff,
  type Forwarder,
  type ResponseHandler,
  type ResponseWriter,
} from 'raftway/routing'
import { describeError } from 'raftway/util'
import type { OpenFile, Variant } from './folder.ts'
import plugin from './plugin.ts'

/** How much of a large file is read at a time. */
const READ_BYTES = 64 * 1_024

const UNAVAILABLE = pluginErrorReply(plugin, 'FILES_UNAVAILABLE')
const CONDITIONS = [
  'range',
  'if-match',
  'if-none-match',
  'if-modified-since',
  'if-unmodified-since',
]

/** The file for a request. `file` is null if the variant has its body. It is closed when the request ends. */
export type ChosenFile = { readonly variant: Variant; readonly file: OpenFile | null }

/** What a client receives: the headers, and the bytes `[from, to)` of the file. */
type Part = {
  readonly status: number
  readonly headers: ReadonlyHeaders
  readonly from: number
  readonly to: number
}

/** Sends a file through the response phases of the route's plugins, and ends the request. */
export class FileResponse implements ResponseHandler {
  readonly #context: RequestContext
  readonly #forwarder: Forwarder
  /** Null until the response starts. */
  #writer: ResponseWriter | null = null
  /** Continues a stream that waits for the client. */
  #resume: (() => void) | null = null
  #isOver = false

  constructor(context: RequestContext, forwarder: Forwarder) {
    this.#context = context
    this.#forwarder = forwarder
  }

  send({ variant, file }: ChosenFile): void {
    const context = this.#context
    const { status, headers, from, to } = partFor(context, variant)
    const hasBody = to > from && context.exchange.method !== 'HEAD'
    // A small file ends in this tick, and needs no events. But it must replace the handler of a stage that has waited.
    if (file !== null || this.#forwarder.hasHandler(context)) this.#forwarder.hold(context, this)
    const writer = this.#forwarder.start(context, this, {
      status,
      headers: headers.concat({ Date: httpDate() }),
      length: status === 304 ? null : to - from,
      hasAddresses: false,
      receivedHeaders: headers,
    })
    if (this.#isOver) return
    this.#writer = writer
    if (hasBody && file !== null) {
      this.#stream(file, writer, from, to).catch((error: unknown) => {
        const reason = `${variant.path} cannot be sent: ${describeError(error)}`
        this.onRefused(withReason(UNAVAILABLE, reason), true)
      })
      return
    }
    if (hasBody && variant.body !== null) {
      context.response.bytes += to - from
      writer.write(variant.body, from, to)
    }
    this.#finish(writer)
  }

  onDrain(): void {
    this.#resume?.()
  }

  onAbort(): void {
    if (!this.#end()) return
    this.#context.response.status = 0
    this.#forwarder.ended(this.#context)
  }

  onCutOff(code: CutOff): void {
    this.onRefused(upstreamErrorReply({ code }), this.#writer?.withdraw?.() !== true)
  }

  onRefused(reply: Reply, isStarted: boolean): void {
    if (!this.#end()) return
    if (!isStarted) return this.#forwarder.reply(this.#context, reply)
    recordError(this.#context, reply)
    this.#forwarder.ended(this.#context)
    ;(this.#writer ?? this.#context.exchange).abort()
  }

  onBodyData(): boolean {
    return true
  }

  onBodyEnd(): void {}

  onBodyPause(): void {}

  /** Rejects if the file cannot be read, or was written to. A file that is renamed or deleted stays readable. */
  async #stream(
    { handle, stats }: OpenFile,
    writer: ResponseWriter,
    from: number,
    to: number,
  ): Promise<void> {
    const buffer = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, to - from))
    for (let at = from; at < to;) {
      const { bytesRead } = await handle.read(buffer, 0, Math.min(buffer.length, to - at), at)
      at += bytesRead
      if (at === to || bytesRead === 0) {
        // Without the last piece, the client cannot mistake a mix of two versions for a complete file.
        const { size, mtimeMs } = await handle.stat()
        if (at < to || size !== stats.size || mtimeMs !== stats.mtimeMs)
          throw new Error('it was modified meanwhile. Replace files by renaming them')
      }
      if (this.#isOver) return
      this.#context.response.bytes += bytesRead
      const isReady = writer.write(buffer, 0, bytesRead)
      if (at === to || this.#isOver) break
      const drained = isReady ? null : new Promise<void>((resume) => (this.#resume = resume))
      writer.flush()
      await drained
      if (this.#isOver) return
    }
    this.#finish(writer)
  }

  #finish(writer: ResponseWriter): void {
    if (!this.#end()) return
    // Count first: a client that has the response must find it in the metrics.
    this.#forwarder.ended(this.#context, writer)
    writer.end()
  }

  /** False: it had already ended. */
  #end(): boolean {
    if (this.#isOver) return false
    this.#isOver = true
    this.#forwarder.release(this)
    this.#resume?.()
    return true
  }
}

/** Applies the conditions and the range of the request, as other plugins have left them (RFC 9110 13.2.2). */
function partFor(
  { request: { headers: sent }, outgoing }: RequestContext,
  { headers, size, validators }: Variant,
): Part {
  const whole = { status: 200, headers, from: 0, to: size }
  if (!sent.hasAny(CONDITIONS)) return whole
  const request = headerReader(sent)
  const response = headerReader(validators.concat({ Date: httpDate() }))
  const empty = { headers: validators, from: 0, to: 0 }
  if (!meetsPreconditions(request, response)) return { ...empty, status: 412 }
  // A rollback brings back an older time, so only the file's own date shows that the client has this content.
  const isCurrent =
    parseDate(request('if-modified-since') ?? '') ===
    (parseDate(response('last-modified') ?? '') ?? NaN)
  const conditions: typeof request = (name) =>
    name === 'if-modified-since' && !isCurrent ? undefined : request(name)
  const answer = evaluateConditions(outgoing.method, conditions, response, size)
  if (answer.type === 'whole') return whole
  if (answer.type === 'not-modified') return { ...empty, status: 304 }
  if (answer.type === 'no-such-part')
    return {
      ...empty,
      status: 416,
      headers: validators.concat({ 'Content-Range': `bytes */${size}` }),
    }
  const { from, to } = answer
  return {
    status: 206,
    headers: headers.concat({ 'Content-Range': `bytes ${from}-${to - 1}/${size}` }),
    from,
    to,
  }
}
