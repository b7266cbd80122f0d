import { describe, expect, test } from 'vitest'
import {
  applyConditions,
  meetsDemands,
  notModifiedHeaders,
} from '#extensions/cache/plugin/policy/conditions.ts'
import { linesOf, parseHeaders, request, stored } from './support.ts'

const MODIFIED = 'Thu, 01 Jan 2026 10:00:00 GMT'
const EARLIER = 'Thu, 01 Jan 2026 09:59:59 GMT'
const LATER = 'Thu, 01 Jan 2026 10:00:01 GMT'

describe('a client that has a copy', () => {
  test.each([
    ['RFC 9110 13.1.2', 'If-None-Match: "a"', 'ETag: "a"', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: W/"a"', 'ETag: "a"', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: "a"', 'ETag: W/"a"', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: "x", "a", "y"', 'ETag: "a"', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: "x" | If-None-Match: "a"', 'ETag: "a"', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: "a,b"', 'ETag: "a,b"', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: *', 'X-A: 1', 'not-modified'],
    ['RFC 9110 13.1.2', 'If-None-Match: "b"', 'ETag: "a"', 'whole'],
    ['RFC 9110 13.1.2', 'If-None-Match: "a"', 'X-A: 1', 'whole'],
    ['RFC 9110 13.1.2', 'If-None-Match: a', 'ETag: "a"', 'whole'],
    [
      'RFC 9110 13.1.3',
      `If-Modified-Since: ${MODIFIED}`,
      `Last-Modified: ${MODIFIED}`,
      'not-modified',
    ],
    [
      'RFC 9110 13.1.3',
      `If-Modified-Since: ${LATER}`,
      `Last-Modified: ${MODIFIED}`,
      'not-modified',
    ],
    ['RFC 9110 13.1.3', `If-Modified-Since: ${EARLIER}`, `Last-Modified: ${MODIFIED}`, 'whole'],
    ['RFC 9110 13.1.3', 'If-Modified-Since: yesterday', `Last-Modified: ${MODIFIED}`, 'whole'],
    ['RFC 9111 4.3.2', `If-Modified-Since: ${LATER}`, `Date: ${MODIFIED}`, 'not-modified'],
    ['RFC 9111 4.3.2', `If-Modified-Since: ${EARLIER}`, `Date: ${MODIFIED}`, 'whole'],
    // If there is an entity tag, only it counts.
    [
      'RFC 9110 13.2.2',
      `If-None-Match: "b" | If-Modified-Since: ${LATER}`,
      `ETag: "a" | Last-Modified: ${MODIFIED}`,
      'whole',
    ],
    ['RFC 9110 13.2.2', 'If-None-Match: "a" | Range: bytes=0-9', 'ETag: "a"', 'not-modified'],
  ])('%s: %s, stored with %s → %s', (_section, asked, text, type) => {
    expect(applyConditions(request(asked), stored(text))).toEqual({ type })
  })

  test('RFC 9110 13.2.1: conditions do not count for a stored 404', () => {
    expect(applyConditions(request('If-None-Match: *'), stored('ETag: "a"', 100, 404))).toEqual({
      type: 'whole',
    })
  })

  test('RFC 9110 13.1.2: HEAD has conditions, too', () => {
    const asked = request('If-None-Match: "a"', { method: 'HEAD' })
    expect(applyConditions(asked, stored('ETag: "a"'))).toEqual({ type: 'not-modified' })
  })
})

