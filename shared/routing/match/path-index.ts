import { ByteScratch, hashOfRange } from '../bytes.ts'
import { find, countValues, update, iterateValues, type Edit, type HashMap } from '../hash-map.ts'
import type { RouteEntry } from './route-entry.ts'
import { compareRoutes } from './routes.ts'

// A route is found by the hashes of its literal texts, and then compares the texts itself. So the index need not store texts. A slot
// with a single route stores just that route.

/** The routes of one host, or those that follow a parameter. */
export type PathIndex = RouteEntry | PathNode | null

export type PathNode = {
  /** Distinguishes a node from a route. */
  readonly end: 'several'
  /** The draft that may change the node in place. */
  readonly edit: Edit
  /**
   * By the hash of a text that ends with a segment, without a final slash: `/pets` and `/pets/` share a slot.
   *
   * Holds all exact paths, prefixes of whole segments, and templates whose parameters are whole segments.
   */
  bounded: HashMap<Slot>
  boundedSizes: Sizes
  /** By the hash of a text that may end within a segment. */
  loose: HashMap<Slot>
  looseSizes: Sizes
}

/** The distinct sizes of texts in bytes, largest first, and how many routes have each size. Owned by its node. */
type Sizes = { readonly values: number[]; readonly routes: number[] }

/** The entry for a text: nearly always one route. Texts with the same hash share a slot. */
export type Slot = RouteEntry | SlotEntry

type SlotEntry = {
  readonly end: 'several'
  readonly edit: Edit
  /** Routes whose last text ends here, in the order of `compareRoutes`. */
  routes: RouteEntry[]
  /** Routes with a parameter after this text. */
  wild: PathIndex
}

type Change = {
  readonly route: RouteEntry
  readonly edit: Edit
  readonly onSharedPath: (route: RouteEntry) => void
}

/** Returns the index with a new route added. `onSharedPath` is called if other routes share its slot. Only such routes can be unreachable. */
export function insertRoute(
  index: PathIndex,
  route: RouteEntry,
  edit: Edit,
  onSharedPath: (route: RouteEntry) => void,
): PathIndex {
  return insertAt(index, { route, edit, onSharedPath }, 0)
}

/** Returns the index without the given route object. */
export function removeRoute(index: PathIndex, route: RouteEntry, edit: Edit): PathIndex {
  return removeAt(index, { route, edit, onSharedPath: () => undefined }, 0)
}

/**
 * Returns the index with `before` replaced by `after`, if `before` has a slot of its own. Returns null otherwise. Most changes of a
 * route keep its path, and then nothing has to move.
 */
export function swapRoute(
  index: PathIndex,
  before: RouteEntry,
  after: RouteEntry,
  edit: Edit,
): PathIndex {
  if (index === null || index === before) return index === null ? null : after
  const isSamePath =
    before.end === after.end &&
    before.further.length === 0 &&
    after.further.length === 0 &&
    before.text === after.text
  if (index.end !== 'several' || !isSamePath) return null
  const { map, hash } = textAt(after, 0)
  if (find(index[map], hash, null) !== before) return null
  const node = ownedNode(index, edit)
  node[map] = update(node[map], { hash, isMeant: null }, () => after, edit)
  return node
}

/** Returns the routes that share the slot of `route`. All routes with the same paths are among them. */
export function findNeighbours(index: PathIndex, route: RouteEntry): readonly RouteEntry[] {
  let here = index
  for (let level = 0; level <= route.further.length; level++) {
    if (here === null) return []
    if (here.end !== 'several') return [here]
    const { hash, map } = textAt(route, level)
    const place = find(here[map], hash, null)
    if (place === undefined) return []
    if (place.end !== 'several') return [place]
    if (isLast(route, level)) return place.routes
    here = place.wild
  }
  return []
}

/** Yields every route, in no particular order. */
export function* routesIn(index: PathIndex): Generator<RouteEntry> {
  if (index === null) return
  if (index.end !== 'several') {
    yield index
    return
  }
  for (const map of [index.bounded, index.loose]) {
    for (const place of iterateValues(map)) {
      yield* routesAt(place)
      if (place.end === 'several') yield* routesIn(place.wild)
    }
  }
}

/** Returns the routes whose last text ends at a slot, in order. */
export function routesAt(place: Slot): readonly RouteEntry[] {
  return place.end === 'several' ? place.routes : [place]
}

function insertAt(index: PathIndex, change: Change, level: number): PathIndex {
  if (index === null) return change.route
  if (index.end === 'several') return withRoute(ownedNode(index, change.edit), change, level)
  const node = withRoute(emptyNode(change.edit), { ...change, route: index }, level)
  return withRoute(node, change, level)
}

function withRoute(node: PathNode, change: Change, level: number): PathNode {
  const text = textAt(change.route, level)
  const insert = (before: Slot | undefined): Slot => insertInPlace(before, change, level)
  node[text.map] = update(node[text.map], { hash: text.hash, isMeant: null }, insert, change.edit)
  count(node[text.sizes], text.bytes, 1)
  return node
}

