// Goal: every gateway receives the counts of all others, once. Method: two real nodes.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { call } from '../../conformance/api-client.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import type { SharedCount } from '#shared/protocols/count-sum.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { Network } from '../../nodes/network.ts'
import { until } from '../../kit/until.ts'

let running: Cluster

beforeEach(async () => {
  running = await startCluster(2)
})

afterEach(() => running.close())

async function tell(
  node: number,
  gateway: string,
  ...counts: readonly SharedCount[]
): Promise<CountsResponse> {
  const { status, body } = await call(running.url(node), `POST /v1/gateways/${gateway}/counters`, {
    json: { counts },
  })
  expect(status).toBe(200)
  return body as CountsResponse
}

function counted(key: number, count: number): SharedCount {
  return [key, -key, 0, 100, 60_000, 100, count]
}

/** Repeats a request until it returns something. */
async function heard(node: number, gateway: string): Promise<readonly SharedCount[]> {
  for (;;) {
    const { counts } = await tell(node, gateway)
    if (counts.length > 0) return counts
  }
}

test('gateways of one node receive the counts of each other, but not their own', async () => {
  await tell(0, 'one')
  await tell(0, 'two')
  expect((await tell(0, 'one', counted(1, 3))).counts).toEqual([])
  await tell(0, 'one', counted(1, 2))
  expect((await tell(0, 'two')).counts).toEqual([counted(1, 5)])
  expect((await tell(0, 'two')).counts).toEqual([])
  expect((await tell(0, 'one')).counts).toEqual([])
})

test('gateways of another node receive them with the next message between nodes', async () => {
  await tell(1, 'far')
  await tell(0, 'near', counted(7, 4))
  expect(await heard(1, 'far')).toEqual([counted(7, 4)])
})

test('all gateways receive the same hash seed once the cluster has a secret', async () => {
  await running.close()
  // Until the first leader can commit, the cluster has no secret.
  const network = new Network()
  network.drops = ({ type }) => type === 'app'
  running = network.cluster
  const servers = await running.startFounders(2)
  expect((await tell(0, 'one')).seed).toBeNull()
  network.drops = () => false
  await until(() => servers.every(({ plane }) => plane.state.access !== null))
  const [one, far] = [await tell(0, 'one'), await tell(1, 'far')]
  expect(one.seed).toEqual([expect.any(Number), expect.any(Number)])
  expect(one.seed).toEqual(far.seed)
})

test.each([
  [{ counts: [[1, 2, 3]] }, 'counts.0'],
  [{ counts: [], more: 1 }, 'more'],
])('%j is rejected with its path', async (json, path) => {
  const answer = await call(running.url(0), 'POST /v1/gateways/one/counters', { json })
  expect(answer.status).toBe(400)
  expect(answer.body.issues[0].path).toContain(path)
})
