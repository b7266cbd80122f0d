// Goal: with `rollout` in Defaults, no write skips the steps, and no urgent one waits. Method: real nodes and gateways in this process.
// @module-tag slow
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { puts, rule, start } from './rollout-cluster.ts'
import { addToken, callAs } from './tokens.ts'

const transaction = (...definitions: object[]) => ({ operations: puts(definitions) })

test('every write call responds with 202 and the same id, on every node and in every repeat', async () => {
  const { api, put, admin, cluster, gateway, statusOf } = await start(3)
  await put(api('old'), rule())
  await gateway('a')
  const writes = [
    ['PUT /v1/apis/shop', api('put')],
    ['PATCH /v1/apis/shop', { spec: { hosts: ['a.test'] } }],
    ['DELETE /v1/apis/shop', undefined],
    ['POST /v1/transactions', transaction(api('many'))],
    ['PUT /v1/config', { definitions: [api('all'), rule()] }],
  ] as const
  for (const [line, json] of writes) {
    const dry = await admin(`${line}?dryRun=true`, json)
    expect([dry.status, dry.body.id, dry.text]).toEqual([
      200,
      undefined,
      expect.stringContaining('will start a rollout'),
    ])
    const send = (node: number) =>
      callAs(cluster.adminToken, cluster.url(node), `${line}?expect=401,429&wait=applied`, {
        ...(json && { json }),
        headers: { 'idempotency-key': line },
      })
    const { status, body, text } = await send(0)
    expect([line, status, text]).toEqual([line, 202, expect.stringContaining('"name":"shop"')])
    expect(await statusOf(body.id)).toMatchObject({ state: 'running', expect: [401, 429] })
    expect(await send(1)).toMatchObject({ status, body: { id: body.id } })
    await admin(`POST /v1/rollouts/${body.id}/abort`, {})
    expect(await send(2)).toMatchObject({ status, body: { id: body.id } })
  }
  expect((await admin('GET /v1/apis/shop')).text).toContain('/old/')
  const caller = (name: string, internal: boolean) =>
    api(name, { internal, upstream: { api: 'loop' } }, name)
  const loop = await admin(
    'POST /v1/transactions',
    transaction(caller('shop', false), caller('loop', true)),
  )
  expect([loop.status, loop.text]).toEqual([422, expect.stringContaining('spec.upstream.api')])
  expect((await admin('PUT /v1/apis/shop?expect=500', api('x'))).status).toBe(400)
  expect((await admin('PUT /v1/apis/shop', api('x', { upstream: 'missing' }))).status).toBe(422)
})

test('only an admin skips the steps or changes the rule, which changes at once', async () => {
  const { api, put, admin, as, cluster, gateway, statusOf } = await start()
  await put(api('old'))
  await gateway('a')
  const editor = as(await addToken(cluster, 'ci', { role: 'editor' }))
  const defaults = 'PUT /v1/defaults/default'
  expect((await editor(defaults, rule())).status).toBe(403)
  const groups = ['default']
  const { revision } = (await admin(defaults, rule({ groups }))).body
  const strict = { ...transaction(api('new')), steps: [50], bakeMs: 3_600_000 }
  const refused = [
    [defaults, rule({ bake: '1s' })],
    ['PATCH /v1/defaults/default', { spec: { rollout: null } }],
    ['DELETE /v1/defaults/default', undefined],
    ['PUT /v1/config', { definitions: [api('old')] }],
    ['POST /v1/revert', { revision }],
    ['POST /v1/rollback', { revision: revision - 1 }],
    ['PUT /v1/apis/shop?rollout=none', api('new')],
    ['POST /v1/rollouts', { ...strict, ...transaction(rule()) }],
    ['POST /v1/rollouts', { ...strict, steps: [100] }],
    ['POST /v1/rollouts', { ...strict, bakeMs: 1 }],
    ['POST /v1/rollouts', { ...strict, ifUnknown: 'proceed' }],
  ] as const
  for (const [line, json] of refused)
    expect([line, (await editor(line, json)).status]).toEqual([line, 403])
  expect((await editor('POST /v1/rollouts?dryRun=true', strict)).status).toBe(200)
  expect((await editor('PUT /v1/apis/b', api('b', { groups: ['b'] }, 'b'))).status).toBe(201)
  const { id } = (await editor(defaults, rule({ groups }, { currency: 'EUR' }))).body
  expect((await editor(`POST /v1/rollouts/${id}/promote`, {})).status).toBe(403)
  expect((await admin(defaults, rule())).status).toBe(200)
  expect((await statusOf(id)).state).toBe('halted')
  expect((await admin(defaults, rule({ bake: '2h' }, { currency: 'CHF' }))).status).toBe(202)
  expect((await admin('GET /v1/defaults/default')).body.spec).toEqual(rule({ bake: '2h' }).spec)
  expect((await admin('PUT /v1/apis/shop?rollout=none', api('new'))).status).toBe(200)
  expect((await admin('DELETE /v1/defaults/default')).status).toBe(200)
})

