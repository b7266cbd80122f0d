import { catalog } from '../../registry/catalog.ts'
import { EXPLAIN_CANDIDATES_MAX, PATH_CHARS_MAX } from '../../base/bounds.ts'
import { upstreamAt, type RoutingTable } from '../compile/draft.ts'
import { effectivePlugins, type CompiledDefaults } from '../compile/compile-defaults.ts'
import { notesByPlugins, findFixedResponse } from '../compile/plugin-rules.ts'
import { branchByCondition, describeSplit } from '../split.ts'
import type {
  CompiledRoute,
  ExplainedCandidate,
  ExplainedRequest,
  ExplainedSetting,
  Explanation,
  RequestView,
  SettingSource,
  StricterRoute,
} from '../types.ts'
import { runToEnd } from '../../base/steps.ts'
import type { PluginsOrOff } from '../../registry/schema.ts'
import { optionsOf } from '../../registry/sections.ts'
import { endOfLiterals, endOfSegment, hashOfRange } from '../bytes.ts'
import { find } from '../hash-map.ts'
import type { TemplateVariable } from '../../text/value-template.ts'
import { encoded } from '../rewrite/address.ts'
import { rewriteAddress, type WriteVariable } from '../rewrite/address-rewrite.ts'
import { pathValue } from '../compile/template.ts'
import { internalHost, isInternalHost } from './hosts.ts'
import { acceptsRest, startWalk, type Walk } from './match.ts'
import { isEvaded, otherRoutes } from './other-readings.ts'
import { explainPattern, matchesAnyValue, matchesPattern } from './predicates.ts'
import { queryValues } from './query-parameters.ts'
import type { RouteEntry } from './route-entry.ts'
import { acceptsPort, compareRoutes, explainOrder } from './routes.ts'
import { iterateHosts, matchHostLevels, type HostIndex } from './host-index.ts'
import { routesAt, routesIn, type PathIndex, type Slot } from './path-index.ts'

/** A route whose host and literal texts match a request. */
type Candidate = {
  readonly route: RouteEntry
  /** The host pattern, or `*` for any host. */
  readonly host: string
  /** How many bytes of the path its literal texts and whole segments have matched. */
  readonly at: number
}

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
  const walk = startWalk(request)
  for (const candidate of listCandidates(table.hosts, walk)) {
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
  const plugins = effectivePlugins(table.defaults, route)
  const response = findFixedResponse(plugins, request.atMs)
  const keys = route.traits.split?.branches.map(({ upstreamKey }) => upstreamKey) ?? [upstream]
  const upstreamPlugins = keys.flatMap((key) => upstreamAt(table, key)?.plugin ?? [])
  const notes = notesByPlugins(plugins, { header: (name) => request.header(name), upstreamPlugins })
  const next =
    called === undefined || response !== null
      ? null
      : yield* explainInSteps(table, toNextRequest(request, internalHost(called), address))
  return {
    matched: {
      ...described(matched, ''),
      upstream: called === undefined ? upstream : internalHost(called),
      ...address,
      settings,
      ...(response && { response }),
      ...(notes.length > 0 && { notes }),
      ...(stricter && { stricter }),
      ...(next && { next }),
    },
    candidates: losers,
  }
}

/**
 * Returns the routes that a request may match if its port, headers and query are unknown, in the order in which they are tried. The last one
 * has no such conditions, or is null for no route. Routes that fail `isCandidate` are ignored.
 */
export function possibleRoutes(
  table: RoutingTable,
  request: RequestView,
  isCandidate: (route: RouteEntry) => boolean = () => true,
): readonly (RouteEntry | null)[] {
  const walk = startWalk(request)
  const routes: RouteEntry[] = []
  for (const { route, at } of listCandidates(table.hosts, walk)) {
    const { methods, headers, ports, query } = route.traits
    if (!acceptsRest(route, walk, at) || methods?.includes(request.method) === false) continue
    if (!isCandidate(route)) continue
    routes.push(route)
    if (headers.length + query.length === 0 && ports === null) return routes
  }
  return [...routes, null]
}

