import { definitionKey } from '#shared/definitions/changes.ts'
import type { Terminal } from '#shared/registry/command.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { describeLending, LENDING_REMEDY } from '#shared/routing/lent-credentials.ts'

/** APIs that get their own warning. The rest are counted. */
const WARNINGS_MAX = 10

/**
 * Warns about APIs that use a credential of the gateway for anonymous callers on every port. `before` is the config before the
 * write. An API is reported if it is among `written`, or if the write has opened it.
 */
export function warnOfLentCredentials(
  terminal: Terminal,
  before: readonly DefinitionInput[],
  {
    written,
    deleted,
  }: {
    readonly written: readonly DefinitionInput[]
    readonly deleted: readonly { readonly kind: string; readonly name: string }[]
  },
): void {
  const [earlier, own] = [byKey(before), byKey(written)]
  const config = new Map([...earlier, ...own])
  for (const { kind, name } of deleted) config.delete(definitionKey(kind, name))
  const warnings = [...config].flatMap(([key, api]) => {
    const [problem, old] = [describeLending(api, config), earlier.get(key)]
    if (problem === null) return []
    const isKnown = !own.has(key) && old !== undefined && describeLending(old, earlier) !== null
    return isKnown ? [] : `warning: ${problem}. ${LENDING_REMEDY}`
  })
  for (const warning of warnings.slice(0, WARNINGS_MAX)) terminal.log(warning)
  const more = warnings.length - WARNINGS_MAX
  if (more > 0) terminal.log(`warning: ${more} more APIs lend credentials to anonymous callers`)
}

function byKey(definitions: readonly DefinitionInput[]): Map<string, DefinitionInput> {
  return new Map(definitions.map((each) => [definitionKey(each.kind, each.name), each]))
}
