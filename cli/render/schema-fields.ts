import { UsageError } from '../command/failures.ts'
import { suggest } from '#shared/text/suggest.ts'
import { renderTable, terminalWidth, wrapped } from './table.ts'

/** The parts of JSON Schema that definitions use. */
export type Schema = {
  readonly type?: string | readonly string[]
  readonly title?: string
  readonly description?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly items?: Schema | boolean
  readonly additionalProperties?: Schema | boolean
  readonly anyOf?: readonly Schema[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly maxLength?: number
  readonly maxItems?: number
}

/**
 * Returns the part of a schema at a dotted path such as `spec.plugins.jwt`. Passes through lists and maps. Throws
 * UsageError with a suggestion.
 */
export function schemaAt(schema: Schema, path: string): Schema {
  let part = schema
  const walked: string[] = []
  for (const step of path.split('.').filter((each) => each !== '' && !/^\d+$/.test(each))) {
    const fields = collectFields(part)
    const next = fields.get(step)?.schema ?? anyMember(part)
    if (next === null) {
      const meant = suggest(step, [...fields.keys()])
      const hint =
        meant === null
          ? `known: ${[...fields.keys()].join(', ') || 'none'}`
          : `did you mean "${meant}"?`
      throw new UsageError(`${[...walked, step].join('.')} is not a field; ${hint}`)
    }
    walked.push(step)
    part = next
  }
  return part
}

/** Prints a schema for humans: its type, then a row per field. Descriptions wrap at `width`. */
export function renderFields(schema: Schema, width = terminalWidth()): string {
  const fields = [...collectFields(schema)]
  const about =
    schema.description === undefined ? '' : `${wrapped(schema.description, width).join('\n')}\n`
  const kind = `${about}${describeType(schema)}\n`
  if (fields.length === 0) return kind
  const rows = fields.map(([name, { schema: field, isRequired }]) => [
    isRequired ? `${name} *` : name,
    shortened(describeType(field)),
    field.description ?? '',
  ])
  const head = ['FIELD', 'TYPE', 'DESCRIPTION']
  const widest = (at: number): number =>
    Math.max(...[head, ...rows].map((row) => row[at]?.length ?? 0))
  const room = Math.max(DESCRIPTION_COLUMNS_MIN, width - widest(0) - widest(1) - 4)
  const lines = rows.flatMap(([name = '', type = '', description = '']) =>
    wrapped(description, room).map((text, at) => (at === 0 ? [name, type, text] : ['', '', text])),
  )
  return `${kind}\n${renderTable(head, lines, Infinity)}`
}

type Field = { readonly schema: Schema; readonly isRequired: boolean }

/** Returns the fields of an object, of list elements, and of all alternative forms. */
export function collectFields(schema: Schema): ReadonlyMap<string, Field> {
  const fields = new Map<string, Field>()
  const forms = listAlternatives(schema)
  // Alternative forms require different fields.
  const isOne = forms.filter(({ properties }) => properties !== undefined).length === 1
  for (const form of forms) {
    for (const [name, field] of Object.entries(form.properties ?? {})) {
      const isRequired = isOne && form.required?.includes(name) === true
      if (!fields.has(name)) fields.set(name, { schema: field, isRequired })
    }
  }
  return fields
}

export function listAlternatives(schema: Schema): readonly Schema[] {
  const { items, anyOf = [] } = schema
  const inner = typeof items === 'object' ? listAlternatives(items) : []
  return [schema, ...inner, ...anyOf.flatMap(listAlternatives)]
}

/** Returns the schema for the values of a map, or null. */
function anyMember(schema: Schema): Schema | null {
  for (const { additionalProperties } of listAlternatives(schema)) {
    if (typeof additionalProperties === 'object') return additionalProperties
  }
  return null
}

const TYPE_CHARS_MAX = 40
const DESCRIPTION_COLUMNS_MIN = 20

function shortened(type: string): string {
  return type.length <= TYPE_CHARS_MAX ? type : `${type.slice(0, TYPE_CHARS_MAX - 1)}…`
}

export function describeType({
  type,
  title,
  items,
  anyOf,
  enum: values,
  const: value,
  additionalProperties,
}: Schema): string {
  if (value !== undefined) return JSON.stringify(value)
  if (type === 'string' && title !== undefined) return title
  if (values !== undefined) return values.map(String).join(' | ')
  if (anyOf !== undefined) return [...new Set(anyOf.map(describeType))].join(' | ')
  if (type === 'array')
    return `list of ${typeof items === 'object' ? describeType(items) : 'anything'}`
  if (type === 'object' && typeof additionalProperties === 'object')
    return `map of ${describeType(additionalProperties)}`
  return type === undefined ? 'anything' : String(type)
}
