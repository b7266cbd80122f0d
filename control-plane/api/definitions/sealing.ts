import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import { pairFault } from '#shared/definitions/certificate-checks.ts'
import {
  holdsRedacted,
  mayHoldSecrets,
  sealDefinition,
  withOpenSecrets,
  type SealedDefinition,
} from '../../access/seal-definition.ts'
import { createHashRedactor } from '../../access/shown-hashes.ts'
import type { ApiContext } from '../context.ts'

/**
 * Seals the secrets of definitions before they are proposed, on the leader. Returns definitions without secrets
 * unchanged. Throws INVALID_DEFINITION or SEAL_KEY_MISSING with all issues, at the paths from `placeOf`.
 */
export async function sealAll(
  api: Pick<ApiContext, 'plane' | 'bounds' | 'sealKeys'>,
  definitions: readonly DefinitionInput[],
  placeOf: (at: number) => string,
): Promise<DefinitionInput[]> {
  // Redacted secrets must refer to the latest state, which a new leader may not have applied yet.
  if (definitions.some((each) => mayHoldSecrets(each) && holdsRedacted(each))) {
    await api.plane.node.readBarrier(api.bounds.catchUpMs)
  }
  const issues: Issue[] = []
  const mark = createHashRedactor(api.plane.state.access)
  let isKeyMissing = false
  const sealed = definitions.map((definition, at) => {
    if (!mayHoldSecrets(definition)) return definition
    const current = api.plane.state.get(definition.kind, definition.name)
    const result = checked(api, sealDefinition(definition, { keys: api.sealKeys, current, mark }))
    if (result.ok) return result.definition
    isKeyMissing ||= result.isKeyMissing
    issues.push(...placed(result, placeOf(at)))
    return definition
  })
  if (issues.length > 0) throw sealingFailed(issues, isKeyMissing)
  return sealed
}

/** Checks a Certificate with its key, which the schema cannot do if the key arrived sealed or redacted. */
function checked(
  { sealKeys }: Pick<ApiContext, 'sealKeys'>,
  sealed: SealedDefinition,
): SealedDefinition {
  if (!sealed.ok || sealed.definition.kind !== 'Certificate') return sealed
  const { spec } = withOpenSecrets(sealed.definition, sealKeys)
  const fault = typeof spec.key === 'string' ? pairFault(spec.certificate ?? '', spec.key) : null
  if (fault !== null)
    return { ok: false, isKeyMissing: false, issues: [{ ...fault, path: `spec.${fault.path}` }] }
  return sealed
}

/** The issues of a definition, with their paths in the request. */
export function placed(
  result: Extract<SealedDefinition, { ok: false }>,
  place: string,
): readonly Issue[] {
  return result.issues.map(({ path, message }) => ({
    path: place === '' ? path : `${place}.${path}`,
    message,
  }))
}

/** The error for secrets that cannot be sealed. */
export function sealingFailed(issues: readonly Issue[], isKeyMissing: boolean): RaftwayError {
  const [first] = issues
  const where = first === undefined ? '' : `: ${first.path} ${first.message}`
  const code = isKeyMissing ? 'SEAL_KEY_MISSING' : 'INVALID_DEFINITION'
  return new RaftwayError(code, `A secret cannot be stored${where}.`, {
    issues: issues.slice(0, ISSUES_MAX),
  })
}
