// Goal: clients of gRPC-Web and Connect can read the errors of a gateway that has no plugin for them. Method: hand-written requests.
// The real clients are in plugins/grpc-web/test/browser.real.test.ts.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { BINARY, call, framed, TEXT } from '../../support/grpc-web.ts'
import { connectHttp2, fetchHttp2 } from '../../support/http2-client.ts'
import { gatewayWith, RPC_HEADERS } from './rpc-headers.ts'

test.each<[string, number, number, string, Partial<ApiSpec>]>([
  ['API_KEY_MISSING', 401, 16, 'unauthenticated', { plugins: { 'test-key': {} } }],
  ['ACCESS_DENIED', 403, 7, 'permission_denied', { plugins: { 'test-guard': {} } }],
  ['NOT_FOUND', 404, 12, 'unimplemented', { routes: [{ path: '/other' }] }],
  ['BODY_TOO_LARGE', 413, 8, 'resource_exhausted', { plugins: { 'test-guard': { bytesMax: 1 } } }],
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
  const gateway = await gatewayWith({ plugins: { 'test-guard': { gone: true } } })
  for (const type of [BINARY, 'application/grpc']) {
    const { headers } = await call(gateway, { http: 2, type })
    expect(headers).toMatchObject({
      'grpc-status': '13',
      'grpc-message': expect.stringMatching(/^TEST_GONE/),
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

test.each(RPC_HEADERS)('%j changes only the errors of POST requests', async (headers) => {
  const session = await connectHttp2((await gatewayWith({ plugins: { 'test-key': {} } })).url)
  onTestFinished(() => session.destroy())
  for (const method of ['GET', 'PUT', 'DELETE', 'OPTIONS']) {
    const { status, body } = await fetchHttp2(session, { ':method': method, ...headers }, '')
    expect([method, status, body]).toEqual([method, 401, expect.stringMatching(/^\{"error":/)])
  }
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
