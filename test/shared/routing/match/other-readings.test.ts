// Goal: the gateway recognizes every spelling that a target could read as a protected path.
import '#test/kit/test-plugins.ts'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { isStricter, matchRoute, otherRoutes, effectivePlugins } from '#shared/routing/table.ts'
import { api, request, routes, tableOf } from '../samples.ts'

const KEY: RouteSpec['plugins'] = { 'test-key': {} }

/** `open`, `protected`, or `ambiguous`: a target could read the path as that of the stricter route. */
function judged(specs: readonly RouteSpec[], path: string, host = ''): string {
  const table = tableOf(api('a', { routes: [...specs] }))
  const asked = request(path, { host })
  const route = matchRoute(table, asked)
  if (route === null) return 'nowhere'
  const { defaults } = table
  const others = otherRoutes(table, asked, route)
  if (others.some((other) => isStricter(other, route, table))) return 'ambiguous'
  return effectivePlugins(defaults, route) === null ? 'open' : 'protected'
}

describe('with an open / and a protected', () => {
  const cases: readonly (readonly [string, RouteSpec['match'], string, string])[] = [
    ['/admin/', 'prefix', '/admin/x', 'protected'],
    ['/admin/', 'prefix', '/%61dmin/x', 'protected'],
    ['/admin/', 'prefix', '/%61%64%6D%69%6e/x', 'protected'],
    ['/%61dmin/', 'prefix', '/admin/x', 'protected'],
    ['/admin/', 'prefix', '/public/x', 'open'],
    ['/admin/', 'prefix', '//public//x', 'open'],
    ['/admin/', 'prefix', '/files/a%2Fb', 'open'],
    ['/admin/', 'prefix', '/Public/', 'open'],
    ['/admin/', 'prefix', '//admin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/Admin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/ADMIN', 'ambiguous'],
    ['/admin/', 'prefix', '/%2Fadmin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/%2fadmin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/%5Cadmin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/\\admin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/admin;v=1/x', 'ambiguous'],
    ['/admin/', 'prefix', '/;v=1/admin/x', 'ambiguous'],
    ['/admin/', 'prefix', '/;//%5CAdmin%3bv/x', 'ambiguous'],
    ['/admin/', 'prefix', '/admin%2Fx', 'ambiguous'],
    ['/Admin/', 'prefix', '/admin/x', 'ambiguous'],
    ['/a/admin/', 'prefix', '/a%2Fadmin/x', 'ambiguous'],
    ['/admin', 'exact', '/admin/', 'ambiguous'],
    ['/admin/', 'exact', '/admin', 'ambiguous'],
    ['/admin', 'exact', '/admin/x', 'open'],
    ['/admin', 'text-prefix', '/Administrator', 'ambiguous'],
    ['/admin/', 'text-prefix', '/admin', 'ambiguous'],
    ['/pets/{id}', 'template', '/pets/7/', 'ambiguous'],
    ['/pets/{id}', 'template', '/pets//7', 'ambiguous'],
    ['/pets/{id}', 'template', '/Pets/A7', 'ambiguous'],
    ['/pets/{id}/toys', 'template', '/pets/7/Toys/', 'ambiguous'],
    ['/pets/{id}.json', 'template', '/pets/7.JSON', 'ambiguous'],
    ['/pets/{id}/toys', 'template', '/pets/7/x/', 'open'],
    ['^/v[0-9]/admin', 'regex', '/v1/admin', 'protected'],
    ['^/v[0-9]/admin', 'regex', '/v1/%61dmin', 'protected'],
    ['^/v[0-9]/admin', 'regex', '/V1/Admin', 'ambiguous'],
    ['admin$', 'regex', '/x/admin/', 'ambiguous'],
    ['/caf%C3%A9/', 'prefix', '/caf%c3%a9/x', 'protected'],
    ['/café/', 'prefix', '/caf%C3%A9/x', 'protected'],
    ['/a b/', 'prefix', '/a%20b/x', 'protected'],
    ['/a@b/', 'prefix', '/a%40b/x', 'ambiguous'],
    ['/a%40b/', 'prefix', '/a@b/x', 'ambiguous'],
    ['/a//b/', 'prefix', '/a/b/x', 'ambiguous'],
    ['/a;v=1/b/', 'prefix', '/a/b/x', 'ambiguous'],
    ['/a;v=1/b/', 'prefix', '/a/c/x', 'open'],
  ]
  test.each(cases)('%s (%s), %s is %s', (path, match, given, expected) => {
    const guard: RouteSpec = { path, ...(match === undefined ? {} : { match }), plugins: KEY }
    expect(judged([{ path: '/' }, guard], given)).toBe(expected)
  })
})

