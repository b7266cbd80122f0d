// Leaders that are not ready yet, were deposed, or are wrongly reported as ended.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { isRaftwayError } from '#shared/base/errors.ts'
import { calmWorld, isolate, leaderOf, put, until } from './directed.ts'
import { ELECTION_MS } from './machine.ts'

const WRITE = {
  key: null,
  author: 'test',
  message: null,
  action: { type: 'operations', operations: [] },
  ifConfigRevision: null,
  dryRun: false,
} as const

test('a leader that cannot commit an entry of its term yet does not report a write as uncertain', async () => {
  const world = await calmWorld(3)
  const before = leaderOf(world)
  before.crash('process')
  await until(world, 'another one leads', () => world.leader !== null)
  const leader = leaderOf(world)
  // Heartbeats are answered, so it keeps leading. But entries cannot be synced.
  for (const machine of world.machines)
    if (machine !== leader) machine.diskWeather.syncMsMax = 3_600_000
  let code: string | null = null
  leader.node?.write(WRITE).catch((error: unknown) => {
    code = isRaftwayError(error) ? error.code : String(error)
  })
  await until(world, 'the write is answered', () => code !== null)
  expect(leader.node?.isLeader).toBe(true)
  // The only refusal after which the forwarder and clients may retry.
  expect(code).toBe('NO_LEADER')
})

test('a write that waits for a new leader fails immediately when that leader steps down', async () => {
  const world = await calmWorld(3)
  leaderOf(world).crash('process')
  await until(world, 'another one leads', () => world.leader !== null)
  const leader = leaderOf(world)
  isolate(world, leader)
  let answer: unknown = null
  leader.node?.write(WRITE).catch((error: unknown) => {
    answer = error
  })
  await until(world, 'it steps down', () => leader.node?.isLeader === false)
  await world.pass(1)
  expect(answer).toMatchObject({ code: 'NO_LEADER' })
})

test('when the process of a leader ends, a new one is elected long before the election timeout', async () => {
  const world = await calmWorld(5)
  for (let left = 5; left > 3; left--) {
    leaderOf(world).crash('process')
    await world.pass(ELECTION_MS / 2, () => world.leader !== null)
    expect(world.leader).not.toBeNull()
    await world.pass(100)
  }
})

test('a leader that is wrongly reported as ended keeps its term, and the misled follower returns to it', async () => {
  const world = await calmWorld(5)
  const leader = leaderOf(world)
  const term = leader.node?.status().term
  const [, deceived] = world.machines.filter((machine) => machine !== leader)
  deceived?.node?.onGone(leader.id)
  expect(deceived?.node?.leader()).toBeNull()
  await until(world, 'it is known again', () => deceived?.node?.leader()?.id === leader.id)
  await world.pass(2 * ELECTION_MS)
  expect([world.leader, leader.node?.status().term]).toEqual([leader, term])
})

test('a follower whose log is behind does not win against one with all entries', async () => {
  const world = await calmWorld(3)
  const leader = leaderOf(world)
  const [behind, heir] = world.machines.filter((machine) => machine !== leader)
  if (behind === undefined || heir === undefined) throw new Error('two followers')
  world.network.cut(leader.name, behind.name, 'drop')
  await put(world, 'last')
  leader.crash('process')
  // Its connection to the leader is cut, so the test reports the end of the leader here.
  behind.node?.onGone(leader.id)
  await until(world, 'another one leads', () => world.leader !== null, ELECTION_MS / 2)
  expect(world.leader).toBe(heir)
})
