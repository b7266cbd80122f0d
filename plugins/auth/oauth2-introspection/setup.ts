import type { Claims } from 'raftway/callers'
import {
  clientAuthentication,
  describeConnectionFailure,
  oauthClient,
  type SendToUrl,
} from 'raftway/http'
import {
  Identity,
  toMilliseconds,
  toSeconds,
  withReason,
  type Authenticator,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { BoundedMap } from 'raftway/util'
import { createTransport, withJson } from '../tokens/discovery.ts'
import type { Oauth2IntrospectionOptions } from './options.ts'
import { TOKEN_REPLIES, tokenLocations, type TokenLocations } from '../tokens/bearer.ts'
import { fitsClaim, otherClaim, parseSeconds, timeText } from '../tokens/claim-values.ts'
import { KnownTokens, tokenHash } from '../tokens/known-tokens.ts'
import { isForRequest, withUrlsBelow } from '../tokens/resource-urls.ts'
import { withoutSecrets } from '../tokens/remote-document.ts'
import { identifier, type TokenDependencies } from '../tokens/token-identity.ts'
import { isAccessToken, mayPresent } from '../tokens/token-purpose.ts'
import { SKEW_SECONDS_DEFAULT } from '../tokens/bounds.ts'
import type plugin from './plugin.ts'

/** Concurrent introspection calls of one plugin. Further requests get 503. @limit Authentication */
const INTROSPECTIONS_UNDER_WAY_MAX = 256
/** Inactive tokens that one plugin caches. */
const INACTIVE_TOKENS_MAX = 10_000

/** The server's response for a token, or why there is no valid one. */
type TokenClaims = Claims | string

const INACTIVE = withReason(
  TOKEN_REPLIES.invalid,
  'the authorization server reports that the token is not active',
)

export const setup: Setup<typeof plugin> = (options, host) => {
  const { plugins } = host
  return {
    authenticator: oauth2Introspection(
      options,
      host,
      plugins['oauth-resource'] && options.audiences,
    ),
  }
}

/**
 * Authenticates clients by a token that an authorization server validates. Without a response from the server, requests
 * are refused.
 */
function oauth2Introspection(
  options: Oauth2IntrospectionOptions,
  dependencies: TokenDependencies,
  resources: readonly string[] | undefined,
): Authenticator {
  const introspection = new Introspection(options, dependencies, resources)
  return {
    authenticate: (context) => introspection.authenticate(context),
    fields: introspection.fields,
    removeUnverified: introspection.removeUnverified,
    parameter: options.query,
    missing: TOKEN_REPLIES.missing,
  }
}

/** Smaller corrections of the clock keep the cache. */
const SET_BACK_MS_MAX = 1_000

type Lookup = { readonly token: string; readonly hashed: string; readonly secret: string }

class Introspection {
  readonly #options: Oauth2IntrospectionOptions
  readonly #dependencies: TokenDependencies
  readonly #places: TokenLocations
  /** With `oauth-resource`: the audiences, below which tokens may name a URL. */
  readonly #resources: readonly string[] | undefined
  /** See Authenticator. */
  readonly fields: readonly string[]
  readonly removeUnverified: TokenLocations['removeUnverified']
  readonly #known: KnownTokens
  /** Recently valid tokens, which pass for `staleTtl` while the server does not respond. */
  readonly #stale: KnownTokens
  /** Token hash → until when the token is known to be refused, and why. */
  readonly #inactive = new BoundedMap<
    string,
    { readonly untilMs: number; readonly reason: string }
  >(INACTIVE_TOKENS_MAX)
  readonly #underWay = new Map<string, Promise<TokenClaims>>()
  #version = -1
  #lastMs = 0

  constructor(
    options: Oauth2IntrospectionOptions,
    dependencies: TokenDependencies,
    resources: readonly string[] | undefined,
  ) {
    this.#options = options
    this.#resources = resources
    this.#dependencies = dependencies
    this.#places = tokenLocations(options)
    this.fields = this.#places.fields
    this.removeUnverified = this.#places.removeUnverified
    const identify = identifier(options, dependencies.consumers)
    this.#known = new KnownTokens(identify, dependencies.consumers)
    this.#stale = new KnownTokens(identify, dependencies.consumers)
  }

  authenticate(context: RequestContext): Identity | Reply | null | Promise<Identity | Reply> {
    const token = this.#places.find(context.exchange)
    if (token === null) return null
    if (token === '') return TOKEN_REPLIES.invalid
    const { secrets, epochMs } = this.#dependencies
    const nowMs = epochMs()
    // Entries cached while the clock was ahead would stay too long.
    const isSetBack = nowMs < this.#lastMs - SET_BACK_MS_MAX
    this.#lastMs = nowMs
    if (this.#version !== secrets.version || isSetBack) {
      for (const memory of [this.#known, this.#stale, this.#inactive]) memory.clear()
      this.#version = secrets.version
    }
    const hashed = tokenHash(token)
    const found = this.#known.find(hashed, nowMs)
    if (found !== null) return this.#admitted(context, found)
    const refused = this.#inactive.get(hashed)
    if (refused !== undefined && refused.untilMs > nowMs)
      return withReason(TOKEN_REPLIES.invalid, refused.reason)
    const secret = secrets.getFor(this.#options.clientSecret.secret, this.#options.url)
    if (secret === null) return TOKEN_REPLIES.unusable
    return this.#inspect(context, { token, hashed, secret })
  }

  async #inspect(context: RequestContext, lookup: Lookup): Promise<Identity | Reply> {
    const claims = await this.#introspectOnce(lookup)
    const nowMs = this.#dependencies.epochMs()
    const { hashed } = lookup
    if (typeof claims === 'string') {
      const url = withoutSecrets(this.#options.url)
      this.#dependencies.warn({ url, reason: claims }, 'tokens cannot be introspected')
      const reason = `the introspection at ${url} failed: ${claims}`
      const before = this.#stale.find(hashed, nowMs)
      return this.#admitted(context, before ?? withReason(TOKEN_REPLIES.unavailable, reason))
    }
    const refusal = this.#findRefusal(claims, nowMs)
    if (refusal === null) return this.#admitted(context, this.#keep(claims, lookup, nowMs))
    const { negativeTtl = '5s' } = this.#options
    const { message = '', reason = message } = refusal
    this.#inactive.set(hashed, { untilMs: nowMs + toMilliseconds(negativeTtl), reason })
    this.#known.forget(hashed)
    this.#stale.forget(hashed)
    return refusal
  }

  #keep(claims: Claims, { token, hashed }: Lookup, nowMs: number): Identity | Reply {
    const { cacheTtl = '1m', staleTtl = '0s' } = this.#options
    const staleMs = toMilliseconds(staleTtl)
    const expiry = parseSeconds(claims['exp'])
    const endMs = expiry === null ? Infinity : (expiry + this.#skewSeconds) * 1_000
    const entry = { claims, chars: token.length }
    const cachedMs = Math.min(endMs, nowMs + toMilliseconds(cacheTtl))
    if (staleMs > 0) {
      const untilMs = Math.min(endMs, cachedMs + staleMs)
      this.#stale.keep(hashed, { ...entry, untilMs })
    }
    return this.#known.keep(hashed, { ...entry, untilMs: cachedMs })
  }

  /** Concurrent requests with the same token share one query. */
  #introspectOnce(lookup: Lookup): Promise<TokenClaims> {
    const { hashed } = lookup
    const before = this.#underWay.get(hashed)
    if (before !== undefined) return before
    if (this.#underWay.size >= INTROSPECTIONS_UNDER_WAY_MAX)
      return Promise.resolve('too many introspections are in flight')
    const response = introspect(this.#options, lookup, this.#dependencies.send).finally(() =>
      this.#underWay.delete(hashed),
    )
    this.#underWay.set(hashed, response)
    return response
  }

  get #skewSeconds(): number {
    return toSeconds(this.#options.skew) ?? SKEW_SECONDS_DEFAULT
  }

  /** Returns why a token is invalid, or null if it is valid. */
  #findRefusal(claims: Claims, nowMs: number): Reply | null {
    if (claims['active'] !== true) return INACTIVE
    const lacksType = this.#options.requireTokenType === true && !claims['token_type']
    if (lacksType || !isAccessToken(claims, this.#options)) return TOKEN_REPLIES.otherType
    const expiry = parseSeconds(claims['exp'])
    const begin = parseSeconds(claims['nbf'])
    const nowSeconds = nowMs / 1_000
    if (expiry !== null && expiry + this.#skewSeconds <= nowSeconds)
      return withReason(TOKEN_REPLIES.expired, `the token expired at ${timeText(expiry)}`)
    if (begin !== null && begin - this.#skewSeconds > nowSeconds)
      return withReason(TOKEN_REPLIES.invalid, `the token is not valid before ${timeText(begin)}`)
    const { issuers, audiences } = this.#options
    if (issuers !== undefined && !fitsClaim(claims['iss'], issuers))
      return withReason(TOKEN_REPLIES.invalid, otherClaim('issuer', claims['iss'], issuers))
    const accepted = this.#resources ? withUrlsBelow(this.#resources, claims['aud']) : audiences
    if (audiences !== undefined && !fitsClaim(claims['aud'], accepted))
      return withReason(TOKEN_REPLIES.invalid, otherClaim('audience', claims['aud'], audiences))
    return null
  }

  #admitted(context: RequestContext, result: Identity | Reply): Identity | Reply {
    if (!(result instanceof Identity)) return result
    if (!mayPresent(result.claims, context, this.#options, this.#dependencies.tls))
      return TOKEN_REPLIES.bound
    if (!isForRequest(result.claims, this.#resources, context)) return TOKEN_REPLIES.otherUrl
    this.#places.accept(context)
    return result
  }
}

/** Queries the server (RFC 7662 2). Never rejects. */
async function introspect(
  { url, clientId, clientAuth, timeout = '3s' }: Oauth2IntrospectionOptions,
  { token, secret }: { readonly token: string; readonly secret: string },
  send: SendToUrl,
): Promise<TokenClaims> {
  try {
    const { oauth, options } = await oauthClient(
      createTransport(send, { timeoutMs: toMilliseconds(timeout), isIdempotent: true }),
    )
    const response = await oauth.introspectionRequest(
      { issuer: url, introspection_endpoint: url },
      { client_id: clientId },
      clientAuthentication(oauth, secret, clientAuth),
      token,
      { ...options, additionalParameters: { token_type_hint: 'access_token' } },
    )
    const { status, body } = withJson(response.status, await response.text())
    // If the server refuses the gateway itself, its response says nothing about the token.
    const { error } = Object(body) as Claims
    const isAboutClient = error === 'invalid_client' || error === 'unauthorized_client'
    if (status === 400 && !isAboutClient) return { active: false }
    if (isAboutClient || status === 401) return 'the server refuses the clientId or clientSecret'
    if (status !== 200) return `the server responded with ${status}`
    const claims = Object(body) as Claims
    return typeof claims['active'] === 'boolean' ? claims : 'the response has no member "active"'
  } catch (error) {
    return describeConnectionFailure(error)
  }
}
