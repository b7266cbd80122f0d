import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import type { TranslatedDefinition } from './output.ts'

/** Leaves out the Secrets that no definition uses. */
export function withSecretGroups(
  definitions: ReadonlyMap<string, TranslatedDefinition>,
): ReadonlyMap<string, TranslatedDefinition> {
  if (!definitions.values().some(({ kind }) => kind === 'Secret')) return definitions
  const used = new Set([...definitions.values()].flatMap(readable).flatMap(referencedKeys))
  return new Map(
    [...definitions].filter(
      ([, { kind, name }]) => kind !== 'Secret' || used.has(`Secret/${name}`),
    ),
  )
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
