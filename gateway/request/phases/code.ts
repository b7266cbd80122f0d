import { lazy } from '#shared/base/lazy.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { catalog } from '#shared/registry/catalog.ts'
import type { Plugin } from '#shared/registry/plugin.ts'
import { withParsedOptions } from '#shared/registry/parsed-options.ts'
import { getOwnMember } from '#shared/text/json.ts'
import type { PluginService, SetupFunction } from './plugin.ts'

/** The `setup` functions of the plugins that are loaded, by name. */
export type PluginCode = ReadonlyMap<string, SetupFunction>

/** A key or a value that is the name of a plugin, or starts with it like the header `Mcp-Session-Id`. */
const mention = lazy(
  () =>
    new RegExp(
      `"(?:${[...catalog().plugins.keys()].toSorted((a, b) => b.length - a.length).join('|')})(?=["-])`,
      'gi',
    ),
)

/** Returns the plugins that definitions may use, and perhaps some more. All of them would add half to the time of a start. */
export function mentionedPlugins(texts: readonly string[]): ReadonlySet<string> {
  const names = new Set<string>()
  for (const text of texts) {
    for (const found of text.match(mention()) ?? []) names.add(found.slice(1).toLowerCase())
  }
  // Without plugins, the pattern matches the empty name.
  names.delete('')
  const { authentication, authenticators, charging, withCallers } = catalog()
  const hasCallers = [authentication, ...authenticators, ...charging].some((name) =>
    names.has(name),
  )
  return hasCallers ? names.union(new Set(withCallers)) : names
}

/** Loads the code of plugins, by default of all. Throws PLUGIN_UNUSABLE if that fails. */
export async function loadPluginCode(
  names: Iterable<string> = catalog().plugins.keys(),
): Promise<PluginCode> {
  const all = [...names].map(async (name) => {
    const plugin: Plugin = catalog().plugins.get(name) ?? { name }
    const loaded = await loadMember(plugin, 'setup')
    if (typeof loaded === 'function') {
      const setup = loaded as SetupFunction // `definePlugin` has checked its type.
      return [name, plugin.options ? withParsedOptions(plugin.options, setup) : setup] as const
    }
    const detail = `the plugin "${name}" has no function \`setup\`: add it, or export it from the module in \`load.setup\``
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  })
  return new Map(await Promise.all(all))
}

/** Loads the services of the plugins that have one, by the name of the plugin. Throws like `loadPluginCode`. */
export async function loadPluginServices(): Promise<ReadonlyMap<string, PluginService>> {
  const all = [...catalog().plugins].map(async ([name, plugin]) => {
    if (plugin.service === undefined && plugin.load?.service === undefined) return []
    const service = await loadMember(plugin, 'service')
    if (typeof getOwnMember(service, 'inWorker') === 'function')
      return [[name, service as PluginService] as const]
    const detail = `\`service\` of the plugin "${name}" must be the result of defineService()`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  })
  return new Map((await Promise.all(all)).flat())
}

async function loadMember(plugin: Plugin, member: 'setup' | 'service'): Promise<unknown> {
  try {
    const module: Partial<Plugin> | undefined = await plugin.load?.[member]?.()
    return plugin[member] ?? module?.[member]
  } catch (error) {
    const detail = `\`load.${member}\` of the plugin "${plugin.name}" failed: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}
