import type { RequestContext, ResponseWriter } from '../../gateway/plugin.ts'
import { CodedBody, type BodyWriter, type ResponseParts } from './coded-body.ts'
import { wishesOf } from './compressed-reply.ts'
import { compressor, compressWhole, decompressor } from './codecs.ts'
import {
  changedTrailers,
  planResponse,
  type PlanRules,
  type ResponsePlan,
} from './response-plan.ts'

/** Complete bodies up to this size are compressed synchronously. Larger ones are streamed through the thread pool. */
const COMPRESSED_AT_ONCE_BYTES_MAX = 16 * 1_024

/**
 * Compresses a response for its client, or decompresses it if the client does not accept the target's coding. A small body is
 * buffered: compressing it in one call costs less than a stream, and the client gets its length. A body that arrives in pieces is
 * streamed.
 */
export class CompressedResponse implements ResponseWriter {
  readonly #context: RequestContext
  readonly #parts: ResponseParts
  readonly #rules: PlanRules
  /** Null until the response starts, and if it is not compressed. */
  #plan: Extract<ResponsePlan, { type: 'compress' }> | null = null
  #status = 0
  #length: number | null = null
  /** The client receives a different body than the target sent. */
  #isChanged = false
  /** Null until the head is sent. */
  #body: BodyWriter | null = null
  #pieces: Buffer[] = []
  #pieceBytes = 0

  constructor(context: RequestContext, parts: ResponseParts, rules: PlanRules) {
    this.#context = context
    this.#parts = parts
    this.#rules = rules
  }

  start(status: number, lines: string, length: number | null): void {
    const { exchange } = this.#context
    const { out } = this.#parts
    const plan = planResponse({ status, lines, length, ...wishesOf(this.#context) }, this.#rules)
    if (plan.type === 'compress' && exchange.method !== 'HEAD') {
      this.#plan = plan
      this.#status = status
      this.#length = length
      return
    }
    this.#isChanged = plan.type !== 'keep'
    out.start(status, plan.lines, plan.type === 'keep' ? length : null)
    this.#body =
      plan.type === 'decompress' && exchange.method !== 'HEAD'
        ? new CodedBody(this.#context, this.#parts, decompressor(plan.coding))
        : out
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#body !== null) return this.#body.write(bytes, from, to)
    this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    this.#pieceBytes += to - from
    if (this.#pieceBytes > COMPRESSED_AT_ONCE_BYTES_MAX) this.#stream()
    return true
  }

  flush(): void {
    // Clients of event streams wait for the head. Others can wait for the first bytes of the body.
    if (this.#body === null && (this.#pieceBytes > 0 || this.#length === null)) this.#stream()
    this.#body?.flush()
  }

  endResponse(trailers: string): void {
    this.#finish(trailers).endResponse(this.#isChanged ? changedTrailers(trailers) : trailers)
  }

  end(trailers = ''): void {
    this.#finish(trailers).end(this.#isChanged ? changedTrailers(trailers) : trailers)
  }

  abort(): void {
    const { out } = this.#parts
    ;(this.#body ?? out).abort()
  }

  #stream(): void {
    const { out } = this.#parts
    const plan = this.#plan
    if (plan === null) return
    this.#isChanged = true
    out.start(this.#status, plan.lines, null)
    out.flush()
    const body = new CodedBody(this.#context, this.#parts, compressor(plan.coding))
    for (const piece of this.#pieces) body.write(piece, 0, piece.length)
    this.#pieces = []
    this.#body = body
  }

  /** Sends a body that is complete and small. Returns the writer to end. */
  #finish(trailers: string): BodyWriter {
    const { out } = this.#parts
    const plan = this.#plan
    if (this.#body !== null || plan === null) return this.#body ?? out
    const plain = Buffer.concat(this.#pieces, this.#pieceBytes)
    const isSmall = plain.length < this.#rules.bytesMin
    const body = isSmall ? plain : compressWhole(plan.coding, plain)
    this.#isChanged = !isSmall
    // Trailers need a body without a length.
    const length = trailers === '' ? body.length : null
    out.start(this.#status, isSmall ? plan.plainLines : plan.lines, length)
    out.write(body, 0, body.length)
    this.#body = out
    return out
  }
}
