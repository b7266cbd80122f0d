import { describe, expect, test } from 'vitest'
import { compileSettings } from '#extensions/cache/plugin/settings.ts'
import { mayStore } from '#extensions/cache/plugin/policy/storage.ts'
import { DATE, fate, NOW, OPTIONS, request, response } from './support.ts'

/** Section of a specification, the fields of a response, and the expected outcome. */
type Row = readonly [section: string, response: string, fate: string]

function check(rows: readonly Row[]): void {
  test.each(rows)('%s: %s → %s', (_section, text, expected) => {
    expect(fate({ response: response(text) })).toBe(expected)
  })
}

describe('how long a response is fresh', () => {
  check([
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60', 'fresh for 60 s'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60, s-maxage=10', 'fresh for 10 s'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=0, s-maxage=60', 'fresh for 60 s'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60 | Expires: 0', 'fresh for 60 s'],
    ['RFC 9111 4.2.1', `Date: ${DATE} | Expires: Thu, 01 Jan 2026 12:01:00 GMT`, 'fresh for 60 s'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60, max-age=10', 'fresh for 60 s'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60 | Cache-Control: max-age=10', 'fresh for 60 s'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60, no-store', 'no-store'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=60, no-cache | ETag: "a"', 'needs validation'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=abc | ETag: "a"', 'needs validation'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=-1 | ETag: "a"', 'needs validation'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age=1.5 | ETag: "a"', 'needs validation'],
    ['RFC 9111 4.2.1', 'Cache-Control: max-age | ETag: "a"', 'needs validation'],
    ['RFC 9111 4.2.2', 'ETag: "a"', 'no-freshness'],
    ['RFC 9111 4.2.2', 'Last-Modified: Thu, 01 Jan 2026 00:00:00 GMT', 'no-freshness'],
    ['RFC 9111 1.2.2', 'Cache-Control: max-age=99999999999', 'fresh for 2147483648 s'],
    ['RFC 9111 5.2', 'Cache-Control: MAX-AGE=60', 'fresh for 60 s'],
    ['RFC 9111 5.2', 'Cache-Control: max-age="60"', 'fresh for 60 s'],
    ['RFC 9111 5.2', 'Cache-Control: max-age=060', 'fresh for 60 s'],
    ['RFC 9111 5.2', 'Cache-Control: max-age=\'60\' | ETag: "a"', 'needs validation'],
    ['RFC 9111 5.2', 'Cache-Control: max-age =60', 'no-freshness'],
    ['RFC 9111 5.2', 'Cache-Control: x="max-age=60", max-age=5', 'fresh for 5 s'],
    ['RFC 9111 5.2', 'Cache-Control: ,, max-age=60 ,', 'fresh for 60 s'],
    ['RFC 9111 5.2.3', 'Cache-Control: unheard-of, max-age=60, x=1', 'fresh for 60 s'],
    ['RFC 9111 5.2.2.10', 'Cache-Control: s-maxage=60 | Expires: 0', 'fresh for 60 s'],
  ])
})

