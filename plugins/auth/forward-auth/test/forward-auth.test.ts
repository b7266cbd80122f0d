// @module-tag slow
/**
 * Goal: only the service lets requests pass, targets get its headers and never the client's, and browsers get all of its cookies.
 * Method: a real service and a real target, whose responses each test sets.
 */
import { once } from 'node:events'
import { request, type IncomingMessage, type ServerResponse } from 'node:http'
import { connect } from 'node:http2'
import { createServer } from 'node:https'
import { buffer } from 'node:stream/consumers'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import {
  api,
  consumer,
  START_MS,
  stopAll,
  targets,
  testGateway,
  testPlugin,
  withKey,
} from 'raftway/testing'
import forwardAuth from '../plugin.ts'
import { schema } from '../options.ts'
import type { ForwardAuthOptions } from '../options.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { freePort } from '#test/free-port.ts'
import { openRaw, readToEnd, readUntil } from '#test/gateway/support/raw-client.ts'
import { deadUrl, startRawTarget, startTarget } from '#test/gateway/support/target.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'

afterEach(stopAll)

type Respond = (request: IncomingMessage, response: ServerResponse) => unknown

const COOKIES = ['a=1; Expires=Wed, 01 Jan 2031 00:00:00 GMT', 'b=2; Path=/']
const renew: Respond = (_request, response) =>
  response.writeHead(202, { 'Set-Cookie': COOKIES }).end()
/** Allows requests with X-Token, and identifies the user by it. */
const byToken: Respond = ({ headers: { 'x-token': token } }, response) =>
  token === undefined
    ? response.writeHead(401).end()
    : response.writeHead(200, { 'X-User': token, 'X-Other': 'no' }).end()

async function setUp(
  respond: Respond,
  options: Partial<ForwardAuthOptions> = {},
  more: PluginSet = {},
  serve: Respond = (_request, response) => response.end('ok'),
) {
  const [service, target] = await Promise.all([startTarget(respond), startTarget(serve)])
  const own = { 'forward-auth': { url: `${service.url}/check?a=1`, ...options } }
  const plugins = { ...own, ...more }
  const clock = { nowMs: START_MS }
  const worker = await testGateway({
    definitions: [
      api('shop', '/', targets(target.url), { plugins }),
      consumer('ada', { ...withKey('key-of-ada'), roles: ['admin'] }),
    ],
    clock: () => clock.nowMs,
  })
  onTestFinished(async () => {
    await Promise.all([worker.stop({ drainMs: 0 }), service.close(), target.close()])
  })
  const send = async (headers: Record<string, string> = {}, path = '/', method = 'GET') => {
    const sent = request(worker.url + path, { method, headers, maxHeaderSize: 2 ** 17 }).end()
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    return { status: response.statusCode, headers: response.headers, body: await buffer(response) }
  }
  return { clock, own, send, service, target, worker }
}

test('the service gets a GET for its own URL, with facts that the client cannot forge', async () => {
  const { send, service, worker } = await setUp(renew, { copyHeaders: ['X-User'] })
  const passed = { cookie: 'a=1', authorization: 'Bearer t', accept: 'text/html', 'x-own': 'a' }
  const withheld = ['if-none-match', 'range', 'x-forwarded-uri', 'x_forwarded_for', 'x-user']
  withheld.push('x-forwarded-for', 'x-original-uri', 'x-consumer-name', 'x-auth-request-redirect')
  const headers = { ...passed, ...Object.fromEntries(withheld.map((name) => [name, '*'])) }
  const response = await send(headers, '/a%20b?c=d', 'PUT')
  expect(service.requests.map(({ method, url }) => [method, url])).toEqual([['GET', '/check?a=1']])
  expect(service.requests[0]?.headers).toEqual({
    ...passed,
    host: service.authority,
    connection: 'keep-alive',
    'x-forwarded-method': 'PUT',
    'x-forwarded-proto': 'http',
    'x-forwarded-host': new URL(worker.url).host,
    'x-forwarded-uri': '/a%20b?c=d',
    'x-forwarded-for': '127.0.0.1',
    'x-real-ip': '127.0.0.1',
    via: '1.1 raftway',
    'cdn-loop': 'raftway',
    'x-request-id': response.headers['x-request-id'],
  })
})

