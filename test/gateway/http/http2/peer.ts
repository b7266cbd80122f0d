// The other end of an engine, with hand-written frames.
import type { Abuse } from '#gateway/http/http2/abuse-budget.ts'
import { Http2Engine } from '#gateway/http/http2/connection.ts'
import { ERROR, FLAG, FRAME, PREFACE, type Role } from '#gateway/http/http2/frames.ts'
import type { Http2Stream, StreamHandler } from '#gateway/http/http2/stream.ts'
import { UnreadBytes } from '#gateway/http/http2/unread-bytes.ts'
import { frame, literals, type Frame } from '../../support/frames.ts'

export { frame }

export const WHOLE = FLAG.END_HEADERS | FLAG.END_STREAM
export const REQUEST = literals([
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/'],
])

/** Encodes numbers of 32 bits. */
export function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length)
  for (const [i, value] of values.entries()) bytes.writeUInt32BE(value, 4 * i)
  return bytes
}

export function settings(...pairs: readonly (readonly [number, number])[]): Buffer {
  const entries = pairs.map(([id, value]) => words(id, value).subarray(2))
  return frame(FRAME.SETTINGS, 0, 0, Buffer.concat(entries))
}

export function headers(id: number, flags: number = FLAG.END_HEADERS, block = REQUEST): Buffer {
  return frame(FRAME.HEADERS, flags, id, block)
}

export function data(id: number, body: string | number, flags = 0): Buffer {
  return frame(
    FRAME.DATA,
    flags,
    id,
    typeof body === 'string' ? Buffer.from(body) : Buffer.alloc(body),
  )
}

export function windowUpdate(id: number, increment: number): Buffer {
  return frame(FRAME.WINDOW_UPDATE, 0, id, words(increment))
}

export function reset(id: number, code: number = ERROR.CANCEL): Buffer {
  return frame(FRAME.RST_STREAM, 0, id, words(code))
}

function nameOf(code: number): string {
  return Object.entries(ERROR).find(([, value]) => value === code)?.[0] ?? String(code)
}

type Options = {
  readonly role?: Role
  readonly unread?: UnreadBytes
  /** The first bytes. Default: a correct preface. */
  readonly preface?: Buffer
}

export class Peer {
  readonly engine: Http2Engine
  /** The frames that the engine has sent. */
  readonly frames: Frame[] = []
  /** The events of streams, such as `1 data hello`. */
  readonly events: string[] = []
  readonly abuses: Abuse[] = []
  nowMs = 0
  /** False: new streams stay paused. */
  reads = true
  readonly #streams = new Map<number, Http2Stream>()

  constructor({ role = 'server', unread = new UnreadBytes(2 ** 27), preface }: Options = {}) {
    const options = { role, unread, headBytesMax: 65_536, now: () => this.nowMs }
    const events = {
      onRequest: (stream: Http2Stream, fields: readonly string[], isEnd: boolean) => {
        this.events.push(`${stream.id} request ${fields.length / 2}${isEnd ? ' end' : ''}`)
        this.#adopt(stream)
      },
      onGoAway: (code: number) => void this.events.push(`goaway ${nameOf(code)}`),
      onStreamClosed: () => {},
      onAbuse: (abuse: Abuse) => void this.abuses.push(abuse),
      onError: () => {},
    }
    this.engine = new Http2Engine(options, events, { onOutput: () => {} })
    this.engine.start()
    this.send(preface ?? Buffer.concat(role === 'server' ? [PREFACE, settings()] : [settings()]))
  }

  /** Feeds these frames to the engine in one read, and collects its output. */
  send(...frames: readonly Buffer[]): this {
    const bytes = Buffer.concat(frames)
    this.engine.receive(bytes, bytes.length)
    // The engine must not retain any part of a read buffer.
    bytes.fill(0xff)
    return this.collect()
  }

  /** Drains the output. */
  collect(): this {
    while (this.engine.writer.size > 0) {
      const bytes = Buffer.from(this.engine.writer.flush())
      let at = bytes.subarray(0, PREFACE.length).equals(PREFACE) ? PREFACE.length : 0
      while (at < bytes.length) {
        const end = at + 9 + bytes.readUIntBE(at, 3)
        const [type = 0, flags = 0] = bytes.subarray(at + 3)
        const payload = bytes.subarray(at + 9, end)
        this.frames.push({ type, flags, stream: bytes.readUInt32BE(at + 5), payload })
        at = end
      }
      this.engine.onWritten()
    }
    return this
  }

  stream(id: number): Http2Stream {
    const stream = this.#streams.get(id)
    if (stream === undefined) throw new Error(`stream ${id} was never opened`)
    return stream
  }

  /** Opens a stream of a client. */
  request(isEnd: boolean): Http2Stream {
    const stream = this.engine.openStream(this.#handler(0))
    stream.sendHeaders([':method', 'POST'], isEnd)
    this.#adopt(stream)
    return stream
  }

  /** Sends a head and a body of `size` bytes on a stream of a server. */
  respond(id: number, size: number): this {
    const stream = this.stream(id)
    stream.sendHeaders([':status', '200'], false)
    stream.write(Buffer.alloc(size), 0, size)
    stream.end()
    return this.collect()
  }

  ofType(type: number): readonly Frame[] {
    return this.collect().frames.filter((sent) => sent.type === type)
  }

  /** Bytes of DATA that the engine has sent on a stream. */
  sentOn(id: number): number {
    const frames = this.ofType(FRAME.DATA).filter(({ stream }) => stream === id)
    return frames.reduce((sum, { payload }) => sum + payload.length, 0)
  }

  /** The sum of the engine's WINDOW_UPDATE frames for a stream, or for the connection. */
  grantedOn(id: number): number {
    const frames = this.ofType(FRAME.WINDOW_UPDATE).filter(({ stream }) => stream === id)
    return frames.reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0)
  }

  /** All errors that the engine has sent, such as `connection PROTOCOL_ERROR` or `stream CANCEL`. Or `none`. */
  get errors(): string {
    const found = this.collect().frames.flatMap(({ type, payload }) => {
      if (type === FRAME.RST_STREAM) return [`stream ${nameOf(payload.readUInt32BE(0))}`]
      const code = type === FRAME.GOAWAY ? payload.readUInt32BE(4) : 0
      return code === 0 ? [] : [`connection ${nameOf(code)}`]
    })
    return found.join(', ') || 'none'
  }

  #adopt(stream: Http2Stream): void {
    this.#streams.set(stream.id, stream)
    stream.handler = this.#handler(stream.id)
    if (this.reads) stream.resume()
  }

  #handler(id: number): StreamHandler {
    const note = (text: string): void => void this.events.push(`${id} ${text}`)
    return {
      onHeaders: (fields, isEnd) => note(`head ${fields.join(' ')}${isEnd ? ' end' : ''}`),
      onData: (bytes, from, to) => {
        // Consecutive chunks form one event. Filler produces none.
        if (bytes[from] === 0) return true
        const isMore = this.events.at(-1)?.startsWith(`${id} data `) === true
        const before = isMore ? (this.events.pop() ?? '') : `${id} data `
        this.events.push(before + bytes.toString('latin1', from, to))
        return true
      },
      onPause: () => {},
      onEnd: (trailers) => note(['end', ...(trailers ?? [])].join(' ')),
      onDrain: () => note('drain'),
      onClose: (code, cause) => note(`close ${nameOf(code)} ${cause}`),
    }
  }
}
