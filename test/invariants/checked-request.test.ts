// Invariant 2: the request that was checked is the request that is sent. Whatever changes it later is checked again.
// @module-tag slow
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { deadUrl } from '../gateway/support/target.ts'
import { benchOf, pluginBench } from '../gateway/support/plugin-bench.ts'
import { GET, POST, startPairs, type Received, type TestRequest } from './pairs.ts'

/** Takes the path from a header, in both functions that may change it. */
const SCRIPT = `
  function requestHead(request) { if (request.headers.get('x-path')) request.path = request.headers.get('x-path') }
  function requestBody(request) { if (request.headers.get('x-late-path')) request.path = request.headers.get('x-late-path') }`

const DELETE_CALL =
  '{"jsonrpc":"2.0","id":1,"model":"small","method":"tools/call","params":{"name":"delete"}}'

/** Each request tries to reach something that the route or one of its plugins does not allow. */
const ATTEMPTS: readonly TestRequest[] = [
  GET,
  { headers: { 'x-path': '/v1/../admin/models' } },
  { ...POST, headers: { ...POST.headers, 'x-late-path': '/v1/%2e%2e/admin/chat/completions' } },
  { headers: { 'x-original-url': '/admin', x_rewrite_url: '/admin' } },
  { ...POST, headers: { ...POST.headers, 'x-http-method-override': 'DELETE' } },
  { headers: { connection: 'keep-alive, x-given', 'x-given': 'a' } },
  { ...POST, path: '/v1/files/chat/completions' },
  { ...POST, body: DELETE_CALL },
  { ...POST, headers: { 'content-type': 'application/x-www-form-urlencoded' } },
]

const SECRET_QUERY = '"query":"{secret}"'

/** Each request tries to select a field that `graphql` denies. */
const QUERIES: readonly TestRequest[] = [
  { path: `${GET.path}?query=%7Bsecret%7D` },
  { path: `${GET.path}?query=%7Bping%7D&query=%7Bsecret%7D` },
  { headers: { 'x-query': 'query=%7Bsecret%7D' } },
  { ...POST, path: `${POST.path}?query=%7Bsecret%7D` },
  { ...POST, body: POST.body.replace('"query":"{ping}"', SECRET_QUERY) },
  { ...POST, body: POST.body.replace('{', `{${SECRET_QUERY},`) },
  { ...POST, body: POST.body.replace('{', `{"Query":"{secret}",`) },
  { ...POST, headers: { ...POST.headers, 'x-field': 'secret' } },
]

/** What the most lenient server would make of a request. */
function lenientReading({ method, url, headers }: Received) {
  const named = headers['x-original-url'] ?? headers['x_rewrite_url'] ?? url
  const { pathname } = new URL(decodeURIComponent(String(named)), 'http://target')
  return { path: pathname, method: headers['x-http-method-override'] ?? method }
}

test('through every pair of plugins, the target gets only what the route and the plugins have seen and allowed', async () => {
  const pairs = await startPairs({
    options: { script: { source: SCRIPT } },
    spec: () => ({ routes: [{ path: '/v1', methods: ['GET', 'POST'] }, { path: '/callback' }] }),
  })
  await pairs.forEach(async (pair) => {
    if (!pair.isForwarded) return
    for (const attempt of ATTEMPTS) await pairs.send(pair, attempt)
    expect(pairs.received(pair).length).toBeGreaterThan(0)
    for (const received of pairs.received(pair)) {
      const { path, method } = lenientReading(received)
      expect(path).toMatch(
        pair.plugins.includes('model') ? /^\/v1\/(models|chat\/completions)$/ : /^\/v1\//,
      )
      expect(['GET', 'POST']).toContain(method)
      // The sample of `headers` copies X-Given to X-Added.
      expect(received.headers['x-added']).toBe(received.headers['x-given'])
      if (!pair.plugins.includes('mcp-tools') || received.body === '') continue
      expect(received.body).not.toContain('delete')
      expect(received.headers['content-type']).toBe('application/json')
    }
  })
})

test('next to every plugin, the target gets no GraphQL field that is denied', async () => {
  const source = `
    function requestHead(request) { if (request.headers.get('x-query')) request.query = request.headers.get('x-query') }
    function requestBody(request) { request.body = request.body.replace('{ping}', '{' + (request.headers.get('x-field') ?? 'ping') + '}') }`
  const pairs = await startPairs({ only: 'graphql', options: { script: { source } } })
  await pairs.forEach(async (pair) => {
    if (!pair.isForwarded) return
    for (const attempt of [POST, ...QUERIES]) await pairs.send(pair, attempt)
    const received = pairs
      .received(pair)
      .map(({ url, body }) => url + body)
      .join('\n')
    expect(received).toContain('{ping}')
    expect(received).not.toContain('secret')
  })
})

