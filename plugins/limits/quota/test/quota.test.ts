/**
 * Goal: quotas of Consumers and Plans are counted and enforced, and refused requests do not count. Method: a worker
 * with a real socket, a target that keeps the received bytes, and a test clock. plugins/limits/quota/test/processes.test.ts shows
 * that the cluster keeps the counts.
 */
import { expect, test } from 'vitest'
import {
  api,
  consumer,
  formatRequest,
  plan,
  START_MS,
  targets,
  testGateway,
  testPlugin,
  withKey,
} from 'raftway/testing'
import { workerOf } from '#sdk/testing/gateway.ts'
import plugin from '../plugin.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'

const GIVEN = 'X-Api-Key: k'
const DAILY: QuotaSpec = { name: 'calls', limit: 2, period: 'day' }
const DAY_S = 86_400

test('a quota is exact to the request, and the target does not see it', async () => {
  await using gateway = await testPlugin(
    plugin,
    {},
    {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey('k'), quotas: [DAILY] })],
    },
  )
  const answers = [await gateway.get(GIVEN), await gateway.get(GIVEN), await gateway.get(GIVEN)]
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 429])
  expect(answers[2]?.code).toBe('OVER_QUOTA')
  const remaining = answers.map(({ head }) => /X-Quota-Remaining: (\d+)/.exec(head)?.[1])
  expect(remaining).toEqual(['1', '0', '0'])
  expect(answers[2]?.head).toContain(`Retry-After: ${DAY_S}`)
  expect(answers[0]?.head).toContain('X-Quota-Limit: 2')
  expect(answers[0]?.head).toContain(`X-Quota-Reset: ${DAY_S}`)
  expect(gateway.target.requests).toHaveLength(2)
  expect(formatRequest(gateway.target.requests[0])).not.toMatch(/quota/i)
})

test('the quota resets exactly at midnight', async () => {
  await using gateway = await testPlugin(
    plugin,
    {},
    {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey('k'), quotas: [{ ...DAILY, limit: 1 }] })],
    },
  )
  expect((await gateway.get(GIVEN)).status).toBe(200)
  gateway.nowMs = START_MS + DAY_S * 1_000 - 1
  expect((await gateway.get(GIVEN)).status).toBe(429)
  gateway.nowMs = START_MS + DAY_S * 1_000
  expect((await gateway.get(GIVEN)).status).toBe(200)
})

test('a refused request uses none of several quotas', async () => {
  await using gateway = await testPlugin(
    plugin,
    {},
    {
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', {
          ...withKey('k'),
          quotas: [
            { name: 'wide', limit: 10, period: 'day' },
            { name: 'tight', limit: 1, period: 'hour' },
          ],
        }),
      ],
    },
  )
  for (let at = 0; at < 5; at++) await gateway.get(GIVEN)
  const used = workerOf(gateway)
    .usage.collect(START_MS)
    ?.counts.map(({ quota, used: n }) => [quota, n])
  expect(used).toEqual([
    ['wide', 1],
    ['tight', 1],
  ])
})

test("a Consumer's own quota wins, then its Plans', then the route's", async () => {
  const route = {
    quotas: [
      { ...DAILY, limit: 0 },
      { name: 'other', limit: 1, period: 'day' as const },
    ],
  }
  await using gateway = await testPlugin(plugin, route, {
    plugins: { 'key-auth': {} },
    definitions: [
      consumer('own', { ...withKey('own'), plans: ['low'], quotas: [{ ...DAILY, limit: 3 }] }),
      consumer('planned', { ...withKey('planned'), plans: ['low', 'high'] }),
      consumer('bare', withKey('bare')),
      plan('low', { quotas: [{ ...DAILY, limit: 1 }] }),
      plan('high', { priority: 1, quotas: [{ ...DAILY, limit: 2 }] }),
    ],
  })
  const allowed = async (key: string): Promise<number> => {
    let count = 0
    while ((await gateway.get(`X-Api-Key: ${key}`)).status === 200) count += 1
    return count
  }
  expect(await allowed('bare')).toBe(0)
  // Only the route has `other`, which applies to all clients.
  expect(await allowed('own')).toBe(1)
  expect(await allowed('planned')).toBe(1)
  gateway.apply(
    consumer('planned', {
      ...withKey('planned'),
      plans: ['low', 'high'],
      quotas: [{ name: 'other', limit: 9, period: 'day' }],
    }),
  )
  expect(await allowed('planned')).toBe(1)
})

