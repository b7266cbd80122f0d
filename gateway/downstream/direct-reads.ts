import { Socket } from 'node:net'
import { READ_BYTES } from '../../shared/limits/limits.ts'

/**
 * One read buffer for all connections of the thread. Each read is processed before the next one, and kept parts are
 * copied.
 */
const READ_BUFFER = Buffer.allocUnsafeSlow(READ_BYTES)

/** Takes the first `size` bytes. The buffer is reused afterwards. */
export type ReadTaker = { onBytes(bytes: Buffer, size: number): void }

/** A socket and the way to read it. `reads` is null if the socket emits `data` events. */
export type SocketInput = { readonly socket: Socket; readonly reads: DirectReads | null }

/**
 * An accepted connection that reads into one shared buffer. Otherwise each read gets its own 64 KiB, which costs an
 * eighth of a small request (test/bench/README.md, proxy). Node offers `onread` only for outgoing connections. So this
 * class moves the handle of the accepted socket into a new socket.
 */
export class DirectReads {
  /** Replaces the accepted socket. */
  readonly socket: Socket
  /** Receives the bytes. Null: the socket emits them like any stream. */
  taker: ReadTaker | null = null

  /** Returns false to stop reading until the socket is resumed. */
  readonly #onRead = (size: number): boolean => {
    if (this.taker === null) return this.socket.push(Buffer.from(READ_BUFFER.subarray(0, size)))
    this.taker.onBytes(READ_BUFFER, size)
    return true
  }

  private constructor(accepted: Socket, handle: object) {
    const onread = { buffer: READ_BUFFER, callback: this.#onRead }
    const options: object = { handle, onread, allowHalfOpen: accepted.allowHalfOpen }
    this.socket = new Socket(options)
    // The server waits until every accepted socket is closed.
    this.socket.once('close', () => accepted.destroy())
  }

  /**
   * Takes over an accepted connection that is still unread. Returns null, and changes nothing, if this version of Node
   * does not allow it.
   */
  static of(accepted: Socket): DirectReads | null {
    const handle: unknown = Reflect.get(accepted, '_handle')
    if (!canReadDirectly(handle) || !Reflect.set(accepted, '_handle', null)) return null
    return new DirectReads(accepted, handle)
  }
}

function canReadDirectly(handle: unknown): handle is object {
  if (typeof handle !== 'object' || handle === null) return false
  return 'useUserBuffer' in handle && typeof handle.useUserBuffer === 'function'
}
