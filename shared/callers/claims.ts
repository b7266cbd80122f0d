/** The claims of a token. */
export type Claims = Readonly<Record<string, unknown>> & { readonly [KEY_OWNER]?: string }

/** Marks claims with the Consumer that owns the key of their token. A token cannot contain a symbol. */
export const KEY_OWNER = Symbol('key owner')

/**
 * Returns a claim by its exact name, or else by a path into nested objects. Undefined if there is none, or if the issuer marks the
 * claim as unverified (OpenID Connect Core 5.1): users can enter any address.
 */
export function claimAt(claims: Claims, path: string): unknown {
  if (path === 'email' || path === 'phone_number') {
    const isVerified = claims[`${path}_verified`]
    if (isVerified === false || isVerified === 'false') return undefined
  }
  if (Object.hasOwn(claims, path)) return claims[path]
  if (!path.includes('.')) return undefined
  let value: unknown = claims
  for (const name of path.split('.')) {
    if (value === null || typeof value !== 'object' || !Object.hasOwn(value, name)) return undefined
    value = (value as Claims)[name]
  }
  return value
}

/** Like `claimAt`, for a claim used in access decisions. `email` counts only if it is known to be verified. */
export function verifiedClaimAt(
  claims: Claims,
  path: string,
  { trustEmail }: { readonly trustEmail?: boolean | undefined },
): unknown {
  const isUnverified = path === 'email' && claims['email_verified'] !== true && trustEmail !== true
  return isUnverified ? undefined : claimAt(claims, path)
}

/** Returns a claim as text, found like `claimAt`. Values other than text become JSON. Null if there is none. */
export function claimText(claims: Claims | null, path: string): string | null {
  const value = (claims === null ? null : claimAt(claims, path)) ?? null
  return typeof value === 'string' || value === null ? value : JSON.stringify(value)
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
export function wordsOf(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.split(' ').filter((word) => word !== '')
  return Array.isArray(value)
    ? value.filter((word): word is string => typeof word === 'string')
    : []
}

/** Returns a claim that is a number of seconds, or null. */
export function secondsOf(value: unknown): number | null {
  return typeof value === 'number' && Number.isFinite(value) ? value : null
}
