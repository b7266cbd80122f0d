import { asObject, isObject, getOwnMember, resolvePointer, type JsonObject } from 'raftway/content'
import {
  findBase,
  findInheritedDiscriminator,
  findSubtypes,
  isReadOnly,
  listSchemaParts,
  schemaPointer,
} from 'raftway/openapi'
import type { Issue } from 'raftway/plugin'
import { assert } from 'raftway/util'
import { DIALECT_WORDS, findDialect, DRAFT_2020, type Dialect } from './dialect.ts'
import { PatternSet } from './pattern.ts'
import type { ValidationRun } from './run.ts'

/** Values of one `enum`, and members of one `properties`. */
const SCHEMA_ENTRIES_MAX = 10_000
/** Patterns in one `patternProperties`. */
const SCHEMA_NAME_PATTERNS_MAX = 250
/** Schemas of a document with an `$id` or an anchor. */
export const SCHEMA_ANCHORS_MAX = 2_000
/** Longer names are truncated in the path of an issue. */
const NAME_CHARS_MAX = 100
/** The base URL of documents without an `$id`. */
const BASE = 'document:/'

type SchemaLocation = {
  /** Null if `path` begins at the document. */
  readonly parent: SchemaNode | null
  /** Such as `components`, `schemas`, `Pet`. */
  readonly path: readonly string[]
  /** The enclosing schema with an `$id`, or the document. */
  readonly resource: unknown
  /** Applies unless the schema has a `$schema`. */
  readonly dialect: Dialect
}

/** Returns the root of a standalone JSON Schema. */
export function jsonSchema(schema: JsonObject, patterns = new PatternSet()): SchemaNode {
  const options = { dialect: DRAFT_2020, isOfRequests: false, patterns }
  return new SchemaSet(schema, [schema], options).node(schema, [])
}

/** One schema of a document. It is parsed on first use, because most requests need only a small part of a large document. */
export class SchemaNode {
  readonly set: SchemaSet
  /** As it was written. */
  readonly schema: unknown
  readonly location: SchemaLocation
  /** Unique within the set. */
  readonly uri: string
  #parsed: ParsedSchema | null = null

  constructor(set: SchemaSet, schema: unknown, location: SchemaLocation, uri: string) {
    this.set = set
    this.schema = schema
    this.location = location
    this.uri = uri
  }

  /** Returns the keywords of the schema, and its issues. */
  parse(): ParsedSchema {
    return (this.#parsed ??= parseSchema(this))
  }

  /** Validates a value, and records its issues in `run`. Requires `compileSchemas`. Throws TooMuchToCheck and OutOfTime. */
  check(value: unknown, run: ValidationRun): boolean {
    assert(this.set.evaluate !== null, 'a schema is compiled before it is used')
    return this.set.evaluate(this, value, run)
  }

  /** Returns the path from the document to this schema, or to something within it. */
  pathTo(...below: readonly string[]): string {
    const steps = [...this.location.path, ...below]
    for (let { parent } = this.location; parent !== null; parent = parent.location.parent)
      steps.unshift(...parent.location.path)
    return steps.map((step) => step.slice(0, NAME_CHARS_MAX)).join('.')
  }

  /** Returns the subschema at a path such as `items`, or `properties` and a name. Null if there is none. */
  partAt(keyword: string, name = ''): SchemaNode | null {
    const value = this.parse().keywords.get(keyword)
    const part = value instanceof Map ? value.get(name) : (getOwnMember(value, name) ?? value)
    return part instanceof SchemaNode ? part : null
  }
}

type SchemaSetOptions = {
  readonly dialect: Dialect
  /** Whether the schemas describe requests of an OpenAPI document. */
  readonly isOfRequests: boolean
  /** Shared by all documents whose patterns count towards one limit. */
  readonly patterns: PatternSet
  /** Whether an unsupported `pattern` is a note instead of an issue. */
  readonly skipsPatterns?: boolean
}

/** The schemas of one document. References resolve only within it. */
export class SchemaSet {
  readonly options: SchemaSetOptions
  /** Set by `compileSchemas`. Nodes only parse schemas, and do not load the library that evaluates them. */
  evaluate: ((schema: SchemaNode, value: unknown, run: ValidationRun) => boolean) | null = null
  /** Whether a schema in it has a `$dynamicAnchor`. */
  hasDynamicAnchors = false
  readonly #root: unknown
  readonly #nodes = new Map<unknown, SchemaNode>()
  /** URL, with an anchor if there is one → schema. */
  readonly #byUrl = new Map<string, unknown>()
  /** Schema with an `$id` → its URL. */
  readonly #urls = new Map<unknown, string>()
  /** Schema → the enclosing schema with an `$id`. */
  readonly #resources = new Map<unknown, unknown>()
  #count = 0

