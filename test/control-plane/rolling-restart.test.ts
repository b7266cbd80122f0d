// Goal: after a rolling restart of the nodes, the gateways are connected to all nodes, and the members know each other's
// addresses. Method: complete nodes in this process, and the followers that gateways use.
// @module-tag slow
import { execFileSync } from 'node:child_process'
import { mkdir, open } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '../kit/until.ts'
import { TestNodes } from './transport/nodes.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest, putUpstream } from '../nodes/support.ts'

const GATEWAYS = 12

test('after a rolling restart the gateways spread over all nodes again', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(3)
  const { nodes } = cluster
  const urls = nodes.map(({ url }) => url)
  const gateways = Array.from({ length: GATEWAYS }, (_, at) => {
    const replica = new ConfigReplica()
    const options = { name: `gw${at}`, controlUrls: urls, labels: {}, logger: SILENT }
    const follower = new ConfigFollower(options, replica, { onDelta() {}, onConnection() {} })
    follower.start()
    onTestFinished(() => follower.stop())
    return { follower, replica }
  })
  const atEach = (): number[] =>
    urls.map((url) => {
      const here = gateways.filter(({ follower: { status } }) => status.url === url)
      return here.filter(({ follower: { status } }) => status.isConnected).length
    })
  for (const [at, node] of nodes.entries()) {
    await servers[at]?.stop()
    await ready(await node.start())
  }
  await until(() => atEach().every((count) => count === GATEWAYS / urls.length))
  const { body } = await putUpstream(urls[0] ?? '', 'u', 1)
  await until(() => gateways.every(({ replica }) => replica.revision === body.revision))
  expect(atEach()).toEqual([4, 4, 4])
})

test('a node that is starting answers no peer before it knows the address of its API', async (context) => {
  const peers = new TestNodes()
  onTestFinished(() => peers.closeAll())
  const { transport } = await peers.open(9, { clusterId: null })
  const node = await clusterForTest(context).prepare('n1')
  const hello = () => transport.call(node.peer, { type: 'hello', body: null }, 5_000)
  // The node reads this file after it has opened its peer port, and before it opens its API. A pipe holds it there.
  const file = join(node.dataDir, 'gateways.known')
  await mkdir(node.dataDir)
  execFileSync('mkfifo', [file])
  const starting = node.start()
  const pipe = await open(file, 'w')
  const early = await hello().catch((error: unknown) => error)
  await pipe.close()
  const { apiUrl } = await starting
  expect(early).toMatchObject({ code: 'PEER_UNREACHABLE' })
  expect((await hello()).from.api).toBe(apiUrl)
})
