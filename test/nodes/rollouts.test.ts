// Goal: only the chosen gateways serve a staged change, and everything else goes on. Method: real nodes and gateways in this process.
// @module-tag slow
import '../kit/test-plugins.ts'
import { randomBytes } from 'node:crypto'
import { connect } from 'node:tls'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import { startHttp2Target } from '../gateway/support/http2-target.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { until } from '../kit/until.ts'
import { ready } from './node.ts'
import { addTeam, addToken } from './tokens.ts'
import { SEAL_KEYS } from './watched-node.ts'
import { answers, load, puts, start } from './rollout-cluster.ts'

const HOUR_MS = 3_600_000
const KEY = 'the-key-of-ada-0123456789'
const ADA = {
  kind: 'Consumer',
  name: 'ada',
  spec: { credentials: { keys: [{ name: 'main', hash: hashApiKey(KEY) }] } },
}

test('canaries get the change with what it refers to, and access changes reach both sides at once', async () => {
  const { api, put, gateway, stage, admin, settle } = await start()
  await put(api('old'), { kind: 'Secret', name: 's', spec: { value: 'first' } }, ADA)
  const fleet = [await gateway('a'), await gateway('b'), await gateway('c')]
  const plugins = {
    'test-key': {},
    'test-headers': { request: { set: { 'x-key': '{{secret.s}}' } } },
  }
  const id = await stage([api('new', { plugins })])
  const withKey = { 'x-api-key': KEY }
  expect(await answers(fleet, withKey)).toEqual(['/new/ first', '/old/', '/old/'])
  expect((await admin('GET /v1/apis/shop')).text).toContain('/old/')
  const progress = `raftway_rollout_progress_ratio{kind="Rollout",name="${id}"`
  expect((await admin('GET /metrics')).text).toContain(`${progress},state="running"} 0.5\n`)
  const explained = async (more: string) =>
    (await admin(`GET /v1/explain?url=/${more}`)).body.matched.targetPath
  expect([await explained(''), await explained(`&rollout=${id}`)]).toEqual(['/old/', '/new/'])

  await put({ kind: 'Secret', name: 's', spec: { value: 'second' } })
  expect(await answers(fleet, withKey)).toEqual(['/new/ second', '/old/', '/old/'])
  const late = await gateway('late')
  expect(await late.get()).toBe('/old/')

  const promoted = await admin(`POST /v1/rollouts/${id}/promote?wait=applied`, {})
  expect(promoted.body).toMatchObject({ state: 'promoted', rollout: { applied: 4, behind: [] } })
  expect((await admin('GET /metrics')).text).toContain(`${progress},state="promoted"} 1\n`)
  expect(new Set(await answers([...fleet, late], withKey))).toEqual(new Set(['/new/ second']))
  expect((await admin(`POST /v1/rollouts/${id}/abort`, {})).body.code).toBe('ROLLOUT_ENDED')
  await admin('POST /v1/revert', { revisions: [promoted.body.revision] })
  await settle()
  expect(new Set(await answers(fleet))).toEqual(new Set(['/old/']))
})

test('writes that would change or break a staged change get 409, and others go on', async () => {
  const { api, put, stage, admin, gateway, run } = await start()
  const upstream = {
    kind: 'Upstream',
    name: 'next',
    spec: { targets: [{ url: 'http://127.0.0.1:9' }] },
  }
  await put(api('old'), upstream, { kind: 'Secret', name: 's', spec: { value: 'v' } })
  await gateway('a')
  const plugins = { 'test-headers': { request: { set: { a: '{{secret.s}}' } } } }
  const id = await stage([api('new', { hosts: ['new.test'], upstream: 'next', plugins }), ADA])
  expect((await admin('GET /v1/consumers/ada')).status).toBe(200)
  const refused = [
    ['PUT /v1/apis/shop', api('other')],
    ['DELETE /v1/apis/shop', undefined],
    ['DELETE /v1/upstreams/next', undefined],
    ['DELETE /v1/secrets/s', undefined],
    ['PUT /v1/apis/rival', api('rival', { hosts: ['new.test'] }, 'rival')],
    ['PUT /v1/config', { definitions: [] }],
    [
      'POST /v1/rollouts',
      { operations: puts([api('x', { hosts: ['x.test'] }, 'x')]), steps: [10] },
    ],
  ] as const
  for (const [line, json] of refused) {
    const { status, body } = await admin(line, json)
    expect([line, status, body.rollout]).toEqual([line, 409, id])
  }
  expect(await run('apply -f -', [api('old')])).toMatchObject({ exit: 4 })
  await put(api('fine', { hosts: ['fine.test'] }, 'fine'))
  const { body: config } = await admin('GET /v1/config')
  expect((await admin('PUT /v1/config', config)).body).toMatchObject({ unchanged: true })
  expect((await run('get all')).out).not.toMatch(/Rollout|StagedChange/)
  expect((await run('rollout status')).out).toMatch(/ running +1\/1 +1\/1 +Api\/shop +too few/)
  expect(await run('rollout abort --wait')).toMatchObject({ exit: 0 })
  await put(api('other'))
})

