// Goal: a malformed HTTP/2 request gets 400 with its reason on its own stream (RFC 9113 8), abuse is counted, and
// `--http2` switches the protocol off. Method: hand-written frames to a real gateway with a real target.
// @module-tag slow
import { connect } from 'node:tls'
import { afterEach, expect, test } from 'vitest'
import type { Http2Mode } from '#gateway/downstream/http2-dependencies.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { ERROR, PREFACE } from '#gateway/http/http2/frames.ts'
import { api, targets } from '../../support/definitions.ts'
import {
  END_HEADERS,
  END_STREAM,
  FRAME,
  frame,
  FrameClient,
  literals,
} from '../../support/frames.ts'
import { startImpatientWorker } from '../../support/one-worker.ts'
import { openRaw, readUntil } from '../../support/raw-client.ts'
import { startTarget } from '../../support/target.ts'
import { TestAuthority } from '../../support/test-authority.ts'
import { until } from '#test/kit/until.ts'

type Head = readonly (readonly [string, string])[]

const WHOLE = END_HEADERS | END_STREAM
const METHOD = [':method', 'GET'] as const
const SCHEME = [':scheme', 'http'] as const
const PATH = [':path', '/'] as const
const HOST = [':authority', 'a.test'] as const
const GET: Head = [METHOD, SCHEME, PATH, HOST]
const POST: Head = [[':method', 'POST'], SCHEME, PATH, HOST]
const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** A gateway whose target responds with the field `x-a`, once the request is complete. `/large` gets 2 kB. */
async function stage(http2: Http2Mode = 'on') {
  const target = await startTarget((request, response) => {
    const body =
      request.url === '/large' ? Buffer.alloc(2_000) : `<${String(request.headers['x-a'])}>`
    request.resume().on('end', () => response.end(body))
  })
  closing.push(() => target.close())
  const gateway = await startImpatientWorker(
    { http2, https: {} },
    api('a', '/', targets(target.url)),
  )
  closing.push(() => gateway.stop())
  return { gateway, target }
}

async function open(port: number): Promise<FrameClient> {
  const client = await FrameClient.open(port)
  closing.push(() => void client.socket.destroy())
  return client
}

function headers(stream: number, head: Head, flags = WHOLE): Buffer {
  return frame(FRAME.HEADERS, flags, stream, literals(head))
}

async function bodyOf(client: FrameClient, stream: number): Promise<string> {
  const pieces = () => client.ofType(FRAME.DATA).filter((piece) => piece.stream === stream)
  await until('the response', () => pieces().at(-1)?.flags === END_STREAM)
  return pieces()
    .map(({ payload }) => payload.toString())
    .join('')
}

/** Returns the message of the refusal. Stream 1 must get 400 and then PROTOCOL_ERROR. Stream 3 must be served. */
async function refusalOf(...frames: readonly Buffer[]): Promise<unknown> {
  const { gateway } = await stage()
  const client = await open(gateway.port)
  await client.send(Buffer.concat([...frames, headers(3, [...GET, ['x-a', 'b']])]))
  const { error } = JSON.parse(await bodyOf(client, 1))
  expect(error.code).toBe('BAD_REQUEST')
  // `:status: 400` in the static table (RFC 7541 A).
  expect(client.ofType(FRAME.HEADERS).find(({ stream }) => stream === 1)?.payload[0]).toBe(
    0x80 | 12,
  )
  expect(await bodyOf(client, 3)).toBe('<b>')
  expect(gateway.slots[SLOT.refused]).toBe(1)
  const reset = await until('the reset', () => client.ofType(FRAME.RST_STREAM)[0])
  expect([reset.stream, reset.payload.readUInt32BE(0)]).toEqual([1, ERROR.PROTOCOL_ERROR])
  return error.message
}

