// Goal: removals never cost the cluster its majority, and dead members are removed automatically only if that is
// enabled. Method: real nodes on real ports.
// @module-tag slow
import { rm } from 'node:fs/promises'
import { afterEach, expect, test } from 'vitest'
import { until } from '../../kit/until.ts'
import { foundCluster, leaderOf, putApi, TestNode } from './cluster.ts'

let running: TestNode[] = []
let dir = ''

afterEach(async () => {
  TestNode.removeDead = null
  await Promise.all(running.map((one) => one.stop(0)))
  if (dir !== '') await rm(dir, { recursive: true, force: true })
  running = []
})

async function found(count: number): Promise<TestNode> {
  const cluster = await foundCluster(count)
  dir = cluster.dir
  running = [...cluster.nodes]
  const leader = await leaderOf(running)
  await leader.node.write(putApi('before'))
  return leader
}

async function kill(one: TestNode): Promise<void> {
  running = running.filter((other) => other !== one)
  await one.stop(0)
}

function namesOf(one: TestNode): string[] {
  return one.node.status().members.map(({ name }) => name)
}

test('a leader that should remove itself transfers leadership first, and the next leader removes it', async () => {
  const leader = await found(3)
  await expect(leader.node.membership.remove(leader.name)).rejects.toMatchObject({
    code: 'NOT_LEADER',
  })
  const others = running.filter((one) => one !== leader)
  const next = await leaderOf(others)
  await next.node.membership.remove(leader.name)
  await until('the old leader ends', () => leader.fatal)
  expect(leader.fatal).toMatchObject({ code: 'MEMBER_REMOVED' })
  await kill(leader)
  expect((await next.node.write(putApi('after'))).revision).toBe(2)
  expect(namesOf(next)).not.toContain(leader.name)
})

test('with one of three members dead, only the dead one may be removed', async () => {
  const leader = await found(3)
  const [dead, alive] = running.filter((one) => one !== leader)
  if (dead === undefined || alive === undefined) throw new Error('two followers')
  await kill(dead)
  await until('its silence shows', () =>
    leader.node.status().members.some(({ name, healthy }) => name === dead.name && !healthy),
  )
  await expect(leader.node.membership.remove(alive.name)).rejects.toMatchObject({
    code: 'MEMBERSHIP_REFUSED',
    message: expect.stringContaining(`bring ${dead.name} back first`),
  })
  await leader.node.membership.remove(dead.name)
  expect(namesOf(leader)).toHaveLength(2)
  expect((await leader.node.write(putApi('after'))).revision).toBe(2)
})

test('a silent member is removed automatically if that is enabled, but never below the minimum', async () => {
  TestNode.removeDead = { afterMs: 400, votersMin: 3 }
  const leader = await found(4)
  const [dead, next] = running.filter((one) => one !== leader)
  if (dead === undefined || next === undefined) throw new Error('two followers')
  await kill(dead)
  await until('the dead one is out', () => !namesOf(leader).includes(dead.name))
  expect(leader.node.deadMembersRemoved).toBe(1)
  await kill(next)
  const since = performance.now()
  await until('it has been silent for long', () => performance.now() - since > 1_500)
  expect(namesOf(leader)).toContain(next.name)
  expect((await leader.node.write(putApi('after'))).revision).toBe(2)
})

test('no member is removed automatically by default', async () => {
  const leader = await found(3)
  const dead = running.find((one) => one !== leader)
  if (dead === undefined) throw new Error('no follower')
  await kill(dead)
  const since = performance.now()
  await until('it has been silent for long', () => performance.now() - since > 1_500)
  expect(namesOf(leader)).toContain(dead.name)
  expect(leader.node.deadMembersRemoved).toBe(0)
})
