// Goal: `diff --impact`, `unused` and "last used" report on the records of all nodes, within the team of the token. Method: two real
// nodes, which get access records as gateways send them.
// @module-tag slow
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { team } from '#test/kit/team-definitions.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { ANALYTICS } from './store/store-options.ts'

const TIME = Date.now() - 3_600_000
const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
const KEY_AUTH = { 'key-auth': {} }

const hosts = ['api.example.com']
const TEAM_A = team('a', { hosts, targets: ['127.0.0.1', 'other', 'gate'], accept: ['default'] })

function api(name: string, owner: string, spec: object) {
  return { kind: 'Api', name, team: owner, spec: { upstream, ...spec } }
}
const shop = (spec: object = {}) =>
  api('shop', 'a', {
    hosts,
    routes: [{ path: '/orders' }, { path: '/legacy' }],
    plugins: KEY_AUTH,
    ...spec,
  })
const consumer = (name: string, spec: object = {}) => ({ kind: 'Consumer', name, spec })
const edge = (spec: object = {}) =>
  api('secret-edge', 'default', { routes: [{ path: '/' }], groups: ['edge'], ...spec })

let cluster: Cluster
const admin = (line: string, json?: unknown) =>
  callAs(cluster.adminToken, cluster.url(1), line, { json })
const puts = (definitions: readonly object[]) => ({
  operations: definitions.map((each) => ({ op: 'put', ...each })),
})
const effectsOf = async (...definitions: readonly object[]) =>
  (await admin('POST /v1/impact', puts(definitions))).body.effects
const run = (argv: readonly string[], stdin = '') =>
  raftway([...argv, '--control', cluster.url(0)], {
    stdin,
    env: { RAFTWAY_TOKEN: cluster.adminToken },
  })

beforeAll(async () => {
  cluster = await startCluster(2, { analytics: ANALYTICS, auth: 'on', sealKeys: SEAL_KEYS })
  await admin(
    'POST /v1/transactions',
    puts([TEAM_A, shop(), edge(), consumer('shop-app'), consumer('billing')]),
  )
  for (const name of ['live', 'spare']) await admin('POST /v1/consumers/billing/keys', { name })
  const many = (count: number, record: Partial<AccessRecord>) =>
    Array.from({ length: count }, (_, at) =>
      accessRecord({
        time: TIME,
        api: 'shop',
        route: null,
        upstream: null,
        path: `/orders/${at}`,
        ...record,
      }),
    )
  const edgeToken = await addToken(cluster, 'edge', {
    role: 'gateway',
    groups: ['edge'],
    names: ['edge*'],
  })
  for (const at of [0, 1]) {
    const send = (token: string, gateway: string, records: readonly AccessRecord[]) =>
      callAs(token, cluster.url(at), `POST /v1/gateways/${gateway}/records`, {
        text: Buffer.from(encodeRecords(records)),
        headers: { 'raftway-batch': randomUUID() },
      })
    await send(cluster.adminToken, `gw${at}`, [
      ...many(2_050, { consumer: 'shop-app', credential: 'key-1' }),
      ...many(10, { consumer: 'billing', credential: 'live', time: TIME + at }),
    ])
    await send(
      edgeToken,
      `edge${at}`,
      many(3, { api: 'secret-edge', consumer: null, credential: null }),
    )
  }
})
afterAll(() => cluster.close())

test('diff --impact shows who would get 404 after a typo, and writes nothing', async () => {
  const typo = JSON.stringify(shop({ routes: [{ path: '/order' }, { path: '/legacy' }] }))
  const ran = await run(['diff', '-f', '-', '--impact'], typo)
  expect(ran.exit).toBe(3)
  expect(ran.out).toContain(
    'Impact on 4,126 recorded requests:\n' +
      '  4,120 requests from 2 consumers would get 404   GET /orders/{…}   shop-app, billing\n',
  )
  const recent = await run(['diff', '-f', '-', '--impact', '--since', '5m', '-o', 'json'], typo)
  expect(JSON.parse(recent.out).impact).toMatchObject({ requests: 0, effects: [], missing: [] })
  const same = await run(['diff', '-f', '-', '--impact'], JSON.stringify(shop()))
  expect(same).toMatchObject({ exit: 0, out: 'No effect on 4,126 recorded requests.\n' })
})

const limited = (limit: object) =>
  shop({
    plugins: {
      ...KEY_AUTH,
      'rate-limit': { limits: [{ name: 'minute', window: '1m', ...limit }] },
    },
  })
const TRIED = { limits: [{ name: 'minute', window: '1m', limit: 1 }], enforce: false }
const quota = (limit: number) =>
  consumer('billing', { quotas: [{ name: 'all', limit, period: 'forever' }] })

