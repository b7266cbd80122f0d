import { RE2JS } from 're2js'
import {
  compileRegex,
  parseRegex,
  sizeOfRegex,
  formatRegex,
  tokenizeRegex,
  type Regex,
  type RegexTerm,
} from 'raftway/content'
import { nativePattern, type NativePattern } from './native-pattern.ts'
import { LIGHT_STEP, type ValidationRun } from './run.ts'

/** Total size of the regular expressions in the schemas of one plugin. @limit Request validation */
const SCHEMA_REGEX_SIZE_MAX = 20_000
/** The minimum that a pattern counts, because even a short one takes time to compile. */
const SIZE_MIN = 20
/** Analyzing and compiling a pattern for the native engine takes as long as this many short matches on RE2. */
const NATIVE_AFTER_USES = 200
/** The native engine keeps a stack entry for each repetition, and its stack is limited. */
const NATIVE_WORK_MAX = 4_000_000

/** A pattern of a schema. Matching takes linear time for every text. */
export type Pattern = {
  readonly source: string
  /** With repetitions written out. */
  readonly size: number
  readonly test: (text: string, run: ValidationRun) => boolean
  /** Whether it is certain that no matching text contains a comma. */
  readonly excludesComma: () => boolean
}

type CompiledPattern =
  | { readonly ok: true; readonly pattern: Pattern }
  | { readonly ok: false; readonly reason: string }

/** Compiles the regular expressions of schemas, each once, up to a total size. */
export class PatternSet {
  readonly #patterns = new Map<string, CompiledPattern>()
  #size = 0

  of(source: string, flags = ''): CompiledPattern {
    const key = `${flags}/${source}`
    let compiled = this.#patterns.get(key)
    if (compiled !== undefined) return compiled
    const bound = `${SCHEMA_REGEX_SIZE_MAX} (SCHEMA_REGEX_SIZE_MAX)`
    const reason = `makes the patterns of all schemas larger than ${bound} characters`
    compiled =
      this.#size > SCHEMA_REGEX_SIZE_MAX ? { ok: false, reason } : compilePattern(source, flags)
    this.#size += Math.max(SIZE_MIN, compiled.ok ? compiled.pattern.size : 0)
    this.#patterns.set(key, compiled)
    return compiled
  }
}

/**
 * Compiles a regular expression in the syntax of JavaScript (JSON Schema, Core 6.4) for RE2. Some that RE2 does not support become
 * several simpler conditions: see `simplified`. `flags` may contain `i` and `s`.
 */
export function compilePattern(source: string, flags = ''): CompiledPattern {
  const { charsMin, charsMax, conditions } = simplified(source)
  const parts: { readonly matches: (text: string) => boolean; readonly isWanted: boolean }[] = []
  let size = 0
  for (const { source: part, isWanted } of conditions) {
    const compiled = compileRegex((flags && `(?${flags})`) + withUnicodeSpaces(translated(part)))
    if (!compiled.ok) return { ok: false, reason: reasonFor(part, compiled.reason) }
    size += sizeOfRegex(part)
    parts.push({ matches: renewing(compiled.regex), isWanted })
  }
  const matchesParts = (text: string): boolean =>
    parts.every(({ matches, isWanted }) => matches(text) === isWanted)
  let uses = 0
  let analysis: NativePattern | null | undefined = flags === '' ? undefined : null
  const analyzed = (): NativePattern | null =>
    analysis === undefined ? (analysis = nativePattern(source)) : analysis
  const test = (text: string, run: ValidationRun): boolean => {
    const native =
      analysis ?? ((uses += 1 + (text.length >> 4)) < NATIVE_AFTER_USES ? null : analyzed())
    const work = text.length * (native?.width ?? 0)
    if (native !== null && work <= NATIVE_WORK_MAX) {
      run.spend(2 * LIGHT_STEP + work / 64)
      return native.regex.test(text)
    }
    if (!hasChars(text, charsMin, run) || hasChars(text, charsMax + 1, run)) return false
    run.spend(2 + (text.length >> 7))
    return run.matching.test(matchesParts, size, text)
  }
  const excludesComma = (): boolean => analyzed()?.excludesComma === true
  return { ok: true, pattern: { source, size, test, excludesComma } }
}

