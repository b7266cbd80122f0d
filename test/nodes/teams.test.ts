// Goal: each rule for teams refuses what it should, and says why. Method: two teams and an admin write to a real node, in both orders.
// test/invariants/teams.test.ts tries random orders.
// @module-tag slow
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { Reply } from '../conformance/api-client.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { ada, KEY, sending, WITH_KEYS, type Input } from './group-cluster.ts'
import { plan, secret, TLS_TARGETS } from './group-writes.ts'
import { startTeams, team } from './team-cluster.ts'

const WITH_KEY = { 'x-api-key': KEY }
const upstream = { targets: [{ url: 'http://127.0.0.1:9' }] }
const routes = [{ path: '/' }]
const SERVICE = { callers: ['edge'] }

/** Summarizes a refusal of one definition. */
function refusal({ status, body }: Reply): string {
  const [{ path = '', message = '' } = {}] = body.issues ?? []
  return `${status} ${path.replace(/^operations\.\d+\.?/, '')} ${message}`
}

test('a missing name and one that is not shared get the same error, whoever writes it', async () => {
  const { a, b, admin } = await startTeams()
  const inner = { upstream: { api: 'inner' } }
  const stream = { groups: ['a'], port: 9_000, upstream: 'pool' }
  const users: readonly (readonly [string, Input])[] = [
    ['spec.upstream', a.api('x', { upstream: 'pool' })],
    ['spec.routes.0.mirror', a.api('x', { routes: [{ path: '/', mirror: { upstream: 'pool' } }] })],
    ['spec.upstream', { kind: 'Stream', name: 'x', spec: stream }],
    ['spec.upstream.api', a.api('x', inner)],
    ['spec.routes.0.upstream.api', a.api('x', { routes: [{ path: '/', ...inner }] })],
    ['spec.routes.0.split', a.api('x', { routes: [{ path: '/', split: { branches: [inner] } }] })],
    ['spec.plugins.test-headers', a.api('x', sending('s'))],
    ['spec.plugins.test-token', a.api('x', { plugins: { 'test-token': { plans: ['gold'] } } })],
    ['spec.plans.0', ada({ plans: ['gold'] })],
  ]
  const tryAll = async (write: typeof a.write) => {
    const results = []
    for (const [, each] of users) results.push(refusal(await write({ ...each, team: 'a' })))
    return results
  }
  const missing = await tryAll(a.write)
  expect(missing).toEqual(
    users.map(([path]) => expect.stringMatching(`^422 ${path}.* is not shared with the team a`)),
  )
  const owned = [
    { kind: 'Upstream', name: 'pool', spec: upstream },
    { kind: 'Api', name: 'inner', spec: { internal: true, routes, upstream } },
    secret({ hosts: ['http://127.0.0.1:9'] }),
    plan('gold'),
  ]
  await b.put(...owned.map((each) => ({ ...each, sharedWith: ['default'] })))
  for (const write of [a.write, admin.write]) expect(await tryAll(write)).toEqual(missing)
  expect(refusal(await a.stage(a.api('x', { upstream: 'pool' })))).toBe(missing[0])
  await b.put(...owned.map((each) => ({ ...each, sharedWith: ['a'] })))
  for (const [, each] of users)
    await a.put(
      each.kind === 'Api'
        ? { ...each, spec: { ...each.spec, ...('plugins' in each.spec && { upstream }) } }
        : each,
    )
})

test("a team gets another's client certificate only with its Upstream, and never signs with a shared Secret", async () => {
  const { a, b, received } = await startTeams()
  const tls = { clientCertificate: { secret: 's' } }
  const bank = { kind: 'Upstream', name: 'bank', spec: { ...TLS_TARGETS, tls } }
  await b.put(secret(), bank)
  for (const each of ['bank', bank.spec])
    expect(refusal(await a.write(a.api('x', { upstream: each })))).toMatch(
      /^422 spec.upstream.* is not shared/,
    )
  expect(await received('a')).toEqual([])
  await b.put({ ...bank, sharedWith: ['a'] })
  await a.put(a.api('x', { upstream: 'bank' }))
  expect(await received('a')).toEqual(['Api/x', 'Secret/s', 'Upstream/bank'])

  expect(refusal(await b.write({ ...secret(), sharedWith: ['a'] }))).toMatch(/^422 .*hosts/)
  await b.put({ ...secret({ hosts: ['127.0.0.1:9'] }), sharedWith: ['a'] })
  const plugins = { 'test-token': { keys: [{ secret: 's' }] } }
  expect(refusal(await a.write(a.api('x', { plugins })))).toMatch(
    /^422 .* you may only have it sent/,
  )
})

