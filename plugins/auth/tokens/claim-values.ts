import { getClaim, type Claims } from 'raftway/callers'

/** Like `getClaim`, for a claim that decides about access. `email` counts only if it is known to be verified. */
export function verifiedClaimAt(
  claims: Claims,
  path: string,
  { trustEmail }: { readonly trustEmail?: boolean | undefined },
): unknown {
  const isUnverified = path === 'email' && claims['email_verified'] !== true && trustEmail !== true
  return isUnverified ? undefined : getClaim(claims, path)
}

/**
 * Whether a claim has the wanted value, or one of several. If `wanted` is an object, the claim must only exist. If the
 * claim is a list, one item must match.
 */
export function fitsClaim(value: unknown, wanted: unknown): boolean {
  if (value === undefined || value === null) return false
  if (Array.isArray(wanted)) return wanted.some((each) => fitsClaim(value, each))
  if (typeof wanted === 'object') return true
  return Array.isArray(value) ? value.includes(wanted) : value === wanted
}

/** Returns the words of a claim, which may be a list or a text with spaces (RFC 8693 4.2). */
export function splitClaim(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.split(' ').filter((word) => word !== '')
  return Array.isArray(value)
    ? value.filter((word): word is string => typeof word === 'string')
    : []
}

/** Returns a claim that is a number of seconds, else null. */
export function parseSeconds(value: unknown): number | null {
  return typeof value === 'number' && Number.isFinite(value) ? value : null
}

/** Clients choose the values of an unverified token, so a reason quotes only this much. */
const QUOTED_CHARS_MAX = 100

/** Quotes a claim that is not confidential, such as the issuer, for the reason of a refusal. */
export function quotedClaim(value: unknown): string {
  return JSON.stringify(value ?? null).slice(0, QUOTED_CHARS_MAX)
}

/** The reason for a token with another issuer or audience. */
export function otherClaim(name: string, value: unknown, accepted: readonly string[]): string {
  return `the ${name} of the token is ${quotedClaim(value)}, not ${[...new Set(accepted)].map(quotedClaim).join(' or ')}`
}

/** Formats a time of a token, which is in seconds since 1970. */
export function timeText(seconds: number | undefined): string {
  return new Date((seconds ?? Number.NaN) * 1_000).toJSON() ?? 'an invalid time'
}