describe('Expires', () => {
  const inHour = 'fresh for 3600 s'
  check([
    ['RFC 9111 5.3', 'Expires: 0 | ETag: "a"', 'needs validation'],
    ['RFC 9111 5.3', 'Expires: -1 | ETag: "a"', 'needs validation'],
    ['RFC 9111 5.3', `Date: ${DATE} | Expires: ${DATE} | ETag: "a"`, 'needs validation'],
    ['RFC 9111 5.3', 'Expires: Thu, 01 Jan 2026 13:00:00 GMT', inHour],
    ['RFC 9111 5.3', 'Date: never | Expires: Thu, 01 Jan 2026 13:00:00 GMT', inHour],
    [
      'RFC 9111 4.2.1',
      'Date: Thu, 01 Jan 2015 12:00:00 GMT | Expires: Thu, 01 Jan 2015 13:00:00 GMT',
      inHour,
    ],
    ['RFC 9111 4.2', 'Expires: THU, 01 JAN 2026 13:00:00 gmt', inHour],
    ['RFC 9111 4.2', 'Expires: Thu, 01 Jan 2026 13:00:00 UTC', 'no-freshness'],
    ['RFC 9111 4.2', 'Expires: Thu, 01 Jan 2026 13:00:00 CET | ETag: "a"', 'needs validation'],
    ['RFC 9110 5.6.7', 'Expires: Thursday, 01-Jan-26 13:00:00 GMT', inHour],
    ['RFC 9110 5.6.7', 'Expires: Thu Jan  1 13:00:00 2026', inHour],
    ['RFC 9110 5.6.7', 'Expires: Sunday, 06-Nov-94 08:49:37 GMT | ETag: "a"', 'needs validation'],
    ['RFC 9110 5.6.7', 'Expires: Thu, 32 Jan 2026 13:00:00 GMT | ETag: "a"', 'needs validation'],
    ['RFC 9110 5.6.7', 'Expires: Thu, 01 Foo 2026 13:00:00 GMT | ETag: "a"', 'needs validation'],
    ['RFC 9110 5.6.7', 'Expires: Thu, 01 Jan 2026 25:00:00 GMT | ETag: "a"', 'needs validation'],
    ['RFC 9110 5.6.7', 'Expires: 2026-01-01T13:00:00Z | ETag: "a"', 'needs validation'],
    [
      'RFC 9111 4.2.1',
      'Expires: Thu, 01 Jan 2026 13:00:00 GMT | Expires: Thu, 01 Jan 2026 14:00:00 GMT | ETag: "a"',
      'needs validation',
    ],
  ])
})

describe('age', () => {
  check([
    ['RFC 9111 4.2.3', 'Cache-Control: max-age=60 | Age: 50', 'fresh for 10 s'],
    ['RFC 9111 4.2.3', 'Cache-Control: max-age=60 | Age: 60', 'no-freshness'],
    ['RFC 9111 4.2.3', 'Cache-Control: max-age=60 | Age: 70 | ETag: "a"', 'needs validation'],
    ['RFC 9111 5.1', 'Cache-Control: max-age=60 | Age: x | ETag: "a"', 'fresh for 60 s'],
    ['RFC 9111 5.1', 'Cache-Control: max-age=60 | Age: -5 | ETag: "a"', 'fresh for 60 s'],
    ['RFC 9111 5.1', 'Cache-Control: max-age=60 | Age: 0, 5 | ETag: "a"', 'fresh for 60 s'],
    ['RFC 9111 5.1', 'Cache-Control: max-age=60 | Age: 50, 0', 'fresh for 10 s'],
    ['RFC 9111 1.2.2', 'Cache-Control: max-age=60 | Age: 99999999999999', 'no-freshness'],
    // The clock of a target may be wrong: only Age counts.
    [
      'RFC 9111 4.2.3',
      'Cache-Control: max-age=60 | Date: Thu, 01 Jan 2026 09:00:00 GMT',
      'fresh for 60 s',
    ],
    [
      'RFC 9111 4.2.3',
      'Cache-Control: max-age=60 | Date: Thu, 01 Jan 2037 09:00:00 GMT',
      'fresh for 60 s',
    ],
  ])

  test('RFC 9111 4.2.3: the time that the request took counts as age', () => {
    const slow = { ...response('Cache-Control: max-age=60 | Age: 10'), requestedAtMs: NOW - 5_000 }
    expect(fate({ response: slow })).toBe('fresh for 45 s')
  })
})

