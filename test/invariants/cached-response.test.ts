// Invariant 3: a cached response is specific to everything that was sent to the target, and to its route.
// @module-tag slow
import { generateKeyPairSync } from 'node:crypto'
import type { ServerResponse } from 'node:http'
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { startTarget } from '../gateway/support/target.ts'
import { clockBench, readAll, type ClockBench } from '#extensions/cache/test/plugin/support.ts'
import { startPairs, type Received, type TestRequest } from './pairs.ts'

/** Both turn a credential into a header of their own, and remove the original. */
const TRANSLATING = {
  headers: { request: { remove: ['Proof'], set: { 'X-Added': '{{header.proof}}' } } },
  script: {
    source: `function requestHead({ headers }) {
      const user = /user=(\\w+)/.exec(headers.get('cookie') ?? '')
      if (user) headers.set('X-Script', user[1])
      headers.delete('Cookie')
    }`,
  },
  'upstream-auth': {
    jwt: { key: { secret: 'signing' }, header: 'X-Signed', claims: { user: '{{header.proof}}' } },
  },
} satisfies PluginSet

/** Each request sends the target something that must not appear in the response to another request. */
const REQUESTS: Readonly<Record<string, TestRequest>> = {
  ann: { headers: { proof: 'ann', cookie: 'user=ann' } },
  bob: { caller: 'bob' },
  HEAD: { headers: { 'x-http-method-override': 'HEAD' } },
  danish: { headers: { x_language: 'danish' } },
  second: { headers: { 'x-version': 'second' } },
  plain: {},
}

/** The target responds with everything that it may legitimately depend on. */
function respond({ headers }: Received, response: ServerResponse): void {
  const names = /^(x-(added|script|consumer-|gate-|http-method|version)|x_language|cookie)/
  const told = Object.entries(headers).filter(([name]) => names.test(name))
  response.writeHead(200, {
    'content-type': 'application/json',
    'cache-control': 'max-age=60',
    vary: 'X-Language',
  })
  const claims = Buffer.from(
    String(headers['x-signed']).split('.')[1] ?? '',
    'base64url',
  ).toString()
  response.end(JSON.stringify([told, claims]))
}

test('with every pair of plugins, no client gets a response that was meant for another', async () => {
  const routes: RouteSpec[] = [{ path: '/' }, { path: '/', headers: { 'X-Version': 'second' } }]
  const signingKey = generateKeyPairSync('ed25519').privateKey.export({
    type: 'pkcs8',
    format: 'pem',
  })
  const pairs = await startPairs({
    options: TRANSLATING,
    always: { cache: {} },
    spec: () => ({ routes }),
    definitions: () => [{ kind: 'Secret', name: 'signing', spec: { value: signingKey } }],
    respond,
  })
  await pairs.forEach(async (pair) => {
    if (!pair.isForwarded) return
    for (const [name, request] of Object.entries(REQUESTS)) {
      const { body, status } = await pairs.send(pair, request)
      // An encrypted session cookie can contain a short name by chance.
      const text = body.replaceAll(/[\w-]{100,}/g, '')
      const others = Object.keys(REQUESTS).filter((other) => other !== name && text.includes(other))
      expect({ status, others }).toEqual({ status: 200, others: [] })
    }
    // A cache that stores nothing would pass too. With two authentication plugins, the unused credential prevents storing.
    const { authorization, cookie, signature } = pairs.received(pair).at(-1)?.headers ?? {}
    if ((authorization ?? cookie ?? signature) !== undefined) return
    // The store is small, so other pairs may evict the entry.
    const status = async () => (await pairs.send(pair)).headers['cache-status']
    await expect.poll(status).toBe('raftway; hit')
  })
})

function echoHeader(bench: ClockBench, name: string, cacheControl = 'max-age=60'): void {
  bench.answer = ({ headers }, response) =>
    void response.writeHead(200, { 'Cache-Control': cacheControl }).end(headers[name])
}

test.each(['outer', 'inner'])(
  'a cache in the %s API separates the users that the other API identifies',
  async (cached) => {
    const target = await startTarget(({ headers }, response) =>
      response.writeHead(200, { 'Cache-Control': 'max-age=60' }).end(headers['x-added']),
    )
    const pluginsOf = (name: string): PluginSet =>
      name === cached ? { cache: {} } : { headers: TRANSLATING.headers }
    const bench = await clockBench(
      {},
      api('outer', '/outer', { api: 'inner' }, { plugins: pluginsOf('outer') }),
      api('inner', '/', targets(target.url), { internal: true, plugins: pluginsOf('inner') }),
    )
    const bodies = []
    for (const proof of ['ann', 'eve', 'ann'])
      bodies.push((await bench.get('/outer', { proof })).body)
    await target.close()
    expect(bodies).toEqual(['ann', 'eve', 'ann'])
  },
)

