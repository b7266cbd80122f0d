import type { Match, RouteSpec } from './api.ts'
import { canonical } from '../text/canonical-json.ts'

type RouteMatchFields = {
  readonly path: string
  readonly match?: Match | undefined
  readonly methods?: readonly string[] | null | undefined
}

/**
 * Identifies a route in access records by what it matches, so that other routes do not affect it: `shop /orders`,
 * `shop GET,PUT /orders/{id}` or `shop /orders exact #1x9k2`. `mark` comes from `conditionMark`.
 */
export function routeName(
  api: string,
  { path, match, methods }: RouteMatchFields,
  mark: string,
): string {
  // GET includes HEAD.
  const own = methods?.filter((method) => method !== 'HEAD' || !methods.includes('GET'))
  const isObvious = match === 'prefix' || (match === 'template' && path.includes('{'))
  return [api, own?.toSorted().join(), path, isObvious ? '' : match, mark].filter(Boolean).join(' ')
}

/** Distinguishes routes by their conditions on headers and the query. It is a hash, because their values may be confidential. */
export function conditionMark({ headers, query }: Pick<RouteSpec, 'headers' | 'query'>): string {
  if (headers === undefined && query === undefined) return ''
  // FNV-1a, because the console computes it too, and browsers have no synchronous hash.
  let hash = 0x811c9dc5
  for (const char of JSON.stringify(canonical([headers ?? {}, query ?? {}])))
    hash = Math.imul(hash ^ char.charCodeAt(0), 0x01000193)
  return `#${(hash >>> 8).toString(36)}`
}
