import {
  FLAG,
  FRAME,
  FRAME_HEAD_BYTES,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  type RawFields,
} from './frames.ts'
import { encodedBytesMax, HpackEncoder } from './hpack/encoder.ts'
import { SETTING_BYTES } from './settings.ts'

/** With this much output, DATA frames wait in their streams. There, priorities still decide their order. */
export const OUTPUT_BYTES_FULL = 64 * 1_024

const NOTHING = Buffer.alloc(0)

/** Buffers of one size that no connection uses. A connection borrows one only while it has output. */
type Pool = { readonly size: number; readonly countMax: number; readonly spare: Buffer[] }

/** Over TLS, every busy connection has a write in flight. So the small pool is long. */
const POOLS: readonly Pool[] = [
  { size: 8 * 1_024, countMax: 512, spare: [] },
  { size: OUTPUT_BYTES_FULL + 2 * PAYLOAD_BYTES_MAX, countMax: 64, spare: [] },
]

/** Serialises the frames of one connection into one buffer (RFC 9113 4.1 and 6). */
export class FrameWriter {
  readonly encoder = new HpackEncoder()
  /** Bytes of output. Only this class writes it. */
  size = 0
  readonly #listener: { onOutput(): void }
  #bytes: Buffer = NOTHING
  /** The buffer of the last `flush`, until `release`. */
  #lent: Buffer = NOTHING
  /** Position and stream of the last frame, if it is DATA. Otherwise the stream is 0. */
  #dataAt = 0
  #dataStreamId = 0

  /** `listener.onOutput` is called after each frame. It may call `flush`. */
  constructor(listener: { onOutput(): void }) {
    this.#listener = listener
  }

  /** Returns all output. The bytes stay valid until `release`. */
  flush(): Buffer {
    const output = this.#bytes.subarray(0, this.size)
    this.#lent = this.#bytes
    this.#bytes = NOTHING
    this.size = 0
    this.#dataStreamId = 0
    return output
  }

