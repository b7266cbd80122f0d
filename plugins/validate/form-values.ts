import { getOwnMember, parseJsonBody } from 'raftway/content'
import { isJsonType, parseMediaType } from 'raftway/http'
import type { ValidationRun } from './json-schema/run.ts'
import type { SchemaNode } from './json-schema/schema.ts'
import { spellingCheck } from './other-spellings.ts'
import {
  memberNames,
  findSubschema,
  findPropertySchema,
  valueOfTexts,
} from './json-schema/text-values.ts'
import { deepTexts, stepsAfter } from './openapi/deep-object.ts'
import { decodeText, expectedShape, splitValue, styleFor } from './openapi/parameter-styles.ts'
import type { BodyMedia } from './openapi/request-body.ts'

/** One value of a form. */
export type FormPart = {
  readonly name: string
  /** Not decoded yet. */
  readonly raw: string
  /** The media type that the part itself declares. Null: none. */
  readonly type: string | null
}

/** Splits a form in a query or body: `a=1&b=2`. Names are decoded, values are not. */
export function splitForm(text: string): readonly FormPart[] {
  return text.split('&').flatMap((pair) => {
    if (pair === '') return []
    const equals = pair.indexOf('=')
    const name = decodeText(equals < 0 ? pair : pair.slice(0, equals), true)
    return { name, raw: equals < 0 ? '' : pair.slice(equals + 1), type: null }
  })
}

/** Converts a form to an object according to its schema. A value that must be JSON and is not becomes undefined. */
export function formValue(
  parts: readonly FormPart[],
  { schema, encoding }: BodyMedia,
  isEscaped: boolean,
  run: ValidationRun,
): object {
  const encodingOf = (name: string): FormEncoding => getOwnMember(encoding, name) ?? {}
  const groups = Map.groupBy(parts, ({ name }) => {
    const [outer = ''] = name.split('[', 1)
    const isMember =
      encodingOf(outer).style === 'deepObject'
        ? stepsAfter(outer, name) !== null
        : !isEscaped && isNestedField(schema, outer, name)
    return isMember ? outer : name
  })
  // The members of a deep object are in its group, and a multipart value has no separators.
  const given = Array.from(
    groups,
    ([name, group]) => [name, isEscaped ? group.map(({ raw }) => raw) : []] as const,
  )
  if (schema !== null) spellingCheck(memberNames(schema))(given, run)
  const members = [...groups].map(([name, group]) => {
    const property = findPropertySchema(schema, name)
    const { contentType, style, explode } = encodingOf(name)
    if (style !== 'deepObject' && group.every((part) => part.name === name))
      return [name, valueOfGroup(group, property, { contentType, style, explode, isEscaped }, run)]
    const pairs = group.map(({ name: key, raw }) => {
      const steps = stepsAfter(name, key) ?? []
      run.spend(1 + steps.length ** 2)
      return { steps, text: isEscaped ? decodeText(raw, true) : raw }
    })
    const texts = deepTexts(pairs, property)
    if (texts === null) run.fail('has both a value and members', name)
    return [name, valueOfTexts(property, texts ?? '', run)]
  })
  return Object.fromEntries(members)
}

/** Whether a field is a part of the object or list `outer`. oRPC's client writes `meta[n]` and `tags[0]` in multipart forms. */
function isNestedField(schema: SchemaNode | null, outer: string, name: string): boolean {
  if (!/^(?:\[[^[\]]*\]){1,32}$/.test(name.slice(outer.length))) return false
  const property = findSubschema(schema, 'properties', outer)
  return (
    property !== null &&
    expectedShape(property) !== 'text' &&
    findSubschema(schema, 'properties', name) === null
  )
}

type FormEncoding = {
  readonly contentType?: unknown
  readonly style?: unknown
  readonly explode?: unknown
}

function valueOfGroup(
  group: readonly FormPart[],
  property: SchemaNode | null,
  encoding: FormEncoding & { readonly isEscaped: boolean },
  run: ValidationRun,
): unknown {
  const { contentType, style, explode, isEscaped } = encoding
  const shape = property === null ? 'text' : expectedShape(property)
  const elements = shape === 'list' ? findSubschema(property, 'items') : property
  const isNested = elements !== null && expectedShape(elements) === 'object' && style === undefined
  const decoded = (raw: string): string => (isEscaped ? decodeText(raw, true) : raw)
  const valueOf = ({ raw, type }: FormPart): unknown => {
    const named = type ?? (typeof contentType === 'string' ? contentType : null)
    const isJson = named === null ? isNested : isJsonType(parseMediaType(named)?.type ?? '')
    return isJson ? jsonValue(decoded(raw), run) : valueOfTexts(elements, decoded(raw), run)
  }
  const [first] = group
  const isDelimited =
    explode === undefined ? String(style).endsWith('Delimited') : explode === false
  if (shape === 'list' && isDelimited && first !== undefined && group.length === 1) {
    const given = { style: typeof style === 'string' ? style : 'form', isExploded: false }
    // A multipart form has no escapes.
    const raw = isEscaped ? first.raw : first.raw.replaceAll('%', '%25').replaceAll('+', '%2B')
    return valueOfTexts(property, splitValue(raw, styleFor(given, property), 'list', true), run)
  }
  const values = group.map(valueOf)
  // An unexpectedly repeated name becomes a list, which the schema rejects.
  return shape === 'list' || values.length > 1 ? values : values[0]
}

function jsonValue(text: string, run: ValidationRun): unknown {
  // A multipart form may be much larger than a JSON body.
  run.spend(10 + text.length / 2)
  const parsed = parseJsonBody(Buffer.from(text))
  return 'fault' in parsed || parsed.values.length > 1 ? undefined : parsed.values[0]
}
