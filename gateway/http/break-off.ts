import { Socket } from 'node:net'
import type { ByteStream } from './exchange.ts'

/** Maps a TLS stream to the TCP connection below it. */
const CARRIERS = new WeakMap<ByteStream, Socket>()

/** Registers the TCP connection below a TLS stream, for `breakOff`. */
export function carriedBy(secure: ByteStream, socket: Socket): void {
  CARRIERS.set(secure, socket)
}

/**
 * Aborts a stream so that the other side sees an error: a TCP reset, or RST_STREAM on HTTP/2. Some clients cannot tell
 * a TLS session that just stops from one that was closed properly. Unsent data is lost.
 */
export function breakOff(stream: ByteStream): void {
  if (stream.destroyed) return
  const carrier = CARRIERS.get(stream) ?? stream
  if (!(carrier instanceof Socket) || 'encrypted' in carrier)
    stream.destroy(new Error('broken off'))
  // A Unix socket has no address, and cannot be reset.
  else if (isSendingEnd(stream) || carrier.remoteAddress === undefined) stream.destroy()
  else carrier.resetAndDestroy()
}

/** A reset fails during a shutdown, and Node then never closes the socket. The kernel has all data by then. */
function isSendingEnd(stream: ByteStream): boolean {
  return stream.writableEnded && !stream.writableFinished && stream.writableLength === 0
}