test('Authorization that `headers` turns into another header keeps callers apart, unless the response is public', async () => {
  const request = { remove: ['Authorization'], set: { 'X-User': '{{header.authorization}}' } }
  const bench = await clockBench({ cache: {}, headers: { request } })
  const bodies = async (path: string) => {
    const all = []
    for (const authorization of ['ann', 'eve', 'ann'])
      all.push((await bench.get(path, { authorization })).body)
    return all
  }
  echoHeader(bench, 'x-user')
  expect(await bodies('/own')).toEqual(['ann', 'eve', 'ann'])
  expect(bench.reached).toHaveLength(2)
  echoHeader(bench, 'x-user', 'public, max-age=60')
  expect(await bodies('/public')).toEqual(['ann', 'ann', 'ann'])
})

test('a header with the request id does not prevent hits', async () => {
  const bench = await clockBench({
    cache: {},
    headers: { request: { set: { 'X-Trace': 'gw-{{request.id}}' } } },
  })
  echoHeader(bench, 'x-trace')
  expect((await bench.get('/')).body).toBe((await bench.get('/')).body)
})

test.each([
  ['asks for one', { accept: 'text/event-stream' }, {}],
  ['does not ask for one', {}, {}],
  ['gets one with max-age', {}, { 'Cache-Control': 'max-age=60' }],
])('each client that %s has an event stream of its own', async (_case, headers, more) => {
  const bench = await clockBench({ cache: { defaultTtl: '1m' } })
  const open: ServerResponse[] = []
  bench.answer = (_request, response) => {
    open.push(response)
    response.writeHead(200, { 'Content-Type': 'text/event-stream', ...more }).write('data: 1\n\n')
  }
  const streams = await Promise.all([1, 2, 3].map(() => bench.open('/events', headers)))
  for (const response of open) response.end()
  await Promise.all(streams.map(readAll))
  expect(bench.reached).toHaveLength(3)
})

const USER = '{{header.x-user}}'

test.each<[string, Partial<ApiSpec>]>([
  ['a path template', { routes: [{ path: '/', rewrite: { to: `/users/${USER}` } }] }],
  ['a query template', { routes: [{ path: '/', rewrite: { query: { set: { user: USER } } } }] }],
  [
    'a route condition',
    {
      routes: [{ path: '/', headers: { 'X-User': 'ann' }, rewrite: { to: '/ann' } }, { path: '/' }],
    },
  ],
  ['a response header', { plugins: { headers: { response: { set: { 'X-For': USER } } } } }],
  [
    'a response script',
    {
      plugins: {
        script: {
          source:
            "function responseBody(response, request) { response.body = request.headers.get('x-user') }",
        },
      },
    },
  ],
])('a cache does not share what an internal API has made personal by %s', async (_name, spec) => {
  const target = await startTarget(({ url }, response) =>
    response.writeHead(200, { 'Cache-Control': 'max-age=60' }).end(url),
  )
  const bench = await clockBench(
    {},
    api('outer', '/outer', { api: 'inner' }, { plugins: { cache: {} } }),
    api('inner', '/', targets(target.url), { internal: true, ...spec }),
  )
  const seen = []
  for (const user of ['eve', 'ann', 'eve']) {
    const { body, headers } = await bench.get('/outer', { 'x-user': user })
    seen.push(`${body} ${String(headers['x-for'])}`.includes('ann'))
  }
  await target.close()
  expect(seen).toEqual([false, true, false])
})

test('a request id that the calling API adds does not prevent hits', async () => {
  const target = await startTarget((_request, response) =>
    response.writeHead(200, { 'Cache-Control': 'max-age=60' }).end(),
  )
  const headers = { request: { set: { 'X-Trace': '{{request.id}}' } } }
  const bench = await clockBench(
    {},
    api('outer', '/outer', { api: 'inner' }, { plugins: { headers } }),
    api('inner', '/', targets(target.url), { internal: true, plugins: { cache: {} } }),
  )
  await bench.get('/outer')
  await bench.get('/outer')
  await target.close()
  expect(target.requests).toHaveLength(1)
})
