import { outcomeOf } from '#shared/records/outcome.ts'
import type { ByteStream } from '../../http/exchange.ts'
import type { Fields } from '#shared/http1/fields.ts'
import type { RequestContext } from '../context.ts'
import type { LiveTarget } from '../../upstream/live-upstreams.ts'
import { isIdempotent } from '../../upstream/retry-policy.ts'
import { callEnded } from '../../upstream/target-state.ts'
import type {
  UpstreamCall,
  UpstreamFailure,
  UpstreamHandler,
} from '../../upstream/connections/upstream-connection.ts'

/** Makes the hedged attempt, and continues with it if it wins. */
export type HedgeOwner = UpstreamHandler & {
  /** The hedge has a response before the first attempt. Its further events go to the owner. */
  onHedgeWon(hedge: Hedge): void
  /** The hedge has failed, or its response is a 5xx. */
  onHedgeLost(hedge: Hedge, failure: UpstreamFailure): void
}

/** A second attempt in parallel with the first, for requests without a body. Forwards events only after it has won. */
export class Hedge implements UpstreamHandler {
  readonly target: LiveTarget
  /** Why the first attempt failed. Null: it is still in flight. */
  firstFailure: UpstreamFailure | null = null
  readonly #owner: HedgeOwner
  #call: UpstreamCall | null = null
  #hasWon = false

  constructor(owner: HedgeOwner, target: LiveTarget) {
    this.#owner = owner
    this.target = target
  }

  /** Null before `start`. */
  get call(): UpstreamCall | null {
    return this.#call
  }

  start(call: UpstreamCall): void {
    this.#call = call
    call.start()
  }

  /** Cancels the attempt. */
  drop(): void {
    this.#call?.abort()
    callEnded(this.target.state)
  }

  onReady(): void {
    // Hedged requests have no body.
  }

  onInterim(): void {
    // The client must not get interim responses of both attempts.
  }

  onStart(status: number, fields: Fields, length: number | null): void {
    if (outcomeOf(status) === 'failed') {
      this.#call?.abort()
      this.#owner.onHedgeLost(this, {
        code: 'UPSTREAM_BAD_RESPONSE',
        detail: `the target responded with ${status}`,
      })
      return
    }
    this.#hasWon = true
    this.#owner.onHedgeWon(this)
    this.#owner.onStart(status, fields, length)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    return this.#owner.onData(bytes, from, to)
  }

  onPause(): void {
    this.#owner.onPause()
  }

  onWritable(): void {
    // Hedged requests have no body.
  }

  onEnd(trailers: Fields | null): void {
    this.#owner.onEnd(trailers)
  }

  onUpgrade(fields: Fields, stream: ByteStream): void {
    this.#hasWon = true
    this.#owner.onHedgeWon(this)
    this.#owner.onUpgrade(fields, stream)
  }

  onError(failure: UpstreamFailure): void {
    if (this.#hasWon) this.#owner.onError(failure)
    else this.#owner.onHedgeLost(this, failure)
  }
}

/** Whether a request can be sent twice. */
export function mayHedge({ outgoing: { bodyLength, method, upgrade } }: RequestContext): boolean {
  return bodyLength === 0 && upgrade === null && isIdempotent(method)
}
