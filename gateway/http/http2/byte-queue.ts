const BLOCK_BYTES_MAX = 16_384
const NOTHING = Buffer.alloc(0)

/** A FIFO byte queue. Small pieces share a block, so one-byte frames do not cost an object each. */
export class ByteQueue {
  /** Bytes in the queue. Only this class writes it, like `from`. */
  size = 0
  /** Where the waiting bytes begin in `first`. */
  from = 0
  readonly #blocks: Buffer[] = []
  /** Unused bytes at the end of the last block. */
  #room = 0

  /** `first[from, to)` are the oldest bytes. They stay valid after `drop`. */
  get first(): Buffer {
    return this.#blocks[0] ?? NOTHING
  }

  get to(): number {
    return Math.min(this.first.length, this.from + this.size)
  }

  /** Appends a copy of `bytes[from, to)`. */
  push(bytes: Buffer, from: number, to: number): void {
    const last = this.#blocks.at(-1) ?? NOTHING
    const fitting = Math.min(this.#room, to - from)
    if (fitting > 0) bytes.copy(last, last.length - this.#room, from, from + fitting)
    this.#room -= fitting
    const rest = to - from - fitting
    if (rest > 0) {
      const block = Buffer.allocUnsafe(Math.max(rest, Math.min(this.size, BLOCK_BYTES_MAX)))
      this.#room = block.length - bytes.copy(block, 0, from + fitting, to)
      this.#blocks.push(block)
    }
    this.size += to - from
  }

  /** Removes the oldest bytes, at most `to - from` of them. */
  drop(size: number): void {
    this.from += size
    this.size -= size
    if (this.size > 0 && this.from < this.first.length) return
    this.#blocks.shift()
    this.from = 0
    if (this.size === 0) this.#room = 0
  }
}
