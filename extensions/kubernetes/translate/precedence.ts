// Raftway orders routes by host, path, number of conditions and priority. The Gateway API also starts with host and path, but then ranks
// a method above any number of headers, and a route's own hostname above the path. Where the two orders differ, we add a route that has the
// conditions of both, and the action of the one that must win.
import { getOrCreate } from '../../../shared/get-or-create.ts'
import type { PatternSpec } from '../../../shared/definitions/pattern.ts'
import { HOSTS_PER_API_MAX, ROUTES_PER_API_MAX } from '../../../shared/limits.ts'
import { byAge, idOf, nameOf, type Output, type Source } from './output.ts'

/** Routes for one path, with the combined ones. Beyond it, Raftway's own order applies among the less specific routes. */
const COMBINED_MAX = 256

/** Which requests a route matches. Header names are in lower case. */
export type RouteMatch = {
  readonly path: string
  readonly match: 'prefix' | 'text-prefix' | 'exact' | 'regex'
  readonly methods?: readonly [string] | undefined
  readonly headers?: Readonly<Record<string, PatternSpec>> | undefined
  readonly query?: Readonly<Record<string, PatternSpec>> | undefined
}

/** One match of an object, on one port and host. */
export type Candidate = {
  readonly source: Source
  /** Null: all ports. */
  readonly port: number | null
  /** A name, `*.NAME`, or empty for any host. */
  readonly host: string
  /** Among candidates for the same host, a higher tier wins regardless of the paths. */
  readonly tier: number
  readonly match: RouteMatch
  /** Names the match in messages, such as `rule 2`. */
  readonly place: string
  /** The other members of the route. `rest` is the part of its path that follows the prefix of `match`. */
  readonly action: (rest: string) => object
}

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
    { readonly source: Source; readonly sites: Map<string, object[]> }
  >()
  for (const [site, own] of Map.groupBy(candidates, ({ port, host }) => `${port} ${host}`)) {
    const lowestTier = own.reduce((least, { tier }) => Math.min(least, tier), Infinity)
    const higher = own.filter(({ tier }) => tier > lowestTier)
    for (const bucket of Map.groupBy(
      own,
      ({ match }) => `${match.match} ${barePath(match)}`,
    ).values()) {
      const ordered = orderPath(bucket, higher, shadowed)
      for (const [at, { candidate, match }] of ordered.entries()) {
        const { source } = candidate
        const rest =
          match.path === candidate.match.path
            ? ''
            : match.path.slice(barePath(candidate.match).length)
        const route = {
          ...match,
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

/** Returns the routes for one path, in descending priority. */
function orderPath(
  bucket: readonly Candidate[],
  higher: readonly Candidate[],
  shadowed: Map<Candidate, Candidate>,
): readonly Placed[] {
  const [first] = bucket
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
    // Of two routes with the same conditions, only the first one is reachable.
    return [placed, ...combined, ...later].filter(
      (each, at, all) =>
        all.findIndex(
          (other) => implies(other.match, each.match) && implies(each.match, other.match),
        ) === at,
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

/** `/a/` and `/a` are the same prefix. */
function barePath({ path, match }: RouteMatch): string {
  return match === 'prefix' ? path.replace(/\/$/, '') : path
}

function coversPath(outer: RouteMatch, inner: RouteMatch): boolean {
  if (outer.match !== 'prefix') return false
  const prefix = barePath(outer)
  return prefix === '' || (inner.match !== 'regex' && `${inner.path}/`.startsWith(`${prefix}/`))
}

function conditionsOf({
  methods,
  headers = {},
  query = {},
}: RouteMatch): ReadonlyMap<string, string> {
  return new Map([
    ...(methods ?? []).map((method) => ['method', method] as const),
    ...Object.entries(headers).map(
      ([name, pattern]) => [`header ${name}`, JSON.stringify(pattern)] as const,
    ),
    ...Object.entries(query).map(
      ([name, pattern]) => [`query ${name}`, JSON.stringify(pattern)] as const,
    ),
  ])
}

const CONDITIONS = new WeakMap<RouteMatch, ReadonlyMap<string, string>>()

function countOf(match: RouteMatch): number {
  return getOrCreate(CONDITIONS, match, conditionsOf).size
}

/** Whether every request that meets the conditions of `a` meets those of `b`. */
function implies(a: RouteMatch, b: RouteMatch): boolean {
  const own = getOrCreate(CONDITIONS, a, conditionsOf)
  return getOrCreate(CONDITIONS, b, conditionsOf)
    .entries()
    .every(([key, value]) => own.get(key) === value)
}

/** The conditions of both. Null if they differ for the same header, parameter or method. */
function combine(a: RouteMatch, b: RouteMatch): RouteMatch | null {
  const merged = (x?: RouteMatch['headers'], y?: RouteMatch['headers']) =>
    (x ?? y) && { ...y, ...x }
  const both = {
    ...a,
    methods: a.methods ?? b.methods,
    headers: merged(a.headers, b.headers),
    query: merged(a.query, b.query),
  }
  return implies(both, b) ? both : null
}

/** Hosts and ports with the same routes share an API. `sites` are by `PORT HOST`. */
function apiSpecsOf(sites: ReadonlyMap<string, readonly object[]>): readonly object[] {
  const all = Array.from(sites, ([site, routes]) => {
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
      chunks(routes, ROUTES_PER_API_MAX).map((part) => ({
        hosts: some[0] === '' ? undefined : some,
        ports: ports.some(Number.isNaN) ? undefined : ports,
        routes: part,
      })),
    )
  })
}

function chunks<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  )
}
