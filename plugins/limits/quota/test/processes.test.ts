// Goal: quota counts are exact enough for billing. Method: kill and stop real nodes and gateways.
// @module-tag processes
import { afterEach, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { eventually } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { call, Fleet, type Process } from '#test/processes/processes.ts'

const KEY = 'k-0123456789'
const LIMIT = 1_000_000

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
})

async function setUp(nodes: number): Promise<void> {
  await fleet.form(nodes)
  const url = fleet.nodes[0]?.url ?? ''
  const upstream = { targets: [{ url: await fleet.target('a') }] }
  await put(url, 'plans/gold', { quotas: [{ name: 'calls', limit: LIMIT, period: 'year' }] })
  const keys = [{ name: 'main', hash: hashApiKey(KEY) }]
  await put(url, 'consumers/ada', { plans: ['gold'], credentials: { keys } })
  await put(url, 'apis/shop', {
    routes: [{ path: '/' }, { path: '/usage', match: 'exact', plugins: { usage: {} } }],
    upstream,
    plugins: { 'key-auth': {}, quota: {} },
  })
}

/** Sends requests over several connections until `done`. Returns how many responses were 200. */
async function load(traffic: string, done: () => boolean): Promise<number> {
  let answered = 0
  const client = async (): Promise<void> => {
    while (!done()) {
      try {
        const { status } = await call(traffic, 'GET', undefined, { 'x-api-key': KEY })
        if (status === 200) answered += 1
      } catch {
        return
      }
    }
  }
  await Promise.all(Array.from({ length: 4 }, client))
  return answered
}

function send(traffic: string, count: number): Promise<number> {
  let sent = 0
  return load(traffic, () => sent++ >= count)
}

async function usedOn(node: Process | undefined, consumer = 'ada'): Promise<number> {
  const { body } = await call(`${node?.url}/v1/consumers/${consumer}/usage`)
  const [quota] = body['quotas'] as { usage: { used: number }[] }[]
  return quota?.usage[0]?.used ?? 0
}

test('a graceful stop loses no usage, even without the control plane', async () => {
  await setUp(1)
  const [node] = fleet.nodes
  const gateway = await fleet.gateway()
  await gateway.ready()
  let answered = await send(gateway.traffic, 500)
  await gateway.kill('SIGTERM')
  expect(answered).toBe(500)
  expect(await usedOn(node)).toBe(answered)

  gateway.start()
  await gateway.ready()
  await node?.kill('SIGKILL')
  answered += await send(gateway.traffic, 500)
  await gateway.kill('SIGTERM')
  node?.start()
  await node?.ready()
  expect(await usedOn(node)).toBeLessThan(answered)
  gateway.start()
  await eventually('what was kept is counted', async () =>
    (await usedOn(node)) === answered ? true : null,
  )
})

test('a killed gateway loses only the usage of its last moment', async () => {
  await setUp(1)
  const [node] = fleet.nodes
  const gateway = await fleet.gateway()
  await gateway.ready()
  // Each report gets the same number of requests. An open load would speed up as the gateway warms up.
  let answered = 0
  for (let reports = 0; reports < 50; reports++) {
    const before = answered
    answered += await send(gateway.traffic, 20)
    await eventually('the next report', async () => (await usedOn(node)) > before)
  }
  const loading = send(gateway.traffic, 20)
  await gateway.kill('SIGKILL')
  answered += await loading
  const used = await usedOn(node)
  // At most three reports out of fifty. The goal is 1 % of a billing period, which is at least a day.
  expect(used).toBeGreaterThan(answered * 0.94)
  // A request may be counted although its response did not arrive.
  expect(used).toBeLessThanOrEqual(answered + 4)
})

