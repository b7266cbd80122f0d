// Goal: nodes keep the guarantees of Raft on real disks and links. Method: several nodes in one process.
// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import { assertNothingLost } from '#control-plane/node/recovery/lost-entries.ts'
import type { AppliedChange, WriteRequest } from '#control-plane/ports.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { until } from '../../kit/until.ts'
import { foundCluster, leaderOf, putApi, TestNode } from './cluster.ts'

let close: (() => Promise<void>) | null = null

afterEach(async () => {
  await close?.()
  close = null
})

async function open(count: number): Promise<TestNode[]> {
  const cluster = await foundCluster(count)
  close = () => cluster.close()
  return cluster.nodes
}

test('a cluster of one elects itself and applies writes', async () => {
  const nodes = await open(1)
  const leader = await leaderOf(nodes)
  const answer = await leader.node.write(putApi('a'))
  expect(answer).toEqual({
    revision: 1,
    results: [{ op: 'put', kind: 'Api', name: 'a', revision: 1, created: true }],
    unchanged: false,
  })
  expect(leader.node.state.get('Api', 'a')).toMatchObject({ revision: 1, createdRevision: 1 })
})

test('three nodes agree: each applies the same writes in the same order, with the same hash', async () => {
  const nodes = await open(3)
  const seen = nodes.map(() => [] as AppliedChange[])
  nodes.forEach(({ node }, at) => node.onApplied((change) => seen[at]?.push(change)))
  const leader = await leaderOf(nodes)
  const answers = await Promise.all(
    Array.from({ length: 50 }, (_, at) => leader.node.write(putApi(`w-${at}`))),
  )
  expect(answers.map(({ revision }) => revision).toSorted((a, b) => a - b)).toEqual(
    Array.from({ length: 50 }, (_, at) => at + 1),
  )
  await Promise.all(nodes.map(({ node }) => node.waitForRevision(50, 5_000)))
  expect(seen[1]).toEqual(seen[0])
  expect(seen[2]).toEqual(seen[0])
  expect(new Set(nodes.map(({ node }) => node.state.hash)).size).toBe(1)
})

test('writes of one turn share syncs: 200 writes take far fewer than 200', async () => {
  const nodes = await open(1)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  let syncs = 0
  const persist = leader.store.persist.bind(leader.store)
  leader.store.persist = (batch) => {
    syncs++
    return persist(batch)
  }
  await Promise.all(Array.from({ length: 200 }, (_, at) => leader.node.write(putApi(`w-${at}`))))
  expect(syncs).toBeLessThan(20)
})

test('a linearizable read on a follower sees every write that was acknowledged before it', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  const follower = nodes.find((node) => node !== leader)
  for (let i = 0; i < 20; i++) {
    const { revision } = await leader.node.write(putApi(`r-${i}`))
    await follower?.node.readBarrier(5_000)
    expect(follower?.node.state.revision).toBeGreaterThanOrEqual(revision)
  }
})

test('a follower refuses writes and names the leader, or NO_LEADER without one', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  const follower = await until('a follower that knows', () =>
    nodes.find(({ node }) => !node.isLeader && node.leader() !== null),
  )
  await expect(follower.node.write(putApi('a'))).rejects.toMatchObject({ code: 'NOT_LEADER' })
  expect(follower.node.leader()?.name).toBe(leader.name)
})

test('writes with the same idempotency key happen once, also while the first is pending', async () => {
  const nodes = await open(1)
  const leader = await leaderOf(nodes)
  const twice = await Promise.all([
    leader.node.write(putApi('a', { key: 'k' })),
    leader.node.write(putApi('a', { key: 'k' })),
  ])
  expect(twice.map(({ revision }) => revision)).toEqual([1, 1])
  expect((await leader.node.write(putApi('a', { key: 'k' }))).revision).toBe(1)
  await expect(leader.node.write(putApi('b', { key: 'k' }))).rejects.toMatchObject({
    code: 'IDEMPOTENCY_KEY_REUSED',
  })
  expect(leader.node.state.revision).toBe(1)
})

test('an invalid write changes nothing and adds no log entry', async () => {
  const nodes = await open(1)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('a'))
  const before = leader.node.status().commitIndex
  const missing = putApi('b', {
    action: {
      type: 'operations',
      operations: [
        {
          op: 'put',
          definition: {
            kind: 'Api',
            name: 'b',
            spec: { routes: [{ path: '/b' }], upstream: 'nowhere' },
          },
          ifRevision: null,
        },
      ],
    },
  })
  await expect(leader.node.write(missing)).rejects.toMatchObject({ code: 'INVALID_DEFINITION' })
  expect(leader.node.status().commitIndex).toBe(before)
  expect(leader.node.state.revision).toBe(1)
})

test('leadership is transferred on request, and the next leader accepts writes', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('a'))
  const next = await leader.node.membership.transferLeadership(null)
  expect(next).not.toBe(leader.name)
  const successor = await until('the successor leads', () =>
    nodes.find(({ name, node }) => name === next && node.isLeader),
  )
  expect((await successor.node.write(putApi('b'))).revision).toBe(2)
})

