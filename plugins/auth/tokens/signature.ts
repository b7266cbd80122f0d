// Verifies signatures on the worker's own thread. The thread pool costs twice the processor time, and cannot take turns by API.
import {
  constants,
  createHmac,
  hash,
  randomUUID,
  timingSafeEqual,
  verify,
  type KeyObject,
} from 'node:crypto'

/** Valid signatures that a worker remembers, for all APIs. Each takes 16 bytes. @limit Authentication */
const KNOWN_SIGNATURES_MAX = 256 * 1_024
const DIGEST_BYTES = 16
/** A digest can be in one of this many adjacent slots. */
const BUCKET_SLOTS = 4
/** RFC 7518 3.3 and 3.5. */
const RSA_BITS_MIN = 2_048

/** A signature, and the text that it covers, which includes the name of the algorithm. */
export type Signed = { readonly alg: string; readonly input: string; readonly signature: Buffer }

/** Digests of key, text and signature. What they state never changes, so they need no expiry. */
let known: Buffer | null = null
/** Secret, so that nobody can search for a token with the digest of another. */
const SALTS = new WeakMap<KeyObject, string>()

/** Whether a key has created a signature (RFC 7518 3). The key must have passed `isKeyFor`. `weak`: it is too short to be trusted. */
export function verifySignature(signed: Signed, key: KeyObject): boolean | 'weak' {
  const { alg, input, signature } = signed
  if (key.type === 'secret') {
    const expected = createHmac(`sha${alg.slice(2)}`, key)
      .update(input)
      .digest()
    return expected.length === signature.length && timingSafeEqual(expected, signature)
  }
  if ((key.asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_BITS_MIN) return 'weak'
  const digest = hash('sha256', `${saltOf(key)}${input}.${signature.toString('base64')}`, 'buffer')
  known ??= Buffer.alloc(KNOWN_SIGNATURES_MAX * DIGEST_BYTES)
  const bucket = digest.readUInt32LE(DIGEST_BYTES) % (KNOWN_SIGNATURES_MAX / BUCKET_SLOTS)
  const from = bucket * BUCKET_SLOTS * DIGEST_BYTES
  const to = from + BUCKET_SLOTS * DIGEST_BYTES
  for (let at = from; at < to; at += DIGEST_BYTES)
    if (digest.compare(known, at, at + DIGEST_BYTES, 0, DIGEST_BYTES) === 0) return true
  if (!verifyWithPublicKey(signed, key)) return false
  known.copyWithin(from + DIGEST_BYTES, from, to - DIGEST_BYTES)
  digest.copy(known, from, 0, DIGEST_BYTES)
  return true
}

function saltOf(key: KeyObject): string {
  const salt = SALTS.get(key) ?? randomUUID()
  SALTS.set(key, salt)
  return salt
}

function verifyWithPublicKey({ alg, input, signature }: Signed, key: KeyObject): boolean {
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
