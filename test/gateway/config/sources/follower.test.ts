// @module-tag slow
/**
 * Goal: the replica always ends up equal to the control plane, whatever goes wrong with a watch. Method: real nodes
 * behind proxies that cause the faults, and a follower without workers.
 */
import { createServer, type AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ConfigFollower, type ConnectionStatus } from '#gateway/config/sources/follower.ts'
import { ConfigReplica, type Delta } from '#gateway/config/config-replica.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { VERSION } from '#shared/base/version.ts'
import { api, targets } from '../../support/definitions.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import type { NodeOptions } from '#test/nodes/node.ts'
import { CLUSTER_ID_HEADER, GATEWAY_ROOM_HEADER } from '#shared/protocols/watch-format.ts'
import { until } from '#test/kit/until.ts'

let node: WatchedNode
const closing: (() => void | Promise<void>)[] = []

beforeEach(async () => {
  node = await WatchedNode.start()
  closing.push(() => node.close())
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Following = {
  readonly replica: ConfigReplica
  readonly follower: ConfigFollower
  readonly deltas: { delta: Delta; isTrusted: boolean }[]
  readonly connections: ConnectionStatus[]
}

function follow(
  urls: readonly string[] = [node.url],
  replica = new ConfigReplica(),
  logger: Logger = SILENT,
): Following {
  const deltas: { delta: Delta; isTrusted: boolean }[] = []
  const connections: ConnectionStatus[] = []
  const options = { name: 'gw1', controlUrls: urls, labels: { zone: 'a' }, logger }
  const follower = new ConfigFollower(options, replica, {
    onDelta: (delta, isTrusted) => void deltas.push({ delta, isTrusted }),
    onConnection: (status) => void connections.push(status),
  })
  follower.start()
  closing.push(() => follower.stop())
  return { replica, follower, deltas, connections }
}

/** Another node with the same cluster id. It has a log of its own, so a test can give it changes that the first one lacks. */
async function another(options: NodeOptions = {}): Promise<WatchedNode> {
  const other = await WatchedNode.start(options)
  other.headers.set(CLUSTER_ID_HEADER, node.real.plane.identity?.clusterId ?? null)
  closing.push(() => other.close())
  return other
}

async function caughtUp(replica: ConfigReplica): Promise<void> {
  await until(`revision ${node.revision}`, () => replica.revision === node.revision)
  expect(replica.hash).toBe(node.hash)
}

const UPSTREAM = targets('http://127.0.0.1:9')
const A = api('a', '/a', UPSTREAM)
const B = api('b', '/b', UPSTREAM)
/** A node with these options refuses every watch. */
const FULL = { bounds: { watchersMax: 0 } }

test('receives a snapshot first, then each change', async () => {
  await node.put(A, B)
  const { replica, deltas } = follow()
  await caughtUp(replica)
  expect(replica.texts.size).toBe(2)
  await node.put(api('a', '/other', UPSTREAM))
  await caughtUp(replica)
  await node.delete('Api', 'b')
  await caughtUp(replica)
  expect(deltas.map(({ delta }) => delta.revision)).toEqual([1, 2, 3])
  expect([...replica.texts.keys()]).toEqual(['Api/a'])
  expect(node.watches[0]?.get('gateway')).toBe('gw1')
  expect(node.watches[0]?.get('label.zone')).toBe('a')
  expect(node.watches[0]?.has('from')).toBe(false)
})

test('suggests that the node may use TLS if it closes a plain connection', async () => {
  const server = createServer((socket) => socket.once('data', () => socket.destroy()))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  closing.push(() => void server.close())
  const { port } = server.address() as AddressInfo
  const { follower } = follow([`http://127.0.0.1:${port}`])
  await until('a reason', () => follower.status.reason !== null)
  expect(follower.status.reason).toContain('specify its address with https://')
})

test('an empty config is a valid config', async () => {
  const { replica } = follow()
  await until('the snapshot', () => replica.revision === 0)
  await node.put(A)
  await caughtUp(replica)
  expect(replica.texts.size).toBe(1)
})

test('continues where it was after the connection was interrupted', async () => {
  await node.put(A)
  const { replica, deltas, connections } = follow()
  await caughtUp(replica)
  node.cut()
  await until('the cut to be noticed', () => connections.at(-1)?.isConnected === false)
  await node.put(B)
  await caughtUp(replica)
  expect(node.watches[1]?.get('from')).toBe('1')
  expect(deltas.map(({ delta }) => delta.revision)).toEqual([1, 2])
})

test('reconnects to a node that was down, and reports since when it was disconnected', async () => {
  const startedMs = Date.now()
  await node.put(A)
  const { replica, follower } = follow()
  await caughtUp(replica)
  node.disconnect()
  await until('the loss', () => !follower.status.isConnected)
  const { lastConnectedAtMs } = follower.status
  expect(lastConnectedAtMs).toBeGreaterThanOrEqual(startedMs)
  expect(lastConnectedAtMs).toBeLessThanOrEqual(Date.now())
  await node.put(B)
  await node.reconnect()
  await caughtUp(replica)
  expect(follower.status.isConnected).toBe(true)
})

test('after a compacted revision it receives a snapshot, and applies only the differences', async () => {
  const retention = { historyRevisions: 0, historyMs: 0, historyCheckMs: 10 }
  await node.restart({ retention, bounds: { groupChangesBytesMax: 1 } })
  await node.put(A, B)
  const { replica, deltas } = follow()
  await caughtUp(replica)
  node.disconnect()
  await node.put(api('a', '/new', UPSTREAM))
  await node.delete('Api', 'b')
  await until('the compaction', () => node.real.state.compactedRevision === 3)
  await node.reconnect()
  await caughtUp(replica)
  expect(deltas.at(-1)?.delta.puts).toHaveLength(1)
  expect(deltas.at(-1)?.delta.deletes).toEqual([{ kind: 'Api', name: 'b' }])
})

test('a config with a wrong hash is never applied, and is repaired by a snapshot', async () => {
  await node.put(A)
  const { replica, deltas } = follow()
  await caughtUp(replica)
  node.spoilNextHash()
  await node.put(B)
  await caughtUp(replica)
  expect(node.watches[1]?.has('from')).toBe(false)
  expect(deltas).toHaveLength(2)
  expect(deltas[1]?.delta.hash).toBe(node.hash)
})

test('invalid lines end the watch, and a new one starts', async () => {
  await node.put(A)
  const { replica } = follow()
  await caughtUp(replica)
  node.inject({ type: 'change', revision: 2, hash: 'zz', changes: [] })
  await until('another watch', () => node.watches.length === 2)
  await node.put(B)
  await caughtUp(replica)
  expect(replica.texts.size).toBe(2)
})

test('lines of a newer protocol are ignored', async () => {
  await node.put(A)
  const { replica } = follow()
  await caughtUp(replica)
  node.inject({ type: 'weather', revision: 5 })
  await node.put(B)
  await caughtUp(replica)
  expect(node.watches).toHaveLength(1)
})

test('switches to the next node immediately', async () => {
  const other = await another()
  await node.put(A)
  await other.put(A)
  const { replica, follower } = follow([node.url, other.url])
  await caughtUp(replica)
  node.disconnect()
  await other.put(B)
  await until('the other node', () => replica.revision === 2)
  expect(follower.status.url).toBe(other.url)
  expect(other.watches[0]?.get('from')).toBe('1')
})

test('skips a node that refuses watches', async () => {
  const other = await another()
  await node.restart(FULL)
  await other.put(A)
  const { replica, follower } = follow([node.url, other.url])
  await until('the other node', () => replica.revision === 1)
  expect(follower.status.url).toBe(other.url)
})

test('does not follow an older node, unless the node says that it was restored', async () => {
  await node.put(A)
  const replica = new ConfigReplica()
  replica.restore({ revision: 40, hash: '0'.repeat(64), texts: new Map() })
  follow([node.url], replica)
  // Revision 40 does not exist in this cluster, so the node responds with `compacted`.
  await caughtUp(replica)
  expect(replica.revision).toBe(1)
})

test('reports to the watched node immediately, and merges reports that wait', async () => {
  await node.put(A)
  const { replica, follower } = follow()
  await caughtUp(replica)
  const report = { hash: replica.hash, version: VERSION, quarantined: [] }
  for (let revision = 1; revision <= 50; revision++) follower.report({ ...report, revision })
  await node.reported(50)
  expect(node.reports.length).toBeLessThan(10)
})

test('trusts only nodes of the same version', async () => {
  await node.put(A)
  node.claimNewerVersion()
  const first = follow()
  await caughtUp(first.replica)
  node.headers.clear()
  const second = follow()
  await caughtUp(second.replica)
  expect(first.deltas[0]?.isTrusted).toBe(false)
  expect(second.deltas[0]?.isTrusted).toBe(true)
})

test('a stopped follower receives nothing more', async () => {
  await node.put(A)
  const { replica, follower } = follow()
  await caughtUp(replica)
  follower.stop()
  await until('the end of the watch', () => node.watchers === 0)
  await node.put(B)
  node.cut()
  expect(replica.revision).toBe(1)
  expect(node.watches).toHaveLength(1)
})

test('does not follow a watch in a later format, and keeps serving its config', async () => {
  await node.put(A)
  const { replica } = follow()
  await caughtUp(replica)
  const { revision, hash } = replica
  node.headers.set('raftway-watch-format', '2')
  node.disconnect()
  await node.put(B)
  await node.reconnect()
  const before = node.watches.length
  await until('the gateway has tried again', () => node.watches.length > before + 1)
  expect({ revision: replica.revision, hash: replica.hash }).toEqual({ revision, hash })
  // A node with a known format is followed again.
  node.headers.clear()
  await caughtUp(replica)
})

test('leaves a node that may miss changes for one that follows the cluster', async () => {
  const other = await another()
  for (const each of [node, other]) await each.put(A)
  other.refusals.set('readyz', 503)
  const { replica, follower, connections } = follow([node.url, other.url])
  await caughtUp(replica)
  const stale = { type: 'bookmark', revision: 1, stale: 'no leader is known' } as const
  node.inject(stale)
  await until('the other node to be asked', () => other.readinessChecks > 1)
  // No node follows the cluster: the gateway stays, and accepts what this node has.
  await node.put(B)
  await caughtUp(replica)
  expect(node.watches).toHaveLength(1)
  await other.put(B)
  await other.put(api('c', '/c', UPSTREAM))
  other.refusals.clear()
  await until('the change that only the other node has', () => replica.revision === 3)
  expect(follower.status.url).toBe(other.url)
  expect(connections.every(({ isConnected }) => isConnected)).toBe(true)
  await until('the end of the first watch', () => node.watchers === 0)
})

test('leaves a node that is frozen or behind a cut cable after the first unanswered report', async () => {
  const other = await another()
  for (const each of [node, other]) await each.put(A)
  const { replica, follower } = follow([node.url, other.url])
  await caughtUp(replica)
  node.hold()
  await other.put(B)
  follower.report({ revision: 1, hash: replica.hash, version: VERSION, quarantined: [] })
  await until('the change that only the other node has', () => replica.revision === 2)
  expect(follower.status.url).toBe(other.url)
})

test('one address may lead to another node', async () => {
  await node.put(A)
  const { replica } = follow()
  await caughtUp(replica)
  node.inject({ type: 'bookmark', revision: 1, stale: 'no leader is known' })
  await until('another watch', () => node.watches.length === 2)
  expect(node.watches[1]?.get('from')).toBe('1')
})

test('stays with a node that follows the cluster again', async () => {
  const other = await another()
  other.refusals.set('readyz', 503)
  await node.put(A)
  const { replica } = follow([node.url, other.url])
  await caughtUp(replica)
  node.inject({ type: 'bookmark', revision: 1, stale: 'no leader is known' })
  await until('the other node to be asked', () => other.readinessChecks > 0)
  node.inject({ type: 'bookmark', revision: 1 })
  await node.put(B)
  await caughtUp(replica)
  other.refusals.clear()
  const { readinessChecks } = other
  node.cut()
  await until('a watch of the next node', () => other.watches.length === 1)
  expect(other.readinessChecks).toBe(readinessChecks)
})

test('leaves a crowded node for one with capacity, and stays if there is none', async () => {
  const other = await another()
  other.headers.set(GATEWAY_ROOM_HEADER, null)
  for (const each of [node, other]) await each.put(A)
  const { replica, follower, connections } = follow([node.url, other.url])
  await caughtUp(replica)
  node.inject({ type: 'crowded' })
  await until('the other node to be asked', () => other.readinessChecks === 1)
  await node.put(B)
  await caughtUp(replica)
  expect(node.watches).toHaveLength(1)
  await other.put(B)
  other.headers.set(GATEWAY_ROOM_HEADER, 'yes')
  await until('the other node', () => {
    node.inject({ type: 'crowded' })
    return follower.status.url === other.url
  })
  expect(other.watches[0]?.get('from')).toBe('2')
  expect(connections.every(({ isConnected }) => isConnected)).toBe(true)
})

test('stays with the only node it knows, however crowded', async () => {
  node.headers.set(GATEWAY_ROOM_HEADER, null)
  await node.put(A)
  const { replica } = follow()
  await caughtUp(replica)
  for (let times = 1; times <= 2; times++) {
    await until('the node to be asked', () => {
      node.inject({ type: 'crowded' })
      return node.readinessChecks >= times
    })
  }
  await node.put(B)
  await caughtUp(replica)
  expect(node.watches).toHaveLength(1)
})

test('leaves a crowded node that falls behind for one that follows the cluster', async () => {
  const other = await another()
  other.headers.set(GATEWAY_ROOM_HEADER, null)
  for (const each of [node, other]) await each.put(A)
  const { replica, follower } = follow([node.url, other.url])
  await caughtUp(replica)
  node.inject({ type: 'crowded' })
  node.inject({ type: 'bookmark', revision: 1, stale: 'no leader is known' })
  await until('the other node', () => follower.status.url === other.url)
  expect(other.watches).toHaveLength(1)
})

test('reports why no config arrives', async () => {
  const mute = await another()
  mute.hold()
  await node.restart(FULL)
  const warnings: string[] = []
  const logger: Logger = {
    ...SILENT,
    warn: (fields, message) => void warnings.push(`${JSON.stringify(fields)} ${message}`),
  }
  for (const { url } of [node, mute]) follow([url], new ConfigReplica(), logger)
  await until('both reasons', () => warnings.length === 2)
  expect(warnings.join('\n')).toMatch(/503 .*OVERLOADED.* no config has been received yet/)
  expect(warnings.join('\n')).toMatch(
    /the watch is open, but .* a proxy .* no config has been received yet/,
  )
})

test('warns only if no node returns for a long time', async () => {
  const told: string[] = []
  const logger: Logger = { ...SILENT, warn: (_, message) => void told.push(message) }
  const { connections } = follow([node.url], new ConfigReplica(), logger)
  await until('the watch', () => connections.at(-1)?.isConnected)
  vi.useFakeTimers({ toFake: ['Date'] })
  closing.push(() => void vi.useRealTimers())
  node.disconnect()
  await until('the end of the watch', () => connections.at(-1)?.isConnected === false)
  expect(told).toEqual([])
  vi.setSystemTime(Date.now() + 31_000)
  await until('the warning', () => told.length > 0)
  expect(told).toEqual(['no node can be watched; still serving'])
})
