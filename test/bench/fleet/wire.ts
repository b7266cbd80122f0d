// The cheapest HTTP that light gateways can speak. Thousands of them share one process, and two cores with the nodes.
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type SecureContext } from 'node:tls'

/** All connections read into this. */
const BUFFER = Buffer.allocUnsafe(256 * 1024)
const NO_BYTES = Buffer.alloc(0)

/** A node's port, and the gateway's certificate if it uses TLS. */
export type Address = { readonly port: number; readonly context: SecureContext | null }

/** Connects. The bytes that `onBytes` gets are valid only during the call. Errors end in `close`. */
export function dial({ port, context }: Address, onBytes: (bytes: Buffer) => void): Socket {
  const callback = (length: number): boolean => {
    onBytes(BUFFER.subarray(0, length))
    return true
  }
  const options = { port, host: '127.0.0.1', onread: { buffer: BUFFER, callback } }
  const socket =
    context === null ? connect(options) : connectTls({ ...options, secureContext: context })
  return socket.setNoDelay(true).on('error', () => {})
}

/** Returns a function that accepts the bytes of one endless response, and passes on its head and the bytes of its body. */
export function streamReader(
  onHead: (head: string) => void,
  onBody: (bytes: Buffer) => void,
): (bytes: Buffer) => void {
  let read = (bytes: Buffer): void => {
    // Nodes send a head in one write.
    const end = bytes.indexOf('\r\n\r\n')
    const head = bytes.toString('latin1', 0, end)
    read = /transfer-encoding: chunked/i.test(head) ? chunkReader(onBody) : onBody
    onHead(head)
    read(bytes.subarray(end + 4))
  }
  return (bytes) => read(bytes)
}

/** RFC 9112 7.1. */
function chunkReader(onBody: (bytes: Buffer) => void): (bytes: Buffer) => void {
  let left = 0
  let size = ''
  return (bytes) => {
    for (let at = 0; at < bytes.length;) {
      if (left > 0) {
        const piece = bytes.subarray(at, at + left)
        left -= piece.length
        at += piece.length
        onBody(piece)
      } else if (bytes[at++] === 10) {
        // The line after a chunk is empty.
        left = Number.parseInt(size, 16) || 0
        size = ''
      } else size += String.fromCharCode(bytes[at - 1] ?? 0)
    }
  }
}

/** Posts to one path, one request at a time, on a connection of its own: as a gateway without a link does. */
export class Poster {
  readonly #address: Address
  readonly #path: string
  #socket: Socket | null = null
  #bytes = NO_BYTES
  #done: ((status: number, body: string) => void) | null = null

  constructor(address: Address, path: string) {
    this.#address = address
    this.#path = path
  }

  /** `done` gets the status 0 if the connection closes. */
  post(body: string, done: (status: number, body: string) => void): void {
    this.#done = done
    this.#socket ??= dial(this.#address, (bytes) => this.#read(bytes)).once('close', () => {
      this.#socket = null
      this.#finish(0, '')
    })
    const head = `POST ${this.#path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json`
    this.#socket.write(`${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`)
  }

  close(): void {
    this.#done = null
    this.#socket?.destroy()
  }

  #read(piece: Buffer): void {
    this.#bytes = Buffer.concat([this.#bytes, piece])
    const text = this.#bytes.toString('latin1')
    const bodyAt = text.indexOf('\r\n\r\n') + 4
    const length = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0)
    if (bodyAt < 4 || text.length < bodyAt + length) return
    this.#finish(Number(text.slice(9, 12)), text.slice(bodyAt))
  }

  #finish(status: number, body: string): void {
    const done = this.#done
    this.#done = null
    this.#bytes = NO_BYTES
    done?.(status, body)
  }
}
