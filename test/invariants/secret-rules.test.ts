// Goal: the rules of test/control-plane/api/secret-rules.test.ts cover the Secrets of each plugin and extension.
// The rule does not know that an unexpected refusal is printed whole.
// @module-tag slow
/* oxlint-disable vitest/valid-expect */
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Cluster } from '../nodes/cluster.ts'
import { callAs } from '../nodes/tokens.ts'
import { tryPut } from '../kit/put.ts'
import {
  api,
  EVIL,
  expectForbidden,
  expectNoReference,
  GOOD,
  startWithSecrets,
} from '../control-plane/api/secret-cluster.ts'

let running: Cluster
let limited = ''
let editor = ''

beforeAll(async () => {
  ;({ running, limited, editor } = await startWithSecrets())
})
afterAll(() => running.close())

function introspection(secret: string, url: string): object {
  return { 'oauth2-introspection': { url, clientId: 'gw', clientSecret: { secret } } }
}

function webhook(secret: string, url: string): object {
  return { url, authorization: { secret }, events: ['target-down'] }
}

function oidc(secrets: { client: string; session: string }, issuer = EVIL): object {
  const clientSecret = { secret: secrets.client }
  const sessionSecret = { secret: secrets.session }
  return { oidc: { issuer, clientId: 'c', clientSecret, sessionSecret, callbackPath: '/in' } }
}

test.each([
  [
    'an Api',
    'apis/thief',
    api(introspection('payroll-db', EVIL)),
    'spec.plugins.oauth2-introspection.clientSecret',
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
])('a team cannot reference the Secret of another in %s', (_, place, spec, path) =>
  expectNoReference({ running, limited }, place, spec, path),
)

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
])('upstream-auth cannot use the Secret of another team as %s', (path, options) =>
  expectNoReference(
    { running, limited },
    'apis/thief',
    api({ 'upstream-auth': options }),
    `spec.plugins.upstream-auth.${path}`,
  ),
)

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
