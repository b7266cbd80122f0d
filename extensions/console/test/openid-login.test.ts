// Goal: a user who logs in at an OpenID provider gets the role that the node's options assign, on every node, and no other user does.
// Method: real APIs, a provider that enforces the protocol, and browser cookies handled by hand.
// @module-tag slow
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { request } from 'undici'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { newSigner } from '#test/gateway/support/tokens.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { sessionOfLogin, type SessionHeaders } from './sessions.ts'

let provider: OpenIdProvider
let running: Cluster

beforeAll(async () => {
  provider = await startOpenIdProvider()
  const openId = {
    issuer: provider.issuer,
    clientId: CLIENT_ID,
    clientSecret: CLIENT_SECRET,
    roles: [
      'groups:ops=admin',
      'realm.roles:reader=viewer',
      'email:boss@example.com=admin',
      'phone_number:+1555=admin',
    ],
  }
  running = await startCluster(2, { auth: 'on', console: { openId } })
})

afterAll(async () => {
  await running.close()
  await provider.target.close()
})

beforeEach(() => {
  provider.habits.claims = {
    groups: ['dev', 'ops'],
    email: 'ada@example.com',
    email_verified: true,
  }
})

type Step = {
  readonly status: number
  readonly location: string
  readonly cookies: readonly string[]
  readonly text: string
}

async function get(url: string, sent: Partial<SessionHeaders> = {}): Promise<Step> {
  const { statusCode, headers, body } = await request(url, { headers: sent })
  return {
    status: statusCode,
    location: String(headers['location'] ?? ''),
    cookies: [headers['set-cookie'] ?? []].flat(),
    text: await body.text(),
  }
}

const pairOf = (cookies: readonly string[]): string => cookies.at(-1)?.split(';')[0] ?? ''

const sessionOf = ({ cookies, location }: Step) => sessionOfLogin(pairOf(cookies), location)

/** Follows the redirects to the provider and back. `change` tampers with the callback URL. */
async function logIn(change: (back: URL) => void = () => {}): Promise<Step> {
  const base = `${running.url(0)}/`
  const query = new URLSearchParams({ base, view: '#/history?kind=Api' }).toString()
  const started = await get(`${base}v1/openid/start?${query}`)
  expect(started.cookies[0]).toMatch(/; HttpOnly; SameSite=Lax; Max-Age=600$/)
  const back = new URL((await get(started.location)).location)
  change(back)
  return get(back.href, { cookie: pairOf(started.cookies) })
}

describe('an OpenID login', () => {
  test('returns to the original view, with the role of the first matching rule', async () => {
    const done = await logIn()
    expect(done.status).toBe(303)
    expect(done.location).toMatch(/^\.\.\/console\/#key=[\w-]{43}\/history\?kind=Api$/)
    const cookie = sessionOf(done)
    const session = await get(`${running.url(1)}/v1/session`, cookie)
    expect(JSON.parse(session.text)).toMatchObject({
      caller: { name: 'openid/ada@example.com', role: 'admin' },
    })
    expect((await get(`${running.url(1)}/v1/tokens`, cookie)).status).toBe(200)
    expect((await get(`${running.url(1)}/v1/tokens`, { cookie: cookie.cookie })).status).toBe(401)
    const forged = {
      ...cookie,
      cookie: cookie.cookie.replace(/.$/, (last) => (last === 'A' ? 'E' : 'A')),
    }
    expect((await get(`${running.url(1)}/v1/tokens`, forged)).status).toBe(401)
  })

  test('ends on every node when it is revoked, and the next one works', async () => {
    const cookie = sessionOf(await logIn())
    const other = { claims: { groups: ['ops'], email: 'bob@example.com', email_verified: true } }
    Object.assign(provider.habits, other)
    const otherCookie = sessionOf(await logIn())
    const statusOf = async (node: number, pair: SessionHeaders): Promise<number> =>
      (await get(`${running.url(node)}/v1/tokens`, pair)).status
    expect(await statusOf(1, cookie)).toBe(200)
    const { statusCode, body } = await request(`${running.url(1)}/v1/revocations/lost-laptop`, {
      method: 'PUT',
      headers: { ...cookie, 'content-type': 'application/json' },
      body: JSON.stringify({ spec: { login: 'ada@example.com' } }),
    })
    await body.dump()
    expect(statusCode).toBe(201)
    await expect.poll(() => statusOf(0, cookie)).toBe(401)
    expect(await statusOf(1, cookie)).toBe(401)
    expect(await statusOf(1, otherCookie)).toBe(200)
    provider.habits.claims = { groups: ['ops'], email: 'ada@example.com', email_verified: true }
    expect(await statusOf(1, sessionOf(await logIn()))).toBe(200)
  })

  test('reads roles from nested claims, and rejects a user without one', async () => {
    provider.habits.claims = { realm: { roles: ['reader'] } }
    const cookie = sessionOf(await logIn())
    const session = await get(`${running.url(0)}/v1/session`, cookie)
    expect(JSON.parse(session.text)).toMatchObject({
      caller: { name: 'openid/ada', role: 'viewer' },
    })
    provider.habits.claims = { groups: ['dev'], sub: '<b>eve</b>' }
    const refused = await logIn()
    expect(refused).toMatchObject({ status: 400, cookies: [] })
    expect(refused.text).toContain('&#60;b&#62;eve&#60;/b&#62; has no role here')
  })

  test.each([true, false, 'true', undefined])(
    'accepts an address or number only if it is verified, given %o',
    async (isVerified) => {
      for (const [claim, value] of [
        ['email', 'boss@example.com'],
        ['phone_number', '+1555'],
      ] as const) {
        provider.habits.claims = {
          [claim]: value,
          [`${claim}_verified`]: isVerified,
          aud: [CLIENT_ID, 'x'],
          azp: CLIENT_ID,
        }
        expect((await logIn()).status).toBe(isVerified === true ? 303 : 400)
      }
    },
  )

  test.each<[string, Partial<OpenIdProvider['habits']>, number]>([
    ['null for absent fields', { tokenFields: { refresh_token: null, expires_in: null } }, 303],
    [
      'a list of scopes and no token type',
      { tokenFields: { scope: ['openid'], token_type: undefined } },
      303,
    ],
    ['an algorithm that it does not announce', { signer: newSigner('ES256', 'ec') }, 303],
    ['no ID token', { tokenFields: { id_token: undefined } }, 400],
  ])('depends only on the ID token, if the provider sends %s', async (_, changed, status) => {
    const before = { ...provider.habits }
    onTestFinished(() => void Object.assign(provider.habits, before))
    Object.assign(provider.habits, changed)
    expect((await logIn()).status).toBe(status)
  })

  test.each<[string, object, (back: URL) => void]>([
    ['another state', {}, (back) => back.searchParams.set('state', 'x')],
    ['a used code', {}, (back) => back.searchParams.set('code', 'x')],
    ['a token for another login', { nonce: 'x' }, () => {}],
    ['a token for another client', { aud: 'x' }, () => {}],
    ['a token of another provider', { iss: 'https://x.example' }, () => {}],
    ['a token that was issued to another client', { azp: 'x' }, () => {}],
    ['a token for several clients without azp', { aud: [CLIENT_ID, 'x'] }, () => {}],
    ['an old token', { exp: 1 }, () => {}],
  ])('fails with %s', async (_what, claims, change) => {
    provider.habits.claims = { groups: ['ops'], ...claims }
    const { status, cookies } = await logIn(change)
    expect(status).toBeGreaterThanOrEqual(400)
    expect(cookies).toEqual([])
  })
})