test('with sendHeaders, the service gets no other header of the client, except method overrides', async () => {
  const { send, service } = await setUp(byToken, { sendHeaders: ['X-Token'] })
  expect((await send({ 'x-token': 'ann', cookie: 'a=1', 'x-http-method': 'PUT' })).status).toBe(200)
  expect(service.requests[0]?.headers['x-http-method']).toBe('PUT')
  expect(service.requests[0]?.headers.cookie).toBeUndefined()
})

test('setHeaders replaces the headers of the client and of the gateway', async () => {
  const setHeaders = {
    Host: '{{header.host}}',
    'X-Path': '{{request.uri}}',
    'X-Real-IP': '',
    'X-Role': '',
  }
  const { send, service } = await setUp(renew, { setHeaders })
  await send({ host: 'shop', x_path: '/public', 'x-role': 'admin' }, '/a?b')
  const got = Object.entries(service.requests[0]?.headers ?? {})
  expect(got.filter(([name]) => /^host|path|real|role/.test(name))).toEqual([
    ['host', 'shop'],
    ['x-path', '/a?b'],
  ])
})

test('targets and later plugins get the copied headers of the service, and none of the client in any spelling', async () => {
  const set = { 'X-Seen': '{{header.x-user}}/{{header.x-groups}}' }
  const { send, target } = await setUp(
    byToken,
    { copyHeaders: ['X-User', 'X_Groups'] },
    { headers: { request: { set, default: { 'X-User': 'nobody' } } } },
  )
  const forged = ['X-USER', 'x_user', 'x.user', 'x-groups', 'x_groups'].map((name) => [name, 'eve'])
  const user = Buffer.from('zoë').toString('latin1')
  await send({ ...Object.fromEntries(forged), 'x-token': user, connection: 'close, x-user' })
  const got = Object.entries(target.requests[0]?.headers ?? {})
  expect(got.filter(([name]) => /user|groups|other|seen/.test(name))).toEqual([
    ['x-user', user],
    ['x-seen', `${user}/`],
  ])
})

test('a client cannot send a copied header as a trailer', async () => {
  const { target, worker } = await setUp(
    renew,
    { copyHeaders: ['X-User'] },
    {},
    (given, response) => given.resume().on('end', () => response.end()),
  )
  const sent = request(worker.url, { method: 'POST' })
  sent.write('a')
  sent.addTrailers({ 'X-User': 'eve', X_User: 'eve', 'X-Sum': '1' })
  await once(sent.end(), 'response')
  expect(target.requests[0]?.trailers).toEqual({ 'x-sum': '1' })
})

test('the service can replace the Authorization that it has checked', async () => {
  const { send, target } = await setUp(
    ({ headers }, response) =>
      response.writeHead(200, { Authorization: `for ${headers.authorization}` }).end(),
    { copyHeaders: ['Authorization'] },
  )
  await send({ authorization: 'ann' })
  expect(target.requests[0]?.headersDistinct['authorization']).toEqual(['for ann'])
})

test.each([302, 401, 429, 500])('a %i of the service reaches the client whole', async (status) => {
  const body = Buffer.from([0xff, 0, 0x80])
  const headers = {
    location: '/login',
    'set-cookie': COOKIES,
    'www-authenticate': 'Bearer',
    'retry-after': '7',
  }
  const { send, target, worker } = await setUp((_request, response) => {
    response.writeEarlyHints({ link: '</a>; rel=preload' })
    response.writeHead(status, { ...headers, connection: 'x-hop', 'x-hop': '1' }).end(body)
  })
  const response = await send()
  expect(response).toMatchObject({ status, headers, body })
  expect(Object.keys(response.headers).filter((name) => /hop|transfer|link/.test(name))).toEqual([])
  expect(target.requests).toEqual([])
  const reason = status < 400 ? null : `the forward-auth service responded with ${status}`
  expect(worker.records()).toMatchObject([{ status, reason }])
})

