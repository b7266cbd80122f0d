// Goal: a client can always tell a failed call from a successful one. Method: a real gRPC server, and a hand-written one for responses
// that no library sends.
// @module-tag slow
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { gzipSync } from 'node:zlib'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { Metadata } from '@grpc/grpc-js'
import { expect, test } from 'vitest'
import { framed, grpcTarget, GRPC_HEAD, respond } from '#test/gateway/support/grpc-web.ts'
import { until } from '#test/kit/until.ts'
import { DESCRIPTORS, startGateway, startShop, type Stream } from './shop-server.ts'

async function start(handlers: Parameters<typeof startShop>[0]) {
  const shop = await startShop(handlers)
  return { ...shop, ...(await startGateway(shop.upstream)) }
}

/** Encodes a message that has only this field, with a text or another message. */
function field(number: number, value: string | Buffer): Buffer {
  return Buffer.from(new BinaryWriter().tag(number, 2).bytes(Buffer.from(value)).finish())
}

const DENIED = { code: 7, details: 'not for you: 100% é' }
const DENIED_JSON = { code: 7, message: DENIED.details, details: [] }

test('each gRPC status gets its HTTP status', async () => {
  const { send } = await start({
    unary: ({ request }, done) => done({ code: Number(Reflect.get(request, 'id')), details: 'no' }),
  })
  const statuses = []
  for (let code = 1; code <= 16; code++) {
    const { status, json } = await send(`POST /items/${code}:cancel`)
    expect(json).toEqual({ code, message: 'no', details: [] })
    statuses.push(status)
  }
  expect(statuses.join(' ')).toBe('499 500 400 504 404 409 403 429 400 409 400 501 500 503 500 401')
})

test('error details of google.rpc need no descriptor, and unknown ones hide nothing', async () => {
  const detail = (type: string, value: Buffer): Buffer =>
    field(3, Buffer.concat([field(1, `type.googleapis.com/${type}`), field(2, value)]))
  const metadata = new Metadata()
  const known = detail('google.rpc.BadRequest', field(1, field(1, 'name')))
  metadata.set('grpc-status-details-bin', Buffer.concat([known, detail('x.Y', Buffer.from('abc'))]))
  const { send } = await start({ unary: (_call, done) => done({ ...DENIED, metadata }) })
  expect((await send('GET /items/1')).json).toEqual({
    ...DENIED_JSON,
    details: [
      {
        '@type': 'type.googleapis.com/google.rpc.BadRequest',
        fieldViolations: [{ field: 'name' }],
      },
      { '@type': 'type.googleapis.com/x.Y', value: 'YWJj' },
    ],
  })
})

test('headers are metadata in both directions, and trailers become headers', async () => {
  const { calls, send } = await start({
    unary(call, done) {
      call.sendMetadata(Metadata.fromHttp2Headers({ 'x-head': 'first' }))
      done(null, {}, Metadata.fromHttp2Headers({ 'x-cost': '3' }))
    },
  })
  const { headers } = await send('GET /items/1', undefined, { 'x-tenant': 'acme' })
  expect(calls).toMatchObject([{ metadata: { 'x-tenant': 'acme' } }])
  expect(headers).toMatchObject({ 'x-head': 'first', 'content-length': '2' })
  expect(Object.entries(headers).filter(([name]) => name.startsWith('grpc-'))).toEqual([
    ['grpc-trailer-x-cost', '3'],
  ])
})

test('grpc-timeout reaches the server, and ends the call with 504', async () => {
  const deadlines: unknown[] = []
  const { send } = await start({
    unary(call, done) {
      deadlines.push(call.getDeadline())
      if (deadlines.length === 1) done(null, {})
    },
  })
  await send('GET /items/1', undefined, { 'grpc-timeout': '1H' })
  expect(Number(deadlines[0])).toBeLessThan(Infinity)
  expect((await send('GET /items/1', undefined, { 'grpc-timeout': '50m' })).status).toBe(504)
})

test.for<[string, readonly object[], boolean, number, readonly object[]]>([
  ['succeeds', [{ id: 'a' }, {}], false, 200, [{ result: { id: 'a' } }, { result: {} }]],
  ['is empty', [], false, 200, []],
  ['fails after its headers', [], true, 403, [DENIED_JSON]],
  ['fails later', [{ id: 'a' }], true, 200, [{ result: { id: 'a' } }, { error: DENIED_JSON }]],
])('a stream that %s', async ([, messages, fails, status, lines]) => {
  const { send } = await start({
    stream(call) {
      call.sendMetadata(new Metadata())
      for (const message of messages) call.write(message)
      if (fails) call.emit('error', DENIED)
      else call.end()
    },
  })
  const response = await send('GET /watch')
  expect(response.status).toBe(status)
  expect((response.text.match(/.+/g) ?? []).map((line) => JSON.parse(line))).toEqual(lines)
})

