// @module-tag slow
/**
 * Goal: limits of scope cluster behave in Redis as in memory. Method: the same requests to a worker that counts in one Redis, in a
 * cluster, and behind a Sentinel. The worker gets only the address of one server.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { LimitStore } from '#gateway/callers/limits/limit-store.ts'
import { BY_CALLER, CALLERS, testClusterLimits, WINDOW } from '#plugins/limits/test/contract.ts'
import { needs } from '#test/skips/needs.ts'
import { openCluster, openSentinels, openSingle, type Deployment } from './redis-deployments.ts'
import { limitsOf, settingsOf } from './redis-server.ts'

for (const [name, open] of [
  ['one Redis', openSingle],
  ['a Redis Cluster', openCluster],
  ['a Redis behind a Sentinel', openSentinels],
] as const) {
  describe(`limits in ${name}`, needs('redis-server'), () => {
    let deployment: Deployment | null = null

    beforeAll(async () => {
      deployment = await open()
    })

    afterAll(() => deployment?.close())

    const gateway = testClusterLimits(() => openStore(deployment))

    if (open !== openCluster) return

    test("a caller's counters share a slot, and callers spread over all shards", async () => {
      const bench = await gateway([
        { name: 'own', limit: 9, ...WINDOW, ...BY_CALLER },
        { name: 'route', limit: 9, ...WINDOW, by: ['route', BY_CALLER.by] },
      ])
      for (const caller of CALLERS) await bench.get(`X-Caller: ${caller}`)
      const primaries = deployment?.primaries ?? []
      const keys = await Promise.all(primaries.map(({ client }) => client.keys('*')))
      expect(keys.map((some) => some.length > 0)).toEqual([true, true, true])
      const byTag = Map.groupBy(keys.flat(), (key) => /^raftway:\{([\w-]+)\}:/.exec(key)?.[1])
      expect([...byTag.values()].map((some) => some.length)).toEqual(CALLERS.map(() => 2))
    })
  })
}

/** Returns an empty store, which must not report trouble during the test. */
async function openStore(deployment: Deployment | null): Promise<LimitStore> {
  for (const { client } of deployment?.primaries ?? []) await client.flushall()
  const { limits, troubles } = await limitsOf(settingsOf(deployment?.url ?? ''))
  onTestFinished(() => {
    limits.close()
    expect(troubles).toEqual([])
  })
  return limits
}
