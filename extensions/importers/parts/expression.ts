import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import {
  parseRegex,
  formatRegex,
  type Alternatives,
  type Group,
  type RegexTerm,
} from '#shared/text/regex-syntax.ts'
import {
  ANY,
  ANYTHING,
  choice,
  derivative,
  EMPTY,
  END,
  isEmpty,
  isNullable,
  notBeginningWith,
  printPattern,
  repetition,
  sequence,
  listMatches,
  type Pattern,
} from './regex-language.ts'

/** A PCRE expression of another gateway. */
export type Expression = {
  /** In RE2 syntax, with `(?i)` where letter case does not matter. */
  readonly source: string
  readonly ignoresCase: boolean
  /** False if RE2 has no equivalent. `source` and `pattern` then match more texts, never fewer. */
  readonly isExact: boolean
  readonly pattern: Pattern
  /** Names of its groups by number, from 1. */
  readonly groups: readonly (string | null)[]
}

/** Parses an expression. Never fails: a malformed one matches every text, and is not exact. */
export function parseExpression(source: string, ignoresCase: boolean): Expression {
  const hasFlag = source.startsWith('(?i)')
  const translator = new Translator(ignoresCase || hasFlag)
  const whole = translator.alternatives(parseRegex(hasFlag ? source.slice(4) : source))
  const pattern = translator.isMalformed ? ANYTHING : whole.pattern
  const isExact = translator.isExact && !translator.isMalformed
  const text = isExact ? whole.text : printPattern(pattern) || '.*'
  return {
    source: translator.ignoresCase ? `(?i)${text}` : text,
    ignoresCase: translator.ignoresCase,
    isExact,
    pattern,
    groups: translator.groups,
  }
}

/** Which paths with a given prefix an expression matches. */
export type Below =
  | { readonly takes: 'none' | 'all' }
  /** `source` matches exactly those paths. */
  | { readonly takes: 'some'; readonly source: string }

/** Returns which of the paths that start with `text` an expression matches. */
export function below(expression: Expression, text: string): Below {
  let pattern = sequence([ANYTHING, expression.pattern, ANYTHING])
  for (const [at, character] of Array.from(text).entries())
    pattern = derivative(pattern, character, at === 0)
  // Whatever follows a match does not matter.
  pattern = withoutRest(pattern)
  if (pattern.type === 'never') return { takes: 'none' }
  if (isNullable(pattern, text === '')) return { takes: 'all' }
  if (text === '') return { takes: 'some', source: expression.source }
  const rest = printPattern(pattern)
  const flag = expression.ignoresCase ? 'i' : ''
  const isPlain = flag === '' && pattern.type !== 'choice'
  return { takes: 'some', source: `^${quoteRegex(text)}${isPlain ? rest : `(?${flag}:${rest})`}` }
}

/** Drops `.*` and `.*$` at the end. */
function withoutRest(pattern: Pattern): Pattern {
  if (pattern.type === 'choice') return choice(pattern.options.map(withoutRest))
  if (pattern.type !== 'sequence') return printPattern(pattern) === '.*' ? EMPTY : pattern
  return pattern.parts.reduceRight((rest, part) => {
    if (isEmpty(rest)) return withoutRest(part)
    return rest.type === 'end' && isEmpty(withoutRest(part)) ? EMPTY : sequence([part, rest])
  }, EMPTY)
}

/** A part of an expression, and its text in RE2 syntax. */
type TranslatedPart = { readonly pattern: Pattern; readonly text: string }

/** Translates a syntax tree from PCRE to RE2. */
class Translator {
  readonly ignoresCase: boolean
  readonly groups: (string | null)[] = []
  isExact = true
  isMalformed = false

  constructor(ignoresCase: boolean) {
    this.ignoresCase = ignoresCase
  }

  alternatives(alternatives: Alternatives): TranslatedPart {
    const options = alternatives.map((terms, at) =>
      this.#sequence(terms, at === alternatives.length - 1 ? 'last' : 'inner'),
    )
    return {
      pattern: choice(options.map(({ pattern }) => pattern)),
      text: options.map(({ text }) => text).join('|'),
    }
  }