test('an API inherits from Defaults only what is shared with its team', async () => {
  const { a, admin } = await startTeams()
  const defaults = {
    kind: 'Defaults',
    name: 'default',
    spec: { plugins: { 'test-token': { keys: [{ secret: 's' }] } } },
  }
  await admin.put(secret({ hosts: [] }), defaults)
  expect(refusal(await a.write(a.api('x')))).toMatch(
    /^422 .*inherits spec.plugins.test-token.keys.0 from Defaults/,
  )
  await a.put(a.api('x', { plugins: { 'test-token': false } }))
  await admin.put({ ...defaults, spec: {} })
  await a.put(a.api('x'))
  expect(refusal(await admin.write(defaults))).toMatch(/^422 .*because then Api "x"/)
  await admin.put({ ...secret({ hosts: [] }), sharedWith: ['*'] }, defaults)
})

test('a Consumer with the role admin is unknown to a team that does not accept its team', async () => {
  const { a, b, admin, gateway, received } = await startTeams()
  await admin.put(team('b', { hosts: ['127.0.0.1'] }))
  await b.put(b.api('payroll', { groups: ['b', 'edge'], hosts: ['127.0.0.1'], ...WITH_KEYS }))
  await a.put(a.api('shop', { groups: ['edge'], hosts: ['a.test'], ...WITH_KEYS }))
  const { warnings } = await a.put(
    plan('gold', { access: [{ api: 'payroll' }, { api: 'shop' }] }),
    ada({ roles: ['admin'], plans: ['gold'] }),
  )
  expect(warnings).toEqual([expect.stringMatching(/"payroll", because .* add it to `accept`/)])
  const edge = await gateway('edge')
  expect([await edge.get(WITH_KEY), await received('b')]).toEqual([401, ['Api/payroll', 'Team/b']])
  expect(await received('edge')).toContain('Consumer/ada')
  for (const [accept, wanted] of [
    [['a'], '/payroll/ undefined'],
    [['default'], 401],
  ] as const) {
    await admin.put(team('b', { hosts: ['127.0.0.1'], accept }))
    expect(await edge.get(WITH_KEY)).toBe(wanted)
  }
})

test('each team has its own buckets, and its own counts by label', async () => {
  const { a, b, admin, gateway } = await startTeams()
  const limit = { limit: 1, window: '1h', algorithm: 'token-bucket' }
  const hosts = (name: string) => ({ hosts: [`127.0.0.1/${name}/`] })
  await admin.put(team('a', hosts('a')), team('b', hosts('b')))
  for (const [name, { api, put }] of Object.entries({ a, b })) {
    const named = {
      'test-limit': { limits: [{ ...limit, name: 'all', by: 'ip', bucket: 'search' }] },
    }
    const own = [
      { path: `/${name}/bucket`, plugins: named },
      { path: `/${name}/label`, plugins: { 'test-key': {}, 'test-limit': {} } },
    ]
    const limits = [{ ...limit, name: 'org', by: { label: 'org' } }]
    const keys = [{ name: 'main', hash: hashApiKey(KEY + name) }]
    await put(api(name, { groups: ['edge'], hosts: ['127.0.0.1'], routes: own }), {
      kind: 'Consumer',
      name,
      labels: { org: 'acme' },
      spec: { limits, credentials: { keys } },
    })
  }
  const edge = await gateway('edge')
  for (const path of ['bucket', 'label']) {
    const results = []
    for (const name of ['a', 'a', 'b', 'b'])
      results.push(await edge.get({ 'x-api-key': KEY + name }, `/${name}/${path}`))
    expect(results).toEqual([`/a/${path} undefined`, 429, `/b/${path} undefined`, 429])
  }
})

