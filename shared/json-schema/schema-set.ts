import { isObject, memberOf, resolvePointer, type Members } from '../openapi/json.ts'
import type { Dialect } from './dialect.ts'
import { PatternSet } from './pattern-set.ts'
import { SchemaNode, type SchemaPlace, type Surroundings } from './schema-node.ts'

/** Schemas of a document with an `$id` or an anchor. */
export const SCHEMA_ANCHORS_MAX = 2_000

export type SchemaSetOptions = {
  readonly dialect: Dialect
  /** Whether the schemas describe requests of an OpenAPI document. */
  readonly isOfRequests: boolean
  /** Those of all documents whose patterns count together. Default: only of this one. */
  readonly patterns?: PatternSet
}

/** The base of documents without an `$id`. */
const BASE = 'document:/'

/** The schemas of one document, and the references between them. */
export class SchemaSet {
  readonly #root: unknown
  readonly #nodes = new Map<object, SchemaNode>()
  readonly #around: Surroundings
  readonly #dialect: Dialect
  /** URL, with an anchor if there is one → schema. */
  readonly #byUrl = new Map<string, unknown>()
  /** Schema with an `$id` → its URL. */
  readonly #urls = new Map<unknown, string>()
  /** Schema → the schema with an `$id` around it. Only of documents that have such. */
  readonly #resources = new Map<unknown, unknown>()

  /** `schemas` are those that may have an `$id` or an anchor. */
  constructor(
    root: unknown,
    schemas: readonly unknown[],
    { dialect, isOfRequests, patterns = new PatternSet() }: SchemaSetOptions,
  ) {
    this.#root = root
    this.#urls.set(root, BASE)
    this.#byUrl.set(BASE, root)
    for (const schema of schemas) this.#index(schema, root)
    this.#dialect = dialect
    this.#around = {
      isOfRequests,
      nodeAt: (schema, at) => this.#nodeAt(schema, at),
      refer: (reference, resource) => this.#refer(reference, resource),
      referLate: (name, scopes) => this.#referLate(name, scopes),
      patternOf: (source) => patterns.of(source),
    }
  }

  /** Returns the schema that stands at a place of the document, ready to check values. */
  node(schema: unknown, path: readonly string[]): SchemaNode {
    return this.#nodeAt(schema, this.#placeOf(path, this.#root))
  }

  #placeOf(path: readonly string[], resource: unknown): SchemaPlace {
    return { above: null, path, resource, dialect: this.#dialect }
  }

  #nodeAt(schema: unknown, at: SchemaPlace): SchemaNode {
    if (!isObject(schema)) return new SchemaNode(this.#around, schema, at)
    const known = this.#nodes.get(schema)
    if (known !== undefined) return known
    const resource = this.#resources.get(schema) ?? at.resource
    const place = resource === at.resource ? at : { ...at, resource }
    const node = new SchemaNode(this.#around, schema, place)
    this.#nodes.set(schema, node)
    return node
  }

  #refer(reference: string, resource: unknown): SchemaNode | null {
    const at = reference.indexOf('#')
    const url = at < 0 ? reference : reference.slice(0, at)
    const fragment = at < 0 ? '' : reference.slice(at)
    const target = url === '' ? resource : this.#byUrl.get(absolute(url, this.#urlOf(resource)))
    if (target === undefined) return null
    const isPointer = fragment.length < 2 || fragment.startsWith('#/')
    const schema = isPointer
      ? resolvePointer(target, fragment)
      : this.#byUrl.get(this.#urlOf(target) + fragment)
    if (schema === undefined) return null
    const path = isPointer ? fragment.split('/').slice(1) : [fragment]
    return this.#nodeAt(schema, this.#placeOf(path, target))
  }

  #referLate(name: string, scopes: readonly unknown[]): SchemaNode | null {
    for (const scope of scopes) {
      const schema = this.#byUrl.get(`${this.#urlOf(scope)}#${name}`)
      if (schema !== undefined && memberOf(schema, '$dynamicAnchor') === name)
        return this.#nodeAt(schema, this.#placeOf([`#${name}`], scope))
    }
    return null
  }

  #urlOf(resource: unknown): string {
    return this.#urls.get(resource) ?? BASE
  }

  /** Whether some anchors are not known, because there are more than SCHEMA_ANCHORS_MAX. */
  get hasTooManyAnchors(): boolean {
    return this.#byUrl.size > SCHEMA_ANCHORS_MAX
  }

  /** Finds every `$id` and anchor. An object that is no schema does no harm here. */
  #index(schema: unknown, around: unknown): void {
    if (schema === null || typeof schema !== 'object' || this.hasTooManyAnchors) return
    const resource = isObject(schema) ? this.#indexOne(schema, around) : around
    for (const name in schema) {
      if (name !== 'enum' && name !== 'const') this.#index((schema as Members)[name], resource)
    }
  }

  #indexOne(schema: Members, around: unknown): unknown {
    const { $id: id, $anchor: anchor, $dynamicAnchor: late } = schema
    let resource = around
    if (typeof id === 'string' && !id.startsWith('#')) {
      const url = absolute(id, this.#urlOf(around)).replace(/#$/, '')
      this.#byUrl.set(url, schema)
      this.#urls.set(schema, url)
      resource = schema
    }
    this.#resources.set(schema, resource)
    // Drafts before 2019-09 write an anchor so.
    const old = typeof id === 'string' && id.startsWith('#') ? id.slice(1) : undefined
    for (const name of [anchor, late, old]) {
      if (typeof name === 'string') this.#byUrl.set(`${this.#urlOf(resource)}#${name}`, schema)
    }
    return resource
  }
}

function absolute(url: string, base: string): string {
  return URL.canParse(url, base) ? new URL(url, base).href : url
}
