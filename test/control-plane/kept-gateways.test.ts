// Goal: `--wait` names a gateway that may still serve, also after all nodes restarted. Method: a complete node in this
// process, and a gateway that watches and reports, then disappears.
// @module-tag slow
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { call, TestWatch } from '../conformance/api-client.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest } from '../nodes/support.ts'
import { until } from '../kit/until.ts'

async function behindOf(apiUrl: string): Promise<readonly { readonly name: string }[]> {
  const json = { spec: { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:1' } }
  const { body } = await call(apiUrl, 'PUT /v1/apis/a?wait=applied', { json })
  return body.rollout.behind
}

test('a lost gateway is still named after all nodes restart, until an operator forgets it', async (context) => {
  const node = await clusterForTest(context).prepare('n1')
  const first = await node.start()
  await ready(first)
  const watch = await TestWatch.open(first.apiUrl, '?gateway=lost')
  const { revision, hash } = await watch.nextOf('snapshot-end')
  const json = { revision, hash, version: '1', status: 'serving', quarantined: [] }
  expect((await call(first.apiUrl, 'POST /v1/gateways/lost/report', { json })).status).toBe(204)
  // This also holds after a crash, not only after a graceful stop.
  await until(() => existsSync(join(node.dataDir, 'gateways.known')))
  watch.close()
  await first.stop()

  const second = await node.start()
  await ready(second)
  expect(await behindOf(second.apiUrl)).toMatchObject([{ name: 'lost', revision }])
  expect((await call(second.apiUrl, 'DELETE /v1/gateways/lost')).status).toBe(200)
  await second.stop()

  const third = await node.start()
  await ready(third)
  expect(await behindOf(third.apiUrl)).toEqual([])
})
