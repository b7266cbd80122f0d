import { breakOff } from '../http/break-off.ts'
import type { ByteStream } from '../http/exchange.ts'

/** Receives the bytes for one side. False: wait until that side has drained. */
type Output = { write(bytes: Buffer): boolean }

/** Events of a splice. */
export type SpliceOwner = {
  /** Copied `size` bytes from one side to the other. */
  onCarried(from: 'client' | 'target', size: number): void
  /** Both sides are closed. The last event. */
  onSpliceClosed(): void
}

/**
 * Copies bytes between two streams, both ways, with backpressure. Buffers at most one read and one socket buffer each way.
 * A side that has ended can still receive.
 */
export class Splice {
  readonly #client: ByteStream
  readonly #target: ByteStream
  readonly #owner: SpliceOwner
  readonly #toClient: Output
  #isClosed = false

  constructor(
    client: ByteStream,
    target: ByteStream,
    owner: SpliceOwner,
    toClient: Output = client,
  ) {
    this.#toClient = toClient
    this.#client = client
    this.#target = target
    this.#owner = owner
  }

  /** Starts to copy. Call it once. */
  start(): void {
    this.#carry('client', this.#client, this.#target)
    this.#carry('target', this.#target, this.#client)
  }

  /** Resets both sides, so that neither mistakes a partial message for a whole one. */
  breakOff(): void {
    breakOff(this.#client)
    breakOff(this.#target)
    this.close()
  }

  /** Closes both sides. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#client.destroy()
    this.#target.destroy()
    this.#owner.onSpliceClosed()
  }

  #carry(side: 'client' | 'target', from: ByteStream, to: ByteStream): void {
    const output: Output = side === 'client' ? to : this.#toClient
    from.on('data', (bytes: Buffer) => {
      this.#owner.onCarried(side, bytes.length)
      if (!output.write(bytes)) from.pause()
    })
    to.on('drain', () => from.resume())
    // A side may have ended while the other one was still being connected.
    if (from.readableEnded) to.end()
    else from.on('end', () => to.end())
    from.on('error', () => {})
    from.on('close', () => {
      if (!from.readableEnded) this.breakOff()
      else if (to.destroyed) this.close()
      // Nobody reads what the other side still sends. Send it the remaining bytes, then close.
      else if (!to.readableEnded) whenFinished(to, () => this.close())
    })
    from.resume()
  }
}

function whenFinished(stream: ByteStream, run: () => void): void {
  if (stream.writableFinished) run()
  else stream.once('finish', run)
}
