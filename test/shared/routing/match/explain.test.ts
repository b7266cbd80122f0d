import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { EXPLAIN_CANDIDATES_MAX } from '#shared/base/bounds.ts'
import { explain } from '#shared/routing/table.ts'
import { api, request, routes, tableOf, upstream } from '../samples.ts'

test('the decision names the route, its upstream and the path for the target', () => {
  const table = tableOf(
    upstream('cart'),
    api('shop', {
      hosts: ['.x.com'],
      upstream: 'cart',
      routes: [{ path: '/v1/', rewrite: { prefix: '/' } }],
    }),
  )
  expect(explain(table, request('/v1/cart', { host: 'a.x.com' }))).toEqual({
    matched: {
      api: 'shop',
      route: 0,
      host: '.x.com',
      match: 'prefix',
      path: '/v1/',
      reason: '',
      upstream: 'Upstream/cart',
      targetPath: '/cart',
      settings: [],
    },
    candidates: [],
  })
})

test.each<[RouteSpec, string, object]>([
  [{ path: '/' }, 'a=1', { targetPath: '/u/7', targetQuery: 'a=1' }],
  [
    { path: '/u/{id}', match: 'template', rewrite: { to: '/v2?id={{path.id}}', method: 'POST' } },
    'a=1',
    { targetPath: '/v2', targetQuery: 'id=7&a=1', targetMethod: 'POST' },
  ],
  [
    { path: '/', rewrite: { query: { remove: ['a'] }, method: 'GET' } },
    'a=1',
    { targetPath: '/u/7' },
  ],
  [
    { path: '/', rewrite: { to: '/{{header.x-b}}?a={{header.x-c}}&b={{header.x-b}}' } },
    '',
    { targetPath: '/1%2F2', targetQuery: 'b=1%2F2' },
  ],
  // Values that only a gateway knows are shown by name.
  [
    { path: '/', rewrite: { to: '/{{consumer.name}}/{{header.x-c}}' } },
    '',
    { targetPath: '/{{consumer.name}}/{{header.x-c}}' },
  ],
])('the target of %j receives the whole address', (route, query, address) => {
  const { matched } = explain(routes(route), request('/u/7', { query, headers: { 'x-b': '1/2' } }))
  const { targetPath, targetQuery, targetMethod } = matched ?? {}
  expect({ targetPath, targetQuery, targetMethod }).toEqual(address)
})

test('each losing candidate has a reason, in the order of matching', () => {
  const table = tableOf(
    api('a', {
      hosts: ['x.com'],
      routes: [
        { path: '/p/1', match: 'exact', methods: ['POST', 'PUT'] },
        { path: '/p/{id}', match: 'template', headers: { 'X-A': '1' } },
        { path: '/p/{id}', match: 'template', headers: { 'X-B': { present: false } } },
        { path: '^/p/[a-z]', match: 'regex' },
        { path: '/p', query: { q: { prefix: 'z' } } },
        { path: '/p/', match: 'text-prefix' },
        { path: '/p', methods: ['GET'], priority: 1 },
        { path: '/', priority: 2 },
      ],
    }),
    api('b', { hosts: ['x.com'], routes: [{ path: '/p', methods: ['GET', 'PUT'] }] }),
    api('c', { routes: [{ path: '/p' }] }),
  )
  const headers = { 'x-a': '2', 'x-b': '' }
  const { matched, candidates } = explain(
    table,
    request('/p/1', { host: 'x.com', headers, query: 'q=1&q=2' }),
  )
  expect(matched).toMatchObject({ api: 'a', route: 5, match: 'text-prefix' })
  expect(candidates.map(({ api, route, reason }) => `${api}/${route} ${reason}`)).toEqual([
    'a/0 method GET is not POST or PUT',
    'a/1 header x-a is "2", not "1"',
    'a/2 header x-b is present',
    'a/3 path /p/1 does not match',
    'a/6 less specific: a literal prefix of 2 characters, not 3',
    'a/4 query parameter q is "1", "2", which does not begin with "z"',
    'b/0 less specific: a literal prefix of 2 characters, not 3',
    'a/7 less specific: a literal prefix of 0 characters, not 3',
    'c/0 less specific: host * after x.com',
  ])
})

