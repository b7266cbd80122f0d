// @module-tag slow
/**
 * Goal: jwt accepts only tokens that a trusted issuer has signed, with the required claims, and that are valid now.
 * Method: tokens created with node:crypto, keys in the options or on a JWK set server, and a test clock.
 */
import { createPrivateKey } from 'node:crypto'
import { createServer as createTlsServer } from 'node:https'
import type { ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { CurrentTable } from '#gateway/base/current-table.ts'
import {
  api,
  consumer,
  formatRequest,
  plan,
  START_MS,
  stopAll,
  targets,
  testPlugin,
  type TestGateway,
} from 'raftway/testing'
import { TeamConsumers } from '#gateway/callers/consumers/team-consumers.ts'
import plugin from '../plugin.ts'
import { jwt } from '../setup.ts'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import { RequestContext } from '#gateway/request/context.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { schema, type JwtOptions } from '../options.ts'
import { startOpenIdProvider } from '#test/gateway/support/openid-provider.ts'
import { urlSender } from '#gateway/request/forward/url-request.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { OneConsumerStore } from '#test/gateway/support/one-consumer-store.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import {
  inputOf,
  newSigner,
  sharedToken,
  token,
  type Signer,
} from '#test/gateway/support/tokens.ts'
import type { HttpExchange } from '#gateway/http/exchange.ts'
import { until } from '#test/kit/until.ts'

afterEach(stopAll)

const ISSUER = 'https://id.example'
const NOW = START_MS / 1_000
const SHARED = 'a text that both sides of it know, and nobody else'
const rsa = newSigner('RS256', 'rsa')
const other = newSigner('RS256', 'rsa')
const ec = newSigner('ES256', 'ec')
const PEM = pemOf(rsa)
const ERRORS = { TOKEN_INVALID: 'invalid_token', SCOPE_INSUFFICIENT: 'insufficient_scope' }
const CLAIMS = { iss: ISSUER, sub: 'ada', exp: NOW + 600 }

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

test.each<[string, object, object, Partial<JwtOptions>, string | null]>([
  ['an access token', { typ: 'Bearer' }, { typ: 'at+jwt' }, {}, null],
  ["Cognito's ID token", { token_use: 'id' }, {}, {}, 'TOKEN_INVALID'],
  ["Keycloak's ID token", { typ: 'ID' }, {}, {}, 'TOKEN_INVALID'],
  ['an allowed ID token', { typ: 'ID' }, {}, { otherTypes: ['id'] }, null],
  ['a logout token', {}, { typ: 'logout+jwt' }, {}, 'TOKEN_INVALID'],
  ['a token of the required type', {}, { typ: 'own+jwt' }, { type: 'own+jwt' }, null],
])('the purpose of a token counts: %s', async (_what, claims, header, options, code) => {
  await using gateway = await testPlugin(plugin, { keys: [{ pem: PEM }], ...options })
  const shown = token(rsa, { ...CLAIMS, ...claims }, header)
  expect((await gateway.get(`Authorization: Bearer ${shown}`)).code).toBe(code)
})

test('an unverified email address selects no Consumer, and no target gets it', async () => {
  await using gateway = await testPlugin(
    plugin,
    { keys: [{ pem: PEM }], consumer: { claim: 'email', required: false } },
    {
      plugins: { authentication: { headers: { claims: { email: 'X-Email' } } } },
      definitions: [
        consumer('ada', { credentials: { subjects: [{ subject: 'ada@example.com' }] } }),
      ],
    },
  )
  for (const isVerified of [true, undefined, false]) {
    const claims = { ...CLAIMS, email: 'ada@example.com', email_verified: isVerified }
    await gateway.get(`Authorization: Bearer ${token(rsa, claims)}`)
  }
  expect(
    gateway.target.requests
      .map(({ raw }) => raw)
      .map((head) => head.match(/X-Consumer-Name|X-Email/g)),
  ).toEqual([['X-Consumer-Name', 'X-Email'], ['X-Email'], null])
})

test("a valid token passes, and the target gets the Consumer's name", async () => {
  await using gateway = await testPlugin(
    plugin,
    {
      keys: [{ pem: PEM }],
      issuers: [ISSUER],
      audiences: ['shop', 'bank'],
      scopes: { plans: { read: 'readers' } },
      consumer: {},
    },
    {
      plugins: {
        authentication: {
          headers: { claims: { sub: 'X-Subject', 'realm.roles': 'X-Realm-Roles', none: 'X-None' } },
        },
      },
      definitions: [
        consumer('ada', {
          roles: ['own'],
          credentials: { subjects: [{ issuer: ISSUER, subject: 'ada' }] },
        }),
        plan('readers', { roles: ['reader'] }),
      ],
    },
  )
  const shown = token(rsa, {
    ...CLAIMS,
    aud: 'shop',
    scope: 'read x',
    realm: { roles: ['a', 'b'] },
  })
  const answer = await gateway.get(
    `Authorization: Bearer ${shown}`,
    'X-Subject: forged',
    'X-None: forged',
    'X-Other: 1',
  )
  expect(answer.status).toBe(200)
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
      'X-Consumer-Roles: own,reader',
      'X-Realm-Roles: ["a","b"]',
      'X-Subject: ada',
      '',
      '',
    ].join('\n'),
  )
})

test.each([
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519',
])('%s, with the key as PEM and as JWK', async (algorithm) => {
  // RSA keys are slow to create, and work for all RSA algorithms.
  const isRsa = /^[RP]S/.test(algorithm)
  const signer = isRsa ? { ...rsa, algorithm } : newSigner(algorithm, 'k')
  const stranger = isRsa ? { ...other, algorithm } : newSigner(algorithm, 'k')
  for (const key of [{ pem: pemOf(signer) }, { jwk: { ...signer.jwk } }] as NonNullable<
    JwtOptions['keys']
  >) {
    const gateway = await withKeys({ keys: [key] })
    expect(await codeOf(gateway, token(signer, CLAIMS))).toBeNull()
    expect(await codeOf(gateway, token(stranger, CLAIMS))).toBe('TOKEN_INVALID')
  }
})

