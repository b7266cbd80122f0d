// Goal: `groups` of Secrets, Consumers and Plans work as documented, and each refusal or warning names its remedy. Method: real nodes
// and gateways. test/invariants/delivery.test.ts tries random attacks.
// @module-tag slow
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { until } from '../kit/until.ts'
import { ada, KEY, operationsOf, sending, WITH_KEYS, type Input } from './group-cluster.ts'
import { ready } from './node.ts'
import { SEAL_KEYS } from './watched-node.ts'
import { openWatch } from './watches.ts'
import { TLS_TARGETS, secret, plan, start } from './group-writes.ts'

const WITH_KEY = { 'x-api-key': KEY }
const JWT = { 'test-token': { keys: [{ secret: 's' }] } }

const defaults = (spec: object): Input => ({ kind: 'Defaults', name: 'default', spec })
const upstream = (name: string): Input => ({
  kind: 'Upstream',
  name: 'billing',
  spec: { ...TLS_TARGETS, tls: { clientCertificate: { secret: name } } },
})

test('a definition that needs a Secret in another group is refused with the line to add', async () => {
  const { api, put, write } = await start()
  await put(secret(), upstream('s'), api('open', ['b']))
  const inner = {
    kind: 'Api',
    name: 'inner',
    spec: { internal: true, routes: [{ path: '/' }], upstream: 'billing' },
  }
  for (const definitions of [
    [api('open', ['b'], sending('s'))],
    [api('open', ['b'], { upstream: 'billing' })],
    [api('open', ['b'], { upstream: { api: 'inner' } }), inner],
    [{ kind: 'Stream', name: 'db', spec: { groups: ['b'], port: 9_000, upstream: 'billing' } }],
    [defaults({ plugins: JWT })],
  ]) {
    const { status, body } = await write(...definitions)
    expect([definitions, status, body.issues]).toEqual([
      definitions,
      422,
      [
        {
          path: expect.stringMatching(/^operations\.0/),
          message: expect.stringContaining('`groups: [default, b]`'),
        },
      ],
    ])
  }
  await put(secret({ groups: ['default', 'b'] }), api('open', ['b'], sending('s')))
})

test('a group that switches off a plugin of Defaults needs none of its Secrets, and reports no fault', async () => {
  const { api, put, write, gateway } = await start()
  await put(
    secret(),
    defaults({ plugins: JWT }),
    api('shop', ['a'], { plugins: { 'test-token': false } }),
  )
  const a = await gateway('a')
  expect([await a.get(), (await a.status())['quarantined']]).toEqual(['/shop/ undefined', []])
  expect((await write(api('shop', ['a']))).text).toContain('for Defaults/default in the group a')
})

test('an owner can withdraw, rotate, replace and delete a Secret that another group refers to', async () => {
  const { api, put, gateway, admin } = await start()
  const routes = [
    { path: '/', ...sending('s') },
    { path: '/tls', upstream: 'billing' },
    { path: '/open' },
  ]
  await put(secret({ groups: ['a', 'b'] }), upstream('s'), api('theirs', ['b'], { routes }))
  const b = await gateway('b')
  expect(await b.get()).toBe('/ v')
  const withdrawn = await admin('PUT /v1/secrets/s?wait=applied', secret({ groups: ['a'] }))
  expect(withdrawn.body.warnings).toEqual([
    expect.stringMatching(
      /^Api\/theirs needs the Secret "s" in the group b.* 503 there: \/, \/tls$/,
    ),
    expect.stringContaining('for Upstream/billing'),
  ])
  expect([await b.get(), await b.get({}, '/tls'), await b.get({}, '/open')]).toEqual([
    503,
    503,
    '/open undefined',
  ])
  expect((await admin('PUT /v1/secrets/s', secret({ groups: ['a'], value: 'new' }))).status).toBe(
    200,
  )
  await admin('PUT /v1/secrets/next', { spec: secret({ groups: ['a'] }).spec })
  expect((await admin('PUT /v1/upstreams/billing', upstream('next'))).status).toBe(200)
  expect((await admin('DELETE /v1/secrets/s')).status).toBe(200)
})

