import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { hostSchema } from '#shared/schemas/common.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { groupsField } from '../parts/groups.ts'
import { refusal } from '../parts/refusal.ts'
import type { ImportedComment, ImportedDefinition } from '../source.ts'
import type { EndpointPath } from './routes/endpoint-path.ts'
import { FORBIDDEN_REPLY } from './errors.ts'
import type { Login, Plugins, TykApi, TykVersion, VersionChoice } from './model.ts'
import { listenRegion } from './routes/region.ts'
import { withPlugins } from './routes/route-settings.ts'
import { REFUSE } from './common-plugins.ts'
import { buildRoutes, type PlacedRoute } from './routes/routes.ts'
import { withoutEmpty } from '../parts/values.ts'

/** A Raftway API, converted from one version of a Tyk API. */
export type MadeApi = {
  readonly definition: ImportedDefinition
  /** How policies refer to the API and its version. The version is empty if there are none. */
  readonly id: string
  readonly version: string
  readonly routes: readonly PlacedRoute[]
}

/** One version of an API, as it will be served. */
export type Unit = {
  readonly api: TykApi
  readonly version: TykVersion
  readonly choice: VersionChoice | null
  /** The name of the definition. */
  readonly name: string
  /** Paths that policies name. */
  readonly ruled: readonly EndpointPath[]
  /** Listen paths of other APIs nested in this one. Tyk routes all their requests to those APIs. */
  readonly inner: readonly string[]
  readonly isStrict: boolean
  /** Milliseconds since 1970. */
  readonly nowMs: number
  readonly errors: ApiSpec['errors']
}

/** Turns a version of an API into a definition. */
export function makeApi(unit: Unit): MadeApi {
  const { api, version, choice, name, errors } = unit
  const target = version.target ?? api.target
  const login = api.login.type === 'none' ? {} : api.login.plugins
  const common = withPlugins({ ...login, ...api.plugins }, version.plugins)
  const placed = servedRoutes(unit)
    .filter(({ route }) => !unit.inner.some((listenPath) => liesIn(route, listenPath)))
    .map((each) => ({
      ...each,
      route: withCommonSize(withCommonLimits(each.route, common, name), common),
    }))
  const routes = placed.map(({ route }) =>
    inOrder(withoutVersion(withOwnText(route, unit), choice)),
  )
  const plugins = { ...withVersionHeader(common, choice), ...convertExpiry(version, unit.nowMs) }
  const spec: ApiSpec = {
    ...groupsField(api.groups),
    ...convertHosts(api),
    routes,
    upstream: target.upstream,
    ...convertVersion(version, choice),
    ...withoutEmpty({ plugins, errors }),
  }
  const comments = placed.flatMap(({ comment }, at): ImportedComment[] =>
    comment === undefined ? [] : [{ path: ['spec', 'routes', at], text: comment }],
  )
  return {
    definition: { kind: 'Api', name, spec, ...withoutEmpty({ comments }) },
    id: api.id,
    version: api.choice === null ? '' : version.name,
    routes: placed,
  }
}

/** Closes the whole listen path of an API with 503. */
export function closedApi(api: TykApi, name: string, isStrict: boolean): ImportedDefinition {
  const route = wholeRoute(api, isStrict)
  const spec: ApiSpec = {
    ...groupsField(api.groups),
    ...convertHosts(api),
    routes: [route],
    plugins: refusal([...new Set(api.refusals)].join(', ')) satisfies { reply: object },
  }
  return { kind: 'Api', name, spec }
}

/** Refuses requests for versions that do not exist, so that no other version receives them. */
export function unknownVersions(
  api: TykApi,
  { location, key, defaultVersion }: VersionChoice,
  { name, isStrict, errors }: Pick<Unit, 'name' | 'isStrict' | 'errors'>,
): ImportedDefinition {
  const route = wholeRoute(api, isStrict)
  const isNamed = location !== 'path' && defaultVersion !== '' && key !== ''
  const condition = isNamed
    ? { [location === 'header' ? 'headers' : 'query']: { [key]: { present: true } } }
    : {}
  const spec: ApiSpec = {
    ...groupsField(api.groups),
    ...convertHosts(api),
    routes: [{ ...route, ...condition, priority: -1 }],
    upstream: api.target.upstream,
    plugins: REFUSE,
    ...(errors === undefined ? {} : { errors }),
  }
  const text = 'Refuses versions that do not exist.'
  return { kind: 'Api', name, spec, comments: [{ path: [], text }] }
}

function wholeRoute(api: TykApi, isStrict: boolean): RouteSpec {
  const [first] = buildRoutes({
    listen: convertListenPath(api, isStrict),
    listenPath: api.listenPath,
    target: { path: '', strips: false },
    upstream: {},
    endpoints: [],
    ruled: [],
    hasLogin: false,
    withoutLogin: {},
  })
  return first?.route ?? { path: api.listenPath }
}

/** If the path is not stripped, Tyk matches it as a string prefix. */
function convertListenPath(api: TykApi, isStrict: boolean): ReturnType<typeof listenRegion> {
  const isText = !api.stripsListenPath && !api.listenPath.endsWith('/') && !isStrict
  return listenRegion(api.listenPath, isText)
}

