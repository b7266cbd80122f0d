// Goal: a token that a node issues works, and is shown once. Method: a cluster without consensus whose APIs require tokens.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { callAs } from '#test/nodes/tokens.ts'

let running: Cluster

beforeAll(async () => {
  running = await startCluster(2, { auth: 'on' })
})

afterAll(async () => {
  await running.close()
})

/** Calls the follower. */
function issue(name: string, spec: object, query = ''): ReturnType<typeof callAs> {
  return callAs(running.adminToken, running.url(1), `POST /v1/tokens/${name}/issue${query}`, {
    json: { spec },
  })
}

test('a new token has the requested rights, and is stored as a hash', async () => {
  const made = await issue('ci', { role: 'viewer', description: 'status page' })
  expect(made.status).toBe(201)
  const token = String((made.body as { readonly token?: string }).token)
  expect(token).toMatch(/^rwt_ci\.[\w-]{43}\.[0-9a-f]{40}$/)
  expect((await callAs(token, running.url(0), 'GET /v1/apis')).status).toBe(200)
  expect((await callAs(token, running.url(0), 'DELETE /v1/apis/x')).status).toBe(403)
  const stored = await callAs(running.adminToken, running.url(0), 'GET /v1/tokens/ci')
  expect(stored.text).not.toContain(token.slice(7, 30))
})

test('a name cannot be reused, even after its token was revoked', async () => {
  expect((await issue('once', { role: 'viewer' })).status).toBe(201)
  expect((await issue('once', { role: 'admin' })).status).toBe(412)
  await callAs(running.adminToken, running.url(0), 'PUT /v1/revocations/gone', {
    json: { spec: { token: 'gone' } },
  })
  expect((await issue('gone', { role: 'viewer' })).status).toBe(412)
})

test('errors are reported with their paths, and a dry run creates nothing', async () => {
  const wrong = await issue('wrong', { role: 'king' })
  expect([wrong.status, wrong.text]).toEqual([422, expect.stringContaining('spec.role')])
  const hashed = await issue('wrong', { role: 'viewer', hash: 'x' })
  expect(hashed.text).toContain('is set by the node')
  const dry = await issue('dry', { role: 'viewer' }, '?dryRun=true')
  expect([dry.status, dry.text.includes('rwt_')]).toEqual([201, false])
  expect((await callAs(running.adminToken, running.url(0), 'GET /v1/tokens/dry')).status).toBe(404)
})
