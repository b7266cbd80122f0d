import { KEY_OWNER, type Claims } from 'raftway/callers'
import { otherClaim, quotedClaim, parseSeconds, timeText } from './claim-values.ts'
import { needsExtension, readToken, type UnverifiedToken } from './read-token.ts'
import { KEY_AUDIENCES, withUrlsBelow } from './resource-urls.ts'
import { verifySignature } from './signature.ts'
import { isKeyFor, type TokenKey } from './token-keys.ts'
import type { FoundKeys, KeySource } from './token-sources.ts'

/** Keys that we try for a token that does not identify its key. */
const TOKEN_KEYS_TRIED_MAX = 16

/** The requirements for a token. */
export type TokenRules = {
  /** Null: every algorithm that fits the type of key. */
  readonly algorithms: ReadonlySet<string> | null
  readonly audiences: readonly string[] | null
  /** A URL below an audience counts too: see `withUrlsBelow`. */
  readonly allowsUrlsBelow?: boolean
  readonly skewSeconds: number
  readonly maxAgeSeconds: number | null
  /** Tokens must expire within this time from now. */
  readonly expiresWithinSeconds?: number | undefined
  readonly needsExpiry: boolean
  /** `typ` of the header. Null: any. */
  readonly type: string | null
}

/** Result of the verification. */
export type TokenVerification =
  /** `headerType`: `typ` of the header. */
  | { readonly type: 'good'; readonly claims: Claims; readonly headerType: unknown }
  /**
   * `unavailable`: the keys cannot be loaded now. `unusable`: a Secret that the token may be signed with is missing.
   */
  | { readonly type: 'expired' | 'invalid' | 'unavailable' | 'unusable'; readonly reason: string }

function invalid(reason: string): TokenVerification {
  return { type: 'invalid', reason }
}

type VerifyOptions = { readonly rules: TokenRules; readonly nowMs: number }

/** Steps that yield while keys are loaded, and resume with those keys. */
type Steps<Result> = Generator<Promise<FoundKeys>, Result, FoundKeys>

/**
 * Verifies the signature of a token with the keys of its issuer, then its claims (RFC 7519 7.2, RFC 8725). Returns a promise only if
 * keys must be loaded. `schedule` runs the work that follows, or returns something else instead. Never throws because of a token.
 */
export function verifyToken<Other = never>(
  token: string,
  sources: readonly KeySource[],
  given: VerifyOptions,
  schedule: <T>(work: () => T) => T | Other | Promise<T | Other> = (work) => work(),
): TokenVerification | Promise<TokenVerification | Other> {
  const steps = verifyInSteps(token, sources, given)
  const proceed = (
    step: ReturnType<typeof steps.next>,
  ): TokenVerification | Promise<TokenVerification | Other> =>
    step.done === true
      ? step.value
      : step.value.then(async (keys) => await schedule(() => proceed(steps.next(keys))))
  return proceed(steps.next())
}

function* verifyInSteps(
  token: string,
  listed: readonly KeySource[],
  { rules: given, nowMs }: VerifyOptions,
): Steps<TokenVerification> {
  const read = readToken(token)
  if (read === null) return invalid('the token is not a well-formed JWT')
  const { alg } = read
  const widen = <T extends Pick<TokenRules, 'audiences'>>(holder: T): T =>
    given.allowsUrlsBelow === true && holder.audiences !== null
      ? { ...holder, audiences: withUrlsBelow(holder.audiences, read.audiences) }
      : holder
  const [rules, sources] = [widen(given), listed.map(widen)]
  if (alg === 'none' || rules.algorithms?.has(alg) === false)
    return invalid(`the algorithm ${quotedClaim(alg)} is not allowed`)
  if (needsExtension(read.header))
    return invalid('the header crit of the token requires an unsupported extension')
  let failure: TokenVerification | null = null
  let refusal: 'key' | 'signature' | null = null
  for (const [at, source] of sources.entries()) {
    if (!isSourceFor(source, read)) continue
    refusal ??= 'key'
    const keys = yield* keysFor(source, read)
    if (keys === 'unknown') {
      // The issuer may have published the key since the last load, unless it is another issuer's.
      const others = sources.filter((other) => other !== source && !isSourceFor(other, read))
      if (!(yield* isSignedBy(others, read))) failure = withoutKeys(source, 'unavailable', read)
      continue
    }
    if (typeof keys === 'string') {
      failure = withoutKeys(source, keys, read)
      continue
    }
    for (const { key } of keys) {
      refusal = 'signature'
      const isSigned = verifySignature(read, key)
      if (isSigned === 'weak') return invalid('the RSA key of the issuer has fewer than 2048 bits')
      if (!isSigned) continue
      const verified = verifyClaims(read, source, { rules, nowMs })
      return withKeyAudiences(verified, listed[at], given)
    }
  }
  if (failure !== null) return failure
  if (refusal === null) return invalid(whyNoSource(sources, read))
  return invalid(
    refusal === 'signature'
      ? 'the signature does not match any key of the issuer'
      : `the issuer has no key with the id ${quotedClaim(read.kid)} for the algorithm ${quotedClaim(alg)}`,
  )
}

