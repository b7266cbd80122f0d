import { createReadStream, fstat, type ReadStream } from 'node:fs'
import type { Reply, RequestContext } from 'raftway/plugin'
import {
  upstreamErrorReply,
  type CutOff,
  type ResponseHandler,
  type ResponseWriter,
} from 'raftway/routing'
import type { LookupRequest } from './lookup-request.ts'

/** How much of a file is read at a time. */
const READ_BYTES = 131_072

type FileSenderOptions = {
  readonly path: string
  /** The size that the file had when it was stored, in bytes. */
  readonly length: number
  /** The byte range: `from` is inclusive, `to` is exclusive. */
  readonly from: number
  readonly to: number
  /** Begins the response. */
  readonly begin: (owner: ResponseHandler) => ResponseWriter
  /** The file is missing or has a different size. Nothing was sent. */
  readonly onGone: () => void
}

/** Sends a body from a file. */
export class FileSender implements ResponseHandler {
  readonly #lookup: LookupRequest
  readonly #options: FileSenderOptions
  readonly #file: ReadStream
  #response: ResponseWriter | null = null
  #left: number
  #isOver = false

  private constructor(lookup: LookupRequest, options: FileSenderOptions) {
    const { context, forwarder } = lookup
    this.#lookup = lookup
    this.#options = options
    this.#left = options.to - options.from
    forwarder.hold(context, this)
    const { from: start, to, path } = options
    this.#file = createReadStream(path, { start, end: to - 1, highWaterMark: READ_BYTES })
    this.#file.on('open', (file) =>
      fstat(file, (error, found) => this.#onSize(error === null ? found.size : null)),
    )
    this.#file.on('end', () => this.#onEnd())
    this.#file.on('error', () => this.#onError())
  }

  /** Sends the body, and ends the request. */
  static send(lookup: LookupRequest, options: FileSenderOptions): FileSender {
    return new FileSender(lookup, options)
  }

  get #context(): RequestContext {
    return this.#lookup.context
  }

  onDrain(): void {
    this.#file.resume()
  }

  onAbort(): void {
    if (!this.#end()) return
    this.#context.response.status = 0
    this.#lookup.forwarder.ended(this.#context)
  }

  onCutOff(code: CutOff): void {
    if (!this.#end()) return
    this.#context.code = code
    if (this.#response === null)
      this.#lookup.forwarder.reply(this.#context, upstreamErrorReply({ code }))
    else this.#breakOff()
  }

  onRefused(reply: Reply, isStarted: boolean): void {
    if (!this.#end()) return
    if (isStarted) this.#breakOff(reply.code)
    else this.#lookup.forwarder.reply(this.#context, reply)
  }

  onBodyData(): boolean {
    return true
  }

  onBodyEnd(): void {
    // Requests with a body never reach this class.
  }

  onBodyPause(): void {
    // Likewise unreachable.
  }

  #onSize(bytes: number | null): void {
    if (this.#isOver) return
    if (bytes !== this.#options.length) return this.#onError()
    this.#response = this.#options.begin(this)
    this.#file.on('data', (piece) => this.#onData(piece as Buffer))
  }

  #onData(bytes: Buffer): void {
    if (this.#isOver || this.#response === null) return
    this.#left -= bytes.length
    this.#context.response.bytes += bytes.length
    if (!this.#response.write(bytes, 0, bytes.length)) this.#file.pause()
  }

  #onEnd(): void {
    if (!this.#end()) return
    if (this.#left > 0) {
      this.#breakOff()
      return
    }
    this.#lookup.forwarder.ended(this.#context, this.#response)
    this.#response?.end()
  }

  #onError(): void {
    if (!this.#end()) return
    if (this.#response === null) this.#options.onGone()
    else this.#breakOff()
  }

  #breakOff(code: Reply['code'] = 'INTERNAL'): void {
    this.#context.code ??= code
    this.#lookup.forwarder.ended(this.#context)
    this.#context.exchange.abort()
  }

  /** False: it had already ended. */
  #end(): boolean {
    if (this.#isOver) return false
    this.#isOver = true
    this.#file.destroy()
    this.#lookup.forwarder.release(this)
    return true
  }
}
