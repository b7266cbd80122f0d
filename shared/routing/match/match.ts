import { unreachable } from '../../base/assert.ts'
import {
  ByteScratch,
  endOfLiterals,
  endOfLiteralsFor,
  endOfSegment,
  hashOfRange,
  type Leniency,
} from '../bytes.ts'
import { find } from '../hash-map.ts'
import { matchHostLevels, type HostIndex } from './host-index.ts'
import { isInternalHost } from './hosts.ts'
import { normalPath } from './normal-path.ts'
import type { PathIndex, PathNode, Slot } from './path-index.ts'
import type { RouteEntry } from './route-entry.ts'
import { acceptsRequest, compareRoutes } from './routes.ts'
import type { RequestView } from '../types.ts'
import { detachText } from '../../base/detach.ts'

/** Hosts for which a routing table caches the lookup. */
export const HOST_MEMO_MAX = 10_000

// Matching hashes the start of a path at every length that a text in the table has, the longest first, because longer
// texts are more specific.
// The texts in the table bound the number of lookups, never the request. Nothing is allocated, except for a host that
// is new to the table.

/** The state of one lookup in the table. */
export type Walk = {
  request: RequestView
  /** The normalized path. */
  text: string
  /** The bytes of `text`. */
  readonly path: ByteScratch
  /** Null: the path is read strictly. */
  leniency: Leniency | null
}

const NOBODY: RequestView = { method: '', host: '', path: '', query: '', header: () => undefined }

/** Creates the state for a request and loads its path. */
export function startWalk(request: RequestView): Walk {
  const text = normalPath(request.path)
  const path = new ByteScratch()
  path.load(text)
  return { request, text, path, leniency: null }
}

/** Reused for each request, because matching is synchronous and never nested. */
const walk = startWalk(NOBODY)

const SLASH = 47

/**
 * Returns the matching route, or null. Allocates only if a candidate needs a query parameter or a regular expression,
 * or the host is new to the table. `upstreamOf` returns the route's upstream from the same table.
 */
export function matchRoute(table: Hosts, request: RequestView): RouteEntry | null {
  return findAs(table, request, normalPath(request.path), null)
}

/** The parts of a `RoutingTable` that a search reads. */
type Hosts = {
  readonly hosts: HostIndex
  readonly hostMemo: Map<string, readonly PathIndex[]>
}

/** Returns the route that would match if the path were `text` and the target read it leniently. */
export function findAs(
  { hosts, hostMemo }: Hosts,
  request: RequestView,
  text: string,
  leniency: Leniency | null,
): RouteEntry | null {
  walk.request = request
  walk.text = text
  walk.path.load(text)
  walk.leniency = leniency
  const isAnyHost = hosts.named === null && !isInternalHost(request.host)
  const found = isAnyHost ? bestIn(hosts.any, walk, 0, null) : findByHost(hosts, hostMemo)
  walk.request = NOBODY
  return found
}

/** Whether a route would match if the path were `text` and the target read it leniently. */
export function matchesLeniently(
  route: RouteEntry,
  request: RequestView,
  text: string,
  leniency: Leniency,
): boolean {
  walk.request = request
  walk.text = text
  walk.path.load(text)
  walk.leniency = leniency
  const isTaken = better(route, walk, null) === route
  walk.request = NOBODY
  return isTaken
}

function findByHost(hosts: HostIndex, memo: Hosts['hostMemo']): RouteEntry | null {
  const { host } = walk.request
  for (const paths of memo.get(host) ?? resolved(hosts, memo, host)) {
    const found = bestIn(paths, walk, 0, null)
    if (found !== null) return found
  }
  return null
}

/** Returns the routes for a host, and caches them while the cache has capacity. */
function resolved(hosts: HostIndex, memo: Hosts['hostMemo'], host: string): readonly PathIndex[] {
  const levels = matchHostLevels(hosts, host).map(({ paths }) => paths)
  if (memo.size < HOST_MEMO_MAX) memo.set(detachText(host), levels)
  return levels
}

