// @module-tag slow
/**
 * Goal: no caller can send a Secret elsewhere by writing a definition, on any path into the API. Method: one token for a team,
 * and one for all. Each kind of write goes to a follower.
 */
// The rule does not know that an unexpected refusal is printed whole.
/* oxlint-disable vitest/valid-expect */
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import '../../kit/test-plugins.ts'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Reply } from '../../conformance/api-client.ts'
import { type Cluster } from '../../nodes/cluster.ts'
import { callAs } from '../../nodes/tokens.ts'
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
  ;({ running, limited, editor } = await startWithSecrets())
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
  [
    'a key of tokens',
    api({ 'test-token': { keys: [{ secret: 'shared' }] } }),
    'spec.plugins.test-token.keys.0',
  ],
])('a team cannot reference the Secret of another in %s', (_, spec, path) =>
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
  const written = await tryPut(running.url(1), 'apis/shop', api(introspection('shared', GOOD)), {
    token: limited,
  })
  expect(written.status, written.text).toBe(201)
  const sent = 'spec.plugins.test-token.url'
  for (const url of [EVIL, GOOD.replace('https', 'http'), GOOD.replace('.com', '.com:8443')]) {
    const moved = await tryPut(running.url(1), 'apis/shop', api(introspection('shared', url)), {
      token: limited,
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
  const definitions = config.body.definitions.filter(
    ({ kind }: Named) => kind !== 'Token' && kind !== 'Team',
  )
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
  await callAs(limited, running.url(1), 'PUT /v1/config', { json: { definitions: [] } })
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

test('a Secret in use can be deleted only with what refers to it', async () => {
  const send = (...operations: object[]) =>
    callAs(limited, running.url(1), 'POST /v1/transactions', { json: { operations } })
  const [secret, user] = [
    { kind: 'Secret', name: 'k' },
    { kind: 'Api', name: 'user' },
  ]
  const spec = api(introspection('k', GOOD), undefined, 'user.example.com')
  await send({ op: 'put', ...secret, spec: { value: 'v' } }, { op: 'put', ...user, spec })
  expect((await send({ op: 'delete', ...secret })).body).toMatchObject({
    status: 422,
    issues: [{ message: expect.stringContaining('is still used by Api "user"') }],
  })
  expect((await send({ op: 'delete', ...secret }, { op: 'delete', ...user })).status).toBe(200)
})
