// Goal: a token for one team cannot reach anything of other teams through internal APIs, names or reverts.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Reply } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'

const A = { team: 'a' }
const B = { team: 'b' }
const upstream = { targets: [{ url: 'http://127.0.0.1:9' }] }
const routes = [{ path: '/' }]
const INTERNAL = { internal: true, routes, upstream }

let running: Cluster
const tokens = { admin: '', a: '' }

beforeEach(async () => {
  running = await startCluster(1, { auth: 'on' })
  tokens.admin = running.adminToken
  tokens.a = await addToken(running, 'team-a', { role: 'editor', scope: { labels: A } })
})
afterEach(() => running.close())

function as(who: keyof typeof tokens, line: string, json?: unknown): Promise<Reply> {
  return callAs(tokens[who], running.url(0), line, json === undefined ? {} : { json })
}

const payroll = { upstream: { api: 'payroll' } }

test.for([
  ['spec.upstream.api', { routes, ...payroll }],
  ['spec.routes.0.upstream.api', { routes: [{ path: '/', ...payroll }] }],
  [
    'spec.routes.0.split.branches.0.upstream.api',
    { routes: [{ path: '/', split: { branches: [payroll] } }] },
  ],
] as const)('a team cannot call an internal API of another team: %s', async ([path, spec]) => {
  await as('admin', 'PUT /v1/apis/payroll', { labels: B, spec: INTERNAL })
  const { body } = await as('a', 'PUT /v1/apis/shop', { labels: A, spec })
  expect(body).toMatchObject({ code: 'FORBIDDEN', issues: [{ path }] })
})

test('a team calls its own internal APIs, and keeps a call that an admin has written', async () => {
  const put = (who: 'a' | 'admin', name: string, spec: object) =>
    as(who, `PUT /v1/apis/${name}`, { labels: A, spec })
  await put('a', 'stock', INTERNAL)
  expect((await put('a', 'shop', { routes, upstream: { api: 'stock' } })).status).toBe(201)
  await as('admin', 'PUT /v1/apis/payroll', { labels: B, spec: INTERNAL })
  await put('admin', 'shop', { routes, ...payroll })
  const changed = { routes: [{ path: '/new' }], ...payroll }
  expect((await put('a', 'shop', changed)).status).toBe(200)
})

test('a team reverts its own revisions, and learns no names from those of others', async () => {
  const spec = { routes, upstream }
  const created = await as('admin', 'PUT /v1/apis/payroll', { labels: B, spec })
  const deleted = await as('admin', 'DELETE /v1/apis/payroll')
  const own = await as('a', 'PUT /v1/apis/shop', { labels: A, spec })
  const revert = ({ body }: Reply) => as('a', 'POST /v1/revert', { revisions: [body.revision] })
  for (const written of [created, deleted]) {
    const { status, text } = await revert(written)
    expect(status).toBe(403)
    expect(text).not.toContain('payroll')
  }
  expect((await revert(own)).status).toBe(200)
})
