import type { PluginInfo } from '#shared/api/config.ts'
import { useApi } from './api.ts'

let latest: readonly PluginInfo[] | null = null

/** Returns the plugins that the node knows, including the operator's. Null until they have loaded for the first time. */
export function usePlugins(): readonly PluginInfo[] | null {
  const { data } = useApi<{ items: readonly PluginInfo[] }>(latest === null ? 'v1/plugins' : null)
  return (latest ??= data?.items ?? null)
}
