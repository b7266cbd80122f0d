import type { Socket } from 'node:net'

/** Size of one read from a client. */
const READ_BYTES = 64 * 1024

/**
 * One read buffer for all connections of the thread. Each read is processed before the next one, and kept parts are
 * copied.
 */
const READ_BUFFER = Buffer.allocUnsafeSlow(READ_BYTES)

/** A read handler: consumes the first `size` bytes. The buffer is reused afterwards. */
export type ReadHandler = { onBytes(bytes: Buffer, size: number): void }

/** A socket and the way to read it. `reads` is null if the socket emits `data` events. */
export type SocketInput = { readonly socket: Socket; readonly reads: DirectReads | null }

/** The keys under which a socket keeps its option `onread`. */
type OnReadKeys = { readonly buffer: symbol; readonly callback: symbol }

let onReadKeys: OnReadKeys | null = null

/**
 * Makes an accepted connection, plain or TLS, read into one shared buffer. Otherwise each read gets its own memory,
 * which costs an eighth of a small request (test/bench/proxy.ts). Node offers `onread` only for outgoing
 * connections. So this class sets what that option sets.
 */
export class DirectReads {
  /**
   * Receives the bytes. Over TLS it may get some after `pause`: the rest of what was read already. Null: the socket
   * emits them like any stream.
   */
  taker: ReadHandler | null = null
  readonly #socket: Socket

  /** Returns false to stop reading until the socket is resumed. */
  readonly #onRead = (size: number): boolean => {
    if (this.taker === null) return this.#socket.push(Buffer.from(READ_BUFFER.subarray(0, size)))
    this.taker.onBytes(READ_BUFFER, size)
    return true
  }

  private constructor(socket: Socket) {
    this.#socket = socket
  }

  /**
   * Takes over the reads of a socket. Returns null, and changes nothing, if the socket holds bytes, or if this version of
   * Node does not allow it.
   */
  static of(socket: Socket): DirectReads | null {
    onReadKeys ??= findOnReadKeys(socket)
    const handle: unknown = Reflect.get(socket, '_handle')
    if (onReadKeys === null || !acceptsBuffer(handle) || socket.readableLength > 0) return null
    const reads = new DirectReads(socket)
    Reflect.set(socket, onReadKeys.buffer, READ_BUFFER)
    Reflect.set(socket, onReadKeys.callback, reads.#onRead)
    handle.useUserBuffer(READ_BUFFER)
    return reads
  }
}

function findOnReadKeys(socket: Socket): OnReadKeys | null {
  const keys = Object.getOwnPropertySymbols(socket)
  const buffer = keys.find(({ description }) => description === 'kBuffer')
  const callback = keys.find(({ description }) => description === 'kBufferCb')
  return buffer === undefined || callback === undefined ? null : { buffer, callback }
}

function acceptsBuffer(handle: unknown): handle is { useUserBuffer(buffer: Buffer): void } {
  if (typeof handle !== 'object' || handle === null) return false
  return 'useUserBuffer' in handle && typeof handle.useUserBuffer === 'function'
}
