// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import {
  adoptChanges,
  applyChanges,
  compileTable,
  EMPTY_TABLE,
  matchRoute,
  upstreamOf,
  upstreams,
} from '#shared/routing/table.ts'
import { placeOf, printTable } from './print-table.ts'
import type { DefinitionChange } from '#shared/routing/types.ts'
import { anyChange, anyRequest } from './arbitraries.ts'
import { api, put, remove, request, tableOf, upstream } from './samples.ts'

function keyOfChange(change: DefinitionChange): string {
  const { kind, name } = change.op === 'put' ? change.definition : change
  return definitionKey(kind, name)
}

/** Applies changes to a set of definitions. */
function changed(
  definitions: ReadonlyMap<string, Definition>,
  changes: readonly DefinitionChange[],
): Map<string, Definition> {
  const after = new Map(definitions)
  for (const change of changes) {
    if (change.op === 'put') after.set(keyOfChange(change), change.definition)
    else after.delete(keyOfChange(change))
  }
  return after
}

const transactions = fc.array(fc.array(anyChange, { minLength: 1, maxLength: 4 }), {
  maxLength: 10,
})

// Goal: a table built by many changes equals one compiled from the result, and earlier tables never change. A refused
// transaction is refused from scratch too.
test('changes give the same table as compiling the result, and leave old tables unchanged', () => {
  fc.assert(
    fc.property(transactions, fc.array(anyRequest, { maxLength: 5 }), (transactions, requests) => {
      let table = EMPTY_TABLE
      let definitions = new Map<string, Definition>()
      for (const changes of transactions) {
        const before = printTable(table)
        const routesBefore = requests.map((each) => matchRoute(table, each))
        const result = applyChanges(table, changes)
        expect(printTable(table)).toBe(before)
        expect(requests.map((each) => matchRoute(table, each))).toEqual(routesBefore)

        const outcome = changed(definitions, changes)
        const fresh = compileTable(outcome.values())
        expect(result.ok).toBe(fresh.ok)
        if (!result.ok || !fresh.ok) continue
        expect(printTable(result.table)).toBe(printTable(fresh.table))
        expect(result.table.definitionCount).toBe(outcome.size)
        for (const each of requests) {
          expect(placeOf(matchRoute(result.table, each))).toBe(
            placeOf(matchRoute(fresh.table, each)),
          )
        }
        table = result.table
        definitions = outcome
      }
    }),
    { numRuns: 300 },
  )
})

test('removing everything gives the empty table', () => {
  fc.assert(
    fc.property(fc.array(anyChange, { maxLength: 12 }), (changes) => {
      const { table } = adoptChanges(EMPTY_TABLE, changes)
      const all = ['a', 'b', 'b.c', 'd'].map((name) => remove('Api', name))
      const after = adoptChanges(table, [
        remove('Upstream', 'one'),
        remove('Upstream', 'two'),
        ...all,
      ])
      expect(after.quarantined).toEqual([])
      const memos = { upstreamMemo: null, hostMemo: null }
      expect({ ...after.table, ...memos }).toEqual({ ...EMPTY_TABLE, ...memos })
    }),
    { numRuns: 200 },
  )
})

test('upstreamsChanged lists added, changed and removed upstreams, but no unchanged ones', () => {
  const first = applyChanges(EMPTY_TABLE, [
    put(
      api('a', {
        routes: [{ path: '/' }, { path: '/x', upstream: { targets: [{ url: 'http://h' }] } }],
      }),
    ),
    put(upstream('cart')),
  ])
  if (!first.ok) throw new Error('compiles')
  expect(first.upstreamsChanged).toEqual(['Api/a', 'Api/a /x', 'Upstream/cart'])

  const second = applyChanges(first.table, [
    put({ ...upstream('cart'), labels: { a: 'b' }, revision: 7 }),
    put(api('a', { routes: [{ path: '/y' }] })),
  ])
  if (!second.ok) throw new Error('compiles')
  expect(second.upstreamsChanged).toEqual(['Api/a /x'])
  expect(upstreamOf(second.table, 'Api/a')).toBe(upstreamOf(first.table, 'Api/a'))

  const third = adoptChanges(second.table, [remove('Api', 'a'), put(upstream('cart', 9002))])
  expect(third.upstreamsChanged.toSorted()).toEqual(['Api/a', 'Upstream/cart'])
  expect([...upstreams(third.table)].map(({ key }) => key)).toEqual(['Upstream/cart'])
})

test('a route that a change does not affect stays the same object', () => {
  const spec = { routes: [{ path: '/a' }, { path: '/b' }] }
  const before = tableOf(api('a', spec))
  const after = applyChanges(before, [put(api('a', { routes: [{ path: '/a' }, { path: '/c' }] }))])
  if (!after.ok) throw new Error('compiles')
  expect(matchRoute(after.table, request('/a'))).toBe(matchRoute(before, request('/a')))
  expect(matchRoute(after.table, request('/b'))).toBeNull()
})

test('the table resolves the Upstream of a route, not the route itself', () => {
  const before = tableOf(
    upstream('cart', 9001),
    api('a', { upstream: 'cart', routes: [{ path: '/' }] }),
  )
  const key = matchRoute(before, request('/'))?.upstreamKey ?? ''
  expect(upstreamOf(before, key)?.targets[0]?.port).toBe(9001)
  const after = applyChanges(before, [put(upstream('cart', 9002))])
  if (!after.ok) throw new Error('compiles')
  expect(upstreamOf(after.table, key)?.targets[0]?.port).toBe(9002)
  expect(upstreamOf(before, key)?.targets[0]?.port).toBe(9001)
  expect(upstreamOf(after.table, 'Upstream/other')).toBeUndefined()
})

test('a route counts once, whatever its hosts', () => {
  const spec = { hosts: ['x.com', '.y.com'], routes: [{ path: '/a' }, { path: '/b' }] }
  const table = tableOf(upstream('cart'), api('a', spec), api('b', { routes: [{ path: '/' }] }))
  expect(table.routeCount).toBe(3)
  expect(table.definitionCount).toBe(3)
})