test('teams count a quota by label separately, and cannot reset that of another', async () => {
  const { a, b, as, tokenOf } = await startTeams()
  const quotas = [{ name: 'calls', limit: 9, every: '1h', by: { label: 'org' } }]
  for (const [name, { api, put }] of Object.entries({ a, b }))
    await put(api(name, WITH_KEYS), {
      kind: 'Consumer',
      name,
      labels: { org: 'acme' },
      spec: { quotas },
    })
  const counts = ['a', 'b'].map((name) => {
    const quota = `calls:${name}:org=acme`
    return { consumer: name, quota, used: 5, startMs: null, periodMs: 3_600_000 }
  })
  await as(await tokenOf('a'))('POST /v1/gateways/gw-a/usage', {
    source: 'source-a',
    sequence: 1,
    counts,
  })
  expect((await b.call('POST /v1/consumers/a/quotas/calls/reset')).status).toBe(404)
  const usedBy = async ({ call }: typeof a, name: string) =>
    (await call(`GET /v1/consumers/${name}/usage`)).body.quotas[0].usage[0]?.used ?? 0
  expect([await usedBy(a, 'a'), await usedBy(b, 'b')]).toEqual([5, 0])
  await b.call('POST /v1/consumers/b/quotas/calls/reset')
  expect(await usedBy(a, 'a')).toBe(5)
})

test('a definition stays within the lists of its Team, whoever writes it', async () => {
  const { a, admin } = await startTeams()
  const authority = await TestAuthority.make('ca')
  const [own, foreign] = [await authority.issue(['a.test']), await authority.issue(['b.test'])]
  const of = (kind: string, spec: object) => ({ kind, name: 'x', spec })
  const cases = [
    [a.api('x', { groups: ['b'] }), /^422 spec.groups .* does not list/],
    [a.api('x', { groups: ['*'], hosts: ['a.test'] }), /^422 spec.groups .* does not list/],
    [a.api('x', { upstream: 'http://10.0.0.1' }), /^422 spec.upstream.* `targets`/],
    [a.api('x', { groups: ['edge'], hosts: ['b.test'] }), /^422 spec.hosts.0 .* `hosts`/],
    [a.api('x', { groups: ['edge'] }), /^422 spec.hosts .* another team also uses/],
    [
      a.api('x', { groups: ['edge'], hosts: ['a.test'], upstream: 'app' }),
      /^422 spec.upstream connects to app/,
    ],
    [a.api('x', { internal: true, upstream: 'app' }), /^422 spec.upstream connects to app/],
    [
      of('Listener', { groups: ['edge'], port: 9_000, protocol: 'http' }),
      /^422 spec.port .* another team also uses/,
    ],
    [
      of('Certificate', { groups: ['edge'], ...own, default: true }),
      /^422 spec.default .* another team also uses/,
    ],
    [of('Certificate', { groups: ['a'], ...foreign }), /^422 spec.certificate .* `hosts`/],
  ] as const
  for (const [definition, wanted] of cases)
    for (const write of [a.write, a.stage, admin.write])
      expect(refusal(await write({ ...definition, team: 'a' }))).toMatch(wanted)
  await a.put(
    a.api('x', { hosts: ['b.test'] }),
    a.api('y', { upstream: 'app' }),
    of('Listener', { groups: ['a'], port: 9_000, protocol: 'http' }),
    of('Certificate', { groups: ['a'], ...own, default: true }),
  )
  expect(refusal(await admin.write(team('b', { groups: ['a'] })))).toMatch(
    /^422 .*cannot be written, because then/,
  )
  for (const host of ['a.test', 'A.test/shop/', '*.test'])
    expect(refusal(await admin.write(team('c', { hosts: [host] })))).toMatch(
      /^422 spec.hosts.0 overlaps/,
    )
  expect(refusal(await admin.write({ ...plan('x'), team: 'c' }))).toMatch(
    /^422 team .* no such Team/,
  )
  expect(refusal(await admin.call('DELETE /v1/teams/a'))).toMatch(/^422 .*still has/)
  expect((await a.write(team('a', { groups: ['*'] }))).status).toBe(403)
})

