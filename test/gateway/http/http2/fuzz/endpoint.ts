// One end of a connection without a socket, on our engine. It validates fields with the gateway's own functions.
import { HostCache } from '#gateway/downstream/host-cache.ts'
import { readHttp2Request } from '#gateway/downstream/http2-request.ts'
import { contentLength } from '#gateway/http/http2/content-length.ts'
import { isRefused, readFields, readTrailers } from '#gateway/http/http2/raw-fields.ts'
import { parseStatus } from '#gateway/upstream/connections/http2-status.ts'
import { headBounds } from '#gateway/http/http1/head-bounds.ts'
import { Http2Engine } from '#gateway/http/http2/connection.ts'
import { ERROR, type RawFields, type Role } from '#gateway/http/http2/frames.ts'
import type { Http2Stream, StreamHandler } from '#gateway/http/http2/stream.ts'
import { UnreadBytes } from '#gateway/http/http2/unread-bytes.ts'
import type { Random } from '#shared/base/random.ts'
import type { Message } from './messages.ts'

/** What both implementations offer to the fuzzer. */
export type Endpoint = {
  /** The complete messages so far, by stream. */
  readonly received: ReadonlyMap<number, Message>
  /** Why streams or the connection failed, in order. */
  readonly failures: readonly string[]
  feed(bytes: Buffer): void
  /** Returns the bytes for the peer since the last call. */
  take(): Buffer
  /** A client sends on its next stream. A server responds on stream `id`. */
  send(id: number, message: Message): void
  close(): void
}

/** Called when the head of a message has arrived. */
export type OnHead = (id: number) => void

const BOUNDS = headBounds({ headBytesMax: 65_536, headFieldsMax: 128, targetBytesMax: 8_192 })

export class OurEndpoint implements Endpoint {
  readonly received = new Map<number, Message>()
  readonly failures: string[] = []
  readonly #engine: Http2Engine
  readonly #random: Random
  readonly #onHead: OnHead
  readonly #streams = new Map<number, Http2Stream>()
  readonly #unread = new UnreadBytes(64 * 1024 * 1024)
  readonly #hosts = new HostCache('127.0.0.1')
  #paused: Http2Stream[] = []
  #nowMs = 0

  constructor(role: Role, random: Random, onHead: OnHead) {
    this.#random = random
    this.#onHead = onHead
    this.#engine = new Http2Engine(
      { role, headBytesMax: 65_536, unread: this.#unread, now: () => this.#nowMs++ },
      {
        onRequest: (stream, fields, isEnd) => {
          this.#streams.set(stream.id, stream)
          stream.handler = this.#reader(stream.id)
          stream.handler.onHeaders?.(fields, isEnd)
        },
        onGoAway: () => {},
        onStreamClosed: () => {},
        onError: (_code, reason) => void this.failures.push(reason),
      },
      { onOutput: () => {} },
    )
    this.#engine.start()
  }

  /** Open streams and queued bytes. Both must be 0 when all messages are complete. */
  get leftovers(): number {
    return this.#engine.streamCount + this.#unread.held
  }

  feed(bytes: Buffer): void {
    // The engine must not retain any part of a read buffer.
    const lent = Buffer.from(bytes)
    this.#engine.receive(lent, lent.length)
    lent.fill(0xee)
  }

  take(): Buffer {
    const paused = this.#paused
    this.#paused = []
    for (const stream of paused) stream.resume()
    const output = Buffer.from(this.#engine.writer.flush())
    this.#engine.onWritten()
    return output
  }

  send(id: number, { interims, head, body, trailers }: Message): void {
    if (this.#engine.role === 'client')
      this.#streams.set(id, this.#engine.openStream(this.#reader(id)))
    const stream = this.#streams.get(id)!
    for (const interim of interims) stream.sendHeaders(interim, false)
    stream.sendHeaders(head, body.length === 0 && trailers === null)
    const cut = this.#random.below(body.length + 1)
    stream.write(body, 0, cut)
    stream.write(body, cut, body.length)
    stream.end(trailers)
  }

  cancel(id: number): void {
    this.#streams.get(id)?.reset(ERROR.CANCEL)
  }

  close(): void {
    this.#engine.destroy()
  }

  /** Collects the message of a stream, and pauses now and then. */
  #reader(id: number): StreamHandler {
    const message: Message = { interims: [], head: [], body: Buffer.alloc(0), trailers: null }
    const pieces: Buffer[] = []
    const onEnd = (trailers: RawFields | null): void => {
      const read = readTrailers(trailers ?? [])
      if (isRefused(read)) return this.#refuse(id, read.message)
      this.received.set(id, {
        ...message,
        body: Buffer.concat(pieces),
        trailers: trailers && [...trailers],
      })
    }
    return {
      onHeaders: (fields, isEnd) => {
        const length = this.#lengthOf(fields, isEnd)
        if (typeof length === 'string') return this.#refuse(id, length)
        if ((parseStatus(fields) ?? 200) < 200) return void message.interims.push([...fields])
        message.head = [...fields]
        this.#streams.get(id)!.expectLength(length)
        if (isEnd) onEnd(null)
        else this.#streams.get(id)!.resume()
        this.#onHead(id)
      },
      onData: (bytes, from, to) => {
        pieces.push(Buffer.from(bytes.subarray(from, to)))
        if (this.#random.below(4) > 0) return true
        this.#paused.push(this.#streams.get(id)!)
        return false
      },
      onEnd,
      onPause: () => {},
      onDrain: () => {},
      onClose: (code, cause) => {
        if (cause !== 'complete') this.failures.push(`a stream closed with ${code} (${cause})`)
      },
    }
  }

  /** Returns the length that a head announces, Infinity without one, or why the head is refused. */
  #lengthOf(head: RawFields, isEnd: boolean): number | string {
    if (this.#engine.role === 'server') {
      const request = readHttp2Request(head, isEnd, BOUNDS, this.#hosts)
      return 'refusal' in request ? request.refusal.message : (request.bodyLength ?? Infinity)
    }
    const fields = readFields(head, BOUNDS)
    if (isRefused(fields)) return fields.message
    const status = parseStatus(head)
    if (status === null) return 'no valid status'
    const length = status === 204 || status === 304 ? 0 : contentLength(fields)
    return length === null || (isEnd && (length ?? 0) > 0) ? 'a wrong length' : (length ?? Infinity)
  }

  #refuse(id: number, reason: string): void {
    this.failures.push(reason)
    this.#streams.get(id)!.reset(ERROR.PROTOCOL_ERROR)
  }
}
