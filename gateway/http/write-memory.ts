import type { Writable } from 'node:stream'

/** Memory that a worker keeps for later writes of large pieces. */
const SPARE_WRITE_BYTES_MAX = 8 * 1024 * 1024
/** Sizes of buffers are multiples of this. */
const STEP_BYTES = 8_192

/** Buffers of this thread that no write uses, by their size in steps. */
const spare: Buffer[][] = []
let spareBytes = 0

/**
 * Returns a buffer of at least `size` bytes, with old content. Fill it, and pass it to `writeAndReuse`.
 *
 * A TLS socket never finishes a write synchronously, so one buffer for all writes is not enough. A new buffer for each write makes V8
 * collect the whole heap many times per second (test/bench/proxy.ts, TLS).
 */
export function takeWriteBuffer(size: number): Buffer {
  const steps = Math.ceil(size / STEP_BYTES)
  const buffer = spare[steps]?.pop()
  if (buffer === undefined) return Buffer.allocUnsafeSlow(steps * STEP_BYTES)
  spareBytes -= buffer.length
  return buffer
}

/** Writes `buffer[0, end)`. The buffer is reused when the socket is done with it. False: wait for `drain`. */
export function writeAndReuse(socket: Writable, buffer: Buffer, end: number): boolean {
  return socket.write(buffer.subarray(0, end), (error) => {
    if (error || spareBytes + buffer.length > SPARE_WRITE_BYTES_MAX) return
    spareBytes += buffer.length
    ;(spare[buffer.length / STEP_BYTES] ??= []).push(buffer)
  })
}
