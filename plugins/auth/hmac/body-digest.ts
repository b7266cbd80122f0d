import { createHash, timingSafeEqual } from 'node:crypto'
import { readByteSequences } from './dictionary.ts'

const ALGORITHMS = { 'sha-512': 'sha512', 'sha-256': 'sha256' } as const

/** The digest of the body that the client has signed. */
export type ExpectedDigest = { readonly algorithm: 'sha256' | 'sha512'; readonly bytes: Buffer }

/**
 * Parses Content-Digest (RFC 9530) and returns the strongest known digest. Null if there is none, or if the field is
 * malformed.
 */
export function readContentDigest(field: string): ExpectedDigest | null {
  return strongest(readByteSequences(field))
}

/** Parses Digest (RFC 3230) in the same way. */
export function readDigest(field: string): ExpectedDigest | null {
  const digests = new Map<string, Buffer>()
  for (const item of field.split(',')) {
    const [name = ''] = item.split('=', 1)
    const value = item.slice(name.length + 1).trim()
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(value)) return null
    digests.set(name.trim().toLowerCase(), Buffer.from(value, 'base64'))
  }
  return strongest(digests)
}

function strongest(digests: ReadonlyMap<string, Buffer> | null): ExpectedDigest | null {
  for (const [name, algorithm] of Object.entries(ALGORITHMS)) {
    const bytes = digests?.get(name)
    if (bytes !== undefined) return { algorithm, bytes }
  }
  return null
}

/**
 * Verifies the digest of a body while it streams. The last byte is held back until the whole body was checked. So a
 * target never gets a complete body that differs from the signed one, and nothing else is buffered.
 */
export class BodyDigest {
  readonly #expected: ExpectedDigest
  readonly #hash: ReturnType<typeof createHash>
  readonly #held = Buffer.alloc(1)
  #isHolding = false

  constructor(expected: ExpectedDigest) {
    this.#expected = expected
    this.#hash = createHash(expected.algorithm)
  }

  /** Accepts a piece, and writes the bytes that may pass. Returns false to pause the sender. */
  pass(
    { bytes, from, to }: { readonly bytes: Buffer; readonly from: number; readonly to: number },
    write: (bytes: Buffer, from: number, to: number) => boolean,
  ): boolean {
    if (to <= from) return true
    this.#hash.update(bytes.subarray(from, to))
    // A copy, because the receiver may keep the buffer.
    const isFirstTaken = this.#isHolding ? write(Buffer.from(this.#held), 0, 1) : true
    this.#held[0] = bytes[to - 1] ?? 0
    this.#isHolding = true
    const isRestTaken = to - from > 1 ? write(bytes, from, to - 1) : true
    return isFirstTaken && isRestTaken
  }

  /**
   * Ends the body. If it is the signed one, writes the last byte and returns true; otherwise returns false. Call it
   * once.
   */
  finish(write: (bytes: Buffer, from: number, to: number) => boolean): boolean {
    const { bytes } = this.#expected
    const digest = this.#hash.digest()
    if (digest.length !== bytes.length || !timingSafeEqual(digest, bytes)) return false
    if (this.#isHolding) write(this.#held, 0, 1)
    return true
  }
}
