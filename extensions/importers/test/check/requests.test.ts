import { expect, test } from 'vitest'
import { pathFor, requestsFor } from '../../check/requests.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'

function api(spec: ApiSpec, name = 'shop'): DefinitionInput {
  return { kind: 'Api', name, spec }
}

/** `METHOD HOST PATH`, and the headers. */
function sent(...definitions: readonly DefinitionInput[]): readonly string[] {
  return requestsFor(definitions).requests.map(({ method, host, path, headers }) =>
    [method, host ?? '*', path, ...Object.entries(headers).map((pair) => pair.join(': '))].join(
      ' ',
    ),
  )
}

test('each route gets a request, and each API some more', () => {
  const spec: ApiSpec = {
    hosts: ['.shop.example', 'b.example'],
    plugins: { 'key-auth': { header: 'apikey' } },
    routes: [
      { path: '/orders/{id}', match: 'template', methods: ['GET', 'POST'] },
      { path: '/straße', headers: { 'X-A': { prefix: 'b' } }, query: { c: 'd e' } },
      { path: '/head', methods: ['HEAD'] },
      { path: '/new', methods: ['POST'] },
    ],
  }
  expect(sent(api(spec))).toEqual([
    'GET shop.example /orders/1',
    'GET shop.example /orders/1 apikey: raftway-check',
    'HEAD shop.example /orders/1',
    'OPTIONS shop.example /orders/1 Origin: https://raftway-check.example Access-Control-Request-Method: GET',
    'GET shop.example /raftway-check',
    'GET shop.example /stra%C3%9Fe?c=d+e X-A: b',
    'HEAD shop.example /head',
  ])
  expect(requestsFor([api(spec)]).uncompared).toEqual([
    { what: 'shop /new', why: 'accepts no GET, HEAD or OPTIONS' },
  ])
})

test.each([
  ['a query', { 'key-auth': { header: false, query: 'key' } }, 'GET * /a?key=raftway-check'],
  [
    'a token',
    { jwt: { keys: [{ jwks: 'http://x' }] } },
    'GET * /a Authorization: Bearer raftway-check',
  ],
  ['no credentials', { 'key-auth': false }, 'HEAD * /a'],
] as const)(
  'a wrong credential is sent where the API expects it: %s',
  (_what, plugins, request) => {
    expect(sent(api({ plugins, routes: [{ path: '/a' }] } as ApiSpec))[1]).toBe(request)
  },
)

test('APIs take turns, and the same request is sent once', () => {
  const spec = (path: string): ApiSpec => ({ routes: [{ path }, { path: `${path}/b` }] })
  const [first, second] = sent(api(spec('/a')), api(spec('/c'), 'bank'))
  expect([first, second]).toEqual(['GET * /a', 'GET * /c'])
  expect(new Set(sent(api(spec('/a')))).size).toBe(5)
})

test.each([
  ['^/old/(\\w+)$', '/old/a'],
  ['^/v[0-9]+/(?:pets|toys)/.*\\.json$', '/v1/pets/.json'],
  ['^(?i)/A{2,}[^/]+/?$', '/AAa'],
  ['\\.(png|jpe?g)$', '/.png'],
  ['^/(?P<lang>[a-z]{2})/', '/aa/'],
  ['^/[^a-zA-Z0-9_/.~!*()-]x', '/$x'],
  ['^/$', '/'],
  ['^a b$', null],
  ['^/[[:alpha:]]$', '/a'],
])('an example for %s', (source, path) => {
  expect(pathFor(source)).toBe(path)
})
