import type { ClientRequest } from 'node:http'

/**
 * Aborts a request if its connection takes longer than `ms`. This includes the TLS handshake, unless that has its own timeout,
 * `handshakeMs`, which starts when TCP connects.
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
