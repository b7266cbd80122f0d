// @module-tag slow
/**
 * Goal: clients and targets see the behavior that HTTP specifies for a cache between them. Method: one gateway for all tests, each
 * with a path of its own. The target answers a path with the given responses, one after another, and the last one from then on.
 */
import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  api,
  consumer,
  targets,
  withKey,
  startTarget,
  type PluginOptions,
  type ReceivedRequest,
} from 'raftway/testing'
import { openBench, type ClockBench, type Received } from './support.ts'

type Fields = Readonly<Record<string, string>>
type Given = { readonly status?: number; readonly fields?: Fields; readonly body?: string }

const given = new Map<string, Given[]>()
let bench: ClockBench
let paths = 0

/** The prefix of a path selects its plugins. */
const PLUGINS: Readonly<Record<string, PluginOptions>> = {
  '/plain/': { cache: {} },
  '/default/': { cache: { defaultTtl: '1m' } },
  '/keys/': { 'key-auth': {}, cache: {} },
  '/shared/': { 'key-auth': {}, cache: { perCaller: false } },
  '/cors/': { cors: { origins: ['https://a.example', 'https://b.example'] }, cache: {} },
  '/limited/': {
    'rate-limit': { limits: [{ name: 'two', limit: 2, window: '1m' }] },
    cache: {},
  },
  '/tenants/': { cache: { key: ['{{header.x-tenant}}'] } },
  '/packed/': { cache: {}, compress: {} },
  '/posts/': { cache: { methods: ['GET', 'POST'] } },
}

beforeAll(async () => {
  bench = await openBench()
  bench.answer = (request, response) => {
    const responses = given.get(new URL(request.url, 'http://x').pathname) ?? []
    const {
      status = 200,
      fields = {},
      body = `${bench.reached.length}`,
    } = (responses.length > 1 ? responses.shift() : responses[0]) ?? {}
    response.writeHead(status, { ...fields }).end(status === 304 ? undefined : body)
  }
  const upstream = targets(bench.gateway.target.url)
  bench.gateway.apply(
    ...Object.entries(PLUGINS).map(([path, plugins]) =>
      api(path.slice(1, -1), path, upstream, { plugins }),
    ),
    consumer('alice', withKey('K1')),
    consumer('bob', withKey('K2')),
  )
})
afterAll(() => bench.gateway.stop())

/** A new path below this one, for which the target has these responses. */
function path(below: string, ...responses: readonly Given[]): string {
  paths += 1
  const made = `${below}${paths}`
  given.set(made, [...responses])
  return made
}

function cacheControl(value: string, more: Fields = {}): Given {
  return { fields: { 'Cache-Control': value, ...more } }
}

function reached(at: string): readonly ReceivedRequest[] {
  return bench.reached.filter(({ url }) => url.split('?')[0] === at)
}

/** Sends requests with these fields, one after another. Returns the responses, and how many reached the target. */
async function ask(
  at: string,
  ...requests: readonly Readonly<Record<string, string>>[]
): Promise<{ readonly all: readonly Received[]; readonly last: Received; readonly count: number }> {
  const all: Received[] = []
  for (const fields of requests) all.push(await bench.get(at, fields))
  const last = all.at(-1)
  if (last === undefined) throw new Error('no request')
  return { all, last, count: reached(at).length }
}

function unpacked({ body, headers }: Received): string {
  const bytes = Buffer.from(body, 'latin1')
  const coding = headers['content-encoding']
  if (coding === 'gzip') return gunzipSync(bytes).toString()
  return coding === 'br' ? brotliDecompressSync(bytes).toString() : body
}

const K1 = { 'X-Api-Key': 'K1' }
const K2 = { 'X-Api-Key': 'K2' }
const MINUTE = 'max-age=60'

