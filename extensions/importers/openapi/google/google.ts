import { isObject, getOwnMember, asObject, type JsonObject } from '#shared/text/json.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { ImportInput } from '../../source.ts'
import { convertSecurity, type Fault, type Plugins } from '../checks.ts'
import type { ApiDocument, Operation } from '../document.ts'
import { routePath, type RoutePath } from '../route-path.ts'
import { withFront, type DocumentReader, type ConvertedOperation } from '../served.ts'
import { toList, pathOfServer, toText, expandUrl } from '../servers.ts'
import { allowedName } from '../../parts/names.ts'
import { parseAddress, buildUpstream, type Address } from '../address.ts'
import { googleScheme } from './schemes.ts'

/** Where Google's gateway sends the requests of an operation. */
type Backend = {
  readonly address: Address
  /** The URL is complete: the request path is not appended. */
  readonly isConstant: boolean
  readonly deadlineMs: number
  /** The gateway presented its own token to the target. */
  readonly hasOwnToken: boolean
}

/** Extensions that are read here, or that change nothing for requests. */
const KNOWN = new Set([
  'x-google-allow',
  'x-google-api-management',
  'x-google-api-name',
  'x-google-backend',
  'x-google-endpoint',
  'x-google-endpoints',
  'x-google-management',
  'x-google-mcp-tool',
  'x-google-quota',
])

/** Whether a document configures Google's API gateway or Endpoints. */
export function isForGoogle(root: JsonObject, operations: readonly Operation[]): boolean {
  const schemes = {
    ...asObject(root['securityDefinitions']),
    ...asObject(asObject(root['components'])['securitySchemes']),
  }
  const holders = [root, ...toList(root['servers']), ...Object.values(schemes)]
  return [...holders, ...operations.flatMap(({ item, value }) => [item, value])]
    .flatMap((holder) => Object.keys(asObject(holder)))
    .some((name) => name.startsWith('x-google-'))
}

type RoutedOperation = { readonly operation: Operation; readonly path: RoutePath }

/** Reads a document of Google's gateway, which checks keys and tokens, and specifies the targets. */
export function readGoogle(
  document: ApiDocument,
  operations: readonly Operation[],
  { input, api }: { readonly input: ImportInput; readonly api: string },
): DocumentReader {
  const { root, placeOf } = document
  const losses: Fault[] = []
  const base = pathOfServer(document)
  const quotaOf = convertQuotas(document, operations, api)
  const unknown = unknownExtensions(root, placeOf)
  losses.push(...unknown)

  /** Why an operation is refused, or its plugins. */
  function convertPlugins(operation: Operation): Plugins | string {
    if (operation.isLost === true) return operation.place
    const own = [operation.item, operation.value].flatMap((holder) =>
      unknownExtensions(holder, (name) => `${operation.place}.${name}`),
    )
    losses.push(...own)
    const [strange] = [...unknown, ...own]
    if (strange !== undefined) return strange.place
    const checks = convertSecurity(document, operation, (name) =>
      googleScheme(document, input, name),
    )
    losses.push(...checks.faults)
    if (!checks.ok) return checks.faults.at(-1)?.place ?? operation.place
    return { ...checks.plugins, ...quotaOf(operation) }
  }

  const backends: Backend[] = []
  function served(
    operation: Operation,
    path: RoutePath,
    plugins: Plugins | string,
  ): ConvertedOperation {
    const at = { path, method: operation.method }
    if (typeof plugins === 'string')
      return { ...at, upstream: null, plugins: {}, refusedFor: plugins }
    const backend = resolveBackend(document, input.options, operation)
    if ('place' in backend) {
      losses.push(backend)
      return { ...at, upstream: null, plugins, refusedFor: backend.place }
    }
    backends.push(backend)
    const rewrite = rewriteFor(backend, path)
    return { ...at, upstream: upstreamOfBackend(backend), rewrite, plugins }
  }

  const requested = operations.flatMap((operation): RoutedOperation[] => {
    const path = routePath(base, withWildcards(operation.path))
    return path === null ? [] : [{ operation, path }]
  })
  const all = requested.map(({ operation, path }) =>
    served(operation, path, convertPlugins(operation)),
  )
  const preflights = allowsCors(document)
    ? unanswered(requested).map(({ operation, path }) =>
        served({ ...operation, method: 'OPTIONS' }, path, {}),
      )
    : []
  const routes = [...all, ...preflights, ...convertUnlistedPaths(document, input.options)]
  const { keepErrors } = input.options
  const refusesOthers = keepErrors && root['x-google-allow'] !== 'all'
  const hasTokens = all.some(({ plugins }) => 'jwt' in plugins)
  return {
    served: refusesOthers ? [...routes, ...wrongMethods(routes)] : routes,
    plugins: buildTargetHeaders(hasTokens, backends),
    hosts: readHosts(document),
    errors: keepErrors ? googleErrors() : undefined,
    losses,
    notes: notesOn(all, backends),
  }
}

