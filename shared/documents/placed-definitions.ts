import { definitionKey } from '../definitions/changes.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'
import type { Issue } from '../base/errors.ts'
import type { CompileIssue } from '../routing/types.ts'

/** An error in an input file. `place` is `file:line:column`, or only the file if the line is unknown. */
export type PlacedIssue = Issue & { readonly place: string }

/** A valid definition from a file. */
export type PlacedDefinition = {
  readonly definition: DefinitionInput
  /**
   * Returns `file:line:column` of the part at a dotted path (`spec.routes.0`). The empty path is the definition itself.
   */
  readonly place: (path: string) => string
}

/** Reports each definition that occurs twice, with both locations. */
export function findRepeats(placed: readonly PlacedDefinition[]): readonly string[] {
  const first = new Map<string, PlacedDefinition>()
  const repeats: string[] = []
  for (const item of placed) {
    const key = definitionKey(item.definition.kind, item.definition.name)
    const earlier = first.get(key)
    if (earlier === undefined) first.set(key, item)
    else repeats.push(`${key} comes twice: ${earlier.place('')} and ${item.place('')}`)
  }
  return repeats
}

/** Adds input file locations to the compiler's issues. */
export function placeIssues(
  issues: readonly CompileIssue[],
  placed: readonly PlacedDefinition[],
): readonly PlacedIssue[] {
  const byKey = new Map(
    placed.map((item) => [definitionKey(item.definition.kind, item.definition.name), item]),
  )
  return issues.map(({ kind, name, path, message }) => {
    const key = definitionKey(kind, name)
    return { place: byKey.get(key)?.place(path) ?? key, path, message }
  })
}