  /** `schemas` are searched for `$id` and anchors. */
  constructor(root: unknown, schemas: readonly unknown[], options: SchemaSetOptions) {
    this.options = options
    this.#root = root
    this.#byUrl.set(BASE, root)
    for (const schema of schemas) this.#index(schema, root)
  }

  /** The document. */
  get root(): JsonObject {
    return asObject(this.#root)
  }

  /** Whether indexing stopped at SCHEMA_ANCHORS_MAX. */
  get hasTooManyAnchors(): boolean {
    return this.#byUrl.size > SCHEMA_ANCHORS_MAX
  }

  /** Returns the node for a schema at a path of the document. */
  node(schema: unknown, path: readonly string[], resource = this.#root): SchemaNode {
    return this.nodeAt(schema, { parent: null, path, resource, dialect: this.options.dialect })
  }

  /** Returns the node for a schema. An object gets only one node, with the location at which it was first seen. */
  nodeAt(schema: unknown, location: SchemaLocation): SchemaNode {
    const known = this.#nodes.get(schema)
    if (known !== undefined) return known
    const resource = this.#resources.get(schema) ?? location.resource
    const node = new SchemaNode(this, schema, { ...location, resource }, `urn:s:${this.#count++}#`)
    if (isObject(schema)) this.#nodes.set(schema, node)
    return node
  }

  /** Returns the target of a reference, or null if it is not in this document. */
  resolve(reference: string, resource: unknown): SchemaNode | null {
    const [url = ''] = reference.split('#', 1)
    const fragment = reference.slice(url.length)
    const target = url === '' ? resource : this.#byUrl.get(absolute(url, this.#urlOf(resource)))
    if (target === undefined) return null
    const isPointer = fragment.length < 2 || fragment.startsWith('#/')
    const schema = isPointer
      ? resolvePointer(target, fragment)
      : this.#byUrl.get(this.#urlOf(target) + fragment)
    if (schema === undefined) return null
    return this.node(schema, isPointer ? fragment.split('/').slice(1) : [fragment], target)
  }

  /** Returns the schemas that have a `$dynamicAnchor`. */
  dynamicTargets(): readonly SchemaNode[] {
    return [...this.#byUrl.values()].flatMap((schema) => {
      const name = getOwnMember(schema, '$dynamicAnchor')
      return typeof name === 'string' ? this.node(schema, [`#${name}`]) : []
    })
  }

  #urlOf(resource: unknown): string {
    return this.#urls.get(resource) ?? BASE
  }

  /** Finds every `$id` and anchor. Visiting an object that is not a schema does no harm. */
  #index(schema: unknown, outer: unknown): void {
    if (schema === null || typeof schema !== 'object' || this.hasTooManyAnchors) return
    const resource = isObject(schema) ? this.#indexOne(schema, outer) : outer
    for (const name in schema) {
      if (name !== 'enum' && name !== 'const') this.#index((schema as JsonObject)[name], resource)
    }
  }

  #indexOne(schema: JsonObject, outer: unknown): unknown {
    const { $id: id, $anchor: anchor, $dynamicAnchor: dynamic } = schema
    if (typeof dynamic === 'string') this.hasDynamicAnchors = true
    let resource = outer
    if (typeof id === 'string' && !id.startsWith('#')) {
      const url = absolute(id, this.#urlOf(outer)).replace(/#$/, '')
      this.#byUrl.set(url, schema)
      this.#urls.set(schema, url)
      resource = schema
    }
    this.#resources.set(schema, resource)
    // Drafts before 2019-09 declare anchors with `$id`.
    const legacy = typeof id === 'string' && id.startsWith('#') ? id.slice(1) : undefined
    for (const name of [anchor, dynamic, legacy]) {
      if (typeof name === 'string') this.#byUrl.set(`${this.#urlOf(resource)}#${name}`, schema)
    }
    return resource
  }
}

