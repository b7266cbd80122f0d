// One end of a connection without a socket, on node:http2.
import {
  connect,
  performServerHandshake,
  type ClientHttp2Session,
  type Http2Session,
  type Http2Stream,
  type ServerHttp2Stream,
  type Settings,
} from 'node:http2'
import { Duplex } from 'node:stream'
import type { Role } from '#gateway/http/http2/frames.ts'
import type { Endpoint, OnHead } from './endpoint.ts'
import type { Message } from './messages.ts'

const OPTIONS = {
  maxSessionMemory: 1_000,
  maxSendHeaderBlockLength: 1_000_000,
  strictSingleValueFields: false,
  strictFieldWhitespaceValidation: false,
}

export class NodeEndpoint implements Endpoint {
  readonly received = new Map<number, Message>()
  readonly failures: string[] = []
  readonly session: Http2Session
  readonly #role: Role
  readonly #onHead: OnHead
  readonly #streams = new Map<number, ServerHttp2Stream>()
  readonly #output: Buffer[] = []
  readonly #wire = new Duplex({
    read: () => {},
    write: (bytes: Buffer, _encoding, done) => {
      this.#output.push(bytes)
      done()
    },
  })

  constructor(role: Role, how: { settings?: Settings; paddingStrategy?: number }, onHead: OnHead) {
    this.#role = role
    this.#onHead = onHead
    const options = { ...OPTIONS, ...how, settings: { enablePush: false, ...how.settings } }
    this.#wire.on('error', () => {})
    this.session =
      role === 'client'
        ? connect('http://a.test', { ...options, createConnection: () => this.#wire })
        : performServerHandshake(this.#wire, options)
    this.session.on('error', (error: Error) => this.failures.push(error.message))
    if (role === 'client') return
    this.session.on(
      'stream',
      (stream: ServerHttp2Stream, _fields: unknown, _flags: number, head: string[]) => {
        this.#streams.set(stream.id!, stream)
        this.#read(stream, stream.id!).head = head
        onHead(stream.id!)
      },
    )
  }

  feed(bytes: Buffer): void {
    if (!this.session.destroyed) this.#wire.push(bytes)
  }

  take(): Buffer {
    return Buffer.concat(this.#output.splice(0))
  }

  send(id: number, message: Message): void {
    const { body, trailers } = message
    const options = {
      endStream: body.length === 0 && trailers === null,
      waitForTrailers: trailers !== null,
    }
    const stream =
      this.#role === 'client'
        ? this.#request(id, message, options)
        : this.#respond(id, message, options)
    if (stream === null || options.endStream) return
    stream.on('wantTrailers', () => stream.sendTrailers({ [trailers![0]!]: trailers![1] }))
    stream.end(body)
  }

  close(): void {
    this.session.destroy()
    this.#wire.destroy()
  }

  #request(id: number, { head }: Message, options: object): Http2Stream {
    const stream = (this.session as ClientHttp2Session).request(head, options)
    const response = this.#read(stream, id)
    stream.on('headers', (_fields, _flags, raw: string[]) => response.interims.push(raw))
    stream.on('response', (_fields, _flags, raw: string[]) => {
      response.head = raw
      this.#onHead(id)
    })
    return stream
  }

  #respond(id: number, { interims, head }: Message, options: object): Http2Stream | null {
    const stream = this.#streams.get(id)!
    if (stream.closed || stream.destroyed) return null
    for (const [, status, name, value] of interims)
      stream.additionalHeaders({ ':status': status, [name!]: value })
    stream.respond(head, { ...options, sendDate: false } as object)
    return stream
  }

  #read(stream: Http2Stream, id: number): Message {
    const message: Message = { interims: [], head: [], body: Buffer.alloc(0), trailers: null }
    const pieces: Buffer[] = []
    stream.on('error', (error) => this.failures.push(error.message))
    stream.on('data', (bytes: Buffer) => pieces.push(bytes))
    stream.on('trailers', (_fields, _flags, raw: string[]) => (message.trailers = raw))
    stream.on('end', () => {
      // Node also ends a stream that was reset.
      if (stream.rstCode || message.head.length === 0) return
      this.received.set(id, { ...message, body: Buffer.concat(pieces) })
    })
    return message
  }
}
