// Goal: translating only the changed routes gives what a full translation gives, or declines. Method: random routes on listeners whose
// hostnames overlap, of which some are then added, replaced or deleted.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { translateChangedRoutes } from '../translate/changed-routes.ts'
import { BASE, manifestsOf, objectsOf, translated, type Manifest } from './support.ts'

const GATEWAY = manifestsOf(`
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: raftway
  listeners:
    - {name: any, port: 80, protocol: HTTP}
    - {name: one, port: 80, protocol: HTTP, hostname: a.example.com}`)

const match = fc.record(
  {
    path: fc.record({
      type: fc.constantFrom('PathPrefix', 'Exact'),
      value: fc.constantFrom('/', '/a', '/a/', '/%61', '/a/b', '/b', '/c', '/d', '/e'),
    }),
    method: fc.constantFrom('GET', 'POST'),
    headers: fc.constant([{ name: 'x', value: '1' }]),
  },
  { requiredKeys: ['path'] },
)
const spec = fc.record({
  parentRefs: fc.constant([{ name: 'edge' }]),
  hostnames: fc.subarray(['a.example.com', '*.example.com', 'b.example.org'], { maxLength: 2 }),
  rules: fc.tuple(
    fc.record({
      matches: fc.array(match, { minLength: 1, maxLength: 2 }),
      backendRefs: fc.constant([{ name: 'web', port: 80 }]),
      retry: fc.constantFrom(undefined, { attempts: 2 }),
    }),
  ),
})
const maybe = fc.option(spec, { freq: 3 })

function manifests(specs: readonly (object | null)[]): readonly Manifest[] {
  const routes = specs.map((each, at) => ({
    // A placeholder keeps the age of the later ones.
    kind: each === null ? 'Absent' : 'HTTPRoute',
    metadata: { name: `r${at}`, namespace: 'shop' },
    spec: each,
  }))
  return [...BASE, ...GATEWAY, ...routes]
}

test('the definitions are those of a full translation, apart from unused Upstreams', () => {
  const counts = { translated: 0, declined: 0 }
  const five = fc.array(maybe, { minLength: 5, maxLength: 5 })
  const changes = fc.array(fc.tuple(fc.nat(4), maybe), { minLength: 1, maxLength: 2 })
  const property = fc.property(five, changes, (before, edits) => {
    const after = manifests(edits.reduce((all, [at, each]) => all.with(at, each), before))
    const changed = new Set(edits.map(([at]) => `HTTPRoute shop/r${at}`))
    const early = translateChangedRoutes(objectsOf(after), translated(manifests(before)), changed)
    counts[early === null ? 'declined' : 'translated']++
    if (early === null) return
    const full = translated(after).definitions
    const used = [...early].filter(([key, { kind }]) => kind !== 'Upstream' || full.has(key))
    expect(new Map(used)).toEqual(full)
  })
  fc.assert(property, { numRuns: 600 })
  expect(Math.min(counts.translated, counts.declined)).toBeGreaterThan(60)
})

test('the spelling of a shared path does not depend on which route changed first', () => {
  const route = (hostnames: readonly string[], ...matches: readonly object[]) => ({
    parentRefs: [{ name: 'edge' }],
    hostnames,
    rules: [{ matches, backendRefs: [{ name: 'web', port: 80 }] }],
  })
  const after = manifests([
    route([], { path: { type: 'Exact', value: '/a' } }),
    route(
      ['a.example.com'],
      { path: { type: 'Exact', value: '/%61' }, method: 'GET' },
      { path: { type: 'PathPrefix', value: '/a' } },
    ),
  ])
  const changed = new Set(['HTTPRoute shop/r1', 'HTTPRoute shop/r0'])
  expect(translateChangedRoutes(objectsOf(after), translated(manifests([])), changed)).toEqual(
    translated(after).definitions,
  )
})
