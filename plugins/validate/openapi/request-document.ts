import {
  asObject,
  isObject,
  getOwnMember,
  resolvePointer,
  setOwn,
  splitPointer,
  type JsonObject,
} from 'raftway/content'
import { findSubtypes, indexInheritance, METHODS, schemaPointer } from 'raftway/openapi'
import { runToEnd } from 'raftway/util'
import { KEYWORD_NAMES } from '../json-schema/schema.ts'

/** Half of what a definition may contain. */
const LARGE_DOCUMENT_CHARS = 512 * 1024

/** The kinds of objects that describe requests. `data` is copied as it is. */
type Kind =
  | 'document'
  | 'server'
  | 'variable'
  | 'path'
  | 'operation'
  | 'parameter'
  | 'body'
  | 'media'
  | 'schema'
  | 'data'

/** The kind of a field's value, or of its elements. In brackets: the value maps names to objects of that kind. */
type Field = Kind | readonly [Kind]

const ANNOTATIONS =
  `$comment contentEncoding contentMediaType contentSchema default deprecated description
  example examples externalDocs title writeOnly xml`.split(/\s+/)

/** The fields that request validation reads. */
const FIELDS: Readonly<Record<Exclude<Kind, 'data'>, Readonly<Record<string, Field>>>> = {
  document: {
    ...all('openapi swagger jsonSchemaDialect', 'data'),
    servers: 'server',
    paths: ['path'],
  },
  server: { url: 'data', variables: ['variable'] },
  variable: { default: 'data' },
  path: {
    ...all([...METHODS, 'query'].join(' '), 'operation'),
    additionalOperations: ['operation'],
    servers: 'server',
    parameters: 'parameter',
  },
  operation: { servers: 'server', parameters: 'parameter', requestBody: 'body' },
  parameter: {
    ...all('name in required style explode allowEmptyValue x-catch-all', 'data'),
    schema: 'schema',
    content: ['media'],
  },
  body: { required: 'data', content: ['media'] },
  media: { schema: 'schema', itemSchema: 'schema', encoding: 'data' },
  schema: {
    ...all([...KEYWORD_NAMES].filter((name) => !ANNOTATIONS.includes(name)).join(' '), 'schema'),
    ...all('const dependentRequired discriminator enum x-catch-all', 'data'),
    ...all('$defs definitions dependencies dependentSchemas patternProperties properties', [
      'schema',
    ]),
  },
}

function all(names: string, field: Field): Readonly<Record<string, Field>> {
  return Object.fromEntries(names.split(' ').map((name) => [name, field]))
}

/**
 * Returns the JSON text of an OpenAPI document with only what `validate` needs: no descriptions, examples, responses,
 * extensions or unused components. Both documents accept the same requests. Throws if the text is not JSON.
 */
export function requestDocument(text: string): string {
  const root: unknown = JSON.parse(text)
  runToEnd(indexInheritance(asObject(root)))
  const named = /"\$(id|anchor|dynamicAnchor)"/.test(text) ? schemaPointers(root) : []
  const properties = new Map<unknown, string>()
  const plain = JSON.stringify(
    strippedDocument(root, named, (source, copy) => {
      properties.set(source, JSON.stringify(copy))
      return copy
    }),
  )
  const isShared = plain.length > LARGE_DOCUMENT_CHARS && !DEPENDS_ON_LOCATION.test(plain)
  const json = isShared ? JSON.stringify(withSharedSchemas(root, properties)) : plain
  // One line per path, so that diffs between revisions are readable.
  return json.replaceAll('},"/', '},\n"/')
}

/** With these keywords, or a reference to anything but a whole component, schemas must stay where they are. */
const DEPENDS_ON_LOCATION =
  /"\$(?:id|anchor|dynamicAnchor|recursiveAnchor|schema)":|"\$ref":"(?!#\/components\/\w+\/[^/"]+")/
