import type { AuthorizationServer, IDToken } from 'oauth4webapi'
import { z } from 'zod'
import { headerPairs, httpRequest } from '#shared/net/http-client.ts'
import { clientAuthentication, oauthClient, type OAuthClient } from '#shared/net/oauth-client.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { HOST_CHARS_MAX, SKEW_SECONDS_DEFAULT } from '#shared/base/bounds.ts'
import type { OpenIdOptions } from './options.ts'
import { tryParseJson } from '#shared/text/json.ts'

const PROVIDER_MS_MAX = 5_000
const PROVIDER_BYTES_MAX = 1024 * 1024
const ENDPOINTS = ['authorization_endpoint', 'token_endpoint', 'jwks_uri'] as const
/** Accepted from a provider that announces none. */
const ALGORITHMS = ['RS', 'PS', 'ES']
  .flatMap((family) => [256, 384, 512].map((bits) => family + bits))
  .concat('EdDSA')

type Claims = Readonly<Record<string, unknown>>

const loginSchema = z.strictObject({
  state: z.string(),
  nonce: z.string(),
  verifier: z.string(),
  /** The URL that the provider redirects the user back to. */
  redirectUri: z.string(),
  /** The console view that the user came from. */
  view: z.string(),
})

/** State that the browser stores during a login. */
export type Login = Readonly<z.infer<typeof loginSchema>>

/** A signed-in user. */
export type SignedIn = {
  readonly name: string
  readonly role: OpenIdOptions['roles'][number]['role']
}

/** Logs users in with an OpenID provider: authorization code flow with PKCE (RFC 7636), state and nonce. */
export class OpenIdClient {
  readonly #options: OpenIdOptions

  constructor(options: OpenIdOptions) {
    this.#options = options
  }

  /** The provider's host name, shown to users. */
  get host(): string {
    return new URL(this.#options.issuer).host
  }

  /** Returns the redirect URL and the state that the browser must store. Throws IDENTITY_UNAVAILABLE. */
  async start(
    redirectUri: string,
    view: string,
  ): Promise<{ readonly url: string; readonly login: Login }> {
    const { oauth, server } = await this.#discover()
    const [state, nonce] = [oauth.generateRandomState(), oauth.generateRandomNonce()]
    const verifier = oauth.generateRandomCodeVerifier()
    const url = new URL(server.authorization_endpoint ?? '')
    const parameters = {
      response_type: 'code',
      client_id: this.#options.clientId,
      redirect_uri: redirectUri,
      scope: 'openid profile email',
      state,
      nonce,
      code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
    }
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value)
    return { url: url.href, login: { state, nonce, verifier, redirectUri, view } }
  }

