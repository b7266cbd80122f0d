// Raftway orders routes by host, path, number of conditions and priority. The Gateway API also starts with host and path, but then ranks
// a method above any number of headers, and a route's own hostname above the path. Where the two orders differ, we add a route that has the
// conditions of both, and the action of the one that must win.
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { PatternSpec } from '#shared/schemas/pattern.ts'
import { PREDICATES_PER_ROUTE_MAX } from '#shared/definitions/upstreams/split.ts'
import {
  DEFINITION_BYTES_MAX,
  HOSTS_PER_API_MAX,
  REGEX_SIZE_PER_API_MAX,
  ROUTES_PER_API_MAX,
} from '#shared/base/bounds.ts'
import { sizeOfRegex, sizeOfRegexesIn } from '#shared/routing/compile/regex-size.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { encodeRequestTarget } from '#shared/routing/compile/rewrite.ts'
import { normalPath } from '#shared/routing/match/normal-path.ts'
import {
  byAge,
  objectId,
  uniqueName,
  type Candidate,
  type Output,
  type RouteMatch,
  type Source,
} from './output.ts'

/** Routes for one path, with the combined ones. Beyond it, Raftway's own order applies among the less specific routes. */
const COMBINED_MAX = 256
const REGEXES_MAX = 10_000

type PlacedCandidate = { readonly candidate: Candidate; readonly match: RouteMatch }

/**
 * Adds the APIs for the candidates of one group. The candidates of one object must be in their order of precedence. Returns the candidates
 * that never get a request, each with the one that does.
 */
export function addApis(
  output: Output,
  group: string,
  candidates: readonly Candidate[],
): ReadonlyMap<Candidate, Candidate> {
  const shadowed = new Map<Candidate, Candidate>()
  const routes = new Map<
    string,
    { readonly source: Source; readonly sites: Map<string, RouteMatch[]> }
  >()
  for (const [site, own] of Map.groupBy(candidates, ({ port, host }) => `${port} ${host}`)) {
    const lowestTier = own.reduce((least, { tier }) => Math.min(least, tier), Infinity)
    const higher = own.filter(({ tier }) => tier > lowestTier)
    const buckets = Map.groupBy(own, ({ match }) => `${match.match} ${barePath(match)}`)
    for (const [, bucket] of sorted(buckets)) {
      const ordered = orderPath(bucket, higher, shadowed)
      for (const [at, { candidate, match }] of ordered.entries()) {
        const { source } = candidate
        const rest =
          match.path === candidate.match.path
            ? ''
            : normalizePath(match).slice(barePath(candidate.match).length)
        const route = {
          ...match,
          implicitHead: match.methods?.[0] === 'GET' ? false : undefined,
          priority: ordered.length - at - 1 || undefined,
          ...candidate.action(rest),
        }
        const { sites } = getOrCreate(routes, objectId(source), () => ({
          source,
          sites: new Map(),
        }))
        getOrCreate(sites, site, () => []).push(route)
      }
    }
  }
  for (const { source, sites } of routes.values()) {
    const { namespace = '', name } = source.object.metadata
    for (const [at, spec] of buildApiSpecs(sites).entries())
      output.addOwned(source, group, {
        kind: 'Api',
        name: uniqueName(`${namespace}.${name}`, [source.kind, group, at]),
        spec,
      })
  }
  return shadowed
}

/**
 * Returns the routes for one path, in descending priority. `higher` are the candidates of the site above its lowest tier.
 *
 * For example, A matches the method GET, and B matches two headers. A must win, but Raftway prefers B, which has more conditions. The
 * result is A, then A's action for "GET and both headers", then B.
 */
function orderPath(
  bucket: readonly Candidate[],
  higher: readonly Candidate[],
  shadowed: Map<Candidate, Candidate>,
): readonly PlacedCandidate[] {
  const reachable: PlacedCandidate[] = []
  for (const placed of listRivals(bucket, higher)) {
    const winner = reachable.find((each) => implies(placed.match, each.match))
    if (winner === undefined) reachable.push(placed)
    else if (bucket.includes(placed.candidate)) shadowed.set(placed.candidate, winner.candidate)
  }
  return reachable.reduceRight(prependWinner, [])
}

