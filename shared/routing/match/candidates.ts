import { PATH_CHARS_MAX } from '../../limits.ts'
import { endOfLiterals, endOfSegment, hashOfRange } from '../bytes.ts'
import { find } from '../hash-map.ts'
import { levelsOf, type HostIndex } from './host-index.ts'
import type { Walk } from './match.ts'
import { routesAt, type PathIndex, type Slot } from './path-index.ts'
import type { RouteEntry } from './route-entry.ts'
import { compareRoutes } from './routes.ts'

/** A route whose host and literal texts match a request. */
export type Candidate = {
  readonly route: RouteEntry
  /** The host pattern, or `*` for any host. */
  readonly host: string
  /** How many bytes of the path its literal texts and whole segments have matched. */
  readonly at: number
}

/**
 * Yields the routes that `matchRoute` would try, in the same order, without stopping at a match. For explanations, not
 * for serving.
 */
export function* candidatesOf(hosts: HostIndex, walk: Walk): Generator<Candidate> {
  for (const { host, paths } of levelsOf(hosts, walk.request.host)) {
    const routes = new Set(routesAlong(paths, walk, 0))
    for (const route of [...routes].sort(compareRoutes)) {
      const at = endOfLiterals(route, walk.path)
      // Skip exact paths and templates that end before the path does. They would only be noise.
      const isNoise = at < 0 || (route.end === 'end' && at < walk.path.length)
      if (!isNoise) yield { route, host, at }
    }
  }
}

/** Yields every route that may have a text at any position of the path, whether or not a segment ends there. */
function* routesAlong(index: PathIndex, walk: Walk, start: number): Generator<RouteEntry> {
  if (index === null) return
  if (index.end !== 'several') {
    yield index
    return
  }
  const end = Math.min(walk.path.length, start + TEXT_BYTES_MAX)
  for (let at = start; at <= end; at++) {
    const hash = hashOfRange(walk.path, start, at)
    yield* routesFrom(find(index.bounded, hash, null), walk, at + 1)
    yield* routesFrom(find(index.loose, hash, null), walk, at)
  }
}

/** Each UTF-16 code unit becomes at most three bytes. */
const TEXT_BYTES_MAX = 3 * PATH_CHARS_MAX

function* routesFrom(place: Slot | undefined, walk: Walk, at: number): Generator<RouteEntry> {
  if (place === undefined) return
  yield* routesAt(place)
  const end = endOfSegment(walk.path, at)
  if (end > at && place.end === 'several') yield* routesAlong(place.wild, walk, end)
}
