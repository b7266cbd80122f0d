import type { Fields } from '../../shared/http1/fields.ts'
import type { RequestContext } from './context.ts'
import type { CutOff, ExchangeHandler } from '../http/exchange.ts'

/** Notified when the client has disconnected, or when the request must end now. */
type PendingExchangeOwner = Pick<ExchangeHandler, 'onAbort' | 'onCutOff'>

/** Handles an exchange while a stage waits. Reads the body only if a plugin needs it whole. */
export class PendingExchange implements ExchangeHandler {
  readonly #context: RequestContext
  readonly #owner: PendingExchangeOwner
  #isOver = false

  constructor(context: RequestContext, owner: PendingExchangeOwner) {
    this.#context = context
    this.#owner = owner
  }

  /** The request has ended, so the stage's result is not needed. */
  get isOver(): boolean {
    return this.#isOver
  }

  /** The body flows only while it is buffered. */
  onBodyData(bytes: Buffer, from: number, to: number): boolean {
    return this.#context.internal.gathering?.onBodyData(bytes, from, to) ?? false
  }

  onBodyEnd(trailers: Fields | null): void {
    this.#context.internal.gathering?.onBodyEnd(trailers)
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
