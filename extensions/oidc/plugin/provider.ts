import type { Claims } from 'raftway/callers'
import { isObject } from 'raftway/content'
import {
  clientAuthentication,
  describeConnectionFailure,
  oauthClient,
  TransportError,
  type OAuthTransport,
} from 'raftway/http'
import type { OidcOptions } from './options.ts'
import { quotedClaim, parseSeconds } from '#plugins/auth/tokens/claim-values.ts'
import { remoteKeys } from '#plugins/auth/tokens/jwks.ts'
import {
  getJson,
  metadataIn,
  metadataUrl,
  createTransport,
  urlIn,
  withJson,
  type RemoteResponse,
} from '#plugins/auth/tokens/discovery.ts'
import { RemoteDocument } from '#plugins/auth/tokens/remote-document.ts'
import { remoteSource } from '#plugins/auth/tokens/token-sources.ts'
import { verifyToken } from '#plugins/auth/tokens/verify-token.ts'
import type { TokenDependencies } from '#plugins/auth/tokens/token-identity.ts'
import { SKEW_SECONDS_DEFAULT } from '#plugins/auth/tokens/bounds.ts'
import { toMilliseconds, toSeconds } from 'raftway/plugin'

export const PROVIDER_CACHE_MS = 3_600_000
const PROVIDER_STALE_MS = 86_400_000

/** The provider's metadata (OpenID Connect Discovery 3). */
export type Provider = {
  readonly authorizationEndpoint: string
  readonly tokenEndpoint: string
  readonly keysUrl: string
  readonly userInfoEndpoint: string | null
  readonly endSessionEndpoint: string | null
}

/** The provider's response to a code or a refresh token. */
export type TokenGrant = {
  /** Claims of the ID token. Null without one. */
  readonly claims: Claims | null
  readonly idToken: string | null
  /** Claims of the UserInfo endpoint. Null if it is not used, or has refused. */
  readonly userInfo: Claims | null | 'unavailable'
  readonly refreshToken: string | null
  /** Lifetime of the tokens. Null if unknown. */
  readonly seconds: number | null
}

/**
 * `refused`: the provider refused, or its response was invalid. `unavailable`: it cannot be reached, or reports an outage. `lost`: it
 * may have issued tokens that did not arrive or could not be verified, so the code or refresh token may be spent.
 */
export type Grant = TokenGrant | 'refused' | 'unavailable' | 'lost'

const KEYS_CACHE_MS = 600_000

/** The client of an OpenID provider. */
export class ProviderClient {
  /** For each call to the provider. */
  readonly timeoutMs: number
  readonly #options: OidcOptions
  readonly #dependencies: TokenDependencies
  readonly #transport: OAuthTransport
  readonly #document: RemoteDocument<Provider>

