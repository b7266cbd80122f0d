import { stringify } from 'yaml'
import type { PluginSet, PluginsOrOff } from '../../../shared/plugins/schema.ts'
import type { ApiSpec, RouteSpec } from '../../../shared/definitions/api.ts'
import type { UpstreamSpec } from '../../../shared/definitions/upstreams/upstream.ts'
import type { Names } from '../parts/names.ts'
import { refusal } from '../parts/refusal.ts'
import { PLACE, type ImportedComment, type ImportedDefinition } from '../source.ts'
import { readable } from './read/placeholders.ts'
import { textAt } from './read/fields.ts'
import { sameJson } from '../../../shared/routing/same-json.ts'
import { headerEdits, queryEdits } from './draft.ts'
import type { Entry } from './order.ts'
import { ANY_PATH, rewriteOf, rewriteTo } from './paths.ts'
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

/** Writes an API for each service, and one more where its routes have other hosts. */
export function apisOf(entries: readonly Entry[], names: Names): readonly ApiDraft[] {
  const services = Map.groupBy(entries, ({ plan: { route } }) => (route.service ?? route).place)
  return [...services.values()].flatMap((ofService) => {
    const routes = Map.groupBy(ofService, (entry) => routeKey(entry))
    const apis = Map.groupBy([...routes.values()], (alike) => JSON.stringify(hostsInOrder(alike)))
    return Array.from(apis, ([hosts, groups], at) => {
      const first = groups.flatMap(([entry]) => entry ?? [])
      const name = names.take(titleOf(first, apis.size > 1 && at > 0), 'api')
      return apiOf(name, JSON.parse(hosts) as string[], first)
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

function titleOf(entries: readonly Entry[], isFurther: boolean): string {
  const [first] = entries
  if (first === undefined) return ''
  const { service, value } = first.plan.route
  const ofRoute = textAt(value, 'name')
  const ofService = service === null ? '' : textAt(service.value, 'name')
  return isFurther ? ofRoute || ofService : ofService || ofRoute
}

function apiOf(name: string, hosts: readonly string[], entries: readonly Entry[]): ApiDraft {
  const sets = entries.map((entry) => pluginsOf(entry))
  const shared = sharePlugins(sets)
  const upstreams = entries.map(({ plan }) => upstreamOf(plan))
  const upstream = upstreams.find((each) => each !== undefined)
  const routes = entries.map((entry, at) => ({
    ...routeOf(entry),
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
  const comments = commentsOf(entries)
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

function routeOf({ own, place, plan, methods, headers, priority, origin }: Entry): RouteSpec {
  const { draft } = plan
  const isClosed = draft.closedBy !== null || draft.plugins.reply !== undefined
  const ofUri = draft.uri === null ? undefined : rewriteTo(draft.uri, own, place)
  const path =
    draft.internal === null
      ? (ofUri ?? rewriteOf(own, { place, origin }, plan.rule))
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

function pluginsOf({ plan, own }: Entry): PluginSet {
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
export function upstreamOf({ target, draft, keepsHost }: RoutePlan): UpstreamSpec | undefined {
  if (draft.internal !== null) return { api: draft.internal.api }
  if (target === null) return undefined
  const { upstream, hostHeader } = target
  const host = draft.hostHeader ?? (keepsHost ? undefined : hostHeader)
  return { ...upstream, ...(host !== undefined && { hostHeader: host }) }
}

/** Comments for closed routes that explain how to reopen them. */
function commentsOf(entries: readonly Entry[]): readonly ImportedComment[] {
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

type HeaderEdits = NonNullable<NonNullable<PluginSet['headers']>['request']>
type Side = 'request' | 'response'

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
    const common = majorityOf(values)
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
  const headers = shareHeaders(sets.map((set) => set.headers ?? (set.reply && 'any')))
  if (headers.api !== undefined) api['headers'] = headers.api
  for (const [at, own] of headers.routes.entries()) {
    const route = routes[at]
    if (own !== undefined && route !== undefined) route['headers'] = own
  }
  return { api, routes }
}

/** Returns the value of more than half of the routes. Undefined: there is none, or they have no such plugin. */
function majorityOf(values: readonly unknown[]): unknown {
  return values.find(
    (value) =>
      value !== undefined &&
      values.filter((other) => sameJson(other, value)).length * 2 > values.length,
  )
}

type Headers = PluginSet['headers']

function shareHeaders(all: readonly (Headers | 'any')[]): {
  readonly api: Headers
  readonly routes: readonly Headers[]
} {
  const split = all.map((headers) => (headers === 'any' ? null : entriesOf(headers)))
  const first = split.find((entries) => entries !== null) ?? new Map<string, string>()
  const common = new Map(
    [...first].filter(([name, edits]) =>
      split.every((entries) => entries === null || entries.get(name) === edits),
    ),
  )
  const own = split.map(
    (entries) => new Map([...(entries ?? [])].filter(([name]) => !common.has(name))),
  )
  return { api: headersOf(common), routes: own.map((entries) => headersOf(entries)) }
}

/** The edit for each header, as a string. The order and case of names are ignored. */
function entriesOf(headers: Headers): ReadonlyMap<string, string> {
  const entries = new Map<string, object>()
  for (const side of ['request', 'response'] as const) {
    for (const [kind, values] of Object.entries(headers?.[side] ?? {})) {
      const pairs = Array.isArray(values)
        ? values.map((name: string) => [name, true] as const)
        : Object.entries({ ...values })
      for (const [name, value] of pairs) {
        const key = `${side} ${name.toLowerCase()}`
        entries.set(key, { ...entries.get(key), [kind]: [name, value] })
      }
    }
  }
  return new Map(Array.from(entries, ([name, edits]) => [name, JSON.stringify(edits)]))
}

function headersOf(entries: ReadonlyMap<string, string>): Headers {
  const sides: Partial<Record<Side, Record<string, unknown>>> = {}
  for (const [key, text] of entries) {
    const side = key.startsWith('request ') ? 'request' : 'response'
    const edits = (sides[side] ??= {})
    for (const [kind, [name, value]] of Object.entries(
      JSON.parse(text) as Record<string, [string, string | true]>,
    )) {
      if (value === true) edits[kind] = [...((edits[kind] as string[] | undefined) ?? []), name]
      else edits[kind] = { ...(edits[kind] as HeaderEdits['set']), [name]: value }
    }
  }
  return entries.size === 0 ? undefined : sides
}
