// Checks the keywords of a schema, and translates every supported dialect to the semantics of JSON Schema 2020-12.
import type { Issue } from '../errors.ts'
import { isObject, memberOf, type Members } from '../openapi/json.ts'
import { DIALECT_WORDS, dialectOf, type Dialect } from './dialect.ts'
import type { SchemaNode } from './schema.ts'

/** Values of one `enum`, and members of one `properties`. */
const SCHEMA_ENTRIES_MAX = 10_000
/** Patterns in one `patternProperties`. */
const SCHEMA_NAME_PATTERNS_MAX = 250

/** The result of parsing one schema, without its subschemas. */
export type ParsedSchema = {
  /** The valid keywords, in the order of evaluation. Subschemas are SchemaNodes. */
  readonly keywords: Map<string, unknown>
  /** Subschemas that apply to the same value, such as those of `anyOf`. */
  readonly inPlace: SchemaNode[]
  /** Subschemas that apply to members or elements of the value. */
  readonly children: SchemaNode[]
  readonly issues: Issue[]
  /** Mistakes that are tolerated. */
  readonly notes: Issue[]
  /** OpenAPI 3.0: null is valid, whatever the keywords say. */
  isNullable: boolean
}

/** Parses one schema. */
export function parseSchema(node: SchemaNode): ParsedSchema {
  const parsed: ParsedSchema = {
    keywords: new Map(),
    inPlace: [],
    children: [],
    issues: [],
    notes: [],
    isNullable: false,
  }
  const { schema } = node
  const version = memberOf(schema, '$schema')
  const dialect = typeof version === 'string' ? dialectOf(version) : node.location.dialect
  if (dialect === null) parsed.issues.push({ path: node.pathTo('$schema'), message: DIALECT_WORDS })
  else if (isObject(schema)) {
    const isRefAlone = dialect.isRefAlone && typeof schema['$ref'] === 'string'
    for (const name of isRefAlone ? ['$ref'] : NAMES) {
      if (Object.hasOwn(schema, name)) new Keyword(name, node, dialect, parsed).parse()
    }
    parsed.isNullable = dialect.hasNullable && schema['nullable'] === true
  } else if (typeof schema !== 'boolean') {
    const message = 'must be a schema: an object, true or false'
    parsed.issues.push({ path: node.pathTo(), message })
  }
  return parsed
}

/** One keyword of one schema, while it is parsed. Paths begin at the keyword. */
class Keyword {
  readonly name: string
  readonly node: SchemaNode
  readonly dialect: Dialect
  readonly parsed: ParsedSchema

  constructor(name: string, node: SchemaNode, dialect: Dialect, parsed: ParsedSchema) {
    this.name = name
    this.node = node
    this.dialect = dialect
    this.parsed = parsed
  }

  parse(): void {
    let given = this.sibling(this.name)
    if (TAKES_NUMBER.test(this.name) && typeof given === 'string' && NUMBER.test(given)) {
      this.flaw('must be a number', `it is read as ${given}`)
      given = Number(given)
    }
    const value =
      typeof given === 'object' && Object.keys(given ?? {}).length > SCHEMA_ENTRIES_MAX
        ? this.issue(`has more than ${SCHEMA_ENTRIES_MAX} entries (SCHEMA_ENTRIES_MAX)`)
        : PARSERS[this.name]?.(given, this)
    if (value !== undefined) this.parsed.keywords.set(this.name, value)
  }

  sibling(name: string): unknown {
    return memberOf(this.node.schema, name)
  }

  issue(message: string, ...path: readonly string[]): undefined {
    this.parsed.issues.push({ path: this.node.pathTo(this.name, ...path), message })
  }

  /** Reports a mistake whose `meaning` is unambiguous. It is tolerated in OpenAPI documents, which often belong to others. */
  flaw(message: string, meaning: string): undefined {
    if (!this.node.set.options.isOfRequests) return this.issue(message)
    this.parsed.notes.push({ path: this.node.pathTo(this.name), message: `${message}; ${meaning}` })
  }

  subschema(steps: readonly string[] = [], keyword = this.name): SchemaNode {
    const { node, dialect } = this
    const path = [keyword, ...steps]
    const location = { parent: node, path, dialect, resource: node.location.resource }
    return this.use(node.set.nodeAt(path.reduce(memberOf, node.schema), location))
  }

  use(schema: SchemaNode): SchemaNode {
    this.parsed[IN_PLACE.test(this.name) ? 'inPlace' : 'children'].push(schema)
    return schema
  }
}

