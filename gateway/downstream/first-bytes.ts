import type { Socket } from 'node:net'
import type { Deadline, Deadlines } from '../base/deadlines.ts'

/**
 * Result of inspecting the first bytes. Undecided: try again once `needed` bytes have arrived in total. Decided: the first `taken`
 * bytes are consumed.
 */
type Inspection =
  | { readonly isDecided: false; readonly needed: number }
  | { readonly isDecided: true; readonly taken: number }

type FirstBytesDependencies = {
  readonly deadlines: Deadlines
  /** Time limit for the decision. */
  readonly withinMs: number
  /** Inspects all bytes received so far. Must limit `needed`. */
  readonly inspect: (bytes: Buffer) => Inspection
  /** Decided. The socket is paused, and first returns the bytes that were not consumed. */
  readonly onDecided: () => void
  /** Not decided: the client disconnected, closed its side, or was too slow. The socket belongs to the owner again. */
  readonly onGivenUp: (reason: 'gone' | 'late') => void
}

/** Holds back the first bytes of a connection until the protocol is known. */
export class FirstBytes {
  readonly #socket: Socket
  readonly #dependencies: FirstBytesDependencies
  readonly #deadline: Deadline
  #bytes: Buffer = Buffer.alloc(0)
  #length = 0
  #needed = 1

  constructor(socket: Socket, dependencies: FirstBytesDependencies) {
    this.#socket = socket
    this.#dependencies = dependencies
    this.#deadline = dependencies.deadlines.create(this)
  }

  /** Takes over the socket until `onDecided` or `onGivenUp`. Call it once. */
  start(): void {
    const socket = this.#socket
    this.#deadline.set(this.#dependencies.withinMs)
    socket.on('data', this.#onData)
    socket.on('end', this.#onGone)
    socket.on('close', this.#onGone)
    socket.resume()
  }

  onDeadline(): void {
    this.#abort('late')
  }

  readonly #onGone = (): void => this.#abort('gone')

  readonly #onData = (bytes: Buffer): void => {
    this.#keep(bytes)
    if (this.#length < this.#needed) return
    const kept = this.#bytes.subarray(0, this.#length)
    const look = this.#dependencies.inspect(kept)
    if (!look.isDecided) {
      this.#needed = look.needed
      return
    }
    this.#leave()
    if (look.taken < kept.length) this.#socket.unshift(kept.subarray(look.taken))
    this.#dependencies.onDecided()
  }

  /** The buffer doubles when it grows. Otherwise a client that sends single bytes would cause quadratic work. */
  #keep(bytes: Buffer): void {
    const length = this.#length + bytes.length
    if (this.#length === 0) this.#bytes = bytes
    else if (length > this.#bytes.length) {
      const grown = Buffer.alloc(Math.max(length, 2 * this.#bytes.length))
      this.#bytes.copy(grown, 0, 0, this.#length)
      bytes.copy(grown, this.#length)
      this.#bytes = grown
    } else bytes.copy(this.#bytes, this.#length)
    this.#length = length
  }

  #abort(reason: 'gone' | 'late'): void {
    this.#leave()
    if (this.#length > 0 && !this.#socket.destroyed && reason === 'late') {
      this.#socket.unshift(this.#bytes.subarray(0, this.#length))
    }
    this.#dependencies.onGivenUp(reason)
  }

  #leave(): void {
    const socket = this.#socket
    socket.pause()
    socket.off('data', this.#onData)
    socket.off('end', this.#onGone)
    socket.off('close', this.#onGone)
    this.#deadline.remove()
  }
}