function absolute(url: string, base: string): string {
  return URL.parse(url, base)?.href ?? url
}

/** Yields the given schemas and all that they use. Each is parsed before it is yielded. */
export function* reachableSchemas(roots: Iterable<SchemaNode>): Generator<SchemaNode> {
  const found = new Set(roots)
  const dynamic = new Set<SchemaSet>()
  // The set grows while the loop runs.
  for (const schema of found) {
    const { keywords, inPlace, children } = schema.parse()
    for (const each of [...inPlace, ...children]) found.add(each)
    if (keywords.has('$dynamicRef') && !dynamic.has(schema.set)) {
      dynamic.add(schema.set)
      for (const each of schema.set.dynamicTargets()) found.add(each)
    }
    yield schema
  }
}

/** The result of parsing one schema, without its subschemas. */
type ParsedSchema = {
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
  /** OpenAPI: the discriminator of a parent that all alternatives extend. */
  inheritedDiscriminator?: unknown
}

/** Checks the keywords of one schema, and translates its dialect to the semantics of JSON Schema 2020-12. */
function parseSchema(node: SchemaNode): ParsedSchema {
  const parsed: ParsedSchema = {
    keywords: new Map(),
    inPlace: [],
    children: [],
    issues: [],
    notes: [],
    isNullable: false,
  }
  const { schema } = node
  const version = getOwnMember(schema, '$schema')
  const dialect = typeof version === 'string' ? findDialect(version) : node.location.dialect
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
    return getOwnMember(this.node.schema, name)
  }

  issue(message: string, ...path: readonly string[]): undefined {
    this.parsed.issues.push({ path: this.node.pathTo(this.name, ...path), message })
  }

  /** Reports a mistake whose `meaning` is unambiguous. It is tolerated in OpenAPI documents, which often belong to others. */
  flaw(message: string, meaning: string): undefined {
    if (!this.node.set.options.isOfRequests) return this.issue(message)
    return this.note(`${message}; ${meaning}`)
  }

  note(message: string): undefined {
    this.parsed.notes.push({ path: this.node.pathTo(this.name), message })
  }

  subschema(steps: readonly string[] = [], keyword = this.name): SchemaNode {
    const { node, dialect } = this
    const path = [keyword, ...steps]
    const location = { parent: node, path, dialect, resource: node.location.resource }
    return this.use(node.set.nodeAt(path.reduce(getOwnMember, node.schema), location))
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
  'must be a whole number, at least 0',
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
      ? 'must be true or false here, next to `minimum` or `maximum`'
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
  const { isOfRequests, patterns, skipsPatterns } = keyword.node.set.options
  // @hono/zod-openapi 1.6 leaves the flags of a literal in place. Read as text, they could never match.
  const literal = isOfRequests ? /^(?:\/(?=\^))?(.*[^\\]\$)\/([dgimsuvy]*)$/s.exec(given) : null
  const [, source = given, flags = ''] = literal ?? []
  if (literal !== null) keyword.note('must not end with a slash and flags; they are read as flags')
  const compiled = patterns.of(source, flags.replaceAll(/[^is]/g, ''))
  if (compiled.ok) return compiled.pattern
  if (!isOfRequests || keyword.name !== 'pattern') return keyword.issue(compiled.reason, ...path)
  return skipsPatterns === true
    ? keyword.note(`${compiled.reason}; it is not checked`)
    : keyword.issue(
        `${compiled.reason}. To ignore such patterns, set skipUnsupportedPatterns: true`,
      )
}

