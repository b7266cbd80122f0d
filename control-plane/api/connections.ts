import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { runInTurn } from '#shared/process/turns.ts'
import { API_LINGER_MS_MAX } from './bounds.ts'

/** Pipelined requests of one connection. A client that sends more is disconnected. */
const API_PIPELINE_MAX = 32
/** The first byte of a TLS connection (RFC 8446 5.1). */
const TLS_HANDSHAKE = 0x16

/**
 * Returns a request listener that serves the requests of a connection one after another, so that they take effect in order (RFC 9112
 * 9.3.2). node:http parses and emits all pipelined requests without waiting for responses.
 */
export function serveInOrder(serve: RequestListener): RequestListener {
  /** Unfinished responses by connection, oldest first. */
  const unfinished = new WeakMap<Socket, ServerResponse[]>()
  return (request, response) => {
    const { socket } = request
    const responses = unfinished.get(socket) ?? []
    unfinished.set(socket, responses)
    const previous = responses.at(-1)
    if (responses.push(response) > API_PIPELINE_MAX) return void socket.destroy()
    response.once('close', () => {
      responses.shift()
      if (!request.complete) discardBody(request)
    })
    const start = (): void => runInTurn(() => serve(request, response))
    if (previous === undefined) return start()
    previous.once('close', () => {
      if (!socket.destroyed) start()
    })
  }
}

/**
 * Makes an HTTPS server start each handshake in its turn: one takes half a millisecond, and hundreds may start concurrently. With
 * `allowsPlainHttp`, a connection that does not begin with a handshake is served as plain HTTP.
 */
export function scheduleHandshakes(
  server: Server,
  { allowsPlainHttp }: { readonly allowsPlainHttp: boolean },
): void {
  const startTls = currentListeners(server, 'connection')
  const startHttp = currentListeners(server, 'secureConnection')
  server.removeAllListeners('connection')
  server.on('connection', (socket: Socket) => {
    onFirstBytes(socket, server.headersTimeout, ([first]) => {
      if (first === TLS_HANDSHAKE || !allowsPlainHttp) return startTls(socket)
      // Paused until node:http listens. It then reads the buffered data first.
      socket.pause()
      startHttp(socket)
      process.nextTick(() => socket.resume())
    })
  })
}

/** Returns a function that calls the listeners that a server has now for new connections. */
function currentListeners(
  server: Server,
  event: 'connection' | 'secureConnection',
): (socket: Socket) => void {
  const listeners = server.listeners(event) as ((socket: Socket) => void)[]
  return (socket) => {
    for (const listener of listeners) listener.call(server, socket)
  }
}

/** Calls `begin` after the client has sent data, which stays readable, and when this connection's turn comes. */
function onFirstBytes(socket: Socket, timeoutMs: number, begin: (bytes: Buffer) => void): void {
  const end = (): void => void socket.destroy()
  socket.on('error', end)
  socket.setTimeout(timeoutMs, end)
  socket.once('readable', () => {
    const bytes = socket.read() as Buffer | null
    if (bytes === null) return end()
    socket.unshift(bytes)
    runInTurn(() => {
      socket.setTimeout(0)
      socket.off('timeout', end).off('error', end)
      if (!socket.destroyed) begin(bytes)
    })
  })
}

/** Discards the rest of an unwanted body for a while, so that the client gets to read the response. */
function discardBody(request: IncomingMessage): void {
  const timer = setTimeout(() => {
    if (!request.complete) request.socket.destroy()
  }, API_LINGER_MS_MAX)
  timer.unref()
}