test.each([
  ['a new route before the others', shop({ routes: [{ path: '/new' }, { path: '/orders' }] }), []],
  ['a removed key check', shop({ plugins: {} }), [['unprotected', 4_120]]],
  [
    'another target',
    shop({ upstream: { targets: [{ url: 'http://other' }] } }),
    [['rerouted', 4_120]],
  ],
  ['a limit that is only tried', shop({ plugins: { ...KEY_AUTH, 'rate-limit': TRIED } }), []],
  ['a move to another group', edge({ groups: ['other'] }), [['unrouted', 6]]],
  ['a new key check', edge({ plugins: KEY_AUTH }), [['refused', 6]]],
  [
    'a service beside the key check',
    shop({ plugins: { ...KEY_AUTH, 'forward-auth': { url: 'http://gate' } } }),
    [['unknown', 4_120]],
  ],
  ['a disabled Consumer', consumer('billing', { enabled: false }), [['refused', 20]]],
  ['revoked keys', consumer('billing', { credentials: {} }), [['refused', 20]]],
  ['a limit for each gateway', limited({ limit: 2_000 }), [['limited', 100]]],
  ['a limit for the cluster', limited({ limit: 4_000, scope: 'cluster' }), [['limited', 100]]],
  ['a limit that nobody reaches', limited({ limit: 4_000 }), []],
  ['a limit by a header', limited({ limit: 1, by: { header: 'X-Tenant' } }), [['unknown', 4_120]]],
  ['a quota', quota(15), [['limited', 5]]],
  ['a quota that began earlier', quota(1_000), [['unknown', 20]]],
  ['a header condition', edge({ routes: [{ path: '/', headers: { a: 'b' } }] }), [['unknown', 6]]],
  ['a query condition', edge({ routes: [{ path: '/', query: { a: 'b' } }] }), [['unknown', 6]]],
  ['a check of other fields', edge({ plugins: { 'bot-deny': { deny: ['x'] } } }), [['unknown', 6]]],
] as const)('predicts the effect of %s', async (_name, definition, expected) => {
  expect(await effectsOf(definition)).toMatchObject(
    expected.map(([effect, requests]) => ({ effect, requests })),
  )
})

const gate = (effects: string, definition: object, ...more: readonly string[]) =>
  run(['diff', '-f', '-', '--impact', '--fail-on', effects, ...more], JSON.stringify(definition))
const HARMLESS = shop({ routes: [{ path: '/orders' }, { path: '/legacy' }, { path: '/new' }] })
const DOUBTFUL = edge({ plugins: { 'bot-deny': { deny: ['x'] } } })
const UNUSED_OPEN = shop({
  routes: [{ path: '/orders' }, { path: '/legacy', plugins: { 'key-auth': false } }],
})

test.each([
  ['unrouted,unprotected', 0, '--fail-on passed', HARMLESS],
  ['unrouted,unprotected', 3, 'effects: unrouted', shop({ routes: [{ path: '/order' }] })],
  ['unrouted,unprotected', 3, 'effects: unprotected', UNUSED_OPEN],
  ['unrouted,unprotected', 0, '--fail-on passed', quota(15)],
  ['limited', 3, 'effects: limited', quota(15)],
  ['refused', 3, 'effects: refused', edge({ plugins: KEY_AUTH })],
  ['rerouted', 3, 'effects: rerouted', shop({ upstream: { targets: [{ url: 'http://other' }] } })],
  ['refused', 0, 'warning: --fail-on passed, but some effects are unknown', DOUBTFUL],
  ['unknown', 3, 'effects: unknown', DOUBTFUL],
  ['unrouted,harmful', 2, '"harmful" is not an effect: use unrouted, refused', HARMLESS],
  ['', 2, '"" is not an effect', HARMLESS],
])('--fail-on %s exits %i with "%s"', async (effects, exit, message, definition) => {
  expect(await gate(effects, definition)).toMatchObject({
    exit,
    said: expect.stringContaining(message),
  })
})

test('--fail-on reports in JSON, needs --impact, and warns if there are no records', async () => {
  const { exit, out } = await gate('unprotected', UNUSED_OPEN, '-o', 'json')
  expect(exit).toBe(3)
  expect(JSON.parse(out)).toMatchObject({
    impact: { effects: [], unprotectedRoutes: [{ api: 'shop', routes: ['/legacy'] }] },
    failOn: { passed: false, found: ['unprotected'], incomplete: [] },
  })
  expect((await gate('unprotected', UNUSED_OPEN)).out).toContain(
    'The API shop would lose the key-auth check on: /legacy\n',
  )
  const alone = await run(['diff', '-f', '-', '--fail-on', 'unrouted'])
  expect([alone.exit, alone.said]).toEqual([2, expect.stringContaining('needs --impact')])
  const quiet = await gate('unrouted', HARMLESS, '--since', '5m')
  expect([quiet.exit, quiet.said]).toEqual([
    0,
    expect.stringContaining('no requests were recorded'),
  ])
  expect((await gate('unknown', HARMLESS, '--since', '5m')).exit).toBe(3)
})

