// Warns if a write opens something by omission. What it adds, such as a route, a caller or an address, is taken as intended.
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { catalog, findRefusingOptions } from '#shared/registry/catalog.ts'
import { findLoginRules, listPluginRules, optionsOf } from '#shared/registry/sections.ts'
import { hostsServed, type CompiledApi } from '#shared/routing/compile/compile-api.ts'
import { isRedirect } from '#shared/routing/compile/plugin-rules.ts'
import { iterateValues } from '#shared/routing/hash-map.ts'
import { hasLogin, isCheck, listLostChecks, needsLogin } from '#shared/routing/lost-checks.ts'
import { possibleRoutes } from '#shared/routing/match/explain.ts'
import { guardsCalledBy, hidesPath, isNarrower } from '#shared/routing/match/other-readings.ts'
import { changesPath, isGuardItself } from '#shared/routing/match/reading-counts.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { coversConditions } from '#shared/routing/match/routes.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { effectivePlugins, findApi, type RoutingTable } from '#shared/routing/table.ts'
import type { ProposedWrite, Warning } from '../rule.ts'
import { listRemoved, listRestrictions } from './removed-restrictions.ts'

type Pair<T> = readonly [before: T, after: T]

/** Requests that are routed for one API, to find the routes that take over from its own. */
const SAMPLES_MAX = 10_000
const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']
/** Stands for any subdomain or path segment. */
const ANY = 'raftway-any'

/** Returns a warning for each definition that loses protection. Yields often. */
export function* findLostProtection(
  write: ProposedWrite,
): Generator<undefined, readonly Warning[]> {
  // Commands such as `key enable` do only what their name says.
  if (write.request.action.type === 'edit') return []
  const warnings: Warning[] = []
  const warn = (subject: Definition, losses: readonly string[]): void => {
    const text = `${definitionKey(subject.kind, subject.name)} may now allow more than before: ${losses.slice(0, 3).join('; ')}`
    if (losses.length > 0) warnings.push({ subject, text })
  }
  let plugins: ReturnType<typeof listLabelChecks> | undefined
  const labelChecks = () => (plugins ??= listLabelChecks(write))
  for (const { before, after } of write.changes) {
    if (before === null) continue
    const [old, next] = [before.value, after?.value]
    const removed = listRemoved(old.spec, next?.spec, listRestrictions(old, next))
    const paths = [
      ...removed.map((path) => `spec.${path}`),
      ...listDeniedLabels(old, next, labelChecks),
    ]
    warn(
      old,
      paths.map((path) => `${path} was removed`),
    )
    yield
  }
  const hasDefaults = write.isWritten({ kind: 'Defaults', name: 'default' })
  const names = write.changes.flatMap(({ kind, name, before }) =>
    kind === 'Api' && before ? name : [],
  )
  const compiled = hasDefaults || names.length > 0 ? yield* write.compile() : null
  if (!compiled?.ok) return warnings
  const tables = [write.storedTable(), compiled.table] as const
  const apis = hasDefaults
    ? iterateValues(tables[0].apis)
    : names.flatMap((name) => findApi(tables[0], name) ?? [])
  for (const api of apis) {
    const paths = new Map<string, string>()
    for (const routes of listSuccessors(api, tables)) {
      if (routes !== null)
        for (const loss of compareRoutes(routes, tables))
          paths.set(loss, paths.get(loss) ?? routes[0].path)
      yield
    }
    warn(
      api.definition,
      Array.from(paths, ([loss, path]) => `requests to ${path} ${loss}`),
    )
  }
  return warnings
}

/** Returns the removed labels of a Consumer, if a plugin has refused it because of them. */
function listDeniedLabels(
  old: Definition,
  next: Definition | undefined,
  labelChecks: () => ReturnType<typeof listLabelChecks>,
): readonly string[] {
  if (old.kind !== 'Consumer' || next === undefined) return []
  const [before = {}, after = {}] = [old.labels, next.labels]
  const removed = Object.keys(before).filter((name) => !Object.hasOwn(after, name))
  if (removed.length === 0) return []
  const isOpened = labelChecks().some((admits) => !admits(before) && admits(after))
  return isOpened ? removed.map((name) => `labels.${name}`) : []
}

/** For each plugin that decides by a Consumer's labels, whether it admits given ones. */
function listLabelChecks({ listOf }: ProposedWrite) {
  return [...listOf('Api'), ...listOf('Defaults')]
    .flatMap(({ kind, spec }): readonly Pick<ApiSpec, 'plugins'>[] =>
      kind === 'Api' ? [spec, ...spec.routes] : kind === 'Defaults' ? [spec] : [],
    )
    .flatMap(({ plugins }) => listPluginRules(plugins))
    .flatMap(({ rules: { impact }, options }) =>
      impact?.admitsLabels === undefined
        ? []
        : (labels: Readonly<Record<string, string>>) =>
            impact.admitsLabels?.(options, labels) === true,
    )
}

