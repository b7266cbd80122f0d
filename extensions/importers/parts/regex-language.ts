// Computes with the set of texts that a regular expression matches. Other gateways try expressions in order, whereas here the
// longest literal prefix wins. So importers repeat an expression below each prefix, using its Brzozowski derivative.
import { unreachable } from '#shared/base/assert.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'

/** A simplified expression. A set matches one character. `start` and `end` are `^` and `$`. `never` matches no text. */
export type Pattern =
  | { readonly type: 'never' | 'start' | 'end' }
  | { readonly type: 'set'; readonly source: string; readonly has: (character: string) => boolean }
  | { readonly type: 'sequence'; readonly parts: readonly Pattern[] }
  | { readonly type: 'choice'; readonly options: readonly Pattern[] }
  | { readonly type: 'repeat'; readonly of: Pattern; readonly min: number; readonly max: number }

export const NEVER: Pattern = { type: 'never' }
export const END: Pattern = { type: 'end' }
/** Matches the empty string. */
export const EMPTY: Pattern = { type: 'sequence', parts: [] }
/** `.` */
export const ANY: Pattern = { type: 'set', source: '.', has: () => true }
/** `.*` */
export const ANYTHING: Pattern = { type: 'repeat', of: ANY, min: 0, max: Infinity }

const WORDS_MAX = 64

/** Whether a pattern is EMPTY. */
export function isEmpty(pattern: Pattern): boolean {
  return pattern.type === 'sequence' && pattern.parts.length === 0
}

/** Concatenates patterns. */
export function sequence(parts: readonly Pattern[]): Pattern {
  const flat = parts.flatMap((part) => (part.type === 'sequence' ? part.parts : [part]))
  if (flat.some(({ type }) => type === 'never')) return NEVER
  const [only] = flat
  return flat.length === 1 && only !== undefined ? only : { type: 'sequence', parts: flat }
}

/** Returns the union of patterns, without duplicates. */
export function choice(options: readonly Pattern[]): Pattern {
  const flat = options.flatMap((each) => (each.type === 'choice' ? each.options : [each]))
  const byText = new Map(
    flat.filter(({ type }) => type !== 'never').map((each) => [printPattern(each), each]),
  )
  const [only = NEVER] = byText.values()
  return byText.size <= 1 ? only : { type: 'choice', options: [...byText.values()] }
}

/** Repeats a pattern. */
export function repetition(of: Pattern, min: number, max: number): Pattern {
  if (max === 0) return EMPTY
  if (of.type === 'never') return min === 0 ? EMPTY : NEVER
  return min === 1 && max === 1 ? of : { type: 'repeat', of, min, max }
}

/** Returns what must follow a character in the texts that begin with it. `isStart`: it is the first character of the text. */
export function derivative(pattern: Pattern, character: string, isStart: boolean): Pattern {
  const after = (part: Pattern, rest: Pattern): Pattern =>
    sequence([derivative(part, character, isStart), withoutStart(rest)])
  switch (pattern.type) {
    case 'set':
      return pattern.has(character) ? EMPTY : NEVER
    case 'choice':
      return choice(pattern.options.map((each) => after(each, EMPTY)))
    case 'repeat':
      return after(
        pattern.of,
        repetition(pattern.of, Math.max(0, pattern.min - 1), pattern.max - 1),
      )
    case 'sequence': {
      const [first = NEVER, ...others] = pattern.parts
      const consumed = after(first, sequence(others))
      if (!isNullable(first, isStart)) return consumed
      return choice([consumed, after(sequence(others), EMPTY)])
    }
    default:
      return NEVER
  }
}

/** Whether a pattern matches the empty string while more text follows. */
export function isNullable(pattern: Pattern, isStart: boolean): boolean {
  switch (pattern.type) {
    case 'sequence':
      return pattern.parts.every((part) => isNullable(part, isStart))
    case 'choice':
      return pattern.options.some((each) => isNullable(each, isStart))
    case 'repeat':
      return pattern.min === 0 || isNullable(pattern.of, isStart)
    default:
      return pattern.type === 'start' && isStart
  }
}

