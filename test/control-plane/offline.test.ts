// Goal: a backup contains every write that was acknowledged before its start. A cluster from a backup or a survivor has
// its own identity, so that no member or gateway mistakes it for the old one. Method: complete nodes, and the command
// line.
// @module-tag slow
import { readFile, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { REVISION_BUMP } from '#shared/base/bounds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { Random } from '#shared/base/random.ts'
import { raftway } from '../cli/terminal.ts'
import { call, TestWatch } from '../conformance/api-client.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest, configOf, putApi, putUpstream } from '../nodes/support.ts'
import { until } from '../kit/until.ts'

async function json(argv: readonly string[]) {
  const { exit, out, said } = await raftway([...argv, '-o', 'json'])
  if (exit !== 0) throw new Error(`${argv.join(' ')}: exit ${exit}: ${said}`)
  return JSON.parse(out)
}

test.concurrent('a backup under load contains every write acknowledged before it, also from a follower', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(3)
  const urls = servers.map(({ apiUrl }) => apiUrl)
  let acknowledged = 0
  const over = new AbortController()
  const load = Promise.all(
    urls.map(async (url, at) => {
      for (let n = 0; !over.signal.aborted; n++) {
        const { status, body } = await putUpstream(url, `u${at}-${n % 50}`, 1_000 + n)
        if (status < 300) acknowledged = Math.max(acknowledged, body.revision)
      }
    }),
  )
  for (const [at, url] of urls.entries()) {
    await until(() => acknowledged > (at + 1) * 20)
    const before = acknowledged
    const file = join(cluster.dir, `saved-${at}`)
    const saved = await json(['backup', 'save', file, '--control', url])
    expect(saved.revision).toBeGreaterThanOrEqual(before)
    const seen = await json(['backup', 'inspect', file])
    const { body } = await call(url, `GET /v1/config?revision=${saved.revision}`)
    expect(seen).toMatchObject({
      revision: saved.revision,
      bytes: saved.bytes,
      definitions: { Upstream: body.definitions.length },
      history: { from: 1, to: saved.revision },
    })
    expect(seen.members.map(({ name }: { name: string }) => name)).toEqual(
      expect.arrayContaining(['n1', 'n2', 'n3']),
    )
  }
  over.abort()
  await load
  // No temporary files of unfinished backups are left.
  expect((await readdir(cluster.dir)).filter((name) => name.startsWith('.'))).toEqual([])
})

test.concurrent('a restored cluster starts at a higher revision with its own id, and watchers of the old cluster follow it', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1)
  const nodes = [...cluster.nodes]
  const [old] = servers
  const [node] = nodes
  if (old === undefined || node === undefined) throw new Error('no node')
  await putUpstream(old.apiUrl, 'kept', 1)
  await putApi(old.apiUrl, 'user', 'kept')
  const file = join(cluster.dir, 'saved')
  const saved = await json(['backup', 'save', file, '--control', old.apiUrl])
  const savedConfig = await configOf(old.apiUrl)
  for (let n = 0; n < 5; n++) await putApi(old.apiUrl, `lost-${n}`, 'kept')
  const replica = new ConfigReplica()
  const options = { name: 'gw', controlUrls: [old.apiUrl], labels: {}, logger: SILENT }
  const follower = new ConfigFollower(options, replica, {
    onDelta: () => {},
    onConnection: () => {},
  })
  follower.start()
  try {
    await until(() => replica.revision === saved.revision + 5)
    await old.stop()
    // The new cluster uses the addresses of the old one.
    const dataDir = join(cluster.dir, 'restored')
    const argv = ['backup', 'restore', file, '--data-dir', dataDir, '--name', 'n1']
    const restored = await json([...argv, '--advertise-peer', node.peer])
    expect(restored).toMatchObject({ revision: saved.revision + REVISION_BUMP })
    expect(restored.clusterId).not.toBe(saved.clusterId)
    const server = await node.start({ dataDir })
    await ready(server)
    const config = await configOf(server.apiUrl)
    expect(config).toMatchObject({ hash: savedConfig.hash, names: ['kept', 'user'] })
    expect(config.revision).toBe(restored.revision)
    await until(() => replica.revision === restored.revision)
    expect([...replica.texts.keys()].toSorted()).toEqual(['Api/user', 'Upstream/kept'])
    await putUpstream(server.apiUrl, 'later', 4)
    await until(() => replica.revision === restored.revision + 1)
    const watch = await TestWatch.open(server.apiUrl, `?from=${saved.revision + 5}`)
    expect(await watch.next()).toMatchObject({ type: 'compacted' })
    expect(await watch.next()).toMatchObject({ type: 'snapshot', count: 3 })
    watch.close()
    const { body } = await call(server.apiUrl, 'GET /v1/history')
    expect(body.items.at(-1)).toMatchObject({
      revision: restored.revision,
      message: `restored from revision ${saved.revision} of cluster ${saved.clusterId}`,
    })
    expect((await call(server.apiUrl, 'GET /v1/cluster')).body.clusterId).toBe(restored.clusterId)
  } finally {
    follower.stop()
  }
})

