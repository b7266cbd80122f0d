// @module-tag slow
/**
 * Goal: several authentication plugins work together as `require` specifies, and must identify the same person. Method: keys and
 * passwords of two Consumers, and tokens of users without a Consumer, signed or known to a real server.
 */
import { argon2Sync } from 'node:crypto'
import { afterEach, describe, expect, test } from 'vitest'
import { consumer, stopAll, testGateway, testPlugin, type TestGateway } from 'raftway/testing'
import authentication from '../plugin.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { AuthenticationOptions } from '../options.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { newSigner, token } from '#test/gateway/support/tokens.ts'

afterEach(stopAll)

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0)) await close()
})

/** The argon2id hash of a name: slow enough that changes can happen during a comparison. */
function hashed(name: string): string {
  const nonce = Buffer.from('0123456789abcdef')
  const costs = { parallelism: 1, tagLength: 32, memory: 32_768, passes: 3 }
  const tag = argon2Sync('argon2id', { message: name, nonce, ...costs })
  const [salt, hash] = [nonce, tag].map((bytes) => bytes.toString('base64').replaceAll('=', ''))
  return `$argon2id$v=19$m=32768,t=3,p=1$${salt}$${hash}`
}

const HASHES = { ada: hashed('ada'), bob: hashed('bob') }

/** A Consumer whose name is also its key and password. */
function known(name: 'ada' | 'bob', roles: readonly string[] = []): DefinitionInput {
  return consumer(name, {
    roles: [...roles],
    credentials: {
      keys: [{ name: 'main', hash: hashApiKey(name) }],
      basic: [{ username: name, hash: HASHES[name] }],
    },
  })
}

async function benchWith(require: AuthenticationOptions['require']): Promise<TestGateway> {
  const plugins = { 'key-auth': {}, 'basic-auth': {}, authentication: { require } }
  return testGateway({ plugins, definitions: [known('ada'), known('bob')] })
}

const key = (text: string): string => `X-Api-Key: ${text}`
const password = (text: string): string =>
  `Authorization: Basic ${Buffer.from(`${text}:${text}`).toString('base64')}`

test.each<[AuthenticationOptions['require'], readonly string[], string | null]>([
  ['any', [key('ada')], null],
  ['any', [password('ada')], null],
  ['any', [], 'API_KEY_MISSING'],
  // Every credential that is sent must be valid.
  ['any', [key('eve'), password('ada')], 'API_KEY_INVALID'],
  ['all', [key('ada'), password('ada')], null],
  ['all', [key('ada')], 'API_KEY_MISSING'],
  ['all', [password('ada')], 'API_KEY_MISSING'],
  ['all', [], 'API_KEY_MISSING'],
  ['all', [key('ada'), password('eve')], 'CREDENTIALS_INVALID'],
  ['all', [key('ada'), password('bob')], 'CREDENTIALS_INVALID'],
])('%s of them, with %j', async (require, fields, code) => {
  const gateway = await benchWith(require)
  const answer = await gateway.get(...fields)
  expect([answer.status, answer.code]).toEqual(code === null ? [200, null] : [401, code])
  expect(gateway.target.requests).toHaveLength(code === null ? 1 : 0)
})

test('both credentials must belong to the same Consumer, even if that changes in between', async () => {
  const gateway = await benchWith('all')
  const asked = gateway.get(key('ada'), password('ada'))
  for (let change = 0; change < 10; change++) {
    await new Promise((resolve) => setTimeout(resolve, 5))
    gateway.apply(known('ada', [`change-${change}`]))
  }
  expect((await asked).code).toBeNull()
})