test('a canary that restarts serves the stable side with later revocations, and is replaced', async () => {
  const { api, put, gateway, stage, admin, settle, statusOf } = await start()
  const plugins = { 'test-key': {} }
  const other = 'the-key-of-bob-0123456789'
  const keys = [{ name: 'main', hash: hashApiKey(other) }]
  await put(api('old', { plugins }), ADA, { ...ADA, name: 'bob', spec: { credentials: { keys } } })
  const canary = await gateway('a')
  const id = await stage([api('new', { plugins })])
  await admin('DELETE /v1/consumers/bob')
  await settle()
  expect(await canary.get({ 'x-api-key': KEY })).toBe('/new/')
  await canary.stop()
  const alone = await gateway('a', { dataDir: canary.dataDir, control: 'http://127.0.0.1:9' })
  expect(await alone.get({ 'x-api-key': KEY })).toBe('/old/')
  expect(await alone.get({ 'x-api-key': other })).toBe(401)
  const next = await gateway('b')
  await expect.poll(() => next.get({ 'x-api-key': KEY })).toBe('/new/')
  await next.stop()
  await until('the halt', async () => (await statusOf(id)).state === 'halted')
  expect((await statusOf(id)).reason).toBe(
    '2 canaries have stopped in one step: gateway b has stopped (gateway token: fleet)',
  )
})

test('an API that moves leaves one group and reaches the other', async () => {
  const { api, put, gateway, stage, statusOf, admin } = await start()
  await put(api('old', { groups: ['a'] }), api('c', { groups: ['c'] }, 'other'))
  const fleet = await Promise.all(['a', 'b', 'c'].map((group) => gateway(group, { group })))
  const id = await stage([api('new', { groups: ['b'] })], 100)
  expect(await statusOf(id)).toMatchObject({ groups: ['a', 'b'], canaries: ['a', 'b'] })
  const served = () => Promise.all(fleet.map((each) => each.get()))
  expect(await served()).toEqual([404, '/new/', '/c/'])
  await stage([api('c2', { groups: ['c'] }, 'other')])
  await admin(`POST /v1/rollouts/${id}/abort?wait=applied`, {})
  expect(await served()).toEqual(['/old/', 404, '/c2/'])
})

test('a Consumer cannot move to a Plan that only canaries would know', async () => {
  const { run, admin } = await start()
  const plan = { kind: 'Plan', name: 'gold', spec: {} }
  const ran = await run('apply -f - --rollout 50', [plan, { ...ADA, spec: { plans: ['gold'] } }])
  expect([ran.exit, ran.said]).toEqual([8, expect.stringContaining('Create the Plan first')])
  expect((await admin('GET /v1/consumers/ada')).status).toBe(404)
})

test('after a promotion, the next rollout is compared with the promoted config', async () => {
  const { api, put, gateway, run } = await start()
  await put(api('old'))
  const only = await gateway('a')
  for (let count = 0; count < 50; count++) await only.get()
  load([only])
  const plugins = { 'test-key': {} }
  const line = 'apply -f - --rollout 50 --bake 1s --wait'
  expect((await run(`${line} --expect 401`, [api('new', { plugins })])).exit).toBe(0)
  expect((await run(line, [api('newer', { plugins })])).exit).toBe(0)
})

