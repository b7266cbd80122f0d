// Goal: a node whose clock was ahead deletes nothing, and becomes reachable again. Method: real nodes, and a fake Date.
// @module-tag slow
import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import { get } from 'node:https'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { clusterForTest, putUpstream } from '../../nodes/support.ts'
import { call } from '../tls/client.ts'
import { until } from '../../kit/until.ts'

const DAY_MS = 86_400_000

afterEach(() => void vi.useRealTimers())

function jump(ms: number): void {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + ms, shouldAdvanceTime: true })
}

test('a clock that is ahead deletes no history', async (context) => {
  const cluster = clusterForTest(context)
  const retention = { historyRevisions: 1, historyMs: DAY_MS, historyCheckMs: 10 }
  await cluster.found(1, { retention })
  const { server, url } = cluster.node(0)
  for (const port of [1, 2, 3]) await putUpstream(url, 'shop', port)
  jump(40 * DAY_MS)
  const checks = vi.spyOn(server.store.past, 'historyBytes')
  await until(
    'three checks',
    () => checks.mock.calls.length >= 3 || server.plane.state.compactedRevision > 0,
  )
  expect(server.plane.state.compactedRevision).toBe(0)
})

test('a node with a certificate from the future is not ready, and renews it without a restart', async (context) => {
  const cluster = clusterForTest(context)
  jump(DAY_MS)
  const node = await cluster.start('n1', { tls: 'on', auth: 'off' })
  await node.server.formed
  await until('it leads', () => node.plane.notReadyReason() === null)
  const tls = join(node.dataDir, 'tls')
  const ca = await readFile(join(tls, 'authority.crt'), 'utf8')
  // A file in place of the folder makes the renewal fail.
  await rename(tls, `${tls}.away`)
  await writeFile(tls, '')
  vi.useRealTimers()
  const url = `${node.server.apiUrl}/readyz`
  const status = await new Promise((resolve, reject) => {
    get(url, { rejectUnauthorized: false, agent: false }, (response) =>
      resolve(response.resume().statusCode),
    ).on('error', reject)
  })
  expect(status).toBe(503)
  await until('an alarm', () => node.log.has('the certificate of this node could not be renewed'))
  await rm(tls)
  await rename(`${tls}.away`, tls)
  await until('the alarm is cleared', () => node.log.has('alarm cleared'))
  expect(await call(url, { ca })).toMatchObject({ status: 200 })
})
