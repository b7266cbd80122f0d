// A busy node does not unseat the leader, but a silent or dead leader is still replaced.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { calmWorld, isolate, leaderOf, outcome, put, until } from './directed.ts'
import { ELECTION_MS, type Machine } from './machine.ts'
import type { World } from './world.ts'

/** Blocks the event loops of these machines. */
async function pause(world: World, machines: readonly Machine[], ms: number): Promise<void> {
  for (const { life } of machines) life?.hold()
  await world.pass(ms)
  for (const { life } of machines) life?.resume()
  await world.pass(1)
}

function followersOf(world: World): readonly Machine[] {
  return world.machines.filter((machine) => machine !== world.leader)
}

function isGivenUp(leader: Machine, followers: readonly Machine[]): boolean {
  return followers.some(({ node }) => node?.leader()?.id !== leader.id)
}

/** The highest term of all nodes. */
function termOf(world: World): number {
  return Math.max(...world.machines.map(({ node }) => node?.status().term ?? 0))
}

/** Counts the elections during `work` and after it. Checks that the cluster then accepts writes. */
async function electionsIn(work: (world: World) => Promise<void>): Promise<number> {
  const world = await calmWorld(3)
  const before = termOf(world)
  await work(world)
  await world.pass(3 * ELECTION_MS)
  await until(world, 'a leader', () => world.leader !== null)
  expect(await put(world, 'after')).toMatchObject({ status: 200 })
  return termOf(world) - before
}

test('a leader whose turns take 250 ms each remains leader', async () => {
  const elections = await electionsIn(async (world) => {
    const leader = leaderOf(world)
    for (let turn = 0; turn < 20; turn++) await pause(world, [leader], 250)
  })
  expect(elections).toBe(0)
})

test('nodes that were paused together do not blame each other', async () => {
  expect(await electionsIn((world) => pause(world, world.machines, 10 * ELECTION_MS))).toBe(0)
})

test.each([
  ['the leader', (world: World) => [leaderOf(world)]],
  ['all followers', followersOf],
])('an announced pause of %s starts no election, unlike another one', async (_, choose) => {
  const elections = await electionsIn(async (world) => {
    const machines = choose(world)
    for (const { node } of machines) node?.announcePause()
    await world.pass(10)
    await pause(world, machines, 4 * ELECTION_MS)
  })
  expect(elections).toBe(0)
  expect(
    await electionsIn((world) => pause(world, choose(world), 4 * ELECTION_MS)),
  ).toBeGreaterThan(0)
})

test('a leader announces a large write for as long as it lasts', async () => {
  const elections = await electionsIn(async (world) => {
    const leader = leaderOf(world)
    const { diskWeather } = leader
    const before = diskWeather.syncMsMax
    // The write cannot commit while the disks are slow.
    for (const machine of world.machines) machine.diskWeather.syncMsMax = 60_000
    const spec = { routes: [{ path: '/' }], upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } }
    const written = leader.node?.write({
      key: null,
      author: 'test',
      message: null,
      action: { type: 'replace', definitions: [{ kind: 'Api', name: 'large', spec }] },
      ifConfigRevision: null,
      dryRun: false,
    })
    await world.pass(10 * ELECTION_MS)
    expect(leader.node?.state.revision).toBe(0)
    for (const machine of world.machines) machine.diskWeather.syncMsMax = before
    await pause(world, [leader], 4 * ELECTION_MS)
    await world.pass(60_000, () => leader.node?.state.revision === 1)
    expect(await outcome(world, Promise.resolve(written))).toMatchObject({ revision: 1 })
  })
  expect(elections).toBe(0)
})

test('the bytes of a slow frame keep the followers and their leader together', async () => {
  const elections = await electionsIn(async (world) => {
    const [leader, followers, term] = [leaderOf(world), followersOf(world), termOf(world)]
    for (const { name } of followers) world.network.cut(leader.name, name, 'hold')
    for (let ms = 0; ms < 10 * ELECTION_MS; ms += 50) {
      for (const { node } of followers) node?.onSlowFrame(leader.id, term)
      await world.pass(50)
    }
    world.network.heal()
  })
  expect(elections).toBe(0)
})

test('a leader that falls silent after its announcement is abandoned within 2 s', async () => {
  const world = await calmWorld(3)
  const [leader, followers] = [leaderOf(world), followersOf(world)]
  leader.node?.announcePause()
  await world.pass(10)
  isolate(world, leader)
  await world.pass(2_000, () => isGivenUp(leader, followers))
  expect(isGivenUp(leader, followers)).toBe(true)
  await until(world, 'another leads', () => followers.some(({ node }) => node?.isLeader))
  await until(world, 'it steps down', () => leader.node?.isLeader === false, 2 * ELECTION_MS)
})

test('a leader whose process ends after its announcement is replaced at once', async () => {
  const world = await calmWorld(3)
  const leader = leaderOf(world)
  leader.node?.announcePause()
  await world.pass(10)
  leader.crash('process')
  await world.pass(ELECTION_MS / 2, () => world.leader !== null)
  expect(world.leader).not.toBeNull()
})

test('the announcements of a follower do not delay the replacement of a silent leader', async () => {
  const world = await calmWorld(3)
  const [leader, followers] = [leaderOf(world), followersOf(world)]
  isolate(world, leader)
  for (const { node } of followers) node?.announcePause()
  await world.pass(3 * ELECTION_MS, () => isGivenUp(leader, followers))
  expect(isGivenUp(leader, followers)).toBe(true)
})

test.each([
  [3, 'falls silent'],
  [3, 'crashes'],
  [5, 'falls silent'],
  [5, 'crashes'],
])('with 700 ms per disk sync, %i nodes soon replace a leader that %s', async (size, fate) => {
  const waits: number[] = []
  for (let seed = 1; seed <= 3; seed++) {
    const world = await calmWorld(size, { seed })
    const old = leaderOf(world)
    for (const { diskWeather } of world.machines) diskWeather.syncDelayMs = 700
    if (fate === 'crashes') old.crash('process')
    else isolate(world, old)
    const beganMs = world.timeline.nowMs
    await until(world, 'a new leader', () => (world.leader ?? old) !== old, 120_000)
    waits.push(Math.round(world.timeline.nowMs - beganMs))
    const elected = termOf(world)
    expect(await put(world, 'after')).toMatchObject({ status: 200 })
    expect(termOf(world)).toBe(elected)
  }
  expect(Math.max(...waits)).toBeLessThan(6_000)
})
