// Finds lost checks from the two configs alone, because a route without recorded requests can be opened too.
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '#shared/base/groups.ts'
import { hostsServed, type CompiledApi } from '#shared/routing/compile/compile-api.ts'
import { iterateValues } from '#shared/routing/hash-map.ts'
import { listLostChecks } from '#shared/routing/lost-checks.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { findApi, upstreamOf, type RoutingTable } from '#shared/routing/table.ts'
import type { RequestView } from '#shared/routing/types.ts'
import type { Impact } from '../contracts.ts'
import { enforcedOn } from './checks.ts'
import { isShown } from './destinations.ts'
import type { ConfigSide, Proposal } from './proposal.ts'
import { GroupTables, matchRoutes } from './request-classes.ts'

/** Items in a response, and the routes that each one lists. */
const ITEMS_MAX = 1_000
const ROUTES_MAX = 5
const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']
/** Stands for any subdomain or path segment. */
const ANY = 'raftway-any'

type Move = readonly [from: RouteEntry, to: RouteEntry]

/**
 * Returns the checks that routes would lose. Each route is compared with its next version. Sample requests for the routes of changed APIs
 * find the rest: a deleted `/admin` whose requests fall through to an open `/`, or a new, open `/admin/users`.
 */
export function* findUnprotectedRoutes(
  proposal: Proposal,
): Generator<undefined, NonNullable<Impact['unprotectedRoutes']>> {
  const { before, after } = proposal
  const found = new Map<string, { api: string; check: string; routes: string[] }>()
  for (const move of listMoves(proposal)) {
    yield
    if (move === undefined) continue
    const [from, to] = move
    if (!isShown(proposal, before, from) || !isShown(proposal, after, to)) continue
    const was = { route: from, plugins: enforcedOn(before, from) }
    for (const check of listLostChecks(was, { route: to, plugins: enforcedOn(after, to) })) {
      const { api } = from
      const { routes } = getOrCreate(found, `${api} ${check}`, () => ({ api, check, routes: [] }))
      const { path } = to.text.length > from.text.length ? to : from
      if (routes.length < ROUTES_MAX && !routes.includes(path)) routes.push(path)
    }
    if (found.size >= ITEMS_MAX) break
  }
  return [...found.values()].toSorted((a, b) => a.api.localeCompare(b.api))
}

/** Yields the routes that would take over from others, and undefined between steps. */
function* listMoves(proposal: Proposal): Generator<Move | undefined> {
  const [before, after] = [proposal.before.table, proposal.after.table]
  const changed: CompiledApi[] = []
  const groups = new Set([DEFAULT_GROUP])
  for (const [table, other] of [
    [before, after],
    [after, before],
  ] as const) {
    for (const api of iterateValues(table.apis)) {
      const version = findApi(other, api.definition.name)
      const isChanged = version?.definition !== api.definition
      if (isChanged) changed.push(api)
      for (const group of api.definition.spec.groups ?? []) groups.add(group)
      if (table === before && (isChanged || before.defaults !== after.defaults))
        yield* pairRoutes(api, version)
      yield
    }
  }
  const tables = [new GroupTables(before), new GroupTables(after)] as const
  for (const api of changed) {
    if (findApi(after, api.definition.name) === api) yield* listDetours(proposal, api)
    const own = api.definition.spec.groups ?? [DEFAULT_GROUP]
    for (const group of own.includes(ALL_GROUPS) ? groups : own) {
      const [was, now] = [yield* tables[0].of(group), yield* tables[1].of(group)]
      for (const [route, request] of listSamples(api)) {
        // No sample is known to match a regular expression. Those that remain were compared above.
        const isRegex = route.traits.match === 'regex'
        const isOld = findApi(before, route.api) === api
        if (isRegex && hasVersion(isOld ? after : before, route)) continue
        const froms = isRegex && isOld ? [route] : matchRoutes(was, request)
        const tos = isRegex && !isOld ? [route] : matchRoutes(now, request)
        yield* listTakeovers(froms, tos).filter((move) => isSameService(proposal, move))
        yield
      }
    }
  }
}

/**
 * Pairs the routes of a new version of an API with the existing ones whose paths at the target they would reach by a rewrite: a new `/open`
 * that leads to `/admin`.
 */
