import type { Socket } from 'node:net'
import { API_HEADERS_MS_MAX, RESPONSE_STALL_MS_MAX } from '../../limits.ts'
import { takeTurn } from '#shared/process/turns.ts'
import { readFastRequest, type FastRequest } from './request.ts'
import { FastResponse } from './response.ts'

/** Options and callbacks of a connection. */
export type FastConnectionOptions = {
  readonly socket: Socket
  /** Requests with larger bodies are passed to node:http. */
  readonly bodyBytesMax: number
  readonly keepAliveMs: number
  /** Whether `serve` handles this request. */
  readonly takes: (request: FastRequest) => boolean
  /** Handles a request. Must always call `response.end`, immediately or later. */
  readonly serve: (request: FastRequest, response: FastResponse) => void
  /** Passes the connection to node:http. Unanswered data can still be read from it. */
  readonly handOver: (socket: Socket) => void
  readonly onGone: () => void
}

/** A request that is still incomplete after this time is passed to node:http, which has timeouts for all its parts. */
const UNFINISHED_MS_MAX = 1_000

/**
 * A connection whose requests bypass the web framework as long as all of them are simple. The first other request
 * passes the connection to node:http permanently. Requests are answered one after another (RFC 9112 9.3.2). Meanwhile,
 * further ones stay in the network buffers.
 */
export class FastConnection {
  readonly #options: FastConnectionOptions
  /** Received data that was not processed yet. */
  #pieces: Buffer[] = []
  #length = 0
  /** Minimum length of the next complete request. A body may arrive in thousands of chunks, and is concatenated only once. */
  #wanted = 0
  #isServing = false
  #isUsed = false
  #isGone = false
  /** The client has closed its side. It still gets the responses to its complete requests. */
  #hasEnded = false
  /** Start of the idle period, or of an incomplete request. */
  #sinceMs = performance.now()
  readonly #listeners = {
    data: (chunk: Buffer) => this.#onData(chunk),
    drain: () => this.#onResponseSent(),
    end: () => this.#onEnd(),
    error: () => this.close(),
    close: () => this.#leave(),
  }

  constructor(options: FastConnectionOptions) {
    this.#options = options
    for (const [event, listener] of Object.entries(this.#listeners))
      options.socket.on(event, listener)
  }

  /** Called about once a second. */
  sweep(nowMs: number): void {
    if (this.#isServing) return
    const silentMs = nowMs - this.#sinceMs
    if (this.#length > 0 || !this.#isUsed) {
      // Clients open connections in advance. They stay here for a while, because each call costs several times as much
      // in node:http.
      const silentMsMax = this.#length > 0 ? UNFINISHED_MS_MAX : API_HEADERS_MS_MAX
      if (silentMs > silentMsMax) this.#handOver()
      return
    }
    const isTaking = this.#options.socket.writableLength > 0
    if (silentMs > (isTaking ? RESPONSE_STALL_MS_MAX : this.#options.keepAliveMs)) this.close()
  }

  close(): void {
    this.#options.socket.destroy()
  }

  closeIfIdle(): void {
    if (!this.#isServing && this.#length === 0) this.close()
  }

  #onData(chunk: Buffer): void {
    if (this.#length === 0) this.#sinceMs = performance.now()
    this.#pieces.push(chunk)
    this.#length += chunk.length
    if (this.#length < this.#wanted) return
    this.#options.socket.pause()
    takeTurn(() => this.#read())
  }

  #onEnd(): void {
    this.#hasEnded = true
    const isWaiting = this.#length === 0 || this.#length < this.#wanted
    if (isWaiting && !this.#isServing) this.#options.socket.end()
  }

  /** Waits for more data, unless none can arrive. */
  #resume(): void {
    if (this.#hasEnded) this.#options.socket.end()
    else this.#options.socket.resume()
  }

  /** Processes the next request. Reading from the network is paused. */
  #read(): void {
    if (this.#isGone) return
    const bytes = Buffer.concat(this.#pieces)
    const read = readFastRequest(bytes, 0, this.#options)
    if (read.type === 'request' && this.#options.takes(read.request)) {
      this.#keep(bytes.subarray(read.end))
      return this.#serve(read.request)
    }
    this.#keep(bytes)
    if (read.type !== 'partial') return this.#handOver()
    this.#wanted = read.bytes
    this.#resume()
  }

  #keep(bytes: Buffer): void {
    this.#pieces = bytes.length === 0 ? [] : [bytes]
    this.#length = bytes.length
    this.#wanted = 0
  }

  #serve(request: FastRequest): void {
    this.#isServing = true
    this.#isUsed = true
    const answer = (message: Buffer): void => {
      this.#isServing = false
      if (!this.#isGone && this.#options.socket.write(message)) this.#onResponseSent()
    }
    this.#options.serve(request, new FastResponse(answer, this.#options.keepAliveMs))
  }

  /** The client has received the response. */
  #onResponseSent(): void {
    this.#sinceMs = performance.now()
    if (this.#length > 0) setImmediate(() => this.#read())
    else this.#resume()
  }

  #handOver(): void {
    const { socket, handOver } = this.#options
    this.#leave()
    for (const [event, listener] of Object.entries(this.#listeners)) socket.off(event, listener)
    if (this.#hasEnded) {
      socket.destroy()
      return
    }
    // Paused until the new owner listens. It then reads the buffered data first.
    socket.pause()
    if (this.#length > 0) socket.unshift(Buffer.concat(this.#pieces))
    handOver(socket)
    process.nextTick(() => socket.resume())
  }

  #leave(): void {
    if (this.#isGone) return
    this.#isGone = true
    this.#options.onGone()
  }
}
