import type { Fields } from '../../http/http1/fields.ts'
import { FilterChain, isStreamed } from '../phases/body-filter.ts'
import type { Reply } from '../../http/reply.ts'
import type { RequestContext } from '../context.ts'
import type { UpstreamCall } from '../../upstream/connections/upstream-connection.ts'
import type { Mirror } from './mirror.ts'
import { requestTrailers } from './pass-trailers.ts'

/** Responds to the client when a request body is refused. */
export type BodyOwner = {
  /** A filter refused the body, for example because it is too large. The target must not get a complete body. */
  onRefused(reply: Reply): void
}

/** How much of a request body is kept for another attempt, when its target is a gateway. @limit Upstreams */
const KEPT_BODY_BYTES_MAX = 256 * 1024

/** Receivers of a request body. `isKept`: the target may still report that it has not passed the request on. */
type BodyReceivers = {
  readonly call: UpstreamCall
  readonly mirrors: readonly Mirror[] | null
  readonly isKept?: boolean
}

/** Streams a request body through its filters to the target, and to its mirrors. */
export class RequestBody {
  readonly #owner: BodyOwner
  readonly #context: RequestContext
  readonly #mirrors: BodyReceivers['mirrors']
  /** Null between `suspend` and `resume`. */
  #call: UpstreamCall | null
  /** All that has passed the filters. Null: the body cannot be sent again. */
  #kept: Buffer[] | null
  #keptBytes = 0
  #trailerLines = ''
  /** Null: no filters. */
  readonly #filters: FilterChain | null
  #isWhole = false

  constructor(owner: BodyOwner, context: RequestContext, receivers: BodyReceivers) {
    this.#owner = owner
    this.#context = context
    this.#mirrors = receivers.mirrors
    this.#call = receivers.call
    this.#kept = receivers.isKept === true ? [] : null
    const { bodyFilters } = context.internal
    this.#filters =
      bodyFilters === null
        ? null
        : new FilterChain(bodyFilters.filter(isStreamed), (...piece) => this.#pass(...piece))
  }

  /** The client has sent the whole body. */
  get isWhole(): boolean {
    return this.#isWhole
  }

  /**
   * Whether to send the rest of the body after a complete response. The target may still read it. Not after a redirect or an
   * error, nor in gRPC, where the response ends the call. A client that waits for `100 Continue` need not send a body.
   */
  get mustContinue(): boolean {
    const {
      internal: { exchange },
      isGrpc,
      response: { status },
    } = this.#context
    const { bytes: requestBytes } = this.#context.outgoing
    if (this.#isWhole || status >= 300 || isGrpc) return false
    return requestBytes > 0 || !exchange.isBodyUncertain
  }

  /** The body waits for `resume`. */
  get isSuspended(): boolean {
    return this.#call === null
  }

  /** Holds the body back for another attempt, if all of it was kept. */
  suspend(): void {
    if (this.#kept !== null) this.#call = null
  }

  /** Sends what was kept to another target. Returns whether the client may continue. */
  resume(call: UpstreamCall): boolean {
    this.#call = call
    let hasRoom = true
    for (const piece of this.#kept ?? []) hasRoom = call.write(piece, 0, piece.length)
    if (this.#isWhole) call.end(this.#trailerLines)
    else call.flush()
    return hasRoom && !this.#isWhole
  }

  /** No other attempt will need the body. */
  discardCopy(): void {
    this.#kept = null
  }

  /** Sends a piece. Returns false to pause until `onWritable`. */
  write(bytes: Buffer, from: number, to: number): boolean {
    this.#context.outgoing.bytes += to - from
    if (this.#filters === null) return this.#pass(bytes, from, to)
    const mayContinue = this.#filters.write(bytes, from, to)
    const { refusal } = this.#filters
    if (refusal === null) return mayContinue
    this.#owner.onRefused(refusal)
    return true
  }

  /** Sends a gathered body, which has passed its filters. */
  writeWhole(body: Buffer): void {
    this.#pass(body, 0, body.length)
    this.end(null)
  }

  end(trailers: Fields | null): void {
    if (this.#filters?.end() === false) {
      const { refusal } = this.#filters
      if (refusal !== null) this.#owner.onRefused(refusal)
      return
    }
    this.#isWhole = true
    const lines = trailers === null ? '' : requestTrailers(this.#context, trailers)
    this.#trailerLines = lines
    if (this.#mirrors !== null) for (const mirror of this.#mirrors) mirror.onBodyEnd(lines)
    this.#call?.end(lines)
  }

  #pass(bytes: Buffer, from: number, to: number): boolean {
    const call = this.#call
    const mirrors = this.#mirrors
    if (mirrors !== null) for (const mirror of mirrors) mirror.onBodyData(bytes, from, to)
    if (this.#kept !== null) {
      this.#keptBytes += to - from
      // While the body is suspended, the client is paused after this piece.
      if (this.#keptBytes > KEPT_BODY_BYTES_MAX && call !== null) this.#kept = null
      else this.#kept.push(Buffer.from(bytes.subarray(from, to)))
    }
    return call?.write(bytes, from, to) ?? false
  }
}