/** Returns a pattern in which the sets and anchors that `isRemoved` selects never match. */
export function withoutLeaves(pattern: Pattern, isRemoved: (leaf: Pattern) => boolean): Pattern {
  const within = (part: Pattern): Pattern => withoutLeaves(part, isRemoved)
  switch (pattern.type) {
    case 'sequence':
      return sequence(pattern.parts.map(within))
    case 'choice':
      return choice(pattern.options.map(within))
    case 'repeat':
      return repetition(within(pattern.of), pattern.min, pattern.max)
    default:
      return isRemoved(pattern) ? NEVER : pattern
  }
}

/** After the first character, `^` never matches. */
export function withoutStart(pattern: Pattern): Pattern {
  return withoutLeaves(pattern, ({ type }) => type === 'start')
}

/** Writes a pattern as an expression that means the same in RE2 and PCRE. */
export function printPattern(pattern: Pattern): string {
  const grouped = (part: Pattern): string => `(?:${printPattern(part)})`
  switch (pattern.type) {
    case 'never':
      return '[^\\x00-\\x{10FFFF}]'
    case 'start':
      return '^'
    case 'end':
      return '$'
    case 'set':
      return pattern.source
    case 'choice': {
      const texts = pattern.options.filter((each) => !isEmpty(each)).map(printPattern)
      return pattern.options.some(isEmpty) ? `(?:${texts.join('|')})?` : texts.join('|')
    }
    case 'repeat':
      return (pattern.of.type === 'set' ? pattern.of.source : grouped(pattern.of)) + times(pattern)
    case 'sequence':
      return pattern.parts
        .map((part) =>
          part.type === 'choice' && !part.options.some(isEmpty)
            ? grouped(part)
            : printPattern(part),
        )
        .join('')
    default:
      return unreachable(pattern)
  }
}

function times({ min, max }: { readonly min: number; readonly max: number }): string {
  if (max === Infinity) return min === 0 ? '*' : min === 1 ? '+' : `{${min},}`
  if (min === 0 && max === 1) return '?'
  return min === max ? `{${min}}` : `{${min},${max}}`
}

/** Lists the texts that a pattern such as `api|admin` matches. Null if there are more than WORDS_MAX. */
export function listMatches(pattern: Pattern): readonly string[] | null {
  const bounded = (words: readonly string[]): readonly string[] | null =>
    words.length <= WORDS_MAX ? words : null
  switch (pattern.type) {
    case 'set': {
      const plain = pattern.source.replace(/^\\(?=\W)/, '')
      return plain.length === 1 ? [plain] : null
    }
    case 'choice': {
      const all = pattern.options.map(listMatches)
      return all.every((words) => words !== null) ? bounded(all.flat()) : null
    }
    case 'repeat': {
      const words = pattern.max > 1 ? null : listMatches(pattern.of)
      return words && ['', ...words]
    }
    case 'sequence':
      return pattern.parts
        .map(listMatches)
        .reduce(
          (starts, ends) =>
            starts && ends && bounded(starts.flatMap((start) => ends.map((end) => start + end))),
          [''],
        )
    default:
      return null
  }
}

/** Returns a pattern for the texts that begin with none of the words. */
export function notBeginningWith(words: readonly string[]): Pattern {
  if (words.includes('')) return NEVER
  const byFirst = Map.groupBy(words, (word) => word.charAt(0))
  const list = [...byFirst.keys()].join('').replaceAll(/[\]\\^-]/g, '\\$&')
  const other: Pattern = { type: 'set', source: `[^${list}]`, has: (each) => !byFirst.has(each) }
  const longer = [...byFirst].map(([first, group]) =>
    sequence([
      { type: 'set', source: quoteRegex(first), has: (each) => each === first },
      notBeginningWith(group.map((word) => word.slice(1))),
    ]),
  )
  return choice([END, other, ...longer])
}