/** Whether a text has at least `count` code points. */
export function hasChars(text: string, count: number, run: ValidationRun): boolean {
  if (text.length < count) return false
  if (text.length >= 2 * count) return true
  run.spend(text.length >> 4)
  let chars = 0
  for (let at = 0; at < text.length; chars++) at += (text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1
  return chars >= count
}

type Condition = { readonly source: string; readonly isWanted: boolean }

/** Conditions on a text and its length that together are equivalent to one expression. */
type SimplifiedPattern = {
  readonly conditions: readonly Condition[]
  readonly charsMin: number
  readonly charsMax: number
}

/**
 * Rewrites what RE2 does not support, or what would be large there. Lookaheads at the start become separate conditions:
 * `^(?=.*[0-9])(?=.*[A-Z]).{8,}$`. So does a lookbehind at the end: `(?<!-)$`. `^[a-z]{1,4096}$` becomes `^[a-z]*$` with a length.
 */
function simplified(given: string): SimplifiedPattern {
  // Without an anchor at the end, the fewest repetitions are enough.
  const source = given.replace(/\{(\d+),\d+\}$/, '{$1}')
  const [only = [], ...others] = source.length > SCHEMA_REGEX_SIZE_MAX ? [] : parseRegex(source)
  const whole = { conditions: [{ source, isWanted: true }], charsMin: 0, charsMax: Infinity }
  if (only.length === 0 || others.length > 0) return whole
  const terms = [...only]
  const conditions: Condition[] = []
  const takeLookaround = (at: number, opener: RegExp, before: string, after: string): boolean => {
    const term = terms.at(at)
    if (term?.type !== 'group' || !term.isClosed || !opener.test(term.opener)) return false
    const inner = term.source.slice(term.opener.length, -1)
    conditions.push({
      source: `${before}(?:${inner})${after}`,
      isWanted: term.opener.endsWith('='),
    })
    terms.splice(at, 1)
    return true
  }
  const [hasStart, hasEnd] = [terms[0]?.source === '^', terms.at(-1)?.source === '$']
  if (hasStart) while (takeLookaround(1, /^\(\?[=!]/, '^', ''));
  if (hasEnd) takeLookaround(-2, /^\(\?<[=!]/, '', '$')
  const [fixed, last] = [terms.slice(1, -2), terms.at(-2)]
  const isCounted = last?.type === 'repeat' && /,\d*\}$/.test(last.source)
  if (!hasStart || !hasEnd || !isCounted || ![...fixed, last.of].every(isOneCharacter))
    return { ...whole, conditions: [...conditions, { source: formatRegex(terms), isWanted: true }] }
  conditions.push({ source: `^${formatRegex(fixed)}${last.of.source}*$`, isWanted: true })
  return { conditions, charsMin: fixed.length + last.min, charsMax: fixed.length + last.max }
}

function isOneCharacter({ type, source }: RegexTerm): boolean {
  if (type === 'escape') return !/^\\(?:[\dbBkc]|[ux]$|u[dD][89a-fA-F])/.test(source)
  return type === 'literal' || type === 'class' || type === 'any'
}

/** Recompiles an expression if its last match was forcibly terminated, because its automaton may be in an inconsistent state. */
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

/** Names of Unicode's properties in JavaScript → in RE2. */
const PROPERTIES: ReadonlyMap<string, string> = new Map([
  ['Letter', 'L'],
  ['Lowercase_Letter', 'Ll'],
  ['Uppercase_Letter', 'Lu'],
  ['Mark', 'M'],
  ['Number', 'N'],
  ['Decimal_Number', 'Nd'],
  ['digit', 'Nd'],
  ['Punctuation', 'P'],
  ['punct', 'P'],
  ['Symbol', 'S'],
  ['Separator', 'Z'],
  ['Other', 'C'],
])

function translated(given: string): string {
  const source = given.replaceAll(
    /\\([pP])\{(?:gc=|sc=|Script=|General_Category=|Is)?(\w+)\}/g,
    (_, letter: string, name: string) => `\\${letter}{${PROPERTIES.get(name) ?? name}}`,
  )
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
  const texts = Array.from(tokenizeRegex(source), ({ type, source: text }) =>
    text.replaceAll(/\\[^]/g, (escape) => {
      if (escape !== '\\s' && escape !== '\\S') return escape
      const ranges = escape === '\\s' ? SPACES : NON_SPACES
      return type === 'class' ? ranges : `[${ranges}]`
    }),
  )
  return texts.join('')
}

function reasonFor(source: string, reason: string): string {
  if (!/\(\?<?[=!]/.test(source)) return reason
  return 'has a lookahead or lookbehind that RE2 does not support: it works only directly after ^ or before $'
}