/** Returns the first in order among `best` and the routes of an index that continue at `start`. */
function bestIn(
  index: PathIndex,
  walk: Walk,
  start: number,
  best: RouteEntry | null,
): RouteEntry | null {
  if (index === null) return best
  if (index.end !== 'several') return better(index, walk, best)
  const first = bestBounded(index, walk, start, best)
  return index.loose === null ? first : bestLoose(index, walk, start, first)
}

function bestBounded(
  { bounded, boundedSizes }: PathNode,
  walk: Walk,
  start: number,
  best: RouteEntry | null,
): RouteEntry | null {
  const { path } = walk
  let first = best
  for (const size of boundedSizes.values) {
    const end = start + size
    if (end > path.length || (end < path.length && path.bytes[end] !== SLASH)) continue
    if (first !== null && isBeyond(first, start, end)) break
    const place = find(bounded, hashOfRange(path, start, end), null)
    if (place !== undefined) first = bestAt(place, walk, end + 1, first)
  }
  return first
}

function bestLoose(
  { loose, looseSizes }: PathNode,
  walk: Walk,
  start: number,
  best: RouteEntry | null,
): RouteEntry | null {
  const { path } = walk
  let first = best
  for (const size of looseSizes.values) {
    const end = start + size
    if (end > path.length) continue
    if (first !== null && isBeyond(first, start, end)) break
    const place = find(loose, hashOfRange(path, start, end), null)
    if (place !== undefined) first = bestAt(place, walk, end, first)
  }
  return first
}

/**
 * Whether `first` has a longer first text than any other route that begins with at most `at` bytes. Then it comes
 * before them.
 *
 * After a parameter (`start` is not 0) all routes have the same first text, so every one must be checked.
 */
function isBeyond(first: RouteEntry, start: number, at: number): boolean {
  return start === 0 && first.size > at
}

/** Returns the first in order among `best` and the routes of a slot. A parameter would begin at `at`. */
function bestAt(place: Slot, walk: Walk, at: number, best: RouteEntry | null): RouteEntry | null {
  if (place.end !== 'several') return better(place, walk, best)
  let first = best
  for (const route of place.routes) {
    first = better(route, walk, best)
    // The next ones come later in the order.
    if (first !== best) break
  }
  if (place.wild === null) return first
  const end = endOfSegment(walk.path, at)
  return end === at ? first : bestIn(place.wild, walk, end, first)
}

/** Returns the route if it comes before `best` and matches the request. Otherwise returns `best`. */
function better(route: RouteEntry, walk: Walk, best: RouteEntry | null): RouteEntry | null {
  if (best !== null && compareRoutes(best, route) < 0) return best
  const { leniency, path } = walk
  const at =
    leniency === null ? endOfLiterals(route, path) : endOfLiteralsFor(leniency, route, path)
  if (at < 0 || !acceptsRest(route, walk, at)) return best
  return acceptsRequest(route, walk.request) ? route : best
}

/** Whether a route matches the rest of the path. Its literal texts up to `at` are known to match. */
export function acceptsRest(route: RouteEntry, walk: Walk, at: number): boolean {
  const { path, leniency } = walk
  switch (route.end) {
    case 'end':
      return at === path.length || (leniency?.ignoresSlash === true && isFinalSlash(path, at))
    case 'segment':
      return at === path.length || path.bytes[at] === SLASH
    case 'rest':
      return true
    case 'expression':
      return acceptsExpression(route, walk)
    default:
      return unreachable(route.end)
  }
}

function isFinalSlash({ bytes, length }: ByteScratch, at: number): boolean {
  return at === length - 1 && bytes[at] === SLASH
}

function acceptsExpression({ traits: { regex } }: RouteEntry, { text, leniency }: Walk): boolean {
  if (regex === null) return false
  if (leniency === null) return regex.test(text)
  const test = leniency.ignoresCase ? regex.testAnyCase : regex.test
  if (test(text)) return true
  return leniency.ignoresSlash && test(text.endsWith('/') ? text.slice(0, -1) : `${text}/`)
}
