// @module-tag isolated
// @module-tag slow
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import {
  createBrotliDecompress,
  createGunzip,
  createInflateRaw,
  createZstdDecompress,
  gunzipSync,
  gzipSync,
} from 'node:zlib'
import { afterEach, expect, test } from 'vitest'
import { api, targets, testGateway, type TestGateway } from 'raftway/testing'
import type { PluginSet } from '#shared/registry/schema.ts'
import { UNPACKED_BYTES_FREE } from '../coded-body.ts'
import { connectHttp2, fetchHttp2 } from '#test/gateway/support/http2-client.ts'
import { startHttp2Target } from '#test/gateway/support/http2-target.ts'
import { openRaw, readToEnd, readUntil, sendRaw } from '#test/gateway/support/raw-client.ts'
import { startRawTarget, startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import { bodyBench, PROTOCOLS } from '#test/gateway/support/body-bench.ts'

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0)) await close()
})

const TYPE = { 'Content-Type': 'text/plain' }
const EVENTS = { 'Content-Type': 'text/event-stream' }
const LARGE = Buffer.from(
  Array.from({ length: 100_000 }, (_, at) => `${at} ${(at * 7_919) % 100_003}\n`).join(''),
)

const NUMBERS = Buffer.from(JSON.stringify(Array.from({ length: 20_000 }, (_, at) => at)))

const CODECS = {
  gzip: createGunzip,
  br: createBrotliDecompress,
  zstd: createZstdDecompress,
}

test.each(['gzip', 'br', 'zstd'] as const)(
  '%s: each chunk can be read as soon as it is sent',
  async (coding) => {
    const texts = ['data: one\n\n', 'data: two\n\n', `data: ${'three'.repeat(5_000)}\n\n`]
    let write = (_text: string): void => {}
    const bench = await bodyBench({ compress: {} }, (response) => {
      response.writeHead(200, EVENTS).flushHeaders()
      write = (event) => void (event === '' ? response.end() : response.write(event))
    })
    const sent = request(bench.worker.url, { headers: { 'accept-encoding': coding } })
    sent.end()
    // The head comes before the first event.
    const [response]: IncomingMessage[] = await once(sent, 'response')
    expect(response?.headers['content-encoding']).toBe(coding)
    const plain = response?.pipe(CODECS[coding]()) ?? null
    let text = ''
    plain?.on('data', (piece: Buffer) => (text += piece.toString()))
    for (const event of texts) {
      text = ''
      write(event)
      await until('the event', () => text === event)
    }
    write('')
    await once(plain ?? sent, 'end')
  },
)

test('HTTP/2 clients can read each event as soon as it is sent', async () => {
  let write = (_text: string): void => {}
  const bench = await bodyBench({ compress: {} }, (response) => {
    response.writeHead(200, EVENTS).flushHeaders()
    write = (text) => void response.write(text)
  })
  const session = await connectHttp2(bench.worker.url)
  const stream = session.request({ ':path': '/', 'accept-encoding': 'gzip' })
  await once(stream, 'response')
  let text = ''
  const plain = createGunzip()
  stream.on('data', (piece: Buffer) => plain.write(piece))
  plain.on('data', (piece: Buffer) => (text += piece.toString()))
  write('data: 1\n\n')
  expect(await until('the event', () => text === 'data: 1\n\n')).toBe(true)
  stream.on('error', () => {})
  session.destroy()
})

/** The text of the first gzip member, and the number of bytes after it. */
async function firstMember(
  body: Buffer,
): Promise<{ readonly text: string; readonly rest: number }> {
  // Our members have a header of 10 bytes and a trailer of 8.
  const unpacked = createInflateRaw()
  let text = ''
  unpacked.on('data', (piece: Buffer) => (text += piece.toString()))
  unpacked.end(body.subarray(10))
  await once(unpacked, 'end')
  return { text, rest: body.length - 18 - unpacked.bytesWritten }
}

test.each(PROTOCOLS)('a large body in odd pieces is one gzip member (%s)', async (protocol) => {
  const bench = await bodyBench({ compress: {} }, (response) => {
    response.writeHead(200, TYPE)
    for (let at = 0, size = 1; at < LARGE.length; at += size, size = (size * 7) % 50_021) {
      response.write(LARGE.subarray(at, at + size))
    }
    response.end()
  })
  const { body } = await bench.ask(protocol, { headers: { 'accept-encoding': 'gzip' } })
  const { text, rest } = await firstMember(body)
  expect(text === LARGE.toString()).toBe(true)
  expect(rest).toBe(0)
})

