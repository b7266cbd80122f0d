import { OUTPUT_BYTES_FULL, type FrameWriter } from './frame-writer.ts'
import { PAYLOAD_BYTES_MAX, WINDOW_BYTES_DEFAULT } from './frames.ts'
import type { Priority } from './priority.ts'

/** A stream that has data, and space in its own window. */
type Sender = {
  readonly id: number
  readonly priority: Priority
  /** Sends one DATA frame. The stream must leave the scheduler when it cannot send another. */
  sendNext(): void
}

/** Shares the connection's send window (RFC 9113 6.9.1) and its output among streams, by priority (RFC 9218 10). */
export class SendScheduler {
  /** Bytes that the peer lets us send on the connection. */
  window = WINDOW_BYTES_DEFAULT
  /** Bytes of all DATA frames so far. */
  sentBytes = 0
  /** Bytes queued in all streams. The streams update this. */
  unsentBytes = 0
  readonly #writer: FrameWriter
  /** In scheduling order. */
  readonly #waiting: Sender[] = []

  constructor(writer: FrameWriter) {
    this.#writer = writer
  }

  /** Bytes that the next DATA frame may carry. */
  get room(): number {
    return this.#writer.size >= OUTPUT_BYTES_FULL ? 0 : Math.min(this.window, PAYLOAD_BYTES_MAX)
  }

  /** Whether no stream waits, so that new data need not wait either. */
  get isFree(): boolean {
    return this.#waiting.length === 0
  }

  add(sender: Sender): void {
    this.#waiting.push(sender)
  }

  remove(sender: Sender): void {
    this.#waiting.splice(this.#waiting.indexOf(sender), 1)
  }

  /** Lets waiting streams send while the window allows. */
  run(): void {
    while (this.#waiting.length > 0 && this.room > 0) this.#next()?.sendNext()
  }

  /**
   * The most urgent streams take turns. A non-incremental stream yields its turn to the oldest non-incremental one. Those are
   * therefore sent sequentially, and neither kind starves the other.
   */
  #next(): Sender | undefined {
    const waiting = this.#waiting
    let turn = waiting[0]
    if (turn === undefined || waiting.length === 1) return turn
    for (const sender of waiting) if (sender.priority.urgency < turn.priority.urgency) turn = sender
    this.remove(turn)
    waiting.push(turn)
    if (turn.priority.isIncremental) return turn
    for (const sender of waiting) {
      const { urgency, isIncremental } = sender.priority
      if (urgency === turn.priority.urgency && !isIncremental && sender.id < turn.id) turn = sender
    }
    return turn
  }
}
