// Goal: with `rollout` in Defaults, a wrong write stops at its first step, and a harmless one passes. Method: real nodes and gateways
// in this process.
// @module-tag outages
import '../kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { sumTraffic } from '#shared/protocols/rollout-protocol.ts'
import { startTarget } from '../gateway/support/target.ts'
import { until } from '../kit/until.ts'
import { sending } from '../nodes/group-cluster.ts'
import { answers, load, rule, start } from '../nodes/rollout-cluster.ts'
import { addToken } from '../nodes/tokens.ts'

const KEY = 'the-key-of-ada-0123456789'
const STEPS = { steps: [25, 50], bake: '2s' }

const plan = (api: string) => ({ kind: 'Plan', name: 'gold', spec: { access: [{ api }] } })
const upstream = (spec: object) => ({ kind: 'Upstream', name: 'shared', spec })

test.each([
  [
    'ip-allow in Defaults shuts everyone out',
    rule(STEPS, { plugins: { 'ip-allow': { networks: ['192.0.2.0/24'] } } }),
  ],
  ['a Plan omits the API', plan('other')],
  ['a shared Upstream has a wrong port', upstream({ targets: [{ url: 'http://127.0.0.1:9' }] })],
])('%s: the write halts on one gateway of four', async (_name, wrong) => {
  const { api, put, gateway, run } = await start()
  const credentials = { keys: [{ name: 'main', hash: hashApiKey(KEY) }] }
  const gateways = await Promise.all(['a', 'b', 'c', 'd'].map((name) => gateway(name)))
  await put(
    api('old', { upstream: 'shared', plugins: { 'key-auth': {} } }),
    upstream(api('').spec.upstream),
    plan('shop'),
    { kind: 'Consumer', name: 'ada', spec: { plans: ['gold'], credentials } },
    rule(STEPS),
  )
  const failed = new Set<string>()
  const fleet = gateways.map((each) => ({
    async get() {
      const response = await each.get({ 'x-api-key': KEY })
      if (response !== '/old/') failed.add(each.name)
      return response
    },
  }))
  load(fleet)
  expect(await run('apply -f - --wait', [wrong])).toMatchObject({
    exit: 1,
    said: expect.stringMatching(/is halted: .*gateway token: fleet/),
  })
  expect(failed.size).toBe(1)
  expect(new Set(await answers(fleet))).toEqual(new Set(['/old/']))
})

test('both sides begin to fail with a rollout: it is not promoted', async () => {
  const { api, put, gateway, admin, statusOf } = await start()
  let status = 200
  const target = await startTarget((_request, response) => response.writeHead(status).end())
  onTestFinished(() => target.close())
  await put(api('old', { upstream: target.url }), rule({ bake: '1s', ifUnknown: 'proceed' }))
  const fleet = [await gateway('a'), await gateway('b')]
  for (let count = 0; count < 50; count++) await answers(fleet)
  const { id } = (
    await admin('PUT /v1/apis/shop?wait=applied', api('new', { upstream: target.url }))
  ).body
  status = 401
  load(fleet)
  // Well past the end of the step.
  const endMs = Date.now() + 3_000
  await until(
    'the verdict',
    async () => Date.now() > endMs && /got 401/.test((await statusOf(id)).reason),
  )
  expect((await statusOf(id)).state).not.toBe('promoted')
})

test('a wrong Secret is confirmed with a change of its API: the rollout is not promoted', async () => {
  const { api, put, gateway, run, statusOf } = await start()
  const target = await startTarget(({ headers }, response) =>
    response.writeHead(headers['x-key'] === 'right' ? 200 : 401).end(),
  )
  onTestFinished(() => target.close())
  const config = (value: string) => [
    { kind: 'Secret', name: 'key', spec: { value, hosts: [target.url] } },
    api(value, { upstream: target.url, ...sending('key') }),
  ]
  await put(...config('right'), rule({ bake: '1s', ifUnknown: 'proceed' }))
  const fleet = [await gateway('a'), await gateway('b')]
  for (let count = 0; count < 50; count++) await answers(fleet)
  load(fleet)
  const apply = async (more = '') =>
    JSON.parse((await run(`apply -f - --detach -o json${more}`, config('wrong'))).out)
  const { risks, confirm } = await apply()
  expect(risks).toMatchObject([{ code: 'NOT_STAGED' }])
  const { id } = await apply(` --confirm ${confirm}`)
  // Well past the end of the step.
  const endMs = Date.now() + 3_000
  await until(
    'the verdict',
    async () => Date.now() > endMs && /got 401|no worse/.test((await statusOf(id)).reason),
  )
  expect((await statusOf(id)).state).not.toBe('promoted')
})

