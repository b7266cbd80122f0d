// @module-tag slow
/**
 * Goal: oidc accepts users who logged in at the provider, keeps no readable or forgeable data in the browser, and
 * redirects only to the provider and back. Method: a real OpenID provider that enforces the protocol, a minimal
 * browser, and a test clock.
 */
import { afterEach, describe, expect, test } from 'vitest'
import {
  api,
  consumer,
  formatRequest,
  plan,
  START_MS,
  stopAll,
  targets,
  testGateway,
  type TestGateway,
} from 'raftway/testing'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { PROVIDER_CACHE_MS } from '../../plugin/provider.ts'
import { schema, type OidcOptions } from '../../plugin/options.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { openRaw, readToEnd, readUntil } from '#test/gateway/support/raw-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { newSigner, token } from '#test/gateway/support/tokens.ts'

afterEach(stopAll)

const NAVIGATION = ['Accept: text/html', 'Sec-Fetch-Mode: navigate']
const SESSION_SECRET = 'what seals the sessions of the shop, of which nobody knows'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Answer = Awaited<ReturnType<TestGateway['send']>>

/** Keeps cookies by name and path, as a browser does. */
class Browser {
  readonly cookies = new Map<string, { value: string; path: string }>()
  /** Sent with every request. */
  always: readonly string[] = []
  readonly #gateway: TestGateway

  constructor(gateway: TestGateway) {
    this.#gateway = gateway
  }

  async get(target: string, ...fields: readonly string[]): Promise<Answer> {
    const shown = this.shown(target)
    const cookie = shown === '' ? [] : [`Cookie: ${shown}`]
    const lines = [
      `GET ${target} HTTP/1.1`,
      ...(fields.length > 0 ? fields : NAVIGATION),
      ...this.always,
      ...cookie,
    ]
    const answer = await this.#gateway.send(lines.map((line) => `${line}\r\n`).join(''))
    this.#keep(answer)
    return answer
  }

  shown(target: string): string {
    return Array.from(this.cookies)
      .filter(([, { path }]) => target.startsWith(path))
      .map(([name, { value }]) => `${name}=${value}`)
      .join('; ')
  }

  /** Follows a page to the provider, and back to the page. */
  async logIn(target: string): Promise<Answer> {
    const back = await this.toCallback(target)
    return this.get(pathOf(locationOf(await this.get(back))))
  }

  /** Stops at the address that the provider redirects to. */
  async toCallback(target: string): Promise<string> {
    const response = await fetch(locationOf(await this.get(target)), { redirect: 'manual' })
    return pathOf(response.headers.get('location') ?? '')
  }

  #keep({ head }: Answer): void {
    for (const [, name = '', value = '', rest = ''] of head.matchAll(
      /^Set-Cookie: ([^=]+)=([^;]*)(.*?)\r?$/gm,
    )) {
      const path = /Path=([^;]*)/.exec(rest)?.[1] ?? '/'
      if (/Max-Age=0(;|$)/.test(rest)) this.cookies.delete(name)
      else this.cookies.set(name, { value, path })
    }
  }
}

