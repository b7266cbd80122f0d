// Goal: a pattern runs on the native engine only if it takes linear time there, and matches the same texts as on RE2. Method: random
// expressions and texts on both engines, and a backtracking matcher that counts its steps.
// @module-tag slow
import { array, assert, constantFrom, letrec, oneof, property, tuple } from 'fast-check'
import { expect, test } from 'vitest'
import { nativePattern } from '../../json-schema/native-pattern.ts'
import { compilePattern } from '../../json-schema/pattern.ts'
import { ValidationRun } from '../../json-schema/run.ts'
import { parseRegex, type RegexTerm } from '#shared/text/regex-syntax.ts'

const CHARACTERS =
  String.raw`a b 1 - , . \. \- \\ \/ \_ \d \D \w \W \s \S \n \t [ab] [^a] [^,] [a-c-] [-a] [+-.] [a-b-1] [--1] [\w-] [\w-.]
  [\s-] [^\s] [^\S] [^\W1] [\D] [\^a] [a^] [\]] [\--1] [.$|] [^] [[a] é \b $ ^ {`.split(/\s+/)
const REPEATS = ['', '', '', '?', '*', '+', '*?', '{2}', '{0,2}', '{1,}', '{1,3}?', '{0}', '{01}']
const LETTERS = Array.from('\ud800aaabb11c-,._\\/^] \t\n\r\v\0é\u00a0\u2028\ufeff\u017f👍')

function expressions(characters: readonly string[]) {
  const { sequence } = letrec<{ sequence: string; atom: string }>((tie) => ({
    atom: oneof(
      { maxDepth: 2, withCrossShrink: true },
      { arbitrary: constantFrom(...characters), weight: 4 },
      array(tie('sequence'), { minLength: 1, maxLength: 2 }).map((each) => `(${each.join('|')})`),
    ),
    sequence: array(tuple(tie('atom'), constantFrom(...REPEATS)), {
      minLength: 1,
      maxLength: 3,
    }).map((terms) => terms.flat().join('')),
  }))
  return tuple(sequence, constantFrom('$', '$', '')).map(([terms, end]) => `^${terms}${end}`)
}

const SHORT_TEXTS = ['', ...LETTERS, ...LETTERS.map((letter) => `a${letter}`)]

test('both engines match the same texts', () => {
  const texts = array(array(constantFrom(...LETTERS), { maxLength: 6 }), {
    minLength: 30,
    maxLength: 30,
  })
  let compared = 0
  const sameMatches = property(expressions(CHARACTERS), texts, (source, more) => {
    const native = nativePattern(source)
    const compiled = native === null ? null : compilePattern(source)
    if (native === null || compiled?.ok !== true) return
    compared++
    // A new pattern runs its first 200 matches on RE2.
    for (const text of [...SHORT_TEXTS, ...more.map((letters) => letters.join(''))]) {
      const isMatch = compiled.pattern.test(text, new ValidationRun([], 1))
      if (
        native.regex.test(text) !== isMatch ||
        (isMatch && native.excludesComma && text.includes(','))
      )
        throw new Error(`RE2 returns ${isMatch} for ${JSON.stringify(text)}`)
    }
  })
  assert(sameMatches, { numRuns: 2_000 })
  expect(compared).toBeGreaterThan(100)
})

/** Returns how often a backtracking engine reads each position, at most, if it tries every way to match. */
function mostReads(source: string, text: string): number {
  const reads = Array.from({ length: text.length + 1 }, () => 0)
  type Next = (at: number) => void
  const sequence = ([first, ...rest]: readonly RegexTerm[], at: number, next: Next): void =>
    first === undefined ? next(at) : one(first, at, (end) => sequence(rest, end, next))
  const one = (term: RegexTerm, at: number, next: Next, count = 0): void => {
    if (term.type === 'anchor') next(at)
    else if (term.type === 'group') for (const each of term.alternatives) sequence(each, at, next)
    else if (term.type === 'repeat') {
      if (count < term.max) one(term.of, at, (end) => one(term, end, next, count + 1))
      if (count >= term.min) next(at)
    } else {
      reads[at] = (reads[at] ?? 0) + 1
      if (new RegExp(term.source).test(text.charAt(at))) next(at + 1)
    }
  }
  sequence(parseRegex(source)[0] ?? [], 0, () => undefined)
  return Math.max(...reads)
}

test('the native engine reads a character no more often than the width says', () => {
  const texts = array(array(constantFrom('a', 'a', 'b', 'c'), { maxLength: 12 }), { minLength: 10 })
  const isLinear = property(expressions(['a', 'b', 'c', '[ab]', '[^a]']), texts, (source, all) => {
    const width = nativePattern(source)?.width
    return width === undefined || all.every((text) => mostReads(source, text.join('')) <= width)
  })
  assert(isLinear, { numRuns: 1_000 })
})

test.each([
  ['^[A-Z]{3}-[0-9]{4,8}$', true],
  ['^[a-z0-9]+(?:-[a-z0-9]+)*$', true],
  [String.raw`^\+?[1-9]\d{1,14}$`, true],
  [String.raw`^-?\d+(\.\d{1,2})?$`, true],
  ['^(red|green)$', true],
  ['^a*a$', false],
  ['^(a|ab)$', false],
  ['^(a?)b$', false],
  [String.raw`^[^a]*\S$`, false],
  ['[a-z]+1', false],
  ['^a|b+c', false],
  [String.raw`^\p{L}+$`, false],
])('%s is native: %s', (source, isNative) => {
  expect(nativePattern(source) !== null).toBe(isNative)
})

test('nested groups do not overflow the stack of the native engine on a long text', () => {
  const source = `^${'('.repeat(12)}[(a]${')'.repeat(12)}*\\)?$`
  const text = `${'a('.repeat(500_000)})`
  expect([text, `${text}?`].map((each) => nativePattern(source)?.regex.test(each))).toEqual([
    true,
    false,
  ])
})
