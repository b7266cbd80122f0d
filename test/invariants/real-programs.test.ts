// What S3 clients, git, tus, WebDAV and MCP clients need from plugins that operators put into Defaults.
// @module-tag slow
import { gunzipSync, gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { openRaw, readUntil } from '../gateway/support/raw-client.ts'
import { startTarget } from '../gateway/support/target.ts'
import { bodyBench, PROTOCOLS } from '../gateway/support/body-bench.ts'
import { clockBench } from '#extensions/cache/test/plugin/support.ts'
import { benchOf, consumer, pluginBench, withKey } from '../gateway/support/plugin-bench.ts'

const TEXT = 'All work and no play makes Jack a dull boy.\n'.repeat(100)
const JSON_TYPE = { 'Content-Type': 'application/json' }

test.each([
  ['/a', { authorization: 'AWS4-HMAC-SHA256 Credential=a, SignedHeaders=host, Signature=b' }],
  ['/a?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Signature=b', {}],
  ['/a', { 'signature-input': 'sig1=("range")', signature: 'sig1=:YQ==:' }],
])(
  'cache and compress leave a signed request and its response unchanged, and other plugins run: %s %j',
  async (path, signature) => {
    const plugins = {
      cache: { defaultTtl: '1m' },
      compress: {},
      headers: { response: { set: { 'X-Ran': 'yes' } } },
    }
    const bench = await bodyBench(plugins, (response) =>
      response
        .writeHead(200, { 'Content-Type': 'text/plain', 'Cache-Control': 'public, max-age=60' })
        .end(TEXT),
    )
    const headers = { ...signature, 'accept-encoding': 'gzip', 'if-none-match': '"a-gzip"' }
    for (const protocol of PROTOCOLS) {
      const response = await bench.ask(protocol, { path, headers })
      expect([response.body.toString(), response.headers['x-ran']]).toEqual([TEXT, 'yes'])
    }
    expect(bench.requests.map((request) => request.headers)).toMatchObject([headers, headers])
  },
)

test('a client without Accept-Encoding gets a compressed object as it is stored', async () => {
  const packed = gzipSync(TEXT)
  const bench = await bodyBench({ compress: {} }, (response) =>
    response
      .writeHead(200, { 'Content-Type': 'text/plain', 'Content-Encoding': 'gzip' })
      .end(packed),
  )
  expect((await bench.ask('HTTP/1.1')).body).toEqual(packed)
})

test('behind cache and compress, the target still compresses other types', async () => {
  const bench = await bodyBench(
    { cache: { defaultTtl: '1m' }, compress: {} },
    (response, request) => {
      const head = { 'Content-Type': 'application/x-protobuf', Vary: 'Accept-Encoding' }
      if (request.headers['accept-encoding'] !== 'gzip')
        return response.writeHead(200, head).end(TEXT)
      return response.writeHead(200, { ...head, 'Content-Encoding': 'gzip' }).end(gzipSync(TEXT))
    },
  )
  expect((await bench.ask('HTTP/1.1')).body.toString()).toBe(TEXT)
  const { body } = await bench.ask('HTTP/1.1', { headers: { 'accept-encoding': 'gzip' } })
  expect(gunzipSync(body).toString()).toBe(TEXT)
})

test('a response that is not stored keeps its Age', async () => {
  const bench = await clockBench()
  bench.answer = (_request, response) =>
    void response.writeHead(200, { 'Cache-Control': 'private, max-age=60', Age: 50 }).end()
  expect((await bench.get('/')).headers.age).toBe('50')
})

test.each<PluginSet>([{}, { cache: {} }])('a 426 keeps Upgrade, with %j', async (plugins) => {
  const bench = await bodyBench(plugins, (response) =>
    response.writeHead(426, { Upgrade: 'websocket', Connection: 'Upgrade' }).end(),
  )
  expect((await bench.ask('HTTP/1.1')).headers['upgrade']).toBe('websocket')
  expect((await bench.ask('HTTP/2')).status).toBe(426)
})

test.each([
  ['shop.example', '80'],
  ['shop.example:8443', '8443'],
  ['shop.example:99999', '80'],
  ['[::1]', '80'],
  ['[::1]:81', '81'],
])('X-Forwarded-Port is the port that the client called: %s', async (host, port) => {
  const bench = await bodyBench({}, (response) => response.end())
  await bench.ask('HTTP/1.1', { headers: { host } })
  await bench.ask('HTTP/2', { headers: { ':authority': host } })
  expect(bench.requests.map(({ headers }) => headers['x-forwarded-port'])).toEqual([port, port])
})

const ORIGIN = 'Origin: https://app.example'

function exposedIn({ head }: { readonly head: string }): readonly string[] {
  return (/^Access-Control-Expose-Headers: (.*?)\r?$/m.exec(head)?.[1] ?? '')
    .toLowerCase()
    .split(', ')
}

test('pages may read the headers that the target exposes, and those that the gateway sets', async () => {
  const bench = await pluginBench({
    cors: { origins: ['https://app.example'], exposed: ['X-Listed'] },
    'rate-limit': { limits: [{ name: 'one', limit: 1, window: '1m', by: 'ip' }] },
    headers: { response: { set: { 'X-Region': 'eu' } } },
  })
  bench.responseLines = 'Access-Control-Expose-Headers: Upload-Offset, Location\r\nX-Private: 1\r\n'
  const passed = await bench.get(ORIGIN)
  const limits = Array.from(
    passed.head.toLowerCase().matchAll(/^([\w-]*ratelimit[\w-]*):/gm),
    ([, name]) => name,
  )
  expect(exposedIn(passed)).toEqual(
    expect.arrayContaining([
      'x-listed',
      'upload-offset',
      'location',
      'x-region',
      'x-request-id',
      ...limits,
    ]),
  )
  expect(exposedIn(passed)).not.toContain('x-private')
  expect(exposedIn(await bench.get(ORIGIN))).toContain('retry-after')
  expect((await bench.get('Origin: https://other.example')).head).not.toContain('Expose')
})

test('a preflight goes to a version that allows its origin, method and headers', async () => {
  const target = await startTarget((_request, response) => response.end())
  onTestFinished(() => target.close())
  const version = (value: string, plugins: PluginSet) =>
    api(`v${value}`, '/versions', targets(target.url), {
      version: { header: 'X-Version', value },
      plugins,
    })
  const bench = await benchOf({ routes: [{ path: '/other' }] }, {}, [
    version('1', {}),
    version('2', { cors: { origins: ['https://other.example'] } }),
    version('25', { cors: { origins: ['https://app.example'], methods: ['GET'] } }),
    version('26', { cors: { origins: ['https://app.example'], headers: ['X-Version'] } }),
    version('3', { cors: { origins: ['https://app.example'] } }),
  ])
  const preflight = (headers: string) =>
    bench.ask(
      `OPTIONS /versions HTTP/1.1\r\n${ORIGIN}\r\nAccess-Control-Request-Method: PUT\r\nAccess-Control-Request-Headers: ${headers}\r\n`,
    )
  expect((await preflight('content-type,x-version')).head).toContain(
    'Allow-Origin: https://app.example',
  )
  expect((await preflight('content-type,x-version')).head).toMatch(
    /Allow-Methods: .*PUT.*\r\n.*Allow-Headers: content-type/,
  )
  expect((await preflight('content-type')).status).toBe(404)
})

test('key-auth challenges for Basic, and accepts the key as the user or as the password', async () => {
  const bench = await pluginBench({ 'key-auth': { basic: true } }, consumer('ada', withKey('K1')))
  const status = async (pair: string) =>
    (await bench.get(`Authorization: Basic ${btoa(pair)}`)).status
  expect((await bench.get()).head).toMatch(/^WWW-Authenticate: Basic realm="shop"/m)
  expect((await bench.get(`Authorization: Basic ${btoa('a:b')}`)).head).toMatch(
    /^WWW-Authenticate: Basic /m,
  )
  expect([
    await status('K1:'),
    await status('K1:x'),
    await status('git:K1'),
    await status(':K1'),
    await status('git:K2'),
  ]).toEqual([200, 200, 200, 200, 401])
  expect(bench.reached.join()).not.toContain('Authorization')
})

const STRIPPED: RouteSpec[] = [{ path: '/app', rewrite: { prefix: '/' } }]

test.each([
  [
    'Link: </v2/_catalog?last=a>; rel="next", <https://other.example/a>; title="</b>"',
    'Link: </app/v2/_catalog?last=a>; rel="next", <https://other.example/a>; title="</b>"',
  ],
  ['Refresh: 5; url=/login', 'Refresh: 5; url=/app/login'],
  ["Refresh: 0;URL='http://shop.example/a'", "Refresh: 0;URL='http://shop.example/app/a'"],
  ['Refresh: 5', 'Refresh: 5'],
])('a stripped prefix is restored in %s', async (sent, received) => {
  const bench = await benchOf({ routes: STRIPPED }, {}, [])
  bench.responseLines = `${sent}\r\n`
  expect((await bench.ask('GET /app HTTP/1.1\r\n')).head).toContain(`${received}\r\n`)
})

test.each([
  ['https://shop.example/app/b%20c', 'http://inner.example/b%20c'],
  ['/app/b', '/b'],
  ['http://inner.example/b', undefined],
  ['http://inner.example/app/b', undefined],
  ['https://shop.example:80/app/b', undefined],
  ['/apple/b', undefined],
  ['/app/../b', undefined],
  ['/app/locked/b', undefined],
  ['/app/LOCKED/b', undefined],
  ['/app/b, /app/locked/b', undefined],
])('Destination %s reaches the target as %s', async (sent, received) => {
  const target = await startTarget((_request, response) => response.end())
  onTestFinished(() => target.close())
  const upstream = { ...targets(target.url), hostHeader: 'inner.example' }
  const bench = await benchOf(
    { routes: [...STRIPPED, { path: '/app/locked', plugins: { 'key-auth': {} } }], upstream },
    {},
    [],
  )
  const { status } = await bench.ask(`MOVE /app/a HTTP/1.1\r\nDestination: ${sent}\r\n`)
  expect(status).toBe(received === undefined ? 403 : 200)
  expect(target.requests[0]?.headers['destination']).toBe(received)
})

test('the endpoint event of an MCP server names the path that the client can call', async () => {
  const pieces = [
    ': hello\n\nretry: 1000\nid: 1\nevent: endp',
    'oint\r\ndata: /messages?id=1',
    '\r\n\r\ndata: /kept\n\n',
  ]
  const target = await startTarget((_request, response) => {
    response.writeHead(200, { 'Content-Type': 'text/event-stream' })
    for (const piece of pieces) response.write(piece)
  })
  onTestFinished(() => target.close())
  const { worker } = await benchOf({ routes: STRIPPED, upstream: targets(target.url) }, {}, [])
  const socket = await openRaw(worker.port)
  socket.write('GET /app/sse HTTP/1.0\r\nHost: shop.example\r\n\r\n')
  const text = await readUntil(socket, (read) => read.includes('kept\n\n'))
  await target.close()
  socket.destroy()
  expect(text).toContain(pieces.join('').replace('/messages', '/app/messages'))
})

test('a sticky cookie may be for pages of other sites', async () => {
  const target = await startTarget((_request, response) => response.end())
  onTestFinished(() => target.close())
  const upstream = {
    ...targets(target.url),
    sticky: { cookie: { name: 'target', sameSite: 'none' } },
  } as const
  const bench = await benchOf({ upstream }, {}, [])
  expect((await bench.get()).head).toMatch(/^Set-Cookie: target=.*; SameSite=None; Secure\r?$/m)
})

test.each([
  ['/s3/bucket/a/../b', '/bucket/a/../b'],
  ['/s3/bucket/./%2E%2E/a//b', '/bucket/./%2E%2E/a//b'],
  ['/s3/../s3/a', null],
  ['/s3/a//../../b', null],
  ['/s3/a%2Fb/../../c', null],
  ['/s3/a/..%2F..%2Fb', null],
  ['/s3/a/..;x/..;y/b', null],
  ['/s3/a%2fb/../..%2fother', null],
  ['/s3/a/../admin/b', null],
  ['/s3/a/../ADMIN/b', null],
  ['/other/a/../b', null],
])('a route may allow dot segments that stay inside it: %s', async (path, received) => {
  const routes: RouteSpec[] = [
    { path: '/s3', rewrite: { prefix: '/' }, dotSegments: 'allow' },
    { path: '/s3/admin', plugins: { 'key-auth': {} } },
    { path: '/other' },
  ]
  const bench = await benchOf({ routes, plugins: { buffer: { bytesMax: 1_000 } } }, {}, [])
  const { status } = await bench.ask(`GET ${path} HTTP/1.1\r\n`)
  expect([status, bench.reached[0]?.split(' ')[1] ?? null]).toEqual([
    received === null ? 400 : 200,
    received,
  ])
})

const READING: Readonly<Record<string, (more: object) => PluginSet>> = {
  script: (more) => ({
    script: {
      source: 'function responseBody(response) { response.body = `[${response.body.length > 0}]` }',
      ...more,
    },
  }),
  transform: (more) => ({ transform: { response: { template: '[true]' }, ...more } }),
}

test.each(Object.entries(READING))(
  '%s names its limit for bodies, which an option raises',
  async (_name, pluginsWith) => {
    const large = JSON.stringify(['x'.repeat(1_500_000)])
    const ask = async (more: object) =>
      (
        await bodyBench(pluginsWith(more), (response) =>
          response.writeHead(200, JSON_TYPE).end(large),
        )
      ).ask('HTTP/1.1')
    const refused = await ask({})
    expect(refused.status).toBe(502)
    expect(refused.body.toString()).toMatch(/RESPONSE_TOO_LARGE.*1048576 bytes.*bodyBytesMax/)
    expect((await ask({ bodyBytesMax: 2_000_000 })).body.toString()).toBe('[true]')
    expect((await ask({ responseTypes: ['text/*'] })).body.toString()).toBe(large)
  },
)

test('a script does not hold back an event stream', async () => {
  const bench = await clockBench(READING['script']?.({}))
  const ended = Promise.withResolvers<void>()
  bench.answer = (_request, response) => {
    response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('data: 1\n\n')
    void ended.promise.then(() => response.end())
  }
  const stream = await bench.open('/')
  ended.resolve()
  expect(String(await stream.toArray())).toBe('data: 1\n\n')
})

test('transform reads JSON with a byte order mark', async () => {
  const bench = await bodyBench({ transform: { response: { template: '{{.a}}' } } }, (response) =>
    response.writeHead(200, JSON_TYPE).end('\ufeff{"a":1}'),
  )
  expect((await bench.ask('HTTP/1.1')).body.toString()).toBe('1')
})

test.each([
  [{ path: '/app' }, '/app/users/7?a=1'],
  [{ path: '/app', rewrite: { prefix: '/v2' } }, '/v2/users/7?a=1'],
])('a script that sets only the query keeps the path of the route %j', async (route, received) => {
  const script = { source: "function request(request) { request.query = 'a=1' }" }
  const bench = await benchOf({ routes: [route], plugins: { script } }, {}, [])
  await bench.ask('GET /app/users/7?b=2 HTTP/1.1\r\n')
  expect(bench.reached[0]?.split(' ')[1]).toBe(received)
})

test('a compressed response without Vary is not served to a client that did not ask for it', async () => {
  const bench = await bodyBench(
    { cache: { defaultTtl: '1m' }, compress: {} },
    (response, { headers }) => {
      response.setHeader('Content-Type', 'text/plain')
      if (headers['accept-encoding'] === undefined) return response.end(TEXT)
      return response.setHeader('Content-Encoding', 'gzip').end(gzipSync(TEXT))
    },
  )
  await bench.ask('HTTP/1.1', { headers: { 'accept-encoding': 'gzip' } })
  expect((await bench.ask('HTTP/1.1')).body.toString()).toBe(TEXT)
})
