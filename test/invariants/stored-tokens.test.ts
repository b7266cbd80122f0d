// Goal: limits on the tokens of model calls hold across gateways with Redis. Method: two workers, and a real redis-server.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { limitsOf, RedisServer } from '#extensions/redis/test/redis-server.ts'
import { longWindowMs } from '../gateway/support/long-window.ts'
import { modelBench, statuses, type ModelBench } from '#plugins/model/test/support.ts'
import { needs } from '../skips/needs.ts'

const MINUTE = { name: 'minute', count: 'tokens' } as const

test(
  'gateways count tokens together in a Redis, beyond the limit too',
  needs('redis-server'),
  async () => {
    const server = await RedisServer.open()
    const { limits: limitStore } = await limitsOf(server.settings)
    onTestFinished(async () => {
      limitStore.close()
      await server.close()
    })
    const limit = { ...MINUTE, window: `${longWindowMs()}ms`, limit: 84, scope: 'cluster' } as const
    const open = (more: Partial<RateLimitSpec>): Promise<ModelBench> =>
      modelBench({ 'rate-limit': { limits: [{ ...limit, ...more }] } }, { limitStore })
    const [one, other] = [await open({}), await open({})]
    expect(await statuses(one, ['ann'])).toBe('200')
    expect(await statuses(other, ['ann', 'ann', 'bob'])).toBe('200 429 200')
    expect(await statuses(await open({ name: 'tiny', limit: 1 }), ['ann', 'ann'])).toBe('200 429')
  },
)

test('gateways count the cost of calls exactly in a Redis', needs('redis-server'), async () => {
  const server = await RedisServer.open()
  const { limits: limitStore } = await limitsOf(server.settings)
  onTestFinished(async () => {
    limitStore.close()
    await server.close()
  })
  const limits = [
    {
      name: 'all',
      count: 'cost',
      window: `${longWindowMs()}ms`,
      limit: 9_000_000,
      scope: 'cluster',
    } as const,
  ]
  const model = { prices: { small: { input: 0.4, output: 2 / 3 } } }
  const bench = await modelBench(
    { 'rate-limit': { limits, headers: 'x-ratelimit' }, model },
    { limitStore },
  )
  expect(await statuses(bench, ['ann', 'ann huge', 'ann'])).toBe('200 402 200')
  const { headers } = await bench.post('/v1/messages', { model: 'small' })
  expect(headers.get('x-ratelimit-remaining')).toBe('8999999.99996')
})
