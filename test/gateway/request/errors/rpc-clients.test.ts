// Goal: clients of gRPC-Web and Connect can read the errors of a gateway that has no plugin for them. Method: hand-written requests.
// The real clients are in test/plugins/grpc-web/browser.real.test.ts.
import { expect, onTestFinished, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { BINARY, call, framed, grpcTarget, respond, TEXT } from '../../support/grpc-web.ts'
import { api, targets } from '../../support/definitions.ts'
import { connectHttp2, fetchHttp2 } from '../../support/http2-client.ts'
import { startOneWorker, type OneWorker } from '../../support/one-worker.ts'
import { deadUrl, startTarget } from '../../support/target.ts'

async function gatewayWith(spec: Partial<ApiSpec>): Promise<OneWorker> {
  const worker = await startOneWorker(api('a', '/', targets(await deadUrl()), spec))
  onTestFinished(() => worker.stop())
  return worker
}

test.each<[string, number, number, string, Partial<ApiSpec>]>([
  ['API_KEY_MISSING', 401, 16, 'unauthenticated', { plugins: { 'key-auth': {} } }],
  [
    'ACCESS_DENIED',
    403,
    7,
    'permission_denied',
    { plugins: { 'ip-deny': { networks: ['127.0.0.0/8'] } } },
  ],
  ['NOT_FOUND', 404, 12, 'unimplemented', { routes: [{ path: '/other' }] }],
  ['BODY_TOO_LARGE', 413, 8, 'resource_exhausted', { plugins: { buffer: { bytesMax: 1 } } }],
  ['UPSTREAM_UNREACHABLE', 502, 14, 'unavailable', { errors: { format: 'xml' } }],
])('%s is readable in each protocol', async (code, status, number, name, spec) => {
  const gateway = await gatewayWith(spec)
  const message = expect.stringMatching(`^${code}: \\w`)
  for (const [http, type] of [
    [1, TEXT],
    [2, BINARY],
  ] as const) {
    expect(await call(gateway, { http, type })).toMatchObject({
      status: 200,
      headers: { 'content-type': type, 'grpc-status': `${number}`, 'grpc-message': message },
    })
  }
  const post = (headers: Record<string, string>) =>
    fetch(gateway.url, { method: 'POST', headers, body: '{}' })
  const unary = await post({ 'content-type': 'application/proto', 'connect-protocol-version': '1' })
  expect([unary.status, unary.headers.get('content-type')]).toEqual([status, 'application/json'])
  expect(await unary.json()).toEqual({ code: name, message })
  const stream = await post({ 'content-type': 'application/connect+json' })
  expect([stream.status, stream.headers.get('content-type')]).toEqual([
    200,
    'application/connect+json',
  ])
  const body = Buffer.from(await stream.arrayBuffer())
  expect(body).toEqual(framed(body.subarray(5), 2))
  expect(JSON.parse(String(body.subarray(5)))).toEqual({ error: { code: name, message } })
  expect(gateway.allRecords()).toMatchObject(Array.from({ length: 4 }, () => ({ status, code })))
})

test("an error with a plugin's own code is readable, also for native gRPC", async () => {
  const deprecation = {
    since: '2020-01-01T00:00:00Z',
    sunset: '2021-01-01T00:00:00Z',
    refuse: true,
  }
  const gateway = await gatewayWith({ plugins: { deprecation } })
  for (const type of [BINARY, 'application/grpc']) {
    const { headers } = await call(gateway, { http: 2, type })
    expect(headers).toMatchObject({
      'grpc-status': '13',
      'grpc-message': expect.stringMatching(/^GONE/),
    })
  }
})

test('a GET of Connect is recognized by its query', async () => {
  const { url } = await gatewayWith({})
  const headers = { 'content-type': 'application/connect+json' }
  expect((await fetch(`${url}/a?connect=v1`, { headers })).status).toBe(502)
  expect(await (await fetch(`${url}/a?encoding=json&connect=v1`)).json()).toMatchObject({
    code: 'unavailable',
  })
  expect(await (await fetch(`${url}/a?reconnect=v1`)).json()).toHaveProperty('error.code')
})

const RPC_HEADERS: readonly Record<string, string>[] = [
  { 'content-type': 'application/connect+json' },
  { 'content-type': 'application/grpc' },
  { 'content-type': BINARY },
  { 'connect-protocol-version': '1' },
]

test.each(RPC_HEADERS)('%j changes only the errors of POST requests', async (headers) => {
  const session = await connectHttp2((await gatewayWith({ plugins: { 'key-auth': {} } })).url)
  onTestFinished(() => session.destroy())
  for (const method of ['GET', 'PUT', 'DELETE', 'OPTIONS']) {
    const { status, body } = await fetchHttp2(session, { ':method': method, ...headers }, '')
    expect([method, status, body]).toEqual([method, 401, expect.stringMatching(/^\{"error":/)])
  }
})

test('a content type cannot turn the refusal of a gateway into a permission for forward-auth', async () => {
  const service = await gatewayWith({ plugins: { 'key-auth': {} } })
  const plugins = { 'forward-auth': { url: service.url }, reply: { status: 200 } }
  const { url } = await gatewayWith({ plugins })
  for (const headers of RPC_HEADERS) expect((await fetch(url, { headers })).status).toBe(401)
})

test('a content type cannot put the error of an internal API into the cache', async () => {
  const gateway = await gatewayWith({})
  gateway.adopt(
    api('inner', '/', targets(await deadUrl()), { internal: true }),
    api('a', '/', { api: 'inner' }, { plugins: { cache: { defaultSeconds: 60 } } }),
  )
  for (const headers of RPC_HEADERS) {
    await (await fetch(gateway.url, { headers })).arrayBuffer()
    expect((await fetch(gateway.url)).status).toBe(502)
  }
})

test('a page can read the error of an internal API if the calling API has cors', async () => {
  const origin = 'https://app.example.com'
  const gateway = await gatewayWith({})
  gateway.adopt(
    api('inner', '/', targets(await deadUrl()), { internal: true }),
    api('a', '/', { api: 'inner' }, { plugins: { cors: { origins: [origin] } } }),
  )
  expect((await call(gateway, { headers: { origin } })).headers).toMatchObject({
    'grpc-status': '14',
    'access-control-expose-headers': expect.stringContaining('grpc-status, grpc-message'),
  })
})

test.each([1, 2] as const)(
  'the listener of HTTP/%i refuses too many headers with a status',
  async (http) => {
    const headers = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`x-${at}`, 'a']))
    const { trailers } = await call(await gatewayWith({}), { http, headers })
    expect(trailers).toMatchObject({
      'grpc-status': '8',
      'grpc-message': expect.stringMatching(/^HEAD/),
    })
  },
)

