// Goal: gRPC-Web calls reach a gRPC target, and end with a status whatever happens. Method: hand-written clients and targets, which
// show every byte. The real clients are in browser.real.test.ts.
// @module-tag slow
import { createHmac, hash } from 'node:crypto'
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import { constants, type ServerHttp2Stream } from 'node:http2'
import { text as readText } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { api, consumer, targets, withKey } from 'raftway/testing'
import { base64Decoder } from '../base64-decoder.ts'
import { connectHttp2, fetchHttp2 } from '#test/gateway/support/http2-client.ts'
import type { OneWorker } from '#test/gateway/support/one-worker.ts'
import { deadUrl } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import {
  BINARY,
  call,
  echo,
  framed,
  GRPC_HEAD,
  grpcTarget,
  respond,
  TEXT,
  webGateway,
} from '#test/gateway/support/grpc-web.ts'

const OK = {
  status: 200,
  messages: ['hello'],
  trailers: { 'grpc-status': '0', 'x-trailer': 'last' },
}

describe.each([1, 2] as const)('over HTTP/%i', (http) => {
  test.each([
    ['application/grpc-web', 'application/grpc'],
    [BINARY, 'application/grpc+proto'],
    ['application/grpc-web+json', 'application/grpc+json'],
    [TEXT, 'application/grpc'],
    [`${TEXT}+json`, 'application/grpc+json'],
  ])('%s reaches the target as %s', async (type, native) => {
    const target = await grpcTarget()
    const result = await call(await webGateway(target.upstream), { http, type })
    expect(result).toMatchObject({ ...OK, headers: { 'content-type': type, 'x-head': 'first' } })
    expect(target.requests).toMatchObject([
      { 'content-type': native, te: 'trailers', 'grpc-accept-encoding': 'identity' },
    ])
  })

  test('a status without messages stays in the head', async () => {
    const head = { 'grpc-status': '5', 'grpc-message': 'no%20such%20thing' }
    const target = await grpcTarget((stream) =>
      stream.respond({ ...GRPC_HEAD, ...head }, { endStream: true }),
    )
    const result = await call(await webGateway(target.upstream), { http })
    expect(result).toMatchObject({ headers: head, messages: [] })
    expect(result.trailers).toBe(result.headers)
  })

  test('a deadline ends a stream with DEADLINE_EXCEEDED, at the target too', async () => {
    const target = await grpcTarget((stream) => respond(stream))
    const gateway = await webGateway(target.upstream)
    const { trailers } = await call(gateway, {
      http,
      type: TEXT,
      headers: { 'grpc-timeout': '50m' },
    })
    expect(trailers['grpc-status']).toBe('4')
    await until('the end at the target', () => target.ends.length === target.requests.length)
  })

  test('a target that dies between messages gives UNAVAILABLE, and within a message a broken response', async () => {
    const target = await grpcTarget((stream, headers) => {
      respond(stream)
      const sent = Buffer.concat([framed('one'), framed('two')]).subarray(
        0,
        Number(headers['x-bytes']),
      )
      stream.write(sent, () => stream.session?.ping(() => stream.session?.destroy()))
    })
    const gateway = await webGateway(target.upstream)
    const cutAt = (bytes: number) => call(gateway, { http, headers: { 'x-bytes': `${bytes}` } })
    expect(await cutAt(8)).toMatchObject({ messages: ['one'], trailers: { 'grpc-status': '14' } })
    for (const bytes of [9, 13, 15])
      await expect(cutAt(bytes)).rejects.toThrow(/terminated|failed|reset/)
    expect(gateway.allRecords().map(({ code }) => code)).toEqual(
      Array(4).fill('UPSTREAM_UNREACHABLE'),
    )
  })
})

test('a response without grpc-status is an error', async () => {
  const target = await grpcTarget((stream) => {
    stream.respond(GRPC_HEAD)
    stream.end(framed('one'))
  })
  const gateway = await webGateway(target.upstream)
  expect(await call(gateway)).toMatchObject({
    messages: ['one'],
    trailers: { 'grpc-status': '13' },
  })
  expect(gateway.allRecords()).toMatchObject([{ code: 'UPSTREAM_BAD_RESPONSE' }])
})

