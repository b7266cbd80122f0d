import { expect, test } from 'vitest'
import { Succession } from '#control-plane/node/membership/succession.ts'
import { ManualClock } from '../../manual-clock.ts'
import { Cluster } from '../../raft/cluster.ts'

const ELECTION_MS = 1_000

/** Three founders. The last one waits for its turn to campaign. */
function founders(): { readonly cluster: Cluster; readonly clock: ManualClock } {
  const cluster = new Cluster({ voters: [1, 2, 3] })
  const clock = new ManualClock()
  const { raw } = cluster.get(3)
  new Succession({ raw, clock, electionMs: ELECTION_MS, wake: () => {} }).onBegin()
  return { cluster, clock }
}

test('a founder campaigns in its turn if no leader has been elected', () => {
  const { cluster, clock } = founders()
  clock.pass(ELECTION_MS / 4)
  cluster.settle()
  expect(cluster.leaders()).toEqual([3])
})

test('a turn that is left over from an earlier election does not interrupt a leadership transfer', () => {
  const { cluster, clock } = founders()
  cluster.elect(1)
  cluster.lose(({ type }) => type === 'vote')
  cluster.get(1).raw.transferLeader(3)
  cluster.settle()
  const { raw } = cluster.get(3)
  const { term } = raw
  expect(raw.role).toBe('candidate')
  clock.pass(ELECTION_MS)
  expect([raw.role, raw.term]).toEqual(['candidate', term])
})