test('a request refused by a quota counts for no rate limit, and vice versa', async () => {
  await using gateway = await testGateway({
    plugins: {
      'key-auth': {},
      'rate-limit': { limits: [{ name: 'a', limit: 5, window: '1h' }] },
    },
    definitions: [
      consumer('ada', { ...withKey('k'), quotas: [{ name: 'calls', limit: 3, period: 'hour' }] }),
    ],
  })
  const codes = async (times: number): Promise<(string | null)[]> => {
    const found: (string | null)[] = []
    for (let at = 0; at < times; at++) found.push((await gateway.get(GIVEN)).code)
    return found
  }
  expect(await codes(5)).toEqual([null, null, null, 'OVER_QUOTA', 'OVER_QUOTA'])
  gateway.apply(
    consumer('ada', { ...withKey('k'), quotas: [{ name: 'calls', limit: 9, period: 'hour' }] }),
  )
  expect(await codes(4)).toEqual([null, null, 'OVER_RATE_LIMIT', 'OVER_RATE_LIMIT'])
  expect(workerOf(gateway).usage.collect(START_MS)?.counts).toMatchObject([{ used: 5 }])
})

test("a client's quotas apply on every route with authentication, unless the request is free", async () => {
  const routes = [{ path: '/' }, { path: '/free', plugins: { quota: { cost: 0 } } }]
  await using gateway = await testGateway({
    plugins: { 'key-auth': {} },
    api: { routes },
    definitions: [
      consumer('ada', { ...withKey('k'), plans: ['gold'] }),
      plan('gold', { quotas: [DAILY] }),
    ],
  })
  const statusOf = async (path: string): Promise<number> =>
    (await gateway.send(`GET ${path} HTTP/1.1\r\n${GIVEN}\r\n`)).status
  const statuses: number[] = []
  for (const path of ['/free', '/', '/', '/', '/free']) statuses.push(await statusOf(path))
  expect(statuses).toEqual([200, 200, 200, 429, 200])
  const { usage } = workerOf(gateway)
  // Other gateways have exceeded it.
  const total = { consumer: 'ada', quota: 'calls', startMs: START_MS, used: 9 }
  usage.applyTotals([total], usage.collect(START_MS)?.batch ?? 0)
  expect([await statusOf('/free'), await statusOf('/')]).toEqual([200, 429])
})

test('two APIs may use the same quota name, and count separately', async () => {
  const spec = (quota: QuotaSpec): Partial<ApiSpec> => ({
    plugins: { 'key-auth': {}, quota: { quotas: [quota] } },
  })
  const month: QuotaSpec = { name: 'calls', limit: 3, period: 'month' }
  await using gateway = await testGateway({
    api: spec(DAILY),
    definitions: [consumer('ada', withKey('k'))],
  })
  gateway.apply(api('cart', '/cart', targets('http://127.0.0.1:1'), spec(month)))
  const statuses = async (path: string): Promise<number[]> => {
    const found: number[] = []
    for (let at = 0; at < 4; at++) {
      found.push((await gateway.send(`GET ${path} HTTP/1.1\r\n${GIVEN}\r\n`)).status)
    }
    return found
  }
  // 502: the request passed, and its target does not exist.
  expect(await statuses('/')).toEqual([200, 200, 429, 429])
  expect(await statuses('/cart')).toEqual([502, 502, 502, 429])
  // The cluster keeps one period per name.
  const counts = workerOf(gateway)
    .usage.collect(START_MS)
    ?.counts.map(({ quota, used }) => [quota, used])
  expect(counts).toEqual([
    ['calls@shop', 2],
    ['calls@cart', 3],
  ])
})

test('a quota for certain requests leaves all others to the route’s quota of the same name', async () => {
  const only = [{ api: 'shop', methods: ['PUT'] }]
  await using gateway = await testPlugin(
    plugin,
    { quotas: [{ ...DAILY, limit: 3 }] },
    {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey('k'), quotas: [{ ...DAILY, limit: 1, only }] })],
    },
  )
  const passing = async (method: string): Promise<number> => {
    let count = 0
    while ((await gateway.send(`${method} / HTTP/1.1\r\n${GIVEN}\r\n`)).status === 200) count += 1
    return count
  }
  expect([await passing('GET'), await passing('PUT')]).toEqual([3, 1])
  const counts = workerOf(gateway)
    .usage.collect(START_MS)
    ?.counts.map(({ quota, used }) => [quota, used])
  expect(counts).toEqual([
    ['calls@shop', 3],
    ['calls', 1],
  ])
})

