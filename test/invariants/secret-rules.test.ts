/**
 * Goal: no caller can send a Secret elsewhere by writing a definition, on any path into the API. Method: one token for APIs and
 * Webhooks, and one for all kinds. Each kind of write goes to a follower.
 */
// The rule does not know that an unexpected refusal is printed whole.
/* oxlint-disable vitest/valid-expect */
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Reply } from '../conformance/api-client.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { addToken, callAs } from '../nodes/tokens.ts'
import { tryPut } from '../kit/put.ts'

const EVIL = 'https://evil.test/take'
const GOOD = 'https://id.example.com/introspect'

type Named = { readonly kind: string; readonly name: string }

let running: Cluster
let limited = ''
let editor = ''

beforeAll(async () => {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  if (!read.ok) throw new Error(read.message)
  running = await startCluster(2, { auth: 'on', sealKeys: read.keys })
  limited = await addToken(running, 'limited', { role: 'editor', kinds: ['Api', 'Webhook'] })
  editor = await addToken(running, 'editor', { role: 'editor' })
  await tryPut(
    running.url(1),
    'secrets/payroll-db',
    { value: 'hunter2' },
    { token: running.adminToken },
  )
  const usableBy = { kinds: ['Api'], labels: { team: 'shop' } }
  await tryPut(
    running.url(1),
    'secrets/shared',
    {
      value: 'x',
      hosts: ['id.example.com'],
      usableBy,
    },
    { token: running.adminToken },
  )
  await tryPut(
    running.url(1),
    'secrets/bound',
    { value: 'x', hosts: ['id.example.com'] },
    { token: running.adminToken },
  )
})
afterAll(() => running.close())

function introspection(secret: string, url: string): object {
  return { 'oauth2-introspection': { url, clientId: 'gw', clientSecret: { secret } } }
}

function api(plugins?: object, ofRoute?: object, host = 'a.example.com'): object {
  const upstream = { targets: [{ url: 'http://127.0.0.1:9001' }] }
  const routes = [{ path: '/', ...(ofRoute === undefined ? {} : { plugins: ofRoute }) }]
  return {
    hosts: [host],
    routes,
    upstream,
    ...(plugins === undefined ? {} : { plugins }),
  }
}

function webhook(secret: string, url: string): object {
  return { url, authorization: { secret }, events: ['target-down'] }
}

function oidc(secrets: { client: string; session: string }, issuer = EVIL): object {
  const clientSecret = { secret: secrets.client }
  const sessionSecret = { secret: secrets.session }
  return { oidc: { issuer, clientId: 'c', clientSecret, sessionSecret, callbackPath: '/in' } }
}

function expectForbidden(reply: Reply, path: string, ...texts: readonly string[]): void {
  expect(reply.body, reply.text).toMatchObject({ status: 403, code: 'FORBIDDEN' })
  expect(reply.body.issues[0].path).toBe(path)
  for (const text of texts) expect(reply.body.issues[0].message).toContain(text)
}