const enumeration: Parser = (given, keyword) => {
  if (!Array.isArray(given) || given.length === 0) return keyword.issue('must be a list of values')
  const wanted = keyword.sibling('type') === 'integer' ? 'number' : keyword.sibling('type')
  const isScalar = wanted === 'string' || wanted === 'number' || wanted === 'boolean'
  if (isScalar && !given.some((value) => value === null || typeof value === wanted))
    keyword.note(`has no ${wanted}, so nothing can match: correct \`type\` or the values`)
  return given
}

const alternatives: Parser = (given, keyword) => {
  const { options, root } = keyword.node.set
  if (
    options.isOfRequests &&
    Array.isArray(given) &&
    keyword.sibling('discriminator') === undefined
  ) {
    const inherited = findInheritedDiscriminator(root, given)
    keyword.parsed.inheritedDiscriminator ??= inherited
    noteMissingMapping(inherited, keyword)
  }
  return subschemaList(given, keyword)
}

/** Without alternatives beside it, a discriminator selects only among the components that extend its schema. */
const parentDiscriminator: Parser = (given, keyword) => {
  const { schema, set } = keyword.node
  if ((keyword.sibling('oneOf') ?? keyword.sibling('anyOf')) !== undefined) return undefined
  const targets = Object.values(asObject(getOwnMember(given, 'mapping'))).filter(
    (to) => typeof to === 'string',
  )
  const unrelated = targets.slice(0, SCHEMA_ENTRIES_MAX).find((to) => {
    const $ref = to.includes('/') ? to : schemaPointer(to)
    return !listSchemaParts(set.root, { $ref }).includes(asObject(schema))
  })
  if (unrelated === undefined) return undefined
  return keyword.note(
    `maps to ${unrelated.slice(0, NAME_CHARS_MAX)}, which does not extend this schema with allOf; it is not checked`,
  )
}

function noteMissingMapping(discriminator: unknown, keyword: Keyword): void {
  if (isObject(discriminator) && discriminator['mapping'] === undefined)
    keyword.note(
      'has a discriminator without `mapping`; a value that names none of the schemas may match any of them',
    )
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
  const message = 'must be a list of names, next to `properties`'
  if (given === false) return keyword.flaw(message, 'it is ignored')
  if (!isNames(given)) return keyword.issue(message)
  if (!keyword.node.set.options.isOfRequests) return given
  // OpenAPI 3.0.4, 4.7.24: a read-only property is required only in responses.
  const properties = keyword.sibling('properties')
  return given.filter((name) => !isReadOnly(keyword.node.set.root, getOwnMember(properties, name)))
}

/** Before 2019-09, `dependentRequired` and `dependentSchemas` were one keyword. */
const dependencies: Parser = (given, keyword) => {
  if (!isObject(given)) return keyword.issue('must be an object')
  const those = (isWanted: (value: unknown) => boolean): JsonObject =>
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
  const { location, schema, set } = keyword.node
  const union = findSubtypes(set.root, schema)
  noteMissingMapping(union?.discriminator, keyword)
  const meant = union ?? findBase(set.root, schema)
  const target =
    meant === null
      ? set.resolve(given, location.resource)
      : set.node(meant, given.split('/').slice(1))
  if (target !== null) return keyword.use(target)
  return keyword.issue(
    given.startsWith('#')
      ? `references ${given.slice(0, 200)}, which does not exist`
      : 'references another document: put everything into one, for example with `redocly bundle`',
  )
}

const recursiveReference: Parser = (given, keyword) => {
  const message = 'is not supported: use $dynamicRef of JSON Schema 2020-12'
  let target = given === '#' ? keyword.node.location.parent : null
  while (target !== null && getOwnMember(target.schema, '$recursiveAnchor') !== true)
    target = target.location.parent
  if (target === null) return keyword.issue(message)
  keyword.flaw(message, 'it is read as a $ref to the enclosing $recursiveAnchor')
  return keyword.use(target)
}

/** In the order of evaluation, which is the order of issues. */
const PARSERS: Readonly<Record<string, Parser>> = {
  type,
  enum: enumeration,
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
  anyOf: alternatives,
  oneOf: alternatives,
  discriminator: parentDiscriminator,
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
    contentMediaType contentSchema default definitions deprecated description example examples externalDocs id
    nullable readOnly title writeOnly xml`.split(/\s+/),
])
