import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { applyChanges, EMPTY_TABLE } from '#shared/routing/table.ts'
import { api, bareApi, put, remove, tableOf, upstream } from './samples.ts'
import { issuesOf, lineOf, routeIssues } from './issue-lines.ts'

/** A plugin with options of a newer version. */
function unknown(name: string, options: unknown = {}): {} {
  return { [name]: options }
}

test.each<[RouteSpec, string]>([
  [{ path: 'pets' }, '0.path: must begin with "/"'],
  [{ path: 'pets', match: 'exact' }, '0.path: must begin with "/"'],
  [{ path: 'pets', match: 'text-prefix' }, '0.path: must begin with "/"'],
  [{ path: 'p/{id}', match: 'template' }, '0.path: must begin with "/"'],
  [
    { path: '/pets?x=1' },
    '0.path: must not contain "?" or "#": a path ends before them; see `query`',
  ],
  [{ path: '/{id', match: 'template' }, '0.path: has a "{" at 1 that is never closed'],
  [{ path: '/id}', match: 'template' }, '0.path: has an unmatched "}" at 3'],
  [{ path: '/{}', match: 'template' }, '0.path: has a parameter {} that is not {name} or {name*}'],
  [
    { path: '/{a b}', match: 'template' },
    '0.path: has a parameter {a b} that is not {name} or {name*}',
  ],
  [{ path: '/{a}/{a}', match: 'template' }, '0.path: uses the parameter {a} twice'],
  [
    { path: '/{a*}/b', match: 'template' },
    '0.path: has {a*} before the end, but a rest parameter must come last',
  ],
  [
    { path: '/{a}{b}', match: 'template' },
    '0.path: has {b} directly after {a}, with no separator between them',
  ],
  [
    { path: '(', match: 'regex' },
    '0.path: is not a valid RE2 regular expression: missing closing ): `(`',
  ],
  [
    { path: 'x', match: 'regex', rewrite: { prefix: '/' } },
    '0.rewrite: needs an expression that begins with "^", so that there is a prefix',
  ],
  [
    { path: '/a|^/b', match: 'regex', rewrite: { prefix: '/' } },
    '0.rewrite: needs an expression that begins with "^", so that there is a prefix',
  ],
  [
    { path: '/', rewrite: { regex: '(', to: '/' } },
    '0.rewrite.regex: is not a valid RE2 regular expression: missing closing ): `(`',
  ],
  [
    { path: '/', rewrite: { regex: 'a{301}', to: '/' } },
    '0.rewrite.regex: is too large: 301 characters with repetitions expanded, at most 300 (REWRITE_REGEX_SIZE_MAX)',
  ],
  [
    { path: '/', rewrite: { regex: '^/(a)', to: '/$2' } },
    '0.rewrite.to: has $2, but the expression captures 1 group',
  ],
  [
    { path: '/', rewrite: { to: '/$1' } },
    '0.rewrite.to: has $1, but there is no `regex` with a capture group',
  ],
  [
    { path: '/', rewrite: { regex: '^/(a)', to: String.raw`/\1` } },
    String.raw`0.rewrite.to: has \1: write $1 for a group`,
  ],
  [
    { path: '/{id}', match: 'template', rewrite: { to: '/{{path.ip}}' } },
    '0.rewrite.to: has {{path.ip}}, but the path of the route has no {ip}',
  ],
  [
    { path: '/{id}', rewrite: { query: { set: { a: '{{path.id}}' } } } },
    '0.rewrite.query.set.a: has {{path.id}}, but that needs `match: template`',
  ],
  [
    { path: '/', rewrite: { to: '/{{secret.a}}' } },
    '0.rewrite.to: contains a Secret, which is allowed only in headers for targets',
  ],
  [
    { path: '/', rewrite: { to: '/x?{{query.a}}=1' } },
    '0.rewrite.to: has a query parameter without a fixed name',
  ],
  [
    { path: '/', rewrite: { to: '/x#a' } },
    '0.rewrite.to: contains a "#": targets never receive what follows it',
  ],
  [
    { path: '/', headers: { 'X-A': { regex: '(?=a)' } } },
    '0.headers.X-A.regex: is not a valid RE2 regular expression: ' +
      'invalid or unsupported Perl syntax: `(?=`',
  ],
  [
    { path: '/', query: { q: { regex: '[' } } },
    '0.query.q.regex: is not a valid RE2 regular expression: missing closing ]: `[`',
  ],
  [
    { path: '/', headers: { 'X-A': '1', 'x-a': '2' } },
    '0.headers.x-a: repeats a header name in a different letter case',
  ],
  [{ path: '/', plugins: unknown('no-such') }, '0.plugins.no-such: unknown plugin "no-such"'],
  [
    { path: '/', plugins: unknown('no-such', false) },
    '0.plugins.no-such: unknown plugin "no-such"',
  ],
  [
    { path: '/', plugins: unknown('constructor') },
    '0.plugins.constructor: unknown plugin "constructor"',
  ],
  [{ path: '/', upstream: 'cart' }, '0.upstream: no Upstream "cart"'],
])('the route %j is refused', (route, issue) => {
  expect(routeIssues(route)).toEqual([issue])
})

