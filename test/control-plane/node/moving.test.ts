// Goal: members that return at another address, or were removed while offline, are recognised without an operator.
// Method: real nodes on real ports. Each restart uses new ports.
// @module-tag slow
import { rm } from 'node:fs/promises'
import { afterEach, expect, test } from 'vitest'
import { assertNotRemoved } from '#control-plane/node/membership/removal.ts'
import { until } from '../../kit/until.ts'
import { foundCluster, leaderOf, putApi, TestNode } from './cluster.ts'

let running: TestNode[] = []
let dir = ''

afterEach(async () => {
  await Promise.all(running.map((one) => one.stop(0)))
  if (dir !== '') await rm(dir, { recursive: true, force: true })
  running = []
})

async function found(count: number): Promise<TestNode[]> {
  const cluster = await foundCluster(count)
  dir = cluster.dir
  running = cluster.nodes
  const leader = await leaderOf(running)
  await leader.node.write(putApi('before'))
  return running
}

/** Restarts the node on another port, optionally under another name. */
async function restart(node: TestNode, seeds: readonly string[] = [], name = node.name) {
  running = running.filter((one) => one !== node)
  const prepared = await TestNode.prepare(dir, node.name, 0, name)
  const again = TestNode.begin(prepared, [], seeds)
  running.push(again)
  return again
}

function peersOf(one: TestNode): string[] {
  return one.node
    .status()
    .members.map(({ name, peer }) => `${name} ${peer}`)
    .toSorted()
}

/** The membership of every node has the current address of every node. */
async function settled(): Promise<void> {
  const wanted = running.map(({ node }) => `${node.self.name} ${node.self.peer}`).toSorted()
  await until('every node knows all addresses', () =>
    running.every((one) => peersOf(one).join() === wanted.join()),
  )
}

/** Writes, and returns the revision once every node has applied it. */
async function writes(name: string): Promise<number> {
  const leader = await leaderOf(running)
  const { revision } = await leader.node.write(putApi(name))
  await Promise.all(running.map(({ node }) => node.waitForRevision(revision, 5_000)))
  return revision
}

test.each(['a follower', 'the leader'])('%s that restarts on other ports is found', async (who) => {
  await found(3)
  const leader = await leaderOf(running)
  const moving = who === 'the leader' ? leader : running.find((one) => one !== leader)
  if (moving === undefined) throw new Error('nobody moves')
  const before = moving.node.self
  await moving.stop(0)
  const again = await restart(moving)
  expect(again.node.self.peer).not.toBe(before.peer)
  expect(again.node.self.id).toBe(before.id)
  await settled()
  expect(await writes('after')).toBe(2)
})

test('the only member of a cluster updates its own address', async () => {
  const [one] = await found(1)
  if (one === undefined) throw new Error('no node')
  await one.stop(0)
  await restart(one)
  await settled()
  expect(await writes('after')).toBe(2)
})

test('members that all move at once find each other by their join addresses, even if only one is listed', async () => {
  const old = [...(await found(3))]
  await Promise.all(old.map((one) => one.stop(0)))
  const [first, second, third] = old
  if (first === undefined || second === undefined || third === undefined) throw new Error('three')
  const seed = await restart(first)
  await restart(second, [seed.transport.address])
  await restart(third, [seed.transport.address])
  await settled()
  expect(await writes('after')).toBe(2)
})

test('two members that swap addresses are told apart', async () => {
  const old = [...(await found(3))]
  await Promise.all(old.map((one) => one.stop(0)))
  const ports = old.map(({ transport }) => transport.port)
  running = []
  // Each node takes the port of the next one.
  for (const [at, one] of old.entries()) {
    const prepared = await TestNode.prepare(dir, one.name, ports[(at + 1) % 3])
    const seeds = old.map(({ transport }) => transport.address)
    running.push(TestNode.begin(prepared, [], seeds))
  }
  await settled()
  expect(await writes('after')).toBe(2)
})

test('a member with a new name is renamed, unless another member has that name', async () => {
  await found(3)
  const leader = await leaderOf(running)
  const [one, other] = running.filter((node) => node !== leader)
  if (one === undefined || other === undefined) throw new Error('two followers')
  await one.stop(0)
  await restart(one, [], 'renamed')
  await settled()
  await other.stop(0)
  const clashing = await restart(other, [], 'renamed')
  // It continues under its old name.
  await until('it has a leader', () => clashing.node.leader())
  expect(await writes('after')).toBe(2)
  expect(clashing.node.status().members.map(({ name }) => name)).toContain(other.name)
})

test('a member that was removed while it was down learns that at its next start, and remembers it', async () => {
  await found(3)
  const leader = await leaderOf(running)
  const away = running.find((one) => one !== leader)
  if (away === undefined) throw new Error('no follower')
  await away.stop(0)
  await leader.node.membership.remove(away.name)
  const again = await restart(away)
  const end = await until('it ends', () => again.fatal)
  expect(end).toMatchObject({ code: 'MEMBER_REMOVED', message: expect.stringContaining(away.name) })
  await expect(assertNotRemoved(again.store.notes)).rejects.toMatchObject({
    code: 'MEMBER_REMOVED',
    message: expect.stringContaining('empty data directory'),
  })
  await again.stop(0)
  running = running.filter((one) => one !== again)
  expect(await writes('after')).toBe(2)
})

test('a node without a majority does not mistake silence for its removal', async () => {
  await found(3)
  const [last, ...others] = running
  await Promise.all(others.map((one) => one.stop(0)))
  running = last === undefined ? [] : [last]
  await until('it has lost its leader', () => last?.node.leader() === null)
  const companion = others[0]
  if (companion === undefined) throw new Error('no companion')
  await restart(companion)
  await leaderOf(running)
  await until('both are told', () => running.every(({ node }) => node.leader() !== null))
  expect(running.map(({ fatal }) => fatal)).toEqual([null, null])
})
