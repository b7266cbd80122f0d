import { fieldsOf, formsOf, typeOf, type Schema } from '../../cli/render/schema-fields.ts'
import { anchor, code, table } from './markdown.ts'

/** Returns the link for a part of a schema that has its own page. */
export type Elsewhere = (schema: Schema, path: string) => string | null

type Section = { readonly path: string; readonly schema: Schema }

/** Tables of all fields below `path`: one for the schema itself, and one for each object in it. Identical objects are shown once. */
export function fieldTables(schema: Schema, path: string, elsewhere: Elsewhere): string {
  const shown = new Map<string, string>()
  const open: Section[] = [{ path, schema }]
  const parts: string[] = []
  for (let next = open.shift(); next !== undefined; next = open.shift()) {
    shown.set(fingerprint(next.schema), next.path)
    const inside: Section[] = []
    const rows = [...fieldsOf(next.schema)].map(([name, field]) => {
      const inner = { path: `${next.path}.${name}${suffixOf(field.schema)}`, schema: field.schema }
      return [
        field.isRequired ? `**${code(name)}**` : code(name),
        typeCell(inner, inside),
        field.schema.description ?? '',
      ]
    })
    parts.push(`## ${next.path}\n\n${table(['field', 'type', 'description'], rows)}`)
    open.unshift(...inside)
  }
  return parts.join('\n')

  /** The type of a field, with a link to its own fields. Adds them to `inside` unless they are on the page already. */
  function typeCell({ path: inner, schema: field }: Section, inside: Section[]): string {
    const type = plainType(field)
    const link = elsewhere(field, inner)
    if (link !== null) return `[${type}](${link})`
    const part = memberOf(field)
    if (fieldsOf(part).size === 0) return type
    const same = [...open, ...inside].find(
      (other) => fingerprint(other.schema) === fingerprint(part),
    )
    const known = shown.get(fingerprint(part)) ?? same?.path
    if (known === undefined) inside.push({ path: inner, schema: part })
    return `[${type}](#${anchor(known ?? inner)})`
  }
}

/** What a map holds, or the schema itself. */
function memberOf(schema: Schema): Schema {
  if (fieldsOf(schema).size > 0) return schema
  const map = formsOf(schema).find(({ additionalProperties: more }) => typeof more === 'object')
  return typeof map?.additionalProperties === 'object' ? map.additionalProperties : schema
}

function suffixOf(schema: Schema): string {
  if (formsOf(schema).some(({ type }) => type === 'array')) return '[]'
  return fieldsOf(schema).size === 0 && fieldsOf(memberOf(schema)).size > 0 ? '.NAME' : ''
}

/** Identifies an object by its fields, ignoring its own description. */
function fingerprint(schema: Schema): string {
  return JSON.stringify([...fieldsOf(schema)])
}

const TYPE_CHARS_MAX = 90

/** The type, with its bounds if they are meaningful. */
function plainType(schema: Schema): string {
  const type = typeOf(schema).replaceAll(' | ', ' or ')
  const short = type.length > TYPE_CHARS_MAX ? `${type.slice(0, TYPE_CHARS_MAX - 1)}…` : type
  return `${short}${boundsOf(schema)}`
}

function boundsOf({ minimum, maximum, maxLength, maxItems }: Schema): string {
  if (maxItems !== undefined) return `, at most ${count(maxItems)}`
  if (maxLength !== undefined) return `, at most ${count(maxLength)} characters`
  const least = isBound(minimum) ? count(minimum) : null
  const most = isBound(maximum) ? count(maximum) : null
  if (least !== null && most !== null) return `, ${least} to ${most}`
  if (least !== null) return `, at least ${least}`
  return most === null ? '' : `, at most ${most}`
}

/** JavaScript's own numeric limits are not documented as bounds. */
function isBound(value: number | undefined): value is number {
  return value !== undefined && Math.abs(value) < Number.MAX_SAFE_INTEGER
}

function count(value: number): string {
  return value.toLocaleString('en-US')
}
