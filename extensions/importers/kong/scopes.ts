import { isOn } from './consumers.ts'
import { isOnlyForHttp } from './plugins.ts'
import type { KongConfig, KongPlugin, KongRoute } from './read/entities.ts'

/** Returns the plugins that run for a route, regardless of the caller. For each name, only the most specific one runs. */
export function resolvePlugins(
  route: KongRoute,
  config: KongConfig,
  runs = runsForRequests,
): readonly KongPlugin[] {
  const closest = new Map<string, { readonly plugin: KongPlugin; readonly closeness: number }>()
  for (const plugin of config.plugins) {
    const closeness = scopePrecedence(plugin, route)
    if (closeness === null || !isOn(plugin) || !runs(plugin)) continue
    const known = closest.get(plugin.name)
    if (known === undefined || closeness > known.closeness) {
      closest.set(plugin.name, { plugin, closeness })
    }
  }
  return Array.from(closest.values(), ({ plugin }) => plugin)
}

/** Null: the plugin does not run for the route, or only for some consumers. */
function scopePrecedence(
  { service, route, consumer, group }: KongPlugin,
  given: KongRoute,
): number | null {
  if (consumer !== null || group !== null) return null
  if (route !== null && route.place !== given.place) return null
  if (service !== null && service.place !== given.service?.place) return null
  return (route === null ? 0 : 2) + (service === null ? 0 : 1)
}

/** Plugins for TCP do not run for requests. */
function runsForRequests({ value }: KongPlugin): boolean {
  const { protocols } = value
  if (!Array.isArray(protocols) || protocols.length === 0) return true
  return protocols.some((protocol) => /^(https?|grpcs?|wss?)$/.test(String(protocol)))
}

/** Whether a plugin runs for a TCP route. */
export function runsForStreams({ name, value: { protocols } }: KongPlugin): boolean {
  if (!Array.isArray(protocols) || protocols.length === 0) return !isOnlyForHttp(name)
  return protocols.some((protocol) => /^(tcp|tls)/.test(String(protocol)))
}
