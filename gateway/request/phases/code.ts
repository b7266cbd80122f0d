import type { CompilePlugin } from './plugin.ts'
import { describeError, RaftwayError } from '../../../shared/errors.ts'
import type { PluginDeclaration } from '../../../shared/plugins/declare.ts'
import { PLUGIN_NAMES, PLUGINS, type PluginName } from '../../../plugins/list.ts'
import { OWN_NAMES, ownFile } from '../../../shared/plugins/own.ts'

/** The compile function of each plugin, by name, in the order in which plugins handle a request. */
export type PluginCode = ReadonlyMap<string, CompilePlugin<PluginDeclaration>>

type Module = { readonly compile?: CompilePlugin<PluginDeclaration> }

/**
 * Loads the code of all plugins, for gateways. Throws PLUGIN_UNUSABLE if the code of an operator's own plugin cannot be
 * loaded.
 */
export async function loadPluginCode(): Promise<PluginCode> {
  const all = PLUGIN_NAMES.map(async (name) => {
    const isOwn = OWN_NAMES.includes(name)
    const loaded: object = isOwn ? await loadOwn(name) : await PLUGINS[name as PluginName].code()
    const { compile }: Module = loaded
    if (compile !== undefined) return [name, compile] as const
    throw new RaftwayError('PLUGIN_UNUSABLE', `the plugin "${name}" must export \`compile\``)
  })
  return new Map(await Promise.all(all))
}

async function loadOwn(name: string): Promise<Module> {
  const url = ownFile(name, 'plugin')
  try {
    return await import(url)
  } catch (error) {
    const detail = `--plugins: ${url} cannot be loaded: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}
