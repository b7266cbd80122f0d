// Goal: the token endpoint follows RFC 6749 and RFC 9068, and a token is worth no more than its API key. Method: a real node and gateways.
// @module-tag processes
import {
  createLocalJWKSet,
  exportJWK,
  generateKeyPair,
  jwtVerify,
  SignJWT,
  type JSONWebKeySet,
} from 'jose'
import { expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { Input } from '#test/nodes/group-cluster.ts'
import {
  AUDIENCES,
  client,
  CLIENT,
  decode,
  SECRET,
  server,
  startIssuer,
  tokenPlan,
  type Issuer,
} from './issuer.ts'

const plan = (name: string, spec: object) => ({ kind: 'Plan', name, spec })
const basic = (id: string, secret: string) => ({
  authorization: `Basic ${btoa(`${id}:${secret}`)}`,
})
const GRANT = 'grant_type=client_credentials'

test('a token has the form of RFC 9068, and the published keys verify it', async () => {
  const { call, fetchToken, issuer, request, url } = await startIssuer()
  const { headers, json } = await request()
  expect(headers.get('cache-control')).toBe('no-store')
  expect(json).toEqual({ access_token: expect.any(String), token_type: 'Bearer', expires_in: 900 })
  const token = String(json['access_token'])
  for (const at of [
    `${url}/.well-known/oauth-authorization-server/oauth`,
    `${issuer}/.well-known/openid-configuration`,
  ])
    expect(await (await fetch(at)).json()).toMatchObject({
      issuer,
      token_endpoint: `${issuer}/token`,
      jwks_uri: `${issuer}/jwks`,
    })
  const keys = (await (await fetch(`${issuer}/jwks`)).json()) as JSONWebKeySet
  expect(keys.keys.map(({ d }) => d)).toEqual([undefined, undefined])
  const { payload } = await jwtVerify(token, createLocalJWKSet(keys), {
    issuer,
    typ: 'at+jwt',
    requiredClaims: ['exp', 'iat', 'jti'],
  })
  expect(payload).toMatchObject({ sub: CLIENT, client_id: CLIENT, aud: AUDIENCES })
  expect(JSON.stringify(payload)).not.toContain(hashApiKey(SECRET).slice(0, 8))
  const burst = await Promise.all(Array.from({ length: 30 }, () => fetchToken()))
  expect(new Set(burst.map((each) => decode(each, 1)['raftway_key'])).size).toBe(30)
  for (const each of [token, ...burst]) expect(await call(each)).toBe(CLIENT)
})

test('Basic works with and without encoding, and errors have the form of RFC 6749', async () => {
  const { request } = await startIssuer()
  const own = basic(CLIENT, SECRET)
  const cases: readonly [...Parameters<typeof request>, number, string?][] = [
    [GRANT, own, 200],
    [GRANT, basic('my%2Dapp%2E1', encodeURIComponent(SECRET)), 200],
    [`${GRANT}&client_id=${CLIENT}&scope=`, own, 200],
    [GRANT, {}, 401, 'invalid_client'],
    [GRANT, basic('other', SECRET), 401, 'invalid_client'],
    [{ client_secret: `${SECRET}x` }, { accept: 'text/html' }, 401, 'invalid_client'],
    [{}, own, 400, 'invalid_request'],
    [`${GRANT}&${GRANT}`, own, 400, 'invalid_request'],
    ['', own, 400, 'invalid_request'],
    [{}, { 'content-type': 'application/json' }, 400, 'invalid_request'],
    [{ grant_type: 'password' }, {}, 400, 'unsupported_grant_type'],
    [{ scope: 'admin' }, {}, 400, 'invalid_scope'],
    [{ resource: 'https://other.example' }, {}, 400, 'invalid_target'],
    [{ padding: 'x'.repeat(20_000) }, {}, 413, 'invalid_request'],
  ]
  for (const [form, sent, ...expected] of cases) {
    const { status, json, headers } = await request(form, sent)
    expect([status, json['error'] ?? []].flat()).toEqual(expected)
    expect([headers.get('cache-control'), headers.get('content-type')]).toEqual([
      'no-store',
      'application/json',
    ])
    expect(headers.has('www-authenticate')).toBe(status === 401)
  }
})

test('an address that guesses short secrets is blocked, except for long secrets', async () => {
  const { put, request } = await startIssuer()
  await put({ ...client({}, { hash: hashApiKey('short') }), name: 'weak' })
  const weak = (secret: string) => request({ client_id: 'weak', client_secret: secret })
  expect((await weak('short')).status).toBe(200)
  await Promise.all(Array.from({ length: 30 }, (_, at) => weak(`guess${at}`)))
  expect(await weak('short')).toMatchObject({
    status: 429,
    json: { error: 'temporarily_unavailable' },
  })
  expect((await request()).status).toBe(200)
})

test('Defaults neither lock clients out nor cache a token, but their limits apply', async () => {
  const { fetchToken, issuer, put, request } = await startIssuer()
  const plugins = {
    'key-auth': {},
    jwt: { issuers: [issuer] },
    roles: { any: ['user'] },
    cache: { defaultTtl: '1m' },
    headers: { response: { set: { 'Cache-Control': 'max-age=60' } } },
    'rate-limit': {
      limits: [{ name: 'all', limit: 3, window: '1h', algorithm: 'token-bucket' }],
    },
  }
  await put({ kind: 'Defaults', name: 'default', spec: { plugins } })
  expect(await fetchToken()).not.toBe(await fetchToken())
  expect((await request()).headers.get('cache-control')).toBe('no-store')
  expect(await request()).toMatchObject({ status: 429, json: { error: 'temporarily_unavailable' } })
})

const PAST = '2020-01-01T00:00:00Z'
const ENDINGS: Record<string, (issuer: Issuer) => Promise<unknown>> = {
  'its key is revoked': ({ put }) => put(client({ credentials: {} })),
  'its key is disabled': ({ put }) => put(client({}, { enabled: false })),
  'its key expires': ({ put }) => put(client({}, { expiresAt: PAST })),
  'its key is replaced': ({ put }) => put(client({}, { hash: hashApiKey('another') })),
  'its key loses the API': ({ put }) => put(client({}, { apis: ['billing'] })),
  'its Plan loses the issuer': ({ put }) => put(plan('partner', { access: [{ api: 'orders' }] })),
  'its Consumer loses its Plans': ({ put }) => put(client({ plans: [] })),
  'its Consumer is disabled': ({ put }) => put(client({ enabled: false })),
  'its Consumer is created again': async ({ put, write }) => {
    await write(`DELETE /v1/consumers/${CLIENT}`)
    await put(client())
  },
  'the signing keys are revoked': ({ write }) =>
    write('POST /v1/tokenissuers/auth/rotate', { revoke: true }),
  'its issuer is deleted': ({ write }) => write('DELETE /v1/apis/auth'),
  'its issuer is created again': async ({ issuer, put, write }) => {
    await write('DELETE /v1/apis/auth')
    await put(server(issuer))
  },
}

test.each(Object.entries(ENDINGS))('a token and its streams end when %s', async (_name, end) => {
  const started = await startIssuer()
  const { call, fetchToken, put, url } = started
  const token = await fetchToken()
  await put(client({ description: 'another change does not end it' }))
  expect(await call(token)).toBe(CLIENT)
  const stream = await fetch(`${url}/orders/stream`, {
    headers: { authorization: `Bearer ${token}` },
  })
  const ended = stream.text().catch(() => '')
  expect(stream.status).toBe(200)
  await end(started)
  expect(await call(token)).toBeOneOf([401, 403])
  await ended
})

test('a Consumer that may not call gets no token', async () => {
  const { put, request } = await startIssuer()
  const refused = [
    client({}, { enabled: false }),
    client({}, { expiresAt: PAST }),
    client({ allow: { ips: ['10.0.0.0/8'] } }),
    client({ expiresAt: PAST }),
    client({ enabled: false }),
  ]
  for (const each of refused) {
    await put(each)
    expect((await request()).json['error']).toBe('invalid_client')
  }
})

test('a client gets a token only through a Plan whose `access` names the API of the issuer', async () => {
  const { admin, call, fetchToken, put, request, trusting } = await startIssuer()
  await put(plan('all', {}), plan('stock', { access: [{ api: 'stock' }] }), trusting('stock'))
  for (const plans of [undefined, [], ['all'], ['stock']]) {
    await put(client({ plans }))
    expect(await request()).toMatchObject({ status: 400, json: { error: 'unauthorized_client' } })
  }
  await put(client({ plans: ['all', 'stock', 'partner'] }), plan('all', { scope: 'partner' }))
  expect((await request({ scope: 'stock' })).json['error']).toBe('invalid_scope')
  const token = await fetchToken()
  expect([await call(token), await call(token, '/stock')]).toEqual([CLIENT, 403])
  for (const scope of ['', 'a b', 'a"', 'a\\', 'é'])
    expect((await admin('PUT /v1/plans/all', { spec: { scope } })).status).toBe(422)
})

test('a narrower scope or audience allows less, and evades no limit', async () => {
  const { call, fetchToken, issuer, put, trusting } = await startIssuer()
  const limits = [{ name: 'all', limit: 3, window: '1h', algorithm: 'token-bucket' }]
  await put(
    tokenPlan('buy', ['orders'], { roles: ['buyer'], scope: 'orders:read,write' }),
    tokenPlan('pay', ['billing'], { roles: ['payer'], limits }),
    client({ plans: ['buy', 'pay'] }, { apis: ['orders', 'billing'] }),
    trusting('billing', {}, { issuers: [issuer], audiences: ['https://billing.example'] }),
  )
  const [all, buy] = [await fetchToken(), await fetchToken({ scope: 'orders:read,write' })]
  expect(decode(all, 1)['scope']).toBe('orders:read,write pay')
  expect(await call(all, '/billing')).toBe(`${CLIENT} buyer,payer`)
  expect(await call(buy, '/billing')).toBe(403)
  for (const name of ['resource', 'audience'])
    expect(await call(await fetchToken({ [name]: 'https://orders.example' }), '/billing')).toBe(401)
  const results = []
  for (let count = 0; count < 4; count++) results.push(await call(buy))
  expect([results[0], results[3]]).toEqual([`${CLIENT} buyer`, 429])
  await put(client())
  expect(await call(buy)).toBe(403)
})

test('the claims of a token gain nothing under the key of another issuer', async () => {
  const { call, fetchToken, issuer, put, trusting } = await startIssuer()
  const { privateKey, publicKey } = await generateKeyPair('ES256')
  const keys = [{ jwk: await exportJWK(publicKey) }]
  const other = 'https://other.example'
  await put(
    trusting('orders', {}, { keys, issuers: [issuer, other] }),
    trusting('any', {}, { keys }),
  )
  const token = await fetchToken()
  const forge = (iss: string) =>
    new SignJWT({ ...decode(token, 1), iss })
      .setProtectedHeader({ ...decode(token, 0), alg: 'ES256' })
      .sign(privateKey)
  expect(await call(token)).toBe(CLIENT)
  for (const path of ['/orders', '/any']) {
    expect(await call(await forge(issuer), path)).toBe(401)
    expect(await call(await forge(other), path)).toBe('')
  }
})

test('another group accepts a token only while both groups may receive its Consumer', async () => {
  const { call, fetchToken, put, startGateway, trusting } = await startIssuer()
  const edge = await startGateway('edge')
  await put(trusting('orders', { groups: ['edge'] }))
  const token = await fetchToken()
  const callWith = async (...definitions: readonly Input[]) => {
    await put(...definitions)
    return call(token, '/orders', edge)
  }
  expect([
    await callWith(client({ groups: ['default'] })),
    await callWith(client({ groups: ['default', 'edge'] })),
    await callWith(client({ groups: ['edge'] })),
    await callWith(client()),
  ]).toEqual([401, CLIENT, 401, CLIENT])
})

test('a gateway issues and verifies tokens after a restart without nodes', async () => {
  const { call, fetchToken, gateway, port, startGateway } = await startIssuer()
  const before = await fetchToken()
  await gateway.stop()
  const alone = await startGateway('default', { dataDir: gateway.dataDir, node: -1, port })
  for (const token of [before, await fetchToken()])
    expect(await call(token, '/orders', alone)).toBe(CLIENT)
})

test('parameters may be JSON, and all but the secret may be in the query', async () => {
  const { issuer } = await startIssuer()
  const own = basic(CLIENT, SECRET)
  const json = { 'content-type': 'application/json' }
  const all = { grant_type: 'client_credentials', client_id: CLIENT, client_secret: SECRET }
  const cases: readonly [string, Record<string, string>, unknown, string?][] = [
    [GRANT, own, undefined],
    [GRANT, { ...own, ...json }, undefined],
    [GRANT, json, all],
    ['', json, { ...all, scope: null, resource: AUDIENCES, ttl: 5 }],
    ['', json, { ...all, scope: ['partner', 'admin'] }, 'invalid_scope'],
    [`${GRANT}&scope=admin`, own, undefined, 'invalid_scope'],
    [new URLSearchParams(all).toString(), {}, undefined, 'invalid_client'],
    ['', json, { ...all, scope: {} }, 'invalid_scope'],
    ['', json, null, 'invalid_request'],
  ]
  for (const [query, headers, value, error] of cases) {
    const body = value === undefined ? null : JSON.stringify(value)
    const response = await fetch(`${issuer}/token?${query}`, { method: 'POST', headers, body })
    expect(await response.json()).toMatchObject(error ? { error } : { token_type: 'Bearer' })
  }
})
