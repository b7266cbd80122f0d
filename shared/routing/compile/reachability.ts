import type { PlacedRoute } from './draft.ts'
import { pathsOf, type HostIndex } from '../match/host-index.ts'
import type { HostPattern } from '../match/hosts.ts'
import { neighboursOf } from '../match/path-index.ts'
import type { RouteEntry } from '../match/route-entry.ts'
import { compareRoutes, compareText, takesAllOf } from '../match/routes.ts'
import { sameJson } from '../same-json.ts'
import type { CompileIssue } from '../types.ts'

/**
 * Finds routes that can never match, because another route on the same host and path matches all their requests. Also finds duplicate
 * default versions, which would never receive an unversioned request. Compares only pairs with a route of `newcomers`, because all
 * others were checked before. Yields after each newcomer, like `applyInSteps`.
 */
export function* unreachableRoutes(
  hosts: HostIndex,
  newcomers: readonly PlacedRoute[],
): Generator<undefined, readonly CompileIssue[]> {
  if (newcomers.length === 0) return []
  const defaults = new Map<string, CompileIssue>()
  const found = new Map<string, Shadow>()
  const note = (shadow: Shadow): void => {
    const known = found.get(shadow.later.id)
    // If several routes match all requests, report the one that matches first.
    if (known !== undefined && compareRoutes(known.first, shadow.first) <= 0) return
    found.set(shadow.later.id, shadow)
  }
  for (const { route, host } of newcomers) {
    yield
    for (const other of neighboursOf(pathsOf(hosts, host), route)) {
      if (other === route) continue
      if (takesAllOf(other, route)) note({ later: route, first: other, host })
      else if (takesAllOf(route, other)) note({ later: other, first: route, host })
      else if (areSameDefault(route, other)) {
        const [first, later] = [route, other].toSorted(compareRoutes)
        if (first !== undefined && later !== undefined)
          defaults.set(later.api, secondDefault(later, first))
      }
    }
  }
  return [...defaults.values(), ...[...found.values()].sort(byPlace).map(issueOf)]
}

/** Whether two routes of different versions differ only in their version, and both claim unversioned requests. */
function areSameDefault(
  { traits: a, api }: RouteEntry,
  { traits: b, api: other }: RouteEntry,
): boolean {
  return (
    api !== other &&
    hasDefault(a) &&
    a.priority === b.priority &&
    sameJson(a.methods, b.methods) &&
    sameJson(withoutVersions(a), withoutVersions(b))
  )
}

function hasDefault({ headers, query }: RouteEntry['traits']): boolean {
  return [...headers, ...query].some(({ pattern }) => pattern.type === 'default')
}

/** The conditions of a route, without the values of default versions. */
function withoutVersions({ headers, query }: RouteEntry['traits']): unknown {
  return [headers, query].map((list) =>
    list.map(({ name, pattern }) => ({
      name,
      pattern: pattern.type === 'default' ? null : pattern,
    })),
  )
}

function secondDefault(later: RouteEntry, first: RouteEntry): CompileIssue {
  const message =
    `can be set on only one version: Api "${first.api}" is already the default for the same requests. ` +
    'Remove it here or there'
  return { kind: 'Api', name: later.api, path: 'spec.version.default', message }
}

type Shadow = {
  readonly later: RouteEntry
  readonly first: RouteEntry
  readonly host: HostPattern
}

function byPlace(a: Shadow, b: Shadow): number {
  return compareText(a.later.api, b.later.api) || a.later.at - b.later.at
}

function issueOf({ later, first, host }: Shadow): CompileIssue {
  const where = host.type === 'any' ? '' : ` on ${host.text}`
  const message =
    `can never be reached${where}: ` +
    `Api "${first.api}" route ${first.at} matches every such request`
  return { kind: 'Api', name: later.api, path: `spec.routes.${later.at}`, message }
}
