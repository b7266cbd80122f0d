import { documentsIn, listParts } from './documents.ts'
import { isJsonLike, getOwnMember } from '../../text/json.ts'

/** A document in a definition that gateways cannot use yet. */
type ForeignDocument = {
  readonly path: readonly string[]
  readonly text: string
  /** The definition needs its value. Otherwise it needs the text, as JSON. */
  readonly isSchema: boolean
}

/**
 * Finds JSON documents that are written in YAML, and JSON Schemas that are given as strings. Clusters and gateways keep documents
 * as JSON, because YAML takes a hundred times as long to read. `value` is a definition, or the body of a call with several.
 */
export function foreignDocumentsIn(value: unknown): readonly ForeignDocument[] {
  const lists = ['operations', 'definitions'].flatMap((name) => listParts(value, name))
  return [{ value, path: [] }, ...lists].flatMap((definition) =>
    documentsIn(getOwnMember(definition.value, 'spec'), [...definition.path, 'spec']).flatMap(
      ({ path, value: text, isSchema }) =>
        typeof text === 'string' && (isSchema || !isJsonLike(text))
          ? [{ path, text, isSchema }]
          : [],
    ),
  )
}

/** Returns a copy of `value` with another part at a path that exists. */
export function withPart(
  value: unknown,
  [name, ...rest]: readonly string[],
  part: unknown,
): unknown {
  if (name === undefined) return part
  const member = withPart(getOwnMember(value, name), rest, part)
  if (Array.isArray(value)) return value.with(Number(name), member)
  return { ...(value as object), [name]: member }
}
