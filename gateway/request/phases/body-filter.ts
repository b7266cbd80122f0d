import type { Reply } from '../../http/reply.ts'

/** Receives a piece of a body. Returns false to pause the sender. The caller reuses the bytes afterwards. */
export type ByteSink = (bytes: Buffer, from: number, to: number) => boolean

/** A plugin's filter for a body: it gets the pieces while they stream, or the whole body. */
export type BodyFilter = StreamedBody | WholeBody

/** Filters a body piece by piece. */
export type StreamedBody = {
  /** The filter does not change the length of the body, so Content-Length stays. */
  readonly keepsLength?: true
  /** For a request body: the number of bytes that the filter passes, if that is known before. It becomes the Content-Length. */
  readonly length?: number
  /** Gets a piece, and forwards bytes with `pass`. Returns what `pass` returned, or a reply to refuse the message. */
  readonly data: (bytes: Buffer, from: number, to: number, pass: ByteSink) => boolean | Reply
  /** The body has ended. May forward more bytes. A reply refuses the message, so keep the last bytes back until here. */
  readonly end?: (pass: ByteSink) => Reply | undefined
}

/** Filters a whole body. Nothing is forwarded until it has finished. */
export type WholeBody = {
  /** Maximum size of the body. A larger request gets 413 BODY_TOO_LARGE, a larger response 502 RESPONSE_TOO_LARGE. */
  readonly bytesMax: number
  /** The reply for a larger body instead of these errors. */
  readonly tooLarge?: Reply
  /** Returns the new body, or a reply that replaces the message. */
  readonly whole: (body: Buffer) => Buffer | Reply | Promise<Buffer | Reply>
}

/** Runs several streaming filters as one. */
export class FilterChain {
  readonly #filters: readonly StreamedBody[]
  readonly #takers: readonly ByteSink[]
  #refusal: Reply | null = null

  constructor(filters: readonly StreamedBody[], out: ByteSink) {
    this.#filters = filters
    const takers = [out]
    for (const filter of filters.slice(1).toReversed()) {
      const next = takers[0] ?? out
      takers.unshift((bytes, from, to) => this.#applyFilter(filter, next, { bytes, from, to }))
    }
    this.#takers = takers
  }

  /** The reply of the first filter that refused the message. Null: none has. */
  get refusal(): Reply | null {
    return this.#refusal
  }

  /** Returns false to pause the sender. */
  write(bytes: Buffer, from: number, to: number): boolean {
    const [first] = this.#filters
    const [next] = this.#takers
    if (first === undefined || next === undefined) return true
    return this.#applyFilter(first, next, { bytes, from, to })
  }

  /** Ends the body. Returns false if a filter refuses the message. */
  end(): boolean {
    for (const [at, filter] of this.#filters.entries()) {
      const next = this.#takers[at]
      if (this.#refusal !== null || next === undefined) return false
      this.#refusal = filter.end?.(next) ?? null
    }
    return this.#refusal === null
  }

  #applyFilter(
    filter: StreamedBody,
    next: ByteSink,
    piece: { readonly bytes: Buffer; readonly from: number; readonly to: number },
  ): boolean {
    if (this.#refusal !== null) return true
    const result = filter.data(piece.bytes, piece.from, piece.to, next)
    if (typeof result === 'boolean') return result
    this.#refusal = result
    return true
  }
}

export function isStreamed(filter: BodyFilter): filter is StreamedBody {
  return !isWhole(filter)
}

export function isWhole(filter: BodyFilter): filter is WholeBody {
  return 'whole' in filter
}
