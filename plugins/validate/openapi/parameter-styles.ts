import type { SchemaNode } from '../json-schema/schema.ts'
import {
  collectTypes,
  excludesComma,
  findSubschema,
  type Texts,
} from '../json-schema/text-values.ts'

/** How a parameter with several values is written (OpenAPI 3.1.1, 4.8.12.4). */
export type Style = {
  readonly style: string
  /** Each value is sent separately, for example as its own query parameter. */
  readonly isExploded: boolean
  /** No element of the list can contain a comma, so an escaped one is a separator too. orval 8 sends `1%2C2`. */
  readonly splitsEscapedCommas?: boolean
}

/** The shape that a parameter's schema expects. */
export type Shape = 'text' | 'list' | 'object'

/** Separators within one value, as the client may send them: plain or escaped. */
const SEPARATORS: ReadonlyMap<string, RegExp> = new Map([
  ['spaceDelimited', /%20|\+| /],
  ['pipeDelimited', /\||%7C/i],
])

/** Completes a style with what the schema of its value permits. */
export function styleFor(style: Style, schema: SchemaNode | null): Style {
  const isTuple = findSubschema(schema, 'prefixItems', '0') !== null
  return {
    ...style,
    splitsEscapedCommas: !isTuple && excludesComma(findSubschema(schema, 'items')),
  }
}

/** Returns the shape that a schema expects in a location where all values are strings. */
export function expectedShape(schema: SchemaNode): Shape {
  const types = collectTypes(schema)
  if (types.has('array')) return 'list'
  return types.has('object') ? 'object' : 'text'
}

/** Decodes a URL component. Malformed escapes are left unchanged. */
export function decodeText(text: string, hasPlus: boolean): string {
  const spaced = hasPlus ? text.replaceAll('+', ' ') : text
  if (!spaced.includes('%')) return spaced
  try {
    return decodeURIComponent(spaced)
  } catch {
    return spaced
  }
}

/** Splits a value at the separator of its style, and decodes the parts: an escaped comma is usually not a separator. */
export function splitValue(
  raw: string,
  { style, isExploded, splitsEscapedCommas }: Style,
  shape: Shape,
  hasPlus = false,
): Texts {
  const decoded = (text: string): string => decodeText(text, hasPlus)
  if (shape === 'text') return decoded(raw)
  // An object needs at least one separator.
  const isEscaped =
    shape === 'list' ? splitsEscapedCommas === true : !isExploded && !raw.includes(',')
  const parts = raw === '' ? [] : raw.split(SEPARATORS.get(style) ?? (isEscaped ? /,|%2C/i : /,/))
  if (shape === 'list') return parts.map(decoded)
  const members = isExploded ? parts.map(parsePair) : parsePairs(parts)
  return new Map(members.map(([name, value]) => [decoded(name), decoded(value)]))
}

/** `R=100` */
function parsePair(text: string): readonly [string, string] {
  const equals = text.indexOf('=')
  return equals < 0 ? [text, ''] : [text.slice(0, equals), text.slice(equals + 1)]
}

/** `R,100,G,200` */
function parsePairs(parts: readonly string[]): readonly (readonly [string, string])[] {
  return parts.flatMap((name, at) => (at % 2 === 0 ? [[name, parts[at + 1] ?? ''] as const] : []))
}

/** Reads a value in a path. Null if it does not begin as its style requires. */
export function readPathValue(raw: string, name: string, style: Style, shape: Shape): Texts | null {
  if (style.style === 'label') {
    if (!raw.startsWith('.')) return null
    const separator = style.isExploded ? '.' : ','
    return splitValue(joined(raw.slice(1), separator, shape), { ...style, style: 'simple' }, shape)
  }
  if (style.style !== 'matrix') return splitValue(raw, style, shape)
  if (!raw.startsWith(';')) return null
  const pairs = raw.slice(1).split(';').map(parsePair)
  if (shape === 'object' && style.isExploded) {
    return new Map(pairs.map(([key, value]) => [decodeText(key, false), decodeText(value, false)]))
  }
  if (pairs.some(([key]) => key !== name)) return null
  const values = pairs.map(([, value]) => value).join()
  return splitValue(values, { ...style, style: 'simple', isExploded: false }, shape)
}

function joined(raw: string, separator: string, shape: Shape): string {
  return separator === ',' || shape === 'text' ? raw : raw.replaceAll(separator, ',')
}
