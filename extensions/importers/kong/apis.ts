import { stringify } from 'yaml'
import type { PluginSet, PluginsOrOff } from '#shared/registry/schema.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { keptBy } from '../kept-credentials.ts'
import type { Names } from '../parts/names.ts'
import { refusal } from '../parts/refusal.ts'
import { PLACE, type ImportedComment, type ImportedDefinition } from '../source.ts'
import { readable } from './read/placeholders.ts'
import { textAt } from './read/fields.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { headerEdits, queryEdits } from './draft.ts'
import type { Entry } from './order.ts'
import { ANY_PATH, convertRewrite, rewriteTo } from './paths.ts'
import type { RoutePlan } from './routes.ts'
import { withoutEmpty, same } from '../parts/values.ts'

/** An API whose upstreams are not written yet: `upstreams.ts` decides which ones become definitions. */
export type ApiDraft = {
  readonly definition: ImportedDefinition & {
    readonly spec: Omit<ApiSpec, 'routes'> & { readonly routes: RouteSpec[] }
  }
  /** The entries of the routes, in order. */
  readonly plans: readonly RoutePlan[]
}

const PREFIX_FIELD = 'X-Forwarded-Prefix'

/**
 * Writes an API for each service, and one more where its routes have other hosts or forward other credentials. Within one API, only the
 * routes that verify a credential would forward it.
 */
export function buildApis(entries: readonly Entry[], names: Names): readonly ApiDraft[] {
  const services = Map.groupBy(entries, ({ plan: { route } }) => (route.service ?? route).place)
  return [...services.values()].flatMap((ofService) => {
    const routes = Map.groupBy(ofService, (entry) => routeKey(entry))
    // A quota counts for each API, so a split would multiply it.
    const hasQuota = ofService.some(({ plan }) => plan.draft.plugins.quota !== undefined)
    const apis = Map.groupBy([...routes.values()], (alike) =>
      JSON.stringify([
        hostsInOrder(alike),
        hasQuota || keptBy(alike[0]?.plan.draft.plugins ?? null),
      ]),
    )
    return Array.from(apis.values(), (groups, at) => {
      const first = groups.flatMap(([entry]) => entry ?? [])
      const name = names.allocate(formatTitle(first, apis.size > 1 && at > 0), 'api')
      return buildApi(name, hostsInOrder(groups[0] ?? []), first)
    })
  })
}

/** Entries that differ only in their host become one route. The catch-all host gets a separate API. */
function routeKey({ host, plan, own, place, methods, headers, priority }: Entry): string {
  return JSON.stringify([
    host === '*',
    plan.route.place,
    plan.draft.closedBy,
    own,
    place,
    methods,
    headers,
    priority,
  ])
}

/** Returns the hosts as the route names them. */
function hostsInOrder(alike: readonly Entry[]): readonly string[] {
  const order = alike[0]?.plan.hosts ?? []
  const hosts = [...new Set(alike.map(({ host }) => host))].toSorted()
  return hosts.toSorted((a, b) => order.indexOf(a) - order.indexOf(b))
}

function formatTitle(entries: readonly Entry[], isFurther: boolean): string {
  const [first] = entries
  if (first === undefined) return ''
  const { service, value } = first.plan.route
  const ofRoute = textAt(value, 'name')
  const ofService = service === null ? '' : textAt(service.value, 'name')
  return isFurther ? ofRoute || ofService : ofService || ofRoute
}

function buildApi(name: string, hosts: readonly string[], entries: readonly Entry[]): ApiDraft {
  const sets = entries.map((entry) => buildPlugins(entry))
  const shared = sharePlugins(sets)
  const upstreams = entries.map(({ plan }) => buildUpstream(plan))
  const upstream = upstreams.find((each) => each !== undefined)
  const routes = entries.map((entry, at) => ({
    ...buildRoute(entry),
    ...withoutEmpty({
      plugins: shared.routes[at],
      upstream: same(upstreams[at], upstream) ? null : upstreams[at],
    }),
    [PLACE]: entry.plan.route.place,
  }))
  const spec = {
    ...(!hosts.includes('*') && { hosts: [...hosts] }),
    routes,
    ...withoutEmpty({ upstream, plugins: shared.api }),
  }
  const comments = buildComments(entries)
  const route = entries[0]?.plan.route
  const definition = {
    kind: 'Api',
    name,
    spec,
    ...(comments.length > 0 && { comments }),
    [PLACE]: (route?.service ?? route)?.place,
  }
  return { definition, plans: entries.map(({ plan }) => plan) }
}

function buildRoute({ own, place, plan, methods, headers, priority, origin }: Entry): RouteSpec {
  const { draft } = plan
  const isClosed = draft.closedBy !== null || draft.plugins.reply !== undefined
  const ofUri = draft.uri === null ? undefined : rewriteTo(draft.uri, own, place)
  const path =
    draft.internal === null
      ? (ofUri ?? convertRewrite(own, { place, origin }, plan.rule))
      : { to: draft.internal.path }
  const rewrite = {
    ...path,
    ...withoutEmpty({ query: queryEdits(draft.query), method: draft.method }),
  }
  return {
    path: place.path,
    ...(place.match !== 'prefix' && { match: place.match }),
    ...withoutEmpty({ methods: [...methods], headers }),
    ...(priority > 0 && { priority }),
    ...(!isClosed && Object.keys(rewrite).length > 0 && { rewrite }),
  }
}

