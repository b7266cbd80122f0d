import { assert, constantFrom, property, string } from 'fast-check'
import { expect, test } from 'vitest'
import { groupNames, parseRegex, formatRegex } from '#shared/text/regex-syntax.ts'

test('the tree of any text has that text as its source', () => {
  const unit = constantFrom(...Array.from('ab()[]{}|?*+^$\\<>:=!,1P👍'))
  assert(
    property(string({ unit, maxLength: 20 }), (source) => {
      expect(parseRegex(source).map(formatRegex).join('|')).toBe(source)
    }),
    { numRuns: 2_000 },
  )
})

test.each([
  ['a*', { min: 0, max: Infinity, isPossessive: false }],
  ['a++', { min: 1, max: Infinity, isPossessive: true }],
  ['[]a]??', { min: 0, max: 1, of: { type: 'class', source: '[]a]' } }],
  ['\\x{41}{2}', { min: 2, max: 2, of: { type: 'escape' } }],
  ['(a|b){2,}', { min: 2, max: Infinity, of: { type: 'group', name: '' } }],
  ['a{0,0}', { min: 0, max: 0 }],
])('%s is one repetition', (source, term) => {
  expect(parseRegex(source)).toMatchObject([[{ type: 'repeat', ...term }]])
})

test('only capturing groups have names', () => {
  const source = String.raw`(?i)(a(?P<b>b))+(?:c)[(]\((?<=d)(?<e>e)(?'f'f)`
  expect(groupNames(source)).toEqual(['', 'b', 'e', 'f'])
})

test('deep nesting needs no call stack', () => {
  expect(parseRegex('('.repeat(50_000))[0]?.[0]?.type).toBe('group')
})
