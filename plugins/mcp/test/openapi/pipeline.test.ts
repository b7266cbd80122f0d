// Goal: a tool call is treated like the caller's own request to the API, counts once, and reaches nothing else.
// @module-tag slow
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { api, consumer, plan, targets, withKey } from 'raftway/testing'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { as, PETS, toolBench } from './support.ts'

const KEYS = { 'key-auth': {} }
const limitOf = (limit: number) => ({ limits: [{ name: 'calls', limit, window: '1h' }] })

test('the rules of the operation apply to the caller, and both requests are recorded', async () => {
  const routes: RouteSpec[] = [
    { path: '/' },
    { path: '/pets', methods: ['POST'], plugins: { roles: { any: ['editor'] } } },
  ]
  const plugins = { ...KEYS, validate: { openapi: JSON.stringify(PETS) } }
  const { call, post, received, worker } = await toolBench({ spec: { routes, plugins } })
  expect(await call('createPet', { name: 'Rex' }, as('ada'))).toBe('POST /pets {"name":"Rex"}')
  const [inner, outer] = worker.records()
  expect(inner).toMatchObject({ path: '/pets', consumer: 'ada', requestId: outer?.requestId })
  expect(outer).toMatchObject({ path: '/mcp', consumer: 'ada', operation: 'tools/call createPet' })
  expect(Object.keys(worker.metrics()).join()).toContain('tool="createPet",class="2xx"')
  expect(await call('createPet', { name: 'Rex' }, as('bob'))).toMatch(/^error: HTTP 403/)
  expect(await call('createPet', { name: 'too long' }, as('ada'))).toMatch(
    /^error: HTTP 400.*body\.name/s,
  )
  expect((await post('{}')).status).toBe(401)
  expect(received).toHaveLength(1)
  expect(received[0]?.headers).toMatchObject({
    'x-consumer-name': 'ada',
    'x-forwarded-for': '127.0.0.1',
  })
  expect(received[0]?.headers).not.toHaveProperty('x-api-key')
})

test('mcp-tools hides tools and refuses their calls, also when the whole API has it', async () => {
  const allow = [{ tools: ['getPet'] }, { tools: ['sendForm'], roles: ['editor'] }]
  const { call, rpc } = await toolBench({ spec: { plugins: { ...KEYS, 'mcp-tools': { allow } } } })
  const names = async (name: string) =>
    (await rpc('tools/list', {}, as(name))).result.tools.map((each) => each.name)
  expect([await names('ada'), await names('bob')]).toEqual([['getPet', 'sendForm'], ['getPet']])
  expect(await call('sendForm', {}, as('bob'))).toMatch(/^error: ACCESS_DENIED/)
  expect(await call('sendForm', { body: { a: 1 } }, as('ada'))).toBe('POST /forms a=1')
})

const QUOTAS = { quotas: [{ name: 'calls', limit: 3, period: 'forever' as const }] }

test.each<[string, Parameters<typeof toolBench>[0]]>([
  ['a limit of the API', { spec: { plugins: { ...KEYS, 'rate-limit': limitOf(3) } } }],
  ['a quota of the API', { spec: { plugins: { ...KEYS, quota: QUOTAS } } }],
  ['a limit of the MCP route', { own: { 'rate-limit': limitOf(3) }, spec: { plugins: KEYS } }],
  [
    'a limit of an API with only tools',
    { own: { ...KEYS, 'rate-limit': limitOf(3) }, spec: { routes: [] } },
  ],
  [
    'a limit of a Plan',
    {
      own: { 'rate-limit': { limits: [{ name: 'own', limit: 100, window: '1h' }] } },
      spec: { plugins: KEYS },
      definitions: () => [
        plan('small', limitOf(3)),
        consumer('eve', { ...withKey('eve'), plans: ['small'] }),
      ],
    },
  ],
])('%s counts a tool call once, and the handshake and lists never', async (name, options) => {
  const { call, rpc } = await toolBench(options)
  const caller = as(name.includes('Plan') ? 'eve' : 'ada')
  for (const method of ['initialize', 'ping', 'tools/list', 'other']) await rpc(method, {}, caller)
  expect(await call('getPet', { id: 1 }, caller)).toBe('GET /pets/1')
  expect(await call('getPet', { id: 2 }, caller)).toBe('GET /pets/2')
  expect(await call('getPet', { id: 3 }, caller)).toMatch(/^error: HTTP 429/)
  expect(await rpc('initialize', {}, caller)).toHaveProperty('result')
  expect(await rpc('tools/list', {}, caller)).toHaveProperty('result')
})

