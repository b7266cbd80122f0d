// Goal: Redis holds a reservation for all gateways until it is released. Method: two clients of a real redis-server.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { needs } from '#test/skips/needs.ts'
import { limitsOf, RedisServer } from './redis-server.ts'

test(
  'a reservation passes while anything is left, and is reverted',
  needs('redis-server'),
  async () => {
    const redis = await RedisServer.open()
    onTestFinished(() => redis.close())
    const [{ limits: a }, { limits: b }] = [
      await limitsOf(redis.settings),
      await limitsOf(redis.settings),
    ]
    for (const limits of [a, b]) onTestFinished(() => limits.close())
    for (const algorithm of ['fixed-window', 'sliding-window', 'token-bucket'] as const) {
      const rule = { algorithm, limit: 100, burst: 100, windowMs: 1e10 }
      const charges = [{ key: algorithm, rule, cost: 70, isReserved: true }]
      const decisions = [await a.decide(charges), await b.decide(charges), await a.decide(charges)]
      expect(decisions).toMatchObject([
        { refusing: -1, states: [{ remaining: 100 }] },
        { refusing: -1, states: [{ remaining: 30 }] },
        { refusing: 0, release: null },
      ])
      decisions[0]?.release?.()
      expect(await a.decide(charges)).toMatchObject({ refusing: -1, states: [{ remaining: 30 }] })
    }
  },
)
