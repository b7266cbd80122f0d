import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { CurrentTable } from '#gateway/base/current-table.ts'
import { TableAdopter } from '#gateway/config/table-adopter.ts'
import { LiveUpstreams } from '#gateway/upstream/live-upstreams.ts'
import { Deadlines } from '#gateway/base/deadlines.ts'
import { Connections } from '#gateway/upstream/connections/connections.ts'
import { Random } from '#shared/base/random.ts'
import { api, targets } from '../support/definitions.ts'
import { OPEN_GUARD } from '../support/open-guard.ts'
import { request } from '#test/shared/routing/samples.ts'
import { parseChange } from '#gateway/base/definition-text.ts'

function adopter(): { readonly current: CurrentTable; readonly adopter: TableAdopter } {
  const current = new CurrentTable()
  const deadlines = new Deadlines(() => performance.now())
  const upstreams = new LiveUpstreams(new Connections(deadlines, OPEN_GUARD), {
    random: new Random(1),
    now: () => 0,
    current,
    probe: async () => null,
    sources: [],
  })
  return { current, adopter: new TableAdopter(current, upstreams) }
}

function textOf(definition: object): string {
  return JSON.stringify({ ...definition, revision: 1, createdRevision: 1 })
}

const GOOD = textOf(api('good', '/good', targets('http://h:1')))

test('a definition that makes the compiler throw blocks only itself', () => {
  const { current, adopter: it } = adopter()
  const broken = textOf({ kind: 'Api', name: 'broken', spec: null })
  expect(it.adopt(parseChange([broken, GOOD]))).toEqual([
    { kind: 'Api', name: 'broken', reason: expect.stringContaining('cannot be compiled') },
  ])
  expect(current.table.routeCount).toBe(1)
  expect(it.adopt(parseChange([textOf(api('broken', '/mended', targets('http://h:1')))]))).toEqual(
    [],
  )
  expect(current.table.routeCount).toBe(2)
})

test('a text that is not JSON is quarantined by the name in it', () => {
  const { current, adopter: it } = adopter()
  const quarantined = it.adopt(parseChange(['{"kind":"Api","name":"torn","spec":{', GOOD]))
  expect(quarantined).toMatchObject([{ kind: 'Api', name: 'torn' }])
  expect(current.table.routeCount).toBe(1)
  expect(it.adopt(parseChange([], [{ kind: 'Api', name: 'torn' }]))).toEqual([])
})

test('an empty config is a valid config', () => {
  const { current, adopter: it } = adopter()
  expect(current.hasConfig).toBe(false)
  it.adopt(parseChange([]))
  expect(current.hasConfig).toBe(true)
})

/** Applies definitions to a table with the API `shop`, and one that matches every path. */
function after(...definitions: readonly object[]) {
  const { current, adopter: it } = adopter()
  const upstream = targets('http://h:1')
  it.adopt(parseChange([api('all', '/', upstream), api('shop', '/shop', upstream)].map(textOf)))
  for (const each of definitions) it.adopt(parseChange([textOf(each)]))
  const served = ['/shop', '/new'].map((path) => {
    const route = current.matchRoute(request(path))
    return route?.traits.closedBecause === null ? route.api : 'closed'
  })
  return { current, served }
}

function unusable(change: object): object {
  return {
    kind: 'Api',
    name: 'shop',
    spec: { routes: [{ path: '/shop' }], upstream: 'missing', ...change },
  }
}

test.each([
  [{}, ['shop', 'all']],
  [{ routes: [{ path: '/shop' }, { path: '/new' }] }, ['shop', 'closed']],
  [{ routes: [{ path: '/new' }] }, ['closed', 'closed']],
  [{ routes: [{ path: '(', match: 'regex' }] }, ['closed', 'all']],
  [{ routes: [{ path: '/shop', plugins: { 'test-key': {} } }] }, ['closed', 'all']],
  [{ routes: [{ path: '/shop', bodyBytesMax: 1 }] }, ['closed', 'all']],
  [{ plugins: { unknown: {} } }, ['closed', 'all']],
  [{ https: 'redirect' }, ['closed', 'all']],
])('a quarantined API with %j keeps only what opens nothing', (change, served) => {
  expect(after(unusable(change)).served).toEqual(served)
})

test('a closed API does not keep a route that has moved to another', () => {
  const moved = api('zoo', '/shop', targets('http://h:1'))
  expect(after(unusable({ routes: [{ path: '/new' }] }), moved).served).toEqual(['zoo', 'closed'])
})

test('nothing is served while unusable Defaults add a known check', () => {
  const defaults = (plugins: object) => ({ kind: 'Defaults', name: 'default', spec: { plugins } })
  const stricter = defaults({ unknown: {}, 'test-key': {} })
  expect(after(stricter).current).toMatchObject({ hasConfig: false, lacksDefaults: true })
  expect(after(stricter, defaults({ unknown: {} })).current).toMatchObject({
    hasConfig: true,
    lacksDefaults: false,
  })
})
