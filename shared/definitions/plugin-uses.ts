import type { DefinitionInput } from './kinds.ts'
import { catalog } from '../registry/catalog.ts'
import { listPluginRules } from '../registry/sections.ts'

/** Returns the names of the plugins that a definition configures or switches off. A name may be repeated. */
export function listUsedPlugins({ kind, spec }: DefinitionInput): readonly string[] {
  if (kind === 'Defaults') return Object.keys(spec.plugins ?? {})
  if (kind !== 'Api') return []
  return [spec, ...spec.routes].flatMap(({ plugins = {} }) => Object.keys(plugins))
}

/** Returns why the plugins of an API cannot work without a cluster, or null. */
export function findNeedForNodes({ kind, spec }: DefinitionInput): string | null {
  if (kind !== 'Api') return null
  const used = [spec, ...spec.routes].flatMap(({ plugins }) => listPluginRules(plugins))
  return used.flatMap(({ rules }) => rules.needsNodes ?? [])[0] ?? null
}

/** Whether an API or Defaults have a plugin that creates Consumers. */
export function createsConsumers({ kind, spec }: DefinitionInput): boolean {
  const places = kind === 'Api' ? [spec, ...spec.routes] : kind === 'Defaults' ? [spec] : []
  return places.some(({ plugins }) =>
    listPluginRules(plugins).some(({ rules, options }) =>
      rules.createsConsumers?.isEnabled(options),
    ),
  )
}

/** Whether the name of a Consumer has the `namePrefix` of a plugin that creates Consumers. */
export function isCreatedByPlugin(consumer: string): boolean {
  return catalog()
    .rules.values()
    .some(({ createsConsumers: rule }) => rule?.namePrefix && consumer.startsWith(rule.namePrefix))
}

/** Returns the plugin that the path of an issue ends in, if this process does not have it. Otherwise null. */
export function findUnknownPlugin(path: string): string | null {
  const name = /(?:^|\.)spec\.(?:routes\.\d+\.)?plugins\.([^.]+)$/.exec(path)?.[1]
  return name === undefined || catalog().plugins.has(name) ? null : name
}

/** Returns the names of the nodes or gateways that have not announced a custom plugin. */
export function listLacking(
  processes: readonly { readonly name: string; readonly plugins?: readonly string[] | undefined }[],
  plugin: string,
): readonly string[] {
  return processes.flatMap(({ name, plugins = [] }) => (plugins.includes(plugin) ? [] : name))
}
