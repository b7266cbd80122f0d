/** A stream with bytes that its reader has not consumed. */
type Holder = {
  /** Resets the stream. It must release its bytes. */
  evict(): void
}

/**
 * A single limit on the received bytes buffered in the streams of many connections. It applies in three stages:
 * 1. All windows together may grow by half of the limit.
 * 2. Above three quarters, a connection gets no new window for bytes that are still unread.
 * 3. Above the limit, the streams that have been stalled longest are reset.
 */
export class UnreadBytes {
  /** Bytes currently buffered. Only this class writes it. */
  held = 0
  /** Bytes by which windows may still grow. Windows borrow from it and return what they borrowed. */
  growthLeft: number
  readonly #bytesMax: number
  /** Ordered by last progress. */
  readonly #holders = new Set<Holder>()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.growthLeft = Math.floor(bytesMax / 2)
  }

  get isTight(): boolean {
    return this.held > 0.75 * this.#bytesMax
  }

  /** Counts newly buffered bytes. May evict any holder, including this one. */
  hold(holder: Holder, size: number): void {
    this.held += size
    this.#holders.add(holder)
    if (this.held <= this.#bytesMax) return
    for (const oldest of this.#holders) {
      oldest.evict()
      if (this.held <= this.#bytesMax) return
    }
  }

  /** Counts bytes that are no longer buffered. This holder still has `left` bytes. */
  release(holder: Holder, size: number, left: number): void {
    this.held -= size
    this.#holders.delete(holder)
    if (left > 0) this.#holders.add(holder)
  }
}