test.each(['HS256', 'HS384', 'HS512'])('%s, with the key as a Secret', async (algorithm) => {
  const gateway = await withKeys({ keys: [{ secret: 'shared' }] }, secret('shared', SHARED))
  expect(await codeOf(gateway, sharedToken(algorithm, SHARED, CLAIMS))).toBeNull()
  expect(await codeOf(gateway, sharedToken(algorithm, `${SHARED}.`, CLAIMS))).toBe('TOKEN_INVALID')
})

test('the token of RFC 7515 A.1 is valid with its key until it expires', async () => {
  const text =
    'AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow'
  const shown =
    'eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk'
  const keys: JwtOptions['keys'] = [{ secret: 'rfc', encoding: 'base64' }]
  const gateway = await withKeys(
    { keys, skew: '0s', claims: { 'http://example.com/is_root': true } },
    secret('rfc', text),
  )
  gateway.nowMs = 1_300_819_379_999
  expect(await codeOf(gateway, shown)).toBeNull()
  gateway.nowMs += 1
  expect(await codeOf(gateway, shown)).toBe('TOKEN_EXPIRED')
})

describe('tokens that are not from the issuer', () => {
  const good = token(rsa, CLAIMS)
  const [header = '', claims = '', signature = ''] = good.split('.')
  const spki = rsa.publicKey.export({ format: 'der', type: 'spki' }).toString('latin1')

  test.each([
    ['a token without a signature', `${inputOf({ alg: 'none' }, CLAIMS)}.`],
    ['alg none with a signature', `${inputOf({ alg: 'none' }, CLAIMS)}.${signature}`],
    ['alg nOnE', `${inputOf({ alg: 'nOnE' }, CLAIMS)}.${signature}`],
    ['HS256 with the PEM as the key', sharedToken('HS256', PEM, CLAIMS)],
    ['HS256 with the PEM without its last line end', sharedToken('HS256', PEM.trim(), CLAIMS)],
    ['HS512 with the bytes of the public key', sharedToken('HS512', spki, CLAIMS)],
    ['HS256 with an empty key', sharedToken('HS256', '', CLAIMS)],
    [
      'other claims',
      `${header}.${inputOf({}, { ...CLAIMS, sub: 'eve' }).split('.')[1]}.${signature}`,
    ],
    [
      'another signature',
      `${header}.${claims}.${signature.replace(/^./, (c) => (c === 'A' ? 'B' : 'A'))}`,
    ],
    ['half a signature', `${header}.${claims}.${signature.slice(0, 100)}`],
    ['another key', token(other, CLAIMS)],
    ['a key of another kind', token(ec, CLAIMS)],
    ['a key that the token brings along', token(other, CLAIMS, { jwk: other.jwk })],
    ['a kid that leads elsewhere', token(other, CLAIMS, { kid: '../etc/passwd' })],
    ['an extension that nobody knows', token(rsa, CLAIMS, { crit: ['x'], x: 1 })],
    ['claims that are not encoded', token(rsa, CLAIMS, { crit: ['b64'], b64: false })],
    ['an algorithm that is no text', token(rsa, CLAIMS, { alg: ['RS256'] })],
    ['claims that are a list', token(rsa, [CLAIMS])],
    ['four parts', `${good}.${signature}`],
    ['two parts', `${header}.${claims}`],
    ['an opaque token', 'abcdef'],
    ['a token that is too long', token(rsa, { ...CLAIMS, x: 'x'.repeat(12_300) })],
    ['a character that no token has', `${good}=`],
  ])('%s', async (_what, shown) => {
    const gateway = await withKeys({})
    const answer = await gateway.get(`Authorization: Bearer ${shown}`)
    expect([answer.status, answer.code]).toEqual([401, 'TOKEN_INVALID'])
    expect(answer.head).toContain('WWW-Authenticate: Bearer error="invalid_token"')
    expect(answer.head + answer.body).not.toContain(shown)
    expect(gateway.target.requests).toEqual([])
  })

  test('the same key accepts an unchanged token', async () => {
    expect(await codeOf(await withKeys({}), good)).toBeNull()
  })

  test('two tokens in two header lines are refused', async () => {
    const gateway = await withKeys({})
    const field = `Authorization: Bearer ${good}`
    expect((await gateway.get(field, field)).code).toBe('TOKEN_INVALID')
  })

  test('an algorithm that is not listed is refused, even if the key fits', async () => {
    const gateway = await withKeys({ algorithms: ['RS512', 'ES256'] })
    expect(await codeOf(gateway, good)).toBe('TOKEN_INVALID')
    expect(await codeOf(gateway, token({ ...rsa, algorithm: 'RS512' }, CLAIMS))).toBeNull()
  })

  test('a JWK that names its algorithm accepts no other', async () => {
    const gateway = await withKeys({ keys: [{ jwk: { ...rsa.jwk, alg: 'RS256' } }] })
    expect(await codeOf(gateway, token({ ...rsa, algorithm: 'PS256' }, CLAIMS))).toBe(
      'TOKEN_INVALID',
    )
    expect(await codeOf(gateway, good)).toBeNull()
  })
})