test.concurrent('three founders restore the same backup, elect a leader, and accept new members', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1)
  const [old] = servers
  if (old === undefined) throw new Error('no node')
  await putUpstream(old.apiUrl, 'kept', 1)
  const file = join(cluster.dir, 'saved')
  await json(['backup', 'save', file, '--control', old.apiUrl])
  await old.stop()
  const nodes = await Promise.all(['a', 'b', 'c'].map((name) => cluster.prepare(name)))
  const members = nodes.map(({ name, peer }) => `${name}=${peer}`).join(',')
  let clusterId: string | null = null
  for (const { name, dataDir } of nodes) {
    const argv = ['backup', 'restore', file, '--data-dir', dataDir, '--name', name]
    const id: readonly string[] = clusterId === null ? [] : ['--cluster-id', clusterId]
    const made = await json([...argv, '--members', members, ...id])
    clusterId ??= made.clusterId as string
    expect(made.clusterId).toBe(clusterId)
  }
  const restored = await Promise.all(nodes.map((node) => node.start()))
  await Promise.all(restored.map((server) => ready(server)))
  const [first] = restored
  if (first === undefined) throw new Error('no node')
  // Each node sends its API address to the leader when it starts. Until then forwarded writes may fail.
  await until(async () => (await putUpstream(first.apiUrl, 'later', 2)).status < 300)
  for (const { apiUrl } of restored)
    expect((await configOf(apiUrl)).names).toEqual(['kept', 'later'])
  const extra = await (await cluster.prepare('d')).start({ join: [first.peer] })
  await ready(extra)
  expect((await configOf(extra.apiUrl)).names).toEqual(['kept', 'later'])
})

test.concurrent('damage anywhere in a backup is found, with its location, and nothing is restored', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1)
  const [server] = servers
  if (server === undefined) throw new Error('no node')
  for (let n = 0; n < 30; n++) await putUpstream(server.apiUrl, `u${n}`, n + 1)
  const file = join(cluster.dir, 'saved')
  await json(['backup', 'save', file, '--control', server.apiUrl])
  const bytes = await readFile(file)
  const seed = 20_261_125
  const random = new Random(seed)
  const damaged = join(cluster.dir, 'damaged')
  for (let round = 0; round < 60; round++) {
    const copy = Buffer.from(bytes)
    const at = random.below(copy.length)
    copy[at] = (copy[at] ?? 0) ^ (1 << random.below(8))
    const isCut = round % 3 === 0
    await writeFile(damaged, isCut ? bytes.subarray(0, at) : copy)
    const { exit, said, out } = await raftway(['backup', 'inspect', damaged])
    expect({ seed, round, at, exit, out }).toEqual({ seed, round, at, exit: 8, out: '' })
    expect(said).toMatch(/BACKUP_DAMAGED: .*(byte \d+|format)/)
  }
  const longer = join(cluster.dir, 'longer')
  await writeFile(longer, Buffer.concat([bytes, Buffer.from('x')]))
  expect((await raftway(['backup', 'inspect', longer])).exit).toBe(8)
  const argv = [
    'backup',
    'restore',
    damaged,
    '--data-dir',
    join(cluster.dir, 'made'),
    '--name',
    'n1',
  ]
  expect((await raftway(argv)).exit).toBe(8)
  expect(await readdir(cluster.dir)).not.toContain('made')
})

