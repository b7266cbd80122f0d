// Goal: an owner can always stop sharing, an admin can always narrow a Team, and nothing undoes that by accident. Method: a real node and
// real gateways.
// @module-tag slow
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { raftway } from '../cli/terminal.ts'
import { open, tickingTarget, ticks } from '../gateway/request/revocation-stage.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { until } from '../kit/until.ts'
import { ada, KEY, sending, WITH_KEYS, type Input } from './group-cluster.ts'
import { plan, secret, TLS_TARGETS } from './group-writes.ts'
import { startTeams, team } from './team-cluster.ts'

const WITH_KEY = { 'x-api-key': KEY }

/** The team `b` shares an Upstream and a Secret with `a`, whose API uses them in two of its routes. */
async function startSharing() {
  const started = await startTeams()
  const { a, b } = started
  const { upstream } = a.api('').spec as { upstream: { targets: [{ url: string }] } }
  const pool = { kind: 'Upstream', name: 'pool', spec: upstream }
  const key = secret({ hosts: [upstream.targets[0].url] })
  await b.put(...[pool, key].map((each) => ({ ...each, sharedWith: ['a'] })))
  const routes = [
    { path: '/' },
    { path: '/pool', upstream: 'pool' },
    { path: '/key', ...sending('s') },
  ]
  const shop = a.api('shop', { routes })
  return { ...started, pool, key, shop }
}

test('when sharing ends, only the routes that need it close, also after a restart from the disk', async () => {
  const { a, b, admin, pool, key, shop, gateway, received } = await startSharing()
  await a.put(shop)
  const first = await gateway('a')
  const probe = ({ get }: typeof first) =>
    Promise.all(['/', '/pool', '/key'].map((path) => get({}, path)))
  const working = ['/ undefined', '/pool undefined', '/key v']
  expect(await probe(first)).toEqual(working)
  expect((await b.put(pool)).warnings).toEqual([
    expect.stringMatching(/^Api\/shop: .* 503: \/pool$/),
  ])
  expect(await probe(first)).toEqual(working.with(1, 503 as never))
  expect((await b.put(key)).warnings).toEqual([expect.stringMatching(/ 503: \/key$/)])
  expect(await received('a')).toEqual(['Api/shop'])
  // The team can still change its other routes.
  expect((await a.put({ ...shop, labels: { version: '2' } })).warnings).toEqual([
    expect.stringMatching(/ 503: \/pool, \/key$/),
  ])
  await first.stop()
  const alone = await gateway('a', { dataDir: first.dataDir, node: -1 })
  expect(await probe(alone)).toEqual(['/ undefined', 503, 503])
  await alone.stop()

  const again = await gateway('a', { dataDir: first.dataDir })
  await admin.put(...[pool, key].map((each) => ({ ...each, sharedWith: ['*'] })))
  expect(await probe(again)).toEqual(working)
})

test('open streams and tunnels end with the sharing or the `accept` that they need, and no others', async () => {
  const { a, b, admin, gateway } = await startTeams()
  const upstream = { targets: [{ url: (await tickingTarget()).url }] }
  const pool = { kind: 'Upstream', name: 'pool', spec: upstream }
  await admin.put(team('a', { accept: ['b'] }))
  await b.put({ ...pool, sharedWith: ['a'] }, ada())
  const routes = [
    { path: '/' },
    { path: '/pool', upstream: 'pool' },
    { path: '/keys', ...WITH_KEYS },
  ]
  await a.put(a.api('shop', { routes, upstream }))
  const running = await gateway('a')
  const others = await open(running, 'other', '')
  for (const [path, { put }, change] of [
    ['pool', b, pool],
    ['keys', admin, team('a')],
  ] as const) {
    const sockets = await open(running, path, `X-Api-Key: ${KEY}\r\n`)
    for (const socket of sockets) socket.on('error', () => {}).resume()
    await put(change)
    await until('their end', () => sockets.every((each) => each.readableEnded || each.destroyed))
    expect(await Promise.all(others.map(ticks))).toHaveLength(2)
  }
  for (const socket of others) socket.destroy()
})

