// Goal: a node with a full disk refuses writes, serves reads, and recovers automatically. Method: a small tmpfs as its disk. That
// needs root; without it the tests are skipped.
// @module-tag slow
import { execFileSync } from 'node:child_process'
import { mkdir, open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { raftway } from '../cli/terminal.ts'
import { call, TestWatch } from '../conformance/api-client.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest, configOf, putUpstream } from '../nodes/support.ts'
import { needs } from '../skips/needs.ts'
import { until } from '../kit/until.ts'

const MIB = 2 ** 20
const RESERVE = { diskReserveBytes: 8 * MIB }

/** A directory on its own disk, removed after the test. */
async function smallDisk(dir: string, name: string): Promise<string> {
  const path = join(dir, name)
  await mkdir(path, { recursive: true })
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=48m', 'tmpfs', path])
  onTestFinished(() => {
    // Unmounts lazily, because the node may still close its files.
    execFileSync('umount', ['-l', path])
  })
  return path
}

/** Writes until the disk has no free byte. */
async function fill(dir: string): Promise<void> {
  const file = await open(join(dir, 'filler'), 'a')
  try {
    for (let piece = MIB; piece >= 512;) {
      try {
        await file.write(Buffer.alloc(piece, 1))
      } catch {
        piece /= 2
      }
    }
  } finally {
    await file.close()
  }
}

test(
  'a node with a full disk refuses writes, serves reads, and accepts writes again once there is room',
  needs('root'),
  async (context) => {
    const cluster = clusterForTest(context)
    const disk = await smallDisk(cluster.dir, 'n1')
    const servers = await cluster.found(1, RESERVE)
    const [server] = servers
    if (server === undefined) throw new Error('no node')
    await until(async () => (await readdir(disk)).includes('ballast'))
    for (let n = 0; n < 50; n++) await putUpstream(server.apiUrl, `u${n}`, n + 1)
    let ended: unknown = null
    void server.ended.then((reason) => (ended = reason))
    const before = await configOf(server.apiUrl)
    // Other clients write while the disk fills up.
    const writing = Promise.all(
      Array.from({ length: 200 }, (_, n) => putUpstream(server.apiUrl, `w${n}`, n + 1)),
    )
    await fill(disk)
    const acknowledged = (await writing).filter(({ status }) => status < 300).length
    await until(async () => (await putUpstream(server.apiUrl, 'late', 1)).status === 507)
    const refused = await putUpstream(server.apiUrl, 'late', 1)
    expect(refused.body).toMatchObject({ code: 'STORAGE_FULL' })
    const during = await configOf(server.apiUrl)
    expect(during.revision).toBe(before.revision + acknowledged)
    const watch = await TestWatch.open(server.apiUrl)
    expect(await watch.nextOf('snapshot-end')).toMatchObject({ revision: during.revision })
    await rm(join(disk, 'filler'))
    await until(async () => (await putUpstream(server.apiUrl, 'late', 1)).status < 300)
    expect(await watch.nextOf('change')).toMatchObject({ revision: during.revision + 1 })
    watch.close()
    expect(ended).toBeNull()
  },
)

test(
  'a full leader transfers leadership, and a full follower falls behind until it has room',
  needs('root'),
  async (context) => {
    const cluster = clusterForTest(context)
    for (const name of ['n1', 'n2', 'n3']) await smallDisk(cluster.dir, name)
    const servers = await cluster.found(3, RESERVE)
    const nodes = [...cluster.nodes]
    const [first] = servers
    if (first === undefined) throw new Error('no node')
    await putUpstream(first.apiUrl, 'a', 1)
    const { leader } = (await call(first.apiUrl, 'GET /v1/cluster')).body
    const at = nodes.findIndex(({ name }) => name === leader)
    const other = servers.find((_, i) => i !== at)
    const node = nodes[at]
    if (other === undefined || node === undefined) throw new Error('no node')
    await fill(node.dataDir)
    await until(async () => {
      const { body } = await call(other.apiUrl, 'GET /v1/cluster')
      return body.leader !== null && body.leader !== leader
    })
    for (let n = 0; n < 20; n++) {
      await until(async () => (await putUpstream(other.apiUrl, `b${n}`, n + 1)).status < 300)
    }
    await rm(join(node.dataDir, 'filler'))
    const full = servers[at]
    if (full === undefined) throw new Error('no node')
    await until(async () => (await configOf(full.apiUrl)).names.length === 21)
    expect((await configOf(full.apiUrl)).hash).toBe((await configOf(other.apiUrl)).hash)
  },
)

test(
  'a follower with a full disk refuses a write instead of forwarding it',
  needs('root'),
  async (context) => {
    const cluster = clusterForTest(context)
    const disk = await smallDisk(cluster.dir, 'n2')
    await cluster.found(3, RESERVE)
    const [leader, follower] = [cluster.url(0), cluster.url(1)]
    await call(leader, 'PUT /v1/consumers/eve', { json: { spec: {} } })
    await fill(disk)
    await until(() =>
      cluster
        .node(1)
        .plane.status()
        .members.some((one) => one.disk === 'none'),
    )
    const refused = await call(follower, 'POST /v1/consumers/eve/keys', { json: {} })
    expect([refused.status, refused.body.code]).toEqual([507, 'STORAGE_FULL'])
    expect((await configOf(leader)).revision).toBe(1)
    const alarms = (): unknown =>
      cluster
        .node(0)
        .plane.status()
        .members.flatMap((one) => one.alarms)
    await expect.poll(alarms).toContainEqual(expect.objectContaining({ name: 'disk' }))
    const created = await raftway(['key', 'create', 'eve', '--control', `${follower},${leader}`])
    expect([created.exit, created.out.length > 20]).toEqual([0, true])
    await rm(join(disk, 'filler'))
    await until(async () => (await putUpstream(follower, 'a', 1)).status < 300)
    await expect.poll(alarms).toEqual([])
  },
)

test('a node starts on a disk that other programs filled', needs('root'), async (context) => {
  const cluster = clusterForTest(context)
  const disk = await smallDisk(cluster.dir, 'n1')
  const servers = await cluster.found(1, RESERVE)
  const nodes = [...cluster.nodes]
  const [server] = servers
  const [node] = nodes
  if (server === undefined || node === undefined) throw new Error('no node')
  await until(async () => (await readdir(disk)).includes('ballast'))
  await putUpstream(server.apiUrl, 'a', 1)
  await server.stop()
  await fill(disk)
  const again = await node.start(RESERVE)
  await until(
    async () => (await call(again.apiUrl, 'GET /v1/config?consistency=stale')).status === 200,
  )
  expect((await putUpstream(again.apiUrl, 'b', 1)).status).toBeGreaterThanOrEqual(500)
  await rm(join(disk, 'filler'))
  await until(async () => (await putUpstream(again.apiUrl, 'b', 1)).status < 300)
  await ready(again)
})