test('the effect of a new value of a Secret is unknown', async () => {
  const plugins = { headers: { request: { set: { authorization: '{{secret.token}}' } } } }
  const secret = { kind: 'Secret', name: 'token', spec: { value: 'new' } }
  await admin(
    'POST /v1/transactions',
    puts([edge({ plugins }), { ...secret, spec: { value: 'old' } }]),
  )
  expect(await effectsOf(secret)).toMatchObject([{ effect: 'unknown', requests: 6 }])
  expect(await effectsOf({ ...secret, name: 'unused' })).toEqual([])
  await admin('POST /v1/transactions', puts([edge()]))
})

test('rejects operations that a transaction would reject', async () => {
  const { body } = await admin('POST /v1/impact', puts([shop({ upstream: 'missing' })]))
  expect(body).toMatchObject({
    code: 'INVALID_DEFINITION',
    issues: [{ path: 'operations.0.spec.upstream' }],
  })
})

test.for([
  [{ accept: [] }, 'would get 401: the team of the API would not accept their Consumer'],
  [{ targets: [] }, 'would get 503: their route needs something that its team may not use'],
] as const)('a Team with %j shows who would be refused', async ([lists, detail]) => {
  const narrowed = { ...TEAM_A, spec: { ...TEAM_A.spec, ...lists } }
  expect(await effectsOf(narrowed)).toMatchObject([{ effect: 'refused', requests: 4_120, detail }])
})

test("a team's token sees its own traffic, and nothing of other teams' definitions", async () => {
  const token = await addToken(cluster, 'a', { role: 'viewer', team: 'a' })
  const ask = (line: string, json?: unknown) => callAs(token, cluster.url(0), line, { json })
  const other = api('secret-rest', 'default', {
    routes: [{ path: '/orders/1', match: 'text-prefix' }],
    hosts: ['none.test'],
  })
  const rest = api('secret-all', 'default', {
    hosts,
    routes: [{ path: '/' }],
    plugins: { 'ip-deny': { networks: ['::/0'] } },
  })
  await admin('POST /v1/transactions', puts([other, rest]))
  const deleted = await ask('POST /v1/impact', {
    operations: [{ op: 'delete', kind: 'Api', name: 'shop' }],
  })
  expect(deleted.body).toMatchObject({
    requests: 4_120,
    missing: [],
    effects: [{ effect: 'rerouted', api: 'shop', detail: 'would go to another API' }],
  })
  const shadowed = await ask('POST /v1/impact', puts([shop({ routes: [{ path: '/' }] })]))
  expect(shadowed.body.code).toBe('INVALID_DEFINITION')
  const unused = await ask('GET /v1/analytics/unused')
  expect(unused.body).toMatchObject({ routes: [{ api: 'shop' }], keys: [] })
  expect(deleted.text + shadowed.text + unused.text).not.toContain('secret')
  expect((await ask('POST /v1/impact', puts([edge()]))).status).toBe(403)
  expect((await ask('GET /v1/analytics/consumers/billing/keys')).status).toBe(404)
  const question = { about: 'impact', from: '-1d', to: '-1s', operations: [] }
  expect((await ask('POST /v1/impact/findings', question)).status).toBe(403)
  for (const { name } of [other, rest]) await admin(`DELETE /v1/apis/${name}`)
})

test('lists unused routes and keys, and when each key was last used', async () => {
  const unused = await run(['traffic', 'unused'])
  expect(unused.said).toContain('1 route and 1 key unused in 4,126 recorded requests')
  expect(unused.out).toMatch(
    /^API +ROUTE +METHODS\nshop +\/legacy +any\n\nCONSUMER.*\nbilling +spare .*\n$/,
  )
  const { out } = await run(['key', 'list', 'billing'])
  expect(out).toMatch(
    new RegExp(`LAST USED\nlive .* ${new Date(TIME + 1).toISOString()}\nspare .* no record\n`),
  )
})

test('names a node whose records are missing', async () => {
  await cluster.node(0).stop()
  const { body } = await admin('POST /v1/impact', puts([shop({ plugins: {} })]))
  expect(body).toMatchObject({ missing: ['n1'], effects: [{ requests: 2_060 }] })
})
