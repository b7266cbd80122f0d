import { SMALL_COST, type Abuse } from './abuse-budget.ts'
import {
  ERROR,
  FLAG,
  FRAME,
  FRAME_HEAD_BYTES,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  STREAM_ID_MAX,
  type Role,
} from './frames.ts'
import { SETTING_BYTES } from './settings.ts'

/** One frame. The reader reuses the object and the bytes after each call. */
export type Frame = {
  flags: number
  streamId: number
  /** The length of the whole payload, with its padding. Flow control counts this (RFC 9113 6.9.1). */
  length: number
  /** `bytes[from, to)` is the payload, without padding and priority fields. */
  bytes: Buffer
  from: number
  to: number
}

/** Receives frames that have the right size, and a stream id of the right type. */
export type FrameSink = {
  /** A frame that spans reads comes as several frames. Only the last has END_STREAM. */
  onData(frame: Frame): void
  /** The frame holds a whole field block, with all its CONTINUATION frames. */
  onHeaders(frame: Frame, dependsOnItself: boolean): void
  onReset(streamId: number, code: number): void
  onSettings(frame: Frame): void
  onPing(frame: Frame): void
  onGoAway(lastStreamId: number, code: number): void
  onWindowUpdate(streamId: number, increment: number): void
  onPriorityUpdate(streamId: number, value: string): void
  /** A stream error (RFC 9113 5.4.2). */
  failStream(streamId: number, code: number): void
  /** A connection error (RFC 9113 5.4.1). The sink must call `stop`. */
  fail(code: number, reason: string): void
  charge(abuse: Abuse, cost: number): void
}

/** A field block whose last CONTINUATION frame has not arrived. */
type OpenBlock = {
  readonly streamId: number
  readonly flags: number
  readonly dependsOnItself: boolean
  readonly pieces: Buffer[]
  size: number
}

const NOTHING = Buffer.alloc(0)
/** Stream dependency and weight (RFC 9113 6.3). */
const PRIORITY_BYTES = 5
/** A sender continues a block because a frame is full. A fragment below this size only wastes work. */
const FRAGMENT_BYTES_MIN = 1_024

/**
 * Splits the bytes of a connection into frames, and checks the form of each (RFC 9113 4 and 6). It knows nothing of
 * streams. Frames are read in place. A frame that spans reads is copied, unless it is DATA without
 * padding.
 */
export class FrameReader {
  readonly #sink: FrameSink
  readonly #blockBytesMax: number
  readonly #frame: Frame = { flags: 0, streamId: 0, length: 0, bytes: NOTHING, from: 0, to: 0 }
  #prefaceAt: number
  #hasSettings = false
  #isStopped = false
  /** Holds the first `#partSize` bytes of an incomplete frame. */
  #part: Buffer = NOTHING
  #partSize = 0
  /** The DATA frame in progress: the bytes that are still to come, and its flags. */
  #dataLeft = 0
  #dataFlags = 0
  #block: OpenBlock | null = null

  /** `role` is ours. `blockBytesMax` bounds an encoded field block. */
  constructor(sink: FrameSink, role: Role, blockBytesMax: number) {
    this.#sink = sink
    this.#blockBytesMax = blockBytesMax
    this.#prefaceAt = role === 'server' ? 0 : PREFACE.length
  }

