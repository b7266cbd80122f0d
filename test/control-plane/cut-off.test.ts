// Goal: a gateway leaves a node that is partitioned from the others. Method: complete nodes in this process with relays
// between them, and the follower that gateways use.
import { expect, onTestFinished, test } from 'vitest'
import { ConfigFollower } from '../../gateway/config/follower.ts'
import { ConfigReplica } from '../../gateway/config/config-replica.ts'
import { SILENT } from '../../shared/logger.ts'
import { raftway } from '../cli/terminal.ts'
import { until } from '../conformance/api-client.ts'
import { nameOfForwarder, nameOfPeer } from '../processes/chaos/dialler.ts'
import { Network } from '../processes/chaos/network.ts'
import { placeFor, putUpstream, ready, startAt, testDirectory } from './servers.ts'

const NAMES = ['n1', 'n2', 'n3']

/** Three nodes whose connections a test can cut. */
async function foundApart(): Promise<{ readonly network: Network; readonly urls: string[] }> {
  const dir = await testDirectory()
  const network = new Network(1)
  onTestFinished(() => network.close())
  const places = await Promise.all(
    NAMES.map(async (name) => {
      const place = await placeFor(dir, name)
      const peer = `127.0.0.1:${await network.relay(name, place.peer, nameOfPeer)}`
      const api = `http://127.0.0.1:${await network.relay(name, place.api, nameOfForwarder)}`
      return { place, peer, api }
    }),
  )
  const join = places.map(({ peer }) => peer)
  const servers = await Promise.all(
    places.map(({ place, peer, api }) =>
      startAt(place, {
        join,
        expect: NAMES.length,
        advertisePeer: peer,
        advertiseApi: api,
        electionMs: 300,
      }),
    ),
  )
  await Promise.all(servers.map((server) => ready(server)))
  return { network, urls: places.map(({ place }) => `http://127.0.0.1:${place.api}`) }
}

test('a gateway leaves a partitioned node, and receives the changes of the majority', async () => {
  const { network, urls } = await foundApart()
  const replica = new ConfigReplica()
  const follower = new ConfigFollower(
    { name: 'gw1', controlUrls: urls, labels: {}, logger: SILENT },
    replica,
    { onDelta() {}, onConnection() {} },
  )
  follower.start()
  onTestFinished(() => follower.stop())
  await until(() => replica.revision === 0)
  network.part(['n1'], ['n2', 'n3'], { type: 'cut' })
  await until(() => follower.status.url !== urls[0], 10_000)
  expect((await putUpstream(urls[1] ?? '', 'u', 1)).status).toBe(201)
  await until(() => replica.revision === 1)
  const statusBy = (control: readonly string[]) =>
    raftway(['cluster', 'status'], { env: { RAFTWAY_CONTROL: control.join(',') } })
  await until(async () => (await statusBy(urls)).out.includes('up, but cut off'), 10_000)
  for (const control of [urls, urls.toReversed()]) {
    const { out } = await statusBy(control)
    expect(out).toContain('voters: 2 of 3 up; none may fail')
    expect(out.match(/^n\d .* cut off from n\d and n\d/gm)).toEqual([
      expect.stringMatching(/^n1 .* up, but cut off from n2 and n3$/),
    ])
  }
})
