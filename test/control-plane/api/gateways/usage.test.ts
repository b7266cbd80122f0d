// Goal: usage over HTTP: reports of gateways, and reads and changes by operators. Method: real APIs of nodes without consensus.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { periodEnd } from '#shared/callers/quota-period.ts'
import { NAME_CHARS_MAX, USERNAME_CHARS_MAX } from '#shared/base/bounds.ts'
import { call } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { put } from '#test/kit/put.ts'
import { putApi, putGuardedApi } from '#test/nodes/support.ts'

let running: Cluster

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

test('the rate limits of a Consumer are listed with their source', async () => {
  const minute = { name: 'minute', limit: 60, window: '1m' }
  await call(running.url(0), 'PUT /v1/consumers/eve', { json: { spec: { limits: [minute] } } })
  const { body } = await call(running.url(0), 'GET /v1/consumers/eve/usage')
  expect(body.limits).toEqual([{ ...minute, from: { type: 'consumer' } }])
})
