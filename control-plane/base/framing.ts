import { crc32 } from 'node:zlib'
import { assert } from '#shared/base/assert.ts'
import { RaftwayError } from '#shared/base/errors.ts'

/** Size of one write. It exceeds the largest request body, because a rollback can undo several requests. @limit Cluster and admin API */
export const ENTRY_BYTES_MAX = 48 * 1024 * 1024
/** Largest frame between nodes: the largest entry, and the message around it. */
export const FRAME_BYTES_MAX = ENTRY_BYTES_MAX + 1 * 1024 * 1024

// A frame, big-endian:
//
//   0        4        8      9
//   ├────────┼────────┼──────┼─────────────┤
//   │ length │ crc32  │ type │ payload     │
//   └────────┴────────┴──────┴─────────────┘
//                     ╰── length bytes, which crc32 covers ──╯

/** The text `HTTP`, read as a length. */
const HTTP_PREFIX = 0x48_54_54_50
const PREFIX_BYTES = 8
const TYPE_AT = 8

/** Bytes of a frame before its payload. */
export const FRAME_HEAD_BYTES = 9

/** A complete frame. `payload` may share memory with the input, so never write to it. */
export type Frame = { readonly type: number; readonly payload: Uint8Array }

/** Creates a frame with a copy of `payload`. `type` is 0 to 255. */
export function encodeFrame(type: number, payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + payload.length)
  frame.set(payload, FRAME_HEAD_BYTES)
  sealFrame(type, frame)
  return frame
}

/** Writes the head of a frame in place. The payload must begin at FRAME_HEAD_BYTES. */
export function sealFrame(type: number, frame: Uint8Array): void {
  const length = frame.length - PREFIX_BYTES
  assert(length >= 1 && length <= FRAME_BYTES_MAX, 'a frame is within its bound before it is sent')
  assert(type >= 0 && type <= 0xff, 'a frame type is one byte')
  frame[TYPE_AT] = type
  writeU32(frame, 0, length)
  writeU32(frame, 4, crc32(frame.subarray(TYPE_AT)))
}

/**
 * Splits a byte stream into frames, regardless of chunk boundaries. A frame within one chunk is not copied. Otherwise each byte is
 * copied at most three times, however small the chunks are.
 */
export class FrameDecoder {
  #bytesMax: number
  /** Bytes of an incomplete frame. */
  #parts: Uint8Array[] = []
  #bytes = 0
  /** Bytes needed to continue: the prefix, or the whole frame once its length is known. */
  #wanted = PREFIX_BYTES
  #failure: RaftwayError | null = null

  /** `bytesMax` limits type and payload of a frame. */
  constructor(bytesMax: number = FRAME_BYTES_MAX) {
    this.#bytesMax = bytesMax
  }

  /** Bytes received of the current frame. */
  get pendingBytes(): number {
    return this.#bytes
  }

  /** Sets the limit for frames that begin after the bytes pushed so far. */
  allow(bytesMax: number): void {
    this.#bytesMax = bytesMax
  }

  /**
   * Returns the frames that `chunk` completes, in order. The decoder owns `chunk` from now on. Throws FRAME_CORRUPT if
   * a frame is too large or damaged. Every later call throws too, because we cannot find the next frame.
   */
  push(chunk: Uint8Array): Frame[] {
    if (this.#failure !== null) throw this.#failure
    if (chunk.length === 0) return []
    this.#parts.push(chunk)
    this.#bytes += chunk.length
    if (this.#bytes < this.#wanted) return []
    const [first] = this.#parts
    const bytes = this.#parts.length === 1 && first ? first : Buffer.concat(this.#parts)
    return this.#decode(bytes)
  }

  #decode(bytes: Uint8Array): Frame[] {
    const frames: Frame[] = []
    let at = 0
    this.#wanted = PREFIX_BYTES
    while (bytes.length - at >= PREFIX_BYTES) {
      const length = readU32(bytes, at)
      if (length < 1) this.#fail('a frame has no type')
      if (length === HTTP_PREFIX)
        this.#fail('the other side speaks HTTP, so it is not the peer port of a node')
      if (length > this.#bytesMax) {
        this.#fail(`a frame of ${length} bytes is larger than ${this.#bytesMax}`)
      }
      const end = at + PREFIX_BYTES + length
      if (end > bytes.length) {
        this.#wanted = PREFIX_BYTES + length
        break
      }
      const rest = bytes.subarray(at + PREFIX_BYTES, end)
      if (crc32(rest) !== readU32(bytes, at + 4)) this.#fail('the checksum of a frame is wrong')
      frames.push({ type: rest[0] ?? 0, payload: rest.subarray(1) })
      at = end
    }
    this.#bytes = bytes.length - at
    this.#parts = this.#bytes === 0 ? [] : [bytes.subarray(at)]
    return frames
  }

  #fail(reason: string): never {
    this.#parts = []
    this.#bytes = 0
    this.#failure = new RaftwayError('FRAME_CORRUPT', reason)
    throw this.#failure
  }
}

function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

function readU32(bytes: Uint8Array, at: number): number {
  const [a = 0, b = 0, c = 0, d = 0] = [bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]]
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0
}
