import { createHash } from 'node:crypto'
import { addSessionCookies, cookieValue, queryValues } from 'raftway/http'
import {
  dropCookies,
  encodeHeaderValue,
  errorReply,
  HttpHeaders,
  reply,
  withHeaders,
  withReason,
  type Authenticator,
  type Exchange,
  type HeadersInput,
  type Identity,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { BoundedMap } from 'raftway/util'
import { ownError } from './error-messages.ts'
import { TOKEN_REPLIES } from '#plugins/auth/tokens/bearer.ts'
import { KnownTokens, tokenHash } from '#plugins/auth/tokens/known-tokens.ts'
import { identifier, type TokenDependencies } from '#plugins/auth/tokens/token-identity.ts'
import type { EndedSession } from './ended-sessions.ts'
import type { OidcOptions } from './options.ts'
import {
  clearCookies,
  CookieSeal,
  describeCookie,
  randomText,
  readCookies,
  setCookie,
  setCookies,
} from './cookies.ts'
import { ProviderClient } from './provider.ts'
import { renewOnce, validityMs, type RenewalOutcome } from './renewal.ts'
import { collectClaims, sessionKey, createSession, type Session } from './session.ts'
import { service } from './service.ts'
import type { EndedTable } from './ended-table.ts'
import { SHARED_KEY_BYTES_MIN } from '#plugins/auth/tokens/bounds.ts'
import type plugin from './plugin.ts'

/** Time that a user has to complete an `oidc` login. @limit Authentication */
const LOGIN_SECONDS_MAX = 600
/** Longest path and query to which a user returns after login. After a longer one, the user returns without the query. */
const RETURN_PATH_CHARS_MAX = 8_192
/** Recently opened or refreshed sessions that a plugin caches. The oldest are dropped first. */
const KNOWN_SESSIONS_MAX = 10_000

const LOGIN_REQUIRED = errorReply('LOGIN_REQUIRED')
const LOGIN_FAILED = errorReply('LOGIN_FAILED')
const TOO_LARGE = ownError('LOGIN_FAILED.too-large')

/** Each open tab has its own login cookie. Longer URLs share one set of cookies, or the callback would get 431. */
const LOGIN_PATH_CHARS_MAX = 1_024
/** A session remembers the page of its login up to this length. It is sent with every request. */
const SESSION_PATH_CHARS_MAX = 256

/** State of a login, kept in a cookie until the user returns. */
type Login = {
  readonly state: string
  readonly nonce: string
  readonly verifier: string
  /** Path and query of the original request. */
  readonly path: string
  readonly untilMs: number
}

/** A renewal that the requests of this worker share. */
type Renewal = {
  readonly outcome: Promise<RenewalOutcome>
  untilMs: number
}

type OidcDependencies = TokenDependencies &
  Pick<PluginServices, 'steadyMs'> &
  ReturnType<typeof service.inWorker>

export const setup: Setup<typeof plugin> = (options, host) => {
  const { plugins } = host

  const { require, anonymous } = plugins.authentication ?? {}
  const isNeeded = require !== 'none' && anonymous === undefined
  const dependencies = { ...host, ...host.service(service) }
  return { authenticator: oidc(options, dependencies, { isNeeded }) }
}

/** Authenticates users by a session in an encrypted cookie. Users without one are sent to log in. */
function oidc(
  options: OidcOptions,
  dependencies: OidcDependencies,
  /** False: anonymous requests are allowed, so users are not sent to log in. */
  { isNeeded }: { readonly isNeeded: boolean },
): Authenticator {
  const relying = new RelyingParty(options, dependencies, isNeeded)
  return {
    authenticate: (context) => relying.authenticate(context),
    fields: ['cookie'],
    removeUnverified: (context) => relying.removeCookies(context),
    missing: LOGIN_REQUIRED,
    isRevoked: ({ claims }) => isEndedSession(claims, dependencies.endedSessions),
  }
}

class RelyingParty {
  readonly #options: OidcOptions
  readonly #dependencies: OidcDependencies
  readonly #isNeeded: boolean
  readonly #cookie: string
  readonly #client: ProviderClient
  /** Sessions by the hash of their cookie, until they must be refreshed. */
  readonly #known: KnownTokens
  /** By the hash of the old cookie. */
  readonly #renewals = new BoundedMap<string, Renewal>(KNOWN_SESSIONS_MAX)
  #seal: CookieSeal | null = null
  #version = -1
  /** `version` of the ended sessions at the last check. */
  #endedVersion = -1
  /** The context that cookies are sealed with. */
  readonly #context: string
  readonly #logoutContext: string

  constructor(options: OidcOptions, dependencies: OidcDependencies, isNeeded: boolean) {
    this.#options = options
    this.#dependencies = dependencies
    this.#isNeeded = isNeeded
    const { name, context } = describeCookie(options)
    this.#cookie = name
    // Two teams can choose the same issuer and client, but not the same Secret. Neither can then log out the users of the other.
    this.#logoutContext = `${context} ${options.sessionSecret.secret}`
    this.#context = context
    this.#client = new ProviderClient(options, dependencies)
    this.#known = new KnownTokens(
      identifier(options, dependencies.consumers),
      dependencies.consumers,
    )
    dependencies.endedSessions.follow()
  }

  authenticate(
    context: RequestContext,
  ): Identity | Reply | null | Promise<Identity | Reply | null> {
    const seal = this.#currentSeal()
    if (seal === null) return TOKEN_REPLIES.unusable
    const { exchange } = context
    const { callbackPath, logoutPath } = this.#options
    if (exchange.path === callbackPath) return this.#callback(context, seal)
    if (exchange.path === logoutPath) return this.#logout(exchange, seal)
    const text = readCookies(exchange.header('cookie'), this.#cookie)
    if (text === null) return this.#withoutSession(context, seal)
    const hashed = tokenHash(text)
    const { version } = this.#dependencies.endedSessions
    if (version !== this.#endedVersion) {
      this.#endedVersion = version
      this.#known.clear()
    }
    const found = this.#known.find(hashed, this.#dependencies.epochMs())
    if (found !== null) return found
    return this.#open(context, seal, { text, hashed })
  }

  /** Null while the Secret that encrypts the cookies cannot be used. */
  #currentSeal(): CookieSeal | null {
    const { secrets } = this.#dependencies
    if (this.#version === secrets.version) return this.#seal
    this.#version = secrets.version
    this.#known.clear()
    this.#renewals.clear()
    const { issuer, clientSecret, sessionSecret } = this.#options
    const text = secrets.get(sessionSecret.secret)
    const lacksClient =
      clientSecret !== undefined && secrets.getFor(clientSecret.secret, issuer) === null
    const isUnusable = text === null || Buffer.byteLength(text) < SHARED_KEY_BYTES_MIN
    this.#seal = isUnusable || lacksClient ? null : new CookieSeal(text, this.#context)
    return this.#seal
  }

  #open(
    context: RequestContext,
    seal: CookieSeal,
    { text, hashed }: { readonly text: string; readonly hashed: string },
  ): Identity | Reply | null | Promise<Identity | Reply | null> {
    // Only this plugin can have encrypted it, so the type is safe.
    const session = seal.open('session', text) as Session | null
    const nowMs = this.#dependencies.epochMs()
    if (session === null || session.endsAtMs <= nowMs || this.#isEnded(session)) {
      return this.#withoutSession(context, seal)
    }
    if (session.refreshAtMs !== null && session.refreshAtMs <= nowMs) {
      return this.#refresh(context, seal, { session, hashed })
    }
    return this.#keep(hashed, session, text.length)
  }

  /** Whether a logout has ended the session, in this browser or in another copy of the cookie. */
  #isEnded(session: Session): boolean {
    return this.#dependencies.endedSessions.has(sessionKey(session, this.#logoutContext))
  }

  #keep(hashed: string, session: Session, chars: number): Identity | Reply {
    const untilMs = Math.min(session.endsAtMs, session.refreshAtMs ?? Infinity)
    return this.#known.keep(hashed, { claims: this.#linkClaims(session), untilMs, chars })
  }

  /** Links the claims to their session, so that a logout also ends long requests. */
  #linkClaims(session: Session): Session['claims'] {
    const claims = collectClaims(session, this.#options)
    rememberSession(claims, sessionKey(session, this.#logoutContext))
    return claims
  }

  /** Refreshes the tokens of a session. Concurrent requests share one call to the provider. */
  async #refresh(
    context: RequestContext,
    seal: CookieSeal,
    { session, hashed }: { readonly session: Session; readonly hashed: string },
  ): Promise<Identity | Reply | null> {
    const outcome = await this.#renewal(session, hashed, seal).outcome
    const nowMs = this.#dependencies.epochMs()
    // The user may have logged out during the call.
    if (outcome === 'refused' || this.#isEnded(session)) {
      const cleared = clearCookies(
        context.exchange.header('cookie'),
        this.#cookie,
        this.#cookieOptions(context.exchange),
      )
      if (!context.isOver) context.response.headers.appendAll(cookieHeaders(cleared))
      return this.#withoutSession(context, seal)
    }
    if (outcome === 'too-large') return TOO_LARGE
    if (outcome === 'unavailable' || outcome === 'uncoordinated') {
      // The old tokens stay valid until they expire.
      if (session.tokensEndAtMs <= nowMs)
        return outcome === 'unavailable' ? this.#unavailable() : this.#withoutSession(context, seal)
      const claims = { claims: this.#linkClaims(session), untilMs: nowMs, chars: 0 }
      return this.#known.keep(hashed, claims)
    }
    const text = seal.seal('session', outcome)
    addSessionCookies(context, this.#sessionCookies(context.exchange, text, outcome))
    return this.#keep(tokenHash(text), outcome, text.length)
  }

  #renewal(session: Session, hashed: string, seal: CookieSeal): Renewal {
    const nowMs = this.#dependencies.steadyMs()
    const before = this.#renewals.get(hashed)
    if (before !== undefined && before.untilMs > nowMs) return before
    const { epochMs, renewals } = this.#dependencies
    const renewal: Renewal = {
      outcome: renewOnce(session, { client: this.#client, seal, epochMs, renewals }).then(
        (outcome) => {
          renewal.untilMs = this.#dependencies.steadyMs() + validityMs(outcome)
          return outcome
        },
      ),
      untilMs: Infinity,
    }
    return this.#renewals.set(hashed, renewal)
  }

  #withoutSession(context: RequestContext, seal: CookieSeal): Reply | null | Promise<Reply | null> {
    // Only page requests are sent to the login. Others get an error, as with every authentication plugin.
    const isSent = this.#isNeeded && isNavigation(context.exchange)
    return isSent ? this.#login(context.exchange, seal) : null
  }

  /** Redirects a user to the login (OpenID Connect Core 3.1.2.1, with PKCE, RFC 7636). */
  async #login(exchange: Exchange, seal: CookieSeal): Promise<Reply> {
    const provider = await this.#client.provider()
    if (provider === null) return this.#unavailable()
    if (!this.#client.mayRequestTokens(provider)) return TOKEN_REPLIES.unusable
    const [state, nonce, verifier] = [randomText(), randomText(), randomText()]
    const wanted = exchange.query === '' ? exchange.path : `${exchange.path}?${exchange.query}`
    const login: Login = {
      state,
      nonce,
      verifier,
      path: [wanted, exchange.path].find(({ length }) => length <= LOGIN_PATH_CHARS_MAX) ?? '/',
      untilMs: this.#dependencies.epochMs() + LOGIN_SECONDS_MAX * 1_000,
    }
    const url = new URL(provider.authorizationEndpoint)
    const parameters = {
      response_type: 'code',
      client_id: this.#options.clientId,
      redirect_uri: this.#base(exchange) + this.#options.callbackPath,
      scope: ['openid', ...(this.#options.requestScopes ?? [])].join(' '),
      state,
      nonce,
      code_challenge: createHash('sha256').update(verifier).digest('base64url'),
      code_challenge_method: 'S256',
    }
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value)
    const options = { ...this.#loginCookieOptions(exchange), seconds: LOGIN_SECONDS_MAX }
    const cookie = setCookie(this.#loginCookie(state), seal.seal('login', login), options)
    if (wanted === login.path || wanted.length > RETURN_PATH_CHARS_MAX)
      return redirect(url.href, [cookie])
    const long = setCookies(this.#loginCookie('url'), seal.seal(`url ${state}`, wanted), options)
    return redirect(url.href, [cookie, ...(long ?? [])])
  }

  #unavailable(): Reply {
    const reason = `the provider ${this.#options.issuer} failed: the log of the gateway has the cause`
    return withReason(TOKEN_REPLIES.unavailable, reason)
  }

  /** Handles a user who returns from the provider. */
  async #callback(context: RequestContext, seal: CookieSeal): Promise<Reply> {
    const { exchange } = context
    const [code] = queryValues(exchange.query, 'code')
    const [state = ''] = queryValues(exchange.query, 'state')
    const [issuer] = queryValues(exchange.query, 'iss')
    if (!/^[A-Za-z0-9_-]{43}$/.test(state))
      return withReason(LOGIN_FAILED, 'the callback has no valid state')
    const name = this.#loginCookie(state)
    const sealed = cookieValue(exchange.header('cookie'), name)
    const login = sealed === undefined ? null : (seal.open('login', sealed) as Login | null)
    const repeated = this.#repeatedCallback(exchange, seal, { state, login })
    if (repeated !== null) return repeated
    if (login === null || login.state !== state)
      return withReason(LOGIN_FAILED, 'the browser did not return the cookie of this login')
    const options = this.#loginCookieOptions(exchange)
    const cookies = exchange.header('cookie')
    const long = seal.open(`url ${state}`, readCookies(cookies, this.#loginCookie('url')) ?? '')
    const path = typeof long === 'string' ? long : login.path
    const gone = [
      setCookie(name, '', { ...options, seconds: 0 }),
      ...(long === null ? [] : clearCookies(cookies, this.#loginCookie('url'), options)),
    ]
    const failed = (reason: string): Reply =>
      withReason(withHeaders(LOGIN_FAILED, cookieHeaders(gone)), reason)
    if (login.untilMs <= this.#dependencies.epochMs()) return failed('the login took too long')
    if (code === undefined || code === '')
      return failed('the provider returned no code: it or the user refused the login')
    // RFC 9207 2.4: refuse a code of another provider.
    if (issuer !== undefined && issuer !== this.#options.issuer)
      return failed('the callback comes from another issuer')
    const granted = await this.#client.grant({
      grant_type: 'authorization_code',
      code,
      redirect_uri: this.#base(exchange) + this.#options.callbackPath,
      code_verifier: login.verifier,
    })
    if (granted === 'unavailable' || granted === 'lost') return this.#unavailable()
    if (granted === 'refused')
      return failed(
        'the provider refused the code or the client, or its ID token is invalid: the log of the gateway has the cause',
      )
    if (granted.claims?.['nonce'] !== login.nonce)
      return failed('the ID token is missing, or has another nonce')
    const origin = {
      state: state.slice(0, 8),
      path: path.length > SESSION_PATH_CHARS_MAX ? null : path,
    }
    const session = createSession(granted, origin, this.#options, this.#dependencies.epochMs())
    if (typeof session === 'string')
      return {
        refused: failed('the claims from the provider are incomplete or inconsistent'),
        unavailable: this.#unavailable(),
        'too-large': TOO_LARGE,
      }[session]
    const started = this.#sessionCookies(exchange, seal.seal('session', session), session)
    return redirect(this.#base(exchange) + path, [...started, ...gone])
  }

  /**
   * Redirects a user who is logged in, and whose callback is used up: after a reload, the back button or a bookmark. The
   * code is not sent again, because the provider would revoke its tokens (RFC 6749 4.1.2). Null for other callbacks.
   */
  #repeatedCallback(
    exchange: Exchange,
    seal: CookieSeal,
    { state, login }: { readonly state: string; readonly login: Login | null },
  ): Reply | null {
    const session = this.#sessionIn(exchange, seal)
    const nowMs = this.#dependencies.epochMs()
    if (session === null || session.endsAtMs <= nowMs || this.#isEnded(session)) return null
    const isOrigin = state.startsWith(session.login.state)
    if (!isOrigin && login !== null && login.untilMs > nowMs) return null
    const parent = this.#options.callbackPath.replace(/[^/]+\/?$/, '')
    const path = login?.path ?? (isOrigin ? session.login.path : null) ?? encodeHeaderValue(parent)
    return redirect(this.#base(exchange) + path, [])
  }

  #sessionIn(exchange: Exchange, seal: CookieSeal): Session | null {
    const text = readCookies(exchange.header('cookie'), this.#cookie)
    // Only this plugin can have encrypted it, so the type is safe.
    return text === null ? null : (seal.open('session', text) as Session | null)
  }

  /**
   * Ends the session at all gateways. Also ends it at the provider if that is supported (OpenID Connect RP-Initiated
   * Logout 2).
   */
  async #logout(exchange: Exchange, seal: CookieSeal): Promise<Reply> {
    const session = this.#sessionIn(exchange, seal)
    if (session !== null) {
      const ended = { ...sessionKey(session, this.#logoutContext), untilMs: session.endsAtMs }
      this.#dependencies.endedSessions.end(
        ended,
        Math.min(this.#dependencies.epochMs(), this.#dependencies.steadyMs()),
      )
    }
    const { afterLogout = '/', clientId } = this.#options
    const after = afterLogout.startsWith('/') ? this.#base(exchange) + afterLogout : afterLogout
    const provider = await this.#client.provider()
    const cleared = clearCookies(
      exchange.header('cookie'),
      this.#cookie,
      this.#cookieOptions(exchange),
    )
    const endpoint = provider?.endSessionEndpoint ?? null
    if (endpoint === null) return redirect(encodeHeaderValue(after), cleared)
    const url = new URL(endpoint)
    url.searchParams.set('client_id', clientId)
    if (session?.idToken) url.searchParams.set('id_token_hint', session.idToken)
    url.searchParams.set('post_logout_redirect_uri', after)
    return redirect(url.href, cleared)
  }

  /** Removes this plugin's cookies from the request for the target. */
  removeCookies(context: RequestContext): void {
    const [own, pieces, logins] = [this.#cookie, `${this.#cookie}.`, `${this.#cookie}-login-`]
    dropCookies(
      context,
      (name) => name === own || name.startsWith(pieces) || name.startsWith(logins),
    )
  }

  #sessionCookies(exchange: Exchange, text: string, { endsAtMs }: Session): string[] {
    const seconds = Math.max(1, Math.ceil((endsAtMs - this.#dependencies.epochMs()) / 1_000))
    // Every session fits: see `fitsInCookies`.
    return setCookies(this.#cookie, text, { ...this.#cookieOptions(exchange), seconds }) ?? []
  }

  #cookieOptions(exchange: Exchange): { readonly path: string; readonly isSecure: boolean } {
    return { path: '/', isSecure: this.#isSecure(exchange) }
  }

  #loginCookieOptions(exchange: Exchange): { readonly path: string; readonly isSecure: boolean } {
    return { path: this.#options.callbackPath, isSecure: this.#isSecure(exchange) }
  }

  #loginCookie(state: string): string {
    return `${this.#cookie}-login-${state.slice(0, 8)}`
  }

  #isSecure(exchange: Exchange): boolean {
    return this.#base(exchange).startsWith('https:')
  }

  /** Scheme and host as the client sees them. */
  #base({ isTls, authority }: Exchange): string {
    const { baseUrl } = this.#options
    if (baseUrl !== undefined) return new URL(baseUrl).origin
    return `${isTls ? 'https' : 'http'}://${authority}`
  }
}

/** Whether a browser is loading a page, so that a login page makes sense. */
function isNavigation(exchange: Exchange): boolean {
  if (exchange.method !== 'GET' && exchange.method !== 'HEAD') return false
  if (exchange.wantsUpgrade) return false
  const mode = exchange.header('sec-fetch-mode')
  if (mode !== undefined) return mode === 'navigate'
  return exchange.header('accept')?.includes('text/html') === true
}

function redirect(location: string, cookies: readonly string[]): Reply {
  const headers = new HttpHeaders({ Location: location, 'Cache-Control': 'no-store' })
  headers.appendAll(cookieHeaders(cookies))
  return { ...reply({ status: 302, headers }), isLogin: true }
}

function cookieHeaders(cookies: readonly string[]): HeadersInput {
  return cookies.map((cookie) => ['Set-Cookie', cookie] as const)
}

type Claims = Readonly<Record<string, unknown>>
type CachedSession = {
  readonly session: Pick<EndedSession, 'a' | 'b'>
  /** `version` of the table at the last check. */
  version: number
  isEnded: boolean
}

/** Maps the claims of a request's client to their session. A request may outlive its session. */
const SESSIONS = new WeakMap<Claims, CachedSession>()

/** Records the session that claims belong to, for `isEndedSession`. */
function rememberSession(claims: Claims, session: CachedSession['session']): void {
  SESSIONS.set(claims, { session, version: -1, isEnded: false })
}

/** Whether the session of these claims was ended by a logout. */
function isEndedSession(claims: Claims | null, table: EndedTable): boolean {
  const known = claims === null ? undefined : SESSIONS.get(claims)
  if (known === undefined) return false
  const { version } = table
  if (known.version !== version) {
    known.version = version
    known.isEnded = table.has(known.session)
  }
  return known.isEnded
}
