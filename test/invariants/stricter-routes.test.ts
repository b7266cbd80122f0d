// Goal: a path is ambiguous if a target could read it as that of a route whose plugins may refuse it.
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { explain } from '#shared/routing/table.ts'
import { request, routes } from '../shared/routing/samples.ts'

test.each<[PluginSet, boolean]>([
  [{ 'key-auth': {} }, true],
  [{ 'rate-limit': { limits: [{ name: 'a', limit: 1, window: '1s' }] } }, true],
  [{ 'ip-allow': { networks: ['10.0.0.0/8'] } }, true],
  [{ roles: { any: ['admin'] } }, true],
  [{ reply: { status: 503 } }, true],
  [{ reply: { redirect: '/' } }, false],
  [{ cors: { origins: ['*'] } }, false],
])('a route with %j is stricter: %s', (plugins, isStricter) => {
  const table = routes({ path: '/' }, { path: '/admin/', plugins })
  expect(explain(table, request('//admin/x')).matched?.stricter !== undefined).toBe(isStricter)
})