test('a page redirects to the login, and the login back to the page', async () => {
  const { gateway, browser, provider } = await shop(
    {
      claims: { email_verified: true },
      scopes: { claim: 'groups', plans: { staff: 'readers' } },
      consumer: {},
      requestScopes: ['email'],
    },
    consumer('ada', { credentials: { subjects: [{ subject: 'ada' }] } }),
    plan('readers', { roles: ['reader'] }),
  )
  provider.habits.claims = { email_verified: true, groups: ['staff'] }
  const sent = await browser.get('/a?b=1&c=%20')
  const url = new URL(locationOf(sent))
  expect(`${url.origin}${url.pathname}`).toBe(`${provider.issuer}/authorize`)
  expect(Object.fromEntries(url.searchParams)).toEqual({
    response_type: 'code',
    client_id: CLIENT_ID,
    redirect_uri: 'http://shop.example/in',
    scope: 'openid email',
    state: expect.stringMatching(/^[\w-]{43}$/) as string,
    nonce: expect.stringMatching(/^[\w-]{43}$/) as string,
    code_challenge: expect.stringMatching(/^[\w-]{43}$/) as string,
    code_challenge_method: 'S256',
  })
  expect(sent.head).toMatch(
    /Set-Cookie: raftway-session-login-[\w-]{8}=[\w-]+; Path=\/in; Max-Age=600; HttpOnly; SameSite=Lax\r/,
  )
  expect(sent.head).toContain('Cache-Control: no-store')
  const response = await fetch(url, { redirect: 'manual' })
  const back = await browser.get(pathOf(response.headers.get('location') ?? ''))
  expect(locationOf(back)).toBe('http://shop.example/a?b=1&c=%20')
  expect(back.head).toMatch(
    /Set-Cookie: raftway-session=1\.[\w-]+; Path=\/; Max-Age=28800; HttpOnly; SameSite=Lax\r/,
  )
  expect([...browser.cookies.keys()]).toEqual(['raftway-session'])
  browser.cookies.set('theme', { value: 'dark', path: '/' })
  expect((await browser.get('/a?b=1', 'X-Other: 1')).status).toBe(200)
  expect(formatRequest(gateway.target.requests[0])).toBe(
    [
      'GET /a?b=1 HTTP/1.1',
      'Host: shop.example',
      'X-Other: 1',
      'X-Forwarded-For: 127.0.0.1',
      'X-Real-IP: 127.0.0.1',
      'X-Forwarded-Proto: http',
      'X-Forwarded-Host: shop.example',
      'X-Forwarded-Port: *',
      'X-Request-Id: *',
      'Via: 1.1 raftway',
      'Cookie: theme=dark',
      'X-Consumer-Name: ada',
      'X-Consumer-Roles: reader',
      'X-Subject: ada',
      '',
      '',
    ].join('\n'),
  )
})