/** Otherwise a token for a URL below its key's audience would be valid everywhere if it also listed the audience of another key. */
function withKeyAudiences(
  verified: TokenVerification,
  source: KeySource | undefined,
  rules: TokenRules,
): TokenVerification {
  const audiences = source?.audiences ?? rules.audiences
  if (verified.type !== 'good' || rules.allowsUrlsBelow !== true || audiences === null)
    return verified
  const claims = { ...verified.claims, [KEY_AUDIENCES]: audiences }
  return { ...verified, claims }
}

function withoutKeys(
  { document }: KeySource,
  type: 'unavailable' | 'unusable',
  { kid }: UnverifiedToken,
): TokenVerification {
  if (type === 'unusable') return { type, reason: 'the Secret with the key is missing or empty' }
  const failure = document?.failure ?? null
  return failure === null
    ? {
        type,
        reason: `the issuer had no key with the id ${quotedClaim(kid)} a moment ago; its keys are fetched again soon`,
      }
    : { type, reason: `the keys cannot be fetched from ${failure}` }
}

/** Returns the first condition that no source meets. */
function whyNoSource(sources: readonly KeySource[], token: UnverifiedToken): string {
  const ofIssuer = sources.filter((source) => hasIssuer(source, token))
  if (ofIssuer.length === 0)
    return otherClaim(
      'issuer',
      token.issuer,
      sources.flatMap(({ issuers }) => issuers ?? []),
    )
  const ofAudience = ofIssuer.filter((source) => hasAudience(source, token))
  if (ofAudience.length === 0)
    return otherClaim(
      'audience',
      token.audiences,
      ofIssuer.flatMap(({ audiences }) => audiences ?? []),
    )
  return ofAudience.some(({ isShared }) => isShared === token.alg.startsWith('HS'))
    ? 'the token lacks the `claims` of every key'
    : `no key is configured for the algorithm ${quotedClaim(token.alg)}`
}

function isSourceFor(source: KeySource, token: UnverifiedToken): boolean {
  const { alg, claims, header } = token
  if (source.isShared !== alg.startsWith('HS')) return false
  // Another source may have keys of the same issuer for other audiences.
  if (!hasIssuer(source, token) || !hasAudience(source, token)) return false
  const wanted = Object.entries(source.claims ?? {})
  return wanted.every(([name, value]) => (claims[name] ?? header[name]) === value)
}

function hasIssuer({ issuers }: KeySource, { issuer }: UnverifiedToken): boolean {
  return issuers === null || (issuer !== null && issuers.includes(issuer))
}

function hasAudience(source: KeySource, { audiences }: UnverifiedToken): boolean {
  return source.audiences?.some((each) => audiences.includes(each)) ?? true
}

/** `unknown`: the source has no such key, and cannot be loaded again now. */
function* keysFor(source: KeySource, token: UnverifiedToken): Steps<FoundKeys | 'unknown'> {
  const loads = source.document?.loads ?? 0
  const all = source.find()
  const found = select(all instanceof Promise ? yield all : all, token)
  if (source.findNewer === null || typeof found === 'string' || found.length > 0) return found
  const newer = select(yield source.findNewer(loads), token)
  return typeof newer === 'string' ? 'unknown' : newer
}

