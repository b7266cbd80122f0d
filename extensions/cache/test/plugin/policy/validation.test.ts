import { describe, expect, test } from 'vitest'
import { NO_HEADERS } from 'raftway/plugin'
import {
  isValidated,
  updatedHeaders,
  validationHeaders,
} from '#extensions/cache/plugin/policy/validation.ts'
import { fields, linesOf, parseHeaders } from './support.ts'

const MODIFIED = 'Thu, 01 Jan 2026 10:00:00 GMT'

test.each([
  ['RFC 9111 4.3.1', 'ETag: "a"', 'If-None-Match: "a"'],
  ['RFC 9111 4.3.1', 'ETag: W/"a"', 'If-None-Match: W/"a"'],
  ['RFC 9111 4.3.1', `Last-Modified: ${MODIFIED}`, `If-Modified-Since: ${MODIFIED}`],
  [
    'RFC 9111 4.3.1',
    `Last-Modified: ${MODIFIED} | ETag: "a"`,
    `If-None-Match: "a" | If-Modified-Since: ${MODIFIED}`,
  ],
  ['RFC 9111 4.3.1', 'X-A: 1', ''],
])('%s: a response with %s is validated by %s', (_section, text, expected) => {
  expect(validationHeaders(NO_HEADERS, { get: fields(text) }).serialize()).toBe(linesOf(expected))
})

test("RFC 9111 4.3.2: the client's own conditions do not reach the target", () => {
  const conditions =
    'If-None-Match: "old" | Range: bytes=0-1 | If-Range: "old" | If-Modified-Since: x | If-Match: "a" | If-Unmodified-Since: x'
  const lines = validationHeaders(parseHeaders(`X-A: 1 | ${conditions} | X-B: 2`), {
    get: fields('ETag: "a"'),
  }).serialize()
  expect(lines).toBe(linesOf('X-A: 1 | X-B: 2 | If-None-Match: "a"'))
})

test.each([
  ['"a"', 'ETag: "a"', true],
  ['"a"', 'ETag: W/"a"', true],
  ['"a"', 'ETag: "b"', false],
  ['"a"', 'X-A: 1', true],
  ['"a"', `Last-Modified: ${MODIFIED}`, false],
])('RFC 9111 4.3.4: a 304 about ETag %s with %s: %s', (tag, said, expected) => {
  expect(isValidated({ get: fields(`ETag: ${tag}`) }, fields(said))).toBe(expected)
})

describe('RFC 9111 3.2: fields of a 304', () => {
  const before = 'ETag: "a" | Content-Length: 5 | X-Version: 1 | X-Kept: k'
  test.each([
    ['X-Version: 2', 'ETag: "a" | Content-Length: 5 | X-Kept: k | X-Version: 2'],
    [
      'x-version: 2 | X-VERSION: 3',
      'ETag: "a" | Content-Length: 5 | X-Kept: k | x-version: 2 | X-VERSION: 3',
    ],
    ['Cache-Control: max-age=600', `${before} | Cache-Control: max-age=600`],
    ['Content-Length: 0', before],
    ['ETag: W/"a"', before],
    ['Content-Encoding: gzip | Content-Range: bytes 0-1/5', before],
    ['', before],
  ])('%s', (given, after) => {
    expect(updatedHeaders(parseHeaders(before), parseHeaders(given)).serialize()).toBe(
      linesOf(after),
    )
  })
})
