// Goal: `explain` reports the plugin that responds instead of the target.
import { expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { explain } from '#shared/routing/table.ts'
import { api, request, tableOf, upstream } from '../shared/routing/samples.ts'

test('the decision reports when the gateway responds instead of the target', () => {
  const sunset = '2026-06-01T00:00:00Z'
  const response = (plugins: ApiSpec['plugins'], at: string): unknown => {
    const table = tableOf(
      upstream('cart'),
      api('shop', { routes: [{ path: '/' }], upstream: 'cart', plugins }),
    )
    return explain(table, { ...request('/'), atMs: Date.parse(at) }).matched?.response
  }
  const now = '2026-06-02T00:00:00Z'
  expect(response({ reply: { status: 503 } }, now)).toEqual({ plugin: 'reply', status: 503 })
  expect(response({ reply: { redirect: '/b' } }, now)).toEqual({ plugin: 'reply', status: 307 })
  expect(response({ reply: { openapi: '{}' } }, now)).toEqual({ plugin: 'reply' })
  const gone = { plugin: 'deprecation', status: 410 }
  expect(response({ deprecation: { sunset, refuse: true }, reply: {} }, now)).toEqual(gone)
  expect(response({ deprecation: { sunset, refuse: true } }, '2026-05-31')).toBeUndefined()
  expect(response({ deprecation: { sunset } }, now)).toBeUndefined()
  const brownout = { periods: [{ from: '2026-06-01T23:00:00Z', until: '2026-06-02T01:00:00Z' }] }
  expect(response({ brownout }, now)).toEqual({ plugin: 'brownout', status: 410 })
  expect(response({ brownout }, '2026-06-02T01:00:00Z')).toBeUndefined()
})
