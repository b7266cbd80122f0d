// A `map` compares several variables at once by joining them: `"$request_method:$http_accept"` with the key `~^POST:`. Routes compare
// one at a time, so the key is split at the same separator.
import { parseRegex, formatRegex, type RegexTerm } from '#shared/text/regex-syntax.ts'

/** A text, or a variable. */
type Part = string | { readonly variable: string }

/** What one part of the joined value must equal, or match if the key is an expression. */
type PartKey = { readonly part: Part; readonly key: string }

/**
 * Splits a key into alternatives, each a list of keys that must all hold. Null: it cannot be split. Values that contain the separator
 * themselves, other than the last one, may be compared differently.
 */
export function splitKey(
  value: readonly Part[],
  key: string,
  type: 'text' | 'expression',
): readonly (readonly PartKey[])[] | null {
  const joined = joinedBy(value)
  if (joined === null) return null
  const { parts, separator } = joined
  if (type === 'expression') {
    const all = parseRegex(key).map((terms) => splitTerms(terms, parts, separator))
    return all.includes(null) ? null : all.flatMap((each) => each ?? [])
  }
  const pieces = key.split(separator)
  if (pieces.length < parts.length) return []
  const last = pieces.splice(parts.length - 1).join(separator)
  return [parts.map((part, at) => ({ part, key: pieces[at] ?? last }))]
}

/** Finds the character that separates all variables from each other and from fixed text. */
function joinedBy(
  value: readonly Part[],
): { readonly parts: Part[]; readonly separator: string } | null {
  const texts = value.filter((part) => typeof part === 'string').join('')
  for (const separator of new Set(texts.match(/[^A-Za-z\d]/g))) {
    const fields: Part[][] = [[]]
    for (const part of value) {
      const [first = '', ...others] = typeof part === 'string' ? part.split(separator) : [part]
      if (first !== '') fields.at(-1)?.push(first)
      fields.push(...others.map((text) => (text === '' ? [] : [text])))
    }
    if (fields.every(({ length }) => length <= 1))
      return { parts: fields.map(([part = '']) => part), separator }
  }
  return null
}

function splitTerms(
  terms: readonly RegexTerm[],
  parts: readonly Part[],
  separator: string,
): PartKey[][] | null {
  const isSeparator = ({ type, source }: RegexTerm): boolean =>
    (type === 'literal' || type === 'escape') && source.replace(/^\\(?=\W)/, '') === separator
  const pieces: RegexTerm[][] = [[]]
  for (const term of terms) {
    if (isSeparator(term) && pieces.length < parts.length) pieces.push([])
    else pieces.at(-1)?.push(term)
  }
  const keys = pieces.map(
    (piece, at) => `${at > 0 ? '^' : ''}${formatRegex(piece)}${at < pieces.length - 1 ? '$' : ''}`,
  )
  const paired = parts.slice(0, keys.length).map((part, at) => ({ part, key: keys[at] ?? '' }))
  // The last variable may contain the separator. A wildcard in an earlier piece could then reach into it.
  const isLastOpen = /^\^(?:\.\*\$?)?$/.test(keys.at(-1) ?? '')
  const mayCross = (term: RegexTerm): boolean => {
    if (term.type === 'group') return term.alternatives.flat().some(mayCross)
    if (term.type === 'repeat') return mayCross(term.of)
    return term.type !== 'anchor' && (isSeparator(term) || matches(term.source, separator))
  }
  const isComplete = pieces.length === parts.length
  if (
    pieces
      .slice(0, isComplete ? -1 : undefined)
      .flat()
      .some(mayCross) &&
    !(isComplete && isLastOpen)
  )
    return null
  if (isComplete) return [paired.filter(({ key }) => key !== '^' && key !== '$')]
  if (keys.at(-1)?.endsWith('$') === true) return null
  if (terms[0]?.source === '^') return [paired.filter(({ key }) => key !== '^')]
  return keys.length === 1 ? parts.map((part) => [{ part, key: keys[0] ?? '' }]) : null
}

function matches(source: string, character: string): boolean {
  try {
    return new RegExp(`^${source}$`).test(character)
  } catch {
    return true
  }
}