/** A worker with `compress`, and a target that sends these bytes to each connection. */
async function rawBench(...answer: readonly (string | Buffer)[]): Promise<TestGateway> {
  const target = await startRawTarget((socket) => {
    for (const piece of answer) socket.write(piece)
    socket.end()
  })
  const worker = await testGateway({
    definitions: [api('shop', '/', targets(target.url), { plugins: { compress: {} } })],
    clock: Date.now,
  })
  closing.push(
    () => worker.stop(),
    () => target.close(),
  )
  return worker
}

const ASK = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n'
const GZIP = `${ASK}Accept-Encoding: gzip\r\n\r\n`

test('a truncated body never looks complete to the client', async () => {
  const worker = await rawBench(
    'HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 90000\r\n\r\n',
    LARGE.subarray(0, 40_000),
  )
  const text = await sendRaw(worker.port, GZIP)
  expect(text.endsWith('0\r\n\r\n')).toBe(false)
})

test.each([
  ['is not in its coding', Buffer.from('this is no gzip at all')],
  ['ends too early', gzipSync(LARGE).subarray(0, 20_000)],
])('a response that %s is aborted', async (_what, body) => {
  const worker = await rawBench(
    `HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Encoding: gzip\r\nContent-Length: ${body.length}\r\n\r\n`,
    body,
  )
  const text = await sendRaw(worker.port, `${ASK}\r\n`)
  expect(text.endsWith('0\r\n\r\n')).toBe(false)
})

test('a small compressed body that grows without end is cut off', async () => {
  // 40 MB of spaces, in 40 KB.
  const body = gzipSync(Buffer.alloc(40_000_000, ' '))
  const worker = await rawBench(
    `HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Encoding: gzip\r\nContent-Length: ${body.length}\r\n\r\n`,
    body,
  )
  const socket = await openRaw(worker.port)
  let bytes = 0
  let end = ''
  socket.on('data', (piece: Buffer) => {
    bytes += piece.length
    end = piece.toString('latin1').slice(-5)
  })
  socket.write(`${ASK}\r\n`)
  await once(socket, 'close')
  expect(end).not.toBe('0\r\n\r\n')
  expect(bytes).toBeLessThan(UNPACKED_BYTES_FREE + 1_000_000)
})

test('a slow client applies back-pressure to the target, even while a body is decompressed', async () => {
  const packed = gzipSync(Buffer.alloc(15_000_000, 'abcdefgh\n'))
  const bench = await bodyBench({ compress: {} }, (response) => {
    response.writeHead(200, { ...TYPE, 'Content-Encoding': 'gzip' }).end(packed)
  })
  const socket = await openRaw(bench.worker.port)
  socket.pause()
  socket.write(`${ASK}\r\n`)
  await until('the head', () => bench.requests.length === 1)
  const before = process.memoryUsage().arrayBuffers
  for (let at = 0; at < 2_000; at++) await new Promise((resolve) => setImmediate(resolve))
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(5_000_000)
  socket.resume()
  expect((await readToEnd(socket)).endsWith('0\r\n\r\n')).toBe(true)
})

test('a client that disconnects ends the response of the target', async () => {
  let isClosed = false
  const bench = await bodyBench({ compress: {} }, (response) => {
    response.writeHead(200, TYPE)
    response.on('close', () => (isClosed = true))
    const timer = setInterval(() => response.write(LARGE.subarray(0, 5_000)), 1)
    response.on('close', () => clearInterval(timer))
  })
  const socket = await openRaw(bench.worker.port)
  socket.write(GZIP)
  await once(socket, 'data')
  socket.destroy()
  expect(await until('the end of the response', () => isClosed)).toBe(true)
})

test.each<[string, PluginSet]>([
  ['compressed', { compress: {} }],
  ['transformed', { compress: {}, transform: { response: { template: '{{.}}' } } }],
])('a target may answer while the client still sends: %s', async (_how, plugins) => {
  const bench = await startEcho(plugins)
  const sent = request(bench.url, {
    method: 'POST',
    headers: { 'accept-encoding': 'gzip', 'transfer-encoding': 'chunked' },
  })
  sent.write('first')
  const [response]: IncomingMessage[] = await once(sent, 'response')
  const pieces: Buffer[] = []
  response?.on('data', (piece: Buffer) => pieces.push(piece))
  await once(response ?? sent, 'end')
  expect(gunzipSync(Buffer.concat(pieces)).equals(NUMBERS)).toBe(true)
  sent.end(' last')
  await until('the whole request', () => bench.body() === 'first last')
})

