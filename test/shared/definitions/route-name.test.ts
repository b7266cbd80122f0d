// Goal: two routes have the same name if they match the same requests, and every name fits into a label of a metric.
import { expect, test } from 'vitest'
import { SERIES_NAME_BYTES_MAX } from '#gateway/base/metrics/series.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { routeName } from '#shared/definitions/route-name.ts'

const name = (route: RouteSpec): string => routeName('shop', route)

test('routes that match different requests have different names', () => {
  const routes: readonly RouteSpec[] = [
    { path: '/p', methods: ['GET'] },
    { path: '/p', methods: ['GET'], implicitHead: false },
    { path: '/o/{id}', match: 'template' },
    { path: '/o/{id}', match: 'prefix' },
    { path: `/${'商'.repeat(200)}/a` },
    { path: `/${'商'.repeat(200)}/b` },
  ]
  expect(new Set(routes.map(name)).size).toBe(routes.length)
})

test('the spelling of a route does not change its name', () => {
  expect(name({ path: '/', headers: { 'X-A': '1' } })).toBe(
    name({ path: '/', headers: { 'x-a': '1' } }),
  )
  expect(name({ path: '/', methods: ['HEAD', 'GET'], implicitHead: false })).toBe(
    name({ path: '/', methods: ['GET'] }),
  )
})

test.for([50, 100, 2_000])('the name of a path with %i wide characters fits a metric', (count) => {
  const bytes = Buffer.byteLength(name({ path: `/${'商'.repeat(count)}` }))
  expect(bytes).toBeLessThanOrEqual(SERIES_NAME_BYTES_MAX - 64)
})
