import { isStricter, matchRoute, otherRoutes, type RoutingTable } from '#shared/routing/table.ts'
import type { CompiledRoute, RequestView } from '#shared/routing/types.ts'

const SLASH = 47

/**
 * Whether any server could read a segment of the path as `.` or `..`. Also covers encoded dots, slashes, backslashes
 * and semicolons, and segments with parameters.
 */
export function hasDotSegment(path: string): boolean {
  // The fast case: a path without a dot has no dot segment.
  if (!path.includes('.') && !path.includes('%2')) return false
  let dots = 0
  let isSegmentOfDots = true
  for (let at = 0; at < path.length; at++) {
    let code = path.charCodeAt(at)
    if (code === 37) {
      const decoded = decodedAt(path, at)
      if (decoded !== 0) {
        code = decoded
        at += 2
      }
    }
    if (code === SLASH || code === 92 || code === 59) {
      if (isSegmentOfDots && dots > 0 && dots <= 2) return true
      // A parameter follows the semicolon, not a segment.
      isSegmentOfDots = code !== 59
      dots = 0
    } else if (code === 46) {
      dots++
    } else {
      isSegmentOfDots = false
    }
  }
  return isSegmentOfDots && dots > 0 && dots <= 2
}

/** Decodes an escape that matters for segments. Returns 0 for any other. */
function decodedAt(path: string, at: number): number {
  switch (path.slice(at + 1, at + 3).toLowerCase()) {
    case '2e':
      return 46
    case '2f':
      return SLASH
    case '5c':
      return 92
    case '3b':
      return 59
    default:
      return 0
  }
}

/** Servers disagree on whether these end a segment, and may resolve the path both before and after they decode it. */
const SEPARATORS = /[\\;]|%(?:2f|5c|3b)/i

/** What servers may do to a path before they resolve it, in any combination. */
const STEPS: readonly ((path: string) => string)[] = [
  (path) => path.replaceAll(/%2e/gi, '.'),
  (path) => path.replaceAll(/\/{2,}/g, '/'),
]

/**
 * Whether the route allows the dot segments of a request. However a server resolves them, the path must never climb above the
 * route's prefix, and must end up on the same route.
 */
export function allowsDots(
  route: CompiledRoute,
  request: RequestView,
  table: RoutingTable,
): boolean {
  if (!route.traits.allowsDots || SEPARATORS.test(request.path)) return false
  const readings = new Set([request.path])
  for (const step of STEPS) for (const path of Array.from(readings)) readings.add(step(path))
  const depth = route.path.split('/').filter((segment) => segment !== '').length
  const { method, host, localPort, query } = request
  const header = (name: string): string | undefined => request.header(name)
  return [...readings].every((reading) => {
    const path = resolved(reading, depth)
    if (path === null) return false
    const view = { method, host, localPort, path, query, header }
    const isStricterThere = (other: CompiledRoute) => isStricter(other, route, table)
    return (
      matchRoute(table, view) === route && !otherRoutes(table, view, route).some(isStricterThere)
    )
  })
}

/** Removes dot segments (RFC 3986 5.2.4). Null: one of them would remove one of the first `depth` segments. */
function resolved(path: string, depth: number): string | null {
  const kept: string[] = []
  for (const segment of path.split('/').slice(1)) {
    if (segment === '..' && kept.length <= depth) return null
    if (segment === '..') kept.pop()
    else if (segment !== '.') kept.push(segment)
  }
  return `/${kept.join('/')}`
}
