import type { Socket } from 'node:net'
import type { buildConnector } from 'undici'
import { FORWARD_MS_MAX } from '../../limits.ts'
import type { ResponseContent } from '../response.ts'
import { NOT_CONNECTED, type ForwardedRequest } from './forward.ts'

/** Unused connections are closed after this time, before the leader closes them while a request is in flight. */
const IDLE_MS_MAX = 3_000
const SWEEP_MS = 500
const NO_BYTES = Buffer.alloc(0)

/** Response headers that are passed on to the client. */
export const PASSED_HEADERS = ['etag', 'retry-after'] as const

type Pending = {
  readonly resolve: (response: ResponseContent) => void
  readonly reject: (error: unknown) => void
  readonly sentMs: number
}

/**
 * One connection to the leader that pipelines requests (RFC 9112 9.3.2). All requests of one turn of the event loop are sent in one
 * write. If the connection breaks, all pending requests fail, so they must be repeatable. With 256 clients of a cluster, a write takes
 * two thirds of the processor time that it takes with one request per connection (`npm run bench -- cluster`).
 */
export class LeaderPipeline {
  readonly #host: string
  readonly #onEnd: () => void
  readonly #timer: NodeJS.Timeout
  #socket: Socket | null = null
  /** In the order of their requests. */
  #pending: Pending[] = []
  /** Heads and bodies that were not written yet. */
  #unsent: (string | Buffer)[] = []
  /** The beginning of an incomplete response. */
  #rest: Buffer = NO_BYTES
  /** Shared by the requests to one leader. */
  #signal: AbortSignal | null = null
  #failure: Error | null = null
  #usedMs = performance.now()

  /** Connects to the API at `origin`. `onEnd` is called once, when the connection accepts no more requests. */
  constructor(origin: string, connect: buildConnector.connector, onEnd: () => void) {
    const { hostname, port, host, protocol } = new URL(origin)
    this.#host = host
    this.#onEnd = onEnd
    connect({ hostname, host, protocol, port }, (error, socket) => {
      if (error === null) this.#connected(socket)
      else this.#fail(error)
    })
    this.#timer = setInterval(() => this.#sweep(), SWEEP_MS)
    this.#timer.unref()
  }

  /** Number of pending requests. */
  get load(): number {
    return this.#pending.length
  }

  send(request: ForwardedRequest): Promise<ResponseContent> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) {
        reject(this.#failure)
        return
      }
      this.#usedMs = performance.now()
      this.#pending.push({ resolve, reject, sentMs: this.#usedMs })
      this.#closeOnAbort(request.signal)
      // The check phase comes after all reads of this turn, and after the requests that they cause.
      if (this.#unsent.length === 0) setImmediate(() => this.#write())
      this.#unsent.push(headOf(request, this.#host), request.body)
    })
  }

  close(): void {
    this.#fail(new Error('the connection to the leader was closed'))
  }

  #connected(socket: Socket): void {
    if (this.#failure !== null) {
      socket.destroy()
      return
    }
    this.#socket = socket
    socket.setNoDelay(true)
    socket.on('data', (chunk: Buffer) => this.#read(chunk))
    socket.on('error', (error) => this.#fail(error))
    socket.on('close', () => this.#fail(new Error('the leader closed the connection')))
    this.#write()
  }

  #closeOnAbort(signal: AbortSignal): void {
    if (signal === this.#signal) return
    this.#signal = signal
    signal.addEventListener('abort', () => this.close(), { once: true })
  }

  #write(): void {
    if (this.#socket === null || this.#unsent.length === 0) return
    const unsent = this.#unsent
    this.#unsent = []
    this.#socket.write(joined(unsent))
  }

  #read(chunk: Buffer): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk])
    let at = 0
    try {
      for (let next = readResponse(bytes, at); next !== null; next = readResponse(bytes, at)) {
        at = next.end
        this.#pending.shift()?.resolve(next.response)
      }
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)))
      return
    }
    this.#rest = at === bytes.length ? NO_BYTES : bytes.subarray(at)
  }

  #sweep(): void {
    const nowMs = performance.now()
    const [oldest] = this.#pending
    if (oldest === undefined) {
      if (nowMs - this.#usedMs > IDLE_MS_MAX) this.close()
    } else if (nowMs - oldest.sentMs > FORWARD_MS_MAX) {
      this.#fail(new Error(`the leader did not respond within ${FORWARD_MS_MAX} ms`))
    }
  }

  #fail(cause: Error): void {
    if (this.#failure !== null) return
    // Without a connection, no request has been sent.
    this.#failure =
      this.#socket === null
        ? Object.assign(new Error(cause.message, { cause }), { code: NOT_CONNECTED })
        : cause
    clearInterval(this.#timer)
    this.#socket?.destroy()
    const pending = this.#pending
    this.#pending = []
    this.#onEnd()
    for (const { reject } of pending) reject(this.#failure)
  }
}

/** Concatenates Latin-1 strings and buffers. One write is cheaper than several small ones. */
function joined(pieces: readonly (string | Buffer)[]): Buffer {
  let length = 0
  for (const piece of pieces) length += piece.length
  const bytes = Buffer.allocUnsafe(length)
  let at = 0
  for (const piece of pieces) {
    if (typeof piece === 'string') bytes.write(piece, at, 'latin1')
    else bytes.set(piece, at)
    at += piece.length
  }
  return bytes
}

function headOf({ method, target, headers, body }: ForwardedRequest, host: string): string {
  let head = `${method} ${target} HTTP/1.1\r\nHost: ${host}\r\n`
  for (const [name, value] of Object.entries(headers)) head += `${name}: ${value}\r\n`
  return `${head}Content-Length: ${body.length}\r\n\r\n`
}

/** Reads the response that begins at `from`. Null if it is incomplete. Throws if it has no length. */
function readResponse(
  bytes: Buffer,
  from: number,
): { readonly response: ResponseContent; readonly end: number } | null {
  const headEnd = bytes.indexOf('\r\n\r\n', from, 'latin1')
  if (headEnd === -1) return null
  const head = bytes.toString('latin1', from, headEnd)
  const length = fieldOf(head, 'content-length')
  if (length === null) throw new Error('the leader sent a response without a length')
  const bodyAt = headEnd + 4
  const end = bodyAt + Number(length)
  if (end > bytes.length) return null
  const headers: Record<string, string> = {}
  for (const name of PASSED_HEADERS) {
    const value = fieldOf(head, name)
    if (value !== null) headers[name] = value
  }
  const contentType = fieldOf(head, 'content-type')
  const response = {
    status: Number(head.slice(9, 12)),
    revision: Number(fieldOf(head, 'raftway-revision') ?? 0),
    body: bytes.subarray(bodyAt, end),
    ...(contentType === null ? {} : { contentType }),
    headers,
  }
  return { response, end }
}

const FIELDS = new Map(
  ['content-length', 'content-type', 'raftway-revision', ...PASSED_HEADERS].map((name) => [
    name,
    new RegExp(`\\r\\n${name}: ?([^\\r]*)`, 'i'),
  ]),
)

function fieldOf(head: string, name: string): string | null {
  return FIELDS.get(name)?.exec(head)?.[1] ?? null
}
