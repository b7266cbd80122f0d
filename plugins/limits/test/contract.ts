// The behaviour of limits of scope cluster, which is the same wherever they are counted.
import { expect, onTestFinished, test } from 'vitest'
import { api, targets, type TestGateway } from 'raftway/testing'
import { startTestGateway, workerOf } from '#sdk/testing/gateway.ts'
import type { LimitStore } from '#gateway/callers/limits/limit-store.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'

/** A window that does not end during a test. */
export const WINDOW = { scope: 'cluster', window: `${longWindowMs()}ms` } as const
/** Counts by a header. */
export const BY_CALLER = { by: { header: 'X-Caller' } } as const
const ALGORITHMS = ['sliding-window', 'fixed-window', 'token-bucket'] as const
/** Enough for every shard. Braces would select a slot if they reached a key. */
export const CALLERS = ['{a}', '{}', '}{', '{', 'a{b}c', 'ada', 'bob', 'cy', 'dora', 'erin']

/** Returns a worker with empty counters. */
type OpenGateway = (limits: readonly RateLimitSpec[], target?: string) => Promise<TestGateway>

/** Declares the tests. `openStore` returns an empty store for one test, or null to count in memory. */
export function testClusterLimits(openStore: () => Promise<LimitStore | null>): OpenGateway {
  /** Returns a worker with empty counters. `/usage` reports them. */
  async function gateway(limits: readonly RateLimitSpec[], target?: string): Promise<TestGateway> {
    const limitStore = await openStore()
    const plugins = { 'rate-limit': { limits: [...limits] } }
    const routes = [{ path: '/' }, { path: '/usage', plugins: { usage: {} } }]
    const options = limitStore === null ? {} : { limitStore }
    const bench = await startTestGateway({ plugins, api: { routes }, clock: Date.now }, options)
    onTestFinished(() => bench.stop())
    if (target !== undefined) bench.apply(api('shop', '/', targets(target), { plugins }))
    onTestFinished(() => expect(workerOf(bench).slots[SLOT.limitsUncounted]).toBe(0))
    return bench
  }

  test.each(ALGORITHMS)('%s admits exactly the limit of each caller', async (algorithm) => {
    const bench = await gateway([{ name: 'own', limit: 3, algorithm, ...WINDOW, ...BY_CALLER }])
    const passed = await Promise.all(CALLERS.map((caller) => passing(bench, caller, 5)))
    expect(passed).toEqual(CALLERS.map(() => 3))
  })

  test.each(ALGORITHMS)('a refusal counts against no other limit: %s', async (algorithm) => {
    const bench = await gateway([
      { name: 'all', limit: 5, by: 'api', algorithm, ...WINDOW },
      { name: 'own', limit: 2, algorithm, ...WINDOW, ...BY_CALLER },
    ])
    const told: string[] = []
    for (const caller of ['ada', 'ada', 'ada', 'bob', 'bob', 'cy', 'cy', 'cy', 'dora'])
      told.push(toldOf(await bench.get(`X-Caller: ${caller}`)))
    expect(told).toEqual([
      '200 "all";r=4, "own";r=1',
      '200 "all";r=3, "own";r=0',
      '429 "all";r=3, "own";r=0',
      '200 "all";r=2, "own";r=1',
      '200 "all";r=1, "own";r=0',
      '200 "all";r=0, "own";r=1',
      '429 "all";r=0, "own";r=1',
      '429 "all";r=0, "own";r=1',
      '429 "all";r=0, "own";r=2',
    ])
  })

  test('a caller far over their own limit takes nothing from a shared one', async () => {
    const bench = await gateway([
      { name: 'all', limit: 2 * CALLERS.length, by: 'api', ...WINDOW },
      { name: 'own', limit: 2, ...WINDOW, ...BY_CALLER },
    ])
    const passed = CALLERS.map((caller, at) => passing(bench, caller, at === 0 ? 60 : 2))
    expect(await Promise.all(passed)).toEqual(CALLERS.map(() => 2))
  })

  test('Retry-After is that of the limit that is exceeded for longest', async () => {
    const bucket = { scope: 'cluster', algorithm: 'token-bucket', limit: 1 } as const
    const bench = await gateway([
      { name: 'own', window: '1h', ...bucket, ...BY_CALLER },
      { name: 'all', window: '1d', by: 'api', ...bucket },
    ])
    await bench.get('X-Caller: ada')
    const { head } = await bench.get('X-Caller: ada')
    expect(Number(/^Retry-After: (\d+)/m.exec(head)?.[1])).toBeGreaterThan(80_000)
  })

  test('concurrent requests count until they end, and refused ones not at all', async () => {
    const ends: (() => void)[] = []
    const target = await startTarget((_request, response) => ends.push(() => response.end()))
    onTestFinished(() => target.close())
    const concurrent = { scope: 'cluster', algorithm: 'concurrency' } as const
    const limits = [
      { name: 'own', limit: 1, ...concurrent, ...BY_CALLER },
      { name: 'all', limit: 2, by: 'api', ...concurrent },
    ] as const
    const bench = await gateway(limits, target.url)
    const open = [bench.get('X-Caller: ada'), bench.get('X-Caller: bob')]
    await until('both have arrived', () => ends.length === 2)
    expect(toldOf(await bench.get('X-Caller: ada'))).toBe('429 "own";r=0, "all";r=0')
    expect(toldOf(await bench.get('X-Caller: cy'))).toBe('429 "own";r=1, "all";r=0')
    for (const end of ends.splice(0)) end()
    await Promise.all(open)
    const next = bench.get('X-Caller: cy')
    await until('it has arrived', () => ends.length === 1)
    ends[0]?.()
    expect(toldOf(await next)).toBe('200 "own";r=0, "all";r=1')
  })

  test('the usage plugin reports what is left of limits with different keys', async () => {
    const bench = await gateway([
      { name: 'all', limit: 9, by: 'api', ...WINDOW },
      { name: 'own', limit: 2, ...WINDOW, ...BY_CALLER },
    ])
    await Promise.all([passing(bench, 'ada', 1), passing(bench, 'bob', 3)])
    const { body } = await bench.send('GET /usage HTTP/1.1\r\nX-Caller: ada\r\n')
    expect(JSON.parse(body)).toMatchObject({ limits: [{ left: 6 }, { left: 1 }] })
  })

  return gateway
}

/** How many concurrent requests of a caller pass. */
async function passing(bench: TestGateway, caller: string, count: number): Promise<number> {
  const all = Array.from({ length: count }, () => bench.get(`X-Caller: ${caller}`))
  return (await Promise.all(all)).filter(({ status }) => status === 200).length
}

function toldOf({ status, head }: { readonly status: number; readonly head: string }): string {
  return `${status} ${/^RateLimit: (.*)\r$/m.exec(head)?.[1]?.replaceAll(/;t=\d+/g, '')}`
}