test('all issues of all definitions are reported', () => {
  const bad: ApiSpec = {
    hosts: ['x.com', '.x.com', 'X.com'],
    routes: [
      { path: 'a', upstream: 'one', headers: { h: { regex: '(' } } },
      { path: '/b', plugins: unknown('auth') },
    ],
    plugins: unknown('test-limt'),
  }
  expect(
    issuesOf(bareApi('a', bad), api('b', { upstream: 'two', routes: [{ path: 'b' }] })),
  ).toEqual([
    'Api/a spec.plugins.test-limt: unknown plugin "test-limt", did you mean "test-limit"?',
    'Api/a spec.hosts.2: lists the host x.com twice',
    'Api/a spec.routes.0.path: must begin with "/"',
    expect.stringMatching(/^Api\/a spec\.routes\.0\.headers\.h\.regex: /),
    'Api/a spec.routes.1.upstream: is required: neither the route nor its API has an upstream',
    'Api/a spec.routes.1.plugins.auth: unknown plugin "auth"',
    'Api/b spec.routes.0.path: must begin with "/"',
    'Api/a spec.routes.0.upstream: no Upstream "one"',
    'Api/b spec.upstream: no Upstream "two"',
  ])
})

test('a missing Upstream gets a suggestion', () => {
  const lines = issuesOf(upstream('cart'), api('a', { upstream: 'crat', routes: [{ path: '/' }] }))
  expect(lines).toEqual(['Api/a spec.upstream: no Upstream "crat", did you mean "cart"?'])
})

test('an Upstream in use cannot be deleted, and the error names its user', () => {
  const table = tableOf(
    upstream('cart'),
    api('a', { upstream: 'cart', routes: [{ path: '/a' }] }),
    api('b', { routes: [{ path: '/b' }, { path: '/c', upstream: 'cart' }] }),
  )
  const result = applyChanges(table, [remove('Upstream', 'cart')])
  expect(result.ok ? [] : result.issues.map(lineOf)).toEqual([
    'Api/a spec.upstream: no Upstream "cart": it would be deleted, but is needed here',
    'Api/b spec.routes.1.upstream: no Upstream "cart": it would be deleted, but is needed here',
  ])
  const free = [
    remove('Upstream', 'cart'),
    remove('Api', 'a'),
    put(api('b', { routes: [{ path: '/b' }] })),
  ]
  expect(applyChanges(table, free).ok).toBe(true)
})

test('only the final state of a transaction counts, not its order', () => {
  const needing = put(api('a', { upstream: 'cart', routes: [{ path: '/' }] }))
  expect(applyChanges(EMPTY_TABLE, [needing, put(upstream('cart'))]).ok).toBe(true)
  const table = tableOf(
    api('a', { routes: [{ path: '/a' }] }),
    api('b', { routes: [{ path: '/b' }] }),
  )
  const swapped = [
    put(api('a', { routes: [{ path: '/b' }] })),
    put(api('b', { routes: [{ path: '/a' }] })),
  ]
  expect(applyChanges(table, swapped).ok).toBe(true)
  expect(applyChanges(table, swapped.slice(0, 1)).ok).toBe(false)
})

test.each<[string, RouteSpec, RouteSpec]>([
  ['the same prefix', { path: '/pets' }, { path: '/pets/' }],
  ['the same template', { path: '/{a}', match: 'template' }, { path: '/{b}', match: 'template' }],
  [
    'the same odd template',
    { path: '/{a}.x', match: 'template' },
    { path: '/{b}.x', match: 'template' },
  ],
  ['the same expression', { path: '^/x+', match: 'regex' }, { path: '^/x+', match: 'regex' }],
  [
    'the same header in another case',
    { path: '/', headers: { a: '1' } },
    { path: '/', headers: { A: '1' } },
  ],
])('a route with %s can never be reached', (_, first, later) => {
  const message = 'can never be reached: Api "a" route 0 matches every such request'
  expect(routeIssues(first, later)).toEqual([`1: ${message}`])
  expect(issuesOf(api('b', { routes: [later] }), api('a', { routes: [first] }))).toEqual([
    `Api/b spec.routes.0: ${message}`,
  ])
})

