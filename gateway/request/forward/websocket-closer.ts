/** A Close frame with the status 1001, "going away" (RFC 6455 5.5.1, 7.4.1). */
const GOING_AWAY = Buffer.of(0x88, 2, 0x03, 0xe9)
const CLOSE_OPCODE = 8

type Client = { readonly writable: boolean; write(bytes: Buffer): boolean }

/**
 * Writes a target's bytes to a WebSocket client, and can insert a Close frame between two frames. It reads only the heads
 * of frames (RFC 6455 5.2). The client's own Close frame then reaches the target, which closes the connection.
 */
export class WebSocketCloser {
  readonly #client: Client
  /** The bytes of an incomplete head. */
  readonly #head: number[] = []
  /** Payload bytes that the current frame still lacks. */
  #missing = 0
  #hasTargetClosed = false
  #state: 'open' | 'closing' | 'closed' = 'open'

  constructor(client: Client) {
    this.#client = client
  }

  /** Whether the client was sent a complete Close frame after `close`. Later bytes of the target are dropped. */
  get isClosed(): boolean {
    return this.#state === 'closed'
  }

  /** Passes on the next bytes of the target. False: wait until the client has drained. */
  write(bytes: Buffer): boolean {
    if (this.isClosed) return true
    let at = 0
    while (at < bytes.length && !this.#isDue) at += this.#skip(bytes, at)
    const hasRoom = this.#client.write(at === bytes.length ? bytes : bytes.subarray(0, at))
    this.#closeIfDue()
    return hasRoom
  }

  /** Sends the Close frame now, or after the current frame. */
  close(): void {
    if (this.#state === 'open') this.#state = 'closing'
    this.#closeIfDue()
  }

  get #isDue(): boolean {
    return this.#state === 'closing' && this.#missing === 0 && this.#head.length === 0
  }

  #closeIfDue(): void {
    if (!this.#isDue) return
    this.#state = 'closed'
    if (!this.#hasTargetClosed && this.#client.writable) this.#client.write(GOING_AWAY)
  }

  /** Reads one byte of a head, or as much of a payload as there is. Returns the number of bytes. */
  #skip(bytes: Buffer, at: number): number {
    if (this.#missing > 0) {
      const skipped = Math.min(this.#missing, bytes.length - at)
      this.#missing -= skipped
      return skipped
    }
    const head = this.#head
    head.push(bytes[at] ?? 0)
    // Frames of a server have no mask.
    const short = (head[1] ?? 0) & 0x7f
    const headBytes = short < 126 ? 2 : short === 126 ? 4 : 10
    if (head.length < headBytes) return 1
    this.#missing = short < 126 ? short : head.slice(2).reduce((sum, byte) => sum * 256 + byte, 0)
    this.#hasTargetClosed ||= ((head[0] ?? 0) & 0x0f) === CLOSE_OPCODE
    head.length = 0
    return 1
  }
}