describe('a client without a session', () => {
  test.each<[string, readonly string[], number]>([
    ['a page', NAVIGATION, 302],
    ['a page of an old browser', ['Accept: text/html,*/*'], 302],
    ['a script', ['Accept: text/html', 'Sec-Fetch-Mode: cors'], 401],
    ['a program', ['Accept: */*'], 401],
    ['JSON', ['Accept: application/json'], 401],
  ])('%s', async (_what, fields, status) => {
    const { browser, gateway } = await shop()
    const answer = await browser.get('/a', ...fields)
    expect([answer.status, answer.code]).toEqual([status, status === 401 ? 'LOGIN_REQUIRED' : null])
    expect(gateway.target.requests).toEqual([])
  })

  test('a posted form is not redirected to the login', async () => {
    const { gateway } = await shop()
    const answer = await gateway.send(
      `POST /a HTTP/1.1\r\n${NAVIGATION.join('\r\n')}\r\nContent-Length: 0\r\n`,
    )
    expect(answer.code).toBe('LOGIN_REQUIRED')
  })

  test('if anonymous requests are allowed, there is no redirect, and session cookies are not forwarded', async () => {
    const { gateway } = await shopWith({ authentication: { require: 'none' } })
    const answer = await gateway.get(...NAVIGATION, 'Cookie: raftway-session=1.x; a=1')
    expect(answer.status).toBe(200)
    expect(gateway.target.requests[0]?.raw).toContain('Cookie: a=1\r\n')
  })

  test('a provider that does not respond causes 503', async () => {
    const { browser, provider } = await shop()
    provider.habits.status['/.well-known/openid-configuration'] = 500
    expect((await browser.get('/a')).code).toBe('IDENTITY_UNAVAILABLE')
  })

  test.each([
    ['of another issuer', { issuer: 'https://other.example' }],
    ['with a token endpoint that is no URL', { token_endpoint: 'javascript:x' }],
  ])('a document %s is invalid', async (_what, document) => {
    const { browser, provider } = await shop()
    provider.habits.document = document
    expect((await browser.get('/a')).code).toBe('IDENTITY_UNAVAILABLE')
  })

  test('the client secret is not sent to a token endpoint on a wrong host, and there is no redirect', async () => {
    const { gateway, browser, provider } = await shop()
    const elsewhere = await startOpenIdProvider()
    closing.push(() => elsewhere.target.close())
    const spec = { value: CLIENT_SECRET, hosts: [provider.issuer] }
    gateway.apply({ kind: 'Secret', name: 'client', spec })
    const callback = await browser.toCallback('/a')
    gateway.nowMs += PROVIDER_CACHE_MS
    provider.habits.document = { token_endpoint: `${elsewhere.issuer}/token` }
    expect((await browser.get('/a')).code).toBe('PLUGIN_UNUSABLE')
    gateway.nowMs -= PROVIDER_CACHE_MS
    expect((await browser.get(callback)).code).toBe('IDENTITY_UNAVAILABLE')
    expect(elsewhere.grants).toEqual([])
    const hosts = [provider.issuer, elsewhere.issuer]
    gateway.apply({ kind: 'Secret', name: 'client', spec: { ...spec, hosts } })
    expect((await browser.get('/a')).status).toBe(302)
  })

  test.each(['//evil.example/x', '/\\evil.example', '/a//evil.example'])(
    '%s redirects back to this host',
    async (path) => {
      const { browser } = await shop()
      const back = await browser.get(await browser.toCallback(path))
      expect(new URL(locationOf(back)).origin).toBe('http://shop.example')
    },
  )

  test.each([`/${'x'.repeat(1_024)}`, `/a?q=${'x'.repeat(8_000)}`])(
    'a long URL is remembered, also after abandoned logins (%#)',
    async (path) => {
      const { browser } = await shop()
      for (let times = 0; times < 4; times++) await browser.get(path)
      const back = await browser.get(await browser.toCallback(path))
      expect(locationOf(back)).toBe(`http://shop.example${path}`)
      for (const { value } of browser.cookies.values()) expect(value.length).toBeLessThan(4_000)
    },
  )

  test('of two long URLs at once, the older one loses only its query', async () => {
    const { browser } = await shop()
    const older = await browser.toCallback(`/a?${'x'.repeat(2_000)}`)
    await browser.get(`/b?${'x'.repeat(2_000)}`)
    expect(locationOf(await browser.get(older))).toBe('http://shop.example/a')
  })

  test('baseUrl replaces the scheme and host of the request', async () => {
    const { browser } = await shop({ baseUrl: 'https://www.shop.example' })
    const sent = await browser.get('/a')
    expect(new URL(locationOf(sent)).searchParams.get('redirect_uri')).toBe(
      'https://www.shop.example/in',
    )
    expect(sent.head).toMatch(/SameSite=Lax; Secure\r/)
  })
})