  #sequence(terms: readonly RegexTerm[], position: 'last' | 'inner'): TranslatedPart {
    // A negative lookahead has an equivalent if nothing but `.*` follows it.
    const at = terms.findLastIndex((term) => term.type === 'group' && term.opener === '(?!')
    const [lookahead, rest] = [terms[at], formatRegex(terms.slice(at + 1))]
    const isFinal = position === 'last' && /^(?:(?:\.\*|\(\.\*\))\$?)?$/.test(rest)
    const inner = isFinal && lookahead?.type === 'group' ? lookahead.alternatives : null
    const words = inner && listMatches(new Translator(false).alternatives(inner).pattern)
    const parts = (words === null ? terms : terms.slice(0, at + 1)).map((term) =>
      this.#term(term, term === lookahead && !rest.includes('(') ? words : null),
    )
    return {
      pattern: sequence(parts.map(({ pattern }) => pattern)),
      text: parts.map(({ text }) => text).join(''),
    }
  }

  /** `excluded`: the words of a negative lookahead that has an equivalent. */
  #term(term: RegexTerm, excluded: readonly string[] | null = null): TranslatedPart {
    const { source: text } = term
    switch (term.type) {
      case 'group':
        return this.#group(term, excluded)
      case 'repeat': {
        const of = this.#term(term.of)
        // A possessive repetition matches fewer texts than a greedy one.
        if (term.isPossessive) this.isExact = false
        const quantifier = text.slice(term.of.source.length)
        return { pattern: repetition(of.pattern, term.min, term.max), text: of.text + quantifier }
      }
      case 'escape':
        return this.#escape(text)
      case 'anchor':
        return { pattern: { type: text === '^' ? 'start' : 'end' }, text }
      case 'any':
        return { pattern: ANY, text }
      case 'class':
      case 'literal':
        return { pattern: this.#set(term.type === 'class' ? text : quoteRegex(text)), text }
      default:
        // Flags such as `(?i)` change everything that follows.
        this.isMalformed = true
        return { pattern: ANYTHING, text }
    }
  }

  #group(
    { opener, name, alternatives, isClosed }: Group,
    excluded: readonly string[] | null,
  ): TranslatedPart {
    if (name !== null) this.groups.push(name || null)
    const inner = this.alternatives(alternatives)
    if (!isClosed) this.isExact = false
    if (name !== null || opener === '(?:')
      return { ...inner, text: `${name ? `(?P<${name}>` : opener}${inner.text})` }
    if (excluded !== null) {
      const pattern = notBeginningWith(excluded)
      return { pattern, text: `(?:${printPattern(pattern)})` }
    }
    if (opener === '(?>') return this.#approximated(inner.pattern)
    // Without the condition of a lookaround, the expression matches more texts.
    return this.#approximated(/[=!#]$/.test(opener) ? EMPTY : ANYTHING)
  }

  #escape(text: string): TranslatedPart {
    const letter = text.slice(1)
    if (letter === 'A') return { pattern: { type: 'start' }, text }
    if (letter === 'z' || letter === 'Z') return { pattern: END, text: '$' }
    if (/^[bBGK]/.test(letter)) return this.#approximated(EMPTY)
    if (/^(?:[QRX1-9kgpP]|.\{)/.test(letter)) return this.#approximated(ANYTHING)
    if (/^\w/.test(letter)) return { pattern: this.#set(text), text }
    // RE2 rejects a backslash before some other characters.
    const plain = quoteRegex(letter)
    return { pattern: this.#set(plain), text: '/-'.includes(letter) ? text : plain }
  }

  #set(source: string): Pattern {
    try {
      const inScript = source.replaceAll(/\[:(\^?)(\w+):\]/g, (_, not: string, name: string) =>
        not === '' ? (CLASSES[name] ?? '') : '',
      )
      const test = new RegExp(`^${inScript}$`, this.ignoresCase ? 'si' : 's')
      return { type: 'set', source, has: (character) => test.test(character) }
    } catch {
      return this.#approximated(ANY).pattern
    }
  }

  #approximated(pattern: Pattern): TranslatedPart {
    this.isExact = false
    return { pattern, text: '' }
  }
}

const CLASSES: Readonly<Record<string, string>> = {
  alpha: 'A-Za-z',
  digit: '0-9',
  alnum: 'A-Za-z0-9',
  lower: 'a-z',
  upper: 'A-Z',
  space: '\\s',
  xdigit: 'A-Fa-f0-9',
  punct: '!-/:-@[-`{-~',
}

/** Lists all strings that an anchored expression matches: `^(films|music)\.a\.example$`. Null: they cannot be listed. */
export function expressionWords(source: string): readonly string[] | null {
  const whole = /^\^([^]*)\$$/.exec(source)?.[1]
  if (whole === undefined) return null
  const { isExact, pattern } = parseExpression(whole, false)
  return isExact ? listMatches(pattern) : null
}

/** Converts the expression to a JavaScript RegExp, for strings known at import time. Null: it has no exact equivalent. */
export function asRegExp({ ignoresCase, isExact, source }: Expression): RegExp | null {
  const text = source
    .replace(/^\(\?i\)/, '')
    .replaceAll('(?P<', '(?<')
    .replaceAll(/\\[^]|\[:(\w+):\]/g, (whole, name?: string) =>
      whole === '\\A' ? '^' : (CLASSES[name ?? ''] ?? whole),
    )
  try {
    return isExact ? new RegExp(text, ignoresCase ? 'is' : 's') : null
  } catch {
    return null
  }
}

/** Returns the text with which every match of an anchored RE2 expression begins. Null if the expression is invalid. */
export function literalPrefix(source: string): string | null {
  const compiled = compileRegex(source)
  return compiled.ok ? compiled.regex.literal : null
}
