import { isObject, memberOf, resolvePointer, type Members } from '../openapi/json.ts'
import { DRAFT_2020, type Dialect } from './dialect.ts'
import { parseSchema, type ParsedSchema } from './keywords.ts'
import { PatternSet } from './pattern.ts'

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
export function jsonSchema(schema: Members, patterns = new PatternSet()): SchemaNode {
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
    const part = value instanceof Map ? value.get(name) : (memberOf(value, name) ?? value)
    return part instanceof SchemaNode ? part : null
  }
}

type SchemaSetOptions = {
  readonly dialect: Dialect
  /** Whether the schemas describe requests of an OpenAPI document. */
  readonly isOfRequests: boolean
  /** Shared by all documents whose patterns count towards one limit. */
  readonly patterns: PatternSet
}

/** The schemas of one document. References resolve only within it. */
export class SchemaSet {
  readonly options: SchemaSetOptions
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
      const name = memberOf(schema, '$dynamicAnchor')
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
      if (name !== 'enum' && name !== 'const') this.#index((schema as Members)[name], resource)
    }
  }

  #indexOne(schema: Members, outer: unknown): unknown {
    const { $id: id, $anchor: anchor, $dynamicAnchor: dynamic } = schema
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
