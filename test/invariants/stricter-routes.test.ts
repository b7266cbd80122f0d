// Goal: a path is ambiguous if a target could read it as that of a route whose plugins may refuse it.
import { expect, test } from 'vitest'
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { explain } from '#shared/routing/table.ts'
import { request, routes } from '../shared/routing/samples.ts'

test.each<[PluginSet, boolean]>([
  [{ 'key-auth': {} }, true],
  [{ 'rate-limit': { limits: [{ name: 'a', limit: 1, window: '1s' }] } }, true],
  [{ 'ip-allow': { networks: ['10.0.0.0/8'] } }, true],
  [{ roles: { any: ['admin'] } }, true],
  [{ reply: { status: 503 } }, true],
  [{ reply: { redirect: '/' } }, true],
  [{ cors: { origins: ['*'] } }, false],
])('a route with %j is stricter: %s', (plugins, isStricter) => {
  const table = routes({ path: '/' }, { path: '/admin/', plugins })
  expect(explain(table, request('//admin/x')).matched?.stricter !== undefined).toBe(isStricter)
})

const REDIRECT = { plugins: { reply: { redirect: '/login' } } }
const SPELLINGS = ['//admin', '//admin/x', '/Admin', '/admin%2Fx', '/admin;a/x', '/%2Fadmin']

test.each<[RouteSpec]>([
  [{ path: '/admin', ...REDIRECT }],
  [{ path: '/admin', rewrite: { prefix: '/denied' } }],
  [{ path: '/admin', rewrite: { to: '/denied' } }],
  [{ path: '^/admin(/|$)', match: 'regex', rewrite: { regex: '.*', to: '/denied' } }],
])('no spelling of a path skips the redirect or rewrite of %j', (route) => {
  const table = routes({ path: '/' }, route)
  const passes = (path: string) => explain(table, request(path)).matched?.stricter === undefined
  expect(SPELLINGS.filter(passes)).toEqual([])
  expect(['/admin/x', '//other', '/Other/'].every(passes)).toBe(true)
})

test.each<[string, RouteSpec, RouteSpec]>([
  ['/docs/', { path: '/' }, { path: '/docs', match: 'exact', ...REDIRECT }],
  ['/docs', { path: '/' }, { path: '[A-Z]', match: 'regex', ...REDIRECT }],
  ['/Docs', { path: '/Docs' }, { path: '/docs', match: 'exact', ...REDIRECT }],
  ['//admin', { path: '/', ...REDIRECT }, { path: '/admin', rewrite: { prefix: '/' } }],
  [
    '/a//b',
    { path: '/a', rewrite: { prefix: '/v1' } },
    { path: '/a/b', rewrite: { prefix: '/v1/b' } },
  ],
  ['/a/x%2Fy', { path: '/', rewrite: { prefix: '/v1/' } }, { path: '/a/{id}', match: 'template' }],
])('%s passes, because it evades nothing', (path, ...all) => {
  expect(explain(routes(...all), request(path)).matched).not.toHaveProperty('stricter')
})
