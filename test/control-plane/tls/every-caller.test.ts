// Goal: every call of the API, tried by every kind of caller in SECURITY.md. Each caller has exactly the rights in its
// row. Method: nodes with TLS and tokens. The status alone shows a refusal. The result of a call with an empty body
// does not matter.
// @module-tag slow
import { generateKeyPairSync } from 'node:crypto'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import type { Role } from '#shared/definitions/consumers/access.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { CALLS, MAY } from '../api/rights-table.ts'
import { findAllowedCalls, type CallerCredentials } from './allowed-calls.ts'
import { aPair, anAuthority } from './certificates.ts'
import { aToken, call, tlsCluster } from './client.ts'
import {
  enrolled,
  joinToken,
  lone,
  pairOf,
  two,
  type Lone,
  type Pair,
} from './stolen-credentials.ts'

const nodes = tlsCluster()
let cluster: Lone

beforeAll(async () => {
  cluster = await lone(nodes)
})
afterAll(async () => {
  await nodes.close()
})

// A name belongs to the first token that uses it.
afterEach(async () => {
  const { node, ca, admin } = cluster
  await call(`${node.url}/v1/gateways/some-name`, { ca, token: admin, method: 'DELETE' })
})

const callsOf = (credentials: CallerCredentials) => findAllowedCalls(cluster, credentials)

const callsOfRole = (role: Role): readonly string[] =>
  CALLS.filter((line) => MAY[line] !== 'open' && MAY[line]?.includes(role))

/** Other calls for a viewer that is limited to APIs: they concern no kind, or show only its APIs. */
const OF_NO_KIND = [
  'plugins',
  'gateways',
  'targets',
  'problems',
  'services',
  'services/traffic',
  'config',
  'history',
  'diff',
  'cluster',
  'explain',
  'live',
  'analytics',
  'analytics/partial',
  'analytics/requests',
  'analytics/fields',
  'analytics/export',
  'analytics/unused',
  'analytics/consumers/{name}/keys',
].map((name) => `GET /v1/${name}`)

/** Authorization depends on the kinds that they write. */
const WRITES_OF_ANY_KIND = [
  'POST /v1/transactions',
  'POST /v1/revert',
  'POST /v1/cache/purge',
  'POST /v1/rollouts',
  'POST /v1/rollouts/{id}/promote',
  'POST /v1/rollouts/{id}/abort',
]

/** Calls for a token of this role that is limited to APIs. An editor reads everything. */
const callsForApis = (role: 'editor' | 'viewer'): readonly string[] =>
  callsOfRole(role).filter((line) => {
    if (line.includes(' /v1/apis') || line === 'GET /metrics') return true
    if (line.startsWith('POST /v1/impact')) return true
    if (line === 'POST /v1/test-requests' || line === 'POST /v1/imports/openapi') return true
    return role === 'viewer'
      ? OF_NO_KIND.includes(line)
      : line.startsWith('GET ') || WRITES_OF_ANY_KIND.includes(line)
  })

async function tokenOf(spec: Readonly<Record<string, unknown>>): Promise<string> {
  const { node, ca, admin } = cluster
  const made = aToken('t', spec, node.server.fingerprint ?? '')
  const url = `${node.server.apiUrl}/v1/tokens/${made.name}`
  const body = { spec: made.spec }
  expect((await call(url, { ca, token: admin, method: 'PUT', body })).status).toBe(201)
  return made.text
}

async function gatewayPair(name: string): Promise<Pair> {
  const { node, ca, admin } = cluster
  const made = aToken('j', { role: 'gateway' }, node.server.fingerprint ?? '')
  const url = `${node.server.apiUrl}/v1/tokens/${made.name}`
  await call(url, { ca, token: admin, method: 'PUT', body: { spec: made.spec } })
  const keys = generateKeyPairSync('ed25519')
  const body = signEnrolment({ role: 'gateway', name, nodeId: null, hosts: [] }, keys)
  const answer = await call(`${node.server.apiUrl}/v1/enrolments`, {
    ca,
    token: made.text,
    method: 'POST',
    body,
  })
  expect(answer.status).toBe(201)
  return {
    key: keys.privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: String(answer.body['certificate']),
  }
}

