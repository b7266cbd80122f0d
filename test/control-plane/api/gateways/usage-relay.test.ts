// Goal: a follower passes many usage reports to the leader in few calls. Method: two real nodes.
// The relay of the follower runs on a manual clock.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Forwarder } from '#control-plane/api/cluster/forward.ts'
import { LeaderClient } from '#control-plane/api/cluster/leader-client.ts'
import {
  USAGE_REPORTS_PER_SECOND_MAX,
  UsageRelay,
} from '#control-plane/api/gateways/usage-relay.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '#test/conformance/api-client.ts'
import { ManualClock } from '../../manual-clock.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'

let running: Cluster
let clock: ManualClock
let relay: UsageRelay
let calls: number

beforeEach(async () => {
  running = await startCluster(2)
  for (const name of ['ann', 'bob'])
    await call(running.url(0), `PUT /v1/consumers/${name}`, { json: { spec: {} } })
  const parts = { plane: running.node(1).plane, clock: SYSTEM_CLOCK }
  const forwarder = new Forwarder({
    ...parts,
    port: new LeaderClient({ ...parts, tls: null }),
    metrics: { onForwarded: () => void calls++ },
    logger: SILENT,
    leaderWaitMs: 1_000,
  })
  calls = 0
  clock = new ManualClock()
  relay = new UsageRelay({ plane: parts.plane, clock, forwarder })
  return () => forwarder.close()
})

afterEach(() => running.close())

function count(at: number, consumer: string, used: number, owner = 'a-token') {
  const counts = [{ consumer, quota: 'calls', used, startMs: 0, periodMs: Number.MAX_SAFE_INTEGER }]
  const report = { source: `process-${at}`, sequence: 1, counts }
  return relay.count(report, owner)
}

test('a thousand requests for totals take two calls, and each gets its own totals', async () => {
  const used = Promise.all([count(0, 'ann', 3), count(1, 'bob', 4)])
  clock.pass(100)
  await used
  calls = 0
  const nameOf = (at: number): string => (at % 3 === 0 ? 'ann' : 'bob')
  const asked = Array.from({ length: 1_000 }, (_, at) => count(at, nameOf(at), 0))
  clock.pass(100)
  for (const [at, { body }] of (await Promise.all(asked)).entries())
    expect(body).toMatchObject({ totals: [{ consumer: nameOf(at), used: at % 3 === 0 ? 3 : 4 }] })
  expect(calls).toBe(2)
})

test('reports with usage reach the log at a bounded rate, and requests for totals overtake them', async () => {
  const usedOfAnn = () => running.node(0).plane.node.usage.of('ann')?.quotas['calls']?.used
  const tenth = USAGE_REPORTS_PER_SECOND_MAX / 10
  const reports = Array.from({ length: 1 + 3 * tenth }, (_, at) => count(at, 'ann', 1))
  clock.pass(100)
  await Promise.all(reports.slice(0, 1 + tenth))
  const { body } = await count(-1, 'ann', 0)
  expect(body).toMatchObject({ totals: [{ used: 1 + tenth }] })
  clock.pass(200)
  await Promise.all(reports)
  expect(usedOfAnn()).toBe(1 + 3 * tenth)
})

test('a report does not wait for the backlog of another token', async () => {
  const backlog = Array.from({ length: USAGE_REPORTS_PER_SECOND_MAX }, (_, at) =>
    count(at, 'ann', 1),
  )
  const other = count(-1, 'bob', 1, 'another-token')
  clock.pass(50)
  expect((await other).body).toMatchObject({ totals: [{ consumer: 'bob', used: 1 }] })
  clock.pass(2_000)
  await Promise.all(backlog)
})

test('reports that wait are refused when the node stops', async () => {
  const [sent, waiting] = [count(0, 'ann', 1), count(1, 'ann', 1)]
  relay.close()
  await expect(waiting).rejects.toMatchObject({ code: 'STOPPING' })
  expect(await sent).toMatchObject({ status: 200 })
})