/** Returns the request as an internal API or another service receives it. Plugins may have changed it on the way. */
export function toNextRequest(
  request: ExplainedRequest,
  host: string,
  {
    targetPath,
    targetQuery = '',
    targetMethod = request.method,
  }: ReturnType<typeof explainAddress>,
): ExplainedRequest {
  return {
    ...(request.atMs !== undefined && { atMs: request.atMs }),
    method: targetMethod,
    host,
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
    isEvaded(each, chosen, table, request),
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
  if (!acceptsPort(route, request))
    return `port ${request.localPort} is not ${route.traits.ports?.join(' or ')}`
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

type Layer = { readonly from: SettingSource; readonly plugins: PluginsOrOff | null | undefined }

/** Lists the plugins, `errors` and `https` of a route, and where each is configured: Defaults, the API or the route. */
function explainSettings(
  defaults: CompiledDefaults,
  { ownPlugins, traits: { isHttpsOnly, ownErrors } }: CompiledRoute,
): readonly ExplainedSetting[] {
  const layers: readonly Layer[] = [
    { from: 'Defaults', plugins: ownPlugins.isInternal ? null : defaults.plugins },
    { from: 'Api', plugins: ownPlugins.api },
    { from: 'route', plugins: ownPlugins.route },
  ]
  const settings = catalog().names.flatMap((name) => explainSetting(name, layers))
  if (ownErrors !== null) settings.push({ name: 'errors', from: ['Api'] })
  else if (defaults.errors !== null) settings.push({ name: 'errors', from: ['Defaults'] })
  if (isHttpsOnly) settings.push({ name: 'https', from: ['Api'] })
  return settings
}

function explainSetting(plugin: string, layers: readonly Layer[]): readonly ExplainedSetting[] {
  const name = `plugins.${plugin}`
  let from: readonly SettingSource[] = []
  let isOff = false
  let inherited: unknown
  const merge = catalog().rules.get(plugin)?.merge
  for (const { from: here, plugins } of layers) {
    const options = optionsOf(plugins, plugin)
    if (options === undefined) continue
    // A plugin counts as disabled only if a lower level enables it.
    if (options === false && (from.length === 0 || isOff)) continue
    const isMerged =
      options && inherited && merge && merge(inherited as never, options as never) !== options
    from = isMerged ? [...from, here] : [here]
    inherited = options
    isOff = options === false
  }
  if (from.length === 0) return []
  return [isOff ? { name, from, off: true } : { name, from }]
}

/**
 * Yields the routes that `matchRoute` would try, in the same order, without stopping at a match. For explanations, not
 * for serving.
 */
function* listCandidates(hosts: HostIndex, walk: Walk): Generator<Candidate> {
  for (const { host, paths } of matchHostLevels(hosts, walk.request.host)) {
    const routes = new Set(routesAlong(paths, walk, 0))
    for (const route of [...routes].sort(compareRoutes)) {
      const at = endOfLiterals(route, walk.path)
      // Skip exact paths and templates that end before the path does. They would only be noise.
      const isNoise = at < 0 || (route.end === 'end' && at < walk.path.length)
      if (!isNoise) yield { route, host, at }
    }
  }
}

/** Yields every route that may have a text at any position of the path, whether or not a segment ends there. */
function* routesAlong(index: PathIndex, walk: Walk, start: number): Generator<RouteEntry> {
  if (index === null) return
  if (index.end !== 'several') {
    yield index
    return
  }
  const end = Math.min(walk.path.length, start + TEXT_BYTES_MAX)
  for (let at = start; at <= end; at++) {
    const hash = hashOfRange(walk.path, start, at)
    yield* routesFrom(find(index.bounded, hash, null), walk, at + 1)
    yield* routesFrom(find(index.loose, hash, null), walk, at)
  }
}

/** Each UTF-16 code unit becomes at most three bytes. */
const TEXT_BYTES_MAX = 3 * PATH_CHARS_MAX

function* routesFrom(place: Slot | undefined, walk: Walk, at: number): Generator<RouteEntry> {
  if (place === undefined) return
  yield* routesAt(place)
  const end = endOfSegment(walk.path, at)
  if (end > at && place.end === 'several') yield* routesAlong(place.wild, walk, end)
}

/** Checking more routes would block a node for too long. */
const ROUTES_CHECKED_MAX = 20_000

/**
 * Finds the route closest to a request that has no candidate. Prefers routes for the request's host, then the most similar path.
 * Returns null if there are no routes.
 */
function closestTo(
  { hosts }: RoutingTable,
  { host, path }: RequestView,
): ExplainedCandidate | null {
  const fitting = new Set(matchHostLevels(hosts, host).map((level) => level.host))
  let best: { readonly route: RouteEntry; readonly host: string; readonly score: number } | null =
    null
  let left = ROUTES_CHECKED_MAX
  for (const [pattern, paths] of iterateHosts(hosts)) {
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

type ExplainedRewrite = Pick<
  NonNullable<Explanation['matched']>,
  'targetPath' | 'targetQuery' | 'targetMethod'
>

/** Returns the address that the target would receive. Variables that only a gateway can resolve are left as written. */
function explainAddress(route: CompiledRoute, request: RequestView): ExplainedRewrite {
  const { rewrite, rewritePath } = route.traits
  const { method, path, query } = request
  if (rewrite === null) return explained(rewritePath(path), query, null)
  const write = (isWhole: boolean): WriteVariable => {
    return (variable) => {
      const value = resolveValue(variable, route, request)
      if (value === undefined || (value === null && isWhole)) return formatMatch(variable)
      return value === null ? null : encoded(value)
    }
  }
  const rewritten = { rewritePath, rewrite }
  let address = rewriteAddress(rewritten, { path, query }, write(false))
  // A gateway refuses such a request. The name of the missing value is more informative than an address without it.
  if (address === 'no-value') address = rewriteAddress(rewritten, { path, query }, write(true))
  const { path: targetPath, query: targetQuery } =
    typeof address === 'string' ? { path, query } : address
  const isOther = rewrite.method !== null && rewrite.method !== method
  return explained(targetPath, targetQuery, isOther ? rewrite.method : null)
}

function explained(path: string, query: string, method: string | null): ExplainedRewrite {
  return {
    targetPath: path,
    ...(query !== '' && { targetQuery: query }),
    ...(method !== null && { targetMethod: method }),
  }
}

/** Returns the value of a variable. Null: the request has none. Undefined: only a gateway knows it. */
function resolveValue(
  { name, of }: TemplateVariable,
  { path: template, traits: { match } }: CompiledRoute,
  request: RequestView,
): string | null | undefined {
  switch (name) {
    case 'header':
      return request.header(of.toLowerCase()) ?? null
    case 'query':
      return queryValues(request.query, of)[0] ?? null
    case 'request.method':
      return request.method
    case 'request.path':
      return request.path
    case 'request.uri':
      return request.query === '' ? request.path : `${request.path}?${request.query}`
    case 'path':
      return match === 'template' ? pathValue(template, request.path, of) : null
    default:
      return undefined
  }
}

function formatMatch({ name, of }: TemplateVariable): string {
  return `{{${of === '' ? name : `${name}.${of}`}}}`
}
