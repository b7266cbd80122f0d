import { once } from 'node:events'
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type Server,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo, Socket } from 'node:net'

/** A request that a target has received. */
export type ReceivedRequest = {
  readonly method: string
  /** The path and the query. */
  readonly url: string
  /** By lower-case name. */
  readonly headers: IncomingHttpHeaders
  /** As UTF-8. It is empty until the request is complete. */
  readonly body: string
  /** The head and the body as they have arrived, with one character per byte. */
  readonly raw: string
}

/** A fixed response, or a function that sends one when a request is complete. The status defaults to 200, and the body to `ok`. */
export type TargetResponse =
  | {
      readonly status?: number
      readonly headers?: OutgoingHttpHeaders
      readonly body?: string | Uint8Array
    }
  | ((request: ReceivedRequest, response: ServerResponse) => void)

/** An HTTP server that stands in for a target, or for a service that a plugin calls. `await using` stops it. */
export type TestTarget = AsyncDisposable & {
  readonly url: string
  /** The requests so far, in the order of their arrival. */
  readonly requests: readonly ReceivedRequest[]
  /** What it responds from now on. Default: 200, with the header `X-From: target` and the body `ok`. */
  response: TargetResponse
  /** Also closes its connections. */
  stop(): Promise<void>
}

/** Above the largest head that a gateway can be configured to accept. */
const HEAD_BYTES_MAX = 512 * 1024

/** Starts a target on a free port. */
export async function startTarget(
  response: TargetResponse = { headers: { 'X-From': 'target' } },
): Promise<TestTarget> {
  const requests: ReceivedRequest[] = []
  const server = createServer({ maxHeaderSize: HEAD_BYTES_MAX, keepAliveTimeout: 0 })
  const readRaw = recordBytes(server)
  server.on('request', (incoming, outgoing) => {
    const { method = '', url = '', headers } = incoming
    const request = Object.assign(readRaw(incoming), { method, url, headers, body: '' })
    const pieces: Buffer[] = []
    requests.push(request)
    incoming.on('data', (piece: Buffer) => pieces.push(piece))
    incoming.on('end', () => {
      request.body = Buffer.concat(pieces).toString()
      respond(target.response, request, outgoing)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const stop = (): Promise<void> =>
    new Promise((resolve) => server.close(() => resolve()).closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}` // It listens on TCP.
  const target: TestTarget = { url, requests, response, stop, [Symbol.asyncDispose]: stop }
  return target
}

/** Returns a function that finds the bytes of a request, which grow until it is complete. Gateways do not pipeline requests. */
function recordBytes(server: Server): (incoming: IncomingMessage) => { raw: string } {
  const latest = new WeakMap<Socket, { bytes: { raw: string }; incoming?: IncomingMessage }>()
  server.on('connection', (socket) =>
    // Before the parser.
    socket.prependListener('data', (piece: Buffer) => {
      let current = latest.get(socket)
      if (current === undefined || current.incoming?.complete === true)
        latest.set(socket, (current = { bytes: { raw: '' } }))
      current.bytes.raw += piece.toString('latin1')
    }),
  )
  return (incoming) => {
    const { bytes = { raw: '' } } = latest.get(incoming.socket) ?? {}
    latest.set(incoming.socket, { bytes, incoming })
    return bytes
  }
}

function respond(given: TargetResponse, request: ReceivedRequest, response: ServerResponse): void {
  if (typeof given === 'function') return given(request, response)
  const { status = 200, headers, body = 'ok' } = given
  // The real date would contradict the clock of the gateway.
  response.sendDate = false
  response.writeHead(status, { 'Content-Length': Buffer.byteLength(body), ...headers }).end(body)
}
