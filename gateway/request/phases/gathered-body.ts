import { BODY_TOO_LARGE, type Reply } from '../../http/reply.ts'
import { FilterChain, isWhole, type BodyFilter, type WholeBody } from './body-filter.ts'

/** Gathers a body, then runs it through its filters. */
export class GatheredBody {
  readonly #filters: readonly BodyFilter[]
  /** The filter with the lowest limit. */
  readonly strictest: WholeBody
  readonly #pieces: Buffer[] = []
  #bytes = 0

  /** At least one filter needs the whole body. */
  constructor(filters: readonly BodyFilter[]) {
    this.#filters = filters
    this.strictest = filters.filter(isWhole).reduce((a, b) => (b.bytesMax < a.bytesMax ? b : a))
  }

  /** Adds a copy of a piece. Returns false if the body is too large. */
  add(bytes: Buffer, from: number, to: number): boolean {
    this.#bytes += to - from
    if (this.#bytes > this.strictest.bytesMax) return false
    this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    return true
  }

  /** Returns the filtered body, or a reply that replaces the message. Rejects if a filter throws. */
  async filtered(): Promise<Buffer | Reply> {
    const [first] = this.#pieces
    let body = first?.length === this.#bytes ? first : Buffer.concat(this.#pieces)
    for (const filter of this.#filters) {
      const result = isWhole(filter) ? await filter.whole(body) : streamed(filter, body)
      if (!Buffer.isBuffer(result)) return result
      body = result
    }
    return body
  }
}

function streamed(filter: Exclude<BodyFilter, { whole: unknown }>, body: Buffer): Buffer | Reply {
  const pieces: Buffer[] = []
  const chain = new FilterChain([filter], (bytes, from, to) => {
    pieces.push(Buffer.from(bytes.subarray(from, to)))
    return true
  })
  chain.write(body, 0, body.length)
  return chain.end() ? Buffer.concat(pieces) : (chain.refusal ?? BODY_TOO_LARGE)
}
