// Goal: usage over HTTP: reports of gateways, and reads and changes by operators. Method: real APIs of nodes without consensus.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { periodEnd } from '#shared/callers/quota-period.ts'
import { NAME_CHARS_MAX, USERNAME_CHARS_MAX } from '#shared/limits.ts'
import { call, TestWatch } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { put } from '#test/kit/put.ts'
import { putApi, putGuardedApi } from '#test/nodes/support.ts'

let running: Cluster
const watches: TestWatch[] = []

beforeEach(async () => {
  running = await startCluster(2)
  const url = running.url(0)
  await call(url, 'PUT /v1/plans/gold', {
    json: { spec: { priority: 1, quotas: [{ name: 'calls', limit: 100, period: 'month' }] } },
  })
  const quotas = [{ name: 'daily', limit: 10, every: '1d', by: 'key' }]
  await call(url, 'PUT /v1/consumers/ada', {
    json: {
      spec: {
        plans: ['gold'],
        quotas,
        credentials: { keys: [{ name: 'main', hash: '0'.repeat(64) }] },
      },
    },
  })
  await putGuardedApi(url)
  await running.settled()
})

afterEach(async () => {
  for (const watch of watches.splice(0)) watch.close()
  await running.close()
})

/** The start of this month. */
const MONTH_MS = Date.UTC(new Date().getUTCFullYear(), new Date().getUTCMonth())

function report(sequence: number, used: number): object {
  const month = {
    consumer: 'ada',
    quota: 'calls',
    used,
    startMs: MONTH_MS,
    periodMs: periodEnd({ period: 'month' }, MONTH_MS) - MONTH_MS,
  }
  const daily = { ...month, quota: 'daily/main', startMs: null, periodMs: 86_400_000 }
  return { source: 'gateway-1', sequence, counts: [month, daily] }
}

test('a report to any node is counted once, and the response has the totals', async () => {
  const first = await call(running.url(1), 'POST /v1/gateways/gw1/usage', { json: report(1, 4) })
  expect(first.status).toBe(200)
  expect(first.body).toMatchObject({
    totals: [
      { consumer: 'ada', quota: 'calls', startMs: MONTH_MS, used: 4 },
      { consumer: 'ada', quota: 'daily/main', used: 4 },
    ],
  })
  const again = await call(running.url(0), 'POST /v1/gateways/gw1/usage', { json: report(1, 4) })
  expect(again.body).toMatchObject({ totals: [{ used: 4 }, { used: 4 }] })
})

test('counts with the longest possible names are accepted', async () => {
  const name = 'n'.repeat(NAME_CHARS_MAX)
  const subject = 'u'.repeat(USERNAME_CHARS_MAX)
  const quotas = [{ name, limit: 9, every: '1s', by: 'key' }]
  await putApi(running.url(0), name, 'http://127.0.0.1:9', {
    plugins: { 'test-key': {}, 'test-quota': { quotas } },
  })
  await put(running.url(0), 'consumers/ada', { credentials: { subjects: [{ subject }] } })
  const quota = `${name}@${name}/${subject}`
  const counts = [{ consumer: 'ada', quota, used: 1, startMs: null, periodMs: 1_000 }]
  const json = { source: 'gateway-1', sequence: 1, counts }
  const { body } = await call(running.url(0), 'POST /v1/gateways/gw1/usage', { json })
  expect(body).toMatchObject({ totals: [{ quota, used: 1 }] })
})

test('usage shows the remainder of each quota, its source and its end', async () => {
  await call(running.url(0), 'POST /v1/gateways/gw1/usage', { json: report(1, 4) })
  const { status, body } = await call(running.url(0), 'GET /v1/consumers/ada/usage')
  expect(status).toBe(200)
  expect(body).toMatchObject({
    consumer: 'ada',
    plans: ['gold'],
    quotas: [
      {
        name: 'daily',
        limit: 10,
        from: { type: 'consumer' },
        usage: [{ key: 'main', used: 4, left: 6 }],
      },
      {
        name: 'calls',
        limit: 100,
        from: { type: 'plan', name: 'gold' },
        usage: [{ used: 4, left: 96, startedAt: new Date(MONTH_MS).toISOString() }],
      },
    ],
  })
})

test('a quota without renewal has no start and no end', async () => {
  const spec = { quotas: [{ name: 'trial', limit: 10, period: 'forever' }] }
  await call(running.url(0), 'PUT /v1/consumers/eve', { json: { spec } })
  const periodMs = Number.MAX_SAFE_INTEGER
  const counts = [{ consumer: 'eve', quota: 'trial', used: 4, startMs: 0, periodMs }]
  const json = { source: 'gateway-1', sequence: 1, counts }
  expect((await call(running.url(0), 'POST /v1/gateways/gw1/usage', { json })).status).toBe(200)
  const { body } = await call(running.url(0), 'GET /v1/consumers/eve/usage')
  const usage = [{ used: 4, left: 6, startedAt: null, endsAt: null, previous: null }]
  expect(body.quotas).toMatchObject([{ name: 'trial', usage }])
})

