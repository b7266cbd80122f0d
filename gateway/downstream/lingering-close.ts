import type { Socket } from 'node:net'
import { breakOff } from '../http/break-off.ts'
import type { Deadline, Deadlines } from '../base/deadlines.ts'
import type { ClientBounds } from './client-bounds.ts'
import { free } from './read-memory.ts'

/** How long we keep reading from a refused connection. Otherwise a reset could destroy the last response. */
export const CLIENT_LINGER_MS = 1_000
/** How long a client that is still sending may continue. Many clients read only after they have sent everything. */
export const CLIENT_LINGER_MS_MAX = 30_000

/**
 * Closes a connection after its last response. First closes our side, then reads and drops what the client still sends. An immediate
 * reset could delete a response that the client reads only after its upload. Waits a moment after each piece, and for a limited time
 * in total.
 */
export class LingeringClose {
  readonly #socket: Socket
  readonly #idleMs: number
  readonly #deadlines: Deadlines
  readonly #deadline: Deadline
  readonly #endsAtMs: number

  constructor(
    socket: Socket,
    parts: { readonly deadlines: Deadlines; readonly bounds: Pick<ClientBounds, 'idleMs'> },
  ) {
    this.#socket = socket
    this.#idleMs = parts.bounds.idleMs
    this.#deadlines = parts.deadlines
    this.#deadline = parts.deadlines.create(this)
    this.#endsAtMs = parts.deadlines.now() + CLIENT_LINGER_MS_MAX
  }

  /**
   * Closes our side. `isHalfClosed`: the client has closed its side. Call it once, with no other `data` listener on the
   * socket.
   */
  begin(isHalfClosed: boolean): void {
    const socket = this.#socket
    socket.on('close', () => this.#deadline.remove())
    socket.end()
    if (isHalfClosed && socket.writableLength === 0) {
      socket.destroySoon()
      return
    }
    socket.on('data', (bytes: Buffer) => this.#drop(bytes))
    socket.on('finish', () => this.#deadline.set(CLIENT_LINGER_MS))
    socket.on('end', () => {
      if (socket.writableLength === 0) socket.destroy()
    })
    this.#deadline.set(socket.writableLength === 0 ? CLIENT_LINGER_MS : this.#idleMs)
    socket.resume()
  }

  onDeadline(): void {
    // If the client has not read the whole response, reset: a partial response must not look complete.
    if (this.#socket.writableLength > 0) breakOff(this.#socket)
    else this.#socket.destroy()
  }

  #drop(bytes: Buffer): void {
    free(bytes)
    if (this.#deadlines.now() > this.#endsAtMs) this.onDeadline()
    else if (this.#socket.writableLength === 0) this.#deadline.set(CLIENT_LINGER_MS)
  }
}