test.each<[string, Respond]>([
  ['disconnects', (given) => given.socket.destroy()],
  ['does not respond', () => {}],
  ['breaks off a 200', (_request, response) => response.write('a', () => response.destroy())],
  ['sends too much', (_request, response) => response.end(Buffer.alloc(2 ** 21))],
])('requests get 503 if the service %s', async (name, respond) => {
  const timeout = name === 'does not respond' ? '10ms' : '30s'
  const { send, target, worker } = await setUp(respond, { timeout })
  expect((await send()).status).toBe(503)
  expect(target.requests).toEqual([])
  const [{ code, reason } = {}] = worker.records()
  expect(`${code} ${reason}`).toMatch(/^IDENTITY_UNAVAILABLE the forward-auth .*\/check failed: /)
})

test('the target guard applies to the URL of the service', async () => {
  const service = await startTarget(renew)
  onTestFinished(() => service.close())
  await using gateway = await testPlugin(
    forwardAuth,
    { url: service.url },
    { options: { network: { denyTargets: ['127.0.0.0/8'] } } },
  )
  expect((await gateway.get()).code).toBe('IDENTITY_UNAVAILABLE')
  expect(service.requests).toEqual([])
})

test.each<[string, number, PluginSet]>([
  ['a 304', 304, {}],
  ['an error of the target', 500, {}],
  ['a fixed reply', 204, { reply: { status: 204 } }],
  ['a refusal of a later plugin', 403, { roles: { all: ['admin'] } }],
  [
    'a response whose own cookies are removed',
    200,
    { headers: { response: { remove: ['Set-Cookie'] } } },
  ],
  [
    'a response that a script has replaced',
    418,
    { script: { source: 'function responseHead() { return { status: 418 } }' } },
  ],
  ['a transformed response', 200, { transform: { response: { template: '{}' } }, compress: {} }],
])('%s has the cookies of the service', async (_name, status, plugins) => {
  const { send } = await setUp(renew, {}, plugins, (_request, response) =>
    response.writeHead(status, { 'Content-Type': 'application/json' }).end('{}'),
  )
  expect(await send()).toMatchObject({ status, headers: { 'set-cookie': COOKIES } })
})

test('an error in place of a response that cannot be transformed has the cookies of the service', async () => {
  const transform = { response: { template: '{{json .}}' } }
  const { send } = await setUp(renew, {}, { transform }, (_request, response) =>
    response.writeHead(200, { 'Content-Type': 'application/json' }).end('{'),
  )
  expect(await send()).toMatchObject({ status: 502, headers: { 'set-cookie': COOKIES } })
})

test('a 101 and a 502 have the cookies of the service', async () => {
  const { own, send, worker } = await setUp(renew)
  const target = await startRawTarget((socket) =>
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSet-Cookie: c=3\r\n\r\n',
    ),
  )
  onTestFinished(() => target.close())
  worker.apply(
    api('socket', '/socket', targets(target.url), { plugins: own }),
    api('dead', '/dead', targets(await deadUrl()), { plugins: own }),
  )
  const headers = { connection: 'upgrade', upgrade: 'websocket' }
  const sent = request(`${worker.url}/socket`, { headers }).end()
  const [response] = (await once(sent, 'upgrade')) as [IncomingMessage]
  response.socket.destroy()
  expect(response.headers['set-cookie']).toEqual(['c=3', ...COOKIES])
  expect(await send({}, '/dead')).toMatchObject({ status: 502, headers: { 'set-cookie': COOKIES } })
})

test('large sessions pass in both directions', async () => {
  const parts = [0, 1, 2, 3, 4, 5].map((at) => `s_${at}=${'x'.repeat(4_000)}`)
  const groups = 'g'.repeat(16_000)
  const { send, service, target } = await setUp(
    (_request, response) => response.writeHead(202, { 'Set-Cookie': parts, Groups: groups }).end(),
    { copyHeaders: ['Groups'] },
  )
  expect((await send({ cookie: parts.join('; ') })).headers['set-cookie']).toEqual(parts)
  expect(service.requests[0]?.headers.cookie).toBe(parts.join('; '))
  expect(target.requests[0]?.headers['groups']).toBe(groups)
})