test('a leader that stops transfers leadership first, and the others continue immediately', async () => {
  const cluster = await foundCluster(3)
  const leader = await leaderOf(cluster.nodes)
  await leader.node.write(putApi('a'))
  await leader.stop()
  const rest = cluster.nodes.filter((node) => node !== leader)
  const successor = rest.find(({ node }) => node.isLeader)
  expect(successor).toBeDefined()
  expect((await successor?.node.write(putApi('b')))?.revision).toBe(2)
  close = async () => {
    await Promise.all(rest.map((node) => node.stop(0)))
  }
})

/** The leader of three nodes, cut off from the others but not yet aware of it. */
async function openCutOffLeader(): Promise<TestNode> {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('known'))
  for (const one of nodes) if (one !== leader) await one.transport.close()
  expect(leader.node.isLeader).toBe(true)
  return leader
}

function withoutRevision(definition: Definition): DefinitionInput {
  const { revision: _revision, createdRevision: _created, ...input } = definition
  return input
}

function putGuarded(name: string, ifRevision: number): WriteRequest {
  const write = putApi(name)
  const [operation] = write.action.type === 'operations' ? write.action.operations : []
  if (operation?.op !== 'put') throw new Error('putApi puts')
  return { ...write, action: { type: 'operations', operations: [{ ...operation, ifRevision }] } }
}

test('a guard does not fail because of an uncommitted write', async () => {
  const leader = await openCutOffLeader()
  const [inFlight, refused] = await Promise.allSettled([
    leader.node.write(putApi('a')),
    leader.node.write(putGuarded('a', 0)),
  ])
  expect(inFlight).toMatchObject({ status: 'rejected', reason: { code: 'WRITE_UNCERTAIN' } })
  expect(refused).toMatchObject({ status: 'rejected', reason: { code: 'NO_LEADER' } })
})

test('an isolated leader refuses nothing on the basis of its own state', async () => {
  const leader = await openCutOffLeader()
  const gone: WriteRequest = {
    ...putApi('a'),
    action: {
      type: 'operations',
      operations: [{ op: 'delete', kind: 'Api', name: 'a', ifRevision: null }],
    },
  }
  const unchanged: WriteRequest = {
    ...putApi('a'),
    action: { type: 'replace', definitions: [...leader.node.state.view()].map(withoutRevision) },
  }
  const answers = await Promise.allSettled(
    [putGuarded('known', 7), gone, unchanged].map((write) => leader.node.write(write)),
  )
  expect(answers.map((answer) => answer.status === 'rejected' && answer.reason.code)).toEqual(
    Array.from({ length: 3 }, () => 'NO_LEADER'),
  )
})

test('a pending write when its leader stops is reported as uncertain', async () => {
  const leader = await openCutOffLeader()
  const inFlight = leader.node.write(putApi('a'))
  await Promise.all([
    leader.node.stop(0),
    expect(inFlight).rejects.toMatchObject({ code: 'WRITE_UNCERTAIN' }),
  ])
})

test('a node that lost acknowledged entries stops and reports that', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  const { revision } = await leader.node.write(putApi('a'))
  const follower = nodes.find((node) => node !== leader)
  if (follower === undefined) throw new Error('no follower')
  await follower.node.waitForRevision(revision, 5_000)
  const { term, commitIndex } = leader.node.status()
  const heartbeat = { from: leader.node.self.id, to: follower.node.self.id, term, context: '' }
  // An older leader does not know this node's later entries.
  follower.node.onMessage({ ...heartbeat, type: 'heartbeat', term: term - 1, commit: 1_000 })
  follower.node.onMessage({ ...heartbeat, type: 'heartbeat', commit: commitIndex })
  expect(follower.fatal).toBe(null)
  follower.node.onMessage({ ...heartbeat, type: 'heartbeat', commit: commitIndex + 1_000 })
  await until('its end', () => follower.fatal !== null)
  expect(follower.fatal).toMatchObject({ code: 'STORAGE_CORRUPT' })
  // The node stores this, and refuses its next start.
  await expect(assertNothingLost(follower.store.notes)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
  })
  await expect(assertNothingLost(leader.store.notes)).resolves.toBe(undefined)
})

test('leadership can be transferred at any moment, also right after a check of the quorum', async () => {
  const nodes = await open(3)
  const leaders: string[] = []
  let leader = await leaderOf(nodes)
  for (let i = 0; i < 30; i++) {
    leaders.push(await leader.node.membership.transferLeadership(null))
    leader = await until('the next one leads', () =>
      nodes.find(({ name, node }) => name === leaders.at(-1) && node.isLeader),
    )
  }
  expect(leaders).toHaveLength(30)
})

