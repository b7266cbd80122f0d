import { pluginsSchema } from '#shared/registry/schema.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'

/** Returns why a node would refuse these options of a plugin, in words. Null: it accepts them. */
export function pluginIssue(name: string, options: unknown): string | null {
  const [issue] = pluginsSchema().safeParse({ [name]: options }).error?.issues ?? []
  if (issue !== undefined) return `${issue.path.join('.')} cannot be written here: ${issue.message}`
  const unknown = expressionsIn(options).find((regex) => !compileRegex(regex).ok)
  return unknown === undefined
    ? null
    : `the expression ${unknown} uses syntax that RE2 does not support`
}

function expressionsIn(value: unknown): readonly string[] {
  if (value === null || typeof value !== 'object') return []
  if ('regex' in value && typeof value.regex === 'string') return [value.regex]
  return Object.values(value).flatMap(expressionsIn)
}
