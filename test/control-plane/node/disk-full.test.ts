// Goal: a node without disk space writes nothing, acknowledges nothing, and recovers automatically. Method: nodes in one process. The
// test decides the free space that they see; the real disks have enough.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { until } from '../../kit/until.ts'
import { foundCluster, leaderOf, putApi, type TestNode } from './cluster.ts'
import { HeldLog } from './held-log.ts'

async function open(count: number): Promise<TestNode[]> {
  const cluster = await foundCluster(count)
  onTestFinished(() => cluster.close())
  return cluster.nodes
}

function others(nodes: readonly TestNode[], one: TestNode): TestNode[] {
  return nodes.filter((node) => node !== one)
}

test('a full node in a cluster of one refuses writes, serves reads, and continues when there is space', async () => {
  const [lone] = await open(1)
  if (lone === undefined) throw new Error('no node')
  await leaderOf([lone])
  await lone.node.write(putApi('a'))
  for (const room of ['low', 'none'] as const) {
    lone.space.become(room)
    await expect(lone.node.write(putApi('b'))).rejects.toMatchObject({ code: 'STORAGE_FULL' })
    await lone.node.readBarrier(1_000)
    expect(lone.node.state.get('Api', 'a')).toBeDefined()
  }
  lone.space.become('plenty')
  expect(await lone.node.write(putApi('b'))).toMatchObject({ revision: 2 })
})

test('pending writes when the disk fills up are answered: done if the log has them, otherwise uncertain', async () => {
  const disks: HeldLog[] = []
  const cluster = await foundCluster(1, (files, at) => (disks[at] = new HeldLog(files)))
  onTestFinished(() => cluster.close())
  const [lone] = cluster.nodes
  const [disk] = disks
  if (lone === undefined || disk === undefined) throw new Error('no node')
  await leaderOf([lone])
  await lone.node.write(putApi('a'))
  disk.hold()
  const atDisk = lone.node.write(putApi('b'))
  await until('it is at the disk', () => disk.waiting > 0)
  const behind = lone.node.write(putApi('c')).catch((error: unknown) => error)
  await lone.node.readBarrier(5_000)
  lone.space.become('none')
  disk.release()
  expect(await atDisk).toMatchObject({ revision: 2 })
  expect(await behind).toMatchObject({ code: 'WRITE_UNCERTAIN' })
  await lone.node.readBarrier(1_000)
  expect(lone.node.state.revision).toBe(2)
  lone.space.become('plenty')
  await lone.node.waitForRevision(3, 5_000)
  expect(lone.node.state.get('Api', 'c')).toBeDefined()
  expect(await lone.node.write(putApi('d'))).toMatchObject({ revision: 4 })
})

test('a full leader transfers leadership to a voter with space, and does not campaign', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('a'))
  const [full, roomy] = others(nodes, leader)
  if (full === undefined || roomy === undefined) throw new Error('no nodes')
  full.space.become('low')
  await until('the leader knows', () =>
    leader.node.status().members.some(({ name, disk }) => name === full.name && disk === 'low'),
  )
  leader.space.become('low')
  await until('the one with room leads', () => roomy.node.isLeader)
  expect(await roomy.node.write(putApi('b'))).toMatchObject({ revision: 2 })
  await until('everybody knows', () => {
    const disks = roomy.node.status().members.map(({ disk }) => disk)
    return disks.filter((disk) => disk === 'low').length === 2
  })
})

test('when every voter is full, the leader refuses writes and keeps leading', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  for (const node of others(nodes, leader)) node.space.become('low')
  await until('the leader knows', () =>
    others(nodes, leader).every(({ name }) =>
      leader.node.status().members.some((one) => one.name === name && one.disk === 'low'),
    ),
  )
  leader.space.become('low')
  await expect(leader.node.write(putApi('a'))).rejects.toMatchObject({ code: 'STORAGE_FULL' })
  expect(leader.node.isLeader).toBe(true)
  for (const node of nodes) node.space.become('plenty')
  expect(await leader.node.write(putApi('a'))).toMatchObject({ revision: 1 })
})

test('a follower without space acknowledges nothing, and catches up once there is space', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  const [silent, other] = others(nodes, leader)
  if (silent === undefined || other === undefined) throw new Error('no nodes')
  await silent.node.waitForRevision(1, 5_000)
  silent.space.become('none')
  const held = silent.store.log.lastIndex()
  for (let n = 0; n < 20; n++) await leader.node.write(putApi(`w-${n}`))
  await other.node.waitForRevision(21, 5_000)
  expect(silent.store.log.lastIndex()).toBe(held)
  const { matchIndex } = leader.node.status().members.find(({ name }) => name === silent.name) ?? {}
  expect(matchIndex).toBe(held)
  await until('it knows that it is behind', () => silent.node.notReadyReason() !== null)
  expect(silent.node.notReadyReason()).toMatch(/^the disk is full/)
  expect(other.node.notReadyReason()).toBeNull()
  // With a second silent node there is no majority, so no write is acknowledged.
  other.space.become('none')
  const waiting = leader.node.write(putApi('waits'))
  const state = await Promise.race([
    waiting.then(() => 'acknowledged'),
    leader.node.waitForRevision(22, 300).catch(() => 'not'),
  ])
  expect(state).toBe('not')
  other.space.become('plenty')
  await waiting
  silent.space.become('plenty')
  await silent.node.waitForRevision(22, 5_000)
  expect(silent.node.state.hash).toBe(leader.node.state.hash)
  expect(silent.node.notReadyReason()).toBeNull()
  expect(nodes.map(({ fatal }) => fatal)).toEqual([null, null, null])
})

test('a node that waits for space can be stopped', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  const [silent] = others(nodes, leader)
  if (silent === undefined) throw new Error('no node')
  // An append that has started still completes, so none may be in flight when the disk fills up.
  await leader.node.write(putApi('first'))
  await silent.node.waitForRevision(1, 5_000)
  silent.space.become('none')
  const held = silent.store.log.lastIndex()
  await leader.node.write(putApi('a'))
  await silent.node.stop(0)
  expect(silent.store.log.lastIndex()).toBe(held)
})
