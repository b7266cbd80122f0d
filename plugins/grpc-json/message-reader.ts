import { ENVELOPE_HEAD_BYTES } from 'raftway/http'

/** One message of a gRPC stream. */
export type GrpcMessage = { readonly isCompressed: boolean; readonly bytes: Buffer }

/** Splits the body of a gRPC response into messages. */
export class MessageReader {
  readonly #bytesMax: number
  #pieces: Buffer[] = []
  #bytes = 0
  /** The next message cannot be complete with fewer bytes. */
  #bytesNeeded = ENVELOPE_HEAD_BYTES

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** No bytes are left. */
  get isEmpty(): boolean {
    return this.#bytes === 0
  }

  /** Adds a copy of a piece. */
  add(piece: Buffer): void {
    this.#pieces.push(Buffer.from(piece))
    this.#bytes += piece.length
  }

  /** Removes the next message. Null: it is incomplete. Its head is enough to know that it is `too large`. */
  next(): GrpcMessage | 'too large' | null {
    if (this.#bytes < this.#bytesNeeded) return null
    const [first] = this.#pieces
    const all = first?.length === this.#bytes ? first : Buffer.concat(this.#pieces)
    const length = all.readUInt32BE(1)
    if (length > this.#bytesMax) return 'too large'
    const end = ENVELOPE_HEAD_BYTES + length
    if (all.length < end) {
      this.#pieces = [all]
      this.#bytesNeeded = end
      return null
    }
    this.#pieces = all.length === end ? [] : [all.subarray(end)]
    this.#bytes -= end
    this.#bytesNeeded = ENVELOPE_HEAD_BYTES
    return { isCompressed: all[0] !== 0, bytes: all.subarray(ENVELOPE_HEAD_BYTES, end) }
  }
}
