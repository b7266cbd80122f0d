/** Goal: a page passes only by its own host and path, not by other parts of its URL. */
import { assert, constantFrom, property } from 'fast-check'
import { expect, test } from 'vitest'
import { Referers } from '#gateway/callers/consumers/referers.ts'

const FOREIGN = [
  'https://evil.test/?x=https://app.example.com/',
  'https://evil.test/?.example.com/',
  'https://evil.test/.example.com/',
  'https://evil.test/a.example.com/b',
  'https://evil.test#.example.com/',
  'https://evil.test?.example.com/',
  'https://app.example.com@evil.test/',
  'https://app.example.com:x@evil.test/.example.com/',
  'https://evil.test\\.example.com/',
  'https://evil.test:443/x.example.com/',
  'https://example.com.evil.test/',
  'https://app.example.com.evil.test/.example.com/',
  'https://evil.test',
  'about:blank?.example.com/',
  'app.example.com/',
  '',
]

test.for([
  '*.example.com/*',
  '*example.com/*',
  '*//*.example.com/*',
  'http*.example.com/*',
  'https://*.example.com/*',
  '*.example.com',
  '*.example.com*',
  '*example.com*',
  'https://example.com*',
  'https://app.example.com',
])('%s admits no foreign page', (pattern) => {
  const referers = new Referers([pattern])
  for (const page of FOREIGN) {
    expect([page, referers.has(page, undefined)]).toEqual([page, false])
    expect([page, referers.has(undefined, page)]).toEqual([page, false])
  }
})

test.for([
  ['*.example.com/*', 'https://app.example.com/a?b=https://c', true],
  ['*.example.com/*', 'HTTP://A.B.EXAMPLE.com/', true],
  ['*.example.com/*', 'https://app.example.com', false],
  ['*.example.com/*', 'https://example.com/', false],
  ['*.example.com/*', 'https://app.example.com./a', true],
  ['*.example.com/*', 'https://%61pp.example.com/a', true],
  ['*.example.com/*', 'https://app.example.com:443/a', true],
  ['*.example.com/*', 'https://app.example.com:8443/a', false],
  ['*.example.com:*/*', 'https://app.example.com:8443/a', true],
  ['*.example.com/shop/*', 'https://app.example.com/shop/1', true],
  ['*.example.com/shop/*', 'https://app.example.com/x/shop/1', false],
  ['*//example.com/*', 'http://example.com/a', true],
  ['http*example.com/*', 'https://example.com/a', true],
  // Without a path: only the front page, or every page of the host with a final `*`.
  ['https://app.example.com', 'https://app.example.com/', true],
  ['https://app.example.com', 'https://app.example.com/a', false],
  ['https://app.example.com*', 'https://app.example.com/a', true],
  ['https://app.example.com*', 'https://app.example.com:8443/a', true],
  ['*example*', 'https://www.example.com/a', true],
  ['https://10.*', 'https://10.0.0.1/a', true],
  ['http://localhost*', 'http://localhost:3000/a', true],
  // A pattern without a host is compared with the whole URL.
  ['*', 'anything', true],
  ['*/docs/*', 'https://a.test/b/docs/c', true],
  ['https://*/docs/*', 'https://a.test/b/docs/c', false],
  ['android-app://com.example/*', 'android-app://com.example/', true],
] as const)('%s and the page %s: %s', ([pattern, page, isIn]) => {
  expect(new Referers([pattern]).has(page, undefined)).toBe(isIn)
})

test.for([
  ['https://app.example.com/cart', 'https://app.example.com', true],
  ['*.example.com/*', 'https://app.example.com', true],
  ['*.example.com/*', 'null', false],
  ['*', 'null', true],
] as const)('%s and the origin %s: %s', ([pattern, origin, isIn]) => {
  expect(new Referers([pattern]).has(undefined, origin)).toBe(isIn)
  expect(new Referers([pattern]).has('https://evil.test/', origin)).toBe(isIn)
})

test('a page passes only by its host, whatever follows the host', () => {
  const part = constantFrom('/', '.example.com', '?', '#', '@', ':', '\\', 'a', '%2f', '//', '*')
  const referers = new Referers(['*.example.com/*', 'https://*.example.com*'])
  assert(
    property(part, part, part, part, (...rest) => {
      const page = `https://evil.test/${rest.join('')}`
      expect(referers.has(page, undefined)).toBe(false)
    }),
  )
})
