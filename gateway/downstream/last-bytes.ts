import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { breakOff } from '../http/break-off.ts'

/** Returns a stream for a client that has closed its side. It reads `last`, then ends. It writes to the socket. */
export function withLastBytes(socket: Socket, last: Buffer): Duplex {
  const stream = new Duplex({
    read() {},
    write: (bytes: Buffer, _encoding, done) => void socket.write(bytes, done),
    final: (done) => void socket.end(done),
    destroy(error, done) {
      if (error === null) socket.destroy()
      else breakOff(socket)
      done(error)
    },
  })
  stream.push(last)
  stream.push(null)
  socket.once('close', () => stream.destroy())
  return stream
}
