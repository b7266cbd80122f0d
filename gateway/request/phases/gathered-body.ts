import { BODY_TOO_LARGE, type Reply } from '../../http/reply.ts'
import { FilterChain, isWhole, type BodyFilter, type WholeBody } from './body-filter.ts'

type FilterResult = Buffer | Reply | Promise<Buffer | Reply>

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

  /** Returns the filtered body, or a reply that replaces the message. It is a promise only if a filter returns one. */
  filtered(): FilterResult {
    const [first] = this.#pieces
    return this.#filter(first?.length === this.#bytes ? first : Buffer.concat(this.#pieces), 0)
  }

  #filter(body: Buffer | Reply, at: number): FilterResult {
    const filter = this.#filters[at]
    if (filter === undefined || !Buffer.isBuffer(body)) return body
    const result = isWhole(filter) ? filter.whole(body) : streamed(filter, body)
    if (result instanceof Promise) return result.then((later) => this.#filter(later, at + 1))
    return this.#filter(result, at + 1)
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
