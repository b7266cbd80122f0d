// Goal: every route has the plugins of Defaults that it and its API do not replace, and a change of Defaults touches no route.
import { describe, expect, test } from 'vitest'
import type { DefaultsSpec } from '#shared/definitions/defaults.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { PluginsOrOff, PluginSet } from '#shared/plugins/schema.ts'
import {
  applyChanges,
  compileTable,
  explain,
  isStricter,
  matchRoute,
  otherRoutes,
  pluginsOf,
  type RoutingTable,
} from '#shared/routing/table.ts'
import { adopt, api, put, request, tableOf } from '../samples.ts'

const CLIENT = { issuer: 'https://id.example', clientId: 'a', clientSecret: { secret: 'a' } }
const OIDC = { ...CLIENT, sessionSecret: { secret: 'b' }, callbackPath: '/back' }

function defaults(spec: DefaultsSpec): Definition {
  return { kind: 'Defaults', name: 'default', spec, revision: 1, createdRevision: 1 }
}

function pluginsAt(table: RoutingTable, path: string): PluginSet | null {
  const route = matchRoute(table, request(path))
  if (route === null) throw new Error(`no route takes ${path}`)
  return pluginsOf(table.defaults, route)
}

describe('the plugins of a route', () => {
  const cases: readonly (readonly [
    string,
    PluginSet,
    PluginsOrOff,
    PluginsOrOff,
    object | null,
  ])[] = [
    ['come from Defaults', { cors: { origins: ['*'] } }, {}, {}, { cors: { origins: ['*'] } }],
    [
      'replace those of Defaults as a whole',
      { 'key-auth': { header: 'a', query: 'b' } },
      { 'key-auth': { header: 'c' } },
      {},
      { 'key-auth': { header: 'c' } },
    ],
    ['can be switched off by the Api', { 'key-auth': {} }, { 'key-auth': false }, {}, null],
    ['can be switched off by the route', { 'key-auth': {} }, {}, { 'key-auth': false }, null],
    [
      'are those of the route, also if the Api switched them off',
      { headers: { request: { set: { A: '1' } } } },
      { headers: false },
      { headers: { request: { set: { B: '2' } } } },
      { headers: { request: { set: { B: '2' } } } },
    ],
    [
      'have the headers of all three, by name',
      { headers: { request: { set: { A: '1', B: '1', C: '1' } } } },
      { headers: { request: { set: { b: '2', C: '2' } } } },
      { headers: { request: { set: { c: '3' } } } },
      {
        headers: {
          request: {
            set: { A: '1', b: '2', c: '3' },
            add: {},
            default: {},
            replace: {},
            remove: [],
          },
        },
      },
    ],
    [
      'need the roles of all three',
      { roles: { all: ['a'] } },
      { roles: { all: ['b'] } },
      { roles: { all: ['c'] } },
      { roles: { all: ['a', 'b', 'c'] } },
    ],
    [
      'need no roles of Defaults below `override`',
      { roles: { all: ['a'] } },
      { roles: { all: ['b'], mode: 'override' } },
      { roles: { all: ['c'] } },
      { roles: { all: ['b', 'c'] } },
    ],
  ]
  test.each(cases)('%s', (_what, ofAll, ofApi, ofRoute, expected) => {
    const table = tableOf(
      defaults({ plugins: ofAll }),
      api('a', { plugins: ofApi, routes: [{ path: '/', plugins: ofRoute }] }),
    )
    expect(pluginsAt(table, '/')).toEqual(expected)
  })
})

test('a change of Defaults applies to all routes and rebuilds none of them', () => {
  const before = tableOf(
    defaults({ plugins: { cors: { origins: ['*'] } } }),
    api('a', { routes: [{ path: '/' }] }),
  )
  const applied = applyChanges(before, [put(defaults({ plugins: { 'key-auth': {} } }))])
  if (!applied.ok) throw new Error(JSON.stringify(applied.issues))
  expect(applied.table.hosts).toBe(before.hosts)
  expect(applied.table.apis).toBe(before.apis)
  expect(pluginsAt(applied.table, '/')).toEqual({ 'key-auth': {} })
  expect(pluginsAt(before, '/')).toEqual({ cors: { origins: ['*'] } })
  const without = applyChanges(applied.table, [{ op: 'delete', kind: 'Defaults', name: 'default' }])
  expect(without.ok && pluginsAt(without.table, '/')).toBeNull()
})

