import { openSecret, sealSecret, type SealKeys } from '#shared/definitions/secrets/seal.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { SeedSeal } from './credential-files.ts'

/** The location that the sealed seed is bound to. */
const PLACE = { kind: 'Node', name: 'authority', path: 'seed' } as const

/**
 * Encrypts the authority's seed with the node's seal keys. Without keys, the seed is stored in plain text. A plain seed
 * is still readable after keys are added. It is encrypted at the next start, which writes it again. Throws
 * SEAL_KEY_MISSING.
 */
export function seedSeal(keys: SealKeys): SeedSeal {
  const [first] = keys
  return {
    seal(secret) {
      const text = Buffer.from(secret).toString('base64url')
      return first === undefined ? text : sealSecret(first, PLACE, text)
    },
    unseal(text) {
      if (!text.includes('.')) return Buffer.from(text, 'base64url')
      const opened = openSecret(keys, PLACE, text)
      if (opened.ok) return Buffer.from(opened.value, 'base64url')
      if (opened.reason === 'damaged') return new Uint8Array(0)
      const detail = `the cluster authority of this node is sealed with key ${opened.keyId}: provide that key with --seal-key`
      throw new RaftwayError('SEAL_KEY_MISSING', detail)
    },
  }
}
