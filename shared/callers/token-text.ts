import { hash } from 'node:crypto'
import { TOKEN_CHARS_MAX } from '../base/bounds.ts'

/** The purpose of a token: `t` calls the API, `j` enrols a node or gateway, `f` founds a cluster. */
export type TokenLetter = 't' | 'j' | 'f'

/** The parts of a token. Its text is `rwt_ci.<secret>.<fingerprint>`: users copy it, and clients send it as a bearer token. */
export type TokenText = {
  readonly letter: TokenLetter
  /** Name of the Token definition. */
  readonly name: string
  /** 32 bytes as 43 characters of base64url. */
  readonly secret: string
  /** Start of the fingerprint of the cluster authority's certificate. Empty without TLS. */
  readonly fingerprint: string
}

/** Random bytes in a token. */
export const TOKEN_SECRET_BYTES = 32

// A fingerprint never has the length of a secret, so a name with dots cannot be parsed in two ways.
const FORM =
  /^rw([tjf])_([a-z0-9](?:[a-z0-9.-]{0,61}[a-z0-9])?)\.([A-Za-z0-9_-]{43})(?:\.([0-9a-f]{32,64})?)?$/

/** Formats a token. Without a fingerprint it ends with the secret. */
export function formatToken({ letter, name, secret, fingerprint }: TokenText): string {
  return `rw${letter}_${name}.${secret}${fingerprint === '' ? '' : `.${fingerprint}`}`
}

/** Parses a token. Returns null for anything else. */
export function parseToken(text: string): TokenText | null {
  if (text.length > TOKEN_CHARS_MAX) return null
  const [, letter, name, secret, fingerprint = ''] = FORM.exec(text) ?? []
  if (name === undefined || secret === undefined) return null
  if (letter !== 't' && letter !== 'j' && letter !== 'f') return null
  return { letter, name, secret, fingerprint }
}

/**
 * Returns the stored hash of a secret: SHA-256 in hex. The secret has 256 random bits, so it needs neither salt nor a
 * slow hash.
 */
export function hashOfSecret(secret: string): string {
  return hash('sha256', secret, 'hex')
}