const TAKES_NUMBER = /^(?:min|max|exclusive|multipleOf)/
const NUMBER = /^-?\d+(\.\d+)?$/
const IN_PLACE = /^(?:\$|(?:all|any|one)Of|not|if|then|else|dependen)/

/** Returns the value with which the keyword is evaluated. Undefined omits the keyword. */
type Parser = (given: unknown, keyword: Keyword) => unknown

function requiring(isValid: (given: unknown) => boolean, message: string): Parser {
  return (given, keyword) => (isValid(given) ? given : keyword.issue(message))
}

/** For keywords that have no effect without another one. */
function beside(other: string, parse: Parser): Parser {
  return (given, keyword) =>
    keyword.sibling(other) === undefined ? undefined : parse(given, keyword)
}

function isNames(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string')
}

const count = requiring(
  (given) => Number.isInteger(given) && Number(given) >= 0,
  'must be a whole number from 0',
)
const nameLists = requiring(
  (given) => isObject(given) && Object.values(given).every(isNames),
  'must be an object with lists of names',
)
const subschema: Parser = (_, keyword) => keyword.subschema()

const subschemaList: Parser = (given, keyword) =>
  Array.isArray(given) && (given.length > 0 || !IN_PLACE.test(keyword.name))
    ? given.map((_, at) => keyword.subschema([String(at)]))
    : keyword.issue('must be a list of schemas')

function subschemaMap(given: unknown, keyword: Keyword): Map<string, SchemaNode> | undefined {
  if (!isObject(given)) return keyword.issue('must be an object with names and schemas')
  const names = Object.keys(given)
  // The names become part of URIs.
  if (!names.every((name) => name.isWellFormed()))
    return keyword.issue('has a name that is not valid Unicode')
  return new Map(names.map((name) => [name, keyword.subschema([name])]))
}

const TYPES = ['string', 'number', 'integer', 'boolean', 'object', 'array', 'null']

const type: Parser = (given, keyword) => {
  const names: unknown = [...new Set([given].flat())]
  return isNames(names) && names.every((name) => TYPES.includes(name))
    ? names
    : keyword.issue(`must be one of ${TYPES.join(', ')}`)
}

function inclusiveBound(flag: string): Parser {
  return (given, keyword) => {
    if (typeof given !== 'number') return keyword.issue('must be a number')
    keyword.parsed.keywords.set(keyword.sibling(flag) === true ? flag : keyword.name, given)
    return undefined
  }
}

function exclusiveBound(inclusive: string, words: string): Parser {
  return (given, keyword) => {
    const { hasExclusiveFlags } = keyword.dialect
    const message = hasExclusiveFlags
      ? 'must be true or false here, beside `minimum` or `maximum`'
      : 'must be a number: the bound itself'
    if (typeof given === 'number') {
      if (hasExclusiveFlags) keyword.flaw(message, `it is read as "${words} ${given}"`)
      return given
    }
    if (typeof given !== 'boolean') return keyword.issue(message)
    if (hasExclusiveFlags) return undefined
    if (!given) return keyword.flaw(message, 'it is ignored')
    if (keyword.sibling(inclusive) === undefined) return keyword.issue(message)
    return keyword.flaw(message, `it is read as making \`${inclusive}\` exclusive`)
  }
}

function pattern(given: unknown, keyword: Keyword, ...path: readonly string[]): unknown {
  if (typeof given !== 'string') return keyword.issue('must be a regular expression')
  const compiled = keyword.node.set.options.patterns.of(given)
  return compiled.ok ? compiled.pattern : keyword.issue(compiled.reason, ...path)
}

const patternProperties: Parser = (given, keyword) => {
  if (Object.keys(given ?? {}).length > SCHEMA_NAME_PATTERNS_MAX) {
    const bound = `${SCHEMA_NAME_PATTERNS_MAX} (SCHEMA_NAME_PATTERNS_MAX)`
    return keyword.issue(`has more than ${bound} patterns`)
  }
  return [...(subschemaMap(given, keyword) ?? [])]
    .map(([source, schema]) => [pattern(source, keyword, source), schema])
    .filter(([compiled]) => compiled !== undefined)
}

const required: Parser = (given, keyword) => {
  const message = 'must be a list of names, beside `properties`'
  if (given === false) return keyword.flaw(message, 'it is ignored')
  if (!isNames(given)) return keyword.issue(message)
  if (!keyword.node.set.options.isOfRequests) return given
  // OpenAPI 3.0.4, 4.7.24: a read-only property is required only in responses.
  const properties = keyword.sibling('properties')
  return given.filter((name) => memberOf(memberOf(properties, name), 'readOnly') !== true)
}

