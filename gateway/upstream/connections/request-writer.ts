import type { Socket } from 'node:net'
import { CHUNKED_LINE, lastChunk, lengthLine } from '../../http/http1/serialise.ts'
import { WriteBatcher } from '../../http/write-batcher.ts'
import { outliveFailedWrites } from './failed-writes.ts'
import type { UpstreamRequest } from './upstream-connection.ts'
import { markRelayed } from '../../http/relayed.ts'

/** Writes the requests of one HTTP/1.1 connection, one after another. */
export class RequestWriter {
  readonly #socket: Socket
  readonly #output: WriteBatcher
  /** The current request was written completely. */
  isWhole = true
  /** A write has failed. The target may still have sent a response. */
  hasFailed = false
  #isChunked = false
  #hasHadBody = false

  constructor(socket: Socket) {
    this.#socket = socket
    this.#output = new WriteBatcher(socket, () => {})
  }

  /** Writes a head. `mustAsk`: with `Expect: 100-continue`. */
  begin(request: UpstreamRequest, mustAsk: boolean): void {
    this.isWhole = request.bodyLength === 0
    this.#isChunked = request.bodyLength === null
    this.#output.add(formatHead(request, mustAsk ? 'Expect: 100-continue\r\n' : ''))
    if (this.isWhole) this.#output.finish()
    else this.#expectBody()
  }

  #expectBody(): void {
    if (this.#hasHadBody) return
    this.#hasHadBody = true
    outliveFailedWrites(this.#socket, () => {
      this.hasFailed = true
    })
  }

  /** Writes a piece of the body. If it returns false, wait for `drain`. */
  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#output.piece(bytes, from, to, this.#isChunked)
  }

  /** Ends the body. `flush` or `close` sends the end. */
  end(trailers: string): void {
    this.isWhole = true
    if (this.#isChunked) this.#output.add(lastChunk(trailers))
  }

  flush(): void {
    if (this.#output.isPending) this.#output.flush()
  }

  /** Sends what was written, then closes the socket. */
  close(): void {
    this.#output.write()
    this.#socket.destroySoon()
  }
}

function formatHead(request: UpstreamRequest, expectation: string): string {
  const { method, path, host, bodyLength, upgrade } = request
  const lines = markRelayed(request.lines, request.context)
  let framing = expectation
  if (bodyLength === null) framing += CHUNKED_LINE
  else if (bodyLength > 0 || WITH_BODY.includes(method)) framing += lengthLine(bodyLength)
  if (upgrade !== null) framing += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`
  return `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n${lines}${framing}\r\n`
}

/** Methods that send `Content-Length: 0` when there is no body (RFC 9110 8.6). */
const WITH_BODY = ['POST', 'PUT', 'PATCH', 'QUERY']
