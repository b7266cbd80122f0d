import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Match } from '#shared/definitions/api.ts'
import { matchRoute } from '#shared/routing/table.ts'
import { normalPath } from '#shared/routing/match/normal-path.ts'
import { request, routes } from '../samples.ts'

// The prefix rows come from the table of ReplacePrefixMatch in the Kubernetes Gateway API, with some of ours.
const CASES: readonly (readonly [Match, string, string, string, string])[] = [
  ['prefix', '/foo', '/xyz', '/foo/bar', '/xyz/bar'],
  ['prefix', '/foo', '/xyz/', '/foo/bar', '/xyz/bar'],
  ['prefix', '/foo/', '/xyz', '/foo/bar', '/xyz/bar'],
  ['prefix', '/foo/', '/xyz/', '/foo/bar', '/xyz/bar'],
  ['prefix', '/foo', '/xyz', '/foo', '/xyz'],
  ['prefix', '/foo', '/xyz', '/foo/', '/xyz/'],
  ['prefix', '/foo/', '/xyz/', '/foo', '/xyz'],
  ['prefix', '/foo', '/', '/foo', '/'],
  ['prefix', '/foo', '/', '/foo/', '/'],
  ['prefix', '/foo', '/', '/foo/bar', '/bar'],
  ['prefix', '/foo', '//', '/foo/bar', '/bar'],
  ['prefix', '/', '/xyz', '/foo', '/xyz/foo'],
  ['prefix', '/', '/xyz/', '/', '/xyz/'],
  ['prefix', '/é/', '/x', '/é/y', '/x/y'],
  ['text-prefix', '/foo', '/xyz', '/foobar', '/xyzbar'],
  ['exact', '/foo', '/xyz', '/foo', '/xyz'],
  ['template', '/pets/{id}', '/v2/', '/pets/1', '/v2/1'],
  ['template', '/pets/{id}/toys', '/v2/', '/pets/1/toys', '/v2/1/toys'],
  ['regex', '^/v[0-9]+/', '/', '/v12/x', '/x'],
  ['regex', '^/v[0-9]+$', '/v', '/v12', '/v'],
]

test.each(CASES)('%s %s becoming %s turns %s into %s', (match, path, prefix, from, to) => {
  const route = matchRoute(routes({ path, match, rewrite: { prefix } }), request(from))
  expect(route?.traits.rewritePath(from)).toBe(to)
})

test('a route without rewrite keeps the path', () => {
  const path = '/pets//1?'
  expect(matchRoute(routes({ path: '/pets' }), request('/pets/1'))?.traits.rewritePath(path)).toBe(
    path,
  )
})

// In the first rows, the target appears to be called with the same path that the client used.
const BACK: readonly (readonly [Match, string, string, string, string, string])[] = [
  ['prefix', '/back/api/', '/back/', '/back/api/y', '/back/api/x', '/back/api/x'],
  ['prefix', '/api', '/', '/api/y', '/api/x', '/api/x'],
  ['prefix', '/front/', '/back/', '/front/y', '/back/x', '/front/x'],
  ['prefix', '/front/', '/back/', '/front/y', '/b%61ck/x%2F', '/front/x%2F'],
  ['prefix', '/front/', '/back/', '/%66ront/y', '/back', '/%66ront'],
  ['prefix', '/front/', '/back/', '/front/y', '/backyard', '/backyard'],
  ['prefix', '/front/', '/back/', '/front/y', '/', '/'],
  ['prefix', '/front', '/', '/front', '/x', '/front/x'],
  ['prefix', '/front', '/', '/front', '/', '/front/'],
  ['prefix', '/', '/v2', '/y', '/v2/x', '/x'],
  ['prefix', '/', '/v2', '/y', '/v2', '/'],
  ['prefix', '/', '/v2', '/y', '/x', '/x'],
  ['text-prefix', '/front/', '/back/', '/front/y', '/back/x', '/front/x'],
  ['text-prefix', '/front/', '/back/', '/front/y', '/back', '/front'],
  ['text-prefix', '/catalog', '/all', '/catalog2/y', '/all/7', '/catalog/7'],
  ['template', '/pets/{id}', '/v2/', '/pets/1', '/v2/7', '/pets/7'],
  ['regex', '^/v[0-9]+/', '/', '/v12/y', '/x', '/v12/x'],
  ['exact', '/front', '/back', '/front', '/back', '/front'],
  ['exact', '/front', '/back', '/front', '/back/x', '/back/x'],
]

test.each(BACK)('%s %s becoming %s: for a client of %s, %s of the target is %s', (...row) => {
  const [match, path, prefix, called, given, expected] = row
  const route = matchRoute(routes({ path, match, rewrite: { prefix } }), request(called))
  expect(route?.traits.restorePath(given, called)).toBe(expected)
})

test('a path that went to the target is translated back to the path as the client called it', () => {
  const segment = fc.constantFrom('a', 'b', 'ab', '%61', 'c%2Fd', 'é', '')
  const anyPath = fc
    .array(segment, { minLength: 1, maxLength: 4 })
    .map((all) => `/${all.join('/')}`)
  const match = fc.constantFrom<Match>('prefix', 'text-prefix', 'exact')
  fc.assert(
    fc.property(match, anyPath, anyPath, anyPath, (kind, path, prefix, rest) => {
      const called = kind === 'exact' ? path : `${path}${rest}`
      const route = matchRoute(routes({ path, match: kind, rewrite: { prefix } }), request(called))
      const sent = route?.traits.rewritePath(called) ?? ''
      const restored = route?.traits.restorePath(sent, called) ?? ''
      // Under the client's own prefix, it may already be the client's address, so it stays unchanged.
      fc.pre(!normalPath(sent).startsWith(normalPath(path).replace(/\/$/, '')))
      expect(route?.traits.rewritePath(restored)).toBe(sent)
    }),
    { numRuns: 2_000 },
  )
})
