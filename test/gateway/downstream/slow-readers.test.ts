// Goal: a client that reads slowly gets its whole response, and one that has it is closed in time. Method: responses that exceed the
// system's buffers, and clients that start to read after a delay.
// @module-tag slow
import { connect, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { ClientBounds } from '#gateway/downstream/client-bounds.ts'
import { USUAL_CLIENTS } from '../support/settings.ts'
import { Deadlines } from '#gateway/base/deadlines.ts'
import type { HttpExchange } from '#gateway/http/exchange.ts'
import { Http1Listener } from '#gateway/downstream/http1.ts'
import { createHttp2Dependencies } from '#gateway/downstream/http2-dependencies.ts'
import { ClientCount } from '#gateway/base/metrics/client-count.ts'
import { makeMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import { ERROR } from '#gateway/http/http2/frames.ts'
import { HTTP2_UNSENT_BYTES_MAX } from '#gateway/downstream/http2-connection.ts'
import { END_HEADERS, END_STREAM, FRAME, frame, FrameClient, literals } from '../support/frames.ts'
import { responseOf, connectHttp2 } from '../support/http2-client.ts'
import { readToEnd } from '../support/raw-client.ts'
import { until } from '../../kit/until.ts'
import { CLIENT_LINGER_MS } from '#gateway/downstream/lingering-close.ts'

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Served = {
  readonly port: number
  readonly clients: ClientCount
  /** Total bytes of the responses. */
  readonly sizes: number[]
  /** Closes all connections at once. */
  readonly stop: () => Promise<void>
}

async function serve(bounds: Partial<ClientBounds>, pieceBytes = 60_000): Promise<Served> {
  const deadlines = new Deadlines(() => performance.now())
  const clients = new ClientCount(makeMetrics(1, 'full'), 0)
  const sizes: number[] = []
  const listener = new Http1Listener({
    serve: (exchange) => void sizes.push(fill(exchange, pieceBytes)),
    nextRequestId: () => 'id',
    onRefused: () => {},
    onTooMany: () => {},
    http2: createHttp2Dependencies('on', { count: () => {} }).http,
    clients,
    deadlines,
    bounds: { ...USUAL_CLIENTS, ...bounds },
  })
  const port = await listener.listen({ host: '127.0.0.1', port: 0, isShared: false })
  const stop = () => listener.drain({ quietMs: 0, drainMs: 0 })
  closing.push(async () => {
    await stop()
    deadlines.close()
  })
  return { port, clients, sizes, stop }
}

/** Responds with more than the client's system buffers, and reports the size. */
function fill(exchange: HttpExchange, pieceBytes: number): number {
  exchange.attach({
    onBodyData: () => true,
    onBodyEnd: () => {},
    onBodyPause: () => {},
    onDrain: () => {},
    onAbort: () => {},
    onCutOff: () => {},
  })
  if (exchange.bodyLength !== 0) exchange.startBody()
  exchange.start(200, '', null)
  const piece = Buffer.alloc(pieceBytes, 'a')
  let size = piece.length
  while (exchange.write(piece, 0, piece.length)) size += piece.length
  exchange.end()
  return size
}

/** A client that reads nothing yet, and keeps its own side open. */
async function ask(port: number, version = 'HTTP/1.1'): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
  closing.push(() => void socket.destroy())
  socket.on('error', () => {})
  socket.write(`GET / ${version}\r\nHost: x\r\n\r\n`)
  await new Promise((resolve) => socket.once('connect', resolve))
  return socket
}

async function pause(ms: number): Promise<void> {
  const startedAt = performance.now()
  await until('a pause', () => performance.now() - startedAt > ms)
}

test('the idle timeout does not cut off the last response', async () => {
  const { port, sizes } = await serve({ keepAliveMs: 50 })
  const socket = await ask(port)
  await until('the response', () => sizes.length === 1)
  await pause(300)
  socket.once('end', () => socket.end())
  const answer = await readToEnd(socket)
  expect(answer.endsWith('\r\n0\r\n\r\n')).toBe(true)
  expect(answer.match(/a/g)?.length).toBeGreaterThan(sizes[0] ?? 0)
})

test('a client that has read a long response still has the full idle timeout', async () => {
  const { port, clients, sizes } = await serve({ keepAliveMs: 300 })
  const socket = await ask(port)
  await until('the response', () => sizes.length === 1)
  socket.resume()
  await until('the end', () => clients.inAll === 0)
  expect(clients.inAll).toBe(0)
})

test('a client that has its last response and does not close is closed', async () => {
  const { port, clients, sizes } = await serve({ keepAliveMs: 50 })
  const socket = await ask(port)
  await until('the response', () => sizes.length === 1)
  await pause(300)
  socket.resume()
  await until('the end', () => clients.inAll === 0)
  expect(clients.inAll).toBe(0)
})

test('a stop resets an unread HTTP/1.0 response, which would otherwise look complete', async () => {
  const { port, sizes, stop } = await serve({})
  const socket = await ask(port, 'HTTP/1.0')
  const failed = new Promise((resolve) => socket.once('error', resolve))
  await until('the response', () => sizes.length === 1)
  await stop()
  socket.resume()
  expect(await failed).toMatchObject({ code: 'ECONNRESET' })
})

test('the idle timeout also resets an HTTP/1.0 response that the client does not read', async () => {
  const { port, clients, sizes } = await serve({ idleMs: 100 })
  const socket = await ask(port, 'HTTP/1.0')
  const failed = new Promise((resolve) => socket.once('error', resolve))
  await until('the response', () => sizes.length === 1)
  await until('the end', () => clients.inAll === 0)
  socket.resume()
  expect(await failed).toMatchObject({ code: 'ECONNRESET' })
})

test('an HTTP/2 client may take time to read a response before its request is complete', async () => {
  const { port, sizes } = await serve({})
  const session = await connectHttp2(`http://127.0.0.1:${port}`)
  closing.push(() => session.destroy())
  const stream = session.request({ ':method': 'POST' }, { endStream: false })
  stream.on('error', () => {})
  await until('the response', () => sizes.length === 1)
  await pause(CLIENT_LINGER_MS + 300)
  const { body, code } = await responseOf(stream)
  expect([body.length, code]).toEqual([sizes[0], 0])
})

test('an HTTP/2 client that leaves large responses unread gets no more, until it cancels them', async () => {
  const { port, sizes } = await serve({}, (5 / 8) * HTTP2_UNSENT_BYTES_MAX)
  const client = await FrameClient.open(port)
  closing.push(() => void client.socket.destroy())
  const head = literals([
    [':method', 'GET'],
    [':scheme', 'http'],
    [':path', '/'],
    [':authority', 'a.test'],
  ])
  const request = (id: number): Buffer => frame(FRAME.HEADERS, END_HEADERS | END_STREAM, id, head)
  await client.send(Buffer.concat([1, 3, 5].map(request)))
  const reset = await until('the refusal', () => client.ofType(FRAME.RST_STREAM)[0])
  expect([reset.stream, reset.payload.readUInt32BE(0)]).toEqual([5, ERROR.REFUSED_STREAM])
  await client.send(Buffer.concat([frame(FRAME.RST_STREAM, 0, 1, Buffer.alloc(4)), request(7)]))
  await until('the third response', () => sizes.length === 3)
})
