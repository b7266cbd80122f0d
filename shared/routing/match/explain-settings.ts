import type { PluginsOrOff } from '../../plugins/schema.ts'
import { PLUGIN_NAMES } from '../../../plugins/list.ts'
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
  for (const { from: here, plugins } of layers) {
    const given: Readonly<Record<string, unknown>> = plugins ?? {}
    const options = given[plugin]
    if (options === undefined) continue
    // A plugin counts as disabled only if a lower level enables it.
    if (options === false && (from.length === 0 || isOff)) continue
    from = options === false || isOff || !addsUp(plugin, options) ? [here] : [...from, here]
    isOff = options === false
  }
  if (from.length === 0) return []
  return [isOff ? { name, from, off: true } : { name, from }]
}

/** Whether the options are merged with those of Defaults and the API, as `mergePlugins` does. */
function addsUp(plugin: string, options: unknown): boolean {
  if (plugin === 'headers') return true
  return plugin === 'roles' && (options as { readonly mode?: string }).mode !== 'override'
}
