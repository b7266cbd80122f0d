// Raftway orders routes by host, path, number of conditions and priority. The Gateway API also starts with host and path, but then ranks
// a method above any number of headers, and a route's own hostname above the path. Where the two orders differ, we add a route that has the
// conditions of both, and the action of the one that must win.
import { BoundedMap } from '#shared/bounded-map.ts'
import { getOrCreate } from '#shared/get-or-create.ts'
import type { PatternSpec } from '#shared/definitions/pattern.ts'
import { PREDICATES_PER_ROUTE_MAX } from '#shared/definitions/upstreams/split.ts'
import {
  DEFINITION_BYTES_MAX,
  HOSTS_PER_API_MAX,
  REGEX_SIZE_PER_API_MAX,
  ROUTES_PER_API_MAX,
} from '#shared/limits.ts'
import { sizeOfRegex, sizeOfRegexesIn } from '#shared/routing/compile/regex-size.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { encodeRequestTarget } from '#shared/routing/compile/rewrite.ts'
import { normalPath } from '#shared/routing/match/normal-path.ts'
import {
  byAge,
  idOf,
  nameOf,
  type Candidate,
  type Output,
  type RouteMatch,
  type Source,
} from './output.ts'

/** Routes for one path, with the combined ones. Beyond it, Raftway's own order applies among the less specific routes. */
const COMBINED_MAX = 256
const REGEXES_MAX = 10_000

type Placed = { readonly candidate: Candidate; readonly match: RouteMatch }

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
    output.sites.set(`${group} ${site}`, own)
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
            : pathOf(match).slice(barePath(candidate.match).length)
        const route = {
          ...match,
          implicitHead: match.methods?.[0] === 'GET' ? false : undefined,
          priority: ordered.length - at - 1 || undefined,
          ...candidate.action(rest),
        }
        const { sites } = getOrCreate(routes, idOf(source), () => ({ source, sites: new Map() }))
        getOrCreate(sites, site, () => []).push(route)
      }
    }
  }
  for (const { source, sites } of routes.values()) {
    const { namespace = '', name } = source.object.metadata
    for (const [at, spec] of apiSpecsOf(sites).entries())
      output.addOwned(source, group, {
        kind: 'Api',
        name: nameOf(`${namespace}.${name}`, [source.kind, group, at]),
        spec,
      })
  }
  return shadowed
}

/** Whether either of two candidates for the same port and host may change the routes of the other. */
export function competes(a: Candidate, b: Candidate): boolean {
  if (a.match.match === b.match.match && barePath(a.match) === barePath(b.match)) return true
  return a.tier > b.tier
    ? coversPath(a.match, b.match)
    : a.tier < b.tier && coversPath(b.match, a.match)
}

/** Returns the routes for one path, in descending priority. */
function orderPath(
  bucket: readonly Candidate[],
  higher: readonly Candidate[],
  shadowed: Map<Candidate, Candidate>,
): readonly Placed[] {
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
  const kept: Placed[] = []
  for (const candidate of [...bucket, ...above].sort(byPrecedence)) {
    const isOwn = bucket.includes(candidate)
    const placed = {
      candidate,
      match: isOwn ? candidate.match : { ...candidate.match, path, match },
    }
    const winner = kept.find((each) => implies(placed.match, each.match))
    if (winner === undefined) kept.push(placed)
    else if (isOwn) shadowed.set(candidate, winner.candidate)
  }
  return kept.reduceRight<readonly Placed[]>((later, placed) => {
    const stronger =
      later.length > COMBINED_MAX
        ? []
        : later.filter((each) => countOf(each.match) > countOf(placed.match))
    const combined = stronger
      .flatMap((each) => combine(placed.match, each.match) ?? [])
      .map((both) => ({ ...placed, match: both }))
    const added = [placed, ...combined]
    // A route is unreachable behind one that has as many conditions, and matches all its requests.
    return [...added, ...later].filter(
      (each, at) =>
        !added.some(
          ({ match: other }, before) =>
            before < at && countOf(other) === countOf(each.match) && implies(each.match, other),
        ),
    )
  }, [])
}

function byPrecedence(a: Candidate, b: Candidate): number {
  const ranks = ({ tier, match }: Candidate) => [
    tier,
    match.match === 'exact' ? 1 : 0,
    barePath(match).length,
    match.methods?.length ?? 0,
    Object.keys(match.headers ?? {}).length,
    Object.keys(match.query ?? {}).length,
  ]
  const [first, second] = [ranks(a), ranks(b)]
  const difference = second.map((rank, at) => rank - (first[at] ?? 0)).find((each) => each !== 0)
  return (
    difference ??
    (a.source.object === b.source.object ? 0 : byAge(a.source.object, b.source.object))
  )
}

/** The path as gateways compare it: `/%61` is `/a`. */
function pathOf({ path, match }: RouteMatch): string {
  return match === 'regex' || !path.includes('%') ? path : normalPath(encodeRequestTarget(path))
}

/** `/a/` and `/a` are the same prefix. */
function barePath(match: RouteMatch): string {
  return match.match === 'prefix' ? pathOf(match).replace(/\/$/, '') : pathOf(match)
}

function coversPath(outer: RouteMatch, inner: RouteMatch): boolean {
  if (outer.match !== 'prefix') return false
  const prefix = barePath(outer)
  return prefix === '' || (inner.match !== 'regex' && `${pathOf(inner)}/`.startsWith(`${prefix}/`))
}

function conditionsOf({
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

function countOf(match: RouteMatch): number {
  return getOrCreate(CONDITIONS, match, conditionsOf).size
}

/** Whether every request that meets the conditions of `a` meets those of `b`. */
function implies(a: RouteMatch, b: RouteMatch): boolean {
  const own = getOrCreate(CONDITIONS, a, conditionsOf)
  for (const [key, wide] of getOrCreate(CONDITIONS, b, conditionsOf))
    if (!coversPattern(wide, own.get(key))) return false
  return true
}

/** It must find every case that nodes find, because they refuse an API with an unreachable route. */
function coversPattern(wide: PatternSpec, narrow: PatternSpec | undefined): boolean {
  if (typeof wide === 'string' || narrow === undefined) return wide === narrow
  if (!('regex' in wide)) return 'present' in wide
  if (typeof narrow !== 'string') return 'regex' in narrow && narrow.regex === wide.regex
  const compiled = regexOf(wide.regex)
  return compiled.ok && compiled.regex.test(narrow)
}

const REGEXES = new BoundedMap<string, ReturnType<typeof compileRegex>>(REGEXES_MAX)

/** `compileRegex` with a cache, because every change of any object translates all routes again. */
export function regexOf(source: string): ReturnType<typeof compileRegex> {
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
function apiSpecsOf(sites: ReadonlyMap<string, readonly RouteMatch[]>): readonly object[] {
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
      partsOf(routes).map((part) => ({
        hosts: some[0] === '' ? undefined : some,
        ports: ports.some(Number.isNaN) ? undefined : ports,
        routes: part,
      })),
    )
  })
}

/** Splits routes into lists that fit an API. Other objects add combined routes, and must not be able to make it too large. */
function partsOf(routes: readonly RouteMatch[]): readonly (readonly RouteMatch[])[] {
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
