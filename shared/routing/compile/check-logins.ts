import type { OidcOptions } from '../../../plugins/auth/oidc/options.ts'
import { endOfLiterals } from '../bytes.ts'
import { acceptsRest, walkOf } from '../match/match.ts'
import type { CompileIssue } from '../types.ts'
import type { RouteEntry } from '../match/route-entry.ts'
import { acceptsRequest, compareRoutes } from '../match/routes.ts'
import type { CompiledApi } from './compile-api.ts'
import { pluginsOf, type CompiledDefaults } from './compile-defaults.ts'

/**
 * Reports callback and logout paths of `oidc` that no suitable route handles. The browser returns to them after a login. Only a route
 * of the same API with the same provider, client and cookies can handle it there.
 */
export function issuesOfLogins(
  { definition, routes }: CompiledApi,
  defaults: CompiledDefaults,
): readonly CompileIssue[] {
  const { name, spec } = definition
  if (!routes.some((route) => pluginsOf(defaults, route)?.oidc !== undefined)) return NO_ISSUES
  // If a route did not compile, the check would report false issues.
  if (routes.length < spec.routes.length) return NO_ISSUES
  const issues: CompileIssue[] = []
  const seen = new Set<OidcOptions>()
  for (const route of routes) {
    const oidc = pluginsOf(defaults, route)?.oidc
    if (oidc === undefined || seen.has(oidc)) continue
    seen.add(oidc)
    for (const option of ['callbackPath', 'logoutPath'] as const) {
      const path = oidc[option]
      const fault = path === undefined ? null : faultOf(path, option, { oidc, routes, defaults })
      if (fault === null) continue
      const { api, route: own } = route.ownPlugins
      const place = own?.oidc ? `routes.${route.at}.plugins` : 'plugins'
      if (own?.oidc || api?.oidc) {
        issues.push({ kind: 'Api', name, path: `spec.${place}.oidc.${option}`, message: fault })
        continue
      }
      const message = `${option} ${path} of oidc in Defaults ${fault}: add a route for it, or write \`oidc: false\` here`
      issues.push({ kind: 'Api', name, path: 'spec.plugins', message })
    }
  }
  return issues
}

const NO_ISSUES: readonly CompileIssue[] = []

function faultOf(
  path: string,
  name: 'callbackPath' | 'logoutPath',
  {
    oidc,
    routes,
    defaults,
  }: {
    readonly oidc: OidcOptions
    readonly routes: readonly RouteEntry[]
    readonly defaults: CompiledDefaults
  },
): string | null {
  const taker = takerOf(path, routes)
  if (taker === undefined) return 'is taken by no route of this Api'
  const other = pluginsOf(defaults, taker)?.oidc
  if (other === undefined) return `is taken by route ${taker.at}, which has no oidc`
  const isKnown = other[name] === path && isSameClient(oidc, other)
  return isKnown ? null : `is taken by route ${taker.at}, whose oidc is another one`
}

/** Returns the route of an API that serves a GET of this path. */
function takerOf(path: string, routes: readonly RouteEntry[]): RouteEntry | undefined {
  const walk = walkOf({ method: 'GET', host: '', path, query: '', header: () => undefined })
  return routes.toSorted(compareRoutes).find((route) => {
    const at = endOfLiterals(route, walk.path)
    return at >= 0 && acceptsRest(route, walk, at) && acceptsRequest(route, walk.request)
  })
}

/** Whether two options can open each other's sessions. They may use a session differently. */
function isSameClient(a: OidcOptions, b: OidcOptions): boolean {
  return (
    a.issuer === b.issuer &&
    a.clientId === b.clientId &&
    a.cookie === b.cookie &&
    a.sessionSecret.secret === b.sessionSecret.secret
  )
}
