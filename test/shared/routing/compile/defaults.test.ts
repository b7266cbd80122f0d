// Goal: every route has the plugins of Defaults that it and its API do not replace, and a change of Defaults touches no route.
import '#test/kit/test-plugins.ts'
import { describe, expect, test } from 'vitest'
import type { DefaultsSpec } from '#shared/definitions/defaults.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { PluginsOrOff, PluginSet } from '#shared/registry/schema.ts'
import {
  applyChanges,
  compileTable,
  explain,
  isStricter,
  matchRoute,
  otherRoutes,
  effectivePlugins,
  type RoutingTable,
} from '#shared/routing/table.ts'
import { adopt, api, put, request, tableOf } from '../samples.ts'

function defaults(spec: DefaultsSpec): Definition {
  return { kind: 'Defaults', name: 'default', spec, revision: 1, createdRevision: 1 }
}

function pluginsAt(table: RoutingTable, path: string): PluginSet | null {
  const route = matchRoute(table, request(path))
  if (route === null) throw new Error(`no route takes ${path}`)
  return effectivePlugins(table.defaults, route)
}

describe('the plugins of a route', () => {
  const cases: readonly (readonly [
    string,
    PluginSet,
    PluginsOrOff,
    PluginsOrOff,
    object | null,
  ])[] = [
    ['come from Defaults', { 'test-code': {} }, {}, {}, { 'test-code': {} }],
    [
      'replace those of Defaults as a whole',
      { 'test-key': { header: 'a', query: 'b' } },
      { 'test-key': { header: 'c' } },
      {},
      { 'test-key': { header: 'c' } },
    ],
    ['can be switched off by the Api', { 'test-key': {} }, { 'test-key': false }, {}, null],
    ['can be switched off by the route', { 'test-key': {} }, {}, { 'test-key': false }, null],
    [
      'are those of the route, also if the Api switched them off',
      { 'test-headers': { request: { set: { A: '1' } } } },
      { 'test-headers': false },
      { 'test-headers': { request: { set: { B: '2' } } } },
      { 'test-headers': { request: { set: { B: '2' } } } },
    ],
    [
      'merge those of all three, if the plugin says how',
      { 'test-headers': { request: { set: { A: '1' } } } },
      { 'test-headers': { response: { set: { B: '2' } } } },
      { 'test-headers': { response: { set: { C: '3' } } } },
      { 'test-headers': { request: { set: { A: '1' } }, response: { set: { C: '3' } } } },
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
    defaults({ plugins: { 'test-code': {} } }),
    api('a', { routes: [{ path: '/' }] }),
  )
  const applied = applyChanges(before, [put(defaults({ plugins: { 'test-key': {} } }))])
  if (!applied.ok) throw new Error(JSON.stringify(applied.issues))
  expect(applied.table.hosts).toBe(before.hosts)
  expect(applied.table.apis).toBe(before.apis)
  expect(pluginsAt(applied.table, '/')).toEqual({ 'test-key': {} })
  expect(pluginsAt(before, '/')).toEqual({ 'test-code': {} })
  const without = applyChanges(applied.table, [{ op: 'delete', kind: 'Defaults', name: 'default' }])
  expect(without.ok && pluginsAt(without.table, '/')).toBeNull()
})

test('a route that disables the protection of Defaults cannot be used to bypass it', () => {
  const table = tableOf(
    defaults({ plugins: { 'test-key': {} } }),
    api('a', { routes: [{ path: '/admin/' }, { path: '/', plugins: { 'test-key': false } }] }),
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
  const login = defaults({ plugins: { 'test-token': { callbackPath: '/back' } } })

  test('is refused if the browser of some API could not come back', () => {
    const result = applyChanges(tableOf(shop, narrow), [put(login)])
    expect(result.ok ? [] : result.issues).toEqual([
      {
        kind: 'Api',
        name: 'narrow',
        path: 'spec.plugins',
        message:
          'callbackPath /back of test-token in Defaults matches no route of this API: add a route for it, or write `test-token: false` here',
      },
    ])
  })

  test('is checked with each API that comes later', () => {
    const table = tableOf(login, shop)
    expect(applyChanges(table, [put(narrow)]).ok).toBe(false)
    const off = api('narrow', { routes: [{ path: '/narrow' }], plugins: { 'test-token': false } })
    expect(applyChanges(table, [put(off)]).ok).toBe(true)
  })
})

test('an unknown plugin in Defaults is refused with its path', () => {
  const result = compileTable([defaults({ plugins: { 'test-ke': {} } })])
  expect(result.ok ? [] : result.issues.map(({ path, message }) => `${path}: ${message}`)).toEqual([
    'spec.plugins.test-ke: unknown plugin "test-ke", did you mean "test-key"?',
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
    const after = adopt(table, put(defaults({ plugins: { 'test-key': {} } })))
    expect(after.quarantined).toEqual([])
    expect(pluginsAt(after.table, '/')).toEqual({ 'test-key': {} })
  })

  test('continues with the APIs and Defaults that it has', () => {
    const before = tableOf(
      defaults({ plugins: { 'test-key': {} } }),
      api('a', { routes: [{ path: '/' }] }),
    )
    const { table } = adopt(before, put(unusable), put(api('a', { routes: [{ path: '/new' }] })))
    expect(pluginsAt(table, '/')).toEqual({ 'test-key': {} })
  })
})

test('an API in quarantine does not lose the protection that its new version has itself', () => {
  const open = api('a', { routes: [{ path: '/' }] })
  const own = { 'of-a-newer-version': {} } as PluginSet
  const before = tableOf(defaults({ plugins: { 'test-key': {} } }), open)
  const moved = adopt(
    before,
    put(defaults({})),
    put(api('a', { routes: [{ path: '/' }], plugins: own })),
  )
  expect(matchRoute(moved.table, request('/'))).toBeNull()
  // Other changes of Defaults leave the last good version in force.
  const same = { 'test-key': {}, 'test-code': {} }
  const held = adopt(before, put(api('a', { routes: [{ path: '/' }], plugins: own })))
  expect(pluginsAt(adopt(held.table, put(defaults({ plugins: same }))).table, '/')).toEqual(same)
})

test('explain says where each setting comes from', () => {
  const table = tableOf(
    defaults({
      plugins: {
        'test-code': {},
        'test-key': {},
        'test-guard': {},
        'test-headers': { response: { set: { A: '1' } } },
      },
      errors: { data: { a: 'b' } },
    }),
    api('a', {
      plugins: { 'test-code': {}, 'test-guard': false },
      routes: [
        {
          path: '/',
          plugins: {
            'test-key': false,
            'test-signature': false,
            'test-headers': { request: { set: { B: '2' } } },
          },
        },
      ],
    }),
  )
  expect(explain(table, request('/')).matched?.settings).toEqual([
    { name: 'plugins.test-guard', from: ['Api'], off: true },
    { name: 'plugins.test-key', from: ['route'], off: true },
    { name: 'plugins.test-code', from: ['Api'] },
    { name: 'plugins.test-headers', from: ['Defaults', 'route'] },
    { name: 'errors', from: ['Defaults'] },
  ])
})