test('a change halts if its target implements no gRPC method or redirects every request, unless that is expected', async () => {
  const { api, put, gateway, run } = await start()
  const target = await startHttp2Target((stream, { ':path': location = '' }) => {
    const grpc = {
      'content-type': 'application/grpc',
      'grpc-status': location === '/old/' ? 0 : 12,
    }
    const head = location === '/moved/' ? { ':status': 308, location } : { ':status': 200, ...grpc }
    stream.respond(head, { endStream: true })
  })
  onTestFinished(() => target.close())
  const upstream = { targets: [{ url: target.url }], protocol: 'http2' }
  await put(api('old', { upstream }))
  const callers = [await gateway('a'), await gateway('b')].map(({ url }) => ({
    async get() {
      const headers = { 'content-type': 'application/grpc-web' }
      const response = await fetch(url, { method: 'POST', headers, redirect: 'manual' })
      return response.text()
    },
  }))
  load(callers)
  const line = 'apply -f - --rollout 50 --bake 1s'
  const cases = { new: 'got the gRPC status UNIMPLEMENTED', moved: 'got 308' }
  for (const [version, reason] of Object.entries(cases)) {
    const { exit, out, said } = await run(line, [api(version, { upstream })])
    expect([exit, out + said]).toEqual([1, expect.stringContaining(reason)])
  }
  const again = (more: string) =>
    run(`${line} --expect 308,UNIMPLEMENTED ${more}`, [api('new', { upstream })])
  const { confirm } = JSON.parse((await again('-o json')).out)
  expect((await again(`--confirm ${confirm}`)).exit).toBe(0)
})