test('equally specific candidates are ordered by priority, name and position', () => {
  const one = (name: string, ...methods: string[]) =>
    api(name, { routes: [{ path: '/', methods }] })
  const table = tableOf(
    api('z', { routes: [{ path: '/', methods: ['GET', 'A'], priority: 1 }] }),
    one('a', 'GET', 'B'),
    one('b', 'GET', 'C'),
    api('y', {
      routes: [
        { path: '/', methods: ['D', 'GET'] },
        { path: '/', methods: ['E', 'GET'] },
      ],
    }),
    api('x', { routes: [{ path: '/' }] }),
  )
  const reasonsOf = (method: string) =>
    explain(table, request('/', { method })).candidates.map(
      ({ api, route, reason }) => `${api}/${route} ${reason}`,
    )
  expect(reasonsOf('GET')).toEqual([
    'a/0 priority 0 is below 1',
    'b/0 priority 0 is below 1',
    'y/0 priority 0 is below 1',
    'y/1 priority 0 is below 1',
    'x/0 less specific: 0 predicates, not 1',
  ])
  expect(reasonsOf('B').slice(1)).toEqual([
    'b/0 method B is not GET or C or HEAD',
    'y/0 method B is not D or GET or HEAD',
    'y/1 method B is not E or GET or HEAD',
    'x/0 less specific: 0 predicates, not 1',
  ])
})

test('equally specific candidates are ordered by the name of the API, then by content', () => {
  const table = tableOf(
    api('b', {
      routes: [
        { path: '/', headers: { h: '1' } },
        { path: '/', headers: { i: '1' } },
      ],
    }),
    api('a', { routes: [{ path: '/', headers: { j: '1' } }] }),
  )
  const reasonsOf = (headers: Record<string, string>) =>
    explain(table, request('/', { headers })).candidates.map(({ reason }) => reason)
  expect(reasonsOf({ h: '1', i: '1', j: '1' })).toEqual([
    'equally specific, and "a" comes first by name',
    'equally specific, and "a" comes first by name',
  ])
  expect(reasonsOf({ h: '1', i: '1' })).toEqual([
    'header j is missing',
    'equally specific, and route 0 comes first by the text of its path and conditions',
  ])
})

test('without a match, only the reasons are listed', () => {
  const { matched, candidates } = explain(
    routes({ path: '/a', methods: ['PUT'] }, { path: '/b' }),
    request('/a'),
  )
  expect(matched).toBeNull()
  expect(candidates.map(({ reason }) => reason)).toEqual(['method GET is not PUT'])
})

test('the number of candidates is bounded', () => {
  const many = Array.from({ length: 50 }, (_, at) => ({ path: '/', headers: { h: String(at) } }))
  const { matched, candidates } = explain(routes(...many, { path: '/' }), request('/'))
  expect(matched).toMatchObject({ route: 50 })
  expect(candidates).toHaveLength(EXPLAIN_CANDIDATES_MAX)
})

test('a stricter route is reported if a target could interpret the path as matching it', () => {
  const table = routes({ path: '/' }, { path: '/admin/', plugins: { 'test-key': {} } })
  const { matched } = explain(table, request('//admin/x'))
  expect(matched?.stricter).toEqual({
    api: 'a',
    route: 1,
    path: '/admin/',
    ambiguousPaths: 'refuse',
  })
  expect(explain(table, request('//public')).matched).not.toHaveProperty('stricter')
})

test('without candidates, the closest route is named, with the reason why it lost', () => {
  const table = tableOf(
    api('pets', { hosts: ['x.com'], routes: [{ path: '/pets/' }, { path: '/people/' }] }),
    api('other', { hosts: ['y.com'], routes: [{ path: '/petals/' }] }),
  )
  const closest = (path: string, host: string) => explain(table, request(path, { host })).candidates
  expect(closest('/peta', 'x.com')).toEqual([
    expect.objectContaining({ api: 'pets', path: '/pets/', reason: 'path /peta is not /pets/' }),
  ])
  expect(closest('/people/7', 'z.com')).toEqual([
    expect.objectContaining({ path: '/people/', reason: 'host z.com is not x.com' }),
  ])
  const shops = tableOf(
    api('cart', { hosts: ['shop.x.com'], routes: [{ path: '/cart/items' }, { path: '/cart' }] }),
    api('blog', { hosts: ['blog.x.com'], routes: [{ path: '/carts/' }] }),
  )
  for (const [path, host] of [
    ['/kart', 'shop.x.com'],
    ['/cart', 'shop.x.org'],
    ['/cart', 'shpo.x.com'],
  ] as const)
    expect(explain(shops, request(path, { host })).candidates).toEqual([
      expect.objectContaining({ api: 'cart', path: '/cart' }),
    ])
  expect(explain(tableOf(), request('/')).candidates).toEqual([])
})

test('the decision reports the plugin that responds instead of the target', () => {
  const response = (plugins: object): unknown =>
    explain(routes({ path: '/', plugins: { ...plugins } }), request('/')).matched?.response
  expect(response({ 'test-reply': { status: 503 } })).toEqual({ plugin: 'test-reply', status: 503 })
  expect(response({ 'test-key': {} })).toBeUndefined()
})