test.each([
  ['none at all', []],
  ['other credentials', ['Authorization: Basic YTpi']],
  ['a scheme that only begins so', ['Authorization: Bearerx y']],
  ['a token where none is looked for', [`X-Token: ${token(rsa, CLAIMS)}`]],
])('%s is not a token', async (_what, fields) => {
  const gateway = await withKeys({})
  const answer = await gateway.get(...fields)
  expect([answer.status, answer.code]).toEqual([401, 'TOKEN_MISSING'])
  expect(answer.head).toMatch(/WWW-Authenticate: Bearer\r?$/m)
})

describe('token validity period', () => {
  /** The refusal of a token after this many milliseconds. */
  type Step = readonly [afterMs: number, code: string | null]

  test.each<[string, object, Step, Step]>([
    ['exp', { exp: NOW + 100 }, [129_999, null], [130_000, 'TOKEN_EXPIRED']],
    ['nbf', { nbf: NOW + 100 }, [69_999, 'TOKEN_INVALID'], [70_000, null]],
    ['iat', { iat: NOW + 100 }, [69_999, 'TOKEN_INVALID'], [70_000, null]],
  ])('%s, by at most the skew', async (_claim, claims, ...steps) => {
    const gateway = await withKeys({})
    const shown = token(rsa, { ...CLAIMS, ...claims })
    for (const [ms, code] of steps) {
      gateway.nowMs = START_MS + ms
      expect(await codeOf(gateway, shown)).toBe(code)
    }
    const [, [afterMs, code]] = steps
    const fresh = await withKeys({})
    fresh.nowMs = START_MS + afterMs
    expect(await codeOf(fresh, shown)).toBe(code)
  })

  test('a token needs `exp`, unless that is optional', async () => {
    const shown = token(rsa, { ...CLAIMS, exp: undefined })
    expect(await codeOf(await withKeys({}), shown)).toBe('TOKEN_INVALID')
    expect(await codeOf(await withKeys({ requireExpiry: false }), shown)).toBeNull()
    const odd = token(rsa, { ...CLAIMS, exp: String(NOW + 600) })
    expect(await codeOf(await withKeys({ requireExpiry: false }), odd)).toBe('TOKEN_INVALID')
  })

  test('with a maximum age, a token needs `iat` and must be younger', async () => {
    const gateway = await withKeys({ maxAge: '1m', skew: '0s' })
    const shown = token(rsa, { ...CLAIMS, iat: NOW })
    gateway.nowMs = START_MS + 60_000
    expect(await codeOf(gateway, shown)).toBeNull()
    gateway.nowMs = START_MS + 61_000
    expect(await codeOf(gateway, shown)).toBe('TOKEN_EXPIRED')
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBe('TOKEN_INVALID')
  })
})

describe('token claims', () => {
  test.each<[string, Partial<JwtOptions>, object, string | null]>([
    ['the issuer', { issuers: ['a', ISSUER] }, {}, null],
    ['another issuer', { issuers: ['a'] }, {}, 'TOKEN_INVALID'],
    ['no issuer', { issuers: ['a'] }, { iss: undefined }, 'TOKEN_INVALID'],
    ['the audience among several', { audiences: ['b', 'c'] }, { aud: ['a', 'b'] }, null],
    ['another audience', { audiences: ['b'] }, { aud: 'bb' }, 'TOKEN_INVALID'],
    ['no audience', { audiences: ['b'] }, {}, 'TOKEN_INVALID'],
    ['a value', { claims: { tenant: 'x' } }, { tenant: 'x' }, null],
    ['another value', { claims: { tenant: 'x' } }, { tenant: 'y' }, 'SCOPE_INSUFFICIENT'],
    ['a value of another type', { claims: { n: 1 } }, { n: '1' }, 'SCOPE_INSUFFICIENT'],
    ['one of several', { claims: { tenant: ['x', 'y'] } }, { tenant: 'y' }, null],
    ['one in a list', { claims: { groups: ['x', 'y'] } }, { groups: ['z', 'y'] }, null],
    ['none in a list', { claims: { groups: ['x'] } }, { groups: ['z'] }, 'SCOPE_INSUFFICIENT'],
    ['a nested claim', { claims: { 'a.b': 'x' } }, { a: { b: ['x'] } }, null],
    ['a claim with a dot', { claims: { 'a.b': 'x' } }, { 'a.b': 'x' }, null],
    [
      'a claim of every object',
      { claims: { 'a.constructor': { present: true } } },
      { a: {} },
      'SCOPE_INSUFFICIENT',
    ],
    ['a claim that is there', { claims: { x: { present: true } } }, { x: 0 }, null],
    [
      'a claim that is null',
      { claims: { x: { present: true } } },
      { x: null },
      'SCOPE_INSUFFICIENT',
    ],
    ['the scopes', { scopes: { required: ['a', 'b'] } }, { scope: 'b c a' }, null],
    ['scopes in a list', { scopes: { required: ['a'] } }, { scp: ['a'] }, null],
    ['scopes elsewhere', { scopes: { claim: 'p.s', required: ['a'] } }, { p: { s: 'a' } }, null],
    [
      'too few scopes',
      { scopes: { required: ['a', 'b'] } },
      { scope: 'a bb' },
      'SCOPE_INSUFFICIENT',
    ],
    [
      'no scope that gives a plan',
      { scopes: { plans: { a: 'p' } } },
      { scope: 'b' },
      'SCOPE_INSUFFICIENT',
    ],
    ['the type', { type: 'at+jwt' }, {}, 'TOKEN_INVALID'],
    ['an id that was revoked', { revoked: ['7', '8'] }, { jti: '8' }, 'TOKEN_INVALID'],
    ['an id that was not', { revoked: ['7', '8'] }, { jti: '88' }, null],
  ])('%s', async (_what, options, claims, code) => {
    const gateway = await withKeys(options)
    const answer = await gateway.get(
      `Authorization: Bearer ${token(rsa, { ...CLAIMS, ...claims })}`,
    )
    expect(answer.code).toBe(code)
    expect(answer.status).toBe(code === null ? 200 : code === 'TOKEN_INVALID' ? 401 : 403)
    const error = /error="([a-z_]+)"/.exec(answer.head)?.[1] ?? null
    expect(error).toBe(code === null ? null : ERRORS[code as keyof typeof ERRORS])
  })

  test('tokens of one issuer are not valid for the audience of another', async () => {
    const keys = [
      { pem: PEM, issuer: 'https://one.example', audiences: ['shop'] },
      { pem: PEM, issuer: 'https://two.example', audiences: ['bank'] },
      { pem: PEM, issuer: 'https://two.example', audiences: ['post'] },
    ]
    await using gateway = await testPlugin(plugin, { keys, audiences: ['other'] })
    const codeFor = async (iss: string, aud: unknown): Promise<string | null> =>
      codeOf(gateway, token(rsa, { ...CLAIMS, iss: `https://${iss}.example`, aud }))
    expect(await codeFor('one', 'shop')).toBeNull()
    expect(await codeFor('two', ['x', 'bank'])).toBeNull()
    expect(await codeFor('two', 'post')).toBeNull()
    for (const [iss, aud] of [
      ['one', 'bank'],
      ['two', 'shop'],
      ['one', 'other'],
      ['one', []],
    ] as const) {
      expect(await codeFor(iss, aud)).toBe('TOKEN_INVALID')
    }
  })

  test('the type matches with and without the prefix application/', async () => {
    const gateway = await withKeys({ type: 'at+jwt' })
    for (const typ of ['at+jwt', 'application/at+jwt']) {
      expect(await codeOf(gateway, token(rsa, CLAIMS, { typ }))).toBeNull()
    }
    expect(await codeOf(gateway, token(rsa, CLAIMS, { typ: 'JWT' }))).toBe('TOKEN_INVALID')
  })

  test('a refusal for missing scopes names them', async () => {
    const gateway = await withKeys({ scopes: { required: ['a:b', 'c'] } })
    const answer = await gateway.get(`Authorization: Bearer ${token(rsa, CLAIMS)}`)
    expect(answer.head).toContain('error="insufficient_scope", scope="a:b c"')
  })
})

