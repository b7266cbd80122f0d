// Goal: a rollout lasts only as long as the rights of its author. Method: one node with tokens.
// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startCluster, type Cluster } from './cluster.ts'
import { callAs, makeToken } from './tokens.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1, { auth: 'on' })
})
afterAll(() => cluster.close())

const as =
  (token: string) =>
  (line: string, json?: object): ReturnType<typeof callAs> =>
    callAs(token, cluster.url(0), line, json === undefined ? {} : { json })
const admin = (line: string, json?: object) => as(cluster.adminToken)(line, json)

const API = { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9001' }

const ENDINGS: Record<string, (name: string, spec: object) => Promise<unknown>> = {
  revoked: (token) => admin(`PUT /v1/revocations/${token}`, { spec: { token } }),
  deleted: (name) => admin(`DELETE /v1/tokens/${name}`),
  replaced: (name) =>
    admin(`PUT /v1/tokens/${name}`, { spec: makeToken(name, { role: 'editor' }).spec }),
  narrowed: (name, spec) => admin(`PUT /v1/tokens/${name}`, { spec: { ...spec, kinds: ['Plan'] } }),
  expired: (name, spec) =>
    admin(`PUT /v1/tokens/${name}`, { spec: { ...spec, expiresAt: new Date().toISOString() } }),
}

test.for(Object.entries(ENDINGS))('a rollout halts when its token is %s', async ([name, end]) => {
  const { text, spec } = makeToken(name, { role: 'editor' })
  await admin(`PUT /v1/tokens/${name}`, { spec })
  const operations = [{ op: 'put', kind: 'Api', name, spec: { ...API, groups: [name] } }]
  const { id } = (await as(text)('POST /v1/rollouts', { operations, steps: [50] })).body
  await admin(`PUT /v1/tokens/${name}`, {
    spec: { ...spec, description: 'This changes no right.' },
  })
  const promote = (query = '') => admin(`POST /v1/rollouts/${id}/promote${query}`, {})
  expect((await promote('?dryRun=true')).status).toBe(200)

  await end(name, spec)
  expect([403, 409]).toContain((await promote()).status)
  await expect
    .poll(async () => (await admin(`GET /v1/rollouts/${id}`)).body)
    .toMatchObject({ state: 'halted', reason: expect.stringContaining(`token ${name}`) })
  expect((await admin(`GET /v1/apis/${name}`)).status).toBe(404)
})
