import { duplexPair } from 'node:stream'
import type { ByteStream } from '../../http/exchange.ts'

/** Returns two streams. What is written to one can be read from the other. If one is aborted, so is the other. */
export function streamPair(): readonly [ByteStream, ByteStream] {
  const [a, b] = duplexPair()
  breakWith(a, b)
  breakWith(b, a)
  return [a, b]
}

function breakWith(closed: ByteStream, other: ByteStream): void {
  closed.once('close', () => {
    if (!closed.readableEnded || !closed.writableFinished) other.destroy()
  })
}
