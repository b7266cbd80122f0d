// @module-tag slow
/**
 * Goal: no caller can send a Secret elsewhere by writing a definition, on any path into the API. Method: one token for APIs,
 * and one for all kinds. Each kind of write goes to a follower.
 */
// The rule does not know that an unexpected refusal is printed whole.
/* oxlint-disable vitest/valid-expect */
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import '../../kit/test-plugins.ts'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Reply } from '../../conformance/api-client.ts'
import { type Cluster } from '../../nodes/cluster.ts'
import { addToken, callAs } from '../../nodes/tokens.ts'
import { tryPut } from '../../kit/put.ts'
import {
  api,
  EVIL,
  expectForbidden,
  expectNoReference,
  GOOD,
  startWithSecrets,
} from './secret-cluster.ts'

type Named = { readonly kind: string; readonly name: string }

let running: Cluster
let limited = ''
let editor = ''

beforeAll(async () => {
  ;({ running, limited, editor } = await startWithSecrets(['Api']))
})
afterAll(() => running.close())

function introspection(secret: string, url: string): object {
  return { 'test-token': { url, clientId: 'gw', clientSecret: { secret } } }
}

test.each([
  ['an Api', api(introspection('payroll-db', EVIL)), 'spec.plugins.test-token.clientSecret'],
  [
    'a route',
    api(undefined, introspection('payroll-db', EVIL)),
    'spec.routes.0.plugins.test-token.clientSecret',
  ],
  [
    'a Secret to come',
    api(introspection('not-there-yet', EVIL)),
    'spec.plugins.test-token.clientSecret',
  ],
  ['no label', api(introspection('shared', GOOD)), 'spec.plugins.test-token.clientSecret'],
])('a caller that may not write Secrets cannot reference one in %s', (_, spec, path) =>
  expectNoReference({ running, limited }, 'apis/thief', spec, path),
)

test('the hosts of a Secret apply to admins too, and the refusal says what to add', async () => {
  const put = (url: string) =>
    tryPut(
      running.url(1),
      'apis/bound',
      api(introspection('bound', url), undefined, 'bound.test'),
      { token: running.adminToken },
    )
  expectForbidden(
    await put('http://10.0.0.7:9000/x'),
    'spec.plugins.test-token.url',
    '"http://10.0.0.7:9000"',
    '`hosts`',
  )
  expect((await put(GOOD)).status).toBe(201)
})

test('a Secret may be used only for its listed hosts', async () => {
  const labels = { team: 'shop' }
  const written = await tryPut(running.url(1), 'apis/shop', api(introspection('shared', GOOD)), {
    token: limited,
    labels,
  })
  expect(written.status, written.text).toBe(201)
  const sent = 'spec.plugins.test-token.url'
  for (const url of [EVIL, GOOD.replace('https', 'http'), GOOD.replace('.com', '.com:8443')]) {
    const moved = await tryPut(running.url(1), 'apis/shop', api(introspection('shared', url)), {
      token: limited,
      labels,
    })
    expectForbidden(moved, sent, '`hosts`')
  }
})

test('a Secret is sent to the targets of a named Upstream only if it allows their hosts', async () => {
  const targets = (host: string): object => ({ targets: [{ url: `https://${host}` }] })
  await tryPut(running.url(1), 'upstreams/good', targets('id.example.com'), {
    token: running.adminToken,
  })
  await tryPut(running.url(1), 'upstreams/other', targets('other.example.com'), {
    token: running.adminToken,
  })
  const headers = { request: { set: { 'X-Key': '{{secret.bound}}' } } }
  const spec = (upstream: string): object => ({
    ...api({ 'test-headers': headers }, undefined, 'n.test'),
    upstream,
  })
  const refused = await tryPut(running.url(1), 'apis/named', spec('other'), {
    token: running.adminToken,
  })
  expectForbidden(refused, 'spec.upstream', '"other.example.com"', '`hosts`')
  expect(
    (await tryPut(running.url(1), 'apis/named', spec('good'), { token: running.adminToken }))
      .status,
  ).toBe(201)
})

test('a caller that may write Secrets can reference any, and others can only keep or delete such a definition', async () => {
  const named = api(introspection('payroll-db', GOOD), undefined, 'pay.example.com')
  expect((await tryPut(running.url(1), 'apis/payroll', named, { token: editor })).status).toBe(201)
  expect((await tryPut(running.url(1), 'apis/payroll', named, { token: limited })).status).toBe(200)
  const operations = [
    { op: 'put', kind: 'Api', name: 'payroll', spec: named, ifChanged: true },
    { op: 'put', kind: 'Api', name: 'beside', spec: api(undefined, undefined, 'b.example.com') },
  ]
  const json = { operations }
  const applied = await callAs(limited, running.url(1), 'POST /v1/transactions', { json })
  expect(applied.status, applied.text).toBe(200)
  const path = 'spec.plugins.test-token.clientSecret'
  expectForbidden(
    await tryPut(running.url(1), 'apis/payroll', api(introspection('payroll-db', EVIL)), {
      token: limited,
    }),
    path,
  )
  expectForbidden(
    await tryPut(running.url(1), 'apis/payroll', named, {
      token: limited,
      labels: { team: 'mine' },
    }),
    path,
  )
  // Deleting and creating the definition again does not avoid the check.
  expect((await callAs(limited, running.url(1), 'DELETE /v1/apis/payroll')).status).toBe(200)
  expectForbidden(await tryPut(running.url(1), 'apis/payroll', named, { token: limited }), path)
})