test('a staged Certificate is served by its canary, and its key is never shown', async () => {
  const { gateway, stage, admin, api, put } = await start()
  await put(api('old'))
  const { httpsPort } = await gateway('a')
  const pair = await (await TestAuthority.make('shop')).issue(['shop.test'])
  await stage([{ kind: 'Certificate', name: 'shop', spec: pair }])
  const socket = connect({ port: httpsPort, servername: 'shop.test', rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  expect(socket.getPeerCertificate().subjectaltname).toBe('DNS:shop.test')
  socket.destroy()
  const { text } = await admin('GET /v1/config')
  expect(text).toContain('"key":{"redacted"')
  expect(text).not.toMatch(/"sealed"|PRIVATE KEY/)
})

test('a gateway that quarantines the change halts it', async () => {
  const { gateway, run, api, put } = await start()
  await put(api('old'))
  const { httpsPort: port } = await gateway('a')
  const stream = { kind: 'Stream', name: 'db', spec: { port, upstream: 'tcp://127.0.0.1:9' } }
  const ran = await run('apply -f - --rollout 50 --bake 1s', [stream])
  expect(ran.said).toMatch(/is halted: gateway a quarantined Stream\/db: /)
  expect(ran.exit).toBe(1)
})

test('without requests, a rollout proceeds only if it is told to', async () => {
  const { api, put, gateway, run } = await start()
  await put(api('old'))
  await gateway('a')
  const ran = await run('apply -f - --rollout 50 --bake 1s --if-unknown proceed', [api('new')])
  expect([ran.exit, ran.said]).toEqual([
    0,
    expect.stringContaining('promoted: it proceeded untested (too few'),
  ])
  const access = await run('apply -f - --rollout 50', [ADA])
  expect([access.exit, access.said]).toEqual([0, expect.not.stringContaining('rollout')])
  for (const wrong of ['--rollout 50,10', '--rollout ten', '--bake 1m', '--rollout 5 --expect 500'])
    expect((await run(`apply -f - ${wrong}`, [api('x')])).exit).toBe(2)
})

test('a token stages, sees and ends only what it may write', async () => {
  const { api, cluster, as, stage, gateway, admin } = await start()
  await gateway('a')
  const theirs = await stage([api('theirs')])
  const team = as(await addTeam(cluster, 'a', { groups: ['b'] }))
  const others = [team, as(await addToken(cluster, 'plans', { role: 'editor', kinds: ['Plan'] }))]
  const rollOut = (definition: object) => ({ operations: puts([definition]), steps: [10] })
  for (const caller of others) {
    expect([403, 404]).toContain((await caller(`POST /v1/rollouts/${theirs}/promote`, {})).status)
    expect([403, 404]).toContain((await caller(`POST /v1/rollouts/${theirs}/abort`, {})).status)
    const foreign = { ...api('x', { groups: ['c'] }, 'x'), team: 'default' }
    expect((await caller('POST /v1/rollouts', rollOut(foreign))).status).toBe(403)
  }
  const own = api('own', { groups: ['b'] }, 'own')
  const { id } = (await team('POST /v1/rollouts', rollOut(own))).body
  expect((await team('GET /v1/rollouts')).body.items).toMatchObject([{ id }])
  expect((await team(`POST /v1/rollouts/${id}/promote`, {})).body.state).toBe('promoted')
  expect((await team('GET /v1/apis/own')).status).toBe(200)
  const byAdmin = await admin('POST /v1/rollouts', rollOut(api('next', { groups: ['b'] }, 'own')))
  expect((await team(`GET /v1/rollouts/${byAdmin.body.id}`)).status).toBe(200)
})

const TEAM_A = { team: 'a' }

/** Like `start`, with a function that creates an editor, who can start rollouts that stay at their first step. */
async function startWithTeams() {
  const started = await start()
  const { as, cluster, statusOf, settle } = started
  const hosts = ['127.0.0.1', '*.test']
  await started.put({
    kind: 'Team',
    name: 'a',
    spec: { groups: ['*'], hosts, targets: ['127.0.0.1'] },
  })
  const api: typeof started.api = (version, more, name) =>
    started.api(version, { hosts: ['127.0.0.1'], ...more }, name)
  const editor = async (name: string, limits: object) => {
    const call = as(await addToken(cluster, name, { role: 'editor', ...limits }))
    const rollOut = (definition: object) =>
      call('POST /v1/rollouts', {
        operations: puts([definition]),
        steps: [50],
        bakeMs: HOUR_MS,
      })
    const stage = async (definition: object) => {
      const { body } = await rollOut(definition)
      expect(body).toMatchObject({ state: 'running' })
      await until('the first step', async () => (await statusOf(body.id)).step === 1)
      await settle()
      return String(body.id)
    }
    return { call, rollOut, stage }
  }
  return { ...started, api, editor }
}

test.each([TEAM_A, { kinds: ['Api'] }])(
  'the rollout of a token with %j halts for every write of an admin that it would block',
  async (limits) => {
    const { api, put, admin, gateway, editor, statusOf, settle } = await startWithTeams()
    const team = await editor('a', limits)
    const owner = 'team' in limits ? limits : {}
    const next = { kind: 'Upstream', name: 'next', spec: api('').spec.upstream }
    const secret = { kind: 'Secret', name: 's', spec: { value: 'v', hosts: [] } }
    const plugins = { 'test-token': { keys: [{ secret: 's' }] } }
    const change = api('new', { hosts: ['new.test'], upstream: 'next', plugins })
    const canary = await gateway('a')
    const writes = [
      ['PUT /v1/apis/shop', api('old')],
      ['DELETE /v1/apis/shop', undefined],
      ['DELETE /v1/upstreams/next', undefined],
      ['DELETE /v1/secrets/s', undefined],
      ['PUT /v1/config', { definitions: [] }],
      ['PUT /v1/apis/rival', api('rival', { hosts: ['new.test'] }, 'rival')],
    ] as const
    for (const [line, json] of writes) {
      await put(...[api('old'), next, secret].map((each) => ({ ...each, ...owner })))
      const id = await team.stage(change)
      expect([line, (await admin(`${line}?dryRun=true`, json)).status < 300]).toEqual([line, true])
      await put({ kind: 'Plan', name: 'unrelated', spec: {} })
      expect((await statusOf(id)).state).toBe('running')
      expect([line, (await admin(line, json)).status < 300]).toEqual([line, true])
      expect((await team.call(`GET /v1/rollouts/${id}`)).body).toMatchObject({
        state: 'halted',
        reason: expect.stringMatching(/^it conflicted with a change by token:/),
      })
    }
    await settle()
    expect(await canary.get()).toBe('/old/')
  },
)

test("an admin's rollout replaces that of a team, even for the same API, but not the reverse", async () => {
  const { api, put, stage, gateway, editor, statusOf, admin } = await startWithTeams()
  const team = await editor('a', TEAM_A)
  const shop = (version: string) => ({ ...api(version, { groups: ['*'] }), ...TEAM_A })
  await put(shop('old'))
  const canary = await gateway('a')
  const changes = [
    [api('x', { hosts: ['x.test'] }, 'x'), '/old/'],
    [shop('admin'), '/admin/'],
  ] as const
  for (const [change, served] of changes) {
    const theirs = await team.stage(shop('team'))
    expect(await canary.get()).toBe('/team/')
    const own = await stage([change])
    expect([(await statusOf(theirs)).state, await canary.get()]).toEqual(['halted', served])
    expect((await team.rollOut(shop('team'))).body.rollout).toBe(own)
    expect((await admin(`POST /v1/rollouts/${own}/promote`, {})).body.state).toBe('promoted')
  }
  expect((await team.call('GET /v1/apis/shop')).text).toContain('/admin/')
})

test("a team's rollout for all groups halts for that of another team, and for nothing else of it", async () => {
  const { api, gateway, editor, statusOf } = await startWithTeams()
  const [a, b] = [await editor('a', TEAM_A), await editor('b', { kinds: ['Api'] })]
  await gateway('a')
  const everywhere = api('a', { groups: ['*'], hosts: ['a.test'] }, 'a')
  const wide = await a.stage(everywhere)
  expect((await b.call('PUT /v1/apis/b', api('b', { hosts: ['a.test'] }, 'b'))).status).toBe(409)
  expect((await a.rollOut(api('c', {}, 'c'))).body.rollout).toBe(wide)
  const narrow = await b.stage(api('b', {}, 'b'))
  expect(await statusOf(wide)).toMatchObject({
    state: 'halted',
    reason: expect.stringContaining('another team'),
  })
  expect((await a.rollOut(everywhere)).body.rollout).toBe(narrow)
  expect((await a.rollOut(api('c', { hosts: ['c.test'] }, 'c'))).body.rollout).toBe(narrow)
})

test("a team's staged Certificate does not stop the change of the seal key", async () => {
  const { cluster, admin, editor, gateway } = await startWithTeams()
  const pair = await (await TestAuthority.make('shop')).issue(['shop.test'])
  const team = await editor('a', TEAM_A)
  const { id } = (await team.rollOut({ kind: 'Certificate', name: 'shop', spec: pair })).body
  const restart = async (sealKeys: typeof SEAL_KEYS) => {
    await cluster.node(0).stop()
    await ready(await cluster.node(0).start({ auth: 'on', sealKeys }))
  }
  const newKey = deriveSealKey(randomBytes(32))
  await restart([newKey, ...SEAL_KEYS])
  expect((await admin('POST /v1/reseal', {})).status).toBe(200)
  await restart([newKey])
  expect((await team.call(`POST /v1/rollouts/${id}/promote`, {})).body.state).toBe('promoted')
  const { httpsPort: port } = await gateway('a')
  const socket = connect({ port, servername: 'shop.test', rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  expect(socket.getPeerCertificate().subjectaltname).toBe('DNS:shop.test')
  socket.destroy()
})

test('a rollout is one entry of the history, and its id reverts it once it is promoted', async () => {
  const { admin, api, put, stage, run, gateway, settle } = await start()
  const one = await gateway('one')
  await put(api('v1'))
  const id = await stage([api('v2')])
  const entries = async (query = '') => {
    const { items } = (await admin(`GET /v1/history${query}`)).body
    const all = items as { message: string | null; changes: { kind: string }[] }[]
    return all.filter(({ changes }) => changes.some(({ kind }) => /^(Rollout|Staged)/.test(kind)))
  }
  expect(await entries()).toMatchObject([{ message: `rollout ${id}: step 1: 1 of 1 gateways` }])
  expect(await run(`revert ${id}`)).toMatchObject({
    said: expect.stringContaining(`raftway rollout abort ${id}`),
  })

  expect(await run(`rollout promote ${id}`)).toMatchObject({ exit: 0 })
  expect(await entries()).toMatchObject([{ changes: [{ kind: 'Api' }, { kind: 'Rollout' }] }])
  expect(await entries(`?kind=Rollout&name=${id}`)).toHaveLength(3)
  expect(await run(`revert ${id}`)).toMatchObject({ exit: 0, out: 'Api/shop restored\n' })
  await settle()
  expect(await one.get()).toBe('/v1/')
})