test('a staged definition loses a withdrawn Secret, and cannot be promoted without it', async () => {
  const { cluster, api, put, admin, tokenOf } = await start()
  await put(secret({ groups: ['a', 'b'] }), api('shop', ['b']))
  const stage = (...definitions: Input[]) =>
    admin('POST /v1/rollouts', { operations: operationsOf(definitions), steps: [50] })
  expect((await stage(api('shop', ['c'], sending('s')))).status).toBe(422)
  expect((await stage(defaults({ credentialGroups: ['*'] }))).text).toContain(
    'cannot be rolled out',
  )
  const { id } = (await stage(api('shop', ['b'], sending('s')))).body
  const watch = await openWatch(cluster.url(0), await tokenOf('b'), 'gateway=g')
  expect(await watch.until('snapshot-end')).toContain('"kind":"Secret"')
  expect((await admin('PUT /v1/secrets/s', secret({ groups: ['a'] }))).status).toBe(200)
  await watch.until('{"op":"delete","kind":"Secret","name":"s"}')
  expect((await admin(`POST /v1/rollouts/${id}/promote`, {})).status).toBe(422)
  expect((await admin('DELETE /v1/secrets/s')).status).toBe(200)
})

test('a Consumer follows its own groups, else its Plans, else Defaults, also after a restart', async () => {
  const { cluster, api, put, gateway } = await start()
  const others = ['a', 'b', 'b', 'b'].map((group, at) => ({
    kind: 'Consumer',
    name: `c${at}`,
    spec: { groups: [group] },
  }))
  await put(api('shop', ['a', 'b'], WITH_KEYS), ada(), ...others)
  const [a, b] = [await gateway('a'), await gateway('b')]
  const accepting = async (...definitions: Input[]) => {
    await put(...definitions)
    return [await a.get(WITH_KEY), await b.get(WITH_KEY)].map((result) => result !== 401)
  }
  expect(await accepting(plan('gold', { groups: ['a'] }))).toEqual([false, false])
  expect(await accepting(defaults({ credentialGroups: ['*'] }))).toEqual([true, true])
  expect(await accepting(ada({ plans: ['gold'] }))).toEqual([true, false])
  expect(await accepting(plan('gold', { groups: ['b'] }))).toEqual([false, true])
  expect(await accepting(plan('gold'))).toEqual([true, true])
  expect(await accepting(ada({ plans: ['gold'], groups: ['a'] }))).toEqual([true, false])

  await Promise.all([a.stop(), b.stop()])
  await cluster.node(0).stop()
  await ready(await cluster.node(0).start({ auth: 'on', sealKeys: SEAL_KEYS }))
  // A gateway refuses a snapshot whose hash is wrong.
  expect([
    await (await gateway('a')).get(WITH_KEY),
    await (await gateway('b')).get(WITH_KEY),
  ]).toEqual(['/shop/ undefined', 401])
})

test('only an admin changes credentialGroups', async () => {
  const { put, as, writeAs, editor } = await start()
  const token = await editor('all', {})
  expect((await writeAs(token)(defaults({ credentialGroups: ['*'] }))).status).toBe(403)
  await put(defaults({ credentialGroups: ['*'] }))
  expect((await writeAs(token)(defaults({}))).text).toContain('keep `credentialGroups: [\\"*\\"]`')
  expect((await as(token)('DELETE /v1/defaults/default')).status).toBe(403)
  expect((await writeAs(token)(defaults({ credentialGroups: ['*'], ...WITH_KEYS }))).status).toBe(
    200,
  )
})

test('a Plan brings Consumers to further groups only for a caller who may write them', async () => {
  const { api, put, admin, as, writeAs, editor } = await start()
  const labels = { team: 'c' }
  await put(api('shop', ['b'], WITH_KEYS), ada({ plans: ['gold'] }))
  const [ofGroup, ofLabel] = [
    await editor('b', { groups: ['b'] }),
    await editor('c', { scope: { labels } }),
  ]
  for (const token of [ofGroup, ofLabel, await editor('plans', { kinds: ['Plan'] })]) {
    const { status, text } = await writeAs(token)({ ...plan('gold', { groups: ['b'] }), labels })
    expect([status, text]).toEqual([
      403,
      expect.stringContaining('Consumers that this token may not write'),
    ])
  }

  const operations = operationsOf([plan('silver', { groups: ['b'] })])
  const { id } = (await as(ofGroup)('POST /v1/rollouts', { operations, steps: [50] })).body
  await admin('PUT /v1/consumers/ada', ada({ plans: ['silver'] }))
  expect((await admin(`POST /v1/rollouts/${id}/promote`, {})).status).toBe(403)

  await put(plan('gold', { groups: ['a'] }), ada({ plans: ['gold'] }))
  expect((await admin('DELETE /v1/plans/gold')).body['detail']).toContain(
    'Plan "gold" is still used by 1 Consumer',
  )
})

