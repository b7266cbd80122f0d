import { userPart, type Comparable } from '#shared/definitions/comparable.ts'
import { isObject } from '#shared/text/json.ts'
import type { Edit } from '../text/edit-text.ts'
import {
  formFor,
  formsAt,
  listAlternatives,
  findMemberSchema,
  valueAt,
  type Schema,
  type Schemas,
} from './schema.ts'

/** Sorts the fields of a definition as the reference lists them. Nodes store them in alphabetical order. */
export function inDocumentedOrder(schemas: Schemas, definition: Comparable): Comparable {
  const schema = schemas[`${definition.kind}Input`]?.properties?.['spec'] ?? {}
  return { ...userPart(definition), spec: ordered(schemas, schema, definition.spec) }
}

function ordered(schemas: Schemas, schema: Schema, value: unknown): unknown {
  if (typeof value !== 'object') return value
  const form = formFor(listAlternatives(schemas, schema), value)
  if (form === null) return value
  const inner = (step: string | number, member: unknown): unknown =>
    ordered(schemas, findMemberSchema(form, step) ?? {}, member)
  if (Array.isArray(value)) return value.map((element, at) => inner(at, element))
  if (!isObject(value)) return value
  const known = Object.keys(form.properties ?? {}).filter((name) => Object.hasOwn(value, name))
  const names = new Set([...known, ...Object.keys(value)])
  return Object.fromEntries([...names].map((name) => [name, inner(name, value[name])]))
}

/** Makes an edit insert its field, and the parents that it creates, at their documented positions. */
export function placedEdit(
  schemas: Schemas,
  definition: { readonly schema: Schema; readonly value: unknown },
  edit: Edit,
): Edit {
  const { schema, value: root } = definition
  let { path, value } = edit
  if (value === undefined) return edit
  while (path.length > 1 && valueAt(root, path.slice(0, -1)) === undefined) {
    const last = path.at(-1) ?? 0
    value = typeof last === 'number' ? [value] : { [last]: value }
    path = path.slice(0, -1)
  }
  const above = path.slice(0, -1)
  const form = formFor(formsAt(schemas, schema, { path: above, value: root }), valueAt(root, above))
  return { path, value, order: Object.keys(form?.properties ?? {}) }
}
