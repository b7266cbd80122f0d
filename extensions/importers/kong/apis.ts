import { stringify } from 'yaml'
import type { PluginSet } from '../../../shared/plugins/schema.ts'
import type { ApiSpec, RouteSpec } from '../../../shared/definitions/api.ts'
import type { UpstreamSpec } from '../../../shared/definitions/upstreams/upstream.ts'
import type { Names } from '../parts/names.ts'
import { refusal } from '../parts/refusal.ts'
import { PLACE, type ImportedComment, type ImportedDefinition } from '../source.ts'
import { headerEdits, queryEdits } from './draft.ts'
import { readable } from './read/placeholders.ts'
import { textAt } from './read/fields.ts'
import type { Entry } from './order.ts'
import { ANY_PATH, rewriteOf, rewriteTo } from './paths.ts'
import { sharePlugins } from './plugin-sets.ts'
import type { RoutePlan } from './routes.ts'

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
    const apis = Map.groupBy([...routes.values()], (same) => JSON.stringify(hostsInOrder(same)))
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
function hostsInOrder(same: readonly Entry[]): readonly string[] {
  const order = same[0]?.plan.hosts ?? []
  const hosts = [...new Set(same.map(({ host }) => host))].toSorted()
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
  const routes = entries.map((entry, at) => {
    const plugins = shared.routes[at] ?? {}
    return {
      ...routeOf(entry),
      ...(Object.keys(plugins).length > 0 && { plugins }),
      [PLACE]: entry.plan.route.place,
    }
  })
  const upstream = upstreams.find((each) => each !== undefined)
  const spec = {
    ...(!hosts.includes('*') && { hosts: [...hosts] }),
    routes: routes.map((route, at) => {
      const own = upstreams[at]
      return own === undefined || JSON.stringify(own) === JSON.stringify(upstream)
        ? route
        : { ...route, upstream: own }
    }),
    ...(upstream !== undefined && { upstream }),
    ...(Object.keys(shared.api).length > 0 && { plugins: shared.api }),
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
  const query = queryEdits(draft.query)
  const rewrite = {
    ...path,
    ...(query && { query }),
    ...(draft.method !== null && { method: draft.method }),
  }
  return {
    path: place.path,
    ...(place.match !== 'prefix' && { match: place.match }),
    ...(methods.length > 0 && { methods: [...methods] }),
    ...(Object.keys(headers).length > 0 && { headers }),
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
  const [request, response] = [headerEdits(edits), headerEdits(draft.response)]
  const headers = { ...(request && { request }), ...(response && { response }) }
  return { ...draft.plugins, ...(Object.keys(headers).length > 0 && { headers }) }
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