  constructor(options: OidcOptions, dependencies: TokenDependencies) {
    this.#options = options
    this.#dependencies = dependencies
    this.timeoutMs = toMilliseconds(options.timeout) ?? 5_000
    this.#transport = createTransport(dependencies.send, {
      timeoutMs: this.timeoutMs,
      ca: options.ca,
    })
    this.#document = new RemoteDocument({
      options: {
        url: metadataUrl(options.issuer),
        cacheMs: PROVIDER_CACHE_MS,
        staleMs: PROVIDER_STALE_MS,
        timeoutMs: this.timeoutMs,
      },
      load: ({ url }) => this.#load(url),
      isSame: (a, b) => JSON.stringify(a) === JSON.stringify(b),
      epochMs: dependencies.epochMs,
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
    if (typeof answer === 'string') return answer
    const { status, body } = answer
    // Refresh tokens expire all the time.
    const { error } = Object(body) as Claims
    if (status !== 200 && !(error === 'invalid_grant' && 'refresh_token' in form))
      this.#warn(provider.tokenEndpoint, `status ${status}, error ${quotedClaim(error)}`)
    if (isOutage(answer)) return 'unavailable'
    if (status !== 200 || body === null || typeof body !== 'object') return 'refused'
    const fields = body as Claims
    const idToken = tokenIn(fields['id_token'])
    const claims =
      idToken === null ? null : await this.#verify(idToken, provider, { needsExpiry: true })
    if (typeof claims === 'string') return claims === 'unavailable' ? 'lost' : claims
    return {
      claims,
      // It doubles the size of the session cookie.
      idToken:
        this.#options.keepIdToken === true || this.#options.logoutPath !== undefined
          ? idToken
          : null,
      userInfo: await this.#userInfo(provider, tokenIn(fields['access_token'])),
      refreshToken: tokenIn(fields['refresh_token']),
      seconds: parseSeconds(fields['expires_in']),
    }
  }

  /** OpenID Connect Core 5.3. The caller must compare `sub`. */
  async #userInfo(provider: Provider, token: string | null): Promise<TokenGrant['userInfo']> {
    const url = provider.userInfoEndpoint
    if (url === null || token === null || this.#options.userInfo === false) return null
    const headers = { authorization: `Bearer ${token}` }
    const response = await getJson(url, this.#transport, headers).catch(() => null)
    if (response === null || isOutage(response)) return 'unavailable'
    const { status, body, text } = response
    if (status === 200 && isObject(body)) return body
    // Core 5.3.2: the response may be a signed token.
    const signed =
      status === 200 ? await this.#verify(text.trim(), provider, { needsExpiry: false }) : 'refused'
    if (signed !== 'refused') return signed
    const fields = { plugin: 'oidc', url, status, cure: 'userInfo: false' }
    this.#dependencies.warn(
      fields,
      'UserInfo returns no claims, so only those of the ID token are used',
    )
    return null
  }

  async #load(url: string): Promise<Provider> {
    try {
      return toProvider(metadataIn(await getJson(url, this.#transport), this.#options.issuer))
    } catch (error) {
      const fields = { plugin: 'oidc', url, reason: describeConnectionFailure(error) }
      this.#dependencies.warn(fields, 'the metadata of the provider cannot be loaded')
      throw error
    }
  }

  /** Whether the client secret may be sent to the provider's token endpoint. A provider can specify one on another host. */
  mayRequestTokens({ tokenEndpoint }: Provider): boolean {
    return this.#options.clientSecret === undefined || this.#secretFor(tokenEndpoint) !== null
  }

  #warn(url: string, reason: string): void {
    this.#dependencies.warn({ plugin: 'oidc', url, reason }, 'a call to the provider failed')
  }

  #secretFor(url: string): string | null {
    const { clientSecret } = this.#options
    return clientSecret === undefined
      ? null
      : this.#dependencies.secrets.getFor(clientSecret.secret, url)
  }

  async #post(
    url: string,
    { grant_type: type = '', ...form }: Readonly<Record<string, string>>,
  ): Promise<RemoteResponse | 'unavailable' | 'lost'> {
    const { clientId, clientSecret, clientAuth, issuer } = this.#options
    const secret = this.#secretFor(url)
    if (clientSecret !== undefined && secret === null) return 'unavailable'
    try {
      const { oauth, options } = await oauthClient(this.#transport)
      const response = await oauth.genericTokenEndpointRequest(
        { issuer, token_endpoint: url },
        { client_id: clientId },
        clientAuthentication(oauth, secret, clientAuth),
        type,
        form,
        options,
      )
      return withJson(response.status, await response.text())
    } catch (error) {
      this.#warn(url, describeConnectionFailure(error))
      return error instanceof TransportError && error.type === 'unreachable'
        ? 'unavailable'
        : 'lost'
    }
  }

  /** Verifies an ID token and returns its claims (OpenID Connect Core 3.1.3.7). The login code checks the nonce. */
  async #verify(
    token: string,
    { keysUrl }: Provider,
    { needsExpiry }: { readonly needsExpiry: boolean },
  ): Promise<Claims | 'refused' | 'unavailable'> {
    const { ca, clientId, issuer, skew } = this.#options
    const times = { cacheMs: KEYS_CACHE_MS, staleMs: PROVIDER_STALE_MS, timeoutMs: this.timeoutMs }
    const source = remoteSource(remoteKeys({ url: keysUrl, ca, ...times }, this.#dependencies), {
      issuers: [issuer],
      audiences: null,
    })
    const verified = await verifyToken(token, [source], {
      nowMs: this.#dependencies.epochMs(),
      rules: {
        algorithms: null,
        audiences: [clientId],
        skewSeconds: toSeconds(skew) ?? SKEW_SECONDS_DEFAULT,
        maxAgeSeconds: null,
        needsExpiry,
        type: null,
      },
    })
    if (verified.type !== 'good') this.#warn(issuer, `its ID token is refused: ${verified.reason}`)
    if (verified.type === 'unavailable') return 'unavailable'
    if (verified.type !== 'good') return 'refused'
    return isIssuedTo(clientId, verified.claims) ? verified.claims : 'refused'
  }
}

/** Whether an ID token that has the client among its audiences was issued to it. With several audiences, only `azp` shows that. */
export function isIssuedTo(clientId: string, { aud, azp }: Claims): boolean {
  return azp === undefined ? [aud].flat().length === 1 : azp === clientId
}

function isOutage({ status }: RemoteResponse): boolean {
  return status >= 500 || status === 429
}

function toProvider(metadata: Claims): Provider {
  const optional = (name: string): string | null => (metadata[name] ? urlIn(metadata, name) : null)
  return {
    authorizationEndpoint: urlIn(metadata, 'authorization_endpoint'),
    tokenEndpoint: urlIn(metadata, 'token_endpoint'),
    keysUrl: urlIn(metadata, 'jwks_uri'),
    userInfoEndpoint: optional('userinfo_endpoint'),
    endSessionEndpoint: optional('end_session_endpoint'),
  }
}

/** Some providers send null or an empty string for a token that they do not issue. */
function tokenIn(value: unknown): string | null {
  return typeof value === 'string' && value !== '' ? value : null
}