test('a route that disables the protection of Defaults cannot be used to bypass it', () => {
  const table = tableOf(
    defaults({ plugins: { 'key-auth': {} } }),
    api('a', { routes: [{ path: '/admin/' }, { path: '/', plugins: { 'key-auth': false } }] }),
  )
  const judged = (path: string): boolean => {
    const route = matchRoute(table, request(path))
    if (route === null) throw new Error(`no route takes ${path}`)
    return otherRoutes(table, request(path), route).some((other) => isStricter(other, route, table))
  }
  expect(['/Admin/x', '//admin/x', '/public/x'].map(judged)).toEqual([true, true, false])
})

describe('a login by Defaults', () => {
  const shop = api('shop', { routes: [{ path: '/' }] })
  const narrow = api('narrow', { routes: [{ path: '/narrow' }] })
  const login = defaults({ plugins: { oidc: OIDC } })

  test('is refused if the browser of some API could not come back', () => {
    const result = applyChanges(tableOf(shop, narrow), [put(login)])
    expect(result.ok ? [] : result.issues).toEqual([
      {
        kind: 'Api',
        name: 'narrow',
        path: 'spec.plugins',
        message:
          'callbackPath /back of oidc in Defaults matches no route of this API: add a route for it, or write `oidc: false` here',
      },
    ])
  })

  test('is checked with each API that comes later', () => {
    const table = tableOf(login, shop)
    expect(applyChanges(table, [put(narrow)]).ok).toBe(false)
    const off = api('narrow', { routes: [{ path: '/narrow' }], plugins: { oidc: false } })
    expect(applyChanges(table, [put(off)]).ok).toBe(true)
  })
})

test('an unknown plugin in Defaults is refused with its path', () => {
  const result = compileTable([defaults({ plugins: { 'key-aut': {} } })])
  expect(result.ok ? [] : result.issues.map(({ path, message }) => `${path}: ${message}`)).toEqual([
    'spec.plugins.key-aut: unknown plugin "key-aut", did you mean "key-auth"?',
  ])
})

describe('a gateway that cannot use Defaults', () => {
  const unusable = defaults({ plugins: { unknown: {} } })

  test('serves no API that may rely on their protection', () => {
    const { table, quarantined } = adopt(
      tableOf(),
      put(api('a', { routes: [{ path: '/' }] })),
      put(unusable),
    )
    expect(matchRoute(table, request('/'))).toBeNull()
    expect(quarantined.map(({ kind }) => kind)).toEqual(['Api', 'Defaults'])
    const after = adopt(table, put(defaults({ plugins: { 'key-auth': {} } })))
    expect(after.quarantined).toEqual([])
    expect(pluginsAt(after.table, '/')).toEqual({ 'key-auth': {} })
  })

  test('continues with the APIs and Defaults that it has', () => {
    const before = tableOf(
      defaults({ plugins: { 'key-auth': {} } }),
      api('a', { routes: [{ path: '/' }] }),
    )
    const { table } = adopt(before, put(unusable), put(api('a', { routes: [{ path: '/new' }] })))
    expect(pluginsAt(table, '/')).toEqual({ 'key-auth': {} })
  })
})

test('an API in quarantine does not lose the protection that its new version has itself', () => {
  const open = api('a', { routes: [{ path: '/' }] })
  const own = { 'of-a-newer-version': {} } as PluginSet
  const before = tableOf(defaults({ plugins: { 'key-auth': {} } }), open)
  const moved = adopt(
    before,
    put(defaults({})),
    put(api('a', { routes: [{ path: '/' }], plugins: own })),
  )
  expect(matchRoute(moved.table, request('/'))).toBeNull()
  // Other changes of Defaults leave the last good version in force.
  const same = { 'key-auth': {}, cors: { origins: ['*'] } }
  const held = adopt(before, put(api('a', { routes: [{ path: '/' }], plugins: own })))
  expect(pluginsAt(adopt(held.table, put(defaults({ plugins: same }))).table, '/')).toEqual(same)
})

test('explain says where each setting comes from', () => {
  const table = tableOf(
    defaults({
      plugins: {
        cors: { origins: ['*'] },
        'key-auth': {},
        'ip-deny': { networks: ['10.0.0.0/8'] },
        headers: { response: { remove: ['Server'] } },
      },
      errors: { data: { a: 'b' } },
    }),
    api('a', {
      plugins: { cors: { origins: ['https://a.example'] }, 'ip-deny': false },
      routes: [
        {
          path: '/',
          plugins: { 'key-auth': false, hmac: false, headers: { request: { remove: ['A'] } } },
        },
      ],
    }),
  )
  expect(explain(table, request('/')).matched?.settings).toEqual([
    { name: 'plugins.cors', from: ['Api'] },
    { name: 'plugins.ip-deny', from: ['Api'], off: true },
    { name: 'plugins.key-auth', from: ['route'], off: true },
    { name: 'plugins.headers', from: ['Defaults', 'route'] },
    { name: 'errors', from: ['Defaults'] },
  ])
})
