import type { ProposedWrite } from '#control-plane/admission/rule.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { findAdoptingOptions } from './adoptions.ts'

const ADMIN_ONLY =
  'adopts keys, and only an admin may add or change `adopt`, or change the team, labels or groups of an API that has it: ' +
  'use the token of an admin, or remove `adopt`'

/**
 * Issues of a write by a caller who is not an admin. Adopted Consumers get what `adopt` grants, and the team, labels and groups of their API.
 * So such a caller may keep or remove a grant, but not change it.
 */
export function grantIssues({ changes, request }: ProposedWrite): readonly CompileIssue[] {
  if ((request.origin?.role ?? 'admin') === 'admin') return []
  return changes.flatMap(({ kind, name, before, after }) => {
    if (kind !== 'Api' && kind !== 'Defaults') return []
    const granted = listGrants(before?.value)
    const isKept = listGrants(after?.value).every((grant) => granted.includes(grant))
    return isKept ? [] : { kind, name, path: '', message: ADMIN_ONLY }
  })
}

/** Definitions are canonical, so equal settings give equal text. */
function listGrants(definition: DefinitionInput | undefined): readonly string[] {
  if (definition === undefined) return []
  const ofApi =
    definition.kind === 'Api' ? [definition.team, definition.labels, definition.spec.groups] : null
  return findAdoptingOptions(definition).map(({ adopt, emailVerified }) =>
    JSON.stringify([{ adopt, emailVerified }, ofApi]),
  )
}
