import type { CompilePlugin, PluginService } from './plugin.ts'
import { describeError, RaftwayError } from '#shared/errors.ts'
import type { PluginDeclaration } from '#shared/plugins/declare.ts'
import {
  AUTHENTICATION,
  AUTHENTICATORS,
  PLUGIN_NAMES,
  ENTRIES,
  WITH_CALLERS,
} from '#shared/plugins/catalog.ts'
import { OWN_NAMES, ownFile, findOwnFile } from '#shared/plugins/own.ts'

/** The compile functions of the plugins that are loaded, by name. */
export type PluginCode = ReadonlyMap<string, CompilePlugin<PluginDeclaration>>

const BUILT_IN = [...ENTRIES.keys()]
/** A key or a value that is the name of a plugin, or starts with it like the header `Mcp-Session-Id`. */
const MENTION = new RegExp(
  `"(?:${BUILT_IN.toSorted((a, b) => b.length - a.length).join('|')})(?=["-])`,
  'gi',
)

/** Returns the built-in plugins that definitions may use, and perhaps some more. All of them would add half to the time of a start. */
export function mentionedPlugins(texts: readonly string[]): ReadonlySet<string> {
  const names = new Set<string>()
  for (const text of texts) {
    for (const found of text.match(MENTION) ?? []) names.add(found.slice(1).toLowerCase())
  }
  // Without plugins, the pattern matches the empty name.
  names.delete('')
  const hasCallers = [AUTHENTICATION, ...AUTHENTICATORS].some((name) => names.has(name))
  return hasCallers ? names.union(new Set(WITH_CALLERS)) : names
}

/** Loads the code of plugins, by default of all. Throws PLUGIN_UNUSABLE if an operator's plugin cannot be loaded. */
export async function loadPluginCode(
  names: readonly string[] = [...BUILT_IN, ...OWN_NAMES],
): Promise<PluginCode> {
  const all = names.map(async (name) => {
    const load = ENTRIES.get(name)?.code ?? (() => loadOwn(ownFile(name, 'plugin')))
    const { compile }: { compile?: CompilePlugin<PluginDeclaration> } = await load()
    if (compile !== undefined) return [name, compile] as const
    throw new RaftwayError('PLUGIN_UNUSABLE', `the plugin "${name}" must export \`compile\``)
  })
  return new Map(await Promise.all(all))
}

/** Loads the services of the plugins that have one, by the name of the plugin. Throws like `loadPluginCode`. */
export async function loadPluginServices(): Promise<ReadonlyMap<string, PluginService>> {
  const all = PLUGIN_NAMES.map(async (name) => {
    const url = OWN_NAMES.includes(name) ? findOwnFile(name, 'service') : null
    const loaded = await (url === null ? ENTRIES.get(name)?.service?.() : loadOwn(url))
    if (loaded === undefined) return []
    const { service }: { service?: PluginService } = loaded
    if (typeof service?.inWorker === 'function') return [[name, service] as const]
    const detail = `--plugins: ${url} must export \`service\`, as defineService() returns it`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  })
  return new Map((await Promise.all(all)).flat())
}

async function loadOwn(url: string): Promise<object> {
  try {
    return await import(url)
  } catch (error) {
    const detail = `--plugins: ${url} cannot be loaded: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}