test('editors of different groups manage their own Consumers, and cannot reset the quotas of others', async () => {
  const { api, put, as, writeAs, editor, tokenOf } = await start()
  await put(api('shop', ['a', 'b'], WITH_KEYS))
  const [a, b] = [await editor('a', { groups: ['a'] }), await editor('b', { groups: ['b'] })]
  const quotas = [{ name: 'calls', limit: 9, every: '1h' }]
  expect((await writeAs(a)(plan('gold', { quotas }))).text).toContain('set `groups: [a]`')
  expect(
    (await writeAs(a)(plan('gold', { groups: ['a'], quotas }), ada({ plans: ['gold'] }))).status,
  ).toBe(200)
  let sequence = 0
  const report = async (group: string) => {
    const counts = [
      { consumer: 'ada', quota: 'calls', used: 1, startMs: null, periodMs: 3_600_000 },
    ]
    const body = { source: `source-${group}`, sequence: ++sequence, counts }
    return (await as(await tokenOf(group))(`POST /v1/gateways/gw-${group}/usage`, body)).body.totals
  }
  expect([await report('b'), await report('a')]).toMatchObject([[], [{ used: 1 }]])
  for (const line of [
    'POST /v1/consumers/ada/quotas/calls/reset',
    'POST /v1/consumers/ada/keys',
    'DELETE /v1/consumers/ada',
  ]) {
    const { status } = await as(b)(line, line.startsWith('POST') ? {} : undefined)
    expect([line, status]).toEqual([line, 403])
  }
  expect((await as(a)('POST /v1/consumers/ada/quotas/calls/reset')).status).toBe(200)
  // A late report still counts after the Plan has moved.
  await put(plan('gold', { groups: ['b'], quotas }))
  expect(await report('a')).toMatchObject([{ used: 1 }])
})

test('groups share the counts of Consumers only if they have one in common', async () => {
  const { api, put, as, tokenOf } = await start()
  await put(api('shop', ['a', 'b', 'c'], WITH_KEYS), ada({ groups: ['a', 'b'] }))
  const exchange = async (group: string, ...keys: number[]) => {
    const counts = keys.map((key) => [key, 1, 0, 9, 1_000, 9, 1, '*'])
    const { body } = await as(await tokenOf(group))(`POST /v1/gateways/gw-${group}/counters`, {
      counts,
    })
    return body.counts.map(([key]: number[]) => key)
  }
  await exchange('b')
  await exchange('c', 3)
  await exchange('a', 1)
  expect([await exchange('b'), await exchange('c')]).toEqual([[1], []])
})

test('writes warn about keys that cannot work where they are meant to', async () => {
  const { api, write, admin } = await start()
  const warningsOf = async (...definitions: Input[]) => (await write(...definitions)).body.warnings
  expect(await warningsOf(ada())).toBeUndefined()
  expect(await warningsOf(api('shop', ['a'], WITH_KEYS))).toEqual([
    expect.stringContaining(
      'Api/shop accepts no key yet, because no Consumer is valid in the group a',
    ),
  ])
  expect((await admin('POST /v1/consumers/ada/keys', {})).body.warnings).toEqual([
    'Consumer/ada is valid only in the group default, where no API authenticates clients: set `groups: [a]` in its spec',
  ])
  expect(await warningsOf(plan('gold', { access: [{ api: 'shop' }] }))).toEqual([
    'Plan/gold cannot be used with the API "shop", because it is not delivered to the group a: set `groups: [default, a]` in its spec',
  ])
  expect(await warningsOf(ada({ plans: ['gold'] }))).toEqual([
    expect.stringContaining('in its Plan "gold"'),
  ])
  expect(await warningsOf(ada({ plans: ['gold'], groups: ['a'] }))).toEqual([
    expect.stringContaining(
      'may call nothing in the group a, because none of its Plans is delivered there',
    ),
  ])
  expect(
    await warningsOf(
      plan('gold', { groups: ['a'], access: [{ api: 'shop' }] }),
      ada({ plans: ['gold'] }),
    ),
  ).toBeUndefined()
})

