// What a gateway serves in place of a definition that it cannot use. That definition does not compile, or has not passed the schemas, so
// the versions are compared as JSON. Fields that this version does not know are ignored.
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { catalog, findRefusingOptions } from '#shared/registry/catalog.ts'
import type { ApiDefinition } from '#shared/routing/compile/compile-api.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { QUARANTINED_API } from '../base/current-table.ts'
import { kindOfText, nameOfText } from '../base/definition-text.ts'

/** The fields of an API, and of a route, that select requests. */
const API_MATCH = ['groups', 'callers', 'public', 'internal', 'hosts', 'ports', 'version']
const ROUTE_MATCH = ['path', 'match', 'methods', 'implicitHead', 'headers', 'query', 'priority']
/** The fields of an API or a route that refuse requests, besides its plugins. */
const CHECKS = ['callers', 'https', 'ambiguousPaths', 'dotSegments', 'bodyBytesMax']
const GRANTS = ['roles', 'limits', 'replaceLimits', 'quotas']
/** The fields of each kind that grant or restrict access. */
const ACCESS: Partial<Record<Kind, readonly string[]>> = {
  Api: API_MATCH,
  Consumer: [...GRANTS, 'credentials', 'enabled', 'expiresAt', 'plans', 'allow', 'metadata'],
  Listener: ['port', 'protocol', 'serverNames'],
  Plan: [...GRANTS, 'access', 'scope', 'priority'],
  Secret: ['value', 'hosts'],
  Stream: ['port', 'sni', 'acceptProxyProtocol'],
  Team: ['accept'],
}
/** Below that of any other route, because a removed route may have moved to another API. */
const REMOVED_PRIORITY = -(2 ** 30)

/** Whether two versions of a definition grant the same access. For an API, this does not compare routes and plugins. */
export function grantsSameAccess(last: Definition, next: Definition): boolean {
  const fields = ACCESS[last.kind]
  if (fields === undefined) return true
  return areSame(last, next, ['team', 'sharedWith']) && areSame(last.spec, next.spec, fields)
}

/** Lists the plugins that may refuse requests, and differ between two specs or routes. An unknown plugin may refuse. */
export function listChangedChecks(last: unknown, next: unknown): readonly string[] {
  const [before, after] = [pluginsOf(last), pluginsOf(next)]
  return Object.keys({ ...before, ...after }).filter(
    (name) =>
      !sameJson(before[name], after[name]) && (mayRefuse(before, name) || mayRefuse(after, name)),
  )
}

/** Whether the spec of new Defaults adds or changes a known check, or accepts fewer kinds of credentials. */
export function areDefaultsStricter(last: unknown, next: unknown): boolean {
  const { authenticators, plugins } = catalog()
  const after = pluginsOf(next)
  const authenticates = authenticators.some((name) => name in after)
  return listChangedChecks(last, next).some((name) =>
    name in after ? plugins.has(name) : authenticates && authenticators.includes(name),
  )
}

/** Returns an API without plugins and upstreams, whose routes match the same requests, and respond with 503. */
export function closeApi(api: ApiDefinition, routes = api.spec.routes): ApiDefinition {
  return withClosedRoutes({ ...api, spec: { ...pick(api.spec, API_MATCH), routes } }, [], routes)
}

/**
 * Returns what is served in place of `next`. The last version stays if `next` has all its routes, with the same checks. Otherwise the API
 * is closed. Added routes are closed in both cases, so that their requests do not reach another route.
 */
export function fallbackForApi(
  last: ApiDefinition | undefined,
  next: ApiDefinition,
): ApiDefinition {
  if (last === undefined) return closeApi(next)
  const closed = new Set(last.closed?.routes)
  const open = last.spec.routes.filter((_, at) => !closed.has(at))
  const routes = new Map(next.spec.routes.map((route) => [matchKey(route), route]))
  const removed = open.filter((route) => !routes.has(matchKey(route)))
  const mayStay =
    open.length > 0 &&
    removed.length === 0 &&
    next.closed === undefined &&
    grantsSameAccess(last, next) &&
    haveSameChecks(last.spec, next.spec) &&
    open.every((route) => haveSameChecks(route, routes.get(matchKey(route))))
  if (!mayStay) {
    const demoted = removed.map((route) => ({ ...route, priority: REMOVED_PRIORITY }))
    return closeApi(next, [...routes.values(), ...demoted])
  }
  for (const route of open) routes.delete(matchKey(route))
  return routes.size + closed.size === 0 ? last : withClosedRoutes(last, open, [...routes.values()])
}

