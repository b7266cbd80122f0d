import { isObject, getOwnMember } from 'raftway/content'
import { getOrCreate } from 'raftway/util'
import type { Pattern } from './pattern.ts'
import { LIGHT_STEP, type ValidationRun } from './run.ts'
import { SchemaNode } from './schema.ts'
import { verdictOf, type PatternSchemas } from './verdict.ts'

/** A client's input where all values are strings: in a query, a header, a path or a form. */
export type Texts = string | readonly Texts[] | ReadonlyMap<string, Texts>

const NUMBER = /^-?\d+(\.\d+)?([eE][+-]?\d+)?$/
/** Python's `str` writes capitals. openapi-python-client 0.29 sends them in paths and multipart forms. */
const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ['true', true],
  ['True', true],
  ['false', false],
  ['False', false],
])

/**
 * Converts a string to the value that it represents. `7` is a number if the schema expects one, and a string otherwise. A string that
 * matches none of the expected types is left unchanged, so that the schema rejects it.
 */
export function valueOfTexts(schema: SchemaNode | null, texts: Texts, run: ValidationRun): unknown {
  run.spend(1)
  if (typeof texts === 'string') return valueOfText(schema, texts, run)
  if (texts instanceof Map) {
    return Object.fromEntries(
      [...texts].map(([name, text]: [string, Texts]) => {
        return [name, valueOfTexts(findMemberSchema(schema, name, run), text, run)]
      }),
    )
  }
  const elements = findSubschema(schema, 'items')
  return (texts as readonly Texts[]).map((text, at) =>
    valueOfTexts(findSubschema(schema, 'prefixItems', String(at)) ?? elements, text, run),
  )
}

function valueOfText(schema: SchemaNode | null, text: string, run: ValidationRun): unknown {
  if (schema === null) return text
  run.readNumbers(text)
  const types = collectTypes(schema)
  const values: unknown[] = []
  if ((types.has('integer') || types.has('number')) && NUMBER.test(text)) values.push(Number(text))
  if (types.has('boolean') && BOOLEANS.has(text)) values.push(BOOLEANS.get(text))
  if (types.has('null') && text === 'null') values.push(null)
  if (values.length === 0) return text
  if (types.has('string')) values.push(text)
  const [first] = values
  if (values.length === 1) return first
  return values.find((value) => verdictOf(schema).accepts(value, run, 0)) ?? first
}

const MEMBER_KEYWORDS = ['properties', 'patternProperties', 'additionalProperties']
const TYPES = new WeakMap<SchemaNode, ReadonlySet<string>>()

/** Returns the types that a schema, and those for the same value, permit. Empty: any. */
export function collectTypes(schema: SchemaNode): ReadonlySet<string> {
  const known = TYPES.get(schema)
  if (known !== undefined) return known
  const types = new Set<string>()
  for (const { schema: given } of sameValueSchemas(schema)) {
    const { type, enum: values, const: value } = isObject(given) ? given : {}
    for (const name of [type].flat()) if (typeof name === 'string') types.add(name)
    if (type !== undefined) continue
    // Without a type, infer it from the permitted values.
    for (const each of Array.isArray(values) ? values : value === undefined ? [] : [value])
      types.add(each === null ? 'null' : typeof each)
    if (MEMBER_KEYWORDS.some((name) => getOwnMember(given, name) !== undefined)) types.add('object')
    if (getOwnMember(given, 'items') !== undefined) types.add('array')
  }
  TYPES.set(schema, types)
  return types
}

const FORMATS_WITHOUT_COMMA = /^(?:date|time|date-time|duration|uuid|ipv[46]|hostname|byte)$/
const EXCLUDES_COMMA = new WeakMap<SchemaNode, boolean>()

/** Whether it is certain that no valid text contains a comma, as with numbers, UUIDs and most enums. */
export function excludesComma(schema: SchemaNode | null): boolean {
  if (schema === null) return false
  return getOrCreate(EXCLUDES_COMMA, schema, () =>
    [...schema.parse().keywords].some(([name, value]) => {
      const list: readonly unknown[] = [value].flat()
      const schemas = list.filter((each) => each instanceof SchemaNode)
      if (name === 'type') return list.every((type) => !/string|array|object/.test(String(type)))
      if (name === 'enum' || name === 'const')
        return list.every((each) => !JSON.stringify(each).includes(','))
      if (name === 'format') return FORMATS_WITHOUT_COMMA.test(String(value))
      if (name === 'pattern') return (value as Pattern).excludesComma()
      if (name === '$ref' || name === 'allOf') return schemas.some(excludesComma)
      return (name === 'anyOf' || name === 'oneOf') && schemas.every(excludesComma)
    }),
  )
}

