import { assert } from '#shared/assert.ts'
import type { Fields } from '#shared/http1/fields.ts'
import { readLines } from '#shared/http1/read-lines.ts'
import type { ByteStream, Exchange, ExchangeHandler } from '../../http/exchange.ts'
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
export class InnerExchange implements Exchange {
  readonly method: string
  readonly host: string
  readonly authority: string
  readonly path: string
  readonly query: string
  readonly hasQuery: boolean
  readonly clientAddress: string
  readonly peerAddress: string
  readonly localAddress: string
  readonly localPort: number
  readonly isTls: boolean
  readonly isFromProxy: boolean
  readonly hasBorrowedAddress: boolean
  readonly forwardedLines: string
  readonly tls: Exchange['tls']
  readonly protocol: Exchange['protocol']
  readonly fields: Fields
  readonly bodyLength: number
  readonly expectsContinue = false
  readonly isBodyUncertain = false
  readonly wantsUpgrade = false
  readonly #message: InnerMessage
  readonly #result = Promise.withResolvers<InnerResponse>()
  readonly #stopTimer: () => void
  readonly #chunks: Buffer[] = []
  #room: number
  #head = { status: 0, lines: '' }
  #handler: ExchangeHandler | null = null
  #isBodyPaused = false
  #isOver = false

  constructor(client: Exchange, message: InnerMessage, after: SharedServices['after']) {
    this.method = message.method
    this.host = client.host
    this.authority = client.authority
    this.path = message.path
    this.query = message.query
    this.hasQuery = message.query !== ''
    this.clientAddress = client.clientAddress
    this.peerAddress = client.peerAddress
    this.localAddress = client.localAddress
    this.localPort = client.localPort
    this.isTls = client.isTls
    this.isFromProxy = client.isFromProxy
    this.hasBorrowedAddress = client.hasBorrowedAddress
    this.forwardedLines = client.forwardedLines
    this.tls = client.tls
    this.protocol = client.protocol
    this.fields = readLines(message.headers.serialize())
    this.bodyLength = message.body.length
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

  header(name: string): string | undefined {
    return this.fields.get(name)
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
