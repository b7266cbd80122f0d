import { compileRegex } from '#shared/routing/compile/regex.ts'
import { below, parseExpression, type Expression } from '../parts/expression.ts'
import {
  commonPrefix,
  convertPath,
  matchesWholePath,
  type KongPath,
  type RoutePath,
} from './paths.ts'
import type { RoutePlan } from './routes.ts'
import type { Remarks } from '../parts/remarks.ts'
import { sameJson } from '#shared/routing/same-json.ts'

/** One path of a route on one host, as our routing table will have it. */
export type Entry = {
  readonly plan: RoutePlan
  readonly own: KongPath
  readonly place: RoutePath
  /** The position of the source route. Only copies are placed elsewhere. */
  readonly origin: RoutePath
  /** The literal prefix of all its paths. */
  readonly literal: string
  readonly host: string
  readonly methods: readonly string[]
  readonly headers: RoutePlan['headers']
  /** It exists only to preserve Kong's precedence. */
  readonly isCopy: boolean
  readonly priority: number
}

type Path = {
  readonly plan: RoutePlan
  readonly own: KongPath
  readonly rank: readonly number[]
  /** The literal prefix of all its paths. */
  readonly literal: string
}

const MATCHES = ['exact', 'template', 'regex', 'prefix', 'text-prefix'] as const

/**
 * Lists the entries of all routes, in route order. Kong ranks routes by their number of conditions first, while we compare hosts, then
 * paths. Where the wrong route would win, the right one gets additional entries.
 */
export function orderedEntries(plans: readonly RoutePlan[], remarks: Remarks): readonly Entry[] {
  const paths = plans.flatMap((plan) =>
    plan.paths.map((own): Path => {
      const literal = own.isExpression ? commonPrefix(toRegex(own)) : own.text
      return { plan, own, rank: computeRank(plan, own), literal }
    }),
  )
  // On a tie, the first in the file wins.
  const worstFirst = paths.toReversed().toSorted((a, b) => compareRanks(a.rank, b.rank))
  const entries = new Map<string, Entry>()
  const hide = (hidden: Entry, by: Entry): void => {
    // For all other routes Kong's order is well defined, so dropping them loses nothing.
    const isEqual =
      compareRanks(computeRank(hidden.plan, hidden.own), computeRank(by.plan, by.own)) === 0
    if (isEqual && hidden.plan !== by.plan && !hidden.isCopy)
      reportHidden(hidden.plan, by.plan, remarks)
  }
  const put = (entry: Entry): void => {
    const key = comparisonKey(entry)
    const known = entries.get(key)
    if (known !== undefined) hide(known, entry)
    entries.delete(key)
    entries.set(key, entry)
  }
  for (const [at, path] of worstFirst.entries()) {
    const own = ownEntries(path, placesBehind(path, worstFirst.slice(at + 1), remarks))
    const copies = [...entries.values()].flatMap((other) =>
      copiesOver(path, own, other).map((copy) => checkedCopy(copy, other, remarks)),
    )
    // If two copies share a position, keep the one for the whole path.
    for (const entry of [...copies.toReversed(), ...own]) put(entry)
  }
  const place = ({ plan, own, isCopy }: Entry): readonly number[] => [
    plans.indexOf(plan),
    isCopy ? 1 : 0,
    plan.paths.indexOf(own),
  ]
  return withoutHidden(withPriorities([...entries.values()]), hide).toSorted((a, b) =>
    compareRanks(place(a), place(b)),
  )
}

function reportHidden({ draft, route }: RoutePlan, by: RoutePlan, remarks: Remarks): void {
  const text = `it matches the same requests as ${by.route.place}, which wins`
  // Kong chooses between duplicates by their ids, so it may have chosen the stricter one.
  const checksOf = ({ closedBy, plugins }: typeof draft): unknown => [closedBy, plugins]
  const isPlain = draft.closedBy === null && Object.keys(draft.plugins).length === 0
  if (isPlain || sameJson(checksOf(draft), checksOf(by.draft)))
    remarks.note(`${route.place}: ${text}`)
  else remarks.lost(route, `${text}, although their plugins differ. Delete one of them`)
}

function reportClosed({ route }: RoutePlan, other: RoutePlan, remarks: Remarks): void {
  const outcome = 'they respond with 503 until the paths differ'
  remarks.lost(route, `it shares requests with ${other.route.place}; ${outcome}`)
}

function toRegex({ text }: KongPath): RoutePath {
  return { path: `^${text}`, match: 'regex' }
}