describe('responses that a shared cache may not store', () => {
  check([
    ['RFC 9111 5.2.2.5', 'Cache-Control: no-store', 'no-store'],
    ['RFC 9111 5.2.2.5', 'Cache-Control: public, max-age=60, No-Store', 'no-store'],
    ['RFC 9111 5.2.2.5', 'Cache-Control: no-store; max-age=60', 'no-store'],
    ['RFC 9111 5.2.2.5', 'Cache-Control: no-store="a", max-age=60', 'no-store'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: private, max-age=60', 'private'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: private, s-maxage=60', 'private'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: public, private, max-age=60', 'private'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: private="", max-age=60', 'private'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: private="x-a", private, max-age=60', 'private'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: private="x-a, max-age=60', 'private'],
    ['RFC 9111 5.2.2.7', 'Cache-Control: private="x-a", max-age=60', 'fresh for 60 s'],
    ['RFC 9111 4.1', 'Cache-Control: max-age=60 | Vary: *', 'vary'],
    ['RFC 9111 4.1', 'Cache-Control: max-age=60 | Vary: Accept, *', 'vary'],
    ['RFC 9111 4.1', 'Cache-Control: max-age=60 | Vary: Accept | Vary: *', 'vary'],
    ['RFC 9111 7.3', 'Cache-Control: max-age=60 | Set-Cookie: a=b', 'set-cookie'],
    ['RFC 9111 7.3', 'Cache-Control: public, max-age=60 | Set-Cookie: a=b', 'set-cookie'],
    [
      'RFC 9111 5.2.2.7',
      'Cache-Control: max-age=60, private="Set-Cookie" | Set-Cookie: a=b',
      'fresh for 60 s',
    ],
    [
      'RFC 9111 5.2.2.4',
      'Cache-Control: max-age=60, no-cache="Set-Cookie" | Set-Cookie: a=b',
      'fresh for 60 s',
    ],
    ['RFC 9111 3', 'Cache-Control: no-cache', 'no-freshness'],
    ['RFC 9111 3', 'Cache-Control: max-age=0', 'no-freshness'],
    [
      'RFC 9111 3',
      'Cache-Control: no-cache | Last-Modified: Thu, 01 Jan 2026 00:00:00 GMT',
      'needs validation',
    ],
  ])

  test.each([
    ['RFC 9111 5.2.2.7', 'private="X-A, x-b"', ['x-a', 'x-b']],
    ['RFC 9111 5.2.2.7', 'private=X-A', ['x-a']],
    ['RFC 9111 3.1', 'public', ['age', 'set-cookie', 'surrogate-control', 'x-request-id']],
  ])('%s: fields are left out of the stored response: %s', (_section, directive, names) => {
    const text = `Cache-Control: max-age=60, ${directive}`
    const decision = mayStore(request(), response(text), OPTIONS)
    expect(decision).toMatchObject({ dropped: expect.arrayContaining(names) })
  })
})

describe('statuses', () => {
  const explicit = 'Cache-Control: max-age=60'
  const rows = [
    ['RFC 9111 3', 404, explicit, 'fresh for 60 s'],
    ['RFC 9111 3', 500, explicit, 'fresh for 60 s'],
    ['RFC 9111 3', 599, explicit, 'fresh for 60 s'],
    ['RFC 9111 3.3', 206, explicit, 'partial'],
    ['RFC 9111 4.3.3', 304, explicit, 'status'],
    ['RFC 9110 15.2', 103, explicit, 'status'],
    [
      'RFC 9111 5.2.2.3',
      200,
      'Cache-Control: must-understand, no-store, max-age=60',
      'fresh for 60 s',
    ],
    [
      'RFC 9111 5.2.2.3',
      299,
      'Cache-Control: must-understand, no-store, max-age=60',
      'not-understood',
    ],
    ['RFC 9111 5.2.2.3', 299, 'Cache-Control: must-understand, max-age=60', 'not-understood'],
  ] as const
  test.each(rows)('%s: %i, %s → %s', (_section, status, text, expected) => {
    expect(fate({ response: response(text, status) })).toBe(expected)
  })

  test.each([
    [404, 'Content-Type: image/png', 'fresh for 5 s'],
    [200, 'Content-Type: Application/JSON; charset=utf-8', 'fresh for 5 s'],
    [204, 'Content-Type: image/png | Cache-Control: max-age=60', 'status'],
    [200, 'Content-Type: text/html | Cache-Control: max-age=60', 'type'],
    [200, '', 'type'],
  ])('with `statuses` and `types`: %i, %s → %s', (status, text, expected) => {
    const options = compileSettings({
      defaultTtl: '5s',
      statuses: [200, 404],
      types: ['image/*', 'application/json'],
    })
    expect(fate({ response: response(text, status), options })).toBe(expected)
  })

  const known = [200, 203, 204]
  test.each(known)('RFC 9110 15.1: %i is stored for defaultTtl', (status) => {
    const options = { defaultTtlMs: 5_000 }
    expect(fate({ response: response('', status), options })).toBe('fresh for 5 s')
  })

  const unknown = [
    201, 202, 301, 302, 303, 307, 400, 401, 403, 404, 410, 414, 429, 500, 501, 502, 503, 504,
  ]
  test.each(unknown)('RFC 9110 15.1: %i is not stored for defaultTtl', (status) => {
    expect(fate({ response: response('', status), options: { defaultTtlMs: 5_000 } })).toBe(
      'no-freshness',
    )
  })

  test.each([
    ['RFC 9111 4.2.2', 302, 'Cache-Control: public', 'no-freshness'],
    ['RFC 9111 4.2.2', 503, 'Cache-Control: public', 'no-freshness'],
    ['RFC 9111 4.2.2', 200, 'Cache-Control: max-age=60', 'fresh for 60 s'],
    ['RFC 9111 4.2.2', 200, 'Expires: 0', 'no-freshness'],
    ['RFC 9111 4.2.2', 200, 'Cache-Control: no-cache', 'no-freshness'],
    ['RFC 9111 4.2.2', 200, 'Age: 3', 'fresh for 2 s'],
  ])('%s: with defaultTtl %i, %s → %s', (_section, status, text, expected) => {
    expect(fate({ response: response(text, status), options: { defaultTtlMs: 5_000 } })).toBe(
      expected,
    )
  })
})