test('gateways share a quota, and killing the leader loses none of it', async () => {
  await setUp(3)
  const [one, two] = [await fleet.gateway(), await fleet.gateway()]
  await Promise.all([one.ready(), two.ready()])
  const leader = await fleet.leader()
  const end = Date.now() + 3_000
  const loading = Promise.all(
    [one, two].map(({ traffic }) => load(traffic, () => Date.now() > end)),
  )
  await eventually('half of the load', () => (Date.now() > end - 1_500 ? true : null))
  await leader.kill('SIGKILL')
  const answered = (await loading).reduce((sum, count) => sum + count, 0)
  const other = fleet.nodes.find((node) => node !== leader)
  await eventually('all is counted', async () => ((await usedOn(other)) === answered ? true : null))

  // A worker that has counted almost nothing must know it too.
  for (const { traffic } of [one, two, one, two]) {
    const asked = await call(`${traffic}/usage`, 'GET', undefined, { 'x-api-key': KEY })
    expect(asked.body).toMatchObject({
      consumer: 'ada',
      quotas: [{ name: 'calls', used: answered }],
    })
  }

  const { body } = await call(`${other?.url}/v1/consumers/ada/quotas/calls/top-up`, 'POST', {
    amount: 1_000,
  })
  expect(body['used']).toBe(answered - 1_000)
  await call(`${other?.url}/v1/plans/gold`, 'PUT', {
    spec: { quotas: [{ name: 'calls', limit: 1, period: 'year' }] },
  })
  await call(`${other?.url}/v1/consumers/ada/quotas/calls/reset`, 'POST')
  const ask = async ({ traffic }: { readonly traffic: string }): Promise<number> =>
    (await call(traffic, 'GET', undefined, { 'x-api-key': KEY })).status
  await eventually('the reset is known', async () => ((await ask(one)) === 200 ? true : null))
  await eventually('the quota is used up on both', async () => {
    const statuses = [await ask(one), await ask(two)]
    return statuses.every((status) => status === 429) ? true : null
  })
})

test('Consumers of one organisation share a quota across gateways and restarts, even after one of them is deleted', async () => {
  await setUp(1)
  const [node] = fleet.nodes
  const url = node?.url ?? ''
  const quota = { name: 'team', limit: 10, period: 'year', by: { label: 'org' } }
  await call(`${url}/v1/plans/gold`, 'PUT', { spec: { quotas: [quota] } })
  const names = ['bob', 'eve']
  for (const name of names) {
    const keys = [{ name: 'main', hash: hashApiKey(name) }]
    const spec = { plans: ['gold'], credentials: { keys } }
    await call(`${url}/v1/consumers/${name}`, 'PUT', { labels: { org: 'acme' }, spec })
  }
  const gateways = [await fleet.gateway(), await fleet.gateway()]
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  const ask = (name: string, at: number, path = ''): ReturnType<typeof call> =>
    call(`${gateways[at]?.traffic}${path}`, 'GET', undefined, { 'x-api-key': name })
  const statuses = async (): Promise<number[]> => [
    (await ask('bob', 0)).status,
    (await ask('eve', 1)).status,
  ]
  for (let times = 0; times < 5; times++) expect(await statuses()).toEqual([200, 200])
  await eventually('all is counted', async () => ((await usedOn(node, 'bob')) === 10 ? true : null))
  expect(await usedOn(node, 'eve')).toBe(10)
  // A request makes its gateway ask the cluster for the total.
  for (const at of [0, 1]) {
    expect((await ask('eve', at, '/usage')).body).toMatchObject({ quotas: [{ used: 10, left: 0 }] })
  }
  expect(await statuses()).toEqual([429, 429])

  await call(`${url}/v1/consumers/bob`, 'DELETE')
  await node?.kill('SIGKILL')
  node?.start()
  await node?.ready()
  expect(await usedOn(node, 'eve')).toBe(10)
  const path = '/v1/consumers/eve/quotas/team:org=acme/top-up'
  expect((await call(`${url}${path}`, 'POST', { amount: 4 })).body['used']).toBe(6)
  await eventually('the top-up is known', async () =>
    (await ask('eve', 0)).status === 200 ? true : null,
  )
})
