import { expect, test } from 'vitest'
import { changesBetween, type CheckResponse } from '../../check/check.ts'

function response(
  status: number,
  headers: Readonly<Record<string, string>> = {},
  body = '',
): CheckResponse {
  const all = Object.entries(headers).map(([name, value]) => [name, [value]])
  return { status, headers: Object.fromEntries(all) as CheckResponse['headers'], body }
}

test.each([
  [
    'what each response has of its own',
    { date: 'a', 'x-request-id': '1' },
    { date: 'b', via: 'x' },
  ],
  ['names of headers in another case', { vary: 'Accept, Origin' }, { vary: 'origin,accept' }],
  ['the session in a cookie', { 'set-cookie': 'a=1; Path=/' }, { 'set-cookie': 'a=2; Path=/' }],
])('%s is not a difference', (_what, before, now) => {
  expect(changesBetween(response(200, before), response(200, now), { hasErrors: false })).toEqual(
    [],
  )
})

test.each([
  ['location', { location: '/a' }, { location: '/b' }, '/a', '/b'],
  ['x-frame-options', { 'x-frame-options': 'DENY' }, {}, 'DENY', null],
  [
    'set-cookie',
    { 'set-cookie': 'a=1; Path=/b' },
    { 'set-cookie': 'a=1; Path=/' },
    'a; Path=/b',
    'a; Path=/',
  ],
])('%s is a difference', (what, before, now, old, own) => {
  expect(changesBetween(response(302, before), response(302, now), { hasErrors: false })).toEqual([
    { what, before: old, now: own },
  ])
})

test('errors are compared by status only, and also by body with --keep-errors', () => {
  const kong = response(
    401,
    { 'www-authenticate': 'Key' },
    '{"message":"No key","id":"a1b2c3d4e5"}',
  )
  const same = response(401, {}, '{"message":"No key","id":"f6a7b8c9d0"}')
  const other = response(401, {}, '{"error":{"code":"API_KEY_MISSING"}}')
  expect(changesBetween(kong, other, { hasErrors: false })).toEqual([])
  expect(changesBetween(kong, same, { hasErrors: true })).toEqual([])
  expect(changesBetween(kong, other, { hasErrors: true })).toEqual([
    { what: 'body', before: kong.body, now: other.body },
  ])
  expect(changesBetween(kong, response(200), { hasErrors: false })).toEqual([
    { what: 'status', before: '401', now: '200' },
  ])
})
