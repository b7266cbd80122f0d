// Verifies signatures on the worker's own thread. The thread pool costs twice the processor time, and cannot take turns by API.
import {
  constants,
  createHmac,
  hash,
  randomBytes,
  timingSafeEqual,
  verify,
  type KeyObject,
} from 'node:crypto'

/** Valid signatures that a worker remembers, for all APIs. Each takes 16 bytes. @limit Authentication */
const KNOWN_SIGNATURES_MAX = 256 * 1_024
/** Of 32 bits. */
const DIGEST_WORDS = 4
/** A digest can be in one of this many adjacent slots. */
const BUCKET_SLOTS = 4
/** RFC 7518 3.3 and 3.5. */
const RSA_BITS_MIN = 2_048

/** A token, and its parts. The signature covers `input`, which includes the name of the algorithm. */
export type SignedToken = {
  readonly token: string
  readonly alg: string
  readonly input: string
  readonly signature: Buffer
}

/** Digests of a key and a token that it has signed. That fact never changes, so they need no expiry. */
let known: Int32Array | null = null
/** Secret, so that nobody can search for a token with the digest of another. Only for keys that are long enough. */
const SALTS = new WeakMap<KeyObject, string>()

/** Whether a key has created a signature (RFC 7518 3). The key must have passed `isKeyFor`. `weak`: it is too short to be trusted. */
export function verifySignature(signed: SignedToken, key: KeyObject): boolean | 'weak' {
  const { alg, input, signature, token } = signed
  if (key.type === 'secret') {
    const expected = createHmac(`sha${alg.slice(2)}`, key)
      .update(input)
      .digest()
    return expected.length === signature.length && timingSafeEqual(expected, signature)
  }
  const salt = SALTS.get(key) ?? createSalt(key)
  if (salt === null) return 'weak'
  // A string costs far less than a Buffer.
  const digest = hash('sha256', salt + token, 'binary')
  const words = [0, 1, 2, 3].map((at) => wordAt(digest, at))
  const table = (known ??= new Int32Array(KNOWN_SIGNATURES_MAX * DIGEST_WORDS))
  const bucket = (wordAt(digest, DIGEST_WORDS) >>> 0) % (KNOWN_SIGNATURES_MAX / BUCKET_SLOTS)
  const from = bucket * BUCKET_SLOTS * DIGEST_WORDS
  const to = from + BUCKET_SLOTS * DIGEST_WORDS
  for (let slot = from; slot < to; slot += DIGEST_WORDS)
    if (words.every((word, at) => table[slot + at] === word)) return true
  if (!verifyWithPublicKey(signed, key)) return false
  table.copyWithin(from + DIGEST_WORDS, from, to - DIGEST_WORDS).set(words, from)
  return true
}

function createSalt(key: KeyObject): string | null {
  if ((key.asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_BITS_MIN) return null
  const salt = randomBytes(18).toString('base64')
  SALTS.set(key, salt)
  return salt
}

function wordAt(bytes: string, index: number): number {
  let word = 0
  for (let at = 4 * index; at < 4 * index + 4; at++) word = (word << 8) | bytes.charCodeAt(at)
  return word
}

function verifyWithPublicKey({ alg, input, signature }: SignedToken, key: KeyObject): boolean {
  const digest = alg.startsWith('Ed') ? null : `sha${alg.slice(2)}`
  const options = alg.startsWith('PS')
    ? {
        key,
        padding: constants.RSA_PKCS1_PSS_PADDING,
        saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
      }
    : { key, dsaEncoding: 'ieee-p1363' as const }
  try {
    return verify(digest, Buffer.from(input), options, signature)
  } catch {
    return false
  }
}
