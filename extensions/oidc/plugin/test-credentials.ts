import type { TestCredentials } from 'raftway/testing'
import { addTestSubject, createTestClaims } from '#plugins/auth/tokens/test-tokens.ts'
import { CookieSeal, describeCookie, setCookies } from './cookies.ts'
import type { OidcOptions } from './options.ts'
import type { Session } from './session.ts'

const SESSION_MS = 60_000

/** Sends the cookie of a user who has logged in. The provider's metadata lets other users be redirected to it. */
export const testCredentials: TestCredentials<OidcOptions> = {
  authenticate(request, options) {
    const endsAtMs = request.nowMs + SESSION_MS
    const session: Session = {
      claims: createTestClaims(request, { ...options, iss: options.issuer }),
      userInfo: {},
      idToken: null,
      login: { state: '', path: null },
      endsAtMs,
      tokensEndAtMs: endsAtMs,
      refreshAtMs: null,
      refreshToken: null,
    }
    const { name, context } = describeCookie(options)
    const seal = new CookieSeal(request.getSecret(options.sessionSecret.secret) ?? '', context)
    const attributes = { path: '/', isSecure: false, seconds: 1 }
    for (const line of setCookies(name, seal.seal('session', session), attributes) ?? []) {
      const [cookie, value = ''] = line.split(/[=;]/)
      request.addToken(value, { header: false, cookie })
    }
    addTestSubject(request)
    return true
  },
  respond({ url }, { issuer }) {
    const base = new URL(issuer).href.replace(/\/$/, '')
    if (url !== `${base}/.well-known/openid-configuration`) return null
    const body = JSON.stringify({
      issuer,
      authorization_endpoint: `${base}/authorize`,
      token_endpoint: `${base}/token`,
      jwks_uri: `${base}/keys`,
    })
    return { status: 200, headers: { 'content-type': 'application/json' }, body }
  },
}
