// Goal: with Redis, a round of an MCP call is free at only one gateway. Method: two workers, and a real redis-server.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from 'raftway/testing'
import { limitsOf, RedisServer } from '#extensions/redis/test/redis-server.ts'
import { makeAffinityMemory } from '#gateway/base/affinity-key.ts'
import { startTestGateway } from '#sdk/testing/gateway.ts'
import { startTarget } from '../gateway/support/target.ts'
import { needs } from '../skips/needs.ts'

test('a round that is replayed at another gateway counts', needs('redis-server'), async () => {
  const redis = await RedisServer.open()
  const { limits: limitStore } = await limitsOf(redis.settings)
  const target = await startTarget((_request, response) =>
    response.end('{"result":{"resultType":"input_required"}}'),
  )
  const limit = {
    name: 'a',
    limit: 1,
    window: '1h',
    algorithm: 'token-bucket',
    scope: 'cluster',
  } as const
  const plugins = { 'rate-limit': { limits: [limit] } }
  const definitions = [api('x', '/', { ...targets(target.url), mcp: true }, { plugins })]
  const shared = { limitStore, affinityKey: makeAffinityMemory() }
  const one = await startTestGateway({ definitions }, shared)
  const other = await startTestGateway({ definitions }, shared)
  onTestFinished(async () => {
    await Promise.all([one.stop(), other.stop(), target.close()])
    limitStore.close()
    await redis.close()
  })
  const call = (url: string, requestState?: string) =>
    fetch(url, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ id: 1, method: 'tools/call', params: { name: 'ask', requestState } }),
    })
  const { result } = JSON.parse(await (await call(one.url)).text())
  expect((await call(other.url, result.requestState)).status).toBe(200)
  expect((await call(one.url, result.requestState)).status).toBe(429)
})