test.each<[string, RouteSpec, RouteSpec]>([
  ['fewer methods', { path: '/', methods: ['GET', 'PUT'] }, { path: '/', methods: ['PUT'] }],
  [
    'a narrower header',
    { path: '/', headers: { a: { present: true } } },
    { path: '/', headers: { a: { prefix: '1' } } },
  ],
  [
    'a narrower query parameter',
    { path: '/', query: { a: { prefix: '1' } } },
    { path: '/', query: { a: '12' } },
  ],
  [
    'what an expression takes',
    { path: '/', query: { a: { regex: '^[0-9]+$' } } },
    { path: '/', query: { a: '12' } },
  ],
])(
  'a route with %s comes first within its API, but is unreachable after the same route of another API',
  (_, wide, narrow) => {
    expect(routeIssues(wide, narrow)).toEqual([])
    expect(routeIssues(narrow, wide)).toEqual([])
    expect(issuesOf(api('b', { routes: [narrow] }), api('a', { routes: [wide] }))).toEqual([
      'Api/b spec.routes.0: can never be reached: Api "a" route 0 matches every such request',
    ])
  },
)

test.each<[string, RouteSpec, RouteSpec]>([
  ['another match', { path: '/a', match: 'exact' }, { path: '/a' }],
  ['more methods', { path: '/', methods: ['GET'] }, { path: '/', methods: ['GET', 'PUT'] }],
  ['fewer predicates', { path: '/', headers: { a: '1' } }, { path: '/' }],
  ['another header', { path: '/', headers: { a: '1' } }, { path: '/', headers: { b: '1' } }],
  [
    'a wider header',
    { path: '/', headers: { a: '1' } },
    { path: '/', headers: { a: { present: true } } },
  ],
  [
    'the absence of a header',
    { path: '/', headers: { a: { present: true } } },
    { path: '/', headers: { a: { present: false } } },
  ],
  ['method against header', { path: '/', methods: ['GET'] }, { path: '/', headers: { a: '1' } }],
])('a route with %s can be reached', (_, first, later) => {
  expect(routeIssues(first, later)).toEqual([])
})

test('if a new route hides an old one, the old one has the issue', () => {
  const table = tableOf(api('b', { hosts: ['x.com', 'y.com'], routes: [{ path: '/' }] }))
  const result = applyChanges(table, [
    put(api('z', { hosts: ['y.com'], routes: [{ path: '/', priority: 1 }] })),
  ])
  expect(result.ok ? [] : result.issues.map(lineOf)).toEqual([
    'Api/b spec.routes.0: can never be reached on y.com: Api "z" route 0 matches every such request',
  ])
  const elsewhere = [put(api('z', { hosts: ['.y.com'], routes: [{ path: '/', priority: 1 }] }))]
  expect(applyChanges(table, elsewhere).ok).toBe(true)
})

test('a path that browsers return to must match a route of the API with compatible options', () => {
  const login = (clientId: string) => ({ 'test-token': { clientId, callbackPath: '/shop/in' } })
  const [shop, admin] = [
    { path: '/shop', plugins: login('a') },
    { path: '/admin', plugins: login('a') },
  ]
  expect(routeIssues(shop, admin)).toEqual([])
  expect(routeIssues(admin)).toEqual([
    '0.plugins.test-token.callbackPath: matches no route of this API',
  ])
  expect(routeIssues({ path: '/shop' }, admin)).toEqual([
    '1.plugins.test-token.callbackPath: matches route 0, which has no test-token',
  ])
  expect(routeIssues(shop, { ...admin, plugins: login('b') })).toEqual([
    '1.plugins.test-token.callbackPath: matches route 0, which has a different test-token',
  ])
})

test('an Upstream that a plugin calls must exist, also for Defaults', () => {
  const plugins = { 'test-guard': { upstream: 'login' } }
  const defaults: Definition = {
    kind: 'Defaults',
    name: 'default',
    spec: { plugins },
    revision: 1,
    createdRevision: 1,
  }
  for (const user of [defaults, api('a', { routes: [{ path: '/' }], plugins })]) {
    const place = `${user.kind}/${user.name} spec.plugins.test-guard.upstream`
    expect(issuesOf(user)).toEqual([`${place}: no Upstream "login"`])
    expect(applyChanges(tableOf(user, upstream('login')), [remove('Upstream', 'login')]).ok).toBe(
      false,
    )
  }
})