test('a cache hit has the cookies of its own check, and the cache stores none', async () => {
  const { send, target } = await setUp(
    ({ headers: { 'x-token': token } }, response) =>
      response.writeHead(202, token === 'new' ? {} : { 'Set-Cookie': `s=${String(token)}` }).end(),
    {},
    { cache: {} },
    (_request, response) =>
      response.writeHead(200, { 'Cache-Control': 'public, max-age=60' }).end(),
  )
  const cookies = []
  for (const token of ['ann', 'new', 'bob'])
    cookies.push((await send({ 'x-token': token })).headers['set-cookie'])
  expect(cookies).toEqual([['s=ann'], undefined, ['s=bob']])
  expect(target.requests).toHaveLength(1)
})

test.each([
  {},
  { copyHeaders: ['X-User'] },
  { identityHeader: 'X-User' },
  { copyHeaders: ['X-Other'] },
])('with %j, a cached response goes only to its own caller', async (options) => {
  const { send, target } = await setUp(byToken, options, { cache: {} }, ({ headers }, response) =>
    response.writeHead(200, { 'Cache-Control': 'max-age=60' }).end(headers['x-token']),
  )
  for (const token of ['ann', 'eve', 'ann'])
    expect(String((await send({ 'x-token': token })).body)).toBe(token)
  expect((await send()).status).toBe(401)
  expect(target.requests).toHaveLength(2)
})

test.each<PluginSet>([{}, { buffer: { bytesMax: 10 } }])(
  'with %j, a refused upload gets no 100 Continue',
  async (more) => {
    const { service, worker } = await setUp(byToken, {}, more)
    const firstLine = async (lines: string) => {
      const socket = await openRaw(worker.port)
      socket.write(
        `PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n${lines}\r\n`,
      )
      const text = await readUntil(socket, (read) => read.includes('\r\n'))
      socket.destroy()
      return text.slice(0, 12)
    }
    expect(await firstLine('')).toBe('HTTP/1.1 401')
    expect(await firstLine('X-Token: ann\r\n')).toBe('HTTP/1.1 100')
    expect(service.requests.map(({ headers }) => headers.expect)).toEqual([undefined, undefined])
  },
)

test('a permission is cached for the same data and for cacheTtl, without its cookies', async () => {
  const { clock, send, service } = await setUp(
    (given, response) => byToken(given, response.setHeader('Set-Cookie', 's=1')),
    { cacheTtl: '10s' },
  )
  const ann = { 'x-token': 'ann' }
  const all = await Promise.all([1, 2, 3].map((id) => send({ ...ann, traceparent: `${id}` })))
  expect(all.flatMap(({ headers }) => headers['set-cookie'] ?? [])).toEqual(['s=1'])
  expect(service.requests).toHaveLength(1)
  await send({ 'x-token': 'bob' })
  await send({ ...ann, host: 'other' })
  await send(ann, '/?a')
  await send(ann, '/', 'DELETE')
  await Promise.all([send(), send()])
  expect(service.requests).toHaveLength(7)
  clock.nowMs += 10_000
  await send(ann)
  expect(service.requests).toHaveLength(8)
})

test('identityHeader identifies callers for limits and records', async () => {
  const limits = [{ name: 'each', limit: 1, window: '1m', by: 'consumer' as const }]
  const options = { identityHeader: 'X-User', consumer: { by: 'name' as const, required: false } }
  const { send, worker } = await setUp(byToken, options, { 'rate-limit': { limits } })
  for (const token of ['ada', 'bob', 'eve', 'bob', '']) await send({ 'x-token': token })
  expect(worker.records().map((each) => [each.status, each.consumer, each.credential])).toEqual([
    [200, 'ada', 'ada'],
    [200, null, 'bob'],
    [200, null, 'eve'],
    [429, null, 'bob'],
    [401, null, null],
  ])
})

test.each([{}, { identityHeader: 'X-User' }])(
  'with %j, neither another credential nor optional authentication bypasses the service',
  async (options) => {
    const more: PluginSet = { 'key-auth': {}, authentication: { require: 'none' } }
    const { send, target } = await setUp(byToken, options, more)
    expect((await send({ 'x-api-key': 'key-of-ada' })).status).toBe(401)
    expect((await send()).status).toBe(401)
    expect(target.requests).toEqual([])
  },
)

