import { declarationOf } from '../../shared/plugins/declared.ts'
import { FEATURES } from '../../shared/features.ts'
import { KINDS, type DefinitionInput, type KindSpec } from '../../shared/definitions/kinds.ts'

/**
 * The feature level that a node or gateway needs to understand a definition: the highest of its kind and its plugins.
 * A release that adds a field to an existing kind or plugin must check for that field here.
 */
export function levelOfDefinition(definition: DefinitionInput): number {
  const { since = 'base' }: KindSpec = KINDS[definition.kind]
  return pluginsOf(definition).reduce<number>(
    (level, name) => Math.max(level, FEATURES[declarationOf(name)?.since ?? 'base']),
    FEATURES[since],
  )
}

function pluginsOf({ kind, spec }: DefinitionInput): readonly string[] {
  if (kind === 'Defaults') return Object.keys(spec.plugins ?? {})
  if (kind !== 'Api') return []
  return [spec, ...spec.routes].flatMap(({ plugins = {} }) => Object.keys(plugins))
}
