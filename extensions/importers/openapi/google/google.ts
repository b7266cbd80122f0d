import { memberOf, type JsonObject } from '../../../../shared/text/json.ts'
import type { ImportInput } from '../../source.ts'
import { checksOf, type Fault, type Plugins } from '../checks.ts'
import type { ApiDocument, Operation } from '../document.ts'
import { routePath, type RoutePath } from '../route-path.ts'
import { withFront, type Reading, type Served } from '../served.ts'
import { listOf, membersOf, pathOfServer, textOf, urlOf } from '../servers.ts'
import {
  backendOf,
  rewriteFor,
  upstreamOfBackend,
  withWildcards,
  type Backend,
} from './backends.ts'
import { googleErrors, wrongMethods } from './errors.ts'
import { quotasOf } from './quotas.ts'
import { googleScheme } from './schemes.ts'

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
    ...membersOf(root['securityDefinitions']),
    ...membersOf(membersOf(root['components'])['securitySchemes']),
  }
  const holders = [root, ...listOf(root['servers']), ...Object.values(schemes)]
  return [...holders, ...operations.flatMap(({ item, value }) => [item, value])]
    .flatMap((holder) => Object.keys(membersOf(holder)))
    .some((name) => name.startsWith('x-google-'))
}

type RoutedOperation = { readonly operation: Operation; readonly path: RoutePath }

/** Reads a document of Google's gateway, which checks keys and tokens, and specifies the targets. */
export function readGoogle(
  document: ApiDocument,
  operations: readonly Operation[],
  { input, api }: { readonly input: ImportInput; readonly api: string },
): Reading {
  const { root, placeOf } = document
  const losses: Fault[] = []
  const base = pathOfServer(document)
  const quotaOf = quotasOf(document, operations, api)
  const unknown = unknownExtensions(root, placeOf)
  losses.push(...unknown)

  /** Why an operation is refused, or its plugins. */
  function pluginsOf(operation: Operation): Plugins | string {
    if (operation.isLost === true) return operation.place
    const own = [operation.item, operation.value].flatMap((holder) =>
      unknownExtensions(holder, (name) => `${operation.place}.${name}`),
    )
    losses.push(...own)
    const [strange] = [...unknown, ...own]
    if (strange !== undefined) return strange.place
    const isOwn = operation.value['security'] !== undefined
    const place = isOwn ? `${operation.place}.security` : placeOf('security')
    const security = operation.value['security'] ?? root['security']
    const checks = checksOf(security, place, (name) => googleScheme(document, input, name))
    losses.push(...checks.faults)
    if (!checks.ok) return checks.faults.at(-1)?.place ?? place
    return { ...checks.plugins, ...quotaOf(operation) }
  }

  const backends: Backend[] = []
  function served(operation: Operation, path: RoutePath, plugins: Plugins | string): Served {
    const at = { path, method: operation.method }
    if (typeof plugins === 'string')
      return { ...at, upstream: null, plugins: {}, refusedFor: plugins }
    const backend = backendOf(document, input.options, operation)
    if ('place' in backend) {
      losses.push(backend)
      return { ...at, upstream: null, plugins, refusedFor: backend.place }
    }
    backends.push(backend)
    const rewrite = rewriteFor(backend, path)
    return { ...at, upstream: upstreamOfBackend(backend), rewrite, plugins }
  }

  const asked = operations.flatMap((operation): RoutedOperation[] => {
    const path = routePath(base, withWildcards(operation.path))
    return path === null ? [] : [{ operation, path }]
  })
  const all = asked.map(({ operation, path }) => served(operation, path, pluginsOf(operation)))
  const preflights = allowsCors(document)
    ? unanswered(asked).map(({ operation, path }) =>
        served({ ...operation, method: 'OPTIONS' }, path, {}),
      )
    : []
  const routes = [...all, ...preflights, ...restOf(document, input.options)]
  const { keepErrors } = input.options
  const refusesOthers = keepErrors && root['x-google-allow'] !== 'all'
  const hasTokens = all.some(({ plugins }) => 'jwt' in plugins)
  return {
    served: refusesOthers ? [...routes, ...wrongMethods(routes)] : routes,
    plugins: toldToTargets(hasTokens, backends),
    hosts: hostsOf(document),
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

function hostsOf({ root, version }: ApiDocument): readonly string[] | undefined {
  const url =
    version === '2.0' ? `http://${textOf(root['host'])}` : urlOf(listOf(root['servers'])[0])
  const host = URL.parse(url)?.hostname ?? ''
  return host === '' ? undefined : [host]
}

/** Whether preflight requests go to the targets without a check. */
function allowsCors({ root }: ApiDocument): boolean {
  const endpoints = [
    ...listOf(root['x-google-endpoints']),
    ...listOf(root['servers']).map((server) => memberOf(server, 'x-google-endpoint')),
    root['x-google-api-management'],
  ]
  return endpoints.some((endpoint) => memberOf(endpoint, 'allowCors') === true)
}

/** The first operation of each path that has none for OPTIONS. */
function unanswered(asked: readonly RoutedOperation[]): readonly RoutedOperation[] {
  const paths = new Map<string, RoutedOperation>()
  for (const each of asked) if (!paths.has(each.path.shape)) paths.set(each.path.shape, each)
  for (const { operation, path } of asked) {
    if (operation.method === 'OPTIONS') paths.delete(path.shape)
  }
  return [...paths.values()]
}

/** With `x-google-allow: all`, requests that the document does not name pass without a check. */
function restOf(document: ApiDocument, options: ImportInput['options']): readonly Served[] {
  if (document.root['x-google-allow'] !== 'all') return []
  const backend = backendOf(document, options)
  // The document has no target for them, so there is nothing to forward them to.
  if ('place' in backend) return []
  const path = { path: '/', match: 'prefix', parameters: [], shape: '/*' } as const
  const rewrite = withFront(backend.address.path, path)
  return [{ path, method: null, upstream: upstreamOfBackend(backend), rewrite, plugins: {} }]
}

/** The headers that targets of Google's gateway expect. */
function toldToTargets(hasTokens: boolean, backends: readonly Backend[]): Plugins {
  const isMoved = backends.some(({ hasOwnToken }) => hasOwnToken)
  if (!hasTokens) return {}
  const set = {
    ...(isMoved && { 'X-Forwarded-Authorization': '{{header.authorization}}' }),
    'X-Endpoint-API-UserInfo': '{{claims}}',
    'X-Apigateway-Api-Userinfo': '{{claims}}',
  }
  return { headers: { request: { set } } }
}

function notesOn(served: readonly Served[], backends: readonly Backend[]): readonly string[] {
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
