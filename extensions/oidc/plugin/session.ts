import { createHash } from 'node:crypto'
import type { Claims } from 'raftway/callers'
import { isClientChosen } from 'raftway/counters'
import { toSeconds } from 'raftway/plugin'
import type { EndedSession } from './ended-sessions.ts'
import { fitsInCookies } from './cookies.ts'
import type { OidcOptions } from './options.ts'
import type { TokenGrant, ProviderClient } from './provider.ts'

/** How long before the provider's tokens expire a session is refreshed. */
const SESSION_REFRESH_MS_BEFORE = 30_000

/** The session of a logged-in user. It is stored only in the user's cookies. Times in milliseconds since 1970. */
export type Session = {
  /** Claims of the ID token. */
  readonly claims: Claims
  /** Further claims, from the UserInfo endpoint. */
  readonly userInfo: Claims
  /** For the logout at the provider, and for `keepIdToken`. Null if the cookies have no space for it. */
  readonly idToken: string | null
  /** The login that created the session, for a browser that repeats its callback. */
  readonly login: { readonly state: string; readonly path: string | null }
  readonly endsAtMs: number
  /** When the provider's tokens expire. Irrelevant if they cannot be refreshed. */
  readonly tokensEndAtMs: number
  /** When to refresh the tokens. Null without a refresh token. */
  readonly refreshAtMs: number | null
  readonly refreshToken: string | null
}

type Failure = 'refused' | 'unavailable' | 'too-large'

/** Identifies a session from login to end, even after refreshes. `context` is that of its cookies. */
export function sessionKey(
  { claims, endsAtMs }: Session,
  context: string,
): Pick<EndedSession, 'a' | 'b'> {
  const text = JSON.stringify([context, claims['sub'], endsAtMs])
  const digest = createHash('sha256').update(text).digest()
  const [a, b] = [digest.readInt32LE(0), digest.readInt32LE(4)]
  // Must not look like a client-chosen key.
  return { a: isClientChosen(a, b) ? a ^ 1 : a, b }
}

const SESSION_SECONDS_DEFAULT = 28_800
/** Used if the provider does not send a lifetime. */
const TOKEN_SECONDS_DEFAULT = 300

/** Claims that concern the ID token and not the user. */
const NOT_KEPT: ReadonlySet<string> = new Set([
  'aud',
  'azp',
  'nonce',
  'iat',
  'exp',
  'nbf',
  'jti',
  'at_hash',
  'c_hash',
  's_hash',
])

/** Claims that say whether another claim was verified. Both must come from the same source. */
const VERIFIED = { email: 'email_verified', phone_number: 'phone_number_verified' }

/** Returns all claims of a session. */
export function collectClaims(
  { claims, userInfo, idToken }: Session,
  { keepIdToken }: Pick<OidcOptions, 'keepIdToken'>,
): Claims {
  return { ...claims, ...userInfo, ...(keepIdToken && idToken !== null && { id_token: idToken }) }
}

/** Creates a session from the provider's response. Returns why if that fails. */
export function createSession(
  granted: TokenGrant,
  login: Session['login'],
  { sessionLifetime }: Pick<OidcOptions, 'sessionLifetime'>,
  nowMs: number,
): Session | Failure {
  if (granted.userInfo === 'unavailable') return 'unavailable'
  const claims = granted.claims ?? {}
  const endsAtMs = nowMs + (toSeconds(sessionLifetime) ?? SESSION_SECONDS_DEFAULT) * 1_000
  const empty = { claims, userInfo: {}, idToken: null, refreshToken: null, login, endsAtMs }
  return withGrant(empty, granted, nowMs)
}

/** Refreshes the tokens of a session. Its end does not change. Returns why if that fails. */
export async function refreshed(
  session: Session,
  client: ProviderClient,
  epochMs: () => number,
): Promise<Session | Failure> {
  const form = { grant_type: 'refresh_token', refresh_token: session.refreshToken ?? '' }
  const granted = await client.grant(form)
  // Some providers end the session if they get a refresh token twice.
  if (granted === 'lost') return 'refused'
  return typeof granted === 'string' ? granted : withGrant(session, granted, epochMs())
}

function withGrant(
  before: Omit<Session, 'tokensEndAtMs' | 'refreshAtMs'>,
  granted: TokenGrant,
  nowMs: number,
): Session | Failure {
  const { sub } = before.claims
  const claims = withoutTokenClaims(granted.claims ?? before.claims)
  // The old refresh token is spent, so an outage of UserInfo alone must not fail the refresh.
  const userInfo =
    granted.userInfo === 'unavailable' ? { ...before.userInfo, sub } : (granted.userInfo ?? { sub })
  // OpenID Connect Core 5.3.2 and 12.2: the user must be the same.
  if (claims['sub'] !== sub || userInfo['sub'] !== sub) return 'refused'
  const refreshToken = granted.refreshToken ?? before.refreshToken
  const session = {
    ...before,
    claims,
    userInfo: additionsTo(claims, userInfo),
    idToken: granted.idToken ?? before.idToken,
    ...tokenTimes(granted, refreshToken, nowMs),
    refreshToken,
  }
  return [session, { ...session, idToken: null }].find(fitsInCookies) ?? 'too-large'
}

function withoutTokenClaims(claims: Claims): Claims {
  return Object.fromEntries(Object.entries(claims).filter(([name]) => !NOT_KEPT.has(name)))
}

/** Returns the claims of UserInfo that the ID token lacks. */
function additionsTo(claims: Claims, userInfo: Claims): Claims {
  const added = new Map(
    Object.entries(withoutTokenClaims(userInfo)).filter(([name]) => !Object.hasOwn(claims, name)),
  )
  for (const [name, flag] of Object.entries(VERIFIED)) {
    if (added.has(name) && Object.hasOwn(claims, flag)) added.set(flag, userInfo[flag] ?? false)
    if (!added.has(name) && userInfo[name] !== claims[name]) added.delete(flag)
  }
  return Object.fromEntries(added)
}

function tokenTimes(
  { seconds }: Pick<TokenGrant, 'seconds'>,
  refreshToken: string | null,
  nowMs: number,
): Pick<Session, 'tokensEndAtMs' | 'refreshAtMs'> {
  const lifeMs = Math.max(1, seconds ?? TOKEN_SECONDS_DEFAULT) * 1_000
  const tokensEndAtMs = nowMs + lifeMs
  if (refreshToken === null) return { tokensEndAtMs, refreshAtMs: null }
  // Short-lived tokens are refreshed after half of their life.
  return {
    tokensEndAtMs,
    refreshAtMs: tokensEndAtMs - Math.min(SESSION_REFRESH_MS_BEFORE, lifeMs / 2),
  }
}
