import { assert } from '#shared/base/assert.ts'
import { readLines } from '../../http/http1/read-lines.ts'
import { HttpExchange, type ByteStream, type ExchangeHandler } from '../../http/exchange.ts'
import type { InnerMessage, InnerResponse } from './inner-message.ts'
import type { SharedServices } from '../phases/plugin.ts'
import { fromReceivedLines } from '../../http/headers.ts'

const REASONS = {
  'too-large': 'the response is too large',
  timeout: 'the response took too long',
  broken: 'the response broke off',
}

type Outcome = 'complete' | keyof typeof REASONS

/** A request from memory, whose response is collected. Facts about the connection are those of the real client. */
export class InnerExchange extends HttpExchange {
  readonly isBodyUncertain = false
  readonly #message: InnerMessage
  readonly #result = Promise.withResolvers<InnerResponse>()
  readonly #stopTimer: () => void
  readonly #chunks: Buffer[] = []
  #room: number
  #head = { status: 0, lines: '' }
  #handler: ExchangeHandler | null = null
  #isBodyPaused = false
  #isOver = false

  constructor(client: HttpExchange, message: InnerMessage, after: SharedServices['after']) {
    const { method, path, query, headers, body } = message
    const fields = readLines(headers.serialize())
    super(
      { method, fields, bodyLength: body.length, expectsContinue: false, wantsUpgrade: false },
      { host: client.host, authority: client.authority, path, query, hasQuery: query !== '' },
      client,
      client.protocol,
    )
    this.#message = message
    this.#room = message.responseBytesMax
    this.#stopTimer = after(message.timeoutMs, () => this.cancel('timeout'))
  }

  /** Never rejects. */
  get response(): Promise<InnerResponse> {
    return this.#result.promise
  }

  get handler(): ExchangeHandler | null {
    return this.#isOver ? null : this.#handler
  }

  /** Ends the request like a client that disconnects. */
  cancel(outcome: Outcome = 'broken'): void {
    const { handler } = this
    this.#finish(outcome)
    handler?.onAbort()
  }

  attach(handler: ExchangeHandler): void {
    this.#handler = handler
  }

  startBody(): void {
    const { body } = this.#message
    if (body.length === 0) return
    queueMicrotask(() => {
      this.#isBodyPaused = true
      if (this.handler?.onBodyData(body, 0, body.length) === true) this.resumeBody()
    })
  }

  resumeBody(): void {
    if (!this.#isBodyPaused) return
    this.#isBodyPaused = false
    queueMicrotask(() => this.handler?.onBodyEnd(null))
  }

  inform(): void {}

  start(status: number, lines: string): void {
    this.#head = { status, lines }
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#isOver || this.#room < 0) return false
    this.#chunks.push(Buffer.from(bytes.subarray(from, Math.min(to, from + this.#room))))
    this.#room -= to - from
    // Deferred, because the writer expects no event while it writes.
    if (this.#room < 0) queueMicrotask(() => this.cancel('too-large'))
    return this.#room >= 0
  }

  flush(): void {}

  endResponse(): void {
    this.#resolve('complete')
  }

  end(): void {
    this.#finish('complete')
  }

  abort(): void {
    this.#finish('broken')
  }

  switchProtocols(): ByteStream {
    assert(false, 'an inner request never requests an upgrade')
  }

  #finish(outcome: Outcome): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#stopTimer()
    this.#resolve(outcome)
  }

  #resolve(outcome: Outcome): void {
    const type = this.#room < 0 ? 'too-large' : outcome
    this.#result.resolve({
      status: this.#head.status,
      headers: fromReceivedLines(this.#head.lines),
      body: Buffer.concat(this.#chunks),
      failure: type === 'complete' ? null : { type, reason: REASONS[type] },
    })
  }
}
