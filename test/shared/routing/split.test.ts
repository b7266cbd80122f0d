import { describe, expect, test } from 'vitest'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileKeySource, extractRequestKey } from '#shared/routing/match/request-key.ts'
import { branchByCondition, branchByWeight } from '#shared/routing/split.ts'
import {
  applyChanges,
  compileTable,
  EMPTY_TABLE,
  explain,
  matchRoute,
  upstreamOf,
} from '#shared/routing/table.ts'
import type { CompiledRoute, Definition, RequestView } from '#shared/routing/types.ts'

const INLINE = { targets: [{ url: 'http://127.0.0.1:1' }] }

function request(headers: Readonly<Record<string, string>> = {}, query = ''): RequestView {
  return { method: 'GET', host: '', path: '/a', query, header: (name) => headers[name] }
}

function upstream(name: string): Definition {
  return { kind: 'Upstream', name, spec: INLINE, revision: 1, createdRevision: 1 }
}

function apiWith(route: Partial<RouteSpec>): Definition {
  const spec = { routes: [{ path: '/', ...route }] }
  return { kind: 'Api', name: 'x', spec, revision: 1, createdRevision: 1 }
}

function compiled(route: Partial<RouteSpec>): CompiledRoute {
  const result = compileTable([upstream('a'), upstream('b'), apiWith(route)])
  if (!result.ok) throw new Error(JSON.stringify(result.issues))
  return matchRoute(result.table, request()) as CompiledRoute
}

test.for([
  [{ header: 'X-Tenant' }, 'h'],
  [{ cookie: 'c' }, '1'],
  [{ query: 'q' }, 'z'],
  [{ path: true }, '/a'],
] as const)('a key by %j', ([spec, key]) => {
  const source = compileKeySource(spec)
  const asked = request({ 'x-tenant': 'h', cookie: 'c=1' }, 'q=z&q=y')
  expect(source === null ? null : extractRequestKey(source, asked)).toBe(key)
  expect(compileKeySource({ client: true })).toBeNull()
})

describe('a split', () => {
  const CANARY = {
    split: {
      branches: [
        { upstream: 'b', when: { headers: { 'X-Canary': 'yes' } } },
        { upstream: 'b', weight: 1, when: { cookies: { canary: { present: true } } } },
        { upstream: 'a', weight: 3 },
      ],
    },
  }

  test('chooses by header and cookie first, then by weight', () => {
    const { split } = compiled(CANARY).traits
    if (split === null) throw new Error('no split')
    const taken = (headers: Readonly<Record<string, string>>) =>
      branchByCondition(split, request(headers))?.upstreamKey ?? null
    expect(taken({ 'x-canary': 'yes' })).toBe('Upstream/b')
    expect(taken({ 'x-canary': 'no' })).toBeNull()
    expect(taken({ cookie: 'canary=1' })).toBe('Upstream/b')
    expect(taken({})).toBeNull()
    const points = [0, 0.24, 0.26, 0.999999]
    const keys = points.map((point) => branchByWeight(split, point)?.upstreamKey)
    expect(keys).toEqual(
      ['Upstream/b', 'Upstream/a', 'Upstream/a', 'Upstream/a'].toSpliced(1, 1, 'Upstream/b'),
    )
  })

  test('is explained: the branch for a request, or all of them', () => {
    const result = compileTable([upstream('a'), upstream('b'), apiWith(CANARY)])
    if (!result.ok) throw new Error('does not compile')
    const told = (headers: Readonly<Record<string, string>>) =>
      explain(result.table, request(headers)).matched?.upstream
    expect(told({ 'x-canary': 'yes' })).toBe('Upstream/b')
    expect(told({})).toBe('Upstream/b x0 when x-canary | Upstream/b x1 when canary | Upstream/a x3')
  })

  test('may have inline upstreams, each with its own key', () => {
    const definition = apiWith({
      split: { branches: [{ upstream: INLINE }, { upstream: INLINE }] },
      mirror: { upstream: INLINE },
    })
    const result = compileTable([definition])
    if (!result.ok) throw new Error(JSON.stringify(result.issues))
    const route = matchRoute(result.table, request()) as CompiledRoute
    const { mirrors, split } = route.traits
    const keys = [...(split?.branches ?? []), ...(mirrors ?? [])].map((each) => each.upstreamKey)
    expect(keys.map((key) => key.replace(/#\w+/, '#HASH'))).toEqual([
      'Api/x / split #HASH',
      'Api/x / split #HASH (2)',
      'Api/x / mirror #HASH',
    ])
    expect(route.upstreamKey).toBe(keys[0])
    for (const key of keys) {
      expect(upstreamOf(result.table, key)?.key).toBe(key)
    }
  })

  test('keeps its named Upstreams from being deleted, and requires them', () => {
    const all = [upstream('a'), upstream('b'), apiWith({ ...CANARY, mirror: { upstream: 'c' } })]
    const missing = applyChanges(
      EMPTY_TABLE,
      all.map((definition) => ({ op: 'put', definition }) as const),
    )
    expect(missing).toMatchObject({
      ok: false,
      issues: [
        {
          path: 'spec.routes.0.mirror.upstream',
          message: expect.stringMatching(/^no Upstream "c"/),
        },
      ],
    })
    const whole = compileTable([...all, upstream('c')])
    if (!whole.ok) throw new Error('does not compile')
    for (const [name, path] of [
      ['b', 'spec.routes.0.split.branches.0.upstream'],
      ['c', 'spec.routes.0.mirror.upstream'],
    ] as const) {
      const deleted = applyChanges(whole.table, [{ op: 'delete', kind: 'Upstream', name }])
      expect(deleted).toMatchObject({
        ok: false,
        issues: expect.arrayContaining([expect.objectContaining({ path })]),
      })
    }
  })

  test('with an invalid pattern is refused with its path', () => {
    const branches = [{ upstream: 'a', weight: 1, when: { headers: { x: { regex: '(' } } } }]
    const result = compileTable([upstream('a'), apiWith({ split: { branches } })])
    expect(result.ok ? [] : result.issues.map(({ path }) => path)).toEqual([
      'spec.routes.0.split.branches.0.when.headers.x.regex',
    ])
  })
})