test('Consumers with the same label share a quota; one without the label has its own', async () => {
  const quotas = [{ ...DAILY, limit: 3, by: { label: 'org' } }]
  const one = (name: string, org?: string): DefinitionInput => ({
    ...consumer(name, withKey(name)),
    ...(org === undefined ? {} : { labels: { org } }),
  })
  const callers = [one('ada', 'x'), one('bob', 'x'), one('eve', 'y'), one('sam'), one('tom')]
  await using gateway = await testPlugin(
    plugin,
    { quotas },
    { plugins: { 'key-auth': {} }, definitions: callers },
  )
  const passing = async (name: string, times: number): Promise<number> => {
    let count = 0
    for (let at = 0; at < times; at++) {
      if ((await gateway.get(`X-Api-Key: ${name}`)).status === 200) count += 1
    }
    return count
  }
  expect([await passing('ada', 2), await passing('bob', 2), await passing('ada', 1)]).toEqual([
    2, 1, 0,
  ])
  expect([await passing('eve', 4), await passing('sam', 1), await passing('tom', 4)]).toEqual([
    3, 1, 3,
  ])
  const taken = workerOf(gateway).usage.collect(START_MS)
  expect(taken?.counts.map(({ consumer: who, quota, used }) => [who, quota, used])).toEqual([
    ['ada', 'calls@shop:org=x', 3],
    ['eve', 'calls@shop:org=y', 3],
    ['sam', 'calls@shop', 1],
    ['tom', 'calls@shop', 3],
  ])
  // A total for one of the Consumers applies to the other.
  const total = { consumer: 'bob', quota: 'calls@shop:org=x', startMs: START_MS, used: 1 }
  workerOf(gateway).usage.applyTotals([total], taken?.batch ?? 0)
  expect(await passing('ada', 3)).toBe(2)
})

test('the cost of a request, and a quota that only counts', async () => {
  await using gateway = await testPlugin(
    plugin,
    { cost: 3 },
    {
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', {
          ...withKey('k'),
          quotas: [
            { name: 'soft', limit: 1, period: 'day', onExceeded: 'count' },
            { name: 'hard', limit: 5, period: 'day' },
          ],
        }),
      ],
    },
  )
  expect((await gateway.get(GIVEN)).status).toBe(200)
  expect((await gateway.get(GIVEN)).status).toBe(429)
  const used = workerOf(gateway)
    .usage.collect(START_MS)
    ?.counts.map(({ quota, used: n }) => [quota, n])
  expect(used).toEqual([
    ['soft', 3],
    ['hard', 3],
  ])
})

test("the cluster's count applies here", async () => {
  await using gateway = await testPlugin(
    plugin,
    {},
    {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey('k'), quotas: [{ ...DAILY, limit: 10 }] })],
    },
  )
  expect((await gateway.get(GIVEN)).status).toBe(200)
  const taken = workerOf(gateway).usage.collect(START_MS)
  workerOf(gateway).usage.applyTotals(
    [{ consumer: 'ada', quota: 'calls', startMs: START_MS, used: 10 }],
    taken?.batch ?? 0,
  )
  expect((await gateway.get(GIVEN)).status).toBe(429)
  workerOf(gateway).usage.applyTotals(
    [{ consumer: 'ada', quota: 'calls', startMs: START_MS, used: 0 }],
    0,
  )
  expect((await gateway.get(GIVEN)).status).toBe(200)
})

test('headers can be switched off, and anonymous clients have no quotas', async () => {
  await using gateway = await testPlugin(
    plugin,
    { headers: false, quotas: [{ ...DAILY, limit: 0 }] },
    {
      plugins: { 'key-auth': {}, authentication: { require: 'none' } },
      definitions: [consumer('ada', withKey('k'))],
    },
  )
  expect((await gateway.get()).status).toBe(200)
  const refused = await gateway.get(GIVEN)
  expect(refused.status).toBe(429)
  expect(refused.head).not.toMatch(/X-Quota/)
})