/** Before 2019-09, `dependentRequired` and `dependentSchemas` were one keyword. */
const dependencies: Parser = (given, keyword) => {
  if (!isObject(given)) return keyword.issue('must be an object')
  const those = (isWanted: (value: unknown) => boolean): Members =>
    Object.fromEntries(Object.entries(given).filter(([, value]) => isWanted(value)))
  keyword.parsed.keywords.set('dependentNames', nameLists(those(Array.isArray), keyword) ?? {})
  const schemas = those((value) => !Array.isArray(value))
  return subschemaMap(schemas, keyword)
}

const items: Parser = (given, keyword) => {
  if (!Array.isArray(given)) return keyword.subschema()
  if (!keyword.dialect.hasItemLists) {
    const message = 'must be a schema: a list of schemas is `prefixItems`'
    // A list with one schema is often meant for all elements.
    if (given.length < 2) return keyword.issue(message)
    keyword.flaw(message, 'it is read as that')
  }
  keyword.parsed.keywords.set('prefixItems', subschemaList(given, keyword))
  const hasRest = keyword.sibling('additionalItems') !== undefined
  return hasRest ? keyword.subschema([], 'additionalItems') : undefined
}

const reference: Parser = (given, keyword) => {
  if (typeof given !== 'string') return keyword.issue('must be text')
  const target = keyword.node.set.resolve(given, keyword.node.location.resource)
  if (target !== null) return keyword.use(target)
  return keyword.issue(
    given.startsWith('#')
      ? `names ${given.slice(0, 200)}, which is not there`
      : 'names another document: put everything into one, for example with `redocly bundle`',
  )
}

const recursiveReference: Parser = (given, keyword) => {
  const message = 'is not supported: use $dynamicRef of JSON Schema 2020-12'
  let target = given === '#' ? keyword.node.location.parent : null
  while (target !== null && memberOf(target.schema, '$recursiveAnchor') !== true)
    target = target.location.parent
  if (target === null) return keyword.issue(message)
  keyword.flaw(message, 'it is read as a $ref to the enclosing $recursiveAnchor')
  return keyword.use(target)
}

/** In the order of evaluation, which is the order of issues. */
const PARSERS: Readonly<Record<string, Parser>> = {
  type,
  enum: requiring((given) => Array.isArray(given) && given.length > 0, 'must be a list of values'),
  const: (given) => [given],
  minimum: inclusiveBound('exclusiveMinimum'),
  maximum: inclusiveBound('exclusiveMaximum'),
  exclusiveMinimum: exclusiveBound('minimum', 'more than'),
  exclusiveMaximum: exclusiveBound('maximum', 'less than'),
  multipleOf: requiring(
    (given) => typeof given === 'number' && given > 0,
    'must be a number above 0',
  ),
  minLength: count,
  maxLength: count,
  pattern,
  format: requiring((given) => typeof given === 'string', 'must be text'),
  required,
  properties: subschemaMap,
  patternProperties,
  additionalProperties: subschema,
  propertyNames: subschema,
  minProperties: count,
  maxProperties: count,
  dependentRequired: nameLists,
  dependentSchemas: subschemaMap,
  dependencies,
  minItems: count,
  maxItems: count,
  prefixItems: subschemaList,
  items,
  contains: subschema,
  minContains: beside('contains', count),
  maxContains: beside('contains', count),
  uniqueItems: requiring((given) => typeof given === 'boolean', 'must be true or false'),
  $ref: reference,
  $dynamicRef: reference,
  $recursiveRef: recursiveReference,
  allOf: subschemaList,
  anyOf: subschemaList,
  oneOf: subschemaList,
  not: subschema,
  if: subschema,
  // oxlint-disable-next-line no-thenable -- a keyword of JSON Schema
  then: beside('if', subschema),
  else: beside('if', subschema),
  unevaluatedProperties: subschema,
  unevaluatedItems: subschema,
}

const NAMES = Object.keys(PARSERS)

/** All known keywords, including those that only identify or annotate a schema. */
export const KEYWORD_NAMES: ReadonlySet<string> = new Set([
  ...NAMES,
  ...`$anchor $comment $defs $dynamicAnchor $id $recursiveAnchor $schema $vocabulary additionalItems contentEncoding
    contentMediaType contentSchema default definitions deprecated description discriminator example examples externalDocs id
    nullable readOnly title writeOnly xml`.split(/\s+/),
])
