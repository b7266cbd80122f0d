import type { Claims } from 'raftway/callers'
import { Identity, type Authenticator } from 'raftway/plugin'
import {
  withReason,
  type PluginSite,
  type Reply,
  type RequestContext,
  type Setup,
  toSeconds,
} from 'raftway/plugin'
import type { JwtOptions } from './options.ts'
import { TOKEN_REPLIES, tokenLocations, type TokenLocations } from '../tokens/bearer.ts'
import { parseSeconds } from '../tokens/claim-values.ts'
import { KnownTokens, tokenHash } from '../tokens/known-tokens.ts'
import { isForRequest, listedAudiences } from '../tokens/resource-urls.ts'
import { identifier, type TokenDependencies } from '../tokens/token-identity.ts'
import { isAccessToken, mayPresent } from '../tokens/token-purpose.ts'
import { keySources, type KeySource } from '../tokens/token-sources.ts'
import { verifyToken, type TokenRules, type TokenVerification } from '../tokens/verify-token.ts'
import { SKEW_SECONDS_DEFAULT } from '../tokens/bounds.ts'
import { OwnVerifier, type OwnDependencies, type TokenSources } from './own-verifier.ts'
import type plugin from './plugin.ts'

/** How long a valid token without expiry is cached. */
const KNOWN_TOKEN_MS_MAX = 300_000
/** Tokens whose claims stay in memory. Others are parsed and checked again, but their signatures are remembered too. */
const PARSED_TOKENS_MAX = 1_000

const NOT_COMPACT = withReason(
  TOKEN_REPLIES.invalid,
  'the token is not a signed JWT, or is too long',
)

const KEY_EXPIRED = withReason(TOKEN_REPLIES.revoked, 'the API key of the token has expired')

/** Where the plugin is used. */
type JwtSite = Partial<Pick<PluginSite, 'schedule'>> & {
  /** Leave tokens that are not JWTs to another plugin. */
  readonly leavesOpaque: boolean
  /** With `oauth-resource`: the audiences, below which tokens may name a URL. */
  readonly resources?: readonly string[] | undefined
}

/** A token, with the stamp of the keys and the time at the start of its verification. */
type PendingVerification = {
  readonly token: string
  readonly hashed: string
  readonly marks: TokenSources['marks']
  readonly before: number
  readonly nowMs: number
}

export const setup: Setup<typeof plugin> = (options, host) => {
  const { plugins, schedule } = host

  const leavesOpaque = plugins['oauth2-introspection'] !== undefined
  const resources = plugins['oauth-resource'] && listedAudiences({ jwt: options })
  return { authenticator: jwt(options, host, { leavesOpaque, resources, schedule }) }
}

/** Authenticates clients by a token that an issuer has signed. */
export function jwt(
  options: JwtOptions,
  dependencies: TokenDependencies & OwnDependencies,
  { leavesOpaque, resources, schedule }: JwtSite,
): Authenticator {
  const { consumers, secrets, epochMs } = dependencies
  const places = tokenLocations(options)
  const sources = keySources(options, dependencies)
  const own = new OwnVerifier(sources, dependencies)
  const currentStamp = keyStamp(sources, [secrets, own])
  const identify = identifier(options, consumers, own.identify)
  const known = new KnownTokens(identify, consumers, PARSED_TOKENS_MAX)
  const revoked = new Set<unknown>(options.revoked)
  const rules = { ...compileRules(options), allowsUrlsBelow: resources !== undefined }
  const admitted = admission(options, { own, places, resources, tls: dependencies.tls })
  let stamp = -1

  function authenticate(
    context: RequestContext,
  ): Identity | Reply | null | Promise<Identity | Reply> {
    const token = places.find(context.exchange)
    if (token === null) return null
    if (!isCompact(token)) return leavesOpaque ? null : NOT_COMPACT
    const now = currentStamp()
    if (now !== stamp) known.clear()
    stamp = now
    const hashed = tokenHash(token)
    const found = known.find(hashed, epochMs())
    return found === null ? verify(context, token, hashed) : admitted(context, found)
  }

  function verify(
    context: RequestContext,
    token: string,
    hashed: string,
  ): Identity | Reply | Promise<Identity | Reply> {
    const selected = own.selectSources(token)
    if ('status' in selected) return selected
    const { sources: keys, marks } = selected
    const given = { token, hashed, marks, before: stamp, nowMs: epochMs() }
    const inTurn = schedule && (<T>(work: () => T) => schedule(context, 0, work))
    const verified = verifyToken<Reply>(token, keys, { rules, nowMs: given.nowMs }, inTurn)
    if (!(verified instanceof Promise)) return admitted(context, accept(verified, given))
    return verified.then((later) =>
      'status' in later ? later : admitted(context, accept(later, given)),
    )
  }

  function accept(
    verified: TokenVerification,
    { token, hashed, marks, before, nowMs }: PendingVerification,
  ): Identity | Reply {
    if (verified.type !== 'good') return withReason(TOKEN_REPLIES[verified.type], verified.reason)
    const { headerType } = verified
    const claims = marks === undefined ? verified.claims : { ...verified.claims, ...marks }
    // The option `type` has already decided about the header.
    if (!isAccessToken(claims, options, options.type === undefined ? headerType : undefined))
      return TOKEN_REPLIES.otherType
    if (revoked.has(claims['jti'])) return TOKEN_REPLIES.revoked
    // If keys changed during the verification, do not cache the result: it may depend on an old key.
    const untilMs = before === currentStamp() ? goodUntilMs(claims, rules, nowMs) : nowMs
    return known.offer(hashed, { claims, untilMs, chars: token.length })
  }

  return {
    authenticate,
    fields: places.fields,
    removeUnverified: places.removeUnverified,
    parameter: options.query,
    missing: TOKEN_REPLIES.missing,
    isRevoked: (identity) => revoked.has(identity.claims?.['jti']) || own.hasEnded(identity),
  }
}

