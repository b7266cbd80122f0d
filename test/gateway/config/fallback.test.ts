import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { loadCheckText } from '#gateway/config/check-text.ts'
import { fallbackForRefused } from '#gateway/config/fallback.ts'

const check = await loadCheckText()
const textOf = (kind: string, spec: unknown) => JSON.stringify({ kind, name: 'a', spec })
const API = { routes: [{ path: '/a' }], upstream: 'shop' }

test.each([
  [{ upstream: 'other' }, undefined],
  [{ routes: [{ path: '/a' }, { path: '/b' }] }, [1]],
  [{ routes: [{ path: '/b' }] }, [0, 1]],
  [{ routes: [{ path: '/a', match: 'new' }] }, [0]],
  [{ routes: [{ path: '/a' }, null] }, [0]],
  [{ routes: 7 }, [0]],
  [{ hosts: 7 }, [0]],
  [{ plugins: { 'test-key': { newOption: 1 } } }, [0]],
])('a refused API with %j has the closed routes %j', (change, routes) => {
  const text = fallbackForRefused(
    textOf('Api', API),
    textOf('Api', { ...API, ...change, newField: 1 }),
    check,
  )
  expect(JSON.parse(text ?? '').closed?.routes).toEqual(routes)
})

test('a refused API without an earlier version is closed', () => {
  const text = fallbackForRefused(undefined, textOf('Api', { ...API, newField: 1 }), check)
  expect(JSON.parse(text ?? '').closed.routes).toEqual([0])
})

test.each([
  ['Consumer', { enabled: false }],
  ['Listener', { protocol: 'https' }],
  ['Plan', { access: [] }],
  ['Secret', { hosts: ['a.example'] }],
  ['Stream', { sni: ['a.example'] }],
  ['Team', { accept: [] }],
])('a refused %s keeps its last version, but not after %j', (kind, change) => {
  const last = textOf(kind, {})
  expect(fallbackForRefused(last, textOf(kind, { newField: 1 }), check)).toBe(last)
  expect(fallbackForRefused(last, textOf(kind, { ...change, newField: 1 }), check)).toBeUndefined()
})