function* listDetours(proposal: Proposal, api: CompiledApi): Generator<Move | undefined> {
  const { table } = proposal.before
  const old = findApi(table, api.definition.name)?.routes ?? []
  const isRewritten = (route: RouteEntry): boolean => toTargetPath(route) !== toSamplePath(route)
  const covers = (route: RouteEntry, path: string): boolean =>
    toTargetPath(route) === path ||
    (route.traits.match === 'prefix' && path.startsWith(toTargetPath(route).replace(/\/?$/, '/')))
  for (const to of api.routes) {
    if (old.some((each) => isSameMatch(each, to) && toTargetPath(each) === toTargetPath(to)))
      continue
    for (const { routes } of iterateValues(table.apis)) {
      for (const from of routes.filter((each) => isRewritten(to) || isRewritten(each))) {
        const overlaps = covers(from, toTargetPath(to)) || covers(to, toTargetPath(from))
        if (overlaps && shareDestination(proposal, [from, to])) yield [from, to]
      }
      yield
    }
  }
}

function toSamplePath({ traits, text, path }: RouteEntry): string {
  return traits.match === 'regex' ? text : path.replaceAll(/\{[^}]*\}/g, ANY)
}

function toTargetPath(route: RouteEntry): string {
  return route.traits.rewritePath(toSamplePath(route))
}

function* pairRoutes(api: CompiledApi, next: CompiledApi | undefined): Generator<Move> {
  const versions = new Map(next?.routes.map((route) => [formatMatch(route), route]))
  for (const route of api.routes) {
    const version = versions.get(formatMatch(route))
    if (version !== undefined) yield [route, version]
  }
}

function hasVersion(table: RoutingTable, route: RouteEntry): boolean {
  return findApi(table, route.api)?.routes.some((each) => isSameMatch(each, route)) === true
}

/** Yields requests for each host, route and method of an API. */
function* listSamples(api: CompiledApi): Generator<readonly [RouteEntry, RequestView]> {
  for (const { type, name } of hostsServed(api.definition)) {
    const host = type === 'below' ? `${ANY}.${name}` : name
    for (const route of api.routes) {
      const { methods } = route.traits
      const start = toSamplePath(route)
      for (const path of [start, `${start.replace(/\/$/, '')}/${ANY}`]) {
        for (const method of methods ?? METHODS)
          yield [route, { method, host, path, query: '', header: () => undefined }]
      }
    }
  }
}

/**
 * Pairs the routes that a request may match now with those that it may match afterwards. Both lists are in the order of matching. If
 * `[a, b]` becomes `[a, c, b]`, then `c` can take requests from `b`, but not from `a`.
 */
function listTakeovers(
  froms: readonly (RouteEntry | null)[],
  tos: readonly (RouteEntry | null)[],
): readonly Move[] {
  const precedes = (route: RouteEntry, list: typeof froms, end: number): boolean =>
    list.slice(0, end).some((each) => each !== null && isSameMatch(each, route))
  return froms.flatMap((from, fromAt) =>
    tos.flatMap((to, toAt) =>
      from === null || to === null || precedes(from, tos, toAt) || precedes(to, froms, fromAt)
        ? []
        : [[from, to] as const],
    ),
  )
}

/** Requests that go to another API with other targets expose nothing that the check has protected. */
function isSameService(proposal: Proposal, move: Move): boolean {
  return move[0].api === move[1].api || shareDestination(proposal, move)
}

function shareDestination({ before, after }: Proposal, [from, to]: Move): boolean {
  const known = listDestinations(before, from)
  return listDestinations(after, to).some((each) => known.includes(each))
}

function listDestinations({ table }: ConfigSide, route: RouteEntry): readonly string[] {
  return (route.traits.split?.branches ?? [route]).flatMap(({ upstreamKey }) => {
    const { targets = [], spec } = upstreamOf(table, upstreamKey) ?? {}
    const other = spec?.api ?? spec?.discover
    const origins = targets.map(({ origin }) => origin)
    return other === undefined ? origins : [...origins, JSON.stringify(other)]
  })
}

function isSameMatch(a: RouteEntry, b: RouteEntry): boolean {
  return a.path === b.path && formatMatch(a) === formatMatch(b)
}

function formatMatch({ traits, path, conditions }: RouteEntry): string {
  return `${traits.match} ${path} ${conditions}`
}
