// The test of the replica checks each line by its type. Messages show failed responses.
// @module-tag slow
/* oxlint-disable vitest/no-conditional-expect, vitest/valid-expect */
import { connect, type Socket } from 'node:net'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { Random } from '#shared/base/random.ts'
import type { WatchLine } from '#shared/protocols/watch-protocol.ts'
import { checkWatch, type WatchEvent } from '#test/checkers/watch-history.ts'
import { apiSpec, call, TestWatch, type Line } from '#test/conformance/api-client.ts'
import { startNginx } from '#test/gateway/smuggling/fronts.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { startRelayed, type Network } from '#test/nodes/network.ts'
import type { NodeOptions } from '#test/nodes/node.ts'
import { until } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'

let running: Cluster
const watches: TestWatch[] = []
const sockets: Socket[] = []

afterEach(async () => {
  vi.restoreAllMocks()
  for (const watch of watches.splice(0)) watch.close()
  for (const socket of sockets.splice(0)) socket.destroy()
  await running.close()
})

/** Starts three nodes, so that one of them can lag. */
async function startWithRelays(options: NodeOptions = {}): Promise<Network> {
  const relayed = await startRelayed(3, options)
  running = relayed
  return relayed.network
}

async function open(query = '', at = 0): Promise<TestWatch> {
  const watch = await TestWatch.open(running.url(at), query)
  watches.push(watch)
  return watch
}

async function putApi(name: string, labels: object = {}): Promise<number> {
  return (await put(running.url(0), `apis/${name}`, apiSpec(name), { labels })).body.revision
}

/** A watcher that reads nothing until it is resumed. */
async function openDeaf(): Promise<{ readonly socket: Socket; readonly text: () => string }> {
  const socket = connect({ port: Number(new URL(running.url(0)).port), host: '127.0.0.1' })
  sockets.push(socket)
  let text = ''
  socket.pause()
  socket.on('data', (data) => {
    text += data.toString()
  })
  socket.on('error', () => {})
  socket.write('GET /v1/watch HTTP/1.1\r\nHost: localhost\r\n\r\n')
  await until(async () => (await metric('raftway_watchers')) > 0)
  return { socket, text: () => text }
}

async function metric(name: string): Promise<number> {
  const { text } = await call(running.url(0), 'GET /metrics')
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1] ?? Number.NaN)
}

/** Definitions of about a megabyte each, to fill the socket buffers of the system. */
async function putLarge(count: number): Promise<void> {
  const routes = Array.from({ length: 900 }, (_, i) => ({ path: `/${i}/${'x'.repeat(1_000)}` }))
  const spec = { ...apiSpec('large'), routes }
  for (let i = 0; i < count; i++) {
    const labels = { after: String(running.node(0).state.revision) }
    const reply = await call(running.url(0), 'PUT /v1/apis/large', { json: { labels, spec } })
    expect(reply.status).toBeLessThan(300)
  }
}

test('a definition is encoded once, for its hash, the log, all watchers, the disk and the response', async () => {
  running = await startCluster(1)
  const all = await Promise.all(Array.from({ length: 50 }, () => open()))
  for (const watch of all) await watch.nextOf('snapshot-end')
  const spy = vi.spyOn(JSON, 'stringify')
  const revision = await putApi('once')
  // This history is read from disk.
  await call(running.url(0), 'GET /v1/history?kind=Api&name=once')
  const encoded = spy.mock.calls.filter(
    ([value, , space]) => value?.name === 'once' && 'spec' in value && space === undefined,
  )
  expect(encoded).toHaveLength(1)
  expect(spy.mock.calls.filter(([value]) => value?.type === 'change')).toEqual([])
  for (const watch of all) expect((await watch.nextOf('change')).revision).toBe(revision)
})

test('watches that start together share one snapshot text', async () => {
  running = await startCluster(1)
  for (let i = 0; i < 20; i++) await putApi(`shared-${i}`)
  const spy = vi.spyOn(JSON, 'stringify')
  const all = await Promise.all(Array.from({ length: 10 }, () => open()))
  for (const watch of all) {
    const { count, revision } = await watch.next()
    expect(count).toBe(20)
    await watch.nextOf('snapshot-end')
    expect(watch.lines.filter(({ type }: Line) => type === 'definition')).toHaveLength(20)
    expect(watch.lines.at(-1).revision).toBe(revision)
  }
  // The snapshot uses the text from the write. Meanwhile the node may write its definition files, which are indented.
  const encoded = spy.mock.calls.filter(
    ([value, , space]) => value?.kind === 'Api' && space === undefined,
  )
  expect(encoded).toEqual([])
})

