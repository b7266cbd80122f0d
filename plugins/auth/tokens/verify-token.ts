import { decodeJwt, decodeProtectedHeader, errors, jwtVerify, type JWTVerifyOptions } from 'jose'
import { KEY_OWNER, type Claims } from '../../../shared/callers/claims.ts'
import { otherClaim, quotedClaim, secondsOf, timeText } from './claim-values.ts'
import { withUrlsBelow } from './resource-urls.ts'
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
export type Verified =
  /** `headerType`: `typ` of the header. */
  | { readonly type: 'good'; readonly claims: Claims; readonly headerType: unknown }
  /**
   * `unavailable`: the keys cannot be loaded now. `unusable`: a Secret that the token may be signed with is missing.
   */
  | { readonly type: 'expired' | 'invalid' | 'unavailable' | 'unusable'; readonly reason: string }

function invalid(reason: string): Verified {
  return { type: 'invalid', reason }
}

type Wanted = { readonly alg: string; readonly kid: string | null }

/**
 * Verifies the signature of a token with the keys of its issuer, then its claims (RFC 7519 7.2, RFC 8725). Never
 * rejects because of a token.
 */
export async function verifyToken(
  token: string,
  listed: readonly KeySource[],
  { rules: given, nowMs }: { readonly rules: TokenRules; readonly nowMs: number },
): Promise<Verified> {
  const read = readUnverified(token)
  if (read === null) return invalid('the token is not a well-formed JWT')
  const { alg } = read
  const widen = <T extends Pick<TokenRules, 'audiences'>>(holder: T): T =>
    given.allowsUrlsBelow === true && holder.audiences !== null
      ? { ...holder, audiences: withUrlsBelow(holder.audiences, read.audiences) }
      : holder
  const [rules, sources] = [widen(given), listed.map(widen)]
  if (alg === 'none' || rules.algorithms?.has(alg) === false)
    return invalid(`the algorithm ${quotedClaim(alg)} is not allowed`)
  let failure: Verified | null = null
  let refusal: string | null = null
  for (const source of sources) {
    if (!isSourceFor(source, read)) continue
    refusal ??= `the issuer has no key with the id ${quotedClaim(read.kid)} for the algorithm ${quotedClaim(alg)}`
    const keys = await keysFor(source, read)
    if (keys === 'unknown') {
      // The issuer may have published the key since the last load, unless it is another issuer's.
      const others = sources.filter((other) => other !== source && !isSourceFor(other, read))
      if (!(await isSignedBy(others, token, read)))
        failure = withoutKeys(source, 'unavailable', read)
      continue
    }
    if (typeof keys === 'string') {
      failure = withoutKeys(source, keys, read)
      continue
    }
    if (keys.length > 0) refusal = 'the signature does not match any key of the issuer'
    const options = verifyOptions(source, rules, { alg, nowMs })
    for (const { key } of keys) {
      const verified = await tryKey(token, key, options)
      if (verified === null) continue
      if (verified.type !== 'good') return verified
      const untimely = faultOfTimes(verified.claims, rules, nowMs)
      if (untimely !== null) return invalid(untimely)
      if (source.consumer === undefined) return verified
      return { ...verified, claims: { ...verified.claims, [KEY_OWNER]: source.consumer } }
    }
  }
  return failure ?? invalid(refusal ?? whyNoSource(sources, read))
}

