import type { Socket } from 'node:net'

/** Returns the socket, which now closes after an error. Node leaves it open after a TLS error. */
export function closedOnError<S extends Socket>(socket: S): S {
  return socket.on('error', () => socket.destroy())
}