test('doctor and explain report a closed route to its team, and to no other', async () => {
  const { a, b, cluster, pool, shop } = await startSharing()
  await a.put(shop)
  await b.put(pool)
  const run = ({ token }: typeof a, line: string) =>
    raftway(line.split(' '), { env: { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: token } })
  expect(await run(a, 'doctor')).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/shop has routes that respond with 503.*"pool"/s),
  })
  expect((await run(a, 'explain GET /pool --group a')).out).toMatch(/503.*"pool"/s)
  expect((await run(a, 'explain GET / --group a')).out).not.toContain('503')
  for (const line of ['doctor', 'explain GET /pool --group a', 'history', 'get all']) {
    const { out, said } = await run(b, line)
    expect(out + said).not.toContain('shop')
  }
  expect((await b.call('GET /metrics')).text).not.toContain('shop')
  expect((await b.call('DELETE /v1/upstreams/pool')).body).toMatchObject({
    status: 422,
    issues: [{ message: expect.stringContaining('a definition of another team') }],
  })
})

test('a Consumer whose Plan is no longer shared may call nothing', async () => {
  const { a, b, gateway } = await startTeams()
  await b.put({ ...plan('gold'), sharedWith: ['a'] })
  await a.put(a.api('shop', WITH_KEYS), ada({ plans: ['gold'] }))
  const { get } = await gateway('a')
  expect(await get(WITH_KEY)).toBe('/shop/ undefined')
  expect((await b.call('DELETE /v1/plans/gold')).text).toContain(
    'is still used by a definition of another team',
  )
  expect((await b.put(plan('gold'))).warnings).toEqual([
    expect.stringMatching(/^1 Consumer of the team a will lose Plan\/gold/),
  ])
  expect(await get(WITH_KEY)).toBe(401)
  expect((await b.call('DELETE /v1/plans/gold?wait=applied')).status).toBe(200)
  expect(await get(WITH_KEY)).toBe(401)
})

test('a narrower Team withdraws its Streams, Listeners and Certificates where it must', async () => {
  const { a, admin, received } = await startTeams()
  await admin.put(team('a', { groups: ['a', 'c'] }))
  const pair = await (await TestAuthority.make('ca')).issue(['a.test'])
  const specs = {
    Certificate: pair,
    Listener: { port: 9_000, protocol: 'http' },
    Stream: { port: 9_001, upstream: 'tcp://127.0.0.1:9' },
  }
  await a.put(
    ...Object.entries(specs).map(([kind, spec]) => ({
      kind,
      name: 'x',
      spec: { ...spec, groups: ['a', 'c'] },
    })),
  )
  const all = ['Certificate/x', 'Listener/x', 'Stream/x']
  for (const [lists, affected, inA] of [
    [{ groups: ['a'] }, all, all],
    [{ groups: ['a'], targets: [] }, ['Stream/x'], ['Certificate/x', 'Listener/x']],
    [{ groups: ['a'], targets: [], hosts: [] }, ['Certificate/x'], ['Listener/x']],
    [{ groups: [], targets: [], hosts: [] }, all, []],
  ] as const) {
    const { warnings } = await admin.put(team('a', lists))
    expect(warnings.map((each: string) => each.split(':')[0]).toSorted()).toEqual(affected)
    expect([await received('a'), await received('c')]).toEqual([inA, []])
  }
  await admin.put(team('a', { groups: ['a', 'c'] }))
  expect([await received('a'), await received('c')]).toEqual([all, all])
})

test.for([{ groups: ['a'] }, { hosts: [] }])(
  'a team cannot add closed routes where its Team, with %j, no longer serves',
  async (lists) => {
    const { a, admin } = await startTeams()
    const shop = a.api('shop', { groups: ['edge'], hosts: ['a.test'] })
    await a.put({ ...shop, sharedWith: ['b'] })
    await admin.put(team('a', lists))
    const wider = { ...shop, spec: { ...shop.spec, routes: [{ path: '/' }, { path: '/login' }] } }
    expect((await a.write(wider)).status).toBe(422)
    await a.put(shop)
    await a.put({ ...wider, spec: { ...wider.spec, groups: ['a'] } })
  },
)

