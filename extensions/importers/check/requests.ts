import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PatternSpec } from '#shared/schemas/pattern.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { isObject, type JsonObject } from '#shared/text/json.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { exampleOfRegex } from '../parts/regex-example.ts'

/** A read-only request to send to both gateways. */
export type CheckRequest = {
  readonly api: string
  readonly method: string
  /** The host name that the client uses. Null: the gateway's address. */
  readonly host: string | null
  /** With the query. */
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
}

/** What cannot be compared by such requests, and why. */
export type SkippedCheck = { readonly what: string; readonly why: string }

type CheckPlan = {
  readonly requests: readonly CheckRequest[]
  readonly uncompared: readonly SkippedCheck[]
}

const SAFE = ['GET', 'HEAD', 'OPTIONS']
const WRONG = 'raftway-check'
/** A path that only a catch-all route matches. */
const UNKNOWN_PATH = '/raftway-check'

/**
 * Derives requests from definitions: one per route, and for each API one with a wrong credential, a CORS preflight, a HEAD request,
 * and one for a path that should not exist.
 */
export function requestsFor(
  definitions: readonly DefinitionInput[],
  group = DEFAULT_GROUP,
): CheckPlan {
  const defaults = definitions.flatMap((definition) =>
    definition.kind === 'Defaults' ? [definition.spec.plugins ?? {}] : [],
  )
  const planned = definitions.flatMap((definition): readonly CheckPlan[] => {
    if (definition.kind === 'Stream') {
      return [
        { requests: [], uncompared: [{ what: definition.name, why: 'streams are not HTTP' }] },
      ]
    }
    if (definition.kind !== 'Api' || definition.spec.internal === true) return []
    if (definition.spec.callers !== undefined) {
      const why = 'it has callers, so only services can call it'
      return [{ requests: [], uncompared: [{ what: definition.name, why }] }]
    }
    if (!hasGroup(definition.spec.groups, group)) {
      const why = `not in the gateway group ${group}; choose another one with --check-group`
      return [{ requests: [], uncompared: [{ what: definition.name, why }] }]
    }
    return [requestsForApi(definition.name, definition.spec, defaults[0] ?? {})]
  })
  const requests = new Map(
    interleave(planned.map((each) => each.requests)).map((request) => [
      JSON.stringify({ ...request, api: '' }),
      request,
    ]),
  )
  return {
    requests: [...requests.values()],
    uncompared: planned.flatMap(({ uncompared }) => uncompared),
  }
}

/** Round-robin, so that every API is covered if the list is truncated. */
function interleave<T>(lists: readonly (readonly T[])[]): readonly T[] {
  const longest = Math.max(0, ...lists.map(({ length }) => length))
  return Array.from({ length: longest }, (_, at) =>
    lists.flatMap((list) => list.slice(at, at + 1)),
  ).flat()
}

function requestsForApi(api: string, spec: ApiSpec, defaults: JsonObject): CheckPlan {
  const host = selectHost(spec)
  const uncompared: SkippedCheck[] = []
  const found = spec.routes.flatMap((route): readonly (readonly [CheckRequest, RouteSpec])[] => {
    const request = requestFor(route, spec)
    if (typeof request !== 'string') return [[{ api, host, ...request }, route]]
    uncompared.push({ what: `${api} ${route.path}`, why: request })
    return []
  })
  const ofRoutes = found.map(([request]) => request)
  const readable = found.find(([{ method }]) => method === 'GET')
  if (readable === undefined) return { requests: ofRoutes, uncompared }
  const [get] = readable
  // The first route may be an open one.
  const wrong = found.flatMap(
    ([request, { plugins }]) =>
      wrongCredentials({ ...defaults, ...spec.plugins, ...plugins }, request) ?? [],
  )
  const preflight = {
    ...get.headers,
    Origin: 'https://raftway-check.example',
    'Access-Control-Request-Method': 'GET',
  }
  return {
    requests: [
      get,
      ...wrong.slice(0, 1),
      { ...get, method: 'HEAD' },
      { ...get, method: 'OPTIONS', headers: preflight },
      { ...get, path: UNKNOWN_PATH },
      ...ofRoutes,
    ],
    uncompared,
  }
}

function selectHost({ hosts: [host] = [] }: ApiSpec): string | null {
  if (host === undefined) return null
  return host.replace(/^\*\./, 'raftway-check.').replace(/^\./, '')
}

/** Returns a request that matches a route, or the reason why there is none. */
function requestFor(
  route: RouteSpec,
  { version }: ApiSpec,
): Pick<CheckRequest, 'method' | 'path' | 'headers'> | string {
  const method = SAFE.find((each) => route.methods?.includes(each) ?? true)
  if (method === undefined) return 'accepts no GET, HEAD or OPTIONS'
  const path = examplePath(route)
  if (path === null) return 'no example of its path was found'
  const headers = examples(route.headers)
  const query = examples(route.query)
  if (headers === null || query === null) return 'no example of its conditions was found'
  if (version?.header !== undefined) headers[version.header] = version.value
  if (version?.query !== undefined) query[version.query] = version.value
  const parameters = new URLSearchParams(query).toString()
  return { method, headers, path: parameters === '' ? path : `${path}?${parameters}` }
}

function examplePath({ path, match = 'prefix' }: RouteSpec): string | null {
  if (match === 'regex') return pathFor(path)
  const filled = match === 'template' ? path.replaceAll(/\{[^}]*\}/g, '1') : path
  return encodeURI(filled).replaceAll(/%25(?=[\dA-F]{2})/gi, '%')
}

/** Returns values that match the patterns. Null: no value was found for some expression. */
function examples(
  patterns: Readonly<Record<string, PatternSpec>> = {},
): Record<string, string> | null {
  const values: Record<string, string> = {}
  for (const [name, pattern] of Object.entries(patterns)) {
    if (typeof pattern === 'string') values[name] = pattern
    else if ('prefix' in pattern) values[name] = pattern.prefix
    else if ('regex' in pattern) return null
    else if (pattern.present) values[name] = WRONG
  }
  return values
}

/** The same request with an invalid credential. Null: the route requires none that can be faked. */
function wrongCredentials(plugins: JsonObject, request: CheckRequest): CheckRequest | null {
  const withHeader = (name: string, value: string): CheckRequest => ({
    ...request,
    headers: { ...request.headers, [name]: value },
  })
  const key = plugins['key-auth']
  if (isObject(key)) {
    const { header = 'X-Api-Key', query, cookie } = key
    const name = Array.isArray(header) ? String(header[0]) : header
    if (typeof name === 'string') return withHeader(name, WRONG)
    if (typeof query === 'string') {
      const joint = request.path.includes('?') ? '&' : '?'
      return { ...request, path: `${request.path}${joint}${encodeURIComponent(query)}=${WRONG}` }
    }
    if (typeof cookie === 'string') return withHeader('Cookie', `${cookie}=${WRONG}`)
  }
  if (isObject(plugins['basic-auth'])) {
    return withHeader(
      'Authorization',
      `Basic ${Buffer.from(`${WRONG}:${WRONG}`).toString('base64')}`,
    )
  }
  const token = plugins['jwt'] ?? plugins['oauth2-introspection']
  return isObject(token) ? withHeader('Authorization', `Bearer ${WRONG}`) : null
}

/** Returns a short path that a regular expression matches, or null if none was found. */
export function pathFor(source: string): string | null {
  const compiled = compileRegex(source)
  if (!compiled.ok) return null
  const path = exampleOfRegex(source).replace(/^\/?/, '/')
  return !/[\s?#]/.test(path) && compiled.regex.test(path) ? path : null
}
