import { deref, listParameters, listTemplates } from 'raftway/openapi'
import { Remarks } from '../parts/remarks.ts'
import { methodSchema } from '#shared/schemas/common.ts'
import { isObject, getOwnMember, asObject, type JsonObject } from '#shared/text/json.ts'
import { liftDefaults } from '../parts/lift-defaults.ts'
import { Names } from '../parts/names.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import {
  ImportFault,
  type ImportedComment,
  type ImportedDefinition,
  type ImportInput,
  type ImportOutput,
} from '../source.ts'
import { isForAmazon, readAmazon } from './amazon/amazon.ts'
import { isForGoogle, readGoogle } from './google/google.ts'
import { ROUTES_PER_API_MAX } from '#shared/base/bounds.ts'
import { refusal } from '../parts/refusal.ts'
import type { Fault, Plugins } from './checks.ts'
import {
  documentsIn,
  followed,
  listOperations,
  type ApiDocument,
  type Operation,
} from './document.ts'
import type { DocumentReader, ConvertedOperation } from './served.ts'
import { routePath } from './route-path.ts'
import { toList, otherServers, resolveServer, toText } from './servers.ts'
import { buildUpstream } from './address.ts'
import { mostCommon, same, withoutEmpty } from '../parts/values.ts'

/**
 * Turns OpenAPI documents into APIs. A document with `x-google-*` or `x-amazon-apigateway-*` configures a gateway, which checks keys
 * and tokens. Any other one describes an API that authenticates its own callers.
 */
export function importOpenapi(input: ImportInput): ImportOutput {
  const names = new Names()
  const documents = documentsIn(input.files)
  const routes = new Map<string, string>()
  const remarks = new Remarks()
  const apis = documents.flatMap((document) => {
    const { operations, faults } = listedOperations(document, input)
    if (operations.length + faults.length === 0 && documents.length === 1) {
      throw new ImportFault(
        document.placeOf('paths'),
        'has no operation, so there is nothing to serve',
      )
    }
    const title = toText(asObject(document.root['info'])['title'])
    const whole = read(document, operations, { input, api: title })
    // A single API needs no host to distinguish it from others.
    const reading = documents.length === 1 ? { ...whole, hosts: undefined } : whole
    const { clashes, served } = withoutClashes(document, reading, routes)
    for (const fault of [...faults, ...reading.losses, ...clashes]) remarks.lost(fault, fault.text)
    for (const note of reading.notes) remarks.note(note)
    return served.length === 0 ? [] : buildApis(title, { ...reading, served }, names)
  })
  const definitions = shareUpstreams(apis)
  return {
    definitions: input.options.defaults ? liftDefaults(definitions) : definitions,
    losses: remarks.losses,
    notes: remarks.notes,
  }
}

function read(
  document: ApiDocument,
  operations: readonly Operation[],
  { input, api }: { readonly input: ImportInput; readonly api: string },
): DocumentReader {
  const { root } = document
  if (isForGoogle(root, operations)) return readGoogle(document, operations, { input, api })
  if (isForAmazon(root, operations)) return readAmazon(document, operations, input)
  return readPlain(document, operations, input)
}

/** Leaves out routes that an earlier document has. `known` has the name of the document for each route. */
function withoutClashes(
  { name, placeOf }: ApiDocument,
  { hosts = [], served }: DocumentReader,
  known: Map<string, string>,
): { readonly served: DocumentReader['served']; readonly clashes: readonly Fault[] } {
  const clashes: Fault[] = []
  const left = served.filter(({ method, path }) => {
    const key = JSON.stringify([hosts, method, path.shape])
    const other = known.get(key) ?? name
    known.set(key, other)
    if (other === name) return true
    const text = `${other} has the same path. Import each document separately, and give the APIs \`hosts\``
    clashes.push({ place: placeOf(`paths.${path.path}`), text })
    return false
  })
  return { served: left, clashes }
}

