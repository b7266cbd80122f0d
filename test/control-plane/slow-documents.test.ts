// Goal: a large transaction does not block a node for more than 50 ms.
// @module-tag processes
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SILENT } from '#shared/base/logger.ts'
import { largeUpstream, manyOperations } from '../bench/hostile/bodies.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { HOLD_MS_MAX, holdOf } from './longest-turn.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1, { logger: SILENT })
})

afterAll(() => cluster.close())

test('many APIs that reference an Upstream with a thousand targets', async () => {
  const upstream = { line: 'PUT /v1/upstreams/all', json: largeUpstream(), statuses: [200, 201] }
  await holdOf(cluster, () => upstream)
  const hold = await holdOf(cluster, () => ({
    line: 'POST /v1/transactions',
    json: manyOperations(),
    statuses: [200],
  }))
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})
