/**
 * How much of a sent body is kept until the response begins. If the target closes the connection unread, we can send it
 * again.
 */
const REPLAY_BYTES_MAX = 64 * 1024

/** A copy of the sent request body, kept while a replay is possible. */
export class KeptBody {
  #pieces: Buffer[] = []
  #bytes = 0
  #isComplete = true

  /** Whether the copy has everything that was sent. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  get pieces(): readonly Buffer[] {
    return this.#pieces
  }

  /** Adds a piece that is being sent. If the copy gets too large, it is dropped. */
  add(piece: Buffer): void {
    if (!this.#isComplete) return
    this.hold(piece)
    if (this.#bytes > REPLAY_BYTES_MAX) this.drop()
  }

  /** Adds a piece that cannot be sent yet, whatever its size. The sender is paused after it. */
  hold(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#bytes += piece.length
  }

  /** Drops the copy: no replay will follow. */
  drop(): void {
    this.#pieces = []
    this.#isComplete = false
  }
}
