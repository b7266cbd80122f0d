import { catalog, findRefusingOptions } from '../../registry/catalog.ts'
import type { Leniency } from '../bytes.ts'
import { effectivePlugins } from '../compile/compile-defaults.ts'
import { findApi, type RoutingTable } from '../compile/draft.ts'
import { findFixedResponse, isRedirect } from '../compile/plugin-rules.ts'
import { changesPath, isGuardItself } from './reading-counts.ts'
import { matchHostLevels } from './host-index.ts'
import { findAs, matchesLeniently } from './match.ts'
import {
  normalPath,
  isAmbiguousPath,
  isUnusual,
  LENIENT_STEPS,
  toLenientPath,
} from './normal-path.ts'
import { RouteEntry } from './route-entry.ts'
import { compareRoutes } from './routes.ts'
import { sameJson } from '../same-json.ts'
import type { CompiledRoute, RequestView } from '../types.ts'

// Targets may read paths less strictly than routes do. Suppose that a target reads `//admin` or `/Admin` as `/admin`.
// Then it would serve what the route of `/admin` protects, after another route let the request pass.
// So we also read an unusual path as such targets would. If that leads to a stricter route, the gateway refuses the
// request.

const NONE: readonly CompiledRoute[] = []

/**
 * Returns the routes that would match if the target read the path leniently (DESIGN 9.5): ignoring letter case or a
 * final slash, reading `%2F`, `%5C` and `\` as slashes, merging repeated slashes, and dropping `;parameters`, alone or
 * together.
 */
export function otherRoutes(
  table: RoutingTable,
  request: RequestView,
  chosen: CompiledRoute,
): readonly CompiledRoute[] {
  const { unusual } = table.readings
  if (!hasGuards(table) || (unusual === 0 && !isUnusual(request.path))) return NONE
  const found = new Set<CompiledRoute>()
  for (const text of listReadings(normalPath(request.path))) {
    for (const leniency of LENIENCIES) {
      if (leniency.ignoresCase && unusual === 0 && !/[A-Z]/.test(text)) continue
      if (leniency.ignoresSlash && unusual === 0 && !text.endsWith('/')) continue
      const route = findAs(table, request, text, leniency)
      if (route !== null && route !== chosen) found.add(route)
    }
  }
  for (const route of oddRoutes(table, request)) if (route !== chosen) found.add(route)
  return found.size === 0 ? NONE : [...found]
}

/** Whether a target could read some path as that of a stricter route. Without any, `otherRoutes` finds none. */
export function hasGuards({ readings, defaults }: RoutingTable): boolean {
  return readings.guards > 0 || defaults.isGuard
}

const LENIENCIES: readonly Leniency[] = [
  { ignoresCase: false, ignoresSlash: false },
  { ignoresCase: true, ignoresSlash: false },
  { ignoresCase: false, ignoresSlash: true },
  { ignoresCase: true, ignoresSlash: true },
]
const MOST_LENIENT: Leniency = { ignoresCase: true, ignoresSlash: true }

/** Returns the texts that a path may be read as, with every combination of the lenient steps: at most 16. */
function listReadings(path: string): ReadonlySet<string> {
  const texts = new Set([path])
  if (!isAmbiguousPath(path)) return texts
  for (const step of LENIENT_STEPS) {
    const others = Array.from(texts, step)
    for (const other of others) texts.add(other)
  }
  return texts
}

/** Yields the routes with odd paths that would match under the most lenient reading. */
function* oddRoutes(table: RoutingTable, request: RequestView): Generator<RouteEntry> {
  const { odd } = table.readings
  if (odd.length === 0) return
  const text = toLenientPath(normalPath(request.path))
  const winner = findAs(table, request, text, MOST_LENIENT)
  const requested = new Set(matchHostLevels(table.hosts, request.host).map(({ host }) => host))
  for (const { route, hosts, read, isGuard } of odd) {
    if (!isGuard && !table.defaults.isGuard) continue
    const isHere = hosts.some((host) => requested.has(host.text))
    if (!isHere || (winner !== null && compareRoutes(winner, read) < 0)) continue
    if (matchesLeniently(read, request, text, MOST_LENIENT)) yield route
  }
}

