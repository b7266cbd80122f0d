import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { API_HEADERS_MS_MAX, API_LINGER_MS_MAX } from '../../limits.ts'
import { isForwarded } from '../cluster/forward.ts'
import { FastConnection } from './connection.ts'
import type { FastRequest } from './request.ts'
import type { FastResponse } from './response.ts'
import type { UnauthenticatedConnections } from '../../base/unauthenticated-connections.ts'
import { takeTurn } from '#shared/process/turns.ts'

/** Pipelined requests of one connection. A client that sends more is disconnected. */
const API_PIPELINE_MAX = 32
const SWEEP_MS = 500
/** The first byte of a TLS connection (RFC 8446 5.1). */
const TLS_HANDSHAKE = 0x16

export type FastPathOptions = {
  readonly server: Server
  /** Whether an HTTPS server also accepts plain HTTP. */
  readonly allowsPlainHttp?: boolean
  readonly strangers: UnauthenticatedConnections
  readonly bodyBytesMax: number
  readonly takes: (request: FastRequest) => boolean
  readonly serve: (request: FastRequest, response: FastResponse) => void
  /** Called about once a second. */
  readonly onSweep: (nowMs: number) => void
  /** Handles all other requests, which node:http has parsed. */
  readonly serveOther: (request: IncomingMessage, response: ServerResponse) => void
}

/**
 * Handles the most frequent calls itself, before node:http on the same port. For these calls, node:http and the web
 * framework cost several times as much as the actual work. All other calls work as if this class did not exist.
 */
export class FastPath {
  readonly #options: FastPathOptions
  readonly #connections = new Set<FastConnection>()
  readonly #timer: NodeJS.Timeout
  readonly #own: (socket: Socket) => void
  /** Unfinished responses to requests that node:http has parsed, oldest first, by connection. */
  readonly #underWay = new WeakMap<Socket, ServerResponse[]>()

  /** Takes over the connections of `server`. The caller still calls `listen` and `close` on it. */
  constructor(options: FastPathOptions) {
    this.#options = options
    const { server, strangers } = options
    const isSecure = 'setSecureContext' in server
    this.#own = takeOver(server, isSecure ? 'secureConnection' : 'connection')
    if (isSecure) {
      const shakeHands = takeOver(server, 'connection')
      server.on('connection', (socket: Socket) => {
        onFirstBytes(socket, ([first]) => {
          if (first === TLS_HANDSHAKE || options.allowsPlainHttp !== true) return shakeHands(socket)
          // As on a server of node:http, a client may close its side before the response.
          socket.allowHalfOpen = true
          this.#take(socket)
        })
      })
    }
    server.on(isSecure ? 'secureConnection' : 'connection', (socket: Socket) => this.#take(socket))
    server.prependListener('connection', (socket: Socket) => strangers.add(socket))
    server.on('request', (request, response) => this.#onRequest(request, response))
    this.#timer = setInterval(() => this.#sweep(), SWEEP_MS)
    this.#timer.unref()
    server.once('close', () => clearInterval(this.#timer))
  }

  closeIdleConnections(): void {
    for (const connection of this.#connections) connection.closeIfIdle()
  }

  closeAllConnections(): void {
    for (const connection of this.#connections) connection.close()
  }

  #take(socket: Socket): void {
    const { server } = this.#options
    const connection: FastConnection = new FastConnection({
      ...this.#options,
      socket,
      keepAliveMs: server.keepAliveTimeout,
      handOver: this.#own,
      onGone: () => this.#connections.delete(connection),
    })
    this.#connections.add(connection)
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    const underWay = this.#underWay.get(socket) ?? []
    this.#underWay.set(socket, underWay)
    const previous = underWay.at(-1)
    // node:http parses and stores all pipelined requests without waiting for responses.
    if (underWay.push(response) > API_PIPELINE_MAX) return void socket.destroy()
    response.once('close', () => {
      underWay.shift()
      if (!request.complete) discardBody(request)
    })
    const serve = (): void => takeTurn(() => this.#options.serveOther(request, response))
    // A client's requests take effect in order (RFC 9112 9.3.2). Forwarded ones come from independent clients.
    if (previous === undefined || isForwarded(request)) return serve()
    previous.once('close', () => {
      if (!socket.destroyed) serve()
    })
  }

  #sweep(): void {
    const nowMs = performance.now()
    for (const connection of this.#connections) connection.sweep(nowMs)
    this.#options.onSweep(nowMs)
  }
}

/** Removes the listeners of a server for new connections, and returns a function that calls them. */
function takeOver(
  server: Server,
  event: 'connection' | 'secureConnection',
): (socket: Socket) => void {
  const listeners = server.listeners(event) as ((socket: Socket) => void)[]
  server.removeAllListeners(event)
  return (socket) => {
    for (const listener of listeners) listener.call(server, socket)
  }
}

/**
 * Calls `begin` after the client has sent data, which stays readable, and when this connection's turn comes. A TLS handshake takes
 * half a millisecond, and hundreds may start concurrently.
 */
function onFirstBytes(socket: Socket, begin: (bytes: Buffer) => void): void {
  const end = (): void => void socket.destroy()
  socket.on('error', end)
  socket.setTimeout(API_HEADERS_MS_MAX, end)
  socket.once('readable', () => {
    const bytes = socket.read() as Buffer | null
    if (bytes === null) return end()
    socket.unshift(bytes)
    takeTurn(() => {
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