test('a refusal of forward-auth gives a status, and not the login page', async () => {
  const service = await startTarget((_request, response) => response.writeHead(401).end('<p>'))
  onTestFinished(() => service.close())
  const plugins = { 'forward-auth': { url: service.url, loginUrl: 'https://login.example.com/' } }
  const { trailers } = await call(await gatewayWith({ plugins }))
  expect(trailers).toMatchObject({ 'grpc-status': '16', 'grpc-message': 'HTTP 401' })
})

test('an error that replaces a complete response is readable', async () => {
  const target = await startTarget((_request, response) => response.end('ok'))
  onTestFinished(() => target.close())
  const plugins = { script: { source: "function responseBody() { throw new Error('no') }" } }
  const { trailers } = await call(await gatewayWith({ upstream: targets(target.url), plugins }))
  expect(trailers['grpc-status']).toBe('13')
})

test("an error that replaces a complete gRPC response is not followed by the target's status", async () => {
  const { upstream } = await grpcTarget((stream) => {
    respond(stream)
    stream.end()
  })
  const source = "function responseHead() { throw new Error('no') }"
  const gateway = await gatewayWith({ upstream, plugins: { script: { source } } })
  const session = await connectHttp2(gateway.url)
  onTestFinished(() => session.destroy())
  // The script usually fails after the response has ended, but not always.
  for (let i = 0; i < 10; i++) {
    const { headers, trailers } = await fetchHttp2(
      session,
      { ':method': 'POST', 'content-type': 'application/grpc' },
      'x',
    )
    expect([headers['grpc-status'], trailers['grpc-status']]).toEqual(['13', undefined])
  }
})
