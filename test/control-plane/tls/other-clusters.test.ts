// Goal: clusters with the same founding token share an authority, but not their gateways.
// @module-tag slow
import { generateKeyPairSync } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { makeFoundingToken } from '#control-plane/cluster/founding-token.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { startRelayed } from '../../nodes/network.ts'
import { callAs } from '../../nodes/tokens.ts'
import { aToken, call } from './client.ts'
import type { Pair } from './stolen-credentials.ts'

const token = aToken('j', { role: 'gateway' }, '')

async function write(cluster: Cluster, method: 'PUT' | 'DELETE', name = token.name): Promise<void> {
  const options = method === 'PUT' ? { json: { spec: token.spec } } : {}
  const { status } = await callAs(
    cluster.adminToken,
    cluster.url(0),
    `${method} /v1/tokens/${name}`,
    options,
  )
  expect(status).toBeLessThan(300)
}

async function callOverTls(
  cluster: Cluster,
  at: number,
  path: string,
  how: Omit<Parameters<typeof call>[1], 'ca'>,
) {
  const { certificate: ca } = (await callAs('', cluster.url(0), 'GET /v1/authority')).body
  return call(cluster.url(at).replace('http:', 'https:') + path, { ca, ...how })
}

async function enrol(
  cluster: Cluster,
  by: { readonly pair?: Pair; readonly token?: string },
): Promise<Pair> {
  const keys = generateKeyPairSync('ed25519')
  const body = signEnrolment({ role: 'gateway', name: 'gw1', nodeId: null, hosts: [] }, keys)
  const answer = await callOverTls(cluster, 0, '/v1/enrolments', { method: 'POST', body, ...by })
  expect(answer.status).toBe(201)
  return {
    key: keys.privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: String(answer.body['certificate']),
  }
}

const statusOf = async (cluster: Cluster, pair: Pair, at = 0): Promise<number> =>
  (await callOverTls(cluster, at, '/v1/cluster', { pair })).status

test('a new cluster accepts a gateway of the old one only while it has its Token', async () => {
  const options = { auth: 'on', joinToken: await makeFoundingToken() } as const
  const clusters = await Promise.all([startCluster(1, options), startCluster(1, options)])
  onTestFinished(async () => void (await Promise.all(clusters.map((each) => each.close()))))
  const [old, fresh] = clusters
  for (const name of ['a', 'b', 'c', 'd', token.name]) await write(old, 'PUT', name)
  const pair = await enrol(old, { token: token.text })
  expect(await statusOf(fresh, pair)).toBe(401)
  await write(fresh, 'PUT')
  expect(await statusOf(fresh, pair)).toBe(200)
  const renewed = await enrol(fresh, { pair })
  await write(fresh, 'DELETE')
  expect([await statusOf(fresh, pair), await statusOf(fresh, renewed)]).toEqual([401, 401])
})

test('a follower that has not applied the Token yet accepts its gateway', async () => {
  const cluster = await startRelayed(3, { auth: 'on' })
  onTestFinished(() => cluster.close())
  await cluster.network.hold(2)
  await write(cluster, 'PUT')
  const pair = await enrol(cluster, { token: token.text })
  expect(cluster.node(2).state.get('Token', token.name)).toBeUndefined()
  expect(await statusOf(cluster, pair, 2)).toBe(200)
})
