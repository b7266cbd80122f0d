/**
 * Goal: oauth2-introspection accepts tokens that the server confirms, for as long as the cache allows, and no others.
 * Method: a real RFC 7662 server whose responses the test sets, and a test clock.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { afterEach, describe, expect, test } from 'vitest'
import {
  consumer,
  formatRequest,
  plan,
  START_MS,
  stopAll,
  testGateway,
  testPlugin,
  type TestGateway,
} from 'raftway/testing'
import oauth2Introspection from './plugin.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { Oauth2IntrospectionOptions } from './options.ts'
import { basic, CLIENT_ID, CLIENT_SECRET, textOf } from '#test/gateway/support/openid-provider.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { newSigner, token } from '#test/gateway/support/tokens.ts'

afterEach(stopAll)

const NOW = START_MS / 1_000
const SECRET: DefinitionInput = { kind: 'Secret', name: 'client', spec: { value: CLIENT_SECRET } }

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

test('an active token passes, and the server and the target get the right data', async () => {
  const server = await startServer({ iss: 'x', sub: 'ada', scope: 'read' })
  const gateway = await benchFor(
    server,
    { scopes: { plans: { read: 'readers' } }, consumer: { by: 'name' } },
    consumer('ada'),
    plan('readers', { roles: ['reader'] }),
  )
  expect((await gateway.get('Authorization: Bearer opaque+/=', 'X-Other: 1')).status).toBe(200)
  expect(formatRequest(gateway.target.requests[0])).toBe(
    [
      'GET / HTTP/1.1',
      'Host: shop.example',
      'X-Other: 1',
      'X-Forwarded-For: 127.0.0.1',
      'X-Real-IP: 127.0.0.1',
      'X-Forwarded-Proto: http',
      'X-Forwarded-Host: shop.example',
      'X-Forwarded-Port: *',
      'X-Request-Id: *',
      'Via: 1.1 raftway',
      'X-Consumer-Name: ada',
      'X-Consumer-Roles: reader',
      '',
      '',
    ].join('\n'),
  )
  expect(server.asked).toEqual([{ token: 'opaque+/=', token_type_hint: 'access_token' }])
  const [request] = server.requests
  expect(request?.method).toBe('POST')
  expect(request?.headers.authorization).toBe(basic(CLIENT_ID, CLIENT_SECRET))
})

test('the client can send its secret in the form', async () => {
  const server = await startServer({})
  const gateway = await benchFor(server, { clientAuth: 'post' })
  expect(await codeOf(gateway)).toBeNull()
  expect(server.asked[0]).toMatchObject({ client_id: CLIENT_ID, client_secret: CLIENT_SECRET })
  expect(server.requests[0]?.headers.authorization).toBeUndefined()
})

test.each<[string, object, Partial<Oauth2IntrospectionOptions>, string | null]>([
  ['not active', { active: false }, {}, 'TOKEN_INVALID'],
  ['active as a text', { active: 'true' }, {}, 'IDENTITY_UNAVAILABLE'],
  ['active until a moment ago', { exp: NOW - 30 }, {}, 'TOKEN_EXPIRED'],
  ['active until a moment ago, by the skew', { exp: NOW - 29 }, {}, null],
  ['active later', { nbf: NOW + 31 }, {}, 'TOKEN_INVALID'],
  ['of the issuer', { iss: 'a' }, { issuers: ['b', 'a'] }, null],
  ['of another issuer', { iss: 'a' }, { issuers: ['b'] }, 'TOKEN_INVALID'],
  ['of no issuer', {}, { issuers: ['b'] }, 'TOKEN_INVALID'],
  ['for the audience', { aud: ['a', 'b'] }, { audiences: ['b'] }, null],
  ['for another audience', { aud: 'a' }, { audiences: ['b'] }, 'TOKEN_INVALID'],
  [
    'an access token',
    { token_type: 'Bearer', token_use: 'access_token' },
    { requireTokenType: true },
    null,
  ],
  [
    "Dex's refresh token",
    { token_type: 'Bearer', token_use: 'refresh_token' },
    {},
    'TOKEN_INVALID',
  ],
  ['a refresh token', { token_type: 'refresh_token' }, {}, 'TOKEN_INVALID'],
  ['without a required type', {}, { requireTokenType: true }, 'TOKEN_INVALID'],
  ['an allowed ID token', { token_use: 'id' }, { otherTypes: ['id'] }, null],
  ['a DPoP token', { token_type: 'DPoP' }, {}, 'TOKEN_INVALID'],
  ['bound to a key', { cnf: { jkt: 'k' } }, {}, 'TOKEN_INVALID'],
  ['bound, and allowed', { token_type: 'DPoP', cnf: { jkt: 'k' } }, { allowBound: true }, null],
  [
    'with a verified address',
    { email: 'a@b', email_verified: true },
    { claims: { email: 'a@b' } },
    null,
  ],
  [
    'with an address that may be unverified',
    { email: 'a@b' },
    { claims: { email: 'a@b' } },
    'SCOPE_INSUFFICIENT',
  ],
  [
    'with a trusted address',
    { email: 'a@b' },
    { claims: { email: 'a@b' }, trustEmail: true },
    null,
  ],
  [
    'with an unverified address',
    { email: 'a@b', email_verified: false },
    { claims: { email: 'a@b' }, trustEmail: true },
    'SCOPE_INSUFFICIENT',
  ],
  ['without a scope', { scope: 'a' }, { scopes: { required: ['b'] } }, 'SCOPE_INSUFFICIENT'],
  ['without a claim', {}, { claims: { username: 'ada' } }, 'SCOPE_INSUFFICIENT'],
  ['of nobody', { sub: 'eve' }, { consumer: {} }, 'ACCESS_DENIED'],
])('%s', async (_what, told, options, code) => {
  const gateway = await benchFor(await startServer(told), options)
  expect(await codeOf(gateway)).toBe(code)
  expect(gateway.target.requests).toHaveLength(code === null ? 1 : 0)
})

test.each([
  ['unsupported_token_type', 'TOKEN_INVALID'],
  ['invalid_client', 'IDENTITY_UNAVAILABLE'],
])('400 %s of the server is %s', async (error, code) => {
  const server = await startServer({ error })
  server.status = 400
  expect(await codeOf(await benchFor(server))).toBe(code)
})

test('the Secret is not sent to a host that it does not allow', async () => {
  const server = await startServer({})
  const gateway = await benchFor(server)
  const spec = { value: CLIENT_SECRET, hosts: ['id.example.com'] }
  expect(() => gateway.apply({ kind: 'Secret', name: 'client', spec })).toThrow(
    `whose \`hosts\` do not include ${server.url}: requests are refused`,
  )
  expect(await codeOf(gateway)).toBe('PLUGIN_UNUSABLE')
  expect(server.asked).toEqual([])
  gateway.apply({ kind: 'Secret', name: 'client', spec: { ...spec, hosts: [server.url] } })
  expect(await codeOf(gateway)).toBeNull()
})

test('a missing or oversized token causes no call', async () => {
  const server = await startServer({})
  const gateway = await benchFor(server)
  expect((await gateway.get()).code).toBe('TOKEN_MISSING')
  expect(await codeOf(gateway, 'x'.repeat(16_385))).toBe('TOKEN_INVALID')
  expect(server.asked).toEqual([])
})

describe('caching of responses', () => {
  test('requests with the same token share one call, whose result is cached for a minute', async () => {
    const server = await startServer({})
    const gateway = await benchFor(server)
    const codes = await Promise.all([1, 2, 3, 4].map(() => codeOf(gateway)))
    expect(codes).toEqual([null, null, null, null])
    gateway.nowMs += 59_999
    expect(await codeOf(gateway)).toBeNull()
    expect(server.asked).toHaveLength(1)
    server.told = { active: false }
    gateway.nowMs += 1
    expect(await codeOf(gateway)).toBe('TOKEN_INVALID')
    expect(server.asked).toHaveLength(2)
  })

  test("but never beyond the token's expiry", async () => {
    const server = await startServer({ exp: NOW + 10 })
    const gateway = await benchFor(server, {
      skew: '0s',
      cacheTtl: '1h',
      staleTtl: '1m',
    })
    gateway.nowMs += 9_999
    expect(await codeOf(gateway)).toBeNull()
    gateway.nowMs += 1
    expect(await codeOf(gateway)).toBe('TOKEN_EXPIRED')
    server.status = 500
    gateway.nowMs += 5_000
    expect(await codeOf(gateway)).toBe('IDENTITY_UNAVAILABLE')
  })

  test('a result from a time when the clock was ahead is not used', async () => {
    const server = await startServer({})
    const gateway = await benchFor(server)
    gateway.nowMs += 600_000
    expect(await codeOf(gateway)).toBeNull()
    gateway.nowMs -= 600_000
    server.told = { active: false }
    expect(await codeOf(gateway)).toBe('TOKEN_INVALID')
  })

  test('an inactive token is cached for 5 s', async () => {
    const server = await startServer({ active: false })
    const gateway = await benchFor(server)
    for (let times = 0; times < 3; times++) expect(await codeOf(gateway)).toBe('TOKEN_INVALID')
    expect(server.asked).toHaveLength(1)
    server.told = {}
    gateway.nowMs += 4_999
    expect(await codeOf(gateway)).toBe('TOKEN_INVALID')
    gateway.nowMs += 1
    expect(await codeOf(gateway)).toBeNull()
    expect(server.asked).toHaveLength(2)
  })

  test('a disabled Consumer is refused immediately', async () => {
    const server = await startServer({ sub: 'ada' })
    const gateway = await benchFor(server, { consumer: { by: 'name' } }, consumer('ada'))
    expect(await codeOf(gateway)).toBeNull()
    gateway.apply(consumer('ada', { enabled: false }))
    expect(await codeOf(gateway)).toBe('CONSUMER_DISABLED')
    expect(server.asked).toHaveLength(1)
  })
})

describe('without a response', () => {
  test.each([500, 401, 302])(
    'status %i counts as no response, and no request passes',
    async (status) => {
      const server = await startServer({})
      server.status = status
      const answer = await (await benchFor(server)).get('Authorization: Bearer t')
      expect([answer.status, answer.code]).toEqual([503, 'IDENTITY_UNAVAILABLE'])
      expect(answer.head).toContain('Retry-After: 1')
    },
  )

  test('a server that is slow or down', async () => {
    const silent = await startTarget(() => {})
    closing.push(() => silent.close())
    const gateway = await benchFor({ url: silent.url }, { timeout: '50ms' })
    expect(await codeOf(gateway)).toBe('IDENTITY_UNAVAILABLE')
    await silent.close()
    expect(await codeOf(gateway)).toBe('IDENTITY_UNAVAILABLE')
  })

  test('a recently valid token passes for the configured time, and no other', async () => {
    const server = await startServer({})
    const gateway = await benchFor(server, { staleTtl: '10s' })
    expect(await codeOf(gateway)).toBeNull()
    server.status = 500
    gateway.nowMs += 69_999
    expect(await codeOf(gateway)).toBeNull()
    expect(await codeOf(gateway, 'other')).toBe('IDENTITY_UNAVAILABLE')
    gateway.nowMs += 1
    expect(await codeOf(gateway)).toBe('IDENTITY_UNAVAILABLE')
  })

  test('a cached token is dropped once the server says that it is inactive', async () => {
    const server = await startServer({})
    const gateway = await benchFor(server, { staleTtl: '16m40s' })
    expect(await codeOf(gateway)).toBeNull()
    server.told = { active: false }
    gateway.nowMs += 60_000
    expect(await codeOf(gateway)).toBe('TOKEN_INVALID')
    server.status = 500
    gateway.nowMs += 5_000
    expect(await codeOf(gateway)).toBe('IDENTITY_UNAVAILABLE')
  })

  test('without the client Secret there is no call, and no request passes', async () => {
    const server = await startServer({})
    const gateway = await benchFor(server)
    expect(await codeOf(gateway)).toBeNull()
    gateway.delete('Secret', 'client')
    const answer = await gateway.get('Authorization: Bearer t')
    expect([answer.status, answer.code]).toEqual([503, 'SECRET_UNAVAILABLE'])
    expect(server.asked).toHaveLength(1)
  })
})

test('wrong tokens of others block no client behind the same address', async () => {
  const server = await startServer({ active: false })
  await using gateway = await testPlugin(oauth2Introspection, optionsFor(server), {
    definitions: [SECRET],
  })
  for (let n = 0; n < 25; n++) expect(await codeOf(gateway, `wrong-${n}`)).toBe('TOKEN_INVALID')
  server.told = {}
  expect(await codeOf(gateway, 'right')).toBeNull()
})

test('together with jwt, it handles only tokens that are not JWTs', async () => {
  const server = await startServer({ sub: 'opaque' })
  const signer = newSigner('ES256', 'k')
  const pem = signer.publicKey.export({ format: 'pem', type: 'spki' })
  await using gateway = await testPlugin(oauth2Introspection, optionsFor(server), {
    plugins: { jwt: { keys: [{ pem }] } },
    definitions: [SECRET],
  })
  expect(await codeOf(gateway)).toBeNull()
  expect(await codeOf(gateway, token(signer, { exp: NOW + 60 }))).toBeNull()
  expect(await codeOf(gateway, token(newSigner('ES256', 'k'), { exp: NOW + 60 }))).toBe(
    'TOKEN_INVALID',
  )
  expect(server.asked).toHaveLength(1)
})

type Server = {
  readonly url: string
  readonly requests: readonly IncomingMessage[]
  readonly asked: object[]
  told: object
  status: number
}

async function startServer(told: object): Promise<Server> {
  const asked: object[] = []
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    asked.push(Object.fromEntries(new URLSearchParams(await textOf(request))))
    const body = JSON.stringify({ active: true, ...server.told })
    response.writeHead(server.status, { location: '/other' }).end(body)
  }
  const target = await startTarget((request, response) => void answer(request, response))
  closing.push(() => target.close())
  const server: Server = { url: target.url, requests: target.requests, asked, told, status: 200 }
  return server
}

function optionsFor({ url }: { readonly url: string }): Oauth2IntrospectionOptions {
  return { url, clientId: CLIENT_ID, clientSecret: { secret: 'client' } }
}

async function benchFor(
  server: { readonly url: string },
  options: Partial<Oauth2IntrospectionOptions> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<TestGateway> {
  const plugins = { 'oauth2-introspection': { ...optionsFor(server), ...options } }
  return testGateway({ plugins, definitions: [SECRET, ...definitions] })
}

async function codeOf(gateway: TestGateway, shown = 't'): Promise<string | null> {
  return (await gateway.get(`Authorization: Bearer ${shown}`)).code
}