describe('whether a response is stored, judged by whether the second request reaches the target', () => {
  test.each([
    ['max-age', '/plain/', cacheControl(MINUTE), {}, 1],
    ['s-maxage beside max-age=0', '/plain/', cacheControl('max-age=0, s-maxage=60'), {}, 1],
    ['Expires: 0 beside max-age', '/plain/', cacheControl(MINUTE, { Expires: '0' }), {}, 1],
    ['Expires: 0 alone', '/plain/', { fields: { Expires: '0' } }, {}, 2],
    ['no-store', '/plain/', cacheControl('max-age=60, no-store'), {}, 2],
    ['nothing about freshness', '/plain/', {}, {}, 2],
    ['nothing about freshness, with defaultTtl', '/default/', {}, {}, 1],
    ['404 with defaultTtl', '/default/', { status: 404 }, {}, 2],
    ['500 with defaultTtl', '/default/', { status: 500 }, {}, 2],
    ['Set-Cookie', '/plain/', cacheControl(MINUTE, { 'Set-Cookie': 'a=b' }), {}, 2],
    ['a cookie of the client', '/plain/', cacheControl(MINUTE), { Cookie: 'a=b' }, 2],
    ['the same, but public', '/plain/', cacheControl('public, max-age=60'), { Cookie: 'a=b' }, 1],
    ['credentials of the client', '/plain/', cacheControl(MINUTE), { Authorization: 'x' }, 2],
    ['the same, but s-maxage', '/plain/', cacheControl('s-maxage=60'), { Authorization: 'x' }, 1],
    [
      'the same, but must-revalidate',
      '/plain/',
      cacheControl('max-age=60, must-revalidate'),
      { Authorization: 'x' },
      1,
    ],
    ['an age that is over', '/plain/', cacheControl(MINUTE, { Age: '60' }), {}, 2],
    ['Vary with an asterisk', '/plain/', cacheControl(MINUTE, { Vary: 'Accept, *' }), {}, 2],
    [
      'a client that wants it new',
      '/plain/',
      cacheControl(MINUTE),
      { 'Cache-Control': 'no-cache' },
      1,
    ],
  ] as const)('%s', async (_what, below, response, fields, count) => {
    const asked = await ask(path(below, response), fields, fields)
    expect(asked.count).toBe(count)
    expect(asked.last.body === asked.all[0]?.body).toBe(count === 1)
    const { fields: said = {} }: Given = response
    expect(asked.last.headers['cache-control']).toBe(said['Cache-Control'])
  })

  test('Surrogate-Control is for the gateway, and Cache-Control for clients', async () => {
    const at = path('/plain/', cacheControl('max-age=0', { 'Surrogate-Control': 'max-age=300' }))
    const { all, count } = await ask(at, {}, {})
    expect(count).toBe(1)
    for (const { headers } of all) {
      expect(headers).toMatchObject({ 'cache-control': 'max-age=0' })
      expect(headers).not.toHaveProperty('surrogate-control')
    }
  })

  test('an error of the gateway is not stored', async () => {
    const at = path('/keys/', cacheControl('public, max-age=60'))
    expect((await ask(at, {}, K1, {})).all.map(({ status }) => status)).toEqual([401, 200, 401])
  })
})