  /** Reclaims the buffer of the last `flush`. */
  release(): void {
    recycle(this.#lent)
    this.#lent = NOTHING
  }

  /** The client's preface, RFC 9113 3.4. SETTINGS must follow. */
  preface(): void {
    this.#reserve(PREFACE.length)
    this.size += PREFACE.copy(this.#bytes, this.size)
  }

  /** DATA, RFC 9113 6.1. The caller obeys the windows and PAYLOAD_BYTES_MAX. */
  data(streamId: number, bytes: Buffer, from: number, to: number): void {
    const at = this.#begin(FRAME.DATA, 0, streamId, to - from)
    bytes.copy(this.#bytes, at, from, to)
    this.#dataAt = at - FRAME_HEAD_BYTES
    this.#dataStreamId = streamId
    this.#listener.onOutput()
  }

  /** Sets END_STREAM on the stream's last DATA frame if that is still here, else on an empty one (RFC 9113 6.9.1). */
  endStream(streamId: number): void {
    if (this.#dataStreamId === streamId) this.#bytes[this.#dataAt + 4] = FLAG.END_STREAM
    else this.#begin(FRAME.DATA, FLAG.END_STREAM, streamId, 0)
    this.#listener.onOutput()
  }

  /** HEADERS, RFC 9113 6.2. `flags` is END_STREAM or 0. `secrets` lists the fields that must never be indexed. */
  headers(streamId: number, flags: number, fields: RawFields, secrets: RawFields | null): void {
    this.#reserve(FRAME_HEAD_BYTES + encodedBytesMax(fields))
    const from = this.size + FRAME_HEAD_BYTES
    const length = this.encoder.encode(fields, this.#bytes, from, secrets) - from
    if (length > PAYLOAD_BYTES_MAX) {
      this.#fragments(streamId, flags, Buffer.from(this.#bytes.subarray(from, from + length)))
    } else this.#begin(FRAME.HEADERS, flags | FLAG.END_HEADERS, streamId, length)
    this.#listener.onOutput()
  }

  /** RST_STREAM, RFC 9113 6.4. */
  reset(streamId: number, code: number): void {
    const at = this.#begin(FRAME.RST_STREAM, 0, streamId, 4)
    this.#bytes.writeUInt32BE(code, at)
    this.#listener.onOutput()
  }

  /** SETTINGS, RFC 9113 6.5. `flags` is ACK or 0. */
  settings(flags: number, settings: readonly (readonly [id: number, value: number])[]): void {
    let at = this.#begin(FRAME.SETTINGS, flags, 0, settings.length * SETTING_BYTES)
    for (const [id, value] of settings) {
      at = this.#bytes.writeUInt32BE(value, this.#bytes.writeUInt16BE(id, at))
    }
    this.#listener.onOutput()
  }

  /** PING, RFC 9113 6.7. `flags` is ACK or 0. The payload is `bytes[from, from + 8)`. */
  ping(flags: number, bytes: Buffer, from: number): void {
    const at = this.#begin(FRAME.PING, flags, 0, 8)
    bytes.copy(this.#bytes, at, from, from + 8)
    this.#listener.onOutput()
  }

  /** GOAWAY, RFC 9113 6.8. `reason` is sent as debug data. */
  goAway(lastStreamId: number, code: number, reason: string): void {
    const at = this.#begin(FRAME.GOAWAY, 0, 0, 8 + reason.length)
    this.#bytes.writeUInt32BE(lastStreamId, at)
    this.#bytes.writeUInt32BE(code, at + 4)
    this.#bytes.write(reason, at + 8, 'latin1')
    this.#listener.onOutput()
  }

  /** WINDOW_UPDATE, RFC 9113 6.9. */
  windowUpdate(streamId: number, increment: number): void {
    const at = this.#begin(FRAME.WINDOW_UPDATE, 0, streamId, 4)
    this.#bytes.writeUInt32BE(increment, at)
    this.#listener.onOutput()
  }

  /** A large block continues in CONTINUATION frames, RFC 9113 6.10. */
  #fragments(streamId: number, flags: number, block: Buffer): void {
    for (let from = 0; from < block.length; from += PAYLOAD_BYTES_MAX) {
      const to = Math.min(block.length, from + PAYLOAD_BYTES_MAX)
      const last = to === block.length ? FLAG.END_HEADERS : 0
      const at =
        from === 0
          ? this.#begin(FRAME.HEADERS, flags, streamId, to)
          : this.#begin(FRAME.CONTINUATION, last, streamId, to - from)
      block.copy(this.#bytes, at, from, to)
    }
  }

  /** Writes the head of a frame. Returns where its payload belongs. */
  #begin(type: number, flags: number, streamId: number, length: number): number {
    this.#reserve(FRAME_HEAD_BYTES + length)
    const bytes = this.#bytes
    const at = this.size
    bytes[at] = 0
    bytes[at + 1] = length >>> 8
    bytes[at + 2] = length
    bytes[at + 3] = type
    bytes[at + 4] = flags
    bytes[at + 5] = streamId >>> 24
    bytes[at + 6] = streamId >>> 16
    bytes[at + 7] = streamId >>> 8
    bytes[at + 8] = streamId
    this.size = at + FRAME_HEAD_BYTES + length
    this.#dataStreamId = 0
    return at + FRAME_HEAD_BYTES
  }

  #reserve(more: number): void {
    if (this.size + more <= this.#bytes.length) return
    const larger = borrow(this.size + more)
    if (this.size > 0) this.#bytes.copy(larger, 0, 0, this.size)
    recycle(this.#bytes)
    this.#bytes = larger
  }
}

function borrow(sizeMin: number): Buffer {
  for (const { size, spare } of POOLS) {
    if (size >= sizeMin) return spare.pop() ?? Buffer.allocUnsafeSlow(size)
  }
  return Buffer.allocUnsafeSlow(2 * sizeMin)
}

function recycle(buffer: Buffer): void {
  for (const { size, countMax, spare } of POOLS) {
    if (size === buffer.length && spare.length < countMax) spare.push(buffer)
  }
}
