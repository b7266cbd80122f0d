// Goal: a gateway gets its group's config and nothing else. Method: real nodes with tokens, real gateways, and a marker in every
// definition that a group must not see.
// @module-tag slow
import '../kit/test-plugins.ts'
import { readdir, readFile, rm } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parseKind } from '#shared/definitions/kinds.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { until } from '../kit/until.ts'
import { startCluster } from './cluster.ts'
import { ada, KEY, sending, startGroups, WITH_KEYS } from './group-cluster.ts'
import { ready } from './node.ts'
import { addToken } from './tokens.ts'
import { openWatch } from './watches.ts'
import { SEAL_KEYS } from './watched-node.ts'
import { OUTER_ADDRESS, needs } from '../skips/needs.ts'

const ADA = ada()

async function filesOf(directory: string): Promise<string> {
  const found = await readdir(directory, { recursive: true, withFileTypes: true })
  const files = found
    .filter((each) => each.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
  return (await Promise.all(files.map((file) => readFile(file, 'latin1')))).join('\n')
}

test('no snapshot, change, replay, call or file shows a gateway the definitions of others', async () => {
  const { cluster, api, put, gateway, admin, as, tokenOf } = await startGroups()
  const token = await tokenOf('a')
  const { revision: from } = await put(api('mine', ['a']))
  const live = await openWatch(cluster.url(0), token, 'gateway=live')
  const real = await gateway('a')
  const targets = { targets: [{ url: 'http://marker.test' }] }
  const pair = await (await TestAuthority.make('marker')).issue(['marker.test'])
  const authorization = { secret: 'marker' }
  await put(
    api('marker', ['b'], { ...WITH_KEYS, upstream: { api: 'marker-inner' } }),
    api('marker-default', ['default']),
    {
      kind: 'Api',
      name: 'marker-inner',
      spec: { internal: true, routes: [{ path: '/' }], upstream: 'marker', ...sending('marker') },
    },
    { kind: 'Upstream', name: 'marker', spec: targets },
    { kind: 'Upstream', name: 'marker-unused', spec: targets },
    { kind: 'Stream', name: 'marker', spec: { groups: ['b'], port: 9_000, upstream: 'marker' } },
    { kind: 'Certificate', name: 'marker', spec: { groups: ['b'], ...pair } },
    { kind: 'Secret', name: 'marker', spec: { value: 'marker' } },
    { kind: 'Plan', name: 'marker', spec: {} },
    { ...ADA, name: 'marker' },
    // A build may lack the kinds of extensions.
    ...[
      {
        kind: 'Sink',
        name: 'marker',
        spec: { http: { url: 'http://marker.test', authorization }, only: { apis: ['marker'] } },
      },
      {
        kind: 'Webhook',
        name: 'marker',
        spec: { url: 'http://marker.test', events: ['auth-failed'], apis: ['marker'] },
      },
      {
        kind: 'Webhook',
        name: 'marker-fleet',
        spec: { url: 'http://marker.test', events: ['leader-changed'], authorization },
      },
    ].filter(({ kind }) => parseKind(kind)),
    { kind: 'Revocation', name: 'marker', spec: { token: 'marker' } },
  )
  await addToken(cluster, 'marker-token', { role: 'viewer' })
  // The plain watch never reports, so this write must not wait for it.
  const { body } = await admin('PUT /v1/apis/mine', {
    spec: api('mine', ['a'], { hosts: ['127.0.0.1', 'last.test'] }).spec,
  })
  await until('the last change', async () => (await real.status())['revision'] === body.revision)

  const others = await Promise.all(
    ['', 'gateway=late', `gateway=back&from=${from}`, 'gateway=old&from=0', 'from=1'].map((query) =>
      openWatch(cluster.url(0), token, query),
    ),
  )
  for (const each of [live, ...others])
    expect(await each.until('last.test')).not.toContain('marker')
  for (const line of [
    'GET /v1/config',
    'GET /v1/apis',
    'GET /v1/history',
    'GET /v1/gateways',
    'GET /v1/explain?url=/',
    'GET /v1/watch?group=b',
    'GET /v1/watch?gateway=x&group=default',
  ])
    expect([line, (await as(token)(line)).status]).toEqual([line, 403])
  expect(await real.get()).toBe('/mine/ undefined')
  await real.stop()
  expect(await filesOf(real.dataDir)).not.toContain('marker')
})

test('two sidecars serve the same path, and a change concerns only its own group', async () => {
  const { api, put, gateway, admin } = await startGroups()
  await put(api('shop', ['a']), api('cart', ['b']))
  const [a, b] = [await gateway('a'), await gateway('b')]
  expect([await a.get(), await b.get()]).toEqual(['/shop/ undefined', '/cart/ undefined'])
  const { hash } = await b.status()
  expect((await put(api('shop', ['a'], WITH_KEYS))).rollout).toMatchObject({
    gateways: 1,
    applied: 1,
  })
  expect((await put(ADA)).rollout).toMatchObject({ gateways: 1, applied: 1 })
  expect([await a.get(), await a.get({ 'x-api-key': KEY })]).toEqual([401, '/shop/ undefined'])
  expect(await b.status()).toMatchObject({ group: 'b', hash })
  expect((await admin('GET /v1/gateways')).body.items).toMatchObject([
    { group: 'a', behind: 0 },
    { group: 'b', behind: 0 },
  ])
  expect((await admin('GET /v1/explain?url=/&group=b')).body.matched.api).toBe('cart')
  expect((await admin('GET /v1/explain?url=/')).body.matched).toBeNull()
  expect((await admin('DELETE /v1/apis/cart?wait=applied')).body.rollout).toMatchObject({
    gateways: 1,
    applied: 1,
  })
  expect(await b.get()).toBe(404)
})

test('an API that moves takes its Secret and the Consumers along, also from the disk', async () => {
  const { api, put, gateway } = await startGroups()
  const spec = {
    plugins: {
      ...WITH_KEYS.plugins,
      'test-headers': { request: { set: { 'x-key': '{{secret.moving-secret}}' } } },
    },
  }
  const [a, b] = [await gateway('a'), await gateway('b')]
  await put(
    api('moving', ['a'], spec),
    { kind: 'Secret', name: 'moving-secret', spec: { value: 'v' } },
    { ...ADA, name: 'moving-ada' },
  )
  await until('the config is saved', async () =>
    (await filesOf(a.dataDir).catch(() => '')).includes('moving-ada'),
  )
  expect((await put(api('moving', ['b'], spec))).rollout).toMatchObject({ gateways: 2, applied: 2 })
  expect([await a.get({ 'x-api-key': KEY }), await b.get({ 'x-api-key': KEY })]).toEqual([
    404,
    '/moving/ v',
  ])
  await Promise.all([a.stop(), b.stop()])
  expect(await filesOf(a.dataDir)).not.toContain('moving')

  const moved = await gateway('a', { dataDir: b.dataDir, node: -1 })
  expect(await moved.get({ 'x-api-key': KEY })).not.toBe('/moving/ v')
  expect(await filesOf(b.dataDir)).not.toContain('moving')
})

test('a group that no longer verifies signatures keeps no secret of a Consumer on disk', async () => {
  const { api, put, gateway } = await startGroups()
  const a = await gateway('a')
  const credentials = { hmac: [{ keyId: 'k', secret: 'a-secret-of-32-characters-or-more' }] }
  await put(
    api('shop', ['a'], { plugins: { 'test-signature': {} } }),
    ada({ groups: ['a'], credentials }),
  )
  const holdsSecret = async () => (await filesOf(a.dataDir).catch(() => '')).includes('resealed":"')
  await until('the secret is saved', holdsSecret)
  await put(api('shop', ['a'], WITH_KEYS))
  await a.stop()
  expect(await holdsSecret()).toBe(false)
})

test('a gateway without a seal key restarts with its Secrets, and fetches them again if it loses its own key', async () => {
  const { api, put, gateway } = await startGroups()
  const secret = (value: string) => ({ kind: 'Secret', name: 's', spec: { value } })
  await put(api('shop', ['a'], sending('s')), secret('first-value'))
  const first = await gateway('a')
  const { dataDir } = first
  expect(await first.get()).toBe('/shop/ first-value')
  await put(secret('second-value'))
  expect(await first.get()).toBe('/shop/ second-value')
  await first.stop()
  expect(await filesOf(dataDir)).not.toContain('-value')

  const alone = await gateway('a', { dataDir, node: -1 })
  expect(await alone.get()).toBe('/shop/ second-value')
  await alone.stop()
  await rm(join(dataDir, 'secrets.key'))
  const again = await gateway('a', { dataDir })
  await until('the Secret is back', async () => (await again.get()) === '/shop/ second-value')
})

test(
  'without TLS, a node sends the key for Secrets only over loopback',
  needs('outer-address'),
  async () => {
    const cluster = await startCluster(1, { sealKeys: SEAL_KEYS })
    onTestFinished(() => cluster.close())
    const keys = []
    for (const localAddress of ['127.0.0.1', OUTER_ADDRESS]) {
      const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
      get(`${cluster.url(0)}/v1/watch?gateway=g`, { localAddress }, resolve).on('error', reject)
      keys.push((await promise).destroy().headers['raftway-secrets-key'])
    }
    expect(keys).toEqual([expect.stringMatching(/^[\w-]{43}$/), undefined])
  },
)

test('a watch ends when its token loses the group', async () => {
  const { cluster, admin, tokenOf } = await startGroups()
  const live = await openWatch(cluster.url(0), await tokenOf('a'), 'gateway=g&group=a')
  const { spec } = (await admin('GET /v1/tokens/of-a')).body
  await admin('PUT /v1/tokens/of-a', { spec: { ...spec, groups: ['b'] } })
  expect(await live.until('"closed"')).toContain('its token is for the group b, not for a')
})

test('a limit of a Consumer counts across groups and nodes', async () => {
  const { api, put, gateway } = await startGroups(2)
  // The second gateway alone would never reach the limit before the wait ends.
  const cost = { header: 'x-cost', max: 10_000 }
  const limits = [{ name: 'hour', limit: 50_000, window: '1h', scope: 'cluster', cost }]
  await put(api('shop', ['a'], WITH_KEYS), api('cart', ['b'], WITH_KEYS), api('open', ['c']), {
    ...ADA,
    spec: { ...ADA.spec, limits },
  })
  const [a, b] = [await gateway('a'), await gateway('b', { node: 1 })]
  await gateway('c')
  const key = { 'x-api-key': KEY }
  // The first requests may precede the seed of the shared counters.
  await until('a refusal', async () => (await a.get({ ...key, 'x-cost': '10000' })) === 429)
  await until('the other group knows', async () => (await b.get(key)) !== '/cart/ undefined')
  expect(await b.get(key)).toBe(429)
})

test('a gateway hears only the counts and quota totals that its group uses', async () => {
  const { api, put, as, tokenOf } = await startGroups()
  const quotas = [{ name: 'calls', limit: 9, every: '1h' }]
  await put(
    api('shop', ['a', 'b'], { plugins: { 'test-key': {}, 'test-quota': { quotas } } }),
    api('keys', ['c'], WITH_KEYS),
    api('open', ['d']),
    { ...ADA, spec: { ...ADA.spec, quotas } },
  )
  const post = async (group: string, call: string, body: object) =>
    as(await tokenOf(group))(`POST /v1/gateways/gw-${group}/${call}`, body)
  const counted = (key: number, ...bucket: string[]) => [key, 1, 0, 9, 1_000, 9, 1, ...bucket]
  const heard = async (group: string) =>
    (await post(group, 'counters', { counts: [] })).body.counts.map(([key]: number[]) => key)
  for (const group of ['b', 'c', 'd']) await heard(group)
  await post('a', 'counters', {
    counts: [counted(1, 'shop'), counted(2, '*'), counted(3), counted(4, 'open')],
  })
  expect([await heard('b'), await heard('c'), await heard('d')]).toEqual([[1, 2], [2], []])

  const totals = async (group: string, used: number) => {
    const counts = ['calls', 'calls@shop'].map((quota) => ({
      consumer: 'ada',
      quota,
      used,
      startMs: null,
      periodMs: 3_600_000,
    }))
    const { body } = await post(group, 'usage', { source: `source-${group}`, sequence: 1, counts })
    return body.totals.map(({ quota }: { quota: string }) => quota)
  }
  expect([await totals('a', 1), await totals('c', 0), await totals('d', 0)]).toEqual([
    ['calls', 'calls@shop'],
    ['calls'],
    [],
  ])
})

test('groups share the counts of Consumers only if they have one in common', async () => {
  const { api, put, as, tokenOf } = await startGroups()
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

test('a late report of usage counts after its Consumer has moved, but not for a namesake', async () => {
  const { api, put, admin, as, tokenOf } = await startGroups()
  const quotas = [{ name: 'calls', limit: 9, every: '1h' }]
  const counts = [{ consumer: 'ada', quota: 'calls', used: 1, startMs: null, periodMs: 3_600_000 }]
  const report = async (sequence: number) =>
    (
      await as(await tokenOf('a'))('POST /v1/gateways/gw-a/usage', {
        source: 'source-a',
        sequence,
        counts,
      })
    ).body.totals
  await put(api('shop', ['a', 'b'], WITH_KEYS), ada({ groups: ['a'], quotas }))
  await put(ada({ groups: ['b'], quotas }))
  expect(await report(1)).toMatchObject([{ used: 1 }])
  await admin('DELETE /v1/consumers/ada')
  await put(ada({ groups: ['b'], quotas }))
  expect(await report(2)).toEqual([])
})

test('a group receives only the Consumers whose Plans allow one of its APIs, also after a restart', async () => {
  const { cluster, api, put, gateway } = await startGroups()
  const gold = (...apis: string[]) => ({
    kind: 'Plan',
    name: 'gold',
    spec: { access: apis.map((name) => ({ api: name })) },
  })
  await put(api('shop', ['a'], WITH_KEYS), api('cart', ['b'], WITH_KEYS), ada())
  const [a, b] = [await gateway('a'), await gateway('b')]
  const key = { 'x-api-key': KEY }
  const [shop, cart] = ['/shop/ undefined', '/cart/ undefined']
  // A gateway that had the Consumer would respond with 403.
  for (const [definitions, wanted] of [
    [[gold('shop')], [shop, cart]],
    [[ada({ plans: ['gold'] })], [shop, 401]],
    [[gold('cart')], [401, cart]],
    [[gold('shop', 'cart')], [shop, cart]],
    [[ada({ plans: ['gold'], groups: ['a'] })], [shop, 401]],
    [
      [ada({ plans: ['gold'] }), gold('cart')],
      [401, cart],
    ],
  ] as const) {
    await put(...definitions)
    expect([definitions, [await a.get(key), await b.get(key)]]).toEqual([definitions, wanted])
  }
  await Promise.all([a.stop(), b.stop()])
  await cluster.node(0).stop()
  await ready(await cluster.node(0).start({ auth: 'on', sealKeys: SEAL_KEYS }))
  // A gateway refuses a snapshot whose hash is wrong.
  expect([await (await gateway('a')).get(key), await (await gateway('b')).get(key)]).toEqual([
    401,
    cart,
  ])
})
