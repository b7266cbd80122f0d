// Goal: neither a restore nor a node without a leader undoes the revocation of a sidecar. Method: real nodes and sidecars.
// @module-tag slow
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { until } from '#test/kit/until.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { ready } from '#test/nodes/node.ts'
import { callAs } from '#test/nodes/tokens.ts'
import { TestMesh } from './test-mesh.ts'

const HOUR_MS = 3_600_000

test('a sidecar that knows of a revocation follows an older backup only after a confirmation', async () => {
  const mesh = await TestMesh.start()
  onTestFinished(() => mesh.close())
  const node = mesh.cluster.node(0)
  const env = { RAFTWAY_CONTROL: node.url, RAFTWAY_TOKEN: mesh.cluster.adminToken }
  const run = async (line: string) =>
    expect(await raftway(line.split(' '), { env })).toMatchObject({ exit: 0 })
  await mesh.addService('pay', { callers: ['shop'] })
  await mesh.tokenOf('shop')
  const [pay, shop] = [await mesh.addSidecar('pay'), await mesh.addSidecar('shop')]
  const call = async () => (await shop.call('http://pay/')).status
  await until('a call', async () => (await call()) === 200)
  const file = join(mesh.cluster.dir, 'saved')
  await run(`backup save ${file}`)
  await mesh.admin('PUT /v1/revocations/stolen', { spec: { token: 'of-shop' } })
  await until('the revocation', async () => (await call()) !== 200)

  await node.stop()
  await rm(node.dataDir, { recursive: true })
  await run(
    `backup restore ${file} --data-dir ${node.dataDir} --name n1 --advertise-peer ${node.peer}`,
  )
  await ready(await node.start({ auth: 'on' }))
  await expect
    .poll(async () => (await mesh.admin('GET /v1/gateways')).body.items, { timeout: 20_000 })
    .toMatchObject([{ group: 'pay', alarms: [{ name: 'cluster' }] }, { connected: true }])
  expect(await call()).not.toBe(200)
  await run(`gateway confirm ${pay.options.name} --yes`)
  await until('a call', async () => (await call()) === 200)
})

test('a certificate from a node without a leader ends with its grace', async () => {
  const cluster = await startCluster(2, { leaderlessGraceMs: HOUR_MS })
  onTestFinished(() => cluster.close())
  const node = cluster.node(1)
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const json = { publicKey: publicKey.export({ type: 'spki', format: 'pem' }) }
  const issue = () =>
    callAs(cluster.adminToken, node.url, 'POST /v1/gateways/a/mesh-certificate', { json })
  const leftMs = async () =>
    new X509Certificate((await issue()).body.chain).validToDate.getTime() - Date.now()
  expect(await leftMs()).toBeGreaterThan(HOUR_MS)
  await cluster.node(0).stop()
  await until('no leader', () => node.plane.leader() === null)
  expect(await leftMs()).toBeLessThanOrEqual(HOUR_MS)
  await node.stop()
  await node.start({ leaderlessGraceMs: 0 })
  await node.server.formed
  expect(await issue()).toMatchObject({ status: 503, body: { code: 'NO_LEADER' } })
})
