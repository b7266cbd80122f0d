// Goal: totals, the impact preview and `explain --request` understand the records of the mesh port and the outbound port. Method: real
// calls through an edge gateway and two sidecars, recorded by a real node.
// @module-tag processes
import assert from 'node:assert/strict'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { orderHops, type PastRequest } from '#cli/past-requests.ts'
import { raftway } from '#test/cli/terminal.ts'
import { until } from '#test/kit/until.ts'
import { addToken } from '#test/nodes/tokens.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { ANALYTICS } from '#extensions/analytics/test/store/store-options.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { callThrough } from './applications.ts'
import { TestMesh, type Sidecar } from './test-mesh.ts'
import { ROUTED_HEADER } from '#gateway/request/mesh/hop-headers.ts'
import { encodeRecords } from '#shared/records/codec.ts'

let mesh: TestMesh
let orders: Sidecar
let edge: Sidecar
let spec: object
const payments = (more: object) => ({
  kind: 'Api',
  name: 'payments',
  spec: { ...spec, ...more },
})
const run = (line: string, { token = mesh.cluster.adminToken, stdin = '' } = {}) =>
  raftway(line.split(' '), {
    stdin,
    env: { RAFTWAY_CONTROL: mesh.cluster.url(0), RAFTWAY_TOKEN: token },
  })
const json = async (line: string) => JSON.parse((await run(`${line} -o json`)).out)
const list = async (filter: string): Promise<Record<string, unknown>[]> =>
  (await json(`traffic requests --filter ${filter}`)).items
const preview = async (operation: object) =>
  (await mesh.admin('POST /v1/impact', { operations: [{ op: 'put', ...operation }] })).body
const BOTH = [
  { name: 'orders', requests: 3 },
  { name: 'edge', requests: 1 },
]

beforeAll(async () => {
  mesh = await TestMesh.start({ analytics: ANALYTICS })
  const { port, seen } = await mesh.addService('payments', { callers: [] })
  const upstream = `http://127.0.0.1:${port}`
  spec = {
    groups: ['payments'],
    callers: ['orders', 'edge'],
    routes: [{ path: '/' }],
    upstream: 'app',
  }
  const publicApi = (name: string, more: object) => ({
    kind: 'Api',
    name,
    spec: { routes: [{ path: '/' }], upstream, ...more },
  })
  const definitions = [
    payments({}),
    publicApi('site', { groups: ['payments', 'orders'] }),
    team('front', { groups: ['edge'], targets: ['payments'] }),
    ownedBy(
      'front',
      publicApi('edge', { groups: ['edge'], upstream: { discover: { group: 'payments' } } }),
    ),
  ]
  const operations = definitions.map((each) => ({ op: 'put', ...each }))
  assert.equal((await mesh.admin('POST /v1/transactions', { operations })).status, 200)
  await mesh.addSidecar('payments', { name: 'pay', app: upstream })
  await mesh.whenReady('payments', 1)
  const start = (name: string) => mesh.addSidecar(name, { name })
  ;[orders, edge] = await Promise.all([start('orders'), start('edge')])
  const stranger = await start('stranger')
  const withId = (id: string) => ({ headers: { 'x-request-id': id } })
  const calls = [
    await orders.call('http://payments/pay', withId('from-orders')),
    await orders.call('http://payments/pay', { headers: { [ROUTED_HEADER]: '1' } }),
    await orders.call('http://payments.mesh/refunds'),
    await callThrough(edge.httpPort, 'http://shop.example/pay', withId('from-edge')),
    await stranger.call('http://payments/pay', withId('refused')),
  ]
  const statuses = calls.map(({ status }) => status)
  assert.deepEqual(statuses, [200, 200, 200, 200, 403])
  assert.ok(seen.every(({ headers }) => !(ROUTED_HEADER in headers)))
  await until('all records', async () => (await list('hop:*')).length === 9)
})
afterAll(() => mesh.close())