test('without identityHeader, the service is told whom other plugins have authenticated', async () => {
  const { send, service } = await setUp(renew, {}, { 'key-auth': {} })
  expect((await send()).status).toBe(401)
  await send({ 'x-api-key': 'key-of-ada', 'x-consumer-roles': 'root' })
  expect(service.requests.map(({ headers }) => headers)).toMatchObject([
    { 'x-consumer-name': 'ada', 'x-consumer-roles': 'admin' },
  ])
})

test('an internal API with the same options does not ask again, and one with others describes the request of the client', async () => {
  const { own, send, service, target, worker } = await setUp(renew)
  const routes = [
    { path: '/same', plugins: own },
    { path: '/other', rewrite: { prefix: '/' } },
  ]
  worker.apply(
    api('outer', '/', { api: 'inner' }, { routes }),
    api('inner', '/', targets(target.url), { internal: true, plugins: own }),
  )
  for (const path of ['/same', '/other/a'])
    expect((await send({}, path)).headers['set-cookie']).toEqual(COOKIES)
  const asked = service.requests.map(({ headers }) => headers['x-forwarded-uri'])
  expect(asked).toEqual(['/same', '/other/a'])
})

test('loginUrl turns a 401 into a redirect, except for clients that accept JSON', async () => {
  const loginUrl = '{{request.origin}}/start?rd={{request.uri}}'
  const { send } = await setUp(
    (_request, response) => response.writeHead(401, { 'Set-Cookie': COOKIES }).end(),
    { loginUrl },
  )
  expect(await send({ host: 'shop:81' }, '/a%20?b=1&rd=c')).toMatchObject({
    status: 302,
    headers: {
      location: 'http://shop:81/start?rd=%2Fa%2520%3Fb%3D1%26rd%3Dc',
      'set-cookie': COOKIES,
    },
  })
  expect((await send({ accept: 'application/json' })).status).toBe(401)
})

test('over HTTP/2, split cookies reach the service as one header, and gRPC gets a status instead of a redirect', async () => {
  const { service, worker } = await setUp((_request, response) =>
    response.writeHead(302, { Location: '/login' }).end(),
  )
  const session = connect(worker.url)
  onTestFinished(() => session.destroy())
  const head = { ':method': 'POST', 'content-type': 'application/grpc', cookie: ['a=1', 'b=2'] }
  const [response] = (await once(session.request(head).end(), 'response')) as [object]
  expect(response).toMatchObject({ 'grpc-status': '16' })
  expect(service.requests[0]?.headersDistinct['cookie']).toEqual(['a=1; b=2'])
})

test('a URL that leads back to the same route ends as a loop', async () => {
  const { send, target, worker } = await setUp(renew)
  const plugins = { 'forward-auth': { url: `${worker.url}/loop`, sendHeaders: [] } }
  worker.apply(api('loop', '/loop', targets(target.url), { plugins }))
  expect((await send({}, '/loop')).status).toBe(400)
  expect(target.requests).toEqual([])
})

test('a client that disconnects during the check reaches no target, and the service can finish', async () => {
  const asked = Promise.withResolvers<ServerResponse>()
  const { send, target, worker } = await setUp(
    (given, response) =>
      given.headers['x-token'] === 'ann' ? asked.resolve(response) : byToken(given, response),
    { copyHeaders: ['X-User'] },
  )
  const socket = await openRaw(worker.port)
  socket.write('GET / HTTP/1.1\r\nHost: a\r\nX-Token: ann\r\n\r\n')
  const response = await asked.promise
  socket.resetAndDestroy()
  await expect.poll(() => worker.records().map(({ status }) => status)).toEqual([499])
  await once(response.writeHead(200, { 'X-User': 'ann' }).end(), 'finish')
  await send({ 'x-token': 'bob' })
  expect(target.requests.map(({ headers }) => headers['x-user'])).toEqual(['bob'])
})