describe('who gets a stored response', () => {
  test.each([
    ['each caller has entries of its own', '/keys/', MINUTE, {}, 2],
    ['public is for all', '/keys/', 'public, max-age=60', {}, 1],
    ['s-maxage is for all', '/keys/', 's-maxage=60', {}, 1],
    ['without perCaller it is for all', '/shared/', MINUTE, {}, 1],
    [
      'Vary counts for headers that the gateway sets',
      '/shared/',
      MINUTE,
      { Vary: 'X-Consumer-Name' },
      2,
    ],
  ])('%s', async (_what, below, directives, more, count) => {
    const at = path(below, cacheControl(directives, more))
    const asked = await ask(at, K1, K2, K1, K2)
    expect(asked.count).toBe(count)
    expect(new Set(asked.all.map(({ body }) => body)).size).toBe(count)
  })

  test('a hit needs a key, too, and counts against limits', async () => {
    expect(
      (await ask(path('/keys/', cacheControl('public, max-age=60')), K1, {})).last.status,
    ).toBe(401)
    const { all, count } = await ask(path('/limited/', cacheControl(MINUTE)), {}, {}, {})
    expect(all.map(({ status }) => status)).toEqual([200, 200, 429])
    expect(count).toBe(1)
  })

  test('an absent header matches only an absent header', async () => {
    const at = path('/plain/', cacheControl(MINUTE, { Vary: 'Accept-Language' }))
    const german = { 'Accept-Language': 'de' }
    expect((await ask(at, german, {}, german, {})).count).toBe(2)
  })

  test('requests share a response only if the templates of the key are equal', async () => {
    const at = path('/tenants/', cacheControl(MINUTE))
    const [a, b] = [{ 'X-Tenant': 'a' }, { 'X-Tenant': 'b' }]
    expect((await ask(at, a, b, {}, a, b, {})).count).toBe(3)
  })

  test('each client gets a coding that it accepts, from one stored response', async () => {
    const body = 'hello '.repeat(1_000)
    const fields = { 'Content-Type': 'text/plain', Vary: 'Accept-Encoding', ETag: '"a"' }
    const at = path('/packed/', { ...cacheControl(MINUTE, fields), body })
    const codings = ['gzip', 'br', 'identity', 'gzip']
    const { all, count } = await ask(
      at,
      ...codings.map((coding) => ({ 'Accept-Encoding': coding })),
    )
    expect(all.map(({ headers }) => headers['content-encoding'])).toEqual([
      'gzip',
      'br',
      undefined,
      'gzip',
    ])
    const texts = all.map((each) => unpacked(each))
    expect(texts).toEqual(codings.map(() => body))
    expect(count).toBe(1)
  })

  test('each host has entries of its own', async () => {
    const at = path('/plain/', cacheControl(MINUTE))
    expect((await ask(at, {}, { Host: 'other.example' }, { Host: 'SHOP.example' })).count).toBe(2)
  })

  test('a stored response has the CORS headers for the current client', async () => {
    const at = path('/cors/', cacheControl(MINUTE))
    const pages = ['https://a.example', 'https://b.example']
    const { all, count } = await ask(at, ...pages.map((origin) => ({ Origin: origin })))
    expect(all.map(({ headers }) => headers['access-control-allow-origin'])).toEqual(pages)
    expect(count).toBe(1)
  })

  test('headers that the gateway adds are those of the newest definition', async () => {
    const upstream = targets(bench.gateway.target.url)
    const put = (value: string) =>
      bench.gateway.apply(
        api('edited', '/edited/', upstream, {
          plugins: { cache: {}, headers: { response: { set: { 'X-Edition': value } } } },
        }),
      )
    const at = path('/edited/', cacheControl(MINUTE))
    put('1')
    expect((await ask(at, {})).last.headers['x-edition']).toBe('1')
    put('2')
    const { last, count } = await ask(at, {})
    expect(last.headers['x-edition']).toBe('2')
    expect(count).toBe(1)
  })
})

describe('one client cannot switch the cache off for others', () => {
  const vary = { Vary: 'Accept-Language' }
  test.each([
    ['by a cookie', '/plain/', cacheControl(MINUTE), {}, { Cookie: 'a=b' }],
    ['by credentials', '/plain/', cacheControl(MINUTE), {}, { Authorization: 'x' }],
    ['by no-store', '/plain/', cacheControl(MINUTE), {}, { 'Cache-Control': 'no-store' }],
    ['by a key', '/keys/', cacheControl(MINUTE), K1, K2],
    ['by another language', '/plain/', cacheControl(MINUTE, vary), {}, { 'Accept-Language': 'zz' }],
  ] as const)('%s', async (_how, below, response, usual, odd) => {
    const refused = cacheControl('no-store', below === '/keys/' ? {} : vary)
    const at = path(below, response, refused)
    await ask(at, usual, odd, odd)
    const before = reached(at).length
    expect((await ask(at, usual, usual)).last.headers['cache-status']).toBe('raftway; hit')
    expect(reached(at)).toHaveLength(before)
  })
})