/** The operations of all paths. If several are indistinguishable, only the first is used. */
function listedOperations(
  document: ApiDocument,
  input: ImportInput,
): { readonly operations: readonly Operation[]; readonly faults: readonly Fault[] } {
  const faults: Fault[] = []
  const shapes = new Map<string, string>()
  const paths = Object.entries(asObject(document.root['paths']))
  const operations = paths.flatMap(([path, value]): readonly Operation[] => {
    if (!path.startsWith('/')) return []
    const place = document.placeOf(`paths.${path}`)
    const item = followed(value, document, input)
    const shape = routePath('', path)?.shape
    if (shape !== undefined && item !== null) {
      return listOperations(path, item, document).flatMap((operation) => {
        if (!methodSchema.safeParse(operation.method ?? 'GET').success) {
          faults.push({ place: operation.place, text: 'routes support only upper-case methods' })
          return []
        }
        const key = `${operation.method} ${shape}`
        const other = shapes.get(key)
        shapes.set(key, other ?? path)
        if (other === undefined) return operation
        faults.push({ place, text: `its requests cannot be distinguished from those to ${other}` })
        return { path, method: null, item: {}, value: {}, place, isLost: true }
      })
    }
    const text =
      shape === undefined
        ? 'the braces in this path do not match'
        : `${toText(getOwnMember(value, '$ref')) || 'it'} leads to no path`
    faults.push({ place, text })
    return [{ path, method: null, item: {}, value: {}, place, isLost: true }]
  })
  return { operations, faults }
}

/** Reads a document that describes an API. The API authenticates its own callers, so their credentials are forwarded. */
function readPlain(
  document: ApiDocument,
  operations: readonly Operation[],
  input: ImportInput,
): DocumentReader {
  const keyOf = (method: string | null, path: string): string =>
    `${method} ${routePath('', path)?.shape}`
  const described = new Set(operations.map(({ method, path }) => keyOf(method, path)))
  const losses: Fault[] = []
  const served = operations.flatMap((operation): ConvertedOperation[] => {
    if (operation.isLost === true) return []
    const { address, fault, path: base } = resolveServer(document, operation, input.options)
    const { method } = operation
    const parameters = listParameters(operation, (each) => deref(document.root, each))
    const paths = listTemplates(operation.path, [...parameters.values()])
      .filter(
        (each, at) => at === 0 || each === operation.path || !described.has(keyOf(method, each)),
      )
      .flatMap((each) => routePath(base, each) ?? [])
    const ofKong = kongPlugins(document, operation)
    losses.push(...(fault === null ? [] : [fault]), ...ofKong)
    const upstream = address === null ? null : buildUpstream(address)
    const refusedFor = fault?.place ?? ofKong[0]?.place
    return paths.map((path) => ({ path, method, upstream, plugins: {}, refusedFor }))
  })
  return { served, plugins: {}, losses, notes: notesOn(document, operations) }
}

/** Documents from which decK generates a Kong configuration. Its plugins may reject requests. */
function kongPlugins({ root, placeOf }: ApiDocument, operation: Operation): readonly Fault[] {
  const { item, path, place, value } = operation
  const holders: readonly [JsonObject, string][] = [
    [root, placeOf('')],
    [item, placeOf(`paths.${path}.`)],
    [value, `${place}.`],
  ]
  const text =
    'is for Kong. Run `deck file openapi2kong`, and import its result: raftway import kong'
  return holders.flatMap(([holder, front]) =>
    Object.keys(holder)
      .filter((name) => name.startsWith('x-kong-plugin-'))
      .map((name) => ({ place: front + name, text })),
  )
}

function notesOn(document: ApiDocument, operations: readonly Operation[]): readonly string[] {
  const others = otherServers(document)
  const lists = [document.root, ...operations.map(({ value }) => value)]
  const schemes = lists.flatMap(({ security }) =>
    toList(security).flatMap((item) => Object.keys(isObject(item) ? item : {})),
  )
  const names = [...new Set(schemes)].join(', ')
  return [
    ...(others.length > 0
      ? [`requests go to the first server. Not used: ${others.join(', ')}`]
      : []),
    ...(names !== ''
      ? [
          `the document does not specify how credentials are checked (${names}), so the API continues to check them. ` +
            'To check them in the gateway, add key-auth, jwt or oidc',
        ]
      : []),
  ]
}

