import type { RouteSpec } from '#shared/definitions/api.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { both, UnsupportedError, countConditions, type Conditions } from '../conditions.ts'
import { asRegExp, below, literalPrefix, type Expression } from '../../parts/expression.ts'
import { same } from '../../parts/values.ts'

// nginx uses the first matching expression. In Raftway the route with the longest literal prefix wins, then expressions before
// prefixes, then the number of conditions, then `priority`. These functions express nginx's order in those terms.

/** The conditions of a route, other than its path. */
type RouteConditions = Omit<Conditions, 'path'>

/** One item of a list in which the first match wins. */
export type Item<T> = {
  /** Null: every path. */
  readonly path: Expression | null
  readonly conditions: RouteConditions
  readonly value: T
  readonly place: string
}

/** The matching fields of a route, without its behavior. */
type RouteMatch = Pick<RouteSpec, 'path' | 'match' | 'methods' | 'headers' | 'query' | 'priority'>

export type Placement<T> = { readonly spot: RouteMatch; readonly value: T }

type Entry<T> = {
  readonly index: number
  /** Null: every path that begins with the text. */
  readonly source: string | null
  readonly item: Item<T>
}

const GROUPS_MAX = 200

/**
 * Places a list for the paths that begin with `text`. `isOurs` says whether paths with a longer prefix still belong here, and not to
 * another list.
 */
export function place<T>(
  text: string,
  items: readonly Item<T>[],
  isOurs: (longer: string) => boolean,
): readonly Placement<T>[] {
  /** Keyed by the literal prefix of the route's paths. */
  const groups = new Map<string, Entry<T>[]>([[text, []]])
  const add = (index: number, at: string): void => {
    const item = items[index]
    if (item === undefined) return
    const source = item.path === null ? null : sourceBelow(item.path, at)
    if (source === undefined) return
    const literal = source === null ? at : commonPrefix(source, at)
    if (!isOurs(literal)) return
    const group = groups.get(literal) ?? []
    groups.set(literal, group)
    if (!group.some((entry) => entry.index === index)) group.push({ index, source, item })
  }
  for (const index of items.keys()) add(index, text)
  // A route with a longer literal would win over earlier items, so those are repeated there. New groups are visited as well.
  for (const [longer, group] of groups) {
    if (groups.size > GROUPS_MAX)
      throw new UnsupportedError(items[0]?.place ?? '', 'has too many expressions')
    if (longer === text) continue
    const last = Math.max(...group.map(({ index }) => index))
    for (let index = 0; index < last; index++) add(index, longer)
  }
  return [...groups].flatMap(([at, group]) => placeGroup(at, group))
}

/** Places a list for a single path. */
export function placeExact<T>(path: string, items: readonly Item<T>[]): readonly Placement<T>[] {
  const fitting = items.filter(
    (item) => item.path === null || asRegExp(item.path)?.test(path) !== false,
  )
  const entries = fitting.map((item, index): Entry<T> => ({ index, source: null, item }))
  return arranged(entries, () => ({ path, match: 'exact' }))
}

/** Undefined: there are no such paths. Null: it matches all of them. */
function sourceBelow(path: Expression, text: string): string | null | undefined {
  const found = below(path, text)
  if (found.takes === 'some') return found.source
  return found.takes === 'all' ? null : undefined
}

function commonPrefix(source: string, text: string): string {
  const literal = literalPrefix(source) ?? ''
  return literal.length > text.length ? literal : text
}

function placeGroup<T>(text: string, group: readonly Entry<T>[]): readonly Placement<T>[] {
  const ordered = group.toSorted((a, b) => a.index - b.index)
  const lastExpression = ordered.findLastIndex(({ source }) => source !== null)
  const expressions = ordered.slice(0, lastExpression + 1)
  const prefixes = ordered.slice(lastExpression + 1)
  // Items after an unconditional prefix are unreachable.
  const end = prefixes.findIndex(({ item }) => countConditions(item.conditions) === 0)
  return [
    ...arranged(expressions, ({ source }) => ({
      path: source ?? `^${quoteRegex(text)}`,
      match: 'regex',
    })),
    ...arranged(end < 0 ? prefixes : prefixes.slice(0, end + 1), () =>
      text === '' ? { path: '/' } : { path: text, match: 'text-prefix' },
    ),
  ]
}

const ARRANGED_MAX = 500

/** Preserves the list order among routes with the same literal, using copies with more conditions and `priority`. */
function arranged<T>(
  entries: readonly Entry<T>[],
  pathOf: (entry: Entry<T>) => Pick<RouteMatch, 'path' | 'match'>,
): readonly Placement<T>[] {
  let list = entries.map((entry) => ({ entry, conditions: entry.item.conditions }))
  for (let isOrdered = false; !isOrdered;) {
    isOrdered = true
    for (const [at, later] of list.entries()) {
      const copies = list.slice(0, at).flatMap(({ entry, conditions }) => {
        if (countConditions(conditions) >= countConditions(later.conditions)) return []
        const shared = both(conditions, later.conditions, entry.item.place)
        const isThere = list.some(
          (other) => other.entry === entry && same(other.conditions, shared),
        )
        return shared === null || isThere ? [] : [{ entry, conditions: shared }]
      })
      if (copies.length === 0) continue
      list = [...list.slice(0, at), ...copies, ...list.slice(at)]
      isOrdered = false
      break
    }
    if (list.length > ARRANGED_MAX)
      throw new UnsupportedError(entries[0]?.item.place ?? '', 'has too many conditions')
  }
  return list.map(({ entry, conditions }, at) => {
    const rivals = list.slice(at + 1).filter((other) => isRival(conditions, other.conditions))
    const priority = rivals.length === 0 ? {} : { priority: rivals.length }
    return { spot: { ...pathOf(entry), ...conditions, ...priority }, value: entry.item.value }
  })
}

/** Whether only `priority` decides between two routes that can match the same request. */
function isRival(a: Conditions, b: Conditions): boolean {
  if (countConditions(a) !== countConditions(b)) return false
  try {
    return both(withHead(a), withHead(b), '') !== null
  } catch {
    return true
  }
}

/** A GET route also matches HEAD. */
function withHead(conditions: Conditions): Conditions {
  const { methods } = conditions
  return methods?.includes('GET') === true
    ? { ...conditions, methods: [...methods, 'HEAD'] }
    : conditions
}
