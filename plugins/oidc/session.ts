import { createHash } from 'node:crypto'
import type { EndedSession } from '../../shared/callers/ended-sessions.ts'
import { SESSION_REFRESH_MS_BEFORE } from '../../shared/limits/limits.ts'
import { isMadeUp } from '../../shared/made-up-keys.ts'
import type { OidcOptions } from './options.ts'
import type { Claims } from '../../gateway/callers/credentials/claims.ts'
import type { Granted, ProviderClient } from './provider.ts'

/** The session of a logged-in user. It is stored only in the user's cookies. Times in milliseconds since 1970. */
export type Session = {
  /** Claims of the ID token. */
  readonly claims: Claims
  readonly endsAtMs: number
  /** When the provider's tokens expire. Irrelevant if they cannot be refreshed. */
  readonly tokensEndAtMs: number
  /** When to refresh the tokens. Null without a refresh token. */
  readonly refreshAtMs: number | null
  readonly refreshToken: string | null
}

/** Identifies a session from login to end, even after refreshes. `context` is that of its cookies. */
export function sessionKey(
  { claims, endsAtMs }: Session,
  context: string,
): Pick<EndedSession, 'a' | 'b'> {
  const text = JSON.stringify([context, claims['sub'], endsAtMs])
  const digest = createHash('sha256').update(text).digest()
  const [a, b] = [digest.readInt32LE(0), digest.readInt32LE(4)]
  // Must not look like a key that clients can make up.
  return { a: isMadeUp(a, b) ? a ^ 1 : a, b }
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

/** Creates a session from the provider's response. */
export function sessionOf(
  granted: Granted & { readonly claims: Claims },
  { sessionSeconds = SESSION_SECONDS_DEFAULT }: Pick<OidcOptions, 'sessionSeconds'>,
  nowMs: number,
): Session {
  const { claims, refreshToken } = granted
  const kept = Object.entries(claims).filter(([name]) => !NOT_KEPT.has(name))
  return {
    claims: Object.fromEntries(kept),
    endsAtMs: nowMs + sessionSeconds * 1_000,
    ...tokenTimes(granted, refreshToken, nowMs),
    refreshToken,
  }
}

/** Refreshes the tokens of a session. Its end does not change. Returns why if that fails. */
export async function refreshed(
  session: Session,
  client: ProviderClient,
  epochMs: () => number,
): Promise<Session | 'refused' | 'unavailable'> {
  const before = session.refreshToken ?? ''
  const granted = await client.grant({ grant_type: 'refresh_token', refresh_token: before })
  if (typeof granted === 'string') return granted
  const { claims } = granted
  // OpenID Connect Core 12.2: the user must stay the same.
  if (claims !== null && claims['sub'] !== session.claims['sub']) return 'refused'
  const refreshToken = granted.refreshToken ?? before
  const kept =
    claims === null
      ? session.claims
      : Object.fromEntries(Object.entries(claims).filter(([name]) => !NOT_KEPT.has(name)))
  return {
    claims: kept,
    endsAtMs: session.endsAtMs,
    ...tokenTimes(granted, refreshToken, epochMs()),
    refreshToken,
  }
}

function tokenTimes(
  { seconds }: Pick<Granted, 'seconds'>,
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