describe('rejected logins', () => {
  test.each<[string, (back: string, browser: Browser) => string]>([
    ['another state', (back) => back.replace(/state=[^&]*/, `state=${'_'.repeat(43)}`)],
    ['no state', (back) => back.replace(/&state=[^&]*/, '')],
    ['no code', (back) => back.replace(/code=[^&]*&/, '')],
    ['another code', (back) => back.replace(/code=[^&]*/, 'code=x')],
    ['the code of another issuer', (back) => `${back}&iss=https%3A%2F%2Fother.example`],
    ['a browser that did not begin it', (back, browser) => (browser.cookies.clear(), back)],
  ])('%s', async (_what, change) => {
    const { gateway, browser } = await shop()
    const back = await browser.toCallback('/a')
    const answer = await browser.get(change(back, browser))
    expect([answer.status, answer.code]).toEqual([400, 'LOGIN_FAILED'])
    expect(answer.head).not.toContain('Set-Cookie: raftway-session=')
    expect(gateway.target.requests).toEqual([])
  })

  test.each<[string, object]>([
    ['another nonce', { nonce: 'x' }],
    ['another audience', { aud: 'x' }],
    ['several audiences and no party', { aud: [CLIENT_ID, 'x'] }],
    ['another party', { azp: 'x' }],
    ['another issuer', { iss: 'https://other.example' }],
    ['an end that has been', { exp: START_MS / 1_000 - 31 }],
  ])('an ID token with %s', async (_what, claims) => {
    const { browser, provider } = await shop()
    provider.habits.claims = claims
    expect((await browser.get(await browser.toCallback('/a'))).code).toBe('LOGIN_FAILED')
  })

  test('an ID token with a wrong signature', async () => {
    const { browser, provider } = await shop()
    const { jwk } = provider.habits.signer
    provider.habits.signer = { ...newSigner('RS256', 'provider'), jwk }
    expect((await browser.get(await browser.toCallback('/a'))).code).toBe('LOGIN_FAILED')
  })

  test('a login that took ten minutes, and a code that is used twice', async () => {
    const { gateway, browser } = await shop()
    const late = await browser.toCallback('/a')
    gateway.nowMs += 600_000
    expect((await browser.get(late)).code).toBe('LOGIN_FAILED')
    const back = await browser.toCallback('/a')
    const cookies = new Map(browser.cookies)
    expect((await browser.get(back)).status).toBe(302)
    browser.cookies.clear()
    for (const [name, cookie] of cookies) browser.cookies.set(name, cookie)
    expect((await browser.get(back)).code).toBe('LOGIN_FAILED')
  })

  test('a provider that refuses the client, and one that does not respond', async () => {
    const { browser, provider } = await shop()
    provider.habits.status['/token'] = 401
    expect((await browser.get(await browser.toCallback('/a'))).code).toBe('LOGIN_FAILED')
    provider.habits.status['/token'] = 502
    expect((await browser.get(await browser.toCallback('/a'))).code).toBe('IDENTITY_UNAVAILABLE')
  })
})

test('a repeated callback leads to the page, and its code is not sent again', async () => {
  const { browser, provider } = await shop({ logoutPath: '/out' })
  const back = await browser.toCallback('/a?b=1')
  const cookies = new Map(browser.cookies)
  await browser.get(back)
  expect(locationOf(await browser.get(back))).toBe('http://shop.example/a?b=1')
  const other = back.replace(/state=[^&]*/, `state=${'_'.repeat(43)}`)
  expect(locationOf(await browser.get(other))).toBe('http://shop.example/')
  for (const [name, cookie] of cookies) browser.cookies.set(name, cookie)
  expect(locationOf(await browser.get(back))).toBe('http://shop.example/a?b=1')
  expect(provider.grants).toHaveLength(1)
  await browser.get('/out')
  expect((await browser.get(other)).code).toBe('LOGIN_FAILED')
})