test('a target that sends a web page, or has no HTTP/2, gives a status', async () => {
  const target = await grpcTarget((stream) =>
    stream.respond({ ':status': 503 }, { endStream: true }),
  )
  expect((await call(await webGateway(target.upstream))).trailers['grpc-status']).toBe('14')
  const { trailers } = await call(await webGateway(targets(target.url)))
  expect(trailers).toMatchObject({
    'grpc-status': '12',
    'grpc-message': expect.stringContaining('UPSTREAM_PROTOCOL'),
  })
})

test('compressed messages keep their flag, and Accept can ask for text', async () => {
  const target = await grpcTarget()
  const gateway = await webGateway(target.upstream)
  const body = framed(gzipSync('hello'), 1)
  const encodings = { 'grpc-encoding': 'gzip', 'grpc-accept-encoding': 'gzip' }
  const headers = { ...encodings, 'content-type': BINARY, accept: TEXT }
  const response = await fetch(gateway.url, { method: 'POST', headers, body: Buffer.from(body) })
  expect(response.headers.get('content-type')).toBe(`${TEXT}+proto`)
  expect(Buffer.from(await response.text(), 'base64').subarray(0, body.length)).toEqual(body)
  expect(target.requests).toMatchObject([encodings])
})

test('base64 may have padding anywhere, and be split at any byte', () => {
  const cuts = fc.array(fc.integer({ min: 1, max: 9 }))
  fc.assert(
    fc.property(fc.array(fc.uint8Array()), cuts, (parts, sizes) => {
      const text = Buffer.from(parts.map((part) => Buffer.from(part).toString('base64')).join(''))
      const decoder = base64Decoder()
      const decoded: Buffer[] = []
      const pass = (bytes: Buffer, from: number, to: number) =>
        decoded.push(bytes.subarray(from, to)) > 0
      let at = 0
      for (const size of [...sizes, Infinity]) {
        const to = Math.min(at + size, text.length)
        expect(decoder.data(text, at, to, pass)).toBe(true)
        at = to
      }
      expect(decoder.end?.(pass)).toBeUndefined()
      expect(Buffer.concat(decoded)).toEqual(Buffer.concat(parts))
    }),
  )
})

test.each(['AAAA!AAA', 'A===', 'AA=A', 'AAAAA', 'AAAAAAé'])(
  'the text %s gets INVALID_ARGUMENT',
  async (body) => {
    const { trailers } = await call(await webGateway((await grpcTarget()).upstream), {
      type: TEXT,
      body,
    })
    expect(trailers).toMatchObject({
      'grpc-status': '3',
      'grpc-message': expect.stringContaining('not padded base64'),
    })
  },
)

test('a signature covers the text as the client sent it', async () => {
  const secret = 'the signing secret of ada'
  const ada = consumer('ada', { credentials: { hmac: [{ keyId: 'ada', secret }] } })
  const plugins = { hmac: { components: ['content-digest'] } }
  const gateway = await webGateway((await grpcTarget()).upstream, { plugins }, ada)
  const digest = `sha-256=:${hash('sha256', framed('hello').toString('base64'), 'base64')}:`
  const input = `("content-digest");created=${Math.floor(Date.now() / 1_000)};keyid="ada"`
  const base = `"content-digest": ${digest}\n"@signature-params": ${input}`
  const signature = `sig1=:${createHmac('sha256', secret).update(base).digest('base64')}:`
  const headers = { 'content-digest': digest, 'signature-input': `sig1=${input}`, signature }
  expect(await call(gateway, { type: TEXT, headers })).toMatchObject(OK)
  const body = framed('other').toString('base64')
  expect((await call(gateway, { type: TEXT, headers, body })).trailers['grpc-status']).toBe('16')
})

async function openStream({ url }: OneWorker): Promise<IncomingMessage> {
  const sent = request(url, { method: 'POST', headers: { 'content-type': TEXT } }).end('AAAAAAA=')
  onTestFinished(() => void sent.destroy())
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return response
}

test('a message arrives before the stream ends, also with compress, and a disconnect cancels the call', async () => {
  const target = await grpcTarget((stream) => {
    respond(stream)
    stream.write(framed('ab'))
  })
  const response = await openStream(
    await webGateway(target.upstream, { plugins: { compress: {} } }),
  )
  expect(String(await once(response, 'data'))).toBe(framed('ab').toString('base64'))
  response.destroy()
  await expect.poll(() => target.ends).toEqual([constants.NGHTTP2_CANCEL])
})

