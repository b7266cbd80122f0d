import { AsyncLocalStorage } from 'node:async_hooks'
import type { Transform } from 'node:stream'
import {
  errorReply,
  NO_HEADERS,
  withReason,
  type PluginSite,
  type ReadonlyHeaders,
  type RequestContext,
} from 'raftway/plugin'
import {
  attachGuarded,
  type CutOff,
  type ExchangeHandler,
  type ResponseHandler,
  type ResponseWriter,
} from 'raftway/routing'
import { PoolTurns } from './pool-turns.ts'

/** A streamed body is compressed in blocks of this size, unless the target pauses. */
const CODED_BLOCK_BYTES = 32 * 1_024
/** Decompression for a client is aborted if the output exceeds both this size and this multiple of the compressed size. */
export const UNPACKED_BYTES_FREE = 16 * 1_024 * 1_024
const UNPACKED_RATIO_MAX = 200

/** The pool does not report processor time. Elapsed time includes waiting, so it counts only up to what ordinary text would cost. */
const BLOCK_MS_MAX = 0.02
const BYTE_MS_MAX = 0.000_02

/** A worker has one thread pool. */
const POOL = new PoolTurns()

const MALFORMED = withReason(
  errorReply('UPSTREAM_BAD_RESPONSE'),
  'the body of the response does not match its Content-Encoding',
)

/** Receives the body of a response whose head was sent. */
export type BodyWriter = Omit<ResponseWriter, 'start'>

type Codec = {
  readonly open: () => Transform
  /** Converts a complete body synchronously. Null: it needs the stream. */
  readonly whole?: (body: Buffer) => Buffer | null
}

export type ResponseParts = Pick<PluginSite, 'addTime'> & {
  /** Gets the events of the exchange. */
  readonly owner: ResponseHandler
  readonly out: ResponseWriter
}

/**
 * Sends a body through a zlib stream, which works in the thread pool. So the body ends later than the target's response. Until then this
 * object receives the events of the exchange, and passes on those that the owner of the response needs.
 */
export class CodedBody implements BodyWriter, ExchangeHandler {
  readonly #context: RequestContext
  readonly #out: ResponseWriter
  readonly #owner: ResponseHandler
  readonly #addTime: PluginSite['addTime']
  readonly #codec: Codec
  /** Null until the first block. */
  #stream: Transform | null = null
  /** A block waits for its turn, or the stream has not finished it. */
  #isBusy = false
  #isClosed = false
  /** A turn starts when a block of another request ends, but its exceptions belong to this one. */
  readonly #inScope = AsyncLocalStorage.snapshot()
  /** Ends the turn in the pool. */
  #release = (): void => {}
  #pieces: Buffer[] = []
  #pieceBytes = 0
  #bytesIn = 0
  #bytesOut = 0
  #trailers = NO_HEADERS
  /** `response`: the client may still send the request body. `exchange`: everything has ended for the owner. */
  #ended: 'none' | 'response' | 'exchange' = 'none'
  #isSent = false

