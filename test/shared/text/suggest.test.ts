import { expect, test } from 'vitest'
import { suggest } from '#shared/text/suggest.ts'

const KNOWN = ['path', 'match', 'methods', 'headers', 'upstream']

test.each([
  ['pth', 'path'],
  ['paht', 'path'],
  ['Path', 'path'],
  ['method', 'methods'],
  ['upstraem', 'upstream'],
  ['x', null],
  ['completely-else', null],
  ['', null],
])('%s probably meant %s', (word, meant) => {
  expect(suggest(word, KNOWN)).toBe(meant)
})

test('the nearest word wins, and the first of equally near ones', () => {
  expect(suggest('cart', ['card', 'carts', 'cart-2'])).toBe('card')
  expect(suggest('carst', ['card', 'cart'])).toBe('cart')
})

test('a word that is near no known one gets no suggestion', () => {
  const long = 'x'.repeat(65)
  expect(suggest(long, [long])).toBeNull()
  expect(suggest(long.slice(1), [long])).toBe(long)
})

test('without known words there is no suggestion', () => {
  expect(suggest('path', [])).toBeNull()
})