function* isSignedBy(sources: readonly KeySource[], token: UnverifiedToken): Steps<boolean> {
  for (const source of sources) {
    const all = source.find()
    const keys = select(all instanceof Promise ? yield all : all, token)
    if (typeof keys !== 'string' && keys.some(({ key }) => verifySignature(token, key) !== false))
      return true
  }
  return false
}

function select(found: FoundKeys, { alg, kid }: UnverifiedToken): FoundKeys {
  if (typeof found === 'string') return found
  const isCandidate = (key: TokenKey): boolean =>
    isKeyFor(key, alg) && (kid === null || key.kid === null || key.kid === kid)
  return found.filter(isCandidate).slice(0, TOKEN_KEYS_TRIED_MAX)
}

/** `isSourceFor` has already checked the issuer, and the audiences of the source. */
function verifyClaims(
  token: UnverifiedToken,
  source: KeySource,
  given: VerifyOptions,
): TokenVerification {
  const { claims, header } = token
  const { rules, nowMs } = given
  const fault = faultOfClaims(token, source.audiences ?? rules.audiences, rules)
  if (fault !== null) return invalid(fault)
  const outdated = checkLifetime(claims, given)
  if (outdated !== null) return outdated
  const untimely = faultOfTimes(claims, rules, nowMs)
  if (untimely !== null) return invalid(untimely)
  const owned = source.consumer === undefined ? claims : { ...claims, [KEY_OWNER]: source.consumer }
  return { type: 'good', claims: owned, headerType: header['typ'] }
}

const TIMES = ['iat', 'nbf', 'exp']

function faultOfClaims(
  { claims, header: { typ }, audiences }: UnverifiedToken,
  accepted: readonly string[] | null,
  { maxAgeSeconds, needsExpiry, type }: TokenRules,
): string | null {
  if (type !== null && (typeof typ !== 'string' || mediaType(typ) !== mediaType(type)))
    return `the header typ of the token is not "${type}"`
  if (accepted !== null && !accepted.some((each) => audiences.includes(each)))
    return otherClaim('audience', claims['aud'], accepted)
  if (maxAgeSeconds !== null && claims['iat'] === undefined) return 'the token has no claim iat'
  if (needsExpiry && claims['exp'] === undefined) return 'the token has no claim exp'
  const malformed = TIMES.find(
    (name) => claims[name] !== undefined && parseSeconds(claims[name]) === null,
  )
  return malformed === undefined ? null : `the claim ${malformed} of the token is malformed`
}

/** RFC 7515 4.1.9. */
function mediaType(typ: string): string {
  return (typ.includes('/') ? typ : `application/${typ}`).toLowerCase()
}

/** RFC 7519 4.1.4 to 4.1.6. Null: the token is valid now. */
function checkLifetime(claims: Claims, { rules, nowMs }: VerifyOptions): TokenVerification | null {
  const { maxAgeSeconds, skewSeconds } = rules
  const now = Math.floor(nowMs / 1_000)
  const notBefore = parseSeconds(claims['nbf']) ?? -Infinity
  if (notBefore > now + skewSeconds)
    return invalid(`the token is not valid before ${timeText(notBefore)}`)
  const expiry = parseSeconds(claims['exp']) ?? Infinity
  if (expiry <= now - skewSeconds)
    return { type: 'expired', reason: `the token expired at ${timeText(expiry)}` }
  const ageSeconds = now - (parseSeconds(claims['iat']) ?? now)
  if (maxAgeSeconds !== null && ageSeconds - skewSeconds > maxAgeSeconds)
    return { type: 'expired', reason: 'the token is older than maxAge' }
  return null
}

/** Rejects a token issued in the future (forged, or from an issuer with a wrong clock), and one that expires too late. */
function faultOfTimes(
  claims: Claims,
  { skewSeconds, expiresWithinSeconds }: TokenRules,
  nowMs: number,
): string | null {
  const latest = nowMs / 1_000 + skewSeconds
  const issuedAt = parseSeconds(claims['iat']) ?? 0
  if (issuedAt > latest)
    return `the token was issued in the future, at ${timeText(issuedAt)}: check the clocks`
  if (expiresWithinSeconds === undefined) return null
  const isSoon = (parseSeconds(claims['exp']) ?? Infinity) <= latest + expiresWithinSeconds
  return isSoon ? null : 'the token expires later than expiresWithin allows'
}
