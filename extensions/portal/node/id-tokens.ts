import { hash } from 'node:crypto'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { OidcOptions } from '#extensions/oidc/plugin/options.ts'
import { isIssuedTo } from '#extensions/oidc/plugin/provider.ts'
import { fitsClaim } from '#plugins/auth/tokens/claim-values.ts'
import { remoteKeys, type KeyDependencies } from '#plugins/auth/tokens/jwks.ts'
import { remoteSource } from '#plugins/auth/tokens/token-sources.ts'
import { verifyToken } from '#plugins/auth/tokens/verify-token.ts'
import { getClaim, type Claims } from '#shared/callers/claims.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { SKEW_SECONDS_DEFAULT } from '#shared/base/bounds.ts'
import { urlSender } from '#gateway/request/forward/url-request.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { toMilliseconds, toSeconds } from '#shared/text/duration.ts'
import { WindowCounts } from '../window-counts.ts'
import { readMailbox, type Mailbox } from './mailbox.ts'
import { listProviders, Refusal, type Portal } from './portals.ts'
import { SpentTokens } from './spent-tokens.ts'

/** Age up to which an ID token starts a session. @limit Developer portal */
const ID_TOKEN_SECONDS_MAX = 300
const KEY_TIMES = { cacheMs: 600_000, staleMs: 86_400_000 }
const WARNINGS_PER_MINUTE_MAX = 10

/** Why an ID token is refused. `reason` is for the log. */
type Fault = { readonly status: keyof typeof MESSAGES; readonly reason: string }

/** For the visitor, after the name of the provider. */
const MESSAGES = {
  401: 'has not confirmed this login, or it has expired. Try again, or use a code.',
  403: 'has not confirmed your email address. Use a code.',
  503: 'is not available right now. Try again later, or use a code.',
} as const

/**
 * Verifies the ID tokens that gateways pass on (OpenID Connect Core 3.1.3.7). Only the provider's public keys count: gateways know the
 * client secret, so they could sign with it. The keys are cached, and an unknown key id reloads them at most every ten seconds.
 */
export class IdTokens {
  readonly #api: ApiContext
  readonly #dependencies: KeyDependencies
  /** By portal. */
  readonly #spent = new Map<string, SpentTokens>()
  readonly #warnings = new WindowCounts(60_000)

  constructor(api: ApiContext, guard: TargetGuard) {
    this.#api = api
    this.#dependencies = {
      send: urlSender(guard),
      secrets: { getFor: () => null },
      epochMs: () => api.clock.now(),
      warn: (fields, message) => api.logger.warn(fields, message),
    }
  }

  /** Uses up an ID token, and returns the address that it proves. Throws a Refusal. */
  async redeem(portal: Portal, token: string): Promise<Mailbox> {
    const { openid } = portal.options
    if (openid === undefined) throw new Refusal(404, 'This portal has no login with OpenID.')
    let fault: Fault = { status: 503, reason: 'the route `openid` needs the plugin `oidc`' }
    for (const provider of listProviders(this.#api.plane.state, portal)) {
      const result = await this.#redeemAt(provider, portal, token)
      if ('address' in result) return result
      fault = result
    }
    if (this.#warnings.add(portal.name, this.#api.clock.monotonic()) <= WARNINGS_PER_MINUTE_MAX)
      this.#api.logger.warn({ portal: portal.name, reason: fault.reason }, 'an ID token is refused')
    throw new Refusal(fault.status, `${openid.title} ${MESSAGES[fault.status]}`)
  }

  async #redeemAt(provider: OidcOptions, portal: Portal, token: string): Promise<Mailbox | Fault> {
    const { ca, clientId, issuer, skew, timeout = '5s' } = provider
    const timeoutMs = toMilliseconds(timeout)
    const from = { url: issuer, isIssuer: true, ca, timeoutMs, ...KEY_TIMES }
    const keys = remoteKeys(from, this.#dependencies)
    const source = remoteSource(keys, { issuers: [issuer], audiences: [clientId] })
    const verified = await verifyToken(token, [source], {
      nowMs: this.#api.clock.now(),
      rules: {
        algorithms: null,
        audiences: null,
        skewSeconds: toSeconds(skew) ?? SKEW_SECONDS_DEFAULT,
        maxAgeSeconds: ID_TOKEN_SECONDS_MAX,
        needsExpiry: true,
        type: null,
      },
    })
    if (verified.type !== 'good')
      return { status: verified.type === 'unavailable' ? 503 : 401, reason: verified.reason }
    const { claims } = verified
    if (!isIssuedTo(clientId, claims))
      return { status: 401, reason: 'the token was issued to another client (azp)' }
    // Every login of `oidc` sends one. A token that a gateway gets with the client secret alone has none.
    if (typeof claims['nonce'] !== 'string')
      return { status: 401, reason: 'the token has no nonce, so it is not from a login' }
    const mailbox = findMailbox(claims, provider, portal)
    if ('reason' in mailbox) return mailbox
    // Without the signature, which has several valid spellings.
    const id = hash('sha256', token.slice(0, token.lastIndexOf('.')), 'base64')
    const issued = { id, issuedAt: Number(claims['iat']) }
    const spent = getOrCreate(this.#spent, portal.id, () => new SpentTokens())
    if (spent.has(mailbox.id, issued)) return { status: 401, reason: 'the token was already used' }
    spent.add(mailbox.id, issued)
    return mailbox
  }
}

/** The verified address in the claims of an ID token. */
function findMailbox(claims: Claims, provider: OidcOptions, { options }: Portal): Mailbox | Fault {
  const { email, email_verified: verified } = claims
  const mailbox = typeof email === 'string' ? readMailbox(email) : null
  if (mailbox === null) {
    const reason =
      'the token has no plain address in `email`: add `email` to `requestScopes`, and make the provider put it into the ID token, ' +
      'because nodes cannot verify what UserInfo told a gateway'
    return { status: 403, reason }
  }
  // Amazon Cognito sends the claim as a string.
  if (verified === true || verified === 'true') return mailbox
  if (options.openid?.trustEmail !== true)
    return { status: 403, reason: '`email_verified` of the token is not true' }
  // They may select the users whose addresses are trusted, such as those of one tenant.
  const [unmet] =
    Object.entries(provider.claims ?? {}).find(
      ([path, wanted]) => !fitsClaim(getClaim(claims, path), wanted),
    ) ?? []
  if (unmet === undefined) return mailbox
  return { status: 403, reason: `the claim ${unmet} of the token is missing or has another value` }
}