test('an intended refusal halts: it passes with --expect and a confirmation', async () => {
  const { api, put, gateway, run } = await start()
  await put(api('old'), rule({ bake: '1s' }))
  const fleet = [await gateway('a'), await gateway('b')]
  load(fleet)
  const apply = (more = '') =>
    run(`apply -f - --wait -o json${more}`, [api('old', { plugins: { 'key-auth': {} } })])
  expect(await apply()).toMatchObject({ exit: 1 })
  const { confirm } = JSON.parse((await apply(' --expect 401')).out)
  expect(await apply(` --expect 401 --confirm ${confirm}`)).toMatchObject({ exit: 0 })
  expect(await answers(fleet)).toEqual(['401', '401'])
})

test('a mesh scales down during a rollout: one gateway of twelve is the canary, and is replaced', async () => {
  const { api, put, gateway, admin, statusOf, run } = await start()
  await put(api('old', { groups: ['*'] }))
  const fleet = await Promise.all(
    Array.from({ length: 12 }, (_, at) => gateway(`g${at}`, { group: `s${at % 6}` })),
  )
  expect((await admin('GET /v1/problems')).text).toContain('NO_ROLLOUT_RULE')
  const steps = { steps: [10], bake: '2s' }
  await put(rule(steps))
  expect((await admin('GET /v1/problems')).text).not.toContain('NO_ROLLOUT_RULE')
  const { id } = (await admin('PUT /v1/defaults/default', rule(steps, { currency: 'EUR' }))).body
  await until('the first step', async () => (await statusOf(id)).step === 1)
  const { canaries } = await statusOf(id)
  expect(canaries).toHaveLength(1)
  await fleet.find(({ name }) => name === canaries[0])?.stop()
  load(fleet.filter(({ name }) => name !== canaries[0]))
  expect(await run(`rollout status ${id} --follow`)).toMatchObject({ exit: 0 })
  expect((await statusOf(id)).canaries).toHaveLength(1)
})

test('a group has no gateways: its changes pass', async () => {
  const { api, put, run } = await start()
  await put(api('old'), rule())
  expect(await run('apply -f -', [api('new')])).toMatchObject({ exit: 0 })
})

test('a hostile sidecar forges faults: the halt names its token, and no other gateway changes', async () => {
  const { api, put, gateway, admin, as, cluster, statusOf, settle } = await start()
  await put(api('old'), rule({ steps: [100] }))
  const honest = await gateway('a')
  const hostile = as(await addToken(cluster, 'stolen', { role: 'gateway', names: ['evil'] }))
  const forge = async (id: string) => {
    const rollout = { id, step: 1, fault: 'crashed', now: sumTraffic([]), past: sumTraffic([]) }
    const quarantined = [{ kind: 'Api', name: 'shop', reason: 'crashed' }]
    const report = {
      revision: 0,
      hash: '0'.repeat(64),
      version: '0',
      instance: 'evil',
      quarantined,
      rollout,
    }
    expect(await hostile('POST /v1/gateways/evil/report', report)).toMatchObject({ status: 204 })
  }
  await forge('0')
  const { id } = (await admin('PUT /v1/apis/shop', api('new'))).body
  await until('the halt', async () => {
    await forge(id)
    return (await statusOf(id)).state === 'halted'
  })
  expect((await statusOf(id)).reason).toBe('gateway evil crashed (gateway token: stolen)')
  await expect.poll(() => honest.get()).toBe('/old/')
  const { revision } = (await admin('PUT /v1/apis/shop?rollout=none', api('fix'))).body
  await forge(String(revision))
  await settle()
  expect(await honest.get()).toBe('/fix/')
})
