/** A stream with bytes that its reader has not taken. */
type Holder = {
  /** Resets the stream. It must release its bytes. */
  evict(): void
}

/**
 * One bound for the received bytes that wait in the streams of many connections. It acts in three steps:
 * 1. Windows may grow by half of the bound, all together.
 * 2. From three quarters on, a connection gets no new window for bytes that are still unread.
 * 3. Beyond the bound, the streams that have stood still for the longest time are reset.
 */
export class UnreadBytes {
  /** Bytes that wait now. Only this class writes it. */
  held = 0
  /** Bytes by which windows may still grow. Windows take from it, and give back. */
  growthLeft: number
  readonly #bytesMax: number
  /** In the order in which they last moved. */
  readonly #holders = new Set<Holder>()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.growthLeft = Math.floor(bytesMax / 2)
  }

  get isTight(): boolean {
    return this.held > 0.75 * this.#bytesMax
  }

  /** Counts bytes that begin to wait. May evict any holder, this one too. */
  hold(holder: Holder, size: number): void {
    this.held += size
    this.#holders.add(holder)
    if (this.held <= this.#bytesMax) return
    for (const oldest of this.#holders) {
      oldest.evict()
      if (this.held <= this.#bytesMax) return
    }
  }

  /** Counts bytes that wait no longer. `left` bytes of this holder still do. */
  release(holder: Holder, size: number, left: number): void {
    this.held -= size
    this.#holders.delete(holder)
    if (left > 0) this.#holders.add(holder)
  }
}
