/**
 * Goal: trailers cannot contain what the gateway removes from heads or sets itself. Method: all combinations of
 * HTTP/1.1 and HTTP/2 clients and targets. The target keeps the received trailers.
 */
import { connect, type IncomingHttpHeaders } from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { consumer, withKey } from './support/plugin-bench.ts'
import { api } from './support/definitions.ts'
import { responseOf } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { sendRaw } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Protocol = 'http1' | 'http2'
type Trailers = Readonly<Record<string, string>>

/** A gateway whose target keeps the trailers of each request. */
type Bench = { readonly gateway: OneWorker; readonly came: (IncomingHttpHeaders | string[])[] }

async function benchTo(
  protocol: Protocol,
  spec: Partial<ApiSpec> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<Bench> {
  const came: Bench['came'] = []
  const target =
    protocol === 'http1'
      ? await startTarget((request, response) => {
          request.resume().on('end', () => {
            came.push(request.trailers)
            response.end('ok')
          })
        })
      : await startHttp2Target((stream) => {
          let given: IncomingHttpHeaders = {}
          stream.on('trailers', (trailers) => {
            given = trailers
          })
          stream.resume().on('end', () => {
            came.push(given)
            stream.respond({ ':status': 200 })
            stream.end('ok')
          })
        })
  closing.push(() => target.close())
  const upstream = { targets: [{ url: target.url }], protocol }
  const gateway = await startOneWorker(api('a', '/', upstream, spec), ...definitions)
  closing.push(() => gateway.stop())
  return { gateway, came }
}

/** Sends a body with trailers, and returns the status. */
async function send(
  { gateway }: Bench,
  protocol: Protocol,
  trailers: Trailers,
  head: Trailers = {},
): Promise<number> {
  if (protocol === 'http1') {
    const linesOf = (fields: Trailers): string =>
      Object.entries(fields)
        .map(([name, value]) => `${name}: ${value}\r\n`)
        .join('')
    const answer = await sendRaw(
      gateway.port,
      `POST / HTTP/1.1\r\nHost: a.test\r\nTransfer-Encoding: chunked\r\n${linesOf(head)}` +
        `Connection: close, X-Hop\r\n\r\n2\r\nhi\r\n0\r\n${linesOf(trailers)}\r\n`,
    )
    return Number(answer.slice(9, 12))
  }
  const session = connect(gateway.url)
  closing.push(() => session.destroy())
  const stream = session.request({ ':method': 'POST', ...head }, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers(trailers))
  stream.end('hi')
  return (await responseOf(stream)).status
}

const HARMLESS = { 'x-checksum': 'abc', 'grpc-status': '0', 'content-digest': 'sha-256=:YQ==:' }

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

const WAYS = [
  ['http1', 'http1'],
  ['http1', 'http2'],
  ['http2', 'http1'],
  ['http2', 'http2'],
] as const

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

test.for(WAYS)(
  'from %s to %s credentials and names of the plugins do not pass, whatever the target gets in the head',
  async ([from, to]) => {
    const plugins: ApiSpec['plugins'] = {
      'key-auth': { header: 'X-Shop-Key', keep: true },
      jwt: { keys: [{ jwks: 'http://127.0.0.1:1/' }], header: 'X-Token' },
      mtls: { proxies: { networks: ['10.0.0.0/8'], header: 'X-Certificate' } },
      hmac: {},
      authentication: { headers: { consumer: 'X-Who', labels: { team: 'X-Team' } } },
    }
    const bench = await benchTo(to, { plugins }, consumer('ada', withKey('k-ada')))
    const trailers = {
      'x-shop-key': 'other',
      'x-token': 'e30.e30.',
      'x-certificate': 'MII',
      signature: 'a=:YQ==:',
      'signature-input': 'a=()',
      'x-who': 'bob',
      'x-consumer-name': 'bob',
      'x-team': 'admins',
    }
    const head = { 'x-shop-key': 'k-ada' }
    expect(await send(bench, from, { ...trailers, ...HARMLESS }, head)).toBe(200)
    expect(Object.keys(bench.came[0] ?? {}).toSorted()).toEqual(Object.keys(HARMLESS).toSorted())
  },
)

test('trailers cannot contain fields that the gateway sets in heads, except for a request id', async () => {
  const target = await startTarget((request, response) => {
    request.resume().on('end', () => response.end())
  })
  closing.push(() => target.close())
  const plugins = { 'key-auth': {} }
  const gateway = await startOneWorker(
    api('a', '/', { targets: [{ url: target.url }] }, { plugins }),
    consumer('ada', { ...withKey('k-ada'), roles: ['buyer'] }),
  )
  closing.push(() => gateway.stop())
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

test("a target's trailers cannot contain CORS fields", async () => {
  const target = await startTarget((_request, response) => {
    response.write('ok')
    response.addTrailers({ 'Access-Control-Allow-Origin': 'https://evil.test', 'X-Sum': '1' })
    response.end()
  })
  closing.push(() => target.close())
  const plugins = { cors: { origins: ['https://shop.test'] } }
  const gateway = await startOneWorker(
    api('a', '/', { targets: [{ url: target.url }] }, { plugins }),
  )
  closing.push(() => gateway.stop())
  const answer = await sendRaw(
    gateway.port,
    'GET / HTTP/1.1\r\nHost: a.test\r\nOrigin: https://evil.test\r\nTE: trailers\r\nConnection: close\r\n\r\n',
  )
  expect(answer).toMatch(/\r\n0\r\nX-Sum: 1\r\n\r\n$/)
  expect(answer).not.toMatch(/access-control/i)
})

test('a mirror gets the same trailers as the target', async () => {
  const mirrored = await startTarget((request, response) => {
    request.resume().on('end', () => response.end())
  })
  closing.push(() => mirrored.close())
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
  closing.push(() => target.close())
  const gateway = await startOneWorker(api('a', '/', { targets: [{ url: target.url }] }))
  closing.push(() => gateway.stop())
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
  closing.push(() => target.close())
  const gateway = await startOneWorker(api('a', '/', { targets: [{ url: target.url }] }))
  closing.push(() => gateway.stop())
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
  closing.push(() => target.close())
  const upstream = { targets: [{ url: target.url }], protocol: 'http2' as const }
  const gateway = await startOneWorker(api('a', '/', upstream))
  closing.push(() => gateway.stop())
  const session = connect(gateway.url)
  closing.push(() => session.destroy())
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
