import { RE2JS } from 're2js'
import { compileRegex, type Regex } from '../routing/compile/regex.ts'
import { sizeOfRegex } from '../routing/compile/regex-size.ts'
import type { Run } from './run.ts'
import { simplified } from './simple-pattern.ts'
import { hasChars } from './text-length.ts'

/** A pattern of a schema. Matching takes linear time for every text. */
type Pattern = {
  /** With repetitions written out. */
  readonly size: number
  readonly test: (text: string, run: Run) => boolean
}

export type CompiledPattern =
  | { readonly ok: true; readonly pattern: Pattern }
  | { readonly ok: false; readonly reason: string }

/**
 * Compiles a regular expression in the syntax of JavaScript (JSON Schema, Core 6.4) for RE2. Some that RE2 does not know
 * become several simpler conditions: see `simplified`.
 */
export function compilePattern(source: string): CompiledPattern {
  const { charsMin, charsMax, conditions } = simplified(source)
  const parts: { readonly matches: (text: string) => boolean; readonly isWanted: boolean }[] = []
  let size = 0
  for (const { source: part, isWanted } of conditions) {
    const compiled = compileRegex(withUnicodeSpaces(translated(part)))
    if (!compiled.ok) return { ok: false, reason: reasonFor(source, compiled.reason) }
    size += sizeOfRegex(part)
    parts.push({ matches: renewing(compiled.regex), isWanted })
  }
  const test = (text: string, run: Run): boolean => {
    run.spendOnMatch(size, text.length)
    if (charsMin > 0 && !hasChars(text, charsMin)) return false
    if (charsMax !== null && hasChars(text, charsMax + 1)) return false
    return parts.every(({ matches, isWanted }) => matches(text) === isWanted)
  }
  return { ok: true, pattern: { size, test } }
}

/** Compiles an expression again if its last match was cut off by force: the state of its automaton could be half written. */
function renewing(first: Regex): (text: string) => boolean {
  let regex = first
  let isMatching = false
  return (text) => {
    if (isMatching) {
      const again = compileRegex(first.source)
      if (again.ok) regex = again.regex
    }
    isMatching = true
    const matches = regex.test(text)
    isMatching = false
    return matches
  }
}

function translated(source: string): string {
  try {
    return RE2JS.translateRegExp(source)
  } catch {
    return source
  }
}

/** `\s` and `\S` of JavaScript. Each ends with a range, so that a hyphen after it is literal. */
const SPACES = String.raw`\t-\r \x{a0}\x{1680}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}\x{2000}-\x{200a}`
const NON_SPACES =
  String.raw`\x00-\x08\x0e-\x1f!-\x{9f}\x{a1}-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e}` +
  String.raw`\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff}`

/** In RE2, `\s` matches only ASCII spaces. */
function withUnicodeSpaces(source: string): string {
  let isInClass = false
  return source.replaceAll(/\\[^]|\[:\^?[a-z]+:\]|[[\]]/g, (token) => {
    if (token === '[' || token === ']') isInClass = token === '['
    if (token !== '\\s' && token !== '\\S') return token
    const ranges = token === '\\s' ? SPACES : NON_SPACES
    return isInClass ? ranges : `[${ranges}]`
  })
}

function reasonFor(source: string, reason: string): string {
  if (!/\(\?<?[=!]/.test(source)) return reason
  return 'has a lookahead or lookbehind that RE2 does not know: it works only right behind ^ or before $'
}
