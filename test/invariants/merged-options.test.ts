// Goal: `headers` and `roles` merge the options of Defaults, an API and a route.
import { expect, test } from 'vitest'
import type { DefaultsSpec } from '#shared/definitions/defaults.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { PluginsOrOff, PluginSet } from '#shared/registry/schema.ts'
import { matchRoute, effectivePlugins, type RoutingTable } from '#shared/routing/table.ts'
import { api, request, tableOf } from '../shared/routing/samples.ts'

function defaults(spec: DefaultsSpec): Definition {
  return { kind: 'Defaults', name: 'default', spec, revision: 1, createdRevision: 1 }
}

function pluginsAt(table: RoutingTable, path: string): PluginSet | null {
  const route = matchRoute(table, request(path))
  if (route === null) throw new Error(`no route takes ${path}`)
  return effectivePlugins(table.defaults, route)
}

test.each<[string, PluginSet, PluginsOrOff, PluginsOrOff, object]>([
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
])('the plugins of a route %s', (_what, ofAll, ofApi, ofRoute, expected) => {
  const table = tableOf(
    defaults({ plugins: ofAll }),
    api('a', { plugins: ofApi, routes: [{ path: '/', plugins: ofRoute }] }),
  )
  expect(pluginsAt(table, '/')).toEqual(expected)
})
