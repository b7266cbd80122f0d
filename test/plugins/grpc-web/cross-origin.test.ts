// Goal: without `cors`, pages of other origins gain only calls that carry none of the user's credentials. Method: requests with the
// headers that browsers send after a preflight.
import { connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import type { ApiSpec } from '../../../shared/definitions/api.ts'
import { api } from '../../gateway/support/definitions.ts'
import { fetchHttp2 } from '../../gateway/support/http2-client.ts'
import { startImpatientWorker, type OneWorker } from '../../gateway/support/one-worker.ts'
import { TestAuthority } from '../../gateway/support/test-authority.ts'
import { BINARY, call, framed, grpcTarget, webGateway } from './support.ts'

const FOREIGN = { origin: 'https://foreign.example.com' }

/** Sends a POST that is not a call, and returns its status. */
async function postJson({ url }: OneWorker, headers: Record<string, string>): Promise<number> {
  const session = connect(url)
  onTestFinished(() => session.destroy())
  const head = { ':method': 'POST', 'content-type': 'application/json', ...headers }
  return (await fetchHttp2(session, head, '{}')).status
}

test('a page of another origin cannot use the preflight for a POST that is not a call', async () => {
  const target = await grpcTarget()
  const gateway = await webGateway(target.upstream)
  for (const headers of [
    FOREIGN,
    { origin: 'null' },
    { ...FOREIGN, 'sec-fetch-mode': 'cors', 'sec-fetch-site': 'same-site', 'x-grpc-web': '1' },
  ])
    expect(await postJson(gateway, headers)).toBe(403)
  expect(target.requests).toEqual([])
  for (const headers of [
    {},
    { origin: gateway.url },
    // A proxy has changed the scheme or the host.
    { ...FOREIGN, 'sec-fetch-site': 'same-origin' },
    // A form needs no preflight.
    { ...FOREIGN, 'sec-fetch-mode': 'navigate', 'sec-fetch-site': 'cross-site' },
  ])
    expect(await postJson(gateway, headers)).toBe(200)
})

test('an internal API accepts the origins of the API that calls it', async () => {
  const { upstream } = await grpcTarget()
  const inner = api('inner', '/', upstream, { internal: true, plugins: { 'grpc-web': {} } })
  const plugins = { 'grpc-web': false as const, cors: { origins: [FOREIGN.origin] } }
  const gateway = await webGateway({ api: 'inner' }, { plugins }, inner)
  expect(await postJson(gateway, FOREIGN)).toBe(200)
  expect(await postJson(gateway, { origin: gateway.url })).toBe(200)
  expect(await postJson(gateway, { origin: 'https://other.example.com' })).toBe(403)
  const twice = await webGateway({ api: 'inner' }, {}, inner)
  expect((await call(twice, { headers: FOREIGN })).trailers['grpc-status']).toBe('0')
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
  const worker = await startImpatientWorker(
    { https: {} },
    { kind: 'Certificate', name: 'web', spec },
    api('a', '/', target.upstream, { plugins: { 'grpc-web': {}, ...more } }),
  )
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
  const gateway = await webGateway((await grpcTarget()).upstream, { routes })
  const path = '/test.Other/Say'
  const headers = { ...FOREIGN, 'access-control-request-method': 'POST' }
  expect((await fetch(gateway.url + path, { method: 'OPTIONS', headers })).status).toBe(204)
  expect((await call(gateway, { path, headers: FOREIGN })).headers).toMatchObject({
    'grpc-status': '12',
    'access-control-allow-origin': '*',
    'access-control-expose-headers': expect.stringContaining('grpc-status'),
  })
})