function insertInPlace(before: Slot | undefined, change: Change, level: number): Slot {
  if (before === undefined) return change.route
  if (before.end === 'several') return addToSlot(ownedPlace(before, change.edit), change, level)
  const entry: SlotEntry = { end: 'several', edit: change.edit, routes: [], wild: null }
  return addToSlot(addToSlot(entry, { ...change, route: before }, level), change, level)
}

function addToSlot(entry: SlotEntry, change: Change, level: number): SlotEntry {
  const { route } = change
  if (!isLast(route, level)) {
    entry.wild = insertAt(entry.wild, change, level + 1)
    return entry
  }
  if (entry.routes.length > 0) change.onSharedPath(route)
  entry.routes.splice(placeIn(entry.routes, route), 0, route)
  return entry
}

function removeAt(index: PathIndex, change: Change, level: number): PathIndex {
  if (index === null || index === change.route) return null
  if (index.end !== 'several') return index
  const text = textAt(change.route, level)
  const remove = (before: Slot | undefined): Slot | undefined =>
    before === undefined ? undefined : removeFromSlot(before, change, level)
  const places = update(index[text.map], { hash: text.hash, isMeant: null }, remove, change.edit)
  const node = ownedNode(index, change.edit)
  node[text.map] = places
  count(node[text.sizes], text.bytes, -1)
  return tidiedNode(node)
}

function removeFromSlot(before: Slot, change: Change, level: number): Slot | undefined {
  const { route } = change
  if (before.end !== 'several') return before === route ? undefined : before
  const entry = ownedPlace(before, change.edit)
  if (isLast(route, level)) entry.routes = entry.routes.filter((other) => other !== route)
  else entry.wild = removeAt(entry.wild, change, level + 1)
  const { routes, wild } = entry
  if (routes.length === 0 && wild?.end !== 'several') return wild ?? undefined
  return routes.length === 1 && wild === null ? routes[0] : entry
}

/** Replaces a node that has only one route with that route. */
function tidiedNode(node: PathNode): PathIndex {
  if (countValues(node.bounded) + countValues(node.loose) > 1) return node
  for (const place of iterateValues(node.bounded ?? node.loose)) {
    return place.end === 'several' ? node : place
  }
  return null
}

function emptyNode(edit: Edit): PathNode {
  const [boundedSizes, looseSizes] = [noSizes(), noSizes()]
  return { end: 'several', edit, bounded: null, boundedSizes, loose: null, looseSizes }
}

function ownedNode(node: PathNode, edit: Edit): PathNode {
  if (node.edit === edit) return node
  const [boundedSizes, looseSizes] = [copied(node.boundedSizes), copied(node.looseSizes)]
  return { ...node, edit, boundedSizes, looseSizes }
}

function noSizes(): Sizes {
  return { values: [], routes: [] }
}

function copied({ values, routes }: Sizes): Sizes {
  return { values: values.slice(), routes: routes.slice() }
}

/** Adds or removes a route in the counts of text sizes. */
function count({ values, routes }: Sizes, bytes: number, more: 1 | -1): void {
  let at = 0
  while ((values[at] ?? -1) > bytes) at++
  if (values[at] !== bytes) {
    values.splice(at, 0, bytes)
    routes.splice(at, 0, 0)
  }
  const after = (routes[at] ?? 0) + more
  routes[at] = after
  if (after > 0) return
  values.splice(at, 1)
  routes.splice(at, 1)
}

function ownedPlace(entry: SlotEntry, edit: Edit): SlotEntry {
  return entry.edit === edit ? entry : { ...entry, edit, routes: entry.routes.slice() }
}

function isLast(route: RouteEntry, level: number): boolean {
  return level === route.further.length
}

type TextSlot = {
  readonly map: 'bounded' | 'loose'
  readonly sizes: 'boundedSizes' | 'looseSizes'
  readonly hash: number
  readonly bytes: number
}

const scratch = new ByteScratch()

/** Returns the map and hash under which a text of a route is stored. */
function textAt(route: RouteEntry, level: number): TextSlot {
  const text = level === 0 ? route.text : (route.further[level - 1] ?? '')
  scratch.load(text)
  const { length } = scratch
  const endsAlone = isLast(route, level) && (route.end === 'end' || route.end === 'segment')
  if (endsAlone || text.endsWith('/')) {
    const bytes = text.endsWith('/') ? length - 1 : length
    return { map: 'bounded', sizes: 'boundedSizes', hash: hashOfRange(scratch, 0, bytes), bytes }
  }
  return { map: 'loose', sizes: 'looseSizes', hash: hashOfRange(scratch, 0, length), bytes: length }
}

/** Returns the index of a route in a sorted list, or where it belongs. */
function placeIn(list: readonly RouteEntry[], route: RouteEntry): number {
  let low = 0
  let high = list.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const other = list[middle]
    if (other !== undefined && compareRoutes(other, route) < 0) low = middle + 1
    else high = middle
  }
  return low
}
