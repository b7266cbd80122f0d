// Goal: `raftway doctor` reports missing and failing backups. A sound installation has backups. Method: real nodes and gateways.
// @module-tag slow
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { doctor } from '#test/cli/doctor-report.ts'
import { raftway } from '#test/cli/terminal.ts'
import { until } from '#test/kit/until.ts'
import { clusterForTest } from '#test/nodes/support.ts'

test('a sound installation has no problems, until its nodes fail one by one', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(3, ({ dataDir }) => ({ backups: { to: `${dataDir}-backups` } }))
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = { name: 'gw', workers: 1, drainMs: 0, dataDir: join(cluster.dir, 'gw'), ...ports }
  const gateway = await startGateway({ ...options, controlUrls: [cluster.url(0)] }, SILENT)
  context.onTestFinished(() => gateway.stop())
  const control = cluster.nodes.map(({ url }) => url).join()
  await until('no problems', async () => (await doctor(control)).problems.length === 0)
  const run = () => raftway(['doctor', '--control', control], {})
  expect(await run()).toMatchObject({ exit: 0, out: 'no problems found\n' })

  await cluster.node(2).stop()
  const { out } = await until('the loss', () => run().then((ran) => ran.exit === 1 && ran))
  expect(out).toMatch(
    /^error NODE_DOWN: Node n3 is down.\n {2}remedy: .*raftway cluster remove n3.*\n\n1 error, 0 warnings\n$/,
  )
  await cluster.node(1).stop()
  await until('no leader', () => cluster.node(0).plane.leader() === null)
  expect((await doctor(control)).codes).toEqual(
    expect.arrayContaining(['error NO_LEADER', 'warning NOT_CHECKED']),
  )
})

test('a cluster without backups gets a warning', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  expect(await doctor(cluster.url(0))).toMatchObject({
    exit: 0,
    codes: ['warning NO_REDUNDANCY', 'warning NO_BACKUP', 'warning NO_GATEWAY'],
  })
})

test('a failing backup is an error', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { backups: { to: '/dev/null/backups', everyMs: 1_000 } })
  await until(
    'the backup to fail',
    () => cluster.node(0).plane.status().members[0]?.backup?.failure,
  )
  expect((await doctor(cluster.url(0))).codes).toEqual([
    'error BACKUP_FAILING',
    'warning NO_REDUNDANCY',
    'warning NO_GATEWAY',
  ])
})
