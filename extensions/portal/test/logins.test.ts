// Goal: a gateway gets a developer's session only with a proof from the provider, and cannot undo a logout. Method: call a node as a
// gateway does, with ID tokens that have random faults.
// @module-tag slow
import * as fc from 'fast-check'
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { SpentTokens } from '../node/spent-tokens.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { inputOf, newSigner, sharedToken, token } from '#test/gateway/support/tokens.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { refusal, TestPortal } from './leader.ts'

let cluster: Cluster
let provider: OpenIdProvider

beforeAll(async () => {
  cluster = await startCluster(1)
  provider = await startOpenIdProvider()
})
afterAll(() => Promise.all([cluster.close(), provider.target.close()]))

function open(openid: object = {}, more: object = {}, at = cluster): Promise<TestPortal> {
  const oidc = {
    issuer: provider.issuer,
    clientId: CLIENT_ID,
    sessionSecret: { secret: 'session' },
    callbackPath: '/portal/openid/callback',
    keepIdToken: true,
    ...more,
  }
  return TestPortal.open(at.url(0), { openid: { title: 'Example ID', ...openid }, oidc })
}

const NOW = () => Math.floor(Date.now() / 1_000)

function claimsWith(changes: object = {}): object {
  const login = { iss: provider.issuer, aud: CLIENT_ID, sub: 'ann', nonce: randomUUID() }
  const times = { iat: NOW(), exp: NOW() + 3_600 }
  return { ...login, ...times, email: 'ann@example.com', email_verified: true, ...changes }
}

const logIn = (portal: TestPortal, changes: object = {}) =>
  portal.visit({ type: 'openid', idToken: token(provider.habits.signer, claimsWith(changes)) })

test('an ID token starts a session only if nothing is wrong with it, and only once', async () => {
  const portal = await open()
  const { signer } = provider.habits
  const stranger = newSigner('ES256', signer.kid)
  const signings: Record<string, (claims: object) => string> = {
    provider: (claims) => token(signer, claims),
    'another key': (claims) => token(stranger, claims, { jwk: stranger.jwk }),
    'an unknown key id': (claims) => token({ ...stranger, kid: randomUUID() }, claims),
    'the client secret': (claims) => sharedToken('HS256', CLIENT_SECRET, claims),
    nothing: (claims) => `${inputOf({ alg: 'none' }, claims)}.`,
    'other claims': (claims) =>
      token(signer, claims).replace(/[^.]+$/, token(signer, claimsWith()).split('.')[2] ?? ''),
    'only the address': () => 'ann@example.com',
  }
  const faults: readonly object[] = [
    ...['iss', 'aud', 'iat', 'exp', 'nonce', 'email', 'email_verified'].map((name) => ({
      [name]: undefined,
    })),
    { iss: 'https://other.example' },
    { aud: 'other' },
    { aud: [CLIENT_ID, 'other'] },
    { azp: 'other' },
    { exp: NOW() - 100 },
    { iat: NOW() - 1_000 },
    { iat: NOW() + 3_000 },
    { email: ['ann@example.com'] },
    { email_verified: 'false' },
  ]
  const signing = fc.oneof(fc.constant('provider'), fc.constantFrom(...Object.keys(signings)))
  const changes = fc.subarray([...faults], { maxLength: 2 })
  const examples = [[], ...faults.map((each) => [each])].map((each): [string, object[]] => [
    'provider',
    each,
  ])
  const startMs = performance.now()
  await fc.assert(
    fc.asyncProperty(signing, changes, async (signedBy, wrong) => {
      const claims = claimsWith(Object.assign({ email: `${randomUUID()}@example.com` }, ...wrong))
      const action = { type: 'openid', idToken: signings[signedBy]?.(claims) ?? '' } as const
      const results = await Promise.all([portal.visit(action), portal.visit(action)])
      const isValid = signedBy === 'provider' && wrong.length === 0
      expect(results.filter((each) => 'session' in each)).toHaveLength(isValid ? 1 : 0)
    }),
    { examples },
  )
  const fetches = provider.target.requests.filter(({ url }) => url === '/keys').length
  expect(fetches - 1).toBeLessThanOrEqual((performance.now() - startMs) / 10_000)
})

test('a login with OpenID reaches the same account, but only if the portal offers it', async () => {
  const portal = await open()
  const { account } = await portal.signUp('ann@example.com')
  expect(await logIn(portal, { email: 'ANN@example.com' })).toMatchObject({ account })
  expect(await logIn(portal, { email: 'ann+x@example.com' })).toEqual(refusal(401, 'spelling'))
  expect(await logIn(await TestPortal.open(cluster.url(0)))).toEqual(refusal(404))
})

test('an unverified address is trusted only with the claims that the route requires', async () => {
  const portal = await open({ trustEmail: true }, { claims: { tid: 'ours' } })
  const logInFrom = (tid: string) => logIn(portal, { email_verified: undefined, tid })
  expect(await logInFrom('theirs')).toEqual(refusal(403))
  expect(await logInFrom('ours')).toHaveProperty('session')
})

test('the keys of a provider are fetched only from addresses that targets may have', async () => {
  const guarded = await startCluster(1, () => ({ denyTargets: ['127.0.0.0/8'] }))
  onTestFinished(() => guarded.close())
  expect(await logIn(await open({}, {}, guarded))).toEqual(refusal(503, 'not available'))
})

test('no number of logouts makes an ended session valid again, or ends that of another mailbox', () => {
  const logout = fc.record({
    mailbox: fc.constantFrom('a', 'a', 'a', 'b', 'c'),
    issuedAt: fc.nat(50),
  })
  fc.assert(
    fc.property(fc.array(logout, { size: 'medium' }), fc.constantFrom(1, 2, 3), (all, max) => {
      const spent = new SpentTokens(max)
      const tokens = all.map((each, at) => ({ ...each, id: String(at) }))
      for (const each of tokens) spent.add(each.mailbox, each)
      expect(tokens.filter((each) => !spent.has(each.mailbox, each))).toEqual([])
      expect(spent.has('a', { id: 'later', issuedAt: 51 })).toBe(false)
      expect(max === 3 && spent.has('d', { id: 'other', issuedAt: 0 })).toBe(false)
    }),
  )
})
