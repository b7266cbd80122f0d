import type { TLSSocket } from 'node:tls'
import { Http2Engine, type EngineEvents, type EngineOptions } from './connection.ts'
import { OUTPUT_BYTES_FULL } from './frame-writer.ts'
import { writeAtEndOfTurn } from '../write-batcher.ts'
import type { ByteStream } from '../exchange.ts'

/** Windows do not hold back heads and control frames. With this much output, we stop reading until the peer reads. */
const BACKLOG_BYTES_MAX = 8 * OUTPUT_BYTES_FULL

/**
 * Connects an HTTP/2 engine to a socket, for clients and for targets. All frames of one turn of the event loop are sent in one write.
 * At most one write is in flight. The owner feeds `onBytes`, and calls `engine.destroy` when the socket closes.
 */
export class FrameSocket {
  readonly engine: Http2Engine
  readonly #socket: ByteStream
  #isDue = false
  #isWriting = false
  #isHeldBack = false
  #isEnding = false

  /** Sends our preface. */
  constructor(socket: ByteStream, options: EngineOptions, events: EngineEvents) {
    this.#socket = socket
    // RFC 9113 9.2.1: renegotiation ends the connection. Node reports it as an error, and leaves the socket open.
    if (isTls(socket)) socket.disableRenegotiation()
    socket.on('error', () => socket.destroy())
    this.engine = new Http2Engine(options, events, this)
    this.engine.start()
  }

  /** Processes the first `size` bytes from the peer. The caller may reuse them afterwards. */
  onBytes(bytes: Buffer, size: number): void {
    this.engine.receive(bytes, size)
    if (this.engine.writer.size < BACKLOG_BYTES_MAX) return
    this.#isHeldBack = true
    this.#socket.pause()
  }

  /** Closes our side of the socket after the output. */
  end(): void {
    this.#isEnding = true
    this.onOutput()
  }

  /** The engine has written a frame. */
  onOutput(): void {
    if (this.#isWriting) return
    if (this.engine.writer.size >= OUTPUT_BYTES_FULL) this.flush()
    else if (!this.#isDue) {
      this.#isDue = true
      writeAtEndOfTurn(this)
    }
  }

  /** The turn ends. */
  onDue(): void {
    this.#isDue = false
    this.flush()
  }

  /** Writes the output now, unless a write is in flight. */
  flush(): void {
    if (this.#isWriting) return
    const socket = this.#socket
    if (this.engine.writer.size > 0) {
      const output = this.engine.writer.flush()
      this.#isWriting = socket.writable
      if (this.#isWriting) socket.write(output, this.#onWritten)
    } else if (this.#isEnding && socket.writable) socket.end()
  }

  readonly #onWritten = (error?: Error | null): void => {
    this.#isWriting = false
    // The socket closes next.
    if (error instanceof Error) return
    this.engine.onWritten()
    if (this.engine.writer.size > 0 || this.#isEnding) this.onOutput()
    if (!this.#isHeldBack) return
    this.#isHeldBack = false
    this.#socket.resume()
  }
}

function isTls(socket: ByteStream): socket is TLSSocket {
  return 'encrypted' in socket
}