test('pipelined uploads keep their own bodies and users', async () => {
  const { worker } = await setUp(byToken, { copyHeaders: ['X-User'] }, {}, (given, response) =>
    buffer(given).then((body) =>
      response.end(`<${String(given.headers['x-user'])} ${String(body)}>`),
    ),
  )
  const upload = (token: string, more = ''): string =>
    `PUT / HTTP/1.1\r\nHost: a\r\nX-Token: ${token}\r\n${more}Content-Length: 3\r\n\r\n${token}`
  const socket = await openRaw(worker.port)
  socket.write(upload('ann') + upload('bob', 'Connection: close\r\n'))
  expect((await readToEnd(socket)).match(/<.*?>/g)).toEqual(['<ann ann>', '<bob bob>'])
})

test('scripts and limits read the header of the service, and cannot remove its cookies', async () => {
  const source = `
    function requestHead({ headers }) { headers.set('X-Seen', headers.get('x-user')) }
    function responseHead(response) { response.headers.set('Set-Cookie', 'c=3') }`
  const limits = [{ name: 'each', limit: 1, window: '1m', by: { header: 'X-User' } }]
  const { send, target } = await setUp(
    (given, response) => byToken(given, response.setHeader('Set-Cookie', COOKIES)),
    { copyHeaders: ['X-User'] },
    { script: { source }, 'rate-limit': { limits } },
  )
  const first = await send({ 'x-token': 'ann', 'x-user': 'a' })
  expect(first.headers['set-cookie']?.toSorted()).toEqual([...COOKIES, 'c=3'])
  expect(target.requests[0]?.headersDistinct).toMatchObject({
    'x-user': ['ann'],
    'x-seen': ['ann'],
  })
  expect((await send({ 'x-token': 'ann', 'x-user': 'b' })).status).toBe(429)
})

test('an error for a gRPC client has the cookies of the service', async () => {
  const { worker } = await setUp(renew, {}, { roles: { all: ['admin'] } })
  const session = connect(worker.url)
  onTestFinished(() => session.destroy())
  const sent = session.request({ ':method': 'POST', 'content-type': 'application/grpc' }).end()
  expect(await once(sent, 'response')).toHaveProperty('0.set-cookie', COOKIES)
})

test('the certificate of the service is verified, with the authorities of `ca`', async () => {
  const authority = await TestAuthority.make('gate')
  const { certificate: cert, key } = await authority.issue(['localhost'])
  const port = await freePort()
  await using server = createServer({ cert, key }, (_request, response) => response.end())
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const url = `https://localhost:${port}`
  const statuses = []
  for (const options of [{ url }, { url, ca: authority.pem }])
    statuses.push((await (await testPlugin(forwardAuth, options)).get()).status)
  expect(statuses).toEqual([503, 200])
})

test('a service that is down refuses requests', async () => {
  await using gateway = await testPlugin(forwardAuth, { url: await deadUrl() })
  expect((await gateway.get()).code).toBe('IDENTITY_UNAVAILABLE')
})

test.each([
  { copyHeaders: ['Content-Length'] },
  { copyHeaders: ['X_Consumer_Name'] },
  { sendHeaders: ['X-Forwarded-Uri'] },
  { sendHeaders: ['If-Match'] },
  { consumer: {} },
  { url: 'https://a', setHeaders: { Host: 'b' } },
  { loginUrl: '/start?a={{secret.a}}' },
  { loginUrl: '{{request.uri}}' },
])('the options %j are rejected', (options) => {
  expect(schema.safeParse({ url: 'http://a', ...options }).success).toBe(false)
})

test.each([
  [302, {}],
  [401, { loginUrl: '/login' }],
])(
  'a redirect to the login after a %i never gets the lifetime of the content',
  async (status, options) => {
    const headers = { success: { set: { 'Cache-Control': 'max-age=31536000, immutable' } } }
    const toLogin: Respond = (_request, response) =>
      response.writeHead(status, { Location: '/login' }).end()
    const { send } = await setUp(toLogin, options, { headers })
    expect((await send()).headers).toMatchObject({
      location: '/login',
      'cache-control': 'no-store',
    })
  },
)
