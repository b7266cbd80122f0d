// History that is compacted while something else happens. Complete nodes, with compaction at the worst moment.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import {
  calmWorld,
  followerOf,
  leaderOf,
  outcome,
  put,
  putMany,
  remove,
  until,
} from './directed.ts'
import { SHORT } from './profiles.ts'
import { DISK_STEPS } from './virtual-disk.ts'

/** History is compacted only when the test does it. */
const KEPT = { ...SHORT, historyCheckMs: 1_000_000 }

test.each(DISK_STEPS.flatMap((step) => [1, 2, 3, 4].map((left) => [step, left] as const)))(
  'a power failure during compaction never rolls back a revision: %s, write %i',
  async (step, left) => {
    const world = await calmWorld(1, { retention: KEPT })
    const lone = leaderOf(world)
    await putMany(world, 6)
    // Only history shows that the last revisions existed.
    for (const name of ['k0', 'k1', 'k2']) await remove(world, name)
    await world.pass(500)
    const { newest } = world.oracle
    lone.armed = { step, left, crash: 'power' }
    lone.store?.compactHistory(newest).catch(() => {})
    await world.pass(500)
    lone.crash('power')
    lone.start()
    await until(world, 'it has what it had', () => lone.node?.state.revision === newest)
    await until(world, 'it leads again', () => world.leader !== null)
    expect((await put(world, 'after')).revision).toBe(newest + 1)
  },
)

test('a rollback to a revision that only the leader still has leaves all nodes equal', async () => {
  // To the oracle, a restored definition looks like a repeated write. It allows that once the key is dropped.
  const idempotency = { keysMax: 1, resultsMax: 1 }
  const world = await calmWorld(3, { retention: KEPT, idempotency })
  await putMany(world, 4)
  await remove(world, 'k1')
  await putMany(world, 4)
  const leader = leaderOf(world)
  const follower = followerOf(world)
  await world.pass(500)
  await outcome(world, follower.store?.compactHistory(8) ?? Promise.resolve())
  const rollback = async (): Promise<unknown> => {
    const written = leaderOf(world).node?.write({
      key: null,
      author: 'test',
      message: null,
      action: { type: 'rollback', revision: 5 },
      ifConfigRevision: null,
      dryRun: false,
    })
    return outcome(world, written ?? Promise.reject(new Error('nobody leads')))
  }
  expect(await rollback()).toMatchObject({ revision: 10 })
  await until(world, 'all are equal', () =>
    world.machines.every(({ node }) => node?.state.hash === leader.node?.state.hash),
  )
  leader.node?.membership.transferLeadership(follower.name).catch(() => {})
  await until(world, 'the follower leads', () => world.leader === follower)
  await world.pass(200)
  await expect(rollback()).rejects.toMatchObject({ code: 'REVISION_COMPACTED' })
  expect(world.oracle.newest).toBe(10)
})