function buildPlugins({ plan, own }: Entry): PluginSet {
  const { draft, rule } = plan
  // Emit only the rejection, because earlier checks would respond instead of it.
  if (draft.closedBy !== null) return refusal(draft.closedBy)
  if (draft.plugins.reply !== undefined) {
    const response = headerEdits(draft.response)
    return { ...draft.plugins, ...(response && { headers: { response } }) }
  }
  const isStripped = rule.isStripped && own !== ANY_PATH && !own.isExpression
  const edits = {
    ...draft.request,
    set: { ...draft.request.set },
    remove: new Set(draft.request.remove),
  }
  if (isStripped) edits.set[PREFIX_FIELD] = own.text
  else edits.remove.add(PREFIX_FIELD)
  const headers = withoutEmpty({
    request: headerEdits(edits),
    response: headerEdits(draft.response),
  })
  return { ...draft.plugins, ...withoutEmpty({ headers }) }
}

/** Returns the upstream of a route with the Host that its targets get. Undefined: no target is called. */
export function buildUpstream({ target, draft, keepsHost }: RoutePlan): UpstreamSpec | undefined {
  if (draft.internal !== null) return { api: draft.internal.api }
  if (target === null) return undefined
  const { upstream, hostHeader } = target
  const host = draft.hostHeader ?? (keepsHost ? undefined : hostHeader)
  return { ...upstream, ...(host !== undefined && { hostHeader: host }) }
}

/** Comments for closed routes that explain how to reopen them. */
function buildComments(entries: readonly Entry[]): readonly ImportedComment[] {
  return entries.flatMap(({ plan: { draft } }, at) => {
    if (draft.closedBy === null || draft === entries[at - 1]?.plan.draft) return []
    const plugins =
      Object.keys(draft.plugins).length === 0 ? '' : stringify({ plugins: draft.plugins })
    const rest =
      plugins === '' ? '' : ` Put these in place of \`reply\`:\n${readable(plugins.trimEnd())}`
    return [
      {
        path: ['spec', 'routes', at],
        text: `Closed: ${draft.closedBy} did not carry over. Decide how to protect this path.${rest}`,
      },
    ]
  })
}

/** The plugins of an API and of its routes, which together give each route its effective plugins. */
type SharedPlugins = {
  readonly api: PluginsOrOff
  /** One for each route, in order. */
  readonly routes: readonly PluginsOrOff[]
}

/**
 * Moves plugins that most routes have into the API. Other routes override or disable them. For `headers`, only entries common to all
 * routes are moved, because a route's headers add to the API's.
 */
function sharePlugins(sets: readonly PluginSet[]): SharedPlugins {
  const api: Record<string, unknown> = {}
  const routes = sets.map((): Record<string, unknown> => ({}))
  const names = new Set(sets.flatMap((set) => Object.keys(set)))
  for (const name of names) {
    if (name === 'headers') continue
    const values = sets.map((set): unknown => set[name])
    const common = findMajority(values)
    if (common !== undefined) api[name] = common
    for (const [at, value] of values.entries()) {
      const route = routes[at]
      if (route === undefined || sameJson(value, common)) continue
      // Roles of a route would add to those of its API.
      const isAdded = name === 'roles' && common !== undefined && value !== undefined
      route[name] = isAdded ? { ...(value as object), mode: 'override' } : (value ?? false)
    }
  }
  // Request headers are harmless on routes that call no target.
  const edits = sets.map((set) => (set.reply && !set.headers ? null : groupEdits(set.headers)))
  const common = new Map(
    [...(edits.find((each) => each !== null) ?? [])].filter(([key, edit]) =>
      edits.every((other) => other === null || same(other.get(key), edit)),
    ),
  )
  if (common.size > 0) api['headers'] = buildHeaders([...common])
  for (const [at, route] of routes.entries()) {
    const own = [...(edits[at] ?? [])].filter(([key]) => !common.has(key))
    if (own.length > 0) route['headers'] = buildHeaders(own)
  }
  return { api, routes }
}

/** Returns the value of more than half of the routes. Undefined: there is none, or they have no such plugin. */
function findMajority(values: readonly unknown[]): unknown {
  return values.find(
    (value) =>
      value !== undefined &&
      values.filter((other) => sameJson(other, value)).length * 2 > values.length,
  )
}

/** `value` is null for a removal. */
type Edit = readonly [side: string, kind: string, name: string, value: unknown]

/** Groups edits by their side and header. The case of names is ignored. */
function groupEdits(headers: PluginSet['headers']): ReadonlyMap<string, readonly Edit[]> {
  const all = (['request', 'response'] as const).flatMap((side) =>
    Object.entries(headers?.[side] ?? {}).flatMap(([kind, values]): Edit[] =>
      Array.isArray(values)
        ? values.map((name: string) => [side, kind, name, null])
        : Object.entries({ ...values }).map(([name, value]) => [side, kind, name, value]),
    ),
  )
  const keyOf = ([side, , name]: Edit): string => `${side} ${name.toLowerCase()}`
  // Of two spellings of a name in one list, the last one is kept.
  const unique = new Map(all.map((edit) => [`${edit[1]} ${keyOf(edit)}`, edit]))
  return Map.groupBy(unique.values(), keyOf)
}

function buildHeaders(groups: readonly (readonly [string, readonly Edit[]])[]): object {
  const sides: Record<string, Record<string, object>> = {}
  for (const [side, kind, name, value] of groups.flatMap(([, edits]) => edits)) {
    const lists = (sides[side] ??= {})
    lists[kind] =
      value === null
        ? [...Object.values(lists[kind] ?? []), name]
        : { ...lists[kind], [name]: value }
  }
  return sides
}
