// Goal: clients can read what is left of limits in Redis. Method: a worker with a real socket, and a real redis-server.
// @module-tag slow
import { expect, test } from 'vitest'
import { shop, told } from '#plugins/limits/test/usage-support.ts'
import { consumer, withKey } from '#test/gateway/support/plugin-bench.ts'
import { needs } from '#test/skips/needs.ts'
import { limitsOf, RedisServer } from './redis-server.ts'

test('limits that a Redis counts, while it responds', needs('redis-server'), async () => {
  const redis = await RedisServer.open()
  const { limits: limitStore } = await limitsOf(redis.settings)
  const shared = { scope: 'cluster', window: '1d', algorithm: 'fixed-window' } as const
  const limits = [
    { name: 'all', limit: 5, ...shared },
    { name: 'slow', limit: 1, algorithm: 'concurrency', scope: 'cluster' } as const,
  ]
  const plugins = { 'key-auth': {}, 'rate-limit': { limits } }
  const ada = consumer('ada', withKey('k'))
  const bench = await shop(plugins, [ada], limitStore)
  await bench.get('X-Api-Key: k')
  for (const left of [4, 4]) {
    expect(await told(bench)).toMatchObject({ limits: [{ left }, { left: null }] })
  }
  await redis.close()
  expect(await told(bench)).toMatchObject({ limits: [{ name: 'all', limit: 5, left: null }, {}] })
  limitStore.close()
})