describe('requests', () => {
  const plain = 'Cache-Control: max-age=60'
  test.each([
    ['RFC 9111 3', 'POST', 'method'],
    ['RFC 9111 3', 'PUT', 'method'],
    ['RFC 9111 3', 'get', 'method'],
    ['RFC 9110 9.3.7', 'OPTIONS', 'method'],
    ['RFC 9110 9.3.2', 'HEAD', 'method'],
  ])('%s: the response to %s is not stored', (_section, method, expected) => {
    expect(fate({ request: request('', { method }), response: response(plain) })).toBe(expected)
  })

  test('the response to a method of `methods` is stored', () => {
    const asked = request('', { method: 'POST' })
    expect(
      fate({ request: asked, response: response(plain), options: { methods: ['POST'] } }),
    ).toBe('fresh for 60 s')
  })

  test('the response to a request with a body is not stored', () => {
    expect(fate({ request: request('', { hasBody: true }), response: response(plain) })).toBe(
      'request-body',
    )
  })

  test.each([
    ['RFC 9111 5.2.1.5', 'Cache-Control: no-store', plain, 'request-no-store'],
    ['RFC 9111 5.2.1.4', 'Cache-Control: no-cache', plain, 'fresh for 60 s'],
    ['RFC 9111 5.2.1.1', 'Cache-Control: max-age=0', plain, 'fresh for 60 s'],
    ['RFC 9111 5.2.1.3', 'Cache-Control: min-fresh=600', plain, 'fresh for 60 s'],
    ['RFC 9111 5.4', 'Pragma: no-cache', plain, 'fresh for 60 s'],
    ['RFC 9111 3.5', 'Authorization: Basic YTpi', plain, 'authorization'],
    [
      'RFC 9111 3.5',
      'Authorization: Basic YTpi',
      'Cache-Control: public, max-age=60',
      'fresh for 60 s',
    ],
    ['RFC 9111 3.5', 'Authorization: Basic YTpi', 'Cache-Control: s-maxage=60', 'fresh for 60 s'],
    [
      'RFC 9111 3.5',
      'Authorization: Basic YTpi',
      'Cache-Control: max-age=60, must-revalidate',
      'fresh for 60 s',
    ],
    [
      'RFC 9111 3.5',
      'Authorization: Basic YTpi',
      'Cache-Control: max-age=60, proxy-revalidate',
      'authorization',
    ],
    ['RFC 9111 7.3', 'Cookie: a=b', plain, 'cookie'],
    ['RFC 9111 7.3', 'Cookie: a=b', 'Cache-Control: max-age=60, must-revalidate', 'cookie'],
    ['RFC 9111 7.3', 'Cookie: a=b', 'Cache-Control: public, max-age=60', 'fresh for 60 s'],
    ['RFC 9111 7.3', 'Cookie: a=b', 'Cache-Control: s-maxage=60', 'fresh for 60 s'],
  ])('%s: %s, then %s → %s', (_section, asked, text, expected) => {
    expect(fate({ request: request(asked), response: response(text) })).toBe(expected)
  })
})

