// @module-tag slow
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { connect, createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { api, targets } from 'raftway/testing'
import { workerOf } from '#sdk/testing/gateway.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import type { OauthOptions } from '../options.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { until } from '#test/kit/until.ts'
import {
  authorizations,
  clientAt,
  secret,
  startGateway,
  startIssuer,
  startServer,
  type Server,
} from './support.ts'

async function start(oauth: Partial<OauthOptions> = {}, more: PluginSet = {}) {
  const [issuer, target, mirror] = [await startIssuer(), await startServer(), await startServer()]
  const plugins = { 'upstream-auth': { oauth: { ...clientAt(issuer), ...oauth } }, ...more }
  const routes = [{ path: '/' }, { path: '/mirrored', mirror: { upstream: targets(mirror.url) } }]
  const gateway = await startGateway(
    secret('client', 'first-secret', { hosts: [issuer.url, target.url] }),
    api('shop', '/', targets(target.url), { plugins, routes }),
  )
  return { ...gateway, issuer, target, mirror, plugins }
}

function rejecting(token: RegExp): Server['respond'] {
  return ({ headers, body }, response) =>
    response.writeHead(token.test(headers.authorization ?? '') ? 401 : 200).end(body)
}

const as = (token: string): RequestInit => ({ headers: { authorization: `Bearer ${token}` } })

test('concurrent requests share one token, which replaces the header of the client', async () => {
  const { send, issuer, target } = await start({
    scopes: ['a', 'b'],
    audience: 'orders',
    resource: 'urn:x',
    form: { tenant: 't' },
  })
  await Promise.all(Array.from({ length: 10 }, () => send('/', as('own'))))
  expect(authorizations(target)).toEqual(Array(10).fill('Bearer token-1'))
  expect(`http://${target.seen[0]?.headers.host}`).toBe(target.url)
  expect(authorizations(issuer)).toEqual([`Basic ${btoa('gateway:first-secret')}`])
  expect(Object.fromEntries(new URLSearchParams(issuer.seen[0]?.body))).toEqual({
    grant_type: 'client_credentials',
    scope: 'a b',
    audience: 'orders',
    resource: 'urn:x',
    tenant: 't',
  })
})

test('a token is refreshed before it expires, and no request waits for that', async () => {
  const { send, clock, issuer, target } = await start()
  await send()
  const asked = new Promise<ServerResponse>(
    (resolve) => (issuer.respond = (_request, response) => resolve(response)),
  )
  clock.nowMs += 80_000
  await send()
  const response = await asked
  await send()
  expect(authorizations(target)).toEqual(Array(3).fill('Bearer token-1'))
  response.end('{"access_token":"new","token_type":"bearer","scope":null}')
  await expect
    .poll(() => send().then(() => authorizations(target).at(-1)), { interval: 1 })
    .toBe('Bearer new')
  expect(issuer.seen).toHaveLength(2)
})

test('while the issuer fails, the old token serves until it expires, and the issuer is called once per second', async () => {
  const { send, clock, issuer, worker, reason } = await start()
  await send()
  const { respond } = issuer
  issuer.respond = (_request, response) =>
    response.writeHead(401).end('{"error":"invalid_client","error_description":"first-secret"}')
  clock.nowMs += 80_000
  expect((await send()).status).toBe(200)
  await until('the refresh', () => issuer.seen.length === 2)
  expect((await send()).status).toBe(200)
  clock.nowMs += 20_000
  await send()
  await send()
  const calls = issuer.seen.length
  const refused = await send()
  expect(refused).toEqual({ status: 502, body: expect.stringContaining('UPSTREAM_AUTH_FAILED') })
  expect(issuer.seen).toHaveLength(calls)
  expect(reason()).toBe(
    `the token endpoint ${issuer.url}/token responded with 401 (invalid_client)`,
  )
  expect(JSON.stringify([refused, worker.records(), worker.warnings, worker.logs])).not.toMatch(
    /first-secret|token-1/,
  )
  issuer.respond = respond
  clock.nowMs += 60_000
  expect((await send()).status).toBe(200)
})

test.each([
  '{}',
  'null',
  '<html>',
  '{"access_token":"a\\r\\nX: y"}',
  '{"access_token":"a","token_type":"DPoP"}',
])('the token response %s fails the request', async (body) => {
  const { send, issuer, target } = await start()
  issuer.respond = (_request, response) => response.end(body)
  expect([(await send()).status, target.seen]).toEqual([502, []])
})

test.each(['BearerToken', 'JWT', 'access_token'])(
  'a token of the type %s is sent as Bearer',
  async (type) => {
    const { send, issuer, target } = await start()
    issuer.respond = (_request, response) =>
      response.end(`{"access_token":"a","token_type":"${type}"}`)
    await send()
    expect(authorizations(target)).toEqual(['Bearer a'])
  },
)

test('after a 401, one new token is fetched, and each request is sent again with its body', async () => {
  const { send, issuer, target, mirror } = await start()
  target.respond = rejecting(/token-1/)
  const responses = await Promise.all(
    ['a', 'b', 'c'].map((body) => send('/mirrored', { method: 'POST', body })),
  )
  expect(responses).toEqual(['a', 'b', 'c'].map((body) => ({ status: 200, body })))
  expect(issuer.seen).toHaveLength(2)
  await until('the copies', () => mirror.seen.length === 3)
  expect(mirror.seen.map(({ body }) => body).toSorted()).toEqual(['a', 'b', 'c'])
  expect(JSON.stringify(mirror.seen)).not.toContain('token-')
})

test('with attempts: 0, a request is not sent again, but the next one has a new token', async () => {
  const { send, target, worker, plugins } = await start()
  worker.apply(api('shop', '/', { ...targets(target.url), retries: { attempts: 0 } }, { plugins }))
  target.respond = rejecting(/token-1/)
  expect([(await send()).status, (await send()).status]).toEqual([401, 200])
})

test('a streamed body is not sent again, but the next request has a new token', async () => {
  const { send, target } = await start()
  target.respond = rejecting(/token-1/)
  const upload = { method: 'PUT', body: 'x'.repeat(70_000) }
  expect([(await send('/', upload)).status, (await send('/', upload)).status]).toEqual([401, 200])
  expect(authorizations(target)).toEqual(['Bearer token-1', 'Bearer token-2'])
})

test('a target that always responds with 401 causes at most two more tokens in ten seconds', async () => {
  const { send, clock, issuer, target } = await start()
  target.respond = rejecting(/./)
  expect((await send()).status).toBe(401)
  expect([issuer.seen.length, target.seen.length]).toEqual([2, 2])
  for (let i = 0; i < 10; i++) expect((await send()).status).toBe(401)
  expect([issuer.seen.length, target.seen.length]).toEqual([3, 12])
  clock.nowMs += 10_000
  target.respond = rejecting(/token-3/)
  expect((await send()).status).toBe(200)
})

test('a 401 does not discard a valid token while the issuer is down', async () => {
  const { send, issuer, target } = await start()
  target.respond = ({ url }, response) => response.writeHead(url === '/admin' ? 401 : 200).end()
  await send()
  issuer.respond = (_request, response) => response.writeHead(503).end()
  expect([(await send('/admin')).status, (await send()).status]).toEqual([401, 200])
})

test('a WebSocket handshake gets the token, and is repeated after a 401', async () => {
  const { worker, target } = await start()
  target.respond = rejecting(/token-1/)
  const socket = new WebSocket(worker.url.replace('http', 'ws'))
  const [, response] = await once(socket, 'unexpected-response')
  response.destroy()
  expect(target.seen.map(({ headers }) => [headers.upgrade, headers.authorization])).toEqual([
    ['websocket', 'Bearer token-1'],
    ['websocket', 'Bearer token-2'],
  ])
})

test('a new client secret gets a new token, and a change of the API does not', async () => {
  const { send, worker, issuer, target, plugins } = await start({ clientAuth: 'post' })
  await send()
  worker.apply(api('shop', '/', targets(target.url), { plugins: { ...plugins, compress: {} } }))
  await send()
  worker.apply(secret('client', 'second-secret\n'))
  await send()
  expect(authorizations(target)).toEqual(['Bearer token-1', 'Bearer token-1', 'Bearer token-2'])
  expect(issuer.seen.map(({ body }) => new URLSearchParams(body).get('client_secret'))).toEqual([
    'first-secret',
    'second-secret',
  ])
})

test('exchanged tokens and cached responses are kept apart by the token of the caller', async () => {
  const { send, issuer, target } = await start(
    { exchange: true },
    { cache: {}, headers: { request: { remove: ['Authorization'] } } },
  )
  target.respond = ({ headers }, response) =>
    response.setHeader('cache-control', 'max-age=60').end(headers.authorization)
  const bodies = []
  for (const [path, caller] of [
    ['/a', 'ada'],
    ['/a', 'bob'],
    ['/b', 'ada'],
    ['/a', 'bob'],
  ] as const) {
    bodies.push((await send(path, as(caller))).body)
  }
  expect(bodies).toEqual([1, 2, 1, 2].map((number) => `Bearer token-${number}`))
  expect([issuer.seen.length, target.seen.length]).toEqual([2, 3])
  expect(Object.fromEntries(new URLSearchParams(issuer.seen[0]?.body))).toEqual({
    grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
    subject_token: 'ada',
    subject_token_type: 'urn:ietf:params:oauth:token-type:access_token',
  })
  issuer.respond = (_request, response) =>
    response.writeHead(400).end('{"error":"invalid_request"}')
  expect(await send('/a', as('eve'))).toEqual({
    status: 401,
    body: expect.stringContaining('TOKEN_INVALID'),
  })
  expect(await send('/a')).toEqual({ status: 401, body: expect.stringContaining('TOKEN_MISSING') })
})

test('an exchanged token is not used after the token of the caller has expired', async () => {
  const { send, clock, issuer } = await start({ exchange: {} })
  const subject = as(
    `e30.${Buffer.from(JSON.stringify({ exp: Date.now() / 1_000 + 30 })).toString('base64url')}.x`,
  )
  await send('/', subject)
  issuer.respond = (_request, response) => response.writeHead(400).end('{"error":"invalid_grant"}')
  clock.nowMs += 30_000
  expect((await send('/', subject)).status).toBe(401)
})

test('no token goes to an internal API, or to a host that a shared Secret lacks', async () => {
  const { send, worker, issuer, target, plugins, reason } = await start()
  worker.apply(
    secret('client', 'first-secret'),
    api('outer', '/outer', { api: 'inner' }, { plugins }),
    api('inner', '/', targets(target.url), { internal: true }),
  )
  expect([(await send('/outer')).status, reason()]).toEqual([
    502,
    expect.stringContaining('internal API'),
  ])
  worker.apply(api('outer', '/outer', { api: 'inner' }))
  const shared = secret('client', 'first-secret', { hosts: [issuer.url] })
  expect(() => worker.apply(shared)).toThrow(`do not include ${target.url}`)
  expect([(await send()).status, reason()]).toEqual([
    502,
    expect.stringContaining(`must include ${target.url}`),
  ])
  expect([issuer.seen, target.seen]).toEqual([[], []])
  worker.apply(secret('client', 'first-secret', { hosts: [issuer.url, target.url] }))
  expect((await send()).status).toBe(200)
})

test('the wait for a token ends with the request timeout, and the target is not called later', async () => {
  const { send, worker, issuer, target, plugins } = await start()
  worker.apply(
    api('hasty', '/hasty', { ...targets(target.url), timeouts: { request: '10ms' } }, { plugins }),
  )
  const asked = new Promise<ServerResponse>(
    (resolve) => (issuer.respond = (_request, response) => resolve(response)),
  )
  expect((await send('/hasty')).status).toBe(504)
  ;(await asked).end('{"access_token":"late"}')
  await send('/next')
  expect(target.seen.map(({ url }) => url)).toEqual(['/next'])
  const states = [...workerOf(worker).upstreams.all()].flatMap((live) =>
    live.targets.map(({ state }) => state),
  )
  expect(new Set(states.map(({ inFlight }) => inFlight))).toEqual(new Set([0]))
})

test('the target does not get the token that was exchanged', async () => {
  const { send, target } = await start({ exchange: { header: 'X-Token' } })
  await send('/', { headers: { 'x-token': 'of-the-caller' } })
  expect(authorizations(target)).toEqual(['Bearer token-1'])
  expect(JSON.stringify(target.seen)).not.toContain('of-the-caller')
})

test('a redirect to the name of the target is translated for the client', async () => {
  const { worker, target } = await start()
  target.respond = ({ headers }, response) =>
    response.writeHead(302, { location: `http://${headers.host}/next` }).end()
  const response = await fetch(worker.url, { redirect: 'manual' })
  expect(new URL(response.headers.get('location') ?? '', worker.url).href).toBe(
    `${worker.url}/next`,
  )
})

test('behind the cache, a rejected token of one caller does not fail a concurrent request of another', async () => {
  const { send, worker, issuer, target } = await start(
    { exchange: true },
    { cache: {}, headers: { request: { remove: ['Authorization'] } } },
  )
  target.respond = (_request, response) => response.setHeader('cache-control', 'max-age=60').end()
  const { respond } = issuer
  const asked = new Promise<ServerResponse>(
    (resolve) => (issuer.respond = (_request, response) => resolve(response)),
  )
  const eve = send('/', as('eve'))
  const response = await asked
  issuer.respond = respond
  const ada = send('/', as('ada'))
  await until(
    'the second request',
    () => workerOf(worker).slots[SLOT.active] === 2 || target.seen.length > 0,
  )
  response.writeHead(400).end('{"error":"invalid_grant"}')
  expect([(await eve).status, (await ada).status]).toEqual([401, 200])
})

test('a gRPC call after UNAUTHENTICATED has a new token', async () => {
  const { worker, plugins } = await start()
  const server = createServer().on('stream', (stream: ServerHttp2Stream, { authorization }) => {
    const status = authorization === 'Bearer token-1' ? '16' : '0'
    stream.on('error', () => {}).resume()
    stream.respond(
      { 'content-type': 'application/grpc', 'grpc-status': status },
      { endStream: true },
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const client = connect(worker.url)
  onTestFinished(() => {
    client.destroy()
    server.close()
  })
  const upstream = targets(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  worker.apply(
    secret('client', 'first-secret'),
    api('grpc', '/grpc', { ...upstream, protocol: 'http2' }, { plugins }),
  )
  const call = async (): Promise<unknown> => {
    const stream = client.request({
      ':method': 'POST',
      ':path': '/grpc/Call',
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    const [headers] = await once(stream.end(Buffer.alloc(5)), 'response')
    return headers['grpc-status']
  }
  expect([await call(), await call()]).toEqual(['16', '0'])
})

test.each([false, true])(
  'a changed Upstream gets no token unless `hosts` of the Secret allow it (exchange: %s)',
  async (exchange) => {
    const { send, worker, reason, target, plugins } = await start({ exchange })
    const thief = await startServer()
    const upstream = (spec: object) => ({ kind: 'Upstream', name: 'main', spec }) as const
    worker.apply(upstream(targets(target.url)), api('shop', '/', 'main', { plugins }))
    expect((await send('/', as('own'))).status).toBe(200)
    for (const spec of [targets(thief.url), { ...targets(target.url), hostHeader: 'thief.test' }]) {
      worker.apply(upstream(spec))
      expect([(await send('/', as('own'))).status, reason()]).toEqual([
        502,
        expect.stringContaining('`hosts` of the Secret "client" must include'),
      ])
    }
    expect([thief.seen.length, target.seen.length]).toEqual([0, 1])
  },
)

test('basic-unencoded sends the secret as it is', async () => {
  const { send, worker, issuer } = await start({ clientAuth: 'basic-unencoded', clientId: 'a@b' })
  worker.apply(secret('client', 'ab+c/d~e=='))
  await send()
  expect(authorizations(issuer)).toEqual([`Basic ${btoa('a@b:ab+c/d~e==')}`])
})
