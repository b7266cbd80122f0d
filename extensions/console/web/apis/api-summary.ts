import { splitKey } from '#shared/definitions/changes.ts'
import type { PluginInfo } from '#shared/api/config.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { mergeCallers } from '#shared/definitions/service-identity.ts'
import { formatDiscovery } from '#shared/definitions/upstreams/discovery-providers.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '#shared/base/groups.ts'
import { formatSome } from '../components/format.ts'

type Plugins = Readonly<Partial<Record<string, unknown>>>

/** Who may call an API. `partly`: some routes are open. `internal`: only other APIs. `by`: its plugins and its `callers`. */
export type Access =
  | { readonly type: 'open' }
  | { readonly type: 'internal' }
  | { readonly type: 'partly' | 'protected'; readonly by: readonly string[] }

/** Determines how the routes of an API are protected. `defaults`: the plugins of Defaults. */
export function summarizeAccess(
  spec: ApiSpec,
  known: readonly PluginInfo[],
  defaults: Plugins = {},
): Access {
  const authenticators = known.flatMap(({ name, isAuthenticator }) => (isAuthenticator ? name : []))
  const ways = spec.routes.map((route) => {
    const plugins: Plugins = { ...defaults, ...spec.plugins, ...route.plugins }
    return authenticators.filter((name) => plugins[name] !== undefined && plugins[name] !== false)
  })
  const by = [...new Set(ways.flat())]
  const callers = mergeCallers(spec)
  if (callers !== null) return { type: 'protected', by: [...by, callersText(callers)] }
  if (by.length === 0) return { type: spec.internal === true ? 'internal' : 'open' }
  return { type: ways.every((way) => way.length > 0) ? 'protected' : 'partly', by }
}

/** `callers` in a few words: `callers: orders, shop`. */
export function callersText(callers: readonly string[]): string {
  return `callers: ${callers.includes(ALL_GROUPS) ? 'all' : formatSome(callers) || 'none'}`
}

/** Whether clients reach an API on the HTTP ports of its gateways. */
export function isForClients(spec: Readonly<Record<string, unknown>>): boolean {
  return spec['internal'] !== true && spec['callers'] === undefined
}

/** Where requests go, in a few words: the name of an Upstream, or the first address. */
export function targetText({ upstream, routes }: ApiSpec): string {
  const all = [upstream, ...routes.map((route) => route.upstream)].filter(
    (each) => each !== undefined,
  )
  const texts = [...new Set(all.map(upstreamText))]
  return texts.length > 1
    ? `${texts[0]} and ${texts.length - 1} more`
    : (texts[0] ?? otherTargetText(routes))
}

/** Where requests of routes without an upstream go. */
export function otherTargetText(routes: readonly RouteSpec[]): string {
  return routes.some(({ split }) => split !== undefined) ? 'by split' : 'served by the gateway'
}

export function upstreamText(upstream: NonNullable<RouteSpec['upstream']>): string {
  if (typeof upstream === 'string') return upstream
  if (upstream.api !== undefined) return `API ${upstream.api}`
  const [first, ...more] = upstream.discover === undefined ? (upstream.targets ?? []) : []
  if (first === undefined) return formatDiscovery(upstream.discover)
  return more.length === 0 ? first.url : `${first.url} and ${more.length} more`
}

/** Hosts and paths in a few words: `api.example.com/pets/ and 2 more`. */
export function addressText(spec: ApiSpec): string {
  const { hosts = [], internal, routes } = spec
  if (internal === true) return 'from other APIs'
  if (spec.callers !== undefined) return 'from its callers'
  const [first] = routes
  const count = Math.max(1, hosts.length) * routes.length
  const address = `${hosts[0] ?? ''}${first?.path ?? ''}`
  return count > 1 ? `${address} and ${count - 1} more` : address
}

/** The gateway groups that serve an API, in words. */
export function groupsText({ groups, internal }: ApiSpec): string {
  if (groups === undefined) return internal === true ? 'those of its callers' : DEFAULT_GROUP
  return groups.includes(ALL_GROUPS) ? 'all' : groups.join(', ')
}

/** All search terms for an API, in lower case. */
export function searchText(
  name: string,
  labels: Readonly<Record<string, string>>,
  spec: ApiSpec,
): string {
  const paths = spec.routes.map(({ path }) => path)
  const tags = Object.entries(labels).map(([label, value]) => `${label}:${value}`)
  const groups = (spec.groups ?? []).map((group) => `group:${group}`)
  const allowed = mergeCallers(spec) ?? []
  return [name, ...(spec.hosts ?? []), ...paths, ...tags, ...groups, ...allowed, targetText(spec)]
    .join(' ')
    .toLowerCase()
}

/** Whether an API uses an upstream as gateways name it: `Upstream/pets`, or `Api/petstore` and `Api/petstore /pets` for inline ones. */
export function usesUpstream(
  api: { readonly name: string; readonly spec: ApiSpec },
  upstream: string,
): boolean {
  const { kind, name: owner } = splitKey(upstream)
  return kind === 'Api'
    ? owner === api.name
    : kind === 'Upstream' && sharedUpstreams(api.spec).has(owner)
}

/** The names of the Upstreams that an API references. */
export function sharedUpstreams({ upstream, routes }: ApiSpec): ReadonlySet<string> {
  const branches = routes.flatMap(({ split }) => split?.branches ?? [])
  const all = [upstream, ...[...routes, ...branches].map((each) => each.upstream)]
  return new Set(all.filter((each) => typeof each === 'string'))
}
