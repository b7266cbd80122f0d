import { unreachable } from '../../../shared/assert.ts'

/**
 * A part of a regular expression. Sets take one character, in any case. `begin` and `end` are `^` and `$`. `never` matches
 * nothing at all.
 */
export type Pattern =
  | { readonly type: 'set'; readonly source: string; readonly has: (character: string) => boolean }
  | { readonly type: 'sequence'; readonly parts: readonly Pattern[] }
  | { readonly type: 'choice'; readonly options: readonly Pattern[] }
  | {
      readonly type: 'repeat'
      readonly of: Pattern
      readonly min: number
      readonly max: number
    }
  | { readonly type: 'begin' }
  | { readonly type: 'end' }
  | { readonly type: 'never' }

export const NEVER: Pattern = { type: 'never' }
export const EMPTY: Pattern = { type: 'sequence', parts: [] }
export const END: Pattern = { type: 'end' }

/**
 * Parses an expression of API Umbrella (PCRE). Null: it has something that no plain expression can say, such as a
 * lookahead, a back reference or a word boundary. `before` is then the text that every match has in front of it.
 */
export function parsePattern(
  source: string,
): { readonly pattern: Pattern } | { readonly pattern: null; readonly before: string } {
  const reader = { source, at: 0 }
  try {
    const pattern = readChoice(reader)
    if (reader.at < source.length) throw new Unsayable()
    return { pattern }
  } catch (error) {
    if (!(error instanceof Unsayable)) throw error
    return { pattern: null, before: literalBefore(source) }
  }
}

class Unsayable extends Error {}

type Reader = { readonly source: string; at: number }

function readChoice(reader: Reader): Pattern {
  const options = [readSequence(reader)]
  while (reader.source[reader.at] === '|') {
    reader.at++
    options.push(readSequence(reader))
  }
  return choiceOf(options)
}

function readSequence(reader: Reader): Pattern {
  const parts: Pattern[] = []
  for (;;) {
    const char = reader.source[reader.at]
    if (char === undefined || char === '|' || char === ')') return sequenceOf(parts)
    parts.push(readRepeated(reader, readOne(reader)))
  }
}

const QUANTIFIER = /(?:([*+?])|\{(\d+)(?:(,)(\d*))?\})([?+]?)/y

function readRepeated(reader: Reader, of: Pattern): Pattern {
  QUANTIFIER.lastIndex = reader.at
  const found = QUANTIFIER.exec(reader.source)
  if (found === null) return of
  const [all, sign, from, comma, to = '', mode] = found
  // Possessive ones match less than others.
  if (mode === '+') throw new Unsayable()
  reader.at += all.length
  if (sign !== undefined) {
    return repeatOf(of, sign === '+' ? 1 : 0, sign === '?' ? 1 : Infinity)
  }
  const min = Number(from)
  return repeatOf(of, min, comma === undefined ? min : to === '' ? Infinity : Number(to))
}

