// @module-tag slow
/**
 * Goal: trailers cannot contain what the gateway removes from heads or sets itself. Method: all combinations of
 * HTTP/1.1 and HTTP/2 clients and targets. The target keeps the received trailers.
 */
import '../kit/test-plugins.ts'
import { connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { consumer, withKey } from './support/plugin-bench.ts'
import { api } from './support/definitions.ts'
import { responseOf } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker } from './support/one-worker.ts'
import { sendRaw } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'
import { type Trailers, benchTo, send, HARMLESS, WAYS } from './support/trailer-bench.ts'

const FORGED = {
  'X-Consumer-Name': 'bob',
  X_Consumer_Name: 'bob',
  'X-Consumer-Credential': 'main',
  'X-Consumer-Roles': 'admin',
  Authorization: 'Basic Ym9iOmJvYg==',
  Cookie: 'session=bob',
  'X-Real-IP': '10.0.0.1',
  X_Real_IP: '10.0.0.1',
  Forwarded: 'for=10.0.0.1',
  'If-Match': '*',
  'Content-Type': 'text/html',
}

function lowered(fields: Trailers): Trailers {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name.toLowerCase(), value]),
  )
}

test.for(WAYS)(
  'from %s to %s nothing passes in trailers that is stripped from a head',
  async ([from, to]) => {
    const bench = await benchTo(to)
    expect(await send(bench, from, lowered({ ...FORGED, ...HARMLESS }))).toBe(200)
    expect(bench.came).toEqual([expect.objectContaining(HARMLESS)])
    expect(Object.keys(bench.came[0] ?? {}).toSorted()).toEqual(Object.keys(HARMLESS).toSorted())
  },
)

test('trailers cannot contain fields that the gateway sets in heads, except for a request id', async () => {
  const target = await startTarget((request, response) => {
    request.resume().on('end', () => response.end())
  })
  onTestFinished(() => target.close())
  const plugins = { 'test-key': {} }
  const gateway = await startOneWorker(
    api('a', '/', { targets: [{ url: target.url }] }, { plugins }),
    consumer('ada', { ...withKey('k-ada'), roles: ['buyer'] }),
  )
  onTestFinished(() => gateway.stop())
  const bench = { gateway, came: [] }
  // A tracer would set `traceparent`.
  const head = { 'x-api-key': 'k-ada' }
  expect(await send(bench, 'http1', {}, { ...head, traceparent: 'any' })).toBe(200)
  const framing = ['host', 'transfer-encoding', 'connection']
  const added = Object.keys(target.requests[0]?.headers ?? {}).filter((n) => !framing.includes(n))
  expect(added).toEqual(expect.arrayContaining(['via', 'traceparent', 'x-consumer-roles']))
  const passed: string[] = []
  for (const name of added) {
    const status = await send(bench, 'http1', { [name]: 'forged', 'x-sum': '1' }, head)
    // Some are refused with the request.
    if (status !== 400 && name in (target.requests.at(-1)?.trailers ?? {})) passed.push(name)
  }
  expect(passed).toEqual(['x-request-id'])
})

test('fields that belong to the connection do not pass in trailers', async () => {
  const bench = await benchTo('http1')
  expect(await send(bench, 'http1', { 'X-Hop': '1', 'X-Sum': '1' })).toBe(200)
  expect(bench.came).toEqual([{ 'x-sum': '1' }])
})

test('a mirror gets the same trailers as the target', async () => {
  const mirrored = await startTarget((request, response) => {
    request.resume().on('end', () => response.end())
  })
  onTestFinished(() => mirrored.close())
  const bench = await benchTo(
    'http1',
    {
      routes: [{ path: '/', mirror: { upstream: 'copy' } }],
    },
    { kind: 'Upstream', name: 'copy', spec: { targets: [{ url: mirrored.url }] } },
  )
  expect(await send(bench, 'http1', { ...FORGED, 'X-Sum': '1' })).toBe(200)
  const [request] = mirrored.requests
  await new Promise((resolve) =>
    request?.complete === true ? resolve(0) : request?.on('end', resolve),
  )
  expect(request?.trailers).toEqual({ 'x-sum': '1' })
})

