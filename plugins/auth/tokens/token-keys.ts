import { createPublicKey, createSecretKey, type KeyObject } from 'node:crypto'
import { SHARED_KEY_BYTES_MIN } from './bounds.ts'

/** Keys accepted from one URL. @limit Authentication */
const REMOTE_KEYS_MAX = 256

/** A key that verifies tokens. */
export type TokenKey = {
  readonly kid: string | null
  /** The only algorithm that the key may be used with. Null: any that fits the type of key. */
  readonly algorithm: string | null
  readonly key: KeyObject
}

/** Reads a PEM public key, or the key of a PEM certificate. */
export function keyOfPem(pem: string, kid: string | undefined): TokenKey {
  return { kid: kid ?? null, algorithm: null, key: createPublicKey(pem) }
}

/** Creates the key for a shared secret. Null if it is empty. */
export function keyOfSecret(
  text: string,
  encoding: 'utf8' | 'base64' | 'hex',
  kid: string | undefined,
): { readonly key: TokenKey; readonly isShort: boolean } | null {
  const bytes = Buffer.from(text, encoding)
  if (bytes.length === 0) return null
  const isShort = bytes.length < SHARED_KEY_BYTES_MIN
  return { key: { kid: kid ?? null, algorithm: null, key: createSecretKey(bytes) }, isShort }
}

/**
 * Reads the public key of a JWK (RFC 7517). Null if it is invalid or not for signatures. Symmetric keys are refused: a
 * published key must not be able to sign.
 */
export function keyOfJwk(jwk: unknown): TokenKey | null {
  if (jwk === null || typeof jwk !== 'object') return null
  const { kty, use, key_ops: operations, kid, alg, d } = jwk as Readonly<Record<string, unknown>>
  if (kty === 'oct' || d !== undefined) return null
  if (use !== undefined && use !== 'sig') return null
  if (Array.isArray(operations) && !operations.includes('verify')) return null
  try {
    return {
      kid: typeof kid === 'string' ? kid : null,
      algorithm: typeof alg === 'string' ? alg : null,
      key: createPublicKey({ key: { ...jwk }, format: 'jwk' }),
    }
  } catch {
    return null
  }
}

/**
 * Returns the usable keys of a JWK set. Also accepts certificates by key id, {kid: PEM}, as some issuers publish them.
 * Throws for anything else.
 */
export function keysOfSet(set: unknown): readonly TokenKey[] {
  if (set === null || typeof set !== 'object') throw new Error('no JWK set')
  const keys = 'keys' in set ? set.keys : null
  if (!Array.isArray(keys)) return keysOfCertificates(set)
  return keys
    .slice(0, REMOTE_KEYS_MAX)
    .map(keyOfJwk)
    .filter((key) => key !== null)
}

function keysOfCertificates(set: object): readonly TokenKey[] {
  const pems = Object.entries(set).slice(0, REMOTE_KEYS_MAX)
  if (pems.length === 0 || !pems.every(([, pem]) => isCertificate(pem))) {
    throw new Error('no JWK set')
  }
  return pems.map(([kid, pem]) => keyOfPem(String(pem), kid))
}

function isCertificate(value: unknown): boolean {
  return typeof value === 'string' && value.startsWith('-----BEGIN CERTIFICATE-----')
}

/** Whether two lists have the same keys in the same order. */
export function areSameKeys(a: readonly TokenKey[], b: readonly TokenKey[]): boolean {
  return (
    a.length === b.length &&
    a.every((key, at) => {
      const other = b[at]
      if (other === undefined) return false
      return key.kid === other.kid && key.algorithm === other.algorithm && key.key.equals(other.key)
    })
  )
}

/** Node creates the details of a key anew each time that they are read. */
const ALGORITHMS = new WeakMap<KeyObject, readonly string[]>()

const CURVES: Readonly<Record<string, string>> = {
  ES256: 'prime256v1',
  ES384: 'secp384r1',
  ES512: 'secp521r1',
}

/**
 * Whether a key may be used with an algorithm. The type of key decides, never the token. Otherwise a public key could
 * be used as an HS secret (RFC 8725 2.1).
 */
export function isKeyFor({ key, algorithm }: TokenKey, wanted: string): boolean {
  if (algorithm !== null && algorithm !== wanted) return false
  const known = ALGORITHMS.get(key)
  if (known !== undefined) return known.includes(wanted)
  const algorithms = algorithmsFor(key)
  ALGORITHMS.set(key, algorithms)
  return algorithms.includes(wanted)
}

function algorithmsFor(key: KeyObject): readonly string[] {
  if (key.type === 'secret') return ['HS256', 'HS384', 'HS512']
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key
  if (type === 'rsa') return ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512']
  if (type === 'ec')
    return Object.keys(CURVES).filter((name) => CURVES[name] === details?.namedCurve)
  return type === 'ed25519' ? ['EdDSA', 'Ed25519'] : []
}