test('renewals, sharing and reverts halt a rollout instead of waiting, and take no other change along', async () => {
  const { api, put, admin, gateway, statusOf } = await start()
  const authority = await TestAuthority.make('shop')
  const certificate = async (more = {}, host = 'shop.test') => ({
    kind: 'Certificate',
    name: 'shop',
    spec: { ...(await authority.issue([host])), ...more },
  })
  const write = (...all: object[]) => admin('POST /v1/transactions', transaction(...all))
  await put(api('older'), await certificate(), rule())
  await gateway('a')
  const { revision } = (await admin('PUT /v1/apis/shop?rollout=none', api('old'))).body
  const urgent = [
    () => admin('POST /v1/revert', { revision }),
    () => admin('POST /v1/rollback', { revision }),
    async () => write(await certificate()),
    () => write({ ...api('old'), sharedWith: ['*'] }),
  ]
  for (const [at, send] of urgent.entries()) {
    const { id } = (await write(api(`v${at}`), await certificate({}, 'other.test'))).body
    expect((await statusOf(id)).changes).toHaveLength(2)
    expect([at, (await send()).status, (await statusOf(id)).state]).toEqual([at, 200, 'halted'])
  }
  const renewed = await certificate({ minVersion: '1.3' })
  const { body } = await write(
    api('mixed'),
    renewed,
    {
      kind: 'Team',
      name: 'a',
      spec: { groups: ['default'], hosts: ['a.test'], targets: ['127.0.0.1'] },
    },
    { ...api('a', { hosts: ['a.test'] }, 'a'), team: 'a' },
    { kind: 'Plan', name: 'gold', spec: {} },
    { kind: 'Consumer', name: 'ada', spec: { plans: ['gold'] } },
  )
  expect(body).toHaveProperty('id')
  const stable = async (path: string) => (await admin(`GET /v1/${path}`)).body
  expect(await stable('apis/shop')).not.toHaveProperty('sharedWith')
  expect((await stable('apis/shop')).spec).toEqual(api('old').spec)
  expect((await stable('certificates/shop')).spec).toEqual({
    certificate: renewed.spec.certificate,
    key: expect.anything(),
  })
  for (const path of ['teams/a', 'consumers/ada'])
    expect((await stable(path)).revision).toBe(body.revision)
  expect((await stable('apis/a')).status).toBe(404)
  expect((await admin('DELETE /v1/consumers/ada')).status).toBe(200)
  expect((await admin(`POST /v1/rollouts/${body.id}/promote`, {})).body.state).toBe('promoted')
  expect((await stable('certificates/shop')).spec.minVersion).toBe('1.3')
})

test('a Secret that is deleted with its API stays until the promotion', async () => {
  const { api, put, admin, gateway, run } = await start()
  const plugins = { 'test-headers': { request: { set: { 'x-key': '{{secret.s}}' } } } }
  await put(api('old', { plugins }), { kind: 'Secret', name: 's', spec: { value: 'v' } }, rule())
  const canary = await gateway('a')
  for (const [verb, exit, served, status] of [
    ['abort', 1, '/old/ v', 200],
    ['promote', 0, 404, 404],
  ] as const) {
    // The second attempt repeats what was aborted.
    const deleting = run('delete api/shop secret/s --expect 404 --wait', [], ['y'])
    await expect.poll(() => canary.get()).toBe(404)
    await run(`rollout ${verb}`)
    expect([(await deleting).exit, await canary.get()]).toEqual([exit, served])
    expect((await admin('GET /v1/secrets/s')).status).toBe(status)
  }
})

test('commands take turns, and new APIs pass without requests', async () => {
  const { api, put, gateway, run } = await start()
  await put(rule({ bake: '200ms' }))
  await gateway('a')
  const both = await Promise.all(
    ['a', 'b'].map((name) => run('apply -f -', [api(name, { hosts: [`${name}.test`] }, name)])),
  )
  for (const each of both)
    expect(each).toMatchObject({ exit: 0, said: expect.stringContaining('is promoted') })
  expect(both.map(({ said }) => said).join()).toContain('waiting for rollout')
  expect(await run('delete api a --rollout none')).toMatchObject({
    exit: 0,
    said: expect.not.stringContaining('rollout'),
  })
})

test("a team can revert its write that has halted another team's rollout", async () => {
  const { api, put, as, cluster, stage, gateway, statusOf } = await start()
  const upstream = { kind: 'Upstream', name: 'u', team: 'a', spec: api('').spec.upstream }
  await put(
    { kind: 'Team', name: 'a', spec: { groups: ['a'], targets: ['127.0.0.1'] } },
    { ...upstream, sharedWith: ['*'] },
  )
  const team = as(await addToken(cluster, 'a', { role: 'editor', team: 'a' }))
  await gateway('a')
  const id = await stage([api('new', { upstream: 'u' })])
  const { body, text } = await team(
    'POST /v1/transactions',
    transaction({ ...upstream, labels: { a: 'b' } }),
  )
  expect([(await statusOf(id)).state, text]).toEqual([
    'halted',
    expect.not.stringContaining('shop'),
  ])
  expect((await team('POST /v1/revert', { revision: body.revision })).status).toBe(200)
  expect((await team('GET /v1/upstreams/u')).body).not.toHaveProperty('labels')
})
