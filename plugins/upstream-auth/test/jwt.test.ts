import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { calculateJwkThumbprint, createLocalJWKSet, jwtVerify } from 'jose'
import { expect, test } from 'vitest'
import { api, consumer, START_MS, targets, withKey } from 'raftway/testing'
import type { JwtOptions } from '../options.ts'
import { sharedToken } from '#test/gateway/support/tokens.ts'
import { secret, startGateway, startServer } from './support.ts'

const LOGIN_SECRET = 'the secret that signs the tokens of outside callers'
const pemOf = ({ privateKey }: { readonly privateKey: KeyObject }): string =>
  privateKey.export({ type: 'pkcs8', format: 'pem' })
const ecKey = (namedCurve = 'P-256'): string => pemOf(generateKeyPairSync('ec', { namedCurve }))
const as = (caller: string, more = {}): RequestInit => ({
  headers: { 'x-api-key': `key-of-${caller}`, ...more },
})

async function start(pem: string, more: Partial<JwtOptions> = {}) {
  const target = await startServer(({ headers }, response) =>
    response
      .setHeader('cache-control', 'max-age=600')
      .end(headers['x-jwt'] ?? headers.authorization?.slice('Bearer '.length)),
  )
  const claims = { iss: 'gateway', aud: ['orders'], level: 2, tenant: '{{header.x-tenant}}' }
  const plugins = {
    'key-auth': {},
    jwt: { header: 'X-Login', keys: [{ secret: 'login' }] },
    cache: {},
    'upstream-auth': { jwt: { key: { secret: 'key' }, claims, ...more } },
  }
  const gateway = await startGateway(
    secret('key', pem, { hosts: [target.url] }),
    secret('login', LOGIN_SECRET),
    ...['ada', 'bob'].map((name) => consumer(name, withKey(`key-of-${name}`))),
    api('shop', '/shop', targets(target.url), { plugins }),
  )
  const keySet = async () => JSON.parse((await gateway.send('/shop/.well-known/jwks.json')).body)
  const verify = async ({ body }: { readonly body: string }) =>
    jwtVerify(body, createLocalJWKSet(await keySet()), {
      currentDate: new Date(gateway.clock.nowMs),
    })
  return { ...gateway, target, keySet, verify }
}

test.each([
  ['ES256', () => ecKey()],
  ['ES384', () => ecKey('P-384')],
  ['ES512', () => ecKey('P-521')],
  ['EdDSA', () => pemOf(generateKeyPairSync('ed25519'))],
  ['RS256', () => pemOf(generateKeyPairSync('rsa', { modulusLength: 2_048 }))],
])('the published key verifies a token signed with %s', async (alg, createKey) => {
  const { send, keySet, verify } = await start(createKey())
  const { payload, protectedHeader } = await verify(await send('/shop', as('ada')))
  expect(payload).toEqual({
    sub: 'ada',
    iss: 'gateway',
    aud: ['orders'],
    level: 2,
    iat: START_MS / 1_000,
    exp: START_MS / 1_000 + 60,
  })
  const [key] = (await keySet()).keys
  expect(protectedHeader).toEqual({ alg, typ: 'JWT', kid: await calculateJwkThumbprint(key) })
  expect(key).not.toHaveProperty('d')
})

test('a Consumer, and the subjects of different issuers, never get the same sub', async () => {
  const { send, verify } = await start(ecKey())
  const outside = [
    { sub: 'ada' },
    { iss: 'a', sub: 'ada' },
    { iss: 'a#b', sub: 'c' },
    { iss: 'a', sub: 'b#c' },
  ]
  const callers = outside.map((claims) => ({
    headers: { 'x-login': sharedToken('HS256', LOGIN_SECRET, { ...claims, exp: 4_000_000_000 }) },
  }))
  const subjects = []
  for (const caller of [as('ada'), ...callers])
    subjects.push((await verify(await send('/shop', caller))).payload.sub)
  expect(subjects).toEqual(['ada', '#ada', 'a#ada', 'a%23b#c', 'a#b#c'])
})

test('tokens and cached responses are kept apart by claims, and a token is replaced at half its lifetime', async () => {
  const { send, clock, verify, target } = await start(ecKey(), { header: 'X-Jwt' })
  const first = await send(
    '/shop',
    as('ada', { 'x-tenant': 'a', 'x-jwt': 'forged', x_jwt: 'forged' }),
  )
  expect(JSON.stringify(target.seen)).not.toContain('forged')
  expect(
    (await verify(await send('/shop', as('ada', { 'x-tenant': '","sub":"bob' })))).payload,
  ).toMatchObject({ sub: 'ada', tenant: '","sub":"bob' })
  expect((await verify(await send('/shop', as('bob', { 'x-tenant': 'a' })))).payload.sub).toBe(
    'bob',
  )
  expect(await send('/shop/2', as('ada', { 'x-tenant': 'a' }))).toEqual(first)
  clock.nowMs += 30_000
  expect((await verify(await send('/shop/3', as('ada', { 'x-tenant': 'a' })))).payload.iat).toBe(
    START_MS / 1_000 + 30,
  )
})

test('the first key of the Secret signs, and all are published once', async () => {
  const [old, next] = [ecKey(), ecKey()]
  const { send, worker, keySet, verify } = await start(old + next + old)
  const before = await send('/shop/1', as('ada'))
  const kids = (await keySet()).keys.map(({ kid }: { kid: string }) => kid)
  worker.apply(secret('key', next + old))
  const after = await send('/shop/2', as('ada'))
  expect([
    (await verify(before)).protectedHeader.kid,
    (await verify(after)).protectedHeader.kid,
  ]).toEqual(kids)
})

test.each([
  ['is not a key', 'a shared secret of more than thirty-two characters', {}, 'must begin with'],
  [
    'is too weak',
    pemOf(generateKeyPairSync('rsa', { modulusLength: 1_024 })),
    {},
    'must begin with',
  ],
])('no token is signed with a Secret that %s', async (_name, value, more, why) => {
  const { send, worker, reason, target } = await start(ecKey())
  worker.apply(secret('key', value, more))
  expect([(await send('/shop', as('ada'))).status, reason(), target.seen]).toEqual([
    502,
    expect.stringContaining(why),
    [],
  ])
})

test.each([{ hosts: [] }, { hosts: ['orders.test'] }])(
  'no token is signed for a target that the Secret does not allow: %j',
  async (more) => {
    const { send, worker, reason, target } = await start(ecKey())
    expect(() => worker.apply(secret('key', ecKey(), more))).toThrow(`not include ${target.url}`)
    expect([(await send('/shop', as('ada'))).status, reason(), target.seen]).toEqual([
      502,
      expect.stringContaining(`"key" must include ${target.url}`),
      [],
    ])
  },
)