test('a quota can be reset and topped up', async () => {
  const url = running.url(1)
  await call(url, 'POST /v1/gateways/gw1/usage', { json: report(1, 4) })
  const topped = await call(url, 'POST /v1/consumers/ada/quotas/calls/top-up', {
    json: { amount: 10 },
  })
  expect(topped.body).toMatchObject({ used: -6 })
  const reset = await call(url, 'POST /v1/consumers/ada/quotas/calls/reset')
  expect(reset.body).toMatchObject({ used: 0 })
})

test.each([
  ['POST', '/v1/consumers/ada/quotas/none/reset', {}, 404, 'DEFINITION_NOT_FOUND'],
  ['POST', '/v1/consumers/nobody/quotas/calls/reset', {}, 404, 'DEFINITION_NOT_FOUND'],
  ['POST', '/v1/consumers/ada/quotas/calls/top-up', { amount: 0 }, 400, 'INVALID_REQUEST'],
  ['POST', '/v1/consumers/ada/quotas/calls/top-up', {}, 400, 'INVALID_REQUEST'],
  ['POST', '/v1/gateways/gw1/usage', { source: 'x' }, 400, 'INVALID_REQUEST'],
  ['GET', '/v1/consumers/nobody/usage', undefined, 404, 'DEFINITION_NOT_FOUND'],
] as const)('%s %s %j is refused', async (method, path, body, status, code) => {
  const answer = await call(
    running.url(0),
    `${method} ${path}`,
    body === undefined ? {} : { json: body },
  )
  expect([answer.status, (answer.body as { code: string }).code]).toEqual([status, code])
})

test('a quota needs exactly one period', async () => {
  for (const period of [{}, { period: 'day', every: '5s' }]) {
    const quotas = [{ name: 'q', limit: 1, ...period }]
    const answer = await call(running.url(0), 'PUT /v1/plans/bad', { json: { spec: { quotas } } })
    expect(answer.body).toMatchObject({ issues: [{ path: 'spec.quotas.0.period' }] })
  }
})

/** A gateway that does not respond automatically. */
async function gateway(name: string, at: number): Promise<TestWatch> {
  const watch = await TestWatch.open(running.url(at), `?gateway=${name}`)
  watches.push(watch)
  await watch.nextOf('snapshot-end')
  return watch
}

async function limit(name: string): Promise<void> {
  const limits = [{ name: 'minute', limit: 60, window: '1m' }]
  await call(running.url(0), `PUT /v1/consumers/${name}`, { json: { spec: { limits } } })
}

test('gateways of all nodes report the remainder of limits, and silent gateways are named', async () => {
  await limit('eve')
  const [one, two] = [await gateway('gw1', 0), await gateway('gw2', 1)]
  const stranger = await TestWatch.open(running.url(0))
  watches.push(stranger)
  const asking = call(running.url(0), 'GET /v1/consumers/eve/usage')
  const { ask, counters } = await one.nextOf('read-counters')
  const counted = { name: 'minute', limit: 60, window: '1m' }
  expect(counters).toEqual([{ limit: counted, bucket: '*', key: ['eve'] }])
  const say = async (at: number, name: string, answered: string): Promise<void> => {
    const json = { ask: answered, readings: [[{ left: 40, resetMs: 1_500 }]] }
    const answer = await call(running.url(at), `POST /v1/gateways/${name}/readings`, { json })
    expect(answer.status).toBe(200)
  }
  await say(0, 'gw1', ask)
  // One response to the wrong limits, and one from the wrong gateway.
  await say(1, 'gw2', ask)
  await say(1, 'gw3', (await two.nextOf('read-counters')).ask)
  const minute = { ...counted, from: { type: 'consumer' } }
  const silent = [{ gateway: 'gw2', node: 'n2', connected: true, version: null }]
  const gw1 = { gateway: 'gw1', used: 20, left: 40, resetSeconds: 2 }
  const { body } = await asking
  expect(body).toMatchObject({ limits: [{ ...minute, usage: [gw1] }], silent })
  expect(stranger.lines.map(({ type }) => type)).not.toContain('read-counters')
})

test('a Consumer without limits causes no requests to gateways', async () => {
  const watch = await gateway('gw1', 0)
  const { body } = await call(running.url(0), 'GET /v1/consumers/ada/usage')
  expect(body).toMatchObject({ limits: [], silent: [] })
  // If the node had asked, the request would come before this change.
  await limit('eve')
  await watch.nextOf('change')
  expect(watch.lines.map(({ type }) => type)).not.toContain('read-counters')
})
