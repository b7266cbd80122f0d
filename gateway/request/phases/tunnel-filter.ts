import { Duplex } from 'node:stream'
import { breakOff } from '../../http/break-off.ts'
import type { ByteStream } from '../../http/exchange.ts'

/** A plugin's filter for a tunnel. Only the bytes that it gives to the `TunnelWriter` pass. It may keep the bytes that it gets. */
export type TunnelFilter = {
  /** While a returned promise is pending, the client is not read. */
  readonly fromClient: (bytes: Buffer) => void | Promise<void>
  readonly fromTarget: (bytes: Buffer) => void
}

/** Writes to the two sides of a tunnel, with backpressure. Bytes for a side that has ended are dropped. */
export type TunnelWriter = {
  readonly toClient: (bytes: Buffer) => void
  readonly toTarget: (bytes: Buffer) => void
  /** Disconnects the target, and closes the client's connection after the bytes written so far. */
  readonly close: () => void
  /** Resets both sides. */
  readonly abort: () => void
}

/** Returns a stream that replaces `target`, with the filter in between. The filter must not throw or reject. */
export function filteredTunnel(
  target: ByteStream,
  filterOf: (writer: TunnelWriter) => TunnelFilter | null,
): ByteStream {
  let isEnded = false
  let isClientFull = false
  /** Asks for the client's next bytes. Null: none are in progress. */
  let next: (() => void) | null = null
  const proceed = (): void => {
    if (next === null || isClientFull || target.writableNeedDrain) return
    // Other requests get their turn, however much this client has sent.
    setImmediate(next)
    next = null
  }
  const stream = new Duplex({
    read() {
      isClientFull = false
      target.resume()
      proceed()
    },
    write(bytes: Buffer, _encoding, done) {
      void Promise.resolve(target.writable ? filter?.fromClient(bytes) : undefined).then(() => {
        next = done
        return proceed()
      })
    },
    final: (done) => void target.end(() => done()),
    destroy(error, done) {
      if (error === null) target.destroy()
      else breakOff(target)
      done(null)
    },
  })
  const end = (): void => {
    if (!isEnded) stream.push(null)
    isEnded = true
  }
  const filter = filterOf({
    toClient(bytes) {
      if (isEnded || stream.push(bytes)) return
      isClientFull = true
      target.pause()
    },
    toTarget: (bytes) => void (target.writable && target.write(bytes)),
    close() {
      end()
      target.destroy()
    },
    abort: () => breakOff(stream),
  })
  if (filter === null) return target
  target.on('data', filter.fromTarget).on('drain', proceed)
  if (target.readableEnded) end()
  else target.on('end', end)
  target.on('error', () => {})
  target.on('close', () => {
    if (isEnded && !stream.readableEnded) stream.once('end', () => stream.destroy())
    else stream.destroy()
  })
  return stream
}