  /** Reads `bytes[0, end)`. The caller may reuse them afterwards. */
  read(bytes: Buffer, end: number): void {
    let at = this.#prefaceAt < PREFACE.length ? this.#readPreface(bytes, end) : 0
    while (at < end && !this.#isStopped) {
      if (this.#dataLeft > 0) at = this.#readDataPiece(bytes, at, end)
      else if (this.#partSize > 0 || end - at < FRAME_HEAD_BYTES) at = this.#gather(bytes, at, end)
      else at = this.#readInPlace(bytes, at, end)
    }
    // An idle connection holds no buffer.
    if (this.#partSize === 0) this.#part = NOTHING
    this.#frame.bytes = NOTHING
  }

  /** Ignores all further bytes. */
  stop(): void {
    this.#isStopped = true
    this.#block = null
  }

  /** RFC 9113 3.4. */
  #readPreface(bytes: Buffer, end: number): number {
    const from = this.#prefaceAt
    const size = Math.min(end, PREFACE.length - from)
    this.#prefaceAt += size
    if (PREFACE.compare(bytes, 0, size, from, from + size) !== 0)
      this.#refuse('the preface is invalid')
    return size
  }

  /** Returns the size of a frame with its head (RFC 9113 4.2). */
  #frameSize(bytes: Buffer, at: number): number {
    const length = ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
    if (length <= PAYLOAD_BYTES_MAX) return FRAME_HEAD_BYTES + length
    this.#sink.fail(ERROR.FRAME_SIZE_ERROR, 'a frame is too large')
    return FRAME_HEAD_BYTES
  }

  /** Reads a frame whose head is at `at`. Returns where to continue. */
  #readInPlace(bytes: Buffer, at: number, end: number): number {
    const next = at + this.#frameSize(bytes, at)
    if (next <= end) {
      if (this.#readHead(bytes, at)) this.#dispatch(bytes[at + 3] ?? 0, this.#frame)
      return next
    }
    return this.#beginData(bytes, at) ? at + FRAME_HEAD_BYTES : this.#gather(bytes, at, end)
  }

  /** Returns whether the frame is DATA that can be passed on piece by piece. A slow sender then shows progress. */
  #beginData(bytes: Buffer, at: number): boolean {
    if (bytes[at + 3] !== FRAME.DATA || ((bytes[at + 4] ?? 0) & FLAG.PADDED) !== 0) return false
    if (this.#readHead(bytes, at) && this.#isOnStream(this.#frame)) {
      this.#dataLeft = this.#frame.length
      this.#dataFlags = this.#frame.flags
    }
    return true
  }

  #readDataPiece(bytes: Buffer, at: number, end: number): number {
    const frame = this.#frame
    const size = Math.min(this.#dataLeft, end - at)
    this.#dataLeft -= size
    frame.flags = this.#dataLeft === 0 ? this.#dataFlags : 0
    frame.length = size
    frame.bytes = bytes
    frame.from = at
    frame.to = at + size
    this.#sink.onData(frame)
    return at + size
  }

