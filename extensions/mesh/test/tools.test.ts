// Goal: `explain`, `apply`, `doctor` and `get` know that an API with `callers` is served only to services. Method: a real node and sidecars.
// @module-tag processes
import assert from 'node:assert/strict'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { doctor } from '#test/cli/doctor-report.ts'
import { raftway } from '#test/cli/terminal.ts'
import { TestMesh } from './test-mesh.ts'

const upstream = 'http://127.0.0.1:1'
const api = (name: string, spec: object) => ({
  kind: 'Api',
  name,
  spec: { groups: [name], routes: [{ path: '/' }], upstream, ...spec },
})
const DEFINITIONS = [
  api('payments', {
    callers: ['orders', 'edge'],
    routes: [
      { path: '/pay' },
      { path: '/pay', headers: { 'x-caller-service': 'edge' } },
      { path: '/refunds', callers: ['support'] },
    ],
  }),
  api('orders', {}),
  api('edge', {
    routes: [{ path: '/shop/', rewrite: { prefix: '/' } }],
    upstream: { discover: { group: 'payments' } },
  }),
]

let mesh: TestMesh
const run = (line: string, { token = mesh.cluster.adminToken, given = DEFINITIONS } = {}) =>
  raftway(line.split(' '), {
    stdin: given.map((each) => JSON.stringify(each)).join('\n---\n'),
    env: { RAFTWAY_CONTROL: mesh.cluster.url(0), RAFTWAY_TOKEN: token },
  })

beforeAll(async () => {
  mesh = await TestMesh.start()
  assert.equal((await run('apply -f -')).exit, 0)
  await mesh.addSidecar('payments', { name: 'pay-1' })
  await mesh.addSidecar('orders', { mesh: { outbound: '127.0.0.1:0' } })
})
afterAll(() => mesh.close())

test.for(['payments', 'payments.mesh:8080'])(
  'explain shows a call to %s, its replicas and its route',
  async (host) => {
    const { exit, out } = await run(`explain --group orders http://${host}/pay`)
    expect(exit).toBe(0)
    expect(out).toMatch(
      /from orders to the service payments: allowed\n {2}replica pay-1 at 127\.0\.0\.1:\d+, not ready\n {2}no replica is ready\n→ Api\/payments route 0/,
    )
  },
)

test.for([
  [
    '--group orders http://payments/refunds',
    'orders is not among the callers of Api/payments route 2',
  ],
  [
    '--group other http://payments/nothing',
    'other is not among the callers of any route of payments',
  ],
  ['--group orders http://payments/nothing', 'no route matches: a gateway responds with 404'],
  ['--group orders http://paymnets.mesh/', 'no API of the group paymnets has callers'],
  ['--group payments /pay', 'Api/payments matches, but it has callers'],
  ['--group payments --caller other /pay', '403 CALLER_NOT_ALLOWED'],
])('explain %s says why it fails, with the cluster and with files', async ([line, reason]) => {
  for (const source of ['', ' -f -'])
    expect(await run(`explain ${line}${source}`)).toMatchObject({
      exit: 5,
      out: expect.stringContaining(String(reason)),
    })
})

test('a path with a Host header is a request to a public port', async () => {
  const { out } = await run('explain --group orders /pay -H host:payments')
  expect(out).toContain('Api/orders route 0')
})

test('explain follows a route into a service, with the rewritten request and the caller', async () => {
  const { out } = await run('explain POST /shop/pay/7 --group edge -o json')
  expect(JSON.parse(out).matched).toMatchObject({
    api: 'edge',
    next: {
      call: { from: 'edge', to: 'payments', replicas: [{ gateway: 'pay-1' }] },
      matched: { api: 'payments', route: 1, targetPath: '/pay/7' },
    },
  })
})

test('explain ends for services that call each other in a loop', async () => {
  const given = [api('loop', { callers: ['*'], upstream: { discover: { group: 'loop' } } })]
  const { out } = await run('explain http://loop/ -f -', { given })
  expect(out.match(/call from/g)).toHaveLength(9)
})

test("a team's token learns neither the callers nor the replicas of another team's service", async () => {
  const token = await mesh.addTeam('orders', { groups: ['orders'] })
  onTestFinished(async () => void (await mesh.admin('PUT /v1/teams/orders', { spec: {} })))
  const explain = async (line: string) =>
    JSON.parse((await run(`explain ${line} -o json`, { token })).out)
  const nothing = { revision: expect.any(Number), matched: null, candidates: [] }
  for (const path of ['/pay', '/refunds', '/nothing'])
    expect(await explain(`--group orders http://payments${path}`)).toEqual({
      ...nothing,
      hidden: true,
      call: { from: 'orders', to: 'payments' },
    })
  expect(await explain('--group payments /pay')).toEqual(nothing)
})

test('get shows the callers of an API in place of its hosts', async () => {
  expect((await run('get apis')).out).toMatch(/^payments +payments +none .* orders, ?edge/m)
})

test('apply and doctor warn about a missing mesh port, and about a service that would refuse its caller', async () => {
  expect((await run('apply -f -')).said).not.toMatch(/mesh port|does not list/)
  const given = [
    api('stock', { groups: ['orders'], callers: ['*'] }),
    api('stranger', { upstream: { discover: { group: 'payments' } } }),
  ]
  const { said } = await run('apply -f -', { given })
  const { problems } = await doctor(mesh.cluster.url(0), mesh.cluster.adminToken)
  for (const text of [said, JSON.stringify(problems)]) {
    expect(text).toContain(
      'Api/stock has callers, but no gateway of the group orders has a mesh port',
    )
    expect(text).toContain('Api/stranger calls the service payments, which does not list the group')
  }
})
