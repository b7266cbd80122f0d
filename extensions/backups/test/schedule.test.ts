// Goal: a wrong clock causes no extra backups, and deletes no good ones. Method: a real node and folder, and a manual clock.
// @module-tag slow
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, type TestContext } from 'vitest'
import { backupFolder } from '../folder.ts'
import { backupName, BackupSchedule } from '../schedule.ts'
import { SILENT } from '#shared/base/logger.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { ManualClock } from '#test/control-plane/manual-clock.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const HOUR_MS = 3_600_000
const SPACE = { freeBytes: Infinity, level: () => 'plenty' as const, onRoom: () => () => {} }

/** An hourly schedule that keeps two backups. The folder has some from `hours` hours from now. */
async function hourly(context: TestContext, hours: readonly number[]) {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const { plane, dataDir } = cluster.node(0)
  const [clock, folder] = [new ManualClock(), temporaryFolder()]
  const owner = { clusterId: plane.identity?.clusterId ?? '', node: 'n1' }
  const names = hours.map((hour) => backupName(owner, clock.now() + hour * HOUR_MS, 0))
  for (const name of names) await writeFile(join(folder, name), '')
  const place = backupFolder(folder, { dataDir, space: SPACE })
  const schedule = new BackupSchedule({
    plane,
    place,
    everyMs: HOUR_MS,
    keep: 2,
    clock,
    logger: SILENT,
  })
  const pass = async (ms: number): Promise<void> => {
    clock.pass(ms)
    await schedule.idle
  }
  await pass(1_000)
  return { clock, names, pass, schedule, files: async () => (await readdir(folder)).toSorted() }
}

test('a clock that jumps causes no backup', async (context) => {
  const { clock, names, pass, files } = await hourly(context, [-1.1, -0.1])
  for (const aheadMs of [2 * HOUR_MS, 0, -2 * HOUR_MS, 0]) {
    clock.aheadMs = aheadMs
    for (let i = 0; i < 3; i++) await pass(1_000)
  }
  expect(await files()).toEqual(names)
})

test('backups from the future are not the latest, delay none and displace none', async (context) => {
  const { clock, names, pass, files, schedule } = await hourly(context, [-3, -2, 50, 60, 70])
  expect(schedule.report?.last?.name).toBe(names[1])
  for (let i = 0; i < 3; i++) await pass(1_000)
  const made = schedule.report?.last
  expect(made?.atMs).toBe(clock.now() - 2_000)
  expect(await files()).toEqual([names[1], made?.name, names[2], names[3]])
})

test('a backup that is due while the clock is behind deletes no newer one', async (context) => {
  const { clock, names, pass, files } = await hourly(context, [-1.5, -0.5])
  clock.aheadMs = -48 * HOUR_MS
  await pass(HOUR_MS)
  expect(await files()).toEqual([expect.any(String), ...names])
})

test('a new leader that saw the last backup being made waits for the interval, whatever its clock shows', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(2, { backups: { to: temporaryFolder(), everyMs: 1_000 } })
  const { plane, dataDir } = cluster.node(1)
  const [clock, folder] = [new ManualClock(), temporaryFolder()]
  const place = { ...backupFolder(folder, { dataDir, space: SPACE }), isOfCluster: true }
  const schedule = new BackupSchedule({
    plane,
    place,
    everyMs: HOUR_MS,
    keep: 2,
    clock,
    logger: SILENT,
  })
  const seen = new Set<string>()
  await until(() => {
    clock.pass(1_000)
    const last = plane.status().members.find(({ name }) => name === 'n1')?.backup?.last
    if (last) seen.add(last.name)
    return seen.size === 2
  })
  await cluster.lead(1)
  await until(() => plane.notReadyReason() === null)
  const counts: number[] = []
  for (const ms of [1_000, 1_000, HOUR_MS]) {
    clock.pass(ms)
    await schedule.idle
    counts.push((await readdir(folder)).length)
  }
  expect(counts).toEqual([0, 0, 1])
})