  /** Copies the next part of an incomplete frame: first its head, then its payload. Returns where to continue. */
  #gather(bytes: Buffer, at: number, end: number): number {
    if (this.#part === NOTHING)
      this.#part = Buffer.allocUnsafe(FRAME_HEAD_BYTES + PAYLOAD_BYTES_MAX)
    const part = this.#part
    const wanted = this.#partSize < FRAME_HEAD_BYTES ? FRAME_HEAD_BYTES : this.#frameSize(part, 0)
    const size = bytes.copy(part, this.#partSize, at, Math.min(end, at + wanted - this.#partSize))
    this.#partSize += size
    if (this.#partSize < FRAME_HEAD_BYTES) return at + size
    if (this.#partSize === this.#frameSize(part, 0)) {
      this.#readInPlace(part, 0, this.#partSize)
      this.#partSize = 0
    } else if (this.#beginData(part, 0)) this.#partSize = 0
    return at + size
  }

  /** RFC 9113 4.1. Unknown flags and the reserved bit are ignored. Returns whether the frame is allowed now. */
  #readHead(bytes: Buffer, at: number): boolean {
    if (this.#isStopped) return false
    const frame = this.#frame
    const type = bytes[at + 3] ?? 0
    frame.length = ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
    frame.flags = bytes[at + 4] ?? 0
    frame.streamId = read31(bytes, at + 5)
    frame.bytes = bytes
    frame.from = at + FRAME_HEAD_BYTES
    frame.to = frame.from + frame.length
    if (!this.#hasSettings && (type !== FRAME.SETTINGS || (frame.flags & FLAG.ACK) !== 0)) {
      this.#refuse('the first frame is not SETTINGS')
    } else if (this.#block !== null && type !== FRAME.CONTINUATION) {
      // RFC 9113 4.3 and 5.5.
      this.#refuse('a frame interrupts a field block')
    }
    return !this.#isStopped
  }

  #dispatch(type: number, frame: Frame): void {
    switch (type) {
      case FRAME.DATA:
        return this.#readData(frame)
      case FRAME.HEADERS:
        return this.#readHeaders(frame)
      case FRAME.PRIORITY:
        return this.#readPriority(frame)
      case FRAME.RST_STREAM:
        return this.#readReset(frame)
      case FRAME.SETTINGS:
        return this.#readSettings(frame)
      case FRAME.PUSH_PROMISE:
        // RFC 9113 6.6 and 8.4: a client cannot push, and we disable it for servers.
        return this.#refuse('PUSH_PROMISE is not allowed')
      case FRAME.PING:
        return this.#readPing(frame)
      case FRAME.GOAWAY:
        return this.#readGoAway(frame)
      case FRAME.WINDOW_UPDATE:
        return this.#readWindowUpdate(frame)
      case FRAME.CONTINUATION:
        return this.#readContinuation(frame)
      case FRAME.PRIORITY_UPDATE:
        return this.#readPriorityUpdate(frame)
      default:
        // RFC 9113 5.5: unknown types are ignored.
        return this.#sink.charge('empty-frames', SMALL_COST)
    }
  }

  /** DATA, RFC 9113 6.1. */
  #readData(frame: Frame): void {
    if (this.#isOnStream(frame) && this.#unpad(frame, 0)) this.#sink.onData(frame)
  }

  /** HEADERS, RFC 9113 6.2. */
  #readHeaders(frame: Frame): void {
    const { flags, streamId, bytes } = frame
    const priorityBytes = (flags & FLAG.PRIORITY) === 0 ? 0 : PRIORITY_BYTES
    if (!this.#isOnStream(frame) || !this.#unpad(frame, priorityBytes)) return
    const dependsOnItself = priorityBytes > 0 && read31(bytes, frame.from) === streamId
    frame.from += priorityBytes
    if ((flags & FLAG.END_HEADERS) !== 0) return this.#sink.onHeaders(frame, dependsOnItself)
    this.#block = { streamId, flags, dependsOnItself, pieces: [], size: 0 }
    this.#keepFragment(this.#block, frame)
  }

  /** PRIORITY, RFC 9113 6.3. The scheme is deprecated (5.3.2), so only the form is checked. */
  #readPriority(frame: Frame): void {
    if (!this.#isOnStream(frame)) return
    const { streamId } = frame
    if (frame.length !== PRIORITY_BYTES) this.#sink.failStream(streamId, ERROR.FRAME_SIZE_ERROR)
    // RFC 7540 5.3.1: a stream cannot depend on itself.
    else if (read31(frame.bytes, frame.from) === streamId)
      this.#sink.failStream(streamId, ERROR.PROTOCOL_ERROR)
    else this.#sink.charge('empty-frames', SMALL_COST)
  }

  /** RST_STREAM, RFC 9113 6.4. */
  #readReset(frame: Frame): void {
    if (!this.#isOnStream(frame) || !this.#fits(frame.length === 4)) return
    this.#sink.onReset(frame.streamId, frame.bytes.readUInt32BE(frame.from))
  }

  /** SETTINGS, RFC 9113 6.5. */
  #readSettings(frame: Frame): void {
    const isAck = (frame.flags & FLAG.ACK) !== 0
    const fits = isAck ? frame.length === 0 : frame.length % SETTING_BYTES === 0
    if (!this.#isOnConnection(frame) || !this.#fits(fits)) return
    this.#hasSettings = true
    this.#sink.onSettings(frame)
  }

  /** PING, RFC 9113 6.7. */
  #readPing(frame: Frame): void {
    if (this.#isOnConnection(frame) && this.#fits(frame.length === 8)) this.#sink.onPing(frame)
  }

  /** GOAWAY, RFC 9113 6.8. */
  #readGoAway(frame: Frame): void {
    if (!this.#isOnConnection(frame) || !this.#fits(frame.length >= 8)) return
    this.#sink.onGoAway(read31(frame.bytes, frame.from), frame.bytes.readUInt32BE(frame.from + 4))
  }

  /** WINDOW_UPDATE, RFC 9113 6.9. */
  #readWindowUpdate(frame: Frame): void {
    if (!this.#fits(frame.length === 4)) return
    const increment = read31(frame.bytes, frame.from)
    if (increment > 0) this.#sink.onWindowUpdate(frame.streamId, increment)
    else if (frame.streamId === 0) this.#refuse('a window grows by 0')
    else this.#sink.failStream(frame.streamId, ERROR.PROTOCOL_ERROR)
  }

  /** CONTINUATION, RFC 9113 6.10. */
  #readContinuation(frame: Frame): void {
    const block = this.#block
    if (block?.streamId !== frame.streamId) return this.#refuse('unexpected CONTINUATION')
    this.#keepFragment(block, frame)
    if ((frame.flags & FLAG.END_HEADERS) === 0 || this.#isStopped) return
    this.#block = null
    frame.flags = block.flags
    frame.bytes = Buffer.concat(block.pieces)
    frame.from = 0
    frame.to = block.size
    this.#sink.onHeaders(frame, block.dependsOnItself)
  }

  /** PRIORITY_UPDATE, RFC 9218 7.1. */
  #readPriorityUpdate(frame: Frame): void {
    if (!this.#isOnConnection(frame) || !this.#fits(frame.length >= 4)) return
    const value = frame.bytes.toString('latin1', frame.from + 4, frame.to)
    this.#sink.onPriorityUpdate(read31(frame.bytes, frame.from), value)
  }

  /** RFC 9113 10.5.1: a block that does not end must end the connection, because HPACK cannot skip it. */
  #keepFragment(block: OpenBlock, { bytes, from, to, flags }: Frame): void {
    block.pieces.push(Buffer.from(bytes.subarray(from, to)))
    block.size += to - from
    const isSmall = to - from < FRAGMENT_BYTES_MIN && (flags & FLAG.END_HEADERS) === 0
    if (block.size > this.#blockBytesMax) this.#sink.charge('continuations', Infinity)
    else if (isSmall) this.#sink.charge('continuations', 1)
  }

  /** Removes the padding (RFC 9113 6.1 and 6.2). At least `bytesMin` must be left. */
  #unpad(frame: Frame, bytesMin: number): boolean {
    if ((frame.flags & FLAG.PADDED) === 0) return this.#fits(frame.length >= bytesMin)
    if (!this.#fits(frame.length > bytesMin)) return false
    frame.to -= frame.bytes[frame.from] ?? 0
    frame.from += 1
    if (frame.to - frame.from >= bytesMin) return true
    this.#refuse('the padding is longer than the payload')
    return false
  }

  #isOnStream({ streamId }: Frame): boolean {
    if (streamId === 0) this.#refuse('a frame of a stream has stream id 0')
    return streamId !== 0
  }

  #isOnConnection({ streamId }: Frame): boolean {
    if (streamId !== 0) this.#refuse('a frame of the connection has a stream id')
    return streamId === 0
  }

  #fits(isRightSize: boolean): boolean {
    if (!isRightSize) this.#sink.fail(ERROR.FRAME_SIZE_ERROR, 'a frame has the wrong size')
    return isRightSize
  }

  #refuse(reason: string): void {
    this.#sink.fail(ERROR.PROTOCOL_ERROR, reason)
  }
}

/** Reads 31 bits after a reserved one. */
function read31(bytes: Buffer, at: number): number {
  const high = ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16)
  return (high | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) & STREAM_ID_MAX
}
