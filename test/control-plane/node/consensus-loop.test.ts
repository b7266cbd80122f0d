// Goal: the node sends no message or response before the data behind it is durable. Method: real nodes with paused
// disks. The test waits for a full round trip on the links before it checks that no message came.
import { afterEach, expect, test } from 'vitest'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { until } from '../../kit/until.ts'
import { foundCluster, leaderOf, putApi, TestNode } from './cluster.ts'
import { HeldLog } from './held-log.ts'

let close: (() => Promise<void>) | null = null
let disks: HeldLog[] = []

afterEach(async () => {
  for (const disk of disks) disk.release()
  await close?.()
  close = null
  disks = []
})

async function open(count: number): Promise<TestNode[]> {
  const cluster = await foundCluster(count, (files, at) => (disks[at] = new HeldLog(files)))
  close = () => cluster.close()
  return cluster.nodes
}

function diskOf(nodes: readonly TestNode[], node: TestNode): HeldLog {
  return disks[nodes.indexOf(node)]!
}

/** All earlier messages of a follower have arrived, because links keep their order. */
async function roundTrips(leader: TestNode): Promise<void> {
  for (let i = 0; i < 3; i++) await leader.node.readBarrier(5_000)
}

test('a follower acknowledges an entry only after its disk has it', async () => {
  const nodes = await open(2)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  const follower = nodes.find((node) => node !== leader)!
  const { commitIndex } = leader.node.status()
  const disk = diskOf(nodes, follower)
  disk.hold()
  const write = leader.node.write(putApi('held'))
  await until('the entry is at the disk', () => disk.waiting > 0)
  // Now only the acknowledgement of the follower is missing.
  await until('the leader has it', () => leader.store.log.lastIndex() > commitIndex)
  await roundTrips(leader)
  expect(leader.node.status().commitIndex).toBe(commitIndex)
  disk.release()
  expect((await write).revision).toBe(2)
})

test('a leader counts itself only once its own disk has the entry', async () => {
  const nodes = await open(2)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  const follower = nodes.find((node) => node !== leader)!
  const { commitIndex } = leader.node.status()
  const disk = diskOf(nodes, leader)
  disk.hold()
  const write = leader.node.write(putApi('held'))
  await until('the entry is at the disk', () => disk.waiting > 0)
  await until('the follower has it', () => follower.store.log.lastIndex() > commitIndex)
  await roundTrips(leader)
  expect(leader.node.status().commitIndex).toBe(commitIndex)
  disk.release()
  expect((await write).revision).toBe(2)
})

test('a vote in an already known term is durable before it is sent', async () => {
  const [one, ...others] = await open(3)
  const node = one!.node
  await Promise.all(others.map((other) => other.stop(0)))
  close = () => one!.stop(0)
  const [two, three] = others.map((other) => other.node.self.id)
  const hardState = () => one!.store.log.initialState().hardState
  const term = hardState().term + 10
  await until('nobody leads', () => node.leader() === null)
  // A candidate with a short log raises the term and gets no vote. The next candidate gets the vote, so only the vote
  // changes.
  const vote = { type: 'vote', to: node.self.id, term, isTransfer: false } as const
  node.onMessage({ ...vote, from: two!, last: { term: 0, index: 0 } })
  await until('the term is durable', () => hardState().term === term)
  expect(hardState().vote).toBe(0)
  node.onMessage({ ...vote, from: three!, last: { term, index: 1_000 } })
  await until('the vote is durable', () => hardState().vote === three)
})

test('entries that arrive with a snapshot are durable before they are acknowledged', async () => {
  const cluster = await foundCluster(1)
  const one = cluster.nodes[0]!
  close = () => cluster.close()
  const { self, identity } = one.node
  const source = await TestNode.prepare(cluster.dir, 'source')
  const confState = {
    voters: [self.id, source.self.id],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  }
  const { clusterId } = identity
  const members = [self, source.self]
  await source.store.bootstrap({
    identity: { clusterId, nodeId: source.self.id },
    confState,
    members,
  })
  await source.store.apply({ appliedIndex: 500, appliedTerm: 9, confState, records: [] })
  const snapshot = await source.store.openSnapshot()
  const from = { from: source.self.id, to: self.id, term: 9 }
  await one.node.onSnapshot({ type: 'snap', ...from, snapshot: snapshot.meta }, snapshot.chunks())
  // In the same turn of the event loop, before the node has taken the snapshot from the Raft core.
  const entry = makeEntry({ term: 9, index: 501 }, 'normal', new Uint8Array())
  const prev = { term: 9, index: 500 }
  one.node.onMessage({ type: 'app', ...from, prev, entries: [entry], commit: 501 })
  await until('both are applied', () => one.fatal ?? one.node.status().appliedIndex === 501)
  expect(one.fatal).toBeNull()
  expect(one.store.log.entries(501, 502, Infinity)).toEqual([entry])
  await snapshot.close()
  await source.transport.close()
  await source.store.close()
})

test('a failed leadership transfer does not affect pending writes', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  const last = () => leader.store.log.lastIndex()
  const before = last()
  // A target whose log is behind never gets the request to campaign, and the missing entries cannot reach it.
  for (const node of nodes) if (node !== leader) diskOf(nodes, node).hold()
  const underWay = leader.node.write(putApi('under-way'))
  await until('it is in the log', () => last() > before)
  await leader.node.handOver(10)
  const next = leader.node.write(putApi('next'))
  await until('the log takes writes again', () => last() > before + 1)
  for (const disk of disks) disk.release()
  expect([(await underWay).revision, (await next).revision]).toEqual([2, 3])
})

test('a read on a node that lags waits until the node has applied the read index', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  const follower = nodes.find((node) => node !== leader)!
  await follower.node.waitForRevision(1, 5_000)
  const disk = diskOf(nodes, follower)
  // A follower applies a committed entry only after the entry is durable on its own disk.
  disk.hold()
  const { revision } = await leader.node.write(putApi('second'))
  let seen: number | null = null
  const read = follower.node.readBarrier(5_000).then(() => (seen = follower.node.state.revision))
  await roundTrips(leader)
  expect(seen).toBeNull()
  disk.release()
  expect(await read).toBe(revision)
})

test('a guard fails only against a state that a quorum confirmed, not against that of an isolated leader', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('a'))
  const action = putApi('a').action
  if (action.type !== 'operations') throw new Error('a put is an operation')
  const guarded = {
    ...putApi('a'),
    action: {
      ...action,
      operations: action.operations.map((each) => ({ ...each, ifRevision: 9 })),
    },
  }
  await expect(leader.node.write(guarded)).rejects.toMatchObject({ code: 'REVISION_CONFLICT' })
  await Promise.all(nodes.filter((node) => node !== leader).map((node) => node.stop(0)))
  close = () => leader.stop(0)
  const error: unknown = await leader.node.write(guarded).catch((reason: unknown) => reason)
  expect(error).toMatchObject({ code: expect.stringMatching(/^(NO_LEADER|NOT_LEADER|TIMEOUT)$/) })
})
