import { catalog } from '../../registry/catalog.ts'
import { optionsOf } from '../../registry/sections.ts'
import { sameJson } from '../same-json.ts'
import { endOfLiterals } from '../bytes.ts'
import { acceptsRest, startWalk } from '../match/match.ts'
import type { CompileIssue } from '../types.ts'
import type { RouteEntry } from '../match/route-entry.ts'
import { acceptsRequest, compareRoutes } from '../match/routes.ts'
import type { CompiledApi } from './compile-api.ts'
import { effectivePlugins, type CompiledDefaults } from './compile-defaults.ts'

function listReturning() {
  return [...catalog().rules].flatMap(([plugin, { returnPaths }]) =>
    returnPaths === undefined ? [] : [{ plugin, ...returnPaths }],
  )
}

/** Whether Defaults changed a plugin with return paths, so that all Apis must be checked again. */
export function haveNewReturnPaths(before: CompiledDefaults, after: CompiledDefaults): boolean {
  return listReturning().some(
    ({ plugin }) => !sameJson(optionsOf(before.plugins, plugin), optionsOf(after.plugins, plugin)),
  )
}

/** Reports return paths, such as the callback of a login, that do not lead to a route that can handle them. */
export function issuesOfReturnPaths(
  api: CompiledApi,
  defaults: CompiledDefaults,
): readonly CompileIssue[] {
  const issues = listReturning().flatMap((rule) => issuesOfPlugin(rule, api, defaults))
  // If a route did not compile, the issues may be false.
  return issues.length > 0 && api.routes.length < api.definition.spec.routes.length ? [] : issues
}

function issuesOfPlugin(
  { plugin, options: names, areCompatible }: ReturnType<typeof listReturning>[number],
  { definition: { name }, routes }: CompiledApi,
  defaults: CompiledDefaults,
): readonly CompileIssue[] {
  const optionsAt = (route: RouteEntry) =>
    optionsOf(effectivePlugins(defaults, route), plugin) as Record<string, string> | undefined
  const faultOf = (path: string, option: string, options: object): string | null => {
    const taker = routeFor(path, routes)
    if (taker === undefined) return 'matches no route of this API'
    const other = optionsAt(taker)
    if (other === undefined) return `matches route ${taker.at}, which has no ${plugin}`
    const isKnown = other[option] === path && areCompatible(options as never, other as never)
    return isKnown ? null : `matches route ${taker.at}, which has a different ${plugin}`
  }
  const issues: CompileIssue[] = []
  const seen = new Set<object>()
  for (const route of routes) {
    const options = optionsAt(route)
    if (options === undefined || seen.has(options)) continue
    seen.add(options)
    for (const option of names) {
      const path = options[option]
      const fault = path === undefined ? null : faultOf(path, option, options)
      if (fault === null) continue
      const isOfRoute = optionsOf(route.ownPlugins.route, plugin)
      if (isOfRoute || optionsOf(route.ownPlugins.api, plugin)) {
        const place = isOfRoute ? `routes.${route.at}.plugins` : 'plugins'
        issues.push({
          kind: 'Api',
          name,
          path: `spec.${place}.${plugin}.${option}`,
          message: fault,
        })
        continue
      }
      const message = `${option} ${path} of ${plugin} in Defaults ${fault}: add a route for it, or write \`${plugin}: false\` here`
      issues.push({ kind: 'Api', name, path: 'spec.plugins', message })
    }
  }
  return issues
}

/** Returns the route of an Api that serves a GET of this path. */
function routeFor(path: string, routes: readonly RouteEntry[]): RouteEntry | undefined {
  const walk = startWalk({ method: 'GET', host: '', path, query: '', header: () => undefined })
  return routes.toSorted(compareRoutes).find((route) => {
    const at = endOfLiterals(route, walk.path)
    return at >= 0 && acceptsRest(route, walk, at) && acceptsRequest(route, walk.request)
  })
}
