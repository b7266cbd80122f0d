// Goal: a gateway's usage report counts exactly once, whatever happens to the node that received it. Method: complete
// nodes. Each report is repeated after a failure, as a gateway does without an acknowledgement.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { UsageCount, UsageReport } from '#shared/protocols/usage-protocol.ts'
import { calmWorld, followerOf, isolate, leaderOf, outcome, putMany, until } from './directed.ts'
import { putKey } from './keys.ts'
import type { Machine } from './machine.ts'
import { FOREVER, METERED, usedOn } from './meter.ts'
import { SHORT } from './profiles.ts'
import type { World } from './world.ts'

/** A cluster with a Consumer, and a function that reports usage and returns the leader's total. */
async function counting(): Promise<{
  readonly world: World
  readonly tell: (
    sequence: number,
    used: number,
    more?: Partial<UsageCount>,
  ) => Promise<number | undefined>
}> {
  const world = await calmWorld(3, { retention: { ...SHORT, logEntries: 12, logCheckMs: 50 } })
  const operation = putKey(METERED, 'op-0', { ifRevision: null, isContested: false })
  const write = leaderOf(world).node?.write({
    key: null,
    author: 'test',
    message: null,
    action: { type: 'operations', operations: [operation] },
    ifConfigRevision: null,
    dryRun: false,
  })
  await outcome(world, write ?? Promise.reject(new Error('nobody leads')))
  const tell = async (
    sequence: number,
    used: number,
    more: Partial<UsageCount> = {},
  ): Promise<number | undefined> => {
    const count = { consumer: METERED, quota: 'calls', used, ...FOREVER, ...more }
    const report: UsageReport = { source: 'gateway-1', sequence, counts: [count] }
    for (;;) {
      await until(world, 'somebody leads', () => world.leader !== null)
      const answer = leaderOf(world).node?.usage.count(report) ?? Promise.resolve(null)
      // A node that gains or loses leadership cannot tell whether it has counted the report.
      const told = await outcome(
        world,
        answer.catch(() => null),
      )
      if (told !== null) return told.totals[0]?.used
      await world.pass(50)
    }
  }
  return { world, tell }
}

async function untilAllCount(world: World, used: number): Promise<void> {
  await until(world, `all count ${used}`, () =>
    world.machines.every(({ node }) => node !== null && usedOn(node) === used),
  )
}

test('a report that is repeated to the next leader counts once', async () => {
  const { world, tell } = await counting()
  expect(await tell(1, 5)).toBe(5)
  const before = leaderOf(world)
  before.crash('power')
  await until(world, 'another one leads', () => world.leader !== null)
  expect(await tell(1, 5)).toBe(5)
  expect(await tell(2, 3)).toBe(8)
  before.start()
  await untilAllCount(world, 8)
})

test('after a power failure of all nodes nothing is lost and nothing is counted twice', async () => {
  const { world, tell } = await counting()
  expect(await tell(1, 5)).toBe(5)
  // The report is part of the state on disk, and no longer in the log.
  await putMany(world, 40)
  for (const machine of world.machines) machine.crash('power')
  for (const machine of world.machines) machine.start()
  expect(await tell(1, 5)).toBe(5)
  await untilAllCount(world, 5)
})

test('a leader with a state from a snapshot knows which reports were counted', async () => {
  const { world, tell } = await counting()
  const behind = followerOf(world)
  isolate(world, behind)
  expect(await tell(1, 5)).toBe(5)
  await putMany(world, 40)
  world.network.heal()
  await untilAllCount(world, 5)
  leaderOf(world)
    .node?.membership.transferLeadership(behind.name)
    .catch(() => {})
  await until(world, 'it leads', () => world.leader === behind)
  expect(await tell(1, 5)).toBe(5)
  expect(await tell(2, 1)).toBe(6)
  await untilAllCount(world, 6)
})

test('a count of a deleted key is dropped on every node after its period, and does not return', async () => {
  const { world, tell } = await counting()
  const revoked = { quota: 'calls/revoked', startMs: null, periodMs: 60_000 }
  expect(await tell(1, 5)).toBe(5)
  expect(await tell(2, 3, revoked)).toBe(3)
  const countsOf = ({ node }: Machine): readonly string[] =>
    Object.keys(node?.usage.of(METERED)?.quotas ?? {})
  await world.pass(50_000)
  for (const machine of world.machines)
    expect(countsOf(machine)).toEqual(['calls', 'calls/revoked'])
  const areGone = (): boolean =>
    world.machines.every((machine) => countsOf(machine).join() === 'calls')
  await until(world, 'the count is gone', areGone)
  await world.pass(2_000)
  for (const machine of world.machines) machine.crash('power')
  for (const machine of world.machines) machine.start()
  await untilAllCount(world, 5)
  await until(world, 'the log is applied', areGone, 1_000)
})
