// Goal: a value from a file never goes back because a rotation missed a node. Method: three nodes, each with its own folder.
// @module-tag slow
import { mkdirSync, writeFileSync } from 'node:fs'
import { rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, type TestContext } from 'vitest'
import { withOpenSecrets } from '#control-plane/access/seal-definition.ts'
import { managedFieldsOf } from '#shared/definitions/managed.ts'
import { put } from '#test/kit/put.ts'
import { until } from '#test/kit/until.ts'
import { ready, type TestNode } from '#test/nodes/node.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { openStores } from './support.ts'

/** The Secret `token` starts as `v1` on all nodes. */
async function openCluster(context: TestContext) {
  const cluster = clusterForTest(context)
  const folderOf = ({ name }: TestNode) => join(cluster.dir, `${name}-files`)
  const optionsOf = (node: TestNode) => ({
    sealKeys: SEAL_KEYS,
    secrets: { stores: join(folderOf(node), 'stores.yaml'), refreshMs: 100 },
  })
  await cluster.found(3, (node) => {
    mkdirSync(folderOf(node))
    writeFileSync(join(folderOf(node), 'token'), 'v1')
    writeFileSync(join(folderOf(node), 'stores.yaml'), '{ folder: ., allow: [{ files: [token] }] }')
    return optionsOf(node)
  })
  await put(cluster.url(0), 'secrets/token', { from: { file: 'token' } })
  const becomes = (value: string) =>
    until(`the value ${value}`, () => {
      const found = cluster.nodes.find(({ isLeader }) => isLeader)?.state.get('Secret', 'token')
      const now = found && managedFieldsOf(withOpenSecrets(found, SEAL_KEYS)).value
      return now === value
    })
  const reasonOf = (at: number) =>
    cluster
      .node(at)
      .plane.status()
      .members.find(({ name }) => name === cluster.node(at).name)
      ?.alarms.find(({ name }) => name === 'Secret/token')?.reason
  const write = async (at: number, value: string): Promise<void> => {
    const path = join(folderOf(cluster.node(at)), 'token')
    await writeFile(`${path}.new`, value)
    await rename(`${path}.new`, path)
  }
  const restart = async (at: number): Promise<void> => {
    await cluster.node(at).stop()
    await ready(await cluster.node(at).start(optionsOf(cluster.node(at))))
  }
  const revisions = () => Math.max(...cluster.nodes.map(({ state }) => state.revision))
  return { cluster, becomes, reasonOf, write, restart, revisions }
}

test('a copy that a rotation missed raises an alarm, and does not return when its node leads', async (context) => {
  const { cluster, becomes, reasonOf, write, restart, revisions } = await openCluster(context)
  await write(0, 'v2')
  await becomes('v2')
  await until('alarms', () => reasonOf(1) && reasonOf(2))
  expect(reasonOf(1)).toMatch(/^the file token on this node \(\w+\) differs from the value in use/)
  expect(reasonOf(0)).toBeUndefined()

  // A restarted node has no memory of earlier values, and the only node with the new one is gone.
  await restart(1)
  await cluster.lead(1)
  await cluster.node(0).stop()
  const reason = await until('the alarm of the restarted node', () => reasonOf(1))
  await write(1, 'v3')
  await becomes('v3')
  expect(revisions()).toBe(3)
  await until('the alarm to be cleared', () => reasonOf(1) === undefined)
  await until('the other node to compare again', () => reasonOf(2) && reasonOf(2) !== reason)
})

test('an earlier value returns only when all nodes have it', async (context) => {
  const { becomes, reasonOf, write, revisions } = await openCluster(context)
  for (const at of [0, 1, 2]) await write(at, 'v2')
  await becomes('v2')
  await write(1, 'v1')
  await until('the alarm of a follower', () => reasonOf(1))
  await write(0, 'v1')
  await until('the alarm of the leader', () => reasonOf(0))
  expect(revisions()).toBe(2)
  await write(2, 'v1')
  await becomes('v1')
  await until('no alarms', () => [0, 1, 2].every((at) => reasonOf(at) === undefined))
})

test('the alarm of a Secret is shown only to tokens that may see the Secret', async (context) => {
  const stores = { folder: '.', allow: [{ files: ['token'] }] }
  const { cluster, admin, failure } = await openStores(context, stores, { token: 'v1' })
  await admin('PUT /v1/secrets/token', { spec: { from: { file: 'token' } } })
  await rm(join(cluster.dir, 'token'))
  await failure('token')
  await until('the alarm', async () =>
    (await admin('GET /v1/cluster')).text.includes('Secret/token'),
  )
  await admin('PUT /v1/teams/a', { spec: {} })
  const specs = [{ role: 'viewer', team: 'a' }, { role: 'gateway' }] as const
  for (const spec of specs) {
    const token = await addToken(cluster, spec.role, spec)
    const { status, text } = await callAs(token, cluster.url(0), 'GET /v1/cluster')
    expect([status, text.includes('Secret/token')]).toEqual([200, false])
  }
})