describe('the cache key', () => {
  test('the method', async () => {
    const at = path('/posts/', cacheControl(MINUTE))
    const bodies: string[] = []
    for (const method of ['POST', 'GET', 'POST', 'GET']) {
      bodies.push((await bench.get(at, {}, method)).body)
    }
    expect(bodies[0]).not.toBe(bodies[1])
    expect(bodies.slice(2)).toEqual(bodies.slice(0, 2))
  })

  test('the upstream: routes may differ in more than the URL', async () => {
    await using other = await startTarget((_request, response) => {
      response.writeHead(200, { 'Cache-Control': 'public, max-age=60' }).end('v2')
    })
    bench.gateway.apply({
      kind: 'Api',
      name: 'versions',
      spec: {
        upstream: targets(bench.gateway.target.url),
        plugins: { cache: {} },
        routes: [
          { path: '/versions/' },
          {
            path: '/versions/',
            headers: { 'X-Version': '2' },
            upstream: targets(other.url),
          },
        ],
      },
    })
    const at = path('/versions/', { ...cacheControl('public, max-age=60'), body: 'v1' })
    const { all } = await ask(at, {}, { 'X-Version': '2' }, {}, { 'X-Version': '2' })
    expect(all.map(({ body }) => body)).toEqual(['v1', 'v2', 'v1', 'v2'])
  })

  test('the credentials that reach the target: those of the gateway are shared by all callers', async () => {
    const set = { Authorization: 'Bearer {{header.x-for}}' }
    bench.gateway.apply({
      kind: 'Api',
      name: 'protected',
      spec: {
        upstream: targets(bench.gateway.target.url),
        plugins: { cache: {}, headers: { request: { set } } },
        routes: [{ path: '/protected/' }],
      },
    })
    const at = path('/protected/', cacheControl(MINUTE))
    const [one, two] = [{ 'X-For': 'one' }, { 'X-For': 'two' }]
    const { count } = await ask(at, one, one, two, { ...one, Authorization: 'mine' }, two)
    expect(count).toBe(2)
  })

  test('what plugins send to the target: routes may differ in that, too', async () => {
    const plugins = { headers: { request: { set: { 'X-Role': 'admin' } } } }
    bench.gateway.apply({
      kind: 'Api',
      name: 'roles',
      spec: {
        upstream: targets(bench.gateway.target.url),
        plugins: { cache: {} },
        routes: [
          { path: '/roles/' },
          { path: '/roles/', headers: { 'X-Internal': 'yes' }, plugins },
        ],
      },
    })
    const at = path('/roles/', cacheControl('public, max-age=60'))
    const { all, count } = await ask(at, { 'X-Internal': 'yes' }, {}, { 'X-Internal': 'yes' }, {})
    expect(reached(at).map(({ headers }) => headers['x-role'])).toEqual(['admin', undefined])
    expect(count).toBe(2)
    expect(all.map(({ headers }) => headers['cache-status']).slice(2)).toEqual([
      'raftway; hit',
      'raftway; hit',
    ])
  })
})

describe('validation', () => {
  const stale = cacheControl('no-cache', { ETag: '"a"', 'X-Version': '1' })

  test('the target revalidates a stored response, and clients get the full response', async () => {
    const at = path(
      '/plain/',
      { ...stale, body: 'whole' },
      { status: 304, fields: { ETag: '"a"' } },
    )
    const { last, count } = await ask(at, {}, {})
    expect(reached(at)[1]?.headers['if-none-match']).toBe('"a"')
    expect(last).toMatchObject({ status: 200, body: 'whole' })
    expect(count).toBe(2)
  })

  test('a 304 to the gateway is not forwarded to a client with another version', async () => {
    const at = path(
      '/plain/',
      { ...stale, body: 'whole' },
      { status: 304, fields: { ETag: '"a"' } },
    )
    const { last } = await ask(at, {}, { 'If-None-Match': '"old"' })
    expect(reached(at)[1]?.headers['if-none-match']).toBe('"a"')
    expect(last).toMatchObject({ status: 200, body: 'whole' })
  })

  test('fields of a 304 appear in later hits, except for its length', async () => {
    const fields = { 'Cache-Control': 'max-age=600', 'X-Version': '2' }
    const at = path('/plain/', { ...stale, body: 'whole' }, { status: 304, fields })
    const { all, count } = await ask(at, {}, {}, {})
    expect(count).toBe(2)
    for (const { body, headers } of all.slice(1)) {
      expect(headers).toMatchObject({
        'x-version': '2',
        'cache-control': 'max-age=600',
        'content-length': '5',
      })
      expect(body).toBe('whole')
    }
  })

  test('a cookie that comes with a 304 is for one client', async () => {
    const fields = { ETag: '"a"', 'Cache-Control': 'max-age=600', 'Set-Cookie': 'sid=1' }
    const at = path('/plain/', { ...stale, body: 'whole' }, { status: 304, fields })
    const { all, count } = await ask(at, {}, {}, {})
    expect(all.map(({ headers }) => headers['set-cookie'])).toEqual([
      undefined,
      ['sid=1'],
      undefined,
    ])
    expect(all.map(({ body }) => body)).toEqual(['whole', 'whole', 'whole'])
    expect(count).toBe(2)
  })

  test.each(['private', 'no-store'])(
    'a response is no longer stored once a 304 says %s',
    async (directive) => {
      const fields = { ETag: '"a"', 'Cache-Control': `${directive}, max-age=60` }
      const at = path(
        '/plain/',
        { ...cacheControl(MINUTE, { ETag: '"a"', Age: '60' }), body: 'whole' },
        { status: 304, fields },
        cacheControl(MINUTE),
      )
      const { all, count } = await ask(at, {}, {}, {})
      expect(all[1]).toMatchObject({ status: 200, body: 'whole' })
      expect(all[2]?.body).not.toBe('whole')
      expect(count).toBe(3)
    },
  )

  test('a client that has the stored version gets 304, and the target sees nothing', async () => {
    const fields = { ETag: '"a"', Vary: 'Accept', 'Content-Type': 'text/plain' }
    const at = path('/plain/', cacheControl(MINUTE, fields))
    const { last, count } = await ask(at, {}, { 'If-None-Match': 'W/"a"' })
    expect(last).toMatchObject({ status: 304, body: '' })
    expect(last.headers).toMatchObject({ etag: '"a"', vary: 'Accept', 'cache-control': MINUTE })
    expect(last.headers).not.toHaveProperty('content-type')
    expect(count).toBe(1)
  })
})

