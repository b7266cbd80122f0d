import { randomBytes } from 'node:crypto'
import { formatToken, TOKEN_SECRET_BYTES } from '#shared/callers/token-text.ts'
import { openAuthority } from './authority.ts'

/**
 * Creates the token with which nodes found a cluster. The cluster authority is derived from its secret, so its holder
 * can issue any certificate of that cluster. Nothing is sent or stored.
 */
export async function makeFoundingToken(): Promise<string> {
  const seed = randomBytes(TOKEN_SECRET_BYTES)
  const { fingerprint } = await openAuthority(seed)
  const secret = seed.toString('base64url')
  return formatToken({ letter: 'f', name: 'founding', secret, fingerprint })
}
