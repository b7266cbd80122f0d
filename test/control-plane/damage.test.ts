// Goal: a node with damaged data never votes or acknowledges based on the remaining data, and recovers automatically if other members
// can help. Method: complete nodes, with bits flipped in their files.
// @module-tag slow
import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { call } from '../conformance/api-client.ts'
import { until } from '../kit/until.ts'
import { filesOf, flipFileBit, flipLogBit, flipStoredBit, storedKeys } from './storage/damage.ts'
import type { Cluster } from '../nodes/cluster.ts'
import { ready, type TestNode } from '../nodes/node.ts'
import { clusterForTest, configOf, putUpstream } from '../nodes/support.ts'

type Started = { readonly servers: readonly Server[]; readonly nodes: readonly TestNode[] }
type Member = { name: string; role: string; id: number }

async function membersOf(server: Server): Promise<Member[]> {
  return (await call(server.apiUrl, 'GET /v1/cluster')).body.members
}

/** Three nodes with `count` acknowledged writes, and the index of a follower. */
async function running(cluster: Cluster, count: number): Promise<Started & { follower: number }> {
  const started = { servers: await cluster.found(3), nodes: cluster.nodes }
  const [first] = started.servers
  if (first === undefined) throw new Error('no node')
  for (let n = 0; n < count; n++) await putUpstream(first.apiUrl, `u${n}`, n + 1)
  const { leader } = (await call(first.apiUrl, 'GET /v1/cluster')).body
  return { ...started, follower: started.nodes.findIndex(({ name }) => name !== leader) }
}

async function healed(
  started: Started & { follower: number },
  damage: (db: string) => Promise<void>,
) {
  const { servers, nodes, follower } = started
  const server = servers[follower]
  const node = nodes[follower]
  const other = servers.find((_, at) => at !== follower)
  if (server === undefined || node === undefined || other === undefined) throw new Error('no node')
  const idOf = (members: Member[]) => members.find(({ name }) => name === node.name)?.id
  const before = await membersOf(other)
  await server.stop()
  await damage(join(node.dataDir, 'db'))
  // The others continue to accept writes.
  const { body } = await putUpstream(other.apiUrl, 'meanwhile', 1)
  const back = await node.start()
  await back.formed
  await ready(back)
  await until(async () => {
    const member = (await membersOf(other)).find(({ name }) => name === node.name)
    return member?.role === 'voter' && member.id !== idOf(before)
  })
  const after = await membersOf(other)
  expect(after.map(({ name }) => name)).toEqual(before.map(({ name }) => name))
  expect(await configOf(back.apiUrl)).toEqual(await configOf(other.apiUrl))
  expect((await configOf(back.apiUrl)).revision).toBe(body.revision)
  return { back, node, kept: await readdir(node.dataDir) }
}

test.concurrent('a log that is damaged in the middle: the node replaces itself, keeps its name, and no write is lost', async (context) => {
  const started = await running(clusterForTest(context), 30)
  const { back, node, kept } = await healed(started, flipLogBit)
  // The damaged data is kept for analysis.
  expect(kept).toContain('db.corrupt-1')
  // The replacement is an ordinary member and restarts normally.
  await back.stop()
  const again = await node.start()
  await ready(again)
  expect((await readdir(node.dataDir)).filter((name) => name.startsWith('db.'))).toEqual([
    'db.corrupt-1',
  ])
})

test.concurrent('a damaged state is repaired the same way', async (context) => {
  const started = await running(clusterForTest(context), 10)
  const { kept } = await healed(started, async (db) => {
    const keys = (await storedKeys(db)).filter((key) => key[0] === 0x73 && key[5] === 0x64)
    await flipStoredBit(db, keys[0] ?? Buffer.alloc(0), 200)
  })
  expect(kept).toContain('db.corrupt-1')
})

// LevelDB skips records that it cannot read there. The Raft log still has them, or the config hash shows the loss.
test.concurrent.for([0.25, 0.5, 0.75])(
  'a flipped bit at %f of the write-ahead log of the database loses nothing',
  async (part, context) => {
    const { servers, nodes, follower } = await running(clusterForTest(context), 30)
    const [node, other] = [nodes[follower], servers.find((_, at) => at !== follower)]
    if (node === undefined || other === undefined) throw new Error('no node')
    await servers[follower]?.stop()
    for (const file of await filesOf(join(node.dataDir, 'db'), /\.log$/)) {
      await flipFileBit(file, Math.floor((await stat(file)).size * part), 3)
    }
    await putUpstream(other.apiUrl, 'meanwhile', 1)
    const back = await node.start()
    await back.formed
    await ready(back)
    await until(async () => (await configOf(back.apiUrl)).names.length === 31)
    expect(await configOf(back.apiUrl)).toEqual(await configOf(other.apiUrl))
  },
)

test.concurrent('a leader with damaged data recovers the same way', async (context) => {
  const started = await running(clusterForTest(context), 10)
  const leader = [0, 1, 2].find((at) => at !== started.follower) ?? 0
  const { kept } = await healed({ ...started, follower: leader }, async (db) => {
    await rm(join(db, 'CURRENT'))
  })
  expect(kept).toContain('db.corrupt-1')
})

test.concurrent('a node without other members stops, reports the reason, and changes no file', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1)
  const nodes = [...cluster.nodes]
  const [server] = servers
  const [node] = nodes
  if (server === undefined || node === undefined) throw new Error('no node')
  await putUpstream(server.apiUrl, 'u', 1)
  await server.stop()
  const db = join(node.dataDir, 'db')
  await flipLogBit(db)
  await expect(node.start()).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' })
  await expect(node.start()).rejects.toThrow(/restore a backup/)
  expect(await readdir(node.dataDir)).not.toContain('db.corrupt-1')
  // It also refuses to start as a new node when its database is missing.
  await rm(db, { recursive: true })
  await expect(node.start()).rejects.toThrow(/its database is gone.*restore a backup/)
})

test.concurrent('without a majority of the others the node does not replace itself, but waits until they return', async (context) => {
  const started = await running(clusterForTest(context), 10)
  const { servers, nodes, follower } = started
  const [one, two] = [0, 1, 2].filter((at) => at !== follower)
  const node = nodes[follower]
  const stays = servers[one ?? 0]
  const goes = servers[two ?? 0]
  const goesNode = nodes[two ?? 0]
  if (!node || !stays || !goes || !goesNode) throw new Error('no node')
  await servers[follower]?.stop()
  await goes.stop()
  const db = join(node.dataDir, 'db')
  await flipLogBit(db)
  const back = await node.start()
  let isFormed = false
  void back.formed.then(() => (isFormed = true))
  // Longer than an election timeout. If the node voted, there would be a leader by now.
  await new Promise((resolve) => setTimeout(resolve, 3_000))
  expect(isFormed).toBe(false)
  expect((await call(stays.apiUrl, 'GET /readyz')).status).toBe(503)
  const again = await goesNode.start()
  await ready(again)
  await ready(back)
  expect((await configOf(back.apiUrl)).names).toHaveLength(10)
})
