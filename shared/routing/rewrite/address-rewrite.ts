import type { TemplateVariable } from '../../text/value-template.ts'
import { normalPath, pathBehind } from '../match/normal-path.ts'
import type { Range, Regex } from '../compile/regex.ts'
import type { PathRewrite } from '../compile/rewrite.ts'
import { decodedPart, partOfPath, rawPathValue } from '../compile/template.ts'
import { parameterName } from '../match/query-parameters.ts'
import {
  ADDRESS_CHARS_MAX,
  encoded,
  fillParameter,
  fillPath,
  type AddressTemplate,
  type Parameter,
  type WritePart,
} from './address.ts'

/** What a route changes in the query. Names are decoded. */
type QueryEdits = {
  readonly remove: ReadonlySet<string>
  readonly replace: readonly Parameter[]
  readonly set: readonly Parameter[]
  readonly default: readonly Parameter[]
}

/** A parameter as it appears in a query. Null if it is omitted. */
type Pair = { readonly name: string; readonly text: string | null }

/** What a route rewrites for its targets, other than a path prefix. */
export type AddressRewrite = {
  /** Null: targets receive the client's method. */
  readonly method: string | null
  /** Null: the route's `rewritePath` determines the path. */
  readonly to: NewAddress | null
  readonly query: QueryEdits
  /** Longer paths are rejected, because the expression would block the worker. */
  readonly pathCharsMax: number
}

type NewAddress = AddressTemplate & {
  /** Its first match is replaced. Null: the whole path is. */
  readonly regex: Regex | null
  /** The path of the route, which has the values of `{{path.NAME}}`. */
  readonly template: string
}

/** Path and query. Unedited parts are as the client sent them. */
export type Address = { readonly path: string; readonly query: string }

/** Returns the value of a variable, percent-encoded. Null: there is none. */
export type WriteVariable = (variable: TemplateVariable) => string | null

/** Why there is no address: the path needs a value that the request does not have, or something is too long. */
export type AddressFault = 'no-value' | 'too-long'

/** Returns the address for targets, or why there is none. */
export function rewriteAddress(
  { rewritePath, rewrite }: Pick<PathRewrite, 'rewritePath'> & { readonly rewrite: AddressRewrite },
  asked: Address,
  write: WriteVariable,
): Address | AddressFault {
  const { to, query: edits, pathCharsMax } = rewrite
  if (asked.path.length > pathCharsMax) return 'too-long'
  const changed =
    to === null
      ? { path: rewritePath(asked.path), first: NO_PAIRS }
      : newAddress(to, asked.path, write)
  if (changed === null) return 'no-value'
  const { path, first } = changed
  const ofVariables: WritePart = (part) => (typeof part === 'number' ? null : write(part))
  const query = editQuery(asked.query, edits, { first, write: ofVariables })
  return path.length + query.length > ADDRESS_CHARS_MAX ? 'too-long' : { path, query }
}

const NO_PAIRS: readonly Pair[] = []

/** Returns the path and the new address's own parameters. */
function newAddress(
  { path: parts, parameters, regex, template }: NewAddress,
  path: string,
  write: WriteVariable,
): { readonly path: string; readonly first: readonly Pair[] } | null {
  const normal = normalPath(path)
  const places = regex === null ? [[0, normal.length] as const] : regex.placesOfMatch(normal)
  if (places === null) return { path, first: NO_PAIRS }
  const groupOf = (group: number): string => partOfPath(path, places[group] ?? NOWHERE)
  const middle = fillPath(parts, (part) => {
    if (typeof part === 'number') return groupOf(part)
    // In a path, these stay as the client sent them: an encoded slash is not a separator.
    if (part.name === 'path') return rawPathValue(template, path, part.of) ?? ''
    return write(part) || null
  })
  if (middle === null) return null
  const [start, end] = places[0] ?? NOWHERE
  const whole = partOfPath(path, [0, start]) + middle + pathBehind(path, end)
  const first = parameters.map((parameter) =>
    renderPair(parameter, (part) =>
      typeof part === 'number' ? encoded(decodedPart(groupOf(part))) : write(part),
    ),
  )
  return { path: whole.startsWith('/') ? whole : `/${whole}`, first }
}

/** For a group that did not participate in the match. */
const NOWHERE: Range = [0, 0]

/** Fills in the values of a parameter. It is omitted if it has variables, and all of them are empty. */
function renderPair(parameter: Parameter, write: WritePart): Pair {
  return { name: parameter.name, text: fillParameter(parameter, write) }
}

/**
 * Edits a query in this order: removes parameters, puts `first` before the rest, replaces, sets, and adds what is missing. A parameter
 * that is set takes the position of the client's first one with that name. All others stay as the client sent them.
 */
function editQuery(
  query: string,
  edits: QueryEdits,
  { first, write }: { readonly first: readonly Pair[]; readonly write: WritePart },
): string {
  const isKept = ({ name }: Pair): boolean =>
    !edits.remove.has(name) && !edits.remove.has('*') && !first.some((pair) => pair.name === name)
  let pairs: readonly Pair[] = [...first, ...pairsIn(query).filter(isKept)]
  for (const parameter of edits.replace) {
    const isThere = pairs.some(({ name }) => name === parameter.name)
    if (isThere) pairs = withSet(pairs, renderPair(parameter, write))
  }
  for (const parameter of edits.set) pairs = withSet(pairs, renderPair(parameter, write))
  for (const parameter of edits.default) {
    const isThere = pairs.some(({ name, text }) => name === parameter.name && text !== null)
    if (!isThere) pairs = [...pairs, renderPair(parameter, write)]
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