type Route = {
  readonly spec: Readonly<Record<string, unknown>>
  readonly refusedFor?: string | undefined
}

/** Builds APIs from the routes. Settings that most routes share are written once, in the API. An API with too many routes is split. */
function buildApis(
  name: string,
  { hosts, served, plugins: common, errors }: DocumentReader,
  names: Names,
): readonly ImportedDefinition[] {
  const open = served.filter((route) => route.upstream !== null && route.refusedFor === undefined)
  const upstream = mostCommon(open.flatMap((route) => route.upstream ?? []))
  const usual = usualPlugins(open)
  const routes = merged(served).map((route) => buildRoute(route, { upstream, usual }))
  const plugins = { ...common, ...usual }
  const parts = Array.from({ length: Math.ceil(routes.length / ROUTES_PER_API_MAX) }, (_, at) =>
    routes.slice(at * ROUTES_PER_API_MAX, (at + 1) * ROUTES_PER_API_MAX),
  )
  return parts.map((part) => ({
    kind: 'Api',
    name: names.allocate(name, 'api'),
    spec: {
      ...withoutEmpty({ hosts, upstream, plugins, errors }),
      routes: part.map(({ spec }) => spec),
    },
    comments: part.flatMap(commentOn),
  }))
}

function commentOn({ refusedFor }: Route, at: number): readonly ImportedComment[] {
  if (refusedFor === undefined) return []
  const text = `Responds with 503, because ${refusedFor} did not carry over. Configure who may call, then remove \`reply\`.`
  return [{ path: ['spec', 'routes', at], text }]
}

/** Plugins that half of the routes have, or more. */
function usualPlugins(served: readonly ConvertedOperation[]): Plugins {
  const names = new Set(served.flatMap(({ plugins }) => Object.keys(plugins)))
  return Object.fromEntries(
    [...names].flatMap((name) => {
      const given = served.flatMap(({ plugins }) => plugins[name] ?? [])
      const usual = mostCommon(given)
      const count = given.filter((options) => same(options, usual)).length
      return count * 2 >= served.length ? [[name, usual]] : []
    }),
  )
}

type MergedOperation = Omit<ConvertedOperation, 'method'> & {
  readonly methods: readonly string[] | null
}

/** Merges operations that differ only in their method into one route. */
function merged(served: readonly ConvertedOperation[]): readonly MergedOperation[] {
  const routes = new Map<string, MergedOperation>()
  for (const { method, ...rest } of served) {
    const key = JSON.stringify([method === null, rest])
    const before = routes.get(key)?.methods ?? []
    routes.set(key, { ...rest, methods: method === null ? null : [...before, method] })
  }
  return [...routes.values()]
}

function buildRoute(
  { path, methods, upstream, rewrite, plugins, refusedFor }: MergedOperation,
  above: { readonly upstream: object | undefined; readonly usual: Plugins },
): Route {
  const own = {
    ...ownPlugins(plugins, above.usual),
    ...(refusedFor !== undefined && refusal(refusedFor)),
  }
  const needed = methods?.filter((method) => method !== 'HEAD' || !methods.includes('GET'))
  const spec = {
    path: path.path,
    ...(path.match !== 'prefix' && { match: path.match }),
    ...withoutEmpty({ methods: needed, query: path.query, rewrite }),
    ...(upstream !== null && !same(upstream, above.upstream) && { upstream }),
    ...(Object.keys(own).length > 0 && { plugins: own }),
  }
  return { spec, refusedFor }
}

/** The plugins that a route adds to those of its API, and those that it disables. */
function ownPlugins(plugins: Plugins, usual: Plugins): Plugins {
  const more = Object.entries(plugins).filter(([name, options]) => !same(options, usual[name]))
  const less = Object.keys(usual).filter((name) => !Object.hasOwn(plugins, name))
  return { ...Object.fromEntries(less.map((name) => [name, false])), ...Object.fromEntries(more) }
}