/** Returns the schema for a member. Null: there is none. */
export function findPropertySchema(schema: SchemaNode | null, name: string): SchemaNode | null {
  return (
    findSubschema(schema, 'properties', name) ??
    findSubschema(schema, 'additionalProperties') ??
    findSubschema(schema, 'unevaluatedProperties')
  )
}

/** Like `findPropertySchema`, and also tries `patternProperties`. */
function findMemberSchema(
  schema: SchemaNode | null,
  name: string,
  run: ValidationRun,
): SchemaNode | null {
  const named = findSubschema(schema, 'properties', name)
  if (schema === null || named !== null) return named
  for (const each of sameValueSchemas(schema)) {
    const patterns = (each.parse().keywords.get('patternProperties') ?? []) as PatternSchemas
    run.spend(LIGHT_STEP + patterns.length)
    for (const [pattern, part] of patterns) if (pattern.test(name, run)) return part
  }
  return findPropertySchema(schema, name)
}

/** Whether a schema may describe members that `memberNames` does not return. */
export function describesOtherMembers(schema: SchemaNode): boolean {
  const all = [...sameValueSchemas(schema)]
  const keywords = ['additionalProperties', 'patternProperties', 'unevaluatedProperties']
  return (
    all.length >= INSPECTED_MAX ||
    all.some((each) => keywords.some((name) => getOwnMember(each.schema, name)))
  )
}

/** Returns a merge patch without the nulls that delete a described member (RFC 7396 2). A null that the schema accepts is kept. */
export function withoutDeletions(
  schema: SchemaNode | null,
  patch: unknown,
  run: ValidationRun,
): unknown {
  if (schema === null || !isObject(patch)) return patch
  const members = run.listNames(patch).flatMap((name) => {
    run.spend(sameValueSchemas(schema).size)
    const part = findMemberSchema(schema, name, run)
    const isDeletion =
      patch[name] === null &&
      part !== null &&
      part.schema !== false &&
      !verdictOf(part).accepts(null, run, 0)
    return isDeletion ? [] : [[name, withoutDeletions(part, patch[name], run)] as const]
  })
  return Object.fromEntries(members)
}

/** Returns the names of members that a schema mentions. */
export function memberNames(schema: SchemaNode): ReadonlySet<string> {
  const names = new Set<string>()
  for (const { schema: given } of sameValueSchemas(schema)) {
    const { properties, required } = isObject(given) ? given : {}
    for (const name of Object.keys(isObject(properties) ? properties : {})) names.add(name)
    for (const name of Array.isArray(required) ? required : []) names.add(String(name))
  }
  return names
}

/** Returns the first schema at a path within those that check the same value. Null: there is none. */
export function findSubschema(
  schema: SchemaNode | null,
  keyword: string,
  name?: string,
): SchemaNode | null {
  if (schema === null) return null
  for (const each of sameValueSchemas(schema)) {
    const part = each.partAt(keyword, name)
    if (part !== null) return part
  }
  return null
}

/** Schemas inspected to find the type of a string, and as many again that they refer to. */
const INSPECTED_MAX = 100
const SAME_VALUE = new WeakMap<SchemaNode, ReadonlySet<SchemaNode>>()

function sameValueSchemas(schema: SchemaNode): ReadonlySet<SchemaNode> {
  const known = SAME_VALUE.get(schema)
  if (known !== undefined) return known
  const found = new Set([schema])
  // The set grows while the loop runs.
  for (const each of found) {
    // Many alternatives must not use up the room for the targets of their references.
    for (const [at, node] of each.parse().inPlace.entries())
      if (found.size < (at === 0 ? 2 : 1) * INSPECTED_MAX) found.add(node)
  }
  SAME_VALUE.set(schema, found)
  return found
}
