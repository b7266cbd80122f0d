// Goal: a region can have its own replica, which does not vote, and which its gateways prefer.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '../conformance/api-client.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { until } from '../kit/until.ts'
import { startCluster } from '../nodes/cluster.ts'
import { ready } from '../nodes/node.ts'

test('a node with --learner is not promoted, and notices when it has lost the leader', async () => {
  const cluster = await startCluster(1)
  onTestFinished(() => cluster.close())
  const first = cluster.node(0)
  const roles = () =>
    Object.fromEntries(first.plane.status().members.map(({ name, role }) => [name, role]))
  const replica = await cluster.start('replica', { join: [first.peer], learner: true })
  await replica.server.formed
  await ready(replica)
  // The later node is promoted after the same checks that the replica has passed before it.
  const later = await cluster.start('later', { join: [first.peer] })
  await expect.poll(roles).toMatchObject({ later: 'voter' })
  expect(roles()).toEqual({ n1: 'voter', later: 'voter', replica: 'learner' })

  await later.stop()
  await first.stop()
  await until('the replica has no leader', () => replica.plane.leader() === null)
  expect((await call(replica.url, 'GET /readyz')).status).toBe(503)
})

test('gateways watch their local node, leave it when it stops, and return', async () => {
  const cluster = await startCluster(3)
  onTestFinished(() => cluster.close())
  const local = cluster.node(2)
  for (const name of ['gw1', 'gw2', 'gw3']) {
    const urls = { controlUrls: [cluster.url(0), cluster.url(1)], localControlUrls: [local.url] }
    const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
    const options = { name, dataDir: temporaryFolder(), workers: 1, ...urls, ...ports }
    const gateway = await startGateway(options, SILENT)
    onTestFinished(() => gateway.stop())
  }
  const watched = async (): Promise<string> => {
    const { items } = (await call(cluster.url(0), 'GET /v1/gateways')).body
    return items
      .map((each: { connected: boolean; node: string }) => each.connected && each.node)
      .join(' ')
  }
  await expect.poll(watched).toBe('n3 n3 n3')
  await local.stop()
  await expect.poll(watched).toMatch(/^n[12] n[12] n[12]$/)
  await local.start()
  await expect.poll(watched).toBe('n3 n3 n3')
})
