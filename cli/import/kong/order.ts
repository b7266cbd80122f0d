import { literalOf, placesOf, rewriteOf, type KongPath, type Place } from './paths.ts'
import type { RoutePlan } from './routes.ts'

/** One path of a route on one host, as our routing table will have it. */
export type Entry = {
  readonly plan: RoutePlan
  readonly own: KongPath
  readonly place: Place
  /** The text that all its paths begin with. */
  readonly literal: string
  readonly host: string
  readonly methods: readonly string[]
  readonly headers: RoutePlan['headers']
  /** It stands there only so that it wins where it won in Kong. */
  readonly isCopy: boolean
  readonly priority: number
}

type Path = { readonly plan: RoutePlan; readonly own: KongPath; readonly rank: readonly number[];
 /** The text that all its paths begin with. */
 readonly literal: string }

/** A private character that stands for `[^/]`. */
const SEGMENT_CLASS = '\uE002'
const MATCHES = ['exact', 'template', 'regex', 'prefix', 'text-prefix'] as const

/**
 * Lists the entries of all routes. Kong first counts what a route asks for; we compare hosts, then paths. Where another route would
 * win, the right one gets entries of its own there. `onHidden` is called for a route that another one hides, because both ask for
 * the same. Entries are in the order of the routes.
 */
