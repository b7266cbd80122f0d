import { parameterName } from '../match/query-parameters.ts'
import { fillParameter, type Parameter, type WritePart } from './address.ts'

/** What a route changes in the query. Names are decoded. */
export type QueryEdits = {
  readonly remove: ReadonlySet<string>
  readonly replace: readonly Parameter[]
  readonly set: readonly Parameter[]
  readonly default: readonly Parameter[]
}

/** A parameter as it appears in a query. Null if it is omitted. */
export type Pair = { readonly name: string; readonly text: string | null }

/** Fills in the values of a parameter. It is omitted if it has variables, and all of them are empty. */
export function pairOf(parameter: Parameter, write: WritePart): Pair {
  return { name: parameter.name, text: fillParameter(parameter, write) }
}

/**
 * Edits a query in this order: removes parameters, puts `first` before the rest, replaces, sets, and adds what is missing. A parameter
 * that is set takes the position of the client's first one with that name. All others stay as the client sent them.
 */
export function editQuery(
  query: string,
  edits: QueryEdits,
  { first, write }: { readonly first: readonly Pair[]; readonly write: WritePart },
): string {
  const isKept = ({ name }: Pair): boolean =>
    !edits.remove.has(name) && !edits.remove.has('*') && !first.some((pair) => pair.name === name)
  let pairs: readonly Pair[] = [...first, ...pairsIn(query).filter(isKept)]
  for (const parameter of edits.replace) {
    const isThere = pairs.some(({ name }) => name === parameter.name)
    if (isThere) pairs = withSet(pairs, pairOf(parameter, write))
  }
  for (const parameter of edits.set) pairs = withSet(pairs, pairOf(parameter, write))
  for (const parameter of edits.default) {
    const isThere = pairs.some(({ name, text }) => name === parameter.name && text !== null)
    if (!isThere) pairs = [...pairs, pairOf(parameter, write)]
  }
  return pairs.flatMap(({ text }) => text ?? []).join('&')
}

function pairsIn(query: string): readonly Pair[] {
  if (query === '') return []
  return query.split('&').map((text) => ({ name: parameterName(text), text }))
}

function withSet(pairs: readonly Pair[], by: Pair): readonly Pair[] {
  const at = pairs.findIndex(({ name }) => name === by.name)
  if (at < 0) return [...pairs, by]
  return pairs.flatMap((pair, i) => {
    if (i === at) return by
    return pair.name === by.name ? [] : pair
  })
}
