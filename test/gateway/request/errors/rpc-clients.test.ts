// Goal: clients of gRPC-Web and Connect can read the errors of a gateway that has no plugin for them. Method: hand-written requests.
// The real clients are in test/plugins/grpc-web/browser.real.test.ts.
import { expect, onTestFinished, test } from 'vitest'
import type { ApiSpec } from '../../../../shared/definitions/api.ts'
import {
  BINARY,
  call,
  framed,
  grpcTarget,
  respond,
  TEXT,
} from '../../../plugins/grpc-web/support.ts'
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
  expect(await (await fetch(`${url}/a?encoding=json&connect=v1`)).json()).toMatchObject({
    code: 'unavailable',
  })
  expect(await (await fetch(`${url}/a?reconnect=v1`)).json()).toHaveProperty('error.code')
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
