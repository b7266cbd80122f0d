// Goal: without `cors`, pages of other origins cannot call. Method: requests with the headers that browsers send.
import { connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { api, testGateway } from 'raftway/testing'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { fetchHttp2 } from '#test/gateway/support/http2-client.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { BINARY, call, framed, grpcTarget, webGateway } from '#test/gateway/support/grpc-web.ts'

const FOREIGN = { origin: 'https://foreign.example.com' }

async function statusOf(
  gateway: { readonly url: string },
  headers: Record<string, string>,
): Promise<unknown> {
  return (await call(gateway, { headers })).trailers['grpc-status']
}

test('without cors, only pages of the same origin and other clients can call', async () => {
  const target = await grpcTarget()
  const gateway = await webGateway(target.upstream)
  for (const headers of [
    FOREIGN,
    { origin: 'null' },
    { ...FOREIGN, 'sec-fetch-site': 'same-site' },
  ]) {
    const response = await call(gateway, { headers })
    expect(response.trailers['grpc-message']).toMatch(/^ORIGIN_DENIED/)
    expect(response.headers['access-control-allow-origin']).toBeUndefined()
  }
  expect(target.requests).toEqual([])
  // In the last one, a proxy has changed the scheme or the host.
  for (const headers of [
    {},
    { origin: gateway.url },
    { ...FOREIGN, 'sec-fetch-site': 'same-origin' },
  ])
    expect(await statusOf(gateway, headers)).toBe('0')
})

test('an internal API accepts the origins of the API that calls it', async () => {
  const { upstream } = await grpcTarget()
  const inner = api('inner', '/', upstream, { internal: true, plugins: { 'grpc-web': {} } })
  const plugins = { 'grpc-web': false as const, cors: { origins: [FOREIGN.origin] } }
  const gateway = await webGateway({ api: 'inner' }, { plugins }, inner)
  expect(await statusOf(gateway, FOREIGN)).toBe('0')
  expect(await statusOf(gateway, { origin: gateway.url })).toBe('0')
  expect(await statusOf(gateway, { origin: 'https://other.example.com' })).toBe('7')
})

test.each<[ApiSpec['plugins'], string]>([
  [{}, '7'],
  [{ mtls: {} }, '7'],
  [{ cors: { origins: [FOREIGN.origin] } }, 'forwarded'],
])('with %j, the call of another origin with a client certificate: %s', async (more, outcome) => {
  const authority = await TestAuthority.make('web')
  const clients = { mode: 'ask', authorities: authority.pem } as const
  const spec = { ...(await authority.issue(['localhost'])), clients }
  const target = await grpcTarget()
  const worker = await testGateway({
    definitions: [
      { kind: 'Certificate', name: 'web', spec },
      api('a', '/', target.upstream, { plugins: { 'grpc-web': {}, ...more } }),
    ],
    options: { https: '127.0.0.1:0' },
    clock: Date.now,
  })
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  const { certificate: cert, key } = await authority.issue(['ada.test'])
  const origin = `https://localhost:${worker.httpsPort}`
  const session = connect(origin, { ca: authority.pem, cert, key })
  onTestFinished(() => session.destroy())
  const statusFrom = async (page: { readonly origin: string }): Promise<unknown> => {
    const head = { ':method': 'POST', 'content-type': BINARY, ...page }
    return (await fetchHttp2(session, head, framed('a'))).headers['grpc-status'] ?? 'forwarded'
  }
  expect(await statusFrom(FOREIGN)).toBe(outcome)
  expect(await statusFrom({ origin })).not.toBe('7')
})

test('with mtls, another origin is refused even if a proxy ends TLS', async () => {
  const gateway = await webGateway((await grpcTarget()).upstream, { plugins: { mtls: {} } })
  expect((await call(gateway, { headers: FOREIGN })).trailers).toMatchObject({
    'grpc-status': '7',
    'grpc-message': expect.stringMatching(/^ORIGIN_DENIED/),
  })
})

test('a last route with reply lets a page read the error for an unknown service', async () => {
  const routes = [{ path: '/test.Echo/' }, { path: '/', plugins: { reply: { status: 404 } } }]
  const gateway = await webGateway((await grpcTarget()).upstream, {
    routes,
    plugins: { cors: { origins: ['*'] } },
  })
  const path = '/test.Other/Say'
  const headers = { ...FOREIGN, 'access-control-request-method': 'POST' }
  expect((await fetch(gateway.url + path, { method: 'OPTIONS', headers })).status).toBe(204)
  expect((await call(gateway, { path, headers: FOREIGN })).headers).toMatchObject({
    'grpc-status': '12',
    'access-control-allow-origin': '*',
    'access-control-expose-headers': expect.stringContaining('grpc-status'),
  })
})