test.for(['write', 'stage'] as const)(
  'a group with a service belongs to one team, in both orders (%s)',
  async (how) => {
    const { a, admin, api, cluster } = await startTeams()
    const service = a.api('ledger', SERVICE)
    const undo = async ({ status, body }: Reply, { kind, name }: Input) => {
      expect([status < 300, body.issues]).toEqual([true, undefined])
      if (body.id !== undefined) await admin.call(`POST /v1/rollouts/${body.id}/abort`, {})
      else await admin.call('POST /v1/transactions', { operations: [{ op: 'delete', kind, name }] })
      expect(cluster.node(0).state.get('Api', name)).toBeUndefined()
    }
    const intruders = [['a'], ['*']].flatMap((groups) => [
      team('c', { groups }),
      api('intruder', groups, { hosts: ['x.test'] }),
      { kind: 'Stream', name: 'intruder', spec: { groups, port: 9_000, upstream } },
    ])
    for (const intruder of intruders) {
      const first = await admin[intruder.kind === 'Team' ? 'write' : how](intruder)
      const late = await a.write(service)
      expect([intruder, late.status, late.text]).toEqual([
        intruder,
        422,
        expect.not.stringContaining('intruder'),
      ])
      await undo(first, intruder)
      const early = await a[how](service)
      expect([intruder, refusal(await admin.write(intruder))]).toEqual([
        intruder,
        expect.stringMatching(/^422 spec.groups includes a service of the team a/),
      ])
      await undo(early, service)
    }
    expect(refusal(await admin.write(api('ledger', ['edge'], SERVICE)))).toMatch(
      /^422 spec.groups would make the group edge a service/,
    )
  },
)

test('a team cannot take a name that a definition of another still refers to', async () => {
  const { admin, api, a, cluster } = await startTeams()
  await admin.put(
    { ...secret({ hosts: ['http://127.0.0.1:9'] }), team: 'b', sharedWith: ['default'] },
    api('payroll', ['default'], { upstream, ...sending('s') }),
  )
  expect(refusal(await admin.call('DELETE /v1/secrets/s'))).toMatch(
    /^422 .*is still used by Api "payroll"/,
  )
  await admin.call('PATCH /v1/secrets/s', { sharedWith: null })
  expect((await admin.call('DELETE /v1/secrets/s')).status).toBe(200)
  for (const sharedWith of [[], ['*']])
    expect(refusal(await a.write({ ...secret({ hosts: [] }), sharedWith }))).toMatch(
      /^422 .*a definition of another team already refers to/,
    )
  expect(cluster.node(0).state.get('Secret', 's')).toBeUndefined()
})

test.for([{ default: true }, { hosts: ['*.shop.test'] }])(
  'a team cannot take a host from a Certificate with %j that requires client certificates',
  async (serves) => {
    const { a, admin } = await startTeams()
    const [ours, theirs] = [await TestAuthority.make('ours'), await TestAuthority.make('theirs')]
    const clients = { mode: 'require', authorities: ours.pem }
    const guard = { ...(await ours.issue(['internal.test'])), ...serves, clients }
    await admin.put(team('a', { groups: ['*'], hosts: ['a.shop.test'] }), {
      kind: 'Certificate',
      name: 'guard',
      spec: guard,
    })
    const pair = await theirs.issue(['a.shop.test'])
    const own = (more: object) => ({ kind: 'Certificate', name: 'own', spec: { ...pair, ...more } })
    for (const before of [{ groups: ['other'] }, { clients }]) {
      await a.put(own(before))
      for (const more of [
        {},
        { clients: { ...clients, authorities: theirs.pem } },
        { ports: [8443] },
        { groups: ['*'] },
      ])
        expect(refusal(await a.write(own(more)))).toMatch(
          /^422 spec.clients .*would serve a.shop.test/,
        )
    }
  },
)

test('a team does not learn which Consumer of another team has a credential', async () => {
  const { a, b, admin } = await startTeams()
  await b.put(ada())
  const eve = { ...ada(), name: 'eve' }
  expect(refusal(await a.write(eve))).toMatch(/hash a Consumer of another team has this key$/)
  for (const { write } of [b, admin])
    expect(refusal(await write(eve))).toMatch(/hash Consumer "ada" has this key$/)
})