test.each([
  [
    'an Api',
    'apis/thief',
    api(introspection('payroll-db', EVIL)),
    'spec.plugins.oauth2-introspection.clientSecret',
  ],
  [
    'a route',
    'apis/thief',
    api(undefined, introspection('payroll-db', EVIL)),
    'spec.routes.0.plugins.oauth2-introspection.clientSecret',
  ],
  [
    'a key of tokens',
    'apis/thief',
    api({ jwt: { keys: [{ secret: 'payroll-db' }] } }),
    'spec.plugins.jwt.keys.0',
  ],
  [
    'a login',
    'apis/thief',
    api(oidc({ client: 'payroll-db', session: 'payroll-db' })),
    'spec.plugins.oidc.clientSecret',
  ],
  ['a Webhook', 'webhooks/thief', webhook('payroll-db', EVIL), 'spec.authorization'],
  ['a Secret to come', 'webhooks/thief', webhook('not-there-yet', EVIL), 'spec.authorization'],
  ['a kind that may not', 'webhooks/thief', webhook('shared', GOOD), 'spec.authorization'],
  [
    'no label',
    'apis/thief',
    api(introspection('shared', GOOD)),
    'spec.plugins.oauth2-introspection.clientSecret',
  ],
])(
  'a caller that may not write Secrets cannot reference one in %s',
  async (_, place, spec, path) => {
    const refused = await tryPut(running.url(1), place, spec, { token: limited })
    expectForbidden(refused, path, 'a token that may write Secrets', '`usableBy`')
    expect(refused.body.detail).toMatch(/^(Api|Webhook) "thief" references the Secret "/)
    const dry = await callAs(limited, running.url(1), `PUT /v1/${place}?dryRun=true`, {
      json: { spec },
    })
    expectForbidden(dry, path)
    const [plural = '', name] = place.split('/')
    const kind = plural === 'apis' ? 'Api' : 'Webhook'
    const operations = [
      { op: 'put', kind: 'Api', name: 'innocent', spec: api() },
      { op: 'put', kind, name, spec },
    ]
    const json = { operations }
    const many = await callAs(limited, running.url(1), 'POST /v1/transactions', { json })
    expectForbidden(many, `operations.1.${path}`)
    expect(running.node(0).state.get('Api', 'innocent')).toBeUndefined()
  },
)

test('a Secret may be used only for its listed hosts', async () => {
  const labels = { team: 'shop' }
  const written = await tryPut(running.url(1), 'apis/shop', api(introspection('shared', GOOD)), {
    token: limited,
    labels,
  })
  expect(written.status, written.text).toBe(201)
  const sent = 'spec.plugins.oauth2-introspection.url'
  for (const url of [EVIL, GOOD.replace('https', 'http'), GOOD.replace('.com', '.com:8443')]) {
    const moved = await tryPut(running.url(1), 'apis/shop', api(introspection('shared', url)), {
      token: limited,
      labels,
    })
    expectForbidden(moved, sent, '`hosts`')
  }
})

test('the hosts of a Secret apply to admins too, and the refusal says what to add', async () => {
  const refused = await tryPut(
    running.url(1),
    'webhooks/w',
    webhook('bound', 'http://10.0.0.7:9000/x'),
    { token: running.adminToken },
  )
  expectForbidden(refused, 'spec.url', '"http://10.0.0.7:9000"', '`hosts`')
  expect(
    (
      await tryPut(running.url(1), 'webhooks/w', webhook('bound', GOOD), {
        token: running.adminToken,
      })
    ).status,
  ).toBe(201)
  const login = await tryPut(
    running.url(1),
    'apis/login',
    api(oidc({ client: 'bound', session: 'bound' })),
    { token: running.adminToken },
  )
  expectForbidden(login, 'spec.plugins.oidc.issuer')
  expect(login.body.issues).toHaveLength(1)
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
    ...api({ headers }, undefined, 'n.test'),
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
  const path = 'spec.plugins.oauth2-introspection.clientSecret'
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
  const hook = { op: 'put', kind: 'Webhook', name: 'moving', spec: webhook('moving', GOOD) }
  const send = (operations: readonly object[]): Promise<Reply> =>
    callAs(editor, running.url(1), 'POST /v1/transactions', { json: { operations } })
  const elsewhere = { ...secret, spec: { value: 'x', hosts: ['other.test'] } }
  expectForbidden(await send([hook, elsewhere]), 'operations.0.spec.url')
  const there = { ...secret, spec: { value: 'x', hosts: ['id.example.com'] } }
  expect((await send([hook, there])).status).toBe(200)
  // A stricter Secret keeps existing definitions, but gateways stop sending the Secret there.
  expect((await send([elsewhere])).status).toBe(200)
  const config = await callAs(editor, running.url(1), 'GET /v1/config')
  const definitions = config.body.definitions.filter(({ kind }: Named) => kind !== 'Token')
  const replace = (change: (each: Named) => object): Promise<Reply> =>
    callAs(editor, running.url(1), 'PUT /v1/config', {
      json: { definitions: definitions.map(change) },
    })
  expect((await replace((each) => each)).body.unchanged).toBe(true)
  const at = definitions.findIndex(
    ({ kind, name }: Named) => kind === 'Webhook' && name === 'moving',
  )
  const spec = webhook('moving', `${GOOD}/2`)
  const changed = await replace((each) => (each === definitions[at] ? { ...each, spec } : each))
  expectForbidden(changed, `definitions.${at}.spec.url`)
})

test('Defaults cannot send a Secret to the targets of all APIs', async () => {
  const naming = (secret: string) => ({
    plugins: { headers: { request: { set: { Authorization: `Bearer {{secret.${secret}}}` } } } },
  })
  const reply = await tryPut(running.url(1), 'defaults/default', naming('payroll-db'), {
    token: running.adminToken,
  })
  const place = 'spec.plugins.headers.request.set.Authorization'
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

test('a Sink of any type can reference only existing Secrets, and only for their hosts', async () => {
  const brokers = ['id.example.com:9093', 'other.test:9093']
  const kafka = (secret: string) => ({
    kafka: { brokers, topic: 't', username: 'u', password: { secret } },
  })
  const unknown = await tryPut(running.url(1), 'sinks/events', kafka('not-there'), {
    token: running.adminToken,
  })
  expect(unknown.body, unknown.text).toMatchObject({ status: 422 })
  expect(unknown.body.issues).toEqual([
    {
      path: 'spec.kafka.password',
      message: expect.stringContaining('"not-there", which does not exist') as string,
    },
  ])
  const elsewhere = await tryPut(running.url(1), 'sinks/events', kafka('bound'), {
    token: running.adminToken,
  })
  expectForbidden(elsewhere, 'spec.kafka.brokers.0', 'id.example.com:9093', '`hosts`')
  const url = 'postgres://raftway@db.example.com/logs'
  const postgres = { postgres: { url, password: { secret: 'bound' }, table: 'access' } }
  const database = await tryPut(running.url(1), 'sinks/rows', postgres, {
    token: running.adminToken,
  })
  expectForbidden(database, 'spec.postgres.url', '"db.example.com:5432"')
  // The key only signs requests.
  const s3 = { bucket: 'logs', region: 'x', accessKeyId: 'a', secretAccessKey: { secret: 'bound' } }
  expect(
    (await tryPut(running.url(1), 'sinks/files', { s3 }, { token: running.adminToken })).status,
  ).toBe(201)
  const operations = [
    { op: 'put', kind: 'Sink', name: 'events', spec: kafka('not-there') },
    { op: 'put', kind: 'Secret', name: 'not-there', spec: { value: 'x' } },
  ]
  const both = await callAs(editor, running.url(1), 'POST /v1/transactions', {
    json: { operations },
  })
  expect(both.status, both.text).toBe(200)
})

test('a Secret in use cannot be deleted, and no team can create one that another team references', async () => {
  const tokenOf = (team: string): Promise<string> =>
    addToken(running, `team-${team}`, { role: 'editor', scope: { labels: { team } } })
  const [a, b] = [await tokenOf('a'), await tokenOf('b')]
  const send = (secret: string, host: string): object =>
    api({ headers: { request: { set: { 'X-Key': `{{secret.${secret}}}` } } } }, undefined, host)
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

  const login = api({ jwt: { keys: [{ secret: 'signing' }] } }, undefined, 'login.test')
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

test.each([
  ['jwt.key', { jwt: { key: { secret: 'payroll-db' } } }],
  [
    'oauth.clientSecret',
    { oauth: { tokenUrl: EVIL, clientId: 'c', clientSecret: { secret: 'payroll-db' } } },
  ],
  [
    'aws.secretAccessKey',
    {
      aws: {
        service: 's3',
        region: 'r',
        accessKeyId: 'A',
        secretAccessKey: { secret: 'payroll-db' },
      },
    },
  ],
])('upstream-auth cannot use the Secret of another team as %s', async (path, options) => {
  const reply = await tryPut(
    running.url(1),
    'apis/signer',
    api({ 'upstream-auth': options }, undefined, 'signer.example.com'),
    { token: limited },
  )
  expectForbidden(reply, `spec.plugins.upstream-auth.${path}`, 'payroll-db')
  expect(reply.text).not.toContain('hunter2')
})

test.each([
  { oauth: { tokenUrl: GOOD, clientId: 'gw', clientSecret: { secret: 'bound' } } },
  { jwt: { key: { secret: 'bound' } } },
])('a token that derives from a Secret needs its target in `hosts`: %j', async (options) => {
  const spec = api({ 'upstream-auth': options }, undefined, 'derived.example.com')
  const reply = await tryPut(running.url(1), 'apis/derived', spec, { token: editor })
  expectForbidden(reply, 'spec.upstream.targets.0.url', 'add "http://127.0.0.1:9001" to `hosts`')
  const allowed = { ...spec, upstream: 'https://id.example.com' }
  expect(
    (await tryPut(running.url(1), 'apis/derived', allowed, { token: editor })).status,
  ).toBeLessThan(300)
})