/** Pairs each route of an API with the routes that get its requests after the write. Null is a step without a result. */
function* listSuccessors(
  api: CompiledApi,
  tables: Pair<RoutingTable>,
): Generator<Pair<RouteEntry> | null> {
  const next = findApi(tables[1], api.definition.name)
  const locate = ({ definition: { spec } }: CompiledApi) => [
    spec.hosts,
    spec.groups,
    spec.ports,
    spec.version,
  ]
  const hasMoved = next === undefined || !sameJson(locate(api), locate(next))
  const versions = new Map(next?.routes.map((route) => [route.name, route]))
  let samples = 0
  const hasGuards = tables[0].defaults.isGuard || api.calls.length > 0
  for (const route of api.routes) {
    if (!hasGuards && !isGuardItself(route) && !changesPath(route)) continue
    const version = versions.get(route.name)
    if (version !== undefined) yield [route, version]
    // No request is known to match a regular expression, so only its removal is examined.
    const isRegex = route.traits.match === 'regex'
    if (version !== undefined && (!hasMoved || isRegex)) continue
    for (const findRoute of listSamples(api, route)) {
      if (samples++ >= SAMPLES_MAX) break
      const [from, to] = [isRegex ? route : findRoute(tables[0]), findRoute(tables[1])]
      yield from === route && to ? [from, to] : null
    }
  }
}

/** Yields a function that routes a request, for each group, host, port and method of a route. */
function* listSamples({ definition }: CompiledApi, route: RouteEntry) {
  const { methods, ports, match } = route.traits
  const start = match === 'regex' ? route.text : route.path.replaceAll(/\{[^}]*\}/g, ANY)
  const path =
    match === 'prefix' || match === 'regex' ? `${start.replace(/\/$/, '')}/${ANY}` : start
  for (const group of definition.spec.groups ?? [DEFAULT_GROUP])
    for (const { type, name } of hostsServed(definition))
      for (const port of ports ?? [null]) {
        const host = type === 'below' ? `${ANY}.${name}` : name
        const isCandidate = (table: RoutingTable, other: RouteEntry): boolean =>
          (group === '*' || hasGroup(findApi(table, other.api)?.definition.spec.groups, group)) &&
          (port === null || other.traits.ports?.includes(port) !== false) &&
          coversConditions(other, route)
        yield* (methods ?? METHODS).map((method) => (table: RoutingTable) => {
          const request = { method, host, path, query: '', header: () => undefined }
          return possibleRoutes(table, request, (other) => isCandidate(table, other))[0]
        })
      }
}

/** Returns what requests lose if they move from one route to another. Each text continues "requests to /admin …". */
function compareRoutes(
  [from, to]: Pair<RouteEntry>,
  tables: Pair<RoutingTable>,
): readonly string[] {
  const isUnchanged = from === to && tables[0].defaults.plugins === tables[1].defaults.plugins
  if (isUnchanged) return []
  const was = effectivePlugins(tables[0].defaults, from) ?? {}
  const now = effectivePlugins(tables[1].defaults, to) ?? {}
  const lost = [...listLostChecks({ route: from, plugins: was }, { route: to, plugins: now })]
  const [oldApi, newApi] = [findApi(tables[0], from.api), findApi(tables[1], to.api)]
  const isOther =
    from.name !== to.name &&
    findApi(tables[0], to.api)?.routes.some(({ name }) => name === to.name) === true
  const hadCallers = oldApi?.definition.spec.routes[from.at]?.callers !== undefined
  const inheritsCallers = hadCallers && newApi?.definition.spec.routes[to.at]?.callers === undefined
  if ((isOther || inheritsCallers) && isNarrower(from.traits.callers, to.traits.callers))
    lost.push('their own callers')
  if (from.traits.ambiguousPaths === 'refuse' && to.traits.ambiguousPaths !== 'refuse' && !isOther)
    lost.push('ambiguousPaths')
  if (isRedirect(was) ? !isRedirect(now) : isOther && from.api === to.api && hidesPath(from, to))
    lost.push('a redirect or rewrite')
  if (isOther && hasLogin(was) && differsInAccess([from, to], tables[1]))
    lost.push('the access of Plans and keys')
  const guards = guardsCalledBy(tables[1], to)
  lost.push(
    ...guardsCalledBy(tables[0], from).flatMap((api) =>
      guards.includes(api) ? [] : `the API ${api}`,
    ),
  )

  const levels = [tables[0].defaults.plugins, from.ownPlugins.api, from.ownPlugins.route]
  const newLevels = [tables[1].defaults.plugins, to.ownPlugins.api, to.ownPlugins.route]
  const added: string[] = []
  for (const name of catalog().refusing.filter(isCheck)) {
    const [old, next] = [findRefusingOptions(was, name), findRefusingOptions(now, name)]
    if (next === undefined || sameJson(old, next)) continue
    // Options that were written for other routes apply now.
    const isInherited =
      isOther ||
      levels.some(
        (level, at) =>
          optionsOf(level, name) !== undefined && optionsOf(newLevels[at], name) === undefined,
      )
    if (old === undefined) {
      const isAlternative =
        hasLogin(
          now,
          [name].filter((each) => catalog().authenticators.includes(each)),
        ) && findLoginRules(now)?.require !== 'all'
      if (isInherited && isAlternative && needsLogin(was)) added.push(name)
    } else if (isInherited) lost.push(`their previous options of ${name}`)
    else
      lost.push(
        ...listRemoved(
          old,
          next,
          catalog()
            .rules.get(name)
            ?.restrictions?.(old as never),
        ).map((path) => `${name}.${path}`),
      )
  }
  return [
    ...lost.map((check) => `are no longer subject to ${check}`),
    ...added.map((name) => `may now also authenticate with ${name}`),
  ]
}

/** Whether a Plan or a key may be valid for the second route, but not for the first. */
function differsInAccess([from, to]: Pair<RouteEntry>, { plans }: RoutingTable): boolean {
  if (from.api !== to.api) return true
  return plans.values().some(({ access = [] }) => {
    const paths = access.flatMap(({ api, routes }) => (api === to.api ? (routes ?? from.path) : []))
    return paths.includes(to.path) && !paths.includes(from.path)
  })
}
