import { ROUTES_PER_API_MAX } from '../../../shared/limits.ts'
import type { Names } from '../parts/names.ts'
import { refusal } from '../parts/refusal.ts'
import type { ImportedComment, ImportedDefinition } from '../source.ts'
import type { Plugins } from './checks.ts'
import type { Reading, Served } from './served.ts'

type Route = {
  readonly spec: Readonly<Record<string, unknown>>
  readonly refusedFor?: string | undefined
}

/** Builds APIs from the routes. Settings that most routes share are written once, in the API. An API with too many routes is split. */
export function apisOf(
  name: string,
  { hosts, served, plugins: common, errors }: Reading,
  names: Names,
): readonly ImportedDefinition[] {
  const open = served.filter((route) => route.upstream !== null && route.refusedFor === undefined)
  const upstream = mostFrequent(open.flatMap((route) => route.upstream ?? []))
  const usual = usualPlugins(open)
  const routes = merged(served).map((route) => routeOf(route, { upstream, usual }))
  const plugins = { ...common, ...usual }
  const parts = Array.from({ length: Math.ceil(routes.length / ROUTES_PER_API_MAX) }, (_, at) =>
    routes.slice(at * ROUTES_PER_API_MAX, (at + 1) * ROUTES_PER_API_MAX),
  )
  return parts.map((part) => ({
    kind: 'Api',
    name: names.take(name, 'api'),
    spec: {
      ...(hosts !== undefined && { hosts }),
      ...(upstream !== undefined && { upstream }),
      ...(Object.keys(plugins).length > 0 && { plugins }),
      ...(errors !== undefined && { errors }),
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
function usualPlugins(served: readonly Served[]): Plugins {
  const names = new Set(served.flatMap(({ plugins }) => Object.keys(plugins)))
  return Object.fromEntries(
    [...names].flatMap((name) => {
      const given = served.flatMap(({ plugins }) => plugins[name] ?? [])
      const usual = mostFrequent(given)
      const count = given.filter((options) => isSame(options, usual)).length
      return count * 2 >= served.length ? [[name, usual]] : []
    }),
  )
}

function mostFrequent<T>(values: readonly T[]): T | undefined {
  const counts = new Map<string, { readonly value: T; count: number }>()
  for (const value of values) {
    const key = JSON.stringify(value)
    const known = counts.get(key)
    if (known === undefined) counts.set(key, { value, count: 1 })
    else known.count++
  }
  return [...counts.values()].toSorted((a, b) => b.count - a.count)[0]?.value
}

function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b)
}

type Merged = Omit<Served, 'method'> & { readonly methods: readonly string[] | null }

/** Merges operations that differ only in their method into one route. */
function merged(served: readonly Served[]): readonly Merged[] {
  const routes = new Map<string, Merged>()
  for (const { method, ...rest } of served) {
    const key = JSON.stringify([method === null, rest])
    const before = routes.get(key)?.methods ?? []
    routes.set(key, { ...rest, methods: method === null ? null : [...before, method] })
  }
  return [...routes.values()]
}

function routeOf(
  { path, methods, upstream, rewrite, plugins, refusedFor }: Merged,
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
    ...(needed !== undefined && { methods: needed }),
    ...(path.query !== undefined && { query: path.query }),
    ...(rewrite !== undefined && { rewrite }),
    ...(upstream !== null && !isSame(upstream, above.upstream) && { upstream }),
    ...(Object.keys(own).length > 0 && { plugins: own }),
  }
  return { spec, refusedFor }
}

/** The plugins that a route adds to those of its API, and those that it disables. */
function ownPlugins(plugins: Plugins, usual: Plugins): Plugins {
  const more = Object.entries(plugins).filter(([name, options]) => !isSame(options, usual[name]))
  const less = Object.keys(usual).filter((name) => !Object.hasOwn(plugins, name))
  return { ...Object.fromEntries(less.map((name) => [name, false])), ...Object.fromEntries(more) }
}
