import type { Definition } from '#shared/definitions/kinds.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import type { Issue } from '#shared/base/errors.ts'
import { withJsonDocuments } from '#shared/definitions/embedded/json-text.ts'
import { compileTable } from '#shared/routing/table.ts'
import type { ImportedDefinition } from './source.ts'

export type DefinitionIssue = Issue & { readonly kind: string; readonly name: string }

/** Imported definitions are immutable, and validating a large document takes seconds. */
const PARSED = new WeakMap<ImportedDefinition, Definition>()

/** Validates definitions as a node does. References and routes are checked only if every definition is valid on its own. */
export function validate(definitions: readonly ImportedDefinition[]): {
  readonly parsed: readonly Definition[]
  readonly issues: readonly DefinitionIssue[]
} {
  const issues: DefinitionIssue[] = []
  const parsed = definitions.flatMap((definition) => {
    const known = PARSED.get(definition)
    if (known !== undefined) return [known]
    const { kind, name, labels, spec } = definition
    // Documents may be YAML here, as in files that people write.
    const { value } = withJsonDocuments(
      labels === undefined ? { kind, name, spec } : { kind, name, labels, spec },
    )
    const result = parseDefinition(value)
    if (!result.ok) {
      issues.push(...result.issues.map((issue) => ({ ...issue, kind, name })))
      return []
    }
    const valid = withRevision(result.value, { revision: 1, createdRevision: 1 })
    PARSED.set(definition, valid)
    return [valid]
  })
  if (issues.length > 0) return { parsed, issues }
  const compiled = compileTable(parsed)
  return { parsed, issues: compiled.ok ? [] : compiled.issues }
}