test('no credentials: no call', async () => {
  expect(await callsOf({})).toEqual([])
})

test.each(['admin', 'editor', 'viewer', 'gateway', 'node'] as const)(
  'token of role %s: exactly the calls of its role',
  async (role) => {
    expect(await callsOf({ token: await tokenOf({ role }) })).toEqual(callsOfRole(role))
  },
)

test.each(['editor', 'viewer'] as const)(
  'token of role %s for APIs: no calls for other kinds',
  async (role) => {
    const token = await tokenOf({ role, kinds: ['Api'] })
    expect(await callsOf({ token })).toEqual(callsForApis(role))
  },
)

test.each(['editor', 'viewer'] as const)(
  'token of role %s for one team: no calls about all definitions',
  async (role) => {
    const { node, ca, admin } = cluster
    await call(`${node.server.apiUrl}/v1/teams/a`, {
      ca,
      token: admin,
      method: 'PUT',
      body: { spec: {} },
    })
    const token = await tokenOf({ role, team: 'a' })
    // Defaults concern every API, and so does a purge that names none.
    const ofAll = [
      'GET /v1/watch',
      'POST /v1/rollback',
      'DELETE /v1/defaults/{name}',
      'POST /v1/cache/purge',
    ]
    const expected = callsOfRole(role).filter((line) => !ofAll.includes(line))
    expect(await callsOf({ token })).toEqual(expected)
  },
)

test('expired or revoked token: no call', async () => {
  const expired = await tokenOf({ role: 'admin', expiresAt: new Date(0).toISOString() })
  expect(await callsOf({ token: expired })).toEqual([])
  const revoked = await tokenOf({ role: 'admin' })
  const { node, ca, admin } = cluster
  const name = revoked.split('.')[0]?.replace(/^rwt_/, '') ?? ''
  const url = `${node.server.apiUrl}/v1/revocations/r`
  await call(url, { ca, token: admin, method: 'PUT', body: { spec: { token: name } } })
  expect(await callsOf({ token: revoked })).toEqual([])
})

test('join token: exactly the calls of its role', async () => {
  expect(await callsOf({ token: await joinToken(cluster) })).toEqual(callsOfRole('node'))
})

test('gateway: exactly the calls of its role, and no forwarded callers', async () => {
  const pair = await gatewayPair('some-name')
  expect(await callsOf({ pair })).toEqual(callsOfRole('gateway'))
  expect(await callsOf({ pair, speaksForAdmin: true })).toEqual([])
})

test('gateway token for a name that belongs to another token: no call under that name', async () => {
  const token = await tokenOf({ role: 'gateway', names: ['some-*'] })
  await gatewayPair('some-name')
  const unnamed = callsOfRole('gateway').filter((line) => !line.includes('{name}'))
  expect(await callsOf({ token })).toEqual(unnamed)
})

test('headers of a node without its certificate: no call', async () => {
  expect(await callsOf({ speaksForAdmin: true })).toEqual([])
})

test('node that enrolled but never joined: no forwarded callers', async () => {
  const token = await joinToken(cluster)
  const pair = await enrolled(cluster, token, { name: 'late', nodeId: 77 })
  expect(await callsOf({ pair, speaksForAdmin: true })).toEqual([])
})

test('member: forwards callers until it is removed', async () => {
  const { second } = await two(nodes, cluster)
  const pair = await pairOf(second)
  expect(await callsOf({ pair })).toEqual(callsOfRole('node'))
  expect(await callsOf({ pair, speaksForAdmin: true })).toEqual(callsOfRole('admin'))
  const { node, ca, admin } = cluster
  const url = `${node.server.apiUrl}/v1/cluster/members/n2`
  expect((await call(url, { ca, token: admin, method: 'DELETE' })).status).toBe(200)
  expect(await callsOf({ pair })).toEqual([])
  expect(await callsOf({ pair, speaksForAdmin: true })).toEqual([])
})

test('certificate of another authority: no call', async () => {
  const pair = await aPair(await anAuthority(), { name: 'n1' })
  expect(await callsOf({ pair, speaksForAdmin: true })).toEqual([])
})
