import { importTyk } from '../../tyk/import.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'

/** Imports files of Tyk, given as JSON by name. Returns the definitions as nodes check them. */
export function importFiles(
  files: Readonly<Record<string, unknown>>,
  options: { readonly keepErrors?: boolean; readonly defaults?: boolean } = {},
  document: (url: string) => unknown = () => undefined,
): readonly DefinitionInput[] {
  const { definitions } = importTyk({
    files: Object.entries(files).map(([name, json]) => ({ name, text: JSON.stringify(json) })),
    isFolder: true,
    read: () => undefined,
    document,
    env: {},
    options: { defaults: false, keepErrors: false, ...options },
  })
  return definitions.map(({ kind, name, spec }) => {
    const parsed = parseDefinition({ kind, name, spec })
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
    return parsed.value
  })
}
