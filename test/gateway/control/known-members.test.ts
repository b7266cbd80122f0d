// Goal: gateways and watches follow their cluster when its nodes are replaced, and nothing else at those addresses. Method: real nodes
// that join and leave, a whole gateway, and raftway/client.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { createClient, type Watch, type WatchEvent } from 'raftway/client'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { put } from '../../kit/put.ts'
import { until } from '../../kit/until.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { ready, type TestNode } from '../../nodes/node.ts'
import { Relay } from '../../nodes/relay.ts'

let dataDir: string

beforeEach(() => {
  dataDir = temporaryFolder()
})

async function start(count: number): Promise<Cluster> {
  const cluster = await startCluster(count)
  onTestFinished(() => cluster.close())
  return cluster
}

async function gatewayOf(url: string, learnMembers: 'on' | 'off' = 'on'): Promise<RunningGateway> {
  const fixed = { name: 'gw1', workers: 1, http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const gateway = await startGateway(
    { ...fixed, controlUrls: [url], dataDir, learnMembers },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  return gateway
}

function watchOf(
  url: string,
  { token, ...options }: { token?: string; learnMembers?: boolean } = {},
): Watch {
  const client = createClient({ nodes: [url], ...(token && { token }) })
  onTestFinished(() => client.close())
  return client.watch(options)
}

async function next(watch: Watch): Promise<WatchEvent | void> {
  for (;;) {
    const { value } = await watch.next()
    if (value?.type !== 'bookmark') return value
  }
}

function putReply({ url }: TestNode, body: string) {
  const plugins = { 'test-reply': { status: 200, body } }
  return put(url, 'apis/a', { routes: [{ path: '/' }], plugins })
}

async function served({ httpPort }: RunningGateway): Promise<string> {
  return (await fetch(`http://127.0.0.1:${httpPort}/`)).text()
}

/** Adds a node at a new address, and then removes the old one. */
async function replace(cluster: Cluster, old: TestNode, name: string): Promise<TestNode> {
  const node = await cluster.start(name, { join: [old.peer] })
  await node.server.formed
  await cluster.lead(cluster.nodes.indexOf(node), [node])
  await node.plane.node.membership.remove(old.name)
  await old.stop()
  await ready(node)
  return node
}

test('a gateway and a watch follow two generations of nodes, and the gateway also after a restart', async () => {
  const cluster = await start(1)
  const { url } = cluster.node(0)
  await putReply(cluster.node(0), 'first')
  const [gateway, watch] = [await gatewayOf(url), watchOf(url)]
  await expect.poll(() => served(gateway)).toBe('first')
  expect(await next(watch)).toMatchObject({ type: 'snapshot', revision: 1 })

  let node = cluster.node(0)
  for (const name of ['second', 'third']) {
    node = await replace(cluster, node, name)
    const { revision } = (await putReply(node, name)).body
    expect(await next(watch)).toMatchObject({ type: 'change', revision })
    await expect.poll(() => served(gateway)).toBe(name)
  }

  await gateway.stop()
  await putReply(node, 'while it was stopped')
  const restarted = await gatewayOf(url)
  await expect.poll(() => served(restarted)).toBe('while it was stopped')
})

test('another program at the address of a former member is asked only whether it is ready, without credentials', async () => {
  const cluster = await start(2)
  const [given, learned] = [cluster.node(0), cluster.node(1)]
  await putReply(given, 'first')
  const [gateway, watch] = [
    await gatewayOf(given.url),
    watchOf(given.url, { token: cluster.adminToken }),
  ]
  await expect.poll(() => served(gateway)).toBe('first')
  await next(watch)
  await learned.stop()
  const seen: { url?: string | undefined; token?: string | undefined }[] = []
  const stranger = createServer(({ url, headers }, response) => {
    seen.push({ url, token: headers.authorization })
    response.writeHead(200, { 'raftway-cluster-id': 'another' }).end()
  })
  await once(stranger.listen(learned.apiPort, '127.0.0.1'), 'listening')
  onTestFinished(() => stranger.close().closeAllConnections())
  await given.stop()
  const expectOnlyProbes = async () => {
    await until('several attempts', () => seen.length >= 3)
    expect(new Set(seen.splice(0).map((each) => JSON.stringify(each)))).toEqual(
      new Set(['{"url":"/readyz"}']),
    )
  }
  await expectOnlyProbes()
  await gateway.stop()
  seen.length = 0
  void next(watch).catch(() => {})
  await expectOnlyProbes()
})

test('with learning turned off, only the given address is used', async () => {
  const cluster = await start(1)
  const balancer = await Relay.to(cluster.node(0).apiPort)
  onTestFinished(() => balancer.close())
  const url = `http://127.0.0.1:${balancer.port}`
  await putReply(cluster.node(0), 'first')
  const [gateway, watch] = [await gatewayOf(url, 'off'), watchOf(url, { learnMembers: false })]
  await expect.poll(() => served(gateway)).toBe('first')
  await next(watch)
  const forward = balancer.onConnection
  let refused = 0
  balancer.onConnection = (socket) => void (refused++, socket.destroy())
  balancer.cut()
  await putReply(cluster.node(0), 'second')
  let event: WatchEvent | void
  const arrived = next(watch).then((each) => (event = each))
  await until('several attempts', () => refused >= 8)
  expect([await served(gateway), event!]).toEqual(['first', undefined])
  expect(existsSync(join(dataDir, 'members'))).toBe(false)
  balancer.onConnection = forward
  expect(await arrived).toMatchObject({ type: 'change', revision: 2 })
})

test('a watch whose address now leads to another cluster starts over, even if that cluster has its revision', async () => {
  const [old, other] = [await start(1), await start(1)]
  await putReply(old.node(0), 'old')
  for (const body of ['one', 'two']) await putReply(other.node(0), body)
  const [toOld, toOther] = [
    await Relay.to(old.node(0).apiPort),
    await Relay.to(other.node(0).apiPort),
  ]
  onTestFinished(() => [toOld, toOther].forEach((relay) => relay.close()))
  const watch = watchOf(`http://127.0.0.1:${toOld.port}`)
  expect(await next(watch)).toMatchObject({ type: 'snapshot', revision: 1 })
  toOld.onConnection = toOther.onConnection
  await old.node(0).stop()
  expect(await next(watch)).toMatchObject({ type: 'compacted' })
  expect(await next(watch)).toMatchObject({ type: 'snapshot', revision: 2 })
})
