import { isUtf8 } from 'node:buffer'
import type { Claims } from 'raftway/callers'
import type { SignedToken } from './signature.ts'

/** A token that has been parsed, but not verified. */
export type UnverifiedToken = SignedToken & {
  readonly header: Claims
  readonly claims: Claims
  readonly kid: string | null
  readonly issuer: string | null
  readonly audiences: readonly unknown[]
}

/** Base64url. Some issuers add padding, such as the load balancers of AWS. */
const COMPACT = /^([\w-]+={0,2})\.([\w-]+={0,2})\.([\w-]*={0,2})$/

/** Parses a JWT in the compact form (RFC 7515 7.1). Null: it is malformed. */
export function readToken(token: string): UnverifiedToken | null {
  const parts = COMPACT.exec(token)
  if (parts === null) return null
  const [, head = '', payload = '', tail = ''] = parts
  const [header, claims, signature] = [readObject(head), readObject(payload), decode(tail)]
  if (header === null || claims === null || signature === null) return null
  const { alg, kid } = header
  const { aud, iss } = claims
  if (typeof alg !== 'string') return null
  return {
    token,
    alg,
    input: token.slice(0, head.length + 1 + payload.length),
    signature,
    header,
    claims,
    kid: typeof kid === 'string' ? kid : null,
    issuer: typeof iss === 'string' ? iss : null,
    audiences: Array.isArray(aud) ? aud : aud === undefined ? [] : [aud],
  }
}

/** Whether the header requires an extension (RFC 7515 4.1.11). `b64: true` is the only one that changes nothing (RFC 7797 3). */
export function needsExtension({ crit, b64 }: Claims): boolean {
  if (crit === undefined) return false
  return !(Array.isArray(crit) && crit.length === 1 && crit[0] === 'b64' && b64 === true)
}

function readObject(part: string): Claims | null {
  const bytes = decode(part)
  if (bytes === null || !isUtf8(bytes)) return null
  try {
    const value: unknown = JSON.parse(bytes.toString())
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value)
    return isObject ? (value as Claims) : null
  } catch {
    return null
  }
}

/** Node would ignore a last character that completes no byte, and wrong padding. */
function decode(part: string): Buffer | null {
  const isComplete = part.endsWith('=') ? part.length % 4 === 0 : part.length % 4 !== 1
  return isComplete ? Buffer.from(part, 'base64url') : null
}