test('bookmarks are sent periodically, and name a revision that was delivered', async () => {
  running = await startCluster(1, { bounds: { bookmarkMs: 40 } })
  const watch = await open()
  const first = await watch.nextOf('bookmark')
  expect(first).toEqual({ type: 'bookmark', revision: 0 })
  const revision = await putApi('marked')
  expect((await watch.nextOf('change')).revision).toBe(revision)
  expect(await watch.nextOf('bookmark')).toEqual({ type: 'bookmark', revision })
})

test('changes that are no longer in memory are replayed from history, with the same hashes', async () => {
  running = await startCluster(1, { bounds: { recentChangesBytesMax: 1_000 } })
  const live = await open()
  await live.nextOf('snapshot-end')
  const expected: Line[] = []
  for (let i = 0; i < 40; i++) {
    if (i % 5 === 4) await call(running.url(0), `DELETE /v1/apis/replayed-${(i % 3) + 1}`)
    else await putApi(`replayed-${i % 3}`, { i: String(i) })
  }
  await until(() => live.lines.at(-1)?.revision === running.node(0).state.revision)
  expected.push(...live.lines.filter(({ type }: Line) => type === 'change'))
  expect(expected.length).toBeGreaterThan(30)
  for (const from of [0, 7, expected.length - 1]) {
    const watch = await open(`?from=${from}`)
    const seen: Line[] = []
    while (seen.length < expected.length - from) seen.push(await watch.next())
    expect(seen).toEqual(expected.slice(from))
  }
})

test('a gateway that is far behind gets a snapshot, and other watchers get each change', async () => {
  running = await startCluster(1, {
    bounds: { recentChangesBytesMax: 1_000, groupChangesBytesMax: 10_000 },
  })
  await open('?gateway=present')
  for (let i = 0; i < 30; i++) await putApi(`far-${i}`)
  for (let i = 0; i < 60; i++) await putApi('often', { i: String(i) })
  const { revision, hash } = running.node(0).state
  const gateway = await open('?gateway=far-behind&from=2')
  expect(await gateway.next()).toMatchObject({ type: 'compacted' })
  expect(await gateway.next()).toEqual({ type: 'snapshot', revision, count: 31 })
  expect(await gateway.nextOf('snapshot-end')).toMatchObject({ revision, hash })
  const near = await open(`?gateway=near&from=${revision - 10}`)
  const person = await open('?from=2')
  const next = await putApi('often')
  expect(await gateway.next()).toMatchObject({ type: 'change', revision: next })
  for (let at = revision - 9; at <= next; at++) {
    expect(await near.next()).toMatchObject({ type: 'change', revision: at })
  }
  for (let at = 3; at <= next; at++) {
    expect(await person.next()).toMatchObject({ type: 'change', revision: at })
  }
})

test('gateways that reconnect during writes share one large snapshot, and a new gateway gets the newest one', async () => {
  running = await startCluster(1, { bounds: { recentChangesBytesMax: 1_000 } })
  for (const port of [9_001, 9_002, 9_003]) {
    const spec = { targets: [{ url: `http://127.0.0.1:${port}` }] }
    const operations = Array.from({ length: 1_000 }, (_, i) => {
      return { op: 'put', kind: 'Upstream', name: `u${i}`, spec }
    })
    const reply = await call(running.url(0), 'POST /v1/transactions', { json: { operations } })
    expect(reply.status, reply.text).toBe(200)
  }
  await putApi('before')
  const first = await open('?gateway=g1&from=1')
  expect(await first.nextOf('snapshot')).toMatchObject({ revision: 4 })
  await putApi('meanwhile')
  const second = await open('?gateway=g2&from=1')
  expect(await second.nextOf('snapshot')).toMatchObject({ revision: 4 })
  expect(await second.nextOf('change')).toMatchObject({ revision: 5 })
  const fresh = await open('?gateway=g3')
  expect(await fresh.nextOf('snapshot')).toMatchObject({ revision: 5 })
})