  /**
   * Exchanges the code for the user's identity. Throws LOGIN_FAILED if the response belongs to another login, is invalid or grants no
   * role, and IDENTITY_UNAVAILABLE if the provider does not respond.
   */
  async finish(login: Login, given: URLSearchParams): Promise<SignedIn> {
    if (given.get('state') !== login.state)
      throw refused('The response belongs to another login. Sign in again.')
    if (!given.has('code'))
      throw refused(`The provider refused: ${given.get('error') ?? 'no code'}.`)
    const claims = await this.#exchange(login, given).catch((error: unknown) => {
      if (error instanceof RaftwayError) throw error
      throw refused(`The response of the provider is not valid: ${describeError(error)}.`)
    })
    // OpenID Connect Core 3.1.3.7. The library checks this only if there are several audiences.
    if (claims === undefined || (claims.azp ?? this.#options.clientId) !== this.#options.clientId)
      throw refused('The ID token was not issued to this client (azp).')
    return this.#signedIn(withoutUnverified(claims))
  }

  #signedIn(claims: Claims): SignedIn {
    const name = displayName(claims)
    const found = this.#options.roles.find(
      ({ claim, value }) => claim === null || claimValues(claims, claim).includes(value),
    )
    if (found !== undefined) return { name, role: found.role }
    throw refused(
      `${name} has no role here. Roles are assigned on the nodes with --openid-roles. An email address counts only if it is verified.`,
    )
  }

  async #discover(): Promise<OAuthClient & { readonly server: AuthorizationServer }> {
    const { issuer } = this.#options
    const bounds = {
      guard: null,
      timeoutMs: PROVIDER_MS_MAX,
      responseBytesMax: PROVIDER_BYTES_MAX,
    }
    const { oauth, options } = await oauthClient(async (request) => {
      const response = await httpRequest({ ...bounds, ...request })
      return { ...response, headers: headerPairs(response) }
    })
    // A provider that cannot respond is an outage, not a failed login.
    const send = options[oauth.customFetch]
    options[oauth.customFetch] = async (url, request) => {
      const response = await send(url, request).catch(describeError)
      if (typeof response !== 'string' && response.ok) return response
      const reason = typeof response === 'string' ? response : `status ${response.status}`
      throw unavailable(`${new URL(url).host}: ${reason}`)
    }
    const response = await oauth.discoveryRequest(new URL(issuer), options)
    const server = await oauth.processDiscoveryResponse(new URL(issuer), response).catch(() => null)
    const isComplete = ENDPOINTS.every((name) => URL.canParse(server?.[name] ?? ''))
    if (server?.issuer === issuer && isComplete)
      return {
        oauth,
        options,
        server: { id_token_signing_alg_values_supported: ALGORITHMS, ...server },
      }
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`
    throw unavailable(`${url} does not describe the provider ${issuer}`)
  }

  /** Redeems the code, and returns the claims of the ID token once its signature is verified. */
  async #exchange(login: Login, given: URLSearchParams): Promise<IDToken | undefined> {
    const { oauth, options, server } = await this.#discover()
    const { clientId, clientSecret } = this.#options
    const client = { client_id: clientId, [oauth.clockTolerance]: SKEW_SECONDS_DEFAULT }
    const granted = await oauth.authorizationCodeGrantRequest(
      server,
      client,
      clientAuthentication(oauth, clientSecret),
      oauth.validateAuthResponse(server, client, given, login.state),
      login.redirectUri,
      login.verifier,
      options,
    )
    // Only the ID token is used. The library rejects common deviations in the other fields, such as `refresh_token: null`.
    const { id_token } = (await granted.json()) as { readonly id_token?: unknown }
    const response = Response.json({ id_token, access_token: 'unused', token_type: 'bearer' })
    const expected = { expectedNonce: login.nonce, requireIdToken: true }
    const tokens = await oauth.processAuthorizationCodeResponse(server, client, response, expected)
    await oauth.validateApplicationLevelSignature(server, response, options)
    return oauth.getValidatedIdTokenClaims(tokens)
  }
}

/** Parses the state that the browser stored. Null if it is malformed. */
export function readLogin(text: string): Login | null {
  return loginSchema.safeParse(tryParseJson(Buffer.from(text, 'base64url').toString())).data ?? null
}

export function writeLogin(login: Login): string {
  return Buffer.from(JSON.stringify(login)).toString('base64url')
}

/**
 * Users choose their own email address and phone number, so these are trusted only if the provider has verified them (OpenID Connect
 * Core 5.1).
 */
function withoutUnverified(claims: Claims): Claims {
  const isUnverified = (name: string): boolean =>
    ['email', 'phone_number'].includes(name) && claims[`${name}_verified`] !== true
  return Object.fromEntries(Object.entries(claims).filter(([name]) => !isUnverified(name)))
}

function displayName({ email, sub }: Claims): string {
  const name = typeof email === 'string' ? email : String(sub)
  return name.slice(0, HOST_CHARS_MAX - 'openid/'.length)
}

/** The values of a claim. Dots select nested fields: `realm_access.roles`. A claim whose own name contains dots also matches. */
function claimValues(claims: Claims, claim: string): readonly unknown[] {
  const inner = claim
    .split('.')
    .reduce<unknown>((value, member) => (value as Record<string, unknown> | null)?.[member], claims)
  return [claims[claim] ?? inner].flat()
}

function refused(detail: string): RaftwayError {
  return new RaftwayError('LOGIN_FAILED', detail)
}

function unavailable(reason: string): RaftwayError {
  return new RaftwayError(
    'IDENTITY_UNAVAILABLE',
    `The request to the OpenID provider failed: ${reason}.`,
  )
}