test.each<readonly [string, Head, string]>([
  ['8.1.1: Content-Length without a body', [...POST, ['content-length', '3']], 'announces a body'],
  ['8.1.1: Content-Length that is no number', [...POST, ['content-length', '+0']], 'not a number'],
  ['8.2.1: an upper-case name', [...GET, ['X-Up', 'a']], '"X-Up" is not a lower-case token'],
  ['8.2.1: a space in a name', [...GET, ['x <a', 'a']], '"x??a"'],
  ['8.2.1: a line break in a value', [...GET, ['x-a', 'a\r\nb']], '"x-a" has a control character'],
  ['8.2.1: a line break in the path', [METHOD, SCHEME, [':path', '/a\nb'], HOST], 'path'],
  ['8.2.2: a field of one connection', [...GET, ['connection', 'close']], '"connection"'],
  ['8.2.2: TE other than trailers', [...GET, ['te', 'gzip']], '"te"'],
  ['8.3: an unknown pseudo-field', [...GET, [':other', 'a']], 'pseudo-field'],
  ['8.3: a pseudo-field of responses', [...GET, [':status', '200']], 'pseudo-field'],
  ['8.3: a repeated pseudo-field', [...GET, PATH], 'pseudo-field'],
  [
    '8.3: a pseudo-field after a regular one',
    [METHOD, SCHEME, HOST, ['x-a', 'b'], PATH],
    'pseudo-field',
  ],
  ['8.3.1: no method', [SCHEME, PATH, HOST], 'method'],
  ['8.3.1: no scheme', [METHOD, PATH, HOST], 'scheme'],
  ['8.3.1: no path', [METHOD, SCHEME, HOST], 'path'],
  ['8.3.1: an empty path', [METHOD, SCHEME, [':path', ''], HOST], 'path'],
  ['8.3.1: `*` without OPTIONS', [METHOD, SCHEME, [':path', '*'], HOST], 'path'],
  ['RFC 8441 4: :protocol without CONNECT', [...GET, [':protocol', 'websocket']], 'pseudo-field'],
])('%s gets 400', async (_rule, head, reason) => {
  expect(await refusalOf(headers(1, head))).toContain(reason)
})

test('8.2.1: a malformed trailer gets 400', async () => {
  const trailers = headers(1, [['X-Sum', '7']])
  expect(await refusalOf(headers(1, POST, END_HEADERS), trailers)).toContain('"X-Sum"')
})

test('white space around a value is trimmed, as over HTTP/1.1', async () => {
  const client = await open((await stage()).gateway.port)
  await client.send(headers(1, [...GET, ['x-a', ' b c\t']]))
  expect(await bodyOf(client, 1)).toBe('<b c>')
})

test('a request with Content-Length 0 may end with an empty DATA frame', async () => {
  const client = await open((await stage()).gateway.port)
  await client.send(headers(1, [...POST, ['content-length', '0'], ['x-a', 'b']], END_HEADERS))
  await client.send(frame(FRAME.DATA, END_STREAM, 1))
  expect(await bodyOf(client, 1)).toBe('<b>')
})

const ABUSES = [
  'http2ResetFloods',
  'http2PingFloods',
  'http2SettingsFloods',
  'http2EmptyFrameFloods',
  'http2ContinuationFloods',
  'http2TinyWindows',
  'http2LargeHeads',
  'http2Evictions',
] as const
const CANCEL = Buffer.of(0, 0, 0, 8)

function countedAbuses(slots: Float64Array): Record<string, number | undefined> {
  const counted = ABUSES.filter((name) => slots[SLOT[name]] !== 0)
  return Object.fromEntries(counted.map((name) => [name, slots[SLOT[name]]]))
}

function flood(next: (stream: number) => readonly Buffer[]): Buffer {
  return Buffer.concat(Array.from({ length: 20_000 }, (_, i) => next(2 * i + 1)).flat())
}

test.each<[(typeof ABUSES)[number], (stream: number) => readonly Buffer[]]>([
  ['http2ResetFloods', (id) => [headers(id, GET), frame(FRAME.RST_STREAM, 0, id, CANCEL)]],
  ['http2PingFloods', () => [frame(FRAME.PING, 0, 0, Buffer.alloc(8))]],
  ['http2SettingsFloods', () => [frame(FRAME.SETTINGS, 0, 0)]],
  [
    'http2EmptyFrameFloods',
    (id) => [id === 1 ? headers(1, POST, END_HEADERS) : frame(FRAME.DATA, 0, 1)],
  ],
  [
    'http2ContinuationFloods',
    (id) => [id === 1 ? headers(1, GET, END_STREAM) : frame(FRAME.CONTINUATION, 0, 1)],
  ],
])('a connection that is closed for abuse is counted as %s', async (name, next) => {
  const { gateway } = await stage()
  const client = await open(gateway.port)
  client.acknowledges = false
  await client.send(flood(next))
  await until('the end', () => client.goneAwayWith !== null || client.isClosed)
  expect(countedAbuses(gateway.slots)).toEqual({ [name]: 1 })
})