function unknownExtensions(
  holder: JsonObject,
  placeOf: (name: string) => string,
): readonly Fault[] {
  return Object.keys(holder)
    .filter((name) => name.startsWith('x-google-') && !KNOWN.has(name))
    .map((name) => ({ place: placeOf(name), text: 'has no counterpart here' }))
}

function readHosts({ root, version }: ApiDocument): readonly string[] | undefined {
  const url =
    version === '2.0' ? `http://${toText(root['host'])}` : expandUrl(toList(root['servers'])[0])
  const host = URL.parse(url)?.hostname ?? ''
  return host === '' ? undefined : [host]
}

/** Whether preflight requests go to the targets without a check. */
function allowsCors({ root }: ApiDocument): boolean {
  const endpoints = [
    ...toList(root['x-google-endpoints']),
    ...toList(root['servers']).map((server) => getOwnMember(server, 'x-google-endpoint')),
    root['x-google-api-management'],
  ]
  return endpoints.some((endpoint) => getOwnMember(endpoint, 'allowCors') === true)
}

/** The first operation of each path that has none for OPTIONS. */
function unanswered(requested: readonly RoutedOperation[]): readonly RoutedOperation[] {
  const paths = new Map<string, RoutedOperation>()
  for (const each of requested) if (!paths.has(each.path.shape)) paths.set(each.path.shape, each)
  for (const { operation, path } of requested) {
    if (operation.method === 'OPTIONS') paths.delete(path.shape)
  }
  return [...paths.values()]
}

/** With `x-google-allow: all`, requests that the document does not name pass without a check. */
function convertUnlistedPaths(
  document: ApiDocument,
  options: ImportInput['options'],
): readonly ConvertedOperation[] {
  if (document.root['x-google-allow'] !== 'all') return []
  const backend = resolveBackend(document, options)
  // The document has no target for them, so there is nothing to forward them to.
  if ('place' in backend) return []
  const path = { path: '/', match: 'prefix', parameters: [], shape: '/*' } as const
  const rewrite = withFront(backend.address.path, path)
  return [{ path, method: null, upstream: upstreamOfBackend(backend), rewrite, plugins: {} }]
}

/** The headers that targets of Google's gateway expect. */
function buildTargetHeaders(hasTokens: boolean, backends: readonly Backend[]): Plugins {
  const isMoved = backends.some(({ hasOwnToken }) => hasOwnToken)
  if (!hasTokens) return {}
  const set = {
    ...(isMoved && { 'X-Forwarded-Authorization': '{{header.authorization}}' }),
    'X-Endpoint-API-UserInfo': '{{claims}}',
    'X-Apigateway-Api-Userinfo': '{{claims}}',
  }
  return { headers: { request: { set } } }
}