describe('UserInfo', () => {
  const ADA = { email: 'ada@example.com', email_verified: true }

  test.each<[string, object, object, number]>([
    ['adds claims', {}, ADA, 200],
    ['can verify the address in the ID token', { email: ADA.email }, ADA, 200],
    ['does not replace claims of the ID token', { email: 'eve@example.com' }, ADA, 403],
    ['does not verify another address', { email: ADA.email }, { ...ADA, email: 'e@x.org' }, 403],
    ['inherits no verification', { email_verified: true }, { email: ADA.email }, 403],
  ])('%s', async (_what, claims, userInfo, status) => {
    const { browser, provider } = await shop({ claims: { email: ADA.email } })
    Object.assign(provider.habits, { claims, userInfo })
    expect((await browser.logIn('/a')).status).toBe(status)
  })

  test('may be signed', async () => {
    const { browser, provider } = await shop({ claims: { email: ADA.email } })
    const claims = { ...ADA, sub: 'ada', iss: provider.issuer, aud: CLIENT_ID }
    provider.habits.userInfo = token(provider.habits.signer, claims)
    expect((await browser.logIn('/a')).status).toBe(200)
  })

  test('fails a login if it describes another user or is down, but not if it refuses the token', async () => {
    const { browser, provider } = await shop()
    provider.habits.userInfo = { sub: 'eve' }
    expect((await browser.get(await browser.toCallback('/a'))).code).toBe('LOGIN_FAILED')
    provider.habits.status['/userinfo'] = 503
    expect((await browser.get(await browser.toCallback('/a'))).code).toBe('IDENTITY_UNAVAILABLE')
    provider.habits.status['/userinfo'] = 401
    expect((await browser.logIn('/a')).status).toBe(200)
  })

  test('can be turned off', async () => {
    const { browser, provider } = await shop({ userInfo: false })
    provider.habits.status['/userinfo'] = 503
    expect((await browser.logIn('/a')).status).toBe(200)
  })

  test('is read again at each refresh, and its claims outlast an outage', async () => {
    const { gateway, browser, provider } = await shop({ claims: { groups: 'staff' } })
    provider.habits.userInfo = { groups: ['staff'] }
    await browser.logIn('/a')
    provider.habits.userInfo = {}
    provider.habits.status['/userinfo'] = 503
    gateway.nowMs += 300_000
    expect((await browser.get('/a')).status).toBe(200)
    provider.habits.status = {}
    gateway.nowMs += 300_000
    expect((await browser.get('/a')).status).toBe(403)
  })
})

describe('a session', () => {
  test('cannot be read or changed by others', async () => {
    const { browser, provider } = await shop()
    provider.habits.claims = { email: 'ada@example.com' }
    await browser.logIn('/a')
    const { value = '' } = browser.cookies.get('raftway-session') ?? {}
    const bytes = Buffer.from(value.slice(2), 'base64url')
    // Check the whole address: any three letters occur by chance in one of 70,000 such cookies.
    expect(bytes.toString('latin1')).not.toContain('ada@example.com')
    for (const at of [0, 12, Math.floor(bytes.length / 2), bytes.length - 1]) {
      const changed = Buffer.from(bytes)
      changed[at] = (changed[at] ?? 0) ^ 1
      browser.cookies.set('raftway-session', {
        value: `1.${changed.toString('base64url')}`,
        path: '/',
      })
      expect((await browser.get('/a')).status).toBe(302)
    }
  })

  test('a cookie of an unfinished login is not a session', async () => {
    const { browser } = await shop()
    await browser.get('/a')
    const [login] = browser.cookies.values()
    browser.cookies.set('raftway-session', { value: `1.${login?.value}`, path: '/' })
    expect((await browser.get('/a')).status).toBe(302)
  })

  test('ends at the configured time, whatever happens', async () => {
    const { gateway, browser, provider } = await shop({ sessionLifetime: '1m' })
    provider.habits.givesRefresh = false
    expect((await browser.logIn('/a')).status).toBe(200)
    gateway.nowMs += 59_999
    expect((await browser.get('/a')).status).toBe(200)
    gateway.nowMs += 1
    expect((await browser.get('/a')).status).toBe(302)
  })

  test('a new Secret ends it, and without a Secret no session passes', async () => {
    const { gateway, browser } = await shop()
    expect((await browser.logIn('/a')).status).toBe(200)
    gateway.apply(secret('session', `${SESSION_SECRET}!`))
    expect((await browser.get('/a')).status).toBe(302)
    gateway.apply(secret('session', SESSION_SECRET))
    expect((await browser.get('/a')).status).toBe(200)
    gateway.delete('Secret', 'session')
    expect((await browser.get('/a')).code).toBe('SECRET_UNAVAILABLE')
    gateway.apply(secret('session', SESSION_SECRET))
    expect((await browser.get('/a')).status).toBe(200)
    gateway.delete('Secret', 'client')
    expect((await browser.get('/a')).code).toBe('SECRET_UNAVAILABLE')
  })

  test('is refused together with the token of another person, if both are required', async () => {
    const signer = newSigner('ES256', 'tokens')
    const pem = signer.publicKey.export({ type: 'spki', format: 'pem' })
    const jwt = { keys: [{ pem }], header: 'X-Token' }
    const { browser, provider } = await shopWith({ authentication: { require: 'all' }, jwt })
    const of = (sub: string): string[] => [
      `X-Token: ${token(signer, { iss: provider.issuer, sub, exp: START_MS / 1_000 + 600 })}`,
    ]
    browser.always = of('ada')
    expect((await browser.logIn('/a')).status).toBe(200)
    browser.always = of('bob')
    const answer = await browser.get('/a')
    expect([answer.status, answer.code]).toEqual([401, 'CREDENTIALS_INVALID'])
    expect(answer.body).toContain('the tokens differ in issuer or subject')
  })

  test('of a disabled Consumer is refused immediately', async () => {
    const { gateway, browser } = await shop({ consumer: { by: 'name' } }, consumer('ada'))
    expect((await browser.logIn('/a')).status).toBe(200)
    gateway.apply(consumer('ada', { enabled: false }))
    expect((await browser.get('/a')).code).toBe('CONSUMER_DISABLED')
  })

  test('is split over several cookies if it is large, and refused if it is too large', async () => {
    const { gateway, browser, provider } = await shop()
    provider.habits.claims = { large: 'x'.repeat(6_000) }
    expect((await browser.logIn('/a')).status).toBe(200)
    expect([...browser.cookies.keys()]).toEqual(
      [0, 1, 2].map((n) => `raftway-session${n === 0 ? '' : `.${n}`}`),
    )
    expect(gateway.target.requests[0]?.raw).not.toContain('Cookie')
    browser.cookies.delete('raftway-session.1')
    expect((await browser.get('/a')).status).toBe(302)
    provider.habits.claims = { large: 'x'.repeat(12_000) }
    const answer = await browser.get(await browser.toCallback('/a'))
    expect([answer.status, answer.code]).toEqual([400, 'LOGIN_FAILED'])
  })
})