/** Returns the candidates for one path, and those of a higher tier whose prefix covers it, in the order of the Gateway API. */
function listRivals(
  bucket: readonly Candidate[],
  higher: readonly Candidate[],
): readonly PlacedCandidate[] {
  // Candidates may spell the path differently, and the choice must not depend on the order of the objects.
  const [first] = bucket.toSorted(byPrecedence)
  if (first === undefined) return []
  const { path, match } = first.match
  const above = higher.filter(
    (each) =>
      bucket.some(({ tier }) => tier < each.tier) &&
      !bucket.includes(each) &&
      coversPath(each.match, first.match),
  )
  return [...bucket, ...above].sort(byPrecedence).map((candidate) => ({
    candidate,
    match: bucket.includes(candidate) ? candidate.match : { ...candidate.match, path, match },
  }))
}

/** Puts a route before those that it must beat, with a combined route for each one that Raftway would prefer. */
function prependWinner(
  losers: readonly PlacedCandidate[],
  winner: PlacedCandidate,
): readonly PlacedCandidate[] {
  const preferred =
    losers.length > COMBINED_MAX
      ? []
      : losers.filter((each) => countConditions(each.match) > countConditions(winner.match))
  const combined = preferred
    .flatMap((each) => combine(winner.match, each.match) ?? [])
    .map((both) => ({ ...winner, match: both }))
  const added = [winner, ...combined]
  return [...added, ...losers].filter(
    (each, at) => !added.some((earlier, before) => before < at && hides(earlier.match, each.match)),
  )
}

/** A route is unreachable behind one that has as many conditions, and matches all its requests. */
function hides(earlier: RouteMatch, later: RouteMatch): boolean {
  return countConditions(earlier) === countConditions(later) && implies(later, earlier)
}

/** The order of the Gateway API (`HTTPRouteRule.matches`): the first criterion that differs decides, and then the age. */
function byPrecedence(a: Candidate, b: Candidate): number {
  for (const rank of CRITERIA) {
    if (rank(a) !== rank(b)) return rank(b) - rank(a)
  }
  return a.source.object === b.source.object ? 0 : byAge(a.source.object, b.source.object)
}

const CRITERIA: readonly ((candidate: Candidate) => number)[] = [
  ({ tier }) => tier,
  ({ match }) => (match.match === 'exact' ? 1 : 0),
  ({ match }) => barePath(match).length,
  ({ match }) => match.methods?.length ?? 0,
  ({ match }) => Object.keys(match.headers ?? {}).length,
  ({ match }) => Object.keys(match.query ?? {}).length,
]

/** The path as gateways compare it: `/%61` is `/a`. */
function normalizePath({ path, match }: RouteMatch): string {
  return match === 'regex' || !path.includes('%') ? path : normalPath(encodeRequestTarget(path))
}

/** `/a/` and `/a` are the same prefix. */
function barePath(match: RouteMatch): string {
  return match.match === 'prefix' ? normalizePath(match).replace(/\/$/, '') : normalizePath(match)
}

function coversPath(outer: RouteMatch, inner: RouteMatch): boolean {
  if (outer.match !== 'prefix') return false
  const prefix = barePath(outer)
  return (
    prefix === '' ||
    (inner.match !== 'regex' && `${normalizePath(inner)}/`.startsWith(`${prefix}/`))
  )
}

function collectConditions({
  methods,
  headers = {},
  query = {},
}: RouteMatch): ReadonlyMap<string, PatternSpec> {
  return new Map([
    ...(methods ?? []).map((method) => ['method', method] as const),
    ...Object.entries(headers).map(([name, pattern]) => [`header ${name}`, pattern] as const),
    ...Object.entries(query).map(([name, pattern]) => [`query ${name}`, pattern] as const),
  ])
}

const CONDITIONS = new WeakMap<RouteMatch, ReadonlyMap<string, PatternSpec>>()

function countConditions(match: RouteMatch): number {
  return getOrCreate(CONDITIONS, match, collectConditions).size
}

