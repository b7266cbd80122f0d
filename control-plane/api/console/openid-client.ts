import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import type { JWTPayload } from 'jose'
import { Agent, fetch } from 'undici'
import { z } from 'zod'
import { describeError, RaftwayError } from '../../../shared/errors.ts'
import { HOST_CHARS_MAX } from '../../../shared/limits.ts'
import type { OpenIdOptions } from '../../ports.ts'

const PROVIDER_MS_MAX = 5_000
const PROVIDER_BYTES_MAX = 1024 * 1024
const SKEW_SECONDS = 30
const RANDOM_BYTES = 32

const discoverySchema = z.looseObject({
  issuer: z.string(),
  authorization_endpoint: z.url(),
  token_endpoint: z.url(),
  jwks_uri: z.url(),
})
const tokensSchema = z.looseObject({ id_token: z.string() })
const keysSchema = z.looseObject({ keys: z.array(z.looseObject({ kty: z.string() })) })

const loginSchema = z.strictObject({
  state: z.string(),
  nonce: z.string(),
  verifier: z.string(),
  /** The address that the provider sends people back to. */
  redirectUri: z.string(),
  /** The view of the console that they came from. */
  view: z.string(),
})

/** What the browser keeps between the start of a login and its end. */
export type Login = Readonly<z.infer<typeof loginSchema>>

/** Somebody who has signed in. */
export type SignedIn = {
  readonly name: string
  readonly role: OpenIdOptions['roles'][number]['role']
}

/** Logs people in at an OpenID provider: authorization code flow with PKCE (RFC 7636), state and nonce. */
export class OpenIdClient {
  readonly #options: OpenIdOptions
  readonly #agent = new Agent({ maxResponseSize: PROVIDER_BYTES_MAX })

  constructor(options: OpenIdOptions) {
    this.#options = options
  }

  /** The host of the provider, by which people recognise it. */
  get host(): string {
    return new URL(this.#options.issuer).host
  }

  /** Returns where to send the browser, and what it has to keep. Throws IDENTITY_UNAVAILABLE. */
  async start(
    redirectUri: string,
    view: string,
  ): Promise<{ readonly url: string; readonly login: Login }> {
    const { authorization_endpoint: endpoint } = await this.#discover()
    const [state, nonce, verifier] = [random(), random(), random()]
    const url = new URL(endpoint)
    const parameters = {
      response_type: 'code',
      client_id: this.#options.clientId,
      redirect_uri: redirectUri,
      scope: 'openid profile email',
      state,
      nonce,
      code_challenge: createHash('sha256').update(verifier).digest('base64url'),
      code_challenge_method: 'S256',
    }
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value)
    return { url: url.href, login: { state, nonce, verifier, redirectUri, view } }
  }

