/** The claims of a token. */
export type Claims = Readonly<Record<string, unknown>> & {
  readonly [KEY_OWNER]?: string
}

/** Marks claims with the Consumer that owns the key of their token. A token cannot contain a symbol. */
export const KEY_OWNER = Symbol('key owner')

/**
 * Returns a claim by its exact name, or else by a path into nested objects. Undefined if there is none, or if the issuer marks the
 * claim as unverified (OpenID Connect Core 5.1): users can enter any address.
 */
export function getClaim(claims: Claims, path: string): unknown {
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

/** Returns a claim as text, found like `getClaim`. Values other than text become JSON. Null if there is none. */
export function getClaimText(claims: Claims | null, path: string): string | null {
  const value = (claims === null ? null : getClaim(claims, path)) ?? null
  return typeof value === 'string' || value === null ? value : JSON.stringify(value)
}
