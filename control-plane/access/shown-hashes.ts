import { createHmac } from 'node:crypto'
import type { MarkOfHash } from './redact.ts'

/** Shown for every hash until the cluster has a secret. No real hash has this mark. */
const NO_MARK = '0'.repeat(32)

/**
 * Returns the function that redacts hashes of keys and passwords for callers who may not write Consumers. The marks
 * depend on a secret of the cluster. With public marks, keys could be guessed as easily as from the hashes.
 */
export function createHashRedactor(access: { readonly clusterSecret: string } | null): MarkOfHash {
  if (access === null) return () => NO_MARK
  const { clusterSecret } = access
  return (hash) =>
    createHmac('sha256', clusterSecret)
      .update('raftway shown hash\0')
      .update(hash)
      .digest('hex')
      .slice(0, NO_MARK.length)
}
