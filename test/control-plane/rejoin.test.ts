// Goal: with --rejoin, a removed node returns as a new member, keeps its old data, and never founds a cluster.
// Method: real nodes in this process.
// @module-tag slow
import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Cluster } from '../nodes/cluster.ts'
import { ready, type TestNode } from '../nodes/node.ts'
import { clusterForTest, configOf, putUpstream } from '../nodes/support.ts'
import { until } from '../kit/until.ts'

/** Founds a cluster of two, and removes the second node while it runs. */
async function removeSecond(cluster: Cluster): Promise<TestNode> {
  await cluster.found(2)
  const node = cluster.node(1)
  await cluster.node(0).plane.node.membership.remove(node.name)
  expect(await node.server.ended).toMatchObject({ code: 'MEMBER_REMOVED' })
  await node.stop()
  return node
}

test('a removed node sets its data aside and joins again, and keeps the newest three copies', async (context) => {
  const cluster = clusterForTest(context)
  const node = await removeSecond(cluster)
  await putUpstream(cluster.url(0), 'meanwhile', 9)
  for (const copy of [8, 9, 10])
    await mkdir(join(node.dataDir, `removed-${copy}/db`), { recursive: true })
  await expect(node.start()).rejects.toThrow('start it with --rejoin')

  await ready(await node.start({ rejoin: true, join: [cluster.node(0).peer] }))
  expect((await configOf(node.url)).names).toEqual(['meanwhile'])
  const copies = (await readdir(node.dataDir)).filter((name) => name.startsWith('removed-'))
  expect(copies.toSorted()).toEqual(['removed-10', 'removed-11', 'removed-9'])
  expect(await readdir(join(node.dataDir, 'removed-11/db'))).toContain('raft-log')
})

test('a node that joins again never founds a cluster, even after a restart', async (context) => {
  const cluster = clusterForTest(context)
  const node = await removeSecond(cluster)
  await cluster.node(0).stop()
  const alone = { rejoin: true, join: [node.peer], expect: 1 }
  await node.start(alone)
  await until('the node to wait', () => node.log.has('the join list contains only this node'))
  await node.stop()

  const { ended, plane } = await node.start()
  expect(await ended).toMatchObject({ message: expect.stringContaining('must not found another') })
  expect(plane.identity).toBeNull()
})