test('a tool call takes one slot of concurrency-limit', async () => {
  const { call } = await toolBench({
    spec: { plugins: { 'concurrency-limit': { limit: 1, by: 'api' } } },
  })
  expect(await call('getPet', { id: 1 })).toBe('GET /pets/1')
})

test('a tool reaches no other API and no MCP route', async () => {
  const paths = { '/{first}': { post: { operationId: 'any' } } }
  const { call, received, worker } = await toolBench({
    options: { openapi: JSON.stringify({ openapi: '3.1.0', paths }) },
    spec: { routes: [{ path: '/pets' }] },
    definitions: (url) => [api('other', '/other', targets(url))],
  })
  for (const first of ['other', 'mcp', 'nothing'])
    expect(await call('any', { first })).toMatch(`error: The API has no route for POST /${first}.`)
  expect(await call('any', { first: 'pets' })).toBe('POST /pets')
  expect(received).toHaveLength(1)
  expect(JSON.stringify(worker.warnings)).toContain('basePath')
})

test('the route is chosen by the headers and the query that are sent, not by arguments that are omitted', async () => {
  const forEditors = { roles: { any: ['editor'] } }
  const routes: RouteSpec[] = [
    { path: '/' },
    { path: '/pets', headers: { 'X-Tenant': 'vip' }, plugins: forEditors },
  ]
  const { call, received } = await toolBench({ spec: { routes, plugins: KEYS } })
  const headers = { 'x-api-key': 'bob', 'x-tenant': 'vip' }
  expect(await call('pets_list', { 'X-Tenant': 'a' }, { headers })).toMatch(/^error: HTTP 403/)
  const withKeyInQuery = { 'key-auth': { query: 'key', header: 'X-Api-Key' } }
  const other = await toolBench({
    spec: {
      routes: [
        { path: '/pets', plugins: { ...KEYS, ...forEditors } },
        { path: '/pets', query: { key: { present: true } }, plugins: withKeyInQuery },
      ],
    },
  })
  expect(await other.call('pets_list', { filter: { key: 'a' } }, as('bob'))).toMatch(/^error: /)
  expect([...received, ...other.received]).toEqual([])
})

test('in an API with only tools, only its own routes make the path of a call ambiguous', async () => {
  const guarded = { 'mcp-from-openapi': { openapi: JSON.stringify(PETS) }, ...KEYS }
  const { call } = await toolBench({
    spec: { routes: [{ path: '/pets/secret', plugins: guarded }] },
    definitions: (url) => [api('other', '/', targets(url), { plugins: KEYS })],
  })
  expect(await call('getPet', { id: 'Rex' })).toBe('GET /pets/Rex')
  expect(await call('getPet', { id: 'Secret' })).toContain('AMBIGUOUS_PATH')
})

test('an API with only the MCP route sends tool calls to its upstream, through the plugins of that route', async () => {
  const own = { ...KEYS, validate: { openapi: JSON.stringify(PETS) } }
  const { call, received, worker } = await toolBench({
    own,
    route: { rewrite: { prefix: '/other' } },
    spec: { routes: [] },
  })
  expect(await call('pets_list', { limit: 1 }, as('ada'))).toBe('GET /pets?limit=1')
  expect(await call('pets_list', { limit: 0 }, as('ada'))).toMatch(/^error: HTTP 400/)
  expect(worker.records()[0]).toMatchObject({ path: '/pets', route: 'pets /mcp' })
  expect((await fetch(`${worker.url}/pets`, as('ada'))).status).toBe(404)
  expect(received).toMatchObject([{ headers: { 'x-consumer-name': 'ada' } }])
})

test('a key in the query authenticates the tool call, and an argument cannot replace it', async () => {
  const keys = { 'key-auth': { query: 'key', header: 'X-Tenant' } }
  const { call, received, rpc } = await toolBench({ spec: { plugins: keys } })
  const query = '?key=bob&more=1'
  expect(await call('pets_list', { limit: 1 }, { query })).toBe('GET /pets?limit=1')
  expect(await call('pets_list', { filter: { key: 'ada' } }, { query })).toMatch(/cannot be set/)
  expect(JSON.stringify(await rpc('tools/list', {}, { query }))).not.toContain('X-Tenant')
  expect(received).toMatchObject([{ headers: { 'x-consumer-name': 'bob' } }])
  // Only the route of the operation knows these names.
  const open = await toolBench({ spec: { routes: [{ path: '/', plugins: keys }] } })
  const forged = { filter: { key: 'ada' }, 'X-Tenant': 'ada' }
  expect(await open.call('pets_list', forged)).toMatch(/^error: HTTP 401/)
  expect(await open.call('pets_list', forged, { query })).toBe('GET /pets')
  expect(open.received).toMatchObject([{ headers: { 'x-consumer-name': 'bob' } }])
})