/** Returns the checks that run for each request, even if its token is cached. */
function admission(
  options: JwtOptions,
  {
    own,
    places,
    resources,
    tls,
  }: Pick<JwtSite, 'resources'> & {
    readonly own: OwnVerifier
    readonly places: TokenLocations
    readonly tls: TokenDependencies['tls'] | undefined
  },
): (context: RequestContext, result: Identity | Reply) => Identity | Reply {
  return (context, result) => {
    if (!(result instanceof Identity)) return result
    if (own.hasEnded(result)) return KEY_EXPIRED
    if (!mayPresent(result.claims, context, options, tls)) return TOKEN_REPLIES.bound
    if (!isForRequest(result.claims, resources, context)) return TOKEN_REPLIES.otherUrl
    places.accept(context)
    return result
  }
}

/**
 * Returns a function whose result changes whenever keys or Secrets change, so that cached tokens are dropped. It also reloads old keys
 * in the background.
 */
function keyStamp(
  sources: readonly KeySource[],
  others: readonly { readonly version: number }[],
): () => number {
  const documents = sources.flatMap(({ document }) => (document === null ? [] : [document]))
  return () => {
    let sum = 0
    for (const { version } of others) sum += version
    for (const document of documents) {
      document.keepFresh()
      sum += document.version
    }
    return sum
  }
}

function compileRules(options: JwtOptions): TokenRules {
  return {
    algorithms: options.algorithms === undefined ? null : new Set(options.algorithms),
    audiences: options.audiences ?? null,
    skewSeconds: toSeconds(options.skew) ?? SKEW_SECONDS_DEFAULT,
    maxAgeSeconds: toSeconds(options.maxAge) ?? null,
    expiresWithinSeconds: toSeconds(options.expiresWithin),
    needsExpiry: options.requireExpiry !== false,
    type: options.type ?? null,
  }
}

/** How long a valid token may be cached: until it expires, or reaches the maximum age of the rules. */
function goodUntilMs(
  claims: Claims,
  { skewSeconds, maxAgeSeconds }: TokenRules,
  nowMs: number,
): number {
  const expiry = parseSeconds(claims['exp'])
  const madeAt = parseSeconds(claims['iat'])
  const endMs = expiry === null ? nowMs + KNOWN_TOKEN_MS_MAX : (expiry + skewSeconds) * 1_000
  if (maxAgeSeconds === null || madeAt === null) return endMs
  return Math.min(endMs, (madeAt + maxAgeSeconds + skewSeconds) * 1_000)
}

/** Whether a token has the three non-empty parts of a signed token. */
function isCompact(token: string): boolean {
  const first = token.indexOf('.')
  const second = token.indexOf('.', first + 1)
  if (first <= 0 || second <= first + 1 || second === token.length - 1) return false
  return !token.includes('.', second + 1)
}