describe('the bearer of a token', () => {
  const bound = (name: string, issuer?: string): DefinitionInput =>
    consumer(name, {
      credentials: { subjects: [{ subject: 'ada', ...(issuer === undefined ? {} : { issuer }) }] },
    })

  test.each<[string, JwtOptions['consumer'], readonly DefinitionInput[], string | null]>([
    ['of the issuer', {}, [bound('one', ISSUER), bound('two')], 'one'],
    ['of any issuer', {}, [bound('one', 'https://other.example'), bound('two')], 'two'],
    ['of another issuer', {}, [bound('one', 'https://other.example')], null],
    ['by name', { by: 'name' }, [consumer('ada')], 'ada'],
    ['by the name in another claim', { by: 'name', claim: 'x.y' }, [consumer('eve')], 'eve'],
    ['by no name', { by: 'name', claim: 'none' }, [consumer('ada')], null],
  ])('a Consumer %s', async (_how, how, consumers, name) => {
    const options = { consumer: how }
    const gateway = await withKeys(options, ...consumers)
    const answer = await gateway.get(
      `Authorization: Bearer ${token(rsa, { ...CLAIMS, x: { y: 'eve' } })}`,
    )
    expect(answer.code).toBe(name === null ? 'ACCESS_DENIED' : null)
    const reached = /X-Consumer-Name: (.*)\r/.exec(gateway.target.requests[0]?.raw ?? '')
    expect(reached?.[1] ?? null).toBe(name)
  })

  test('a token without a Consumer passes if none is required', async () => {
    for (const options of [{}, { consumer: { required: false } }]) {
      const gateway = await withKeys(options)
      expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
      expect(gateway.target.requests[0]?.raw).not.toContain('X-Consumer-Name')
    }
  })

  test('a change of Consumers applies to the next request, even with a cached token', async () => {
    const gateway = await withKeys({ consumer: {} }, bound('one'))
    const shown = token(rsa, CLAIMS)
    for (let times = 0; times < 3; times++) expect(await codeOf(gateway, shown)).toBeNull()
    gateway.apply(
      consumer('one', { enabled: false, credentials: { subjects: [{ subject: 'ada' }] } }),
    )
    expect(await codeOf(gateway, shown)).toBe('CONSUMER_DISABLED')
    gateway.apply(consumer('one'))
    expect(await codeOf(gateway, shown)).toBe('ACCESS_DENIED')
    gateway.apply(bound('two'))
    expect(await codeOf(gateway, shown)).toBeNull()
    expect(gateway.target.requests.at(-1)?.raw).toContain('X-Consumer-Name: two')
    gateway.delete('Consumer', 'two')
    expect(await codeOf(gateway, shown)).toBe('ACCESS_DENIED')
  })
})

