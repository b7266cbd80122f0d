import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { WatchedNode } from '../../nodes/watched-node.ts'
import { Scenario, start, type Fleet } from './scenario.ts'
import { Servers } from './servers.ts'

/** Declares a test for each of `count` seeds. Even ones have one worker, and odd ones two. */
export function testSeeds(first: number, count: number): void {
  const all = Array.from({ length: count }, (_, at) => first + at)
  describe.for([1, 2])('with %i workers', (workers) => {
    const seeds = all.filter((seed) => 1 + (seed % 2) === workers)
    let fleet: Fleet
    beforeAll(async () => {
      const [node, servers] = [await WatchedNode.start(), new Servers()]
      await servers.start()
      fleet = { node, servers, workers, gateway: await start(node, `gateway-${workers}`, workers) }
    })
    afterAll(async () => {
      await fleet.gateway.stop('close')
      fleet.servers.close()
      await fleet.node.close()
    })
    test.for(seeds)('a change affects only what it changes, seed %i', async (seed) => {
      await expect(new Scenario(fleet, seed).run()).resolves.toBeUndefined()
    })
  })
}
