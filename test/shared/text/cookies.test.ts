import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { cookieValue, withoutCookies } from '#shared/text/cookies.ts'

test.for([
  ['a=1', '1'],
  ['b=2; a=1', '1'],
  ['b=2;a=1;a=3', '1'],
  ['aa=2; xa=3; a=1', '1'],
  ['b=a=7; a=1', '1'],
  ['b=2;\ta = 1 ; a=3', '1'],
  ['a=', ''],
  ['a=1,b=2', '1,b=2'],
  ['a="1, b=2"', '"1, b=2"'],
  ['b=2, a=1', undefined],
  ['b="x, a=1"', undefined],
  ['b="x; a=1"', '1"'],
  ['b=2\xa0a=1', undefined],
  ['a=\xc3\xa0', '\xc3\xa0'],
  ['b=2', undefined],
  ['a', undefined],
  ['', undefined],
  [undefined, undefined],
] as const)('the cookie "a" of %j is %j', ([header, value]) => {
  expect(cookieValue(header, 'a')).toBe(value)
})

test.for([
  ['a=1', ''],
  ['a=1; b=2; a=3', 'b=2'],
  ['b=2, a=1; c=3', 'b=2, a=1; c=3'],
  ['b=2;  a = 1;; c="x, a=3"', 'b=2; c="x, a=3"'],
  ['b=2;c=3;', 'b=2;c=3;'],
] as const)('%j without the cookie "a" is %j', ([header, left]) => {
  expect(withoutCookies(header, (name) => name === 'a')).toBe(left)
})

test('a cookie is found in every list that has it, and is gone after removal', () => {
  const name = fc.constantFrom('a', 'b', 'aa', 'ab', 'ba')
  const value = fc.stringMatching(/^[a-z=,"]{0,5}$/)
  const blank = fc.constantFrom('', ' ', '  ', '\t')
  fc.assert(
    fc.property(fc.array(fc.tuple(name, value)), blank, (pairs, between) => {
      const header = pairs.map((pair) => pair.join(`${between}=`)).join(`;${between}`)
      expect(cookieValue(header, 'a')).toBe(pairs.find(([key]) => key === 'a')?.[1])
      const left = withoutCookies(header, (each) => each === 'a')
      expect(cookieValue(left, 'a')).toBeUndefined()
      expect(cookieValue(left, 'b')).toBe(cookieValue(header, 'b'))
    }),
  )
})