test('neither a revert nor a rollback restores an owner, sharing or a Team', async () => {
  const { admin, pool, cluster } = await startSharing()
  const gold = { ...plan('gold'), team: 'a' }
  const gone = { ...plan('gone'), team: 'b', sharedWith: ['a'] }
  const { revision } = await admin.put(gold, gone)
  const changes: readonly Input[] = [
    { ...pool, labels: { version: '2' } },
    { ...gold, team: 'b' },
    team('a', { targets: [] }),
  ]
  const owners = () =>
    [...cluster.node(0).state.view()].flatMap(({ kind, name, team: owner, sharedWith, spec }) =>
      kind === 'Team'
        ? [[name, JSON.stringify(spec)]]
        : kind === 'Plan' || kind === 'Upstream'
          ? [[name, owner, sharedWith]]
          : [],
    )
  const revisions = []
  for (const change of changes) revisions.push((await admin.put(change)).revision)
  await admin.put(plan('gone'))
  const wanted = owners()
  revisions.push((await admin.call('DELETE /v1/plans/gone')).body.revision)
  for (const each of revisions)
    expect((await admin.call('POST /v1/revert', { revisions: [each] })).status).toBe(200)
  expect(owners()).toEqual(wanted)
  await admin.call('DELETE /v1/plans/gone')
  expect((await admin.call('POST /v1/rollback', { revision })).status).toBe(200)
  expect(owners()).toEqual(wanted)
})

test('a rollout halts when it loses what it uses, and access is never rolled out', async () => {
  const { a, b, admin, pool, key, shop, received } = await startSharing()
  for (const change of [
    pool,
    { ...pool, team: 'a', sharedWith: ['a'] },
    team('a', { targets: [] }),
  ])
    expect((await admin.stage(change)).text).toContain('cannot be rolled out')
  for (const [{ put }, change, undone] of [
    [b, pool, { ...pool, sharedWith: ['a'] }],
    [b, key, { ...key, sharedWith: ['a'] }],
    [admin, team('a', { targets: [] }), team('a')],
  ] as const) {
    const { id } = (await a.stage(shop)).body
    expect(await received('a')).toEqual(expect.arrayContaining(['Secret/s', 'Upstream/pool']))
    expect((await b.call('DELETE /v1/secrets/s')).body).toMatchObject({
      status: 409,
      detail: expect.not.stringContaining('shop'),
    })
    await put(change)
    expect((await a.call(`GET /v1/rollouts/${id}`)).body).toMatchObject({
      state: 'halted',
      reason: expect.stringContaining('`sharedWith`'),
    })
    expect(await received('a')).toEqual([])
    await put(undone)
  }
})

test('a rollout does not receive what another team creates under a name that it needed', async () => {
  const { a, b, received } = await startTeams()
  const bank = { kind: 'Upstream', name: 'bank', spec: TLS_TARGETS }
  const tls = { clientCertificate: { secret: 's' } }
  await a.put(secret(), plan('gold'), { ...bank, spec: { ...TLS_TARGETS, tls } })
  const { id } = (await a.stage(a.api('shop', { upstream: 'bank', ...WITH_KEYS }))).body
  const needed = [`Rollout/${id}`, 'StagedChange/api.shop', 'Team/a', 'Upstream/bank']
  expect(await received('a')).toEqual([...needed, 'Plan/gold', 'Secret/s'].toSorted())
  const { revision } = await a.put(bank)
  expect((await a.call('POST /v1/revert', { revisions: [revision] })).status).toBe(200)
  expect(await received('a')).toContain('Secret/s')
  await a.put({ ...bank, labels: { attempt: 'second' } })
  for (const path of ['secrets/s', 'plans/gold'])
    expect((await a.call(`DELETE /v1/${path}`)).status).toBe(200)
  await b.put(secret(), plan('gold'))
  expect(await received('a')).toEqual(needed)
  expect((await a.call(`POST /v1/rollouts/${id}/promote`, {})).body.state).toBe('promoted')
})

test('a rollout loses the Consumers of a team that is no longer accepted', async () => {
  const { a, b, admin, received } = await startTeams()
  await admin.put(team('a', { accept: ['b'] }))
  await b.put(ada(), plan('gold'))
  const { id } = (await a.stage(a.api('shop', WITH_KEYS))).body
  const own = [`Rollout/${id}`, 'StagedChange/api.shop', 'Team/a']
  expect(await received('a')).toEqual(['Consumer/ada', 'Plan/gold', ...own])
  await admin.put(team('a'))
  expect(await received('a')).toEqual(own)
})
