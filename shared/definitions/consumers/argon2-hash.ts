import type { Argon2Parameters } from 'node:crypto'

/** Memory cost of a password hash. RFC 9106 recommends 64 MiB and 3 passes for constrained environments. @limit Authentication */
export const ARGON2_MEMORY_KIB_MAX = 256 * 1_024
export const ARGON2_PASSES_MAX = 16
export const ARGON2_LANES_MAX = 16

/** A password hash: argon2id, version 1.3. */
export type Argon2Hash = {
  readonly memoryKib: number
  readonly passes: number
  readonly lanes: number
  readonly salt: Buffer
  readonly tag: Buffer
}

/** Parameters for argon2id from OWASP's Password Storage Cheat Sheet: about 20 ms on one core, and 19 MiB. */
const USUAL = { memory: 19_456, passes: 2, parallelism: 1, tagLength: 32 } as const

export const ARGON2_SALT_BYTES = 16

/** Returns the arguments for `argon2` of node:crypto, and how to write its result as a PHC string. */
export function argon2Call(
  password: string,
  nonce: Buffer,
): { readonly parameters: Argon2Parameters; readonly write: (tag: Buffer) => string } {
  const { memory, passes, parallelism } = USUAL
  return {
    parameters: { ...USUAL, message: password, nonce },
    write: (tag) =>
      `$argon2id$v=19$m=${memory},t=${passes},p=${parallelism}$${bare(nonce)}$${bare(tag)}`,
  }
}

/** Base64 without padding, as PHC strings use it. */
function bare(bytes: Buffer): string {
  return bytes.toString('base64').replace(/=+$/, '')
}

const PHC =
  /^\$argon2id\$v=19\$m=([0-9]{1,7}),t=([0-9]{1,3}),p=([0-9]{1,3})\$([A-Za-z0-9+/]{11,86})\$([A-Za-z0-9+/]{22,86})$/

/**
 * Parses a hash in PHC form: `$argon2id$v=19$m=19456,t=2,p=1$salt$tag`. Returns null if the text is malformed or the
 * hash costs more than the ARGON2 limits allow.
 */
export function parseArgon2Hash(text: string): Argon2Hash | null {
  const found = PHC.exec(text)
  if (found === null) return null
  const [memoryKib = 0, passes = 0, lanes = 0] = found.slice(1, 4).map(Number)
  const isBounded =
    memoryKib <= ARGON2_MEMORY_KIB_MAX &&
    passes >= 1 &&
    passes <= ARGON2_PASSES_MAX &&
    lanes >= 1 &&
    lanes <= ARGON2_LANES_MAX &&
    // RFC 9106 3.1.
    memoryKib >= 8 * lanes
  if (!isBounded) return null
  const [salt, tag] = found.slice(4).map((text64) => Buffer.from(text64, 'base64'))
  return salt === undefined || tag === undefined ? null : { memoryKib, passes, lanes, salt, tag }
}