describe('another reading counts only if its route is stricter, such as by', () => {
  test.each([
    ['limits', { 'test-limit': { limits: [{ name: 'a', limit: 1, window: '1s' }] } }, 'ambiguous'],
    ['a check', { 'test-guard': {} }, 'ambiguous'],
    ['a plugin that never refuses', { 'test-headers': {} }, 'open'],
  ] as const)('%s', (_, plugins, expected) => {
    const specs = [{ path: '/' }, { path: '/admin/', plugins: plugins as RouteSpec['plugins'] }]
    expect(judged(specs, '//admin/x')).toBe(expected)
  })

  test('a smaller body limit', () => {
    expect(judged([{ path: '/' }, { path: '/a/', bodyBytesMax: 9 }], '//a/')).toBe('ambiguous')
    expect(
      judged(
        [
          { path: '/', bodyBytesMax: 9 },
          { path: '/a/', bodyBytesMax: 9 },
        ],
        '//a/',
      ),
    ).toBe('open')
  })

  test('not the same checks on both routes', () => {
    const same = [
      { path: '/', plugins: KEY },
      { path: '/admin/', plugins: { 'test-key': {} } },
    ]
    expect(judged(same, '//admin/x')).toBe('protected')
  })

  test('a stricter route that another one hides in every single reading', () => {
    const specs = [{ path: '/' }, { path: '/a/', plugins: KEY }, { path: '/a/open/' }]
    expect(judged(specs, '/a/open/X')).toBe('open')
    // A target that ignores case but not repeated slashes would serve the protected path.
    expect(judged(specs, '/A//open/x')).toBe('ambiguous')
  })

  test('routes on the requested host', () => {
    const guarded = api('b', { hosts: ['b.test'], routes: [{ path: '/a//b/', plugins: KEY }] })
    const table = tableOf(api('a', { routes: [{ path: '/' }] }), guarded)
    for (const [host, count] of [
      ['b.test', 1],
      ['c.test', 0],
    ] as const) {
      const asked = request('/a/b/', { host })
      const route = matchRoute(table, asked)
      expect(route === null ? null : otherRoutes(table, asked, route)).toHaveLength(count)
    }
  })
})

// A second implementation without an index: a target that normalizes everything, and one prefix.
test('no spelling of a protected prefix gets past it', () => {
  const letter = fc.constantFrom('a', 'b')
  const spelled = (char: string): fc.Arbitrary<string> =>
    fc.constantFrom(char, char.toUpperCase(), `%${char.charCodeAt(0).toString(16)}`)
  const slash = fc.constantFrom('/', '//', '%2F', '%2f', '%5C', '\\', ';x/', '/;y=1/')
  const segment = fc.tuple(letter, letter).map((chars) => chars.join(''))
  const path = fc.array(segment, { minLength: 1, maxLength: 3 })
  const spelledPath = path.chain((segments) =>
    fc
      .tuple(...segments.map((text) => fc.tuple(slash, ...text.split('').map(spelled))))
      .map((parts) => ({ segments, text: `/${parts.map((part) => part.join('')).join('')}` })),
  )
  fc.assert(
    fc.property(path, spelledPath, (guard, { segments, text }) => {
      const specs = [{ path: '/' }, { path: `/${guard.join('/')}/`, plugins: KEY }]
      const isMeant = guard.every((each, at) => each === segments[at])
      const isOpen = judged(specs, text.replaceAll('/;', ';')) === 'open'
      expect(isMeant && isOpen).toBe(false)
    }),
    { numRuns: 1_000 },
  )
})

test('a table without checks reads each path once', () => {
  const table = routes({ path: '/' }, { path: '/admin/' })
  const asked = request('//ADMIN%2Fx;/')
  const route = matchRoute(table, asked)
  expect(route === null ? null : otherRoutes(table, asked, route)).toEqual([])
})
