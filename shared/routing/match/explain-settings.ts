import type { PluginsOrOff } from '../../plugins/schema.ts'
import { PLUGIN_NAMES } from '../../../plugins/list.ts'
import { optionsOf, RULES } from '../../plugins/manifests.ts'
import type { CompiledDefaults } from '../compile/compile-defaults.ts'
import type { CompiledRoute, ExplainedSetting, SettingSource } from '../types.ts'

type Layer = { readonly from: SettingSource; readonly plugins: PluginsOrOff | null | undefined }

/** Lists the plugins, `errors` and `https` of a route, and where each is configured: Defaults, the API or the route. */
export function explainSettings(
  defaults: CompiledDefaults,
  { ownPlugins, traits: { isHttpsOnly, ownErrors } }: CompiledRoute,
): readonly ExplainedSetting[] {
  const layers: readonly Layer[] = [
    { from: 'Defaults', plugins: ownPlugins.isInternal ? null : defaults.plugins },
    { from: 'Api', plugins: ownPlugins.api },
    { from: 'route', plugins: ownPlugins.route },
  ]
  const settings = PLUGIN_NAMES.flatMap((name) => settingOf(name, layers))
  if (ownErrors !== null) settings.push({ name: 'errors', from: ['Api'] })
  else if (defaults.errors !== null) settings.push({ name: 'errors', from: ['Defaults'] })
  if (isHttpsOnly) settings.push({ name: 'https', from: ['Api'] })
  return settings
}

function settingOf(plugin: string, layers: readonly Layer[]): readonly ExplainedSetting[] {
  const name = `plugins.${plugin}`
  let from: readonly SettingSource[] = []
  let isOff = false
  let inherited: unknown
  const merge = RULES.get(plugin)?.merge
  for (const { from: here, plugins } of layers) {
    const options = optionsOf(plugins, plugin)
    if (options === undefined) continue
    // A plugin counts as disabled only if a lower level enables it.
    if (options === false && (from.length === 0 || isOff)) continue
    const isMerged =
      options && inherited && merge && merge(inherited as never, options as never) !== options
    from = isMerged ? [...from, here] : [here]
    inherited = options
    isOff = options === false
  }
  if (from.length === 0) return []
  return [isOff ? { name, from, off: true } : { name, from }]
}