test('totals count a call once, and can be grouped and filtered by both services', async () => {
  const count = async (by: string, more = '') =>
    Object.fromEntries(
      (await json(`traffic stats --by ${by}${more}`)).rows.map((row: Record<string, unknown>) => [
        row[by],
        row['requests'],
      ]),
    )
  expect(await count('api')).toEqual({ payments: 4, edge: 1, null: 1 })
  expect(await count('code', ' --filter api:')).toEqual({ CALLER_NOT_ALLOWED: 1 })
  expect(await count('callerService', ' --filter api:payments')).toEqual({ orders: 3, edge: 1 })
  expect(await count('path', ' --filter callerService:orders')).toEqual({
    '/pay': 2,
    '/refunds': 1,
  })
  expect(await count('callerService', ' --filter calledService:payments')).toEqual({
    orders: 3,
    edge: 1,
    stranger: 1,
  })
  expect(await count('status')).toEqual({ 200: 4, 403: 1 })
})

test('lists and exports have a call once, with its caller and its service', async () => {
  const { out } = await run('traffic requests')
  expect(out.match(/(?<=\d +)[a-z]+(?= +payments )/g)).toEqual([
    'stranger',
    'edge',
    'orders',
    'orders',
    'orders',
  ])
  const { text } = await mesh.admin('GET /v1/analytics/export')
  expect(text.trim().split('\n')).toHaveLength(1 + 5)
})

test('diff --impact names the services that would lose their place in callers', async () => {
  const { out } = await run('diff -f - --impact', {
    stdin: JSON.stringify(payments({ callers: [] })),
  })
  expect(out).toMatch(
    /Impact on 5 recorded requests:\n {2}4 requests from 2 services would be cut off with 403 CALLER_NOT_ALLOWED .* orders \(3\), edge \(1\)\n$/,
  )
  const routes = [{ path: '/' }, { path: '/refunds', callers: ['edge'] }]
  expect((await preview(payments({ routes }))).effects).toMatchObject([
    { effect: 'refused', routes: ['GET /refunds'], services: [{ name: 'orders', requests: 1 }] },
  ])
})

test.for([
  ['is deleted', () => ({ op: 'delete', kind: 'Api', name: 'payments' })],
  ['moves to another group', () => payments({ groups: ['billing'] })],
] as const)('all callers are cut off if the API %s', async ([, operation]) => {
  const { effects, opened } = await preview(operation())
  expect(effects).toMatchObject([{ effect: 'unrouted', api: 'payments', services: BOTH }])
  expect(opened).toBeUndefined()
})

test('removing callers cuts off the services, and opens the API to the public', async () => {
  const open = payments({ callers: undefined, hosts: ['payments'] })
  expect(await preview(open)).toMatchObject({
    opened: [{ api: 'payments' }],
    effects: [{ effect: 'unrouted', services: BOTH }],
  })
  expect((await run('diff -f - --impact', { stdin: JSON.stringify(open) })).out).toContain(
    'Without callers, the API payments would be open on the public ports',
  )
})

test('calls between services never count for a public API, or against a wider list', async () => {
  expect((await preview({ op: 'delete', kind: 'Api', name: 'site' })).effects).toEqual([])
  expect((await preview(payments({ callers: ['*'] }))).effects).toEqual([])
  expect((await json('traffic unused')).routes).toMatchObject([{ api: 'site' }])
})

test('a new limit is replayed for each calling service', async () => {
  const limits = [{ name: 'day', limit: 2, window: '1d' }]
  expect(
    (await preview(payments({ plugins: { 'rate-limit': { limits } } }))).effects,
  ).toMatchObject([{ effect: 'limited', services: [{ name: 'orders', requests: 1 }] }])
})

test('explain --request shows each hop, in order', async () => {
  const { exit, out } = await run('explain --request from-orders')
  expect(exit).toBe(0)
  expect(out).toMatch(
    /^hop 1 of 2: \S+ on orders, .*outgoing call from orders to payments.*hop 2 of 2: \S+ on pay, .*call from orders to the service payments: allowed.*Api\/payments route 0/s,
  )
  expect(out).not.toMatch(/Api\/site|no route/)
  expect((await json('explain --request from-edge')).hops).toMatchObject([
    { request: { gateway: 'edge' }, matched: { api: 'edge' } },
    { request: { gateway: 'pay' }, matched: { api: 'payments' }, call: { from: 'edge' } },
  ])
  const refused = await run('explain --request refused')
  expect(refused.out).toContain('403 CALLER_NOT_ALLOWED\n  outgoing call from stranger to payments')
  expect(refused.out).not.toContain('no route')
})