describe('methods and ranges', () => {
  test.each([
    [200, 2],
    [404, 1],
    [500, 1],
  ])('after a POST with %i, the stored response is invalidated or kept', async (status, count) => {
    const at = path('/plain/', cacheControl(MINUTE), { status }, cacheControl(MINUTE))
    await bench.get(at)
    await bench.get(at, {}, 'POST')
    await bench.get(at)
    expect(reached(at).filter(({ method }) => method === 'GET')).toHaveLength(count)
  })

  test('a HEAD is answered from a stored GET, but not the other way round', async () => {
    const at = path('/plain/', { ...cacheControl(MINUTE), body: 'hello' })
    await bench.get(at, {}, 'HEAD')
    await bench.get(at)
    const { headers, body } = await bench.get(at, {}, 'HEAD')
    expect(reached(at).map(({ method }) => method)).toEqual(['HEAD', 'GET'])
    expect(headers).toMatchObject({ 'content-length': '5', 'cache-status': 'raftway; hit' })
    expect(body).toBe('')
  })

  test('a partial response is never served as a full one', async () => {
    const part = {
      status: 206,
      fields: { 'Cache-Control': MINUTE, 'Content-Range': 'bytes 0-1/5' },
      body: 'he',
    }
    const at = path('/plain/', part, { ...cacheControl(MINUTE), body: 'hello' })
    const { all } = await ask(at, { Range: 'bytes=0-1' }, {})
    expect(all[0]?.body).toMatch(/^he/)
    expect(all[1]).toMatchObject({ status: 200, body: 'hello' })
  })

  test('ranges are served from a stored response', async () => {
    const at = path('/plain/', { ...cacheControl(MINUTE), body: 'hello' })
    const { all, count } = await ask(at, {}, { Range: 'bytes=1-2' }, { Range: 'bytes=9-' })
    expect(all[1]).toMatchObject({ status: 206, body: 'el' })
    expect(all[1]?.headers).toMatchObject({ 'content-range': 'bytes 1-2/5', 'content-length': '2' })
    expect(all[2]).toMatchObject({ status: 416, body: '' })
    expect(all[2]?.headers['content-range']).toBe('bytes */5')
    expect(count).toBe(1)
  })

  test('the target evaluates If-Match, even if nothing is stored', async () => {
    const at = path('/plain/', cacheControl(MINUTE, { ETag: '"a"' }))
    await ask(at, { 'If-Match': '"b"' }, {}, { 'If-Match': '"b"' }, { 'If-Match': '"a"' })
    expect(reached(at).map(({ headers }) => headers['if-match'])).toEqual(['"b"', undefined, '"b"'])
  })

  test('only-if-cached is 504 without a stored response', async () => {
    const at = path('/plain/', cacheControl(MINUTE))
    const only = { 'Cache-Control': 'only-if-cached' }
    const { all } = await ask(at, only, {}, only)
    expect(all.map(({ status }) => status)).toEqual([504, 200, 200])
    expect(all[0]?.body).toContain('NOT_CACHED')
  })
})

test('a hit has the date and age of its response, and is marked as a hit', async () => {
  const date = 'Thu, 01 Jan 2026 12:00:00 GMT'
  const at = path(
    '/plain/',
    cacheControl(MINUTE, { Date: date, Age: '20', 'X-Request-Id': 'first' }),
  )
  const { last } = await ask(at, {}, { 'X-Request-Id': 'second' })
  expect(last.headers).toMatchObject({
    date,
    'cache-status': 'raftway; hit',
    'x-request-id': 'second',
  })
  expect(Number(last.headers['age'])).toBeGreaterThanOrEqual(20)
})