test.concurrent('a restore refuses a directory with data, a running node, and a lower revision', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1)
  const nodes = [...cluster.nodes]
  const [server] = servers
  const [node] = nodes
  if (server === undefined || node === undefined) throw new Error('no node')
  await putUpstream(server.apiUrl, 'u', 1)
  const file = join(cluster.dir, 'saved')
  await json(['backup', 'save', file, '--control', server.apiUrl])
  const restore = ['backup', 'restore', file, '--name', 'n1', '--data-dir']
  expect(await raftway([...restore, node.dataDir])).toMatchObject({ exit: 4 })
  const back = await raftway([...restore, join(cluster.dir, 'new'), '--revision-floor', '1'])
  expect(back).toMatchObject({ exit: 8 })
  expect(back.said).toContain('above revision 1')
  const recover = ['server', 'recover', '--force-new-cluster', '--yes', '--data-dir']
  const running = await raftway([...recover, node.dataDir])
  expect(running).toMatchObject({ exit: 4 })
  expect(running.said).toContain('DATA_DIRECTORY_IN_USE')
})

test.concurrent('a survivor becomes a cluster of one with everything in its log, and the old members cannot join', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(3)
  const nodes = [...cluster.nodes]
  const [first, ...others] = servers
  const [node, ...gone] = nodes
  if (first === undefined || node === undefined) throw new Error('no node')
  for (let n = 0; n < 20; n++) await putUpstream(first.apiUrl, `u${n}`, n + 1)
  const before = await configOf(first.apiUrl)
  const { body: old } = await call(first.apiUrl, 'GET /v1/cluster')
  await Promise.all(others.map((server) => server.stop()))
  // Without its majority the node acknowledges nothing, but its log may contain the write. Then recovery keeps it.
  await call(first.apiUrl, 'PUT /v1/upstreams/tail', {
    json: { spec: { targets: [{ url: 'http://127.0.0.1:9' }] } },
  })
  await first.stop()
  const argv = ['server', 'recover', '--force-new-cluster', '--data-dir', node.dataDir]
  const refused = await raftway(argv, { stdin: 'yes\n' })
  expect(refused.exit).toBe(1)
  expect(refused.said).toContain('What may be LOST')
  const { exit, out } = await raftway([...argv, '-o', 'json'], { stdin: 'force new cluster\n' })
  expect(exit).toBe(0)
  const recovered = JSON.parse(out)
  expect(recovered.from.revision).toBeGreaterThanOrEqual(before.revision)
  expect(recovered.revision).toBe(recovered.from.revision + REVISION_BUMP)
  const server = await node.start()
  await ready(server)
  const { body: now } = await call(server.apiUrl, 'GET /v1/cluster')
  expect(now.clusterId).not.toBe(old.clusterId)
  expect(now.members.map(({ name }: { name: string }) => name)).toEqual(['n1'])
  const config = await configOf(server.apiUrl)
  expect(config.names).toEqual(expect.arrayContaining(before.names))
  expect((await putUpstream(server.apiUrl, 'later', 1)).body.revision).toBe(recovered.revision + 1)
  // The others restart on their old data. They form a cluster of their own and never join this one.
  const back = await Promise.all(gone.map((each) => each.start()))
  for (const each of back) await ready(each)
  expect((await call(server.apiUrl, 'GET /v1/cluster')).body.members).toHaveLength(1)
  const [one] = back
  if (one === undefined) throw new Error('no node')
  const { body: theirs } = await call(one.apiUrl, 'GET /v1/cluster')
  expect(theirs.clusterId).toBe(old.clusterId)
  expect((await configOf(one.apiUrl)).names).not.toContain('later')
})
