// Writes the types of `raftway/config` from the JSON Schema for editors. Types that zod infers would lack the descriptions.
import { editorSchema } from '#cli/render/editor-schema.ts'
import { KIND_NAMES, KINDS, writerOf, type Kind } from '#shared/definitions/kinds.ts'

/** The keywords that the schemas of definitions use to describe a type. */
type Schema = {
  readonly type?: string | readonly string[]
  readonly description?: string
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
  readonly items?: Schema
  readonly properties?: Fields
  readonly required?: readonly string[]
  readonly propertyNames?: Schema
  readonly additionalProperties?: Schema | boolean
}
type Fields = Readonly<Record<string, Schema>>

const HEADER = '// `npm run docs` writes this file from the schemas.\n'
const TEXT_IMPORT = "import type { TextOrFile } from '../text.ts'\n"

/** An object with at most this many fields is written in place, on one line, if none has a description. */
const INLINE_FIELDS_MAX = 4

/** Returns the text of each file in sdk/config/generated/, by name. */
export function configTypes(): ReadonlyMap<string, string> {
  const specOf = (kind: Kind): Schema => (editorSchema(kind) as Schema).properties?.['spec'] ?? {}
  const specs = KIND_NAMES.filter((kind) => writerOf(kind) === null).map(
    (kind) => [kind, { ...specOf(kind), description: KINDS[kind].summary }] as const,
  )
  const plugins = specOf('Defaults').properties?.['plugins']?.properties ?? {}
  const pluginImport = "import type { PluginSettings } from '../plugins.ts'\n"
  return new Map([
    ['plugins.ts', HEADER + TEXT_IMPORT + formatModule('BuiltInPlugins', plugins)],
    [
      'specs.ts',
      HEADER + pluginImport + TEXT_IMPORT + formatModule('BuiltInSpecs', Object.fromEntries(specs)),
    ],
  ])
}

/** Declares an interface with these members, and a type for each distinct object in them, named after the path of its first use. */
function formatModule(root: string, members: Fields): string {
  const names = new Map<string, string>()

  function formatType(schema: Schema, name: string): string {
    const { type, anyOf = schema.oneOf } = schema
    if ('const' in schema) return JSON.stringify(schema.const)
    if (schema.enum) return schema.enum.map((each) => JSON.stringify(each)).join(' | ')
    if (anyOf) return [...new Set(anyOf.map((each) => formatType(each, name)))].join(' | ')
    if (typeof type === 'object')
      return type.join() === 'string,object' ? 'TextOrFile' : type.join(' | ')
    if (type === 'array') return `ReadonlyArray<${formatType(schema.items ?? {}, name)}>`
    if (type === 'object') return formatObject(schema, name)
    return type === 'integer' ? 'number' : (type ?? 'unknown')
  }

  function formatObject(schema: Schema, name: string): string {
    const { properties = {}, propertyNames, additionalProperties: others = true } = schema
    const fields = Object.values(properties)
    if (fields.some((field) => 'x-group' in field)) return 'PluginSettings<never>'
    if (fields.some(({ anyOf = [] }) => anyOf.some((each) => 'x-group' in each)))
      return 'PluginSettings<false>'
    if (fields.length === 0) {
      const value = others === false ? 'never' : formatType(others === true ? {} : others, name)
      const keys = propertyNames?.enum
        ? `[Key in ${formatType(propertyNames, name)}]?`
        : '[key: string]'
      return `{ readonly ${keys}: ${value} }`
    }
    const lines = formatFields(schema, name)
    if (others !== false) lines.push('readonly [key: string]: unknown')
    if (lines.length === fields.length && lines.length <= INLINE_FIELDS_MAX)
      return `{ ${lines.join('; ')} }`
    const body = formatBlock(lines)
    const taken = [...names.values()].filter((each) => each.replace(/_\d+$/, '') === name).length
    if (!names.has(body)) names.set(body, taken === 0 ? name : `${name}_${taken + 1}`)
    return names.get(body) ?? name
  }

  function formatFields({ properties = {}, required = [] }: Schema, parent: string): string[] {
    return Object.entries(properties).flatMap(([field, schema]) => {
      const word = field.replaceAll(/(?:^|[^A-Za-z\d]+)(.?)/g, (_, first: string) =>
        first.toUpperCase(),
      )
      const key = /^[A-Za-z]\w*$/.test(field) ? field : JSON.stringify(field)
      const type = formatType(schema, parent + word)
      const line = `readonly ${key}${required.includes(field) ? '' : '?'}: ${type}`
      // A description may contain a media type or a glob that would end the comment.
      return schema.description
        ? [`/** ${schema.description.replaceAll('*/', '*\\/')} */`, line]
        : [line]
    })
  }

  const body = formatBlock(
    formatFields({ properties: members, required: Object.keys(members) }, ''),
  )
  const types = Array.from(names, ([text, name]) => `\ntype ${name} = ${text}\n`)
  return `\nexport interface ${root} ${body}\n${types.join('')}`
}

function formatBlock(lines: readonly string[]): string {
  return `{\n${lines.map((line) => `  ${line}\n`).join('')}}`
}