describe('token location', () => {
  const shown = token(rsa, CLAIMS)
  const places = { header: 'X-Token', query: 'access_token', cookie: 'token' }

  test.each([
    ['the header', 'GET /a?b=1 HTTP/1.1', `X-Token: ${shown}`],
    ['the header as a bearer token', 'GET /a?b=1 HTTP/1.1', `X-Token: bEaReR  ${shown}`],
    ['the query', `GET /a?access_token=${shown}&b=1 HTTP/1.1`, 'X-A: 1'],
    ['a cookie', 'GET /a?b=1 HTTP/1.1', `Cookie: c=1; token=${shown}; d=2`],
  ])('%s', async (_place, line, field) => {
    const gateway = await withKeys(places)
    for (let times = 0; times < 2; times++) {
      expect((await gateway.send(`${line}\r\n${field}\r\n`)).status).toBe(200)
      expect(gateway.target.requests[times]?.raw).not.toContain(shown)
      expect(gateway.target.requests[times]?.raw).toContain('GET /a?b=1 HTTP/1.1')
    }
  })

  test('Authorization needs no "Bearer" if the options name it', async () => {
    const named = await withKeys({ header: 'Authorization' })
    expect((await named.get(`Authorization: ${shown}`)).status).toBe(200)
    expect(named.target.requests[0]?.raw).not.toContain(shown)
    expect((await named.get('Authorization: Basic YTpi')).code).toBe('TOKEN_MISSING')
    expect((await (await withKeys({})).get(`Authorization: ${shown}`)).code).toBe('TOKEN_MISSING')
  })

  test('other cookies are forwarded', async () => {
    const gateway = await withKeys(places)
    await gateway.get(`Cookie: c=1; token=${shown}; d=2`)
    expect(gateway.target.requests[0]?.raw).toContain('Cookie: c=1; d=2\r\n')
    await gateway.get(`Cookie: token=${shown}`)
    expect(gateway.target.requests[1]?.raw).not.toContain('Cookie')
  })

  test('`keep` forwards the token', async () => {
    const gateway = await withKeys({ keep: true })
    await gateway.get(`Authorization: Bearer ${shown}`)
    expect(gateway.target.requests[0]?.raw).toContain(`Authorization: Bearer ${shown}`)
  })

  test('other credentials in Authorization are forwarded', async () => {
    const gateway = await withKeys({ query: 'access_token' })
    await gateway.send(`GET /?access_token=${shown} HTTP/1.1\r\nAuthorization: Basic YTpi\r\n`)
    expect(gateway.target.requests[0]?.raw).toContain('Authorization: Basic YTpi')
  })
})

test('a key of a Consumer is only for tokens that name it, and they belong to that Consumer', async () => {
  const keys = [
    { pem: PEM, claims: { azp: 'app' }, consumer: 'ada' },
    { pem: PEM, claims: { azp: 'old' }, consumer: 'gone' },
  ]
  const gateway = await withKeys({ keys }, consumer('ada', {}))
  expect(await codeOf(gateway, token(rsa, { ...CLAIMS, sub: 'eve', azp: 'app' }))).toBeNull()
  expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Name: ada')
  expect(await codeOf(gateway, token(rsa, { ...CLAIMS, azp: 'old' }))).toBe('ACCESS_DENIED')
  expect(await codeOf(gateway, token(rsa, CLAIMS))).toBe('TOKEN_INVALID')
})

test('`expiresWithin` refuses tokens that are valid for longer', async () => {
  const gateway = await withKeys({ expiresWithin: '10m', requireExpiry: false })
  expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
  expect(await codeOf(gateway, token(rsa, { exp: NOW + 700 }))).toBe('TOKEN_INVALID')
  expect(await codeOf(gateway, token(rsa, { sub: 'ada' }))).toBe('TOKEN_INVALID')
})

test('with `others: refuse`, only tokens without scopes get the default Plan', async () => {
  const scopes = { plans: { read: 'all' }, default: 'all', others: 'refuse' } as const
  const gateway = await withKeys({ scopes }, plan('all', {}))
  expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
  expect(await codeOf(gateway, token(rsa, { ...CLAIMS, scope: 'x read' }))).toBeNull()
  expect(await codeOf(gateway, token(rsa, { ...CLAIMS, scope: 'x' }))).toBe('SCOPE_INSUFFICIENT')
})

test('a revoked id is refused immediately, even with a cached token', async () => {
  const gateway = await withKeys({})
  const [lost, kept] = ['7', '8'].map((jti) => token(rsa, { ...CLAIMS, jti }))
  for (const shown of [lost, kept, lost, kept])
    expect(await codeOf(gateway, shown ?? '')).toBeNull()
  const plugins = { jwt: { keys: [{ pem: PEM }], issuers: [ISSUER], revoked: ['7'] } }
  gateway.apply(api('shop', '/', targets('http://127.0.0.1:1'), { plugins }))
  expect(await codeOf(gateway, lost ?? '')).toBe('TOKEN_INVALID')
  expect(await codeOf(gateway, kept ?? '')).toBe('UPSTREAM_UNREACHABLE')
})

describe('a Secret as the key', () => {
  const keys: JwtOptions['keys'] = [{ secret: 'shared' }]
  const shown = sharedToken('HS256', SHARED, CLAIMS)

  test('a new Secret invalidates all older tokens, even cached ones', async () => {
    const gateway = await withKeys({ keys }, secret('shared', SHARED))
    for (let times = 0; times < 3; times++) expect(await codeOf(gateway, shown)).toBeNull()
    gateway.apply(secret('shared', `${SHARED}!`))
    expect(await codeOf(gateway, shown)).toBe('TOKEN_INVALID')
    expect(await codeOf(gateway, sharedToken('HS256', `${SHARED}!`, CLAIMS))).toBeNull()
  })

  test('without the Secret no token passes', async () => {
    const gateway = await withKeys({ keys }, secret('shared', SHARED))
    expect(await codeOf(gateway, shown)).toBeNull()
    gateway.delete('Secret', 'shared')
    const answer = await gateway.get(`Authorization: Bearer ${shown}`)
    expect([answer.status, answer.code]).toEqual([503, 'SECRET_UNAVAILABLE'])
  })

  test.each(['HS256', 'HS384', 'HS512'] as const)(
    'a short Secret is accepted for %s, with a warning',
    async (algorithm) => {
      const gateway = await withKeys({ keys }, secret('shared', 'short'))
      expect(await codeOf(gateway, sharedToken(algorithm, 'short', CLAIMS))).toBeNull()
      expect(await codeOf(gateway, sharedToken(algorithm, 'shorter', CLAIMS))).toBe('TOKEN_INVALID')
      expect(gateway.warnings).toMatchObject([
        { secret: 'shared', cure: 'a Secret of at least 32 bytes' },
      ])
    },
  )

  test('HS tokens are never verified with a public key, and others never with a secret', async () => {
    const gateway = await withKeys({ keys: [{ pem: PEM }, ...keys] }, secret('shared', PEM))
    expect(await codeOf(gateway, sharedToken('HS256', PEM, CLAIMS))).toBeNull()
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
    const onlyPublic = await withKeys({ keys: [{ pem: PEM }] }, secret('shared', PEM))
    expect(await codeOf(onlyPublic, sharedToken('HS256', PEM, CLAIMS))).toBe('TOKEN_INVALID')
  })
})

