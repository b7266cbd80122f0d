// Goal: nodes that a package has already started form one cluster once they get a join list, and a node with data never
// gives it up. Method: real nodes in this process.
// @module-tag slow
import { existsSync } from 'node:fs'
import { cp, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { adminTokenHandlers } from '#cli/start/admin-token-file.ts'
import { makeFoundingToken } from '#control-plane/cluster/founding-token.ts'
import type { Alarm } from '#shared/base/alarms.ts'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '../kit/until.ts'
import type { Cluster } from '../nodes/cluster.ts'
import { ready, type NodeOptions, type TestNode } from '../nodes/node.ts'
import { clusterForTest, configOf, putUpstream } from '../nodes/support.ts'
import { addToken, callAs } from '../nodes/tokens.ts'

/** Starts nodes that each found a cluster of one. */
function install(
  cluster: Cluster,
  names: string[],
  options: NodeOptions = {},
): Promise<TestNode[]> {
  const start = async (name: string, at: number): Promise<TestNode> => {
    const node = await cluster.start(name, {
      sealKeys: [deriveSealKey(Buffer.alloc(32, at))],
      ...options,
    })
    await until('the first token', () => node.state.access)
    await ready(node.server)
    return node
  }
  return Promise.all(names.map(start))
}

function alarmOf(node: TestNode, name: string): Promise<Alarm> {
  const own = () => node.plane.status().members.find((member) => member.name === node.name)
  return until(`the alarm ${name}`, () => own()?.alarms.find((alarm) => alarm.name === name))
}

test.for(['off', 'on'] as const)(
  'three empty clusters of one become one cluster, with TLS %s',
  async (tls, context) => {
    const cluster = clusterForTest(context)
    const nodes = await install(cluster, ['n1', 'n2', 'n3'], { tls })
    const joinToken = tls === 'on' ? await makeFoundingToken() : null
    const sealKeys = [deriveSealKey(Buffer.alloc(32, 9))]
    const options = { join: nodes.map(({ peer }) => peer), expect: 3, joinToken, sealKeys }
    const tokenFile = ({ dataDir }: TestNode) => join(dataDir, 'admin.token')
    await Promise.all(nodes.map((node) => node.stop()))
    for (const node of nodes) {
      await writeFile(tokenFile(node), 'rwt_bootstrap.void\n')
      await node.start({ ...options, ...adminTokenHandlers(tokenFile(node), { out() {} }, SILENT) })
    }
    await until('one cluster', () =>
      nodes.every(({ plane }) => plane.state.access && plane.status().members.length === 3),
    )
    expect(new Set(nodes.map(({ plane }) => plane.identity?.clusterId)).size).toBe(1)
    expect(nodes.filter((node) => existsSync(tokenFile(node)))).toHaveLength(1)
    for (const { dataDir } of nodes)
      expect(await readdir(join(dataDir, 'standalone-1'))).toContain('db')

    // The new cluster is empty too, but has three members.
    const node = cluster.node(0)
    const { identity } = node.plane
    await node.stop()
    await ready(await node.start(options))
    expect(node.plane.identity).toEqual(identity)
    expect(node.log.has('alarm raised')).toBe(false)
  },
)

test('a founder that has asked an empty cluster of one for admission founds a cluster with its node instead', async (context) => {
  const cluster = clusterForTest(context)
  await install(cluster, ['n1'])
  const [first, second] = [cluster.node(0), await cluster.prepare('n2')]
  const options = { join: [first.peer, second.peer], expect: 2, sealKeys: [] }
  expect(await (await second.start(options)).ended).toMatchObject({ code: 'JOIN_REFUSED' })
  await Promise.all([first.stop(), second.stop()])
  const servers = await Promise.all([first.start(options), second.start(options)])
  await Promise.all(servers.map(ready))
  expect(first.plane.status().members).toHaveLength(2)
})

test('an empty cluster of one joins a running cluster', async (context) => {
  const cluster = clusterForTest(context)
  await install(cluster, ['n1', 'n2'], { sealKeys: [] })
  const [first, second] = [cluster.node(0), cluster.node(1)]
  await putUpstream(first.url, 'kept', 9)
  await second.stop()
  await ready(await second.start({ join: [first.peer] }))
  expect((await configOf(second.url)).names).toEqual(['kept'])
})

test('an empty cluster of one that lists only itself keeps its token', async (context) => {
  const cluster = clusterForTest(context)
  await install(cluster, ['n1'])
  const node = cluster.node(0)
  const { access } = node.state
  for (const options of [
    { join: [node.peer] },
    { join: [`localhost:${node.peerPort}`], expect: 1 },
  ]) {
    await node.stop()
    await ready(await node.start(options))
    expect(node.state.access).toEqual(access)
  }
})

test('a node with data keeps it, and raises an alarm while its join list names another cluster', async (context) => {
  const cluster = clusterForTest(context)
  await install(cluster, ['n1', 'n2'], { sealKeys: [] })
  const [first, second] = [cluster.node(0), cluster.node(1)]
  await putUpstream(first.url, 'kept', 9)
  await first.stop()
  await ready(await first.start({ join: [first.peer, second.peer], expect: 2 }))
  expect((await configOf(first.url)).names).toEqual(['kept'])
  expect(first.log.has('--expect has no effect')).toBe(true)
  const { reason } = await alarmOf(first, 'join')
  expect(reason).toContain(second.peer)
  expect(reason).toContain('empty data directory')

  await second.stop()
  await ready(await second.start({ join: [first.peer] }))
  await until('the alarm to be cleared', () => first.log.has('alarm cleared'))
})

test('a write that only the log has counts as data', async (context) => {
  const cluster = clusterForTest(context)
  await install(cluster, ['n1'], { sealKeys: [] })
  const node = cluster.node(0)
  const [db, earlier] = [join(node.dataDir, 'db'), join(cluster.dir, 'earlier')]
  await node.stop()
  await cp(db, earlier, { recursive: true })
  await ready(await node.start())
  await putUpstream(node.url, 'kept', 9)
  await node.stop()
  // A crash loses the applied state, which is not synced.
  await rm(join(earlier, 'raft-log'), { recursive: true })
  await cp(join(db, 'raft-log'), join(earlier, 'raft-log'), { recursive: true })
  await rm(db, { recursive: true })
  await cp(earlier, db, { recursive: true })
  await ready(await node.start({ join: ['127.0.0.1:9'] }))
  expect((await configOf(node.url)).names).toEqual(['kept'])
})

test('a node with data reports a join token and peers of another certificate authority', async (context) => {
  const cluster = clusterForTest(context)
  await install(cluster, ['n1'], { auth: 'on', sealKeys: [] })
  const [first, second] = [cluster.node(0), await cluster.prepare('n2')]
  await addToken(cluster, 'kept', { role: 'viewer' })
  await first.stop()
  const options = {
    join: [first.peer, second.peer],
    expect: 2,
    auth: 'on' as const,
    joinToken: await makeFoundingToken(),
  }
  await Promise.all([first.start(options), second.start(options)])
  await ready(first.server)
  expect((await alarmOf(first, 'join-token')).reason).toContain('another cluster')
  expect((await alarmOf(first, 'join')).reason).toContain(second.peer)
})

test('a founder with another seal key forms the cluster once it has the right one', async (context) => {
  const cluster = clusterForTest(context)
  const [first, second] = [await cluster.prepare('n1'), await cluster.prepare('n2')]
  const options = {
    join: [first.peer, second.peer],
    expect: 2,
    joinToken: await makeFoundingToken(),
  }
  const keys = (at: number) => ({ sealKeys: [deriveSealKey(Buffer.alloc(32, at))] })
  await Promise.all([
    first.start({ ...options, ...keys(1) }),
    second.start({ ...options, ...keys(2) }),
  ])
  await until('the remedy', () => second.log.has('copy one seal key file'))
  await second.stop()
  await ready(await second.start({ ...options, ...keys(1) }))
  expect(second.plane.status().members).toHaveLength(2)
})

test('a node with data and without TLS is told why the token of another cluster does not help', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { auth: 'on' })
  const made = await callAs(cluster.adminToken, cluster.url(0), 'POST /v1/tokens/n2/issue', {
    json: { spec: { role: 'node' } },
  })
  const node = await cluster.start('n2')
  await ready(node.server)
  await putUpstream(node.url, 'kept', 9)
  await node.stop()
  const options = { auth: 'on' as const, join: [cluster.node(0).peer], joinToken: made.body.token }
  await expect(node.start(options)).rejects.toThrow('Choose the cluster to keep')
})

test('--learner is refused without --join, and reported on a voter', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(2)
  const node = cluster.node(1)
  await node.stop()
  await expect(node.start({ learner: true })).rejects.toThrow('requires --join')
  await ready(await node.start({ learner: true, join: [cluster.node(0).peer] }))
  expect(node.log.has('--learner has no effect')).toBe(true)
})
