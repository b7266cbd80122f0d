import { describe, expect, test } from 'vitest'
import {
  ageSeconds,
  isFor,
  isErrorStatus,
  mayServeOnError,
  mayLookUp,
  reuse,
  wantsOnlyStored,
} from '#extensions/cache/plugin/policy/reuse.ts'
import { mayStore } from '#extensions/cache/plugin/policy/storage.ts'
import type {
  CacheRequest,
  PolicyOptions,
  StoredRules,
} from '#extensions/cache/plugin/policy/types.ts'
import { NOW, OPTIONS, request, response } from './support.ts'

function rulesOf(text: string, asked = request(), options: PolicyOptions = OPTIONS): StoredRules {
  const decision = mayStore(asked, response(text), options)
  if (decision.type === 'pass') throw new Error(`not stored: ${decision.reason}`)
  return decision.rules
}

describe('Vary', () => {
  const language = 'Accept-Language: de'
  test.each([
    ['Accept-Language', language, language, 'fresh'],
    ['Accept-Language', language, 'Accept-Language: en', 'none'],
    // An absent header matches only an absent header.
    ['Accept-Language', language, '', 'none'],
    ['Accept-Language', '', language, 'none'],
    ['Accept-Language', '', '', 'fresh'],
    ['Accept-Language', '', 'Accept-Language: ', 'none'],
    ['accept-LANGUAGE', language, 'ACCEPT-language: de', 'fresh'],
    // Spaces around commas and several lines mean the same.
    ['Accept', 'Accept: a,b', 'Accept: a , b', 'fresh'],
    ['Accept', 'Accept: a, b', 'Accept: a | Accept: b', 'fresh'],
    ['Accept', 'Accept: a, b', 'Accept: b, a', 'none'],
    ['X-A, X-B', 'X-A: 1 | X-B: 2', 'X-B: 2 | X-A: 1', 'fresh'],
    ['X-A, X-B', 'X-A: 1 | X-B: 2', 'X-A: 1 | X-B: 3', 'none'],
    ['X-A, X-B', 'X-A: 1', 'X-B: 1', 'none'],
    ['X-A | Vary: X-B', 'X-A: 1 | X-B: 2', 'X-A: 1', 'none'],
    ['X-A', `X-A: ${'a'.repeat(500)}`, `X-A: ${'a'.repeat(499)}b`, 'none'],
    ['X-A', `X-A: ${'a'.repeat(500)}`, `X-A: ${'a'.repeat(500)}`, 'fresh'],
    ['', 'X-A: 1', 'X-A: 2', 'fresh'],
  ])('RFC 9111 4.1: "%s", stored for "%s", then "%s" → %s', (vary, first, second, expected) => {
    const rules = rulesOf(`Cache-Control: max-age=60 | Vary: ${vary}`, request(first))
    expect(reuse(rules, request(second), OPTIONS, NOW)).toBe(expected)
  })
})

