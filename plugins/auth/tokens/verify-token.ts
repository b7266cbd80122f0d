import { decodeJwt, decodeProtectedHeader, errors, jwtVerify, type JWTVerifyOptions } from 'jose'
import { KEY_OWNER, type Claims } from '../../../shared/callers/claims.ts'
import { secondsOf } from './claim-values.ts'
import { isKeyFor, type TokenKey } from './token-keys.ts'
import type { FoundKeys, KeySource } from './token-sources.ts'

/** Keys that we try for a token that does not identify its key. */
const TOKEN_KEYS_TRIED_MAX = 16

/** The requirements for a token. */
export type TokenRules = {
  /** Null: every algorithm that fits the type of key. */
  readonly algorithms: ReadonlySet<string> | null
  readonly audiences: readonly string[] | null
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
  | { readonly type: 'expired' | 'invalid' | 'unavailable' | 'unusable' }

const INVALID: Verified = { type: 'invalid' }

type Wanted = { readonly alg: string; readonly kid: string | null }

/**
 * Verifies the signature of a token with the keys of its issuer, then its claims (RFC 7519 7.2, RFC 8725). Never
 * rejects because of a token.
 */
export async function verifyToken(
  token: string,
  sources: readonly KeySource[],
  { rules, nowMs }: { readonly rules: TokenRules; readonly nowMs: number },
): Promise<Verified> {
  const read = readUnverified(token)
  if (read === null) return INVALID
  const { alg } = read
  if (alg === 'none' || rules.algorithms?.has(alg) === false) return INVALID
  let failure: 'invalid' | 'unavailable' | 'unusable' = 'invalid'
  for (const source of sources) {
    if (!isSourceFor(source, read)) continue
    const keys = await keysFor(source, read)
    if (keys === 'unknown') {
      // The issuer may have published the key since the last load, unless it is another issuer's.
      const others = sources.filter((other) => other !== source && !isSourceFor(other, read))
      if (!(await isSignedBy(others, token, read))) failure = 'unavailable'
      continue
    }
    if (typeof keys === 'string') {
      failure = keys
      continue
    }
    const options = verifyOptions(source, rules, { alg, nowMs })
    for (const { key } of keys) {
      const verified = await tryKey(token, key, options)
      if (verified === null) continue
      if (verified.type !== 'good') return verified
      if (!hasGoodTimes(verified.claims, rules, nowMs)) return INVALID
      if (source.consumer === undefined) return verified
      return { ...verified, claims: { ...verified.claims, [KEY_OWNER]: source.consumer } }
    }
  }
  return { type: failure }
}

/** The issuer and audiences of a token. */
type Addressed = {
  readonly issuer: string | null
  readonly audiences: readonly unknown[]
  readonly header: Claims
  readonly claims: Claims
}

function isSourceFor(source: KeySource, token: Wanted & Addressed): boolean {
  const { alg, audiences, claims, header, issuer } = token
  if (source.isShared !== alg.startsWith('HS')) return false
  if (source.issuers !== null && (issuer === null || !source.issuers.includes(issuer))) return false
  // Another source may have keys of the same issuer for other audiences.
  if (source.audiences?.some((each) => audiences.includes(each)) === false) return false
  const wanted = Object.entries(source.claims ?? {})
  return wanted.every(([name, value]) => (claims[name] ?? header[name]) === value)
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
    return error instanceof errors.JWTExpired ? { type: 'expired' } : INVALID
  }
}

/** Rejects a token issued in the future (forged, or from an issuer with a wrong clock), and one that expires too late. */
function hasGoodTimes(
  claims: Claims,
  { skewSeconds, expiresWithinSeconds }: TokenRules,
  nowMs: number,
): boolean {
  const latest = nowMs / 1_000 + skewSeconds
  if ((secondsOf(claims['iat']) ?? 0) > latest) return false
  if (expiresWithinSeconds === undefined) return true
  return (secondsOf(claims['exp']) ?? Infinity) <= latest + expiresWithinSeconds
}