function servedRoutes({ api, version, choice, ruled, isStrict }: Unit): readonly PlacedRoute[] {
  const target = version.target ?? api.target
  const isInPath = choice?.location === 'path'
  const listenPath = isInPath
    ? `${api.listenPath.replace(/\/$/, '')}/${version.name}/`
    : api.listenPath
  const front = isInPath && !choice.isStripped ? `/${version.name}` : ''
  return buildRoutes({
    listen: convertListenPath({ ...api, listenPath }, isStrict),
    listenPath,
    target: isInPath
      ? {
          path: `${target.path}${api.stripsListenPath ? '' : api.listenPath.replace(/\/$/, '')}${front}`,
          strips: true,
        }
      : { path: target.path, strips: api.stripsListenPath },
    upstream: target.upstream,
    endpoints: version.endpoints,
    ruled,
    hasLogin: api.login.type !== 'none',
    withoutLogin: withoutLogin(api.login),
  })
}

/** Returns the host names of an API. Empty: every host, which is also the fallback if Raftway cannot express them. */
export function convertHosts({ host }: Pick<TykApi, 'host'>): Pick<ApiSpec, 'hosts'> {
  // A parameter that spans a whole label matches any name.
  const name = host
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\{[^}]*\}/, '*')
  return hostSchema.safeParse(name).success ? { hosts: [name] } : {}
}

function convertVersion(
  { name }: TykVersion,
  choice: VersionChoice | null,
): Pick<ApiSpec, 'version'> {
  if (choice === null || choice.location === 'path' || choice.key === '') return {}
  const isDefault = name === choice.defaultVersion
  // Requests for unknown versions match no other Api, and so get the one without a condition.
  if (isDefault && choice.fallsBack) return {}
  const place = choice.location === 'header' ? { header: choice.key } : { query: choice.key }
  return { version: { ...place, value: name, ...(isDefault ? { default: true } : {}) } }
}

/** An expired version rejects every request. */
function convertExpiry({ endsAt }: TykVersion, nowMs: number): Plugins {
  if (endsAt === null) return {}
  return Date.parse(endsAt) <= nowMs ? REFUSE : { deprecation: { sunset: endsAt, refuse: true } }
}

/** A route's limits replace those of its API. So the route repeats them, with a shared bucket. */
function withCommonLimits(route: RouteSpec, common: Plugins, name: string): RouteSpec {
  const [own, ofApi] = [route.plugins?.['rate-limit'], common['rate-limit']]
  if (own === undefined || own === false || ofApi === undefined || ofApi === false) return route
  const shared = (ofApi.limits ?? []).map((limit) => ({ ...limit, bucket: name }))
  const limits = [...shared, ...(own.limits ?? [])]
  return { ...route, plugins: { ...route.plugins, 'rate-limit': { ...own, limits } } }
}

/**
 * An API has one message for 403, which is about the key if it has authentication. So with Tyk's errors, a blocked path needs its own
 * reply.
 */
function withOwnText(route: RouteSpec, { api: { login }, errors }: Unit): RouteSpec {
  if (errors === undefined || login.type === 'none' || route.plugins !== REFUSE) return route
  return { ...route, plugins: { ...withoutLogin(login), reply: FORBIDDEN_REPLY } }
}

function withoutLogin(login: Login): Plugins {
  const names = login.type === 'none' ? [] : Object.keys(login.plugins)
  return Object.fromEntries(
    names.flatMap((name) => (name === 'authentication' ? [] : [[name, false]])),
  )
}

/** Tyk checks both the API's and the endpoint's size limit, so the smaller one applies. */
function withCommonSize(route: RouteSpec, common: Plugins): RouteSpec {
  const [own, ofApi] = [route.plugins?.['size-limit'], common['size-limit']]
  if (!own || !ofApi || own.bytes <= ofApi.bytes) return route
  return { ...route, plugins: { ...route.plugins, 'size-limit': ofApi } }
}

/** Whether all paths of a route are in a listen path. */
function liesIn({ path, match }: RouteSpec, listenPath: string): boolean {
  const compiled = match === 'regex' ? compileRegex(path) : null
  const literal = compiled?.ok === true ? compiled.regex.literal : path
  return `${literal}/`.startsWith(listenPath.replace(/\/?$/, '/'))
}

function withoutVersion(route: RouteSpec, choice: VersionChoice | null): RouteSpec {
  if (choice?.isStripped !== true || choice.location !== 'query') return route
  return { ...route, rewrite: { query: { remove: [choice.key] }, ...route.rewrite } }
}

function withVersionHeader(plugins: Plugins, choice: VersionChoice | null): Plugins {
  if (choice?.isStripped !== true || choice.location !== 'header' || choice.key === '')
    return plugins
  const headers = plugins.headers === false ? undefined : plugins.headers
  const remove = [...(headers?.request?.remove ?? []), choice.key]
  return { ...plugins, headers: { ...headers, request: { ...headers?.request, remove } } }
}

/** Orders a route's members conventionally: what it matches, then what it does. */
function inOrder(route: RouteSpec): RouteSpec {
  const { path, match, methods, headers, query, priority, rewrite, ...others } = route
  const first = { path, match, methods, headers, query, priority, rewrite }
  const given = Object.entries(first).filter(([, value]) => value !== undefined)
  return { path, ...Object.fromEntries(given), ...others }
}
