import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { findGroupsNeedingSecrets } from '#shared/routing/groups/withheld-secrets.ts'
import type { TranslatedDefinition } from './output.ts'

/** Gives each Secret the groups of the Gateways whose routes use it, and leaves out those that none uses. */
export function withSecretGroups(
  definitions: ReadonlyMap<string, TranslatedDefinition>,
): ReadonlyMap<string, TranslatedDefinition> {
  const secrets = [...definitions].filter(([, { kind }]) => kind === 'Secret')
  if (secrets.length === 0) return definitions
  const needing = findGroupsNeedingSecrets([...definitions.values()].flatMap(readable))
  const result = new Map(definitions)
  for (const [key, secret] of secrets) {
    const groups = needing.get(secret.name)
    if (groups === undefined) result.delete(key)
    else result.set(key, { ...secret, spec: { ...secret.spec, groups } })
  }
  return result
}

/** Validating thousands of routes again would be slow. One whose references cannot be read is invalid, and is never written. */
function readable(translated: TranslatedDefinition): readonly DefinitionInput[] {
  const definition = translated as DefinitionInput // Only its references are read.
  try {
    referencedKeys(definition)
    return [definition]
  } catch {
    return []
  }
}