/** Whether every request that meets the conditions of `a` meets those of `b`. */
function implies(a: RouteMatch, b: RouteMatch): boolean {
  const own = getOrCreate(CONDITIONS, a, collectConditions)
  for (const [key, wide] of getOrCreate(CONDITIONS, b, collectConditions))
    if (!coversPattern(wide, own.get(key))) return false
  return true
}

/** It must find every case that nodes find, because they refuse an API with an unreachable route. */
function coversPattern(wide: PatternSpec, narrow: PatternSpec | undefined): boolean {
  if (typeof wide === 'string' || narrow === undefined) return wide === narrow
  if (!('regex' in wide)) return 'present' in wide
  if (typeof narrow !== 'string') return 'regex' in narrow && narrow.regex === wide.regex
  const compiled = compileCachedRegex(wide.regex)
  return compiled.ok && compiled.regex.test(narrow)
}

const REGEXES = new BoundedMap<string, ReturnType<typeof compileRegex>>(REGEXES_MAX)

/** `compileRegex` with a cache, because every change of any object translates all routes again. */
export function compileCachedRegex(source: string): ReturnType<typeof compileRegex> {
  return REGEXES.get(source) ?? REGEXES.set(source, compileRegex(source))
}

/** The conditions of both. Null if they differ for the same header, parameter or method, or are too many for a route. */
function combine(a: RouteMatch, b: RouteMatch): RouteMatch | null {
  const merged = (x?: RouteMatch['headers'], y?: RouteMatch['headers']) =>
    (x ?? y) && { ...y, ...x }
  const both = {
    ...a,
    methods: a.methods ?? b.methods,
    headers: merged(a.headers, b.headers),
    query: merged(a.query, b.query),
  }
  const counts = [both.headers, both.query].map((each = {}) => Object.keys(each).length)
  return implies(both, b) && Math.max(...counts) <= PREDICATES_PER_ROUTE_MAX ? both : null
}

/** Hosts and ports with the same routes share an API. `sites` are by `PORT HOST`. */
function buildApiSpecs(sites: ReadonlyMap<string, readonly RouteMatch[]>): readonly object[] {
  const all = sorted(sites).map(([site, routes]) => {
    const [port = '', host = ''] = site.split(' ')
    return { port, host, routes, text: sites.size === 1 ? '' : JSON.stringify(routes) }
  })
  const byHost = Array.from(
    Map.groupBy(all, ({ host, text }) => `${host} ${text}`).values(),
    (same) => ({ ...same[0], ports: same.map(({ port }) => Number(port)).sort((a, b) => a - b) }),
  )
  return Array.from(
    Map.groupBy(
      byHost,
      ({ host, ports, text }) => `${host === ''} ${ports.join()} ${text}`,
    ).values(),
  ).flatMap((same) => {
    const { routes = [], ports = [] } = same[0] ?? {}
    const hosts = same.map(({ host = '' }) => host).sort()
    return chunks(hosts, HOSTS_PER_API_MAX).flatMap((some) =>
      splitRoutes(routes).map((part) => ({
        hosts: some[0] === '' ? undefined : some,
        ports: ports.some(Number.isNaN) ? undefined : ports,
        routes: part,
      })),
    )
  })
}

/** Splits routes into lists that fit an API. Other objects add combined routes, and must not be able to make it too large. */
function splitRoutes(routes: readonly RouteMatch[]): readonly (readonly RouteMatch[])[] {
  if (routes.length === 1) return [routes]
  const parts: RouteMatch[][] = []
  let used = Infinity
  for (const route of routes) {
    const regexSize =
      sizeOfRegexesIn(route) + (route.match === 'regex' ? sizeOfRegex(route.path) : 0)
    // Half of the bytes are left for the other members.
    const share = Math.max(
      1 / ROUTES_PER_API_MAX,
      regexSize / REGEX_SIZE_PER_API_MAX,
      (2 * JSON.stringify(route).length) / DEFINITION_BYTES_MAX,
    )
    used += share
    if (used > 1) {
      parts.push([])
      used = share
    }
    parts.at(-1)?.push(route)
  }
  return parts
}

/** The names and the contents of an object's APIs must not depend on the order of other objects. */
function sorted<T>(map: ReadonlyMap<string, T>): readonly (readonly [string, T])[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1))
}

function chunks<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  )
}