function notesOn(
  served: readonly ConvertedOperation[],
  backends: readonly Backend[],
): readonly string[] {
  const hasKeys = served.some(({ plugins }) => 'key-auth' in plugins)
  const isKnown = backends.some(
    ({ address, hasOwnToken }) => hasOwnToken && address.origin.startsWith('https:'),
  )
  return [
    ...(hasKeys
      ? [
          'the document contains no API keys. Each caller needs one: raftway consumer create, then raftway key create',
        ]
      : []),
    ...(isKnown
      ? [
          'Google’s gateway authenticates itself to the targets. Raftway does not, so the targets must allow its requests',
        ]
      : []),
  ]
}

const UNREGISTERED =
  "UNAUTHENTICATED:Method doesn't allow unregistered callers (callers without established identity). Please use API Key or " +
  'other form of API consumer identity to call this API.'

const UNAVAILABLE = 'upstream connect error or disconnect/reset before headers'

/** `errors` for an API whose clients expect the errors of Google's gateway. */
function googleErrors(): object {
  return {
    templates: { json: '{"message":{{message}},"code":{{status}}}' },
    statuses: {
      API_KEY_INVALID: 400,
      API_KEY_EXPIRED: 400,
      UPSTREAM_UNREACHABLE: 503,
      UPSTREAM_BAD_RESPONSE: 503,
    },
    messages: {
      API_KEY_MISSING: UNREGISTERED,
      API_KEY_INVALID: 'INVALID_ARGUMENT:API key not valid. Please pass a valid API key.',
      API_KEY_EXPIRED: 'INVALID_ARGUMENT:API key expired. Please renew the API key.',
      TOKEN_MISSING: 'Jwt is missing',
      TOKEN_INVALID: 'Jwt verification fails',
      TOKEN_EXPIRED: 'Jwt is expired',
      UPSTREAM_UNREACHABLE: UNAVAILABLE,
      UPSTREAM_BAD_RESPONSE: UNAVAILABLE,
      UPSTREAM_TIMEOUT: 'upstream request timeout',
    },
  }
}

/** A route for each path that answers all other methods with 405. */
function wrongMethods(served: readonly ConvertedOperation[]): readonly ConvertedOperation[] {
  const paths = new Map(served.map((route) => [route.path.shape, route]))
  for (const { method, path } of served) if (method === null) paths.delete(path.shape)
  return [...paths.values()].map(({ path }): ConvertedOperation => {
    const message = `The current request is matched to the defined url template "${path.path}" but its http method is not allowed`
    const reply = {
      status: 405,
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ message, code: 405 }),
    }
    return { path, method: null, upstream: null, plugins: { reply } }
  })
}

type Limit = { readonly name: string; readonly metric: string; readonly perMinute: number }

/** Per-key limits from `x-google-management` and `x-google-quota`. They apply across all gateways. */
function convertQuotas(
  { root }: ApiDocument,
  operations: readonly Operation[],
  api: string,
): (operation: Operation) => JsonObject | null {
  const limits = readLimits(root)
  const costsOf = ({ value }: Pick<Operation, 'value'>): JsonObject => {
    const quota = asObject(value['x-google-quota'] ?? root['x-google-quota'])
    return asObject(quota['metricCosts'] ?? quota)
  }
  const costs = new Set(operations.map((operation) => JSON.stringify(costsOf(operation))))
  // Without a bucket, each route would count separately.
  const bucket = costs.size > 1 ? { bucket: allowedName(api) || 'api' } : {}
  return (operation) => {
    const own = costsOf(operation)
    const used = limits.flatMap(({ name, metric, perMinute }) => {
      const cost = Number(own[metric] ?? 0)
      if (!(cost > 0)) return []
      const more = { ...(cost !== 1 && { cost }), ...bucket }
      return [{ name, limit: perMinute, window: '1m', by: 'key', ...more, scope: 'cluster' }]
    })
    return used.length === 0 ? null : { 'rate-limit': { limits: used } }
  }
}