/** Returns the text that is served in place of one that the schemas refuse, if any. The parts that it takes from `text` have passed `check`. */
export function fallbackForRefused(
  lastText: string | undefined,
  text: string,
  check: ((text: string) => string | null) | null,
): string | undefined {
  const last: Definition | undefined = lastText && JSON.parse(lastText)
  const next = asObject(tryParseJson(text)) as Definition // Any of its fields may be invalid.
  const isValid = (definition: object): boolean =>
    check?.(JSON.stringify({ ...definition, closed: undefined })) === null
  if (last?.kind === 'Certificate') {
    // Without it, another Certificate would serve its hosts, and ask for no client certificates.
    const merged = { ...last, spec: { ...last.spec, ...pick(next.spec, ['clients']) } }
    return isValid(merged) ? JSON.stringify(merged) : lastText
  }
  // A text with repeated members has two names.
  if (next.kind !== 'Api' || nameOfText(text)?.name !== next.name || kindOfText(text) !== 'Api')
    return last && grantsSameAccess(last, next) ? lastText : undefined
  const lastApi = last?.kind === 'Api' ? last : undefined
  const all = Array.isArray(next.spec?.routes) ? next.spec.routes : []
  const routes = all.filter((route) => isValid(closeApi(next, [route])))
  if (routes.length === 0) return lastApi && JSON.stringify(closeApi(lastApi))
  if (routes.length === all.length) return JSON.stringify(fallbackForApi(lastApi, next))
  return JSON.stringify(closeApi(next, [...routes, ...(lastApi?.spec.routes ?? [])]))
}

function withClosedRoutes(
  api: ApiDefinition,
  open: readonly RouteSpec[],
  closed: readonly RouteSpec[],
): ApiDefinition {
  // Only `path` is required.
  const bare = closed.map((route) => pick(route, [...ROUTE_MATCH, 'callers']) as RouteSpec)
  const unique = [...new Map(bare.map((route) => [matchKey(route), route])).values()]
  return {
    ...api,
    spec: { ...api.spec, routes: [...open, ...unique] },
    closed: { routes: unique.map((_, at) => open.length + at), reason: QUARANTINED_API },
  }
}

/** Compares two specs or routes. An internal API that they call has checks of its own. */
function haveSameChecks(last: unknown, next: unknown): boolean {
  const listCalls = (owner: unknown) =>
    JSON.stringify(pick(owner, ['upstream', 'split'])).match(/"api":"[^"]*"/g)
  return (
    areSame(last, next, CHECKS) &&
    sameJson(listCalls(last), listCalls(next)) &&
    listChangedChecks(last, next).length === 0
  )
}

function mayRefuse(set: Readonly<Record<string, unknown>>, name: string): boolean {
  const { plugins, refusing } = catalog()
  if (set[name] === undefined || (plugins.has(name) && !refusing.includes(name))) return false
  // It may disable a check of the API or of Defaults.
  if (set[name] === false || asObject(set[name])['enforce'] === false) return true
  try {
    return findRefusingOptions(set, name) !== undefined
  } catch {
    // The plugin cannot read options of another version.
    return true
  }
}

function pluginsOf(owner: unknown): Readonly<Record<string, unknown>> {
  return asObject(asObject(owner)['plugins'])
}

function matchKey(route: RouteSpec): string {
  return JSON.stringify(pick(route, ROUTE_MATCH))
}

function areSame(a: unknown, b: unknown, fields: readonly string[]): boolean {
  return sameJson(pick(a, fields), pick(b, fields))
}

function pick(value: unknown, fields: readonly string[]): object {
  const all = asObject(value)
  return Object.fromEntries(fields.filter((name) => name in all).map((name) => [name, all[name]]))
}
