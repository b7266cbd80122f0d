import { catalog } from '../../registry/catalog.ts'
import type { ApiSpec, RouteSpec } from '../../definitions/api.ts'
import type { PluginSet, PluginsOrOff } from '../../registry/schema.ts'
import { suggest } from '../../text/suggest.ts'
import { optionsOf, listPluginRules } from '../../registry/sections.ts'
import { NO_IDENTITY_HEADERS, withIdentityHeaders } from '../../registry/identity-headers.ts'
import { compileRegex } from './regex.ts'
import type { OwnPlugins, Report } from '../types.ts'
import { sameJson } from '../same-json.ts'

/**
 * Reports unknown plugins, and regular expressions that RE2 refuses. The schemas check everything else, but gateways do
 * not load them.
 */
export function checkPlugins(plugins: RouteSpec['plugins'], report: Report): void {
  for (const name of Object.keys(plugins ?? {})) {
    if (catalog().names.some((known) => known === name)) continue
    const meant = suggest(name, catalog().names)
    const hint = meant === null ? '' : `, did you mean "${meant}"?`
    report(`plugins.${name}`, `unknown plugin "${name}"${hint}`)
  }
  for (const { name, rules, options } of listPluginRules(plugins)) {
    for (const { path, regex } of rules.regexes?.(options) ?? []) {
      const compiled = compileRegex(regex)
      if (!compiled.ok) report(`plugins.${name}.${path}`, compiled.reason)
    }
  }
}

/** Returns an API's own plugin settings. Returns the previous object if they are unchanged, so that caches stay valid. */
export function ownPluginsOfApi(
  { internal: isInternal = false, plugins, routes }: ApiSpec,
  team: string,
  before: { readonly ownPlugins: OwnPlugins } | undefined,
): OwnPlugins {
  const known = before?.ownPlugins
  const identityHeaders = routes.reduce(
    (found, route) => withIdentityHeaders(found, route.plugins),
    withIdentityHeaders(NO_IDENTITY_HEADERS, plugins),
  )
  const isSame =
    known?.isInternal === isInternal && known.team === team && sameJson(known.api, plugins)
  if (isSame && sameJson(known.identityHeaders, identityHeaders)) return known
  const merged = mergePlugins(null, plugins)
  return { api: plugins, route: undefined, merged, isInternal, team, identityHeaders }
}

/** Returns the plugin settings of a route and its API. Returns the previous object if they are unchanged. */
export function ownPluginsOfRoute(
  { plugins }: RouteSpec,
  api: OwnPlugins,
  before: OwnPlugins | undefined,
): OwnPlugins {
  if (plugins === undefined) return api
  const isOfApi =
    before?.api === api.api &&
    before?.isInternal === api.isInternal &&
    before.team === api.team &&
    before.identityHeaders === api.identityHeaders
  if (before !== undefined && isOfApi && sameJson(before.route, plugins)) return before
  return { ...api, route: plugins, merged: mergePlugins(api.merged, plugins) }
}

/**
 * Merges the plugins of Defaults or an API with the overrides of an API or a route. The more specific level replaces an entry as a
 * whole; only plugins with the rule `merge` are merged. Null if none remain.
 */
export function mergePlugins(
  below: PluginSet | null,
  own: PluginsOrOff | undefined,
): PluginSet | null {
  if (own === undefined) return below
  const all: Record<string, unknown> = { ...below, ...own }
  for (const { name, rules, options } of listPluginRules(own)) {
    if (rules.merge) all[name] = rules.merge(optionsOf(below, name) as never, options)
  }
  const merged = Object.entries(all).filter(([, options]) => options !== false)
  // Disabled plugins are left out. The rest matches the schemas.
  return merged.length === 0 ? null : Object.fromEntries(merged)
}

/** Returns the plugins of Defaults that a route with these plugins of its own inherits. */
export function inheritedPlugins(
  defaults: PluginSet | null,
  own: PluginSet | null,
): PluginSet | null {
  const skips = listPluginRules(own).flatMap(({ rules }) => rules.skipsDefaults ?? [])
  if (defaults === null || skips.length === 0) return defaults
  const kept = Object.entries(defaults).filter(
    ([name]) => !skips.some((isSkipped) => isSkipped(catalog().plugins.get(name) ?? { name })),
  )
  return kept.length === 0 ? null : Object.fromEntries(kept)
}
