import type { Variable } from '../../text/value-template.ts'
import { normalPath, pathBehind } from '../match/normal-path.ts'
import {
  ADDRESS_CHARS_MAX,
  encoded,
  fillPath,
  type AddressTemplate,
  type WritePart,
} from './address.ts'
import { editQuery, pairOf, type Pair, type QueryEdits } from './query-edits.ts'
import type { Range, Regex } from '../compile/regex.ts'
import type { PathRewrite } from '../compile/rewrite.ts'
import { decodedPart, partOfPath, rawPathValue } from '../compile/template.ts'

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
export type WriteVariable = (variable: Variable) => string | null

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
    pairOf(parameter, (part) =>
      typeof part === 'number' ? encoded(decodedPart(groupOf(part))) : write(part),
    ),
  )
  return { path: whole.startsWith('/') ? whole : `/${whole}`, first }
}

/** For a group that did not participate in the match. */
const NOWHERE: Range = [0, 0]