describe('ranges of a stored body of 100 bytes', () => {
  const part = (from: number, to: number): object => ({ type: 'part', from, to })
  const whole = { type: 'whole' }
  test.each([
    ['bytes=0-9', part(0, 10)],
    ['bytes=99-99', part(99, 100)],
    ['bytes=90-', part(90, 100)],
    ['bytes=90-500', part(90, 100)],
    ['bytes=-10', part(90, 100)],
    ['bytes=-500', part(0, 100)],
    ['Bytes=0-9', part(0, 10)],
    ['bytes=100-', { type: 'no-such-part' }],
    ['bytes=500-600', { type: 'no-such-part' }],
    ['bytes=-0', { type: 'no-such-part' }],
    ['bytes=9-0', whole],
    ['bytes=-', whole],
    ['bytes=a-b', whole],
    ['lines=0-9', whole],
    ['bytes=0-1,5-9', whole],
  ])('RFC 9110 14.1.2: %s', (range, expected) => {
    expect(applyConditions(request(`Range: ${range}`), stored(''))).toEqual(expected)
  })

  const versioned = `ETag: "a" | Last-Modified: ${MODIFIED} | Date: Thu, 01 Jan 2026 11:00:00 GMT`
  test.each([
    ['"a"', versioned, part(0, 10)],
    ['"b"', versioned, whole],
    ['W/"a"', versioned, whole],
    ['W/"a"', 'ETag: W/"a"', whole],
    [MODIFIED, versioned, part(0, 10)],
    [LATER, versioned, whole],
    // It may have changed twice in that second.
    [MODIFIED, `Last-Modified: ${MODIFIED} | Date: ${MODIFIED}`, whole],
    ['"a"', 'X-A: 1', whole],
  ])('RFC 9110 13.1.5: If-Range: %s', (version, text, expected) => {
    const asked = request(`Range: bytes=0-9 | If-Range: ${version}`)
    expect(applyConditions(asked, stored(text))).toEqual(expected)
  })

  test('RFC 9110 14.2: only GET has ranges, and only a 200', () => {
    expect(applyConditions(request('Range: bytes=0-9', { method: 'HEAD' }), stored(''))).toEqual(
      whole,
    )
    expect(applyConditions(request('Range: bytes=0-9'), stored('', 100, 404))).toEqual(whole)
  })

  test('RFC 9110 14.1.2: an empty body has no ranges', () => {
    expect(applyConditions(request('Range: bytes=0-'), stored('', 0))).toEqual({
      type: 'no-such-part',
    })
  })
})

test.each([
  ['RFC 9110 13.1.1', '', 'ETag: "a"', true],
  ['RFC 9110 13.1.1', 'If-Match: "a"', 'ETag: "a"', true],
  ['RFC 9110 13.1.1', 'If-Match: "x", "a"', 'ETag: "a"', true],
  ['RFC 9110 13.1.1', 'If-Match: *', 'X-A: 1', true],
  ['RFC 9110 13.1.1', 'If-Match: "b"', 'ETag: "a"', false],
  ['RFC 9110 13.1.1', 'If-Match: "a"', 'ETag: W/"a"', false],
  ['RFC 9110 13.1.1', 'If-Match: "a"', 'X-A: 1', false],
  ['RFC 9110 13.1.4', `If-Unmodified-Since: ${MODIFIED}`, `Last-Modified: ${MODIFIED}`, true],
  ['RFC 9110 13.1.4', `If-Unmodified-Since: ${EARLIER}`, `Last-Modified: ${MODIFIED}`, false],
  ['RFC 9110 13.1.4', `If-Unmodified-Since: ${EARLIER}`, 'X-A: 1', false],
  ['RFC 9110 13.1.4', 'If-Unmodified-Since: yesterday', `Last-Modified: ${MODIFIED}`, true],
])('%s: "%s" allows a response with %s to be served: %s', (_section, asked, text, expected) => {
  expect(meetsDemands(request(asked), stored(text))).toBe(expected)
})

test('RFC 9110 15.4.5: a 304 says nothing about the body', () => {
  const kept =
    'ETag: "a" | Cache-Control: max-age=5 | Vary: Accept | Date: x | Content-Location: /a'
  const headers = parseHeaders(
    `Content-Type: text/plain | ${kept} | Content-Length: 5 | Content-Encoding: gzip`,
  )
  expect(notModifiedHeaders(headers).serialize()).toBe(linesOf(kept))
})