test('pending writes during a leadership transfer are answered with their real result', async () => {
  const nodes = await open(3)
  const leader = await leaderOf(nodes)
  await leader.node.write(putApi('first'))
  const outcomes: string[] = []
  const writes: Promise<void>[] = []
  const over = new AbortController()
  const write = (name: string) => {
    writes.push(
      leader.node.write(putApi(name)).then(
        ({ revision }) => void outcomes.push(String(revision)),
        (error: unknown) => void outcomes.push(isRaftwayError(error) ? error.code : String(error)),
      ),
    )
  }
  for (let i = 0; i < 50; i++) write(`early-${i}`)
  await new Promise((resolve) => setImmediate(resolve))
  const handing = leader.node.handOver(2_000).finally(() => over.abort())
  for (let i = 0; !over.signal.aborted; i++) {
    write(`late-${i}`)
    await new Promise((resolve) => setImmediate(resolve))
  }
  await handing
  await Promise.all(writes)
  const acknowledged = outcomes.filter((outcome) => /^\d+$/.test(outcome))
  expect(acknowledged.length).toBeGreaterThanOrEqual(50)
  // Only writes that came during the transfer are refused. Clients send them to the next leader.
  const refusals = new Set(outcomes.filter((outcome) => !/^\d+$/.test(outcome)))
  for (const code of refusals) expect(['NOT_LEADER', 'NO_LEADER']).toContain(code)
  const next = await leaderOf(nodes)
  await next.node.readBarrier(5_000)
  expect(next.node.state.count).toBe(1 + acknowledged.length)
})

test('a restart continues from disk: state, revision, members and idempotency keys', async () => {
  const cluster = await foundCluster(1)
  const [one] = cluster.nodes
  if (one === undefined) throw new Error('no node')
  await leaderOf([one])
  await one.node.write(putApi('a', { key: 'k' }))
  await one.node.write(putApi('b'))
  const { hash } = one.node.state
  await one.stop()
  const prepared = await TestNode.prepare(cluster.dir, 'n1')
  const again = TestNode.begin(prepared, [])
  close = () => again.stop(0)
  await leaderOf([again])
  expect(again.node.state).toMatchObject({ revision: 2, hash, count: 2 })
  expect(again.node.status().members.map(({ name }) => name)).toEqual(['n1'])
  expect((await again.node.write(putApi('a', { key: 'k' }))).revision).toBe(1)
  expect((await again.node.write(putApi('c'))).revision).toBe(3)
})

test('a new node joins as a learner, gets the state by snapshot, and is promoted when it has caught up', async () => {
  const cluster = await foundCluster(1)
  const [one] = cluster.nodes
  if (one === undefined) throw new Error('no node')
  await leaderOf([one])
  for (let i = 0; i < 30; i++) await one.node.write(putApi(`a-${i}`))
  const fresh = await TestNode.prepare(cluster.dir, 'n2')
  const { body } = await fresh.transport.call(
    one.transport.address,
    { type: 'join', body: fresh.self },
    5_000,
  )
  expect(body).toMatchObject({ identity: { nodeId: fresh.self.id } })
  await fresh.store.saveIdentity({ clusterId: one.node.identity.clusterId, nodeId: fresh.self.id })
  const two = TestNode.begin(fresh, [one.node.self])
  close = async () => {
    await Promise.all([one.stop(0), two.stop(0)])
  }
  await two.node.waitForRevision(30, 5_000)
  expect(two.node.state.hash).toBe(one.node.state.hash)
  await until('two voters', () => one.node.status().members.every(({ role }) => role === 'voter'))
  expect(one.node.status().members.map(({ name }) => name)).toEqual(['n1', 'n2'])

  // Now a write needs both nodes. The history came with the snapshot.
  await one.node.write(putApi('both'))
  await two.node.waitForRevision(31, 5_000)
  const history = await two.node.state.history({ after: 0, upTo: 31, limit: 100 })
  expect(history.map(({ revision }) => revision)).toEqual(
    Array.from({ length: 31 }, (_, at) => at + 1),
  )

  // The node can be removed again. It then exits and reports the reason.
  const leader = await leaderOf([one, two])
  const other = leader === one ? two : one
  await leader.node.membership.remove(other.name)
  await until('the removed node ends', () => other.fatal)
  expect(String(other.fatal)).toContain('was removed from cluster')
  expect((await leader.node.write(putApi('alone'))).revision).toBe(32)
})

test('history can be read during writes, and contains every applied write', async () => {
  const nodes = await open(1)
  const leader = await leaderOf(nodes)
  const { state } = leader.node
  const writes = Array.from({ length: 20 }, async (_, at) => {
    for (let n = 0; n < 20; n++) {
      const { revision } = await leader.node.write(putApi(`w-${at}-${n}`))
      expect((await state.readHistory({ limit: 1 }))[0]?.revision).toBeGreaterThanOrEqual(revision)
      expect(await state.configAt(revision)).toHaveLength(revision)
    }
  })
  await Promise.all(writes)
})