const FRAMING = { 'Content-Length': '1', 'Transfer-Encoding': 'chunked', Host: 'b', Trailer: 'x' }

test('framing and routing fields are removed from request trailers, and the request passes', async () => {
  const bench = await benchTo('http1')
  const named = { 'X-Real-IP': '10.0.0.1', 'X-Forwarded-For': '10.0.0.1', X_Real_IP: '10.0.0.1' }
  expect(await send(bench, 'http1', { ...FRAMING, ...named, 'X-Sum': '1' })).toBe(200)
  expect(bench.came).toEqual([{ 'x-sum': '1' }])
})

test('a request id in the trailers passes, and is not merged into the headers', async () => {
  const target = await startTarget((request, response) => {
    request.resume().on('end', () => response.end('ok'))
  })
  onTestFinished(() => target.close())
  const gateway = await startOneWorker(api('a', '/', { targets: [{ url: target.url }] }))
  onTestFinished(() => gateway.stop())
  const head = { 'X-Request-Id': 'in-head' }
  const bench = { gateway, came: [] }
  expect(await send(bench, 'http1', { 'X-Request-Id': 'in-trailers' }, head)).toBe(200)
  const [request] = target.requests
  expect(request?.headers['x-request-id']).toBe('in-head')
  expect(request?.trailers).toEqual({ 'x-request-id': 'in-trailers' })
})

test('such fields are removed from response trailers, and others stay', async () => {
  const lines = Object.entries({
    ...FRAMING,
    'Content-Type': 'a/b',
    'X-Request-Id': 'a',
    Date: 'd',
  })
    .map(([name, value]) => `${name}: ${value}\r\n`)
    .join('')
  const target = await startRawTarget((socket) => {
    socket.end(`HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n${lines}\r\n`)
  })
  onTestFinished(() => target.close())
  const gateway = await startOneWorker(api('a', '/', { targets: [{ url: target.url }] }))
  onTestFinished(() => gateway.stop())
  const answer = await sendRaw(
    gateway.port,
    'GET / HTTP/1.1\r\nHost: a.test\r\nTE: trailers\r\nConnection: close, TE\r\n\r\n',
  )
  expect(answer).toMatch(/\r\n2\r\nhi\r\n0\r\nX-Request-Id: a\r\nDate: d\r\n\r\n$/)
})

test('a gRPC call keeps its status when the server sends an id in its trailers', async () => {
  const target = await startHttp2Target((stream) => {
    stream.on('wantTrailers', () =>
      stream.sendTrailers({ 'grpc-status': '0', 'x-request-id': 'a' }),
    )
    stream.respond(
      { ':status': 200, 'content-type': 'application/grpc' },
      { waitForTrailers: true },
    )
    stream.end('message')
  })
  onTestFinished(() => target.close())
  const upstream = { targets: [{ url: target.url }], protocol: 'http2' as const }
  const gateway = await startOneWorker(api('a', '/', upstream))
  onTestFinished(() => gateway.stop())
  const session = connect(gateway.url)
  onTestFinished(() => session.destroy())
  const stream = session.request({
    ':method': 'POST',
    'content-type': 'application/grpc',
    te: 'trailers',
  })
  const trailers = new Promise((resolve) => {
    stream.once('trailers', resolve)
  })
  stream.end()
  expect((await responseOf(stream)).status).toBe(200)
  expect(await trailers).toMatchObject({ 'grpc-status': '0', 'x-request-id': 'a' })
})

test.for(WAYS)(
  'from %s to %s the credential of an authenticator does not pass',
  async ([from, to]) => {
    const plugins = { 'test-key': { header: 'x-shop-key' } }
    const bench = await benchTo(to, { plugins }, consumer('ada', withKey('k-ada')))
    const trailers = { 'x-shop-key': 'other', 'x-consumer-name': 'bob', ...HARMLESS }
    expect(await send(bench, from, trailers, { 'x-shop-key': 'k-ada' })).toBe(200)
    expect(Object.keys(bench.came[0] ?? {}).toSorted()).toEqual(Object.keys(HARMLESS).toSorted())
  },
)