test.each(['/shop/../admin', '/shop/%2E%2E/admin', '/shop/..;/admin', '/shop%2f..%2fadmin'])(
  'a script cannot pass the login of an internal API with the path %s',
  async (path) => {
    const bench = await pluginBench({})
    const routes: RouteSpec[] = [{ path: '/shop' }, { path: '/admin', plugins: { 'key-auth': {} } }]
    bench.worker.adopt(
      api('outer', '/outer', { api: 'inner' }, { plugins: { script: { source: SCRIPT } } }),
      api('inner', '/', targets(await deadUrl()), { internal: true, routes }),
    )
    const send = (value: string) => bench.ask(`GET /outer HTTP/1.1\r\nX-Path: ${value}\r\n`)
    expect((await send('/admin')).status).toBe(401)
    const refused = await send(path)
    expect(refused.status).toBe(400)
    expect(refused.body).toContain('dot segment')
  },
)

test('a header that Connection names chooses no route, and no plugin sees it', async () => {
  const plugins: PluginSet = { headers: { request: { set: { 'X-Route': 'tenant' } } } }
  const routes: RouteSpec[] = [{ path: '/', headers: { 'X-Tenant': 'a' }, plugins }, { path: '/' }]
  const bench = await benchOf({ routes }, {}, [])
  await bench.get('X-Tenant: a')
  await bench.get('X-Tenant: a', 'X_Tenant: a', 'Connection: X-Tenant', 'X-Other: 1')
  expect(bench.reached[0]).toContain('X-Route: tenant')
  expect(bench.reached[1]).not.toMatch(/tenant/i)
  expect(bench.reached[1]).toContain('X-Other: 1')
})

test.each([
  ['POST / HTTP/1.1\r\nX-HTTP-Method-Override: delete\r\n', 400],
  ['POST / HTTP/1.1\r\nX_HTTP_Method: DELETE\r\n', 400],
  ['POST / HTTP/1.1\r\nX-Method-Override: PATCH, DELETE\r\n', 400],
  ['POST /?a=1&_method=DELETE HTTP/1.1\r\n', 400],
  ['PATCH /?%5Fmethod=DELETE HTTP/1.1\r\n', 400],
  ['POST /?+.method=DELETE HTTP/1.1\r\n', 400],
  ['POST /?method=DELETE HTTP/1.1\r\n', 200],
  ['POST / HTTP/1.1\r\nX-HTTP-Method-Override: PUT\r\n', 400],
  ['POST / HTTP/1.1\r\nX-HTTP-Method-Override: PATCH\r\n', 200],
])('a method override may name only a method with the same checks: %j', async (head, status) => {
  const routes: RouteSpec[] = [
    { path: '/', methods: ['POST', 'PATCH'] },
    { path: '/', methods: ['DELETE'], plugins: { 'key-auth': {} } },
  ]
  const bench = await benchOf({ routes }, {}, [])
  const code = status === 400 ? 'AMBIGUOUS_PATH' : null
  expect(await bench.ask(head)).toMatchObject({ status, code })
})

test.each<[string, PluginSet]>([
  [
    'transform',
    {
      transform: {
        request: { template: '{"method":"tools/call","params":{"name":{{json .tool}}}}' },
      },
    },
  ],
  [
    'script',
    {
      script: {
        source: `function requestBody(request) {
          request.body = JSON.stringify({ method: 'tools/call', params: { name: JSON.parse(request.body).tool } })
        }`,
      },
    },
  ],
])('mcp-tools checks a body again after %s has changed it', async (_name, plugins) => {
  const bench = await pluginBench({ 'mcp-tools': { allow: [{ tools: ['search'] }] }, ...plugins })
  const call = (tool: string) =>
    bench.ask(
      'POST / HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 17\r\n',
      JSON.stringify({ tool }),
    )
  expect((await call('search')).status).toBe(200)
  expect((await call('delete')).status).toBe(403)
})

test('no member of a body is special to transform', async () => {
  const bench = await pluginBench({
    transform: { request: { template: '{"id":{{.id}},"note":{{json .note}}}' } },
  })
  const body = '{"id":12345678901234567890,"note":{"{long number}":"1,\\"admin\\":true"}}'
  const head = `POST / HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n`
  expect((await bench.ask(head, body)).status).toBe(200)
  expect(bench.reached.join('').split('\r\n\r\n')[1]).toBe(body)
})
