import { EXPLAIN_CANDIDATES_MAX } from '../../limits.ts'
import { candidatesOf, type Candidate } from './candidates.ts'
import { closestTo } from './closest.ts'
import { explainAddress } from './explain-address.ts'
import { upstreamAt, type RoutingTable } from '../compile/draft.ts'
import { internalHost } from './hosts.ts'
import { acceptsRest, walkOf, type Walk } from './match.ts'
import { pluginsOf } from '../compile/compile-defaults.ts'
import { explainedByPlugins, fixedResponseOf } from '../compile/plugin-rules.ts'
import { explainSettings } from './explain-settings.ts'
import { isStricter, otherRoutes } from './other-readings.ts'
import { explainPattern, matchesAnyValue, matchesPattern } from './predicates.ts'
import { queryValues } from './query-parameters.ts'
import type { RouteEntry } from './route-entry.ts'
import { explainOrder } from './routes.ts'
import { branchByCondition, describeSplit } from '../split.ts'
import type {
  ExplainedCandidate,
  ExplainedRequest,
  Explanation,
  RequestView,
  StricterRoute,
} from '../types.ts'
import { runToEnd } from '../../steps.ts'

/**
 * Explains the decision of `matchRoute`: the route, and why the other candidates lost, in the order in which they are tried.
 *
 * Candidates are routes whose host and literal texts match. The result lists at most EXPLAIN_CANDIDATES_MAX losers. Without any
 * candidate, it reports the closest route.
 */
export function explain(table: RoutingTable, request: ExplainedRequest): Explanation {
  return runToEnd(explainInSteps(table, request))
}

/**
 * Like `explain`, but yields between candidates, so that the caller can do other work. There may be thousands of
 * regular expressions to test.
 */
export function* explainInSteps(
  table: RoutingTable,
  request: ExplainedRequest,
): Generator<undefined, Explanation> {
  let matched: Candidate | null = null
  const losers: ExplainedCandidate[] = []
  const walk = walkOf(request)
  for (const candidate of candidatesOf(table.hosts, walk)) {
    yield
    const reason = whyNot(candidate, walk)
    if (reason === null && matched === null) matched = candidate
    else if (losers.length < EXPLAIN_CANDIDATES_MAX) {
      losers.push(described(candidate, reason ?? whyLater(matched, candidate)))
    }
    if (matched !== null && losers.length >= EXPLAIN_CANDIDATES_MAX) break
  }
  if (matched === null) {
    const closest = losers.length === 0 ? closestTo(table, request) : null
    return { matched, candidates: closest === null ? losers : [closest] }
  }
  const { route } = matched
  const address = explainAddress(route, request)
  const upstream = upstreamFor(route, request)
  const settings = explainSettings(table.defaults, route)
  const stricter = stricterRoute(table, request, route)
  const called = upstreamAt(table, upstream)?.spec.api
  const plugins = pluginsOf(table.defaults, route)
  const response = fixedResponseOf(plugins, request.atMs)
  const keys = route.traits.split?.branches.map(({ upstreamKey }) => upstreamKey) ?? [upstream]
  const upstreamPlugins = keys.flatMap((key) => upstreamAt(table, key)?.plugin ?? [])
  const next =
    called === undefined || response !== null
      ? null
      : yield* explainInSteps(table, callOf(request, called, address))
  return {
    matched: {
      ...described(matched, ''),
      upstream: called === undefined ? upstream : internalHost(called),
      ...address,
      settings,
      ...(response && { response }),
      ...explainedByPlugins(plugins, { header: (name) => request.header(name), upstreamPlugins }),
      ...(stricter && { stricter }),
      ...(next && { next }),
    },
    candidates: losers,
  }
}

/** Returns the request as an internal API receives it. Plugins may have changed it on the way. */
function callOf(
  request: ExplainedRequest,
  api: string,
  {
    targetPath,
    targetQuery = '',
    targetMethod = request.method,
  }: ReturnType<typeof explainAddress>,
): ExplainedRequest {
  return {
    ...(request.atMs !== undefined && { atMs: request.atMs }),
    method: targetMethod,
    host: internalHost(api),
    path: targetPath,
    query: targetQuery,
    header: (name) => request.header(name),
  }
}

/** Returns a stricter route that a target could read this path as. Null for most requests. */
function stricterRoute(
  table: RoutingTable,
  request: RequestView,
  chosen: RouteEntry,
): StricterRoute | null {
  const other = otherRoutes(table, request, chosen).find((each) =>
    isStricter(each, chosen, table.defaults),
  )
  if (other === undefined) return null
  const { api, at, path, traits } = other
  return { api, route: at, path, ambiguousPaths: traits.ambiguousPaths }
}

/** Returns the upstream. For a split, returns the branch whose conditions match, or all branches with their weights. */
function upstreamFor({ upstreamKey, traits: { split } }: RouteEntry, request: RequestView): string {
  if (split === null) return upstreamKey
  return branchByCondition(split, request)?.upstreamKey ?? describeSplit(split)
}

function described({ route, host }: Candidate, reason: string): ExplainedCandidate {
  return {
    api: route.api,
    route: route.at,
    host,
    match: route.traits.match,
    path: route.path,
    reason,
  }
}

/** Returns why the candidate does not match, or null if it does. */
function whyNot({ route, at }: Candidate, walk: Walk): string | null {
  const { request } = walk
  if (!acceptsRest(route, walk, at)) return `path ${request.path} does not match`
  if (route.traits.methods !== null && !route.traits.methods.includes(request.method)) {
    return `method ${request.method} is not ${route.traits.methods.join(' or ')}`
  }
  return whyNotHeaders(route, request) ?? whyNotQuery(route, request)
}

function whyNotHeaders(route: RouteEntry, request: RequestView): string | null {
  for (const { name, pattern } of route.traits.headers) {
    const value = request.header(name)
    if (matchesPattern(pattern, value)) continue
    return `header ${name} ${explainPattern(pattern, value === undefined ? [] : [value])}`
  }
  return null
}

function whyNotQuery(route: RouteEntry, request: RequestView): string | null {
  for (const { name, pattern } of route.traits.query) {
    const values = queryValues(request.query, name)
    if (matchesAnyValue(pattern, values)) continue
    return `query parameter ${name} ${explainPattern(pattern, values)}`
  }
  return null
}

function whyLater(matched: Candidate | null, candidate: Candidate): string {
  if (matched === null) return ''
  if (matched.host !== candidate.host) {
    return `less specific: host ${candidate.host} after ${matched.host}`
  }
  return explainOrder(matched.route, candidate.route)
}
