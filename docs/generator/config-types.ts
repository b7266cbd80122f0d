// Writes the types of `raftway/config` from the JSON Schema for editors. Types that zod infers would lack the descriptions.
import { editorSchema } from '#cli/render/editor-schema.ts'
import { kindNames, kindSpecs, writerOf, type Kind } from '#shared/definitions/kinds.ts'
import type { ApiSchema as Schema } from './admin-calls.ts'
import { braces, comment, formatMember, pascalCase, Types } from './schema-types.ts'

type Fields = Readonly<Record<string, Schema>>

const HEADER = '// Generated from the schemas.\n'
const TEXT_IMPORT = "import type { TextOrFile } from '../text.ts'\n"

/** Returns the text of each file in sdk/config/generated/, by name. */
export function configTypes(): ReadonlyMap<string, string> {
  const specOf = (kind: Kind): Schema => (editorSchema(kind) as Schema).properties?.['spec'] ?? {}
  const specs = kindNames()
    .filter((kind) => writerOf(kind) === null)
    .map((kind) => [kind, { ...specOf(kind), description: kindSpecs()[kind].summary }] as const)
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

/** Declares an interface with these members, and the named types that they need. */
function formatModule(root: string, members: Fields): string {
  const types = new Types(formatSpecial)
  const lines = Object.entries(members).map(
    ([name, schema]) =>
      comment(schema.description) +
      formatMember(name, types.format(schema, pascalCase(name)), true),
  )
  return `\n${[`export interface ${root} ${braces(lines)}`, ...types.declarations].join('\n\n')}\n`
}

/** The schema for editors also accepts files and variables. TypeScript has variables of its own. */
function formatSpecial(schema: Schema): string | null {
  const plugins = classifyPlugins(schema)
  if (plugins !== null)
    return plugins === 'plain' ? 'PluginSettings<never>' : 'PluginSettings<false>'
  const [first, second] = [schema.type].flat()
  if (first === 'string' && second === 'object') return 'TextOrFile'
  if (second !== 'string' || !('pattern' in schema)) return null
  return first === 'boolean' ? first : 'number'
}

/** Whether a schema is that of `plugins`. `disableable`: a plugin may also be `false`. Null: it is another schema. */
function classifyPlugins({ properties = {} }: Schema): 'plain' | 'disableable' | null {
  const fields = Object.values(properties)
  if (fields.some((field) => 'x-group' in field)) return 'plain'
  return fields.some(({ anyOf = [] }) => anyOf.some((each) => 'x-group' in each))
    ? 'disableable'
    : null
}
