import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { API_CALLS_MAX } from '#shared/base/bounds.ts'
import { applyChanges, explain } from '#shared/routing/table.ts'
import type { DefinitionChange } from '#shared/routing/types.ts'
import { bareApi, put, remove, request, tableOf, upstream } from '../samples.ts'

const ROUTES = [{ path: '/' }]
const first = bareApi('first', { routes: ROUTES, upstream: { api: 'second' } })
const second = bareApi('second', { internal: true, routes: ROUTES, upstream: 'u' })

/** The issues of these changes: `Api/first spec.upstream.api: no API "second"`. */
function issuesOf(table: ReturnType<typeof tableOf>, ...changes: DefinitionChange[]): string[] {
  const applied = applyChanges(table, changes)
  if (applied.ok) return []
  return applied.issues.map(
    ({ kind, name, path, message }) => `${kind}/${name} ${path}: ${message}`,
  )
}

test('a called API must exist and be internal', () => {
  const table = tableOf(upstream('u'))
  const open = bareApi('second', { routes: [{ path: '/x' }], upstream: 'u' })
  expect(issuesOf(table, put(first))).toEqual(['Api/first spec.upstream.api: no Api "second"'])
  expect(issuesOf(table, put(first), put(open))[0]).toContain('Api "second" is not internal')
  expect(issuesOf(table, put(first), put(second))).toEqual([])
  expect(issuesOf(tableOf(upstream('u'), first, second), put(open))[0]).toContain(
    'Api/first spec.upstream.api: Api "second" is not internal',
  )
})

test('an API that another one calls cannot be deleted', () => {
  const table = tableOf(upstream('u'), first, second)
  expect(issuesOf(table, remove('Api', 'second'))).toEqual([
    'Api/first spec.upstream.api: no Api "second"',
  ])
  expect(issuesOf(table, remove('Api', 'second'), remove('Api', 'first'))).toEqual([])
})

test('APIs never call each other in a cycle or an unbounded chain', () => {
  const link = (at: number, to: string) =>
    bareApi(`a${at}`, {
      internal: true,
      routes: [{ path: '/', upstream: to === '' ? 'u' : { api: to } }],
    })
  const chain = (length: number) =>
    Array.from({ length: length + 1 }, (_, at) => link(at, at === 0 ? '' : `a${at - 1}`))
  const whole = tableOf(upstream('u'), ...chain(API_CALLS_MAX))
  expect(issuesOf(whole, put(link(0, 'a3')))[0]).toContain('leads back to this API')
  expect(issuesOf(whole, put(link(99, `a${API_CALLS_MAX}`)))[0]).toContain('API_CALLS_MAX')
  // The chain grows in its middle.
  expect(issuesOf(whole, put(link(50, '')), put(link(0, 'a50')))[0]).toContain('API_CALLS_MAX')
})

test('the decision shows the route in each API', () => {
  const table = tableOf(
    upstream('u'),
    bareApi('first', {
      routes: [{ path: '/a/', rewrite: { prefix: '/b/' } }],
      upstream: { api: 'second' },
    }),
    bareApi('second', { internal: true, routes: [{ path: '/b/' }, ...ROUTES], upstream: 'u' }),
  )
  const { matched } = explain(table, request('/a/7'))
  expect(matched).toMatchObject({
    api: 'first',
    upstream: 'Api/second',
    next: { matched: { api: 'second', path: '/b/' } },
  })
  expect(explain(table, request('/b/7')).matched).toBeNull()
  expect(JSON.stringify(explain(table, request('/b/7')))).not.toContain('second')
})

test('the decision ends at an API that responds itself', () => {
  const plugins = { 'test-reply': { status: 503 } }
  const routes = [{ path: '/' }, { path: '/open', plugins: { 'test-reply': false as const } }]
  const closed = bareApi('first', { routes, upstream: { api: 'second' }, plugins })
  const table = tableOf(upstream('u'), closed, second)
  expect(explain(table, request('/x')).matched).not.toHaveProperty('next')
  expect(explain(table, request('/open')).matched).toHaveProperty('next')
})

test('an internal API becomes open, and the other way round', () => {
  const open = bareApi('second', { routes: ROUTES, upstream: 'u' })
  const table = tableOf(upstream('u'), second)
  expect(explain(table, request('/')).matched).toBeNull()
  const opened = applyChanges(table, [put(open)])
  expect(opened.ok && explain(opened.table, request('/')).matched?.api).toBe('second')
  const closed = opened.ok && applyChanges(opened.table, [put(second)])
  expect(closed && closed.ok && explain(closed.table, request('/')).matched).toBeNull()
})
