// Options are stored as they were written. A plugin's code gets them with the defaults and transforms of its schema, as their type says.
import type { z } from 'zod'
import { isObject } from '../text/json.ts'
import type { Plugin } from './plugin.ts'

/** These rules get something other than options, or must return options as they are stored. */
const UNPARSED_RULES = ['checkApi', 'merge', 'areCompatible']

/** Returns a function that passes parsed options to `use`. Options that the schema rejects, such as merged ones, stay as they are. */
export function withParsedOptions<Rest extends unknown[], Result>(
  schema: z.ZodType,
  use: (options: never, ...rest: Rest) => Result,
): (options: unknown, ...rest: Rest) => Result {
  return (options, ...rest) => {
    const parsed = options === undefined ? null : schema.safeParse(options)
    return use((parsed?.success === true ? parsed.data : options) as never, ...rest) // They are the plugin's own.
  }
}

/** Returns a plugin whose `refuses` and `definition` get parsed options. */
export function withParsingRules(plugin: Plugin): Plugin {
  const { options, definition, refuses } = plugin
  if (options === undefined) return plugin
  return {
    ...plugin,
    ...(definition && { definition: wrapRules(options, definition) }),
    ...(refuses && { refuses: withParsedOptions(options, refuses) }),
  }
}

function wrapRules<Rules extends object>(schema: z.ZodType, rules: Rules): Rules {
  const entries = Object.entries(rules).map(([name, rule]) => {
    if (UNPARSED_RULES.includes(name)) return [name, rule]
    if (typeof rule === 'function') return [name, withParsedOptions(schema, rule)]
    return [name, isObject(rule) ? wrapRules(schema, rule) : rule]
  })
  return Object.fromEntries(entries) as Rules // It has the same members.
}
