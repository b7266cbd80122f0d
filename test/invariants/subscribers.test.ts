// Goal: a team or a gateway group gets no records, events or Secrets of others through a Sink or a Webhook.
// The rule does not know that an unexpected refusal is printed whole.
// @module-tag slow
/* oxlint-disable vitest/valid-expect */
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Reply } from '../conformance/api-client.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { operationsOf, startGroups } from '../nodes/group-cluster.ts'
import { addToken, callAs } from '../nodes/tokens.ts'

const A = { team: 'a' }
const B = { team: 'b' }
const upstream = { targets: [{ url: 'http://127.0.0.1:9' }] }
const routes = [{ path: '/' }]

let running: Cluster
const tokens = { admin: '', a: '' }

function as(who: keyof typeof tokens, line: string, json?: unknown): Promise<Reply> {
  return callAs(tokens[who], running.url(0), line, json === undefined ? {} : { json })
}

function expectForbidden(reply: Reply, path: string, ...texts: readonly string[]): void {
  expect(reply.body, reply.text).toMatchObject({ status: 403, code: 'FORBIDDEN' })
  expect(reply.body.issues[0]?.path, reply.text).toBe(path)
  for (const text of texts) expect(reply.body.issues[0].message).toContain(text)
}

describe('with a token for some labels', () => {
  beforeEach(async () => {
    running = await startCluster(1, { auth: 'on' })
    tokens.admin = running.adminToken
    tokens.a = await addToken(running, 'team-a', { role: 'editor', scope: { labels: A } })
    await as('admin', 'PUT /v1/apis/shop', { labels: A, spec: { routes, upstream } })
    await as('admin', 'PUT /v1/apis/payroll', {
      labels: B,
      spec: { hosts: ['payroll.example'], routes, upstream },
    })
  })
  afterEach(() => running.close())

  test('a team writes no Sink that receives records of others', async () => {
    const put = (only?: object) =>
      as('a', 'PUT /v1/sinks/shop-log', { labels: A, spec: { http: { url: 'http://h' }, only } })
    expectForbidden(await put(), 'spec.only.labels', 'team=a')
    expectForbidden(await put({ labels: B }), 'spec.only.labels', 'team=a')
    expectForbidden(await put({ apis: ['shop', 'payroll'] }), 'spec.only.apis.1')
    expect((await put({ apis: ['shop'] })).status).toBe(201)
    expect((await put({ labels: { ...A, tier: 'gold' } })).status).toBe(200)
    await as('admin', 'DELETE /v1/sinks/shop-log')
  })

  test('a team writes no Webhook that receives events of others', async () => {
    const url = 'https://shop.example/hook'
    const hook = (spec: object) =>
      as('a', 'PUT /v1/webhooks/shop-hook', { labels: A, spec: { url, ...spec } })
    const events = ['auth-failed']
    expectForbidden(await hook({ events }), 'spec.apis')
    expectForbidden(await hook({ events, apis: ['shop', 'payroll'] }), 'spec.apis.1', 'payroll')
    expectForbidden(await hook({ events, apis: ['later'] }), 'spec.apis.0', 'later')
    const ofAll = { events: [...events, 'quota'], apis: ['shop'] }
    expectForbidden(await hook(ofAll), 'spec.events.1', 'quota')
    expect((await hook({ events, apis: ['shop'] })).status).toBe(201)
  })

  test.for([
    ['Sink', { http: { url: 'http://h' }, only: { apis: ['shop'] } }],
    ['Webhook', { url: 'http://h', events: ['auth-failed'], apis: ['shop'] }],
  ] as const)(
    'a team cannot leave a dangling %s that references a deleted API',
    async ([kind, spec]) => {
      const write = (...operations: readonly object[]) =>
        as('a', 'POST /v1/transactions', { operations })
      const shop = { kind: 'Api', name: 'shop' }
      const log = { kind, name: 'log' }
      const made = await write(
        { op: 'put', ...shop, labels: A, spec: { routes, upstream } },
        { op: 'put', ...log, labels: A, spec },
      )
      expect(made.status).toBe(200)
      const refused = await as('a', 'DELETE /v1/apis/shop')
      expect(refused.status).toBe(403)
      expect(refused.body.detail).toContain(`${kind} "log"`)
      expect((await write({ op: 'delete', ...shop }, { op: 'delete', ...log })).status).toBe(200)
    },
  )
})

test('a Sink that needs a Secret in another group is refused with the line to add', async () => {
  const { api, put, admin } = await startGroups()
  await put({ kind: 'Secret', name: 's', spec: { value: 'v' } }, api('open', ['b']))
  const spec = { http: { url: 'https://127.0.0.1:9', authorization: { secret: 's' } } }
  const operations = operationsOf([{ kind: 'Sink', name: 'all', spec }])
  const { status, body } = await admin('POST /v1/transactions', { operations })
  const path = expect.stringMatching(/^operations\.0/)
  const message = expect.stringContaining('`groups: [default, b]`')
  expect([status, body.issues]).toEqual([422, [{ path, message }]])
})