test('watches that catch up together share one replay text', async () => {
  running = await startCluster(1, { bounds: { recentChangesBytesMax: 1, replayRevisions: 10 } })
  for (let i = 0; i < 200; i++) await putApi(`many-${i % 5}`, { i: String(i) })
  const history = vi.spyOn(running.node(0).state, 'history')
  const follow = async (from: number): Promise<void> => {
    const watch = await open(`?from=${from}`)
    for (let at = from + 1; at <= 200; at++) expect((await watch.next()).revision).toBe(at)
  }
  await Promise.all([0, 0, 3, 1, 0, 25, 0, 2, 0, 0].map(follow))
  // The replay reads each revision once, in 20 pages. Watches that start within a page cause a few more reads.
  expect(history.mock.calls.length).toBeLessThan(25)
})

test('a watch from a compacted revision reports that, then sends a snapshot', async () => {
  const retention = { historyRevisions: 5, historyMs: 0, historyCheckMs: 10 }
  running = await startCluster(1, { bounds: { recentChangesBytesMax: 1 }, retention })
  for (let i = 0; i < 10; i++) await putApi('compacted', { i: String(i) })
  await until(() => running.node(0).state.compactedRevision === 5)
  const kept = await open('?from=5')
  expect((await kept.next()).revision).toBe(6)
  const watch = await open('?from=4')
  expect(await watch.next()).toEqual({ type: 'compacted', revision: 5 })
  expect(await watch.next()).toEqual({ type: 'snapshot', revision: 10, count: 1 })
  await watch.nextOf('snapshot-end')
  const revision = await putApi('compacted')
  expect((await watch.nextOf('change')).revision).toBe(revision)
})

test('when a snapshot replaces the state, every open watch starts again in its stream', async () => {
  const network = await startWithRelays({ bounds: { bookmarkMs: 3_600_000 } })
  const watch = await open('', 1)
  await watch.nextOf('snapshot-end')
  await network.hold(1)
  await putApi('reset-a')
  await putApi('reset-b')
  await network.releaseWithSnapshot(1)
  expect(await watch.next()).toEqual({ type: 'compacted', revision: 2 })
  expect(await watch.next()).toEqual({ type: 'snapshot', revision: 2, count: 2 })
  const end = await watch.nextOf('snapshot-end')
  expect(end.hash).toBe(running.node(0).state.hash)
  const revision = await putApi('reset-c')
  expect(await watch.next()).toMatchObject({ type: 'change', revision })
})

test('a watch from a revision that this node has not applied yet waits for it', async () => {
  const network = await startWithRelays()
  await network.hold(1)
  await putApi('ahead-a')
  const barriers = vi.spyOn(running.node(1).plane.node, 'readBarrier')
  const opening = open('?from=1', 1)
  await until(() => barriers.mock.calls.length > 0)
  network.release(1)
  const watch = await opening
  const revision = await putApi('ahead-b')
  expect(await watch.next()).toMatchObject({ type: 'change', revision })
})

test('a gateway gets the newest revision of the cluster, also from a node that lags', async () => {
  const network = await startWithRelays()
  await network.hold(1)
  const revision = await putApi('revoked')
  const barriers = vi.spyOn(running.node(1).plane.node, 'readBarrier')
  const answer = fetch(`${running.url(1)}/v1/watch?gateway=gw1&from=0`)
  await until(() => barriers.mock.calls.length > 0)
  network.release(1)
  const { headers, body } = await answer
  expect(headers.get('Raftway-Revision')).toBe(String(revision))
  await body?.cancel()
})

test('only the live watcher that falls behind is disconnected, with the reason', async () => {
  running = await startCluster(1, { bounds: { watcherQueueBytesMax: 2_000_000 } })
  const good = await open()
  await good.nextOf('snapshot-end')
  const { socket, text } = await openDeaf()
  await until(async () => (await metric('raftway_watchers')) === 2)
  let written = 0
  for (; written < 60 && (await metric('raftway_watchers_cut_off_total')) === 0; written++) {
    await putLarge(1)
  }
  expect(await metric('raftway_watchers_cut_off_total')).toBe(1)
  socket.resume()
  await until(() => socket.destroyed || text().includes('"closed"'))
  const lines = text()
    .split('\n')
    .filter((line) => line.startsWith('{'))
  const last = JSON.parse(lines.at(-1) ?? '{}')
  expect(last).toMatchObject({
    type: 'closed',
    code: 'WATCHER_TOO_SLOW',
    reason: expect.any(String),
  })
  await until(async () => (await metric('raftway_watchers')) === 1)
  await until(() => good.lines.at(-1)?.revision === written)
})

