import type { CompilePlugin, PluginService } from './plugin.ts'
import { describeError, RaftwayError } from '../../../shared/errors.ts'
import type { PluginDeclaration } from '../../../shared/plugins/declare.ts'
import { PLUGIN_NAMES, LINES, UPSTREAM_PLUGINS } from '../../../plugins/list.ts'
import { OWN_NAMES, ownFile, findOwnFile } from '../../../shared/plugins/own.ts'

/** The compile function of each plugin, by name, in the order in which plugins handle a request. */
export type PluginCode = ReadonlyMap<string, CompilePlugin<PluginDeclaration>>

/** Loads the code of all plugins, for workers. Throws PLUGIN_UNUSABLE if an operator's plugin cannot be loaded. */
export async function loadPluginCode(): Promise<PluginCode> {
  const all = [...Object.keys(UPSTREAM_PLUGINS), ...PLUGIN_NAMES].map(async (name) => {
    const load =
      UPSTREAM_PLUGINS[name] ?? LINES.get(name)?.code ?? (() => loadOwn(ownFile(name, 'plugin')))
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
    const loaded = await (url === null ? LINES.get(name)?.service?.() : loadOwn(url))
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
