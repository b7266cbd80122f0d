import type { PluginSet } from '#shared/registry/schema.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { APP } from '#shared/definitions/upstreams/application.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { Names } from '../parts/names.ts'
import { reachableRoutes } from '../parts/reachable-routes.ts'
import { PLACE, type ImportedDefinition } from '../source.ts'
import type { DraftApi, DraftRoute } from './apis.ts'
import { withErrors } from './errors.ts'
import type { NamedUpstream } from './upstreams.ts'
import { same, mostCommon } from '../parts/values.ts'

/** Writes APIs as a person would: settings common to all routes go in the API, and shared targets become Upstreams. */
export function buildDefinitions(
  drafts: readonly DraftApi[],
  errors: ApiSpec['errors'] | null,
): readonly ImportedDefinition[] {
  const reachable = drafts.map((draft) => ({ ...draft, routes: reachableRoutes(draft.routes) }))
  const settled = withOwnTimeouts(withOneWay(reachable))
  const shared = sharedUpstreams(settled)
  const apis = settled.map((draft) => ({ draft, ...written(draft, shared) }))
  nameBuckets(apis.map(({ spec }) => spec))
  return [
    ...shared.map((upstream) => ({ kind: 'Upstream', ...upstream })),
    ...apis.map(({ draft, spec, place }) => ({
      kind: 'Api',
      name: draft.name,
      spec: errors === null ? spec : withErrors(spec, errors),
      [PLACE]: place,
    })),
  ]
}

/** Upstreams that several APIs use, or that one API uses alongside others. */
function sharedUpstreams(drafts: readonly DraftApi[]): readonly NamedUpstream[] {
  const all = drafts.map(({ routes }) =>
    different(routes.flatMap(({ upstream }) => upstream ?? [])),
  )
  const names = new Names([APP])
  return different(all.flat())
    .filter(({ spec }) => {
      const users = all.filter((list) => list.some((other) => same(other.spec, spec)))
      return spec.api === undefined && (users.length > 1 || users.some((list) => list.length > 1))
    })
    .map((upstream) => ({ ...upstream, name: names.allocate(upstream.name, 'target') }))
}

/** If only some routes replace a prefix, their redirect handling works for all routes. */
function withOneWay(drafts: readonly DraftApi[]): readonly DraftApi[] {
  const all = drafts.flatMap(({ routes }) => routes.flatMap(({ upstream }) => upstream?.spec ?? []))
  const absolute = all.filter(({ redirects }) => redirects === 'absolute')
  const settle = ({ spec, ...rest }: NamedUpstream): NamedUpstream => ({
    ...rest,
    spec:
      absolute.find((other) => same(sorted(other), sorted({ ...spec, redirects: 'absolute' }))) ??
      spec,
  })
  return drafts.map((draft) => ({
    ...draft,
    routes: draft.routes.map((route) =>
      route.upstream === undefined ? route : { ...route, upstream: settle(route.upstream) },
    ),
  }))
}

/** Merges upstreams that differ only in their response timeout, and sets the timeout on their routes. */
function withOwnTimeouts(drafts: readonly DraftApi[]): readonly DraftApi[] {
  const all = drafts.flatMap(({ routes }) => routes.flatMap(({ upstream }) => upstream?.spec ?? []))
  const rest = ({ timeouts, ...others }: UpstreamSpec): unknown => [
    timeouts?.connect,
    sorted(others),
  ]
  const alike = Map.groupBy(all, (spec) => JSON.stringify(rest(spec)))
  const usual = new Map([...alike].map(([key, specs]) => [key, mostCommon(specs)]))
  const settle = (route: DraftRoute): DraftRoute => {
    if (route.upstream === undefined) return route
    const { spec: own } = route.upstream
    const spec = usual.get(JSON.stringify(rest(own))) ?? own
    const { connect: _, ...timeouts } = own.timeouts ?? {}
    return {
      ...route,
      upstream: { ...route.upstream, spec },
      ...(!same(spec.timeouts, own.timeouts) && { timeouts }),
    }
  }
  return drafts.map((draft) => ({ ...draft, routes: draft.routes.map(settle) }))
}

function sorted(spec: UpstreamSpec): unknown {
  return Object.entries(spec).toSorted(([a], [b]) => (a < b ? -1 : 1))
}

function different(upstreams: readonly NamedUpstream[]): readonly NamedUpstream[] {
  return upstreams.filter(
    (each, at) => upstreams.findIndex(({ spec }) => same(spec, each.spec)) === at,
  )
}

function written(
  { hosts, isHttpsOnly, isInternal, routes }: DraftApi,
  shared: readonly NamedUpstream[],
): { readonly spec: ApiSpec; readonly place: string | undefined } {
  const of = ({ spec }: NamedUpstream): string | UpstreamSpec =>
    shared.find((other) => same(other.spec, spec))?.name ?? spec
  const upstreams = routes.flatMap(({ upstream }) => (upstream === undefined ? [] : [of(upstream)]))
  const main = mostCommon(upstreams)
  const plugins = sharedPlugins(routes)
  // The settings of the API come from this route, among others.
  const typical = routes.find(({ upstream }) => upstream !== undefined && same(of(upstream), main))
  return {
    place: [typical, ...routes].find((route) => route?.[PLACE])?.[PLACE],
    spec: {
      ...(isInternal && { internal: true }),
      ...(hosts !== null && { hosts: [...hosts] }),
      ...(isHttpsOnly && { https: 'redirect' as const }),
      routes: routes.map((route) => {
        const { plugins: own = {}, upstream, ...rest } = route
        const left = Object.entries(own).filter(([name]) => !Object.hasOwn(plugins, name))
        const target = upstream === undefined ? undefined : of(upstream)
        return {
          ...rest,
          ...(target !== undefined && !same(target, main) && { upstream: target }),
          ...(left.length > 0 && { plugins: Object.fromEntries(left) }),
        }
      }),
      ...(main !== undefined && { upstream: main }),
      ...(Object.keys(plugins).length > 0 && { plugins }),
    },
  }
}

/** Plugins common to all routes. A route that the gateway responds to itself may lack those that have no effect on it. */
function sharedPlugins(routes: readonly DraftRoute[]): PluginSet {
  const [first] = routes.flatMap(({ plugins }) =>
    plugins?.reply === undefined ? [plugins ?? {}] : [],
  )
  if (first === undefined || routes.length < 2)
    return routes.length === 1 ? (routes[0]?.plugins ?? {}) : {}
  const shared = Object.entries(first).filter(([name, options]) =>
    routes.every(({ plugins = {} }) => {
      const own = plugins[name]
      const isIndifferent =
        own === undefined && plugins.reply !== undefined && INDIFFERENT.includes(name)
      return isIndifferent || same(own, options)
    }),
  )
  return Object.fromEntries(shared)
}

const INDIFFERENT = ['size-limit', 'buffer', 'compress', 'cache']

/** Limits of one zone share one counter. A zone that is used only once needs no bucket. */
function nameBuckets(specs: readonly ApiSpec[]): void {
  const places = specs.flatMap((spec) => [
    spec.plugins,
    ...spec.routes.map(({ plugins }) => plugins),
  ])
  const limits = places.flatMap((plugins) => {
    const found = plugins?.['rate-limit']
    return found === undefined || found === false ? [] : (found.limits ?? [])
  })
  for (const limit of limits) {
    if (limits.filter(({ name }) => name === limit.name).length > 1) limit.bucket = limit.name
  }
}
