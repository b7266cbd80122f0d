import type { Match, RouteSpec } from './api.ts'
import { canonical } from '../text/canonical-json.ts'

/** A longer name ends in a hash, so that it fits into the labels of metrics. */
const ROUTE_NAME_BYTES_MAX = 160
const ENCODER = new TextEncoder()

type RouteMatchFields = {
  readonly path: string
  readonly match?: Match | undefined
  readonly methods?: readonly string[] | null | undefined
}

/**
 * Identifies a route by what it matches, so that other routes do not affect it: `shop /orders`, `shop GET,PUT /orders/{id}` or
 * `shop /orders exact #1x9k2ab`. Records, metrics, counters and inline upstreams all use this name.
 */
export function routeName(api: string, route: RouteSpec): string {
  return formatRouteName(api, route, conditionMark(route))
}

/** Like `routeName`, for a compiled route. `mark` comes from `conditionMark`. */
export function formatRouteName(
  api: string,
  { path, match, methods }: RouteMatchFields,
  mark: string,
): string {
  // GET includes HEAD.
  const own = methods?.filter((method) => method !== 'HEAD' || !methods.includes('GET'))
  const isObvious = match === (path.includes('{') ? 'template' : 'prefix')
  const parts = [api, own?.toSorted().join(), path, isObvious ? '' : match, mark]
  const name = parts.filter(Boolean).join(' ')
  if (
    name.length * 3 <= ROUTE_NAME_BYTES_MAX ||
    ENCODER.encode(name).length <= ROUTE_NAME_BYTES_MAX
  )
    return name
  const { read } = ENCODER.encodeInto(name, new Uint8Array(ROUTE_NAME_BYTES_MAX - 12))
  return `${name.slice(0, read)}... ${shortHash(name)}`
}

/** Returns the API in the name of a route. Any other name without a space is returned unchanged. */
export function apiOfRoute(name: string): string {
  return name.split(' ', 1)[0] ?? name
}

/** Distinguishes routes by their conditions, and by a GET without HEAD. It is a hash, because the values may be confidential. */
export function conditionMark({ headers, implicitHead, methods = [], query }: RouteSpec): string {
  const lacksHead = implicitHead === false && methods.includes('GET') && !methods.includes('HEAD')
  if (headers === undefined && query === undefined && !lacksHead) return ''
  const fields = Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value])
  const conditions = JSON.stringify(canonical([Object.fromEntries(fields), query ?? {}]))
  return shortHash(lacksHead ? `${conditions} GET` : conditions)
}

/** Returns `#` and up to seven characters. FNV-1a, because the console computes it too, and browsers have no synchronous hash. */
export function shortHash(text: string): string {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return `#${(hash >>> 0).toString(36)}`
}
