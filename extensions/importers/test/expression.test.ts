// Goal: under each prefix, an expression matches exactly the paths that it matches in nginx. Method: random expressions, prefixes and
// paths, against JavaScript's own regular expressions.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { below, expressionWords, parseExpression } from '../parts/expression.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'

function takes(source: string, prefix: string, path: string): boolean {
  const found = below(parseExpression(source, false), prefix)
  if (found.takes !== 'some') return found.takes === 'all'
  const compiled = compileRegex(found.source)
  if (!compiled.ok) throw new Error(`${found.source}: ${compiled.reason}`)
  // The route must not win over longer prefixes, nor lose to its own one.
  expect(compiled.regex.literal.startsWith(prefix)).toBe(true)
  return compiled.regex.test(path)
}

const atom = fc.constantFrom(
  'a',
  'b',
  '/',
  '\\.',
  '.',
  '[ab]',
  '[^a/]',
  '\\w',
  '\\d',
  '(a|b/)',
  '(?:ab)',
  '',
)
const sign = fc.constantFrom('', '', '', '*', '+', '?', '{2}', '{0,1}')
const piece = fc.tuple(atom, sign).map(([text, times]) => (text === '' ? '' : text + times))
const body = fc.array(piece, { minLength: 1, maxLength: 5 }).map((pieces) => pieces.join(''))
const expression = fc
  .tuple(fc.constantFrom('', '^', '^/'), body, fc.constantFrom('', '$', '|b$', '|^/a'))
  .map((parts) => parts.join(''))
const text = fc.string({ unit: fc.constantFrom('a', 'b', '/', '.', '1'), maxLength: 6 })

test('an expression under a prefix matches the same paths as the original', () => {
  fc.assert(
    fc.property(
      expression,
      fc.constantFrom('', '/', '/a', '/a/', '/ab.'),
      text,
      (source, prefix, rest) => {
        const path = prefix + rest
        expect(takes(source, prefix, path)).toBe(new RegExp(source, 's').test(path))
      },
    ),
    { numRuns: 3_000 },
  )
})

test.each([
  ['/\\.(?!well-known)', '/.git', true],
  ['/\\.(?!well-known)', '/.well-known/x', false],
  ['/\\.(?!well-known).*', '/a/.well', true],
  ['^/(?!api|admin)', '/apple', true],
  ['^/(?!api|admin)', '/admin/x', false],
])('%s for %s: %s', (source, path, expected) => {
  expect(parseExpression(source, false).isExact).toBe(true)
  expect(takes(source, '/', path)).toBe(expected)
})

test.each(['(a)\\1', '(?<=a)b', 'a(?=b)c', 'a++', '\\bfoo', '(a'])(
  '%s cannot be expressed, so the result matches more, never less',
  (source) => {
    const read = parseExpression(source, false)
    expect(read.isExact).toBe(false)
    for (const path of ['aa', 'ab', 'abc', 'foo', 'aac']) {
      const isTaken = source !== '(a' && new RegExp(source.replace('++', '+')).test(path)
      expect(isTaken && below(read, path).takes === 'none').toBe(false)
    }
  },
)

test('names of hosts that an expression lists', () => {
  expect(expressionWords('^(films|music)\\.a\\.example$')).toEqual([
    'films.a.example',
    'music.a.example',
  ])
  expect(expressionWords('^(www\\.)?a\\.example$')).toEqual(['a.example', 'www.a.example'])
  expect(expressionWords('^.+\\.a\\.example$')).toBeNull()
  expect(expressionWords('a\\.example$')).toBeNull()
})
