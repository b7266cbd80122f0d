/** Splits a stream of bytes into lines. Buffers at most one line and one chunk. */
export class LineSplitter {
  readonly #bytesMax: number
  #parts: Buffer[] = []
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Bytes of an incomplete line. */
  get waiting(): number {
    return this.#bytes
  }

  /**
   * Passes each complete line to `onLine`, without its line ending. The line's bytes are only valid during the call. An incomplete
   * line waits for the next chunk. Stops early if `onLine` returns false. Returns false then, or if a line has more than `bytesMax`
   * bytes.
   */
  push(piece: Buffer, onLine: (line: Buffer) => boolean): boolean {
    let from = 0
    let end = piece.indexOf(10)
    while (end !== -1) {
      if (this.#bytes + end - from > this.#bytesMax) return false
      if (!onLine(this.#joinLine(piece.subarray(from, end)))) return false
      from = end + 1
      end = piece.indexOf(10, from)
    }
    if (from === piece.length) return true
    this.#bytes += piece.length - from
    this.#parts.push(piece.subarray(from))
    return this.#bytes <= this.#bytesMax
  }

  #joinLine(last: Buffer): Buffer {
    if (this.#parts.length === 0) return last
    const line = Buffer.concat([...this.#parts, last])
    this.#parts = []
    this.#bytes = 0
    return line
  }
}
