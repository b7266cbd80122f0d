// Goal: without a leader, a node lets gateways start for a limited time, and grants nothing that outlasts it.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { until } from '../../kit/until.ts'
import { ready } from '../../nodes/node.ts'
import { aToken, call, tlsCluster } from './client.ts'

const HOUR_MS = 3_600_000

type Credentials = { readonly token?: string; readonly pair?: { key: string; cert: string } }

/** Two nodes, so that stopping the first one leaves the second without a leader. */
async function startInstallation() {
  const cluster = tlsCluster()
  onTestFinished(() => cluster.close())
  await cluster.found(2, { auth: 'on', leaderlessGraceMs: HOUR_MS })
  const node = cluster.node(1)
  const ca = await readFile(join(node.dataDir, 'tls/authority.crt'), 'utf8')
  const send = (by: Credentials, line: string, body?: unknown) => {
    const [method = '', path = ''] = line.split(' ')
    return call(node.url + path, { ca, method, body, ...by })
  }
  const admin = { token: cluster.adminToken }
  const api = {
    routes: [{ path: '/' }],
    plugins: { 'test-reply': { status: 200, body: 'served' } },
  }
  await send(admin, 'PUT /v1/apis/a', { spec: api })
  return {
    cluster,
    node,
    asAdmin: (line: string) => send(admin, line),
    watch: (by: Credentials, name: string) => send(by, `HEAD /v1/watch?gateway=${name}`),
    alarms: () => node.plane.status().members.find(({ name }) => name === 'n2')?.alarms,
    async createToken(spec: object): Promise<Credentials & { token: string }> {
      const made = aToken('j', { role: 'gateway', ...spec }, node.server.fingerprint ?? '')
      expect((await send(admin, `PUT /v1/tokens/${made.name}`, { spec: made.spec })).status).toBe(
        201,
      )
      return { token: made.text }
    },
    async enrol(by: Credentials, name: string) {
      const keys = generateKeyPairSync('ed25519')
      const request = signEnrolment({ role: 'gateway', name, nodeId: null, hosts: [] }, keys)
      const { status, body } = await send(by, 'POST /v1/enrolments', request)
      const key = keys.privateKey.export({ type: 'pkcs8', format: 'pem' })
      const cert = String(body['certificate'])
      const leftMs =
        status === 201 ? new X509Certificate(cert).validToDate.getTime() - Date.now() : 0
      return { status, detail: body['detail'], pair: { key, cert }, leftMs }
    },
    async loseLeader(): Promise<void> {
      await cluster.node(0).stop()
      await until('no leader', () => node.plane.leader() === null)
    },
  }
}

test('enrolled gateways and reusable tokens are served, and a leader extends what was issued', async () => {
  const site = await startInstallation()
  const reusable = await site.createToken({ names: ['edge-*'] })
  const limited = [
    await site.createToken({}),
    await site.createToken({ names: ['gw*'], maxUses: 9 }),
  ]
  const enrolled = await site.enrol(await site.createToken({}), 'old')
  await site.loseLeader()

  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = { name: 'edge-1', controlUrls: [site.node.url], dataDir: temporaryFolder() }
  const gateway = await startGateway({ ...options, ...ports, ...reusable, workers: 1 }, SILENT)
  onTestFinished(() => gateway.stop())
  await expect
    .poll(async () => (await fetch(`http://127.0.0.1:${gateway.httpPort}/`)).text())
    .toBe('served')
  expect(site.alarms()).toMatchObject([{ name: 'no-leader' }])
  expect((await site.watch({ pair: enrolled.pair }, 'old')).status).toBe(200)
  for (const token of limited) {
    const detail = expect.stringContaining('limit on uses')
    expect(await site.enrol(token, 'gw1')).toMatchObject({ status: 503, detail })
  }
  expect((await site.enrol(reusable, 'other')).status).toBe(403)

  const { pair, leftMs } = await site.enrol(reusable, 'edge-2')
  expect(leftMs).toBeGreaterThan(0)
  expect(leftMs).toBeLessThanOrEqual(HOUR_MS)
  // A renewal neither extends nor shortens a certificate that lasts until the end of the period.
  expect((await site.enrol({ pair }, 'edge-2')).status).toBe(503)
  expect((await site.enrol({ pair: enrolled.pair }, 'old')).status).toBe(503)

  await ready(await site.cluster.node(0).start({ auth: 'on' }))
  await ready(site.node)
  expect((await site.enrol({ pair }, 'edge-2')).leftMs).toBeGreaterThan(23 * HOUR_MS)
  await expect.poll(site.alarms).toEqual([])
})

test('nothing is served after the period, which a restart does not renew', async () => {
  const site = await startInstallation()
  const reusable = await site.createToken({ names: ['edge-*'] })
  const { pair } = await site.enrol(reusable, 'edge-1')
  await site.loseLeader()
  const restart = async (leaderlessGraceMs: number) => {
    await site.node.stop()
    await site.node.start({ auth: 'on', leaderlessGraceMs })
    await site.node.server.formed
  }
  await restart(4_000)
  await expect.poll(async () => (await site.watch({ pair }, 'edge-1')).status).toBe(503)
  for (const graceMs of [4_000, 0]) {
    await restart(graceMs)
    expect((await site.watch({ pair }, 'edge-1')).status).toBe(503)
    const detail = expect.stringContaining('--leaderless-grace')
    expect(await site.enrol(reusable, 'edge-2')).toMatchObject({ status: 503, detail })
    for (const path of ['watch', 'snapshot?consistency=stale', 'config?consistency=stale'])
      expect(await site.asAdmin(`GET /v1/${path}`)).toMatchObject({ status: 503, body: { detail } })
    expect((await site.asAdmin('GET /v1/cluster')).status).toBe(200)
  }
})