/** Returns the places of a path. Templates come before expressions here, so one that lost in Kong stays an expression. */
function placesBehind(path: Path, better: readonly Path[], remarks: Remarks): readonly RoutePath[] {
  const { plan, own } = path
  const places = convertPath(own, plan.rule) ?? []
  const [template] = places
  if (template?.match !== 'template') return places
  const winner = better.find((each) => each.own.isExpression && mayMeet(each, path, template))
  if (winner === undefined) return places
  if (!hasParameters(plan)) return [toRegex(own)]
  // It must remain a template, and would capture the winner's requests.
  reportClosed(plan, winner.plan, remarks)
  plan.draft.closedBy ??= ORDER
  return places
}

const ORDER = 'the order of two routes'

/** Whether headers or the query have values from the path. Only templates have those. */
function hasParameters({ draft: { request, query } }: RoutePlan): boolean {
  return JSON.stringify([request, query]).includes('{{path.')
}

/** Closes a copy of an expression that cannot behave like its route, because it lacks parameters or may match too many paths. */
function checkedCopy(copy: Entry, other: Entry, remarks: Remarks): Entry {
  const { own, origin, place, plan } = copy
  if (!own.isExpression || place === origin) return copy
  if (!hasParameters(plan) && toExpression(toRegex(own)).isExact) return copy
  reportClosed(plan, other.plan, remarks)
  return { ...copy, plan: { ...plan, draft: { ...plan.draft, closedBy: ORDER } } }
}

function toExpression({ path }: RoutePath): Expression {
  return parseExpression(path.replace(/^\^\(\?i\)/, '(?i)^'), false)
}

/** Whether an expression may match a request for a template path. */
function mayMeet({ plan, own, literal }: Path, path: Path, template: RoutePath): boolean {
  // A longer literal prefix wins anyway.
  if (!path.literal.startsWith(literal)) return false
  if (bothMethods(plan.methods, path.plan.methods) === null) return false
  const [place] = convertPath(own, plan.rule) ?? []
  if (place?.match !== 'template') return narrowedTo(toRegex(own), template).length > 0
  const [ours, theirs] = [place.path.split('/'), template.path.split('/')]
  const fits = (segment: string, at: number): boolean =>
    segment === theirs[at] || `${segment}${theirs[at]}`.includes('{')
  return ours.length === theirs.length && ours.every(fits)
}

function ownEntries(path: Path, places: readonly RoutePath[]): readonly Entry[] {
  const { plan, own } = path
  const { hosts, methods, headers } = plan
  return places.flatMap((place) => {
    const entry = {
      plan,
      own,
      place,
      origin: place,
      literal: commonPrefix(place),
      methods,
      headers,
    }
    return hosts.map((host) => ({ ...entry, host, isCopy: false, priority: 0 }))
  })
}

/** Returns what `path` needs to win over `other`, an entry of a route that loses in Kong. `own` are its own entries. */
function copiesOver(path: Path, own: readonly Entry[], other: Entry): readonly Entry[] {
  const { plan, literal } = path
  if (!literal.startsWith(other.literal) && !other.literal.startsWith(literal)) return []
  const methods = bothMethods(plan.methods, other.methods)
  const host = plan.hosts.find((each) => covers(each, other.host))
  if (methods === null || host === undefined) return []
  const here = own.filter((entry) => entry.host === host)
  if (
    host === other.host &&
    here.some((entry) => coversAllPaths(entry, other) && beats(entry, other)) &&
    (!path.own.isExpression || here.every((entry) => beats(entry, other)))
  ) {
    return []
  }
  const headers = { ...other.headers, ...plan.headers }
  const isBelow = here.every((entry) => other.literal.length >= entry.literal.length)
  return here.flatMap((entry) => {
    const places = isBelow ? placesFor(entry, other) : [entry.place]
    const copy = { ...entry, host: other.host, methods, headers, isCopy: true }
    return places.map((place) => ({ ...copy, place, literal: commonPrefix(place) }))
  })
}

/** Returns the positions where an entry wins over another one with the same or a longer literal prefix. */
function placesFor({ own, place, literal, plan }: Entry, other: Entry): readonly RoutePath[] {
  const isBeside = other.literal === literal
  if (own.isExact || (isBeside && other.place.match === 'text-prefix')) return [place]
  if (!own.isExpression) {
    // Below an expression, the bare path would get an extra slash after the service path.
    const needsOwn = other.place.match === 'regex' && plan.rule.isStripped && plan.rule.base !== ''
    const alone = needsOwn ? narrowedTo(other.place, { path: own.text, match: 'exact' }) : []
    return [other.place, ...alone]
  }
  if (isBeside && other.place.match !== 'exact') return [place]
  return narrowedTo(place.match === 'template' ? toRegex(own) : place, other.place)
}