/** Whether `other` can refuse requests that `chosen` allows. Options that both share do not count. */
export function isStricter(
  other: CompiledRoute,
  chosen: CompiledRoute,
  table: RoutingTable,
): boolean {
  const { defaults } = table
  const own = effectivePlugins(defaults, chosen)
  // A redirect forwards no request, so `/admin` may redirect to a protected `/admin/`.
  if (isRedirect(own)) return false
  if (other.traits.closedBecause !== null) return true
  if (isNarrower(other.traits.callers, chosen.traits.callers)) return true
  if (other.traits.isHttpsOnly && !chosen.traits.isHttpsOnly) return true
  if (
    other.traits.bodyBytesMax !== null &&
    other.traits.bodyBytesMax < (chosen.traits.bodyBytesMax ?? Infinity)
  )
    return true
  if (guardsCalledBy(table, other).some((api) => !apisCalledBy(table, chosen).includes(api)))
    return true
  const plugins = effectivePlugins(defaults, other)
  const others: Readonly<Record<string, unknown>> = own ?? {}
  if (plugins === null || plugins === others) return false
  return catalog().refusing.some((name) => {
    const options = findRefusingOptions(plugins, name)
    return options !== undefined && !sameJson(options, others[name])
  })
}

/** Whether a request to `chosen` would evade one of its `otherRoutes`: the checks of that route, its redirect or its rewrite. */
export function isEvaded(
  other: CompiledRoute,
  chosen: CompiledRoute,
  table: RoutingTable,
  request: RequestView,
): boolean {
  if (isStricter(other, chosen, table)) return true
  if (!(other instanceof RouteEntry && chosen instanceof RouteEntry) || !hidesPath(other, chosen))
    return false
  if (findFixedResponse(effectivePlugins(table.defaults, chosen), undefined) !== null) return false
  // Many such routes only lead to the usual spelling, as from `/docs` to `/docs/`. That one must pass.
  const leniency = { ignoresCase: /[A-Z]/.test(request.path), ignoresSlash: false }
  const readings = [...listReadings(normalPath(request.path))]
  return readings.some((text) => matchesLeniently(other, request, text, leniency))
}

/** Whether the more specific route keeps a path from the target that the more general one would forward. */
export function hidesPath(specific: RouteEntry, general: RouteEntry): boolean {
  if (!changesPath(specific) || compareRoutes(specific, general) >= 0) return false
  if (specific.path.toLowerCase() === general.path.toLowerCase()) return false
  if (isRedirect(specific.ownPlugins.merged)) return true
  // `/a/b` to `/v1/b` agrees with `/a` to `/v1`.
  const [own, other] = [specific, general].map(({ traits }) =>
    traits.rewrite?.to ? null : traits.rewritePath(specific.text),
  )
  return own === null || own !== other
}

/** The internal APIs that get the requests of a route, and can refuse them. */
export function guardsCalledBy(table: RoutingTable, route: CompiledRoute): readonly string[] {
  return apisCalledBy(table, route).filter((api) => isGuarded(table, api))
}

/** Whether a list of `callers` lacks an entry of another one. */
export function isNarrower(
  list: readonly string[] | null,
  than: readonly string[] | null,
): boolean {
  return list !== null && !list.includes('*') && than?.every((each) => list.includes(each)) !== true
}

/** The internal APIs that get the requests of a route. */
function apisCalledBy(
  table: RoutingTable,
  { api, traits, upstreamKey }: CompiledRoute,
): readonly string[] {
  const { calls = [], upstreams = [] } = findApi(table, api) ?? {}
  if (calls.length === 0) return calls
  const keys = traits.split?.branches.map((branch) => branch.upstreamKey) ?? [upstreamKey]
  return upstreams.flatMap(({ key, spec }) => (keys.includes(key) ? (spec.api ?? []) : []))
}

/** Whether an internal API, or one that it calls, can refuse requests. Chains of calls are short, and have no cycles. */
function isGuarded(table: RoutingTable, name: string): boolean {
  const { calls = [], routes = [] } = findApi(table, name) ?? {}
  return routes.some(isGuardItself) || calls.some((each) => isGuarded(table, each))
}
