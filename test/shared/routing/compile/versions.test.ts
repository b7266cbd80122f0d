import { expect, test } from 'vitest'
import { compileTable, explain, matchRoute } from '#shared/routing/table.ts'
import { adopt, api, put, request, tableOf } from '../samples.ts'

const ROUTES = [{ path: '/' }]

test.each([
  ['header', (value: string) => ({ headers: { 'x-version': value } })],
  ['query', (value: string) => ({ query: `X-Version=${value}` })],
] as const)(
  'the version of an API is selected by %s; the default also gets requests without one',
  (part, given) => {
    const table = tableOf(
      api('v1', { routes: ROUTES, version: { [part]: 'X-Version', value: '1', default: true } }),
      api('v2', { routes: ROUTES, version: { [part]: 'X-Version', value: '2' } }),
    )
    const reached = (more: object) => matchRoute(table, request('/a', more))?.api ?? null
    expect([reached({}), reached(given('1')), reached(given('2')), reached(given('3'))]).toEqual([
      'v1',
      'v1',
      'v2',
      null,
    ])
    expect(JSON.stringify(explain(table, request('/a', given('3'))))).toContain('not \\"2\\"')
  },
)

test('a second default version is refused by name', () => {
  const version = (value: string) => ({ header: 'v', value, default: true })
  const one = api('one', { routes: ROUTES, version: version('1') })
  const two = api('two', { routes: [...ROUTES, { path: '/x' }], version: version('2') })
  expect(compileTable([two, one])).toEqual({
    ok: false,
    issues: [
      {
        kind: 'Api',
        name: 'two',
        path: 'spec.version.default',
        message: expect.stringContaining('Api "one" is already the default'),
      },
    ],
  })
  // Each is the default of its own requests.
  const other = api('two', { routes: [{ path: '/x' }], version: version('2') })
  expect(compileTable([one, other]).ok).toBe(true)
})

test('two defaults of the same paths are refused, and a changed version applies to every route', () => {
  const one = api('one', { routes: ROUTES, version: { header: 'v', value: '1', default: true } })
  const two = api('two', { routes: ROUTES, version: { header: 'v', value: '1', default: true } })
  expect(compileTable([one, two]).ok).toBe(false)
  const routes = [{ path: '/a' }, { path: '/b' }, { path: '/c', methods: ['GET'] }]
  const before = tableOf(api('one', { routes, version: { header: 'v', value: '1' } }))
  const changed = api('one', { routes, version: { header: 'v', value: '2' } })
  const { table } = adopt(before, put(changed))
  for (const path of ['/a', '/b', '/c']) {
    expect(matchRoute(table, request(path, { headers: { v: '1' } }))).toBeNull()
    expect(matchRoute(table, request(path, { headers: { v: '2' } }))?.api).toBe('one')
  }
})
