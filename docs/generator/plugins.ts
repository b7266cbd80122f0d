import { stringify } from 'yaml'
import { z } from 'zod'
import type { PluginDeclaration } from '../../shared/plugins/declare.ts'
import { DECLARATIONS } from '../../shared/plugins/declared.ts'
import { MANIFESTS } from '../../shared/plugins/manifests.ts'
import { ERROR_CODES } from '../../shared/errors.ts'
import { fieldsOf } from '../../cli/render/schema-fields.ts'
import { fieldTables } from './fields.ts'
import { block, code, page, table } from './markdown.ts'

const ALL: readonly PluginDeclaration[] = Object.values(DECLARATIONS)

/** `pluginsOfRoute` merges their options, header by header and role by role. */
const MERGED = ['headers', 'roles']

/** A page for each plugin, by file name. */
export function pluginPages(): ReadonlyMap<string, string> {
  return new Map(ALL.map((plugin) => [`plugins/${plugin.name}.md`, pluginPage(plugin)]))
}

/** The plugins in execution order, for the index. */
export function pluginTable(): string {
  const rows = ALL.map(({ name, summary }) => [`[${name}](plugins/${name}.md)`, summary])
  return table(['plugin', 'description'], rows)
}

function pluginPage(plugin: PluginDeclaration): string {
  const { name, summary, example, options } = plugin
  const schema: object = z.toJSONSchema(options, { io: 'input', unrepresentable: 'any' })
  const ofRoute = MERGED.includes(name)
    ? 'The options of a route are merged with those of its API.'
    : 'The options of a route replace those of its API.'
  const hasOptions = fieldsOf(schema).size > 0
  return page(
    `# ${name}`,
    summary,
    block('yaml', stringify({ plugins: { [name]: example } })),
    `Set it in \`plugins\` of an API or a route. ${ofRoute} \`false\` disables the plugin.`,
    hasOptions ? fieldTables(schema, 'options', () => null) : 'It has no options.',
    errorsOf(plugin),
  )
}

function errorsOf({ name, codes = [] }: PluginDeclaration): string {
  const errors = MANIFESTS.get(name)?.errors ?? {}
  const rows = [
    ...codes.map((each) => [code(each), String(ERROR_CODES[each].status), ERROR_CODES[each].title]),
    ...Object.entries(errors).map(([own, { status, message }]) => [
      code(own),
      String(status),
      message,
    ]),
  ]
  if (rows.length === 0) return ''
  const more =
    codes.length === 0
      ? ''
      : 'For the remedies for gateway error codes, see [Errors](../errors.md).'
  return `## Errors\n\n${table(['code', 'status', 'meaning'], rows)}\n${more}`
}
