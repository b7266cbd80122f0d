// The codec of definitions in a gateway. Only this file and the store of Consumers know their canonical text.
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { describeError } from '#shared/base/errors.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { detachText } from '#shared/base/detach.ts'

/** Kind and name of a definition. This version may not know the kind. */
export type DefinitionName = { readonly kind: Kind; readonly name: string }

/** One step of the config, parsed. Everything that gets it shares these objects. */
export type ParsedChange = {
  /** Created or replaced. */
  readonly puts: readonly Definition[]
  readonly deletes: readonly DefinitionName[]
  /** The puts that may reference a Secret. Searching all others would cost as much as parsing them. Omitted: any may. */
  readonly mentioningSecrets?: ReadonlySet<Definition>
  /** Definitions that are not JSON. */
  readonly unreadable?: readonly QuarantinedDefinition[]
}

// Start of a definition's canonical text. Kinds and names contain no characters that JSON would escape.
const HEAD = /^\{"kind":"([A-Za-z]{1,64})","name":"([a-z0-9](?:[a-z0-9.-]{0,61}[a-z0-9])?)"/

/** Returns kind and name from a definition's text, without parsing all of it. Null if the text is not a definition, or its name is invalid. */
export function nameOfText(text: string): DefinitionName | null {
  const head = HEAD.exec(text)
  if (head !== null) return named(head[1], head[2])
  const { kind, name } = asObject(tryParseJson(text))
  if (typeof kind !== 'string' || typeof name !== 'string') return null
  return HEAD.test(JSON.stringify({ kind, name })) ? named(kind, name) : null
}

/** Returns the kind of a definition, and reads only the start of its text. Null if that start is not canonical. */
export function kindOfText(text: string): Kind | null {
  return (HEAD.exec(text)?.[1] ?? null) as Kind | null // See `named`.
}

/** Returns the revision that wrote a definition, and reads only the end of its text. 0 if it has none. */
export function revisionOf(text: string): number {
  return Number(/^,"revision":(\d+)/.exec(text.slice(text.lastIndexOf(',"revision":')))?.[1] ?? 0)
}

/** Returns the labels of a definition without parsing its spec, which may be large. */
export function parseLabels(text: string): Readonly<Record<string, string>> {
  // Labels precede the spec. Inside a label, the quotes of this delimiter would be escaped.
  const start = text.indexOf(',"labels":{')
  const end = text.indexOf('},"spec":{')
  if (start === -1 || end < start) return {}
  return JSON.parse(text.slice(start + ',"labels":'.length, end + 1))
}

/** Parses a step. The schemas must have validated its texts, here or in a node with the same schemas. Never throws. */
export function parseChange(
  texts: readonly string[],
  deletes: readonly DefinitionName[] = [],
): ParsedChange {
  const puts: Definition[] = []
  const mentioningSecrets = new Set<Definition>()
  const unreadable: QuarantinedDefinition[] = []
  for (const text of texts) {
    try {
      const definition: Definition = JSON.parse(text)
      puts.push(definition)
      if (text.includes('secret')) mentioningSecrets.add(definition)
    } catch (error) {
      const name = nameOfText(text)
      if (name !== null) unreadable.push({ ...name, reason: describeError(error) })
    }
  }
  return { puts, deletes, mentioningSecrets, unreadable }
}

/** Returns the key of a definition. */
export function configKey(name: DefinitionName): string {
  return definitionKey(name.kind, name.name)
}

/** Returns the kind and name in a key. */
export function nameOfKey(key: string): DefinitionName {
  const slash = key.indexOf('/')
  return named(key.slice(0, slash), key.slice(slash + 1))
}

/** Whether a step changes an API, an Upstream or the Defaults. `written` are the kinds of its puts. */
export function changesRoutes(
  written: readonly (Kind | null)[],
  deletes: readonly DefinitionName[],
): boolean {
  return (
    written.some((kind) => kind === 'Api' || kind === 'Upstream' || kind === 'Defaults') ||
    deletes.some(({ kind }) => kind === 'Api' || kind === 'Defaults')
  )
}

function named(kind = '', name = ''): DefinitionName {
  // A newer control plane may have kinds that this version does not know. They are stored, hashed and reported like
  // others.
  return { kind: detachText(kind) as Kind, name: detachText(name) }
}