/** Returns a place for the paths of an expression that begin like another place. None if there are no such paths. */
function narrowedTo(place: RoutePath, other: RoutePath): readonly RoutePath[] {
  if (other.match === 'exact') {
    const compiled = compileRegex(place.path)
    return compiled.ok && compiled.regex.test(other.path) ? [other] : []
  }
  const found = below(toExpression(place), commonPrefix(other))
  if (found.takes === 'some') return [{ path: found.source, match: 'regex' }]
  return found.takes === 'all' ? [other] : []
}

/** Whether an entry matches all paths of another entry that its route matches. */
function coversAllPaths(entry: Entry, other: Entry): boolean {
  if (entry.place.match === 'exact') return entry.own.isExact
  const isWhole = entry.place.match === 'prefix' && entry.place.path !== '/'
  return !isWhole || other.place.match !== 'text-prefix'
}

/** Whether `a` comes first in our table, for requests that both match. Ties get priorities later. */
function beats(a: Entry, b: Entry): boolean {
  if (a.literal.length !== b.literal.length) return a.literal.length > b.literal.length
  const [matchOfA, matchOfB] = [MATCHES.indexOf(a.place.match), MATCHES.indexOf(b.place.match)]
  if (matchOfA !== matchOfB) return matchOfA < matchOfB
  return countConditions(a) >= countConditions(b)
}

function countConditions({ methods, headers }: Pick<Entry, 'methods' | 'headers'>): number {
  return (methods.length > 0 ? 1 : 0) + Object.keys(headers).length
}

function bothMethods(a: readonly string[], b: readonly string[]): readonly string[] | null {
  if (a.length === 0) return b
  if (b.length === 0) return a
  const both = a.filter((method) => b.includes(method))
  return both.length === 0 ? null : both
}

/** Whether a host pattern takes every host of another one. */
function covers(wide: string, narrow: string): boolean {
  if (wide === '*' || wide === narrow) return true
  return wide.startsWith('*.') && narrow.endsWith(wide.slice(1))
}

/** Kong's order: attributes, hosts, headers, expressions before prefixes, their priority, then the longer path. */
function computeRank(
  { rank, route }: RoutePlan,
  { text, isExpression }: KongPath,
): readonly number[] {
  const priority = isExpression ? Number(route.value['regex_priority']) || 0 : 0
  return [...rank, isExpression ? 1 : 0, priority, text.length]
}

function compareRanks(a: readonly number[], b: readonly number[]): number {
  for (const [at, number] of a.entries()) {
    const other = b[at] ?? 0
    if (number !== other) return number - other
  }
  return 0
}

function comparisonKey({ host, place, methods, headers }: Entry): string {
  return JSON.stringify([host, place, methods.toSorted(), headers])
}

/**
 * Entries with the same literal, match type and number of conditions need priorities to keep their order. `entries` start with the
 * lowest rank.
 */
function withPriorities(entries: readonly Entry[]): readonly Entry[] {
  const groups = Map.groupBy(entries, (entry) => {
    const { match, path } = entry.place
    const text = match === 'regex' ? entry.literal : path.replaceAll(/\{\w+\}/g, '{}')
    return JSON.stringify([entry.host, match, text, countConditions(entry)])
  })
  // A stripped expression has one position for the exact path, and one for all longer paths.
  const orderOf = ({ plan, own, origin }: Entry): readonly number[] => [
    ...computeRank(plan, own),
    matchesWholePath(origin) ? 1 : 0,
  ]
  const priorities = new Map<Entry, number>()
  for (const group of groups.values()) {
    const sorted = group.toSorted((a, b) => compareRanks(orderOf(a), orderOf(b)))
    for (const [at, entry] of sorted.entries()) priorities.set(entry, at)
  }
  return entries.map((entry) => ({ ...entry, priority: priorities.get(entry) ?? 0 }))
}

/** Omits entries that another entry on the same path shadows completely. */
function withoutHidden(
  entries: readonly Entry[],
  onHidden: (hidden: Entry, by: Entry) => void,
): readonly Entry[] {
  const groups = Map.groupBy(entries, ({ host, place }) => JSON.stringify([host, place]))
  return [...groups.values()].flatMap((group) =>
    group.filter((entry) => {
      const by = group.find((other) => precedes(other, entry) && hasFewerConditions(other, entry))
      if (by !== undefined) onHidden(entry, by)
      return by === undefined
    }),
  )
}

function precedes(a: Entry, b: Entry): boolean {
  const more = countConditions(a) - countConditions(b)
  return more > 0 || (more === 0 && a.priority > b.priority)
}

function hasFewerConditions(wide: Entry, narrow: Entry): boolean {
  const takesMethods =
    wide.methods.length === 0 ||
    (narrow.methods.length > 0 && narrow.methods.every((method) => wide.methods.includes(method)))
  return (
    takesMethods &&
    Object.entries(wide.headers).every(
      ([name, pattern]) => JSON.stringify(narrow.headers[name]) === JSON.stringify(pattern),
    )
  )
}
