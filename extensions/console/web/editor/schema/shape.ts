import { unreachable } from '#shared/base/assert.ts'
import { formFor, listAlternatives, type Schema, type Schemas } from './schema.ts'

/** How a form shows a value. */
export type Shape =
  /** `isLong`: several lines, such as a certificate or a script. */
  | { readonly type: 'text'; readonly isLong: boolean }
  | { readonly type: 'number'; readonly min: number | undefined; readonly max: number | undefined }
  | { readonly type: 'switch' }
  | { readonly type: 'choice'; readonly values: readonly string[] }
  /** Nothing to enter: the value is fixed, such as `false` for "off". */
  | { readonly type: 'constant'; readonly value: unknown }
  | { readonly type: 'fields'; readonly fields: readonly FormField[] }
  | { readonly type: 'map'; readonly member: Schema }
  | { readonly type: 'list'; readonly element: Schema }
  /** Any value: the form shows it as YAML. */
  | { readonly type: 'anything' }

export type FormField = {
  readonly name: string
  readonly schema: Schema
  readonly isRequired: boolean
}

/** Longer texts get several lines. Names, paths and expressions are shorter. */
const LINE_CHARS_MAX = 4_096

/** Returns the shape of a schema without alternatives. */
export function classifyShape(form: Schema): Shape {
  if (form.const !== undefined) return { type: 'constant', value: form.const }
  if (form.enum !== undefined) return { type: 'choice', values: form.enum.map(String) }
  switch (form.type) {
    case 'string':
      return {
        type: 'text',
        isLong: (form.maxLength ?? 0) > LINE_CHARS_MAX || form.contentMediaType !== undefined,
      }
    case 'integer':
    case 'number':
      return { type: 'number', min: form.minimum, max: form.maximum }
    case 'boolean':
      return { type: 'switch' }
    case 'array':
      return form.items === undefined ? { type: 'anything' } : { type: 'list', element: form.items }
    case 'object':
      return objectShape(form)
    default:
      return { type: 'anything' }
  }
}

function objectShape({ properties, required = [], additionalProperties }: Schema): Shape {
  if (properties !== undefined) {
    const fields = Object.entries(properties).map(([name, schema]) => ({
      name,
      schema,
      isRequired: required.includes(name),
    }))
    return { type: 'fields', fields }
  }
  const isOpen =
    typeof additionalProperties === 'object' && Object.keys(additionalProperties).length > 0
  return isOpen ? { type: 'map', member: additionalProperties } : { type: 'anything' }
}

/** One of several forms of a value, with a title for a list of choices. */
export type Alternative = { readonly title: string; readonly form: Schema }

/** Forms that only nodes write, in place of secrets. */
const STORED = ['sealed', 'redacted']

/** The forms between which a user may choose, each with its own title. */
export function listChoices(forms: readonly Schema[]): readonly Alternative[] {
  const offered = forms.filter(({ required = [] }) => !STORED.includes(required[0] ?? ''))
  const seen = new Set<string>()
  return offered.flatMap((form) => {
    const title = formatTitle(form)
    // Strings with different patterns are presented as one choice.
    if (seen.has(title)) return []
    seen.add(title)
    return [{ title, form }]
  })
}

/** Whether the value is a secret that nodes do not show. */
export function isStoredSecret(form: Schema | null): boolean {
  return STORED.includes(form?.required?.[0] ?? '')
}

function formatTitle(form: Schema): string {
  if (form.const !== undefined) return form.const === false ? 'off' : JSON.stringify(form.const)
  if (form.enum !== undefined) return 'one of a list'
  if (form.type === 'array') return 'several'
  if (form.type === 'string') return 'text'
  if (form.type === 'boolean') return 'yes or no'
  if (form.type !== 'object') return form.type ?? 'anything'
  const { properties = {}, required = [] } = form
  const names = Object.keys(properties)
  // `{regex}` or `{label}`: the field name identifies the form.
  const only = names.length === 1 ? names[0] : required.length === 1 ? required[0] : undefined
  return only ?? 'settings'
}

/** Returns an initial value for a new field: the schema's example, or the minimal valid value. Strings start empty. */
export function firstValue(schemas: Schemas, schema: Schema): unknown {
  const [form] = listAlternatives(schemas, schema)
  if (form === undefined) return null
  if (form.examples?.[0] !== undefined) return form.examples[0]
  const shape = classifyShape(form)
  switch (shape.type) {
    case 'constant':
      return shape.value
    case 'choice':
      return shape.values[0] ?? ''
    case 'switch':
      return true
    case 'number':
      return Math.max(shape.min ?? 0, Math.min(1, shape.max ?? 1))
    case 'fields': {
      const required = shape.fields.filter(({ isRequired }) => isRequired)
      return Object.fromEntries(
        required.map((field) => [field.name, firstValue(schemas, field.schema)]),
      )
    }
    case 'list':
      return [firstValue(schemas, shape.element)]
    case 'map':
    case 'anything':
      return {}
    case 'text':
      return ''
    default:
      return unreachable(shape)
  }
}

/** The form of `value` among the alternatives, or the first one. */
export function currentForm(forms: readonly Schema[], value: unknown): Schema | null {
  return formFor(forms, value) ?? forms[0] ?? null
}
