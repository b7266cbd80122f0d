// Goal: while no node is reachable, usage is kept without growing over time. Method: a node that does not listen.
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { ControlAccess } from '#gateway/control/control-access.ts'
import { packColumns } from '#gateway/callers/quotas/usage-columns.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import { UsageReporter } from '#gateway/callers/quotas/usage-reporter.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { UsageReport } from '#shared/protocols/usage-protocol.ts'
import { deadUrl } from '../../support/target.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let dir: string

beforeEach(() => {
  dir = temporaryFolder()
})

test('unsent usage stays a few reports, however often sending fails', async () => {
  const path = join(dir, 'usage.pending')
  const parts = { name: 'gw', dataDir: dir, token: null, ca: null, logger: SILENT }
  const access = new ControlAccess(parts)
  const file = new KeptList<UsageReport>(path, 'usage', SILENT)
  const reporter = new UsageReporter({ name: 'gw', access: () => access, file, logger: SILENT })
  await reporter.open()
  reporter.follow(await deadUrl())
  const worker = { applyUsage: () => {} }
  const kept = (): Promise<readonly UsageReport[]> =>
    new KeptList<UsageReport>(path, 'usage', SILENT).read()
  const usedIn = (reports: readonly UsageReport[]): number =>
    reports.flatMap(({ counts }) => counts).reduce((sum, { used }) => sum + used, 0)
  const count = { consumer: 'ada', quota: 'calls', used: 1, startMs: 0, periodMs: 1_000 }
  for (let batch = 1; batch <= 4; batch++) {
    reporter.add(worker, batch, packColumns([count]))
    await until('it is kept', async () => (usedIn(await kept()) === batch ? true : null))
  }
  await reporter.close(10)
  const reports = await kept()
  expect(usedIn(reports)).toBe(4)
  expect(reports.map(({ sequence }) => sequence)).toEqual([1, 2])
  access.close()
})
