import { canRefuse } from '../../registry/catalog.ts'
import { isRedirect } from '../compile/plugin-rules.ts'
import type { HostPattern } from './hosts.ts'
import { isAmbiguousPath, isUnusual, toLenientPath } from './normal-path.ts'
import { RouteEntry } from './route-entry.ts'
import type { CompiledRoute } from '../types.ts'

/** Statistics of a table's routes. They let most requests skip a second lookup. */
export type ReadingCounts = {
  /** Routes that can refuse requests, even without Defaults. If nothing can, no route is stricter than another. */
  readonly guards: number
  /** Routes whose own path can be interpreted differently. If there are any, so can the path of every request. */
  readonly unusual: number
  /** The subset that the index would not find under another spelling. Nearly always empty. */
  readonly odd: readonly OddRoute[]
}

type OddRoute = {
  readonly route: RouteEntry
  readonly hosts: readonly HostPattern[]
  /** The same route, with its path as a lenient server reads it. */
  readonly read: RouteEntry
  /** Whether the route can refuse requests, even without Defaults. */
  readonly isGuard: boolean
}

export const NO_READINGS: ReadingCounts = { guards: 0, unusual: 0, odd: [] }

/** Returns the statistics for the routes of an API on these hosts. `calls`: the internal APIs that it calls, which may refuse requests for it. */
export function countReadings(
  routes: readonly RouteEntry[],
  hosts: readonly HostPattern[],
  calls: readonly string[],
): ReadingCounts {
  let guards = 0
  let unusual = 0
  const odd: OddRoute[] = []
  for (const route of routes) {
    const isGuard = calls.length > 0 || isGuardItself(route) || changesPath(route)
    if (isGuard) guards++
    if (!hasUnusualPath(route)) continue
    unusual++
    if (route.traits.match !== 'regex' && isAmbiguousPath(route.text + route.further.join(''))) {
      const [first, ...further] = [route.text, ...route.further].map(toLenientPath)
      odd.push({
        route,
        hosts,
        isGuard,
        read: new RouteEntry(route, [first ?? '', ...further], route.traits),
      })
    }
  }
  return guards + unusual === 0 ? NO_READINGS : { guards, unusual, odd }
}

/** A prefix matches the same paths with and without a final slash. */
function hasUnusualPath({ path, traits: { match } }: RouteEntry): boolean {
  return isUnusual(match === 'prefix' && path.endsWith('/') ? path.slice(0, -1) : path)
}

/** Whether a route can refuse requests by its own settings. */
export function isGuardItself({ ownPlugins, traits }: CompiledRoute): boolean {
  if (traits.closedBecause !== null) return true
  if (traits.bodyBytesMax !== null || traits.isHttpsOnly || traits.callers !== null) return true
  return ownPlugins.merged !== null && canRefuse(ownPlugins.merged)
}

/** Whether a route keeps its path from the target, with a rewrite or a redirect. */
export function changesPath({ ownPlugins, traits }: RouteEntry): boolean {
  return traits.newAddress !== null || isRedirect(ownPlugins.merged)
}

/** Updates the statistics of a table after an API was replaced. */
export function replaceReadings(
  table: ReadingCounts,
  before: ReadingCounts,
  after: ReadingCounts,
): ReadingCounts {
  if (before === NO_READINGS && after === NO_READINGS) return table
  const isOddSame = before.odd.length + after.odd.length === 0
  const kept = new Set(before.odd.map(({ route }) => route))
  return {
    guards: table.guards + after.guards - before.guards,
    unusual: table.unusual + after.unusual - before.unusual,
    odd: isOddSame
      ? table.odd
      : [...table.odd.filter(({ route }) => !kept.has(route)), ...after.odd],
  }
}
