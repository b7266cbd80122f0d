import type { PluginServices, ReadonlyHeaders } from 'raftway/plugin'
import type { ResponseWriter } from 'raftway/routing'

/** How long `model` holds back a response without output, so that another provider can still take over. @limit Other plugins */
const MODEL_HOLD_MS_MAX = 10_000
/** How much of a response `model` holds back. The first events of Responses repeat the instructions and the tools. @limit Other plugins */
const MODEL_HOLD_BYTES_MAX = 4 * 1_024 * 1_024

const OF_BODY = ['content-type', 'content-encoding', 'x-should-retry', 'etag']

/**
 * Holds back the start of a provider's response, because an error may follow status 200. It exists before the response has a writer:
 * other plugins may let the body's filters finish first.
 */
export class HeldResponse implements ResponseWriter {
  readonly stopTimer: () => void
  #out: ResponseWriter | null = null
  /** `dropping`: the client gets another provider's response. */
  #phase: 'holding' | 'passing' | 'replaced' | 'dropping' = 'holding'
  #head: Parameters<ResponseWriter['start']> | null = null
  #pieces: Buffer[] = []
  #bytes = 0
  #replacement: { readonly status: number; readonly body: Buffer } | null = null
  /** The client has an error, so nothing is missing if the provider disconnects. */
  #isConcluded = false
  readonly #isStream: boolean
  readonly #lastEvent: Buffer | null

  /** `lastEvent` ends a stream that breaks. Null: the connection is cut instead. */
  constructor(
    type: 'stream' | 'json',
    lastEvent: Buffer | null,
    { after }: Pick<PluginServices, 'after'>,
  ) {
    this.#lastEvent = lastEvent
    this.#isStream = type === 'stream'
    this.stopTimer = after(MODEL_HOLD_MS_MAX, () => {
      this.release()
      this.flush()
    })
  }

  /** The client has received nothing. */
  get isHolding(): boolean {
    return this.#phase === 'holding'
  }

  /** Returns the writer that passes the response to `out`. */
  writeTo(out: ResponseWriter): ResponseWriter {
    this.#out = out
    return this
  }

  /** Sends what was held back, and lets the rest pass. */
  release(): void {
    if (this.#phase !== 'holding') return
    const pieces = this.#leave('passing')
    if (this.#head !== null) this.#out?.start(...this.#head)
    for (const piece of pieces) this.#out?.write(piece, 0, piece.length)
  }

  /** Sends a JSON error instead of the response, with its other headers. Call it while holding. */
  replace(status: number, body: Buffer): void {
    this.#leave('replaced')
    this.#replacement = { status, body }
    this.#isConcluded = true
    if (this.#head !== null) this.start(...this.#head)
  }

  /** Notes that the stream contains an error for the client. */
  conclude(): void {
    this.#isConcluded = true
  }

  /** Discards the response, unless the client has its start. */
  drop(): void {
    if (this.#phase === 'holding') this.#leave('dropping')
  }

  start(status: number, headers: ReadonlyHeaders, length: number | null): void {
    this.#head = [status, headers, length]
    if (this.#phase === 'passing') this.#out?.start(status, headers, length)
    if (this.#replacement === null) return
    const { status: own, body } = this.#replacement
    this.#out?.start(
      own,
      headers.omit(OF_BODY).concat({ 'Content-Type': 'application/json' }),
      body.length,
    )
    this.#out?.write(body, 0, body.length)
    this.#out?.flush()
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#phase === 'holding') this.#bytes += to - from
    if (this.#bytes > MODEL_HOLD_BYTES_MAX) this.release()
    if (this.#phase === 'holding') this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    return this.#phase !== 'passing' || this.#out?.write(bytes, from, to) !== false
  }

  flush(): void {
    if (this.#phase === 'passing') this.#out?.flush()
  }

  endResponse(trailers: ReadonlyHeaders): void {
    this.release()
    if (this.#phase !== 'dropping') this.#out?.endResponse(trailers)
  }

  end(trailers?: ReadonlyHeaders): void {
    this.release()
    if (this.#phase !== 'dropping') this.#out?.end(trailers)
  }

  abort(): void {
    if (this.#isConcluded) return this.end()
    if (this.#lastEvent !== null && this.#head !== null) {
      this.write(this.#lastEvent, 0, this.#lastEvent.length)
      return this.end()
    }
    // The head tells clients not to repeat the call.
    this.release()
    this.flush()
    if (this.#phase !== 'dropping') this.#out?.abort()
  }

  /** The model has done the work for a JSON response, and a reply instead would make clients repeat it. */
  withdraw(): boolean {
    if (!this.#isStream || this.#phase !== 'holding') return false
    this.drop()
    return true
  }

  #leave(phase: 'passing' | 'replaced' | 'dropping'): readonly Buffer[] {
    const pieces = this.#pieces
    this.#phase = phase
    this.#pieces = []
    this.stopTimer()
    return pieces
  }
}
