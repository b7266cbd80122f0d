import { hashPathsOf, secretPathsOf, type Definition } from '#shared/definitions/kinds.ts'
import { withoutManaged } from '#shared/definitions/managed.ts'
import {
  secretFingerprint,
  isSealed,
  mapSecrets,
} from '#shared/definitions/secrets/secret-values.ts'

/** Shown in place of a secret that was never sealed. No such value is ever stored. */
const UNSEALED = { redacted: '0'.repeat(32) }

/** Returns what is shown in place of a credential's hash: 32 hex digits, the same for the same hash. */
export type MarkOfHash = (hash: string) => string

/** Whether definitions of this kind may have fields that some callers must not see. */
export function holdsSecrets({ kind }: Pick<Definition, 'kind'>): boolean {
  return secretPathsOf(kind).length > 0 || hashPathsOf(kind).length > 0
}

/**
 * Returns the definition with its secrets redacted, and without managed contents. With `mark`, hashes of keys and passwords are redacted too. Returns
 * the same object if there is nothing to redact.
 */
export function redact<T extends Pick<Definition, 'kind' | 'spec'>>(
  stored: T,
  mark: MarkOfHash | null,
): T {
  const definition = asWritten(stored)
  const { kind } = definition
  const spec = mapSecrets(definition.spec, secretPathsOf(kind), (value) =>
    isSealed(value) ? { redacted: secretFingerprint(value) } : UNSEALED,
  )
  const shown =
    mark === null
      ? spec
      : mapSecrets(spec, hashPathsOf(kind), (hash) =>
          typeof hash === 'string' ? { redacted: mark(hash) } : hash,
        )
  return shown === definition.spec ? definition : { ...definition, spec: shown }
}

function asWritten<T extends Pick<Definition, 'kind' | 'spec'>>(stored: T): T {
  if (stored.kind !== 'StagedChange') return withoutManaged(stored)
  const { definition } = stored.spec as { readonly definition: Definition } // A deletion has no spec, and is not managed.
  const written = withoutManaged(definition)
  return written === definition
    ? stored
    : { ...stored, spec: { ...stored.spec, definition: written } }
}