describe('users without Consumers, when all credentials are required', () => {
  const one = newSigner('ES256', 'one')
  const ISSUER = { one: 'https://one.example', two: 'https://two.example' }

  type Told = {
    readonly email_verified?: boolean
    readonly iss?: string
    readonly sub?: string | null
    readonly email?: unknown
  }

  /** An authorization server that returns the claims in the token itself. */
  async function introspection(): Promise<string> {
    const server = await startTarget((request, response) => {
      let body = ''
      request.on('data', (piece: Buffer) => (body += piece.toString()))
      request.on('end', () => {
        const shown = new URLSearchParams(body).get('token') ?? ''
        const told = JSON.parse(Buffer.from(shown, 'base64url').toString()) as Told
        response.setHeader('Content-Type', 'application/json')
        response.end(JSON.stringify({ active: true, ...told }))
      })
    })
    closing.push(() => server.close())
    return server.url
  }

  /** `jwt` in Authorization, introspection in X-Token, and a key if required. */
  async function benchOfTokens(
    agreeOn: string | null,
    ...definitions: readonly DefinitionInput[]
  ): Promise<TestGateway> {
    const pem = one.publicKey.export({ type: 'spki', format: 'pem' })
    const server = await introspection()
    return testPlugin(
      authentication,
      { require: 'all', ...(agreeOn === null ? {} : { agreeOn }) },
      {
        plugins: {
          jwt: { keys: [{ pem }], requireExpiry: false },
          'oauth2-introspection': {
            url: server,
            clientId: 'gateway',
            clientSecret: { secret: 'client' },
            header: 'X-Token',
          },
        },
        definitions: [
          { kind: 'Secret', name: 'client', spec: { value: 'x'.repeat(32) } },
          ...definitions,
        ],
      },
    )
  }

  const signed = (told: Told): string => `Authorization: Bearer ${token(one, told)}`
  const opaque = (told: Told): string =>
    `X-Token: ${Buffer.from(JSON.stringify(told)).toString('base64url')}`

  test.each<[string, string | null, Told, Told, string | null]>([
    ['the same person', null, { sub: 'ada' }, { sub: 'ada' }, null],
    ['two people', null, { sub: 'ada' }, { sub: 'bob' }, 'the tokens differ in issuer or subject'],
    [
      'two issuers',
      null,
      { sub: 'ada' },
      { iss: ISSUER.two, sub: 'ada' },
      'the tokens differ in issuer or subject',
    ],
    ['no subject', null, { sub: null }, { sub: null }, 'the tokens differ in issuer or subject'],
    [
      'two issuers that agree on the address',
      'email',
      { sub: '1', email: 'ada@example.com', email_verified: true },
      { iss: ISSUER.two, sub: '2', email: 'ada@example.com', email_verified: true },
      null,
    ],
    [
      'an address that only one issuer has verified',
      'email',
      { sub: '1', email: 'ada@example.com', email_verified: true },
      { iss: ISSUER.two, sub: '2', email: 'ada@example.com' },
      'the tokens differ in the claim email, or one has none',
    ],
    [
      'one issuer, with two addresses',
      'email',
      { sub: '1', email: 'ada@example.com', email_verified: true },
      { sub: '1', email: 'bob@example.com', email_verified: true },
      'the tokens differ in the claim email, or one has none',
    ],
    [
      'no address',
      'email',
      { sub: '1' },
      { sub: '1' },
      'the tokens differ in the claim email, or one has none',
    ],
    [
      'addresses that are lists',
      'email',
      { sub: '1', email: [] },
      { sub: '1', email: [] },
      'the tokens differ in the claim email, or one has none',
    ],
  ])('%s, agreeing on %s', async (_what, agreeOn, first, second, message) => {
    const gateway = await benchOfTokens(agreeOn)
    const answer = await gateway.get(
      signed({ iss: ISSUER.one, ...first }),
      opaque({ iss: ISSUER.one, ...second }),
    )
    expect(answer.status).toBe(message === null ? 200 : 401)
    expect(answer.body).toContain(message ?? 'ok')
    expect(answer.body).not.toMatch(/ada|bob/)
  })

  test('a key identifies the application and a token its user: the target receives both', async () => {
    const pem = one.publicKey.export({ type: 'spki', format: 'pem' })
    await using gateway = await testPlugin(
      authentication,
      { require: 'all', agreeOn: false },
      {
        plugins: {
          'key-auth': {},
          jwt: { keys: [{ pem }], requireExpiry: false },
          headers: { request: { set: { 'X-User': '{{claims.sub}}', 'X-Claims': '{{claims}}' } } },
        },
        definitions: [known('ada')],
      },
    )
    const told = { iss: ISSUER.one, sub: 'bob' }
    expect((await gateway.get(key('ada'), 'X-Claims: forged')).status).toBe(401)
    expect((await gateway.get(signed(told), 'X-Claims: forged')).status).toBe(401)
    expect((await gateway.get(key('ada'), signed(told), 'X-Claims: forged')).status).toBe(200)
    expect(gateway.target.requests).toHaveLength(1)
    expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Name: ada\r\n')
    expect(gateway.target.requests[0]?.raw).toContain('X-User: bob\r\n')
    const claims = /X-Claims: ([\w-]+)\r\n/.exec(gateway.target.requests[0]?.raw ?? '')?.[1] ?? ''
    expect(JSON.parse(Buffer.from(claims, 'base64url').toString())).toEqual(told)
    expect(gateway.target.requests[0]?.raw).not.toContain('forged')
  })

  test('a Consumer and a client without one are two identities, in either order', async () => {
    const gateway = await benchOfTokens(
      null,
      consumer('ada', { credentials: { subjects: [{ issuer: ISSUER.one, subject: 'ada' }] } }),
    )
    const [ada, bob] = [
      { iss: ISSUER.one, sub: 'ada' },
      { iss: ISSUER.one, sub: 'bob' },
    ]
    for (const shown of [
      [signed(ada), opaque(bob)],
      [signed(bob), opaque(ada)],
    ]) {
      const answer = await gateway.get(...shown)
      expect(answer.body).toContain('only some of the credentials belong to a consumer')
    }
    expect((await gateway.get(signed(ada), opaque(ada))).status).toBe(200)
  })

  test('two people who share a Consumer must have the same value in the configured claim', async () => {
    const team = consumer('team', {
      credentials: {
        subjects: ['ada', 'bob'].map((subject) => ({ issuer: ISSUER.one, subject })),
      },
    })
    const shown = [signed({ iss: ISSUER.one, sub: 'ada' }), opaque({ iss: ISSUER.one, sub: 'bob' })]
    expect((await (await benchOfTokens(null, team)).get(...shown)).status).toBe(200)
    expect((await (await benchOfTokens('sub', team)).get(...shown)).code).toBe(
      'CREDENTIALS_INVALID',
    )
  })
})