test.each([{}, { 'key-auth': { query: 'key', cookie: 'key', keep: true } }])(
  'credentials that the MCP route hides do not reach the target of a route with %j',
  async (plugins) => {
    const { call, received } = await toolBench({
      spec: { routes: [{ path: '/', plugins }] },
      own: { 'key-auth': { query: 'key', cookie: 'key' } },
    })
    await call('pets_list', {}, as('ada'))
    await call('pets_list', {}, { query: '?key=ada' })
    await call('pets_list', {}, { headers: { cookie: 'a=1; key=ada' } })
    expect(received.map(({ headers }) => headers.cookie)).toEqual([undefined, undefined, 'a=1'])
    expect(JSON.stringify(received)).not.toMatch(/x-api-key|key=/)
  },
)

test("the client's headers pass and win over arguments, except those about the MCP message", async () => {
  const { call, received } = await toolBench()
  await call('pets_list', { 'X-Tenant': 'a\r\nX-More: 1' })
  const own = {
    'x-http-method-override': 'DELETE',
    'mcp-method': 'tools/call',
    range: 'bytes=0-1',
    'x-consumer-name': 'a',
  }
  await call(
    'pets_list',
    { 'X-Tenant': 'a' },
    { headers: { 'x-tenant': 'b', authorization: 'Bearer c', ...own } },
  )
  expect(received.map(({ headers }) => headers['x-tenant'])).toEqual(['a  X-More: 1', 'b'])
  expect(received[1]?.headers.authorization).toBe('Bearer c')
  for (const name of [...Object.keys(own), 'content-type'])
    expect(received[1]?.headers).not.toHaveProperty(name)
})

test('forward-auth decides on the path of the operation', async () => {
  const gate = await startTarget(({ headers }, response) => {
    response.writeHead(headers['x-forwarded-uri'] === '/pets/2' ? 403 : 200).end()
  })
  onTestFinished(() => gate.close())
  const { call } = await toolBench({ spec: { plugins: { 'forward-auth': { url: gate.url } } } })
  expect(await call('getPet', { id: 1 })).toBe('GET /pets/1')
  expect(await call('getPet', { id: 2 })).toMatch(/^error: HTTP 403/)
})

test('a slow call in an API with only tools is not mistaken for a request whose route was removed', async () => {
  const held: ServerResponse[] = []
  const { call, worker } = await toolBench({
    spec: { routes: [] },
    definitions: (url) => [api('other', '/other', targets(url))],
    respond(_request, response) {
      held.push(response)
      response.write('early, ')
    },
  })
  const slow = call('getPet', { id: 1 })
  await expect.poll(() => held).toHaveLength(1)
  const removed = await fetch(`${worker.url}/other`)
  worker.delete('Api', 'other')
  await expect(removed.text()).rejects.toThrow('terminated')
  held[0]?.end('late')
  expect(await slow).toBe('early, late')
})

test('the request to the target ends when the client disconnects', async () => {
  const reached = Promise.withResolvers<ServerResponse>()
  const { worker } = await toolBench({ respond: (_request, response) => reached.resolve(response) })
  const body = '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"pets_list"}}'
  const head = `Host: a\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`
  const client = connect(worker.port, '127.0.0.1')
  client.write(`POST /mcp HTTP/1.1\r\n${head}\r\n\r\n${body}`)
  const closed = once(await reached.promise, 'close')
  client.resetAndDestroy()
  await closed
  expect(worker.records().map(({ path }) => path)).toEqual(['/mcp', '/pets'])
})

test.each([
  [{ responseBytesMax: 10 }, 'truncated'],
  [{ timeout: '50ms' }, 'took too long'],
])('an endless response is cancelled by %j', async (options, note) => {
  let open = 0
  const { call, worker } = await toolBench({
    options,
    respond(_request, response) {
      open++
      response.on('close', () => open--).write('a'.repeat(11))
    },
  })
  expect(await call('getPet', { id: 1 })).toContain(note)
  await expect.poll(() => open).toBe(0)
  expect(worker.records()).toHaveLength(2)
})

test('the limits of mcp-tools apply', async () => {
  const limits = [{ tools: ['*'], limits: [{ name: 'once', limit: 1, window: '1h' }] }]
  const { call } = await toolBench({
    spec: { plugins: { 'mcp-tools': { allow: [{ tools: ['*'] }], limits } } },
  })
  expect(await call('getPet', { id: 1 })).toBe('GET /pets/1')
  expect(await call('getPet', { id: 2 })).toContain('OVER_RATE_LIMIT')
})
