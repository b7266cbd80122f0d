// Goal: a gateway never replaces its config with that of an unrelated cluster, unless an operator confirms it. Method: a whole
// gateway, and real clusters that take turns at its addresses.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { forceNewCluster } from '#control-plane/node/recovery/offline.ts'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway, type Ran } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { ready, type TestNode } from '#test/nodes/node.ts'
import { Relay } from '#test/nodes/relay.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { put } from '#test/kit/put.ts'

let dataDir: string
let gateway: RunningGateway | null = null
const closing: (() => unknown)[] = []

beforeEach(() => {
  dataDir = temporaryFolder()
})

afterEach(async () => {
  await gateway?.stop()
  gateway = null
  for (const close of closing.splice(0)) await close()
})

/** A cluster whose API has responded with each of `bodies` in turn: one revision each. */
async function clusterWith(nodes: number, ...bodies: readonly string[]): Promise<Cluster> {
  const cluster = await startCluster(nodes)
  closing.push(() => cluster.close())
  for (const body of bodies) await putReply(cluster, body)
  return cluster
}

async function putReply(cluster: Cluster, body: string, query = '') {
  const spec = { routes: [{ path: '/' }], plugins: { 'test-reply': { status: 200, body } } }
  return (await put(cluster.url(0), `apis/a${query}`, spec)).body
}

/** An address that leads to a node once it is opened. */
async function closedRelay({ apiPort }: TestNode): Promise<Relay> {
  const relay = await Relay.to(apiPort)
  closing.push(() => relay.close())
  relay.close()
  return relay
}

async function restartGateway(...controlUrls: string[]): Promise<void> {
  await gateway?.stop()
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  gateway = await startGateway(
    { name: 'gw1', controlUrls, dataDir, workers: 1, learnMembers: 'off', ...ports },
    SILENT,
  )
}

async function served(): Promise<string> {
  return (await fetch(`http://127.0.0.1:${gateway?.httpPort}/`)).text()
}

async function listed(cluster: Cluster): Promise<unknown> {
  return (await call(cluster.url(0), 'GET /v1/gateways')).body.items[0]
}

function run(cluster: Cluster, line: string): Promise<Ran> {
  return raftway(line.split(' '), { env: { RAFTWAY_CONTROL: cluster.url(0) } })
}

const WAITING = { connected: true, behind: null, alarms: [{ name: 'cluster' }] }

test('a cluster with a lower revision is followed only after a confirmation, even once it has overtaken', async () => {
  const old = await clusterWith(1, 'first', 'old')
  const otherCluster = old.node(0).plane.identity?.clusterId
  // The gateway watches a node other than the one that the operator calls.
  const empty = await clusterWith(2)
  const toEmpty = await closedRelay(empty.node(1))
  const urls = [old.url(0), `http://127.0.0.1:${toEmpty.port}`]
  await restartGateway(...urls)
  await expect.poll(served).toBe('old')
  const readSaved = () => readFile(join(dataDir, 'last-good.json'), 'utf8')
  await expect.poll(readSaved).toContain('"old"')
  const saved = await readSaved()

  await old.node(0).stop()
  await toEmpty.open()
  await expect.poll(() => listed(empty)).toMatchObject({ ...WAITING, revision: 2, otherCluster })
  expect((await run(empty, 'get gateways')).out).toContain('2 of another cluster')
  for (const body of ['one', 'two', 'new']) {
    expect((await putReply(empty, body, '?wait=applied')).rollout).toMatchObject({
      applied: 0,
      behind: [{ name: 'gw1', reason: expect.stringContaining('raftway gateway confirm gw1') }],
    })
  }
  expect(await served()).toBe('old')

  await restartGateway(...urls)
  await expect.poll(() => listed(empty)).toMatchObject(WAITING)
  expect(await served()).toBe('old')
  expect(await readSaved()).toBe(saved)

  expect(await run(empty, 'gateway confirm --all')).toMatchObject({
    exit: 0,
    out: 'gw1 follows this cluster\n',
  })
  expect(await served()).toBe('new')
  expect(await listed(empty)).toMatchObject({ otherCluster: null, behind: 0, alarms: [] })
  expect((await putReply(empty, 'newer', '?wait=applied')).rollout).toMatchObject({ applied: 1 })

  // The cluster that the operator abandoned returns, and is ahead.
  await ready(await old.node(0).start())
  for (const body of ['3', '4', '5']) await putReply(old, body)
  toEmpty.close()
  await expect.poll(() => listed(old)).toMatchObject(WAITING)
  expect(await served()).toBe('newer')
})

test('a running gateway returns to its own cluster without a confirmation, also after a recovery', async () => {
  const [own, stray] = await Promise.all([clusterWith(1, 'own'), clusterWith(1)])
  const toStray = await closedRelay(stray.node(0))
  await restartGateway(own.url(0), `http://127.0.0.1:${toStray.port}`)
  await expect.poll(served).toBe('own')

  const node = own.node(0)
  await node.stop()
  await toStray.open()
  await expect.poll(() => listed(stray)).toMatchObject(WAITING)
  expect(await served()).toBe('own')
  await ready(await node.start())
  await expect.poll(() => listed(own)).toMatchObject({ connected: true, behind: 0, alarms: [] })

  await node.stop()
  await expect.poll(() => listed(stray)).toMatchObject(WAITING)
  const options = { dataDir: node.dataDir, revision: null, nowMs: Date.now(), logger: SILENT }
  await forceNewCluster({ ...options, confirm: () => Promise.resolve(true) })
  await ready(await node.start())
  await putReply(own, 'recovered')
  await expect.poll(served).toBe('recovered')
})

test('a gateway raises the alarm also when the other cluster rejects its credentials', async () => {
  const own = await clusterWith(1, 'own')
  const other = await startCluster(1, { auth: 'on' })
  closing.push(() => other.close())
  const toOther = await closedRelay(other.node(0))
  await restartGateway(own.url(0), `http://127.0.0.1:${toOther.port}`)
  await expect.poll(served).toBe('own')
  await own.node(0).stop()
  await toOther.open()
  const status = async () => (await fetch(`http://127.0.0.1:${gateway?.statusPort}/status`)).json()
  await expect.poll(status).toMatchObject({ revision: 1, alarms: [{ name: 'cluster' }] })
})

test('only a known gateway can be confirmed, by name or with --all', async () => {
  const cluster = await clusterWith(1)
  expect((await run(cluster, 'gateway confirm')).exit).toBe(2)
  expect((await run(cluster, 'gateway confirm gw9')).exit).toBe(5)
  expect(await run(cluster, 'gateway confirm --all')).toMatchObject({ exit: 0, out: '' })
})