test('a team cannot keep a reference to a deleted Secret, stable or staged', async () => {
  const { api, as, writeAs, editor } = await start()
  const labels = { team: 'c' }
  const token = await editor('c', { scope: { labels } })
  const using = { ...api('shop', ['default'], sending('s')), labels }
  await writeAs(token)({ ...secret(), labels })
  const { id } = (
    await as(token)('POST /v1/rollouts', { operations: operationsOf([using]), steps: [50] })
  ).body
  expect((await writeAs(token)({ ...secret({ groups: [] }), labels })).status).toBe(200)
  expect((await as(token)('DELETE /v1/secrets/s')).status).toBe(409)
  await as(token)(`POST /v1/rollouts/${id}/abort`, {})
  expect((await writeAs(token)({ ...secret(), labels }, using)).status).toBe(200)
  await writeAs(token)({ ...secret({ groups: [] }), labels })
  expect((await as(token)('DELETE /v1/secrets/s')).status).toBe(422)
})

test('a rollout halts if its author may no longer make the change directly', async () => {
  const { api, put, as, admin, editor, gateway } = await start()
  const billing = (port: number) => ({
    kind: 'Upstream',
    name: 'billing',
    spec: { targets: [{ url: `http://127.0.0.1:${port}` }] },
  })
  await put(billing(1))
  const operations = operationsOf([billing(2), api('shop', ['a'])])
  const body = { operations, steps: [50], bakeMs: 0, ifUnknown: 'proceed' }
  const { id } = (await as(await editor('a', { groups: ['a'] }))('POST /v1/rollouts', body)).body
  await put(api('cart', ['b'], { upstream: 'billing' }))
  expect((await admin(`POST /v1/rollouts/${id}/promote`, {})).text).toContain(
    'is used by the group b',
  )
  await gateway('a')
  const latest = async () => (await admin('GET /v1/rollouts')).body.items[0]
  await until('the end of the rollout', async () => (await latest()).state !== 'running')
  expect(await latest()).toMatchObject({
    state: 'halted',
    reason: expect.stringContaining('is used by the group b'),
  })
})

test('a Consumer of a group cannot wait for the Plan of another, or keep it from being deleted', async () => {
  const { put, admin, as, writeAs, editor } = await start()
  const token = await editor('a', { groups: ['a'] })
  const own = ['own', 'gold'].map((name) => plan(name, { groups: ['a'] }))
  const both = ada({ plans: ['own', 'gold'] })
  expect((await writeAs(token)(...own.slice(0, 1), both)).text).toContain('which does not exist')
  expect((await writeAs(token)(...own, both)).status).toBe(200)
  expect((await as(token)('DELETE /v1/plans/gold')).text).toContain('is still used by 1 Consumer:')
  await put(plan('theirs', { groups: ['b'] }), ada({ groups: ['a'], plans: ['theirs'] }))
  expect((await admin('DELETE /v1/plans/theirs')).status).toBe(200)
})

test('a group gets neither the hashes of other Consumers, nor the quota of a namesake', async () => {
  const { api, put, admin, as, editor, tokenOf } = await start()
  const quotas = [{ name: 'calls', limit: 9, every: '1h' }]
  await put(api('shop', ['a', 'b'], WITH_KEYS), ada({ groups: ['a'], quotas }))
  await admin('DELETE /v1/consumers/ada')
  await put(ada({ groups: ['b'], quotas }))
  const counts = [{ consumer: 'ada', quota: 'calls', used: 9, startMs: null, periodMs: 3_600_000 }]
  const report = { source: 'source-a', sequence: 1, counts }
  expect(
    (await as(await tokenOf('a'))('POST /v1/gateways/gw-a/usage', report)).body.totals,
  ).toEqual([])
  const shown = await as(await editor('a', { groups: ['a'] }))('GET /v1/consumers/ada')
  expect(shown.body.spec.credentials.keys[0].hash).toEqual({ redacted: expect.any(String) })
})

test('a refusal lists all groups that need the Secret, and an API that causes it', async () => {
  const { api, put, write } = await start()
  await put(secret(), api('shop', ['a']), api('cart', ['b']))
  expect((await write(defaults({ plugins: JWT }))).body.issues).toMatchObject([
    {
      message: expect.stringMatching(
        /`groups: \[default, (a, b|b, a)\]`.*, or change Api\/(shop|cart)/,
      ),
    },
  ])
})
