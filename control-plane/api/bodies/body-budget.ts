import { RaftwayError } from '#shared/base/errors.ts'

/** How long a body may take to arrive. The deadline is extended while it arrives at this rate. */
export const API_BODY_GRACE_MS = 60_000
export const API_BODY_BYTES_PER_SECOND_MIN = 16 * 1024
/** Total size of request bodies in flight, for authenticated callers and for all others. */
const API_BODIES_BYTES_MAX = 256 * 1024 * 1024
const API_LOCAL_BODIES_BYTES_MAX = 32 * 1024 * 1024
/** Minimum age of a body for a meaningful measurement of its rate. */
const YOUNG_MS = 1_000
/** Chunks are collected in blocks of this size, because a chunk may be a single byte. */
const BLOCK_BYTES = 64 * 1024
const NOTHING = Buffer.alloc(0)

/**
 * The body budget: memory for request bodies, from their first byte until the response. When it is exhausted, the slowest body is dropped.
 */
export class BodyBudget {
  readonly #bytesMax: number
  #bytes = 0
  readonly #arriving = new Set<IncomingBody>()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Registers a new body. `length`: value of Content-Length; null without one. */
  open(length: number | null): IncomingBody {
    const body: IncomingBody = new IncomingBody(length, {
      reserve: (bytes) => this.#reserve(bytes, bytes === length ? body : null),
      release: (bytes) => void (this.#bytes -= bytes),
      onArrived: () => void this.#arriving.delete(body),
    })
    this.#arriving.add(body)
    return body
  }

  /** Called about once a second. Drops bodies that arrive too slowly. */
  sweep(nowMs: number): void {
    for (const body of this.#arriving) if (body.isTooSlow(nowMs)) body.fail(tooSlow())
  }

  /** `whole` is a body that has arrived in this one chunk. It displaces even those whose rate is not known yet. */
  #reserve(bytes: number, whole: IncomingBody | null): void {
    while (this.#bytes + bytes > this.#bytesMax) {
      const slowest =
        this.#slowest() ?? (whole && this.#arriving.values().find((each) => each !== whole))
      if (!slowest) throw this.#full()
      slowest.fail(this.#full())
    }
    this.#bytes += bytes
  }

  #slowest(): IncomingBody | null {
    const nowMs = performance.now()
    let slowest: IncomingBody | null = null
    for (const body of this.#arriving) {
      if (nowMs - body.beganMs < YOUNG_MS) continue
      if (slowest === null || body.rate(nowMs) < slowest.rate(nowMs)) slowest = body
    }
    return slowest
  }

  #full(): RaftwayError {
    const detail = `Pending request bodies already use ${this.#bytesMax} bytes: try again.`
    return new RaftwayError('OVERLOADED', detail)
  }
}

/** Accounts for the memory of a body. `reserve` throws if there is none left. */
type Share = {
  readonly reserve: (bytes: number) => void
  readonly release: (bytes: number) => void
  readonly onArrived: () => void
}

/** A request body, from its first byte until the request is answered. */
export class IncomingBody {
  readonly beganMs = performance.now()
  readonly #length: number | null
  readonly #share: Share
  readonly #settle = Promise.withResolvers<Buffer>()
  /** All blocks except the last are full. */
  #blocks: Buffer[] = []
  #filled = 0
  #isOver = false

  constructor(length: number | null, share: Share) {
    this.#length = length
    this.#share = share
  }

  /** Resolves with the complete body. Rejects with the error given to `fail`. */
  get whole(): Promise<Buffer> {
    return this.#settle.promise
  }

  /** Adds the next chunk, which must not change afterwards. A single-chunk body is not copied. */
  add(piece: Buffer): void {
    if (this.#isOver) return
    try {
      this.#share.reserve(piece.length)
    } catch (error) {
      return this.fail(error)
    }
    // This body may itself have been dropped to make room for the chunk.
    if (this.#isOver) return this.#share.release(piece.length)
    if (piece.length === this.#length) this.#blocks = [piece]
    else this.#copy(piece)
    this.#filled += piece.length
  }

  /** Marks the body as complete. */
  end(): void {
    if (this.#isOver) return
    this.#stop()
    const [first] = this.#blocks
    const isOne = this.#blocks.length === 1 && first !== undefined
    this.#settle.resolve(
      isOne ? first.subarray(0, this.#filled) : Buffer.concat(this.#blocks, this.#filled),
    )
    this.#blocks = []
  }

  fail(reason: unknown): void {
    if (this.#isOver) return
    this.#stop()
    this.release()
    this.#settle.reject(reason)
  }

  /** Frees the memory of the body. */
  release(): void {
    this.#share.release(this.#filled)
    this.#filled = 0
    this.#blocks = []
  }

  /** Average bytes per second. */
  rate(nowMs: number): number {
    return (this.#filled * 1_000) / (nowMs - this.beganMs)
  }

  isTooSlow(nowMs: number): boolean {
    if (nowMs - this.beganMs < API_BODY_GRACE_MS) return false
    return this.rate(nowMs) < API_BODY_BYTES_PER_SECOND_MIN
  }

  #stop(): void {
    this.#isOver = true
    this.#share.onArrived()
  }

  #copy(piece: Buffer): void {
    for (let from = 0; from < piece.length;) {
      const at = (this.#filled + from) % BLOCK_BYTES
      if (at === 0) this.#blocks.push(Buffer.allocUnsafeSlow(BLOCK_BYTES))
      from += piece.copy(this.#blocks.at(-1) ?? NOTHING, at, from)
    }
  }
}

function tooSlow(): RaftwayError {
  const detail =
    `The body arrived too slowly: after ${API_BODY_GRACE_MS} ms it must average at least ` +
    `${API_BODY_BYTES_PER_SECOND_MIN} bytes per second.`
  return new RaftwayError('REQUEST_TIMEOUT', detail)
}

/** Separate body budgets for authenticated and unauthenticated callers, so that the latter cannot starve the former. */
export type BodyBudgets = {
  readonly known: BodyBudget
  readonly local: BodyBudget
  /** Called about once a second. */
  sweep(nowMs: number): void
}

export function openBodyBudgets(): BodyBudgets {
  const known = new BodyBudget(API_BODIES_BYTES_MAX)
  const local = new BodyBudget(API_LOCAL_BODIES_BYTES_MAX)
  return {
    known,
    local,
    sweep(nowMs) {
      known.sweep(nowMs)
      local.sweep(nowMs)
    },
  }
}
