// Goal: `raftway doctor` finds each kind of problem, and none in a sound installation. Method: real nodes and gateways.
// @module-tag slow
import { expect, test } from 'vitest'
import { ControlClient } from '#cli/client/control-client.ts'
import { checkClocks } from '#cli/cluster/client-checks.ts'
import { fetchClusterWithLeader, inspectCluster } from '#cli/cluster/inspect.ts'
import { call, TestWatch } from '../conformance/api-client.ts'
import { freePort } from '../free-port.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { put } from '../kit/put.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest } from '../nodes/support.ts'
import { addTeam, addToken } from '../nodes/tokens.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { doctor } from './doctor-report.ts'

/** Extensions add checks, which have their own tests. */
const isOfCore = (code: string): boolean => !code.includes('BACKUP')

test.for(['off', 'on'] as const)(
  'separate clusters are an error, with --auth %s',
  async (auth, context) => {
    const cluster = clusterForTest(context)
    await cluster.found(1, { auth })
    const { adminToken } = cluster
    await ready((await cluster.start('n2', { auth })).server)
    const { exit, codes } = await doctor(`${cluster.url(0)},${cluster.url(1)}`, adminToken)
    expect([exit, codes[0]]).toEqual([1, 'error SPLIT_CLUSTER'])
  },
)

test('without a node, or without a token, the report is still a list of problems', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { auth: 'on' })
  for (const url of [cluster.url(0), `http://127.0.0.1:${await freePort()}`])
    expect(await doctor(url)).toMatchObject({ exit: 1, codes: ['error NO_ACCESS'] })
})

test('risks are warnings, and do not change the exit code', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { auth: 'on', sealKeys: SEAL_KEYS })
  const [url, token] = [cluster.url(0), cluster.adminToken]
  const authority = await TestAuthority.make('ca')
  const { certificate, key } = await authority.issue(['a.test'], 2, undefined, { fromDays: -80 })
  await put(url, 'certificates/a', { hosts: ['a.test'], certificate, key }, { token })
  await put(url, 'secrets/key', { value: 'harmless' }, { token })
  const plugins = { headers: { request: { set: { 'X-Key': '{{secret.key}}' } } } }
  const api = { groups: ['shop'], routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9', plugins }
  await put(url, 'apis/shop', api, { token })
  await put(url, 'consumers/ada', { plans: ['gold'] }, { token })
  await addToken(cluster, 'ci', {
    role: 'editor',
    expiresAt: new Date(Date.now() + 3_600_000).toISOString(),
  })
  const { exit, problems } = await doctor(url, token)
  expect(exit).toBe(0)
  expect(problems.map(({ code }) => code).filter(isOfCore)).toEqual([
    'NO_REDUNDANCY',
    'NO_GATEWAY',
    'CERTIFICATE_EXPIRING',
    'NOT_SERVED',
    'TOKEN_EXPIRING',
    'CREDENTIAL_LENT',
    'PLAN_MISSING',
  ])
  const team = await addTeam(cluster, 'a')
  expect((await doctor(url, team)).codes.filter(isOfCore)).toEqual([
    'warning NOT_CHECKED',
    'warning NO_REDUNDANCY',
    'warning NO_GATEWAY',
  ])
})

test('the list is limited for each code, but has the problem of any one definition', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const url = cluster.url(0)
  const operations = Array.from({ length: 130 }, (_, at) => {
    const spec = { groups: ['shop'], routes: [{ path: `/${at}` }], upstream: 'http://127.0.0.1:9' }
    return { op: 'put', kind: 'Api', name: `a${at}`, spec }
  })
  await call(url, 'POST /v1/transactions', { json: { operations } })
  expect((await call(url, 'GET /v1/problems')).body.omitted).toBe(30)
  const about = async () => (await call(url, 'GET /v1/problems?about=Api/a99')).body
  expect(await about()).toMatchObject({ items: [{ code: 'NOT_SERVED' }], omitted: 0 })
  await call(url, 'DELETE /v1/apis/a99')
  expect(await about()).toEqual({ items: [], omitted: 0 })
})

test('a gateway of another version that lags and has an alarm', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const url = cluster.url(0)
  const watch = await TestWatch.open(url, '?gateway=old')
  context.onTestFinished(() => watch.close())
  const { revision, hash } = await watch.nextOf('snapshot-end')
  const alarms = [{ name: 'disk', reason: 'it is full', since: new Date().toISOString() }]
  const json = { revision, hash, version: '0.0.1', status: 'serving', quarantined: [], alarms }
  await call(url, 'POST /v1/gateways/old/report', { json })
  await put(url, 'apis/shop', { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9' })
  expect((await doctor(url)).codes.filter(isOfCore)).toEqual([
    'error ALARM',
    'error GATEWAY_LAGS',
    'warning NO_REDUNDANCY',
    'warning VERSIONS_DIFFER',
  ])
})

test.for([
  [[0, 0, 90_000], ['error: The clock of node n3 is 90 s ahead of the others.']],
  [[0, -8_000, 0], ['warning: The clock of node n2 is 8 s behind the others.']],
  [[90_000, 90_000, 91_000], ['warning: The clock of this machine is 90 s behind the others.']],
])('clocks that are ahead by %j ms', async ([offsets = [], expected], context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const client = new ControlClient({ urls: [cluster.url(0)], token: null, ca: null, log() {} })
  const found = await inspectCluster(client, await fetchClusterWithLeader(client), null)
  client.close()
  expect(found.members).toMatchObject([{ clockAheadMs: 0 }])
  const members = offsets.flatMap((ms, at) =>
    found.members.map((member) => ({ ...member, name: `n${at + 1}`, clockAheadMs: Number(ms) })),
  )
  const problems = [...checkClocks(members)]
  expect(problems.map(({ severity, message }) => `${severity}: ${message}`)).toEqual(expected)
})
