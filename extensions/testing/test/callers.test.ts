// Goal: `as` works with every authenticator, and skips none of its checks.
// @module-tag slow
import { expect, test } from 'vitest'
import { catalog } from '#shared/registry/catalog.ts'
import { expectStatus, findFailures, runTest, shop } from './run.ts'

const ISSUER = 'https://login.example'
const consumer = (name: string, spec: object = {}) => ({ kind: 'Consumer', name, spec })
const CONSUMERS = [consumer('ann'), consumer('bob', { enabled: false })]
const as = (caller: object) => ({ as: caller })

const PLUGINS: readonly (readonly [string, object])[] = [
  ['key-auth', {}],
  ['key-auth', { header: false, query: 'key' }],
  ['key-auth', { header: false, cookie: 'key' }],
  ['key-auth', { header: false, basic: true }],
  ['basic-auth', {}],
  ['hmac', { digest: 'required', nonce: 'required', components: ['@authority', 'date'] }],
  ['hmac', { forms: ['draft-cavage'], algorithms: ['hmac-sha512'] }],
  ['mtls', {}],
  ['jwt', { issuers: [ISSUER], audiences: ['shop'], algorithms: ['RS256'], type: 'at+jwt' }],
  [
    'jwt',
    {
      keys: [{ secret: 'key' }],
      header: false,
      cookie: 'jwt',
      consumer: { by: 'name', claim: 'azp' },
    },
  ],
  [
    'oauth2-introspection',
    { url: `${ISSUER}/check`, clientId: 'a', clientSecret: { secret: 'key' } },
  ],
  [
    'oidc',
    { issuer: ISSUER, clientId: 'a', sessionSecret: { secret: 'key' }, callbackPath: '/back' },
  ],
  ['forward-auth', { url: `${ISSUER}/auth`, identityHeader: 'X-User', cacheTtl: '1m' }],
]

test('every authenticator is tried', () => {
  expect(new Set(PLUGINS.map(([name]) => name))).toEqual(new Set(catalog().authenticators))
})

test.each(PLUGINS)('a case calls as a Consumer with %s %j', async (name, options) => {
  const target = {
    url: '/a?b=1',
    headers: { 'x-consumer-name': 'ann', authorization: null, cookie: null },
  }
  const send = { method: 'POST', url: 'https://shop.example/a?b=1', body: 'x' }
  const requests = [
    expectStatus(200, { ...send, ...as({ consumer: 'ann' }) }, { target, repeat: 2 }),
    expectStatus(403, { ...send, ...as({ consumer: 'bob' }) }, { target: 'none' }),
    expectStatus(401, {}, { target: 'none' }),
  ]
  expect(
    await findFailures([shop({ plugins: { [name]: options } })], { fixtures: CONSUMERS, requests }),
  ).toBe('')
})

test('the claims of a case pass through the checks of the plugin', async () => {
  const jwt = { issuers: [ISSUER], audiences: ['shop'], scopes: { required: ['read'] } }
  const claims = (more: object) => as({ claims: { scope: 'read', ...more } })
  const requests = [
    expectStatus(200, claims({})),
    expectStatus(403, claims({ scope: 'write' })),
    ...[{ iss: 'https://other.example' }, { aud: 'bank' }, { exp: 1 }, { exp: null }].map((more) =>
      expectStatus(401, claims(more)),
    ),
  ]
  expect(await findFailures([shop({ plugins: { jwt } })], { requests })).toBe('')
})

test('a key keeps its restrictions, and a case notices that it is forwarded', async () => {
  const keys = [{ name: 'ci', hash: '0'.repeat(64), apis: ['other'] }]
  const definitions = [
    shop({ plugins: { 'key-auth': { keep: true } } }),
    ...CONSUMERS,
    consumer('eve', { credentials: { keys } }),
  ]
  const requests = [
    expectStatus(403, as({ consumer: 'eve' })),
    expectStatus(200, as({ consumer: 'ann' }), { target: { headers: { 'x-api-key': null } } }),
    expectStatus(200, as({ claims: { sub: 'ann' } })),
  ]
  const { out } = await runTest(definitions, { requests })
  expect(out).toMatch(
    /x-api-key: expected nothing, got "test-.*no plugin of its route identifies such a caller.*1 of 3 cases/s,
  )
})

test('a caller gets all the credentials that a route requires, also in an internal API', async () => {
  const plugins = { 'key-auth': {}, jwt: { issuers: [ISSUER] }, authentication: { require: 'all' } }
  const inner = {
    kind: 'Api',
    name: 'inner',
    spec: { internal: true, routes: [{ path: '/' }], upstream: 'http://inner', plugins },
  }
  const requests = [
    expectStatus(200, as({ consumer: 'ann', claims: { scope: 'a' } }), {
      target: { name: 'inner', upstream: 'inner' },
    }),
    expectStatus(401, as({ claims: { sub: 'ann' } })),
  ]
  expect(
    await findFailures([shop({ upstream: { api: 'inner' } }), inner, ...CONSUMERS], { requests }),
  ).toBe('')
})

test('a browser without a session is sent to the login, and `documents` answers for a service', async () => {
  const oidc = PLUGINS.find(([name]) => name === 'oidc')?.[1]
  const browser = expectStatus(302, {
    headers: { accept: 'text/html', 'sec-fetch-mode': 'navigate' },
  })
  expect(await findFailures([shop({ plugins: { oidc } })], { requests: [browser] })).toBe('')
  const documents = { [`${ISSUER}/auth`]: { status: 403 } }
  const requests = [
    expectStatus(200, as({ claims: {} })),
    expectStatus(403, as({ claims: {} }), { documents }),
  ]
  expect(
    await findFailures([shop({ plugins: { 'forward-auth': { url: `${ISSUER}/auth` } } })], {
      requests,
    }),
  ).toBe('')
})

test('a certificate needs TLS or a proxy', async () => {
  const plugins = { mtls: { proxies: { networks: ['10.0.0.0/8'] } } }
  const requests = [
    expectStatus(401, as({ consumer: 'ann' })),
    expectStatus(200, { ...as({ consumer: 'ann' }), from: '10.0.0.1' }),
  ]
  expect(await findFailures([shop({ plugins }), ...CONSUMERS], { requests })).toBe('')
})
