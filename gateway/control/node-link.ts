import type { Socket } from 'node:net'
import { RaftwayError } from '#shared/base/errors.ts'
import { LINK_LINE_BYTES_MAX, WATCH_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { LineSplitter } from '#shared/protocols/line-splitter.ts'
import {
  LINK_LINE_START,
  type LinkCall,
  type LinkNotice,
  type OwnNotices,
} from '#shared/protocols/link-protocol.ts'
import { readLinkLine } from './node-responses.ts'
import { tryParseJson } from '#shared/text/json.ts'

const LINE_START = Buffer.from(LINK_LINE_START)

/** The response to a call. `status` is that of HTTP. */
export type LinkResponse = { readonly status: number; readonly body: unknown }

/** The gateway's end of a watch that carries lines in both directions: see `shared/protocols/link-protocol.ts`. */
export class NodeLink {
  /** Gets the sums of shared counts. */
  onCounts: (sum: CountsResponse, own: OwnNotices) => void = () => {}
  readonly #socket: Socket
  /** Calls that wait for their response, by id. */
  readonly #calls = new Map<number, (outcome: LinkResponse | Error) => void>()
  #lastId = 0
  #heardAtMs = performance.now()

  constructor(socket: Socket) {
    this.#socket = socket
    socket.on('data', () => (this.#heardAtMs = performance.now()))
    socket.once('close', () => {
      for (const settle of this.#calls.values()) settle(new Error('the watch has ended'))
    })
  }

  get isOpen(): boolean {
    return this.#socket.writable
  }

  /** Whether written data is still waiting for the node to read it. */
  get isCongested(): boolean {
    return this.#socket.writableLength > 0
  }

  /** How long the node has sent nothing, in milliseconds. */
  get silentMs(): number {
    return performance.now() - this.#heardAtMs
  }

  /** Returns false, and sends nothing, if the link has ended or the line is too long. */
  notify(notice: LinkNotice): boolean {
    return this.#write(notice)
  }

  /**
   * Returns null, and sends nothing, if the link has ended or the line is too long. Rejects with TIMEOUT, or when the
   * link ends.
   */
  call({ link, body }: LinkCall, timeoutMs: number): Promise<LinkResponse> | null {
    const id = ++this.#lastId
    if (!this.#write({ link, id, body })) return null
    return new Promise((resolve, reject) => {
      const settle = (outcome: LinkResponse | Error): void => {
        clearTimeout(timer)
        this.#calls.delete(id)
        if (outcome instanceof Error) reject(outcome)
        else resolve(outcome)
      }
      const giveUp = () => settle(new RaftwayError('TIMEOUT', `no response in ${timeoutMs} ms`))
      const timer = setTimeout(giveUp, timeoutMs)
      this.#calls.set(id, settle)
    })
  }

  /**
   * Reads a line of the node, and passes the lines of the watch to `onWatchLine`. Returns false if that does, or if
   * packed lines are damaged.
   */
  read(bytes: Buffer, onWatchLine: (line: Buffer) => boolean): boolean {
    if (!LINE_START.every((byte, at) => bytes[at] === byte)) return onWatchLine(bytes)
    const line = readLinkLine(tryParseJson(bytes.toString()))
    if (line?.link === 'response') this.#calls.get(line.id)?.(line)
    if (line?.link === 'counts') this.onCounts(line.body, line.own)
    return line?.link !== 'packed' || this.#unpack(line.body, onWatchLine)
  }

  #unpack(packed: string, onWatchLine: (line: Buffer) => boolean): boolean {
    // A few compressed bytes hold many definitions, so yield to other work before reading more.
    if (!this.#socket.isPaused()) setImmediate(() => this.#socket.resume())
    this.#socket.pause()
    const text = inflated(Buffer.from(packed, 'base64'))
    const lines = new LineSplitter(WATCH_LINE_BYTES_MAX)
    return text !== null && lines.push(text, onWatchLine) && lines.waiting === 0
  }

  #write(line: object): boolean {
    if (!this.isOpen) return false
    const text = JSON.stringify(line)
    if (Buffer.byteLength(text) > LINK_LINE_BYTES_MAX) return false
    this.#socket.write(`${text}\n`)
    return true
  }
}

/** Null if the bytes are damaged or hold too much. zlib is loaded on first use. */
function inflated(bytes: Buffer): Buffer | null {
  const { inflateRawSync } = process.getBuiltinModule('node:zlib')
  try {
    return inflateRawSync(bytes, { maxOutputLength: WATCH_LINE_BYTES_MAX })
  } catch {
    return null
  }
}
