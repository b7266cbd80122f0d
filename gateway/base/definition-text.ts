import { definitionKey } from '#shared/changes.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { membersOf, tryParseJson } from '#shared/text/json.ts'
import { detachText } from '#shared/detach.ts'

/** Kind and name of a definition. This version may not know the kind. */
export type DefinitionName = { readonly kind: Kind; readonly name: string }

// Start of a definition's canonical text. Kinds and names contain no characters that JSON would escape.
const HEAD = /^\{"kind":"([A-Za-z]{1,64})","name":"([a-z0-9](?:[a-z0-9.-]{0,61}[a-z0-9])?)"/

/** Returns kind and name from a definition's text, without parsing all of it. Null if the text is not a definition, or its name is invalid. */
export function nameOfText(text: string): DefinitionName | null {
  const head = HEAD.exec(text)
  if (head !== null) return named(head[1], head[2])
  const { kind, name } = membersOf(tryParseJson(text))
  if (typeof kind !== 'string' || typeof name !== 'string') return null
  return HEAD.test(JSON.stringify({ kind, name })) ? named(kind, name) : null
}

/** Returns the key of a definition. */
export function keyOf(name: DefinitionName): string {
  return definitionKey(name.kind, name.name)
}

/** Returns the kind and name in a key. */
export function nameOfKey(key: string): DefinitionName {
  const slash = key.indexOf('/')
  return named(key.slice(0, slash), key.slice(slash + 1))
}

const ROUTING = /^\{"kind":"(?:Api|Upstream|Defaults)"/

/** Whether a step changes an API, an Upstream or the Defaults. */
export function changesRoutes(
  puts: readonly string[],
  deletes: readonly DefinitionName[],
): boolean {
  return (
    puts.some((text) => ROUTING.test(text)) ||
    deletes.some(({ kind }) => kind === 'Api' || kind === 'Defaults')
  )
}

function named(kind = '', name = ''): DefinitionName {
  // A newer control plane may have kinds that this version does not know. They are stored, hashed and reported like
  // others.
  return { kind: detachText(kind) as Kind, name: detachText(name) }
}