test('a stream whose server dies ends with an error line', async () => {
  const { server, url } = await start({ stream: (call) => void call.write({ id: 'a' }) })
  const response = await fetch(`${url}/watch`)
  server.forceShutdown()
  expect(await response.text()).toMatch(/^\{"result":\{"id":"a"\}\}\n\{"error":\{"code":\d+,.*\n$/)
})

test('a stream of HttpBody is exact, and breaks if it fails', async () => {
  const calls: Stream[] = []
  const { url } = await start({
    stream(call) {
      calls.push(call)
      call.write({ content_type: 'text/csv', data: Buffer.from('a,') })
      call.write({ data: Buffer.from('b') })
    },
  })
  const whole = await fetch(`${url}/download`)
  calls[0]?.end()
  expect([whole.headers.get('content-type'), await whole.text()]).toEqual(['text/csv', 'a,b'])
  const broken = await fetch(`${url}/download`)
  calls[1]?.emit('error', DENIED)
  await expect(broken.text()).rejects.toThrow('terminated')
})

test('a client that does not read slows the server down, and its disconnect cancels the call', async () => {
  const message = { id: 'x'.repeat(100_000) }
  let sent = 0
  let isCancelled = false
  const { url, send } = await start({
    stream(call) {
      const fill = (): void => {
        do sent += 1
        while (call.write(message))
      }
      call.on('drain', fill).on('cancelled', () => (isCancelled = true))
      fill()
    },
  })
  const [response] = (await once(get(`${url}/watch`), 'response')) as [IncomingMessage]
  // Each of these calls takes several turns, in which an unpaused stream would advance.
  for (let quiet = 0; quiet < 20; quiet++) {
    const before = sent
    await send('GET /items/1')
    expect(sent).toBeLessThan(500)
    if (sent > before) quiet = 0
  }
  const paused = sent
  response.on('error', () => {}).resume()
  await until('the stream continues', () => sent > paused + 50)
  response.destroy()
  await until('the call is cancelled', () => isCancelled)
})

test('messages that wait for their turn keep their order, and the status comes last', async () => {
  const parts = Array.from({ length: 20_000 }, () => ({ width: 1 }))
  const { send } = await start({
    stream(call) {
      for (let id = 0; id < 12; id++) call.write({ id: String(id), parts: id % 3 ? [] : parts })
      call.emit('error', DENIED)
    },
  })
  for (const { text } of await Promise.all([send('GET /watch'), send('GET /watch')]))
    expect(text.match(/(?<="id":")\d+|"error"/g)?.join()).toBe('0,1,2,3,4,5,6,7,8,9,10,11,"error"')
})

const ITEM = framed(field(1, 'a'))
const OK = { 'grpc-status': 0 }
const BAD = 'UPSTREAM_BAD_RESPONSE'

test.for<[string, Buffer, object, string]>([
  ['no status', ITEM, { 'x-other': '1' }, BAD],
  ['no message', Buffer.alloc(0), OK, BAD],
  ['two messages', Buffer.concat([ITEM, ITEM]), OK, BAD],
  ['a partial message', Buffer.concat([ITEM, ITEM.subarray(0, 6)]), OK, BAD],
  ['a damaged message', framed(Buffer.from([10, 9])), OK, BAD],
  ['a compressed message without an encoding', framed('x', 1), OK, BAD],
  ['the head of a huge message', Buffer.from([0, 1, 0, 0, 0]), OK, 'RESPONSE_TOO_LARGE'],
])('a response with %s gets 502', async ([, body, trailers, code]) => {
  const { upstream } = await grpcTarget((stream) => {
    respond(stream, trailers)
    stream.end(body)
  })
  const response = await (await startGateway(upstream)).send('GET /items/1')
  expect(response).toMatchObject({ status: 502, json: { error: { code } } })
})

test('compressed messages are decompressed, up to bodyBytesMax', async () => {
  const { upstream } = await grpcTarget((stream, headers) => {
    stream.respond({ ...GRPC_HEAD, 'grpc-encoding': 'gzip' }, { waitForTrailers: true })
    stream.once('wantTrailers', () => stream.sendTrailers(OK))
    stream.end(framed(gzipSync(field(1, 'a'.repeat(Number(headers['x-length'])))), 1))
  })
  const plugins = { 'grpc-json': { descriptors: DESCRIPTORS, bodyBytesMax: 100 } }
  const { send } = await startGateway(upstream, { plugins })
  expect((await send('GET /items/1', undefined, { 'x-length': '2' })).json).toEqual({ id: 'aa' })
  expect((await send('GET /items/1', undefined, { 'x-length': '999' })).status).toBe(502)
})

test('an Any of an unknown type keeps its bytes, also within a known one', async () => {
  const attached = (type: string, value: Buffer) =>
    field(19, Buffer.concat([field(1, type), field(2, value)]))
  const { upstream } = await grpcTarget((stream) => {
    respond(stream, OK)
    stream.end(framed(attached('x/shop.Item', attached('x/y.Z', Buffer.from('abc')))))
  })
  expect((await (await startGateway(upstream)).send('GET /items/1')).json).toEqual({
    attachment: { '@type': 'x/shop.Item', attachment: { '@type': 'x/y.Z', value: btoa('abc') } },
  })
})
