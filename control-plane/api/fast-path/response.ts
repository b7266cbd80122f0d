import { STATUS_CODES } from 'node:http'
import { keepAliveLines } from '#shared/http1/serialise.ts'

/**
 * A response that is sent as a whole. Implements the part of node:http's `ServerResponse` that the frequent calls use,
 * and sends the same headers.
 */
export class FastResponse {
  statusCode = 200
  headersSent = false
  /** Headers that are the same in every response, as complete lines. */
  constantLines = ''
  readonly #send: (message: Buffer) => void
  readonly #keepAliveMs: number
  /** Headers by lower-case name, in the order in which they were first set. */
  readonly #lines = new Map<string, { readonly name: string; readonly value: number | string }>()
  readonly #onFinish: (() => void)[] = []

  constructor(send: (message: Buffer) => void, keepAliveMs: number) {
    this.#send = send
    this.#keepAliveMs = keepAliveMs
  }

  setHeader(name: string, value: number | string): this {
    this.#lines.set(name.toLowerCase(), { name, value })
    return this
  }

  getHeader(name: string): number | string | undefined {
    return this.#lines.get(name.toLowerCase())?.value
  }

  removeHeader(name: string): void {
    this.#lines.delete(name.toLowerCase())
  }

  /** Called when the response was passed to the connection. */
  once(_event: 'finish', listener: () => void): this {
    this.#onFinish.push(listener)
    return this
  }

  /** Sends head and body. */
  end(body: Buffer | string = ''): this {
    if (this.headersSent) return this
    this.headersSent = true
    let head = `HTTP/1.1 ${this.statusCode} ${STATUS_CODES[this.statusCode] ?? ''}\r\n`
    head += this.constantLines
    for (const { name, value } of this.#lines.values()) head += `${name}: ${value}\r\n`
    head += `Date: ${new Date().toUTCString()}\r\n${keepAliveLines(this.#keepAliveMs)}\r\n`
    const bytes = typeof body === 'string' ? Buffer.from(body) : body
    // Headers are Latin-1 (RFC 9110 5.5). One buffer needs only one system call.
    this.#send(Buffer.concat([Buffer.from(head, 'latin1'), bytes]))
    for (const listener of this.#onFinish) listener()
    return this
  }

  /** Responses are never sent partially, so there is nothing to abort. */
  destroy(): void {}
}