export function orderedEntries(
  plans: readonly RoutePlan[],
  onHidden: (hidden: RoutePlan, by: RoutePlan) => void,
): readonly Entry[] {
  const paths = plans.flatMap((plan) =>
    plan.paths.map((own): Path => ({ plan, own, rank: rankOf(plan, own), literal: own.isExpression ? literalOf({ path: `^${own.text}`, match: 'regex' }) : own.text })),
  )
  // Of equal ones, the first in the file wins.
  const worstFirst = paths.toReversed().toSorted((a, b) => compareRanks(a.rank, b.rank))
  const entries = new Map<string, Entry>()
  const hide = (hidden: Entry, by: Entry): void => {
    // Kong knows the order of all others, so nobody misses them.
    const isEqual = compareRanks(rankOf(hidden.plan, hidden.own), rankOf(by.plan, by.own)) === 0
    if (isEqual && hidden.plan !== by.plan && !hidden.isCopy) onHidden(hidden.plan, by.plan)
  }
  const put = (entry: Entry): void => {
    const key = keyOf(entry)
    const known = entries.get(key)
    if (known !== undefined) hide(known, entry)
    entries.delete(key)
    entries.set(key, entry)
  }
  for (const path of worstFirst) {
    const own = ownEntries(path)
    const copies = [...entries.values()].flatMap((other) => copiesOver(path, own, other))
    for (const entry of [...copies, ...own]) put(entry)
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

/** Returns the rewrite of an entry for its target. */
export function rewriteOfEntry({ own, place, plan }: Entry): ReturnType<typeof rewriteOf> {
  return rewriteOf(own, place, plan.rule)
}

function ownEntries({ plan, own }: Path): readonly Entry[] {
  const places = placesOf(own, plan.rule) ?? []
  return plan.hosts.flatMap((host) => places.map((place) => entryAt({ plan, own }, place, host)))
}

function entryAt({ plan, own }: Pick<Path, 'plan' | 'own'>, place: Place, host: string): Entry {
  const { methods, headers } = plan
  const literal = literalOf(place)
  return { plan, own, place, literal, host, methods, headers, isCopy: false, priority: 0 }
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
    here.some((entry) => takesAllOf(entry, other) && beats(entry, other))
  ) {
    return []
  }
  const headers = { ...other.headers, ...plan.headers }
  return placesFor(path.own, here, other).map((place) => ({
    ...entryAt(path, place, other.host),
    methods,
    headers,
    isCopy: true,
  }))
}

/** Returns the places of paths that both take. */
function placesFor(own: KongPath, here: readonly Entry[], other: Entry): readonly Place[] {
  const isBelow = here.every(({ literal }) => other.literal.length >= literal.length)
  if (!isBelow) return here.map(({ place }) => place)
  if (!own.isExpression || other.place.match === 'regex') return [other.place]
  const narrowed = narrowedTo(own.text, other.place.path)
  return narrowed === null ? [] : [{ path: narrowed, match: 'regex' }]
}

/** Whether an entry takes all paths of another one that its route takes. */
function takesAllOf(entry: Entry, other: Entry): boolean {
  const isWhole = entry.place.match === 'prefix' && entry.place.path !== '/'
  return !isWhole || other.place.match !== 'text-prefix'
}

/** Whether `a` comes first in our table, for requests that both match. Equal ones get priorities later. */
function beats(a: Entry, b: Entry): boolean {
  if (a.literal.length !== b.literal.length) return a.literal.length > b.literal.length
  const [matchOfA, matchOfB] = [MATCHES.indexOf(a.place.match), MATCHES.indexOf(b.place.match)]
  if (matchOfA !== matchOfB) return matchOfA < matchOfB
  return conditionsOf(a) >= conditionsOf(b)
}

function conditionsOf({ methods, headers }: Pick<Entry, 'methods' | 'headers'>): number {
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
function rankOf({ rank, route }: RoutePlan, { text, isExpression }: KongPath): readonly number[] {
  const priority = isExpression ? Number(route.value['regex_priority'] ?? 0) : 0
  return [...rank, isExpression ? 1 : 0, priority, text.length]
}

function compareRanks(a: readonly number[], b: readonly number[]): number {
  for (const [at, number] of a.entries()) {
    const other = b[at] ?? 0
    if (number !== other) return number - other
  }
  return 0
}

/**
 * Narrows an expression to paths below a fixed one, segment by segment. Null: some segment cannot match, or the expression cannot be
 * split.
 */
function narrowedTo(expression: string, path: string): string | null {
  const isClosed = expression.endsWith('$')
  const whole = isClosed ? expression.slice(0, -1) : expression
  // `[^/]` is the only group of characters with a slash that people write.
  const plain = whole.replaceAll('[^/]', SEGMENT_CLASS)
  const parts = plain.split('/').map((part) => part.replaceAll(SEGMENT_CLASS, '[^/]'))
  const fixed = path.replace(/\/$/, '').split('/')
  if (/[([][^)\]]*\//.test(plain) || (isClosed && parts.length < fixed.length)) return null
  const narrowed = Array.from({ length: Math.max(parts.length, fixed.length) }, (_, at) => {
    const [part, text] = [parts[at], fixed[at]]
    if (text === undefined) return part ?? ''
    // Behind the last part of an open expression, anything may follow.
    const isOpen = !isClosed && at === parts.length - 1
    const fits = part === undefined || new RegExp(`^(?:${part})${isOpen ? '' : '$'}`).test(text)
    if (!fits) return null
    const more = at === fixed.length - 1 ? repeatedClass(part ?? '') : ''
    return `${text.replaceAll('.', '\\.')}${more}`
  })
  return narrowed.includes(null) ? null : `^${narrowed.join('/')}${isClosed ? '$' : ''}`
}

/**
 * The fixed path may end within a segment. Returns what may follow there, for a segment such as `[0-9]+` or `(?<id>[^/]+)`. Empty: the
 * segment ends there.
 */
function repeatedClass(part: string): string {
  const [, characters] = /^(?:\((?:\?P?<\w+>)?)?(\[[^\]]+\]|\\[dw]|\.)[+*]\)?$/.exec(part) ?? []
  return characters === undefined ? '' : `${characters}*`
}

function keyOf({ host, place, methods, headers }: Entry): string {
  return JSON.stringify([host, place, methods.toSorted(), headers])
}

/** Entries that differ in nothing but their conditions need numbers to keep their order. `entries` begin with the worst. */
function withPriorities(entries: readonly Entry[]): readonly Entry[] {
  const groups = Map.groupBy(entries, (entry) =>
    JSON.stringify([entry.host, entry.place, conditionsOf(entry)]),
  )
  const priorities = new Map<Entry, number>()
  for (const group of groups.values()) {
    const sorted = group.toSorted((a, b) =>
      compareRanks(rankOf(a.plan, a.own), rankOf(b.plan, b.own)),
    )
    for (const [at, entry] of sorted.entries()) priorities.set(entry, at)
  }
  return entries.map((entry) => ({ ...entry, priority: priorities.get(entry) ?? 0 }))
}

/** Leaves out entries that no request can reach, because another one on the same path takes them all. */
function withoutHidden(
  entries: readonly Entry[],
  onHidden: (hidden: Entry, by: Entry) => void,
): readonly Entry[] {
  const groups = Map.groupBy(entries, ({ host, place }) => JSON.stringify([host, place]))
  return [...groups.values()].flatMap((group) =>
    group.filter((entry) => {
      const by = group.find((other) => comesBefore(other, entry) && asksForLess(other, entry))
      if (by !== undefined) onHidden(entry, by)
      return by === undefined
    }),
  )
}

function comesBefore(a: Entry, b: Entry): boolean {
  const more = conditionsOf(a) - conditionsOf(b)
  return more > 0 || (more === 0 && a.priority > b.priority)
}

function asksForLess(wide: Entry, narrow: Entry): boolean {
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