test('a client that reads its responses byte by byte is counted', async () => {
  const { gateway } = await stage()
  const client = await open(gateway.port)
  const streams = Array.from({ length: 100 }, (_, i) => 2 * i + 1)
  const large: Head = [METHOD, SCHEME, [':path', '/large'], HOST]
  const noWindow = frame(FRAME.SETTINGS, 0, 0, Buffer.of(0, 4, 0, 0, 0, 0))
  await client.send(Buffer.concat([noWindow, ...streams.map((id) => headers(id, large))]))
  await until('the heads', () => client.ofType(FRAME.HEADERS).length === streams.length)
  const oneByte = streams.map((id) => frame(FRAME.WINDOW_UPDATE, 0, id, Buffer.of(0, 0, 0, 1)))
  // Updates that arrive together add up to one window. So each round waits for bytes.
  const nextRound = () => void client.send(Buffer.concat(oneByte))
  client.socket.on('data', nextRound)
  nextRound()
  await until('the end', () => client.goneAwayWith !== null || client.isClosed)
  expect(countedAbuses(gateway.slots)).toEqual({ http2TinyWindows: 1 })
})

test('a head that expands too far is counted, and the connection stays open', async () => {
  const { gateway } = await stage()
  const client = await open(gateway.port)
  // One table entry of 3,000 bytes, referenced 100 times with one byte each.
  const entry = literals([['x-b', 'b'.repeat(3_000)]], true)
  const block = Buffer.concat([literals(GET), entry, Buffer.alloc(100, 0x80 | 62)])
  await client.send(frame(FRAME.HEADERS, WHOLE, 1, block))
  await client.send(headers(3, [...GET, ['x-a', 'b']]))
  expect(await bodyOf(client, 3)).toBe('<b>')
  expect(countedAbuses(gateway.slots)).toEqual({ http2LargeHeads: 1 })
})

test.each([
  ['on', true, 'h2'],
  ['off', false, 'http/1.1'],
  ['http-only', true, 'http/1.1'],
  ['https-only', false, 'h2'],
] as const)(
  'with --http2 %s, plain HTTP/2 is %s and TLS agrees on %s',
  async (mode, isPlain, agreed) => {
    const { gateway } = await stage(mode)
    const authority = await TestAuthority.make('servers')
    gateway.adopt({ kind: 'Certificate', name: 'a', spec: await authority.issue(['a.test']) })
    const plain = await openRaw(gateway.port)
    const options = { servername: 'a.test', ca: authority.pem, ALPNProtocols: ['h2', 'http/1.1'] }
    const secure = connect({ port: gateway.httpsPort ?? 0, host: '127.0.0.1', ...options })
    closing.push(
      () => void plain.destroy(),
      () => void secure.destroy(),
    )
    await new Promise((resolve) => secure.once('secureConnect', resolve))
    expect(secure.alpnProtocol).toBe(agreed)
    plain.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
    const response = await readUntil(plain, (text) => text.length >= 9)
    expect(response.startsWith('HTTP/1.1 ')).toBe(!isPlain)
  },
)

test('9.2.1: a TLS renegotiation ends the connection', async () => {
  const { gateway } = await stage()
  const authority = await TestAuthority.make('servers')
  gateway.adopt({ kind: 'Certificate', name: 'a', spec: await authority.issue(['a.test']) })
  const options = { servername: 'a.test', ca: authority.pem, ALPNProtocols: ['h2'] }
  const socket = connect({
    port: gateway.httpsPort ?? 0,
    host: '127.0.0.1',
    maxVersion: 'TLSv1.2',
    ...options,
  })
  closing.push(() => void socket.destroy())
  socket.on('error', () => {})
  socket.write(Buffer.concat([PREFACE, frame(FRAME.SETTINGS, 0, 0)]))
  await new Promise((resolve) => socket.once('data', resolve))
  const outcome = await new Promise((resolve) => {
    socket.once('close', () => resolve('closed'))
    socket.renegotiate({}, (error) => resolve(error === null ? 'renegotiated' : 'closed'))
  })
  expect(outcome).toBe('closed')
})
