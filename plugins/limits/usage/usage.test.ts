/**
 * Goal: clients can read their limits and quotas, and what is left, and this counts nothing. Method: a worker with a
 * real socket, a test clock, and the test as the cluster. plugins/limits/quota/test/processes.test.ts shows that gateways learn of
 * each other's use.
 */
import { expect, test } from 'vitest'
import { consumer, plan, START_MS, withKey } from 'raftway/testing'
import { workerOf } from '#sdk/testing/gateway.ts'
import { shop, told } from '../test/usage-support.ts'
import { until } from '#test/kit/until.ts'

const MINUTE = { name: 'minute', limit: 10, window: '1m' }

test('the limits of the client and the API with their remaining counts, however often it is called', async () => {
  const bucket = {
    name: 'burst',
    limit: 1,
    window: '1s',
    algorithm: 'token-bucket',
    burst: 5,
  } as const
  const slow = { name: 'slow', limit: 4, algorithm: 'concurrency' } as const
  const free = { name: 'free', limit: 1, window: '1s', exempt: { consumers: ['ada'] } }
  const limits = [MINUTE, bucket, slow, free]
  const bench = await shop({ 'key-auth': {}, 'rate-limit': { limits } }, [
    consumer('ada', { ...withKey('k'), plans: ['gold'] }),
    plan('gold', { limits: [{ ...MINUTE, limit: 20 }] }),
  ])
  for (let times = 0; times < 3; times++) await bench.get('X-Api-Key: k')
  const usage = {
    consumer: 'ada',
    limits: [
      { name: 'minute', limit: 20, windowMs: 60_000, left: 17, resetSeconds: 60 },
      { name: 'burst', limit: 1, windowMs: 1_000, burst: 5, left: 2, resetSeconds: 3 },
      { name: 'slow', limit: 4, algorithm: 'concurrency', left: 4, resetSeconds: 0 },
    ],
    quotas: [],
  }
  for (let times = 0; times < 3; times++) expect(await told(bench)).toEqual(usage)
  expect(bench.target.requests).toHaveLength(3)
})

test("quotas, with the cluster's current totals", async () => {
  const bench = await shop({ 'key-auth': {}, quota: {} }, [
    consumer('ada', {
      ...withKey('k'),
      quotas: [
        { name: 'calls', limit: 100, period: 'day' },
        { name: 'burst', limit: 5, every: '1m' },
      ],
    }),
  ])
  const { usage } = workerOf(bench)
  await bench.get('X-Api-Key: k')
  usage.collect(START_MS)
  const asking = told(bench)
  const { batch, counts } = await until('a question', () => usage.collect(START_MS))
  expect(counts).toMatchObject([
    { quota: 'calls', used: 0 },
    { quota: 'burst', used: 0 },
  ])
  // Other gateways have used them too.
  const total = { consumer: 'ada', startMs: START_MS }
  usage.applyTotals(
    [
      { ...total, quota: 'calls', used: 70 },
      { ...total, quota: 'burst', used: 3 },
    ],
    batch,
  )
  expect(await asking).toEqual({
    consumer: 'ada',
    limits: [],
    quotas: [
      { name: 'calls', limit: 100, used: 70, left: 30, endsAt: '2026-01-02T00:00:00.000Z' },
      { name: 'burst', limit: 5, used: 3, left: 2, endsAt: '2026-01-01T00:01:00.000Z' },
    ],
  })
})

test('without a cluster, the counts of this worker', async () => {
  const quotas = [{ name: 'calls', limit: 100, period: 'day' as const }]
  const bench = await shop({ 'key-auth': {}, quota: { quotas } }, [consumer('ada', withKey('k'))])
  await bench.get('X-Api-Key: k')
  expect(await told(bench)).toMatchObject({ quotas: [{ name: 'calls', used: 1, left: 99 }] })
})

test('refused clients are refused here too, and anonymous clients have limits as well', async () => {
  const strict = await shop({ 'key-auth': {} }, [])
  const refused = await strict.send('GET /usage HTTP/1.1\r\n')
  expect([refused.status, refused.code]).toEqual([401, 'API_KEY_MISSING'])
  const open = await shop({ 'rate-limit': { limits: [{ ...MINUTE, by: 'ip' }] } }, [])
  await open.get()
  expect(await told(open)).toMatchObject({ consumer: null, limits: [{ left: 9 }] })
})