describe('who may get a response', () => {
  const alice: Partial<CacheRequest> = { caller: 'alice' }
  const bob: Partial<CacheRequest> = { caller: 'bob' }
  const nobody: Partial<CacheRequest> = {}
  const authorized = (value: string): CacheRequest => request(`Authorization: ${value}`)
  const plain = 'max-age=60'

  test.each([
    ['own entries', plain, request('', alice), request('', alice), 'fresh'],
    ['own entries', plain, request('', alice), request('', bob), 'none'],
    ['own entries', plain, request('', alice), request('', nobody), 'none'],
    ['own entries', plain, request('', nobody), request('', alice), 'none'],
    ['public is for all', 'public, max-age=60', request('', alice), request('', bob), 'fresh'],
    ['s-maxage is for all', 's-maxage=60', request('', alice), request('', bob), 'fresh'],
    ['RFC 9111 3.5', 'public, max-age=60', authorized('a'), authorized('b'), 'fresh'],
    ['RFC 9111 3.5', 'max-age=60, must-revalidate', authorized('a'), authorized('a'), 'fresh'],
    ['stricter than 3.5', 'max-age=60, must-revalidate', authorized('a'), authorized('b'), 'none'],
    ['stricter than 3.5', 'max-age=60, must-revalidate', authorized('a'), request(), 'none'],
    ['stricter than 3.5', plain, request(), authorized('a'), 'none'],
    ['cookies', plain, request(), request('Cookie: a=b'), 'none'],
    ['cookies', 'public, max-age=60', request(), request('Cookie: a=b'), 'fresh'],
  ])('%s: %s', (_rule, directives, first, second, expected) => {
    const rules = rulesOf(`Cache-Control: ${directives}`, first)
    expect(reuse(rules, second, OPTIONS, NOW)).toBe(expected)
  })

  test('without perCaller, callers share a response', () => {
    const options = { ...OPTIONS, perCaller: false }
    const rules = rulesOf('Cache-Control: max-age=60', request('', alice), options)
    expect(reuse(rules, request('', bob), options, NOW)).toBe('fresh')
    expect(reuse(rules, authorized('a'), options, NOW)).toBe('none')
  })

  test('responses stored without perCaller are not served once perCaller is set', () => {
    const shared = { ...OPTIONS, perCaller: false }
    const rules = rulesOf('Cache-Control: max-age=60', request('', alice), shared)
    for (const caller of ['alice', 'bob', null]) {
      expect(reuse(rules, request('', { caller }), OPTIONS, NOW)).toBe('none')
    }
  })
})

test('identical concurrent requests share a response only if it is valid for each of them', () => {
  const rules = rulesOf(
    'Cache-Control: max-age=0 | ETag: "a" | Vary: X-A',
    request('X-A: 1', { caller: 'alice' }),
  )
  const waiting = [
    request('X-A: 1', { caller: 'alice' }),
    request('X-A: 2', { caller: 'alice' }),
    request('X-A: 1', { caller: 'bob' }),
  ]
  expect(waiting.map((each) => isFor(rules, each, OPTIONS))).toEqual([true, false, false])
})

describe('stale responses', () => {
  const config = 600
  test.each([
    ['RFC 5861 3', 'max-age=5, stale-while-revalidate=30', 34, 'stale', false],
    ['RFC 5861 3', 'max-age=5, stale-while-revalidate=30', 35, 'validate', false],
    ['RFC 5861 3', 's-maxage=5, stale-while-revalidate=30', 34, 'stale', false],
    [
      'RFC 9111 5.2.2.2',
      'max-age=5, must-revalidate, stale-while-revalidate=30',
      6,
      'validate',
      false,
    ],
    [
      'RFC 9111 5.2.2.8',
      'max-age=5, proxy-revalidate, stale-while-revalidate=30',
      6,
      'validate',
      false,
    ],
    ['RFC 9111 5.2.2.4', 'max-age=5, no-cache, stale-while-revalidate=30', 1, 'validate', false],
    ['RFC 5861 4', 'max-age=5, stale-if-error=30', 34, 'validate', true],
    ['RFC 5861 4', 'max-age=5, stale-if-error=30', 35, 'validate', false],
    ['RFC 5861 4', 's-maxage=5, stale-if-error=30', 34, 'validate', true],
    ['RFC 9111 4.2.4', 'max-age=5, must-revalidate, stale-if-error=30', 6, 'validate', false],
    ['RFC 9111 4.2.4', 'no-cache, stale-if-error=30', 6, 'validate', false],
  ] as const)('%s: %s, after %i s: %s', (_section, directives, seconds, expected, onError) => {
    const rules = rulesOf(`ETag: "a" | Cache-Control: ${directives}`)
    const later = NOW + seconds * 1_000
    expect(reuse(rules, request(), OPTIONS, later)).toBe(expected)
    expect(mayServeOnError(rules, OPTIONS, later)).toBe(onError)
  })

  test.each([
    ['RFC 9111 4.2.4', 'max-age=5', 604, true],
    ['RFC 9111 4.2.4', 'max-age=5', 605, false],
    ['RFC 9111 5.2.2.10', 's-maxage=5', 6, false],
    ['RFC 9111 5.2.2.2', 'max-age=5, must-revalidate', 6, false],
    ['RFC 9111 5.2.2.8', 'max-age=5, proxy-revalidate', 6, false],
    ['RFC 9111 5.2.2.4', 'no-cache', 1, false],
    ['RFC 5861 4', 'max-age=5, stale-if-error=0', 6, false],
  ] as const)('%s: with staleIfError: %s, after %i s: %s', (_section, directives, seconds, may) => {
    const options = { ...OPTIONS, defaultStaleMs: config * 1_000 }
    const rules = rulesOf(`ETag: "a" | Cache-Control: ${directives}`, request(), options)
    expect(mayServeOnError(rules, options, NOW + seconds * 1_000)).toBe(may)
  })

  test('RFC 5861 4: 500, 502, 503 and 504 are errors, 404 and 501 are responses', () => {
    expect([200, 404, 500, 501, 502, 503, 504, 505].filter(isErrorStatus)).toEqual([
      500, 502, 503, 504,
    ])
  })

  test('a response that was never fresh is kept for errors', () => {
    const options = { ...OPTIONS, defaultStaleMs: config * 1_000 }
    expect(
      mayServeOnError(rulesOf('Cache-Control: max-age=0', request(), options), options, NOW),
    ).toBe(true)
  })
})