describe('keys at a URL', () => {
  test('are loaded once for any number of tokens', async () => {
    const issuer = await startIssuer(rsa, ec)
    const gateway = await withKeys({ keys: [{ jwks: issuer.url }] })
    const shown = [1, 2, 3].flatMap((n) => [
      token(rsa, { ...CLAIMS, n }),
      token(ec, { ...CLAIMS, n }),
    ])
    expect(await Promise.all(shown.map((each) => codeOf(gateway, each)))).toEqual(
      shown.map(() => null),
    )
    expect(issuer.requests).toHaveLength(1)
  })

  test('keys are not loaded again when Defaults change something else', async () => {
    const issuer = await startIssuer(rsa)
    const gateway = await withKeys({ keys: [{ jwks: issuer.url }] })
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
    const headers = { response: { set: { 'X-Frame-Options': 'DENY' } } }
    gateway.apply({ kind: 'Defaults', name: 'default', spec: { plugins: { headers } } })
    const answer = await gateway.get(`Authorization: Bearer ${token(rsa, { ...CLAIMS, n: 2 })}`)
    expect([answer.status, answer.head.includes('X-Frame-Options')]).toEqual([200, true])
    expect(issuer.requests).toHaveLength(1)
  })

  test('a cached token needs no key and no promise', async () => {
    const issuer = await startIssuer(rsa)
    const parts = {
      consumers: new TeamConsumers(new OneConsumerStore().consumers, 'default'),
      secrets: new Secrets([]),
      send: urlSender(OPEN_GUARD),
      epochMs: () => START_MS,
      warn: () => {},
    }
    const { authenticate } = jwt(
      { keys: [{ jwks: issuer.url }] },
      { ...parts, current: new CurrentTable(), findService: () => null },
      { leavesOpaque: false },
    )
    const field = `Bearer ${token(rsa, CLAIMS)}`
    const context: RequestContext = new RequestContext(
      { query: '', header: () => field } as unknown as HttpExchange,
      0,
    )
    const waited: boolean[] = []
    for (let times = 0; times < 4; times++) {
      const result = authenticate(context, () => null)
      waited.push(result instanceof Promise)
      expect(await result).toMatchObject({ claims: { sub: 'ada' } })
    }

    expect(waited).toEqual([true, false, false, false])
    expect(issuer.requests).toHaveLength(1)
  })

  test('an unknown key triggers a reload, at most once in 10 s', async () => {
    const keys = [rsa]
    const issuer = await startIssuerOf(() => keys)
    const gateway = await withKeys({ keys: [{ jwks: issuer.url }] })
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
    const next = newSigner('ES256', 'next')
    keys.push(next)
    gateway.nowMs += 9_999
    // It is not known yet whether the token is invalid.
    const early = await gateway.get(`Authorization: Bearer ${token(next, CLAIMS)}`)
    expect([early.status, early.code]).toEqual([503, 'IDENTITY_UNAVAILABLE'])
    expect(early.head).toContain('Retry-After: 1')
    expect(issuer.requests).toHaveLength(1)
    gateway.nowMs += 1
    expect(await codeOf(gateway, token(next, CLAIMS))).toBeNull()
    const strange = newSigner('ES256', 'strange')
    const tryStrange = (n: number): Promise<string | null> =>
      codeOf(gateway, token(strange, { ...CLAIMS, n }))
    for (let n = 0; n < 5; n++) expect(await tryStrange(n)).toBe('IDENTITY_UNAVAILABLE')
    expect(issuer.requests).toHaveLength(2)
    gateway.nowMs += 10_000
    expect(await tryStrange(5)).toBe('TOKEN_INVALID')
    expect(issuer.requests).toHaveLength(3)
  })

  test('a key rotation works even during many requests with unknown keys', async () => {
    const keys = [rsa]
    const issuer = await startIssuerOf(() => keys)
    const gateway = await withKeys({ keys: [{ jwks: issuer.url }] })
    const strange = newSigner('ES256', 'strange')
    for (let n = 0; n < 30; n++) await codeOf(gateway, token(strange, { ...CLAIMS, n }))
    const next = newSigner('ES256', 'next')
    keys.push(next)
    expect(await codeOf(gateway, token(next, CLAIMS))).toBe('IDENTITY_UNAVAILABLE')
    gateway.nowMs += 10_000
    expect(await codeOf(gateway, token(next, CLAIMS))).toBeNull()
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBeNull()
  })

  test('certificates by key id are accepted as keys', async () => {
    const authority = await TestAuthority.make('id.example')
    const { key, certificate } = await authority.issue(['id.example'])
    const target = await startTarget((_request, response) => {
      response.end(JSON.stringify({ one: certificate }))
    })
    closing.push(() => target.close())
    const gateway = await withKeys({ keys: [{ jwks: target.url }] })
    const signer = { algorithm: 'ES256', kid: 'one', privateKey: createPrivateKey(key) }
    expect(await codeOf(gateway, token(signer, CLAIMS))).toBeNull()
    gateway.nowMs += 10_000
    expect(await codeOf(gateway, token(ec, CLAIMS))).toBe('TOKEN_INVALID')
  })

  test('a removed key invalidates its tokens after the next reload, even cached ones', async () => {
    let keys = [rsa, ec]
    const issuer = await startIssuerOf(() => keys)
    const gateway = await withKeys({ keys: [{ jwks: issuer.url, cacheTtl: '1m' }] })
    const [first, second] = [token(rsa, CLAIMS), token(ec, CLAIMS)]
    for (let times = 0; times < 3; times++) {
      for (const each of [first, second]) expect(await codeOf(gateway, each)).toBeNull()
    }
    keys = [ec]
    gateway.nowMs += 59_999
    expect(await codeOf(gateway, first)).toBeNull()
    gateway.nowMs += 1
    await until('the key to be gone', async () => (await codeOf(gateway, first)) !== null)
    expect(await codeOf(gateway, second)).toBeNull()
    expect(issuer.requests.length).toBe(2)
    gateway.nowMs += 10_000
    expect(await codeOf(gateway, first)).toBe('TOKEN_INVALID')
  })

  test('keys that were loaded while the clock was ahead are loaded again', async () => {
    let keys = [rsa]
    const issuer = await startIssuerOf(() => keys)
    const gateway = await withKeys({ keys: [{ jwks: issuer.url, cacheTtl: '1m' }] })
    gateway.nowMs += 7_200_000
    await codeOf(gateway, token(rsa, CLAIMS))
    gateway.nowMs -= 7_200_000
    keys = [ec]
    expect(await codeOf(gateway, token(ec, CLAIMS))).toBeNull()
  })

  test('a failing issuer is queried less and less often, and its keys stay valid for a while', async () => {
    let status = 200
    const issuer = await startIssuerOf(
      () => [rsa],
      () => status,
    )
    const gateway = await withKeys({
      keys: [{ jwks: issuer.url, cacheTtl: '1m', staleTtl: '1m40s' }],
    })
    const later = (n: number): string => token(rsa, { ...CLAIMS, n })
    expect(await codeOf(gateway, later(1))).toBeNull()
    status = 500
    gateway.nowMs += 60_000
    expect(await codeOf(gateway, later(2))).toBeNull()
    expect(await codeOf(gateway, later(3))).toBeNull()
    expect(issuer.requests).toHaveLength(2)
    gateway.nowMs += 1_000
    expect(await codeOf(gateway, later(4))).toBeNull()
    gateway.nowMs += 1_000
    expect(await codeOf(gateway, later(5))).toBeNull()
    expect(issuer.requests).toHaveLength(3)
    gateway.nowMs = START_MS + 159_999
    expect(await codeOf(gateway, later(6))).toBeNull()
    gateway.nowMs = START_MS + 160_000
    const answer = await gateway.get(`Authorization: Bearer ${later(6)}`)
    expect([answer.status, answer.code]).toEqual([503, 'IDENTITY_UNAVAILABLE'])
    expect(answer.head).toContain('Retry-After: 1')
    status = 200
    gateway.nowMs += 30_000
    expect(await codeOf(gateway, later(6))).toBeNull()
  })

  test.each<[string, (response: ServerResponse) => void]>([
    ['nothing', () => {}],
    ['no JSON', (response) => response.end('<html>')],
    ['no keys', (response) => response.end('{"keys":{}}')],
    ['a redirect', (response) => response.writeHead(302, { location: '/other' }).end()],
    ['too much', (response) => response.end(`{"keys":[],"x":"${'x'.repeat(600_000)}"}`)],
  ])('%s instead of keys rejects every request', async (_what, answer) => {
    const target = await startTarget((_request, response) => answer(response))
    closing.push(() => target.close())
    const gateway = await withKeys({ keys: [{ jwks: `${target.url}/keys`, timeout: '1s' }] })
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBe('IDENTITY_UNAVAILABLE')
    expect(target.requests).toHaveLength(1)
  })

  test('an untrusted certificate is rejected', async () => {
    const pair = await (await TestAuthority.make('Nobody')).issue(['localhost'])
    const server = createTlsServer(
      { cert: pair.certificate, key: pair.key },
      (_request, response) => {
        response.end(JSON.stringify({ keys: [rsa.jwk] }))
      },
    )
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
    closing.push(async () => void server.close())
    const { port } = server.address() as AddressInfo
    const gateway = await withKeys({ keys: [{ jwks: `https://localhost:${port}/` }] })
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBe('IDENTITY_UNAVAILABLE')
  })

  test('issuers alone are enough, and their metadata must name them', async () => {
    const provider = await startOpenIdProvider()
    closing.push(() => provider.target.close())
    const { issuer, habits } = provider
    await using gateway = await testPlugin(plugin, { issuers: [issuer, `${issuer}/`] })
    const codeFor = (iss: string) => codeOf(gateway, token(habits.signer, { ...CLAIMS, iss }))
    expect(await codeFor(issuer)).toBeNull()
    expect(await codeFor(ISSUER)).toBe('TOKEN_INVALID')
    expect(await codeFor(`${issuer}/`)).toBe('IDENTITY_UNAVAILABLE')
    for (const options of [{}, { issuers: ['ada'] }, { keys: [{}] }, { keys: [{ issuer: 'ada' }] }])
      expect(schema.safeParse(options).success).toBe(false)
  })

  test('keys are fetched as Kubernetes requires: with its authority, a token and their media type', async () => {
    const authority = await TestAuthority.make('Cluster')
    const { certificate: cert, key } = await authority.issue(['localhost'])
    const origins: string[] = []
    while (origins.length < 2) {
      const server = createTlsServer({ cert, key }, ({ url, headers }, response) => {
        const metadata = { issuer: origins[0], jwks_uri: `${origins[1]}/jwks` }
        if (headers.authorization !== 'Bearer account') response.writeHead(401).end()
        else if (url !== '/jwks') response.end(JSON.stringify(metadata))
        else if (!headers.accept?.includes('application/jwk-set+json'))
          response.writeHead(406).end()
        else response.end(JSON.stringify({ keys: [rsa.jwk] }))
      })
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
      closing.push(async () => void server.close())
      origins.push(`https://localhost:${(server.address() as AddressInfo).port}`)
    }
    const [issuer = '', keys = ''] = origins
    const access = { ca: authority.pem, token: { secret: 'account' } }
    for (const [from, hosts, code] of [
      [{ issuer }, [issuer, keys], null],
      [{ jwks: `${keys}/jwks` }, [keys], null],
      [{ issuer }, [issuer], 'IDENTITY_UNAVAILABLE'],
    ] as const) {
      await using gateway = await testPlugin(
        plugin,
        { keys: [{ ...from, ...access }] },
        {
          definitions: [
            { kind: 'Secret', name: 'account', spec: { value: 'account', hosts: [...hosts] } },
          ],
        },
      )
      expect(await codeOf(gateway, token(rsa, { ...CLAIMS, iss: issuer }))).toBe(code)
    }
  })

  test('a key set is valid only for its own issuer', async () => {
    const [mine, yours] = [await startIssuer(rsa), await startIssuer(other)]
    const gateway = await withKeys({
      keys: [
        { jwks: mine.url, issuer: 'mine' },
        { jwks: yours.url, issuer: 'yours' },
      ],
    })
    expect(await codeOf(gateway, token(rsa, { ...CLAIMS, iss: 'mine' }))).toBeNull()
    expect(yours.requests).toHaveLength(0)
    expect(await codeOf(gateway, token(other, { ...CLAIMS, iss: 'yours' }))).toBeNull()
    expect(await codeOf(gateway, token(rsa, { ...CLAIMS, iss: 'yours' }))).toBe('TOKEN_INVALID')
  })

  test('symmetric and encryption keys are ignored', async () => {
    const shared = { kty: 'oct', k: Buffer.from(SHARED).toString('base64url'), kid: 'oct' }
    const target = await startTarget((_request, response) => {
      response.end(
        JSON.stringify({
          keys: [shared, { ...rsa.jwk, use: 'enc' }, 7, null, { kty: 'RSA' }, ec.jwk],
        }),
      )
    })
    closing.push(() => target.close())
    const gateway = await withKeys({ keys: [{ jwks: target.url }] })
    expect(await codeOf(gateway, sharedToken('HS256', SHARED, CLAIMS))).toBe('TOKEN_INVALID')
    expect(await codeOf(gateway, token(rsa, CLAIMS))).toBe('TOKEN_INVALID')
    expect(await codeOf(gateway, token(ec, CLAIMS))).toBeNull()
  })
})

