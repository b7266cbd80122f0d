import type { Socket } from 'node:net'
import type { Writable } from 'node:stream'
import { chunkStart } from './http1/serialise.ts'

/** Body pieces up to this size are combined into one write with the head or other pieces. */
export const SMALL_PIECE_BYTES_MAX = 4 * 1024
/** Text combined into one write. */
export const GATHERED_CHARS_MAX = 16 * 1024
/** Sockets written in one batch. The bound keeps the first from waiting long. */
export const GATHERED_WRITES_MAX = 64

/** The output of one socket. `onDue` writes it, and must not add output to any socket. */
type Batch = { onDue(): void }

/** Batches to write at the end of this turn of the event loop. */
const due: Batch[] = []

/** After this many turns in a row with only one batch, the thread is quiet. Waiting for other output then gains nothing. */
const QUIET_TURNS = 4
/** Messages that a quiet thread sends immediately. Then it batches again, to see whether it is still quiet. */
const SENT_AT_ONCE_MAX = 60
let lonelyTurns = 0
let atOnceLeft = 0

/**
 * Batches the output of one socket into few writes. Heads and small pieces are collected as text, one character per
 * byte. `flush` sends them at the end of the turn, together with the output of other sockets. Switching to the kernel
 * for each message would cost a quarter more (test/bench/proxy.ts). `bytes` are copied or written before a call
 * returns.
 */
export class WriteBatcher {
  readonly #socket: Socket
  readonly #onFull: () => void
  #text = ''
  #isDue = false

  /** `onFull`: the system did not accept a write at the end of a turn. A `drain` event follows. */
  constructor(socket: Socket, onFull: () => void) {
    this.#socket = socket
    this.#onFull = onFull
  }

  /** Adds text. It is sent with `flush`, or before the next larger piece. */
  add(text: string): void {
    this.#text += text
  }

  /** Adds or writes `bytes[from, to)` of a body, as a chunk if the body is chunked. False: wait for `drain`. */
  piece(bytes: Buffer, from: number, to: number, isChunked: boolean): boolean {
    const size = to - from
    if (size > SMALL_PIECE_BYTES_MAX) return this.#large(bytes, from, to, isChunked)
    const text = bytes.toString('latin1', from, to)
    this.#text += isChunked ? `${chunkStart(size)}${text}\r\n` : text
    return this.#text.length > GATHERED_CHARS_MAX ? this.write() : !this.#socket.writableNeedDrain
  }

  /** Sends the collected output at the end of this turn, or immediately if it is large. False: wait for `drain`. */
  flush(): boolean {
    if (this.#text.length > GATHERED_CHARS_MAX) return this.write()
    if (!this.#isDue && this.#text !== '') {
      this.#isDue = true
      writeAtEndOfTurn(this)
    }
    return !this.#socket.writableNeedDrain
  }

  /** Like `flush`, for the end of a message. A quiet thread sends it immediately, which saves a tenth of a lone request's time. */
  finish(): void {
    if (atOnceLeft === 0 || this.#isDue) this.flush()
    else {
      atOnceLeft -= 1
      this.onDue()
    }
  }

  /** Writes the collected output now. Call it before closing or handing over the socket. False: wait for `drain`. */
  write(): boolean {
    if (this.#text === '') return !this.#socket.writableNeedDrain
    const text = this.#text
    this.#text = ''
    return this.#socket.write(text, 'latin1')
  }

  /** Whether there is unsent output. */
  get isPending(): boolean {
    return this.#text !== ''
  }

  /** The turn ends: write the output. */
  onDue(): void {
    this.#isDue = false
    if (this.#text !== '' && !this.#socket.destroyed && !this.write()) this.#onFull()
  }

  #large(bytes: Buffer, from: number, to: number, isChunked: boolean): boolean {
    const before = isChunked ? this.#text + chunkStart(to - from) : this.#text
    this.#text = ''
    const target = acquireWriteBuffer(before.length + (to - from) + 2)
    let end = target.write(before, 0, 'latin1')
    end += bytes.copy(target, end, from, to)
    if (isChunked) end += target.write('\r\n', end, 'latin1')
    return writeAndReuse(this.#socket, target, end)
  }
}

/** Calls `batch.onDue` once: at the end of this turn, or immediately if many sockets are waiting. */
export function writeAtEndOfTurn(batch: Batch): void {
  if (due.length === 0) setImmediate(writeDue)
  due.push(batch)
  if (due.length >= GATHERED_WRITES_MAX) writeDue()
}

/** Writes the batches that wait for the end of this turn now. */
export function writeDue(): void {
  if (due.length === 0) return
  lonelyTurns = due.length === 1 ? lonelyTurns + 1 : 0
  atOnceLeft = lonelyTurns === QUIET_TURNS ? SENT_AT_ONCE_MAX : 0
  lonelyTurns %= QUIET_TURNS
  // No new batches are added during this loop: sockets report errors and drains later.
  for (const output of due) output.onDue()
  due.length = 0
}

/** Memory that a worker keeps for later writes of large pieces. */
const SPARE_WRITE_BYTES_MAX = 8 * 1024 * 1024
/** Sizes of buffers are multiples of this. */
const STEP_BYTES = 8_192

/** Buffers of this thread that no write uses, by their size in steps. */
const spare: (Buffer[] | undefined)[] = []
let spareBytes = 0

/**
 * Returns a buffer of at least `size` bytes, with old content. Fill it, and pass it to `writeAndReuse`.
 *
 * A TLS socket never finishes a write synchronously, so one buffer for all writes is not enough. A new buffer for each write makes V8
 * collect the whole heap many times per second (test/bench/proxy.ts, TLS).
 */
export function acquireWriteBuffer(size: number): Buffer {
  const steps = Math.ceil(size / STEP_BYTES)
  const buffer = spare[steps]?.pop()
  if (buffer === undefined) return Buffer.allocUnsafeSlow(steps * STEP_BYTES)
  spareBytes -= buffer.length
  return buffer
}

/** Writes `buffer[0, end)`. The buffer is reused when the socket is done with it. False: wait for `drain`. */
export function writeAndReuse(socket: Writable, buffer: Buffer, end: number): boolean {
  return socket.write(buffer.subarray(0, end), (error) => {
    if (!error) keepSpare(buffer)
  })
}

/** Buffers of other sizes make room. Otherwise those of earlier traffic would occupy the memory forever. */
function keepSpare(buffer: Buffer): void {
  if (buffer.length > SPARE_WRITE_BYTES_MAX) return
  const same = (spare[buffer.length / STEP_BYTES] ??= [])
  while (spareBytes + buffer.length > SPARE_WRITE_BYTES_MAX) {
    const evicted = spare.find((other) => other !== same && (other?.length ?? 0) > 0)?.pop()
    if (evicted === undefined) return
    spareBytes -= evicted.length
  }
  spareBytes += buffer.length
  same.push(buffer)
}