describe('Age', () => {
  test.each([
    ['RFC 9111 5.1', 'Cache-Control: max-age=60', 20_999, 20],
    ['RFC 9111 5.1', 'Cache-Control: max-age=60 | Age: 10', 20_000, 30],
    ['RFC 9111 5.1', 'Cache-Control: max-age=60', -5_000, 0],
  ])('%s: %s, %i ms later: %i', (_section, text, ms, expected) => {
    expect(ageSeconds(rulesOf(text), NOW + ms)).toBe(expected)
  })
})

describe('request directives', () => {
  test.each([
    ['RFC 9111 5.2.1.4', 'Cache-Control: no-cache'],
    ['RFC 9111 5.2.1.1', 'Cache-Control: max-age=0'],
    ['RFC 9111 5.2.1.3', 'Cache-Control: min-fresh=100'],
    ['RFC 9111 5.2.1.5', 'Cache-Control: no-store'],
    ['RFC 9111 5.4', 'Pragma: no-cache'],
  ])('%s: %s does not bypass a fresh response', (_section, text) => {
    expect(reuse(rulesOf('Cache-Control: max-age=60'), request(text), OPTIONS, NOW)).toBe('fresh')
  })

  test('RFC 9111 5.2.1.2: max-stale does not return a stale response', () => {
    const asked = request('Cache-Control: max-stale')
    const rules = rulesOf('Cache-Control: max-age=60')
    expect(reuse(rules, asked, OPTIONS, NOW + 60_000)).toBe('validate')
  })

  test('RFC 9111 5.2.1.7: only-if-cached is obeyed', () => {
    expect(wantsOnlyStored(request('Cache-Control: max-stale=5, Only-If-Cached'))).toBe(true)
    expect(wantsOnlyStored(request('Cache-Control: x="only-if-cached"'))).toBe(false)
    expect(wantsOnlyStored(request())).toBe(false)
  })

  test.each([
    ['GET', false, true],
    ['HEAD', false, true],
    ['GET', true, false],
    ['POST', false, false],
    ['DELETE', false, false],
  ])(
    'RFC 9111 4: %s, with a body: %s, may be answered from the store: %s',
    (method, hasBody, may) => {
      expect(mayLookUp(request('', { method, hasBody }), OPTIONS)).toBe(may)
    },
  )
})