  constructor(context: RequestContext, { out, owner, addTime }: ResponseParts, codec: Codec) {
    this.#context = context
    this.#out = out
    this.#owner = owner
    this.#addTime = addTime
    this.#codec = codec
    attachGuarded(context, this)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    for (let at = from; at < to; at += CODED_BLOCK_BYTES)
      this.#pieces.push(Buffer.from(bytes.subarray(at, Math.min(to, at + CODED_BLOCK_BYTES))))
    this.#pieceBytes += to - from
    if (this.#pieceBytes < CODED_BLOCK_BYTES) return true
    this.flush()
    return false
  }

  flush(): void {
    if (this.#isBusy || this.#isClosed || (this.#pieceBytes === 0 && this.#ended === 'none')) return
    this.#isBusy = true
    const block = this.#dequeueBlock()
    POOL.add(this.#context, block.length, (release) =>
      this.#inScope(() => this.#code(block, release)),
    )
  }

  endResponse(trailers: ReadonlyHeaders): void {
    this.#ended = 'response'
    this.#trailers = trailers
    const isWhole = this.#bytesIn === 0 && this.#pieceBytes < CODED_BLOCK_BYTES
    const whole = isWhole ? this.#codec.whole?.(Buffer.concat(this.#pieces)) : null
    if (!whole) return this.flush()
    this.#isClosed = true
    this.#out.write(whole, 0, whole.length)
    this.#onCoded()
  }

  end(trailers = NO_HEADERS): void {
    const wasEnded = this.#ended !== 'none'
    if (!wasEnded) this.endResponse(trailers)
    this.#ended = 'exchange'
    if (this.#isSent) this.#out.end()
  }

  abort(): void {
    this.#close()
    this.#out.abort()
  }

  onBodyData(bytes: Buffer, from: number, to: number): boolean {
    // `end` of the exchange drops the rest.
    return this.#ended !== 'exchange' && this.#owner.onBodyData(bytes, from, to)
  }

  onBodyEnd(trailers: Parameters<ExchangeHandler['onBodyEnd']>[0]): void {
    if (this.#ended !== 'exchange') this.#owner.onBodyEnd(trailers)
  }

  onBodyPause(): void {
    if (this.#ended !== 'exchange') this.#owner.onBodyPause()
  }

  onDrain(): void {
    this.#stream?.resume()
  }

  onAbort(): void {
    this.#close()
    if (this.#ended !== 'exchange') return this.#owner.onAbort()
    this.#context.response.status = 0
    this.#out.abort()
  }

  onCutOff(code: CutOff): void {
    if (this.#ended !== 'exchange') return this.#owner.onCutOff(code)
    this.#context.code = code
    this.abort()
  }

  #dequeueBlock(): Buffer {
    let [count, bytes] = [0, 0]
    while (count < this.#pieces.length && bytes < CODED_BLOCK_BYTES)
      bytes += this.#pieces[count++]?.length ?? 0
    this.#bytesIn += bytes
    this.#pieceBytes -= bytes
    const pieces = this.#pieces.splice(0, count)
    return (count === 1 ? pieces[0] : undefined) ?? Buffer.concat(pieces, bytes)
  }

  #code(block: Buffer, release: () => void): void {
    if (this.#isClosed) return release()
    this.#release = release
    const stream = (this.#stream ??= this.#open())
    const [startMs, bytesOut] = [performance.now(), this.#bytesOut]
    const isLast = this.#ended !== 'none' && this.#pieceBytes === 0
    const onDone = (): void => {
      const bytes = Math.max(block.length, this.#bytesOut - bytesOut)
      const msMax = BLOCK_MS_MAX + bytes * BYTE_MS_MAX
      this.#addTime(this.#context, Math.min(performance.now() - startMs, msMax))
      // The next block joins the queue first, so that the API keeps its place.
      try {
        if (!isLast) this.#onTaken()
      } finally {
        release()
      }
    }
    if (isLast) stream.end(block, onDone)
    else stream.write(block, onDone)
    // A slow client must not hold a turn.
    if (stream.isPaused()) release()
  }

  #open(): Transform {
    const stream = this.#codec.open()
    stream.on('data', (bytes: Buffer) => this.#onOutput(bytes))
    stream.on('end', () => this.#onCoded())
    stream.on('error', () => this.#fail())
    stream.on('pause', () => this.#release())
    stream.on('close', () => this.#release())
    return stream
  }

  #close(): void {
    this.#isClosed = true
    this.#stream?.destroy()
  }

  #onOutput(bytes: Buffer): void {
    this.#bytesOut += bytes.length
    if (
      this.#bytesOut > UNPACKED_BYTES_FREE &&
      this.#bytesOut > this.#bytesIn * UNPACKED_RATIO_MAX
    ) {
      this.#fail()
      return
    }
    if (!this.#out.write(bytes, 0, bytes.length)) this.#stream?.pause()
    this.#out.flush()
  }

  /** The codec accepts more data. The target may have paused while the codec was full. */
  #onTaken(): void {
    this.#isBusy = false
    this.flush()
    const hasRoom = !this.#isClosed && this.#pieceBytes < CODED_BLOCK_BYTES
    if (hasRoom && this.#ended === 'none') this.#owner.onDrain()
  }

  #onCoded(): void {
    this.#isSent = true
    if (this.#ended === 'exchange') this.#out.end(this.#trailers)
    else this.#out.endResponse(this.#trailers)
  }

  /** The target's body does not match its declared coding, or exceeds the decompression limit. */
  #fail(): void {
    this.#close()
    if (this.#ended !== 'exchange') this.#owner.onRefused(MALFORMED, true)
    this.#out.abort()
  }
}
