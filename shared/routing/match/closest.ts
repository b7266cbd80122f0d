import { PATH_CHARS_MAX } from '../../limits.ts'
import { hostsOf, levelsOf } from './host-index.ts'
import { isInternalHost } from './hosts.ts'
import type { RoutingTable } from '../compile/draft.ts'
import { routesIn } from './path-index.ts'
import type { RouteEntry } from './route-entry.ts'
import type { ExplainedCandidate, RequestView } from '../types.ts'

/** Checking more routes would block a node for too long. */
const ROUTES_LOOKED_AT_MAX = 20_000

/**
 * Finds the route closest to a request that has no candidate. Prefers routes for the request's host, then the most similar path.
 * Returns null if there are no routes.
 */
export function closestTo(
  { hosts }: RoutingTable,
  { host, path }: RequestView,
): ExplainedCandidate | null {
  const fitting = new Set(levelsOf(hosts, host).map((level) => level.host))
  let best: { readonly route: RouteEntry; readonly host: string; readonly score: number } | null =
    null
  let left = ROUTES_LOOKED_AT_MAX
  for (const [pattern, paths] of hostsOf(hosts)) {
    if (isInternalHost(pattern.name) && pattern.name !== host) continue
    const isHosts = fitting.has(pattern.text)
    for (const route of routesIn(paths)) {
      if (left-- === 0) break
      const hostScore = isHosts ? path.length + host.length + 1 : likeness(pattern.text, host)
      const score = likeness(route.path, path) + hostScore
      if (best === null || score > best.score) best = { route, host: pattern.text, score }
    }
  }
  if (best === null) return null
  const { route } = best
  const isHosts = fitting.has(best.host)
  const reason = isHosts
    ? `path ${path} is not ${route.path}`
    : `host ${host === '' ? 'none' : host} is not ${best.host}`
  return {
    api: route.api,
    route: route.at,
    host: best.host,
    match: route.traits.match,
    path: route.path,
    reason,
  }
}

/** Counts the characters that two texts share at their start and end. Shorter texts win ties. */
function likeness(a: string, b: string): number {
  const most = Math.min(a.length, b.length)
  let before = 0
  while (before < most && a[before] === b[before]) before++
  let behind = 0
  while (behind < most - before && a.at(-1 - behind) === b.at(-1 - behind)) behind++
  return before + behind - a.length / PATH_CHARS_MAX
}
