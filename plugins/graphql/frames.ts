import { randomBytes } from 'node:crypto'

/** RFC 6455 5.2. */
export const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8 } as const
const HEAD_BYTES_MAX = 14

/** The head of a WebSocket frame. */
export type FrameHead = {
  readonly isFinal: boolean
  /** Includes the reserved bits, so a frame of an extension has no known opcode. */
  readonly opcode: number
  /** Of the payload, in bytes. */
  readonly length: number
  /** Null: the payload is not masked. */
  readonly mask: Buffer | null
}

/** A part of a frame. `payload` is still masked, and begins at `offset` of the frame's payload. */
export type FramePiece = {
  readonly head: FrameHead
  readonly offset: number
  readonly payload: Buffer
  /** Where the piece ends in the bytes that were read. */
  readonly to: number
}

/** Splits one direction of a WebSocket into frames. It keeps no payload. */
export class FrameReader {
  /** The start of an incomplete head. */
  #held: Buffer = Buffer.alloc(0)
  #head: FrameHead | null = null
  #offset = 0

  /** Whether the last piece has completed its frame, and no other has begun. */
  get isBetweenFrames(): boolean {
    return this.#head === null && this.#held.length === 0
  }

  /** Yields the pieces in the next bytes. */
  *read(bytes: Buffer): Generator<FramePiece> {
    for (let at = 0; at < bytes.length;) {
      if (this.#head === null) at += this.#readHead(bytes.subarray(at, at + HEAD_BYTES_MAX))
      const [head, offset] = [this.#head, this.#offset]
      if (head === null) return
      const payload = bytes.subarray(at, Math.min(bytes.length, at + head.length - offset))
      at += payload.length
      this.#offset += payload.length
      if (this.#offset === head.length) [this.#head, this.#offset] = [null, 0]
      yield { head, offset, payload, to: at }
    }
  }

  /** Returns the number of bytes used. */
  #readHead(next: Buffer): number {
    const before = this.#held.length
    const bytes = Buffer.concat([this.#held, next])
    const [first = 0, second = 0] = bytes
    const short = second & 0x7f
    const maskAt = short === 127 ? 10 : short === 126 ? 4 : 2
    const end = maskAt + (second < 0x80 ? 0 : 4)
    this.#held = bytes.length < end ? bytes : bytes.subarray(0, 0)
    if (bytes.length < end) return next.length
    const length =
      short === 127
        ? Number(bytes.readBigUInt64BE(2))
        : short === 126
          ? bytes.readUInt16BE(2)
          : short
    const mask = end === maskAt ? null : bytes.subarray(maskAt, end)
    this.#head = { isFinal: first >= 0x80, opcode: first & 0x7f, length, mask }
    return end - before
  }
}

/** Masks or unmasks a payload in place (RFC 6455 5.3), and returns it. */
export function applyMask(payload: Buffer, mask: Buffer): Buffer {
  for (let at = 0; at < payload.length; at++) payload[at] = (payload[at] ?? 0) ^ (mask[at & 3] ?? 0)
  return payload
}

/** Builds a final frame. Those for a target are masked. */
export function frameFor(side: 'client' | 'target', opcode: number, payload: Buffer): Buffer {
  const { length } = payload
  const head = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10)
  head[0] = 0x80 | opcode
  head[1] = (side === 'target' ? 0x80 : 0) | (length < 126 ? length : length < 65_536 ? 126 : 127)
  if (head.length > 2)
    head.writeUIntBE(length, head.length === 4 ? 2 : 6, head.length === 4 ? 2 : 4)
  if (side === 'client') return Buffer.concat([head, payload])
  const mask = randomBytes(4)
  return Buffer.concat([head, mask, applyMask(Buffer.from(payload), mask)])
}
