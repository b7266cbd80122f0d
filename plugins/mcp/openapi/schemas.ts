import { isObject, asObject, resolvePointer, splitPointer, type JsonObject } from 'raftway/content'
import { deref } from 'raftway/openapi'
import { JSON_DEPTH_MAX } from './bounds.ts'

const wordSet = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** Keywords that are copied. Others are dropped: clients refuse `$schema` and `$id`, and act on `x-mcp-header`. */
const PLAIN = wordSet(`type enum const default description format pattern required multipleOf
  minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength minItems maxItems
  uniqueItems minProperties maxProperties dependentRequired deprecated`)
const NESTED = wordSet('items prefixItems additionalProperties allOf anyOf oneOf not if then else')
const NAMED = wordSet('properties patternProperties')

/** Converts the schemas of a document to the part of JSON Schema 2020-12 that all MCP clients accept. */
export class Schemas {
  readonly #root: JsonObject
  readonly #prefix: string
  /** The referenced schemas, with their names. Pointers are not the keys, because one has many spellings. */
  readonly #names = new Map<unknown, string>()
  readonly #taken = new Set<string>()

  /** References become `prefix` and a name in `definitions`. */
  constructor(root: JsonObject, prefix: string) {
    this.#root = root
    this.#prefix = prefix
  }

  /** Returns a schema for requests. It is always an object. A reference to another document accepts anything. */
  convert(given: unknown, depth = 0): JsonObject {
    if (given === false) return { not: {} }
    if (!isObject(given) || depth > JSON_DEPTH_MAX) return {}
    const below = (each: unknown): JsonObject => this.convert(each, depth + 1)
    const schema: Record<string, unknown> = {}
    const isReadOnly = (name: string): boolean =>
      deref(this.#root, asObject(given['properties'])[name])?.['readOnly'] === true ||
      asObject(asObject(given['properties'])[name])['readOnly'] === true
    for (const [key, value] of Object.entries(given)) {
      if (PLAIN.has(key) || (key === 'additionalProperties' && value === false)) schema[key] = value
      else if (NESTED.has(key)) schema[key] = Array.isArray(value) ? value.map(below) : below(value)
      else if (NAMED.has(key)) {
        const kept = Object.entries(asObject(value)).filter(([name]) => !isReadOnly(name))
        schema[key] = Object.fromEntries(kept.map(([name, each]) => [name, below(each)]))
      }
    }
    const { $ref, required, type } = given
    const target = typeof $ref === 'string' ? resolvePointer(this.#root, $ref) : undefined
    if (target !== undefined) schema['$ref'] = this.#prefix + this.#assignName(target, String($ref))
    if (Array.isArray(required)) schema['required'] = required.filter((name) => !isReadOnly(name))
    else delete schema['required']
    // OpenAI's API refuses a list without `items`.
    if ([type].flat().includes('array') && !isObject(schema['items'])) {
      if (Array.isArray(schema['items'])) schema['prefixItems'] = schema['items']
      schema['items'] = {}
    }
    // OpenAPI 3.0 has its own forms of these.
    if (given['nullable'] === true && typeof type === 'string') schema['type'] = [type, 'null']
    for (const [flag, bound] of BOUNDS) {
      if (typeof given[flag] !== 'boolean') continue
      schema[flag] = given[flag] ? given[bound] : undefined
      if (given[flag]) delete schema[bound]
    }
    return schema
  }

  /** Converts all schemas that were referenced so far, each once, even in a cycle. Yields after each. */
  *definitions(): Generator<undefined, JsonObject> {
    const entries: [string, JsonObject][] = []
    // The map grows while the loop runs.
    for (const [target, name] of this.#names) {
      entries.push([name, this.convert(target)])
      yield
    }
    return Object.fromEntries(entries)
  }

  #assignName(target: unknown, pointer: string): string {
    const known = this.#names.get(target)
    if (known !== undefined) return known
    let name = (splitPointer(pointer).at(-1) || 'root').replaceAll(/[^\w.-]/g, '_')
    while (this.#taken.has(name)) name += `_${this.#taken.size}`
    this.#taken.add(name)
    this.#names.set(target, name)
    return name
  }
}

const BOUNDS = [
  ['exclusiveMinimum', 'minimum'],
  ['exclusiveMaximum', 'maximum'],
] as const

/**
 * Returns a value in which strings of 16 or more digits are numbers where the schemas expect an integer. TypeScript clients
 * round such numbers, so they can send them only as strings.
 */
export function withLongIntegers(
  value: unknown,
  schemas: readonly unknown[],
  root: JsonObject,
): unknown {
  const all = withAlternatives(schemas, root)
  const pick = (read: (schema: JsonObject) => unknown): unknown[] => all.flatMap(read)
  const convert = (each: unknown, read: (schema: JsonObject) => unknown): unknown =>
    typeof each === 'object' || isLong(each) ? withLongIntegers(each, pick(read), root) : each
  if (isLong(value)) {
    const types = pick(({ type }) => type)
    return types.includes('integer') && !types.includes('string') ? JSON.rawJSON(value) : value
  }
  if (Array.isArray(value)) return value.map((each) => convert(each, ({ items }) => items))
  if (!isObject(value) || JSON.isRawJSON(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [
      name,
      convert(each, ({ properties }) => asObject(properties)[name]),
    ]),
  )
}

/** Returns the schemas and all that they combine, with references resolved. */
export function withAlternatives(schemas: readonly unknown[], root: JsonObject): JsonObject[] {
  const all = new Set(schemas.map((each) => deref(root, each)).filter((each) => each !== null))
  // The set grows while the loop runs.
  for (const { allOf, anyOf, oneOf } of all) {
    for (const part of [allOf, anyOf, oneOf].flat().map((each) => deref(root, each)))
      if (part !== null) all.add(part)
  }
  return [...all]
}

/** Matches a string that `withLongIntegers` may convert, in JSON text. */
export const LONG_INTEGER = /"-?[1-9]\d{15,39}"/

function isLong(value: unknown): value is string {
  return typeof value === 'string' && /^-?[1-9]\d{15,39}$/.test(value)
}
