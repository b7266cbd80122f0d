import type { RequestView } from '../types.ts'
import { coversPattern, matchesAnyValue, matchesPattern, type Predicate } from './predicates.ts'
import { queryValues } from './query-parameters.ts'
import type { RouteEntry } from './route-entry.ts'
import type { Match } from '../../definitions/api.ts'

const MATCH_RANK: Readonly<Record<Match, number>> = {
  exact: 0,
  template: 1,
  regex: 2,
  prefix: 3,
  'text-prefix': 4,
}

/**
 * Orders the routes of one host. Negative if `a` is tried first. The content of the routes decides. Their position in a
 * file only separates routes with equal content.
 */
export function compareRoutes(a: RouteEntry, b: RouteEntry): number {
  return (
    b.text.length - a.text.length ||
    MATCH_RANK[a.traits.match] - MATCH_RANK[b.traits.match] ||
    compareText(a.shape, b.shape) ||
    b.predicateCount - a.predicateCount ||
    b.traits.priority - a.traits.priority ||
    compareText(a.api, b.api) ||
    compareText(a.path, b.path) ||
    compareText(a.conditions, b.conditions) ||
    a.at - b.at
  )
}

/** Compares by code unit, which gives the same order on every machine. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** Explains briefly why `winner` comes before `loser` on one host: the first difference in `compareRoutes`. */
export function explainOrder(winner: RouteEntry, loser: RouteEntry): string {
  if (winner.text.length !== loser.text.length) {
    return `less specific: a literal prefix of ${loser.text.length} characters, not ${winner.text.length}`
  }
  if (winner.traits.match !== loser.traits.match)
    return `less specific: ${loser.traits.match} after ${winner.traits.match}`
  if (winner.shape !== loser.shape)
    return 'less specific: a parameter where the other has fixed text'
  if (winner.predicateCount !== loser.predicateCount) {
    return `less specific: ${loser.predicateCount} predicates, not ${winner.predicateCount}`
  }
  if (winner.traits.priority !== loser.traits.priority) {
    return `priority ${loser.traits.priority} is below ${winner.traits.priority}`
  }
  if (winner.api !== loser.api) return `equally specific, and "${winner.api}" comes first by name`
  return `equally specific, and route ${winner.at} comes first by the text of its path and conditions`
}

/** Whether the route is served on the port of a request. Ports are not a condition: they do not affect the order of routes. */
export function acceptsPort({ traits: { ports } }: RouteEntry, request: RequestView): boolean {
  return ports === null || request.localPort === undefined || ports.includes(request.localPort)
}

/** Whether a request has the port, method, headers and query parameters that the route requires. */
export function acceptsRequest(route: RouteEntry, request: RequestView): boolean {
  if (!acceptsPort(route, request)) return false
  if (route.predicateCount === 0) return true
  if (route.traits.methods !== null && !route.traits.methods.includes(request.method)) return false
  for (const { name, pattern } of route.traits.headers) {
    const isMet = matchesPattern(pattern, request.header(name)) || request.mayMeet?.(name, route)
    if (isMet !== true) return false
  }
  for (const { name, pattern } of route.traits.query) {
    if (!matchesAnyValue(pattern, queryValues(request.query, name))) return false
  }
  return true
}

/** Whether `first` already matches every request that could reach `later` on the same host. */
export function shadows(first: RouteEntry, later: RouteEntry): boolean {
  if (!matchSamePaths(first, later) || compareRoutes(first, later) >= 0) return false
  return coversMethods(first.traits.methods, later.traits.methods) && coversConditions(first, later)
}

/** Whether every request with the headers and query parameters that `narrow` requires also has those that `wide` requires. */
export function coversConditions(
  { traits: wide }: RouteEntry,
  { traits: narrow }: RouteEntry,
): boolean {
  return coversAll(wide.headers, narrow.headers) && coversAll(wide.query, narrow.query)
}

/** Compares as far as possible without analysing expressions. Parameter names in templates do not matter. */
function matchSamePaths(a: RouteEntry, b: RouteEntry): boolean {
  return (
    a.traits.match === b.traits.match &&
    a.end === b.end &&
    a.traits.regex?.source === b.traits.regex?.source &&
    a.text === b.text &&
    a.further.length === b.further.length &&
    a.further.every((text, at) => text === b.further[at])
  )
}

function coversMethods(wide: readonly string[] | null, narrow: readonly string[] | null): boolean {
  if (wide === null) return true
  return narrow !== null && narrow.every((method) => wide.includes(method))
}

function coversAll(wide: readonly Predicate[], narrow: readonly Predicate[]): boolean {
  return wide.every((predicate) =>
    narrow.some(
      (other) => other.name === predicate.name && coversPattern(predicate.pattern, other.pattern),
    ),
  )
}
