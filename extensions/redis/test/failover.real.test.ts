/**
 * Goal: limits are exact again after a failover or a slot migration, nothing counts twice, and recovery is only reported when it is
 * true. Method: real Valkey clusters and Sentinels, whose primaries the test kills and freezes under load.
 * `npm run bench -- redis-failover` measures the times.
 */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { connect, createServer, type AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import type { StoreCharge } from '#gateway/callers/limits/limit-store.ts'
import { hashSlot } from '../client/topology.ts'
import { benchOf } from '#test/gateway/support/plugin-bench.ts'
import { needs } from '#test/skips/needs.ts'
import {
  keyOnShard,
  openCluster,
  openSentinels,
  promoted,
  synchronized,
  type Deployment,
} from './redis-deployments.ts'
import { admitted, charge, CONCURRENT, connectTo } from './redis-charges.ts'
import { RedisServer, type TestLimits } from './redis-server.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { until } from '#test/kit/until.ts'

const MANY = 1e9
/** Short, so that a frozen primary is noticed before its failover. */
const ANSWER_MS = 1_000

async function opened(
  open: typeof openCluster,
): Promise<Deployment & { readonly replica: RedisServer }> {
  const deployment = await open({ program: 'valkey-server', hasReplica: true })
  onTestFinished(() => deployment.close())
  if (deployment.replica === null) throw new Error('there is no replica')
  return { ...deployment, replica: deployment.replica }
}

/** Sends charges from several clients until `stop`, which returns how many were sent and how many got no decision. */
function load({ limits }: TestLimits, charges: readonly StoreCharge[]) {
  const counts = { sent: 0, undecided: 0 }
  const stopped = new AbortController()
  const clients = Array.from({ length: 4 }, async () => {
    while (!stopped.signal.aborted) {
      counts.sent += 1
      const decision = await limits.decide(charges)
      if (decision === null || decision.states.includes(null)) counts.undecided += 1
      await new Promise((resolve) => setTimeout(resolve, 1))
    }
  })
  const stop = async (): Promise<typeof counts> => {
    stopped.abort()
    await Promise.all(clients)
    return counts
  }
  onTestFinished(async () => void (await stop()))
  return { counts, stop }
}

async function countOf({ limits }: TestLimits, counted: StoreCharge): Promise<number> {
  const decision = await limits.decide([{ ...counted, cost: 0 }])
  return counted.rule.limit - (decision?.states[0]?.remaining ?? Number.NaN)
}

describe('a failover', needs('valkey-server'), () => {
  test.for([
    ['cluster', 'killed'],
    ['cluster', 'frozen'],
    ['cluster', 'replaced as planned'],
    ['Sentinel', 'killed'],
    ['Sentinel', 'frozen'],
    ['Sentinel', 'replaced as planned'],
  ] as const)('leaves limits exact: a %s primary is %s', async ([mode, fault]) => {
    const { url, primaries, replica, sentinels } = await opened(
      mode === 'cluster' ? openCluster : openSentinels,
    )
    const [one, other] = [await connectTo(url, ANSWER_MS), await connectTo(url)]
    const on = (name: string, limit: number, more = {}): StoreCharge =>
      charge(limit, more, keyOnShard(0, name))
    const [five, busy, slow] = [on('five', 5), on('busy', MANY), on('slow', 2, CONCURRENT)]
    expect(await admitted(one.limits, five, 2)).toBe(2)
    const [ending] = [await one.limits.decide([slow]), await one.limits.decide([slow])]
    await synchronized(primaries[0])
    const traffic = load(one, [busy])
    const elsewhere = charge(MANY, {}, keyOnShard(1, 'busy'))
    const bystanders = mode === 'cluster' ? load(other, [elsewhere]) : null
    await until('there is load', () => traffic.counts.sent > 50)

    if (fault === 'killed') await primaries[0].kill()
    else if (fault === 'frozen') primaries[0].signal('SIGSTOP')
    else if (mode === 'cluster') await replica.client.call('CLUSTER', 'FAILOVER')
    else await sentinels[1]?.client.call('SENTINEL', 'FAILOVER', 'limits')
    if (fault !== 'replaced as planned') ending?.release?.()
    await promoted(replica)
    if (fault === 'replaced as planned') ending?.release?.()
    for (const [at, { limits }] of [one, other].entries()) {
      const probe = on(`probe${at}`, MANY)
      await until('the new primary is used', async () => {
        await limits.decide([probe])
        return (await replica.client.exists(probe.key)) === 1
      })
    }
    // Sentinels demote the old primary only after 8 s. Gateways must not need its errors to notice.
    const isSilent = mode === 'Sentinel' && fault === 'replaced as planned'
    expect(isSilent ? (await primaries[0].client.role())[0] : 'master').toBe('master')
    primaries[0].signal('SIGCONT')

    const passed = await Promise.all([one, other].map(({ limits }) => admitted(limits, five, 60)))
    expect(passed.reduce((sum, each) => sum + each)).toBe(3)
    await until('recovery', () => (one.troubles.at(-1) ?? null) === null)
    expect(one.troubles.length > 0 || fault === 'replaced as planned').toBe(true)
    await expect.poll(() => replica.client.zcard(slow.key)).toBe(1)
    await traffic.stop()
    // Some counts are lost, and none may be doubled. So only requests with a decision, and one per client in flight, may count.
    const { sent, undecided } = traffic.counts
    expect(await countOf(one, busy)).toBeLessThanOrEqual(sent - Math.max(0, undecided - 8))
    if (bystanders === null) return
    const counts = await bystanders.stop()
    expect([counts.undecided, await countOf(one, elsewhere)]).toEqual([0, counts.sent])
  })

  test('is followed although the Sentinel of the URL is frozen', async () => {
    const { url, primaries, replica, sentinels } = await opened(openSentinels)
    const { limits } = await connectTo(url)
    sentinels[0]?.signal('SIGSTOP')
    await primaries[0].kill()
    await promoted(replica)
    await until('it is used', async () => (await limits.decide([charge(MANY)])) !== null)
    expect(await admitted(limits, charge(5, {}, 'five'), 119)).toBe(5)
  })
})

describe('a cluster', needs('valkey-server'), () => {
  test('with a dead shard enforces the limits of the others, and reports no recovery', async () => {
    const cluster = await openCluster({ program: 'valkey-server' })
    onTestFinished(() => cluster.close())
    const link = await connectTo(cluster.url)
    const [dead, alive] = [charge(9, {}, keyOnShard(0, 'k')), charge(2, {}, keyOnShard(1, 'k'))]
    const bench = await benchOf(
      { plugins: { 'rate-limit': { limits: [limitBy('A', 'open'), limitBy('B', 'closed')] } } },
      { limitStore: link.limits },
      [],
    )
    // Find a header value for the first shard, and one for another.
    const values: Record<'dead' | 'alive', string> = { dead: '', alive: '' }
    for (let value = 0; values.dead === '' || values.alive === ''; value++) {
      await cluster.primaries[0].client.flushall()
      await bench.get(`A: ${value}`, `B: ${value}`)
      values[(await cluster.primaries[0].client.dbsize()) > 0 ? 'dead' : 'alive'] = `${value}`
    }
    await cluster.primaries[0].kill()

    const refused = await bench.get(`A: ${values.alive}`, `B: ${values.dead}`)
    expect([refused.status, refused.head]).toEqual([
      429,
      expect.stringMatching(/RateLimit: "A";r=8;t=\d+\r/),
    ])
    const passed = await bench.get(`A: ${values.dead}`, `B: ${values.alive}`)
    expect([passed.status, passed.head]).toEqual([
      200,
      expect.stringMatching(/RateLimit: "B";r=7;t=\d+\r/),
    ])
    expect(bench.worker.slots[SLOT.limitsUncounted]).toBe(2)
    const refusing: unknown[] = []
    for (let i = 0; i < 3; i++) refusing.push((await link.limits.decide([dead, alive]))?.refusing)
    expect(refusing).toEqual([-1, -1, 1])

    const traffic = load(link, [charge(MANY, {}, keyOnShard(1, 'busy'))])
    await until('scripts have succeeded elsewhere for seconds', () => traffic.counts.sent > 8_000)
    expect([traffic.counts.undecided, link.troubles.length]).toEqual([0, 1])
    await cluster.primaries[0].start()
    await until('recovery', () => link.troubles.length === 2)
    expect(await admitted(link.limits, dead, 10)).toBe(9)
  })

  test('works with the ACL of the guide, which allows only the keys of counters', async () => {
    const cluster = await openCluster({ program: 'valkey-server' })
    onTestFinished(() => cluster.close())
    const guide = await readFile(new URL('../../../docs/operate/redis.md', import.meta.url), 'utf8')
    const rules = /^ACL (SETUSER .*)$/m.exec(guide)?.[1]?.split(' ') ?? []
    for (const { client } of cluster.primaries) await client.call('ACL', ...rules)
    const { limits, troubles } = await connectTo(cluster.url.replace('//', '//raftway:PASSWORD@'))
    const charges = [charge(1, CONCURRENT, 'raftway:{a}:a'), charge(2, {}, 'raftway:{b}:b')]
    const refusing: unknown[] = []
    for (let i = 0; i < 4; i++) {
      const decision = await limits.decide(charges)
      decision?.release?.()
      refusing.push(decision?.refusing)
    }
    expect([refusing, troubles]).toEqual([[-1, -1, 1, 1], []])
    // The same server may be a store of definitions with the prefix `raftway`.
    const write = ['HSET', 'raftway:definitions', 'head', '']
    const { client } = cluster.primaries[0]
    expect(await client.call('ACL', 'DRYRUN', 'raftway', ...write)).toMatch(/no permissions/)
  })

  test('counts exactly while a slot migrates, with keys on both sides', async () => {
    const { url, primaries } = await opened(openCluster)
    const [{ client: source }, target] = primaries
    if (target === undefined) throw new Error('there is only one primary')
    const link = await connectTo(url)
    const on = (name: string, limit = MANY): StoreCharge => charge(limit, {}, keyOnShard(0, name))
    const charges = [on('a'), on('b')] as const
    const slot = hashSlot(charges[0].key)
    expect(await source.cluster('KEYSLOT', charges[0].key)).toBe(slot)
    const traffic = load(link, charges)
    const step = async (action: Promise<unknown>): Promise<void> => {
      await action
      const { sent } = traffic.counts
      await until('more requests', () => traffic.counts.sent > sent + 40)
    }
    const [from, to] = [await source.cluster('MYID'), await target.client.cluster('MYID')]
    await step(target.client.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from))
    await step(source.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to))
    const fresh = Array.from({ length: 9 }, () => link.limits.decide([on('c', 5), on('d', 3)]))
    expect((await Promise.all(fresh)).filter((each) => each?.refusing === -1)).toHaveLength(3)
    for (const key of await source.cluster('GETKEYSINSLOT', slot, 10))
      await step(source.call('MIGRATE', '127.0.0.1', target.port, key, 0, 5_000))
    for (const { client } of [target, primaries[0]])
      await step(client.call('CLUSTER', 'SETSLOT', slot, 'NODE', to))
    const { sent, undecided } = await traffic.stop()
    const counts = await Promise.all([...charges, on('c', 5)].map((each) => countOf(link, each)))
    expect([undecided, counts, link.troubles]).toEqual([0, [sent, sent, 3], []])
  })
})