test('a watcher that reads nothing of its snapshot is disconnected', async () => {
  running = await startCluster(1, { bounds: { watcherStallMs: 100 } })
  const routes = Array.from({ length: 900 }, (_, i) => ({ path: `/${i}/${'x'.repeat(1_000)}` }))
  for (let i = 0; i < 12; i++) {
    const spec = { ...apiSpec(`stalled-${i}`), routes }
    await call(running.url(0), `PUT /v1/apis/stalled-${i}`, { json: { spec } })
  }
  await openDeaf()
  await until(async () => (await metric('raftway_watchers')) === 0)
  expect(await metric('raftway_watchers_cut_off_total')).toBe(1)
})

// While a client reads nothing, its snapshot pauses. Meanwhile the others get changes and bookmarks.
test('changes during a snapshot follow it, and no bookmark comes too early', async () => {
  running = await startCluster(1, { bounds: { bookmarkMs: 20 } })
  const routes = Array.from({ length: 900 }, (_, i) => ({ path: `/${i}/${'x'.repeat(1_000)}` }))
  for (let i = 0; i < 12; i++) {
    const spec = { ...apiSpec(`slow-${i}`), routes }
    await call(running.url(0), `PUT /v1/apis/slow-${i}`, { json: { spec } })
  }
  const { socket, text } = await openDeaf()
  const good = await open('?from=12')
  await putApi('meanwhile')
  await good.nextOf('change')
  expect(await good.nextOf('bookmark')).toEqual({ type: 'bookmark', revision: 13 })
  socket.resume()
  await until(() => text().includes('"bookmark","revision":13'))
  const lines = text()
    .split('\n')
    .filter((line) => line.startsWith('{') && line.endsWith('}'))
    .map((line) => JSON.parse(line) as WatchLine)
  const history = await running.node(0).state.history({ after: 0, upTo: 13, limit: 100 })
  const truth = {
    changes: history.map(({ revision, changes }) => ({
      revision,
      changes: changes.map(({ kind, name, after }) =>
        after === null
          ? { op: 'delete' as const, kind, name }
          : { op: 'put' as const, definition: after },
      ),
    })),
  }
  const events: WatchEvent[] = lines.map((line) => ({ type: 'line', line, committed: 13 }))
  expect(checkWatch([{ type: 'open', from: null }, ...events], truth)).toEqual([])
  expect(lines.find(({ type }) => type === 'snapshot')).toMatchObject({ revision: 12 })
  expect(lines.filter(({ type }) => type === 'change')).toHaveLength(1)
})

test('the number of watches is bounded, and a closed watch frees its slot', async () => {
  running = await startCluster(1, { bounds: { watchersMax: 2 } })
  const first = await open()
  await open()
  const refused = await call(running.url(0), 'GET /v1/watch')
  expect(refused.body).toMatchObject({ status: 503, code: 'OVERLOADED' })
  expect(refused.headers['retry-after']).toBe('1')
  first.close()
  await until(async () => (await metric('raftway_watchers')) === 1)
  await (await open()).nextOf('snapshot')
  const head = await call(running.url(0), 'HEAD /v1/watch')
  expect(head.status).toBe(503)
})

test('a node that stops notifies its watchers', async () => {
  running = await startCluster(1)
  const watch = await open()
  await watch.nextOf('snapshot-end')
  await running.close()
  await watch.ended()
  expect(watch.lines.at(-1)).toMatchObject({ type: 'closed', code: 'STOPPING' })
})