/** A reference to a shorter schema would save nothing. */
const SHARED_CHARS_MIN = 60

/** Stores repeated schemas of properties once. `texts` has the JSON of each stripped one. Stripe repeats thousands. */
function withSharedSchemas(root: unknown, texts: ReadonlyMap<unknown, string>): JsonObject {
  const uses = Map.groupBy(texts.values(), (text) => text)
  const indexes = new Map<string, number>()
  const shared: unknown[] = []
  const document = strippedDocument(root, [], (source, copy) => {
    const text = texts.get(source) ?? ''
    if (text.length < SHARED_CHARS_MIN || uses.get(text)?.length === 1) return copy
    if (!indexes.has(text)) indexes.set(text, shared.push(copy) - 1)
    return { $ref: `#/x-shared/${indexes.get(text)}` }
  })
  return { ...(document as JsonObject), 'x-shared': shared }
}

/** Pointers to all schemas in `components`. A reference may identify one by its `$id` or anchor. */
function schemaPointers(root: unknown): readonly string[] {
  return Object.keys(resolvePointer(root, '#/components/schemas') ?? {}).map(schemaPointer)
}

type Walk = {
  readonly root: JsonObject
  /** The references that were found, and the kind that each must resolve to. */
  readonly references: Map<string, Kind>
  /** Returns the replacement for the stripped schema of a property. */
  readonly onProperty: (source: unknown, copy: unknown) => unknown
}

/** Strips the paths, and adds what they refer to. `kept` are pointers to further schemas. */
function strippedDocument(
  root: unknown,
  kept: readonly string[],
  onProperty: Walk['onProperty'],
): unknown {
  const walk: Walk = {
    root: asObject(root),
    references: new Map(kept.map((pointer) => [pointer, 'schema'])),
    onProperty,
  }
  const document = stripped(root, 'document', walk)
  const targets: { readonly steps: readonly string[]; readonly value: unknown }[] = []
  // The map grows while the loop runs.
  for (const [pointer, kind] of walk.references) {
    const value = stripped(resolvePointer(root, pointer), kind, walk)
    if (value !== undefined) targets.push({ steps: splitPointer(pointer), value })
  }
  // Outer targets go first, because they may contain others.
  for (const { steps, value } of targets.toSorted((a, b) => a.steps.length - b.steps.length)) {
    steps.reduce((holder, step, at) => {
      if (isObject(holder) && !Object.hasOwn(holder, step))
        setOwn(holder, step, at === steps.length - 1 ? value : {})
      return getOwnMember(holder, step)
    }, document)
  }
  return document
}

/** Copies a value without the fields that its kind does not need. */
function stripped(value: unknown, kind: Kind, walk: Walk): unknown {
  if (kind === 'data') return value
  if (Array.isArray(value)) return value.map((each) => stripped(each, kind, walk))
  if (!isObject(value)) return value
  const { $ref: reference } = value
  if (typeof reference === 'string' && reference.startsWith('#/'))
    walk.references.set(reference, kind)
  for (const { $ref } of findSubtypes(walk.root, value)?.anyOf ?? [])
    walk.references.set($ref, kind)
  return mapMembers(value, (member, name) => {
    if (name === '$ref') return member
    const field = getOwnMember(FIELDS[kind], name) as Field | undefined
    if (field === undefined) return undefined
    if (typeof field === 'string') return stripped(member, field, walk)
    if (!isObject(member)) return member
    return mapMembers(member, (each) => {
      const copy = stripped(each, field[0], walk)
      return name === 'properties' ? walk.onProperty(each, copy) : copy
    })
  })
}

/** Omits the members for which `map` returns undefined. */
function mapMembers(
  value: JsonObject,
  map: (member: unknown, name: string) => unknown,
): JsonObject {
  const entries = Object.entries(value).map(([name, member]) => [name, map(member, name)] as const)
  return Object.fromEntries(entries.filter(([, member]) => member !== undefined))
}
