import {
  asObject,
  getOwnMember,
  isObject,
  resolvePointer,
  type JsonObject,
} from '#shared/text/json.ts'

/** A longer chain of references is treated as a cycle. */
const REFERENCES_MAX = 32
/** Schemas that are inspected to find the parts of one schema. */
const PARTS_MAX = 100

/**
 * Returns the object that `given` is or refers to, or null if there is none. `open` returns the root of another file. Without it,
 * references must stay within the document.
 */
export function deref(
  root: JsonObject,
  given: unknown,
  open?: (file: string) => unknown,
): JsonObject | null {
  let document: unknown = root
  let value = given
  for (let hops = 0; hops < REFERENCES_MAX; hops++) {
    if (!isObject(value)) return null
    const ref = value['$ref']
    if (typeof ref !== 'string') return value
    const [file = ''] = ref.split('#', 1)
    if (file !== '') document = open?.(file)
    value = resolvePointer(document, ref.slice(file.length) || '#')
  }
  return null
}

const TARGETS = new WeakMap<JsonObject, unknown>()

/** Follows one reference. Unlike other objects, a schema may have keywords beside its `$ref`. */
function targetOf(root: JsonObject, schema: JsonObject): unknown {
  const { $ref } = schema
  if (typeof $ref === 'string' && !TARGETS.has(schema))
    TARGETS.set(schema, resolvePointer(root, $ref))
  return TARGETS.get(schema)
}

/** Returns a schema and those that it includes through `$ref` and the `keywords`, nearest first, up to PARTS_MAX. */
export function listSchemaParts(
  root: JsonObject,
  schema: unknown,
  keywords: readonly string[] = ['allOf'],
): readonly JsonObject[] {
  const found = [schema]
  // The list grows while the loop runs.
  for (const each of found) {
    if (!isObject(each)) continue
    const target = targetOf(root, each)
    const isNew = target !== undefined && !found.includes(target)
    for (const list of [isNew && [target], ...keywords.map((name) => each[name])])
      if (Array.isArray(list)) found.push(...list.slice(0, PARTS_MAX - found.length))
  }
  return found.filter(isObject)
}

/** Whether the schema of a property marks it as one that only responses have. */
export function isReadOnly(root: JsonObject, property: unknown): boolean {
  return listSchemaParts(root, property).some(({ readOnly }) => readOnly === true)
}

/** Returns the discriminator that all references among the alternatives inherit. Undefined: there is none. */
export function findInheritedDiscriminator(
  root: JsonObject,
  alternatives: readonly unknown[],
): unknown {
  const [first, ...others] = alternatives.filter((each) => getOwnMember(each, '$ref') !== undefined)
  const bases = INHERITANCE.get(root)?.bases
  let parents = listSchemaParts(root, first).filter((part) => isParent(part) || bases?.has(part))
  for (const each of others) {
    if (parents.length === 0) break
    const parts = new Set(listSchemaParts(root, each))
    parents = parents.filter((parent) => parts.has(parent))
  }
  return others.length === 0 ? undefined : parents[0]?.['discriminator']
}

function isParent({ discriminator, oneOf, anyOf }: JsonObject): boolean {
  return isObject(discriminator) && (oneOf ?? anyOf) === undefined
}

/** A schema whose alternatives are a parent, which comes first, and the components that extend it. */
export type SubtypeUnion = {
  readonly discriminator: unknown
  readonly anyOf: { readonly $ref: string }[]
}

type Inheritance = {
  /** By parent. */
  readonly unions: Map<unknown, SubtypeUnion>
  /** The references through which schemas inherit. They mean the parent alone. */
  readonly links: Set<unknown>
  /** For a parent that lists its subtypes as alternatives: the parent without them. */
  readonly bases: Map<unknown, JsonObject>
}

const INHERITANCE = new WeakMap<JsonObject, Inheritance>()

/**
 * Returns what a reference to a parent with a `discriminator` means (OpenAPI 3.1.1, 4.8.25): always the same object for one parent.
 * Null for any other schema. Requires `indexInheritance`.
 */
export function findSubtypes(root: JsonObject, reference: unknown): SubtypeUnion | null {
  const index = INHERITANCE.get(root)
  if (index === undefined || !isObject(reference) || index.links.has(reference)) return null
  return index.unions.get(targetOf(root, reference)) ?? null
}

/**
 * Returns what a subtype inherits through its reference to a parent that lists it in `oneOf` or `anyOf`. Read literally, they would
 * form a loop. Null for any other schema. Requires `indexInheritance`.
 */
export function findBase(root: JsonObject, reference: unknown): JsonObject | null {
  const index = INHERITANCE.get(root)
  if (!isObject(reference) || !index?.links.has(reference)) return null
  return index.bases.get(targetOf(root, reference)) ?? null
}

/** Finds the components that extend others, for `findSubtypes`. `readOpenApi` calls it. Yields after each. */
export function* indexInheritance(root: JsonObject): Generator<undefined, void> {
  const index: Inheritance = { unions: new Map(), links: new Set(), bases: new Map() }
  const { unions, links } = index
  const schemas = asObject(getOwnMember(root['components'], 'schemas'))
  for (const name in schemas) {
    yield* indexListedSubtypes(root, asObject(schemas[name]), index)
    const { allOf, properties, $ref } = asObject(schemas[name])
    // A bare reference is another name for its target, not a subtype.
    if (!allOf && !($ref && properties)) continue
    yield
    for (const part of listSchemaParts(root, schemas[name])) {
      const parent = targetOf(root, part)
      if (!isObject(parent) || !isParent(parent)) continue
      const union = unions.get(parent) ?? {
        discriminator: parent['discriminator'],
        anyOf: [{ $ref: String(part['$ref']) }],
      }
      union.anyOf.push({ $ref: schemaPointer(name) })
      unions.set(parent, union)
      links.add(part).add(union.anyOf[0])
    }
  }
  if (links.size > 0) INHERITANCE.set(root, index)
}

function* indexListedSubtypes(
  root: JsonObject,
  parent: JsonObject,
  { links, bases }: Inheritance,
): Generator<undefined, void> {
  const alternatives = parent['oneOf'] ?? parent['anyOf']
  if (!Array.isArray(alternatives)) return
  const { [parent['oneOf'] ? 'oneOf' : 'anyOf']: _, discriminator: __, ...base } = parent
  for (const alternative of alternatives) {
    yield
    const parts = listSchemaParts(root, alternative)
    if (!parts.some(({ allOf }) => allOf)) continue
    for (const link of parts.filter((part) => targetOf(root, part) === parent)) {
      links.add(link)
      bases.set(parent, base)
    }
  }
}

/** Returns the reference to a schema in `components`. */
export function schemaPointer(name: string): string {
  return `#/components/schemas/${name.replaceAll('~', '~0').replaceAll('/', '~1').replaceAll('%', '%25')}`
}