// A simple second implementation of a config replica follows each stream, under writes, with small caches, resets and
// compaction. However a watch catches up, it must end with exactly the config of the node.
test('every watch, from any revision, ends with the config of the node', async () => {
  const small = { recentChangesBytesMax: 3_000, replayRevisions: 7, replayTextBytesMax: 5_000 }
  const network = await startWithRelays({ bounds: { ...small, bookmarkMs: 20 } })
  const seed = Date.now() % 100_000
  const random = new Random(seed)
  const followed: TestWatch[] = []
  for (let step = 0; step < 150; step++) {
    const name = `mirror-${random.below(8)}`
    const dice = random.below(20)
    if (dice < 5) await call(running.url(0), `DELETE /v1/apis/${name}`)
    else if (dice < 16) await putApi(name, { step: String(step) })
    else if (dice === 16) await network.hold(1)
    else if (dice === 17) network.release(1)
    else if (dice === 18) {
      await network.hold(1)
      await putApi(name, { missed: String(step) })
      await network.releaseWithSnapshot(1)
    }
    const { revision } = running.node(1).state
    if (step % 10 === 0) {
      const from = random.below(3) === 0 ? '' : `&from=${random.below(revision + 1)}`
      const gateway = random.below(2) === 0 ? '' : `&gateway=g${step}`
      followed.push(await open(`?${from}${gateway}`.replace('?&', '?'), 1))
    }
  }
  network.release(1)
  const { revision, hash } = running.node(0).state
  const config = JSON.stringify([...running.node(0).state.view()])
  for (const watch of followed) {
    await until(() => watch.lines.at(-1)?.revision === revision)
    const mirror = mirrorOf(watch.lines)
    if (mirror === null) continue
    expect(mirror.hash, `seed ${seed}`).toBe(hash)
    expect(JSON.stringify(mirror.definitions), `seed ${seed}`).toBe(config)
  }
})

/**
 * Builds the config from the lines of a watch, and checks their order. Null for a watch that resumed without a
 * snapshot.
 */
function mirrorOf(lines: readonly Line[]): { hash: string; definitions: Line[] } | null {
  let config: Map<string, Line> | null = null
  let revision = -1
  let hash = ''
  for (const line of lines) {
    if (line.type === 'snapshot') {
      config = new Map()
      revision = line.revision
    } else if (line.type === 'definition') config?.set(line.definition.name, line.definition)
    else if (line.type === 'snapshot-end') {
      expect(line.revision).toBe(revision)
      ;({ hash } = line)
    } else if (line.type === 'change') {
      if (revision !== -1) expect(line.revision).toBe(revision + 1)
      ;({ revision, hash } = line)
      for (const change of line.changes) {
        if (change.op === 'put') config?.set(change.definition.name, change.definition)
        else config?.delete(change.name)
      }
    } else if (line.type === 'bookmark' && revision !== -1) expect(line.revision).toBe(revision)
  }
  if (config === null) return null
  const definitions = [...config.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  const sum = new ConfigHash()
  for (const definition of definitions) sum.add(JSON.stringify(definition))
  expect(sum.toHex()).toBe(hash)
  return { hash, definitions }
}

test('a node without a leader reports that in its watches, and reports when there is one again', async () => {
  // No periodic bookmark arrives during the test.
  const network = await startWithRelays({ bounds: { bookmarkMs: 600_000 } })
  const [early, late] = [await open('', 1), () => open('', 1)]
  await early.nextOf('snapshot-end')
  await network.isolate(0)
  const stale = { type: 'bookmark', revision: 0, stale: 'no leader is known' }
  expect(await early.nextOf('bookmark')).toEqual(stale)
  expect(await (await late()).nextOf('bookmark')).toEqual(stale)
  await network.reconnect(0)
  expect(await early.nextOf('bookmark')).toEqual({ type: 'bookmark', revision: 0 })
})

test('a short election is not reported in watches', async () => {
  const network = await startWithRelays({ bounds: { bookmarkMs: 50 } })
  const watch = await open('', 1)
  await network.isolate(0)
  const { length } = watch.lines
  await until(() => watch.lines.length >= length + 2)
  await network.reconnect(0)
  for (let i = 0; i < 30; i++) await watch.nextOf('bookmark')
  expect(watch.lines.filter((line) => 'stale' in line)).toEqual([])
})

test(
  'nginx with default settings forwards each line of a watch immediately',
  needs('nginx'),
  async () => {
    running = await startCluster(1, { apiHosts: ['canary'] })
    const front = await startNginx(pathOf('nginx'), Number(new URL(running.url(0)).port), '')
    onTestFinished(() => front.close())
    const watch = await TestWatch.open(front.url)
    watches.push(watch)
    expect((await watch.nextOf('snapshot-end')).revision).toBe(0)
    const revision = await putApi('a')
    expect((await watch.nextOf('change')).revision).toBe(revision)
  },
)
