// @module-tag slow
/**
 * Goal: the tables in the guides about the limits of Tyk and API Umbrella are true. Method: the test reads the tables, and each
 * row has a test here, named by its first cell. A worker with a real socket, and a test clock.
 */
import { expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { schema } from '#plugins/limits/rate-limit/options.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { readPage } from '../pages.ts'
import {
  consumer,
  plan,
  pluginBench,
  T0,
  withKey,
  type PluginBench,
} from '../gateway/support/plugin-bench.ts'

type Limits = NonNullable<NonNullable<PluginSet['rate-limit']>['limits']>

const HOUR = 3_600_000
const ADA = 'X-Api-Key: k'
const ONE = { name: 'a', limit: 1, window: '1h' }

/** A gateway with these limits, for clients with and without a key. */
function gateway(...limits: Limits): Promise<PluginBench> {
  const authentication = { require: 'none' } as const
  const plugins = { 'key-auth': {}, authentication, 'rate-limit': { limits } }
  return pluginBench(plugins, consumer('ada', withKey('k')), consumer('bob', withKey('b')))
}

/** How many of these requests pass. */
async function passing(bench: PluginBench, requests: number, field = ADA): Promise<number> {
  let passed = 0
  for (let at = 0; at < requests; at++) {
    if ((await bench.get(field)).status !== 429) passed += 1
  }
  return passed
}

async function retryAfter(bench: PluginBench): Promise<number> {
  const { status, head } = await bench.get(ADA)
  expect(status).toBe(429)
  return Number(/^Retry-After: (\d+)\r$/m.exec(head)?.[1])
}

const ROWS: Readonly<Record<string, () => Promise<void>>> = {
  'API Umbrella: sliding windows, aligned to the clock': async () => {
    const bench = await gateway({ ...ONE, limit: 10 })
    bench.nowMs = T0 + 27 * 60_000
    expect(await passing(bench, 11)).toBe(10)
    bench.nowMs = T0 + HOUR
    expect(await passing(bench, 1)).toBe(0)
    bench.nowMs += 1_000
    expect(await passing(bench, 1)).toBe(1)
  },
  'API Umbrella: `Retry-After` is a whole window, and requests are refused until then':
    async () => {
      const bench = await gateway({ ...ONE, limit: 10 })
      bench.nowMs = T0 + 27 * 60_000
      await passing(bench, 10)
      // In the other gateway it would be an hour and a second.
      const seconds = await retryAfter(bench)
      expect(seconds).toBe(33 * 60 + 1)
      bench.nowMs += seconds * 1_000 - 1_000
      expect(await passing(bench, 1)).toBe(0)
      bench.nowMs += 1_000
      expect(await passing(bench, 1)).toBe(1)
    },
  'API Umbrella: a refused request still counts for the other limits': async () => {
    const second = { name: 'b', limit: 2, window: '1s' }
    const bench = await gateway({ ...ONE, limit: 4 }, second)
    expect(await passing(bench, 9)).toBe(2)
    bench.nowMs += 2_000
    expect(await passing(bench, 9)).toBe(2)
  },
  'API Umbrella: `ip_fallback`, `ip_only` / `all`, `api_key_only`': async () => {
    /** Two requests with a key, and two without. */
    const passed = async (limit: Limits[number]): Promise<readonly number[]> => {
      const bench = await gateway(limit)
      return [await passing(bench, 2), await passing(bench, 2, 'X-None: 1')]
    }
    expect(await passed({ ...ONE, absent: 'ip' })).toEqual([1, 1])
    expect(await passed({ ...ONE, absent: 'skip' })).toEqual([1, 2])
    expect(await passed({ ...ONE, by: 'ip', authenticated: 'count' })).toEqual([1, 0])
    expect(await passed({ ...ONE, by: 'ip', authenticated: 'skip' })).toEqual([2, 1])
  },
  'API Umbrella: `rate_limit_bucket_name`, limits of a user, `unlimited`': async () => {
    const shared = { 'key-auth': {}, 'rate-limit': { limits: [{ ...ONE, bucket: 'both' }] } }
    const bench = await pluginBench(
      shared,
      consumer('ada', withKey('k')),
      consumer('own', { ...withKey('own'), limits: [{ ...ONE, limit: 3 }] }),
      consumer('free', { ...withKey('free'), limits: [{ name: 'a', unlimited: true }] }),
    )
    bench.worker.adopt(api('other', '/other/', targets('http://127.0.0.1:1'), { plugins: shared }))
    expect((await bench.ask(`GET /other/ HTTP/1.1\r\n${ADA}\r\n`)).status).toBe(502)
    expect(await passing(bench, 1)).toBe(0)
    expect(await passing(bench, 5, 'X-Api-Key: own')).toBe(3)
    expect(await passing(bench, 5, 'X-Api-Key: free')).toBe(5)
    expect((await bench.get('X-Api-Key: free')).head).not.toMatch(/ratelimit/i)
  },
  'Tyk: one algorithm for the whole gateway': async () => {
    const bucket = {
      name: 'b',
      limit: 1,
      window: '1s',
      algorithm: 'token-bucket',
      burst: 3,
    } as const
    const bench = await gateway({ ...ONE, limit: 4, algorithm: 'fixed-window' }, bucket)
    expect(await passing(bench, 5)).toBe(3)
    bench.nowMs += 3_000
    expect(await passing(bench, 5)).toBe(1)
  },
  'Tyk: distributed limiter: each gateway has a share of the rate': async () => {
    const [one, other] = [await gateway({ ...ONE, limit: 4 }), await gateway({ ...ONE, limit: 4 })]
    expect([await passing(one, 6), await passing(other, 6)]).toEqual([4, 4])
  },
  'Tyk: rolling window: refused requests count, so an impatient client stays blocked': async () => {
    const bench = await gateway({ name: 'a', limit: 5, window: '10s' })
    // Twice the allowed rate for a minute, and still half of them pass at the end.
    let passed = 0
    for (let second = 0; second < 60; second++) {
      const now = await passing(bench, 1)
      if (second >= 30) passed += now
      bench.nowMs += 1_000
    }
    expect(passed).toBeGreaterThanOrEqual(14)
    expect(passed).toBeLessThanOrEqual(16)
  },
  'Tyk: sentinel: a client over the limit is blocked for a whole window': async () => {
    const bench = await gateway({ ...ONE, limit: 2, algorithm: 'fixed-window' })
    bench.nowMs = T0 + HOUR - 1_000
    expect(await passing(bench, 5)).toBe(2)
    bench.nowMs += 1_000
    expect(await passing(bench, 5)).toBe(2)
  },
  'Tyk: fixed window (5.3)': async () => {
    const bench = await gateway({ ...ONE, limit: 3, algorithm: 'fixed-window' })
    bench.nowMs = T0 + HOUR - 1
    expect(await passing(bench, 4)).toBe(3)
    bench.nowMs += 1
    expect(await passing(bench, 4)).toBe(3)
  },
  'Tyk: a rate of 0 or -1 means unlimited': async () => {
    expect(await passing(await gateway({ ...ONE, limit: 0 }), 2)).toBe(0)
    expect(await passing(await gateway({ name: 'a', unlimited: true }), 2)).toBe(2)
    const negative = schema.safeParse({ limits: [{ ...ONE, limit: -1 }] })
    expect(negative.success).toBe(false)
  },
  'Tyk: editing an API resets its counters': async () => {
    const bench = await gateway({ ...ONE, limit: 3 })
    expect(await passing(bench, 2)).toBe(2)
    const plugins = { 'key-auth': {}, 'rate-limit': { limits: [{ ...ONE, limit: 4 }] } }
    bench.worker.adopt(api('shop', '/', targets('http://127.0.0.1:1'), { plugins }))
    expect(await passing(bench, 5)).toBe(2)
  },
  'Tyk: throttling, where requests wait in the gateway': async () => {
    const bench = await gateway(ONE)
    await passing(bench, 1)
    // The clock is frozen, and the response still arrives.
    expect(await retryAfter(bench)).toBe(3_600 + 1)
  },
  'Tyk: limits of an organisation, `rate_limit_pattern`': async () => {
    const limits = [{ ...ONE, limit: 3, by: { label: 'org' } }]
    const plugins = { 'key-auth': {}, 'rate-limit': { limits } }
    const of = (name: string, org: string): DefinitionInput => ({
      ...consumer(name, withKey(name)),
      labels: { org },
    })
    const bench = await pluginBench(plugins, of('a', 'x'), of('b', 'x'), of('c', 'constructor'))
    expect(await passing(bench, 2, 'X-Api-Key: a')).toBe(2)
    expect(await passing(bench, 2, 'X-Api-Key: b')).toBe(1)
    expect(await passing(bench, 4, 'X-Api-Key: c')).toBe(3)
  },
  'Tyk: a quota of an organisation (`enforce_org_quotas`)': async () => {
    const quotas = [
      { name: 'own', limit: 2, period: 'day' as const },
      { name: 'team', limit: 3, period: 'day' as const, by: { label: 'org' } },
    ]
    const of = (name: string): DefinitionInput => ({
      ...consumer(name, { ...withKey(name), quotas }),
      labels: { org: 'x' },
    })
    const bench = await pluginBench({ 'key-auth': {} }, of('a'), of('b'))
    expect(await passing(bench, 3, 'X-Api-Key: a')).toBe(2)
    expect(await passing(bench, 3, 'X-Api-Key: b')).toBe(1)
  },
  'Tyk: limits and quotas of a key or policy for one API or endpoint': async () => {
    const only = [{ api: 'shop', routes: ['/'], methods: ['PUT'] }]
    const bench = await pluginBench(
      { 'key-auth': {}, quota: {} },
      consumer('ada', { ...withKey('k'), plans: ['writers', 'readers'] }),
      plan('writers', { limits: [{ ...ONE, only }] }),
      plan('readers', {
        quotas: [{ name: 'b', limit: 2, period: 'day', only: [{ api: 'shop' }] }],
      }),
    )
    const put = async (): Promise<number> =>
      (await bench.ask(`PUT / HTTP/1.1\r\n${ADA}\r\n`)).status
    expect([await put(), await put()]).toEqual([200, 429])
    expect(await passing(bench, 3)).toBe(1)
  },
  'Tyk: a quota is renewed a fixed time after its first use': async () => {
    const quotas = [{ name: 'calls', limit: 1, every: '1m' }]
    const bench = await pluginBench(
      { 'key-auth': {}, quota: { quotas } },
      consumer('ada', withKey('k')),
    )
    bench.nowMs = T0 + 5_000
    expect(await passing(bench, 2)).toBe(1)
    const { usage } = bench.worker
    // The cluster reports when the first use was.
    const first = { consumer: 'ada', quota: 'calls@shop', startMs: bench.nowMs, used: 1 }
    usage.applyTotals([first], usage.collect(bench.nowMs)?.batch ?? 0)
    bench.nowMs += 59_999
    expect(await passing(bench, 1)).toBe(0)
    bench.nowMs += 1
    expect(await passing(bench, 1)).toBe(1)
  },
  'Tyk: a quota that is never renewed (`quota_renewal_rate` 0 or less)': async () => {
    const quotas = [{ name: 'trial', limit: 2, period: 'forever' as const }]
    const ada = consumer('ada', { ...withKey('k'), quotas })
    const bench = await pluginBench({ 'key-auth': {}, quota: {} }, ada)
    expect(await passing(bench, 3)).toBe(2)
    bench.nowMs += 10 * 366 * 24 * HOUR
    const { head, status } = await bench.get(ADA)
    expect(status).toBe(429)
    expect(head).not.toMatch(/Retry-After|X-Quota-Reset/)
    expect(bench.worker.usage.collect(bench.nowMs)?.counts).toMatchObject([{ startMs: 0, used: 2 }])
  },
  'Tyk: over a quota, requests get 403 and still count': async () => {
    const bench = await pluginBench(
      { 'key-auth': {}, quota: {} },
      consumer('ada', { ...withKey('k'), plans: ['one'] }),
      plan('one', { quotas: [{ name: 'calls', limit: 1, period: 'day' }] }),
    )
    expect(await passing(bench, 4)).toBe(1)
    const { status, code } = await bench.get(ADA)
    expect([status, code]).toEqual([429, 'OVER_QUOTA'])
    expect(bench.worker.usage.collect(bench.nowMs)?.counts).toMatchObject([{ used: 1 }])
  },
}

/** The first cells of the tables in the guides, in order. */
function rowsOfGuides(): readonly string[] {
  const rowsIn = (page: string): readonly string[] => {
    const [, after = ''] = readPage(`docs/guides/${page}`).split(
      /\| in [\w ]+ \| in Raftway \|\n\| --- \| --- \|\n/,
    )
    const [table = ''] = after.split('\n\n')
    return table.split('\n').map((line) => line.split(' | ')[0]?.replace(/^\| /, '') ?? '')
  }
  return [
    ...rowsIn('migrate-from-api-umbrella.md'),
    ...rowsIn('migrate-from-tyk.md').map((row) => `Tyk: ${row}`),
  ]
}

test('each row of the table has a test, and each test a row', () => {
  expect(rowsOfGuides()).toEqual(Object.keys(ROWS))
})

test.each(Object.entries(ROWS))('%s', async (_, holds) => {
  await expect(holds()).resolves.toBeUndefined()
})
