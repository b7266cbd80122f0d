// Goal: the portal reads a developer's usage from ClickHouse. Method: a node, a gateway, and ClickHouse.
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '#test/conformance/api-client.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { newDatabase, urlOf } from '#extensions/analytics/test/clickhouse/support.ts'
import { ANALYTICS } from '#extensions/analytics/test/store/store-options.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { TestPortal } from './leader.ts'

const server = sharedServer('clickhouse')

test('a developer sees the requests that a gateway served for them, and no others', async (context) => {
  const analytics = { ...ANALYTICS, store: urlOf(newDatabase(server.of(context))) }
  const cluster = await startCluster(1, () => ({ analytics }))
  onTestFinished(() => cluster.close())
  const url = cluster.url(0)
  const spec = { routes: [{ path: '/' }], plugins: { 'key-auth': {}, reply: { status: 418 } } }
  await call(url, 'PUT /v1/apis/shop', { json: { spec } })
  const portal = await TestPortal.open(url)
  const ann = await portal.signUp('ann@example.com')
  const bob = await portal.signUp('bob@example.com')
  const addresses = { http: '127.0.0.1:0', status: '127.0.0.1:0', controlUrls: [url] }
  const gateway = await startGateway(
    { name: 'gw', dataDir: temporaryFolder(), workers: 1, drainMs: 0, ...addresses },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  const ask = async (): Promise<number> => {
    const headers = { 'x-api-key': ann.secret }
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}/`, { headers })
    await response.arrayBuffer()
    return response.status
  }
  await expect.poll(ask).toBe(418)
  // A developer's views of the traffic are limited, so the test waits as an operator.
  const served = 'GET /v1/analytics/requests?filter=status:418'
  await expect.poll(async () => (await call(url, served)).body.items).toHaveLength(1)
  expect(await ann.show()).toMatchObject({
    usage: { traffic: { days: [{ requests: 1 }], errors: [{ status: 418 }] } },
  })
  expect(await bob.show()).toMatchObject({ usage: { traffic: { days: [], errors: [] } } })
})
