import { Duplex } from 'node:stream'
import { ERROR } from './frames.ts'
import type { Http2Stream } from './stream.ts'

/**
 * Takes over a stream as a byte tunnel (RFC 9113 8.5, RFC 8441 5). END_STREAM corresponds to a TCP FIN, and RST_STREAM to a TCP reset.
 * Both heads must have been exchanged.
 */
export function toDuplex(stream: Http2Stream): Duplex {
  /** The callback of the write or end that waits for the peer's window. */
  let waiting: (() => void) | null = null
  let hasEnded = stream.isRead && !stream.isClosed
  const resume = (): void => {
    const done = waiting
    waiting = null
    done?.()
  }
  const duplex = new Duplex({
    read: () => stream.resume(),
    write(bytes: Buffer, _encoding, done) {
      if (stream.write(bytes, 0, bytes.length)) done()
      else waiting = done
    },
    final(done) {
      stream.end()
      if (stream.isSent || stream.isClosed) done()
      else waiting = done
    },
    destroy(error, done) {
      // After our END_STREAM, NO_ERROR lets the peer keep what it has not read yet (RFC 9113 8.1).
      const code = stream.isSent ? ERROR.NO_ERROR : ERROR.CANCEL
      stream.reset(error === null ? code : ERROR.INTERNAL_ERROR)
      done(error)
    },
  })
  // The owner detects a failure through `close`.
  duplex.on('error', () => {})
  stream.handler = {
    onData: (bytes, from, to) => duplex.push(Buffer.from(bytes.subarray(from, to))),
    onPause: () => {},
    onEnd() {
      hasEnded = true
      duplex.push(null)
    },
    onDrain: resume,
    onClose(code, cause) {
      const isClean = hasEnded && code === ERROR.NO_ERROR && cause !== 'lost'
      if (!isClean) duplex.destroy()
      else if (!duplex.writableEnded) duplex.end()
      resume()
    },
  }
  if (hasEnded) duplex.push(null)
  else if (stream.isClosed && stream.isRead) duplex.destroy()
  return duplex
}
