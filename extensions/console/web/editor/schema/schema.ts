import { isObject, type JsonObject } from '#shared/text/json.ts'

/** The parts of JSON Schema that definitions use. */
export type Schema = {
  readonly $ref?: string
  readonly type?: string
  readonly description?: string
  /** The group of a plugin. */
  readonly 'x-group'?: string
  readonly examples?: readonly unknown[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly items?: Schema
  readonly propertyNames?: Schema
  readonly additionalProperties?: Schema | boolean
  readonly anyOf?: readonly Schema[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly minItems?: number
  readonly maxLength?: number
  readonly contentMediaType?: string
}

/** The schemas of the API by name, as `/openapi.json` has them. */
export type Schemas = Readonly<Record<string, Schema>>

const REFERENCE = '#/components/schemas/'

/** Follows references. Siblings of a reference, such as a description, take precedence. */
function resolve(schemas: Schemas, schema: Schema): Schema {
  if (schema.$ref === undefined) return schema
  const { $ref, ...beside } = schema
  const target = schemas[$ref.replace(REFERENCE, '')]
  return target === undefined ? beside : { ...resolve(schemas, target), ...beside }
}

/** The forms that a value may have, with references followed. Alternatives within alternatives are flat. */
export function listAlternatives(schemas: Schemas, schema: Schema): readonly Schema[] {
  const resolved = resolve(schemas, schema)
  const { anyOf, ...beside } = resolved
  if (anyOf === undefined) return [resolved]
  return anyOf.flatMap((form) =>
    listAlternatives(schemas, form).map((each) => ({ ...beside, ...each })),
  )
}

/** Returns the form that best matches a value: one of the same type that has most of its fields. */
export function formFor(forms: readonly Schema[], value: unknown): Schema | null {
  let best: Schema | null = null
  let bestScore = 0
  for (const form of forms) {
    const score = fit(form, value)
    if (score > bestScore) [best, bestScore] = [form, score]
  }
  return best
}

/** 0: another type. */
function fit(form: Schema, value: unknown): number {
  if (form.const !== undefined) return form.const === value ? 3 : 0
  if (form.enum !== undefined)
    return form.enum.includes(value) ? 3 : typeof value === 'string' ? 1 : 0
  if (form.type === undefined) return 1
  if (form.type === 'array') return Array.isArray(value) ? 2 : 0
  if (form.type === 'object') return isObject(value) ? 2 + shareOfKnownFields(form, value) : 0
  if (form.type === 'number' || form.type === 'integer') return typeof value === 'number' ? 2 : 0
  return typeof value === form.type ? 2 : 0
}

function shareOfKnownFields({ properties = {}, required = [] }: Schema, value: JsonObject): number {
  const names = Object.keys(value)
  const known = names.filter((name) => Object.hasOwn(properties, name)).length
  const missing = required.filter((name) => value[name] === undefined).length
  return (known + 1) / (names.length + missing + 1)
}

/** A place in a definition, such as `['spec', 'routes', 0, 'path']`. */
export type Path = readonly (string | number)[]

/** The forms that the value at `path` may have. `value` is the whole definition: it determines which alternatives apply. */
export function formsAt(
  schemas: Schemas,
  root: Schema,
  { path, value }: { readonly path: Path; readonly value: unknown },
): readonly Schema[] {
  let forms = listAlternatives(schemas, root)
  let here = value
  for (const step of path) {
    const chosen = formFor(forms, here)
    const candidates = chosen === null ? forms : [chosen]
    forms = candidates.flatMap((form) => {
      const inner = findMemberSchema(form, step)
      return inner === null ? [] : listAlternatives(schemas, inner)
    })
    here = memberValue(here, step)
  }
  return forms
}

/** The schema of a field or element, or null if the form has none. */
export function findMemberSchema(form: Schema, step: string | number): Schema | null {
  if (typeof step === 'number') return form.items ?? null
  const { properties = {}, additionalProperties } = form
  if (Object.hasOwn(properties, step)) return properties[step] ?? null
  return typeof additionalProperties === 'object' ? additionalProperties : null
}

function memberValue(value: unknown, step: string | number): unknown {
  if (Array.isArray(value)) return (value as readonly unknown[])[Number(step)]
  return isObject(value) ? value[step] : undefined
}

/** Returns the value at a path, or undefined. */
export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce(memberValue, value)
}
