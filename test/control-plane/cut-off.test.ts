// Goal: a gateway leaves a node that is partitioned from the others. Method: complete nodes in this process with relays
// between them, and the follower that gateways use.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '../cli/terminal.ts'
import { putUpstream } from '../nodes/support.ts'
import { startRelayed } from '../nodes/network.ts'
import { until } from '../kit/until.ts'

test('a gateway leaves a partitioned node, and receives the changes of the majority', async () => {
  const cluster = await startRelayed(3)
  onTestFinished(() => cluster.close())
  const urls = cluster.nodes.map(({ url }) => url)
  const replica = new ConfigReplica()
  const follower = new ConfigFollower(
    { name: 'gw1', controlUrls: urls, labels: {}, logger: SILENT },
    replica,
    { onDelta() {}, onConnection() {} },
  )
  follower.start()
  onTestFinished(() => follower.stop())
  await until(() => replica.revision === 0)
  cluster.network.mayCampaign = () => true
  await cluster.network.isolate(0)
  await until(() => follower.status.url !== urls[0])
  expect((await putUpstream(urls[1] ?? '', 'u', 1)).status).toBe(201)
  await until(() => replica.revision === 1)
  const statusBy = (control: readonly string[]) =>
    raftway(['cluster', 'status'], { env: { RAFTWAY_CONTROL: control.join(',') } })
  await until(async () => (await statusBy(urls)).out.includes('up, but cut off'))
  for (const control of [urls, urls.toReversed()]) {
    const { out } = await statusBy(control)
    expect(out).toContain('voters: 2 of 3 up; none may fail')
    expect(out.match(/^n\d .* cut off from n\d and n\d/gm)).toEqual([
      expect.stringMatching(/^n1 .* up, but cut off from n2 and n3$/),
    ])
  }
})
