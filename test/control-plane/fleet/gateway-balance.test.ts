// Goal: gateways spread over the nodes without interruptions. Method: real APIs of nodes, and the followers that
// gateways use.
// @module-tag slow
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { SILENT } from '#shared/base/logger.ts'
import { TestWatch } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { until } from '../../kit/until.ts'

let running: Cluster

afterEach(() => running.close())

type Following = { readonly url: string; readonly connections: readonly string[] }

/** A gateway with a list of nodes. `connections` are the nodes that it watched, in order. */
function follow(name: string, controlUrls: readonly string[]): Following {
  const connections: string[] = []
  const options = { name, controlUrls, labels: {}, logger: SILENT }
  const follower = new ConfigFollower(options, new ConfigReplica(), {
    onDelta() {},
    onConnection: ({ isConnected, url }) => void connections.push(isConnected ? url : 'none'),
  })
  follower.start()
  onTestFinished(() => follower.stop())
  return {
    connections,
    get url() {
      return follower.status.isConnected ? follower.status.url : 'none'
    },
  }
}

test('gateways that know another node leave a crowded node, and the others stay connected', async () => {
  running = await startCluster(2)
  const urls = [running.url(0), running.url(1)] as const
  const bound = Array.from({ length: 4 }, (_, at) => follow(`bound-${at}`, [urls[0]]))
  const free = Array.from({ length: 2 }, (_, at) => follow(`free-${at}`, urls))
  await until(() => free.every(({ url }) => url === urls[1]))
  // Older watches are asked to move first. So when the second probe is asked, all others have had their turn.
  for (const name of ['early', 'late']) {
    const probe = await TestWatch.open(urls[0], `?gateway=${name}`)
    onTestFinished(() => probe.close())
    await probe.nextOf('crowded')
  }
  for (const { connections } of bound) expect(connections).toEqual([urls[0]])
  for (const { connections } of free) {
    expect(connections.length).toBeLessThanOrEqual(2)
    expect(connections).not.toContain('none')
  }
})
