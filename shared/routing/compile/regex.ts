import { RE2JS, RE2JSException } from 're2js'
import { sizeOfRegex } from './regex-size.ts'

/** Size of a regular expression with its repetitions expanded. Matching takes up to this many steps per character. @limit Routing */
export const REGEX_SIZE_MAX = 2_000
/**
 * Length of a path multiplied by the size of the expression that rewrites it. A longer path gets 414, unless it has at most 500
 * characters.
 * @limit Routing
 */
const REWRITE_STEPS_MAX = 300_000
const REWRITTEN_PATH_CHARS_MIN = 500

/** A part of a text: `[start, end]`. */
export type Range = readonly [number, number]

/** A regular expression from a definition, in RE2 syntax. Matching takes linear time for every text. */
export type Regex = {
  readonly source: string
  /** With its repetitions expanded. */
  readonly size: number
  /** Whether it can match only at the start of a text. */
  readonly isAnchored: boolean
  /** The literal text with which every match begins. Empty if there is none, or if the expression is not anchored. */
  readonly literal: string
  /** Whether it matches anywhere in the text. */
  readonly test: (text: string) => boolean
  /** Like `test`, ignoring case. */
  readonly testAnyCase: (text: string) => boolean
  /** How many groups it captures. */
  readonly groupCount: number
  /** Returns the end of the first match, or -1. */
  endOfMatch(text: string): number
  /** Returns start and end of the first match and of each group; -1 for a group that did not participate. Null: no match. */
  placesOfMatch(text: string): readonly Range[] | null
}

// Opcodes of re2js's compiled program, from its `Inst` and `Utils`.
const EMPTY_WIDTH = 4
const RUNE1 = 9
const BEGIN_TEXT = 4

/**
 * Compiles an expression, or returns the reason why that fails, in one sentence.
 *
 * @example
 * const compiled = compileRegex('^v[0-9]+$')
 * const isVersion = compiled.ok && compiled.regex.test(text)
 */
export function compileRegex(
  source: string,
  sizeMax = REGEX_SIZE_MAX,
): { readonly ok: true; readonly regex: Regex } | { readonly ok: false; readonly reason: string } {
  const size = sizeOfRegex(source)
  if (size > sizeMax) {
    const name = sizeMax === REGEX_SIZE_MAX ? 'REGEX_SIZE_MAX' : 'REWRITE_REGEX_SIZE_MAX'
    const bound = `at most ${sizeMax} (${name})`
    return {
      ok: false,
      reason: `is too large: ${size} characters with repetitions expanded, ${bound}`,
    }
  }
  try {
    const compiled = RE2JS.compile(source)
    const literal = anchoredLiteral(compiled)
    let anyCase: RE2JS | null = null
    const regex: Regex = {
      source,
      size,
      isAnchored: literal !== null,
      literal: literal ?? '',
      test: (text) => compiled.test(text),
      testAnyCase(text) {
        anyCase ??= RE2JS.compile(source, RE2JS.CASE_INSENSITIVE)
        return anyCase.test(text)
      },
      endOfMatch(text) {
        const matcher = compiled.matcher(text)
        return matcher.find() ? matcher.end() : -1
      },
      groupCount: compiled.groupCount(),
      placesOfMatch(text) {
        const matcher = compiled.matcher(text)
        if (!matcher.find()) return null
        return Array.from({ length: matcher.groupCount() + 1 }, (_, group): Range => [
          matcher.start(group),
          matcher.end(group),
        ])
      },
    }
    return { ok: true, regex }
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    const reason = error.message.replace(/^error parsing regexp: /, '')
    return { ok: false, reason: `is not a valid RE2 regular expression: ${reason}` }
  }
}

/** Returns the longest path in which `endOfMatch` and `placesOfMatch` take a bounded time. Null: any. */
export function groupsPathMax(regex: Regex | null): number {
  if (regex === null) return Infinity
  return Math.max(REWRITTEN_PATH_CHARS_MIN, Math.floor(REWRITE_STEPS_MAX / regex.size))
}

/** Returns an expression that matches only this text. */
export function quoteRegex(text: string): string {
  return RE2JS.quote(text)
}

type Instruction = {
  readonly op: number
  readonly out: number
  readonly arg: number
  readonly runes: readonly number[]
}

/**
 * Returns the literal text after the anchor. It reads the compiled program, where escapes, groups and flags are already
 * resolved. Returns null if the program does not begin with the anchor.
 */
function anchoredLiteral(compiled: RE2JS): string | null {
  const program = compiled.re2().prog
  const instructions = program.inst as readonly Instruction[]
  let here: Instruction = program.skipNop(program.start)
  if (here.op !== EMPTY_WIDTH || (here.arg & BEGIN_TEXT) === 0) return null
  let literal = ''
  // Each round consumes one instruction, which bounds the loop.
  for (let round = 0; round < instructions.length; round++) {
    here = program.skipNop(here.out)
    if (here.op !== RUNE1) break
    literal += String.fromCodePoint(here.runes[0] ?? 0)
  }
  return literal
}
