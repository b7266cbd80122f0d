import { isObject, asObject, resolvePointer, splitPointer, type JsonObject } from 'raftway/content'
import {
  deref,
  findBase,
  findSubtypes,
  isReadOnly,
  listSchemaParts,
  type SubtypeUnion,
} from 'raftway/openapi'
import { getOrCreate } from 'raftway/util'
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
  readonly #finish: (schema: JsonObject) => JsonObject
  /** The referenced schemas, with their names. Pointers are not the keys, because one has many spellings. */
  readonly #names = new Map<unknown, string>()
  readonly #taken = new Set<string>()

  /** References become `prefix` and a name in `definitions`. `finish` is applied to each converted schema. */
  constructor(root: JsonObject, prefix: string, finish = (schema: JsonObject) => schema) {
    this.#finish = finish
    this.#root = root
    this.#prefix = prefix
  }

  /** Returns a schema for requests. It is always an object. A reference to another document accepts anything. */
  convert(given: unknown, depth = 0): JsonObject {
    if (given === false) return { not: {} }
    if (!isObject(given) || depth > JSON_DEPTH_MAX) return {}
    const below = (each: unknown): JsonObject => this.convert(each, depth + 1)
    const schema: Record<string, unknown> = {}
    const isSent = (name: string): boolean =>
      !isReadOnly(this.#root, asObject(given['properties'])[name])
    for (const [key, value] of Object.entries(given)) {
      if (PLAIN.has(key) || (key === 'additionalProperties' && value === false)) schema[key] = value
      else if (NESTED.has(key)) schema[key] = Array.isArray(value) ? value.map(below) : below(value)
      else if (NAMED.has(key)) {
        const kept = Object.entries(asObject(value)).filter(([name]) => isSent(name))
        schema[key] = Object.fromEntries(kept.map(([name, each]) => [name, below(each)]))
      }
    }
    const { $ref, required, type } = given
    const target =
      typeof $ref === 'string'
        ? (withSubtypes(this.#root, given) ??
          findBase(this.#root, given) ??
          resolvePointer(this.#root, $ref))
        : undefined
    if (target !== undefined) schema['$ref'] = this.#prefix + this.#assignName(target, String($ref))
    if (Array.isArray(required)) schema['required'] = required.filter(isSent)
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
    return this.#finish(schema)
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

const RULES = wordSet(`format pattern minimum exclusiveMinimum maximum exclusiveMaximum multipleOf
  minLength maxLength minItems maxItems uniqueItems default`)

/** Repeats the rules of a schema in its description, because Codex removes these keywords before the model sees them. */
export function withRulesInWords(schema: JsonObject): JsonObject {
  const rules = [...RULES]
    .filter((name) => schema[name] !== undefined)
    .map((name) => {
      const value = schema[name]
      return `${name}: ${typeof value === 'string' && name !== 'default' ? value : JSON.stringify(value)}`
    })
  return rules.length === 0 ? schema : withRemark(schema, rules.join(', '))
}

function withRemark(schema: JsonObject, remark: string): JsonObject {
  const { description } = schema
  return {
    ...schema,
    description: typeof description === 'string' ? `${description} (${remark})` : remark,
  }
}

/** Each member of a subtype repeats its condition. */
const CONDITION_CHARS_MAX = 500
const MERGED = new WeakMap<SubtypeUnion, JsonObject>()

/** For a reference to a parent with a discriminator, returns one object with the members of all its subtypes. Otherwise null. */
export function withSubtypes(root: JsonObject, reference: unknown): JsonObject | null {
  const union = findSubtypes(root, reference)
  return union && getOrCreate(MERGED, union, () => mergeSubtypes(root, union))
}

function mergeSubtypes(
  root: JsonObject,
  { anyOf: [parent, ...subtypes], discriminator }: SubtypeUnion,
): JsonObject {
  const { propertyName, mapping } = asObject(discriminator)
  const tag = String(propertyName)
  const nameOf = (pointer: unknown): string => String(pointer).split('/').at(-1) ?? ''
  const mapped = new Map(
    Object.entries(asObject(mapping)).map(([value, to]) => [nameOf(to), value]),
  )
  const valueOf = ({ $ref }: JsonObject): string => mapped.get(nameOf($ref)) ?? nameOf($ref)
  const membersOf = ({ properties }: JsonObject) => Object.entries(asObject(properties))
  const requiredBy = ({ required }: JsonObject): unknown => required ?? []
  const inherited = listSchemaParts(root, parent)
  const members = new Map(inherited.toReversed().flatMap(membersOf))
  members.set(
    tag,
    withRemark(asObject(members.get(tag)), `subtypes: ${subtypes.map(valueOf).join(', ')}`),
  )
  // Subtypes may share parts, whose members are listed once.
  const uses = subtypes.flatMap((subtype) =>
    listSchemaParts(root, subtype).map((part) => ({ part, subtype })),
  )
  const added = [...Map.groupBy(uses, ({ part }) => part)].flatMap(([part, users]) => {
    const condition =
      `if ${tag} is ${users.map(({ subtype }) => valueOf(subtype)).join(' or ')}`.slice(
        0,
        CONDITION_CHARS_MAX,
      )
    const required = new Set([requiredBy(part)].flat())
    return membersOf(part).map(([name, schema]) => ({
      name,
      schema: withRemark(
        asObject(schema),
        `${required.has(name) ? 'required' : 'only'} ${condition}`,
      ),
    }))
  })
  for (const [name, all] of Map.groupBy(added, (each) => each.name)) {
    const anyOf = all.map(({ schema }) => schema)
    if (!members.has(name)) members.set(name, anyOf.length === 1 ? anyOf[0] : { anyOf })
  }
  const { allOf: _, ...own } = deref(root, parent) ?? {}
  return {
    ...own,
    properties: Object.fromEntries(members),
    required: [...new Set(inherited.flatMap(requiredBy))],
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
  return [
    ...new Set(
      schemas.flatMap((each) =>
        listSchemaParts(root, withSubtypes(root, each) ?? each, ['allOf', 'anyOf', 'oneOf']),
      ),
    ),
  ]
}

/** Matches a string that `withLongIntegers` may convert, in JSON text. */
export const LONG_INTEGER = /"-?[1-9]\d{15,39}"/

function isLong(value: unknown): value is string {
  return typeof value === 'string' && /^-?[1-9]\d{15,39}$/.test(value)
}
