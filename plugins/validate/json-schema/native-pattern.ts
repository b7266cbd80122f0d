// Finds the patterns that JavaScript's own engine matches in linear time, twenty times as fast as RE2. They begin with `^` and are
// deterministic: wherever the expression has a choice, the next character permits at most one way to go on. So after a mismatch, each
// choice that the engine returns to fails at its first character. Source: Brüggemann-Klein and Wood, One-unambiguous regular languages.
import { parseRegex, tokenizeRegex, type RegexTerm } from 'raftway/content'

/** A pattern that is safe for the native engine. */
export type NativePattern = {
  readonly regex: RegExp
  /** The most alternatives that are tried at one character. */
  readonly width: number
  /** Whether no matching text contains a comma. */
  readonly excludesComma: boolean
}

/** Bounds the time of the analysis, and of V8's compiler. */
const SOURCE_CHARS_MAX = 200

/** A set of characters: one bit for each in ASCII, one for all others, and one for the end of the text. */
type Chars = bigint
const BEYOND_ASCII = 1n << 128n
const END = 1n << 129n
const COMMA = 1n << 44n
const ASCII = String.fromCharCode(...Array.from({ length: 128 }, (_, code) => code))

/** The escapes that mean the same in both engines. */
const ESCAPE = String.raw`\\[dDwWsStnr!-/:-@[-\x60{-~]`
const CHARACTER = new RegExp(String.raw`^(?:[ -Z^-z~]|${ESCAPE}|\[\^?(?:[ -Z^-~]|${ESCAPE})+\])$`)

/** Returns null unless the expression is known to take linear time, and to match the same texts as on RE2. */
export function nativePattern(source: string): NativePattern | null {
  if (source.length > SOURCE_CHARS_MAX) return null
  const [[start, ...terms] = [], ...others] = parseRegex(source)
  if (start?.source !== '^' || others.length > 0) return null
  const hasEnd = terms.at(-1)?.source === '$'
  const analysis = new Analysis()
  try {
    // Without `$`, the match succeeds as soon as the expression ends, so that is no choice which the engine returns from.
    analysis.sequence(hasEnd ? terms.slice(0, -1) : terms, END)
    const regex = new RegExp(Array.from(tokenizeRegex(source), nativeSource).join(''), 'u')
    const { width, used } = analysis
    return { regex, width, excludesComma: hasEnd && (used & COMMA) === 0n }
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
}

/** RE2's dot matches a carriage return. With the flag `u`, JavaScript refuses most escaped punctuation. */
function nativeSource({
  type,
  source,
}: {
  readonly type: string
  readonly source: string
}): string {
  if (type === 'any') return String.raw`[^\n]`
  // The engine saves each capture on its stack for each repetition, which a long text would overflow.
  if (type === 'open' && source === '(') return '(?:'
  return source.replaceAll(/\\(.)/g, (escape, sign: string) =>
    /[a-z]/i.test(sign) ? escape : `\\x${sign.charCodeAt(0).toString(16)}`,
  )
}

/** Throws a SyntaxError for everything that it cannot prove deterministic. */
class Analysis {
  width = 1
  used: Chars = 0n
  readonly #chars = new Map<string, Chars>()

  /** Checks terms that are followed by a character of `next`. Returns the characters that can come first. */
  sequence(terms: readonly RegexTerm[], next: Chars): Chars {
    return terms.reduceRight((after, term) => this.#check(term, after), next)
  }

  #check(term: RegexTerm, next: Chars): Chars {
    if (term.type === 'group') {
      ensure(term.isClosed && (term.opener === '(' || term.opener === '(?:'))
      this.width += term.alternatives.length - 1
      return term.alternatives.reduce((before, terms) => {
        const first = this.sequence(terms, next)
        ensure((before & first) === 0n && !terms.every(mayBeEmpty))
        return before | first
      }, 0n)
    }
    if (term.type !== 'repeat') return this.#compileChars(term)
    const { of, min, max, isPossessive, source } = term
    // RE2 reads `{01}` as text.
    ensure(!isPossessive && max > 0 && of.type !== 'repeat' && !/[{,]0\d/.test(source))
    const first = this.#first([of])
    if (min < max) {
      ensure((first & next) === 0n)
      this.width++
    }
    this.#check(of, max > 1 ? first | next : next)
    return min === 0 ? first | next : first
  }

  /** Returns the characters that terms can begin with. */
  #first(terms: readonly RegexTerm[]): Chars {
    let first = 0n
    for (const term of terms) {
      if (term.type === 'repeat') first |= this.#first([term.of])
      else if (term.type !== 'group') first |= this.#compileChars(term)
      else for (const each of term.alternatives) first |= this.#first(each)
      if (!mayBeEmpty(term)) break
    }
    return first
  }

  #compileChars(term: RegexTerm): Chars {
    const { type, source } = term
    const known = this.#chars.get(source)
    if (known !== undefined) return known
    ensure(type !== 'anchor' && type !== 'invalid' && CHARACTER.test(source))
    let chars = /^\.|^\[\^|\\[DWsS]/.test(source) ? BEYOND_ASCII : 0n
    for (const { index } of ASCII.matchAll(new RegExp(nativeSource(term), 'gu')))
      chars |= 1n << BigInt(index)
    this.#chars.set(source, chars)
    this.used |= chars
    return chars
  }
}

/** A group cannot be empty, because the analysis refuses empty alternatives. */
function mayBeEmpty(term: RegexTerm): boolean {
  return term.type === 'repeat' && term.min === 0
}

function ensure(isTrue: boolean): void {
  if (!isTrue) throw new SyntaxError('the expression may not be deterministic')
}