describe('expiring tokens', () => {
  test('are refreshed 30 s before they expire, once for all requests', async () => {
    const { gateway, browser, provider } = await shop()
    await browser.logIn('/a')
    gateway.nowMs += 269_999
    await browser.get('/a')
    expect(provider.grants).toHaveLength(1)
    gateway.nowMs += 1
    const before = new Map(browser.cookies)
    const answers = await Promise.all([1, 2, 3].map(() => browser.get('/a')))
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200])
    for (const { head } of answers) expect(head).toContain('Set-Cookie: raftway-session=1.')
    expect(provider.grants.map((form) => form.get('grant_type'))).toEqual([
      'authorization_code',
      'refresh_token',
    ])
    const after = new Map(browser.cookies)
    // A request that was sent with the old cookie.
    for (const [name, cookie] of before) browser.cookies.set(name, cookie)
    expect((await browser.get('/a')).status).toBe(200)
    for (const [name, cookie] of after) browser.cookies.set(name, cookie)
    gateway.nowMs += 270_000
    expect((await browser.get('/a')).status).toBe(200)
    expect(provider.grants).toHaveLength(3)
  })

  test('a provider that refuses ends the session', async () => {
    const { gateway, browser, provider } = await shop()
    await browser.logIn('/a')
    provider.habits.status['/token'] = 400
    gateway.nowMs += 270_000
    expect((await browser.get('/a', 'Accept: */*')).code).toBe('LOGIN_REQUIRED')
    expect(browser.cookies.has('raftway-session')).toBe(false)
  })

  test('a refresh token is not sent again after its response was lost', async () => {
    const { gateway, browser, provider } = await shop({ timeout: '1s' })
    await browser.logIn('/a')
    provider.habits.wait = new Promise(() => {})
    gateway.nowMs += 270_000
    expect((await browser.get('/a')).status).toBe(302)
    gateway.nowMs += 5_000
    await browser.get('/a')
    expect(provider.grants.filter((form) => form.has('refresh_token'))).toHaveLength(1)
  })

  test('the ID token is kept in the cookie only for a logout', async () => {
    const sizeWith = async (options: Partial<OidcOptions>): Promise<number> => {
      const { browser } = await shop(options)
      await browser.logIn('/a')
      return browser.shown('/a').length
    }
    expect(await sizeWith({ logoutPath: '/out' })).toBeGreaterThan((await sizeWith({})) + 400)
  })

  test('a refresh cannot change the user', async () => {
    const { gateway, browser, provider } = await shop()
    await browser.logIn('/a')
    provider.habits.claims = { sub: 'eve' }
    gateway.nowMs += 270_000
    expect((await browser.get('/a')).status).toBe(302)
  })

  test('without a response the session is valid until its tokens expire, then no request passes', async () => {
    const { gateway, browser, provider } = await shop()
    await browser.logIn('/a')
    provider.habits.status['/token'] = 503
    gateway.nowMs += 299_999
    expect((await browser.get('/a')).status).toBe(200)
    gateway.nowMs += 1
    expect((await browser.get('/a')).code).toBe('IDENTITY_UNAVAILABLE')
    provider.habits.status = {}
    gateway.nowMs += 1_000
    expect((await browser.get('/a')).status).toBe(200)
  })
})

