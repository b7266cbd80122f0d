import type { PluginSet, PluginsOrOff } from '../../../shared/plugins/schema.ts'
import { sameJson } from '../../../shared/routing/same-json.ts'

type HeaderEdits = NonNullable<NonNullable<PluginSet['headers']>['request']>
type Side = 'request' | 'response'

/** The plugins of an API and of its routes, which together give each route its effective plugins. */
export type SharedPlugins = {
  readonly api: PluginsOrOff
  /** One for each route, in order. */
  readonly routes: readonly PluginsOrOff[]
}

/**
 * Moves plugins that most routes have into the API. Other routes override or disable them. For `headers`, only entries common to all
 * routes are moved, because a route's headers add to the API's.
 */
export function sharePlugins(sets: readonly PluginSet[]): SharedPlugins {
  const api: Record<string, unknown> = {}
  const routes = sets.map((): Record<string, unknown> => ({}))
  const names = new Set(sets.flatMap((set) => Object.keys(set)))
  for (const name of names) {
    if (name === 'headers') continue
    const values = sets.map((set): unknown => set[name as keyof PluginSet])
    const common = mostCommon(values)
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
function mostCommon(values: readonly unknown[]): unknown {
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