test.each<[string, string, (gateway: OneWorker) => unknown]>([
  ['a drain', 'GATEWAY_STOPPING', (gateway) => gateway.stop({ drainMs: 0 })],
  ['the removal of its route', 'ROUTE_REMOVED', (gateway) => gateway.remove('Api', 'a')],
])('%s ends a stream with a status', async (_name, code, cut) => {
  const target = await grpcTarget((stream) => {
    respond(stream)
    stream.write(framed('a'))
  })
  const gateway = await webGateway(target.upstream)
  const response = await openStream(gateway)
  await once(response, 'readable')
  const [text] = await Promise.all([readText(response), cut(gateway)])
  expect(atob(text)).toContain(`grpc-status: 14\r\ngrpc-message: ${code}`)
})

test('a client that does not read holds the target back', async () => {
  const message = framed(Buffer.alloc(65_531))
  const total = 1_024
  let written = 0
  const pump = (stream: ServerHttp2Stream): void => {
    if (written === total) return void stream.end()
    stream.write(message, () => pump(stream))
    written += 1
  }
  const target = await grpcTarget((stream, headers) => {
    if (headers[':path'] !== '/') return echo(stream)
    respond(stream)
    pump(stream)
  })
  const gateway = await webGateway(target.upstream)
  const response = await openStream(gateway)
  await until('the target stops writing during other calls', async () => {
    const before = written
    for (let i = 0; i < 5; i++) await call(gateway)
    return written === before
  })
  expect(written).toBeLessThan(total / 2)
  await once(response.resume(), 'end')
  expect(written).toBe(total)
})

test('native gRPC and other requests on the route pass unchanged', async () => {
  const target = await grpcTarget()
  const session = await connectHttp2((await webGateway(target.upstream)).url)
  onTestFinished(() => session.destroy())
  for (const type of ['application/grpc', 'application/grpc-webby']) {
    const response = await fetchHttp2(session, { ':method': 'POST', 'content-type': type }, 'abc')
    expect(response).toMatchObject({ body: 'abc', trailers: { 'grpc-status': '0' } })
    expect(response.headers['access-control-allow-origin']).toBeUndefined()
    expect(target.requests.at(-1)?.['content-type']).toBe(type)
  }
})

describe.each([BINARY, TEXT])('%s with other features', (type) => {
  test('compress, cache, buffer, transform and scripts leave a call intact', async () => {
    const target = await grpcTarget()
    const plugins = {
      compress: { types: ['*/*'], bytesMin: 1 },
      cache: { defaultTtl: '1m' },
      buffer: { bytesMax: 100 },
      transform: { response: { template: 'changed' } },
      script: {
        source: "function responseHead(response) { response.headers.set('X-Script', 'ran') }",
      },
    }
    const gateway = await webGateway(target.upstream, { plugins })
    for (const http of [1, 2] as const)
      expect(await call(gateway, { http, type })).toMatchObject({
        ...OK,
        headers: { 'x-script': 'ran' },
      })
    expect(target.requests).toMatchObject([{ 'content-length': '10' }, { 'content-length': '10' }])
  })

  test('keys, rate limits and size limits apply, and records have their HTTP status', async () => {
    const limits = [{ name: 'one', limit: 1, window: '1d' }]
    const plugins = { 'key-auth': {}, 'rate-limit': { limits }, 'size-limit': { bytes: 20 } }
    const gateway = await webGateway(
      (await grpcTarget()).upstream,
      { plugins },
      consumer('ada', withKey('k')),
    )
    const headers = { 'x-api-key': 'k' }
    const statuses = []
    for (const each of [{}, { headers, body: 'A'.repeat(24) }, { headers }, { headers }])
      statuses.push((await call(gateway, { type, ...each })).trailers['grpc-status'])
    expect(statuses).toEqual(['16', '8', '0', '8'])
    expect(gateway.allRecords().map(({ status }) => status)).toEqual([401, 413, 200, 429])
  })

  test('a call is retried after a failed connection, and its mirror gets gRPC', async () => {
    const bodies: Buffer[] = []
    const mirror = await grpcTarget((stream) =>
      stream.on('data', (piece: Buffer) => bodies.push(piece)),
    )
    const { upstream, url } = await grpcTarget()
    const gateway = await webGateway(
      { ...upstream, ...targets(await deadUrl(), url), retries: { attempts: 1 } },
      { routes: [{ path: '/', mirror: { upstream: 'copy' } }] },
      { kind: 'Upstream', name: 'copy', spec: mirror.upstream },
    )
    for (let i = 0; i < 2; i++) expect(await call(gateway, { type })).toMatchObject(OK)
    expect(gateway.allRecords().map(({ attempts }) => attempts)).toContain(2)
    await expect
      .poll(() => Buffer.concat(bodies))
      .toEqual(Buffer.concat([framed('hello'), framed('hello')]))
    expect(mirror.requests[0]?.['content-type']).toMatch(/^application\/grpc(\+proto)?$/)
  })

  test('an internal API gets a gRPC call, and its errors are readable', async () => {
    const inner = api('inner', '/test.Echo/', (await grpcTarget()).upstream, { internal: true })
    const gateway = await webGateway({ api: 'inner' }, {}, inner)
    expect(await call(gateway, { type })).toMatchObject(OK)
    const { trailers } = await call(gateway, { type, path: '/other' })
    expect(trailers).toMatchObject({
      'grpc-status': '12',
      'grpc-message': expect.stringMatching(/^NOT_FOUND/),
    })
  })
})