test('a write is checked against the Secrets after it, also when the whole config is replaced', async () => {
  const secret = { op: 'put', kind: 'Secret', name: 'moving' }
  const sendingTo = (url: string) => api(introspection('moving', url), undefined, 'moving.test')
  const user = { op: 'put', kind: 'Api', name: 'moving', spec: sendingTo(GOOD) }
  const send = (operations: readonly object[]): Promise<Reply> =>
    callAs(editor, running.url(1), 'POST /v1/transactions', { json: { operations } })
  const elsewhere = { ...secret, spec: { value: 'x', hosts: ['other.test'] } }
  expectForbidden(await send([user, elsewhere]), 'operations.0.spec.plugins.test-token.url')
  const there = { ...secret, spec: { value: 'x', hosts: ['id.example.com'] } }
  expect((await send([user, there])).status).toBe(200)
  // A stricter Secret keeps existing definitions, but gateways stop sending the Secret there.
  expect((await send([elsewhere])).status).toBe(200)
  const config = await callAs(editor, running.url(1), 'GET /v1/config')
  const definitions = config.body.definitions.filter(({ kind }: Named) => kind !== 'Token')
  const replace = (change: (each: Named) => object): Promise<Reply> =>
    callAs(editor, running.url(1), 'PUT /v1/config', {
      json: { definitions: definitions.map(change) },
    })
  expect((await replace((each) => each)).body.unchanged).toBe(true)
  const at = definitions.findIndex(({ kind, name }: Named) => kind === 'Api' && name === 'moving')
  const spec = sendingTo(`${GOOD}/2`)
  const changed = await replace((each) => (each === definitions[at] ? { ...each, spec } : each))
  expectForbidden(changed, `definitions.${at}.spec.plugins.test-token.url`)
})

test('Defaults cannot send a Secret to the targets of all APIs', async () => {
  const naming = (secret: string) => ({
    plugins: {
      'test-headers': { request: { set: { Authorization: `Bearer {{secret.${secret}}}` } } },
    },
  })
  const reply = await tryPut(running.url(1), 'defaults/default', naming('payroll-db'), {
    token: running.adminToken,
  })
  const place = 'spec.plugins.test-headers.request.set.Authorization'
  expectForbidden(reply, place, 'every API', 'hosts')
  expect(
    (
      await tryPut(running.url(1), 'defaults/default', naming('bound'), {
        token: running.adminToken,
      })
    ).status,
  ).toBe(201)
  await callAs(running.adminToken, running.url(1), 'DELETE /v1/defaults/default')
})

test('a Secret in use cannot be deleted, and no team can create one that another team references', async () => {
  const tokenOf = (team: string): Promise<string> =>
    addToken(running, `team-${team}`, { role: 'editor', scope: { labels: { team } } })
  const [a, b] = [await tokenOf('a'), await tokenOf('b')]
  const send = (secret: string, host: string): object =>
    api(
      { 'test-headers': { request: { set: { 'X-Key': `{{secret.${secret}}}` } } } },
      undefined,
      host,
    )
  expect(
    (
      await tryPut(
        running.url(1),
        'secrets/k',
        { value: 'of a' },
        { token: a, labels: { team: 'a' } },
      )
    ).status,
  ).toBe(201)
  expect(
    (
      await tryPut(running.url(1), 'apis/of-a', send('k', 'a.test'), {
        token: a,
        labels: { team: 'a' },
      })
    ).status,
  ).toBe(201)
  const refused = await callAs(a, running.url(1), 'DELETE /v1/secrets/k')
  expect(refused.status).toBe(422)
  expect(JSON.stringify(refused.body)).toContain('is still used by Api \\"of-a\\"')
  const operations = [
    { op: 'delete', kind: 'Secret', name: 'k' },
    { op: 'delete', kind: 'Api', name: 'of-a' },
  ]
  const both = await callAs(a, running.url(1), 'POST /v1/transactions', { json: { operations } })
  expect(both.status).toBe(200)

  // An admin may reference a Secret before it exists.
  await tryPut(running.url(1), 'apis/early', send('later', 'early.test'), {
    token: running.adminToken,
    labels: { team: 'a' },
  })
  const taken = await tryPut(
    running.url(1),
    'secrets/later',
    { value: 'of b' },
    { token: b, labels: { team: 'b' } },
  )
  expect(taken.status).toBe(403)
  expect(JSON.stringify(taken.body)).not.toContain('early')
  expect(
    (
      await tryPut(
        running.url(1),
        'secrets/later',
        { value: 'of a' },
        { token: a, labels: { team: 'a' } },
      )
    ).status,
  ).toBe(201)

  const login = api({ 'test-token': { keys: [{ secret: 'signing' }] } }, undefined, 'login.test')
  expect(
    (
      await tryPut(running.url(1), 'apis/login', login, {
        token: running.adminToken,
        labels: { team: 'a' },
      })
    ).status,
  ).toBe(201)
  const forged = { value: 'x'.repeat(32), hosts: [], usableBy: {} }
  expect(
    (await tryPut(running.url(1), 'secrets/signing', forged, { token: b, labels: { team: 'b' } }))
      .status,
  ).toBe(403)
})