function limitBy(header: string, onFailure: 'open' | 'closed') {
  const window = { limit: 9, window: `${longWindowMs()}ms`, scope: 'cluster' } as const
  return { name: header, by: { header }, onFailure, ...window }
}

for (const program of ['old-redis', 'valkey-server'] as const) {
  test(`a name that moves to a new primary is followed: ${program}`, needs(program), async () => {
    const [old, next] = [
      await RedisServer.openWith({ program }),
      await RedisServer.openWith({ program }),
    ]
    let current = old
    let connections = 0
    const name = createServer((socket) => {
      connections += 1
      const upstream = connect(current.port, '127.0.0.1').on('error', () => socket.destroy())
      socket
        .on('error', () => upstream.destroy())
        .pipe(upstream)
        .pipe(socket)
    }).listen(0, '127.0.0.1')
    onTestFinished(async () => {
      name.close()
      await Promise.all([old.close(), next.close()])
    })
    await once(name, 'listening')
    const { limits, troubles } = await connectTo(
      `redis://127.0.0.1:${(name.address() as AddressInfo).port}`,
    )
    await old.client.replicaof('127.0.0.1', next.port)
    expect(await limits.decide([charge(5)])).toBeNull()
    // Without requests, only the link's own script can find out that the server is still a replica.
    await until('it has connected again twice', () => connections >= 5)
    expect(troubles).toEqual([expect.stringContaining('read-only replica')])
    current = next
    await until('recovery', () => troubles.length === 2)
    expect(await admitted(limits, charge(5), 119)).toBe(5)
  })
}