describe('logging out', () => {
  test('ends the session here and at the provider', async () => {
    const { browser, provider } = await shop({ logoutPath: '/out', afterLogout: '/bye' })
    await browser.logIn('/a')
    const answer = await browser.get('/out')
    const url = new URL(locationOf(answer))
    expect(url.href.startsWith(`${provider.issuer}/end?tenant=1&`)).toBe(true)
    expect(url.searchParams.get('client_id')).toBe(CLIENT_ID)
    const [, payload = ''] = url.searchParams.get('id_token_hint')?.split('.') ?? []
    expect(Buffer.from(payload, 'base64url').toString()).toContain('"sub":"ada"')
    expect(url.searchParams.get('post_logout_redirect_uri')).toBe('http://shop.example/bye')
    expect(browser.cookies.size).toBe(0)
    expect((await browser.get('/a')).status).toBe(302)
  })

  test('ends every copy of the session, from before and after a refresh', async () => {
    const { gateway, browser, provider } = await shop({ logoutPath: '/out' })
    Object.assign(provider.habits, { givesRefresh: true, expiresIn: 60 })
    await browser.logIn('/a')
    const copies = [browser.shown('/a')]
    gateway.nowMs += 45_000
    expect((await browser.get('/a')).status).toBe(200)
    copies.push(browser.shown('/a'))
    expect(new Set(copies).size).toBe(2)
    const show = async (cookie: string): Promise<number> =>
      (await gateway.send(`GET /a HTTP/1.1\r\nCookie: ${cookie}\r\n`)).status
    for (const copy of copies) expect(await show(copy)).toBe(200)
    await browser.get('/out')
    for (const copy of copies) expect(await show(copy)).toBe(401)
    // A new login creates a new session.
    await browser.logIn('/a')
    expect((await browser.get('/a')).status).toBe(200)
    for (const copy of copies) expect(await show(copy)).toBe(401)
  })

  // The test times out before the upstream's idle timeout would expire.
  test('ends a response that is still streaming', async () => {
    const { gateway, browser, provider } = await shop({ logoutPath: '/out' })
    const live = await startTarget((_request, response) => void response.write('first'))
    closing.push(() => live.close())
    const plugins = { oidc: { ...optionsFor(provider.issuer), callbackPath: '/live/in' } }
    gateway.apply(api('live', '/live', targets(live.url), { plugins }))
    await browser.logIn('/a')
    const streams = []
    // The second request uses a cached session.
    for (let at = 0; at < 2; at++) {
      const socket = await openRaw(gateway.port)
      const cookie = browser.shown('/live')
      socket.write(`GET /live HTTP/1.1\r\nHost: shop.example\r\nCookie: ${cookie}\r\n\r\n`)
      await readUntil(socket, (text) => text.includes('first'))
      streams.push(readToEnd(socket))
    }
    await browser.get('/out')
    expect(await Promise.all(streams)).toEqual(['', ''])
  }, 60_000)

  test('does not affect other sessions of the same user', async () => {
    const { gateway, browser } = await shop({ logoutPath: '/out' })
    const other = new Browser(gateway)
    await browser.logIn('/a')
    gateway.nowMs += 1
    await other.logIn('/a')
    await browser.get('/out')
    expect((await other.get('/a')).status).toBe(200)
  })

  test('works locally if the provider does not support it', async () => {
    const { browser, provider } = await shop({ logoutPath: '/out' })
    provider.habits.document = { end_session_endpoint: undefined }
    await browser.logIn('/a')
    expect(locationOf(await browser.get('/out'))).toBe('http://shop.example/')
    expect(browser.cookies.size).toBe(0)
  })
})