/** A target that sends its whole response at the first byte of a request, and keeps reading. */
async function startEcho(plugins: PluginSet): Promise<{ readonly url: string; body(): string }> {
  let body = ''
  const target = await startTarget((incoming, response) => {
    incoming.on('data', (piece: Buffer) => (body += piece.toString()))
    incoming.once('data', () =>
      response.writeHead(200, { 'Content-Type': 'application/json' }).end(NUMBERS),
    )
  })
  const worker = await testGateway({
    definitions: [api('shop', '/', targets(target.url), { plugins })],
    clock: Date.now,
  })
  closing.push(
    () => worker.stop(),
    () => target.close(),
  )
  return { url: worker.url, body: () => body }
}

test('an old client reads a compressed body up to the end of the connection', async () => {
  const bench = await bodyBench({ compress: {} }, (response) => {
    response.writeHead(200, TYPE).end(LARGE)
  })
  const text = await sendRaw(
    bench.worker.port,
    'GET / HTTP/1.0\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n',
  )
  const body = Buffer.from(text.slice(text.indexOf('\r\n\r\n') + 4), 'latin1')
  expect(gunzipSync(body).equals(LARGE)).toBe(true)
})

test('trailers are kept, except those that a changed body invalidates', async () => {
  const bench = await bodyBench({ compress: {} }, (response) => {
    response.writeHead(200, TYPE)
    response.write(LARGE)
    response.addTrailers({ 'Content-Digest': 'sha-256=:AAAA:', 'X-Count': '7' })
    response.end()
  })
  const text = await sendRaw(
    bench.worker.port,
    `${ASK}TE: trailers\r\nAccept-Encoding: gzip\r\n\r\n`,
  )
  expect(text.slice(-100)).toContain('X-Count: 7')
  expect(text.slice(-100)).not.toMatch(/digest/i)
  const plain = await sendRaw(bench.worker.port, `${ASK}TE: trailers\r\n\r\n`)
  expect(plain.slice(-100)).toContain('Content-Digest')
})

test('WebSocket frames and extensions pass unchanged', async () => {
  const head =
    'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
    'Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n'
  const frame = Buffer.from('\x81\x02hi', 'latin1')
  let asked = ''
  const target = await startRawTarget((socket, data) => {
    asked = data.toString()
    socket.write(Buffer.concat([Buffer.from(head), frame]))
  })
  const worker = await testGateway({
    definitions: [
      api('shop', '/', targets(target.url), { plugins: { compress: { bytesMin: 1 } } }),
    ],
    clock: Date.now,
  })
  closing.push(
    () => worker.stop(),
    () => target.close(),
  )
  const socket = await openRaw(worker.port)
  socket.write(
    'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nAccept-Encoding: gzip\r\n' +
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n' +
      'Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n',
  )
  const text = await readUntil(socket, (received) => received.endsWith('hi'))
  expect(text).toContain('Sec-WebSocket-Extensions: permessage-deflate')
  expect(asked).toContain('Sec-WebSocket-Extensions: permessage-deflate')
  expect(text.endsWith('\r\n\r\n\x81\x02hi')).toBe(true)
  socket.destroy()
})

test('gRPC messages and trailers pass unchanged', async () => {
  const message = Buffer.concat([Buffer.from([0, 0, 0, 7, 208]), Buffer.alloc(2_000, 'a')])
  const target = await startHttp2Target((stream) => {
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
    stream.end(message)
  })
  const worker = await testGateway({
    definitions: [
      api(
        'shop',
        '/',
        { targets: [{ url: target.url }], protocol: 'http2' },
        {
          plugins: { compress: { types: ['*/*'], bytesMin: 1 } },
        },
      ),
    ],
    clock: Date.now,
  })
  closing.push(
    () => worker.stop(),
    () => target.close(),
  )
  const session = await connectHttp2(worker.url)
  const answer = await fetchHttp2(
    session,
    {
      ':method': 'POST',
      ':path': '/a.B/C',
      'content-type': 'application/grpc',
      'accept-encoding': 'gzip',
      te: 'trailers',
    },
    'x',
  )
  session.close()
  expect(Buffer.from(answer.body, 'latin1').equals(message)).toBe(true)
  expect(answer.headers['content-encoding']).toBeUndefined()
  expect(answer.trailers['grpc-status']).toBe('0')
})