  /**
   * Exchanges the code for who signed in. Throws LOGIN_FAILED if the response belongs to another login, is not valid, or
   * gives no role, and IDENTITY_UNAVAILABLE if the provider does not respond.
   */
  async finish(login: Login, given: URLSearchParams): Promise<SignedIn> {
    if (!isEqual(given.get('state') ?? '', login.state))
      throw refused('The response belongs to another login. Sign in again.')
    const code = given.get('code')
    if (code === null) throw refused(`The provider refused: ${given.get('error') ?? 'no code'}.`)
    const discovered = await this.#discover()
    const tokens = await this.#exchange(discovered.token_endpoint, code, login)
    const keys = keysSchema.parse(await this.#load(discovered.jwks_uri))
    const { createLocalJWKSet, jwtVerify } = await import('jose')
    const { payload } = await jwtVerify(tokens.id_token, createLocalJWKSet(keys), {
      issuer: discovered.issuer,
      audience: this.#options.clientId,
      clockTolerance: SKEW_SECONDS,
      requiredClaims: ['exp', 'sub'],
    }).catch((error: unknown) => {
      throw refused(`The ID token is not valid: ${describeError(error)}.`)
    })
    if (payload['nonce'] !== login.nonce) throw refused('The ID token belongs to another login.')
    // OpenID Connect Core 3.1.3.7: a token with several audiences must name the client that it was issued to.
    const { azp = [payload.aud].flat().length === 1 ? this.#options.clientId : null } = payload
    if (azp !== this.#options.clientId)
      throw refused('The ID token was not issued to this client (azp).')
    return this.#signedIn(withoutUnverified(payload))
  }

  #signedIn(claims: JWTPayload): SignedIn {
    const name = nameOf(claims)
    const found = this.#options.roles.find(
      ({ claim, value }) => claim === null || valuesOf(claims, claim).includes(value),
    )
    if (found !== undefined) return { name, role: found.role }
    throw refused(
      `${name} has no role here. An admin of the nodes gives roles by --openid-roles. An email address counts only if it is verified.`,
    )
  }

  async #discover(): Promise<z.infer<typeof discoverySchema>> {
    const { issuer } = this.#options
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`
    const found = discoverySchema.safeParse(await this.#load(url))
    if (found.success && found.data.issuer === issuer) return found.data
    throw unavailable(`${url} does not describe the provider ${issuer}`)
  }

  async #exchange(
    endpoint: string,
    code: string,
    { verifier, redirectUri }: Login,
  ): Promise<z.infer<typeof tokensSchema>> {
    const { clientId, clientSecret } = this.#options
    const form = new URLSearchParams({
      grant_type: 'authorization_code',
      code,
      redirect_uri: redirectUri,
      code_verifier: verifier,
      ...(clientSecret === null ? { client_id: clientId } : {}),
    })
    const authorization =
      clientSecret === null ? {} : { authorization: basic(clientId, clientSecret) }
    const body = await this.#load(endpoint, {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded', ...authorization },
      body: form.toString(),
    })
    return tokensSchema.parse(body)
  }

  async #load(url: string, options: Parameters<typeof fetch>[1] = {}): Promise<unknown> {
    try {
      const response = await fetch(url, {
        redirect: 'error',
        dispatcher: this.#agent,
        signal: AbortSignal.timeout(PROVIDER_MS_MAX),
        ...options,
      })
      if (response.ok) return await response.json()
      await response.body?.cancel()
      throw new Error(`status ${response.status}`)
    } catch (error) {
      throw unavailable(`${new URL(url).host}: ${describeError(error)}`)
    }
  }
}

/** The client of a node; null without an OpenID provider. */
export function openIdClient(given: {
  readonly openId?: OpenIdOptions | null
}): OpenIdClient | null {
  const { openId = null } = given
  return openId === null ? null : new OpenIdClient(openId)
}

/** Reads what the browser has kept. Null if it is damaged. */
export function readLogin(text: string): Login | null {
  try {
    const parsed = loginSchema.safeParse(JSON.parse(Buffer.from(text, 'base64url').toString()))
    return parsed.success ? parsed.data : null
  } catch {
    return null
  }
}

export function writeLogin(login: Login): string {
  return Buffer.from(JSON.stringify(login)).toString('base64url')
}

/** Users choose their own address and number. They count only if the provider has verified them (OpenID Connect Core 5.1). */
function withoutUnverified(claims: JWTPayload): JWTPayload {
  const isUnverified = (name: string): boolean =>
    ['email', 'phone_number'].includes(name) && claims[`${name}_verified`] !== true
  return Object.fromEntries(Object.entries(claims).filter(([name]) => !isUnverified(name)))
}

function nameOf({ email, sub = '' }: JWTPayload): string {
  const name = typeof email === 'string' ? email : sub
  return name.slice(0, HOST_CHARS_MAX - 'openid/'.length)
}

/** The values of a claim. Dots lead into it: `realm_access.roles`. A claim whose own name has dots counts too. */
function valuesOf(claims: JWTPayload, claim: string): readonly unknown[] {
  const inner = claim
    .split('.')
    .reduce<unknown>((value, member) => (value as Record<string, unknown> | null)?.[member], claims)
  return [claims[claim] ?? inner].flat()
}

/** RFC 6749 2.3.1 */
function basic(id: string, secret: string): string {
  const escaped = [id, secret].map((each) => encodeURIComponent(each).replaceAll('%20', '+'))
  return `Basic ${Buffer.from(escaped.join(':')).toString('base64')}`
}

function random(): string {
  return randomBytes(RANDOM_BYTES).toString('base64url')
}

function isEqual(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)]
  return left.length === right.length && timingSafeEqual(left, right)
}

function refused(detail: string): RaftwayError {
  return new RaftwayError('LOGIN_FAILED', detail)
}

function unavailable(reason: string): RaftwayError {
  return new RaftwayError('IDENTITY_UNAVAILABLE', `The OpenID provider does not help: ${reason}.`)
}