function readLimits(root: JsonObject): readonly Limit[] {
  const old = asObject(asObject(root['x-google-management'])['quota'])['limits']
  const now = asObject(asObject(root['x-google-api-management'])['quota'])['limits']
  const named = Object.entries(asObject(now)).map(([name, limit]) => ({
    ...asObject(limit),
    name,
  }))
  return [...toList(old), ...named].filter(isObject).map((limit, at) => {
    const { name, metric, values } = limit
    const perMinute = isObject(values) ? values['STANDARD'] : values
    return {
      name: allowedName(toText(name)) || `limit-${at + 1}`,
      metric: toText(metric),
      perMinute: Number(perMinute ?? 0),
    }
  })
}

const DEADLINE_SECONDS = 15
/** The name of the parameters that stand for `*` and `**`. */
const WILDCARD = '_any'
/** Our default timeout for a response head. */
const FIRST_BYTE_MS = 30_000

/** Returns the backend of an operation, or else of the document, or why there is none. */
function resolveBackend(
  { root, placeOf }: ApiDocument,
  { target }: ImportInput['options'],
  operation?: Pick<Operation, 'value' | 'place'>,
): Backend | Fault {
  const name = 'x-google-backend'
  const own = operation?.value[name]
  const given = own ?? root[name]
  const place = own === undefined ? placeOf(name) : `${operation?.place}.${name}`
  if (given === undefined) return localBackend(target, placeOf(name))
  const named = getOwnMember(asObject(root['x-google-api-management'])['backends'], toText(given))
  const at =
    typeof given === 'string' ? placeOf(`x-google-api-management.backends.${given}`) : place
  const backend = asObject(typeof given === 'string' ? named : given)
  const text = toText(backend['address'])
  // A backend without an address runs next to the gateway.
  const address = parseAddress(text || (target ?? ''))
  if (address === null) {
    const why = text === '' ? 'there is no address' : `${text} is not a usable target address`
    return { place: `${at}.address`, text: `${why}. Write the real one into the document` }
  }
  const translation = backend['path_translation'] ?? backend['pathTranslation']
  const isConstant =
    text === ''
      ? false
      : translation === undefined
        ? own !== undefined
        : translation !== 'APPEND_PATH_TO_ADDRESS'
  const deadline = Number(backend['deadline'] ?? 0) || DEADLINE_SECONDS
  return {
    address: { ...address, isHttp2: address.isHttp2 || backend['protocol'] === 'h2' },
    isConstant,
    deadlineMs: Math.ceil(deadline * 1_000),
    hasOwnToken: (backend['disable_auth'] ?? backend['disableAuth']) !== true,
  }
}

/** Without `x-google-backend`, the API runs beside the gateway, at an address that only the command line has. */
function localBackend(target: string | undefined, place: string): Backend | Fault {
  const address = parseAddress(target ?? '')
  if (address === null) {
    return {
      place,
      text: 'the document specifies no backend. Specify the address of the API with --target URL',
    }
  }
  const deadlineMs = DEADLINE_SECONDS * 1_000
  return { address, isConstant: false, deadlineMs, hasOwnToken: false }
}

function upstreamOfBackend({ address, deadlineMs }: Backend): object {
  const isLong = deadlineMs > FIRST_BYTE_MS
  const request = formatDuration(deadlineMs)
  const timeouts = { request, ...(isLong && { firstByte: request }) }
  return buildUpstream(address, { timeouts })
}

/** Writes the segments `*` and `**` of a path as parameters. */
function withWildcards(path: string): string {
  return path.replaceAll(
    /(?<=\/)\*(\*?)(?=\/|$)/g,
    (_, more: string) => `{${WILDCARD}${more === '' ? '' : '=**'}}`,
  )
}

/** The path for the target. With a constant address, parameters of the path go into the query. */
function rewriteFor({ address, isConstant }: Backend, path: RoutePath): JsonObject | undefined {
  if (!isConstant) return withFront(address.path, path)
  const to = `${address.wholePath}${address.query === '' ? '' : `?${address.query}`}`
  const named = path.parameters.filter(({ name }) => name !== WILDCARD)
  if (named.length === 0) return { to }
  const set = named.map(({ name, as }) => [name, `{{path.${as}}}`])
  return { to, query: { set: Object.fromEntries(set) } }
}
