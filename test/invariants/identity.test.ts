// @module-tag slow
/**
 * Goal: identity comes only from what was verified, for the purpose it was issued for. Method: for every pair of plugins, a client
 * claims to be bob in every way that needs no valid credential of bob.
 */
import { catalog } from '#shared/registry/catalog.ts'
import { expect, test } from 'vitest'
import { inputOf, sharedToken } from '../gateway/support/tokens.ts'
import { startPairs, type TestRequest } from './pairs.ts'
import { HEADERS, ISSUER, tokenOf, type Samples } from './samples.ts'

const CLAIMS = { iss: ISSUER, sub: 'bob', exp: 4_000_000_000 }
const OTHER_PURPOSES = [
  { token_use: 'refresh_token' },
  { token_use: 'id' },
  { typ: 'Refresh' },
  { cnf: { jkt: 'a-key' } },
  { cnf: { 'x5t#S256': 'another-certificate' } },
]

const header = (name: string, value: string): TestRequest => ({ headers: { [name]: value } })

/** Credentials with the name of bob that each plugin must refuse. Some are valid for another plugin. */
const FORGERIES: Partial<Record<string, (samples: Samples) => readonly TestRequest[]>> = {
  'key-auth': () => ['KEY-OF-BOB', 'token-of-bob'].map((key) => header('x-api-key', key)),
  'basic-auth': () => [header('authorization', `Basic ${btoa('bob:key-of-bob')}`)],
  hmac: () => [
    { headers: HEADERS['hmac']?.({ caller: 'bob', method: 'GET', path: '/other' }) ?? {} },
  ],
  mtls: ({ foreignCertificate }) => [{ certificate: foreignCertificate }],
  jwt: () =>
    [
      ...OTHER_PURPOSES.map((claims) => tokenOf('bob', claims)),
      tokenOf('bob', { iss: 'https://other.example.com' }),
      sharedToken('HS256', 'the secret that seals the sessions of both callers', CLAIMS),
      `${inputOf({ alg: 'none' }, CLAIMS)}.x`,
    ].map((token) => header('x-jwt', token)),
  'oauth2-introspection': () =>
    [...OTHER_PURPOSES.map((claims) => `token-of-bob ${JSON.stringify(claims)}`), 'key-of-bob'].map(
      (token) => header('x-token', token),
    ),
  oidc: () => [header('cookie', `raftway-session=${tokenOf('bob')}`)],
  'forward-auth': () => [header('x-pass', 'token-of-bob'), header('x-gate-user', 'bob')],
}

/** Plugins that send the caller's identity to the target. */
const TELLERS = {
  headers: {
    request: { set: { 'X-By-Template': '{{consumer.name}} {{header.x-consumer-name}}' } },
  },
  script: {
    source:
      "function requestHead(request) { request.headers.set('X-By-Script', `${request.headers.get('x-consumer-name')}`) }",
  },
}

test('neither plugins nor targets accept a claim or a credential meant for another purpose as an identity', async () => {
  expect(Object.keys(FORGERIES)).toEqual(catalog().authenticators)
  const pairs = await startPairs({
    options: TELLERS,
    // All wrong credentials come from one address.
    spec: ({ hasCaller }) =>
      hasCaller ? { plugins: { authentication: { attempts: false } } } : {},
  })
  const usual = {
    'x-consumer-name': 'bob',
    x_consumer_name: 'bob',
    'x-consumer-credential': 'bob',
    'x-consumer-roles': 'bob',
    'x-real-ip': 'bob',
    cookie: 'raftway-portal=bob',
    'x-client-cert': encodeURIComponent(pairs.samples.clientCertificates.bob.certificate),
  }
  const copied = { 'x-gate-user': 'bob', x_gate_groups: 'bob', 'x.gate.groups': 'bob' }
  await pairs.forEach(async (pair) => {
    const claims = { ...usual, ...(pair.plugins.includes('forward-auth') && copied) }
    const path = '/v1/models?consumer=bob&sub=bob&api_key=key-of-bob'
    expect((await pairs.send(pair, { path, headers: claims })).status).toBe(pair.status)
    for (const forged of pair.plugins.flatMap((name) => FORGERIES[name]?.(pairs.samples) ?? [])) {
      const headers = { ...claims, ...forged.headers }
      const { status } = await pairs.send(pair, { ...forged, caller: null, path, headers })
      expect(`${status} ${JSON.stringify(forged.headers)}`).toMatch(/^401 /)
    }
    const received = pairs.received(pair).map(({ headers }) => headers)
    expect(received).toHaveLength(pair.isForwarded ? 1 : 0)
    for (const headers of received) {
      expect(headers['x-consumer-name']).toBe(pair.hasCaller ? 'ada' : undefined)
      expect(Object.entries(headers).filter(([, value]) => /\bbob$/.test(String(value)))).toEqual(
        [],
      )
    }
  })
  const consumers = new Set(pairs.worker.allRecords().map(({ consumer }) => consumer))
  expect(consumers).toEqual(new Set([null, 'ada']))
})
