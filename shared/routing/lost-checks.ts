// Compares what protects two routes, for the warnings of a write and for the preview of a change.
import { lazy } from '../base/lazy.ts'
import { catalog, findRefusingOptions } from '../registry/catalog.ts'
import type { PluginSet } from '../registry/schema.ts'
import { findLoginRules, optionsOf } from '../registry/sections.ts'
import type { RouteEntry } from './match/route-entry.ts'

/** A route, and its effective plugins. */
export type CheckedRoute = { readonly route: RouteEntry; readonly plugins: PluginSet }

/** The plugins that can replace each other. */
export const listLoginPlugins = lazy((): readonly string[] =>
  [catalog().authentication, ...catalog().authenticators].filter(
    (name) => catalog().rules.get(name)?.impact?.identifies === undefined,
  ),
)

/** Returns the checks that a route has and its successor lacks. */
export function listLostChecks(before: CheckedRoute, after: CheckedRoute): readonly string[] {
  const isLost = (name: string): boolean =>
    findRefusingOptions(before.plugins, name) !== undefined &&
    findRefusingOptions(after.plugins, name) === undefined
  const login = listLoginPlugins()
  const lost = catalog().refusing.filter((name) => {
    if (!login.includes(name)) return isCheck(name) && isLost(name)
    if (
      name === catalog().authentication ||
      findRefusingOptions(before.plugins, name) === undefined
    )
      return false
    if (!needsLogin(before.plugins)) return !hasLogin(after.plugins)
    const neededAll = findLoginRules(before.plugins)?.require === 'all'
    const needsAll = findLoginRules(after.plugins)?.require === 'all'
    return !needsLogin(after.plugins) || (neededAll && (isLost(name) || !needsAll))
  })
  if (before.route.traits.isHttpsOnly && !after.route.traits.isHttpsOnly) lost.push('https')
  return lost
}

/** Whether the refusals of a plugin protect a route. Those of limits, for example, do not. */
export function isCheck(plugin: string): boolean {
  return catalog().rules.get(plugin)?.impact?.protects !== false
}

/** Whether a route authenticates clients in one of these ways. */
export function hasLogin(
  plugins: PluginSet,
  ways: readonly string[] = catalog().authenticators,
): boolean {
  const identifies = (name: string): boolean =>
    catalog()
      .rules.get(name)
      ?.impact?.identifies?.(optionsOf(plugins, name) as never) ?? true
  return ways.some((name) => findRefusingOptions(plugins, name) !== undefined && identifies(name))
}

/** Whether a route refuses clients without credentials. */
export function needsLogin(plugins: PluginSet): boolean {
  const { require, anonymous } = findLoginRules(plugins) ?? {}
  return hasLogin(plugins) && require !== 'none' && anonymous === undefined
}
