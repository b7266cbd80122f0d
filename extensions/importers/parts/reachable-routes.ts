import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileApi } from '#shared/routing/compile/compile-api.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { shadows } from '#shared/routing/match/routes.ts'
import { runToEnd } from '#shared/base/steps.ts'

type RouteMatch = Pick<RouteSpec, 'path' | 'match' | 'methods' | 'headers' | 'query' | 'priority'>

/** Drops routes that another route of the same API shadows. Other gateways allow such rules, but nodes reject them. */
export function reachableRoutes<Route extends RouteMatch>(routes: readonly Route[]): Route[] {
  const spots = routes.map(({ path, match, methods, headers, query, priority }) => ({
    path,
    match,
    methods,
    headers,
    query,
    priority,
  }))
  const definition = {
    kind: 'Api',
    name: 'api',
    revision: 1,
    createdRevision: 1,
    labels: {},
    spec: { routes: spots },
  } as const
  const entries = runToEnd(compileApi(definition, undefined)).api.routes
  const alike = Map.groupBy(entries, ({ path, traits }) => `${traits.match} ${path}`)
  const isHidden = (route: RouteEntry, others: readonly RouteEntry[]): boolean =>
    others.some((other) => other !== route && shadows(other, route))
  const hidden = new Set(
    [...alike.values()].flatMap((group) =>
      group.filter((route) => isHidden(route, group)).map(({ at }) => at),
    ),
  )
  return routes.filter((_, at) => !hidden.has(at))
}