const APP = 'https://app.example.com'

async function preflight({ url }: OneWorker, origin: string): Promise<Record<string, string>> {
  const headers = {
    origin,
    'access-control-request-method': 'POST',
    'access-control-request-headers': 'x-api-key',
  }
  const response = await fetch(url, { method: 'OPTIONS', headers })
  expect(response.status).toBe(204)
  return Object.fromEntries(
    [...response.headers].filter(([name]) => name.startsWith('access-control-')),
  )
}

test('with cors for any origin, a preflight needs no key, and a page can read the metadata', async () => {
  const target = await grpcTarget((stream) => {
    const cors = { 'access-control-allow-origin': APP, 'access-control-allow-credentials': 'true' }
    stream.respond({ ...GRPC_HEAD, ...cors, 'grpc-status': 5, 'x-why': 'a' }, { endStream: true })
  })
  const plugins = { 'key-auth': {}, cors: { origins: ['*'] } }
  const spec = { routes: [{ path: '/', methods: ['POST'] }], plugins }
  const gateway = await webGateway(target.upstream, spec, consumer('ada', withKey('k')))
  expect(await preflight(gateway, APP)).toMatchObject({ 'access-control-allow-origin': '*' })
  expect(target.requests).toEqual([])
  for (const key of ['k', 'wrong']) {
    const { headers } = await call(gateway, { headers: { origin: APP, 'x-api-key': key } })
    expect(headers['access-control-allow-origin']).toBe('*')
    expect(headers['access-control-allow-credentials']).toBeUndefined()
    expect(headers['access-control-expose-headers']).toMatch(
      key === 'k' ? /grpc-status, x-why/ : /grpc-status/,
    )
  }
})

test('with cors, only its origins may call, and the headers of the protocol are added to its lists', async () => {
  const target = await grpcTarget((stream) =>
    stream.respond({ ...GRPC_HEAD, 'grpc-status': 5, 'x-why': 'a' }, { endStream: true }),
  )
  const cors = {
    origins: [APP],
    credentials: true,
    headers: ['X-Api-Key'],
    exposed: ['X-A'],
    exposedOnly: true,
  }
  const gateway = await webGateway(target.upstream, { plugins: { cors } })
  expect(await preflight(gateway, APP)).toMatchObject({
    'access-control-allow-origin': APP,
    'access-control-allow-headers':
      'X-Api-Key, content-type, grpc-timeout, x-grpc-web, x-user-agent',
  })
  expect((await call(gateway, { headers: { origin: APP } })).headers).toMatchObject({
    'access-control-allow-origin': APP,
    'access-control-allow-credentials': 'true',
    'access-control-expose-headers': 'X-A, grpc-status',
  })
  const origin = 'https://other.example.com'
  expect(await preflight(gateway, origin)).toEqual({})
  expect(Object.keys((await call(gateway, { headers: { origin } })).headers).join()).not.toContain(
    'access-control',
  )
})