describe('targeted fields', () => {
  const tag = 'ETag: "a"'
  check([
    ['RFC 9213 2.2', 'CDN-Cache-Control: max-age=60 | Cache-Control: max-age=5', 'fresh for 60 s'],
    ['RFC 9213 2.2', 'CDN-Cache-Control: max-age=60 | Cache-Control: no-store', 'fresh for 60 s'],
    ['RFC 9213 2.2', 'CDN-Cache-Control: max-age=60 | Expires: 0', 'fresh for 60 s'],
    ['RFC 9213 2.2', 'CDN-Cache-Control: no-store | Cache-Control: max-age=60', 'no-store'],
    ['RFC 9213 2.2', 'CDN-Cache-Control: private | Cache-Control: max-age=60', 'private'],
    [
      'RFC 9213 2.2',
      `CDN-Cache-Control: no-cache | Cache-Control: max-age=60 | ${tag}`,
      'needs validation',
    ],
    ['RFC 9213 2.2', 'CDN-Cache-Control: none | Cache-Control: max-age=60', 'no-freshness'],
    [
      'RFC 9213 2.2',
      'Raftway-Cache-Control: max-age=7 | CDN-Cache-Control: max-age=60',
      'fresh for 7 s',
    ],
    ['RFC 9213 2.1', 'CDN-Cache-Control: | Cache-Control: max-age=5', 'fresh for 5 s'],
    [
      'RFC 9213 2.1',
      'CDN-Cache-Control: max-age=60, &&& | Cache-Control: max-age=5',
      'fresh for 5 s',
    ],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age =60 | Cache-Control: max-age=5', 'fresh for 5 s'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age=60, | Cache-Control: max-age=5', 'fresh for 5 s'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: MAX-AGE=60 | Cache-Control: max-age=5', 'fresh for 5 s'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age="60" | Cache-Control: max-age=5', 'no-freshness'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age=60.5 | Cache-Control: max-age=5', 'no-freshness'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age=60;x=1.5;y', 'fresh for 60 s'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age=60, x=(1 "b" c), y=:YQ==:', 'fresh for 60 s'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age=60, no-store=?0', 'fresh for 60 s'],
    ['RFC 8941 3.2', 'CDN-Cache-Control: max-age=60, max-age=5', 'fresh for 5 s'],
    ['RFC 9213 2.1', 'CDN-Cache-Control: max-age=60 | Age: 50', 'fresh for 10 s'],
    [
      'Surrogate-Control',
      'Surrogate-Control: max-age=300 | Cache-Control: max-age=0',
      'fresh for 300 s',
    ],
    ['Surrogate-Control', 'Surrogate-Control: max-age=300+60', 'fresh for 300 s'],
    ['Surrogate-Control', 'Surrogate-Control: no-store | Cache-Control: max-age=60', 'no-store'],
    [
      'Surrogate-Control',
      'Surrogate-Control: content="ESI/1.0" | Cache-Control: max-age=60',
      'fresh for 60 s',
    ],
    [
      'Surrogate-Control',
      'Surrogate-Control: max-age=300;other | Cache-Control: max-age=60',
      'fresh for 60 s',
    ],
    [
      'Surrogate-Control',
      'Surrogate-Control: max-age =300 | Cache-Control: max-age=60',
      'fresh for 60 s',
    ],
    ['Surrogate-Control', 'Surrogate-Control: max-age=300 | Set-Cookie: a=b', 'set-cookie'],
  ])
})
