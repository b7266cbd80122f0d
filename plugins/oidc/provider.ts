import type { TargetGuard } from '../../shared/net/target-guard.ts'
import { PROVIDER_CACHE_MS, PROVIDER_STALE_MS } from '../../shared/limits/limits.ts'
import type { OidcOptions } from './options.ts'
import type { Claims } from '../../gateway/callers/credentials/claims.ts'
import { secondsOf } from '../../gateway/callers/credentials/claims.ts'
import { remoteKeys } from '../../gateway/callers/credentials/jwks.ts'
import {
  RemoteDocument,
  type DocumentOptions,
} from '../../gateway/callers/credentials/remote-document.ts'
import { remoteSource } from '../../gateway/callers/credentials/token-sources.ts'
import type { TokenParts } from '../../gateway/callers/credentials/token-identity.ts'

/** The provider's metadata (OpenID Connect Discovery 3). */
export type Provider = {
  readonly authorizationEndpoint: string
  readonly tokenEndpoint: string
  readonly keysUrl: string
  readonly endSessionEndpoint: string | null
}

/** The provider's response to a code or a refresh token. */
export type Granted = {
  /** Claims of the ID token. Null without one. */
  readonly claims: Claims | null
  readonly refreshToken: string | null
  /** Lifetime of the tokens. Null if unknown. */
  readonly seconds: number | null
}

/** `refused`: the provider refused, or its response was invalid. `unavailable`: it does not respond. */
export type Grant = Granted | 'refused' | 'unavailable'

const KEYS_CACHE_MS = 600_000
const SKEW_SECONDS_DEFAULT = 30

/** The client of an OpenID provider. */
export class ProviderClient {
  readonly #options: OidcOptions
  readonly #parts: TokenParts
  readonly #timeoutMs: number
  readonly #document: RemoteDocument<Provider>

  constructor(options: OidcOptions, parts: TokenParts) {
    this.#options = options
    this.#parts = parts
    this.#timeoutMs = options.timeoutMs ?? 5_000
    const { issuer } = options
    this.#document = new RemoteDocument({
      options: {
        url: `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`,
        cacheMs: PROVIDER_CACHE_MS,
        staleMs: PROVIDER_STALE_MS,
        timeoutMs: this.#timeoutMs,
      },
      load: (document) => loadProvider(document, issuer, parts.guard),
      isSame: (a, b) => JSON.stringify(a) === JSON.stringify(b),
      epochMs: parts.epochMs,
    })
  }

  /** Returns the provider's metadata. Null if it cannot be loaded. */
  async provider(): Promise<Provider | null> {
    return this.#document.get()
  }

  /** Requests tokens (RFC 6749 4.1.3 and 6). Never rejects. */
  async grant(form: Readonly<Record<string, string>>): Promise<Grant> {
    const provider = await this.provider()
    if (provider === null) return 'unavailable'
    const answer = await this.#post(provider.tokenEndpoint, form)
    if (answer === null || answer.status >= 500 || answer.status === 429) return 'unavailable'
    const { status, body } = answer
    if (status !== 200 || body === null || typeof body !== 'object') return 'refused'
    const { id_token: token, refresh_token: refresh, expires_in: seconds } = body as Claims
    const claims = typeof token === 'string' ? await this.#verify(token, provider) : null
    if (typeof claims === 'string') return claims
    return {
      claims,
      refreshToken: typeof refresh === 'string' ? refresh : null,
      seconds: secondsOf(seconds),
    }
  }

  /**
   * Whether the client secret may be sent to the provider's token endpoint. A provider can name one on another host.
   */
  mayAskForTokens({ tokenEndpoint }: Provider): boolean {
    return this.#options.clientSecret === undefined || this.#secretFor(tokenEndpoint) !== null
  }

  #secretFor(url: string): string | null {
    const { clientSecret } = this.#options
    return clientSecret === undefined ? null : this.#parts.secrets.getFor(clientSecret.secret, url)
  }

  async #post(
    url: string,
    form: Readonly<Record<string, string>>,
  ): Promise<{ readonly status: number; readonly body: unknown } | null> {
    const { clientId, clientSecret, clientAuth = 'basic' } = this.#options
    const secret = this.#secretFor(url)
    if (clientSecret !== undefined && secret === null) return null
    const asked = { guard: this.#parts.guard, url, timeoutMs: this.#timeoutMs }
    try {
      const { callJson, clientAuthorization } =
        await import('../../gateway/callers/credentials/remote-json.ts')
      if (secret !== null && clientAuth === 'basic') {
        const authorization = clientAuthorization(clientId, secret)
        return await callJson({ ...asked, form, authorization })
      }
      const shown = secret === null ? {} : { client_secret: secret }
      return await callJson({ ...asked, form: { ...form, client_id: clientId, ...shown } })
    } catch {
      return null
    }
  }

  /** Verifies an ID token and returns its claims (OpenID Connect Core 3.1.3.7). The login code checks the nonce. */
  async #verify(token: string, { keysUrl }: Provider): Promise<Claims | 'refused' | 'unavailable'> {
    const { clientId, issuer, skewSeconds = SKEW_SECONDS_DEFAULT } = this.#options
    const times = { cacheMs: KEYS_CACHE_MS, staleMs: PROVIDER_STALE_MS, timeoutMs: this.#timeoutMs }
    const source = remoteSource(remoteKeys({ url: keysUrl, ...times }, this.#parts), {
      issuers: [issuer],
      audiences: null,
    })
    const { verifyToken } = await import('../../gateway/callers/credentials/verify-token.ts')
    const verified = await verifyToken(token, [source], {
      nowMs: this.#parts.epochMs(),
      rules: {
        algorithms: null,
        audiences: [clientId],
        skewSeconds,
        maxAgeSeconds: null,
        needsExpiry: true,
        type: null,
      },
    })
    if (verified.type === 'unavailable') return 'unavailable'
    if (verified.type !== 'good') return 'refused'
    const { aud, azp } = verified.claims
    // With several audiences, only `azp` says which client the token was issued to.
    const isOwn = azp === undefined ? [aud].flat().length === 1 : azp === clientId
    return isOwn ? verified.claims : 'refused'
  }
}

async function loadProvider(
  { url, timeoutMs }: DocumentOptions,
  issuer: string,
  guard: TargetGuard,
): Promise<Provider> {
  const { callJson } = await import('../../gateway/callers/credentials/remote-json.ts')
  const { status, body } = await callJson({ guard, url, timeoutMs })
  if (status !== 200 || body === null || typeof body !== 'object') throw new Error('no document')
  const document = body as Claims
  // Discovery 4.3. Otherwise one provider could impersonate another.
  if (document['issuer'] !== issuer) throw new Error('the document is of another issuer')
  const endSession = document['end_session_endpoint']
  return {
    authorizationEndpoint: urlIn(document, 'authorization_endpoint'),
    tokenEndpoint: urlIn(document, 'token_endpoint'),
    keysUrl: urlIn(document, 'jwks_uri'),
    endSessionEndpoint: endSession === undefined ? null : urlIn(document, 'end_session_endpoint'),
  }
}

function urlIn(document: Claims, name: string): string {
  const value = document[name]
  if (typeof value !== 'string' || !/^https?:\/\//.test(value) || !URL.canParse(value)) {
    throw new Error(`no ${name}`)
  }
  return new URL(value).href
}