describe('validation on the leader', () => {
  const privatePem = rsa.privateKey.export({ format: 'pem', type: 'pkcs8' })
  const shared = { kty: 'oct', k: Buffer.from(SHARED).toString('base64url') }

  test.each<[string, object, boolean]>([
    ['a public key', { keys: [{ pem: PEM }] }, true],
    ['a private key', { keys: [{ pem: privatePem }] }, false],
    ['no key', { keys: [{ pem: 'x' }] }, false],
    ['a public JWK', { keys: [{ jwk: rsa.jwk }] }, true],
    ['a private JWK', { keys: [{ jwk: rsa.privateKey.export({ format: 'jwk' }) }] }, false],
    ['a symmetric JWK', { keys: [{ jwk: shared }] }, false],
    ['a URL', { keys: [{ jwks: 'https://id.example/keys' }] }, true],
    ['a URL with credentials', { keys: [{ jwks: 'https://a:b@id.example/keys' }] }, false],
    ['a file', { keys: [{ jwks: 'file:///etc/passwd' }] }, false],
    ['the algorithm none', { keys: [{ pem: PEM }], algorithms: ['none'] }, false],
    ['no keys', { keys: [] }, false],
    ['two kinds in one key', { keys: [{ pem: PEM, secret: 'a' }] }, false],
  ])('%s', (_what, options, isTaken) => {
    expect(schema.safeParse(options).success).toBe(isTaken)
  })
})

async function withKeys(
  options: Partial<JwtOptions>,
  ...definitions: readonly DefinitionInput[]
): Promise<TestGateway> {
  return testPlugin(plugin, { keys: [{ pem: PEM }], ...options }, { definitions })
}

async function codeOf(gateway: TestGateway, shown: string): Promise<string | null> {
  return (await gateway.get(`Authorization: Bearer ${shown}`)).code
}

function secret(name: string, value: string): DefinitionInput {
  return { kind: 'Secret', name, spec: { value } }
}

function pemOf({ publicKey }: Signer): string {
  return publicKey.export({ format: 'pem', type: 'spki' })
}

async function startIssuer(...signers: readonly Signer[]): Promise<TestTarget> {
  return startIssuerOf(() => signers)
}

async function startIssuerOf(
  signers: () => readonly Signer[],
  status: () => number = () => 200,
): Promise<TestTarget> {
  const target = await startTarget((_request, response) => {
    response.writeHead(status()).end(JSON.stringify({ keys: signers().map(({ jwk }) => jwk) }))
  })
  closing.push(() => target.close())
  return target
}