function readOne(reader: Reader): Pattern {
  const { source } = reader
  const char = source[reader.at]
  if (char === '(') return readGroup(reader)
  if (char === '^') {
    reader.at++
    return { type: 'begin' }
  }
  if (char === '$') {
    reader.at++
    return END
  }
  if (char === '*' || char === '+' || char === '?') throw new Unsayable()
  const set = /\[\^?\]?(?:\\.|[^\]\\])*\]|\\.|[^]/y
  set.lastIndex = reader.at
  const text = set.exec(source)?.[0] ?? ''
  if (/^\[(?:$|\^?\])|^\[.*\[[:.=]/.test(text)) throw new Unsayable()
  if (/^\\[a-z\d]$/i.test(text) && !/^\\[dDwWsS]$/.test(text)) throw new Unsayable()
  reader.at += text.length
  return setOf(text)
}

function readGroup(reader: Reader): Pattern {
  const start = /\((?:\?:|\?P?<[A-Za-z_]\w*>|(?!\?))/y
  start.lastIndex = reader.at
  const found = start.exec(reader.source)
  if (found === null) throw new Unsayable()
  reader.at += found[0].length
  const inside = readChoice(reader)
  if (reader.source[reader.at] !== ')') throw new Unsayable()
  reader.at++
  return inside
}

const sets = new Map<string, RegExp>()
/** An escaped character that means the same without its backslash. */
const NEEDLESS = /^\\([^\w\s\\.*+?^$|()[\]{}])$/

/** `written` is one character, an escape or a class in brackets. */
function setOf(written: string): Pattern {
  const text = NEEDLESS.exec(written)?.[1] ?? written
  let expression = sets.get(text)
  if (expression === undefined) {
    try {
      expression = new RegExp(`^${text}$`, 'i')
    } catch {
      throw new Unsayable()
    }
    sets.set(text, expression)
  }
  const known = expression
  return { type: 'set', source: text, has: (character) => known.test(character) }
}

/** The plain text after `^` with which every match begins. */
function literalBefore(source: string): string {
  if (!source.startsWith('^') || hasOuterChoice(source)) return ''
  let text = ''
  const plain = /(?:\\([^a-zA-Z\d])|([^\\()[\]{}.*+?^$|]))(?![*?{])/y
  plain.lastIndex = 1
  for (let found = plain.exec(source); found !== null; found = plain.exec(source)) {
    text += found[1] ?? found[2] ?? ''
  }
  return text
}

/** Whether a `|` may stand outside of all groups. Also true where brackets and escapes make that hard to say. */
function hasOuterChoice(source: string): boolean {
  let depth = 0
  for (const [token] of source.matchAll(/\\.|\[(?:\\.|[^\]\\])*\]|[^]/g)) {
    if (token === '(') depth++
    if (token === ')') depth--
    if (token === '|' && depth <= 0) return true
  }
  return false
}

export function sequenceOf(parts: readonly Pattern[]): Pattern {
  const flat = parts.flatMap((part) => (part.type === 'sequence' ? part.parts : [part]))
  if (flat.some(({ type }) => type === 'never')) return NEVER
  const [only] = flat
  return flat.length === 1 && only !== undefined ? only : { type: 'sequence', parts: flat }
}

export function choiceOf(options: readonly Pattern[]): Pattern {
  const flat = options.flatMap((each) => (each.type === 'choice' ? each.options : [each]))
  const byText = new Map(
    flat.filter(({ type }) => type !== 'never').map((each) => [printPattern(each), each]),
  )
  const [only] = byText.values()
  if (only === undefined) return NEVER
  return byText.size === 1 ? only : { type: 'choice', options: [...byText.values()] }
}

export function repeatOf(of: Pattern, min: number, max: number): Pattern {
  if (max === 0) return EMPTY
  if (of.type === 'never') return min === 0 ? EMPTY : NEVER
  return min === 1 && max === 1 ? of : { type: 'repeat', of, min, max }
}

/** Writes a pattern as an expression. RE2 reads it as PCRE does. */
export function printPattern(pattern: Pattern): string {
  switch (pattern.type) {
    case 'set':
      return pattern.source
    case 'sequence':
      return pattern.parts
        .map((part) => (part.type === 'choice' ? `(?:${printPattern(part)})` : printPattern(part)))
        .join('')
    case 'choice':
      return pattern.options.map(printPattern).join('|')
    case 'repeat': {
      const inner = printPattern(pattern.of)
      const isOne = pattern.of.type === 'set'
      return (isOne ? inner : `(?:${inner})`) + quantifierOf(pattern)
    }
    case 'begin':
      return '^'
    case 'end':
      return '$'
    case 'never':
      return '[^\\x00-\\x{10FFFF}]'
    default:
      return unreachable(pattern)
  }
}

function quantifierOf({ min, max }: { readonly min: number; readonly max: number }): string {
  if (max === Infinity) return min === 0 ? '*' : min === 1 ? '+' : `{${min},}`
  if (min === 0 && max === 1) return '?'
  return min === max ? `{${min}}` : `{${min},${max}}`
}
