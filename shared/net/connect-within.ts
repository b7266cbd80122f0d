import type { ClientRequest } from 'node:http'

/**
 * Aborts a request if its connection takes longer than `ms`. The TLS handshake counts, unless it has a time of its own:
 * `handshakeMs`, from the moment of the TCP connection.
 */
export function connectWithin(request: ClientRequest, ms: number, handshakeMs?: number): void {
  const abortAfter = (waitMs: number, what: string) =>
    setTimeout(() => request.destroy(new Error(`no ${what} in ${waitMs} ms`)), waitMs)
  let timer = abortAfter(ms, 'connection')
  const stop = (): void => clearTimeout(timer)
  request.once('close', stop)
  request.once('socket', (socket) => {
    if (!socket.connecting) return stop()
    const isSecure = 'encrypted' in socket
    socket.once(isSecure ? 'secureConnect' : 'connect', stop)
    if (!isSecure || handshakeMs === undefined) return
    socket.once('connect', () => {
      stop()
      timer = abortAfter(handshakeMs, 'TLS handshake')
    })
  })
}
