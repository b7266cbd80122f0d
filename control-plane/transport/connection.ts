import type { Duplex } from 'node:stream'
import { describeError, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { FRAME_BYTES_MAX, FrameDecoder, type Frame } from '../base/framing.ts'
import { FRAME, PING } from './wire.ts'

export const PEER_HELLO_BYTES_MAX = 8 * 1024
/** While one frame of a leader takes longer than this to arrive, each such period counts as a heartbeat. */
const PEER_SLOW_FRAME_MS = 50
export const PEER_SILENT_MS_MAX = 5_000
/** How long one frame may take to arrive. Otherwise a corrupt length could make us wait forever. */
const PEER_FRAME_MS_MAX = 30_000
/** Time limit for sending a refusal before the connection is closed. */
const REFUSAL_MS_MAX = 500

/** Handles the frames of a connection. */
export type ConnectionOwner = {
  /** Called for every frame except pings. Throwing FRAME_CORRUPT closes the connection; any other error is a bug. */
  onFrame(frame: Frame): void
  /** Called whenever data arrives. */
  onHeard?(): void
  /** Called at most every PEER_SLOW_FRAME_MS, when more of a frame has arrived that is still not complete. */
  onSlowFrame?(): void
  /** Called once. No frames follow. */
  onClose(reason: RaftwayError): void
}

/**
 * Sends and receives frames over one byte stream. Frames arrive in order and exactly once. A damaged frame closes the
 * connection. Writes from one callback of the event loop are sent together.
 */
export class Connection {
  readonly remote: string
  readonly #link: Duplex
  readonly #decoder = new FrameDecoder(PEER_HELLO_BYTES_MAX)
  #owner: ConnectionOwner
  #isCorked = false
  #isPaused = false
  #closed: RaftwayError | null = null
  #heardMs = performance.now()
  /** When the current incomplete frame began to arrive. */
  #frameMs = this.#heardMs
  /** When `onSlowFrame` was last called. */
  #slowMs = 0
  #waiting: (() => void)[] = []

  constructor(link: Duplex, remote: string, owner: ConnectionOwner) {
    this.#link = link
    this.remote = remote
    this.#owner = owner
    link.on('data', (chunk: Uint8Array) => this.#onData(chunk))
    link.on('drain', () => this.#wakeWaiting())
    link.on('error', (cause) => this.close(unreachable(remote, describeError(cause), cause)))
    link.on('end', () => this.close(unreachable(remote, 'the peer closed the connection')))
    link.on('close', () => this.close(unreachable(remote, 'the connection closed')))
  }

  get isOpen(): boolean {
    return this.#closed === null
  }

  /** Bytes written but not yet accepted by the network. */
  get queuedBytes(): number {
    return this.#link.writableLength
  }

  /** Ends the handshake: `owner` gets all further frames, up to `frameBytesMax` long. */
  become(owner: ConnectionOwner, frameBytesMax = FRAME_BYTES_MAX): void {
    this.#owner = owner
    this.#decoder.allow(frameBytesMax)
  }

  /** Sends a frame. It must not be modified afterwards. Dropped if the connection is closed. */
  send(frame: Uint8Array): void {
    if (this.#closed !== null) return
    this.#cork()
    this.#link.write(frame)
  }

  /** Sends a frame and waits until the network can accept more. Rejects if the connection closes. */
  async sendAndDrain(frame: Uint8Array): Promise<void> {
    this.send(frame)
    if (this.#link.writableNeedDrain) await this.#drained()
    if (this.#closed !== null) throw this.#closed
  }

  /** Stops reading from the network. Data that has already arrived is still delivered. */
  pause(): void {
    this.#isPaused = true
    this.#link.pause()
  }

  resume(): void {
    if (!this.#isPaused || this.#closed !== null) return
    this.#isPaused = false
    this.#heardMs = performance.now()
    this.#frameMs = this.#heardMs
    this.#link.resume()
  }

  /**
   * Called about every PEER_PING_MS. Sends a ping, and closes the connection if the peer is silent or one frame takes
   * too long.
   */
  beat(nowMs: number): void {
    this.send(PING)
    // A paused connection reads nothing, so silence indicates nothing about the peer.
    if (this.#isPaused) return
    if (nowMs - this.#heardMs > PEER_SILENT_MS_MAX) {
      this.close(unreachable(this.remote, `no data received for ${PEER_SILENT_MS_MAX} ms`))
    } else if (this.#decoder.pendingBytes > 0 && nowMs - this.#frameMs > PEER_FRAME_MS_MAX) {
      this.close(unreachable(this.remote, `one frame took more than ${PEER_FRAME_MS_MAX} ms`))
    }
  }

  /** Excludes time in which this process itself was blocked. */
  excludeStall(ms: number): void {
    this.#heardMs += ms
    this.#frameMs += ms
  }

  /** Closes the connection immediately and drops queued data. Only the first reason is reported. */
  close(reason: RaftwayError): void {
    if (this.#closed !== null) return
    this.#closed = reason
    this.#link.destroy()
    this.#wakeWaiting()
    this.#owner.onClose(reason)
  }

  /** Closes the connection after one last frame. */
  finish(frame: Uint8Array, reason: RaftwayError): void {
    if (this.#closed !== null) return
    this.#closed = reason
    this.#link.removeAllListeners('data')
    this.#link.resume()
    this.#uncork()
    const giveUp = setTimeout(() => this.#link.destroy(), REFUSAL_MS_MAX)
    this.#link.once('close', () => clearTimeout(giveUp))
    this.#link.end(frame, () => this.#link.destroy())
    this.#wakeWaiting()
    this.#owner.onClose(reason)
  }

  #onData(chunk: Uint8Array): void {
    this.#heardMs = performance.now()
    if (this.#decoder.pendingBytes === 0) this.#frameMs = this.#heardMs
    this.#owner.onHeard?.()
    try {
      for (const frame of this.#decoder.push(chunk)) {
        if (this.#closed !== null) return
        this.#frameMs = this.#heardMs
        if (frame.type !== FRAME.ping) this.#owner.onFrame(frame)
      }
    } catch (error) {
      if (!isRaftwayError(error, 'FRAME_CORRUPT')) throw error
      this.close(error)
    }
    if (this.#heardMs - Math.max(this.#frameMs, this.#slowMs) < PEER_SLOW_FRAME_MS) return
    this.#slowMs = this.#heardMs
    if (this.#closed === null) this.#owner.onSlowFrame?.()
  }

  // Combines all writes of one callback into one system call. The consensus loop already batches its work before it
  // sends. Waiting for another turn of the event loop here would delay every hop.
  #cork(): void {
    if (this.#isCorked) return
    this.#isCorked = true
    this.#link.cork()
    process.nextTick(() => this.#uncork())
  }

  #uncork(): void {
    if (!this.#isCorked) return
    this.#isCorked = false
    this.#link.uncork()
  }

  #drained(): Promise<void> {
    this.#uncork()
    if (!this.#link.writableNeedDrain || this.#closed !== null) return Promise.resolve()
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
    })
  }

  #wakeWaiting(): void {
    const waiting = this.#waiting
    this.#waiting = []
    for (const wake of waiting) wake()
  }
}

/** PEER_UNREACHABLE: the connection to `remote` failed or closed. */
export function unreachable(remote: string, reason: string, cause?: unknown): RaftwayError {
  return new RaftwayError('PEER_UNREACHABLE', `${remote}: ${reason}`, { cause })
}
