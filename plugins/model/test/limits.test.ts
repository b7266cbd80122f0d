// @module-tag slow
/**
 * Goal: limits and quotas count tokens. A call that starts within its limit completes, and its usage is counted afterwards. Method:
 * real clients, a worker with a clock of its own, and a stand-in whose calls use 30 + 12 tokens.
 */
import { describe, expect, test } from 'vitest'
import { api, consumer, plan, withKey } from 'raftway/testing'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { ALL_CALLS, modelBench, statuses, STREAMS } from './support.ts'
import { failWith, respondWell, thinksOn } from './stand-in.ts'

const MINUTE = { name: 'minute', window: '1m', count: 'tokens' } as const
const MONTH = { name: 'month', period: 'month', count: 'tokens' } as const

const THRICE = ['ann', 'ann', 'ann']

type Fields = Pick<RateLimitSpec, 'count' | 'models'> & {
  readonly limit: number
  readonly by?: 'key' | { label: string }
}

describe.each<readonly [string, (fields: Fields) => PluginSet]>([
  ['a rate limit', (fields) => ({ 'rate-limit': { limits: [{ ...MINUTE, ...fields }] } })],
  ['a quota', (fields) => ({ quota: { quotas: [{ ...MONTH, ...fields }] } })],
])('%s', (_what, pluginsOf) => {
  test.each([
    ['tokens', 42, '200 429 429'],
    ['tokens', 43, '200 200 429'],
    ['tokens', 1, '200 429 429'],
    ['tokens', 0, '429 429 429'],
    ['input-tokens', 30, '200 429 429'],
    ['input-tokens', 31, '200 200 429'],
    ['output-tokens', 24, '200 200 429'],
    ['output-tokens', 25, '200 200 200'],
    ['requests', 2, '200 200 429'],
  ] as const)('of %s with the limit %i admits %s', async (count, limit, expected) => {
    expect(await statuses(await modelBench(pluginsOf({ count, limit })), THRICE)).toBe(expected)
  })

  test('counts the calls of all formats', async () => {
    const bench = await modelBench(pluginsOf({ limit: 42 * ALL_CALLS.length }))
    for (const [, ask] of ALL_CALLS) expect(await statuses(bench, ['ann'], ask)).toBe('200')
    for (const [, ask] of ALL_CALLS) expect(await statuses(bench, ['ann'], ask)).toBe('429')
  })

  test('counts by Consumer, by key, by team, and for some models only', async () => {
    const of = async (fields: Partial<Fields>, calls: readonly string[]): Promise<string> =>
      statuses(await modelBench(pluginsOf({ limit: 1, ...fields })), calls)
    expect(await of({}, ['ann', 'bob', 'ann'])).toBe('200 200 429')
    expect(await of({ by: 'key' }, ['ann', 'bob', 'ann'])).toBe('200 200 429')
    expect(await of({ by: { label: 'team' } }, ['ann', 'bob', 'eve'])).toBe('200 429 200')
    const calls = ['ann small', 'ann large', 'ann huge', 'ann small']
    expect(await of({ models: ['large', 'huge'] }, calls)).toBe('200 200 429 200')
  })

  test('does not count a call that failed, and counts one whose client disconnected', async () => {
    const bench = await modelBench(pluginsOf({ limit: 1 }))
    bench.first.respond = failWith(500)
    expect(await statuses(bench, ['ann', 'ann'])).toBe('500 500')
    bench.first.respond = thinksOn
    for await (const word of STREAMS['OpenAI Chat'](bench.worker)) if (word !== '') break
    await bench.records(3)
    bench.first.respond = respondWell
    expect(await statuses(bench, ['ann'])).toBe('429')
  })
})

test.each(['sliding-window', 'fixed-window', 'token-bucket'] as const)(
  'a %s admits calls again after a while',
  async (algorithm) => {
    const bench = await modelBench({
      'rate-limit': { limits: [{ ...MINUTE, limit: 40, algorithm }] },
    })
    expect(await statuses(bench, ['ann', 'ann'])).toBe('200 429')
    const refused = await bench.post('/v1/messages', { model: 'small' })
    expect(await refused.json()).toMatchObject({ error: { type: 'rate_limit_error' } })
    bench.clock.nowMs += 1_000 * Number(refused.headers.get('retry-after'))
    expect(await statuses(bench, ['ann'])).toBe('200')
  },
)

test('a rate limit counts by model', async () => {
  const limits = [{ ...MINUTE, limit: 1, by: 'model' as const }]
  const bench = await modelBench({ 'rate-limit': { limits } })
  expect(await statuses(bench, ['ann small', 'ann large', 'eve small'])).toBe('200 200 429')
})

test.each(ALL_CALLS)('%s: a client does not repeat a call beyond its quota', async (_name, ask) => {
  const bench = await modelBench({ quota: { quotas: [{ ...MONTH, limit: 0 }] } })
  await expect(ask({ ...bench.worker, maxRetries: 2 })).rejects.toThrow('the quota is exhausted')
  expect(await bench.records(1)).toHaveLength(1)
})

test('the tokens of a Plan count behind an internal API, and stop no other requests', async () => {
  const keyAuth = { 'key-auth': { header: 'Authorization' } }
  const spec = { limits: [{ ...MINUTE, limit: 100 }], quotas: [{ ...MONTH, limit: 43 }] }
  const definitions = [
    plan('small', spec),
    consumer('ann', { ...withKey('key-of-ann'), plans: ['small'] }),
    api('inner', '/', 'first', { internal: true, plugins: { model: {}, authentication: {} } }),
    api('models', '/', { api: 'inner' }, { plugins: keyAuth }),
    api('other', '/other', 'second', { plugins: keyAuth }),
  ]
  const bench = await modelBench({}, { definitions })
  const statusOf = async (path: string): Promise<number> => {
    const response = await bench.post(
      path,
      { model: 'small' },
      { Authorization: 'Bearer key-of-ann' },
    )
    await response.text()
    return response.status
  }
  const all: number[] = []
  for (const path of ['/v1/messages', '/v1/messages', '/v1/messages', '/other'])
    all.push(await statusOf(path))
  expect(all).toEqual([200, 200, 429, 200])
})