test.each<[string, object, boolean]>([
  ['what is needed', {}, true],
  ['a path of another host', { callbackPath: '//evil.example' }, false],
  ['an issuer that is no URL', { issuer: 'javascript:alert(1)' }, false],
  ['a scope that ends a text', { requestScopes: ['a"b'] }, false],
  ['a plain secret', { sessionSecret: SESSION_SECRET }, false],
])('the leader validates %s', (_what, options, isTaken) => {
  const given = { ...optionsFor('https://id.example'), ...options }
  expect(schema.safeParse(given).success).toBe(isTaken)
})

type Shop = {
  readonly gateway: TestGateway
  readonly browser: Browser
  readonly provider: OpenIdProvider
}

test('returning too late does not count as a failed attempt, however often', async () => {
  const { browser } = await shop()
  const back = await browser.toCallback('/a')
  browser.cookies.clear()
  const codes = new Set<string | null>()
  for (let times = 0; times < 22; times++) codes.add((await browser.get(back)).code)
  expect([...codes]).toEqual(['LOGIN_FAILED'])
})

test('wrong codes of others block no client behind the same address', async () => {
  const { browser } = await shop()
  const codes = new Set<string | null>()
  for (let times = 0; times < 22; times++) {
    const back = new URL(await browser.toCallback('/a'), 'http://shop.example')
    back.searchParams.set('code', 'guessed')
    codes.add((await browser.get(pathOf(back.href))).code)
  }
  expect([...codes]).toEqual(['LOGIN_FAILED'])
  expect((await browser.get(await browser.toCallback('/a'))).status).toBe(302)
})

async function shop(
  options: Partial<OidcOptions> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<Shop> {
  return shopWith({}, options, ...definitions)
}

/** A shop with more plugins than oidc. */
async function shopWith(
  plugins: PluginSet,
  options: Partial<OidcOptions> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<Shop> {
  const provider = await startOpenIdProvider()
  closing.push(() => provider.target.close())
  const gateway = await testGateway({
    plugins: {
      ...plugins,
      authentication: { headers: { claims: { sub: 'X-Subject' } }, ...plugins.authentication },
      oidc: { ...optionsFor(provider.issuer), ...options },
    },
    definitions: [
      secret('client', CLIENT_SECRET),
      secret('session', SESSION_SECRET),
      ...definitions,
    ],
  })
  provider.habits.nowMs = () => gateway.nowMs
  return { gateway, browser: new Browser(gateway), provider }
}

function optionsFor(issuer: string): OidcOptions {
  return {
    issuer,
    clientId: CLIENT_ID,
    clientSecret: { secret: 'client' },
    sessionSecret: { secret: 'session' },
    callbackPath: '/in',
  }
}

function secret(name: string, value: string): DefinitionInput {
  return { kind: 'Secret', name, spec: { value } }
}

function locationOf({ head }: Answer): string {
  return /^Location: (.*?)\r?$/m.exec(head)?.[1] ?? ''
}

function pathOf(location: string): string {
  const { pathname, search } = new URL(location)
  return pathname + search
}
