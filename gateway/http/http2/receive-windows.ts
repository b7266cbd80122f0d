// How much a peer may send (RFC 9113 5.2 and 6.9). The RFC leaves the sizes to the receiver.
import { WINDOW_BYTES_DEFAULT, type Role } from './frames.ts'
import type { UnreadBytes } from './unread-bytes.ts'

/** The initial flow-control window of an HTTP/2 stream. */
export const HTTP2_STREAM_WINDOW_BYTES = 128 * 1024
/** The window of a stream grows up to this size while its data arrives and is forwarded quickly. */
export const HTTP2_STREAM_WINDOW_BYTES_MAX = 16 * 1024 * 1024
/** The same for a response of a target. It is smaller, because a client that stops reading leaves that much in memory. */
const HTTP2_TARGET_WINDOW_BYTES_MAX = 1024 * 1024
/** The flow-control window of an HTTP/2 connection. It grows with the windows of its streams. */
const HTTP2_CONNECTION_WINDOW_BYTES = 1024 * 1024
/** The rate of a stream is measured over this time: about one long round trip. */
const PERIOD_MS = 100
/** Window bytes for each byte that was read in a period. An initial window that is read immediately grows to the maximum. */
const GROWTH = HTTP2_STREAM_WINDOW_BYTES_MAX / HTTP2_STREAM_WINDOW_BYTES
/** WINDOW_UPDATE is sent when it adds at least this share of a window. */
const UPDATE_SHARE = 1 / 4

/**
 * The receive window of a connection. It opens again as bytes arrive, whether they are read or not. So slow streams
 * do not stop a fast one. Only when memory is tight do unread bytes count against it.
 */
export class ConnectionWindow {
  /** Bytes that the peer may send. */
  open = WINDOW_BYTES_DEFAULT
  /** Bytes by which the windows of its streams have grown. */
  grown = 0
  /** Bytes that wait in its streams. */
  unread = 0
  readonly shared: UnreadBytes
  /** The size that the window of a stream may reach. */
  readonly streamBytesMax: number

  constructor(shared: UnreadBytes, role: Role) {
    this.shared = shared
    this.streamBytesMax =
      role === 'server' ? HTTP2_STREAM_WINDOW_BYTES_MAX : HTTP2_TARGET_WINDOW_BYTES_MAX
  }

  /** Opens the window if that is worth a frame. Returns the increment, or 0. */
  refill(): number {
    const size = HTTP2_CONNECTION_WINDOW_BYTES + this.grown
    const increment = size - this.open - (this.shared.isTight ? this.unread : 0)
    if (increment < size * UPDATE_SHARE) return 0
    this.open += increment
    return increment
  }
}

/** The receive window of a stream. It opens again as bytes are read. Its size follows the rate of sender and reader. */
export class StreamWindow {
  /** Bytes that the peer may send. */
  open = HTTP2_STREAM_WINDOW_BYTES
  readonly #connection: ConnectionWindow
  /** Bytes beyond the initial size that are open or unread. */
  #grown = 0
  #isFirst = true
  #readBytes = 0
  #periodBytes = 0
  #periodEndMs = -Infinity

  constructor(connection: ConnectionWindow) {
    this.#connection = connection
  }

  /** Counts bytes that were read. Returns whether `refill` is due. */
  noteRead(size: number, nowMs: number): boolean {
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + PERIOD_MS
      this.#periodBytes = 0
    }
    this.#periodBytes += size
    this.#readBytes += size
    return this.#readBytes >= HTTP2_STREAM_WINDOW_BYTES * UPDATE_SHARE
  }

  /**
   * Opens the window if that is worth a frame. Returns the increment, or 0. `unread` bytes wait in the stream, and
   * `expected` bytes are still to come (Infinity if unknown).
   */
  refill(unread: number, expected: number): number {
    // Before a client has our settings, it may send too little for a second update. So the first one counts for a whole window.
    const pace = this.#isFirst ? this.#periodBytes / UPDATE_SHARE : this.#periodBytes
    this.#isFirst = false
    this.#readBytes = 0
    const earned = Math.min(GROWTH * pace, this.#connection.streamBytesMax)
    // A stream gets at most half of what the others have left.
    const share = Math.floor((this.#grown + this.#connection.shared.growthLeft) / 2)
    const growth = Math.min(earned - HTTP2_STREAM_WINDOW_BYTES, share, expected + unread)
    const size = HTTP2_STREAM_WINDOW_BYTES + Math.max(0, growth)
    const missing = size - this.open - unread
    // A small update that lets the end of the body pass saves a round trip.
    const isLast = this.open < expected && expected <= this.open + missing
    const increment = isLast || missing >= size * UPDATE_SHARE ? missing : 0
    this.open += increment
    this.#setGrown(Math.max(0, this.open + unread - HTTP2_STREAM_WINDOW_BYTES))
    return increment
  }

  /** Releases the growth to other streams. */
  close(): void {
    this.#setGrown(0)
  }

  #setGrown(grown: number): void {
    this.#connection.grown += grown - this.#grown
    this.#connection.shared.growthLeft -= grown - this.#grown
    this.#grown = grown
  }
}