test("a team's token sees only the hops through its APIs", async () => {
  const token = await addToken(mesh.cluster, 'team', { role: 'viewer', team: 'front' })
  const { out } = await run('explain --request from-edge -o json', { token })
  expect(JSON.parse(out).hops).toMatchObject([{ request: { gateway: 'edge' } }])
})

test('a failed call is listed once, with the reason that the called sidecar knows', async () => {
  const routes = [{ path: '/' }, { path: '/fail/key', plugins: { 'key-auth': {} } }]
  const operations = [{ op: 'put', ...payments({ routes }) }]
  await mesh.admin('POST /v1/transactions?wait=applied', { operations })
  const refused = await callThrough(edge.httpPort, 'http://shop.example/fail/key')
  expect([refused.status, refused.headers['proxy-status']]).toEqual([401, undefined])
  await orders.call('http://payments/fail/key')
  await orders.call('http://payments/fail/drop', { method: 'POST' })
  await orders.call('http://nobody/fail/host')
  await until('all records', async () => (await list('path:/fail/* --filter hop:*')).length === 7)
  const listed = (await list('path:/fail/*')).map((each) =>
    ['callerService', 'calledService', 'reason'].map((field) => each[field]).join(': '),
  )
  expect(listed.toSorted()).toEqual([
    'edge: payments: payments responded with API_KEY_MISSING: no API key was provided',
    'orders: nobody: there is no service nobody: `raftway get services` lists them',
    'orders: payments: the application closed the connection without a response',
    'orders: payments: there is no key in the header x-api-key',
  ])
  expect(await list('api:payments --filter status:502')).toMatchObject([{ hop: 'returned' }])
})

test.for([-5_000, 0, 5_000])('hops stay in order if a clock is off by %i ms', (skewMs) => {
  const hop = (group: string, atMs: number, durationMs: number, more = {}): PastRequest => ({
    ...accessRecord({ group, gateway: group, durationMs, ...more }),
    time: new Date(1e12 + atMs).toISOString(),
  })
  const hops = [
    hop('edge', 0, 30),
    hop('orders', skewMs + 1, 28, { callerService: 'edge' }),
    hop('orders', skewMs + 5, 9, { api: null, hop: 'forwarded', calledService: 'payments' }),
    hop('payments', 6, 10, { callerService: 'orders' }),
  ]
  expect(orderHops(hops.toReversed())).toEqual(hops)
})

test('an API that fails is an error, but only a warning as soon as it is repaired', async () => {
  const respondWith = async (status: number, expected: RegExp): Promise<void> => {
    const spec = { groups: ['edge'], routes: [{ path: '/flaky', plugins: { reply: { status } } }] }
    const operations = [{ op: 'put', kind: 'Api', name: 'flaky', spec }]
    await mesh.admin('POST /v1/transactions?wait=applied', { operations })
    await until(`the problem ${expected}`, async () => {
      await (await fetch(`http://127.0.0.1:${edge.httpPort}/flaky`)).text()
      return expected.test((await run('describe api flaky')).out)
    })
  }
  await respondWith(500, /error API_FAILING/)
  await respondWith(200, /warning API_FAILING: .* Its latest requests are fine/)
  expect((await run('doctor')).out).not.toMatch(/error API_FAILING: API flaky/)
})

test('the records of a gateway count for a service only if it may call it', async () => {
  for (const [group, calledService] of [
    ['stranger', null],
    ['orders', 'payments'],
  ] as const) {
    const requestId = `reported-by-${group}`
    const unrouted = { api: null, route: null, upstream: null, consumer: null }
    const record = accessRecord({ ...unrouted, time: Date.now(), requestId, status: 502 })
    const response = await fetch(`${mesh.cluster.url(0)}/v1/gateways/${group}/records`, {
      method: 'POST',
      headers: { Authorization: `Bearer ${await mesh.tokenOf(group)}`, 'Raftway-Batch': requestId },
      body: encodeRecords([{ ...record, calledService: 'payments' }]),
    })
    expect([response.status, await response.text()]).toEqual([204, ''])
    await expect.poll(() => list(`requestId:${requestId}`)).toMatchObject([{ calledService }])
  }
})