function withoutKeys(
  { document }: KeySource,
  type: 'unavailable' | 'unusable',
  { kid }: Wanted,
): Verified {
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
function whyNoSource(sources: readonly KeySource[], token: Wanted & Addressed): string {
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

/** The issuer and audiences of a token. */
type Addressed = {
  readonly issuer: string | null
  readonly audiences: readonly unknown[]
  readonly header: Claims
  readonly claims: Claims
}

function isSourceFor(source: KeySource, token: Wanted & Addressed): boolean {
  const { alg, claims, header } = token
  if (source.isShared !== alg.startsWith('HS')) return false
  // Another source may have keys of the same issuer for other audiences.
  if (!hasIssuer(source, token) || !hasAudience(source, token)) return false
  const wanted = Object.entries(source.claims ?? {})
  return wanted.every(([name, value]) => (claims[name] ?? header[name]) === value)
}

function hasIssuer({ issuers }: KeySource, { issuer }: Addressed): boolean {
  return issuers === null || (issuer !== null && issuers.includes(issuer))
}

function hasAudience(source: KeySource, { audiences }: Addressed): boolean {
  return source.audiences?.some((each) => audiences.includes(each)) ?? true
}

/** Reads the unverified parts that are needed to find the key. */
function readUnverified(token: string): (Wanted & Addressed) | null {
  try {
    const header = decodeProtectedHeader(token)
    const { alg, kid } = header
    if (typeof alg !== 'string') return null
    const claims = decodeJwt(token)
    const { aud, iss } = claims
    return {
      alg,
      header,
      claims,
      kid: typeof kid === 'string' ? kid : null,
      issuer: typeof iss === 'string' ? iss : null,
      audiences: Array.isArray(aud) ? aud : aud === undefined ? [] : [aud],
    }
  } catch {
    return null
  }
}

/** `unknown`: the source has no such key, and cannot be loaded again now. */
async function keysFor(source: KeySource, wanted: Wanted): Promise<FoundKeys | 'unknown'> {
  const loads = source.document?.loads ?? 0
  const found = select(await source.find(), wanted)
  if (source.findNewer === null || typeof found === 'string' || found.length > 0) return found
  const newer = select(await source.findNewer(loads), wanted)
  return typeof newer === 'string' ? 'unknown' : newer
}

async function isSignedBy(
  sources: readonly KeySource[],
  token: string,
  wanted: Wanted,
): Promise<boolean> {
  for (const source of sources) {
    const keys = select(await source.find(), wanted)
    for (const { key } of typeof keys === 'string' ? [] : keys) {
      if ((await tryKey(token, key, { algorithms: [wanted.alg] })) !== null) return true
    }
  }
  return false
}

function select(found: FoundKeys, { alg, kid }: Wanted): FoundKeys {
  if (typeof found === 'string') return found
  const isCandidate = (key: TokenKey): boolean =>
    isKeyFor(key, alg) && (kid === null || key.kid === null || key.kid === kid)
  return found.filter(isCandidate).slice(0, TOKEN_KEYS_TRIED_MAX)
}

function verifyOptions(
  { audiences: ofSource, issuers }: KeySource,
  { audiences: ofAll, skewSeconds, maxAgeSeconds, needsExpiry, type }: TokenRules,
  { alg, nowMs }: { readonly alg: string; readonly nowMs: number },
): JWTVerifyOptions {
  const audiences = ofSource ?? ofAll
  return {
    algorithms: [alg],
    currentDate: new Date(nowMs),
    clockTolerance: skewSeconds,
    requiredClaims: needsExpiry ? ['exp'] : [],
    ...(issuers === null ? {} : { issuer: [...issuers] }),
    ...(audiences === null ? {} : { audience: [...audiences] }),
    ...(maxAgeSeconds === null ? {} : { maxTokenAge: maxAgeSeconds }),
    ...(type === null ? {} : { typ: type }),
  }
}

/** Returns null if the signature does not match this key: another one may match. */
async function tryKey(
  token: string,
  key: TokenKey['key'],
  options: JWTVerifyOptions,
): Promise<Verified | null> {
  try {
    const { payload, protectedHeader } = await jwtVerify(token, key, options)
    return { type: 'good', claims: payload, headerType: protectedHeader.typ }
  } catch (error) {
    if (error instanceof errors.JWSSignatureVerificationFailed) return null
    if (error instanceof errors.JWTExpired) {
      const reason =
        error.claim === 'exp'
          ? `the token expired at ${timeText(error.payload.exp)}`
          : 'the token is older than maxAgeSeconds'
      return { type: 'expired', reason }
    }
    if (error instanceof errors.JWTClaimValidationFailed)
      return invalid(faultOfClaim(error, options))
    // The messages of the library may quote the token's header.
    return invalid(
      `the token cannot be verified (${error instanceof errors.JOSEError ? error.code : 'the key does not fit its algorithm'})`,
    )
  }
}

function faultOfClaim(
  { claim, payload, reason }: errors.JWTClaimValidationFailed,
  { audience = [], typ }: JWTVerifyOptions,
): string {
  if (claim === 'aud') return otherClaim('audience', payload.aud, [audience].flat())
  if (claim === 'typ') return `the header typ of the token is not "${typ}"`
  if (reason === 'missing') return `the token has no claim ${claim}`
  if (reason !== 'check_failed') return `the claim ${claim} of the token is malformed`
  return claim === 'nbf'
    ? `the token is not valid before ${timeText(payload.nbf)}`
    : `the claim ${claim} of the token is not acceptable`
}

/** Rejects a token issued in the future (forged, or from an issuer with a wrong clock), and one that expires too late. */
function faultOfTimes(
  claims: Claims,
  { skewSeconds, expiresWithinSeconds }: TokenRules,
  nowMs: number,
): string | null {
  const latest = nowMs / 1_000 + skewSeconds
  const issuedAt = secondsOf(claims['iat']) ?? 0
  if (issuedAt > latest)
    return `the token was issued in the future, at ${timeText(issuedAt)}: check the clocks`
  if (expiresWithinSeconds === undefined) return null
  const isSoon = (secondsOf(claims['exp']) ?? Infinity) <= latest + expiresWithinSeconds
  return isSoon ? null : 'the token expires later than expiresWithinSeconds allows'
}
